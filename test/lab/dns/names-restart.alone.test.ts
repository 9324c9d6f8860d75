/**
 * Names while the router of h1 restarts or hangs. Clients of glibc and musl ask ten times a second, for a container of h2 and for an
 * outside name: in Docker's containers, and in one of `weave attach`. The full run adds podman.
 */
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from "vitest";
import { linkLocalAddress } from "../../../host/devices/bridge.ts";
import { run } from "../../../host/run.ts";
import { withMeshDns } from "../../../weave-cli/lab/exec.ts";
import { startLabRouter } from "../../../weave-cli/lab/host-process.ts";
import { labKill } from "../../../weave-cli/lab/power.ts";
import { hostNamed, readLab } from "../../../weave-cli/lab/state.ts";
import { containerLab, isFull as hasPodman } from "../support/container-lab.ts";
import { type LabProgram, until } from "../support/mesh-lab.ts";
import { dockerClient } from "../support/runtimes/docker-host.ts";
import { busyboxImage, podman5Configure, podmanClear } from "../support/runtimes/podman-host.ts";

const lab = containerLab({ hosts: 2 });
const { directory } = lab;
/** The response of the host's name server for every name. */
const outside = "192.0.2.80";
const names = { mesh: "h2c1.weave.internal", outside: "example.org" };
/** The promise holds for a router that is back within this time. */
const awayMsMax = 4_000;
const clients = new Map<string, LabProgram>();

const shell = (line: string) => lab.sh("h1", line);
const rightAnswer = (name: string) => (name === names.mesh ? lab.address("h2c1") : outside);
const pidsOf = (role: "router" | "datapath") => lab.pidsOf("h1", role);
const signalRouter = (signal: NodeJS.Signals) => lab.signal("h1", signal);
const checks = async () =>
  (
    await lab
      .client("h1")
      .call("GET /v1/ready")
      .catch(() => undefined)
  )?.checks ?? [];
const isReady = async () => (await checks()).some(({ name, ok }) => name === "names" && ok);
const ready = () => until(isReady, { what: "names to be ready" });

async function start(): Promise<void> {
  const state = await readLab(lab.name);
  await startLabRouter(state, hostNamed(state, "h1"));
  await ready();
}

/** Waits until all look-ups have ended that clients began between these times of the system's clock, and returns them. */
function lookUpsBetween(from: number, to: number) {
  const linesOf = (program: LabProgram) => program.stdout().split("\n").slice(0, -1);
  const read = ([client, program]: readonly [string, LabProgram]) => {
    const all = linesOf(program).map((line) => {
      const [number, start, waited, name = "", ...answer] = line.split(" ");
      return { client, number: Number(number), at: Number(start), ms: Number(waited), name, answer: answer.join(" ") };
    });
    const inOrder = all.toSorted((a, b) => a.number - b.number);
    const first = Math.max(
      0,
      inOrder.findLastIndex(({ at }) => at < from),
    );
    const last = inOrder.findIndex(({ at }) => at > to);
    const isComplete = last >= 0 && inOrder[last]!.number - inOrder[first]!.number === last - first;
    return isComplete ? inOrder.filter(({ at }) => at >= from && at <= to) : undefined;
  };
  const readAll = async () => {
    const each = [...clients].map(read);
    return each.every((one) => one !== undefined) && each.flat();
  };
  return until(readAll, { what: "the look-ups to end", everyMs: 200 });
}

const failuresIn = (lookUps: Awaited<ReturnType<typeof lookUpsBetween>>) =>
  lookUps.filter(({ name, answer }) => answer !== rightAnswer(name));
const failuresNow = async () => failuresIn(await lookUpsBetween(Date.now(), Date.now() + 300));
const allWork = () => expect.poll(failuresNow, { timeout: 30_000 }).toEqual([]);

beforeAll(async () => {
  const source = fileURLToPath(new URL("../support/dns/look-up.c", import.meta.url));
  await run("gcc", ["-static", "-o", join(directory, "glibc"), source]);
  await run("musl-gcc", ["-static", "-o", join(directory, "musl"), source]);
  await lab.startNameServer("h2", "10.99.0.2", outside);
  await lab.startDocker("h1", { release: 28, nameServer: "10.99.0.2" });
  const starts = new Map([["docker", `${dockerClient} run --network weave`]]);
  if (hasPodman) {
    await podman5Configure(lab, "h1", directory);
    await shell(`podman load -q -i ${directory}/busybox.tar; podman network create -d weave -o network=weave mesh`);
    starts.set("podman", "podman run --network mesh");
  }
  for (const [client, library, options] of [
    ["glibc", "glibc", ""],
    ["glibc by TCP", "glibc", "use-vc"],
    ["musl", "musl", ""],
  ] as const) {
    const asking = [join(directory, library), ...Object.values(names)];
    const request = { lab: lab.name, member: "h1c1", command: "env", args: [`RES_OPTIONS=${options}`, ...asking] };
    const { command, args } = await withMeshDns(request);
    clients.set(`attach, ${client}`, lab.start("h1c1", command, ...args));
    for (const [runtime, line] of starts) {
      const flags = ["-e", `RES_OPTIONS=${options}`, "-v", `${asking[0]}:${asking[0]}`];
      clients.set(`${runtime}, ${client}`, lab.start("h1", ...line.split(" "), ...flags, busyboxImage, ...asking));
    }
  }
});

beforeEach(allWork);

afterAll(() => (hasPodman ? podmanClear(lab, "h1") : undefined));

const interruptions = {
  "a restart": () => signalRouter("SIGTERM"),
  "a crash": () => signalRouter("SIGKILL"),
  async "an upgrade of both processes"() {
    const [before] = await pidsOf("datapath");
    await labKill(lab.name, "h1", "datapath");
    const isReplaced = async () => ((await lab.client("h1").call("GET /v1/status")).datapath.pid ?? before) !== before;
    await until(isReplaced, { what: "another datapath process" });
    await ready();
    await signalRouter("SIGTERM");
  },
};

test.for(Object.entries(interruptions))("no look-up fails during %s", async ([what, interrupt]) => {
  const from = Date.now();
  await interrupt();
  const endedAt = Date.now();
  await until(async () => (await pidsOf("router")).length === 0, { what: "the router's end" });
  await start();
  const readyAt = Date.now();
  const lookUps = await lookUpsBetween(from, readyAt + 500);
  const [awayMs, failures] = [readyAt - endedAt, failuresIn(lookUps)];
  const longestMs = Math.max(...lookUps.map(({ ms }) => ms));
  console.info(`${what}: away ${awayMs} ms, ${failures.length} of ${lookUps.length} failed, longest ${longestMs} ms`);
  expect(failures, `the router was away for ${awayMs} ms; clients wait for ${awayMsMax} ms`).toEqual([]);
});

test("Docker's resolver answers alone while the router hangs", async () => {
  const ofDocker = [...clients].filter(([client]) => client.startsWith("docker"));
  const before = ofDocker.map(([, program]) => program.stdout().length);
  await signalRouter("SIGSTOP");
  onTestFinished(() => signalRouter("SIGCONT"));
  const answersAlone = async () =>
    ofDocker.every(([, program], at) => program.stdout().includes(`${names.mesh} ${outside}`, before[at]));
  await until(answersAlone, { what: "Docker's responses" });
  await signalRouter("SIGCONT");
  await allWork();
});

/** Starts a container. Returns a function that lists the sockets and rules in its namespace, also after the container's end. */
async function watchedContainer(name: string) {
  await shell(`${dockerClient} run -d --name ${name} --network weave ${busyboxImage} sleep 1000`);
  const pid = await shell(`${dockerClient} inspect --format {{.State.Pid}} ${name}`);
  const keeper = lab.start("h1", "nsenter", "-n", "-t", pid, "sh", "-c", "echo $$; exec sleep 1000");
  onTestFinished(() => keeper.stop());
  await keeper.printed("\n");
  const inside = () => shell(`nsenter -n -t ${keeper.stdout().trim()} sh -c 'ss -ltunp; nft list tables'`);
  await until(async () => /"weave-datapath".*weave_dns/s.test(await inside()), { what: "held sockets" });
  return inside;
}

const isLeft = (listing: string) => !/"(node-MainThread|weave[^"]*)"|weave_dns/.test(listing);

test("names return if the datapath process was too slow to hand the sockets over", async () => {
  const inside = await watchedContainer("late");
  const [datapath] = (await pidsOf("datapath")) as [number];
  process.kill(datapath, "SIGSTOP");
  try {
    await labKill(lab.name, "h1", "router");
    const state = await readLab(lab.name);
    await startLabRouter(state, hostNamed(state, "h1"));
    const hasFailedToBind = async () => (await checks()).some(({ detail }) => detail.includes("cannot bind"));
    await until(hasFailedToBind, { what: "the router to go on without the sockets", everyMs: 200 });
  } finally {
    process.kill(datapath, "SIGCONT");
  }
  await ready();
  await until(async () => /"node-MainThread".*weave_dns/s.test(await inside()), { what: "the container's server" });
  await allWork();
});

const waitingByTcp = `
import socket, sys
connection = socket.create_connection((sys.argv[1], 53))
connection.send(bytes([0, 12] + 12 * [0]))
connection.recv(99)
print("answered")
connection.recv(99)`;

test("without a router, connections are reset and the datapath process lets all sockets go", async () => {
  const inside = await watchedContainer("abandoned");
  const connected = lab.start("h1c1", "python3", "-uc", waitingByTcp, linkLocalAddress);
  await connected.printed("answered");
  await labKill(lab.name, "h1", "router");
  // Only after a reset does glibc ask again.
  await connected.ended;
  expect(connected.stderr()).toContain("ConnectionResetError");
  await until(async () => isLeft(await inside()), { what: "the sockets to close", everyMs: 500 });
  expect(await shell("ss -ltun")).not.toContain(linkLocalAddress);
  await start();
  expect(await failuresNow()).toEqual([]);
});

test("weave stop leaves no socket in which queries wait", async () => {
  const inside = await watchedContainer("stopped");
  await shell("weave stop");
  expect(await inside()).toSatisfy(isLeft);
  expect(await shell("ss -ltun")).not.toContain(linkLocalAddress);
});
