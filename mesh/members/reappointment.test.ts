/** A dismissed admin is appointed again, and the statements of its first term stay void. */
import { expect, test } from "vitest";
import { deriveIdentity } from "../../crypto/identity.ts";
import { standInCrypto as crypto } from "../../crypto/testing/stand-in.ts";
import { versionMax } from "../../gossip/signed-record.ts";
import type { MembersRequest } from "./members-types.ts";
import { passwordKeyOf } from "./password.ts";
import { ejection, Host, inviteOn, joined, recoveryKey, settle, unixMs, withTwoAdmins } from "./testing/host.ts";

const newKey = deriveIdentity(crypto, new Uint8Array(32).fill(97));
const password = passwordKeyOf(crypto, new Uint8Array(32).fill(1));

test("the tokens of a dismissed admin stay invalid when it becomes an admin again", () => {
  const [first, second, stale] = withTwoAdmins();
  second.request({ kind: "recover", recoveryKey, dismiss: [first.key] });
  settle([first, second]);
  first.launch({}, unixMs + 1_000);
  first.request({ kind: "recover", recoveryKey, dismiss: [] });
  settle([first, stale]);
  expect([first.members.isAdmin(first.key), first.members.status().invitations]).toEqual([true, []]);
});

test("an ejection that the successor has undone does not return when its author becomes an admin again", () => {
  const [first, second, member] = withTwoAdmins();
  first.request(ejection(member));
  settle([first, second]);
  second.request({ kind: "recover", recoveryKey, dismiss: [first.key] });
  expect(second.request({ kind: "admit", peer: member.key, name: "h3" })).toBe("done");
  settle([first, second, member]);
  first.launch({}, unixMs + 1_000);
  first.request({ kind: "recover", recoveryKey, dismiss: [] });
  settle([first, second, member]);
  for (const host of [first, second, member]) expect(host.states()).toEqual(["h1 admin", "h2 admin", "h3 member"]);
});

test("an ejection that the successor never saw does not take effect, even briefly, when its author becomes an admin again", () => {
  const [first, second, member] = withTwoAdmins();
  first.request(ejection(member));
  second.request({ kind: "recover", recoveryKey, dismiss: [first.key] });
  settle([second, first, member]);
  first.take(first.members.step(0, { kind: "unix-time", unixMs: unixMs + 1_000 }));
  for (const host of [first, second]) host.sent = [];
  first.request({ kind: "recover", recoveryKey, dismiss: [] });
  for (const output of first.sent)
    if (output.kind === "publish") second.take(second.members.step(0, { kind: "merge", payload: output.payload }));
  for (const host of [first, second]) {
    expect(host.states()).toEqual(["h1 admin", "h2 admin", "h3 member"]);
    expect(host.sent).not.toContainEqual(expect.objectContaining({ name: "host-removed" }));
  }
});

test("a host that missed the dismissal drops the earlier records, but only after the successor's have arrived", () => {
  const [first, second, stale] = withTwoAdmins();
  const unadopted = joined(4, inviteOn(first, 1, {}), first);
  for (const host of [stale, unadopted]) host.exchange(first);
  second.request({ kind: "recover", recoveryKey, dismiss: [first.key] });
  settle([second, first]);
  first.request({ kind: "recover", recoveryKey, dismiss: [] });
  stale.meet(first);
  expect(stale.states()).toEqual(["h1 admin", "h2 admin", "h3 member", "h4 member"]);
  settle([first, second, stale]);
  for (const host of [first, second, stale]) expect(host.states()).toEqual(["h1 admin", "h2 admin", "h3 member"]);
  expect(stale.members.formerMembers()).toEqual(second.members.formerMembers());
  expect(stale.launch().isMember(unadopted.key)).toBe(false);
  const credentials = second.members.refusalProof(unadopted.key, unadopted.members.credentials());
  expect(second.members.whyRefuse(unadopted.key, unadopted.members.credentials())).toBe("not-a-member");
  unadopted.members.step(0, { kind: "credentials", peer: second.key, name: second.name, credentials });
  unadopted.wait();
  expect(unadopted.members.isMember(unadopted.key)).toBe(false);
});

test("another admin's rename does not admit an ephemeral host whose admission a past dismissal has voided", () => {
  const [first, second, third] = withTwoAdmins();
  third.request({ kind: "recover", recoveryKey, dismiss: [] });
  const runner = joined(4, inviteOn(first, 1, { ephemeralSeconds: 600 }), first);
  third.exchange(first);
  expect(third.request({ kind: "rename", peer: runner.key, name: "runner" })).toBe("done");
  second.request({ kind: "recover", recoveryKey, dismiss: [first.key] });
  settle([second, first, third]);
  first.request({ kind: "recover", recoveryKey, dismiss: [] });
  settle([first, second, third]);
  expect([second.members.isAdmin(first.key), second.members.isMember(runner.key)]).toEqual([true, false]);
});

test("earlier records stay void through further appointments, and new ones count although the clock was set back", () => {
  const [first, second, member] = withTwoAdmins();
  first.request(ejection(member));
  second.request({ kind: "recover", recoveryKey, dismiss: [first.key] });
  settle([second, first, member]);
  first.launch({}, unixMs + 60_000);
  first.request({ kind: "recover", recoveryKey, dismiss: [] });
  first.launch({}, unixMs);
  first.request({ kind: "recover", recoveryKey, dismiss: [] });
  first.request({ kind: "rename", peer: second.key, name: "office" });
  settle([first, second, member]);
  expect(second.states()).toEqual(["h1 admin", "h3 member", "office admin"]);
});

test("records with a timestamp in the future stay void, even after a restart", () => {
  const [first, second, member] = withTwoAdmins();
  first.launch({}, unixMs + 3_600_000);
  first.request(ejection(member));
  second.request({ kind: "recover", recoveryKey, dismiss: [first.key] });
  settle([second, first, member]);
  first.launch();
  first.request({ kind: "recover", recoveryKey, dismiss: [] });
  settle([first, second, member]);
  expect(second.states()).toEqual(["h1 admin", "h2 admin", "h3 member"]);
});

test("a disk from the time of the dismissal voids nothing that the admin signed after its next appointment", () => {
  const [first, second, member] = withTwoAdmins();
  second.request({ kind: "recover", recoveryKey, dismiss: [first.key] });
  settle([second, first, member]);
  const backup = new Map(first.disk);
  first.launch({}, unixMs + 60_000);
  first.request({ kind: "recover", recoveryKey, dismiss: [] });
  first.request(ejection(member));
  settle([first, second]);
  first.disk = backup;
  first.launch({}, unixMs + 120_000);
  first.request({ kind: "recover", recoveryKey, dismiss: [] });
  settle([first, second]);
  expect(second.states()).toEqual(["h1 admin", "h2 admin", "h3 removed"]);
});

test("a dismissed admin whose key has signed the highest version is not appointed again", () => {
  const [first, second, member] = withTwoAdmins();
  first.launch({}, versionMax);
  first.request({ kind: "rename", peer: member.key, name: "last" });
  second.request({ kind: "recover", recoveryKey, dismiss: [first.key] });
  settle([second, first, member]);
  first.launch();
  expect(first.request({ kind: "recover", recoveryKey, dismiss: [second.key] })).toBe("NOT_AN_ADMIN");
  expect(first.states()).toEqual(["h1 member", "h2 admin", "h3 member"]);
});

test("the versions that a dismissed admin has used do not count under a new recovery key", () => {
  const [first, second, member] = withTwoAdmins();
  first.launch({}, versionMax);
  first.request({ kind: "rename", peer: member.key, name: "last" });
  second.request({ kind: "recover", recoveryKey, dismiss: [first.key] });
  settle([second, first, member]);
  first.launch();
  expect(first.request({ kind: "replace-key", recoveryKey: newKey })).toBe("done");
  first.launch();
  expect(first.request(ejection(member))).toBe("done");
  expect(first.states()).toEqual(["h1 admin", "h2 member", "h3 removed"]);
});

test("a cancelled token stays cancelled on its issuer, which missed both the dismissal and the next appointment", () => {
  const [issuer, second, successor] = withTwoAdmins();
  const { invitation } = issuer.members.status().invitations[0]!;
  expect(second.request({ kind: "cancel-invitation", invitation })).toBe("done");
  issuer.exchange(second);
  successor.request({ kind: "recover", recoveryKey, dismiss: [second.key] });
  settle([second, successor]);
  expect(second.members.isAdmin(second.key)).toBe(false);
  expect(second.request({ kind: "recover", recoveryKey, dismiss: [] })).toBe("done");
  inviteOn(second, 1, {});
  settle([issuer, second, successor]);
  for (const host of [issuer, second, successor])
    expect(host.members.status().invitations.map(({ issuer }) => issuer)).toEqual([second.key]);
});

test("a dismissed admin that appoints itself again with the password revives no ejection either", () => {
  const [first, second, member] = [1, 2, 3].map((number) => new Host(number, { password })) as [Host, Host, Host];
  settle([first, second, member]);
  first.request({ kind: "recover", recoveryKey: undefined, dismiss: [] });
  settle([first, second, member]);
  first.request(ejection(member));
  second.request({ kind: "recover", recoveryKey: undefined, dismiss: [first.key] });
  settle([second, first, member]);
  first.launch({ password }, unixMs + 1_000);
  expect(first.request({ kind: "rename", peer: second.key, name: "office" })).toBe("done");
  settle([first, second, member]);
  expect(second.states()).toEqual(["h1 admin", "h3 member", "office admin"]);
});

test("a dismissed admin is warned of its discarded changes when it becomes an admin again", () => {
  const requests: readonly MembersRequest[] = [
    { kind: "recover", recoveryKey, dismiss: [] },
    { kind: "replace-key", recoveryKey: newKey },
  ];
  for (const request of requests) {
    const [first, second, member] = withTwoAdmins();
    second.request({ kind: "recover", recoveryKey, dismiss: [first.key] });
    settle([first, second, member]);
    const isWarned = (host: Host) =>
      host.request(request) === "done" && JSON.stringify(host.sent.at(-1)).includes("was an admin before");
    expect([first, member].map(isWarned), request.kind).toEqual([true, false]);
  }
});
