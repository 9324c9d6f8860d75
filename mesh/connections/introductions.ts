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
import { type Millis, never } from "../../base/time.ts";
import type { Connection, RemoteIdentity } from "./connection.ts";
import type { PeerAdmission, Refusal } from "./peer-admission.ts";

/** For an admin's answer. One round trip is added. */
const waitMs = 1_000;

/** The peer has proved the secret. `helloFollows`: it is a listener that does not wait for our hello. */
export function introduce(now: Millis, admission: PeerAdmission, connection: Connection, helloFollows: boolean): void {
  if (!connection.outbound) {
    const isWelcome = admission.isWelcome(connection);
    connection.sendProof(isWelcome);
    if (isWelcome) connection.sendHello(admission.hello());
  } else if (!helloFollows) {
    const refusal = admission.refusalOfEjected((connection.remote as RemoteIdentity).key);
    if (refusal) connection.close(now, refusal.code, refusal.message, refusal);
    else connection.sendHello(admission.hello());
  }
}

/**
 * Call it when the peer's hello has arrived. While the connection waits, call it again when members change, and in the end.
 * `whyRefuse`: why the peer may not become a neighbour. True: the connection is `authenticated` now.
 */
export function judge(
  now: Millis,
  admission: PeerAdmission,
  connection: Connection,
  whyRefuse: (connection: Connection) => Refusal | undefined,
): boolean {
  // Also before a refusal, so that the peer comes to the same result.
  if (admission.isWelcome(connection) && !connection.hasSentHello) connection.sendHello(admission.hello());
  const refusal = whyRefuse(connection);
  if (refusal?.code === "admission-pending" && now < connection.waitsUntil) {
    connection.waitsUntil = Math.min(connection.waitsUntil, now + waitMs + connection.expectedRttMs);
    return false;
  }
  connection.waitsUntil = never;
  if (refusal) connection.close(now, refusal.code, refusal.message, refusal);
  else connection.state = "authenticated";
  return refusal === undefined;
}
