/**
 * The simulator's datapath process for a large mesh. It has entries only for the peers with which it has a session, so that
 * its heartbeats and counters cost O(connections) a second instead of O(hosts). It forwards no frames, and has no TCP fallback.
 */
import type { PeerKey } from "../../base/host-id.ts";
import type { PeerEntry, ToProcess } from "../../datapath/process-messages.ts";
import { DatapathTwin } from "../simulation/datapath-twin.ts";

export class LightDatapath extends DatapathTwin {
  /** All peers that the router has set, by short id. */
  readonly #entries = new Map<number, PeerEntry>();
  /** The short ids of the peers that ever had a session. */
  readonly #used = new Set<number>();

  override start(): void {
    this.#entries.clear();
    this.#used.clear();
    super.start();
  }

  override take(message: ToProcess): void {
    if (message.kind === "floods") return;
    if (message.kind === "peers") {
      for (const entry of message.set) this.#entries.set(entry.shortId, entry);
      for (const shortId of message.remove) this.#entries.delete(shortId);
      super.take({ ...message, set: message.set.filter(({ shortId }) => this.#used.has(shortId)) });
      return;
    }
    if (message.kind === "sessions") for (const { peer } of message.set) this.#use(peer);
    super.take(message);
  }

  /** Whether the router has told the process to exchange packets with this host. */
  hasPeer(key: PeerKey): boolean {
    return [...this.#entries.values()].some((entry) => entry.key === key);
  }

  #use(shortId: number): void {
    const entry = this.#entries.get(shortId);
    if (!entry || this.#used.has(shortId)) return;
    this.#used.add(shortId);
    super.take({ kind: "peers", set: [entry], remove: [] });
  }
}
