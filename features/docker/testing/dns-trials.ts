/** Trials for the rules that redirect the DNS queries of Docker's containers (docker-dns.ts). */
import { linkLocalAddress } from "../../../host/devices/bridge.ts";
import { uncountedPort } from "../../../host/filter/dns-ports.ts";
import { type Layout, type Packet, type SetUp, setUpOf, trials } from "../../../host/testing/packet-bench.ts";
import { dockerDnsRules } from "../docker-dns.ts";

const [server, otherServer] = ["192.168.5.53", "192.168.5.54"];
const routedClient = "10.32.0.2";
const layout: Layout = {
  links: { eth0: { machines: [server, otherServer, "fd05::53"] }, docker0: {}, weave: {}, eth1: {} },
  addresses: { eth0: ["192.168.5.1/24", "fd05::1/64", `${linkLocalAddress}/32`] },
  // Exactly the redirected queries must be in the zone.
  script: `nft 'table inet others {
    chain arriving { type filter hook input priority 0; ct original zone 0 drop; }
    chain leaving { type filter hook postrouting priority 0; ct original zone != 0 drop; }; }'`,
};

/** A header, and the name. */
function queryFor(name: string): string {
  const labels = name.split(".").map((label) => Buffer.concat([Buffer.of(label.length), Buffer.from(label)]));
  return Buffer.concat([Buffer.alloc(12), ...labels, Buffer.alloc(70)]).toString("hex");
}

const redirected = `host to ${linkLocalAddress} port ${uncountedPort}`;
const query: Packet = { from: "docker0", source: "172.17.0.2", target: server, port: 53, payload: queryFor("web") };
const passesWith = (...changes: readonly Partial<Packet>[]) => changes.map((change) => [change, "eth0"] as const);

const all = [
  ...trials(
    "a query for the mesh",
    query,
    redirected,
    ...passesWith({ from: "eth1" }, { from: "host" }, { target: otherServer }, { port: 54 }, { protocol: "tcp" }),
  ),
  ...trials(
    "the query of a container with a route",
    { ...query, from: "weave", source: routedClient },
    redirected,
    ...passesWith(
      { source: "10.32.0.9" },
      { from: "eth1" },
      { target: otherServer },
      { port: 54 },
      { protocol: "tcp" },
    ),
  ),
  ...[1, 2, 62, 63]
    .map((length) => "a".repeat(length))
    .flatMap((label) =>
      trials(
        `a label of ${label.length}`,
        { ...query, payload: queryFor(label) },
        redirected,
        [{ payload: queryFor(`${label}.weave.local`) }, redirected],
        ...passesWith({ payload: queryFor(`${label}.weave.local.example`) }, { payload: queryFor(`${label}.a`) }),
      ),
    ),
  ...trials("the root", { ...query, payload: queryFor("") }, "eth0"),
];

/** No process is in this control group. */
const cgroup = 0x7fff_ffff;
const dns = { domain: "weave.local", bridges: ["docker0"], servers: [server], routedClients: [routedClient], cgroup };
const [table, withoutServers] = [dockerDnsRules(dns, true), dockerDnsRules({ ...dns, servers: [] }, true)];

/** The long chains repeat the same rules for each length of a label, or each level of a control group. Only their last two have mutants. */
const repeated = new Set(
  [table, withoutServers].flatMap(({ chains }) =>
    chains.flatMap(({ rules }) => (rules.length >= 8 ? rules.slice(0, -2) : [])),
  ),
);

const toAnyServer = [
  ...trials(
    "a query for any server",
    { ...query, source: routedClient, target: otherServer },
    redirected,
    ...passesWith({ from: "weave" }, { from: "eth1" }, { port: 54 }, { protocol: "tcp" }),
  ),
  ...trials("a query over IPv6", { ...query, source: "fd17::2", target: "fd05::53" }, "eth0"),
];

export const dockerDnsSetUps: readonly SetUp[] = [
  setUpOf("Docker's queries", layout, [table], all),
  setUpOf("Docker's queries on a host without name servers", layout, [withoutServers], toAnyServer),
].map((setUp) => ({ ...setUp, isFiltered: (rule) => !repeated.has(rule) }));
