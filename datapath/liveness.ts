/**
 * Whether a peer's datapath answers ours directly. A datagram within `aliveWithinMs` makes it alive; `deadAfterMs` of silence or a
 * dead direct path makes it dead; in between the state does not change. An idle path may be silent for longer, so the process's
 * report that the path is alive counts like a datagram.
 *
 * A router that had no processor time has not read the process's reports yet. So after a late wake-up it gives all peers a few
 * seconds more, but at most twice the time (Lifeguard's local health awareness, Dadgar et al. 2018).
 */
import { type Millis, never } from "../base/time.ts";

const aliveWithinMs = 3_000;
const deadAfterMs = 10_000;
const deafAfterMs = 1_000;
/** The time in which the process reports the peers that it heard, plus a margin. */
const pardonMs = 3_000;

export class Liveness {
  #heardAt: Millis = -never;
  /** A datagram, or a report that the path is alive. */
  #wellAt: Millis = -never;
  #diedAt: Millis = -never;
  #isPathReported = false;
  #alive = false;
  /** Silence does not make the peer dead before this. */
  #pardonedUntil: Millis = -never;

  get alive(): boolean {
    return this.#alive;
  }

  get wasHeard(): boolean {
    return this.#heardAt !== -never;
  }

  /** When an authenticated datagram last came directly from the peer; undefined: never yet. */
  get heardAt(): Millis | undefined {
    return this.wasHeard ? this.#heardAt : undefined;
  }

  /** Its datagrams arrive, but ours stay unanswered: it lost the session that we send on, or one direction is cut. */
  get isDeaf(): boolean {
    return this.#diedAt !== -never && this.#heardAt >= this.#diedAt + deafAfterMs;
  }

  heard(at: Millis): void {
    this.#heardAt = Math.max(this.#heardAt, at);
    this.well(at);
  }

  /** The process reports that the direct path is alive. */
  well(at: Millis): void {
    this.#wellAt = Math.max(this.#wellAt, at);
  }

  /** The direct path died or lives again. */
  path(now: Millis, lives: boolean): void {
    this.#isPathReported = true;
    this.#diedAt = lives ? -never : now;
    if (lives) this.heard(now);
  }

  /** The counters show a dead path. The process reports a death only once, so an earlier router may have got the report. */
  foundDead(now: Millis): void {
    if (!this.#isPathReported) this.path(now, false);
  }

  /** This router was late. */
  pardon(now: Millis): void {
    this.#pardonedUntil = Math.min(now + pardonMs, this.#wellAt + 2 * deadAfterMs);
  }

  /** True when `alive` changed. */
  update(now: Millis): boolean {
    const was = this.#alive;
    const wellSinceDeath = this.#wellAt > this.#diedAt;
    if (was) this.#alive = wellSinceDeath && now < this.#deadAt();
    else this.#alive = wellSinceDeath && now <= this.#wellAt + aliveWithinMs;
    return this.#alive !== was;
  }

  deadline(): Millis {
    return this.#alive ? this.#deadAt() : never;
  }

  /** The check and the deadline share this sum: with different rounding the machine would wake for ever. */
  #deadAt(): Millis {
    return Math.max(this.#wellAt + deadAfterMs, this.#pardonedUntil);
  }
}
