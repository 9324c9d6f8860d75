/**
 * A host is fenced, and so assigns no addresses, while another running host, its twin, has the same identity. Each sign
 * of the twin renews the fence. After `quietMs` without a sign, the host probes: it publishes its topology record
 * again, which a running twin answers with a higher version. If a further `probeMs` pass without a sign, the fence
 * lifts (mesh/README.md#fencing).
 */
import { type Millis, never } from "../base/time.ts";
import type { MeshStatus } from "./mesh-types.ts";

/**
 * The time without a sign of the twin before probing begins. It covers two dials of a refused twin (destination.ts).
 */
const quietMs: Millis = 8_000;
/**
 * How long a probe waits for the twin's answer. It covers two rounds of anti-entropy (gossip's periodic comparison of
 * records): one to the twin, and one back.
 */
const probeMs: Millis = 14_000;

export class Fence {
  /** Why the host is fenced. Undefined if it is not fenced. */
  cause: MeshStatus["fenced"];
  #isProbing = false;
  #nextAt: Millis = never;

  get mayPublish(): boolean {
    return this.cause === undefined || this.#isProbing;
  }

  /** Raises or renews the fence, after a sign that another running host has this host's identity. */
  raise(now: Millis, cause: NonNullable<MeshStatus["fenced"]>): void {
    // Of several reports, the status shows the one that names the most addresses.
    if (!this.cause || cause.addresses.length > this.cause.addresses.length) this.cause = cause;
    this.renew(now);
  }

  /** Restarts the quiet period that must pass before the fence can lift. Has no effect if the host is not fenced. */
  renew(now: Millis): void {
    this.#isProbing = false;
    if (this.cause) this.#nextAt = now + quietMs;
  }

  wakeAt(): Millis {
    return this.#nextAt;
  }

  /** Starts the probe or lifts the fence; call it at `wakeAt`. `roundTripMs` estimates the round trip to any host. */
  advance(now: Millis, roundTripMs: Millis): void {
    if (this.#isProbing) this.cause = undefined;
    this.#isProbing = !this.#isProbing;
    this.#nextAt = this.#isProbing ? now + probeMs + 4 * roundTripMs : never;
  }
}
