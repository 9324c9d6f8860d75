/** A Deny of `weave.host` matches every address of the host: in the compiled rules, and in the verdicts that users are shown. */
import { expect, test } from "vitest";
import { type Cidr, type Ipv4, parseAddressWithPrefix, parseCidr, parseIpv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { testVariants } from "../../base/testing/variants.ts";
import { hostOwner } from "../../features/containers/owners.ts";
import { a, b, MemoryMesh, rowOf } from "../../features/containers/testing/memory-mesh.ts";
import { Compiler } from "../../features/policy/compiler/compile.ts";
import { wholeOf } from "../../features/policy/compiler/rule-set.ts";
import { PolicyMemberAddresses } from "../../features/policy/member-addresses.ts";
import { MeshObjects, uidOf } from "../../features/policy/mesh-objects.ts";
import { Objects } from "../../features/policy/objects/objects.ts";
import { endsMeant } from "../../features/policy/policy-view.ts";
import { decisionOn, relationOf } from "../../features/policy/verdict.ts";
import type { MembersStatus } from "../../mesh/members/members-types.ts";
import { lets } from "./interpret.ts";

const [db4, db6] = ["10.32.0.1", "fd00::a20:1"];
const byHost = (operator: string, ...values: string[]) => ({
  matchExpressions: [{ key: "weave.host", operator, ...(values.length > 0 && { values }) }],
});

/** `peer` is an address that the record of the host `b` lists as the host's own. */
const base = {
  action: "Deny",
  podSelector: byHost("In", "vps") as object,
  namespaceSelector: {} as object,
  name: "vps",
  isNode: false,
  /** Whether `b` has the node role in the cluster of the policy. */
  hasNodeRole: false,
  /** Further peers of the rules. */
  otherPeers: [] as object[],
  /** The block that the ring gives `b`, and the hosts that may use it. */
  first: "10.40.0.4",
  last: "10.40.0.4",
  users: [b] as readonly PeerKey[],
  peer: "10.40.0.4",
};
type Facts = typeof base;

function ringOf({ first, last, users }: Facts) {
  const blocks = [{ start: parseIpv4(first) as Ipv4, end: (parseIpv4(last) as Ipv4) + 1, hosts: users }];
  const ipv6Prefix = Uint8Array.of(0xfd, ...new Uint8Array(11));
  return { range: parseCidr("10.32.0.0/12") as Cidr, ipv6Prefix, blocks, floating: new Map() };
}

/** A database on the host `a`, with one rule about `b` in each direction. */
async function guardedDatabase(first: Facts) {
  let [facts, ring] = [first, ringOf(first)];
  const mesh = new MemoryMesh();
  const [here, there] = [mesh.launch(a), mesh.launch(b)];
  const [objects, compiler] = [new Objects("mesh", () => members.all()), new Compiler()];
  const hosts = () => [{ peer: b, name: facts.name, terms: { cluster: facts.isNode ? "shop" : undefined } }];
  const members = new PolicyMemberAddresses(
    {
      revisions: mesh.revisions,
      addressUsers: () => ring,
      members: () => ({ hosts: hosts() }) as unknown as MembersStatus,
    },
    (host) => host === b && facts.hasNodeRole,
  );
  const reader = new MeshObjects(objects, { ...here.context, directory: here.directory, event: () => {} });
  here.directory.watch((change) => reader.readContainers(change));
  here.context.watchValues((names) => reader.read(names));
  await here.put(rowOf("db", db4, { labelled: { namespace: "shop", labels: {} } }));
  there.allocations.push({ owner: hostOwner, addresses: [parseAddressWithPrefix("10.40.0.4/12") as Cidr] });
  await there.record.publish(hostOwner.container);
  objects.place(new Map([[uidOf(a, "db"), [db4, db6]]]));
  objects.setPodRanges(["10.32.0.0/12", "fd00::/96"]);
  const { action, podSelector, namespaceSelector } = facts;
  const peers = [{ pods: { podSelector, namespaceSelector } }, ...facts.otherPeers];
  const to = [...peers, { networks: ["192.0.2.0/24"] }];
  const rules = { ingress: [{ action, from: peers }], egress: [{ action, to }] };
  const spec = { tier: "Admin", priority: 1, subject: { namespaces: {} }, ...rules };
  const [apiVersion, kind] = ["policy.networking.k8s.io/v1alpha2", "ClusterNetworkPolicy"];
  await reader.apply([{ apiVersion, kind, metadata: { name: "guard" }, spec }]);
  const service = { protocol: "TCP", port: 80 } as const;
  const passes = (from: string, to: string) => {
    const isPassed = lets(wholeOf(compiler.compile(objects).rules.values()), { from, to, ...service });
    const shown = decisionOn(relationOf(objects, endsMeant(objects, from, to, "mesh"), []), service);
    expect(shown.verdict !== "denied", `the verdict on ${from} to ${to}`).toBe(isPassed);
    return isPassed;
  };
  return {
    objects,
    warnings: () => members.unknownHostWarnings(objects.policies.values()),
    /** The directions in which the peer and the database can connect. */
    open: () => {
      objects.followHosts();
      const db = facts.peer.includes(":") ? db6 : db4;
      return [passes(facts.peer, db) ? "in" : [], passes(db, facts.peer) ? "out" : []].flat().join();
    },
    change: (changed: Partial<Facts>) => {
      facts = { ...facts, ...changed };
      if (changed.name === undefined) ring = ringOf(facts);
      else mesh.revisions.members.advance();
    },
  };
}

const openWith = async (facts: Facts) => (await guardedDatabase(facts)).open();
const both = "in,out";

testVariants("a Deny of a host's name matches the host's own address", openWith, base, "", [
  ["peer", "fd00::a28:4", ""],
  ["name", "office", both],
  ["isNode", true, ""],
  ["users", [a], both],
  ["users", [a, b], ""],
  ["first", "10.40.0.0", ""],
  ["podSelector", byHost("In", "office", "vps"), ""],
  ["podSelector", byHost("NotIn", "office"), ""],
  ["podSelector", byHost("NotIn", "vps"), both],
  ["podSelector", byHost("DoesNotExist"), both],
  ["podSelector", {}, both],
  ["podSelector", { matchLabels: { "weave.host": "vps", app: "web" } }, both],
  ["podSelector", { matchExpressions: [{ key: "app", operator: "NotIn", values: ["web"] }] }, both],
  ["namespaceSelector", { matchLabels: { team: "sales" } }, both],
  ["namespaceSelector", byHost("In", "office"), both],
]);

testVariants("a block ends at its last address", openWith, { ...base, first: "10.40.0.0", last: "10.40.0.3" }, both, [
  ["peer", "fd00::a28:4", both],
  ["last", "10.40.0.4", ""],
]);

testVariants("a Deny of all hosts leaves out the nodes", openWith, { ...base, podSelector: byHost("Exists") }, "", [
  ["isNode", true, both],
  ["hasNodeRole", true, both],
]);

const warningsWith = async (facts: Facts) => (await guardedDatabase(facts)).warnings().length;

testVariants("a Deny of a name that no host has is a warning", warningsWith, { ...base, name: "renamed" }, 1, [
  ["name", "vps", 0],
  ["action", "Accept", 0],
  ["otherPeers", [{ namespaces: { matchLabels: { team: "sales" } } }], 1],
  ["podSelector", byHost("NotIn", "vps"), 0],
  ["podSelector", byHost("In", "vps", "renamed", "office"), 2],
  ["namespaceSelector", byHost("In", "office"), 2],
]);

test("the label counts in a selector of namespaces too", async () => {
  expect(await openWith({ ...base, podSelector: {}, namespaceSelector: byHost("In", "vps") })).toBe("");
});

test.each(["Accept", "Pass"])("the action %s gets no addresses of hosts", async (action) => {
  const { objects } = await guardedDatabase({ ...base, action });
  expect(objects.policies.get("guard")?.ingress).toMatchObject([{ peers: [{ kind: "pods" }] }]);
});

test("the rule follows the ring and the names, and is compiled again only when its addresses change", async () => {
  const { objects, open, change } = await guardedDatabase({ ...base, users: [a] });
  expect(open()).toBe(both);
  change({ users: [b] });
  expect(open()).toBe("");
  const { policies } = objects;
  change({ users: [a, b] });
  expect(open()).toBe("");
  expect(objects.policies).toBe(policies);
  change({ name: "renamed" });
  expect(open()).toBe(both);
});

test("without a ring the members have no addresses, and their list stays the same object", () => {
  const members = new PolicyMemberAddresses({
    revisions: new MemoryMesh().revisions,
    addressUsers: () => undefined,
    members: () => ({ hosts: [{ peer: b, name: "vps", terms: {} }] }) as unknown as MembersStatus,
  });
  expect(members.all()).toEqual([{ name: "vps", isNode: false, ranges: [] }]);
  expect(members.all()).toBe(members.all());
});
