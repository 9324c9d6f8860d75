/**
 * Decides whether an authenticated peer may become a neighbour, by the facts that both ends send in their hellos. Both ends
 * compare the same facts in the same way, so they come to the same result. Duplicate connections are another matter
 * (duplicate-connections.ts).
 */
import { bytesEqual } from "../../base/bytes.ts";
import { printable } from "../../base/printable.ts";
import { Handshake, type RemoteIdentity } from "../../crypto/handshake.ts";
import type { RefusalCode } from "../../crypto/refusal.ts";
import type { MeshDeps, MeshOptions } from "../mesh-types.ts";
import type { PeerRecord } from "../peer-record.ts";
import {
  encodeHello,
  type Hello,
  hostNameBytesMax,
  type MeshSummary,
  protocolVersion,
  summaryNamesMax,
} from "../wire.ts";
import { OwnBootNonces } from "./own-boot-nonces.ts";

type AdmissionDeps = Pick<MeshDeps, "crypto" | "random" | "durable" | "secrets" | "members">;

export class PeerAdmission {
  readonly #deps: AdmissionDeps;
  readonly #options: MeshOptions;
  readonly #reachable: () => readonly PeerRecord[];
  readonly bootNonces: OwnBootNonces;
  /** 16 bytes, or empty while there is none. */
  meshId = new Uint8Array();
  #meshRange = "";
  /** The mesh's mode; before there is a mesh, the one that the user asked for. */
  #mode: string | undefined;

  /** `reachable`: the records of all reachable peers, without ours. */
  constructor(deps: AdmissionDeps, options: MeshOptions, reachable: () => readonly PeerRecord[]) {
    this.#deps = deps;
    this.#options = options;
    this.#reachable = reachable;
    this.bootNonces = new OwnBootNonces(deps, options);
    this.#mode = options.mode;
  }

  /** Sets the values that first boot, or a ring that we adopted, decided. */
  found(meshId: Uint8Array, range: string, mode: string | undefined): void {
    this.#mode = mode;
    this.meshId = new Uint8Array(meshId);
    this.#meshRange = range;
  }

  /** `secret`: which of our secrets a dialer uses, counted round. */
  handshake(
    outbound: boolean,
    facts: Pick<Hello, "connectionNonce" | "tunnelled" | "address">,
    secret: number,
  ): Handshake {
    const secrets = this.#deps.secrets();
    const first = secret % Math.max(1, secrets.length);
    const { identity, name, bootNonce, port, rangeText, rangeExplicit } = this.#options;
    return new Handshake(this.#deps, {
      role: outbound ? "dialer" : "listener",
      identity,
      secrets: outbound ? secrets.slice(first, first + 1) : secrets,
      versionMin: protocolVersion,
      versionMax: protocolVersion,
      meshId: this.meshId,
      payload: encodeHello({
        name: printable(name, hostNameBytesMax),
        bootNonce,
        port,
        ...facts,
        range: rangeText,
        rangeExplicit,
        ...(this.#mode !== undefined && { mode: this.#mode }),
        mesh: this.#summary(),
        ...(this.#deps.members && { credentials: this.#deps.members.credentials() }),
      }),
    });
  }

  /** Describes our mesh to hosts of others. */
  #summary(): MeshSummary | undefined {
    if (this.meshId.length === 0) return undefined;
    const { name } = this.#options;
    const others = this.#reachable();
    const named = others.slice(0, summaryNamesMax - 1).map((record) => record.name);
    const own = printable(name, hostNameBytesMax);
    return { range: this.#meshRange, hosts: others.length + 1, names: [own, ...named] };
  }

  whyRefuse(remote: RemoteIdentity, hello: Hello): RefusalCode | undefined {
    const { identity, bootNonce, rangeExplicit, rangeText } = this.#options;
    if (remote.key === identity.key) return bytesEqual(hello.bootNonce, bootNonce) ? "self" : "cloned-identity";
    const isNoMember = this.#deps.members?.whyRefuse(remote.key, hello.credentials ?? new Uint8Array(0));
    if (isNoMember) return isNoMember;
    if (remote.id === identity.id || isIdTaken(this.#reachable(), remote)) return "duplicate-id";
    const [isFounded, isTheirsFounded] = [this.meshId.length > 0, remote.meshId.length > 0];
    if (isFounded && isTheirsFounded) return bytesEqual(this.meshId, remote.meshId) ? undefined : "other-mesh";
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

/** A name has 48 bits, so an attacker can find another key with the same name. The reachable peer keeps it. */
function isIdTaken(reachable: readonly PeerRecord[], remote: RemoteIdentity): boolean {
  for (const record of reachable) if (record.hostId === remote.id && record.key !== remote.key) return true;
  return false;
}
