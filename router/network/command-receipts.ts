/**
 * Tells when the datapath process has carried out the commands that were sent to it. Commands have no acknowledgements.
 * But the packet thread runs them in order, and answers `take-taps` with `networks` even if no TAP device waits. So that
 * answer confirms all earlier commands. Nothing is sent unless someone asks.
 */
import type { FromProcess, ToProcess } from "../../datapath/process-messages.ts";

/** The commands that change no table, and so need no confirmation. */
const transient: ReadonlySet<ToProcess["kind"]> = new Set([
  "query",
  "report",
  "probe",
  "probe-path",
  "measure-nat-timeout",
  "tcp-fallback",
  "segment",
]);
/**
 * The packet thread reports its counters at least every 5 s. After this many reports, an answer that is still missing
 * was dropped from the process's full queue of events.
 */
const reportsMax = 10;

interface Request extends PromiseWithResolvers<void> {
  /** Whether `confirm` sent it. No other caller needs its answer. */
  readonly isOwn: boolean;
  reports: number;
}

/** Follows one connection to the datapath process. */
export class CommandReceipts {
  readonly #send: (message: ToProcess) => void;
  /** The `take-taps` commands that have no answer yet, oldest first. */
  readonly #requests: Request[] = [];
  /** Whether a table was changed after the last `take-taps`. */
  #hasNewCommands = false;
  #networks: readonly number[] = [];

  constructor(send: (message: ToProcess) => void) {
    this.#send = send;
  }

  /** Sends a command to the process. */
  send(message: ToProcess): void {
    if (message.kind === "take-taps") this.#request(false);
    else {
      this.#hasNewCommands ||= !transient.has(message.kind);
      this.#send(message);
    }
  }

  /** Returns undefined if all commands are known to be in effect, and otherwise a promise that resolves when they are. */
  confirm(): Promise<void> | undefined {
    if (this.#hasNewCommands) this.#request(true);
    return this.#requests.at(-1)?.promise;
  }

  /** Observes a message from the process. Returns true if it only answers `confirm`, and must not be passed on. */
  consume(message: FromProcess): boolean {
    if (message.kind === "state") this.#networks = message.networks;
    if (message.kind === "counters") this.#expire();
    if (message.kind !== "networks") return false;
    // The process also sends this message by itself, when it has lost a network's TAP device.
    const isAnswer = this.#networks.every((network) => message.networks.includes(network));
    this.#networks = message.networks;
    const request = isAnswer ? this.#requests.shift() : undefined;
    request?.resolve();
    return request?.isOwn ?? false;
  }

  /** Releases the callers of `confirm` when the connection has ended. */
  close(): void {
    for (const { resolve } of this.#requests.splice(0)) resolve();
  }

  #request(isOwn: boolean): void {
    this.#hasNewCommands = false;
    this.#requests.push({ ...Promise.withResolvers<void>(), isOwn, reports: 0 });
    this.#send({ kind: "take-taps" });
  }

  #expire(): void {
    const oldest = this.#requests[0];
    if (oldest !== undefined && ++oldest.reports >= reportsMax) this.#requests.shift()?.resolve();
  }
}
