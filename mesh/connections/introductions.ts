/**
 * Orders the hellos of a connection, after both ends have proved the mesh's secret. The secret is in every token, so
 * knowing it does not make a host a member. A hello names its sender and carries the sender's credentials, so the order
 * decides what an outsider learns:
 *
 *  - A listener sends its hello only to a peer that is *welcome*: the membership records accept the peer, by its key or
 *    by the credentials in its hello.
 *  - Otherwise the dialer has to send its hello first. An ejected host gets no hello.
 *
 * If the peer's credentials may still get it admitted, its refusal is postponed briefly. So a new host can join with
 * its first connection.
 */
import { type Millis, never } from "../../base/time.ts";
import type { Connection, RemoteIdentity } from "./connection.ts";
import type { AdmissionRefusal, PeerAdmission } from "./peer-admission.ts";

/** How long a connection waits for an admin to admit its peer. One round-trip time is added. */
const waitMs = 1_000;

/**
 * Sends our proof or hello, as our role requires, after the peer has proved the mesh's secret.
 * `helloFollows` is true if the peer is a listener that sends its hello without waiting for ours.
 */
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
 * Accepts, refuses or postpones the peer, and returns true if the connection is `authenticated` now. Call it when the
 * peer's hello has arrived. While the decision is postponed, call it again when members change and at `waitsUntil`.
 * `whyRefuse` returns why the peer may not become a neighbour.
 */
export function evaluate(
  now: Millis,
  admission: PeerAdmission,
  connection: Connection,
  whyRefuse: (connection: Connection) => AdmissionRefusal | undefined,
): boolean {
  // Our hello is sent even before a refusal, so that the peer has the facts to come to the same result.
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
