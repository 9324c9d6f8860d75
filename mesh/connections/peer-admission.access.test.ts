/** Which authenticated peer may become a neighbour. */
import type { PeerKey } from "../../base/host-id.ts";
import { testVariants } from "../../base/testing/variants.ts";
import type { RefusalCode } from "../../crypto/refusal.ts";
import type { MeshDeps, MeshOptions } from "../mesh-types.ts";
import type { PeerRecord } from "../peer-record.ts";
import type { Hello } from "../wire.ts";
import type { Connection, RemoteIdentity } from "./connection.ts";
import { PeerAdmission } from "./peer-admission.ts";

const meshIdOf = (text: string) => new Uint8Array(Buffer.from(text));

/** An empty mesh id: the host has no ring. */
const peer = {
  key: "theirs",
  id: "their id",
  /** Its boot nonce. Ours is 1. */
  launch: 2,
  isMember: true,
  /** The answer of our members to its credentials. */
  refusal: undefined as RefusalCode | undefined,
  meshId: "ours",
  ownMeshId: "ours",
  /** The mesh of a peer that has introduced itself before, and whether that peer was welcome. */
  metBefore: "",
  wasWelcome: true,
  /** A reachable peer. */
  reachable: { key: "third", hostId: "third id" },
};

function verdictOn({
  key,
  id,
  isMember,
  refusal,
  meshId,
  ownMeshId,
  metBefore,
  wasWelcome,
  reachable,
  launch,
}: typeof peer) {
  const members = {
    mayConnect: () => isMember,
    whyRefuse: (asked: string) => (asked === "earlier" ? (wasWelcome ? undefined : "not-a-member") : refusal),
    refusalProof: () => new Uint8Array(0),
  };
  const options = { identity: { key: "own", id: "own id" }, bootNonce: Uint8Array.of(1) } as unknown as MeshOptions;
  const admission = new PeerAdmission({ members } as unknown as MeshDeps, options, () => [reachable as PeerRecord]);
  const helloOf = (text: string) => ({ meshId: meshIdOf(text), bootNonce: Uint8Array.of(launch) }) as unknown as Hello;
  admission.found(meshIdOf(ownMeshId), undefined);
  for (const text of [metBefore, metBefore && "later"])
    admission.introduced({ remote: { key: "earlier" } } as unknown as Connection, helloOf(text));
  const verdict = admission.whyRefuse({ key: key as PeerKey, id } as RemoteIdentity, helloOf(meshId));
  return verdict === undefined ? "connects" : verdict.code;
}

testVariants("a member of our mesh becomes a neighbour", verdictOn, peer, "connects", [
  ["key", "own", "cloned-identity"],
  ["id", "own id", "duplicate-id"],
  ["id", "third id", "duplicate-id"],
  ["reachable", { key: "theirs", hostId: "their id" }, "connects"],
  // Credentials that are accepted must enter our records first.
  ["isMember", false, "admission-pending"],
  ["meshId", "other", "other-mesh"],
  ["meshId", "", "connects"],
  ["ownMeshId", "", "connects"],
  ["metBefore", "other", "connects"],
]);

testVariants(
  "a peer that is not a member learns why",
  verdictOn,
  { ...peer, isMember: false, refusal: "removed" },
  "removed",
  [
    ["isMember", true, "connects"],
    ["meshId", "other", "other-mesh"],
  ],
);

testVariants(
  "a host without a ring stays with the first mesh that it has met",
  verdictOn,
  { ...peer, ownMeshId: "", metBefore: "other" },
  "other-mesh",
  [
    ["metBefore", "ours", "connects"],
    ["wasWelcome", false, "connects"],
  ],
);

testVariants("a peer with our key is a clone", verdictOn, { ...peer, key: "own" }, "cloned-identity", [
  ["launch", 1, "self"],
]);
