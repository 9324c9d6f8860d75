/**
 * Elects the one port that forwards between a LAN and the mesh (decision 0045). Pure; one for each port, for as long as it has a link.
 *
 * A port listens first. If no other port forwards, the best one claims the LAN, and forwards when no port has contradicted it. A port
 * that forwards stops as soon as another one claims or forwards, whichever is better: the other one may be unable to receive. A better
 * port takes over only if its host reaches more of the mesh, so a host that returns interrupts nothing.
 */
import type { Millis } from "../../base/time.ts";
import type { Hello } from "./hello.ts";
import { type LanRole, leaseMs } from "./lan-rules.ts";

export const helloEveryMs = 100;
/** A port that was silent for this time is gone. Its lease has ended, so its kernel blocks it at the first claim. */
export const silenceMs = 2 * leaseMs;
/** Hellos with a claim before a port forwards. */
const claimsMin = 3;
/** Hosts learn of a change of the mesh at different times. */
const preemptAfterMs = 1_000;
/** Sessions whose last sequence number is remembered, against replays. */
const sessionsMax = 1_024;

type Candidate = Pick<Hello, "host" | "session" | "reach">;
export type Neighbour = Omit<Hello, "macs">;

const idOf = ({ host, session }: Pick<Hello, "host" | "session">) => `${host}/${session}`;

function isBetter(a: Candidate, b: Candidate): boolean {
  return a.reach === b.reach ? idOf(a) < idOf(b) : a.reach > b.reach;
}

export class Election {
  readonly #self: Pick<Hello, "host" | "session">;
  /** The newest hello of each session, the most recent one last. */
  readonly #heard = new Map<string, { readonly hello: Neighbour; readonly at: Millis }>();
  #role: LanRole;
  #listensUntil: Millis;
  #claims = 0;
  /** The time since which this host has reached more hosts than the forwarder. */
  #aheadSince: Millis | undefined;

  /** `isForwarding`: the port still forwards for an earlier router. */
  constructor(now: Millis, self: Pick<Hello, "host" | "session">, isForwarding: boolean) {
    this.#self = self;
    this.#role = isForwarding ? "forwarding" : "standby";
    this.#listensUntil = now + silenceMs;
  }

  /** Takes an authentic hello. False: it is a replay, or this port's own. */
  receive(now: Millis, hello: Neighbour): boolean {
    const id = idOf(hello);
    if (id === idOf(this.#self) || hello.sequence <= (this.#heard.get(id)?.hello.sequence ?? -1)) return false;
    this.#heard.delete(id);
    this.#heard.set(id, { hello, at: now });
    const [oldest = id] = this.#heard.keys();
    if (this.#heard.size > sessionsMax) this.#heard.delete(oldest);
    if (this.#role === "forwarding" && hello.role !== "standby") this.#role = "standby";
    return true;
  }

  /** Hellos may have been lost, so silence proves nothing. A port that forwards goes on. */
  distrustSilence(now: Millis): void {
    this.#listensUntil = now + silenceMs;
  }

  /** The port has no link, or its kernel blocked it. */
  restart(now: Millis): void {
    this.#role = "standby";
    this.distrustSilence(now);
  }

  /** The other ports on the LAN. */
  neighbours(now: Millis): readonly Neighbour[] {
    return [...this.#heard.values()].filter(({ at }) => now - at < silenceMs).map(({ hello }) => hello);
  }

  /** The role for the hello that the port sends now. Call it every `helloEveryMs`, after `receive` for all hellos that arrived. */
  next(now: Millis, reach: number): LanRole {
    if (this.#role === "forwarding") return this.#role;
    const neighbours = this.neighbours(now);
    if (!this.#shouldForward(now, { ...this.#self, reach }, neighbours)) this.#role = "standby";
    else if (this.#role === "standby") [this.#role, this.#claims] = ["claiming", 1];
    else if (this.#claims < claimsMin) this.#claims++;
    else if (neighbours.every(({ role }) => role === "standby")) this.#role = "forwarding";
    return this.#role;
  }

  #shouldForward(now: Millis, self: Candidate, neighbours: readonly Neighbour[]): boolean {
    const forwarders = neighbours.filter(({ role }) => role === "forwarding");
    const isAhead = forwarders.length > 0 && forwarders.every(({ reach }) => self.reach > reach);
    this.#aheadSince = isAhead ? (this.#aheadSince ?? now) : undefined;
    if (now < this.#listensUntil || neighbours.some((other) => isBetter(other, self))) return false;
    return forwarders.length === 0 || now - (this.#aheadSince ?? now) >= preemptAfterMs;
  }
}
