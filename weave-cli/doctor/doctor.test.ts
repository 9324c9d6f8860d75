/** Findings from the facts of real hosts: each problem has its code, and a healthy host has none. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { kernelOptions } from "../../host/kernel/options.ts";
import { ownClockFinding } from "./clock.ts";
import { cniFindings } from "./cni.ts";
import { causesFirst, type Finding, fail, warn } from "./finding.ts";
import { listenersIn } from "./inspect.ts";
import { type KernelFacts, kernelFindings } from "./kernel.ts";
import { type PathFacts, pathFindings } from "./paths.ts";
import { type ResourceFacts, resourceFindings } from "./resources.ts";
import { type StateFacts, stateFindings } from "./state.ts";
import { type UnderlayFacts, underlayFindings } from "./underlay.ts";

const problems = (findings: readonly Finding[]) =>
  findings.filter(({ level }) => level !== "ok").map(({ code, level }) => `${level} ${code}`);

const kernel: KernelFacts = { requirements: [], missingOptions: [], forwards: true, isInUserNamespace: false };
const underlay: UnderlayFacts = {
  port: 6783,
  listeners: [],
  ours: [],
  orphanedDatapath: undefined,
  devices: [{ name: "eth0", mtu: 1_500, isTunnel: false }],
  overlayMtu: 1_376,
  tunnelBytes: 124,
  range: "10.32.0.0/12",
  rangeUse: { conflicts: [], widerRoutes: [] },
};
const tailscale = { name: "tailscale0", mtu: 1_280, isTunnel: true };
const resources: ResourceFacts = {
  memoryAvailableBytes: 4e9,
  connections: { tracked: 700, max: 1_000 },
  running: false,
};
const directory: StateFacts = {
  path: "/var/lib/weave",
  isRoot: true,
  exists: true,
  writable: true,
  freeBytes: 1e10,
  freeFiles: 1e6,
  identityMode: 0o100600,
  refusals: [],
};
const underlayPath: PathFacts = {
  name: "h2 (10.0.0.2)",
  mtu: 1_500,
  isConnected: true,
  dialled: "open",
  cannotDialUs: false,
  droppedOn: undefined,
  lost: 0.01,
};
const underlayPaths = (...changed: readonly Partial<PathFacts>[]) =>
  pathFindings({
    underlayPaths: changed.map((change) => ({ ...underlayPath, ...change })),
    packetBytes: 1_500,
    tunnelBytes: 124,
    port: 6783,
  });

describe("a sound host", () => {
  test("has no problem", () => {
    const all = [
      kernelFindings(kernel),
      stateFindings(directory),
      underlayPaths({}, { name: "h3 (10.0.0.3)", mtu: undefined, dialled: undefined }),
      underlayFindings(underlay),
      resourceFindings(resources),
    ].flat();
    // h3 answers no ping.
    expect(problems(all)).toEqual(["unchecked path-mtu"]);
    expect(all.length).toBeGreaterThan(10);
  });
});

test.each<[string, readonly Finding[]]>([
  ["kernel", kernelFindings({ ...kernel, missingOptions: undefined })],
  ["state-files", stateFindings({ ...directory, isRoot: false, writable: false })],
  ["disk", stateFindings({ ...directory, freeBytes: undefined })],
  ["memory", resourceFindings({ ...resources, memoryAvailableBytes: undefined })],
  ["control-port", underlayFindings({ ...underlay, listeners: undefined })],
  ["range", underlayFindings({ ...underlay, rangeUse: undefined })],
  ["underlay-mtu", underlayFindings({ ...underlay, devices: [] })],
  ["loss", underlayPaths({ lost: undefined })],
])("the check %s does not pass without its fact", (code, findings) => {
  expect(problems(findings)).toEqual([`unchecked ${code}`]);
  expect(findings.filter((finding) => finding.code === code)).toHaveLength(1);
});

describe("each problem is named, with why and what to do", () => {
  test.each<[string, readonly Finding[], readonly string[]]>([
    [
      "no bridge, no nftables",
      kernelFindings({
        ...kernel,
        missingOptions: [kernelOptions.bridge, kernelOptions.inetTables, kernelOptions.vxlan],
      }),
      ["fail kernel", "fail kernel"],
    ],
    ["a port that was closed from there", underlayPaths({ cannotDialUs: true }), []],
    [
      "a host that is not there, before a launch",
      underlayPaths({ isConnected: false, dialled: "silent" }),
      ["warn tcp"],
    ],
    ["one that has no router yet", underlayPaths({ isConnected: false, dialled: "refused" }), []],
    ["a bad cable", underlayPaths({ lost: 0.1 }), ["warn loss"]],
    [
      "an underlay that no IPv6 would take",
      underlayFindings({ ...underlay, devices: [{ name: "ppp0", mtu: 500, isTunnel: false }] }),
      ["fail underlay-mtu"],
    ],
    ["a VPN with its usual MTU", underlayFindings({ ...underlay, devices: [tailscale] }), []],
    [
      "an uplink with a small MTU beside a VPN",
      underlayFindings({ ...underlay, devices: [{ name: "eth0", mtu: 1_400, isTunnel: false }, tailscale] }),
      ["warn underlay-mtu"],
    ],
    ["a gateway that does not forward", kernelFindings({ ...kernel, forwards: false }), ["fail ip-forward"]],
    [
      "many connections",
      resourceFindings({ ...resources, connections: { tracked: 950, max: 1_000 } }),
      ["warn conntrack"],
    ],
    ["little memory", resourceFindings({ ...resources, memoryAvailableBytes: 1e8 }), ["warn memory"]],
    ["a clock without a battery", [ownClockFinding(0)], ["warn clock"]],
    ["a clock that is older than weave", [ownClockFinding(Date.UTC(2026, 0) - 1)], ["warn clock"]],
    ["a clock in weave's first year", [ownClockFinding(Date.UTC(2026, 0))], []],
    ["a read-only disk", stateFindings({ ...directory, writable: false, freeBytes: 0 }), ["fail state-directory"]],
    ["a disk with too many files", stateFindings({ ...directory, freeFiles: 0 }), ["fail disk"]],
    ["a disk that is nearly full", stateFindings({ ...directory, freeBytes: 1e8 }), ["warn disk"]],
    ["a key that others can read", stateFindings({ ...directory, identityMode: 0o100644 }), ["fail identity-file"]],
  ])("%s", (_, findings, expected) => {
    expect(problems(findings)).toEqual(expected);
    for (const { level, why, next } of findings) expect(level === "ok" || (why !== "" && next !== "")).toBe(true);
  });

  test("a router's own sockets are no problem", () => {
    const listeners = listenersIn('udp UNCONN 0 0 0.0.0.0:6783 0.0.0.0:* users:(("node",pid=7,fd=20))');
    expect(listeners).toEqual([{ protocol: "udp", address: "0.0.0.0", port: 6783, program: "node", pid: 7 }]);
    expect(problems(underlayFindings({ ...underlay, listeners, ours: [5, 7] }))).toEqual([]);
  });
});

test("a cause comes before its consequences, also if it is only a warning", () => {
  const texts = ["", "", ""] as const;
  const findings = [
    warn("router", ...texts),
    fail("peers", ...texts),
    warn("udp", ...texts),
    fail("firewall-udp-output", ...texts),
  ];
  expect(problems(causesFirst(findings))).toEqual([
    "fail firewall-udp-output",
    "warn udp",
    "fail peers",
    "warn router",
  ]);
});

test("a CNI configuration that runtimes take before weave's is named, where weave's is installed", () => {
  const directory = mkdtempSync(join(tmpdir(), "weave-doctor-"));
  const found = (...files: readonly string[]) => {
    for (const file of files) writeFileSync(join(directory, file), "{}");
    return problems(cniFindings(directory));
  };
  try {
    expect(found("05-cilium.conflist")).toEqual([]);
    expect(found("10-weave.conflist")).toEqual(["warn cni"]);
    rmSync(join(directory, "05-cilium.conflist"));
    expect(found("20-other.conf", "00-notes.txt")).toEqual([]);
    expect(problems(cniFindings(join(directory, "none")))).toEqual([]);
  } finally {
    rmSync(directory, { recursive: true });
  }
});
