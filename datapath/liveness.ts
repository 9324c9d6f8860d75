/**
 * Tracks whether a peer's datapath process answers on the direct path. A datagram within `aliveWithinMs` makes the peer
 * alive. `deadAfterMs` of silence or a dead direct path makes it dead. In between the state does not change. An idle
 * path may be silent for longer, so our datapath process's report that the path is alive counts like a datagram.
 *
 * A router that was starved of CPU time has not read the process's reports yet. So after a late wake-up it gives all
 * peers a few seconds more, up to twice `deadAfterMs` (Lifeguard's local health awareness, Dadgar et al. 2018).
 */
import { type Millis, never } from "../base/time.ts";

const aliveWithinMs = 3_000;
const deadAfterMs = 10_000;
const deafAfterMs = 1_000;
/** The extra time that peers get after a late wake-up: enough to read the datapath process's waiting reports. */
const graceMs = 3_000;

export class Liveness {
  #heardAt: Millis = -never;
  /** The time of the last sign of life: a datagram from the peer, or a report that the path is alive. */
  #wellAt: Millis = -never;
  #diedAt: Millis = -never;
  #isPathReported = false;
  #alive = false;
  /** Before this time, silence does not make the peer count as dead. */
  #graceUntil: Millis = -never;

  get alive(): boolean {
    return this.#alive;
  }

  get wasHeard(): boolean {
    return this.#heardAt !== -never;
  }

  /** When an authenticated datagram last came directly from the peer. Undefined if none has come yet. */
  get heardAt(): Millis | undefined {
    return this.wasHeard ? this.#heardAt : undefined;
  }

  /** Whether the peer's datagrams arrive but ours stay unanswered: it lost our session, or one direction is blocked. */
  get isUnanswered(): boolean {
    return this.#diedAt !== -never && this.#heardAt >= this.#diedAt + deafAfterMs;
  }

  heard(at: Millis): void {
    this.#heardAt = Math.max(this.#heardAt, at);
    this.well(at);
  }

  /** Records a sign of life, such as the datapath process's report that the direct path is alive. */
  well(at: Millis): void {
    this.#wellAt = Math.max(this.#wellAt, at);
  }

  /** Records the datapath process's event that the direct path has died, or is alive again. */
  path(now: Millis, lives: boolean): void {
    this.#isPathReported = true;
    this.#diedAt = lives ? -never : now;
    if (lives) this.heard(now);
  }

  /**
   * Records that the periodic counters show a dead path. The datapath process sends the event for a dead path only
   * once, possibly to an earlier router. So the counters are used until this router has received such an event.
   */
  foundDead(now: Millis): void {
    if (!this.#isPathReported) this.path(now, false);
  }

  /** Gives the peer extra time before it counts as dead, because this router woke up late. */
  grantGrace(now: Millis): void {
    this.#graceUntil = Math.min(now + graceMs, this.#wellAt + 2 * deadAfterMs);
  }

  /** Recomputes `alive`, and returns whether it has changed. */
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

  /**
   * Returns the time at which silence makes the peer dead. `update` and `deadline` must use this same value: if they
   * rounded differently, the router could wake up at the deadline, find nothing due, and repeat that endlessly.
   */
  #deadAt(): Millis {
    return Math.max(this.#wellAt + deadAfterMs, this.#graceUntil);
  }
}
