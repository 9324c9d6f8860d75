/**
 * A home router in front of one host. It keeps the host's port, accepts no TCP connection, and lets datagrams in only while the
 * host has sent some lately (RFC 4787).
 */
import type { Millis } from "../../base/time.ts";

/** `restricted` lets in the hosts that were sent to; `cone` lets in all. */
export type NatKind = "restricted" | "cone";

/** The timeout of Linux for unanswered UDP, and the shortest that home routers commonly have. */
const mappingMs: Millis = 30_000;

export class Nat {
  readonly #kind: NatKind;
  /** When the last datagram left, by the host that it was for. */
  readonly #sentAt = new Map<number, Millis>();

  constructor(kind: NatKind) {
    this.#kind = kind;
  }

  send(now: Millis, to: number): void {
    this.#sentAt.set(to, now);
  }

  letsIn(now: Millis, from: number): boolean {
    const times = this.#kind === "cone" ? [...this.#sentAt.values()] : [this.#sentAt.get(from)];
    return times.some((at) => at !== undefined && now - at < mappingMs);
  }
}
