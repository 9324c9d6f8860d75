/**
 * Reports connections that did not become a neighbour's.
 *
 *  - `refusals`: inbound connections that either end refused. Only the dialling end tries again, so without these rows
 *    `weave status connections` would show the reason at that end alone.
 *  - `foreignMeshes`: meshes whose hosts were refused because they were founded apart from ours. With them a person who joined
 *    two meshes by mistake sees that at both ends.
 *  - An event for the log, which limits its rate.
 *
 * All rows are for display. There are at most `rowsMax` of a kind, and the oldest makes room. Unauthenticated hosts can cause
 * refusals, but not foreign meshes.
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
/** Longer than a dialler waits between two attempts that fail for a reason that only a person can fix. */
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
  /** By the host's address; only its latest refusal is current. */
  readonly #refusals = new RecentMap<string, ConnectionStatus>(rowsMax, shownForMs);
  /** By mesh id in hex. */
  readonly #foreignMeshes = new RecentMap<string, OtherMesh>(rowsMax, shownForMs);

  /** Why a mesh refused us in the latest handshake that was about our membership. */
  refusedAs: MeshStatus["refusedAs"];

  /** `isNeighbour`: another connection leads to the same peer. Returns the event for the log, if there is one. */
  ended(now: Millis, connection: Connection, end: ConnectionEnd, isNeighbour: boolean): EventOutput | undefined {
    const { outbound, remoteEndpoint, address, remote, hello } = connection;
    if (isNeighbour && transient.has(end.code)) return undefined;
    // An ejected host may dial for ever, and the user has already dealt with it.
    if (end.code === "ejected" && !end.byRemote) return undefined;
    if (remote && end.byRemote) {
      // A member that dials us may be cut off from the admin, as after the loss of the host that had our address.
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
    const facts = { address, code: end.code, message: end.message, byRemote: end.byRemote };
    return event("warn", "connection-refused", facts);
  }

  /** A host with this key and these addresses is a neighbour now, so its earlier failures are over. */
  connected(peer: PeerKey, hosts: readonly string[]): void {
    this.refusedAs = undefined;
    this.#refusals.deleteWhere((host, row) => row.peer === peer || hosts.includes(host));
    this.#foreignMeshes.deleteWhere((_, { address }) => hosts.includes(parseHostPort(address, 0)?.host ?? ""));
  }

  refusals(now: Millis): readonly ConnectionStatus[] {
    return this.#refusals.values(now);
  }

  /** Leaves out our own mesh, which may have been foreign before. */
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

/** Ends that happen in normal operation. */
export function isUneventful({ code }: ConnectionEnd): boolean {
  return code === "lost" || code === "unreachable" || code === "tunnel-failed" || code === "stopping";
}
