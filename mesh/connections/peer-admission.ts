/**
 * Writes our hello, and decides whether a peer may become a neighbour, by the facts that both ends send in their
 * hellos. Both ends compare the same facts in the same way, so they come to the same result. Duplicate connections are
 * another matter (duplicate-connections.ts).
 */
import { bytesEqual } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { printable } from "../../base/printable.ts";
import type { RefusalCode } from "../../crypto/refusal.ts";
import type { MeshDeps, MeshOptions } from "../mesh-types.ts";
import type { PeerRecord } from "../peer-record.ts";
import { type Hello, hostNameBytesMax } from "../wire.ts";
import type { CloseDetails, Connection, RemoteIdentity } from "./connection.ts";

type AdmissionDeps = Pick<MeshDeps, "members" | "nameOf">;

const none = new Uint8Array(0);

export interface AdmissionRefusal extends CloseDetails {
  readonly code: RefusalCode;
  /** A message that replaces the default text of the code. */
  readonly message?: string | undefined;
}

export class PeerAdmission {
  readonly #deps: AdmissionDeps;
  readonly #options: MeshOptions;
  readonly #reachable: () => readonly PeerRecord[];
  /** The id of this host's mesh: 16 bytes, or empty while the host has no mesh yet. */
  meshId = new Uint8Array();
  /**
   * The mesh id of the first member that this host met before it had a mesh id of its own. A host gets its mesh id with
   * the address ring, the record of which host owns which addresses.
   */
  #joinedMeshId: Uint8Array = none;
  /** The mesh's mode. Until the mesh is founded, it is the mode that the user asked for. */
  #mode: string | undefined;

  /** `reachable` returns the topology records of all reachable peers, except this host's own. */
  constructor(deps: AdmissionDeps, options: MeshOptions, reachable: () => readonly PeerRecord[]) {
    this.#deps = deps;
    this.#options = options;
    this.#reachable = reachable;
    this.#mode = options.mode;
  }

  /** Adopts the mesh id and the mode that were fixed when the mesh was founded. */
  found(meshId: Uint8Array, mode: string | undefined): void {
    this.#mode = mode;
    this.meshId = new Uint8Array(meshId);
  }

  hello(): Omit<Hello, "connectionNonce"> {
    const { identity, bootNonce, port, rangeText, rangeExplicit } = this.#options;
    return {
      name: printable(this.#deps.nameOf(identity.key), hostNameBytesMax),
      bootNonce,
      port,
      range: rangeText,
      rangeExplicit,
      mode: this.#mode,
      meshId: this.meshId,
      credentials: this.#deps.members.credentials(),
    };
  }

  /** Whether the membership records accept the peer: by its key, or by its credentials once its hello has arrived. */
  isWelcome({ remote, hello }: Connection): boolean {
    if (!remote) return false;
    if (remote.key === this.#options.identity.key) return true;
    return this.#deps.members.whyRefuse(remote.key, hello?.credentials ?? none) === undefined;
  }

  /**
   * Whether the hello comes from a different mesh. Two meshes can have the same recovery key,
   * so the credentials of such a peer must not enter our membership records.
   */
  isOfOtherMesh({ meshId }: Hello): boolean {
    const ours = this.meshId.length > 0 ? this.meshId : this.#joinedMeshId;
    return ours.length > 0 && meshId.length > 0 && !bytesEqual(ours, meshId);
  }

  /**
   * Handles a peer's hello: a host that has no mesh id yet binds itself to the mesh of the first member that it meets.
   * Otherwise the host could connect to two meshes, and would carry admins and policies from one to the other.
   */
  introduced(connection: Connection, hello: Hello): void {
    if (this.#joinedMeshId.length === 0 && this.isWelcome(connection)) this.#joinedMeshId = hello.meshId;
  }

  /** Returns why the membership records refuse the peer, with the records that prove it. Undefined for a member. */
  refusalOfMembers(peer: PeerKey, credentials: Uint8Array = none): AdmissionRefusal | undefined {
    const { members } = this.#deps;
    if (members.mayConnect(peer)) return undefined;
    // Even valid credentials give `admission-pending`: they must enter our records before the peer becomes a neighbour.
    const code = members.whyRefuse(peer, credentials) ?? "admission-pending";
    const message = code === "invitation-expired" ? members.expiryText(credentials) : undefined;
    return { code, message, record: members.refusalProof(peer, credentials) };
  }

  refusalOfEjected(peer: PeerKey): AdmissionRefusal | undefined {
    const refusal = peer === this.#options.identity.key ? undefined : this.refusalOfMembers(peer);
    return refusal?.code === "removed" ? refusal : undefined;
  }

  whyRefuse(remote: RemoteIdentity, hello: Hello): AdmissionRefusal | undefined {
    const { identity, bootNonce } = this.#options;
    if (remote.key === identity.key)
      return { code: bytesEqual(hello.bootNonce, bootNonce) ? "self" : "cloned-identity" };
    if (this.isOfOtherMesh(hello)) return { code: "other-mesh" };
    const refusal = this.refusalOfMembers(remote.key, hello.credentials);
    if (refusal) return refusal;
    const code = this.#conflictWith(remote, hello);
    return code && { code };
  }

  /** Returns why a member cannot share a mesh with this host: a colliding id, another mode, or another range. */
  #conflictWith(remote: RemoteIdentity, hello: Hello): RefusalCode | undefined {
    const { identity, rangeExplicit, rangeText } = this.#options;
    if (remote.id === identity.id || isIdTaken(this.#reachable(), remote)) return "duplicate-id";
    const isFounded = this.meshId.length > 0;
    const isTheirsFounded = hello.meshId.length > 0;
    if (isFounded && isTheirsFounded) return undefined;
    const routes = this.#mode === "routed";
    // If the modes differ, the hosts may connect only if the bridged one is in a founded mesh, whose mode the other
    // adopts. A host that was not configured to route must never join a routed mesh.
    const isBridgedFounded = routes ? isTheirsFounded : isFounded;
    if (routes !== (hello.mode === "routed") && !isBridgedFounded) return "other-mode";
    // In routed mode the ranges must always match, because each host's user also chooses which range the host routes.
    const needSameRange = routes && hello.mode === "routed";
    if ((isFounded || isTheirsFounded) && !needSameRange) return undefined;
    const areChosen = needSameRange || (rangeExplicit && hello.rangeExplicit);
    return areChosen && rangeText !== hello.range ? "other-range" : undefined;
  }
}

/**
 * Whether a reachable peer with another key has the remote host's id; that peer keeps the id.
 * An id has only 48 bits, so an attacker can find a second key with the same id.
 */
function isIdTaken(reachable: readonly PeerRecord[], remote: RemoteIdentity): boolean {
  for (const record of reachable) if (record.hostId === remote.id && record.key !== remote.key) return true;
  return false;
}
