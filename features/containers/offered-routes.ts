/**
 * Keeps routes to the Services that clusters offer (features/subnet-routes/offers.ts) in the containers of the default network. With
 * them a container's packets take its interface on the mesh, where its policies apply. A row notes the routes that its container has.
 */

import { interfacesIn, visitNamespaces } from "../../host/attached-interface.ts";
import { linkLocalAddress } from "../../host/bridge.ts";
import { routesThrough } from "../../host/inside.ts";
import { mainTable, replaceRoutes } from "../../host/netlink/route.ts";
import { deleteListed } from "../../host/netlink/rtnetlink.ts";
import { defaultNetwork } from "../../host/network-devices.ts";
import { oneAtATime } from "../../host/serialize.ts";
import type { EndpointRow } from "./endpoint-row.ts";
import type { EndpointTable } from "./endpoint-table.ts";

/** A route of the container's own to the same network wins. */
const metric = 6783;

export class OfferedRoutes {
  readonly #table: EndpointTable;
  readonly #serialize = oneAtATime();
  /** Undefined: not known yet in this launch. */
  #networks: readonly string[] | undefined;
  /** The ports whose routes the last visit did not change. */
  #missed: ReadonlySet<string> = new Set();

  constructor(table: EndpointTable) {
    this.#table = table;
  }

  /** The networks that the container must send to its host through this interface. */
  wantedBy({ network, offered = [] }: Pick<EndpointRow, "network" | "offered">): readonly string[] {
    return network === defaultNetwork ? (this.#networks ?? offered) : [];
  }

  /** Changes the routes of running containers too. */
  async set(networks: readonly string[]): Promise<void> {
    if (networks.join() === this.#networks?.join()) return;
    this.#networks = networks;
    await this.reconcileAll();
  }

  /** A task repeats it. */
  async reconcileAll(): Promise<void> {
    await visitNamespaces(this.#outdated.bind(this), (netns) => this.reconcile(netns));
    this.#missed = new Set(this.#outdated().map(({ hostInterface }) => hostInterface));
  }

  warnings(): readonly string[] {
    const missed = this.#outdated().filter(({ hostInterface }) => this.#missed.has(hostInterface));
    return missed.map(
      ({ name, containerId }) =>
        `cannot update the routes to Services in ${name ?? containerId}. The router keeps trying. If this stays, restart the container`,
    );
  }

  /** For the interfaces in one namespace. @throws HOST_NETLINK_REFUSED, HOST_NAMESPACE_INVALID */
  reconcile(netns: string): Promise<void> {
    return this.#serialize(async () => {
      const rows = this.#outdated();
      for (const { attachment: row, name: device } of rows.length > 0 ? await interfacesIn(netns, rows) : []) {
        const offered = this.wantedBy(row);
        const route = { table: mainTable, device, gateway: linkLocalAddress, isOnLink: true, metric };
        await replaceRoutes(
          offered.map((destination) => ({ ...route, destination })),
          netns,
        );
        // The container's label may name the same network.
        const withdrawn = row.usesRoutes ? [] : (row.offered ?? []).filter((one) => !offered.includes(one));
        const present = await routesThrough(device, netns);
        await deleteListed(
          present.filter((one) => one.gateway === linkLocalAddress && withdrawn.includes(one.destination)),
          netns,
        );
        this.#table.change(row.hostInterface, { offered });
      }
    });
  }

  #outdated(): readonly EndpointRow[] {
    const isOutdated = (row: EndpointRow) => this.wantedBy(row).join() !== (row.offered ?? []).join();
    return this.#table.all().filter((row) => !row.waits && !row.isNew && isOutdated(row));
  }
}
