/**
 * Real clients that call the plugins themselves, on two hosts: pods of containerd reach each other, and leave nothing behind, even when
 * runtime, host or router die meanwhile. `--full` adds the CNI's own tool, which is a Go module.
 */
import { randomUUID } from "node:crypto";
import { beforeAll, expect, test } from "vitest";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { goProgram } from "../../bench/programs.ts";
import { containerLab, isFull } from "../support/container-lab.ts";
import { until } from "../support/mesh-lab.ts";
import { killContainerd, startContainerd } from "../support/runtimes/containerd-host.ts";
import type { CriClient, PodConfig } from "../support/runtimes/cri.ts";
import { endContainers } from "../support/runtimes/docker-host.ts";
import { busyboxImage } from "../support/runtimes/podman-host.ts";

const lab = containerLab({ hosts: 2, ipv6: true, containers: 0 });
const { sh, directory } = lab;
const atOnce = 10;
let [near, far] = [] as unknown as [CriClient, CriClient];
/** Runs a line of the shell in a pod of h2. */
let inFar: Awaited<ReturnType<CriClient["startContainer"]>>;

function podConfig(name: string, hostPort?: number): PodConfig {
  const metadata = { name, uid: randomUUID(), namespace: "default", attempt: 0 };
  const portMappings = hostPort ? [{ containerPort: 80, hostPort }] : [];
  return { metadata, hostname: name, logDirectory: `${directory}/logs`, portMappings, linux: {} };
}

async function startPod(runtime: CriClient, config: PodConfig) {
  const id = await runtime.runPod(config);
  return { id, run: await runtime.startContainer(id, config, busyboxImage) };
}

async function expectReached(pod: string): Promise<void> {
  for (const address of await near.addressesOf(pod))
    expect(await inFar(`ping -c1 -w30 ${address}`)).toMatchObject({ status: 0 });
}

/** Removes the pods of h1. Returns their traces: interfaces, anti-spoofing entries and mapped ports. */
async function removeAll(): Promise<readonly string[]> {
  await Promise.all((await near.pods()).map((pod) => near.removePod(pod)));
  return (
    (await sh("h1", "ip link; nft list set bridge weave spoofing.macs; iptables -t nat -S")).match(
      /vethwepl\w+|CNI-DN-\w+/g,
    ) ?? []
  );
}

const holders = async () =>
  (await lab.client("h1").call("GET /v1/containers")).filter(({ id }) => !id.startsWith("weave:"));

beforeAll(async () => {
  await lab.makeImage();
  [near, far] = await Promise.all([startContainerd(lab, "h1", directory), startContainerd(lab, "h2", directory)]);
  inFar = (await startPod(far, podConfig("far"))).run;
});

test("pods on two hosts reach each other, the world beyond and, by a port of the host, are reached from it", async () => {
  const { id, run } = await startPod(near, podConfig("one", 8080));
  expect(await near.addressesOf(id)).toHaveLength(2);
  await expectReached(id);
  // Its own service by the host's port: hairpin.
  const script = "ping -c1 -W5 10.99.0.2 >/dev/null && httpd -h /www && wget -qO- 10.99.0.1:8080";
  expect(await run(script)).toEqual({ status: 0, text: "hello\n" });
  expect([await sh("h2", "curl -sS -m10 10.99.0.1:8080"), await sh("h1", "curl -sS -m10 127.0.0.1:8080")]).toEqual([
    "hello",
    "hello",
  ]);
});

test("many sandboxes that are made and removed leave nothing", async () => {
  const worker = async (_: unknown, at: number) => {
    for (let left = isFull ? 5 : 1; left > 0; left--)
      await near.removePod(await near.runPod(podConfig(`many-${at}-${left}`)));
  };
  await Promise.all(Array.from({ length: atOnce }, worker));
  expect([await removeAll(), await holders()]).toEqual([[], []]);
});

test("containerd is killed: its pods keep their network, new ones come, and all of them can be removed", async () => {
  const kept = await near.runPod(podConfig("kept", 8081));
  await expectReached(kept);
  const pings = inFar(`ping -c30 -i0.1 ${(await near.addressesOf(kept))[0]}`);
  await killContainerd(lab, "h1", directory, near);
  expect((await pings).text).toContain(" 30 packets received");
  await expectReached(await near.runPod(podConfig("new")));
  expect([await removeAll(), await holders()]).toEqual([[], []]);
});

test("a host reboots with pods: new ones come, and nothing is left of those before when their runtime removes them", async () => {
  const before = [await near.runPod(podConfig("one")), await near.runPod(podConfig("two"))];
  expect(await labKill(lab.name, "h1", "host")).toBeGreaterThan(2);
  await endContainers(`${directory}/h1`);
  await labStart(lab.name, "h1", { connected: true });
  await startContainerd(lab, "h1", directory);
  const added = await near.runPod(podConfig("new"));
  for (const pod of before) await near.removePod(pod);
  expect(await holders()).toMatchObject([{ id: added }]);
  await expectReached(added);
  expect([await removeAll(), await holders()]).toEqual([[], []]);
});

test("a router killed while pods are added leaves nothing of those that failed, and they come when asked for again", async () => {
  const [router] = (await lab.pidsOf("h1")) as [number];
  const added = Promise.allSettled(Array.from({ length: atOnce }, (_, at) => near.runPod(podConfig(`hit-${at}`))));
  await until(async () => (await lab.ok("h1", "ip", "link")).includes("vethwepl"), {
    what: "an interface",
    everyMs: 1,
  });
  process.kill(router, "SIGKILL");
  await added;
  await labStart(lab.name, "h1");
  await expectReached(await near.runPod(podConfig("again")));
  expect(await removeAll()).toEqual([]);
});

test.runIf(isFull)("cnitool speaks 1.1.0 with us alone, and 1.0.0 when Debian's plugins are behind us", async () => {
  const program = await goProgram({
    variable: "CNITOOL",
    module: "github.com/containernetworking/cni/cnitool@v1.3.0",
    name: "cnitool",
  });
  const { path } = await lab.newPod();
  const call = (own: string, commands: string) =>
    sh(
      "h1",
      `for command in ${commands}; do CNI_PATH=${own}/bin NETCONFPATH=${own}/net.d ${program} $command weave ${path}; done`,
    );
  await sh("h1", `weave cni install --bin-dir ${directory}/bin --conf-dir ${directory}/net.d`);
  expect(await call(`${directory}/h1`, "add del")).toMatch(/"cniVersion": "1.0.0"/);
  // cnitool lists no valid attachments for gc.
  expect(await call(directory, "status add check del del add gc")).toMatch(/"cniVersion": "1.1.0"/);
  expect(await sh("h1", "weave ps --json")).not.toContain('"cnitool');
});
