/**
 * A mesh that is prepared before any host runs (mesh/members/README.md#a-prepared-mesh). The preparation signs all that
 * a founder would: appointments, an invitation and the ring. Each admin begins with these records in its store, so no
 * machine ever founds a ring.
 */

import { base64urlnopad } from "@scure/base";
import { preparedAdminPrefix } from "../../api/prepare-request.ts";
import type { Cidr } from "../../base/address.ts";
import { decodeSafely, plain, utf8Encode } from "../../base/bytes.ts";
import { members as wire } from "../../base/generated/members.js";
import { keyBytes, type PeerKey, peerKeyOf } from "../../base/host-id.ts";
import type { DurableWrite } from "../../base/machine.ts";
import type { Random } from "../../base/random.ts";
import { encodeAs } from "../../base/wire-fields.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import type { Identity } from "../../crypto/identity.ts";
import { deriveIdentity } from "../../crypto/identity.ts";
import { encodeRecords } from "../../gossip/signed-record.ts";
import { decodeGenesis, type Genesis, newGenesis } from "../../ipam-crdt/genesis.ts";
import { alignedBlocks } from "../../ipam-crdt/range.ts";
import { versionStep } from "../../ipam-crdt/record.ts";
import { genesisKey } from "../../ipam-crdt/replica.ts";
import { Ring } from "../../ipam-crdt/ring.ts";
import { type InvitationToken, invitationKeys, tokenSecretBytes } from "../../mesh/members/invitation.ts";
import { MemberRecords } from "../../mesh/members/member-records.ts";
import { Members } from "../../mesh/members/members.ts";
import { preparedWaitWrite } from "../../mesh/members/prepared-wait.ts";
import { newRecoveryPhrase } from "../../mesh/members/recovery-phrase.ts";
import { appointmentOf, type Invitation } from "../../mesh/members/statement.ts";
import { declarationWrites } from "./prepared-networks.ts";

export interface MeshPlan {
  /** The mesh's admins, at least one. `address` has the form `host[:port]`. */
  readonly admins: readonly { readonly name: string; readonly address: string }[];
  readonly range: Cidr;
  /** The invitation with which hosts that are not admins join. Its `expires` is in seconds since 1970. */
  readonly workers: Omit<Invitation, "key">;
  readonly unixMs: number;
}

/** The fields are described in mesh/members/wire.proto. */
export interface PreparedAdmin {
  readonly seed: Uint8Array;
  readonly recoveryKey: PeerKey;
  readonly addresses: readonly string[];
  readonly memberRecords: Uint8Array;
  readonly genesis: Uint8Array;
  readonly ringRecords: Uint8Array;
  readonly preparedAt: number;
}

export interface PreparedMesh {
  readonly phrase: string;
  /** The secrets and records of each admin, in the order of `MeshPlan.admins`. */
  readonly admins: readonly PreparedAdmin[];
  readonly token: InvitationToken;
}

/** Creates the keys and signed records of a new mesh. The first admin signs the invitation and the ring's records. */
export function prepareMesh(crypto: Crypto, random: Random, plan: MeshPlan): PreparedMesh {
  const { phrase, recoveryKey } = newRecoveryPhrase(crypto, random);
  const admins = plan.admins.map(({ name }) => ({ name, identity: deriveIdentity(crypto, random.bytes(32)) }));
  const first = admins[0]?.identity as Identity;
  const preparedAt = Math.floor(plan.unixMs / 1_000);
  const secret = random.bytes(tokenSecretBytes);

  const mesh = MemberRecords.empty(crypto, first, recoveryKey.key);
  const appointments = admins.map(({ name, identity }) => appointmentOf(identity.key, name, false, preparedAt));
  mesh.write(plan.unixMs, recoveryKey, appointments);
  const invitation = { ...plan.workers, key: invitationKeys(crypto, secret).key };
  mesh.write(plan.unixMs, first, [{ kind: "invitations", open: [invitation], cancelled: [] }]);

  // Each admin owns a share from the start, so that it needs no other admin to assign addresses.
  const genesis = newGenesis(crypto, plan.range, first.key);
  const ring = emptyRing(crypto, first, genesis, mesh);
  const { start, end } = genesis.range;
  const share = (end - start) / 2 ** Math.ceil(Math.log2(admins.length));
  for (const [at, { identity }] of admins.entries())
    for (const prefix of alignedBlocks({ start: start + at * share, end: start + (at + 1) * share }))
      ring.write({ kind: "token", prefix, owner: identity.key }, { epoch: 0, version: versionStep });

  const addresses = plan.admins.map(({ address }) => address);
  const common = {
    recoveryKey: recoveryKey.key,
    addresses,
    memberRecords: encodeRecords([...mesh.records.records()]),
    genesis: genesis.bytes,
    ringRecords: encodeRecords([...ring.records.records()]),
    preparedAt,
  };
  return {
    phrase,
    admins: admins.map(({ identity }) => ({ ...common, seed: identity.seed })),
    token: { recoveryKey: recoveryKey.key, secret, addresses },
  };
}

/**
 * Returns the first content of an admin's store, to be written in one transaction. Undefined if a record is damaged.
 */
export function firstStoreOf(crypto: Crypto, admin: PreparedAdmin): readonly DurableWrite[] | undefined {
  const identity = deriveIdentity(crypto, admin.seed);
  const mesh = MemberRecords.empty(crypto, identity, admin.recoveryKey);
  const memberChanges = mesh.merge(0, admin.memberRecords);
  const genesis = decodeGenesis(crypto, admin.genesis);
  if (!genesis.ok || memberChanges.refused.length > 0 || !mesh.membership.isAdmin(identity.key)) return undefined;
  const { added, writes } = emptyRing(crypto, identity, genesis.value, mesh).merge(admin.ringRecords);
  if (added.length !== mesh.membership.admins().length) return undefined;
  const networks = mesh.membership.invitations().flatMap(({ terms }) => terms.networks ?? []);
  return [
    ...mesh.writesReplacing(undefined),
    { key: genesisKey, value: admin.genesis },
    ...writes,
    ...declarationWrites(crypto, identity, networks),
    preparedWaitWrite(1_000 * admin.preparedAt),
  ];
}

function emptyRing(crypto: Crypto, identity: Identity, genesis: Genesis, mesh: MemberRecords): Ring {
  const stored = new Map(mesh.writesReplacing(undefined).map(({ key, value }) => [key, value]));
  const durable = {
    get: (key: string) => stored.get(key),
    keys: (prefix: string) => [...stored.keys()].filter((key) => key.startsWith(prefix)).toSorted(),
  };
  return new Ring(genesis, { crypto, identity, durable }, new Members({ crypto, durable }, { identity, name: "" }));
}

/** Encodes an admin's secret key and records as one line of text. */
export function formatPreparedAdmin(admin: PreparedAdmin): string {
  const bytes = encodeAs(wire.PreparedAdmin, { ...admin, recoveryKey: keyBytes(admin.recoveryKey) });
  return preparedAdminPrefix + base64urlnopad.encode(bytes);
}

/**
 * Decodes the text of `formatPreparedAdmin`. Returns undefined if the text is something else, or is truncated. It does
 * not check signatures; `firstStoreOf` does.
 */
export function parsePreparedAdmin(text: string): PreparedAdmin | undefined {
  const trimmed = text.trim();
  if (!trimmed.startsWith(preparedAdminPrefix)) return undefined;
  const decoded = decodeSafely(utf8Encode(trimmed), () =>
    wire.PreparedAdmin.decode(base64urlnopad.decode(trimmed.slice(preparedAdminPrefix.length))),
  );
  if (!decoded.ok) return undefined;
  const { seed, recoveryKey, addresses, memberRecords, genesis, ringRecords, preparedAt } = decoded.value;
  if (seed.length !== 32 || recoveryKey.length !== 32 || preparedAt === 0) return undefined;
  return {
    seed: plain(seed),
    recoveryKey: peerKeyOf(recoveryKey),
    addresses,
    memberRecords: plain(memberRecords),
    genesis: plain(genesis),
    ringRecords: plain(ringRecords),
    preparedAt,
  };
}
