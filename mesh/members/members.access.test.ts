/** Tests with forged records which keys may sign each membership record, and which hosts a token admits or ejects. */
import { expect, onTestFinished, test, vi } from "vitest";
import { type Cidr, parseCidr } from "../../base/address.ts";
import { concatBytes } from "../../base/bytes.ts";
import { keyBytes, type PeerKey } from "../../base/host-id.ts";
import { testVariants } from "../../base/testing/variants.ts";
import { deriveIdentity } from "../../crypto/identity.ts";
import { standInCrypto as crypto } from "../../crypto/testing/stand-in.ts";
import { RecordSet } from "../../gossip/record-set.ts";
import { contentBytesMax, encodeRecords, signRecord } from "../../gossip/signed-record.ts";
import { Admin } from "./admin.ts";
import { adminForCluster, clusterNameRefusal, foundingCluster } from "./clusters.ts";
import { encodeCredentials } from "./credentials.ts";
import { GracePeriods } from "./grace-periods.ts";
import { invitationKeys, signInvitation } from "./invitation.ts";
import { MemberRecords } from "./member-records.ts";
import type { MembersReply } from "./members-types.ts";
import type { MemberRecord } from "./membership.ts";
import { whyRefuse } from "./refusal.ts";
import {
  adminsMax,
  admissionOf,
  admissionsMax,
  appointmentOf,
  changedInvitations,
  clusterKeysMax,
  deferredRelease,
  encodeStatement,
  type HostStatement,
  type Invitation,
  invitationsMax,
  type MemberStatement,
  membersKindName,
  statementsMax,
} from "./statement.ts";
import { formerMembersOf, lossWarnings, releaseSeconds, successionOf, withinLimits } from "./succession.ts";
import { type GrantedNetwork, noTerms, strictestOf, type Terms } from "./terms.ts";
import { ejection, Host, inviteOn, joined, recoveryKey, unixMs } from "./testing/host.ts";

const identity = (fill: number) => deriveIdentity(crypto, new Uint8Array(32).fill(fill));
/** `self` and `second` are admins, and `former` was one. `host` is the one that a test is about. */
const keys = {
  recoveryKey,
  self: identity(1),
  second: identity(2),
  former: identity(3),
  host: identity(4),
  other: identity(5),
};
type Name = keyof typeof keys;
const peer = keys.host.key;
const seconds = unixMs / 1_000;
const numberedKey = (number: number) => number.toString(16).padStart(64, "0") as PeerKey;
const codeOf = (reply: MembersReply | undefined) => (reply?.ok === false ? reply.code : "done");

const about = (more: Partial<HostStatement> = {}, host: Name = "host") => ({
  ...admissionOf({ peer: keys[host].key, name: host }, seconds),
  ...more,
});
const appointing = (host: Name, dismissed = false) => appointmentOf(keys[host].key, host, dismissed, seconds);
const inCluster = (cluster: string | undefined): Terms => ({ ...noTerms, cluster });
const secretOf = (fill: number) => new Uint8Array(16).fill(fill);
const invitationOf = (fill: number, more: Partial<Invitation> = {}): Invitation => ({
  key: invitationKeys(crypto, secretOf(fill)).key,
  uses: 5,
  expires: seconds + 1,
  terms: noTerms,
  ...more,
});
const listing = (open: Invitation[], cancelled: Invitation[] = []): MemberStatement => ({
  kind: "invitations",
  open,
  cancelled,
});

type Signed = readonly [signer: Name, statement: MemberStatement];

/** Records that put `host` into each state. An orphan has lost its admission with a dismissal. */
const states = {
  new: () => [],
  member: (terms: Terms) => [["second", about({ terms })]],
  ejected: (terms: Terms) => [["second", about({ terms, ejected: true })]],
  left: (terms: Terms) => [["second", about({ terms, left: true })]],
  orphan: (terms: Terms) => [["former", about({ terms })]],
  "ejected by a former admin, and never admitted": () => [["former", about({ ejected: true, termsUnknown: true })]],
  admin: (terms: Terms) => [
    ["second", about({ terms })],
    ["recoveryKey", appointing("host")],
  ],
} satisfies Record<string, (terms: Terms) => readonly Signed[]>;
type State = keyof typeof states;

function meshWith(...records: readonly Signed[]) {
  const mesh = MemberRecords.empty(crypto, keys.self, recoveryKey.key);
  mesh.write(1, recoveryKey, [appointing("self"), appointing("second"), appointing("former", true)]);
  for (const [at, [signer, statement]] of records.entries()) mesh.write(10 + at, keys[signer], [statement]);
  /** The statements that `admin` has signed. */
  const written: MemberStatement[] = [];
  const admin = (name: Name = "self", password?: typeof recoveryKey) =>
    new Admin({
      crypto,
      mesh,
      identity: keys[name],
      name,
      password,
      present: new Set(),
      reachableAdmins: [keys.self.key, keys.second.key].toSorted(),
      isPauseOver: true,
      seconds,
      write(signer, statements) {
        written.push(...statements);
        mesh.write(unixMs, signer, statements);
      },
    });
  /** To sign that many records would take seconds. */
  const fill = () => vi.spyOn(mesh.records, "usage").mockReturnValue({ records: admissionsMax, bytes: 0 });
  return { mesh, membership: mesh.membership, admin, written, fill };
}

const statements = {
  admission: about(),
  "admission of another host": about({}, "other"),
  ejection: about({ ejected: true }),
  departure: about({ left: true }),
  appointment: appointing("host"),
  dismissal: appointing("host", true),
  invitation: listing([invitationOf(1)]),
  garbage: undefined,
};
const record = {
  signer: "second" as Name,
  statement: "admission" as keyof typeof statements,
  epoch: 0,
  version: 100,
  /** The recovery key of the mesh for which it was signed. */
  mesh: "recoveryKey" as Name,
};

function signed({ signer, statement, epoch, version, mesh }: typeof record) {
  const domain = { kind: membersKindName, context: keyBytes(keys[mesh].key) };
  const content = statements[statement] ? encodeStatement(statements[statement]) : Uint8Array.of(255);
  return signRecord(crypto, keys[signer], domain, { epoch, version, content });
}

function isStored(facts: typeof record): boolean {
  const { mesh } = meshWith(["self", about({}, "other")]);
  return mesh.merge(0, encodeRecords([signed(facts)])).added.length === 1;
}

testVariants("an admin's admission is stored", isStored, record, true, [
  ["signer", "other", false],
  ["signer", "host", false],
  ["signer", "former", false],
  ["statement", "ejection", true],
  ["statement", "departure", true],
  ["statement", "invitation", true],
  ["statement", "appointment", false],
  ["statement", "dismissal", false],
  ["statement", "garbage", false],
  ["epoch", 1, false],
  ["version", 0, false],
  ["mesh", "other", false],
]);
testVariants("the recovery key's admission is stored", isStored, { ...record, signer: "recoveryKey" }, true, [
  ["statement", "appointment", true],
  ["statement", "dismissal", true],
  ["statement", "ejection", false],
  ["statement", "departure", false],
  ["statement", "invitation", false],
  ["statement", "garbage", false],
]);

test("the limit of admins holds for appointments, and not for hosts", () => {
  const { mesh, membership } = meshWith();
  const many = Array.from({ length: adminsMax + 1 }, (_, at) => numberedKey(at));
  mesh.write(
    unixMs,
    keys.self,
    many.map((key) => about({ peer: key })),
  );
  expect(many.filter((key) => membership.isMember(key))).toHaveLength(adminsMax + 1);
  mesh.write(
    unixMs,
    recoveryKey,
    many.map((key) => appointmentOf(key, "many", false, seconds)),
  );
  expect(membership.admins()).toHaveLength(adminsMax);
});

test.each([
  ["appointment", "recoveryKey"],
  ["admission", "second"],
  ["invitation", "second"],
] as const)("an %s that has left the set counts no more", (kind, signer) => {
  const single = invitationOf(9, { uses: 1 });
  const { mesh, membership } = meshWith(["self", listing([single])]);
  const statement = kind === "admission" ? about({ invitation: single.key }) : statements[kind];
  const view = () => [membership.wasMember(peer), membership.invitations()];
  const before = view();
  const { added } = mesh.write(unixMs, keys[signer], [statement]);
  expect(view()).not.toEqual(before);
  membership.update([], added);
  expect(view()).toEqual(before);
});

const handshake = { ...record, signer: "recoveryKey" as Name, state: "new" as State, behind: [] as (typeof record)[] };

testVariants(
  "a peer may connect with the recovery key's admission",
  ({ state, behind, ...shown }: typeof handshake) => {
    const { mesh } = meshWith(...states[state](noTerms));
    const credentials = encodeCredentials({
      records: encodeRecords([...behind, shown].map(signed)),
      invitation: undefined,
    });
    return whyRefuse(mesh, keys.self.key, peer, credentials, () => seconds);
  },
  handshake,
  undefined,
  [
    ["statement", "appointment", undefined],
    ["statement", "dismissal", "admission-pending"],
    ["statement", "ejection", "admission-pending"],
    ["statement", "admission of another host", "admission-pending"],
    ["statement", "garbage", "not-a-member"],
    ["signer", "second", "admission-pending"],
    ["signer", "former", "not-a-member"],
    ["mesh", "other", "admission-pending"],
    ["state", "member", undefined],
    ["state", "ejected", "removed"],
    ["state", "orphan", undefined],
    ["behind", [record], undefined],
  ],
);

const dismissal = { ...record, signer: "recoveryKey" as Name, statement: "dismissal" as const };

testVariants(
  "the dismissal of an admin waits for its successor's records",
  ({ state, ...facts }: typeof record & { state: State }) => {
    const { mesh } = meshWith(...states[state](noTerms));
    const entered = mesh.merge(0, encodeRecords([signed(facts)])).added.length;
    return entered > 0 ? "enters" : Number.isFinite(mesh.wakeAt()) ? "waits" : "is refused";
  },
  { ...dismissal, state: "admin" },
  "waits",
  [
    ["signer", "second", "is refused"],
    ["mesh", "other", "is refused"],
    ["version", 5, "is refused"],
    ["statement", "appointment", "enters"],
    ["statement", "admission", "enters"],
    ["state", "member", "enters"],
  ],
);

test.each([
  [100, 200],
  [200, 100],
])("of two waiting dismissals with the versions %i and %i the newer one enters", (...versions) => {
  const { mesh } = meshWith(...states.admin(noTerms));
  for (const version of versions) mesh.merge(0, encodeRecords([signed({ ...dismissal, version })]));
  expect(mesh.wake(mesh.wakeAt()).added).toMatchObject([{ version: 200 }]);
});

test("a record of the recovery key that is too long neither admits a peer nor waits", () => {
  const { mesh } = meshWith();
  const payload = encodeRecords([{ bytes: concatBytes(signed(dismissal).bytes, new Uint8Array(contentBytesMax)) }]);
  expect([mesh.admitsDirectly(peer, payload), mesh.merge(0, payload).added]).toEqual([false, []]);
});

test("the ring learns which admins are dismissed", () => {
  expect([...meshWith().membership.dismissals().keys()]).toEqual([keys.former.key]);
});

const request = {
  /** The admin that gets the request. */
  admin: "self" as Name,
  issuer: "self" as Name,
  expires: seconds + 1,
  cluster: undefined as string | undefined,
  state: "new" as State,
  /** The cluster in the host's existing record. */
  nodeOf: undefined as string | undefined,
  secret: 1,
  signedFor: "host" as Name,
  signedMesh: "recoveryKey" as Name,
  signedEjects: false,
  isFull: false,
};

/** Whether the admin signs anything. */
const grants = (ejects: boolean) => (facts: typeof request) => {
  const { expires, cluster, state, nodeOf, signedFor, signedMesh, signedEjects } = facts;
  const open = [invitationOf(2, { terms: inCluster("bank") }), invitationOf(1, { expires, terms: inCluster(cluster) })];
  const { admin, written, fill } = meshWith([facts.issuer, listing(open)], ...states[state](inCluster(nodeOf)));
  if (facts.isFull) fill();
  const token = { recoveryKey: keys[signedMesh].key, secret: secretOf(facts.secret) };
  const signature = signInvitation(crypto, token, keys[signedFor].key, signedEjects);
  const shown = { invitation: invitationOf(facts.secret).key, signature, peer, name: "host", ejects };
  admin(facts.admin)[ejects ? "ejectNode" : "admitInvited"](shown);
  return written.length > 0;
};

const invalidRequests = [
  ["admin", "second", false],
  ["issuer", "second", false],
  ["expires", seconds, false],
  ["secret", 3, false],
  ["signedFor", "other", false],
  ["signedMesh", "other", false],
] as const;

testVariants("a token admits a new host", grants(false), request, true, [
  ...invalidRequests,
  ["signedEjects", true, false],
  ["state", "member", false],
  ["state", "ejected", false],
  ["state", "orphan", true],
  ["isFull", true, false],
]);

test("an ordinary token admits a former node that lost its admission", () => {
  expect(grants(false)({ ...request, state: "orphan", nodeOf: "shop" })).toBe(true);
});

test("a host that lost its admission joins under the name that it asks for", () => {
  const invitation = invitationOf(1);
  const { admin, membership } = meshWith(["self", listing([invitation])], ...states.orphan(noTerms));
  const signature = signInvitation(crypto, { recoveryKey: recoveryKey.key, secret: secretOf(1) }, peer);
  admin().admitInvited({ invitation: invitation.key, signature, peer, name: "robot" });
  expect([membership.isMember(peer), membership.nameOf(peer)]).toEqual([true, "robot"]);
});

const node = { ...request, cluster: "shop", nodeOf: "shop" };
const orphanedNode = { ...node, state: "orphan" } as const;
const notItsOwn = [
  ["state", "member", false],
  ["state", "ejected", false],
  ["state", "new", true],
  ["state", "ejected by a former admin, and never admitted", true],
  ["isFull", true, false],
] as const;

test.each([
  ["shop", "shop", "admission-pending"],
  ["bank", "shop", "not-a-member"],
  ["bank", undefined, "admission-pending"],
])("a former node of %s is told to wait only if a token for the cluster %s can admit it", (nodeOf, tokenFor, code) => {
  const open = invitationOf(1, tokenFor === undefined ? {} : { terms: inCluster(tokenFor) });
  const { mesh } = meshWith(["self", listing([open])], ...states.left(inCluster(nodeOf)));
  const signature = signInvitation(crypto, { recoveryKey: recoveryKey.key, secret: secretOf(1) }, peer);
  const credentials = encodeCredentials({
    records: new Uint8Array(0),
    invitation: { invitation: open.key, signature },
  });
  expect(whyRefuse(mesh, keys.self.key, peer, credentials, () => seconds)).toBe(code);
});

testVariants("a cluster's token admits its node that lost its admission", grants(false), orphanedNode, true, notItsOwn);

testVariants(
  "an admin admits a node that has left",
  ({ state, nodeOf, isFull }: typeof request) => {
    const { admin, written, fill } = meshWith(...states[state](inCluster(nodeOf)));
    if (isFull) fill();
    admin().answer({ kind: "admit-node", peer, name: "host", cluster: "shop" });
    return written.length > 0;
  },
  { ...node, state: "left" },
  true,
  [...notItsOwn, ["state", "orphan", true], ["nodeOf", "bank", false], ["nodeOf", undefined, false]],
);

test("a cluster is told why it cannot admit a key that was in the mesh outside it", () => {
  const reply = meshWith(...states.left(noTerms))
    .admin()
    .answer({ kind: "admit-node", peer, name: "host", cluster: "shop" });
  expect(reply).toMatchObject({
    code: "NODE_KEY_REFUSED",
    message: expect.stringContaining("outside cluster shop"),
  });
});

const nodeEjection = { ...node, state: "member", signedEjects: true } as const;

testVariants("a cluster's token ejects its node", grants(true), nodeEjection, true, [
  ...invalidRequests,
  ["secret", 2, false],
  ["signedEjects", false, false],
  ["nodeOf", "bank", false],
  ["nodeOf", undefined, false],
  ["cluster", undefined, false],
  ["state", "admin", false],
  ["state", "ejected", false],
]);

test("an ordinary token ejects no ordinary host", () => {
  expect(grants(true)({ ...nodeEjection, cluster: undefined, nodeOf: undefined })).toBe(false);
});

const use = { uses: 1, terms: noTerms, ejected: true, keepsToken: true };

function admitsAnother({ uses, terms, ...after }: typeof use): boolean {
  const invitation = invitationOf(1, { uses, terms });
  const { membership } = meshWith(
    ["self", listing([invitation])],
    ["self", about({ invitation: invitation.key, ...after })],
  );
  return membership.invitation(invitation.key) !== undefined;
}

testVariants("a token for one host is used up, also after that host's ejection", admitsAnother, use, false, [
  ["uses", 2, true],
  ["terms", { ...noTerms, ephemeralSeconds: 60 }, true],
]);
testVariants("a cluster's token replaces an ejected node", admitsAnother, { ...use, terms: inCluster("shop") }, true, [
  ["ejected", false, false],
  ["keepsToken", false, false],
]);

testVariants(
  "a host that returns with another token through another admin frees its place in the first token",
  (later: Pick<HostStatement, "sequence" | "invitation">) => {
    const open = [invitationOf(1), invitationOf(2)];
    const { membership } = meshWith(
      ["self", listing(open)],
      ["self", about({ invitation: invitationOf(1).key })],
      ["second", about(later)],
    );
    return membership.invitations().map(({ used }) => used);
  },
  { sequence: 2, invitation: invitationOf(2).key },
  [0, 1],
  [
    // Each side of a partition has admitted the host with another token.
    ["sequence", 0, [1, 1]],
    ["invitation", undefined, [1, 0]],
  ],
);

test.each([
  [clusterKeysMax - 1, true],
  [clusterKeysMax, false],
])("a token for ephemeral hosts that has admitted %i keys admits another: %s", (count, admits) => {
  const open = invitationOf(1, { terms: { ...noTerms, ephemeralSeconds: 60 } });
  const { membership } = meshWith(["self", listing([open])]);
  const value = about({ invitation: open.key, left: true });
  const uses = Array.from({ length: count }, (_, at) => ({ author: keys.self.key, value, version: at }));
  membership.update(uses as MemberRecord[]);
  expect(membership.invitation(open.key) !== undefined).toBe(admits);
});

test("the issuer removes a used token from its list, and no other token", () => {
  const [single, kept] = [invitationOf(1, { uses: 1 }), invitationOf(2)];
  const { admin, membership } = meshWith(["self", listing([single, kept])]);
  const signature = signInvitation(crypto, { recoveryKey: recoveryKey.key, secret: secretOf(1) }, peer);
  admin().admitInvited({ invitation: single.key, signature, peer, name: "host" });
  expect([single, kept].map(({ key }) => membership.isListed(key))).toEqual([false, true]);
});

const vouching = { invitation: 1, cluster: "shop" as string | undefined, keys: 0, ejects: false, isPresent: true };

function issuerOrRefusal({ invitation, cluster, keys: count, ejects, isPresent }: typeof vouching): string {
  const open = invitationOf(1, { uses: 2 * clusterKeysMax, terms: inCluster(cluster) });
  const { membership } = meshWith(["self", listing([open])]);
  const value = about({ invitation: open.key });
  // Distinct records about one host count like as many hosts, and need no signatures here.
  const uses = Array.from({ length: count }, (_, at) => ({ author: keys.former.key, value, version: at }));
  membership.update(uses as MemberRecord[]);
  if (cluster === undefined && count > 0) return membership.invitation(open.key) ? "self" : "ADMIN_FULL";
  const issuer = adminForCluster(membership, invitationOf(invitation).key, ejects, isPresent ? [keys.self.key] : []);
  return issuer === keys.self.key ? "self" : codeOf(issuer as MembersReply);
}

testVariants("a cluster's request goes to the issuer of its token", issuerOrRefusal, vouching, "self", [
  ["invitation", 2, "INVITATION_UNKNOWN"],
  ["cluster", undefined, "INVITATION_UNKNOWN"],
  ["isPresent", false, "ADMIN_UNREACHABLE"],
  ["keys", clusterKeysMax - 1, "self"],
]);
testVariants(
  "a cluster's token admits a limited number of keys",
  issuerOrRefusal,
  { ...vouching, keys: clusterKeysMax },
  "ADMIN_FULL",
  [
    ["ejects", true, "self"],
    ["cluster", undefined, "self"],
  ],
);

test("while the issuer of a cluster's token is off, another admin admits its nodes, and ejects none", () => {
  const open = invitationOf(1, { terms: inCluster("shop") });
  const { membership } = meshWith(["self", listing([open])]);
  const adminFor = (ejects: boolean) => adminForCluster(membership, open.key, ejects, [keys.second.key]);
  expect(adminFor(false)).toBe(keys.second.key);
  expect(adminFor(true)).toMatchObject({ code: "ADMIN_UNREACHABLE" });
});

const naming = { wanted: "shop", invited: "shop", expires: seconds + 1, adminIsNodeOf: "shop" as string | undefined };

function nameIsTaken({ wanted, invited, expires, adminIsNodeOf }: typeof naming): boolean {
  const open = [invitationOf(1, { expires, terms: inCluster(invited) })];
  const { membership } = meshWith(["self", listing(open)], ...states.admin(inCluster(adminIsNodeOf)));
  return codeOf(clusterNameRefusal(membership, wanted, seconds)) === "CLUSTER_NAME_TAKEN";
}

testVariants("an open invitation takes a cluster's name", nameIsTaken, naming, true, [
  ["wanted", "bank", false],
  ["invited", "bank", false],
  ["expires", seconds, false],
]);
testVariants(
  "the founding cluster has its name without an invitation",
  nameIsTaken,
  { ...naming, wanted: foundingCluster, adminIsNodeOf: foundingCluster },
  true,
  [["adminIsNodeOf", undefined, false]],
);

const cancellation = { expires: seconds - 86_400, isListed: false };

testVariants(
  "a cancellation is forgotten a day after the invitation has expired",
  ({ expires, isListed }: typeof cancellation) =>
    changedInvitations(undefined, { seconds, isListed: () => isListed }, (open) => open, [invitationOf(1, { expires })])
      .cancelled.length,
  cancellation,
  0,
  [
    ["expires", seconds - 86_399, 1],
    ["isListed", true, 1],
  ],
);

test("an admin's next list has no invitation that has expired", () => {
  const open = [invitationOf(1, { expires: seconds }), invitationOf(2)];
  expect(changedInvitations(undefined, { seconds, isListed: () => true }, () => open, []).open).toEqual([open[1]]);
});

test("a successor repeats the cancellations of the admin that it dismisses, and no others", () => {
  const [cancelled, open, ofDismissed] = [invitationOf(1), invitationOf(2), invitationOf(3)];
  const { admin, membership } = meshWith(
    ["recoveryKey", appointing("other")],
    ["other", listing([cancelled, open])],
    ["second", listing([ofDismissed], [cancelled, ofDismissed])],
  );
  admin().answer({ kind: "recover", recoveryKey, dismiss: [keys.second.key] });
  expect(membership.invitationsOf(keys.self.key)?.cancelled).toEqual([cancelled]);
});

const recovery = { key: "recoveryKey" as Name, dismiss: ["second"] as Name[], before: [] as Signed[], admins: 0 };
const ejectedAdmin: Signed[] = [["recoveryKey", appointing("host", true)], ...states.ejected(noTerms)];

function withAdmins(mesh: MemberRecords, count: number): void {
  const missing = Math.max(0, count - mesh.membership.appointments().length);
  mesh.write(
    100,
    recoveryKey,
    Array.from({ length: missing }, (_, at) => appointmentOf(numberedKey(at), "many", false, seconds)),
  );
}

testVariants(
  "the recovery key makes a host an admin in place of another",
  ({ key, dismiss, before, admins }: typeof recovery) => {
    const { mesh, admin, written } = meshWith(...before);
    withAdmins(mesh, admins);
    const reply = admin("host").answer({
      kind: "recover",
      recoveryKey: keys[key],
      dismiss: dismiss.map((name) => keys[name].key),
    });
    return reply.ok ? (written.length === 1 ? "only appoints" : "dismisses") : reply.code;
  },
  recovery,
  "dismisses",
  [
    ["key", "self", "RECOVERY_PHRASE_WRONG"],
    ["dismiss", ["host"], "HOST_IS_SELF"],
    ["dismiss", ["other"], "NOT_AN_ADMIN"],
    ["dismiss", ["former"], "only appoints"],
    ["before", states.ejected(noTerms), "dismisses"],
    ["before", ejectedAdmin, "NOT_AN_ADMIN"],
    ["admins", adminsMax, "ADMIN_FULL"],
  ],
);

const command = { state: "member" as State, hasPassword: true, admins: 0 };

function ejectsOther({ state, hasPassword, admins }: typeof command): string {
  const { mesh, admin } = meshWith(...states[state](noTerms), ["self", about({}, "other")]);
  withAdmins(mesh, admins);
  const body = { kind: "eject", peer: keys.other.key, name: "other", releaseSeconds: 0 } as const;
  return codeOf(admin("host", hasPassword ? recoveryKey : undefined).answer(body));
}

testVariants("a member with the password ejects a host", ejectsOther, command, "done", [
  ["hasPassword", false, "NOT_AN_ADMIN"],
  ["state", "ejected", "NOT_AN_ADMIN"],
  ["admins", adminsMax, "ADMIN_FULL"],
]);
testVariants("a member without it does not", ejectsOther, { ...command, hasPassword: false }, "NOT_AN_ADMIN", [
  ["state", "admin", "done"],
  ["admins", adminsMax, "NOT_AN_ADMIN"],
]);

const repetition = { releaseSeconds: 60, keepsToken: false, first: "self" as Name, isAdmin: false };

testVariants(
  "a repeated ejection signs nothing",
  ({ first, isAdmin, ...asked }: typeof repetition) => {
    const { admin, written } = meshWith(
      [first, about({ ejected: true, releaseSeconds: 60 })],
      ...(isAdmin ? [["recoveryKey", appointing("host")] as const] : []),
    );
    return `${codeOf(admin().answer({ kind: "eject", peer, name: "host", ...asked }))} ${written.length}`;
  },
  repetition,
  "done 0",
  [
    ["releaseSeconds", 59, "done 1"],
    ["releaseSeconds", 61, "done 0"],
    ["keepsToken", true, "done 1"],
    ["first", "second", "done 1"],
    ["isAdmin", true, "HOST_IS_ADMIN 0"],
  ],
);

test("an ejection says so if it cannot cancel the host's token", () => {
  const invitation = invitationOf(1);
  const cancelled = Array.from({ length: invitationsMax }, (_, at) => ({ ...invitation, key: numberedKey(at) }));
  const { admin, membership } = meshWith(
    ["self", listing([], cancelled)],
    ["second", listing([invitation])],
    ["second", about({ invitation: invitation.key })],
  );
  expect(codeOf(admin().answer({ kind: "eject", peer, name: "host", releaseSeconds: 0 }))).toBe("ADMIN_FULL");
  expect(membership.isMember(peer)).toBe(false);
});

const ownEjection = { ejected: true, releaseSeconds: 0, rival: undefined as Partial<HostStatement> | undefined };

function takesAddresses({ rival, ...own }: typeof ownEjection): boolean {
  // The other admin's record is the older one.
  const { membership } = meshWith(...(rival ? [["second", about(rival)] as const] : []), ["self", about(own)]);
  return new GracePeriods({ get: () => undefined, keys: () => [] }, keys.self.key).isOver(membership, peer);
}

testVariants("the admin that ejected a host takes its addresses", takesAddresses, ownEjection, true, [
  ["ejected", false, false],
  ["releaseSeconds", 60, false],
  ["rival", {}, true],
  ["rival", { ejected: true }, false],
  ["rival", { ejected: true, releaseSeconds: 60 }, true],
]);

test.each([
  ["self", "second"],
  ["second", "self"],
] as const)("of equal ejections by %s and %s the first one counts", (first, second) => {
  const { membership } = meshWith([first, statements.ejection], [second, statements.ejection]);
  expect(membership.ejectionOf(peer)?.author).toBe(keys[first].key);
});

test("a host has left only by its departure, which starts the quarantine of its addresses like an ejection", () => {
  const views = [statements.admission, statements.ejection, statements.departure].map((statement) => {
    const { membership } = meshWith(["second", statement]);
    return { hasLeft: membership.hasLeft(peer), endedBy: membership.ejectionOf(peer)?.author };
  });
  expect(views).toEqual([
    { hasLeft: false, endedBy: undefined },
    { hasLeft: false, endedBy: keys.second.key },
    { hasLeft: true, endedBy: keys.second.key },
  ]);
});

test.each([
  [0, false],
  [1, true],
])("after a departure with the number 1, an admission with the number %i makes a member: %s", (sequence, isMember) => {
  const { membership } = meshWith(["second", about({ left: true, sequence: 1 })], ["self", about({ sequence })]);
  expect(membership.isMember(peer)).toBe(isMember);
});

test.each([
  ["self", "second"],
  ["second", "self"],
] as const)(
  "if %s signs before %s, the first admission since the latest return names the admitter",
  (first, second) => {
    const admitterAfter = (older: HostStatement, newer: HostStatement) =>
      meshWith([first, older], [second, newer]).membership.admitterOf(peer);
    const { admission, departure } = statements;
    expect(admitterAfter(admission, admission)).toBe(keys[first].key);
    expect(admitterAfter(admission, about({ sequence: 2 }))).toBe(keys[second].key);
    expect(admitterAfter(statements.ejection, admission)).toBe(keys[second].key);
    expect(admitterAfter(departure, admission)).toBe(keys[second].key);
  },
);

const robots = { name: "robots", number: 7, subnet: parseCidr("10.36.0.0/20") as Cidr };
const confinedTo = (...networks: GrantedNetwork[]): Terms => ({ ...noTerms, networks });
const otherNetworks = [
  ["name", "db", false],
  ["subnet", parseCidr("10.37.0.0/20") as Cidr, false],
  ["subnet", parseCidr("10.36.0.0/16") as Cidr, false],
] as const;

testVariants(
  "a host keeps a network that two admins have granted",
  (second: GrantedNetwork) => strictestOf([confinedTo(robots), confinedTo(second)]).networks?.length === 1,
  robots,
  true,
  otherNetworks,
);

testVariants(
  "a repeated confinement signs nothing",
  (asked: GrantedNetwork) => {
    const { admin, written } = meshWith(...states.member(confinedTo(robots)));
    admin().answer({ kind: "confine", peer, name: "host", networks: [asked] });
    return written.length === 0;
  },
  robots,
  true,
  otherNetworks,
);

test.each([
  [undefined, undefined, 0],
  [undefined, [robots], 1],
  [[robots], undefined, 1],
  [[], [robots], 1],
])("a change of a host's networks from %j to %j signs %i records", (before, networks, count) => {
  const { admin, written, membership } = meshWith(...states.member({ ...noTerms, networks: before }));
  admin().answer({ kind: "confine", peer, name: "host", networks });
  expect([written.length, membership.standingOf(peer).terms.networks]).toEqual([count, networks]);
});

test.each([
  [60, 30, 30],
  [60, undefined, 60],
  [undefined, undefined, undefined],
])("a host that is ephemeral for %s and for %s seconds is ejected after %s", (first, second, expected) => {
  const terms = [first, second].map((ephemeralSeconds) => ({ ...noTerms, ephemeralSeconds }));
  expect(strictestOf(terms).ephemeralSeconds).toBe(expected);
});

test("a node is not confined", () => {
  expect(meshWith(...states.member(inCluster("shop"))).membership.standingOf(peer).terms).toEqual(inCluster("shop"));
});

testVariants(
  "the next statement about a host repeats its invitation and the terms of present admins",
  ({ signer }: { signer: Name }) => {
    const { key } = invitationOf(1);
    const { membership } = meshWith(
      ["former", about({ terms: confinedTo(robots) })],
      ["recoveryKey", appointing("other", signer !== "other")],
      ["other", about({ invitation: key, revision: 1 })],
    );
    const { invitation, terms } = membership.originOf(peer);
    return [invitation === key, terms.networks];
  },
  { signer: "other" },
  [true, undefined],
  [["signer", "former", [false, undefined]]],
);

test.each([
  [1, undefined],
  [0, [robots]],
])("a confinement ends only by a later revision, here %i", (revision, networks) => {
  const { membership } = meshWith(...states.member(confinedTo(robots)), ["self", about({ revision })]);
  expect([membership.originOf(peer), membership.standingOf(peer)].map(({ terms }) => terms.networks)).toEqual([
    networks,
    networks,
  ]);
});

test("a dismissed admin cannot confine a host that a present admin has admitted", () => {
  const { membership } = meshWith(["former", about({ terms: confinedTo(), revision: 9 })], ...states.member(noTerms));
  expect(membership.originOf(peer)).toMatchObject({ terms: { networks: undefined }, revision: 0 });
});

const blindEjection: Signed = ["self", about({ ejected: true, termsUnknown: true })];

testVariants(
  "an ejection is not taken back while the host's terms are unknown",
  (facts: { ejection?: Signed; other?: Signed; hasPassword: boolean; isNewKey: boolean }) => {
    const { admin, membership } = meshWith(...[facts.ejection, facts.other].filter((record) => record !== undefined));
    const request = { kind: "admit", peer, name: "host", isNewKey: facts.isNewKey } as const;
    const code = codeOf(admin("self", facts.hasPassword ? recoveryKey : undefined).answer(request));
    return membership.isMember(peer) ? (membership.standingOf(peer).terms.networks ?? "all networks") : code;
  },
  { ejection: blindEjection, hasPassword: false, isNewKey: false },
  "ADMISSION_UNKNOWN",
  [
    ["ejection", undefined as never, "ADMISSION_UNKNOWN"],
    ["ejection", ["self", about({ ejected: true })], "all networks"],
    ["other", ["second", about({ terms: confinedTo(robots) })], [robots]],
    ["other", ["former", about({ terms: confinedTo(robots) })], "ADMISSION_UNKNOWN"],
    ["other", ["second", about({ terms: confinedTo(robots) }, "other")], "ADMISSION_UNKNOWN"],
    ["other", ["recoveryKey", appointing("host", true)], "all networks"],
    ["hasPassword", true, "all networks"],
    ["isNewKey", true, "all networks"],
  ],
);

test.each([true, false])("a successor repeats that terms are unknown: %s", (termsUnknown) => {
  const statement = about({ ejected: true, termsUnknown });
  const succession = { self: keys.self.key, dismissed: new Set([keys.second.key]), present: new Set([peer]), seconds };
  const repeated = successionOf(meshWith(["second", statement]).membership, succession).filter(
    (written) => written.peer === peer,
  );
  expect(repeated.map((written) => written.termsUnknown)).toEqual([termsUnknown]);
});

testVariants(
  "a member has the cluster and the networks of its terms",
  ({ isEjected, network }: { isEjected: boolean; network: number }) => {
    const admin = new Host(1, { found: recoveryKey });
    const host = joined(2, inviteOn(admin, 1, { cluster: "shop", networks: [robots] }), admin);
    if (isEjected) admin.request(ejection(host));
    const { members } = admin;
    return [members.clusterOf(host.key), members.mayUseNetwork(host.key, network), members.formerMembers().length];
  },
  { isEjected: false, network: robots.number },
  ["shop", true, 0],
  [
    ["isEjected", true, [undefined, false, 1]],
    ["network", 0, ["shop", false, 0]],
  ],
);

testVariants(
  "during a change of the recovery key, a host that only the new key admits has the terms that it got there",
  ({ old, isInNew }: { old: "absent" | "member" | "ejected"; isInNew: boolean }) => {
    const admin = new Host(1, { found: recoveryKey });
    if (old !== "absent") joined(4, inviteOn(admin, 1, { cluster: "old" }), admin);
    if (old === "ejected") admin.request({ kind: "eject", peer, name: "host", releaseSeconds: 0 });
    const next = MemberRecords.empty(crypto, keys.second, keys.other.key);
    next.write(1, keys.other, [appointing("second")]);
    if (isInNew) next.write(1, keys.second, [about({ terms: inCluster("new") })]);
    admin.request({ kind: "accept-key", recoveryKey: keys.other.key });
    admin.members.step(0, { kind: "merge", payload: encodeRecords([...next.records.records()]) });
    return admin.members.termsOf(peer).cluster;
  },
  { old: "ejected", isInNew: true },
  "new",
  [
    ["old", "absent", "new"],
    ["old", "member", "old"],
    ["isInNew", false, "old"],
  ],
);

const succession = { signer: "second" as Name, ejected: true, isAppointed: false, dismissed: "second" as Name };

/** What the successor `self` signs about the host: its state, and for an ejection the seconds until it loses its addresses. */
function inherited({ signer, ejected, isAppointed, dismissed }: typeof succession): string | number | undefined {
  const { membership } = meshWith(
    [signer, about({ ejected })],
    ...(isAppointed ? [["recoveryKey", appointing("host")] as const] : []),
  );
  const signing = successionOf(membership, {
    self: keys.self.key,
    dismissed: new Set([keys[dismissed].key]),
    present: new Set(),
    seconds,
  });
  const statement = signing.find((one) => one.peer === peer);
  return statement && (statement.ejected ? statement.releaseSeconds : `member ${statement.releaseSeconds}`);
}

testVariants(
  "a successor repeats a dismissed admin's ejection, with time to undo it",
  inherited,
  succession,
  releaseSeconds,
  [
    ["signer", "self", 0],
    ["signer", "former", undefined],
    ["ejected", false, "member 0"],
    ["isAppointed", true, "member 0"],
  ],
);
testVariants(
  "an ejection that an appointment hid holds after the dismissal",
  inherited,
  { ...succession, isAppointed: true, dismissed: "host" },
  0,
  [["ejected", false, "member 0"]],
);
testVariants(
  "a successor keeps its own ejection of an admin",
  inherited,
  { ...succession, isAppointed: true, signer: "self" },
  0,
  [["ejected", false, "member 0"]],
);

test.each([
  ["starts a full quarantine", 0, releaseSeconds],
  ["still leaves the addresses to the admitting admin", deferredRelease, deferredRelease],
])("a successor's copy of a departure that a dismissed admin signed %s", (_, before, after) => {
  const terms = { ...noTerms, ephemeralSeconds: 60 };
  const { membership } = meshWith(["second", about({ left: true, terms, releaseSeconds: before })]);
  const context = { self: keys.self.key, dismissed: new Set([keys.second.key]), present: new Set<PeerKey>(), seconds };
  const repeated = successionOf(membership, context).find((statement) => statement.peer === peer);
  expect(repeated).toMatchObject({ left: true, releaseSeconds: after });
});

test.each(["orphan", "member"] as const)(
  "a new recovery key ejects a former admin that is no member, but no %s",
  (state) => {
    const statements = formerMembersOf(meshWith(...states[state](noTerms)).membership, seconds);
    expect(statements).toMatchObject([{ peer: keys.former.key, ejected: true }]);
  },
);

/** One host of each kind that a successor may have to leave out, from the most important to the least. */
const fates = {
  member: {},
  lockedOut: { ejected: true },
  timedOut: { ejected: true, keepsToken: true },
  left: { left: true },
} satisfies Record<string, Partial<HostStatement>>;

const crowd = {
  host: "member" as keyof typeof fates,
  others: "member" as keyof typeof fates,
  count: 16_384,
  /** The age of the host's statement in seconds, relative to those of the others. */
  age: 1,
  signer: "second" as Name,
  isPresent: false,
  hasPassword: false,
  successor: "self" as Name,
  ownRecords: 0,
  replacesOwn: false,
};

/** Whether a successor keeps its statement about the host, although a dismissed admin has signed many others. */
function isKept(given: typeof crowd): boolean {
  const { membership } = meshWith(...(given.hasPassword ? [["recoveryKey", about()] as const] : []));
  const recordOf = (author: PeerKey, value: HostStatement) => ({ author, value, version: 1 }) as MemberRecord;
  const others = Array.from({ length: given.count }, (_, at) =>
    about({ peer: numberedKey(at), ...fates[given.others] }),
  );
  const own = about({ ...fates[given.host], at: seconds - given.age });
  membership.update([
    ...others.map((other) => recordOf(keys.second.key, other)),
    recordOf(keys[given.signer].key, own),
  ]);
  const present = new Set(given.isPresent ? [peer] : []);
  const context = { self: keys[given.successor].key, dismissed: new Set([keys.second.key]), present, seconds };
  const signed = { records: given.ownRecords, isAbout: () => given.replacesOwn };
  return withinLimits(membership, [...others, own], context, signed).kept.includes(own);
}

testVariants("only invented members crowd out a member that only a dismissed admin has signed", isKept, crowd, false, [
  ["count", 16_383, true],
  ["others", "lockedOut", true],
  ["others", "left", true],
  ["host", "lockedOut", true],
  ["signer", "self", true],
  ["isPresent", true, true],
  ["successor", "host", true],
]);
testVariants(
  "among former hosts, a user's ejections stay first, and then the newest",
  isKept,
  { ...crowd, host: "timedOut", others: "left" },
  false,
  [
    ["host", "lockedOut", true],
    ["age", -1, true],
  ],
);
testVariants(
  "a host that lost its admission with an earlier dismissal goes first",
  isKept,
  { ...crowd, host: "lockedOut", others: "left", signer: "former" },
  false,
  [["signer", "second", true]],
);
testVariants(
  "an ejection that overrides an admission by password stays before all others",
  isKept,
  { ...crowd, host: "timedOut", others: "lockedOut" },
  false,
  [["hasPassword", true, true]],
);
testVariants(
  "a successor signs no more than all hosts keep",
  isKept,
  { ...crowd, count: 1, ownRecords: statementsMax - 2 },
  false,
  [
    ["ownRecords", statementsMax - 3, true],
    ["replacesOwn", true, true],
    ["others", "left", true],
    ["isPresent", true, true],
  ],
);

test.each([
  ["member", "member", []],
  ["member", "orphan", ["no longer members"]],
  ["lockedOut", "member", ["members again"]],
  ["lockedOut", "ejected", []],
  ["lockedOut", "orphan", ["no longer records"]],
] as const)("an omitted statement (%s) about a host that ends up as %s warns of %j", (fate, state, phrases) => {
  const { membership } = meshWith(...states[state](noTerms));
  expect(lossWarnings([about(fates[fate])], membership)).toEqual(phrases.map((text) => expect.stringContaining(text)));
});

test.each<[string, Signed[], RegExp]>([
  ["a member", [["second", about()]], /no longer members: .*\bhost\b.* weave join/],
  ["a departure", [["second", about(fates.left)]], /no longer records that these hosts left or were removed: host\./],
  [
    "an ejection in a mesh with a password",
    [
      ["recoveryKey", about()],
      ["second", about(fates.lockedOut)],
    ],
    /members again: host\. Remove/,
  ],
])("a successor that has no room for %s dismisses the admin, and says what it lost", (_, records, warning) => {
  const admin = new Host(1, { found: recoveryKey });
  admin.members.step(0, { kind: "merge", payload: encodeRecords([...meshWith(...records).mesh.records.records()]) });
  pretendToHaveSigned(statementsMax);
  const outputs = admin.members.step(0, {
    kind: "request",
    request: 1,
    body: { kind: "recover", recoveryKey, dismiss: [keys.second.key] },
  });
  const told = expect.stringMatching(warning);
  expect(outputs.find((output) => output.kind === "reply")?.reply).toMatchObject({
    ok: true,
    warnings: expect.arrayContaining([told]),
  });
  expect(outputs).toContainEqual(expect.objectContaining({ name: "succession-incomplete", facts: { warning: told } }));
  expect(admin.members.isAdmin(keys.second.key)).toBe(false);
});

test("a new recovery key reports the members that it has no room for", () => {
  const admin = new Host(1, { found: recoveryKey });
  joined(4, inviteOn(admin, 1, {}), admin);
  pretendToHaveSigned(statementsMax);
  admin.request({ kind: "replace-key", recoveryKey: keys.other });
  expect(admin.sent.findLast((output) => output.kind === "reply")?.reply).toMatchObject({
    ok: true,
    warnings: [expect.stringContaining("no longer members")],
  });
});

test.each([
  [statementsMax - 2, "done", "removed"],
  [statementsMax - 1, "ADMIN_FULL", "member"],
])("an admin with %i records never displaces an admission by an ejection: %s", (count, code, state) => {
  const [byUser, automatic] = [meshWith(["second", about()]), meshWith(["second", about()])];
  pretendToHaveSigned(count);
  expect(codeOf(byUser.admin().answer({ kind: "eject", peer, name: "host", releaseSeconds: 0 }))).toBe(code);
  automatic.admin().ejectGone([peer]);
  expect([byUser, automatic].map(({ membership }) => membership.standingOf(peer).state)).toEqual([state, state]);
});

/** Signing that many records would take seconds. */
function pretendToHaveSigned(records: number): void {
  const usage = vi.spyOn(RecordSet.prototype, "usage").mockReturnValue({ records, bytes: 0 });
  onTestFinished(() => usage.mockRestore());
}

const vouch = { isMember: false, isForSelf: true, ejects: false };

testVariants(
  "a host that is not a member vouches only for its own admission",
  ({ isMember, isForSelf, ejects }: typeof vouch) => {
    const admin = new Host(1, { found: recoveryKey });
    const token = inviteOn(admin, 5, { cluster: "shop" });
    const host = new Host(2, { join: isMember ? token : { ...token, secret: new Uint8Array(0) } });
    if (isMember) {
      host.meet(admin);
      host.exchange(admin);
    }
    return host.request({
      kind: "vouch",
      secret: token.secret,
      peer: isForSelf ? host.key : peer,
      name: "node",
      ejects,
    });
  },
  vouch,
  "done",
  [
    ["isForSelf", false, "NOT_A_MEMBER"],
    ["ejects", true, "NOT_A_MEMBER"],
    // It has no connection, so it reaches no admin.
    ["isMember", true, "ADMIN_UNREACHABLE"],
  ],
);

test("a successor's earlier admission does not undo the dismissed admin's ejection", () => {
  const { membership } = meshWith(["self", about()], ...states.ejected(noTerms));
  const context = { self: keys.self.key, dismissed: new Set([keys.second.key]), present: new Set<PeerKey>(), seconds };
  expect(successionOf(membership, context).find((one) => one.peer === peer)?.ejected).toBe(true);
});
