/** The agent keeps the CNI configuration's `ipFamily` equal to the family of the cluster's Service ranges, and refuses an overlap. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import type { WeaveClient } from "../../../api/client.ts";
import { defaultRange } from "../../../api/defaults.ts";
import type { StatusView } from "../../../api/status.ts";
import { ApiServer } from "../../../kube/api-server.ts";
import { enrol } from "../../../kube/enrolment.ts";
import { NodeNetwork } from "../../../kube/host-network.ts";
import { Nodes } from "../../../kube/nodes.ts";
import { offerServices } from "../../../kube/service-offer.ts";
import { rangeRefusal } from "../../../kube/service-ranges.ts";
import type { Parts } from "../../../kube/surroundings.ts";
import { startApiServer, type TestApiServer } from "./api-server.ts";
import { Refusal } from "./store.ts";

let server: TestApiServer;
let directory: string;
let parts: Parts;
let ipam: { range: string | null; meshId: string | null };
let now: number;
let network: NodeNetwork;

const file = () => join(directory, "10-weave.conflist");
const plugin = () => JSON.parse(readFileSync(file(), "utf8")).plugins[0];
const addRange = (name: string, ...cidrs: string[]) =>
  server.store.create("/apis/networking.k8s.io/v1/servicecidrs", { metadata: { name }, spec: { cidrs } });
const refuseWith = (status: number) =>
  server.onRequest(() => {
    throw new Refusal(status, "refused");
  });

beforeEach(async () => {
  server = await startApiServer();
  directory = mkdtempSync(join(tmpdir(), "weave-family-"));
  ipam = { range: null, meshId: null };
  now = 0;
  const router = { key: "a".repeat(64), excluded: null, configuredRange: "10.32.0.0/12" };
  parts = {
    server: new ApiServer({ url: server.url, authority: undefined, token: () => undefined }),
    router: { call: async () => ({ addresses: [], ready: true, checks: [], router, ipam }) } as unknown as WeaveClient,
    node: "n1",
    nodes: new Nodes(),
    stateDirectory: directory,
    now: () => now,
    say: () => {},
  };
  network = new NodeNetwork(parts, { binDir: directory, confDir: directory });
});

afterEach(async () => {
  await server.close();
  rmSync(directory, { recursive: true });
});

test.each([
  [["10.96.0.0/16"], "IPv4"],
  [["fd96::/112"], "IPv6"],
  [["fd96::/112", "10.96.0.0/16"], undefined],
])("with the ranges %s the family is %s, and no pod starts before it is known", async (cidrs, family) => {
  addRange("kubernetes", ...cidrs);
  await network.reconcile();
  expect(existsSync(file())).toBe(false);
  await network.reconcileServices();
  await network.reconcile();
  expect(plugin().ipFamily).toBe(family);
});

test("a cluster that gains a family gets both, and other keys of the configuration stay", async () => {
  writeFileSync(file(), JSON.stringify({ name: "weave", plugins: [{ type: "weave-net", mtu: 1400 }] }));
  addRange("kubernetes", "10.96.0.0/16");
  await network.reconcileServices();
  expect(plugin()).toEqual({ type: "weave-net", mtu: 1400, ipFamily: "IPv4" });
  addRange("second", "fd96::/112");
  await network.reconcileServices();
  expect(plugin()).toEqual({ type: "weave-net", mtu: 1400 });
});

test("a failure of the API server changes nothing, and one without ServiceCIDRs means both families", async () => {
  addRange("kubernetes", "fd96::/112");
  await network.reconcileServices();
  await network.reconcile();
  refuseWith(503);
  await expect(network.reconcileServices()).rejects.toThrow(/503/);
  expect(plugin().ipFamily).toBe("IPv6");
  refuseWith(404);
  await network.reconcileServices();
  expect(plugin().ipFamily).toBeUndefined();
});

function addNode(address = "192.168.1.2"): () => string {
  const node = { metadata: { name: "n1" }, status: { addresses: [{ type: "InternalIP", address }] } };
  server.store.create("/api/v1/nodes", node);
  parts.nodes.replace([node]);
  return () => JSON.stringify(server.store.get("/api/v1/nodes/n1"));
}

test.each([
  ["10.43.0.0/16", "192.168.1.2", false, "10.42.0.0/16"],
  ["10.43.0.0/16", "10.42.0.7", false, "10.244.0.0/16"],
  ["10.43.0.0/16", "192.168.1.2", true, "10.48.0.0/12"],
  ["10.0.0.0/8", "192.168.1.2", false, "172.24.0.0/14"],
])("with Services in %s and a node at %s (secondary: %s) it names %s", async (cidr, address, isSecondary, free) => {
  addRange("kubernetes", "fd96::/112", cidr);
  const node = addNode(address);
  await expect(enrol({ ...parts, isSecondary })).rejects.toThrow(
    `reuse-values with --set options.ipalloc-range=${free}`,
  );
  expect(node()).not.toContain("router-key");
});

test("without ServiceCIDRs the address of the API server's Service reveals the overlap", async () => {
  addNode();
  refuseWith(404);
  await expect(enrol({ ...parts, apiServiceAddress: "10.43.0.1" })).rejects.toThrow("range=10.42.0.0/16");
});

test("a ServiceCIDR that is added inside the range keeps new pods away until it is deleted", async () => {
  ipam = { range: "10.42.0.0/16", meshId: "1" };
  const node = addNode();
  const condition = async () => {
    await network.reconcileServices();
    await network.reconcile();
    now += 30_000;
    await network.reconcile();
    await network.tell();
    return node();
  };
  addRange("kubernetes", "10.43.0.0/16");
  expect(await condition()).toContain("WeaveWorks");
  addRange("second", "10.42.8.0/24");
  expect(await condition()).toMatch(/WeaveRangeRefused.*10\.42\.8\.0\/24.*Delete that ServiceCIDR/);
  server.store.delete("/apis/networking.k8s.io/v1/servicecidrs/second");
  expect(await condition()).toContain("WeaveWorks");
});

test.each([
  ["10.43.0.0/16", "10.32.0.0/12", "k3s server --cluster-cidr=10.32.0.0/12 --service-cidr=10.96.0.0/16"],
  ["10.96.0.0/16", "10.200.0.0/16", "--set options.ipalloc-range=10.200.0.0/16"],
])(
  "with Services at %s a node does not join a mesh at %s, and names the flags that fit",
  async (services, invitedRange, flags) => {
    addRange("kubernetes", services);
    parts.nodes.replace([{ metadata: { name: "n1" } }]);
    const membership = { invitedRange, recoveryKey: () => undefined, hasNewToken: () => false };
    await expect(enrol({ ...parts, membership })).rejects.toThrow(flags);
  },
);

/** The offers that the router gets. */
async function offersBy(apiServiceAddress: string, domain: string | undefined): Promise<readonly unknown[]> {
  const offers: unknown[] = [];
  const call = async (_route: string, { offer }: { offer: unknown }) => ({ client: null, count: offers.push(offer) });
  await offerServices({ ...parts, apiServiceAddress, router: { call } as unknown as WeaveClient }, domain);
  return offers;
}

test("the agent offers the IPv4 ranges with the DNS server of the first one, and otherwise withdraws the offer", async () => {
  addRange("extra", "172.21.0.0/24");
  addRange("kubernetes", "fd96::/112", "172.20.0.0/16");
  const offer = { domain: "shop.local", ranges: ["172.21.0.0/24", "172.20.0.0/16"], resolver: "172.20.0.10" };
  expect(await offersBy("172.20.0.1", "shop.local")).toEqual([offer]);
  expect(await offersBy("172.20.0.1", undefined)).toEqual([undefined]);
});

test.each([
  ["k3s", "10.42.0.0/16", "10.43.0.0/16"],
  ["kubeadm", "10.244.0.0/16", "10.96.0.0/12"],
])("the default range avoids the pods and the Services of %s", (_distribution, ...ranges) => {
  const status = { router: { configuredRange: defaultRange }, ipam: { range: null } } as StatusView;
  expect(rangeRefusal(parts, ranges, status)).toBe("");
});

test("without ServiceCIDRs the agent offers only a usual range", async () => {
  refuseWith(404);
  expect(await offersBy("10.43.0.1", "cluster.local")).toMatchObject([
    { ranges: ["10.43.0.0/16"], resolver: "10.43.0.10" },
  ]);
  await expect(offersBy("172.20.0.1", "cluster.local")).rejects.toThrow("Before Kubernetes 1.33");
});

test("the agent refuses to offer only a part of the ranges", async () => {
  for (let at = 0; at < 9; at++) addRange(`range-${at}`, `172.20.${at}.0/24`);
  await expect(offersBy("172.20.0.1", "shop.local")).rejects.toThrow("has 9 IPv4 Service ranges");
});
