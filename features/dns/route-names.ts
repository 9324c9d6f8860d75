/**
 * The DNS names of machines behind subnet routes. An admin writes the names into a route's approval, so they are valid
 * as long as the approval is, regardless of which host is the admin and of whether the gateway is reachable.
 */
import type { PeerKey } from "../../base/host-id.ts";
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import { normalizeDnsName } from "../containers/dns-name.ts";
import { routeOwner } from "../containers/owners.ts";
import type { FeatureContext } from "../feature.ts";
import type { SharingDeps } from "../shared-value.ts";
import { routeApprovals } from "../subnet-routes/approval.ts";
import type { NameIndex, NameRecord } from "./name-index.ts";

interface Deps extends SharingDeps, Pick<FeatureContext, "revisions"> {
  readonly index: Pick<NameIndex, "add" | "delete">;
  readonly domain: string;
  /** False on a host that may not use the default network, and so must not learn its names. */
  isVisible(): boolean;
}

export class RouteNames {
  readonly #deps: Deps;
  readonly #approvals: ReturnType<typeof routeApprovals.on>;
  #records: readonly NameRecord[] = [];
  #isVisible = false;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#approvals = routeApprovals.on(deps);
    this.#read();
    this.#approvals.watch(() => this.#read());
    deps.revisions.members.watch(() => {
      if (this.#isVisible !== deps.isVisible()) this.#read();
    });
  }

  /** Returns the routes' name records that are in the index. The `host` of each record is the route's gateway. */
  all(): readonly NameRecord[] {
    return this.#records;
  }

  #read(): void {
    const { index } = this.#deps;
    this.#isVisible = this.#deps.isVisible();
    const named = (this.#isVisible ? this.#approvals.all() : []).flatMap(([{ host }, { names = [] }]) =>
      names.flatMap(({ name, address }) => this.#recordOf(host, name, address) ?? []),
    );
    for (const record of this.#records) index.delete(record);
    // The gateways of one network may all name the same machine, and a response must have its address only once.
    this.#records = [...new Map(named.map((record) => [`${record.name} ${record.addresses[0]}`, record])).values()];
    for (const record of this.#records) index.add(record);
  }

  /** Builds a name record. Returns undefined if the name is invalid or is a wildcard for the mesh's whole domain. */
  #recordOf(host: PeerKey, relativeName: string, address: string): NameRecord | undefined {
    const name = relativeName === "*" ? undefined : normalizeDnsName(`${relativeName}.${this.#deps.domain}`);
    if (name === undefined) return undefined;
    const common = { host, owner: routeOwner, network: defaultNetwork, isAway: false };
    return { ...common, name, addresses: [address], level: "approved" };
  }
}
