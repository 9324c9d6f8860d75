/** The networks that a host uses itself, after it has joined for some of them and admins have signed others. */
import { expect, test } from "vitest";
import { ownNetworksText, unacceptedGrant, usableNetworks } from "../../api/network-limit.ts";
import { type Cidr, parseCidr } from "../../base/address.ts";
import { testVariants } from "../../base/testing/variants.ts";
import { deriveIdentity } from "../../crypto/identity.ts";
import { standInCrypto as crypto } from "../../crypto/testing/stand-in.ts";
import { encodeRecords } from "../../gossip/signed-record.ts";
import { MemberRecords } from "./member-records.ts";
import { NetworkLimit } from "./network-limit.ts";
import { appointmentOf } from "./statement.ts";
import { type GrantedNetwork, networksView, noTerms, type Terms } from "./terms.ts";
import { Host, inviteOn, joined, recoveryKey, unixMs, withTwoAdmins } from "./testing/host.ts";

const network = (name: string, number: number, subnet: string) => ({ name, number, subnet: parseCidr(subnet) as Cidr });
const weave = network("weave", 0, "0.0.0.0/0");
const shared = network("shared", 7, "10.36.0.0/24");
const backups = network("backups", 8, "10.37.0.0/24");
const movedShared = network("shared", 7, "10.36.1.0/24");
const otherPhrase = deriveIdentity(crypto, new Uint8Array(32).fill(98));

/** The networks by name and number that the host uses itself. */
const usedBy = ({ members, key }: Host) =>
  members.termsOf(key).networks?.map(({ name, number }) => `${name} ${number}`) ?? "all";

function friendOf(token: Terms["networks"]) {
  const admin = new Host(1, { found: recoveryKey });
  const friend = joined(2, inviteOn(admin, 1, { networks: token }), admin);
  friend.exchange(admin);
  const grant = (networks: Terms["networks"]) => {
    expect(admin.request({ kind: "confine", peer: friend.key, name: friend.name, networks })).toBe("done");
    friend.exchange(admin);
  };
  return { admin, friend, grant };
}

interface Facts {
  readonly token: readonly GrantedNetwork[] | "all";
  readonly granted: readonly GrantedNetwork[] | "all";
  readonly accepted: readonly GrantedNetwork[] | "all";
}
const listed = (networks: Facts["token"]) => (networks === "all" ? undefined : networks);

/** The result must be the same after a restart. */
function usedAfter({ token, granted, accepted }: Facts) {
  const { friend, grant } = friendOf(listed(token));
  grant(listed(granted));
  if (accepted.length > 0) friend.request({ kind: "accept-networks", networks: listed(accepted) });
  const used = usedBy(friend);
  friend.launch();
  expect(usedBy(friend)).toEqual(used);
  return used;
}

testVariants(
  "a host stays in the networks of its token when an admin ends its confinement",
  usedAfter,
  { token: [shared], granted: "all", accepted: [] },
  ["shared 7"],
  [
    ["token", "all", "all"],
    ["granted", [shared, weave], ["shared 7"]],
    ["granted", [weave], []],
    ["granted", [movedShared], []],
    ["granted", [{ ...shared, number: 0 }], ["shared 7"]],
    ["accepted", [backups], ["shared 7", "backups 8"]],
    ["accepted", [weave], ["weave 0", "shared 7"]],
    ["accepted", "all", "all"],
  ],
);

testVariants(
  "a host uses a further network that an admin has granted and its root has accepted",
  usedAfter,
  { token: [shared], granted: [movedShared, backups], accepted: [backups] },
  ["backups 8"],
  [
    ["granted", [shared], ["shared 7"]],
    ["accepted", [movedShared], ["shared 7"]],
    ["accepted", "all", ["shared 7", "backups 8"]],
    ["token", "all", ["shared 7", "backups 8"]],
  ],
);

test("a host that an admin confined after it joined gets all networks back without its root", () => {
  const { friend, grant } = friendOf(undefined);
  grant([shared]);
  friend.launch();
  grant(undefined);
  expect(usedBy(friend)).toBe("all");
});

test("the limit concerns only the host itself, and its list stays the same object", () => {
  const { admin, friend, grant } = friendOf([shared]);
  grant(undefined);
  expect([admin, friend].map(({ members }) => members.termsOf(admin.key).networks)).toEqual([undefined, undefined]);
  expect(friend.members.termsOf(friend.key).networks).toBe(friend.members.termsOf(friend.key).networks);
});

test("without a limit the terms stay as they are, and an accepted network replaces the one with its name", () => {
  const limit = new NetworkLimit({ get: () => undefined, keys: () => [] });
  expect(limit.appliedTo(noTerms)).toBe(noTerms);
  expect(limit.raisedBy([shared])).toBeUndefined();
  limit.set([shared, backups]);
  expect(limit.raisedBy([movedShared])).toEqual([movedShared, backups]);
});

test("an appointment by the owner of the phrase does not end the limit", () => {
  const { admin, friend } = friendOf([shared]);
  const records = MemberRecords.empty(crypto, admin.identity, recoveryKey.key);
  const { added } = records.write(unixMs + 1_000, recoveryKey, [appointmentOf(friend.key, friend.name, false, 0)]);
  friend.take(friend.members.step(0, { kind: "merge", payload: encodeRecords(added) }));
  expect([friend.members.isAdmin(friend.key), usedBy(friend)]).toEqual([true, ["shared 7"]]);
});

test.each([
  ["the phrase", { kind: "recover", recoveryKey, dismiss: [] }, "all"],
  ["a new phrase", { kind: "replace-key", recoveryKey: otherPhrase }, "all"],
  ["a wrong phrase", { kind: "recover", recoveryKey: otherPhrase, dismiss: [] }, ["shared 7"]],
] as const)("the host's own root makes it an admin with %s", (_title, request, expected) => {
  const { friend, grant } = friendOf([shared]);
  grant(undefined);
  friend.request(request);
  expect(usedBy(friend)).toEqual(expected);
});

test("a host that lost its admission with a dismissal keeps its limit when it joins with another token", () => {
  const [first, second] = withTwoAdmins();
  const friend = joined(4, inviteOn(first, 1, { networks: [shared] }), first);
  friend.exchange(first);
  second.request({ kind: "recover", recoveryKey, dismiss: [first.key] });
  friend.exchange(second);
  friend.wait();
  expect(friend.members.isMember(friend.key)).toBe(false);
  friend.launch({ join: inviteOn(second, 1, { networks: [weave] }, 21) });
  friend.meet(second);
  friend.exchange(second);
  second.request({ kind: "confine", peer: friend.key, name: friend.name, networks: undefined });
  friend.exchange(second);
  expect([friend.members.isMember(friend.key), usedBy(friend)]).toEqual([true, ["shared 7"]]);
});

test("a router that ended between storing its admission and its limit sets the limit at its next start", () => {
  const admin = new Host(1, { found: recoveryKey });
  const friend = new Host(2, { join: inviteOn(admin, 1, { networks: [shared] }) });
  const beforeAdmission = new Map(friend.disk);
  friend.meet(admin);
  friend.exchange(admin);
  const records = [...friend.disk].filter(([key]) => key.startsWith("member/"));
  friend.disk = new Map([...beforeAdmission, ...records]);
  friend.launch();
  admin.request({ kind: "confine", peer: friend.key, name: friend.name, networks: undefined });
  friend.exchange(admin);
  expect(usedBy(friend)).toEqual(["shared 7"]);
});

test("a limit that cannot be read allows no network", () => {
  const { friend } = friendOf([shared]);
  friend.disk.set("members/network-limit", Uint8Array.of(0xff));
  friend.launch();
  expect(usedBy(friend)).toEqual([]);
});

testVariants(
  "people see the networks that wait for the host's root, and the command",
  ({ token, granted }: Omit<Facts, "accepted">) => {
    const member = { limit: networksView(listed(token)), networks: networksView(listed(granted)) };
    return [usableNetworks(member)?.join() ?? "all", unacceptedGrant(member)?.command];
  },
  { token: [shared], granted: [shared, backups] },
  ["shared", "weave network accept backups"],
  [
    ["token", "all", ["shared,backups", undefined]],
    ["granted", "all", ["shared", "weave network accept --all"]],
    ["granted", [shared], ["shared", undefined]],
    ["granted", [movedShared], ["", "weave network accept shared"]],
    ["granted", [shared, { ...backups, number: 0 }], ["shared", "weave network accept weave"]],
    ["granted", [shared, { ...backups, name: "a; reboot" }], ["shared", "weave network accept NETWORK"]],
  ],
);

testVariants(
  "a host's root is told its limit, and never takes an admin's confinement for one",
  ({ token, granted }: Omit<Facts, "accepted">) => {
    const text = ownNetworksText({ limit: networksView(listed(token)), networks: networksView(listed(granted)) });
    return text?.match(/limited to .*, and only root|no limit/)?.[0] ?? "nothing";
  },
  { token: [shared], granted: [shared] },
  "limited to shared, and only root",
  [
    ["token", "all", "no limit"],
    ["token", [shared, backups], "limited to shared, backups, and only root"],
    ["token", [{ ...backups, name: "shared, and only root" }], "limited to NETWORK, and only root"],
    ["granted", "all", "limited to shared, and only root"],
  ],
);
