/**
 * A home router in front of one or more hosts. It accepts no TCP connection, and lets datagrams in only through a mapping that
 * a host has used lately (RFC 4787). It does not loop datagrams back to its own public address.
 */
import { type Endpoint, formatEndpoint } from "../../base/address.ts";
import type { Millis } from "../../base/time.ts";

/**
 * `cone` lets in every sender, `restricted` the addresses that were sent to, and `port-restricted` only their very ports.
 * `symmetric` filters like `port-restricted`, and uses another public port for each destination.
 */
export type NatKind = "cone" | "restricted" | "port-restricted" | "symmetric";

/** The timeout of Linux for unanswered UDP, and the shortest that home routers commonly have. */
const mappingMs: Millis = 30_000;
const firstChangedPort = 20_000;

interface Mapping {
  readonly host: number;
  readonly port: number;
  /** When the last datagram left, by what the filter compares of its destination. */
  readonly sentAt: Map<string, Millis>;
}

export class Nat {
  #kind: NatKind;
  /** The port that the next mapping gets. The first one keeps the host's own port. */
  #nextPort: number;
  /** By the host; in a symmetric NAT by the host and the destination. */
  readonly #mappings = new Map<string, Mapping>();
  readonly #byPort = new Map<number, Mapping>();

  constructor(kind: NatKind, hostPort: number) {
    this.#kind = kind;
    this.#nextPort = kind === "symmetric" ? firstChangedPort : hostPort;
  }

  get kind(): NatKind {
    return this.#kind;
  }

  /** Whether every datagram so far has left from its host's own port. */
  get keepsPorts(): boolean {
    return this.#byPort.size > 0 && [...this.#byPort.keys()].every((port) => port < firstChangedPort);
  }

  /** The router restarts, or is replaced by one of another kind. No host gets a public port again that it had before. */
  reset(kind: NatKind = this.#kind): void {
    this.#kind = kind;
    this.#mappings.clear();
    this.#byPort.clear();
    this.#nextPort = Math.max(this.#nextPort, firstChangedPort);
  }

  /** A datagram of `host` leaves. Returns its public source port. */
  send(now: Millis, host: number, to: Endpoint): number {
    const isSymmetric = this.#kind === "symmetric";
    const name = isSymmetric ? `${host} ${formatEndpoint(to)}` : `${host}`;
    let mapping = this.#mappings.get(name);
    // Only a symmetric NAT changes the port after a timeout. The others choose it from the host's own port.
    if (!mapping || (isSymmetric && !this.#isOpen(now, mapping, to))) {
      mapping = { host, port: this.#nextPort, sentAt: new Map() };
      this.#nextPort = Math.max(this.#nextPort + 1, firstChangedPort);
      this.#mappings.set(name, mapping);
      this.#byPort.set(mapping.port, mapping);
    }
    mapping.sentAt.set(this.#filtered(to), now);
    return mapping.port;
  }

  /** The host that gets a datagram for the public `port`. Undefined: the NAT drops it. */
  receive(now: Millis, from: Endpoint, port: number): number | undefined {
    const mapping = this.#byPort.get(port);
    return mapping && this.#isOpen(now, mapping, from) ? mapping.host : undefined;
  }

  #isOpen(now: Millis, { sentAt }: Mapping, remote: Endpoint): boolean {
    return now - (sentAt.get(this.#filtered(remote)) ?? -mappingMs) < mappingMs;
  }

  #filtered(remote: Endpoint): string {
    if (this.#kind === "cone") return "";
    return this.#kind === "restricted" ? remote.host : formatEndpoint(remote);
  }
}

/** Whether hole punching works between two such NATs, by the table in docs/reference/network.md. */
export function permitDirectPath(a: NatKind, b: NatKind): boolean {
  const filtersPorts = (kind: NatKind) => kind === "port-restricted" || kind === "symmetric";
  return !(filtersPorts(a) && filtersPorts(b) && (a === "symmetric" || b === "symmetric"));
}
