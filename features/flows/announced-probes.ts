/**
 * The test packets that `weave doctor` and `weave trace` have announced, so that they do not become flows
 * (features/flows/README.md#the-weeks-record). Pure.
 *
 * Nothing in a packet marks it as a probe, because a container could copy the mark. Instead, an announcement exempts a
 * few small packets between two addresses, to one port. If the kernel counts more, all of them are reported as a flow.
 */

import { maxOf } from "../../base/lists.ts";
import type { Millis } from "../../base/time.ts";
import { FairTable } from "./fair-table.ts";
import { type CountedFlow, type FlowKey, isReturn, textOfKey } from "./flow-counters.ts";

interface Allowance {
  readonly at: Millis;
  /** How many more of the client's packets are exempt. `openings` counts TCP SYNs, and `others` all other packets. */
  openings: number;
  others: number;
}

const IPPROTO_TCP = 6;
/** The SYNs allowed per TCP probe. A client retransmits its SYN, and a bridge counts a flooded frame for each port. */
const tcpOpenings = 8;
/** The other packets allowed per TCP probe: to finish the handshake, acknowledge a server's greeting, and close. */
const tcpOthers = 4;
/**
 * The maximum size of a probe's packets after the IP header. A probe has no payload, so these are the sizes of a SYN
 * with its options and of an ACK with timestamps.
 */
const bytesMax = { opening: 40, other: 32 };
/** A probe is sent within this time after its announcement. */
const sentWithinMs: Millis = 10_000;
/**
 * How long an announcement is kept. The server may close the probe's connection late, and the client's kernel responds
 * until it forgets the connection after a minute.
 */
const keptMs: Millis = 75_000;
/**
 * The allowances of repeated announcements for one flow add up to at most this many probes, so that a host cannot
 * accumulate them to hide a long connection.
 */
const repeatsMax = 4;
const keysMax = 2_048;

export class AnnouncedProbes {
  readonly #allowances = new FairTable<Allowance>(keysMax);

  /** Registers an announced probe. `host` is the id of the host that sends the probe. */
  add(now: Millis, host: string, probe: FlowKey): void {
    const key = textOfKey(probe);
    const before = this.#allowances.get(key);
    const isTcp = probe.protocol === IPPROTO_TCP;
    const openings = isTcp ? tcpOpenings : 0;
    const others = isTcp ? tcpOthers : 1;
    const allowance = {
      at: now,
      openings: Math.min(repeatsMax * openings, (before?.openings ?? 0) + openings),
      others: Math.min(repeatsMax * others, (before?.others ?? 0) + others),
    };
    this.#allowances.set(key, allowance, { owner: host, size: 1, isMinor: false });
  }

  /**
   * Returns whether all new packets of a flow belong to announced probes, and deducts them from the flow's allowance.
   * @param grown the increase of the flow's counters since the last reading
   */
  excuse(key: string, grown: readonly CountedFlow[]): boolean {
    const allowance = this.#allowances.get(key);
    if (allowance === undefined) return false;
    const sent = grown.filter((counted) => !isReturn(counted));
    // For a few seconds after br_netfilter is switched on, the nftables tables of both families count the same packet.
    // So take the maximum over the tables, not the sum.
    const tables = [...Map.groupBy(sent, ({ family }) => family).values()];
    const packetsThat = (isWanted: (counted: CountedFlow) => boolean) =>
      maxOf(
        tables.map((all) => all.filter(isWanted).reduce((sum, { packets }) => sum + packets, 0)),
        0,
      );
    const openings = allowance.openings - packetsThat(isTcpOpening);
    const others = allowance.others - packetsThat((counted) => !isTcpOpening(counted));
    const isProbe = openings >= 0 && others >= 0 && sent.every((counted) => fitsProbe(counted, allowance.at));
    if (isProbe) Object.assign(allowance, { openings, others });
    else this.#allowances.delete(key);
    return isProbe;
  }

  /** Removes old announcements. Call this method after the kernel's counters have been read. */
  expire(now: Millis): void {
    for (const [key, { at }] of this.#allowances.entries()) if (at + keptMs < now) this.#allowances.delete(key);
  }
}

function isTcpOpening({ protocol, kind }: CountedFlow): boolean {
  return protocol === IPPROTO_TCP && kind !== "sent";
}

/** Whether the client's packets carried no data, and came soon enough after a probe's announcement at time `at`. */
function fitsProbe(counted: CountedFlow, at: Millis): boolean {
  const { client, protocol, packets, bytes, lastAt } = counted;
  const isLaterSegment = protocol === IPPROTO_TCP && !isTcpOpening(counted);
  const packetBytesMax = (client.includes(":") ? 40 : 20) + (isTcpOpening(counted) ? bytesMax.opening : bytesMax.other);
  return lastAt <= at + (isLaterSegment ? keptMs : sentWithinMs) && bytes <= packets * packetBytesMax;
}
