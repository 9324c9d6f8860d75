/** The pure parts: reading other hosts' announcements, the choice of gateways, and the resulting tables. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type Cidr, formatCidr, parseCidr, parseIpv4, subnetOf } from "../../base/address.ts";
import { utf8Encode } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Interval } from "../../host/nftables/rules.ts";
import { AddressOwners } from "../../ipam-crdt/address-owners.ts";
import { rangeOfCidr } from "../../ipam-crdt/range.ts";
import { announcements as kind } from "./announcement.ts";
import { Announcements } from "./announcements.ts";
import { routeApprovals } from "./approval.ts";
import { whyNotRoutable } from "./destinations.ts";
import { type Candidate, elect, type GatewayElection, limitWarnings, termToClaim } from "./election.ts";
import { type PlanInput, planSubnetRoutes } from "./plan.ts";

const cidr = (text: string) => parseCidr(text) as Cidr;
const ip = (text: string) => parseIpv4(text) as number;
const keyOf = (host: number) => String(host).repeat(64) as PeerKey;
const range = cidr("10.32.0.0/12");
const office = "192.168.5.0/24";

function candidate(host: number, network: string, term = 0): Candidate {
  return { host: keyOf(host), address: range.address + host, network: cidr(network), twoWay: false, term };
}

function plan(all: readonly Candidate[], more: Partial<PlanInput> = {}) {
  const self = keyOf(1);
  const own = all.filter(({ host }) => host === self);
  const empty = { networks: [], addresses: [], peers: [], containers: [], unaccepted: [], origins: [] };
  return planSubnetRoutes({
    self,
    range,
    address: range.address + 1,
    own,
    elections: elect(all, () => true),
    ...empty,
    ...more,
  });
}

const has = (intervals: readonly Interval[], address: string) =>
  intervals.some(({ from, to }) => ip(String(from)) <= ip(address) && ip(address) <= ip(String(to)));

const anyNetwork = fc.record({ address: fc.nat(2 ** 32 - 1), prefixLength: fc.nat(32) }).map(subnetOf);

test("an announcement yields only valid routes, whatever it contains, and reads as it was written", async () => {
  const item = fc.record({
    network: fc.oneof(anyNetwork.map(formatCidr), fc.jsonValue()),
    twoWay: fc.jsonValue(),
    term: fc.oneof(fc.integer(), fc.double(), fc.jsonValue()),
  });
  const json = fc.oneof(fc.jsonValue(), fc.record({ routes: fc.array(item, { maxLength: 200, size: "max" }) }));
  const bytes = json.map((value) => utf8Encode(JSON.stringify(value)));
  await fc.assert(
    fc.property(fc.oneof(fc.uint8Array(), bytes), (value) => {
      const read = kind.read(value) ?? { routes: [] };
      expect(read.routes.filter(({ network, term }) => whyNotRoutable(network) !== undefined || term < 0)).toEqual([]);
      expect(kind.read(kind.write(read))?.routes ?? []).toEqual(read.routes);
    }),
  );
});

test("a route counts only if it is approved, outside the range, and its next hop belongs to its host", () => {
  const values = new Map<string, Uint8Array | undefined>();
  const announce = (host: number, network: string, isApproved: boolean, address = range.address + host) => {
    values.set(kind.nameOf({ host: keyOf(host) }), kind.write({ address, routes: [candidate(host, network)] }));
    if (isApproved) values.set(routeApprovals.nameOf({ host: keyOf(host), id: network }), routeApprovals.write({}));
  };
  announce(1, office, true);
  announce(2, office, false);
  announce(3, "10.0.0.0/8", true);
  announce(4, office, true, range.address + 1);
  const claims = [1, 2, 3, 4].map((host) => ({
    ...rangeOfCidr({ address: range.address + host, prefixLength: 32 }),
    owners: [keyOf(host)],
  }));
  const addressOwners = new AddressOwners({ range: rangeOfCidr(range), ipv6Prefix: new Uint8Array(12) }, claims);
  const view = { get: (name: string) => values.get(name), all: () => values };
  const announcements = new Announcements({
    self: keyOf(1),
    values: view,
    share: async () => {},
    watchValues: () => {},
    clusterOf: () => undefined,
  });
  expect(announcements.candidates({ range, addressOwners })).toEqual([candidate(1, office)]);
});

test("all hosts choose the same gateway, and one that took over stays when the others return", async () => {
  const hosts = fc.array(fc.record({ term: fc.nat(3), answers: fc.boolean() }), { minLength: 1, maxLength: 8 });
  await fc.assert(
    fc.property(hosts, (states) => {
      fc.pre(states.some(({ answers }) => answers));
      const all = states.map(({ term }, host) => candidate(host, office, term));
      const answers = ({ address }: Candidate) => states[address - range.address]?.answers === true;
      const election = elect(all, answers)[0] as GatewayElection;
      const { gateway } = election;
      expect(answers(gateway)).toBe(true);
      expect(elect(all.toReversed(), answers)[0]?.gateway).toBe(gateway);
      const claimed = all.map((one) => ({ ...one, term: termToClaim(election, one.host, () => false) ?? one.term }));
      const later = elect(claimed, () => true)[0] as GatewayElection;
      expect(later.gateway.host).toBe(gateway.host);
      expect(termToClaim(later, gateway.host, () => false)).toBeUndefined();
    }),
  );
});

test("a standby that misses the answers of a connected gateway does not outbid it", () => {
  const election = elect(
    [candidate(1, office, 1), candidate(2, office)],
    ({ host }) => host === keyOf(2),
  )[0] as GatewayElection;
  expect([true, false].map((isConnected) => termToClaim(election, keyOf(2), () => isConnected))).toEqual([
    undefined,
    2,
  ]);
});

test("a host keeps its default route, its own networks and its routes to other hosts", () => {
  const all = [candidate(2, "0.0.0.0/0"), candidate(2, office), candidate(3, "198.51.100.0/24")];
  const { hostRoutes, containerRoutes } = plan(all, {
    networks: [cidr("192.168.0.0/16")],
    peers: [ip("198.51.100.9")],
  });
  expect(hostRoutes).toEqual({ "198.51.100.0/24": "10.32.0.3", "198.51.100.9/32": "throw" });
  expect(containerRoutes).toMatchObject({
    "0.0.0.0/0": "10.32.0.2",
    [office]: "10.32.0.2",
    "169.254.0.0/16": "unreachable",
  });
});

test("a standby reaches its own network directly, and leaves through the gateway of default", () => {
  const all = [office, "0.0.0.0/0"].flatMap((network) => [candidate(1, network), candidate(2, network, 1)]);
  expect(plan(all).containerRoutes).toMatchObject({ [office]: "throw", "0.0.0.0/0": "10.32.0.2" });
});

test("the gateway of default forwards to public addresses outside its own networks and the mesh", () => {
  const surroundings = { networks: [cidr("198.51.100.0/24")], range: cidr("192.0.2.0/24") };
  const { forwarded } = plan([candidate(1, "0.0.0.0/0")], surroundings).guard;
  const addresses = ["203.0.113.7", "198.51.100.9", "192.0.2.1", "169.254.169.254", "100.100.100.200", "172.17.0.2"];
  expect(addresses.filter((address) => has(forwarded, address))).toEqual(["203.0.113.7"]);
});

test("only the gateway of default serves its own public addresses to the mesh", () => {
  const addresses = ["203.0.113.7", "192.168.5.2", "100.100.1.1", "192.0.2.1"].map((text) => ip(text));
  const exitsOf = (own: Candidate) => plan([own], { addresses, range: cidr("192.0.2.0/24") }).guard.exitAddresses;
  expect(exitsOf(candidate(1, "0.0.0.0/0"))).toEqual([{ from: "203.0.113.7", to: "203.0.113.7" }]);
  expect([exitsOf(candidate(1, office)), exitsOf(candidate(2, "0.0.0.0/0"))]).toEqual([[], []]);
});

test("routes that the election leaves out are a warning, and so are gateways that get no probes", () => {
  const routes = Array.from({ length: 1_025 }, (_, at) => candidate(1, `172.${16 + (at >> 8)}.${at & 255}.0/24`));
  expect(elect(routes, () => true).at(-1)?.network).toEqual(cidr("172.19.255.0/24"));
  expect(limitWarnings(routes, keyOf(1))).toEqual([expect.stringContaining("is not using 172.20.0.0/24.")]);
  expect(limitWarnings(routes.slice(1), keyOf(1))).toEqual([]);
  const gateways = Array.from({ length: 65 }, (_, host) => candidate(host, office));
  expect(limitWarnings(gateways, keyOf(99))).toEqual([expect.stringContaining("65 gateways")]);
  expect(limitWarnings(gateways, keyOf(1))).toEqual([]);
});
