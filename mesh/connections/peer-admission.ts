/**
 * Writes our hello, and decides whether a peer may become a neighbour, by the facts that both ends send in their hellos. Both ends
 * compare the same facts in the same way, so they come to the same result. Duplicate connections are another matter
 * (duplicate-connections.ts).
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

export interface Refusal extends CloseDetails {
  readonly code: RefusalCode;
  /** In place of the usual text of the code. */
  readonly message?: string | undefined;
}

export class PeerAdmission {
  readonly #deps: AdmissionDeps;
  readonly #options: MeshOptions;
  readonly #reachable: () => readonly PeerRecord[];
  /** 16 bytes, or empty while there is none. */
  meshId = new Uint8Array();
  /** The same of a member that we met before we had a ring. */
  #joinedMeshId: Uint8Array = none;
  /** The mesh's mode; before there is a mesh, the one that the user asked for. */
  #mode: string | undefined;

  /** `reachable`: the records of all reachable peers, without ours. */
  constructor(deps: AdmissionDeps, options: MeshOptions, reachable: () => readonly PeerRecord[]) {
    this.#deps = deps;
    this.#options = options;
    this.#reachable = reachable;
    this.#mode = options.mode;
  }

  /** Sets the values of the genesis. */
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

  /** Whether our members accept the peer: by its key, and by its credentials once its hello has arrived. */
  isWelcome({ remote, hello }: Connection): boolean {
    if (!remote) return false;
    if (remote.key === this.#options.identity.key) return true;
    return this.#deps.members.whyRefuse(remote.key, hello?.credentials ?? none) === undefined;
  }

  /** Two meshes can have the same recovery key, so the credentials of such a peer must not reach our members. */
  isOfOtherMesh({ meshId }: Hello): boolean {
    const ours = this.meshId.length > 0 ? this.meshId : this.#joinedMeshId;
    return ours.length > 0 && meshId.length > 0 && !bytesEqual(ours, meshId);
  }

  /** A host without a ring belongs to the first mesh that it meets. Otherwise it would carry admins and policies from one to another. */
  introduced(connection: Connection, hello: Hello): void {
    if (this.#joinedMeshId.length === 0 && this.isWelcome(connection)) this.#joinedMeshId = hello.meshId;
  }

  /** Why our members refuse the peer, with the records that prove it. */
  refusalOfMembers(peer: PeerKey, credentials: Uint8Array = none): Refusal | undefined {
    const { members } = this.#deps;
    if (members.isMember(peer)) return undefined;
    // Credentials that are accepted must still enter our records, before the peer becomes a neighbour.
    const code = members.whyRefuse(peer, credentials) ?? "admission-pending";
    const message = code === "invitation-expired" ? members.expiryText(credentials) : undefined;
    return { code, message, record: members.refusalProof(peer, credentials) };
  }

  refusalOfEjected(peer: PeerKey): Refusal | undefined {
    const refusal = peer === this.#options.identity.key ? undefined : this.refusalOfMembers(peer);
    return refusal?.code === "ejected" ? refusal : undefined;
  }

  whyRefuse(remote: RemoteIdentity, hello: Hello): Refusal | undefined {
    const { identity, bootNonce } = this.#options;
    if (remote.key === identity.key)
      return { code: bytesEqual(hello.bootNonce, bootNonce) ? "self" : "cloned-identity" };
    if (this.isOfOtherMesh(hello)) return { code: "other-mesh" };
    const refusal = this.refusalOfMembers(remote.key, hello.credentials);
    if (refusal) return refusal;
    const code = this.#conflictWith(remote, hello);
    return code && { code };
  }

  /** Why a member cannot be in one mesh with this host. */
  #conflictWith(remote: RemoteIdentity, hello: Hello): RefusalCode | undefined {
    const { identity, rangeExplicit, rangeText } = this.#options;
    if (remote.id === identity.id || isIdTaken(this.#reachable(), remote)) return "duplicate-id";
    const [isFounded, isTheirsFounded] = [this.meshId.length > 0, hello.meshId.length > 0];
    if (isFounded && isTheirsFounded) return undefined;
    const routes = this.#mode === "routed";
    // A host that was not configured to route must never join a routed mesh. A bridged mesh accepts both.
    const isBridgedFounded = routes ? isTheirsFounded : isFounded;
    if (routes !== (hello.mode === "routed") && !isBridgedFounded) return "other-mode";
    // The range that a host routes is its own choice, too.
    const needSameRange = routes && hello.mode === "routed";
    if ((isFounded || isTheirsFounded) && !needSameRange) return undefined;
    const areChosen = needSameRange || (rangeExplicit && hello.rangeExplicit);
    return areChosen && rangeText !== hello.range ? "other-range" : undefined;
  }
}

/** An id has 48 bits, so an attacker can find another key with the same id. The reachable peer keeps it. */
function isIdTaken(reachable: readonly PeerRecord[], remote: RemoteIdentity): boolean {
  for (const record of reachable) if (record.hostId === remote.id && record.key !== remote.key) return true;
  return false;
}
