/** From approvals and terms to the table by which the datapath checks addresses; and the values that a confined host may share. */
import { expect, test } from "vitest";
import { type Cidr, type Ipv4, parseCidr, parseIpv4 } from "../../base/address.ts";
import { utf8Encode } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { testVariants } from "../../base/testing/variants.ts";
import { ownershipMessage } from "../../datapath/ownership-table.ts";
import { numberOf } from "../../features/networks/network.ts";
import { approvalsIn, routeApprovals } from "../../features/subnet-routes/approval.ts";
import { rangeOfCidr } from "../../ipam-crdt/range.ts";
import { type GrantedNetwork, noTerms } from "../../mesh/members/terms.ts";
import type { Machines } from "./core-machines.ts";
import { affectsPublishedPorts, affectsRights, rightsOf, routedOwnershipOf } from "./core-ownership.ts";
import { isWithinNetworks } from "./shared-values.ts";

const keys = { SELF: "a", ROBOT: "b", GATEWAY: "c" };
const [self, robot, gateway] = Object.values(keys).map((digit) => digit.repeat(64)) as [PeerKey, PeerKey, PeerKey];
/** A host's name in capitals stands for its key. */
const withKeys = (name: string) => name.replace(/[A-Z]+/, (host) => keys[host as keyof typeof keys].repeat(64));
const cidr = (text: string) => parseCidr(text) as Cidr;
const range = cidr("10.32.0.0/13");
const defaultNetwork = { name: "weave", number: 0, subnet: cidr("0.0.0.0/0") };
const robots = { name: "robots", number: numberOf("robots"), subnet: cidr("10.36.0.0/24") };
const route = (network: string, more = {}) => ({ routes: [{ network, term: 1, ...more }] });
const services = { services: { domain: "cluster.local", resolver: "10.96.0.10" } };

const mesh = {
  networks: [defaultNetwork] as readonly GrantedNetwork[] | undefined,
  /** Two shared values. */
  first: ["route/GATEWAY/192.168.1.0/24", {}] as readonly [string, unknown],
  second: ["other", {}] as readonly [string, unknown],
  address: "192.168.1.1",
};

/** `robot` owns the whole range in the ring. */
function derive({ networks, first, second }: typeof mesh) {
  const values = new Map([first, second].map(([name, json]) => [withKeys(name), utf8Encode(JSON.stringify(json))]));
  const machines = {
    self,
    values: { get: (name: string) => values.get(name), all: () => values },
    members: {
      members: () => [self, robot, gateway].map((peer) => ({ peer })),
      termsOf: (host: PeerKey) => (host === robot ? { ...noTerms, networks } : noTerms),
    },
  } as unknown as Machines;
  const blocks = [{ ...rangeOfCidr(range), hosts: [robot] }];
  const users = { range, ipv6Prefix: new Uint8Array(12), blocks, floating: new Map() };
  const rights = rightsOf(machines, users);
  return { rights, table: ownershipMessage(self, routedOwnershipOf(machines, users, rights)) };
}

/** The rows of the table that have the address. */
function rowsWith(facts: typeof mesh): readonly string[] {
  const { table } = derive(facts);
  const wanted = parseIpv4(facts.address) as Ipv4;
  const nameOf = (index: number) => ({ [robot]: "robot", [gateway]: "gateway" })[table.hosts[index] ?? ""];
  return (["blocks", "routed", "behindRoutes", "permitted", "clients"] as const).flatMap((kind) =>
    table[kind]
      .filter(([from = 0, to = 0]) => from <= wanted && wanted <= to)
      .map((row) =>
        kind === "clients"
          ? `clients ${nameOf(row[2] ?? -1)} in ${row[3]}`
          : [kind, ...row.slice(2).map(nameOf)].join(" "),
      ),
  );
}

const behindGateway = ["behindRoutes", "permitted gateway"];

testVariants("a confined host may not use the addresses behind a route", rowsWith, mesh, behindGateway, [
  ["networks", undefined, []],
  ["address", "192.168.1.255", behindGateway],
  ["address", "192.168.2.0", []],
  ["second", ["route-use/ROBOT/192.168.1.0/24", {}], [...behindGateway, "permitted robot"]],
  ["second", ["route-use/ROBOT/192.168.1.128/25", {}], behindGateway],
  ["second", ["route-use/ROBOT/0.0.0.0/0", {}], behindGateway],
  ["first", ["route/GATEWAY/192.168.1.0/24", null], []],
  ["first", ["route/GATEWAY/garbage", {}], []],
  ["first", ["GATEWAY/routes", route("192.168.1.0/24")], []],
  ["first", ["SELF/routes", route("192.168.1.0/24")], ["behindRoutes"]],
]);

const toInternet = { ...mesh, first: ["route-use/ROBOT/0.0.0.0/0", {}], address: "8.8.8.8" } as const;

testVariants(
  "the use of `default` opens public addresses, but not those of a site",
  rowsWith,
  toInternet,
  ["permitted robot"],
  [
    ["second", ["route/GATEWAY/8.8.8.0/24", {}], behindGateway],
    ["second", ["route/GATEWAY/0.0.0.0/0", {}], [...behindGateway, "permitted robot"]],
  ],
);

testVariants(
  "a host that publishes a port brings in public clients",
  rowsWith,
  { ...toInternet, first: ["publish/ROBOT/weave/web/80/tcp", {}] },
  ["clients robot in 0"],
  [
    ["first", ["publish/ROBOT/weave2/web/80/tcp", {}], [`clients robot in ${numberOf("weave2")}`]],
    ["first", ["publish/ROBOT/weave/web/80/tcp", null], []],
    ["first", ["publish/GATEWAY/weave/web/80/tcp", {}], ["clients gateway in 0"]],
    ["address", "192.168.1.1", []],
  ],
);

const returnRoutes = ["10.32.0.1 80-81/udp", "fd00::1 80-81/udp"];
const web = { kind: "container", id: "web", network: 0, addresses: ["10.32.0.9"], names: [], returnRoutes };
const publishing: typeof mesh = {
  ...mesh,
  first: ["publish/ROBOT/weave/web/80-81/udp", {}],
  second: ["SELF/endpoints/0", [web]],
};

testVariants(
  "public clients reach the ports for which this host's containers have return routes",
  (facts: typeof mesh) => derive(facts).table.publicSources?.ports ?? [],
  publishing,
  [[0x0a20_0009, 0x0a20_0001, 17, 80, 81]],
  [
    ["second", ["ROBOT/endpoints/0", [web]], []],
    ["first", ["other", {}], []],
  ],
);

testVariants(
  "a change of this host's containers updates the published ports",
  (facts: typeof mesh) => affectsPublishedPorts(withKeys(facts.second[0]), self, derive(facts).rights),
  publishing,
  true,
  [
    ["second", ["ROBOT/endpoints/0", [web]], false],
    ["networks", undefined, false],
  ],
);

test("only a route's gateway may send from its public addresses", () => {
  const sourcesWith = (name: string) => derive({ ...mesh, first: [name, {}] }).table.publicSources;
  expect(sourcesWith("route-use/ROBOT/0.0.0.0/0")).toMatchObject({ gateways: [], exits: [] });
  expect(sourcesWith("route/ROBOT/8.8.8.0/24")).toMatchObject({ gateways: [[0x0808_0800, 0x0808_08ff, 0]], exits: [] });
  expect(sourcesWith("route/ROBOT/0.0.0.0/0")?.exits).toEqual([robot]);
  expect(sourcesWith("other")?.ipv4[0]).toEqual([0x0100_0000, 0x09ff_ffff]);
});

const offer = { ...mesh, first: ["GATEWAY/routes", route("10.96.0.0/16", services)], address: "10.96.0.1" } as const;

testVariants(
  "a confined host may not use the Services of a cluster",
  rowsWith,
  offer,
  ["behindRoutes"],
  [
    ["first", ["GATEWAY/routes", route("10.96.0.0/16")], []],
    ["first", ["GATEWAY/routes", route("10.64.0.0/10", services)], []],
    ["first", ["GATEWAY/routes", null], []],
    ["first", ["GATEWAY/other", route("10.96.0.0/16", services)], []],
    ["first", ["services/shop", { order: 1, ranges: ["10.64.0.0/10"] }], ["behindRoutes"]],
  ],
);

const declared = [
  "GATEWAY/networks",
  { networks: [{ id: "00000000", name: "robots", subnet: "10.36.0.0/24", used: true }] },
] as const;

testVariants(
  "a host of the default network loses its addresses in a separate network",
  rowsWith,
  { ...mesh, first: declared, address: "10.36.0.1" },
  [],
  [
    ["networks", undefined, ["blocks robot"]],
    ["networks", [robots], ["blocks robot"]],
    ["address", "10.36.1.0", ["blocks robot"]],
    ["second", ["route/GATEWAY/10.36.0.0/28", {}], ["routed gateway", ...behindGateway]],
    ["second", ["route/GATEWAY/10.32.0.0/12", {}], behindGateway],
  ],
);

test("an approval keeps only the names that have an IPv4 address", () => {
  const printer = { name: "printer", address: "192.168.1.9" };
  const names = [{ name: "camera", address: "fd00::9" }, printer, { name: "door", address: "garbage" }];
  expect(routeApprovals.read(utf8Encode(JSON.stringify({ names })))).toEqual({ names: [printer] });
});

test("an approval of something that is not a network is left out", () => {
  const values = new Map([[withKeys("route/ROBOT/garbage"), utf8Encode("{}")]]);
  expect(approvalsIn({ get: (name) => values.get(name), all: () => values }, routeApprovals)).toEqual([]);
});

test.each([
  ["route/ROBOT/10.0.0.0/8", true],
  ["route-use/ROBOT/10.0.0.0/8", true],
  ["publish/ROBOT/weave/web/80/tcp", true],
  ["services/shop", true],
  ["ROBOT/routes", true],
  ["ROBOT/networks", true],
  ["ROBOT/endpoints/0", false],
])("a change of %s makes the router derive the table again: %s", (name, expected) => {
  expect(affectsRights(withKeys(name))).toBe(expected);
});

testVariants(
  "a host that may use the default network announces routes",
  ({ networks, value }: { networks: GrantedNetwork[]; value: unknown }) =>
    isWithinNetworks(networks, `${robot}/routes`, utf8Encode(JSON.stringify(value))),
  { networks: [defaultNetwork], value: route("192.168.1.0/24") },
  true,
  [
    ["networks", [robots], false],
    ["value", null, false],
  ],
);
