/**
 * Elects the only port that forwards between a LAN and the mesh (features/lan/README.md#electing-a-forwarder). The
 * module is pure. Each LAN port has its own election, which starts again when the port loses its link.
 *
 * A port listens first. If no other port forwards, the best port claims the LAN, and forwards when no port has
 * contradicted the claim. A forwarding port stops as soon as another port claims or forwards, even if that port is
 * worse: the other port may be unable to receive hellos. A better port takes over only if its host reaches more hosts
 * of the mesh, so a host that comes back interrupts no traffic.
 */
import type { Millis } from "../../base/time.ts";
import type { LanHello } from "./hello.ts";
import { type LanRole, lanPortLeaseMs } from "./lan-rules.ts";

export const helloEveryMs = 100;
/**
 * A port that has sent no hello for this time counts as gone. By then the lease that its hellos renew has expired
 * (lan-rules.ts), so its host's kernel blocks the port as soon as another port claims the LAN.
 */
export const silenceMs = 2 * lanPortLeaseMs;
/** The number of hellos with the role `claiming` that a port sends before it forwards. */
const claimsMin = 3;
/**
 * A port preempts the forwarder only after its host has reached more hosts than the forwarder's host for this long. The
 * delay is needed because hosts learn of a topology change at different times.
 */
const preemptAfterMs = 1_000;
/** The number of sessions whose last sequence number is remembered in order to reject replayed hellos. */
const sessionsMax = 1_024;

type Candidate = Pick<LanHello, "host" | "session" | "reach">;
export type LanNeighbour = Omit<LanHello, "macs">;

const idOf = ({ host, session }: Pick<LanHello, "host" | "session">) => `${host}/${session}`;

function isBetter(a: Candidate, b: Candidate): boolean {
  return a.reach === b.reach ? idOf(a) < idOf(b) : a.reach > b.reach;
}

export class LanElection {
  readonly #self: Pick<LanHello, "host" | "session">;
  /** The newest hello of each other port's session, by `idOf`. The session that was heard most recently comes last. */
  readonly #heard = new Map<string, { readonly hello: LanNeighbour; readonly at: Millis }>();
  #role: LanRole;
  #listensUntil: Millis;
  #claims = 0;
  /** The time since which this host has reached more hosts than the forwarder's host. Undefined if it does not. */
  #aheadSince: Millis | undefined;

  /** `isForwarding` is true if the kernel still forwards on the port, as it did before the router restarted. */
  constructor(now: Millis, self: Pick<LanHello, "host" | "session">, isForwarding: boolean) {
    this.#self = self;
    this.#role = isForwarding ? "forwarding" : "standby";
    this.#listensUntil = now + silenceMs;
  }

  /** Records a hello whose signature has been verified. Returns false if the hello is a replay or this port's own. */
  receive(now: Millis, hello: LanNeighbour): boolean {
    const id = idOf(hello);
    if (id === idOf(this.#self) || hello.sequence <= (this.#heard.get(id)?.hello.sequence ?? -1)) return false;
    this.#heard.delete(id);
    this.#heard.set(id, { hello, at: now });
    const [oldest = id] = this.#heard.keys();
    if (this.#heard.size > sessionsMax) this.#heard.delete(oldest);
    if (this.#role === "forwarding" && hello.role !== "standby") this.#role = "standby";
    return true;
  }

  /**
   * Restarts the listening period. Call it when hellos may have been lost, so that silence does not prove that other
   * ports are gone. A forwarding port keeps forwarding.
   */
  distrustSilence(now: Millis): void {
    this.#listensUntil = now + silenceMs;
  }

  /** Returns to standby and listens again. Call it when the port has no link, or when the kernel has blocked it. */
  restart(now: Millis): void {
    this.#role = "standby";
    this.distrustSilence(now);
  }

  /** Returns the last hello of each other port on the LAN that was heard within `silenceMs`. */
  neighbours(now: Millis): readonly LanNeighbour[] {
    return [...this.#heard.values()].filter(({ at }) => now - at < silenceMs).map(({ hello }) => hello);
  }

  /**
   * Advances the election, and returns the role for the hello that the port sends now. Call it every `helloEveryMs`,
   * after passing all hellos that have arrived to `receive`.
   */
  next(now: Millis, reach: number): LanRole {
    if (this.#role === "forwarding") return this.#role;
    const neighbours = this.neighbours(now);
    if (!this.#shouldForward(now, { ...this.#self, reach }, neighbours)) this.#role = "standby";
    else if (this.#role === "standby") {
      this.#role = "claiming";
      this.#claims = 1;
    } else if (this.#claims < claimsMin) this.#claims++;
    else if (neighbours.every(({ role }) => role === "standby")) this.#role = "forwarding";
    return this.#role;
  }

  #shouldForward(now: Millis, self: Candidate, neighbours: readonly LanNeighbour[]): boolean {
    const forwarders = neighbours.filter(({ role }) => role === "forwarding");
    const isAhead = forwarders.length > 0 && forwarders.every(({ reach }) => self.reach > reach);
    this.#aheadSince = isAhead ? (this.#aheadSince ?? now) : undefined;
    if (now < this.#listensUntil || neighbours.some((neighbour) => isBetter(neighbour, self))) return false;
    return forwarders.length === 0 || now - (this.#aheadSince ?? now) >= preemptAfterMs;
  }
}
