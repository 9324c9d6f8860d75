/** The allowlists that are suggested for one container. */
import { expect, test } from "vitest";
import type { AllowlistOwner } from "../../api/allowlists.ts";
import type { FlowEndView, RecordedFlowView } from "../../api/mesh-map.ts";
import { allowlistInLabel } from "../containers/allowlist.ts";
import { allowlistSuggestionOf } from "./allowlist-suggestion.ts";

const job: FlowEndView = { type: "container", name: "job", address: "10.32.0.1", host: "1", namespace: "default" };
const site = (name: string | null, address: string | null): FlowEndView => ({
  type: name === null ? "internet" : "name",
  name,
  address,
  host: null,
});
const mesh = {
  domain: "weave.internal",
  ranges: ["10.32.0.0/12"],
  running: [],
  confinedHosts: new Map(),
  givenNames: new Map(),
};

function flow(to: FlowEndView, protocol: string, port: number | null, more: Partial<RecordedFlowView> = {}) {
  const usual = { verdict: "allowed", policies: [], answered: true, firstMs: 0, lastMs: 0 } as const;
  return { from: job, to, protocol, port, ...usual, ...more };
}

function denial(entry: string, port: number | null, ...lists: readonly AllowlistOwner[]) {
  const missing = lists.map((list) => ({ ...list, entry, state: "missing" as const }));
  return flow(site(null, "192.0.2.9"), "tcp", port, { verdict: "denied", reason: "egress_label", missing });
}

const recordOf = (flows: readonly RecordedFlowView[]) =>
  ({ id: "1", name: "h1", state: "answered", watchedMs: 0, incomplete: [], flows }) as const;

test("an unrestricted container gets what it has used, but no DNS server and no address that never answered", () => {
  const flows = [
    flow(site("api.example.com", "192.0.2.1"), "tcp", 443),
    flow(site(null, "192.0.2.2"), "icmp", null),
    flow({ ...job, name: "db", address: "10.32.0.2" }, "tcp", 5432),
    flow(site("dns.example.net", "192.0.2.53"), "udp", 53),
    flow(site(null, "192.0.2.3"), "tcp", 22, { answered: false }),
    ...["api.example.com", "db", "dns.example.net", "_git._tcp.example.com"].map((name) =>
      flow(site(name, null), "dns", null),
    ),
  ];
  expect(allowlistSuggestionOf(recordOf(flows), [], mesh)).toMatchObject({
    lists: [{ list: null, entries: ["192.0.2.2", "api.example.com:443", "db:5432", "_git._tcp.example.com"] }],
    omitted: [
      { peer: "dns.example.net", reason: "dns-server" },
      { peer: "192.0.2.3", reason: "unanswered" },
    ],
  });
});

test("each list keeps its entries, and gains only what it has denied and still lacks", () => {
  const own = {
    scope: "container",
    name: "job",
    entries: allowlistInLabel("unused.example.com,*.example.org"),
  } as const;
  const ofNetwork = { scope: "host", name: "ci", entries: [] } as const;
  const flows = [
    denial("a.example.com", null, own),
    denial("b.example.com:80", 80, own, ofNetwork),
    denial("added.example.org", null, own),
    denial("elsewhere.example.com", null, { scope: "mesh", name: "ci" }),
    denial("192.0.2.9:53", 53, own),
  ];
  expect(allowlistSuggestionOf(recordOf(flows), [own, ofNetwork], mesh)).toMatchObject({
    lists: [
      { entries: ["unused.example.com", "*.example.org", "a.example.com", "b.example.com:80"] },
      { entries: ["b.example.com:80"] },
    ],
    omitted: [{ port: 53, reason: "dns-server" }],
  });
});

test("a denied query does not widen the entry with a port that the user has added for it", () => {
  const own = { scope: "container", name: "job", entries: allowlistInLabel("a.example.com:443") } as const;
  const flows = [{ ...denial("a.example.com", null, own), protocol: "dns" }];
  expect(allowlistSuggestionOf(recordOf(flows), [own], mesh).lists).toMatchObject([{ added: [] }]);
});
