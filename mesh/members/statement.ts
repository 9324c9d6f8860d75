/**
 * The content of the signed membership records. All hosts keep the same ones (gossip/record-set.ts).
 *
 *   admin         by the recovery key: a host is an admin, or is dismissed
 *   host          by an admin: a host is admitted, is ejected, or has left.
 *                 By the recovery key: a host has admitted itself (password.ts)
 *   invitations   by an admin: its open invitations, and those of others that it cancelled
 *   floor         by an admin: its old statements about ephemeral hosts are void (floor.ts)
 *
 * The versions of one author rise with each record, so its oldest records are those with the lowest version.
 */
import protobuf from "protobufjs/minimal.js";
import * as v from "valibot";
import { decodeSafely } from "../../base/bytes.ts";
import { failed, ok, type Result } from "../../base/error.ts";
import { members as wire } from "../../base/generated/members.js";
import { keyBytes, type PeerKey } from "../../base/host-id.ts";
import { printable } from "../../base/printable.ts";
import {
  caseOf,
  encodeAs,
  keyField,
  listField,
  numberIn,
  printableUpTo,
  readCase,
  unlessDefault,
} from "../../base/wire-fields.ts";
import type { RecordKind } from "../../gossip/record-set.ts";
import { versionMax } from "../../gossip/signed-record.ts";
import { type FloorStatement, floorCovering, floorsLimit, keptMax } from "./floor.ts";
import { noTerms, termsField, termsOut } from "./terms.ts";

export type AdminStatement = Readonly<v.InferOutput<typeof statements.admin>>;
export type HostStatement = Readonly<v.InferOutput<typeof statements.host>>;
export type InvitationsStatement = Readonly<v.InferOutput<typeof statements.invitations>>;
export type Invitation = Readonly<InvitationsStatement["open"][number]>;
export type MemberStatement = AdminStatement | HostStatement | InvitationsStatement | FloorStatement;
export type InvitationsChange = (open: readonly Invitation[]) => readonly Invitation[];

export const membersKindName = "member";
export const statedNameBytesMax = 63;
/**
 * The maximum of the counters `renames` and `revision`. A counter that has reached it cannot order further changes, so
 * of two names the later wins, and of two terms the stricter.
 */
export const changesMax = 0xffff_ffff;
export const invitationsMax = 1_024;
/** The maximum number of admins in the life of a mesh. Dismissed admins count too. */
export const adminsMax = 256;
const adminsLimit = { group: "admins", records: adminsMax, bytes: 65_536 };
/**
 * The maximum number of statements by one admin. Beyond it the oldest are lost, so an admin stops admitting hosts at
 * half of this number, which leaves room to eject them, and signs no new record at this number.
 */
export const statementsMax = 131_072;
export const admissionsMax = statementsMax / 2;
/**
 * The most keys that one invitation for a cluster or for ephemeral hosts admits, not counting forgotten hosts. The
 * limit keeps a thief of the token from using up the `admissionsMax` hosts that an admin can admit.
 */
export const clusterKeysMax = admissionsMax / 4;
/**
 * A special value of `releaseSeconds`: the statement's author never reclaims the host's addresses,
 * and leaves that to the admin that admitted the host.
 */
export const deferredRelease = 0xffff_ffff;
const authorBytesMax = 67_108_864;
const clocksDifferSeconds = 86_400;

/** Defines the membership records for gossip. `recoveryKey` is the only key that may sign statements about admins. */
export function membersKind(recoveryKey: PeerKey): RecordKind<MemberStatement> {
  return {
    name: membersKindName,
    read({ author, epoch, version, content }) {
      if (epoch !== 0 || version < 1) return failed("version");
      const statement = decodeStatement(content);
      if (!statement.ok) return statement;
      if (!maySign(author === recoveryKey, statement.value)) return failed("author");
      if (statement.value.kind === "floor" && statement.value.below > version) return failed("floor");
      return ok({ key: statementKey(author, statement.value, version), value: statement.value });
    },
    // A dismissed admin keeps its key and chooses its own dates, so none of its statements are stored.
    mayWrite: ({ author, version }, set) =>
      author === recoveryKey ||
      set.at(adminKeyOf(author)).some(({ value }) => value.kind === "admin" && version >= firstValidVersion(value)),
    rivalsMax: 1,
    covering: floorCovering(),
    limit({ author, value }) {
      if (value.kind === "floor") return floorsLimit(author);
      return value.kind === "admin" ? adminsLimit : { group: author, records: statementsMax, bytes: authorBytesMax };
    },
  };
}

/**
 * Whether the author may sign this kind of statement. The recovery key only appoints, dismisses and admits.
 * Ejections and invitations need an admin as author, because their author has to act on them later.
 */
function maySign(isRecoveryKey: boolean, statement: MemberStatement): boolean {
  if (!isRecoveryKey) return statement.kind !== "admin";
  return statement.kind === "admin" || (statement.kind === "host" && !statement.ejected && !statement.left);
}

/**
 * Returns the lowest version of the admin's statements that counts, or infinity if it is dismissed. A dismissal voids
 * the earlier statements for good, because other hosts may still have them when the admin is appointed again.
 */
export function firstValidVersion({ dismissed, since = 0 }: AdminStatement): number {
  return dismissed ? Number.POSITIVE_INFINITY : since;
}

export function appointmentOf(peer: PeerKey, name: string, dismissed: boolean, at: number): AdminStatement {
  return { kind: "admin", peer, dismissed, name, at };
}

export function admissionOf({ peer, name }: Pick<HostStatement, "peer" | "name">, at: number): HostStatement {
  return {
    kind: "host",
    peer,
    ejected: false,
    name,
    renames: 0,
    at,
    releaseSeconds: 0,
    invitation: undefined,
    terms: noTerms,
    revision: 0,
    keepsToken: false,
    termsUnknown: false,
    sequence: 0,
    left: false,
  };
}

/** Whether a substitute admin ended an ephemeral host's membership, and left the addresses to the admitting admin. */
export function isDeferred({ releaseSeconds, terms }: HostStatement): boolean {
  return releaseSeconds === deferredRelease && terms.ephemeralSeconds !== undefined;
}

/**
 * Whether the invitation ends when it has admitted its first host. Other invitations stay open even when they are used
 * up, because an ejection may free one of their uses.
 */
export function endsWithUse({ uses, terms }: Invitation): boolean {
  return uses === 1 && terms.ephemeralSeconds === undefined && terms.cluster === undefined;
}

/** Returns an admin's next list of invitations, without the expired ones. `seconds` is the current Unix time. */
export function changedInvitations(
  known: InvitationsStatement | undefined,
  { seconds, isListed }: { readonly seconds: number; readonly isListed: (key: PeerKey) => boolean },
  change: InvitationsChange,
  alsoCancelled: readonly Invitation[],
): InvitationsStatement {
  const cancelled = new Map(
    [...(known?.cancelled ?? []), ...alsoCancelled].map((invitation) => [invitation.key, invitation]),
  );
  return {
    kind: "invitations",
    open: change(known?.open ?? []).filter(({ expires }) => expires > seconds),
    // A cancellation is kept while the issuer lists the invitation, even if that has expired by our clock. The issuer's
    // clock decides the expiry, and may be days behind ours.
    cancelled: [...cancelled.values()]
      .filter(({ key, expires }) => isListed(key) || expires + clocksDifferSeconds > seconds)
      .map((invitation) => ({ ...invitation, terms: noTerms })),
  };
}

export function invitationsKeyOf(admin: PeerKey): string {
  return `invitations/${admin}`;
}

export function isAboutHost(statement: MemberStatement): statement is AdminStatement | HostStatement {
  return statement.kind === "admin" || statement.kind === "host";
}

/** Returns the key of a record in the record set. `version` matters only for a floor. */
export function statementKey(author: PeerKey, statement: MemberStatement, version = 0): string {
  switch (statement.kind) {
    case "admin":
      return adminKeyOf(statement.peer);
    case "host":
      return `host/${statement.peer}/${author}`;
    case "invitations":
      return invitationsKeyOf(author);
    case "floor":
      return `floor/${author}/${version}`;
  }
}

export function adminKeyOf(peer: PeerKey): string {
  return `admin/${peer}`;
}

export function encodeStatement(statement: MemberStatement): Uint8Array {
  return encodeAs(wire.Statement, { [statement.kind]: fieldsOf(statement) });
}

function fieldsOf(statement: MemberStatement): object {
  if (statement.kind === "floor") return { below: statement.below, kept: [...statement.kept] };
  if (statement.kind === "invitations") {
    const fields = (listed: Invitation) => ({ ...listed, key: keyBytes(listed.key), terms: termsOut(listed.terms) });
    return { open: statement.open.map(fields), cancelled: statement.cancelled.map(fields) };
  }
  const named = { ...statement, key: keyBytes(statement.peer), name: printable(statement.name, statedNameBytesMax) };
  if (statement.kind === "admin") return named;
  const { invitation, terms, basis } = statement;
  return {
    ...named,
    invitation: invitation && keyBytes(invitation),
    terms: termsOut(terms),
    basis: basis && { ...basis, author: keyBytes(basis.author) },
  };
}

// Times are in seconds since 1970.
const aboutHost = { key: keyField, name: printableUpTo(statedNameBytesMax), at: v.number() };
/** A list of invitations. `key` is derived from the token's secret, and `uses` is how many members it may admit. */
const invitations = listField(
  v.object({ key: keyField, uses: v.number(), expires: v.number(), terms: termsField }),
  invitationsMax,
);
const versionField = v.pipe(numberIn(0, versionMax), v.integer());
const statements = {
  admin: v.pipe(
    caseOf("admin", {
      ...aboutHost,
      dismissed: v.boolean(),
      /** For an admin that was dismissed before: its statements with a lower version are void. */
      since: unlessDefault(versionField),
    }),
    v.transform(({ key, ...others }) => ({ peer: key, ...others })),
  ),
  host: v.pipe(
    caseOf("host", {
      ...aboutHost,
      ejected: v.boolean(),
      /** How often the host was renamed. It orders the names that several admins signed, whatever their clocks show. */
      renames: v.number(),
      /** For an ejected host: how long its addresses are quarantined (grace-periods.ts). */
      releaseSeconds: v.number(),
      /** The public key of the invitation with which the host joined. */
      invitation: v.fallback(v.undefinedable(keyField), undefined),
      terms: termsField,
      /** How often an admin changed the terms. Among the statements of several admins, the highest revision wins. */
      revision: v.number(),
      /** For an ejected host: true if its invitation stays valid, so that another host may join in its place. */
      keepsToken: v.boolean(),
      /** For an ejected host: true if the author had not received the host's admission, so `terms` is meaningless. */
      termsUnknown: v.boolean(),
      /** The number of the host's latest notice (notice.ts). It orders departures and returns. */
      sequence: v.number(),
      /** Whether the host has left the mesh by its own notice. Unlike an ejected host, it may return. */
      left: v.boolean(),
      /** For an ephemeral host: true if no floor voids this statement (floor.ts). */
      pinned: unlessDefault(v.boolean()),
      /** For a rename or confinement of an ephemeral host: the admission without which this statement admits nobody. */
      basis: unlessDefault(v.object({ author: keyField, version: versionField })),
    }),
    v.transform(({ key, ...others }) => ({ peer: key, ...others })),
  ),
  invitations: caseOf("invitations", { open: invitations, cancelled: invitations }),
  floor: caseOf("floor", {
    below: versionField,
    kept: v.pipe(
      listField(versionField, keptMax),
      v.transform((versions): ReadonlySet<number> => new Set(versions)),
    ),
  }),
};

export function decodeStatement(bytes: Uint8Array): Result<MemberStatement> {
  const decoded = decodeSafely(bytes, (input) => {
    const reader = protobuf.Reader.create(input);
    // Unknown terms must be noticed, and signed again. The schemas drop all other unknown fields.
    reader.discardUnknown = false;
    return wire.Statement.decode(reader);
  });
  return decoded.ok ? (readCase(statements, decoded.value) ?? failed("statement")) : decoded;
}
