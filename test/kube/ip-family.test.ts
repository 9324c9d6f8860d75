/** The agent keeps the CNI configuration's `ipFamily` equal to the family of the cluster's Service ranges. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import type { WeaveClient } from "../../api/client.ts";
import { ApiServer } from "../../kube/api-server.ts";
import { HostNetwork } from "../../kube/host-network.ts";
import { Nodes } from "../../kube/nodes.ts";
import { startApiServer, type TestApiServer } from "./api-server.ts";
import { Refusal } from "./store.ts";

let server: TestApiServer;
let folder: string;
let network: HostNetwork;

const file = () => join(folder, "10-weave.conflist");
const plugin = () => JSON.parse(readFileSync(file(), "utf8")).plugins[0];
const addRange = (name: string, ...cidrs: string[]) =>
  server.store.create("/apis/networking.k8s.io/v1/servicecidrs", { metadata: { name }, spec: { cidrs } });
const refuseWith = (status: number) =>
  server.onRequest(() => {
    throw new Refusal(status, "refused");
  });

beforeEach(async () => {
  server = await startApiServer();
  folder = mkdtempSync(join(tmpdir(), "weave-family-"));
  const parts = {
    server: new ApiServer({ url: server.url, authority: undefined, token: () => undefined }),
    router: { call: async () => ({ addresses: [], ready: true, checks: [] }) } as unknown as WeaveClient,
    node: "n1",
    nodes: new Nodes(),
    stateDirectory: folder,
    now: () => 0,
    say: () => {},
  };
  network = new HostNetwork(parts, { binDir: folder, confDir: folder });
});

afterEach(async () => {
  await server.close();
  rmSync(folder, { recursive: true });
});

test.each([
  [["10.96.0.0/16"], "IPv4"],
  [["fd96::/112"], "IPv6"],
  [["fd96::/112", "10.96.0.0/16"], undefined],
])("with the ranges %s the family is %s, and no pod starts before it is known", async (cidrs, family) => {
  addRange("kubernetes", ...cidrs);
  await network.look();
  expect(existsSync(file())).toBe(false);
  await network.followFamily();
  await network.look();
  expect(plugin().ipFamily).toBe(family);
});

test("a cluster that gains a family gets both, and other keys of the configuration stay", async () => {
  writeFileSync(file(), JSON.stringify({ name: "weave", plugins: [{ type: "weave-net", mtu: 1400 }] }));
  addRange("kubernetes", "10.96.0.0/16");
  await network.followFamily();
  expect(plugin()).toEqual({ type: "weave-net", mtu: 1400, ipFamily: "IPv4" });
  addRange("second", "fd96::/112");
  await network.followFamily();
  expect(plugin()).toEqual({ type: "weave-net", mtu: 1400 });
});

test("a failure of the API server changes nothing, and one without ServiceCIDRs means both families", async () => {
  addRange("kubernetes", "fd96::/112");
  await network.followFamily();
  await network.look();
  refuseWith(503);
  await expect(network.followFamily()).rejects.toThrow(/503/);
  expect(plugin().ipFamily).toBe("IPv6");
  refuseWith(404);
  await network.followFamily();
  expect(plugin().ipFamily).toBeUndefined();
});
