/**
 * Decides from Docker's `kill` events which containers are stopping. Docker's inspection does not show that state
 * (features/containers/README.md#stopping-replicas).
 */
import { constants } from "node:os";
import type { Millis } from "../../base/time.ts";
import type { InspectedContainer } from "../../host/runtimes/runtime-container.ts";

type Container = Pick<InspectedContainer, "id" | "startedAtMs" | "stopSignal" | "stopTimeoutMs">;

const signalNumbers: ReadonlyMap<string, number> = new Map(Object.entries(constants.signals));
/** The signals that ask any program to exit. SIGQUIT is not among them, because it makes Java print its threads. */
const exitSignals = [constants.signals.SIGTERM, constants.signals.SIGINT, constants.signals.SIGKILL];
/** The first and last real-time signals, as Docker numbers them. */
const realTime = { min: 34, max: 64 };

/**
 * The bounds on how long a container counts as stopping if it survives the signal. The lower bound exceeds Docker's
 * default timeout, because the event does not show the timeout of `docker stop --timeout`.
 */
const stoppingMs = { min: 60_000, max: 3_600_000 };

export class StopSignals {
  /** For each container id, when the container last got each signal, in milliseconds since the Unix epoch. */
  readonly #received = new Map<string, Map<number, number>>();
  readonly #unixMs: () => number;

  constructor(unixMs: () => number) {
    this.#unixMs = unixMs;
  }

  /** Records a signal of any kind. `atMs` is the event's time, in milliseconds since the Unix epoch. */
  record(id: string, signal: number, atMs: number): void {
    const times = this.#received.getOrInsertComputed(id, () => new Map<number, number>());
    times.set(signal, Math.max(atMs, times.get(signal) ?? 0));
  }

  /** Forgets the signals of all other containers. */
  keepOnly(ids: ReadonlySet<string>): void {
    for (const id of this.#received.keys()) if (!ids.has(id)) this.#received.delete(id);
  }

  /** Whether the container has been asked to exit since its start, and may still be doing so. */
  isStopping({ id, startedAtMs, stopSignal, stopTimeoutMs = 0 }: Container): boolean {
    const times = this.#received.get(id);
    if (times === undefined) return false;
    const lastsMs: Millis = Math.min(Math.max(stopTimeoutMs, stoppingMs.min), stoppingMs.max);
    return [...exitSignals, signalNumberOf(stopSignal ?? "")].some((signal) => {
      const atMs = times.get(signal);
      // The difference is negative after the clock was set back.
      return atMs !== undefined && atMs >= startedAtMs && Math.abs(this.#unixMs() - atMs) < lastsMs;
    });
  }
}

/** Parses a signal as Docker does: `15`, `TERM`, `SIGTERM` or `SIGRTMIN+3`. Returns 0 for any other text. */
function signalNumberOf(text: string): number {
  if (/^\d+$/.test(text)) return Number(text);
  const name = text.toUpperCase().replace(/^SIG/, "");
  const [, end, offset = "0"] = /^RT(MIN|MAX)([+-]\d+)?$/.exec(name) ?? [];
  if (end !== undefined) return (end === "MIN" ? realTime.min : realTime.max) + Number(offset);
  return signalNumbers.get(`SIG${name}`) ?? 0;
}
