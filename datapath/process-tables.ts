/**
 * The router's view of the datapath process: whether it is connected, which tables and sessions it has, and which
 * changes it still needs. After connecting the router asks for the process's state. It pushes nothing before the
 * process answered and before there is an overlay, so an empty view never empties the tables. tables.ts explains the
 * entries inherited from an earlier router.
 */
import { type Millis, never } from "../base/time.ts";
import type { OwnershipMessage } from "./ownership-table.ts";
import type { FromProcess, SessionEntry, ToProcess } from "./process-messages.ts";
import { differences, emptyTables, joinInherited, parts, settleMs, type Tables, withoutPeers } from "./tables.ts";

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

  /** It is connected and reported its state. */
  get isUp(): boolean {
    return this.#connection === "up";
  }

  /** Its last report; undefined while it is not connected. */
  get facts(): State | undefined {
    return this.isUp ? this.#state : undefined;
  }

  /** When the inherited tables are given up; never when there are none. */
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

  /** False for a second answer, after the question was repeated: the first one counts. */
  stateReceived(now: Millis, state: State): boolean {
    if (this.#connection !== "asking") return false;
    this.#connection = "up";
    this.#asksAgainAt = never;
    this.#state = state;
    this.#isOwnershipDue = true;
    this.#known = {
      shortId: state.shortId,
      requireSealed: !this.#requireSealed, // Unknown, so it is configured in any case.
      relayKbits: state.relayKbits,
      peers: new Map(state.peers.map((entry) => [entry.shortId, entry])),
      floods: new Map(state.floods.map((entry) => [entry.source, entry])),
    };
    if (this.#isFirstState && (state.peers.length > 0 || state.sessions.length > 0)) {
      this.#inherited = this.#known;
      this.#graceEndsAt = now + settleMs;
    }
    this.#isFirstState = false;
    this.#isDirty = true;
    return true;
  }

  /** Drops the inherited entries: from now on only our own overlay counts. */
  dropInherited(): void {
    this.#inherited = undefined;
    this.#graceEndsAt = never;
    this.#isDirty = true;
  }

  /** Hosts of these names are not inherited. The process removes their sessions and MACs with them. */
  eject(names: ReadonlySet<string>): void {
    this.#ejected = names;
    this.#isDirty ||= this.#inherited !== undefined;
  }

  setOwnership(table: OwnershipMessage): void {
    // Most records change no owner: an admin's confirmation of a gift, for example.
    this.#isOwnershipDue ||= JSON.stringify(table) !== JSON.stringify(this.#ownership);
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
    // First, so that a new process accepts no frame unchecked.
    if (this.#isOwnershipDue && this.#ownership) messages.push(this.#ownership);
    this.#isOwnershipDue = false;
    if (this.#isDirty && this.#desired) {
      this.#inherited &&= withoutPeers(this.#inherited, this.#ejected);
      const target = this.#inherited ? joinInherited(this.#desired, this.#inherited) : this.#desired;
      messages.push(...differences(this.#known, target));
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
