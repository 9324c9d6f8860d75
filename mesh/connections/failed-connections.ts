/**
 * Reports connections that ended before their peer became a neighbour.
 *
 *  - `refusals`: inbound connections that either end refused. Only the dialling end tries again, so without these rows
 *    `weave status connections` would show the reason at that end alone.
 *  - `foreignMeshes`: meshes whose hosts were refused because those meshes were founded independently of ours. A user
 *    who connected two meshes by mistake sees these rows at both ends.
 *  - An event for the log, which limits its rate.
 *
 * All rows are for display only. There are at most `rowsMax` of each kind, and the oldest is evicted. Unauthenticated
 * hosts can cause rows in `refusals`, but not in `foreignMeshes`.
 */

import { parseHostPort } from "../../base/address.ts";
import { toHex } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { type EventOutput, event } from "../../base/machine.ts";
import { RecentMap } from "../../base/maps.ts";
import type { Millis } from "../../base/time.ts";
import { type RefusalCode, refusalMeanings } from "../../crypto/refusal.ts";
import type { ConnectionStatus, MeshStatus, OtherMesh } from "../mesh-types.ts";
import type { Connection, ConnectionEnd } from "./connection.ts";
import { isPeerFull } from "./destination.ts";

export const rowsMax = 16;
/**
 * How long a row is shown. It exceeds a dialer's back-off after a failure that only the user can fix, so the row stays
 * from one attempt to the next.
 */
export const shownForMs = 120_000;

/** Codes that are not refusals, or need no attention. */
const unremarkable: ReadonlySet<string> = new Set<RefusalCode>([
  "duplicate-connection",
  "not-needed",
  "stopping",
  "timeout",
  "self",
]);

/** Two hosts often dial each other at once. These codes mean nothing if another of those attempts has succeeded. */
const transient: ReadonlySet<string> = new Set<RefusalCode>(["admission-pending", "not-a-member", "rate-limited"]);

export class FailedConnections {
  /** The latest refusal of an inbound connection, by the remote host's address. */
  readonly #refusals = new RecentMap<string, ConnectionStatus>(rowsMax, shownForMs);
  /** The other meshes whose hosts were refused, by mesh id in hex. */
  readonly #foreignMeshes = new RecentMap<string, OtherMesh>(rowsMax, shownForMs);

  /**
   * The refusal that this host last got because of its membership or invitation. It is cleared when a peer answers that
   * the admission is pending.
   */
  refusedAs: MeshStatus["refusedAs"];

  /**
   * Records the end of a connection, and returns the event to log, if any.
   * `isNeighbour` is true if another connection to the same peer is active.
   */
  ended(now: Millis, connection: Connection, end: ConnectionEnd, isNeighbour: boolean): EventOutput | undefined {
    const { outbound, remoteEndpoint, address, remote, hello } = connection;
    if (isNeighbour && transient.has(end.code)) return undefined;
    // Our refusal of an ejected host is not reported: that host may dial for ever, and the user has removed it already.
    if (end.code === "removed" && !end.byRemote) return undefined;
    if (remote && end.byRemote) {
      // A refusal of our invitation counts only on an outbound connection. A member that dials us may not know the
      // invitation, because it is cut off from the admin, for example after the loss of the host that had our address.
      const isAboutToken = outbound && ["invitation-invalid", "invitation-expired"].includes(end.code);
      if (end.code === "not-a-member" || isAboutToken) this.refusedAs = end;
      if (end.code === "admission-pending") this.refusedAs = undefined;
    }
    if (!outbound && !unremarkable.has(end.code) && Object.hasOwn(refusalMeanings, end.code))
      this.#refusals.set(now, connection.forwardedFor ?? remoteEndpoint.host, refusalRow(now, connection, end));
    if (end.code === "other-mesh" && remote && hello && hello.meshId.length > 0) {
      const { name, meshId } = hello;
      this.#foreignMeshes.set(now, toHex(meshId), { meshId, id: remote.id, name, address });
    }
    const isHarmless = isUneventful(end) || end.code === "duplicate-connection" || isPeerFull(end);
    if (isHarmless) return undefined;
    // Nothing was refused, and nothing is known about the caller, who may be a port scanner. A real host logs its failed dial.
    if (!outbound && !remote && end.code === "timeout") return undefined;
    const facts = { address, code: end.code, message: end.message, byRemote: end.byRemote };
    return event("warn", "connection-refused", facts);
  }

  /** Deletes the recorded failures of a host with this key or these addresses, because the host is a neighbour now. */
  connected(peer: PeerKey, hosts: readonly string[]): void {
    this.refusedAs = undefined;
    this.#refusals.deleteWhere((host, row) => row.peer === peer || hosts.includes(host));
    this.#foreignMeshes.deleteWhere((_, { address }) => hosts.includes(parseHostPort(address, 0)?.host ?? ""));
  }

  refusals(now: Millis): readonly ConnectionStatus[] {
    return this.#refusals.values(now);
  }

  /**
   * Returns the other meshes that were refused. It omits our own mesh, which may have been foreign before we joined.
   */
  foreignMeshes(now: Millis, ownMeshId: Uint8Array): readonly OtherMesh[] {
    this.#foreignMeshes.deleteWhere((meshId) => meshId === toHex(ownMeshId));
    return this.#foreignMeshes.values(now);
  }
}

function refusalRow(
  now: Millis,
  { address, remote, hello, bytesOut }: Connection,
  end: ConnectionEnd,
): ConnectionStatus {
  return {
    connection: undefined,
    outbound: false,
    address,
    target: undefined,
    state: "failed",
    peer: remote?.key,
    id: remote?.id,
    name: hello?.name,
    reason: end,
    failedAt: now,
    retryInMs: undefined,
    rttMs: undefined,
    bytesOut,
  };
}

/** Whether the connection ended for a reason that occurs in normal operation. */
export function isUneventful({ code }: ConnectionEnd): boolean {
  return code === "lost" || code === "unreachable" || code === "tunnel-failed" || code === "stopping";
}
