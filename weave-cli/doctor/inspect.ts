/**
 * Inspects this host: gathers facts, and passes them to the pure checks in this folder. A check whose fact is
 * unavailable (not root, a program missing) reports that it was not made. Nothing is changed, except that the kernel
 * may load modules. The inspection runs about 20 programs and takes 0.2 s, or a second or two more if other hosts do
 * not answer.
 */

import { existsSync } from "node:fs";
import { access, constants, stat, statfs } from "node:fs/promises";
import { isIPv6 } from "node:net";
import { dirname } from "node:path";
import { defaultCniDirectories, directTunnelBytes } from "../../api/defaults.ts";
import { type Cidr, formatCidr } from "../../base/address.ts";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { minOf } from "../../base/lists.ts";
import { bridgeOf } from "../../host/devices/network-devices.ts";
import { readSysctl } from "../../host/devices/sysctl.ts";
import { readText } from "../../host/files/text-file.ts";
import { missingOptions } from "../../host/kernel/missing-options.ts";
import { isProgram } from "../../host/program.ts";
import { run } from "../../host/run.ts";
import { checkRequirements } from "../../host/system/preflight.ts";
import { ipv4NameServers } from "../../host/system/resolved.ts";
import { isInUserNamespace } from "../../host/system/user-namespace.ts";
import { readRangeUse } from "../../host/underlay/range-use.ts";
import { underlayDevices } from "../../host/underlay/underlay-devices.ts";
import { attachedHere } from "./attached.ts";
import { ownClockFinding } from "./clock.ts";
import { cniFindings } from "./cni.ts";
import type { Finding } from "./finding.ts";
import { type KernelFacts, kernelFindings } from "./kernel.ts";
import { pathFindings } from "./paths.ts";
import { probePaths, type UnderlayPath } from "./probe-paths.ts";
import { type ResourceFacts, resourceFindings } from "./resources.ts";
import { type StateFacts, type StateRefusal, stateFindings } from "./state.ts";
import { type Listener, underlayFindings } from "./underlay.ts";

/** The router's configuration, whether or not it runs. */
export interface InspectOptions {
  readonly port: number;
  readonly overlayMtu: number;
  readonly range: Cidr;
  /** Whether this host's options name the range. */
  readonly isRangeChosen: boolean;
  readonly isRouted: boolean;
  readonly stateDirectory: string;
  /** Why a launch would refuse the state directory, according to the router's own check. */
  readonly stateRefusals: readonly StateRefusal[];
  /** Process ids of this host's router and datapath process. */
  readonly ours: readonly number[];
  /** The paths to other hosts. */
  readonly underlayPaths: readonly UnderlayPath[];
  /** Underlay addresses of this host, as others see them. */
  readonly seenAt: readonly string[];
}

export async function inspectHost(options: InspectOptions): Promise<readonly Finding[]> {
  const { port, overlayMtu, range, ours, underlayPaths, seenAt } = options;
  const peers = underlayPaths.map(({ address }) => address);
  const devices = await underlayDevices(peers);
  const rangeCheck = { range, isChosen: options.isRangeChosen, isRouted: options.isRouted, peers };
  const tunnelBytes = directTunnelBytes[underlayPaths.some(({ address }) => isIPv6(address)) ? "ipv6" : "ipv4"];
  const packetBytes = minOf(
    devices.map(({ mtu }) => mtu),
    overlayMtu + tunnelBytes,
  );
  const [kernel, listeners, rangeUse, resources, state, pathsFound] = await Promise.all([
    kernelFacts(),
    readListeners(),
    readRangeUse({ ...rangeCheck, nameServers: ipv4NameServers() }).catch(
      fallBackTo(undefined, "doctor-cannot-read-the-routes"),
    ),
    resourceFacts(ours.length > 0),
    stateFacts(options),
    probePaths(underlayPaths, { packetBytes, seenAt }),
  ]);
  const weaves = weavesAmong(listeners ?? []);
  return [
    ...kernelFindings(kernel),
    ...underlayFindings({
      port,
      listeners,
      ours: [...ours, ...weaves.values()],
      orphanedDatapath: weaves.size === 1 ? weaves.get(datapathProgram) : undefined,
      devices,
      overlayMtu,
      tunnelBytes,
      range: formatCidr(range),
      rangeUse,
    }),
    ...pathFindings({ underlayPaths: pathsFound, packetBytes, tunnelBytes, port }),
    ...cniFindings(defaultCniDirectories.confDir),
    ...stateFindings(state),
    ...resourceFindings(resources),
    ownClockFinding(Date.now()),
  ];
}

async function kernelFacts(): Promise<KernelFacts> {
  return {
    requirements: await checkRequirements(),
    missingOptions: process.geteuid?.() === 0 ? await missingOptions() : undefined,
    isInUserNamespace,
    forwards: await forwardsForContainers(),
  };
}

/** Whether the bridge forwards IPv4. Undefined if no container uses this host as its gateway out of the mesh. */
async function forwardsForContainers(): Promise<boolean | undefined> {
  const leaving = attachedHere().find(({ masquerade }) => masquerade);
  if (leaving === undefined) return undefined;
  return (await readSysctl(`net/ipv4/conf/${bridgeOf(leaving.network)}/forwarding`)) === "1";
}

async function readListeners(): Promise<readonly Listener[] | undefined> {
  const listed = await run("ss", ["-H", "-l", "-n", "-t", "-u", "-p"]).catch(
    fallBackTo(undefined, "doctor-cannot-list-the-sockets"),
  );
  return listed && listenersIn(listed.stdout);
}

const datapathProgram = "build/weave-datapath";

/** Finds the router and the datapath process among the listeners, and maps each program's path to its process id. */
function weavesAmong(listeners: readonly Listener[]): ReadonlyMap<string, number> {
  const found = new Map<string, number>();
  for (const { pid } of listeners) {
    if (pid === undefined) continue;
    const words = (readText(`/proc/${pid}/cmdline`) ?? "").split("\0");
    for (const program of ["router/main", datapathProgram])
      if (words.some((word) => isProgram(word, program))) found.set(program, pid);
  }
  return found;
}

/**
 * Parses the output of `ss`, with lines such as `udp UNCONN 0 0 0.0.0.0:6783 0.0.0.0:* users:(("node",pid=7,fd=20))`.
 */
export function listenersIn(text: string): readonly Listener[] {
  return text.split("\n").flatMap((line) => {
    const [protocol, , , , local = ""] = line.split(/\s+/);
    const colon = local.lastIndexOf(":");
    const port = Number(local.slice(colon + 1));
    if ((protocol !== "tcp" && protocol !== "udp") || colon < 0 || !Number.isInteger(port)) return [];
    const [, program, pid] = /users:\(\("([^"]*)",pid=(\d+)/.exec(line) ?? [];
    return [
      { protocol, address: local.slice(0, colon), port, program, pid: pid === undefined ? undefined : Number(pid) },
    ];
  });
}

async function resourceFacts(running: boolean): Promise<ResourceFacts> {
  const available = /^MemAvailable:\s+(\d+) kB/m.exec(readText("/proc/meminfo") ?? "")?.[1];
  return {
    running,
    memoryAvailableBytes: available === undefined ? undefined : 1_024 * Number(available),
    connections: {
      tracked: Number((await readSysctl("net/netfilter/nf_conntrack_count")) ?? 0),
      max: Number((await readSysctl("net/netfilter/nf_conntrack_max")) ?? 0),
    },
  };
}

async function stateFacts({ stateDirectory: path, stateRefusals: refusals }: InspectOptions): Promise<StateFacts> {
  let nearest = path;
  while (!existsSync(nearest) && nearest !== "/") nearest = dirname(nearest);
  const disk = await statfs(nearest).catch(fallBackTo(undefined, "doctor-cannot-read-the-free-space"));
  const writable = access(nearest, constants.W_OK).then(
    () => true,
    () => false,
  );
  return {
    path,
    isRoot: process.geteuid?.() === 0,
    exists: existsSync(path),
    writable: await writable,
    freeBytes: disk && disk.bavail * disk.bsize,
    // Some file systems do not count inodes.
    freeFiles: disk === undefined || disk.files === 0 ? Number.POSITIVE_INFINITY : disk.ffree,
    identityMode: (await stat(`${path}/identity.json`).catch(fallBackTo(undefined, "doctor-cannot-read-the-identity")))
      ?.mode,
    refusals,
  };
}
