/** The agent on a node with faults, and the events that wake it. */
import {
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { WeaveClient } from "../../../api/client.ts";
import { networkFile, placePlugins } from "../../../host/runtimes/cni-files.ts";
import { type AgentOptions, startAgent } from "../../../kube/agent.ts";
import { ApiServer } from "../../../kube/api-server.ts";
import { NodeNetwork } from "../../../kube/host-network.ts";
import { Nodes } from "../../../kube/nodes.ts";
import { serviceRangesPath } from "../../../kube/service-ranges.ts";
import { startApiServer, type TestApiServer } from "./api-server.ts";
import { Refusal } from "./store.ts";

// All pauses are 50 times shorter.
vi.mock("node:timers/promises", () => ({
  setTimeout: (ms: number) => new Promise((done) => setTimeout(done, ms / 50)),
}));

let server: TestApiServer;
let options: AgentOptions;
let ending: AbortController;
let log: string[];

const soon = <T>(read: () => T) => expect.poll(read, { timeout: 20_000 });
const ownNode = () => JSON.stringify(server.store.get("/api/v1/nodes/n1"));
const asked = (path: string) => server.requests.filter((line) => line.startsWith(`GET ${path}`)).length;
const refuse = (path: string, status: number) =>
  server.onRequest((line) => {
    if (line.includes(path)) throw new Refusal(status, "refused");
  });

beforeEach(async () => {
  server = await startApiServer();
  server.store.create("/api/v1/nodes", { metadata: { name: "n1" } });
  ending = new AbortController();
  const lines: string[] = [];
  log = lines;
  const directory = mkdtempSync(join(tmpdir(), "weave-agent-"));
  const status = { router: { key: "own", excluded: null }, ipam: { meshId: "1", range: "10.32.0.0/12" } };
  options = {
    server: new ApiServer({ url: server.url, authority: undefined, token: () => undefined }),
    router: { call: async () => ({ addresses: [], checks: [], ...status }) } as unknown as WeaveClient,
    node: "n1",
    directories: { binDir: join(directory, "bin"), confDir: join(directory, "net.d") },
    stateDirectory: directory,
    say: (_level, event, facts) => void lines.push(`${event} ${JSON.stringify(facts)}`),
  };
});

afterEach(async () => {
  ending.abort();
  vi.restoreAllMocks();
  await server.close();
  rmSync(options.stateDirectory, { recursive: true });
});

test("a plugin is written only if its bytes differ, so a restart needs no disk space", () => {
  const [file = ""] = placePlugins(options.directories);
  const [{ ino }, bytes] = [statSync(file), readFileSync(file)];
  placePlugins(options.directories);
  expect(statSync(file).ino).toBe(ino);
  writeFileSync(file, Buffer.from(bytes).fill("other", bytes.length - 5));
  placePlugins(options.directories);
  expect(readFileSync(file).equals(bytes)).toBe(true);
});

test.each(["binDir", "confDir"] as const)(
  "a %s that cannot be written keeps pods away until it can",
  async (directory) => {
    const now = performance.now.bind(performance);
    vi.spyOn(performance, "now").mockImplementation(() => 50 * now());
    symlinkSync("missing/folder", options.directories[directory]);
    await startAgent(options, ending.signal);
    await soon(ownNode).toMatch(/WeaveDown.*cannot install the CNI files in/);
    expect(existsSync(networkFile(options.directories))).toBe(false);
    unlinkSync(options.directories[directory]);
    await soon(ownNode).toContain("WeaveWorks");
    expect(existsSync(join(options.directories.binDir, "weave-net"))).toBe(true);
  },
);

test("an upgrade of kubelet makes the agent ask for ServiceCIDRs again", async () => {
  refuse(serviceRangesPath, 404);
  await startAgent(options, ending.signal);
  await soon(ownNode).toContain("WeaveWorks");
  await soon(() => asked(serviceRangesPath)).toBeGreaterThanOrEqual(3);
  server.onRequest(() => {});
  server.store.create(serviceRangesPath, { metadata: { name: "kubernetes" }, spec: { cidrs: ["fd96::/112"] } });
  server.store.patch("/api/v1/nodes/n1", { status: { nodeInfo: { kubeletVersion: "v1.33.0" } } }, true);
  await soon(() => readFileSync(networkFile(options.directories), "utf8")).toContain("IPv6");
});

test("without inotify the agent keeps checking", async () => {
  const network = new NodeNetwork({ ...options, nodes: new Nodes(), now: () => 0 }, options.directories);
  writeFileSync(options.directories.confDir, "");
  network.watchFiles(() => {}, ending.signal);
  rmSync(options.directories.confDir);
  await network.reconcileServices();
  expect(await network.reconcile()).toBe("waiting");
  expect(existsSync(networkFile(options.directories))).toBe(true);
});

test("the agent contradicts the controller only after it has worked for 10 seconds", async () => {
  const [nodes, clock] = [new Nodes(), { now: 0 }];
  const conditions = [{ type: "NetworkUnavailable", status: "True", reason: "WeaveRouterNotReady" }];
  nodes.replace([{ metadata: { name: "n1" }, status: { conditions } }]);
  const network = new NodeNetwork({ ...options, nodes, now: () => clock.now }, options.directories);
  await network.reconcileServices();
  await network.reconcile();
  for (clock.now of [0, 9_999]) expect(await network.tell()).toBe("waiting");
  expect(ownNode()).not.toContain("WeaveWorks");
  clock.now = 10_000;
  await network.tell();
  expect(ownNode()).toContain("WeaveWorks");
});

test.each([
  ["starts", true],
  ["datapath", false],
])("while the router's check %s fails, the node's network counts as working: %s", async (name, works) => {
  const status = await options.router.call("GET /v1/status");
  const checks = [{ name, ok: false, detail: "it fails" }];
  const router = { call: async () => ({ ...status, checks }) } as unknown as WeaveClient;
  const [nodes, clock] = [new Nodes(), { now: 0 }];
  nodes.replace([{ metadata: { name: "n1" } }]);
  const network = new NodeNetwork({ ...options, router, nodes, now: () => clock.now }, options.directories);
  await network.reconcileServices();
  for (clock.now of [0, 60_000]) await network.reconcile();
  await network.tell();
  expect(ownNode()).toMatch(works ? /WeaveWorks/ : /WeaveDown.*it fails/);
});

test("a failure that repeats is logged once", async () => {
  refuse("/api/v1/nodes", 503);
  await startAgent(options, ending.signal);
  await soon(() => asked("/api/v1/nodes")).toBeGreaterThan(3);
  expect(log.filter((line) => line.startsWith("cluster-unknown"))).toHaveLength(1);
});

test("the log names an object that cannot be read", async () => {
  server.store.create("/api/v1/namespaces/shop/pods", { metadata: { name: "odd", namespace: "shop" } });
  await startAgent(options, ending.signal);
  await soon(() => log.join()).toContain("cannot read /api/v1/pods: object shop/odd: ");
});
