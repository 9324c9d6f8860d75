/**
 * The hellos of a connection, after both ends have proved the mesh's secret. The secret is in every token, so it does not make a host
 * a member. A hello names its sender and carries its credentials, so the order decides what an outsider learns:
 *
 *  - A listener sends its hello only to a peer that is *welcome*: one that its members accept, by key or by the credentials in the
 *    peer's hello.
 *  - Otherwise the dialer has to begin. An ejected host gets no hello.
 *
 * A verdict that credentials may still change is put off for a moment, so that a new host joins with its first connection.
 */
import type { PeerKey } from "../../base/host-id.ts";
import { type Millis, never } from "../../base/time.ts";
import type { Connection, ConnectionEvent } from "./connection.ts";
import type { PeerAdmission, Refusal } from "./peer-admission.ts";

/** For an admin's answer. One round trip is added. */
const waitMs = 1_000;

export interface IntroductionDeps {
  readonly admission: Pick<PeerAdmission, "hello" | "isWelcome" | "refusalOfEjected">;
  /** Handles the events that a method of the connection returned. */
  run(now: Millis, connection: Connection, events: Iterable<ConnectionEvent>): void;
  /** An address of this host's interfaces. */
  ownAddress(): string | undefined;
  /** Why a peer whose hello has arrived may not become a neighbour. */
  whyRefuse(connection: Connection): Refusal | undefined;
  /** The connection is `authenticated` now. */
  admitted(now: Millis, connection: Connection): void;
}

export class Introductions {
  readonly #deps: IntroductionDeps;

  constructor(deps: IntroductionDeps) {
    this.#deps = deps;
  }

  /** The peer has proved the secret. `helloFollows`: it is a listener that does not wait for our hello. */
  proved(now: Millis, connection: Connection, peer: PeerKey, helloFollows: boolean): void {
    const { admission } = this.#deps;
    if (!connection.outbound) {
      const isWelcome = admission.isWelcome(connection);
      this.#deps.run(now, connection, [connection.sendProof(isWelcome)]);
      if (isWelcome) this.#sendHello(now, connection);
    } else if (!helloFollows) {
      const refusal = admission.refusalOfEjected(peer);
      if (refusal) this.#refuse(now, connection, refusal);
      else this.#sendHello(now, connection);
    }
  }

  /** Call it when the peer's hello has arrived. While the connection waits, call it again when members change, and in the end. */
  judge(now: Millis, connection: Connection): void {
    const isWelcome = this.#deps.admission.isWelcome(connection);
    // Also before a refusal, so that the peer comes to the same result.
    if (isWelcome && !connection.hasSentHello) this.#sendHello(now, connection);
    const refusal = this.#deps.whyRefuse(connection);
    if (refusal?.code === "admission-pending" && now < connection.waitsUntil) {
      connection.waitsUntil = Math.min(connection.waitsUntil, now + waitMs + connection.expectedRttMs);
      return;
    }
    connection.waitsUntil = never;
    if (refusal) this.#refuse(now, connection, refusal);
    else {
      connection.state = "authenticated";
      this.#deps.admitted(now, connection);
    }
  }

  #sendHello(now: Millis, connection: Connection): void {
    const hello = this.#deps.admission.hello(connection, this.#deps.ownAddress());
    this.#deps.run(now, connection, [connection.sendHello(hello)]);
  }

  #refuse(now: Millis, connection: Connection, refusal: Refusal): void {
    this.#deps.run(now, connection, connection.close(refusal.code, refusal.message, refusal));
  }
}
