/**
 * The router's view of the datapath process: whether it is connected, which tables and sessions it has, and which
 * changes it still needs. After connecting, the router asks for the process's state. It pushes nothing until the
 * process has answered and the router has computed an overlay (its view of the peers and the paths to them). So a
 * router that has just started never empties the tables. tables.ts explains the entries inherited from an earlier
 * router.
 */
import { isSameJson } from "../base/json/values.ts";
import { pushAll } from "../base/lists.ts";
import { type Millis, never } from "../base/time.ts";
import type { OwnershipMessage } from "./ownership-table.ts";
import type { FromProcess, SessionEntry, ToProcess } from "./process-messages.ts";
import {
  differences,
  emptyTables,
  inheritedTablesMs,
  joinInherited,
  parts,
  type Tables,
  withoutPeers,
} from "./tables.ts";

const askAgainAfterMs = 2_000;

type State = Extract<FromProcess, { readonly kind: "state" }>;

export class ProcessTables {
  readonly #requireSealed: boolean;
  #connection: "down" | "asking" | "up" = "down";
  #asksAgainAt: Millis = never;
  #graceEndsAt: Millis = never;
  #state: State | undefined;
  #known: Tables = emptyTables;
  #desired: Tables | undefined;
  #inherited: Tables | undefined;
  #ejected: ReadonlySet<string> = new Set();
  #ownership: OwnershipMessage | undefined;
  #isOwnershipDue = false;
  #isFirstState = true;
  #isDirty = false;
  readonly #sessionsSet = new Map<number, SessionEntry>();
  readonly #sessionsRemove = new Set<number>();

  constructor(requireSealed: boolean) {
    this.#requireSealed = requireSealed;
  }

  /** Whether the datapath process is connected and has reported its state. */
  get isUp(): boolean {
    return this.#connection === "up";
  }

  /** The state that the datapath process reported when it connected. Undefined while it is not connected. */
  get facts(): State | undefined {
    return this.isUp ? this.#state : undefined;
  }

  /** When the tables inherited from an earlier router are dropped, or `never` if there are none. */
  get settlesAt(): Millis {
    return this.#graceEndsAt;
  }

  wakeAt(): Millis {
    return Math.min(this.#asksAgainAt, this.#graceEndsAt);
  }

  connected(now: Millis): void {
    this.#connection = "asking";
    this.#asksAgainAt = now;
  }

  disconnected(): void {
    this.#connection = "down";
    this.#asksAgainAt = never;
    this.#sessionsSet.clear();
    this.#sessionsRemove.clear();
  }

  /** Records the process's state. Returns false for a second answer to a repeated query, which is ignored. */
  stateReceived(now: Millis, state: State): boolean {
    if (this.#connection !== "asking") return false;
    this.#connection = "up";
    this.#asksAgainAt = never;
    this.#state = state;
    this.#isOwnershipDue = true;
    this.#known = {
      shortId: state.shortId,
      requireSealed: !this.#requireSealed, // The process does not report it. The opposite value forces a `configure`.
      relayKbits: state.relayKbits,
      peers: new Map(state.peers.map((entry) => [entry.shortId, entry])),
      floods: new Map(state.floods.map((entry) => [entry.source, entry])),
    };
    if (this.#isFirstState && (state.peers.length > 0 || state.sessions.length > 0)) {
      this.#inherited = this.#known;
      this.#graceEndsAt = now + inheritedTablesMs;
    }
    this.#isFirstState = false;
    this.#isDirty = true;
    return true;
  }

  /** Drops the entries inherited from an earlier router. From now on the tables hold only what this router computes. */
  dropInherited(): void {
    this.#inherited = undefined;
    this.#graceEndsAt = never;
    this.#isDirty = true;
  }

  /** Removes these host ids from the inherited tables. The process then removes the hosts' sessions and MACs too. */
  eject(names: ReadonlySet<string>): void {
    this.#ejected = names;
    this.#isDirty ||= this.#inherited !== undefined;
  }

  setOwnership(table: OwnershipMessage): void {
    // Send the table only if it differs. Many changes to the records of address ownership, such as an admin's
    // confirmation of a transfer, do not change the table.
    this.#isOwnershipDue ||= !isSameJson(table, this.#ownership);
    this.#ownership = table;
  }

  desire(tables: Tables): void {
    this.#desired = tables;
    this.#isDirty = true;
  }

  setSession(entry: SessionEntry): void {
    if (this.isUp) this.#sessionsSet.set(entry.localIndex, entry);
  }

  removeSession(localIndex: number): void {
    if (this.isUp && !this.#sessionsSet.delete(localIndex)) this.#sessionsRemove.add(localIndex);
  }

  /** The commands that are due now, in order. */
  flush(now: Millis): ToProcess[] {
    const messages: ToProcess[] = [];
    if (this.#asksAgainAt <= now) {
      this.#asksAgainAt = now + askAgainAfterMs;
      messages.push({ kind: "query" });
    }
    if (!this.isUp) return messages;
    // The ownership table goes first, so that a new datapath process accepts no frame without checking its source.
    if (this.#isOwnershipDue && this.#ownership) messages.push(this.#ownership);
    this.#isOwnershipDue = false;
    if (this.#isDirty && this.#desired) {
      this.#inherited &&= withoutPeers(this.#inherited, this.#ejected);
      const target = this.#inherited ? joinInherited(this.#desired, this.#inherited) : this.#desired;
      pushAll(messages, differences(this.#known, target));
      this.#known = target;
      this.#isDirty = false;
    }
    return [...messages, ...this.#flushSessions()];
  }

  #flushSessions(): ToProcess[] {
    const changes = { set: [...this.#sessionsSet.values()], remove: [...this.#sessionsRemove] };
    this.#sessionsSet.clear();
    this.#sessionsRemove.clear();
    return parts(changes).map(({ set, remove }) => ({ kind: "sessions", set, remove }));
  }
}
