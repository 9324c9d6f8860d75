/** The contents of a scrape: names and limits. */

import { get } from "node:http";
import { expect, test } from "vitest";
import { unmeasured } from "../../api/host-path.ts";
import type { PolicyStateView, PolicyView } from "../../api/policy.ts";
import type { DatapathPeerView, StatusView } from "../../api/status.ts";
import { withReading } from "../../base/metric.ts";
import { namesMetrics } from "../../features/dns/metrics.ts";
import { policyMetrics, rulesMax } from "../../features/policy/metrics.ts";
import { metrics } from "./metrics.ts";
import { metricsText, serveMetrics } from "./metrics-server.ts";
import { peersWithMetricsMax } from "./peer-metrics.ts";
import type { MetricsReading } from "./reading.ts";

const peerView = (number: number): DatapathPeerView => ({
  id: `02:00:00:00:00:${String(number).padStart(2, "0")}`,
  name: `h${number}`,
  path: "sleeve",
  via: null,
  why: "the direct path is responding",
  suite: "nacl",
  refusal: null,
  mtu: 1_500,
  mtuState: "complete",
  rttMicros: 250,
  echoMs: 200,
  framesIn: number,
  framesOut: 2,
  bytesIn: 1_000 * number,
  bytesOut: 200,
  relayed: 0,
  relayedBytes: 0,
  relayedForBytes: 0,
  probes: 10,
  probesLost: 1,
  drops: { dropBadTag: 3 },
  fast: { bytesIn: 7_000, bytesOut: null, probes: 20, probesLost: 2, rttMicros: 80 },
  candidates: [{ path: "sleeve", state: "in-use", why: "", blocked: null, ...unmeasured, rttMicros: 250, loss: 0.25 }],
});

function reading(peers: readonly DatapathPeerView[]): MetricsReading {
  const status = {
    router: { version: "1.2.3", uptimeMs: 1_500, encryption: true, fenced: null, warnings: [] },
    peers: [],
    connections: [],
    targets: [],
    ipam: { state: "ready", allocated: 2, disputed: [], owners: [] },
    gossip: {
      quarantined: {},
      refused: {},
      queueBytes: 0,
      slowNeighbours: 0,
      overBudget: ["h2"],
      counters: { sent: 4 },
    },
    datapath: {
      floodFilter: { dropped: 0 },
      running: true,
      starts: 1,
      macs: 3,
      drops: { no_route: 2 },
      totals: { framesFromTap: 7, dropNoRoute: 2, macsLearned: 5 },
      peers,
    },
  } as unknown as StatusView;
  const ready = { ready: true, checks: [{ name: "bridge", ok: true, detail: "" }] } as const;
  return {
    status,
    ready,
    hosts: [],
    features: [],
    ignoredErrors: new Map([["policy-is-retried", 2]]),
    events: { "direct-path-died": 1 },
    residentBytes: 1,
    cpuSeconds: 1,
  };
}

test("a scrape has the numbers in base units, with reasons and directions as labels", () => {
  const { text } = metricsText(reading([peerView(1)]));
  const labels = 'peer="02:00:00:00:00:01",name="h1"';
  for (const line of [
    'weave_build_info{version="1.2.3"} 1',
    'weave_ignored_errors_total{reason="policy-is-retried"} 2',
    "weave_uptime_seconds 1.5",
    'weave_datapath_dropped_packets_total{reason="no_route"} 2',
    'weave_datapath_events_total{event="macs_learned"} 5',
    `weave_peer_rtt_seconds{${labels}} 0.00025`,
    `weave_peer_loss_ratio{${labels}} 0.25`,
    `weave_peer_dropped_packets_total{${labels},reason="bad_tag"} 3`,
    `weave_peer_path{${labels},path="direct"} 1`,
    `weave_peer_path{${labels},path="relayed"} 0`,
    `weave_peer_probes_lost_total{${labels}} 1`,
    "weave_peers_omitted 0",
  ])
    expect(text.split("\n")).toContain(line);
});

test("the peers with most traffic have series, and the others are counted", () => {
  const { text } = metricsText(reading(Array.from({ length: peersWithMetricsMax + 5 }, (_, at) => peerView(at))));
  expect(text.split("\n").filter((line) => line.startsWith("weave_peer_rtt_seconds{"))).toHaveLength(
    peersWithMetricsMax,
  );
  expect(text).toContain(`name="h${peersWithMetricsMax + 4}"`);
  expect(text).not.toContain('name="h0"');
  expect(text).toContain("weave_peers_omitted 5");
});

test("a name of any text stays within its quotes", () => {
  const { text } = metricsText(reading([{ ...peerView(1), name: 'a"b\\c\nd' }]));
  expect(text.split("\n")).toContain('weave_peer_mtu_bytes{peer="02:00:00:00:00:01",name="a\\"b\\\\c\\nd"} 1500');
});

const inForce = { state: "in-force", problem: null } as const;

function policyReading(rules: number, state: PolicyStateView = inForce): MetricsReading {
  const policy = (name: string, pods: readonly string[]): PolicyView => ({
    namespace: "shop",
    name,
    directions: ["ingress"],
    pods,
    subjects: { selector: "app=db in the namespace shop", count: 1, offline: 0, hidden: 0 },
    rules: Array.from({ length: rules }, (_, at) => ({
      rule: `ingress ${at + 1}`,
      selections: [],
      otherPeers: [],
      ports: null,
      connections: at,
    })),
  });
  const policies = [policy("here", ["shop/db"]), policy("elsewhere", [])];
  return {
    ...reading([]),
    features: withReading(policyMetrics, { policy: { ...state, dropped: { egress: null, ingress: 5 }, policies } }),
  };
}
const policyLines = (of: MetricsReading) =>
  metricsText(of)
    .text.split("\n")
    .filter((line) => line.startsWith("weave_policy_"));

test("policies are counted by rule where they select a pod of this host", () => {
  expect(policyLines(policyReading(2))).toEqual([
    "weave_policy_in_force 1",
    'weave_policy_allowed_connections_total{policy="shop/here",rule="ingress 2"} 1',
    'weave_policy_allowed_connections_total{policy="shop/here",rule="ingress 1"} 0',
    "weave_policy_rules_omitted 0",
  ]);
  expect(policyLines(policyReading(1, { state: "failing", problem: "nft" }))[0]).toBe("weave_policy_in_force 0");
  expect(policyLines(policyReading(0, { state: "unused", problem: null }))).toEqual([]);
});

test("the rules that allowed most have series, and the others are counted", () => {
  const lines = policyLines(policyReading(rulesMax + 5));
  const rules = lines.filter((line) => line.includes('rule="'));
  expect(rules).toHaveLength(rulesMax);
  expect(rules.at(-1)).toBe('weave_policy_allowed_connections_total{policy="shop/here",rule="ingress 6"} 5');
  expect(lines.at(-1)).toBe("weave_policy_rules_omitted 5");
});

test("another host can neither repeat a series nor choose long or arbitrary labels", () => {
  const port = { address: "x".repeat(64), hostPorts: "80/tcp", ports: "80/tcp", name: "\n".repeat(512), target: null };
  const details = {
    version: "see https://example.com",
    containers: [],
    published: [port, port, { ...port, hostPorts: "eighty" }].map((published) => ({ ...published, dead: false })),
    warningCounts: [{ kind: "other", count: 1 } as const, { kind: "other", count: 1 } as const],
  };
  const host = { id: "02:00:00:00:00:02", name: "h2", downSince: null, ephemeral: false, confined: true, details };
  const lines = metricsText({ ...reading([]), hosts: [host] }).text.split("\n");
  expect(lines.filter((line) => line.includes('host="h2"'))).toEqual([
    'weave_host_over_budget{host="h2"} 1',
    'weave_host_info{host="h2",version="invalid",ephemeral="false",confined="true"} 1',
    'weave_warnings{host="h2",kind="other"} 1',
    `weave_published_port_up{host="h2",address="",port="80/tcp",container="${"?".repeat(253)}"} 1`,
  ]);
});

test("what has no value has no sample", () => {
  const { text } = metricsText(reading([{ ...peerView(1), rttMicros: null }]));
  expect(text).toContain("# TYPE weave_peer_rtt_seconds gauge\n# HELP");
});

test("names follow the conventions", () => {
  for (const { name, kind } of [...metrics, ...policyMetrics, ...namesMetrics])
    expect(name).toMatch(kind === "counter" ? /^weave_\w+_total$/ : /^weave_(?!.*_total$)\w+$/);
});

test("over HTTP: metrics, readiness as a status, nothing else; a port that is taken is a warning", async () => {
  const at = { host: "127.0.0.1", port: 23_000 + (process.pid % 3_000) };
  let ready = false;
  const sources = {
    metrics,
    reading: async () => reading([peerView(1)]),
    ready: async () => ({ ready, checks: [] }),
  };
  const server = await serveMetrics(at, sources);
  expect(server.warning).toBeUndefined();
  const ask = async (path: string) => {
    const response = await fetch(`http://127.0.0.1:${at.port}${path}`);
    return [response.status, await response.text()] as const;
  };
  expect((await ask("/metrics"))[1]).toContain("# HELP weave_ready ");
  expect((await ask("/ready"))[0]).toBe(503);
  ready = true;
  expect(await ask("/ready")).toEqual([200, '{"ready":true,"checks":[]}\n']);
  expect((await ask("/v1/status"))[0]).toBe(404);
  const asks = (host: string) =>
    new Promise((resolve, reject) => {
      get({ ...at, path: "/metrics", headers: { host } }, (response) => resolve(response.resume().statusCode)).on(
        "error",
        reject,
      );
    });
  expect(await asks(`localhost:${at.port}`)).toBe(200);
  expect(await asks(`[::1]:${at.port}`)).toBe(200);
  expect(await asks(`rebound.example:${at.port}`)).toBe(421);
  const second = await serveMetrics(at, sources);
  expect(second.warning).toMatch(/EADDRINUSE.*--metrics-address/);
  server.close();
});
