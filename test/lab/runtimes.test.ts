/**
 * Real runtimes that call the plugins themselves, on two hosts: pods of containerd and containers of podman reach each
 * other, and leave nothing behind, even when runtime, host or router die meanwhile.
 */
import { randomUUID } from "node:crypto";
import { appendFile, chmod, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { ContainerView } from "../../api/containers.ts";
import { recordTag } from "../../host/attachment.ts";
import { labRun } from "../../weave-cli/lab/exec.ts";
import { processesOf } from "../../weave-cli/lab/host-process.ts";
import { labKill, labStart } from "../../weave-cli/lab/power.ts";
import { hostNamed, readLab } from "../../weave-cli/lab/state.ts";
import { killContainerd, startContainerd } from "./containerd-host.ts";
import type { CriClient, PodConfig } from "./cri.ts";
import { endContainers } from "./docker-host.ts";
import { meshLab, until } from "./mesh-lab.ts";
import { busyboxImage, makeBusyboxImage, podmanClear, podmanSetUp } from "./podman-host.ts";

const lab = meshLab({ hosts: 2, ipv6: true, containers: 0 });
const isFull = process.env["WEAVE_TEST_FULL"] === "1";
const sandboxes = isFull ? 500 : 20;
const atOnce = 10;
let folder: string;
let runtimes: readonly [CriClient, CriClient];

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "weave-cri-"));
  await chmod(folder, 0o755);
  await makeBusyboxImage(folder);
  runtimes = await Promise.all([startContainerd(lab, "h1", folder), startContainerd(lab, "h2", folder)]);
});

afterAll(async () => {
  await podmanClear(lab, "h2");
  // With it end the runtimes, and their mounts; a test that failed may leave pods.
  await lab.lab("down");
  await endContainers(folder);
  await rm(folder, { recursive: true, force: true, maxRetries: 10, retryDelay: 300 });
});

function podConfig(name: string, portMappings: PodConfig["portMappings"] = []): PodConfig {
  const metadata = { name, uid: randomUUID(), namespace: "default", attempt: 0 };
  return { metadata, hostname: name, logDirectory: join(folder, "logs"), portMappings, linux: {} };
}

/** The holders of the first host's addresses, except the host itself. */
async function holders(): Promise<readonly string[]> {
  return (await lab.json<ContainerView[]>("h1", "ps")).map(({ id }) => id).filter((id) => id !== "weave:gateway");
}

/** Other traces of pods on the first host: interfaces, anti-spoofing entries, mapped ports. */
async function traces(): Promise<readonly string[]> {
  const table = await lab.ok("h1", "nft", "list", "table", "bridge", "weave");
  // The sets that count broadcasts and refusals expire by themselves.
  const allowed = table.match(/set (?!storms)\w+ \{.*?\n\t\}/gs) ?? [];
  const mapped = (await lab.ok("h1", "iptables", "-t", "nat", "-S")).match(/CNI-DN-\w+/g) ?? [];
  return [...new Set([...(await interfaces()), ...(allowed.join().match(/vethwepl\w+/g) ?? []), ...mapped])];
}

async function interfaces(): Promise<readonly string[]> {
  const args = ["-o", "link", "show", "type", "veth"];
  return (await labRun({ lab: lab.name, member: "h1", command: "ip", args })).stdout.match(/vethwepl\w+/g) ?? [];
}

test("pods on two hosts reach each other, the world beyond and, by a port of the host, are reached from it", async () => {
  const configs = [podConfig("one", [{ containerPort: 80, hostPort: 8080 }]), podConfig("two")];
  const pods = await Promise.all(
    runtimes.map(async (runtime, at) => {
      const config = configs[at] as PodConfig;
      const id = await runtime.runPod(config);
      const addresses = await runtime.addressesOf(id);
      return { runtime, id, addresses, run: await runtime.startContainer(id, config, busyboxImage) };
    }),
  );
  const [one, two] = pods;
  // By this the Kubernetes agent knows which pod it is.
  const pod = `"pod":"${recordTag(configs[0]!.metadata.uid)}"`;
  expect(await lab.ok("h1", "sh", "-c", "cat /run/weave/endpoints/*")).toContain(pod);
  expect(one!.addresses).toHaveLength(2);
  for (const address of one!.addresses) {
    expect(await two!.run(`ping -c2 -W5 ${address}`)).toMatchObject({ status: 0 });
  }
  expect(await one!.run("ping -c1 -W5 10.99.0.2")).toMatchObject({ status: 0 });
  expect(await one!.run("echo hello >/tmp/page; httpd -h /tmp")).toMatchObject({ status: 0 });
  const page = (host: string, address: string) =>
    lab.ok(host, "curl", "-sS", "--max-time", "10", `http://${address}:8080/page`);
  expect([await page("h2", "10.99.0.1"), await page("h1", "127.0.0.1")]).toEqual(["hello\n", "hello\n"]);
  // Its own service by the host's port: hairpin.
  expect(await one!.run("wget -q -O- http://10.99.0.1:8080/page")).toEqual({ status: 0, text: "hello\n" });
  for (const { runtime, id } of pods) await runtime.removePod(id);
});

test(`${sandboxes} sandboxes made and removed leave nothing`, { timeout: sandboxes * 10_000 }, async () => {
  const [runtime] = runtimes;
  const numbers = Array.from({ length: sandboxes }, (_, at) => at);
  const worker = async () => {
    for (let at = numbers.shift(); at !== undefined; at = numbers.shift())
      await runtime.removePod(await runtime.runPod(podConfig(`many-${at}`)));
  };
  await Promise.all(Array.from({ length: atOnce }, worker));
  expect([await holders(), await traces()]).toEqual([[], []]);
});

test("containerd is killed: its pods keep their network, new ones come, and all of them can be removed", async () => {
  const [near, far] = runtimes;
  const config = podConfig("far");
  const other = await far.runPod(config);
  const run = await far.startContainer(other, config, busyboxImage);
  const reached = async (pod: string, words: string) => run(`ping ${words} ${(await near.addressesOf(pod))[0]}`);
  const kept = await near.runPod(podConfig("kept", [{ containerPort: 80, hostPort: 8081 }]));
  const pings = reached(kept, "-c30 -i0.1");
  await killContainerd(lab, "h1", folder, near);
  expect((await pings).text).toContain(" 30 packets received");
  for (const pod of [kept, await near.runPod(podConfig("new"))]) {
    expect(await reached(pod, "-c1 -W5")).toMatchObject({ status: 0 });
    await near.removePod(pod);
  }
  await far.removePod(other);
  expect([await holders(), await traces()]).toEqual([[], []]);
});

test("a host reboots with pods: new ones come, and nothing is left of those before when their runtime removes them", async () => {
  const [runtime, far] = runtimes;
  for (const name of ["one", "two"]) await runtime.runPod(podConfig(name));
  await labKill(lab.name, "h1", "host");
  await endContainers(join(folder, "h1"));
  await labStart(lab.name, "h1", { connected: true });
  await startContainerd(lab, "h1", folder);
  const before = await runtime.pods();
  expect(before).toHaveLength(2);
  const config = podConfig("new");
  const added = await runtime.runPod(config);
  for (const pod of before) await runtime.removePod(pod);
  expect(await holders()).toEqual([added]);
  const other = await far.runPod(podConfig("far"));
  const run = await runtime.startContainer(added, config, busyboxImage);
  expect(await run(`ping -c1 -W5 ${(await far.addressesOf(other))[0]}`)).toMatchObject({ status: 0 });
  await Promise.all([runtime.removePod(added), far.removePod(other)]);
  expect([await holders(), await traces()]).toEqual([[], []]);
});

test("a router killed while pods are added leaves nothing of those that failed, and they come when asked for again", async () => {
  const [runtime] = runtimes;
  const [router] = await processesOf(hostNamed(await readLab(lab.name), "h1"), "router");
  const added = Promise.allSettled(Array.from({ length: atOnce }, (_, at) => runtime.runPod(podConfig(`hit-${at}`))));
  await until(async () => (await interfaces()).length > 0, { what: "the first pod's interface", everyMs: 1 });
  process.kill(router!.pid, "SIGKILL");
  const failed = (await added).flatMap((one) => (one.status === "rejected" ? [String(one.reason)] : []));
  expect(failed).toContainEqual(expect.stringMatching(/weave-net.*router/));
  await labStart(lab.name, "h1");
  await runtime.runPod(podConfig("again"));
  await Promise.all((await runtime.pods()).map((pod) => runtime.removePod(pod)));
  expect(await traces()).toEqual([]);
  // Where the DEL came while the router was away, the address is free a minute after it is back.
  if (isFull) await until(async () => (await holders()).length === 0, { what: "the addresses", timeoutMs: 100_000 });
});

test("podman lists the network, and asks for an address and a MAC", async () => {
  await podmanSetUp(lab, "h2", folder);
  const own = join(folder, "h2");
  const network = `[network]\nnetwork_backend = "cni"\ncni_plugin_dirs = ["${own}/bin"]\nnetwork_config_dir = "${own}/net.d"\n`;
  await appendFile(join(own, "etc", "containers.conf"), network);
  const podman = (...words: string[]) => lab.ok("h2", "podman", ...words);
  expect(await podman("network", "ls", "--format", "{{.Name}} {{.Driver}}")).toContain("weave weave-net");
  const [ip, mac] = ["10.40.0.9", "02:00:00:00:00:09"];
  const wishes = [`--network=weave:ip=${ip},mac=${mac}`, "--cap-add=NET_RAW"];
  await podman("run", "--detach", "--name=asked", ...wishes, busyboxImage);
  const inside = await podman("exec", "asked", "ip", "address", "show", "dev", "eth0");
  expect(inside).toContain(`inet ${ip}/12`);
  expect(inside).toContain(`link/ether ${mac}`);
  const gateway = (await lab.ok("h1", "weave", "expose")).trim();
  expect(await podman("exec", "asked", "ping", "-c1", "-W5", gateway)).toContain(" 0% packet loss");
  await podman("rm", "--force", "--time=0", "asked");
  expect((await lab.json<ContainerView[]>("h2", "ps")).map(({ id }) => id)).toEqual(["weave:gateway"]);
});
