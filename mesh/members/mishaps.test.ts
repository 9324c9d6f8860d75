/** Membership holds against stolen keys, restored disks and crashes, and in any order of the records. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { keyBytes } from "../../base/host-id.ts";
import { standInCrypto as crypto } from "../../crypto/testing/stand-in.ts";
import { decodeRecords, encodeRecords, signRecord, versionMax } from "../../gossip/signed-record.ts";
import { admissionOf, appointmentOf, encodeStatement, type MemberStatement, membersKindName } from "./statement.ts";
import { ejection, Host, inviteOn, joined, recoveryKey, settle, unixMs, withTwoAdmins } from "./testing/host.ts";

const about = ({ key, name }: Host) => admissionOf({ peer: key, name }, 0);

/** A record that a thief signs with the host's key. */
function forged({ identity }: Host, statement: MemberStatement, version = versionMax): Uint8Array {
  const domain = { kind: membersKindName, context: keyBytes(recoveryKey.key) };
  const content = encodeStatement(statement);
  return encodeRecords([signRecord(crypto, identity, domain, { epoch: 0, version, content })]);
}

/** The writes of the host after this payload. */
function writesAfter(host: Host, payload: Uint8Array) {
  return host.take(host.members.step(0, { kind: "merge", payload })).filter(({ kind }) => kind === "persist");
}

test("no record is stored that its author may not sign, or that was changed", () => {
  const [admin, evaluate, member] = withTwoAdmins();
  const accomplice = new Host(4);
  const honest = forged(admin, about(accomplice));
  for (const payload of [
    forged(member, about(accomplice)),
    forged(admin, appointmentOf(member.key, member.name, false, 0)),
    forged(admin, appointmentOf(evaluate.key, evaluate.name, true, 0)),
    ...Array.from(honest, (byte, at) => honest.with(at, byte ^ 1)),
  ])
    expect(writesAfter(evaluate, payload)).toEqual([]);
  expect(writesAfter(evaluate, honest)).not.toEqual([]);
});

test.each([1, unixMs + 1_000, versionMax])(
  "a dismissed admin admits and ejects no host, with version %i",
  (version) => {
    const [stolen, successor, member] = withTwoAdmins();
    successor.request({ kind: "recover", recoveryKey, dismiss: [stolen.key] });
    for (const statement of [about(new Host(4)), { ...about(member), ejected: true }])
      writesAfter(successor, forged(stolen, statement, version));
    expect(successor.states()).toEqual(["h1 member", "h2 admin", "h3 member"]);
  },
);

test("one admin's ejection wins over another's later admission, and outlasts the dismissal of its author", () => {
  const [first, second, member] = withTwoAdmins();
  first.request(ejection(member));
  second.exchange(first);
  expect(second.request({ kind: "admit", peer: member.key, name: "h3" })).toBe("REMOVED_BY_ANOTHER");
  second.request({ kind: "recover", recoveryKey, dismiss: [first.key] });
  expect(second.meet(member)[0]).toBe("removed");
});

test("a token for one host stays used when its issuer's disk is restored", () => {
  const [issuer, other] = withTwoAdmins();
  const join = inviteOn(issuer, 1, {});
  const copy = new Map(issuer.disk);
  const first = joined(4, join, issuer);
  other.exchange(issuer);
  issuer.disk = copy;
  // Its next list of invitations is the newest one, and has the token as open.
  issuer.launch({}, unixMs + 1_000);
  inviteOn(issuer, 1, {}, 21);
  other.request({ ...ejection(first), keepsToken: true });
  issuer.exchange(other);
  expect(issuer.members.isMember(joined(5, join, issuer).key)).toBe(false);
});

test("the issuer admits no host with an expired token, or with the proof of another host", () => {
  const admin = new Host(1, { found: recoveryKey });
  const [joiner, thief] = [new Host(2, { join: inviteOn(admin, 2, {}) }), new Host(3)];
  const credentials = joiner.members.credentials();
  const isAdmitted = ({ key, name }: Host, afterSeconds: number) => {
    admin.launch({}, unixMs + 1_000 * afterSeconds).step(0, { kind: "credentials", peer: key, name, credentials });
    return admin.members.isMember(key);
  };
  expect([isAdmitted(thief, 0), isAdmitted(joiner, 864_000), isAdmitted(joiner, 863_999)]).toEqual([
    false,
    false,
    true,
  ]);
});

/** Calls `check` with the host after a crash at each output of `work`, by which it must have stored all that it published. */
function afterEachCrash(host: Host, work: () => void, check: () => void): void {
  const before = new Map(host.disk);
  host.sent = [];
  work();
  const outputs = [...host.sent];
  for (const [count, next] of outputs.entries()) {
    host.disk = new Map(before);
    host.take(outputs.slice(0, count));
    host.launch();
    if (next.kind === "publish") expect(writesAfter(host, next.payload)).toEqual([]);
    check();
  }
}

test("a crash never leaves an ejected host with a valid token", () => {
  const admin = new Host(1, { found: recoveryKey });
  const member = joined(2, inviteOn(admin, 5, {}), admin);
  afterEachCrash(
    admin,
    () => admin.request(ejection(member)),
    () => expect(admin.members.isMember(member.key) || admin.members.status().invitations.length === 0).toBe(true),
  );
});

test("a crash during a dismissal loses no member and undoes no ejection", () => {
  const [first, second, member] = withTwoAdmins();
  first.request(ejection(joined(4, inviteOn(first, 1, {}), first)));
  member.exchange(first);
  afterEachCrash(
    member,
    () => member.request({ kind: "recover", recoveryKey, dismiss: [first.key, second.key] }),
    () => expect(member.states().join()).toMatch(/^h1 \w+,h2 \w+,h3 \w+,h4 removed$/),
  );
});

test("the order in which records arrive does not matter", async () => {
  const hosts = withTwoAdmins();
  const [first, second, third] = hosts;
  second.request(ejection(joined(4, inviteOn(second, 2, {}), second)));
  third.request({ kind: "recover", recoveryKey, dismiss: [first.key] });
  joined(5, inviteOn(third, 2, {}, 21), third);
  settle(hosts);
  const newcomer = () =>
    new Host(9, { join: { recoveryKey: recoveryKey.key, secret: new Uint8Array(), addresses: [] } });
  const payloads = [...third.members.channelState.diff(newcomer().members.channelState.digest())];
  const records = payloads.flatMap((payload) => decodeRecords(payload) ?? []);
  await fc.assert(
    fc.property(fc.shuffledSubarray(records, { minLength: records.length }), (shuffled) => {
      const host = newcomer();
      for (const bytes of shuffled) writesAfter(host, encodeRecords([{ bytes }]));
      host.wait();
      expect(new Set(host.members.status().hosts)).toEqual(new Set(third.members.status().hosts));
      expect(host.members.status().invitations).toEqual(third.members.status().invitations);
    }),
  );
});
