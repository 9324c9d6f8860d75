/**
 * Lets containers reach their host's DNS server at `linkLocalAddress`, and nothing else of the host (decision 0038).
 *
 * The address is a local route, not an address of the bridge: the reverse-path filter refuses everything from an interface
 * without an address unless a route leads back by it, even in loose mode (bridge.ts). The only such routes are in a table
 * that applies to packets from this address. spoof-rules.ts limits it to port 53, and keeps it off the overlay.
 */
import { type Cidr, formatCidr } from "../../base/address.ts";
import { linkLocalAddress, overlayBridge } from "../../host/bridge.ts";
import { ipBatch } from "../../host/link.ts";
import { bridgeOf, defaultNetwork } from "../../host/network-devices.ts";
import type { Task } from "../../host/periodic.ts";
import { ruleProtocol } from "../../host/route-table.ts";
import { run } from "../../host/run.ts";
import { oneAtATime } from "../../host/turns.ts";

const table = "6784";
/** Before the rules of a routed mesh (route-table.ts). */
const rule = ["pref", "6780", "from", linkLocalAddress, "lookup", table];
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
  /** Lines of `ip -batch` that are in force. */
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
      const route = `route replace ${formatCidr(subnet)} dev ${bridgeOf(number)} table ${table}`;
      try {
        if (!this.#routes.has(route)) await ipBatch([...(number === defaultNetwork ? await shared() : []), route]);
        routes.add(route);
      } catch (error) {
        // A bridge that is down or gone must not stop the launch, or containers of other networks. The next call retries.
        if (number === defaultNetwork) throw error;
      }
    }
    this.#routes = routes;
  }
}

/** The lines of `ip -batch` that all networks need. */
async function shared(): Promise<readonly string[]> {
  const { stdout } = await run("ip", ["-4", "rule", "show", ...rule]);
  return [
    `route replace local ${linkLocalAddress} dev ${overlayBridge} table local`,
    ...(stdout.trim() === "" ? [`rule add ${rule.join(" ")} ${ruleProtocol}`] : []),
  ];
}

/** The routes go with the bridge. */
export async function removeDnsAddress(): Promise<void> {
  await run("ip", ["-4", "rule", "del", ...rule], { acceptStatus: [0, 2] });
}
