/**
 * A virtual host consists of a network, a mount and a UTS namespace. In its mount namespace, the host has its own
 * /run/weave, /var/log/weave, /var/lib/weave, /etc/weave, /etc/hosts and /etc/machine-id. All other files are the
 * machine's. Mounts in /run/netns propagate both ways, so that every host sees the namespaces of containers. One idle
 * process, the holder, keeps the namespaces alive. It is recorded with its start time.
 *
 * A host that is powered down has no namespaces: whatever a reboot would clear is gone, its state directory is not.
 */
import { createHash } from "node:crypto";
import { existsSync, statSync } from "node:fs";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { writeSysctls } from "../../host/devices/sysctl.ts";
import { netnsOfName } from "../../host/netns.ts";
import { run, runInBackground } from "../../host/run.ts";
import { atOnce } from "./at-once.ts";
import { labError } from "./error.ts";
import { connectNat } from "./nat-router.ts";
import {
  commandLineOf,
  isLabProcessAlive,
  killAndWait,
  type ProcessRecord,
  processesIn,
  recordOf,
  withDescendants,
} from "./process.ts";
import {
  type Lab,
  type LabHost,
  labDirectory,
  labsDirectory,
  nameFlag,
  namespacesOf,
  readHolder,
  readJson,
  writeHolder,
  writeJson,
} from "./state.ts";
import { plugIn, unfilterBridges, unplug } from "./underlay.ts";

const ownDirectories: readonly (readonly [string, string])[] = [
  ["run", "/run/weave"],
  ["log", "/var/log/weave"],
  ["state", "/var/lib/weave"],
  ["etc", "/etc/weave"],
];

/**
 * Makes the namespaces of the host and its NAT routers, plugs it into the switch, and makes its containers' namespaces.
 */
export async function powerOn(lab: Lab, host: LabHost): Promise<void> {
  for (const [directory] of ownDirectories)
    await mkdir(join(host.directory, directory), { recursive: true, mode: 0o755 });
  for (const netns of namespacesOf(host)) await run("ip", ["netns", "add", netns]);
  // Imitate a stock kernel, where br_netfilter is a module that nothing has loaded.
  await unfilterBridges(netnsOfName(host.netns));
  await plugIn(lab, host);
  if (host.nat !== "none") await connectNat(lab, host);
  // Turn on forwarding, as the operator of a routed mesh would.
  if (lab.launchFlags?.includes("--mode=routed"))
    await writeSysctls({ "net/ipv4/ip_forward": "1" }, netnsOfName(host.netns));
  const holder = await startHolder(host);
  await mountOwnPlaces(lab, host, holder);
  // Only the machine's root may write this file, and not every distribution installs the program `hostname`.
  const setName = 'echo "$0" >/proc/sys/kernel/hostname || hostname "$0"';
  await run("nsenter", [`--target=${holder.pid}`, "--uts", "--", "sh", "-c", setName, host.name]);
  await atOnce(host.containers, (container) => makeContainer(container.netns));
  await writeHolder(host, holder);
}

/** Simulates a power cut: ends the host, its containers and its NAT routers. Returns the number of killed processes. */
export async function powerOff(lab: Lab, host: LabHost): Promise<number> {
  const holder = await readHolder(host);
  const namespaces = [...namespacesOf(host), ...host.containers.map((container) => container.netns)];
  const killed = await clearNamespaces(namespaces, holder === undefined ? [] : [holder]);
  await unplug(lab, host);
  await writeHolder(host, undefined);
  // A reboot clears /run.
  await rm(join(host.directory, "run"), { recursive: true, force: true });
  return killed;
}

/**
 * Kills whatever runs in these network namespaces, or in the mount namespaces of the holders, with its descendants.
 * Then removes the namespaces. Returns how many processes ran in them.
 */
export async function clearNamespaces(names: readonly string[], holders: readonly ProcessRecord[]): Promise<number> {
  const killed = new Set<number>();
  const inodes = new Set(names.flatMap((name) => statSync(netnsOfName(name), { throwIfNoEntry: false })?.ino ?? []));
  // A dying process may start another one, which the next round finds.
  for (let round = 0; round < 10; round++) {
    const victims = await processesIn(inodes, holders);
    for (const { pid } of victims) killed.add(pid);
    // Kill the holder processes last, because the mount namespaces are found through them.
    const others = victims.filter((victim) => !holders.some((holder) => holder.pid === victim.pid));
    if (others.length === 0) break;
    await killAndWait(await withDescendants(others));
  }
  await killAndWait(holders);
  for (const name of names) {
    if (existsSync(netnsOfName(name))) await run("ip", ["netns", "del", name], { acceptStatus: [0, 1] });
  }
  return killed.size;
}

/**
 * The arguments of `nsenter` that lead into the host, before the program and its arguments.
 * @throws LAB_HOST_DOWN
 */
export async function entryTo(lab: Lab, host: LabHost, netns: string = host.netns): Promise<readonly string[]> {
  const holder = await readHolder(host);
  if (holder !== undefined && (await isLabProcessAlive(holder))) {
    return [`--target=${holder.pid}`, "--mount", "--uts", `--net=${netnsOfName(netns)}`];
  }
  throw labError(
    "LAB_HOST_DOWN",
    `${host.name} is down; to start it, run weave lab start${nameFlag(lab.name)} ${host.name}`,
    {
      lab: lab.name,
      host: host.name,
    },
  );
}

export async function isUp(host: LabHost): Promise<boolean> {
  const holder = await readHolder(host);
  return holder !== undefined && (await isLabProcessAlive(holder));
}

export async function makeContainer(netns: string): Promise<void> {
  await run("ip", ["netns", "add", netns]);
  await run("ip", ["link", "set", "dev", "lo", "up"], { netns: netnsOfName(netns) });
}

async function startHolder(host: LabHost): Promise<ProcessRecord> {
  // Leave mount propagation unchanged, or new mounts in /run/netns would not be shared. `mountOwnPlaces` later makes
  // the other mounts private.
  const args = ["--mount", "--uts", "--propagation", "unchanged", "--", "sleep", "infinity"];
  const pid = await runInBackground("unshare", args, { netns: netnsOfName(host.netns), workingDirectory: "/" });
  const deadline = performance.now() + 5_000;
  while ((await commandLineOf(pid))[0] !== "sleep") {
    if (performance.now() > deadline || (await recordOf(pid)) === undefined) {
      throw labError(
        "LAB_NOT_READY",
        `cannot create the namespaces for ${host.name}; check that unshare is allowed on this machine`,
        {
          what: host.name,
        },
      );
    }
    await sleep(2);
  }
  return (await recordOf(pid)) as ProcessRecord;
}

async function mountOwnPlaces(lab: Lab, host: LabHost, holder: ProcessRecord): Promise<void> {
  const bound: (readonly [string, string])[] = ownDirectories.map(([own, place]) => [join(host.directory, own), place]);
  bound.push([join(labDirectory(lab.name), "hosts"), "/etc/hosts"]);
  if (existsSync("/etc/machine-id")) {
    const file = join(host.directory, "machine-id");
    if (!existsSync(file)) await writeFile(file, `${machineIdOf(lab, host)}\n`);
    bound.push([file, "/etc/machine-id"]);
  }
  await makeMountPoints();
  const inside = [`--target=${holder.pid}`, "--mount", "--"];
  for (const mountPoint of await mountPointsAbove(bound.map(([, place]) => place))) {
    await run("nsenter", [...inside, "mount", "--make-private", mountPoint]);
  }
  const table = join(host.directory, "fstab");
  await writeFile(table, bound.map(([own, place]) => `${own} ${place} none bind 0 0\n`).join(""));
  await run("nsenter", [...inside, "mount", "--all", "--fstab", table]);
}

/**
 * Creates the machine's folders over which each host bind-mounts its own. Records the folders that it had to create,
 * so that they can be removed with the last lab.
 */
export async function makeMountPoints(): Promise<void> {
  const made: string[] = [];
  for (const [, place] of ownDirectories) {
    if (existsSync(place)) continue;
    await mkdir(place, { recursive: true, mode: 0o755 });
    made.push(place);
  }
  if (made.length === 0) return;
  const before = (await readJson<string[]>(madeFile)) ?? [];
  await writeJson(madeFile, [...new Set([...before, ...made])]);
}

/** Removes only empty mount points that labs created, in case weave was installed on the machine since. */
export async function removeMountPoints(): Promise<void> {
  for (const place of (await readJson<string[]>(madeFile)) ?? []) {
    if (ownDirectories.some(([, known]) => known === place)) await run("rmdir", [place], { acceptStatus: [0, 1] });
  }
  await rm(madeFile, { force: true });
}

const madeFile = join(labsDirectory, "made-folders.json");

/** The mount points that contain these paths. They must be private, or our bind mounts would appear on the machine. */
async function mountPointsAbove(places: readonly string[]): Promise<ReadonlySet<string>> {
  const mounted = (await readFile("/proc/self/mountinfo", "utf8")).split("\n").map((line) => line.split(" ")[4] ?? "");
  const points = new Set(mounted.filter((point) => point !== ""));
  const above = places.map((place) => {
    let directory = place;
    while (directory !== "/" && !points.has(directory)) directory = dirname(directory);
    return directory;
  });
  return new Set(above);
}

/** Returns a machine id that differs for each host and each new lab, but stays the same when the host reboots. */
function machineIdOf(lab: Lab, host: LabHost): string {
  return createHash("sha256").update(`${lab.name}/${host.name}/${lab.createdAt}`).digest("hex").slice(0, 32);
}
