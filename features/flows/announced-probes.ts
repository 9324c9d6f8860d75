/**
 * The test packets that `weave doctor` and `weave trace` have announced, so that they do not become flows (decision 0177). Pure.
 *
 * Nothing in a packet marks it as a probe, because a container could copy that. An announcement excuses a few small packets between
 * two addresses, to one port. If the kernel counts more, they all are a flow.
 */
import type { Millis } from "../../base/time.ts";
import { FairTable } from "./fair-table.ts";
import { type CountedFlow, type FlowKey, isReturn, textOfKey } from "./flow-counters.ts";

interface Allowance {
  readonly at: Millis;
  /** The client's packets that are still excused: those that open a TCP connection, and all others. */
  openings: number;
  others: number;
}

const IPPROTO_TCP = 6;
/** A TCP client repeats its SYN, and a bridge counts a flooded frame for each port. */
const tcpOpenings = 8;
/** A connection without data needs these for the handshake, a greeting of the server, and its end. */
const tcpOthers = 4;
/** A probe has no data, so its packets are no larger than these, after the IP header: a SYN with its options, and an ACK with timestamps. */
const bytesMax = { opening: 40, other: 32 };
/** A probe is sent within this time after its announcement. */
const sentWithinMs: Millis = 10_000;
/** The server may close the connection much later, until the client has forgotten it after a minute. */
const keptMs: Millis = 75_000;
/** Announcements for one key add up to this many, so that a host cannot save them up for a long connection. */
const repeatsMax = 4;
const keysMax = 2_048;

export class AnnouncedProbes {
  readonly #allowances = new FairTable<Allowance>(keysMax);

  /** `host`: the id of the host that sends the probe. */
  add(now: Millis, host: string, probe: FlowKey): void {
    const key = textOfKey(probe);
    const before = this.#allowances.get(key);
    const [openings, others] = probe.protocol === IPPROTO_TCP ? [tcpOpenings, tcpOthers] : [0, 1];
    const allowance = {
      at: now,
      openings: Math.min(repeatsMax * openings, (before?.openings ?? 0) + openings),
      others: Math.min(repeatsMax * others, (before?.others ?? 0) + others),
    };
    this.#allowances.set(key, allowance, { owner: host, size: 1, isMinor: false });
  }

  /** `grown`: the packets of one key since the last reading. Returns whether they all belong to probes, and uses up their allowance. */
  excuse(key: string, grown: readonly CountedFlow[]): boolean {
    const allowance = this.#allowances.get(key);
    if (allowance === undefined) return false;
    const sent = grown.filter((counted) => !isReturn(counted));
    // For a few seconds after br_netfilter was switched on, both tables count a packet.
    const tables = [...Map.groupBy(sent, ({ family }) => family).values()];
    const packetsThat = (isWanted: (counted: CountedFlow) => boolean) =>
      Math.max(0, ...tables.map((all) => all.filter(isWanted).reduce((sum, { packets }) => sum + packets, 0)));
    const openings = allowance.openings - packetsThat(isTcpOpening);
    const others = allowance.others - packetsThat((counted) => !isTcpOpening(counted));
    const isProbe = openings >= 0 && others >= 0 && sent.every((counted) => fitsProbe(counted, allowance.at));
    if (isProbe) Object.assign(allowance, { openings, others });
    else this.#allowances.delete(key);
    return isProbe;
  }

  /** Call it after a reading. */
  expire(now: Millis): void {
    for (const [key, { at }] of this.#allowances.entries()) if (at + keptMs < now) this.#allowances.delete(key);
  }
}

function isTcpOpening({ protocol, kind }: CountedFlow): boolean {
  return protocol === IPPROTO_TCP && kind !== "sent";
}

/** Whether the client's packets came in time for a probe that was announced at `at`, and had no data. */
function fitsProbe(counted: CountedFlow, at: Millis): boolean {
  const { client, protocol, packets, bytes, lastAt } = counted;
  const isLaterSegment = protocol === IPPROTO_TCP && !isTcpOpening(counted);
  const packetBytesMax = (client.includes(":") ? 40 : 20) + (isTcpOpening(counted) ? bytesMax.opening : bytesMax.other);
  return lastAt <= at + (isLaterSegment ? keptMs : sentWithinMs) && bytes <= packets * packetBytesMax;
}
