/**
 * The known fields of the first packet of a connection with another host, or of a datagram. Addresses and interfaces
 * are unknown, except that they are not loopback. IPv4 only, because almost all underlays have it.
 */
import type { Expression } from "../../host/nftables/expressions.ts";
import { headers, metaKeys, trackedKeys } from "../../host/nftables/selectors.ts";
import { bytesOf } from "../../host/nftables/types.ts";
import type { Field, Match } from "./registers.ts";

export interface Packet {
  readonly protocol: "tcp" | "udp";
  readonly port: number;
}

type Extension = Extract<Expression, { readonly name: "match" }>;

export type Direction = "input" | "output";

/** Where connection tracking begins: NF_IP_PRI_CONNTRACK. */
const trackingPriority = -200;
/** From 0 to 65535, each with 16 bits. */
const anyPort = 0xffff0000;
/** seen-reply, assured, confirmed, snat, dnat: none applies to a new connection. */
const statusKnown = 0b111110;

export class KnownPacket {
  readonly #packet: Packet;
  readonly #network = { value: new Uint8Array(20), known: new Uint8Array(20) };
  readonly #transport = { value: new Uint8Array(20), known: new Uint8Array(20) };
  readonly #meta = new Map<number, Field>();
  #priority = 0;
  #isTracked = true;
  #isTranslated = false;

  constructor(packet: Packet, direction: Direction) {
    this.#packet = packet;
    const protocol = bytesOf("inet_proto", packet.protocol);
    put(this.#network, 0, [0x40], 0xf0);
    put(this.#network, 9, protocol);
    put(this.#transport, 2, bytesOf("inet_service", packet.port));
    // Only the flag `syn` is set; the ECN flags are unknown.
    if (packet.protocol === "tcp") put(this.#transport, 13, [2], 0x3f);
    const [index, name] =
      direction === "input" ? ([metaKeys.iif, metaKeys.iifname] as const) : ([metaKeys.oif, metaKeys.oifname] as const);
    this.#meta
      .set(metaKeys.protocol, { value: bytesOf("ether_type", "ip") })
      .set(metaKeys.nfproto, { value: bytesOf("nf_proto", "ipv4") })
      .set(metaKeys.l4proto, { value: protocol })
      .set(index, { never: bytesOf("integer", 1) })
      .set(name, { never: Buffer.from("lo\0") });
    if (direction === "input") this.#meta.set(metaKeys.pkttype, { value: bytesOf("pkt_type", "host") });
  }

  /** The same text as long as the same is known. */
  get knowledge(): string {
    return `${this.#priority} ${this.#isTracked} ${this.#isTranslated}`;
  }

  /** Into a base chain of this priority. */
  enter(priority: number): void {
    this.#priority = priority;
  }

  /** The value that the expression loads; undefined: unknown. */
  field(expression: Expression): Field | undefined {
    if (expression.name === "meta") return this.#meta.get(expression.key ?? -1);
    if (expression.name === "payload") {
      const { base, offset = 0, len = 0 } = expression;
      const header =
        base === headers.network ? this.#network : base === headers.transport ? this.#transport : undefined;
      const part = (bytes: Uint8Array) => bytes.slice(offset, offset + len);
      return header && { value: part(header.value), known: part(header.known) };
    }
    if (expression.name !== "ct" || !this.#isTracked) return undefined;
    if (expression.key === trackedKeys.state) return { value: this.#state() };
    if (expression.key === trackedKeys.status && this.#priority >= trackingPriority && !this.#isTranslated)
      return { value: new Uint8Array(4), known: Uint8Array.of(statusKnown, 0, 0, 0) };
    return undefined;
  }

  /** Whether an extension of iptables matches it, by the extension's structure (linux/netfilter/xt_*.h). */
  extensionMatches({ extension, revision, info = new Uint8Array() }: Extension): Match {
    const bytes = Buffer.from(info);
    if (extension === "comment") return "yes";
    if (extension === "conntrack" && revision === 3 && bytes.length >= 152) return this.#stateMatches(bytes);
    if ((extension === "tcp" && bytes.length >= 12) || (extension === "udp" && bytes.length >= 9))
      return this.#portsMatch(bytes, extension === "tcp");
    return "maybe";
  }

  /** xt_conntrack_mtinfo3, where it looks only at the state. Its bits are those of nftables. */
  #stateMatches(info: Buffer): Match {
    const [looksAt, inverted, states] = [info.readUInt16LE(146), info.readUInt16LE(148), info.readUInt16LE(150)];
    if (looksAt !== 1 || !this.#isTracked) return "maybe";
    const isOne = (states & (this.#state()[0] ?? 0)) !== 0;
    return isOne === (inverted === 0) ? "yes" : "no";
  }

  /** xt_tcp and xt_udp. Rules ask for the protocol before, so it is ours. */
  #portsMatch(info: Buffer, isTcp: boolean): Match {
    if (this.#isTranslated) return "maybe";
    const { port } = this.#packet;
    const isWithin = port >= info.readUInt16LE(4) && port <= info.readUInt16LE(6);
    const inverted = info[isTcp ? 11 : 8] ?? 0;
    const invertedPort = 2;
    if (isWithin === ((inverted & invertedPort) !== 0)) return "no";
    const asksForMore =
      info.readUInt32LE(0) !== anyPort || (inverted & ~invertedPort) !== 0 || (isTcp && info.readUInt16LE(8) !== 0);
    return asksForMore ? "maybe" : "yes";
  }

  /** A rule may have changed the packet or its destination. */
  mayChange(): void {
    this.#isTranslated = true;
    this.#transport.known.fill(0);
  }

  /** A rule may have kept it from connection tracking. */
  mayGoUntracked(): void {
    this.#isTracked = false;
  }

  /** Before connection tracking the kernel calls every packet invalid. */
  #state(): Uint8Array {
    return bytesOf("ct_state", this.#priority < trackingPriority ? "invalid" : "new");
  }
}

function put(
  to: { readonly value: Uint8Array; readonly known: Uint8Array },
  at: number,
  bytes: ArrayLike<number>,
  known = 255,
): void {
  to.value.set(bytes, at);
  to.known.fill(known, at, at + bytes.length);
}
