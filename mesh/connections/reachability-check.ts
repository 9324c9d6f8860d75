/**
 * Checks whether we can dial the neighbours that dialled us. Through a NAT or a firewall TCP connects in one direction
 * only. Without a check, that would show only when the connection is lost and the wrong end dials. So we dial each such
 * neighbour at the address that we see, and close the connection at once. The test runs after the neighbour has been
 * connected for a while, for one neighbour at a time, and is repeated later if it failed. Our pings carry the result,
 * so that `status` and `doctor` can name a closed port at both ends.
 */
import type { Endpoint } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { type Millis, never } from "../../base/time.ts";
import type { ConnectionId, MeshOutput } from "../mesh-types.ts";
import type { Connection } from "./connection.ts";

const firstAfterMs = 10_000;
const againAfterMs = 300_000;
const checkEachMs = 5_000;
const timeoutMs = 3_000;

interface Dial {
  readonly id: ConnectionId;
  readonly neighbour: Connection;
  until: Millis;
}

export class ReachabilityCheck {
  readonly #neighbours: ReadonlyMap<PeerKey, Connection>;
  /** When each neighbour is dialled next. */
  readonly #dueAt = new WeakMap<Connection, Millis>();
  #dial: Dial | undefined;
  /** The id of the next test dial. These ids are negative, so that they never collide with a control connection's. */
  #nextId: ConnectionId = -1;
  #checkAt: Millis = 0;
  readonly #listensAt: (peer: PeerKey, seen: Endpoint) => Endpoint;

  constructor(neighbours: ReadonlyMap<PeerKey, Connection>, listensAt: (peer: PeerKey, seen: Endpoint) => Endpoint) {
    this.#listensAt = listensAt;
    this.#neighbours = neighbours;
  }

  wakeAt(): Millis {
    return this.#dial?.until ?? this.#checkAt;
  }

  wake(now: Millis): readonly MeshOutput[] {
    if (now < this.wakeAt()) return [];
    if (!this.#dial) return this.#dialNext(now);
    const { id, until } = this.#dial;
    if (now - until > timeoutMs) {
      // This router woke up late, so the dial's result may already be queued. Wait once more.
      this.#dial.until = now + timeoutMs;
      return [];
    }
    this.ended(now, id, false);
    return [{ kind: "close", connection: id }];
  }

  /** Records the result of a test dial, and tells the neighbour with a ping if the result has changed. */
  ended(now: Millis, id: ConnectionId, isAnswered: boolean): void {
    if (this.#dial?.id !== id) return;
    const { neighbour } = this.#dial;
    if (neighbour.weCannotDial === isAnswered) {
      neighbour.weCannotDial = !isAnswered;
      if (neighbour.state === "active") neighbour.ping(now);
    }
    this.#dueAt.set(neighbour, isAnswered ? never : now + againAfterMs);
    this.#dial = undefined;
    this.#checkAt = now;
  }

  #dialNext(now: Millis): readonly MeshOutput[] {
    for (const [peer, neighbour] of this.#neighbours) {
      const { outbound, activeSince, remoteEndpoint, hello } = neighbour;
      if (outbound || !neighbour.isTcp || neighbour.isTunnelled || !hello) continue;
      if (now < (this.#dueAt.get(neighbour) ?? activeSince + firstAfterMs)) continue;
      this.#dial = { id: this.#nextId--, neighbour, until: now + timeoutMs + neighbour.heartbeat.marginMs };
      const endpoint = this.#listensAt(peer, { host: remoteEndpoint.host, port: hello.port });
      return [{ kind: "dial", connection: this.#dial.id, endpoint }];
    }
    this.#checkAt = now + checkEachMs;
    return [];
  }
}
