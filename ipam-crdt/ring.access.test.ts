/** Who may sign which record of the ring, whose an address is, and who gets a leased one. */
import { expect, test } from "vitest";
import { type Cidr, type Ipv4, parseCidr, parseIpv4 } from "../base/address.ts";
import type { PeerKey } from "../base/host-id.ts";
import { testVariants } from "../base/testing/variants.ts";
import { deriveIdentity } from "../crypto/identity.ts";
import { standInCrypto as crypto } from "../crypto/testing/stand-in.ts";
import { RecordSet } from "../gossip/record-set.ts";
import { encodeRecords, signRecord, versionMax } from "../gossip/signed-record.ts";
import { AddressOwners } from "./address-owners.ts";
import { addressUsersOf } from "./address-users.ts";
import { AssignedAddresses } from "./assigned-addresses.ts";
import { newGenesis } from "./genesis.ts";
import type { IpamOutbox } from "./outbox.ts";
import type { RangeClaim } from "./ownership.ts";
import {
  encodeContent,
  floatingMax,
  type RingContent,
  ringKind,
  ringKindName,
  ringRecordKey,
  type Usage,
  versionStep,
} from "./record.ts";
import { Roles } from "./testing/roles.ts";

const identity = (fill: number) => deriveIdentity(crypto, new Uint8Array(32).fill(fill));
const hosts = { admin: identity(1), successor: identity(2), member: identity(3), stranger: identity(4) };
type HostName = keyof typeof hosts;
const cidr = (text: string) => parseCidr(text) as Cidr;
const ip = (text: string) => parseIpv4(text) as Ipv4;
const genesis = newGenesis(crypto, cidr("10.32.0.0/16"), hosts.admin.key);

const token = {
  kind: "token" as RingContent["kind"] | "garbage",
  author: "admin" as HostName,
  owner: "member" as HostName,
  prefix: "10.32.1.0/24",
  epoch: 1,
  version: versionStep,
  ids: [] as readonly string[],
};
type Facts = typeof token;

function contentOf({ kind, owner, prefix, ids }: Facts): RingContent {
  if (kind === "token" || kind === "transfer") return { kind, prefix: cidr(prefix), owner: hosts[owner].key };
  if (kind === "usage") return { kind, blocks: [], floating: [], borrowed: [] };
  return kind === "seal" ? { kind, ids: new Set(ids) } : { kind: "decision", owners: new Map() };
}

function signed(facts: Facts) {
  const { author, epoch, version, kind } = facts;
  const content = kind === "garbage" ? Uint8Array.of(255) : encodeContent(contentOf(facts));
  return signRecord(
    crypto,
    hosts[author],
    { kind: ringKindName, context: genesis.meshId },
    { epoch, version, content },
  );
}

function ring() {
  const roles = new Roles();
  for (const { key } of [hosts.admin, hosts.successor]) roles.appointed.add(key);
  for (const { key } of [hosts.admin, hosts.successor, hosts.member]) roles.admitted.add(key);
  const deps = { crypto, identity: identity(9), durable: { get: () => undefined, keys: () => [] } };
  const set = new RecordSet(ringKind(genesis, roles, deps.identity.key), deps, genesis.meshId);
  set.setTime(versionMax);
  const offer = (facts: Facts) => set.merge(encodeRecords([signed(facts)]));
  const has = (facts: Facts) => [...set.records()].some(({ id }) => id === signed(facts).id);
  return { roles, set, offer, has };
}

const enters = (facts: Facts) => ring().offer(facts).added.length === 1;

testVariants("an admin's token enters the ring", enters, token, true, [
  ["author", "member", false],
  ["prefix", "10.33.1.0/24", false],
  ["prefix", "10.32.0.0/15", false],
  ["version", 0, false],
  ["version", 1, true],
  ["kind", "garbage", false],
]);
testVariants(
  "a member's transfer enters",
  enters,
  { ...token, kind: "transfer", author: "member", owner: "admin" },
  true,
  [
    ["author", "stranger", false],
    ["owner", "stranger", false],
    ["prefix", "10.33.1.0/24", false],
    ["version", versionStep + 1, false],
    ["kind", "usage", true],
    ["kind", "seal", false],
  ],
);
testVariants("an admin's decision enters", enters, { ...token, kind: "decision", version: 1 }, true, [
  ["author", "member", false],
  ["epoch", 0, false],
  ["version", 2, false],
  ["kind", "seal", true],
]);

test("a stored transfer stays when a new recovery key does not know its author, and no other one enters", () => {
  const { roles, set, offer, has } = ring();
  const transfer = { ...token, kind: "transfer", author: "member", owner: "admin" } as const;
  const later = { ...transfer, version: 2 * versionStep };
  offer(transfer);
  roles.admitted.delete(hosts.member.key);
  set.reviewAuthors();
  offer(later);
  expect([has(transfer), has(later)]).toEqual([true, false]);
});

test.each(["at once", "after waiting for its author's appointment"])("an older token does not return %s", (when) => {
  const { roles, set, offer } = ring();
  const newer = { ...token, version: 2 * versionStep };
  if (when !== "at once") {
    roles.appointed.delete(hosts.admin.key);
    for (const facts of [token, newer]) offer(facts);
    roles.appointed.add(hosts.admin.key);
  }
  offer(newer);
  set.reviewAuthors();
  offer(token);
  expect([...set.records()]).toMatchObject([{ version: newer.version }]);
});

const dismissal = { isStored: true, sealer: "successor" as HostName, sealed: [] as readonly string[], isKnown: true };

/** `isKnown`: false if a new recovery key has no record of the former admin. */
function staysAfterDismissal({ isStored, sealer, sealed, isKnown }: typeof dismissal): boolean {
  const { roles, set, offer, has } = ring();
  const ids = sealed.map((what) => (what === "token" ? signed(token).id : hosts.admin.key.slice(0, 32)));
  if (isStored) offer(token);
  offer({ ...token, kind: "seal", author: sealer, ids });
  if (isKnown) roles.dismissed.add(hosts.admin.key);
  else roles.appointed.delete(hosts.admin.key);
  set.reviewAuthors();
  offer(token);
  return has(token);
}

testVariants("a dismissed admin's token stays until a seal decides", staysAfterDismissal, dismissal, true, [
  ["isStored", false, false],
  ["isKnown", false, true],
  ["sealed", ["dismissal"], false],
  ["sealed", ["dismissal", "token"], true],
]);
testVariants(
  "a dismissed admin's token enters if its successor has sealed it",
  staysAfterDismissal,
  { ...dismissal, isStored: false, sealed: ["token"] },
  true,
  [["sealer", "admin", false]],
);

const replaces = (base: Facts) => (facts: Facts) =>
  ringRecordKey(hosts[facts.author].key, contentOf(facts)) === ringRecordKey(hosts[base.author].key, contentOf(base));

for (const kind of ["token", "transfer"] as const)
  testVariants(`a ${kind} replaces one for the same prefix`, replaces({ ...token, kind }), { ...token, kind }, true, [
    ["prefix", "10.32.2.0/24", false],
    ["prefix", "10.32.1.0/25", false],
    ["owner", "admin", true],
    // A member must not displace another member's transfer.
    ["author", "member", kind === "token"],
  ]);

testVariants(
  "a host owns the addresses of its claim",
  ({ host, address }: { host: HostName; address: string }) => {
    const claims = [{ start: ip("10.32.1.0"), end: ip("10.32.2.0"), owners: [hosts.member.key, hosts.successor.key] }];
    return new AddressOwners(genesis, claims).isOwner(hosts[host].key, address);
  },
  { host: "member", address: "10.32.1.0" },
  true,
  [
    ["host", "admin", false],
    ["host", "successor", true],
    ["address", "10.32.0.255", false],
    ["address", "10.32.1.255", true],
    ["address", "10.32.2.0", false],
    ["address", "10.33.1.0", undefined],
    ["address", "fd00::a20:100", undefined],
  ],
);

const address = { address: ip("10.32.1.1"), prefixLength: 16 };
const owner = { container: "web", interface: "eth0" };

function withLease(): AssignedAddresses {
  const assigned = new AssignedAddresses({ persist: () => {} } as unknown as IpamOutbox);
  assigned.allocate(owner, address);
  assigned.lease("web", [address.address]);
  return assigned;
}

testVariants(
  "a lease ends when its key gets other addresses",
  ({ key, addresses }: { key: string; addresses: readonly Ipv4[] }) => {
    const assigned = withLease();
    assigned.lease(key, addresses);
    return [...assigned.leases.values()];
  },
  { key: "web", addresses: [ip("10.32.9.9")] },
  [],
  [
    ["key", "db", ["web"]],
    ["addresses", [address.address], ["web"]],
  ],
);

testVariants(
  "a lease lasts when its address is allocated with its key",
  ({ key }: { key: string | undefined }) => {
    const assigned = withLease();
    assigned.allocate({ ...owner, container: "next" }, address, key);
    return assigned.leases.has(address.address);
  },
  { key: "web" },
  true,
  [
    ["key", "db", false],
    ["key", undefined, false],
  ],
);

testVariants(
  "an address belongs to one interface of one container",
  (asked: typeof owner) => withLease().of(asked).length,
  owner,
  1,
  [
    ["container", "db", 0],
    ["interface", "eth1", 0],
  ],
);

test("a lease that is repeated after its container has stopped goes on", () => {
  const assigned = withLease();
  assigned.release(address.address, 0);
  assigned.lease("web", [address.address]);
  expect([...assigned.leases.values()]).toEqual(["web"]);
});

test("hosts without floating addresses take no share of their limit", () => {
  const floating = Array.from({ length: floatingMax }, (_, at) => address.address + at);
  const usage = { kind: "usage", blocks: [], floating: [], borrowed: [] } as const;
  const usages = new Map<PeerKey, Usage>(Array.from({ length: 100 }, (_, at) => [`${at}` as PeerKey, usage]));
  usages.set(hosts.member.key, { ...usage, floating });
  const claims = [{ ...genesis.range, owners: [hosts.member.key] }] as unknown as RangeClaim[];
  expect(addressUsersOf(genesis, claims, usages).floating.size).toBe(floatingMax);
});

test("decisions of two epochs have two keys", () => {
  const [first, second] = [1, 2].map((epoch) =>
    ringRecordKey(hosts.admin.key, contentOf({ ...token, kind: "decision" }), epoch),
  );
  expect(first).not.toBe(second);
});
