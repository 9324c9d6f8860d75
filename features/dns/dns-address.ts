/**
 * Lets containers reach their host's DNS server at `linkLocalAddress`, and nothing else of the host (decision 0038).
 *
 * The address is a local route, not an address of the bridge: the reverse-path filter refuses everything from an interface
 * without an address unless a route leads back by it, even in loose mode (bridge.ts). The only such routes are in a table
 * that applies to packets from this address. spoof-rules.ts limits it to port 53, and keeps it off the overlay.
 */
import { type Cidr, formatCidr } from "../../base/address.ts";
import { linkLocalAddress, overlayBridge } from "../../host/bridge.ts";
import { localTable, replaceRoutes } from "../../host/netlink/route.ts";
import { addRoutingRules, listRoutingRules } from "../../host/netlink/routing-rule.ts";
import { deleteListed } from "../../host/netlink/rtnetlink.ts";
import { bridgeOf, defaultNetwork } from "../../host/network-devices.ts";
import type { Task } from "../../host/periodic.ts";
import { oneAtATime } from "../../host/turns.ts";

const table = 6784;
/** Before the rules of a routed mesh (route-table.ts). */
const rule = { priority: 6780, from: `${linkLocalAddress}/32`, table };
const sweepEveryMs = 20_000;

/** The addresses behind a network's bridge: the mesh's whole range for the default network. */
export interface Segment {
  readonly number: number;
  readonly subnet: Cidr;
}

export class DnsAddress {
  readonly name = "DNS address";
  readonly tasks: readonly Task[] = [
    { everyMs: sweepEveryMs, run: ({ interfaces, routes }) => (interfaces || routes ? this.restore() : this.follow()) },
  ];
  readonly #segments: () => readonly Segment[];
  readonly #inTurn = oneAtATime();
  /** Subnets and their networks that have a route. */
  #routes: ReadonlySet<string> = new Set();

  /** `segments`: empty if this host runs no DNS server. */
  constructor(segments: () => readonly Segment[]) {
    this.#segments = segments;
  }

  begin(): Promise<void> {
    return this.restore();
  }

  /**
   * Call it after a bridge came or went, and when a host that joins learns the range. Starts no program unless a route is new.
   * @throws HOST_COMMAND_FAILED
   */
  follow(): Promise<void> {
    return this.#inTurn(() => this.#addMissing());
  }

  /** The kernel removes the routes when a bridge goes down or loses its last address. @throws HOST_COMMAND_FAILED */
  restore(): Promise<void> {
    return this.#inTurn(() => {
      this.#routes = new Set();
      return this.#addMissing();
    });
  }

  async #addMissing(): Promise<void> {
    const routes = new Set<string>();
    for (const { number, subnet } of this.#segments()) {
      const route = `${formatCidr(subnet)} ${number}`;
      try {
        if (!this.#routes.has(route) && number === defaultNetwork) await shared();
        if (!this.#routes.has(route))
          await replaceRoutes([{ table, destination: formatCidr(subnet), device: bridgeOf(number) }]);
        routes.add(route);
      } catch (error) {
        // A bridge that is down or gone must not stop the launch, or containers of other networks. The next call retries.
        if (number === defaultNetwork) throw error;
      }
    }
    this.#routes = routes;
  }
}

/** All networks need these. */
async function shared(): Promise<void> {
  await replaceRoutes([{ table: localTable, type: "local", destination: rule.from, device: overlayBridge }]);
  if ((await ownRules()).length === 0) await addRoutingRules([rule]);
}

async function ownRules() {
  return (await listRoutingRules()).filter((one) => one.priority === rule.priority && one.table === table);
}

/** The routes go with the bridge. */
export async function removeDnsAddress(): Promise<void> {
  await deleteListed(await ownRules());
}
