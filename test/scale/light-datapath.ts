/**
 * The least that a router needs of a datapath process: it answers, has empty tables, and moves nothing. A large mesh is
 * about the control plane; heartbeats between processes and their tables are the small simulator's (`datapath-twin.ts`).
 */

import type { EventQueue } from "../../base/testing/event-queue.ts";
import type { FromProcess, OwnershipMessage, ToProcess } from "../../datapath/process-messages.ts";
import { processProtocol } from "../../datapath/process-messages.ts";
import type { DatapathProcess } from "../simulation/host-deps.ts";
import { routerPort } from "../simulation/network.ts";

export class LightDatapath implements DatapathProcess {
  running = false;
  asleep = false;
  /** Names by short id, if a caller wants them kept. A process accepts no packets of other hosts. */
  peers: Map<number, string> | undefined;
  ownership: OwnershipMessage | undefined;
  readonly #time: EventQueue;
  readonly #pid: number;
  #router: ((message: FromProcess) => void) | undefined;
  #shortId = 0;

  constructor(time: EventQueue, host: number) {
    this.#time = time;
    this.#pid = 1000 + host;
  }

  start(): void {
    this.running = true;
    this.asleep = false;
    this.#shortId = 0;
    this.peers?.clear();
  }

  stop(): void {
    this.running = false;
    this.#router = undefined;
  }

  attach(router: ((message: FromProcess) => void) | undefined): void {
    this.#router = router;
  }

  take(message: ToProcess): void {
    if (message.kind === "configure") this.#shortId = message.shortId;
    if (message.kind === "peers" && this.peers) {
      for (const shortId of message.remove) this.peers.delete(shortId);
      for (const { shortId, name } of message.set) this.peers.set(shortId, name);
    }
    if (message.kind === "ownership") this.ownership = message;
    if (message.kind === "stop") this.stop();
    if (message.kind === "query") this.#answer();
  }

  #answer(): void {
    const router = this.#router;
    this.#time.after(0, () => {
      if (!router || this.#router !== router) return;
      const empty = { sessions: [], peers: [], floods: [] };
      const tap = "weave-tap";
      router({
        kind: "state",
        networks: [],
        cryptoLibrary: "OpenSSL",
        protocol: processProtocol,
        shortId: this.#shortId,
        pid: this.#pid,
        tap,
        port: routerPort,
        underlayMtu: 1_500,
        fastPath: false,
        ...empty,
      });
    });
  }
}
