/**
 * The interface of every protocol: a deterministic state machine without I/O.
 *
 * A machine never reads a clock, draws its own entropy, or calls back. Its driver (the router's I/O layer, or the
 * simulator) feeds it inputs, carries out the outputs in their order, and calls it again at `wakeAt`. A `persist`
 * output is a barrier: later outputs may leave the host only once its data is durable.
 */
import type { Millis } from "./time.ts";

export interface Machine<Input, Output, Status> {
  /** Takes one input at monotonic time `now`; outputs are carried out in order. */
  step(now: Millis, input: Input): readonly Output[];
  /** The next moment at which the machine wants a `wake` input; `never` when idle. */
  wakeAt(): Millis;
  /** A snapshot for API, CLI and metrics. */
  status(): Status;
}

/** The input that tells a machine that the time of `wakeAt()` has come. Every machine accepts it at any time. */
export interface Wake {
  readonly kind: "wake";
}

/**
 * Something an operator may want to know. `name` is kebab-case and stable; `facts` name peers, addresses and counts.
 * The router turns each event into a log line, and counts it.
 */
export interface EventOutput {
  readonly kind: "event";
  readonly level: "debug" | "info" | "warn" | "error";
  readonly name: string;
  readonly facts: Readonly<Record<string, string | number | boolean>>;
}

/** Durable key-value writes, applied atomically. `undefined` deletes. Later outputs wait until it is durable. */
export interface PersistOutput {
  readonly kind: "persist";
  readonly writes: readonly DurableWrite[];
}

export interface DurableWrite {
  /** The key in the store. It starts with the module's name, as in `ipam/ring`. */
  readonly key: string;
  readonly value: Uint8Array | undefined;
  /**
   * Set if the value is a copy of data that other hosts will send again. If the disk is full, the write waits in
   * memory, and does not hold back later outputs.
   */
  readonly mayWait?: true;
  /**
   * Set if a power cut may lose the value's last 30 s of changes, because it restricts nothing and can be learned again.
   * It implies `mayWait`. The store may lack the value meanwhile, so read it only at launch (router/state/write-cache.ts).
   */
  readonly isCache?: true;
}

/** The state that a machine persisted earlier. It is read once, at construction. */
export interface DurableState {
  get(key: string): Uint8Array | undefined;
  /** Keys that start with `prefix`, in ascending order. */
  keys(prefix: string): readonly string[];
}

export function event(level: EventOutput["level"], name: string, facts: EventOutput["facts"] = {}): EventOutput {
  return { kind: "event", level, name, facts };
}
