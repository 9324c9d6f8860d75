/** Which names a host may publish, and which names a client sees. */
import { decode, encode } from "dns-packet";
import { expect, test } from "vitest";
import { type Cidr, parseCidr } from "../../base/address.ts";
import type { Prefix } from "../../base/ip.ts";
import { seededRandom } from "../../base/random.ts";
import { testVariants } from "../../base/testing/variants.ts";
import { externOwner } from "../containers/owners.ts";
import { type RecordEntry, recordPages } from "../containers/record-entry.ts";
import { a, b, domain, inSandbox, MemoryMesh, rowOf } from "../containers/testing/memory-mesh.ts";
import { approvalKey, nameApprovals } from "./approval.ts";
import { clientsOf, networksOf } from "./clients.ts";
import { MeshNames, type NamesDeps } from "./mesh-names.ts";
import { NameIndex, type NameRecord } from "./name-index.ts";
import { Responder } from "./responder.ts";
import { MemoryDnsPlatform, noHooks, noPaths } from "./testing/memory-platform.ts";

const withoutSockets = { queryHooks: noHooks, paths: noPaths, platform: new MemoryDnsPlatform() };

const [inside, outside] = ["10.40.0.1", "192.0.2.1"];

/** The host `b` publishes a name, and `a` serves it. */
const published = {
  kind: "container" as RecordEntry["kind"],
  id: "web",
  name: `web.${domain}`,
  network: 7,
  addresses: [inside, outside],
  isExposed: true,
  hostName: "office",
  isAdmin: false,
  isConfined: false,
  isAway: false,
  /** The name that an admin has approved, and for which host. */
  approved: undefined as string | undefined,
  approvedFor: b,
};
type Published = typeof published;

function server(first: Published, more = {}) {
  let facts = first;
  const mesh = new MemoryMesh();
  mesh.members.set(b, facts.hostName);
  const { context, directory, table } = mesh.launch(a);
  const deps = {
    ...context,
    ...withoutSockets,
    directory,
    networks: {
      usedHere: () => [{ number: 7, subnet: parseCidr("10.36.0.0/24") as Cidr }],
      find: () => undefined,
      watch() {},
    },
    isAdmin: (host: string) => host === b && facts.isAdmin,
    mayUseNetwork: (host: string, network: number) => host !== b || network !== 0 || !facts.isConfined,
    host: () => ({ isAway: facts.isAway }),
    ...more,
  };
  const dns = new MeshNames({ domain, ttl: 1, listenAt: [] }, deps as unknown as NamesDeps);
  const { kind, id, name, network, addresses, isExposed, approved, approvedFor } = facts;
  mesh.set(
    recordPages.nameOf({ host: b, id: "0" }),
    recordPages.write([{ kind, id, network, addresses, isExposed, names: [{ name }] }]),
  );
  if (approved) mesh.set(nameApprovals.nameOf(approvalKey(approvedFor, approved)), nameApprovals.write({}));
  const change = (next: Published) => {
    facts = next;
    mesh.revisions.members.advance();
  };
  /** Each name that counts: its level and its addresses. */
  const counted = () =>
    dns
      .status()
      .names.map((one) => {
        const [record] = dns.server.index.seenFrom([network]).outside(one.name, domain);
        return [record?.isAway ? "away" : [], record?.level, one.addresses].flat().join(" ");
      })
      .join();
  return { dns, table, change, counted };
}

const counted = (facts: Published) => server(facts).counted();
const [asContainer, asApproved] = [`container ${inside}`, `approved ${inside}`];

testVariants("a member names the addresses that it owns", counted, published, asContainer, [
  ["id", externOwner, `other ${inside}`],
  ["addresses", [outside], ""],
  ["isAdmin", true, `${asContainer} ${outside}`],
  ["approved", published.name, `${asApproved} ${outside}`],
  ["approved", `db.${domain}`, asContainer],
  ["name", `*.web.${domain}`, ""],
  ["name", "example.com", asContainer],
  ["network", 0, asContainer],
  ["isConfined", true, asContainer],
]);
testVariants(
  "a stopped container keeps its name",
  counted,
  { ...published, kind: "stopped", addresses: [] },
  "container",
  [["kind", "container", ""]],
);
testVariants(
  "an admin's name for addresses comes first",
  counted,
  { ...published, isAdmin: true, id: externOwner },
  `${asApproved} ${outside}`,
  [
    ["name", `*.${domain}`, ""],
    ["name", "*.com", ""],
    ["name", "example.com", asApproved],
  ],
);

const wildcard = `*.web.${domain}`;
testVariants(
  "a wildcard needs an approval",
  counted,
  { ...published, name: wildcard, approved: wildcard },
  `${asApproved} ${outside}`,
  [
    ["approvedFor", a, ""],
    ["approved", `web.${domain}`, ""],
  ],
);

const reserved: Published = { ...published, network: 0, approved: published.name, approvedFor: a };
const addressesIn = ({ server }: MeshNames, network: number) =>
  server.index
    .seenFrom([network])
    .named(published.name)
    ?.flatMap(({ addresses }) => addresses);

testVariants(
  "an approval reserves a name also while its host has no such container",
  (facts: Published) => addressesIn(server(facts).dns, facts.network),
  reserved,
  [],
  [
    ["approvedFor", b, [inside, outside]],
    ["approved", `db.${domain}`, [inside]],
    ["network", 7, [inside]],
  ],
);

test.each([wildcard, "example.com"])("the approval of %s reserves nothing", (approved) => {
  expect(
    server({ ...reserved, approved })
      .dns.server.index.seenFrom([0])
      .named(approved),
  ).toBeUndefined();
});

test("a host learns how to release a name that is reserved for another", async () => {
  const { dns, table } = server({ ...reserved, name: `db.${domain}`, approvedFor: b });
  table.put(rowOf("web", "10.32.0.1"));
  await expect.poll(() => dns.warnings().join()).toMatch(new RegExp(`weave dns revoke \\S* ${published.name}`));
});

test("a reservation ends with its approval, and with its host's membership", async () => {
  let isMember = true;
  const { dns, change } = server(reserved, { mayUseNetwork: (host: string) => host !== a || isMember });
  for (isMember of [false, true]) {
    change(reserved);
    expect(addressesIn(dns, 0)).toEqual(isMember ? [] : [inside]);
  }
  await dns.revoke(a, published.name);
  expect(addressesIn(dns, 0)).toEqual([inside]);
});

const publicName = { ...published, name: "example.com" };
testVariants("a public name needs no approval on a separate network", counted, publicName, asContainer, [
  ["network", 0, ""],
  ["isConfined", true, ""],
  ["isAdmin", true, asContainer],
]);
testVariants("on the default network it does", counted, { ...publicName, network: 0 }, "", [
  ["isAdmin", true, asApproved],
  ["approved", "example.com", asApproved],
]);

testVariants("an exposed host has its signed name", counted, { ...published, kind: "host" }, `host ${inside}`, [
  ["isExposed", false, ""],
  ["hostName", "", ""],
  ["addresses", [outside], ""],
]);

testVariants(
  "names are judged again when their host's role changes",
  (facts: Published) => {
    const host = server({ ...published, isAdmin: true, name: facts.name });
    host.change(facts);
    return host.counted();
  },
  { ...published, isAdmin: true },
  `${asContainer} ${outside}`,
  [
    ["isAdmin", false, asContainer],
    ["isAway", true, `away ${asContainer} ${outside}`],
  ],
);

test("before the first ring a client's network follows from its IPv4 subnet", () => {
  expect(server(published, { ipam: () => ({}) }).dns.networkAt("10.36.0.9")).toBe(7);
});

test("a public name ends when its host is confined", () => {
  const host = server(publicName);
  host.change({ ...publicName, isConfined: true });
  expect(host.counted()).toBe("");
});

test("a client's network follows from its container's present row, and otherwise from its subnet in both families", () => {
  const { dns, table } = server(published);
  const clients = ["10.36.0.9", "fd00::a24:9", "10.36.1.9", "fd00::a24:109"];
  expect(clients.map((address) => dns.networkAt(address))).toEqual([7, 7, 0, 0]);
  table.put(rowOf("web", "10.36.1.9", { network: 8 }));
  expect(dns.networkAt("10.36.1.9")).toBe(8);
});

testVariants(
  "two interfaces of one container see the names of both networks",
  ({ id, sandbox }: { id: string; sandbox: string | undefined }) => {
    const rows = [
      rowOf("web", "10.36.0.1", { network: 7 }),
      rowOf(id, "10.37.0.1", { network: 8, ...(sandbox && inSandbox(sandbox)) }),
    ];
    return networksOf(clientsOf(rows, [{ network: 9, range: "10.36.0.0/15" as Prefix }], String), "10.36.0.1");
  },
  { id: "web", sandbox: undefined },
  [7, 8],
  [
    ["id", "db", [7]],
    ["sandbox", "another", [7]],
  ],
);

const web: NameRecord = {
  name: `web.${domain}`,
  network: 7,
  addresses: [inside],
  host: b,
  owner: "web",
  level: "container",
  isAway: false,
};
const networkNames: Readonly<Record<number, string>> = { 7: "Back", 8: "front" };
const asked = { networks: [7], name: web.name, type: "A" as "A" | "PTR", records: [web], isStream: false };

/** A client of network 7 has asked first, so its response is in the cache. */
function answers({ networks, name, type, records, isStream }: typeof asked): readonly unknown[] {
  const index = new NameIndex({ isOwn: () => true, networkName: (network) => networkNames[network] });
  const responder = new Responder(index, { domain, ttl: 1 }, seededRandom(1), () => {});
  const ask = (from: readonly number[], about: string) => {
    const response = responder.respond(
      encode({ type: "query", id: 1, questions: [{ name: about, type }] }),
      isStream,
      from,
    );
    return response.kind === "answer" ? (decode(Buffer.from(response.bytes)).answers ?? []) : [];
  };
  index.add(web);
  ask([7], name);
  if (records.length !== 1 || records[0] !== web) {
    index.delete(web);
    for (const record of records) index.add(record);
  }
  ask(networks, web.name);
  return ask(networks, name).map((answer) => (answer as { data: unknown }).data);
}

test("a name that only has names below it exists, also if that is in the client's second network", () => {
  const index = new NameIndex({ isOwn: () => true, networkName: String });
  index.add({ ...web, name: `below.${web.name}` });
  expect([[8], [8, 7]].map((networks) => index.seenFrom(networks).named(web.name))).toEqual([undefined, []]);
});

const rival = { ...web, network: 8, addresses: ["10.40.0.8"] };

testVariants(
  "a client finds a name of its network",
  answers,
  asked,
  [inside],
  [
    ["networks", [8], []],
    ["networks", [8, 7], [inside]],
    ["name", `db.${domain}`, []],
    ["isStream", true, [inside]],
    ["records", [], []],
    ["records", [rival], []],
  ],
);
testVariants(
  "a client finds NAME.NETWORK",
  answers,
  { ...asked, name: "web.back" },
  [inside],
  [
    ["networks", [8], []],
    ["networks", [8, 7], [inside]],
    ["name", "web.front", []],
    ["name", "web.bank", []],
    ["name", "webxback", []],
    ["name", "db.back", []],
    ["records", [{ ...web, isConfined: true }], []],
    [
      "records",
      [
        { ...web, isConfined: true, addresses: [outside] },
        { ...web, isUnhealthy: true },
      ],
      [inside],
    ],
    ["records", [{ ...web, isConfined: true, level: "approved" }], [inside]],
  ],
);
testVariants(
  "a client finds a public name of its network",
  answers,
  { ...asked, name: "example.com", records: [{ ...web, name: "example.com" }] },
  [inside],
  [["networks", [8], []]],
);
testVariants(
  "a client's first network with the name counts",
  answers,
  { ...asked, networks: [8, 7], records: [web, rival] },
  rival.addresses,
  [
    ["networks", [7, 8], [inside]],
    ["records", [web, { ...rival, isConfined: true }], [inside]],
    ["records", [web, { ...rival, name: `below.${web.name}` }], [inside]],
    [
      "records",
      [
        { ...web, isConfined: true },
        { ...rival, isConfined: true },
      ],
      rival.addresses,
    ],
  ],
);
testVariants(
  "a client finds the name of an address of its network",
  answers,
  { ...asked, name: "1.0.40.10.in-addr.arpa", type: "PTR", networks: [8, 7] },
  [web.name],
  [
    ["networks", [8], []],
    ["records", [web, rival], []],
    ["records", [web, { ...rival, network: 7, level: "approved" }], []],
    ["records", [{ ...web, isAlias: true }], []],
    ["records", [{ ...web, name: `*.${web.name}` }], []],
  ],
);

test("a short name that only another network has is forwarded like one that no network has", () => {
  const index = new NameIndex({ isOwn: () => true, networkName: String });
  index.add(web);
  const responder = new Responder(index, { domain, ttl: 1 }, seededRandom(1), () => {});
  const query = encode({ type: "query", id: 1, questions: [{ name: "web", type: "A" }] });
  expect([[7], [8]].map((networks) => responder.respond(query, false, networks).kind)).toEqual(["answer", "forward"]);
});
