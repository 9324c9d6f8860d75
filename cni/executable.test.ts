/** The executable alone: without a router containers can be stopped, and all else waits for one. Needs root. */
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Cidr } from "../base/address.ts";
import { attachContainer } from "../host/containers/attach.ts";
import { writeRow } from "../host/containers/endpoint-files.ts";
import { ensureBridge, overlayBridge } from "../host/devices/bridge.ts";
import { run } from "../host/run.ts";
import { placePlugins } from "../host/runtimes/cni-files.ts";
import { type ScratchNamespace, scratchNamespace } from "../host/testing/scratch-namespace.ts";

const standardPlugins = "/usr/lib/cni";
const network = { cniVersion: "1.0.0", name: "weave" };
let directory: string;
let host: ScratchNamespace;

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), "weave-cni-"));
  placePlugins({ binDir: directory, confDir: directory });
  host = await scratchNamespace("host");
  await ensureBridge(host.kernel, { name: overlayBridge, mac: "02:00:00:00:00:01", mtu: 1400, gsoMaxSize: 62_400 });
  await host.spoofing.restorePorts(new Map());
});
afterAll(async () => {
  await host[Symbol.asyncDispose]();
  rmSync(directory, { recursive: true });
});

async function call(plugin: string, command: string, config: object, name = "eth0") {
  const environment = {
    CNI_COMMAND: command,
    CNI_CONTAINERID: "pod",
    CNI_NETNS: "/run/netns/none",
    CNI_IFNAME: name,
    CNI_PATH: `${directory}:${standardPlugins}`,
    WEAVE_RUN_DIR: directory,
  };
  const options = { netns: host.path, environment, input: JSON.stringify(config), acceptStatus: [0, 1] };
  const { status, stdout } = await run(plugin, [], options);
  return { status, output: stdout === "" ? undefined : (JSON.parse(stdout) as object) };
}
const weaveNet = (command: string, config: object, name?: string) =>
  call(join(directory, "weave-net"), command, config, name);
const done = { status: 0, output: undefined };

async function attach(pod: ScratchNamespace, name: string, last: number): Promise<void> {
  const addresses: readonly Cidr[] = [{ address: 0x0a20_0000 + last, prefixLength: 12 }];
  const request = { netns: pod.path, containerId: "pod", interface: name, addresses, ipv6: [], mtu: 1400 };
  writeRow(join(directory, "endpoints"), await attachContainer(host.spoofing, { ...request, network: 0 }, []));
}

test("DEL takes away the container's interface, and no other", async () => {
  await using pod = await scratchNamespace("pod");
  for (const [at, name] of ["eth0", "eth", "eth1"].entries()) await attach(pod, name, at + 1);
  const interfaces = async () => (await pod.run("ip", "-o", "link")).stdout.match(/eth\d?(?=@)/g);
  expect(await interfaces()).toHaveLength(3);
  expect(await weaveNet("DEL", network)).toEqual(done);
  expect((await interfaces())?.toSorted()).toEqual(["eth", "eth1"]);
  expect(await weaveNet("DEL", network)).toEqual(done);
});

test("DEL gives another plugin's addresses back to it, and fails as that fails", async () => {
  const range = { subnet: "10.9.0.0/24", type: "none" };
  const ipam = { ranges: [[range]], dataDir: join(directory, "leases"), type: "host-local" };
  const config = { args: { ipam: { type: "none" } }, ...network, ipam };
  const leases = () => readdirSync(join(directory, "leases", "weave")).filter((name) => name.startsWith("10."));
  expect((await call(join(standardPlugins, "host-local"), "ADD", config)).status).toBe(0);
  expect(leases()).toEqual(["10.9.0.2"]);
  expect(await weaveNet("DEL", config)).toEqual(done);
  expect(leases()).toEqual([]);
  const wrong = { ...network, ipam: { type: "host-local" } };
  expect(await weaveNet("DEL", wrong)).toMatchObject({ status: 1, output: { msg: expect.stringMatching(/range/i) } });
  const nowhere = { ...network, ipam: { type: "no-such" } };
  expect(await weaveNet("DEL", nowhere)).toMatchObject({
    status: 1,
    output: { msg: expect.stringMatching(/no-such/) },
  });
});

test("a configuration that cannot be read is an error of its own", async () => {
  const environment = { CNI_COMMAND: "ADD", WEAVE_RUN_DIR: directory };
  const closed = ["-c", 'exec "$0" <&-', join(directory, "weave-net")];
  const { stdout } = await run("sh", closed, { environment, acceptStatus: [1] });
  expect(JSON.parse(stdout)).toMatchObject({ code: 5, msg: expect.stringMatching(/standard input/) });
});

test("addresses without an interface, and new containers, wait for a router", async () => {
  const later = {
    status: 1,
    output: { cniVersion: "1.0.0", code: 11, msg: expect.stringMatching(/cannot connect to the router/) },
  };
  expect(await call(join(directory, "weave-ipam"), "DEL", network)).toMatchObject(later);
  expect(await weaveNet("ADD", network)).toMatchObject(later);
  // Else it would run itself without end.
  expect(await weaveNet("DEL", { ...network, ipam: { type: "../weave-net" } })).toEqual(done);
});
