/**
 * Keeps a datapath process running. The supervision connects to the process that an earlier router left, or starts a
 * new one. It replaces a process that dies within a second, and kills a process that hangs. The state machines see only
 * `process-up`, messages and `process-down`. If processes keep dying right after their start, the delay before the next
 * start grows up to `retryMsMax`.
 */

import { isDeepStrictEqual } from "node:util";
import type { Activity } from "../../base/barrier.ts";
import type { EventOutput } from "../../base/machine.ts";
import { event } from "../../base/machine.ts";
import type { ProcessClient, ProcessEvents } from "../../datapath/process-client.ts";
import type { FromProcess, OwnAddress, ToProcess } from "../../datapath/process-messages.ts";
import type { RouterInput } from "../core/core-types.ts";
import { CommandReceipts } from "./command-receipts.ts";

/** A connection to a running process. */
export type ProcessConnection = Pick<ProcessClient, "send" | "close">;

export interface SupervisionDeps {
  /**
   * The required flags. A process with other flags is replaced, which interrupts traffic for a moment; only the MTU can
   * be changed while it runs.
   */
  readonly wanted: {
    readonly port: number;
    readonly underlayMtu: number;
    readonly fastPath: boolean;
  };
  /** Makes sure that a process runs, and connects to it. `started` is true if it had to be started. */
  open(events: ProcessEvents): Promise<{ readonly connection: ProcessConnection; readonly started: boolean }>;
  /** Kills the datapath process. Returns false if it cannot be killed. */
  kill(): boolean;
  feed(input: RouterInput): void;
  event(event: EventOutput): void;
}

type State = Extract<FromProcess, { readonly kind: "state" }>;

const retryMsFirst = 50;
const retryMsMax = 2_000;
/** The maximum number of this host's addresses that the datapath process accepts. */
const addressesMax = 256;
/** A process that ran for this time counts as started successfully. */
const settledMs = 10_000;
/**
 * How often the watchdog checks for a message from the packet thread, which reports at least every 5 s. The watchdog counts
 * silent checks instead of time, because the router itself may have been suspended.
 */
const checkEveryMs = 10_000;
const silentChecksMax = 4;
/** The age up to which counters are fresh. */
const freshMs = 1_000;
/** How long a caller waits for fresh counters. */
const answerMsMax = 2_000;

export class DatapathSupervision implements Activity {
  readonly name = "the datapath process";
  readonly #deps: SupervisionDeps;
  #connection: ProcessConnection | undefined;
  /** Undefined while no process is connected. */
  #receipts: CommandReceipts | undefined;
  /** Resolves when the next process has reported its state, or cannot be started. Undefined if none is awaited. */
  #replacement: PromiseWithResolvers<void> | undefined;
  #underlayMtu: number;
  #addresses: readonly OwnAddress[] = [];
  #starts = 0;
  #ended = false;
  #retryMs = retryMsFirst;
  #timer: NodeJS.Timeout | undefined;
  #watchdog: NodeJS.Timeout | undefined;
  #silentChecks = 0;
  #countersAt = Number.NEGATIVE_INFINITY;
  /** Resolves with the next counters, or when they are overdue. Undefined if none were requested. */
  #refresh: PromiseWithResolvers<void> | undefined;
  /** Why the last attempt to start a process failed. */
  #failure: string | undefined;

  constructor(deps: SupervisionDeps) {
    this.#deps = deps;
    this.#underlayMtu = deps.wanted.underlayMtu;
  }

  /**
   * Resolves when the first connection is up.
   * @throws the error of `open`, so that the launch fails if the datapath does not start
   */
  async start(): Promise<void> {
    this.#replacement = Promise.withResolvers();
    await this.#open();
    this.#watchdog = setInterval(() => this.#killIfSilent(), checkEveryMs).unref();
  }

  #killIfSilent(): void {
    if (this.#connection === undefined || ++this.#silentChecks !== silentChecksMax) return;
    this.#deps.event(event("error", "datapath-hangs", { killed: this.#deps.kill() }));
  }

  /** Sends a message to the process. If none runs, the message is dropped: all state is resent after `process-up`. */
  send(message: ToProcess): void {
    this.#receipts?.send(message);
  }

  /**
   * Resolves when the state machines have fresh counters, which an idle process sends only on request. It also resolves
   * if the process does not answer in time, and then at once until the process answers again.
   */
  async refreshCounters(): Promise<void> {
    if (this.#connection === undefined || performance.now() - this.#countersAt < freshMs) return;
    if (this.#refresh === undefined) {
      const refresh = Promise.withResolvers<void>();
      this.#refresh = refresh;
      this.send({ kind: "report" });
      // If the router itself was held up, the answer may be waiting. The event loop reads it before it runs immediates.
      setTimeout(() => setImmediate(refresh.resolve), answerMsMax).unref();
    }
    await this.#refresh.promise;
  }

  get problem(): string | undefined {
    return this.#failure;
  }

  /** Waits until a process runs, and has carried out the commands that were sent so far. */
  pending(): Promise<void> | undefined {
    return this.#replacement?.promise ?? this.#receipts?.confirm();
  }

  #stopAwaiting(): void {
    this.#replacement?.resolve();
    this.#replacement = undefined;
  }

  #countersArrived(): void {
    this.#countersAt = performance.now();
    this.#refresh?.resolve();
    this.#refresh = undefined;
  }

  #disconnect(): void {
    this.#receipts?.close();
    this.#receipts = undefined;
    this.#connection = undefined;
  }

  /** Tells the datapath process the underlay's MTU and this host's addresses in the underlay, if they have changed. */
  setUnderlay(mtu: number, all: readonly OwnAddress[]): void {
    const addresses = all.map(({ address, isTunnel }) => ({ address, isTunnel }));
    if (mtu === this.#underlayMtu && isDeepStrictEqual(addresses, this.#addresses)) return;
    if (mtu !== this.#underlayMtu) this.#deps.event(event("info", "underlay-mtu", { before: this.#underlayMtu, mtu }));
    this.#underlayMtu = mtu;
    this.#addresses = addresses;
    this.#tellUnderlay();
  }

  #tellUnderlay(): void {
    this.send({ kind: "underlay", mtu: this.#underlayMtu, addresses: this.#addresses.slice(0, addressesMax) });
  }

  warnings(): readonly string[] {
    const { length } = this.#addresses;
    const surplus = `this host has ${length} addresses, but only the first ${addressesMax} are advertised to other hosts`;
    return [
      ...(this.#failure === undefined ? [] : [`cannot send packets to other hosts: ${this.#failure}`]),
      ...(length > addressesMax ? [surplus] : []),
    ];
  }

  /** Returns how many datapath processes this router has started. */
  starts(): number {
    return this.#starts;
  }

  /** Ends the supervision and disconnects. The datapath process keeps running. */
  end(): void {
    this.#ended = true;
    clearTimeout(this.#timer);
    clearInterval(this.#watchdog);
    this.#connection?.close();
    this.#disconnect();
    this.#stopAwaiting();
  }

  async #open(): Promise<void> {
    const upSince = performance.now();
    let isDown = false;
    const { connection, started } = await this.#deps.open({
      message: (message) => {
        if (isDown || this.#ended) return;
        this.#silentChecks = 0;
        if (this.#receipts?.consume(message)) return;
        if (message.kind === "state") {
          if (!this.#isAsWanted(message)) return this.#replace(message);
          this.#tellUnderlay();
        }
        this.#deps.feed({ kind: "process", message });
        // The state machines have answered `state` with all tables.
        if (message.kind === "state") this.#stopAwaiting();
        if (message.kind === "counters") this.#countersArrived();
      },
      closed: (reason) => {
        if (isDown) return;
        isDown = true;
        if (!this.#ended) this.#lost(reason, performance.now() - upSince);
      },
    });
    if (this.#failure !== undefined && !this.#ended) this.#replacement ??= Promise.withResolvers();
    this.#failure = undefined;
    if (started) this.#starts++;
    if (isDown) return; // The process died while we connected, and the next attempt is already scheduled.
    if (this.#ended) return connection.close();
    this.#connection = connection;
    this.#receipts = new CommandReceipts((message) => connection.send(message));
    this.#silentChecks = 0;
    this.#deps.event(event("info", started ? "datapath-started" : "datapath-found"));
    this.#deps.feed({ kind: "process-up" });
  }

  #isAsWanted({ port, fastPath }: State): boolean {
    const { wanted } = this.#deps;
    return port === wanted.port && fastPath === wanted.fastPath;
  }

  /** Stops a process that has the wrong flags. Its connection then ends, and the next attempt starts a new process. */
  #replace({ port, fastPath }: State): void {
    const { wanted } = this.#deps;
    const facts = {
      port,
      portWanted: wanted.port,
      fastPath,
      fastPathWanted: wanted.fastPath,
    };
    this.#deps.event(event("warn", "datapath-replaced", facts));
    this.#connection?.send({ kind: "stop" });
  }

  #lost(reason: string, livedMs: number): void {
    this.#replacement ??= Promise.withResolvers();
    if (this.#connection !== undefined) {
      this.#disconnect();
      this.#deps.feed({ kind: "process-down" });
    }
    if (livedMs >= settledMs) this.#retryMs = retryMsFirst;
    this.#deps.event(event("warn", "datapath-lost", { reason, retryMs: this.#retryMs }));
    this.#retryLater();
  }

  #retryLater(): void {
    this.#timer = setTimeout(() => {
      if (this.#ended) return;
      this.#open().catch((error: Error) => {
        this.#failure = error.message;
        this.#stopAwaiting();
        this.#deps.event(event("error", "datapath-not-started", { reason: error.message, retryMs: this.#retryMs }));
        this.#retryLater();
      });
    }, this.#retryMs);
    this.#retryMs = Math.min(retryMsMax, this.#retryMs * 2);
  }
}
