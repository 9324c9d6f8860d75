/**
 * Keeps dials and probes for private addresses off the internet (docs/design/paths.md#a-hosts-addresses). Members tell
 * each other all their addresses, and most private ones belong to another site. A hosting company treats packets from a
 * public source address to private addresses as a network scan.
 */
import { isPrivate } from "../../base/ip.ts";
import { watchKernel } from "../../host/kernel/watch.ts";
import { getLink } from "../../host/netlink/link.ts";
import { routeTo } from "../../host/netlink/route.ts";
import type { ConnectionId, TransportInput } from "../../mesh/mesh-types.ts";
import type { TransportOutput } from "../../mesh/tcp.ts";

/** The size at which the cache of verdicts is cleared. Members can announce any number of addresses. */
const cachedMax = 4_096;
const notDialled = (address: string) =>
  `did not try to connect: ${address} is a private address, but this host would reach it from a public one. To connect anyway, run weave connect ${address}`;

export class PrivateAddresses {
  readonly #changes = watchKernel();
  /** The cached results of `leavesPublicly`, by address. They are valid until the host's addresses or routes change. */
  readonly #verdicts = new Map<string, Promise<boolean>>();

  /** Calls `refuse` if `address` is private and its route has a public source address. Otherwise calls `send`. */
  guard(address: string, send: () => void, refuse: () => void = () => {}): void {
    if (!isPrivate(address)) {
      send();
      return;
    }
    if (this.#changes.take().host || this.#verdicts.size >= cachedMax) this.#verdicts.clear();
    this.#verdicts
      .getOrInsertComputed(address, () => leavesPublicly(address))
      .then(
        (isRefused) => (isRefused ? refuse() : send()),
        () => {
          this.#verdicts.delete(address);
          refuse();
        },
      );
  }

  /** Wraps a transport's `execute`, so that it dials learned addresses only through `guard`. */
  guardDials(
    execute: (output: TransportOutput) => void,
    report: (input: TransportInput) => void,
  ): (output: TransportOutput) => void {
    // The dials that wait for their route lookup. The mesh may close such a connection meanwhile.
    const waiting = new Set<ConnectionId>();
    return (output) => {
      if (output.kind === "close") waiting.delete(output.connection);
      if (output.kind !== "dial" || !output.isLearned || output.endpoint.proxied) return execute(output);
      const { connection, endpoint } = output;
      waiting.add(connection);
      this.guard(
        endpoint.host,
        () => {
          if (waiting.delete(connection)) execute(output);
        },
        () => {
          if (waiting.delete(connection))
            report({ kind: "dial-failed", connection, reason: notDialled(endpoint.host) });
        },
      );
    };
  }
}

/**
 * Whether a packet to `address` would go to the provider with a public source address. False for an address on one of
 * the host's own broadcast links. A point-to-point uplink counts even without a gateway, because it leads to the
 * provider.
 */
async function leavesPublicly(address: string): Promise<boolean> {
  const { source, gateway, device } = (await routeTo(address)) ?? {};
  if (source === undefined || device === undefined || isPrivate(source)) return false;
  return gateway !== undefined || (await getLink(device))?.isBroadcast !== true;
}
