/** Tests the connections and DNS queries that an allowlist permits. Each case differs from a permitted one in one field. */
import { expect, test } from "vitest";
import type { Ip, Prefix } from "../../base/ip.ts";
import { isPublicAddress, isServerAddress } from "../../base/public-address.ts";
import { type AppliedAllowlist, parseAllowlist } from "../containers/allowlist.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { ProtocolPort } from "../policy/verdict.ts";
import { entriesFor, permissionsOf, permits } from "./permissions.ts";
import { AllowlistScreen } from "./query-screen.ts";

const allowlist = parseAllowlist([
  "api.example.com:443",
  "*.example.org",
  "db:5432",
  "cache.weave.internal",
  "192.168.5.0/24:22",
]);

test.each([
  ["203.0.113.1", "TCP 443", true],
  ["203.0.113.1", "UDP 443", true],
  ["203.0.113.1", "SCTP 443", false],
  ["203.0.113.1", "TCP 80", false],
  ["203.0.113.1", "", false],
  ["203.0.113.2", "", true],
  ["203.0.113.2", "TCP 80", true],
  ["203.0.113.3", "TCP 443", false],
  ["192.168.5.10", "TCP 22", true],
  ["192.168.5.10", "TCP 80", false],
  ["192.168.6.10", "TCP 22", false],
  ["10.32.0.5", "TCP 5432", true],
  ["10.32.0.5", "TCP 22", false],
  ["10.32.0.1", "TCP 5432", true],
  ["10.32.0.1", "TCP 22", false],
  ["10.32.0.6", "TCP 80", false],
])("%s %s: %s", (to, text, isPermitted) => {
  const resolutions = [
    ["api.example.com", "203.0.113.1"],
    ["a.b.example.org", "203.0.113.2"],
    ["example.org", "203.0.113.3"],
    ["rebound.example.org", "192.168.5.10"],
  ].map(([name = "", address]) => ({ name, address: address as Ip }));
  const inMesh = (name: string) => ({ db: ["10.32.0.5", "10.32.0.1"], "*.example.org": ["10.32.0.6"] })[name] ?? [];
  const permissions = permissionsOf(allowlist)({
    resolutions,
    inMesh,
    isOwn: (address) => address === "10.32.0.1",
    isPublic: (address) => isPublicAddress(address, []),
    isServer: () => true,
    hostAddresses: ["10.32.0.1" as Ip],
  });
  const [protocol, port] = text.split(" ");
  expect(permits(permissions, to, protocol ? ({ protocol, port: Number(port) } as ProtocolPort) : undefined)).toBe(
    isPermitted,
  );
});

const own: AppliedAllowlist = { scope: "container", name: "job", entries: allowlist };
const ofNetwork: AppliedAllowlist = {
  scope: "host",
  name: "jobs",
  entries: parseAllowlist(["*.example.org", "example.net"]),
};

/** The permissions of one entry on a host with these addresses, after `a.corp.example` has resolved to `resolved`. */
function permissionsAfter(entry: string, resolved: string) {
  const mesh = ["10.32.0.0/12", "fd00:1::/64"] as readonly string[] as readonly Prefix[];
  const hostAddresses = ["172.17.0.1", "203.0.113.9", "10.32.0.1"] as readonly string[] as readonly Ip[];
  const isOwn = (address: string) => hostAddresses.includes(address as Ip);
  return permissionsOf(parseAllowlist([entry]))({
    resolutions: [{ name: "a.corp.example", address: resolved as Ip }],
    inMesh: () => [],
    isOwn,
    isPublic: (address) => !isOwn(address) && isPublicAddress(address, mesh),
    isServer: (address) => isServerAddress(address, mesh),
    hostAddresses,
  });
}

test.each([
  ...["203.0.113.1", "192.168.5.10", "10.1.2.3", "100.64.0.1", "fd05::1"].map((address) => [address, true] as const),
  ...["169.254.169.254", "168.63.129.16", "100.100.100.200", "fd00:ec2::254", "fd20:ce::254", "64:ff9b::a9fe:a9fe"].map(
    (metadata) => [metadata, false] as const,
  ),
  ...["127.0.0.1", "0.0.0.0", "::1", "fe80::1", "10.32.0.5", "10.32.0.1", "fd00:1::5"].map(
    (address) => [address, false] as const,
  ),
])("a private name that resolves to %s allows it: %s", (address, isAllowed) => {
  expect(permits(permissionsAfter("private:*.corp.example", address), address, undefined)).toBe(isAllowed);
});

test.each([
  ["private:a.corp.example:443", "172.17.0.1", ["172.17.0.1/32 443"]],
  ["private:a.corp.example:443", "203.0.113.9", ["203.0.113.9/32 443"]],
  ["private:a.corp.example:443", "192.168.5.10", []],
  ["private:b.corp.example:443", "172.17.0.1", []],
  ["a.corp.example:443", "172.17.0.1", []],
  ["host.docker.internal:80", "192.168.5.10", ["172.17.0.1/32 80", "203.0.113.9/32 80", "10.32.0.1/32 80"]],
  ["host.containers.internal:80", "192.168.5.10", ["172.17.0.1/32 80", "203.0.113.9/32 80", "10.32.0.1/32 80"]],
  ["*.docker.internal:80", "192.168.5.10", []],
])("%s, after a response with %s, allows these addresses of the host: %j", (entry, resolved, expected) => {
  expect(permissionsAfter(entry, resolved).networks.map(({ network, port }) => `${network} ${port}`)).toEqual(expected);
});

function screenOf(hadAllowlists = false, lists: readonly AppliedAllowlist[] = [own]) {
  const rows = [{ hostInterface: "job" }, { hostInterface: "free" }] as unknown as readonly [EndpointRow, EndpointRow];
  const state = { now: 0, refused: [] as string[] };
  const endpoints = {
    all: () => rows,
    get: (port: string) => rows.find((row) => row.hostInterface === port),
    watch() {},
  };
  const refusedName = (_: EndpointRow, name: string) => void state.refused.push(name);
  const listsOf = (row: EndpointRow) => (row === rows[0] ? lists : []);
  const deps = {
    clock: { now: () => state.now },
    endpoints,
    domain: "weave.internal",
    hadAllowlists,
    refusedName,
    listsOf,
  };
  return { screen: new AllowlistScreen(deps, (address) => address === "10.32.0.9"), rows, state };
}

test.each([
  ...[
    "api.example.com",
    "a.example.org",
    "a.b.example.org",
    "db",
    "db.weave.internal",
    "cache",
    "cache.weave.internal",
  ].map((name) => [name, true] as const),
  ...[
    "x.api.example.com",
    "example.org",
    "a.example.org.example.net",
    "a.example.org.weave.internal",
    "db.example.net",
    "web",
    undefined,
  ].map((name) => [name, false] as const),
])("a query for %s: %s", (name, isPermitted) => {
  const { screen, rows } = screenOf();
  expect(rows.map((row) => screen.permits(row, name, false))).toEqual([isPermitted, true]);
  expect(screen.permits({ ...rows[0], hostInterface: "gone" }, name, false)).toBe(false);
});

test("the name of a container is not forwarded", () => {
  const { screen, rows } = screenOf();
  expect(rows.map((row) => screen.mayForward(row, "db"))).toEqual([false, true]);
  expect(screen.mayForward(rows[0], "api.example.com")).toBe(true);
});

test.each([
  ["a.example.org", false, [true, true, true], true],
  ["api.example.com", false, [true, false, false], false],
  ["example.net", false, [false, true, false], false],
  ["web", false, [false, true, false], false],
  ["web.weave.internal", true, [false, true, false], false],
  ["web.weave.internal", false, [false, false, false], false],
  ["db.weave.internal", true, [true, true, true], false],
])("%s (of the mesh: %s) under its own list, its network's, and both: %j", (name, isOfMesh, expected, isForwarded) => {
  const screens = [[own], [ofNetwork], [own, ofNetwork]].map((lists) => screenOf(false, lists));
  expect(screens.map(({ screen, rows }) => screen.permits(rows[0], name, isOfMesh))).toEqual(expected);
  expect(screens.every(({ screen, rows }) => screen.mayForward(rows[0], name))).toBe(isForwarded);
});

test("each denied name is reported, and no allowed one", () => {
  const { screen, rows, state } = screenOf();
  for (const name of ["web.weave.internal", "api.example.com", "example.net"]) screen.permits(rows[0], name, false);
  expect(state.refused).toEqual(["web.weave.internal", "example.net"]);
});

test("the query of a container that has ended belongs to no container, also if it ended before the launch", () => {
  const [first, later] = [screenOf(), screenOf(true)];
  expect(["10.32.0.9", "10.32.0.8"].map((client) => first.screen.isUnattributable(client))).toEqual([true, false]);
  later.state.now = 9_000;
  later.screen.begin();
  expect(later.screen.isUnattributable("10.32.0.8")).toBe(true);
  later.state.now += 5_000;
  expect(later.screen.isUnattributable("10.32.0.8")).toBe(false);
});

test("a wildcard matches whole labels only", () => {
  const allowlist = parseAllowlist(["*.cdn.example.org"]);
  expect(entriesFor(allowlist, "a.cdn.example.org", "weave.internal")).toHaveLength(1);
  expect(entriesFor(allowlist, "badcdn.example.org", "weave.internal")).toEqual([]);
});

test("the mesh's domain is appended only to a name without a dot", () => {
  const allowlist = parseAllowlist(["a.cache.weave.internal"]);
  expect(entriesFor(allowlist, "a.cache", "weave.internal")).toEqual([]);
});

test("an address of this host is permitted as a network, and a resolved address keeps its permit", () => {
  const current = permissionsOf(parseAllowlist(["db:5432", "api.example.com"]));
  const sources = {
    resolutions: [{ name: "api.example.com", address: "203.0.113.1" as Ip }],
    inMesh: (name: string) => (name === "db" ? ["10.32.0.1", "10.32.0.5"] : []),
    isOwn: (address: string) => address === "10.32.0.1",
    isPublic: () => true,
    isServer: () => true,
    hostAddresses: [],
  };
  const { networks, addresses } = current(sources);
  expect(networks).toEqual([{ network: "10.32.0.1/32", port: 5432 }]);
  expect(addresses).toEqual([{ address: "203.0.113.1" }, { address: "10.32.0.5", port: 5432 }]);
  expect(current(sources).addresses[0]).toBe(addresses[0]);
});
