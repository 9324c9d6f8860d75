/**
 * Kills parts of a host with SIGKILL, and starts them again. A killed process cannot notify its peers or write
 * anything. It stays dead until `labStart`, except that a running router replaces its datapath process.
 */

import { ignoring } from "../../base/error.ts";
import { processesOf } from "./host-process.ts";
import { killAndWait } from "./process.ts";
import { hostNamed, readLab } from "./state.ts";
import { attachContainers, awaitConnections, startHosts } from "./up.ts";
import { isUp, powerOff, powerOn } from "./virtual-host.ts";

/**
 * What `labKill` kills: only the router's process, only the datapath process, or the whole host, as a power cut does.
 */
export type Victim = "router" | "datapath" | "host";

/** Returns how many processes were killed. @throws LAB_UNKNOWN, LAB_MEMBER_UNKNOWN */
export async function labKill(name: string, hostName: string, victim: Victim): Promise<number> {
  const lab = await readLab(name);
  const host = hostNamed(lab, hostName);
  if (victim === "host") return powerOff(lab, host);
  let killed = 0;
  // Repeat until no process is found, because the router may just have forked a child that still has its command line.
  for (;;) {
    const found = await processesOf(host, victim);
    if (found.length === 0) return killed;
    await killAndWait(found);
    killed += found.length;
    // Search only once for the datapath process: it cannot fork, and a second search would kill the router's new one.
    if (victim === "datapath") return killed;
  }
}

export interface LabStartOptions {
  /** Whether to wait, too, until all hosts of the lab are connected. */
  readonly connected?: boolean;
  /** How long the router may make no progress, and how long the hosts then have to connect. The default is 60 s. */
  readonly timeoutMs?: number;
}

/**
 * Restores a host to its state after `labUp`: powered on, with its impairments in effect, its router running and its
 * containers attached. Parts that still run are not touched.
 * @throws LAB_UNKNOWN, LAB_MEMBER_UNKNOWN, LAB_NOT_READY
 */
export async function labStart(name: string, hostName: string, options: LabStartOptions = {}): Promise<void> {
  const lab = await readLab(name);
  const host = hostNamed(lab, hostName);
  const { timeoutMs = 60_000 } = options;
  if (!(await isUp(host))) {
    // If the holder (the idle process that keeps the host's namespaces) was killed, remove the remaining namespaces.
    await powerOff(lab, host);
    await powerOn(lab, host);
  }
  await startHosts(lab, [host], timeoutMs);
  // A host that is ejected, or fenced because another host has its identity, starts too, but attaches no containers.
  await attachContainers(host).catch(ignoring("NOT_A_MEMBER")).catch(ignoring("ROUTER_FENCED"));
  if (options.connected === true) await awaitConnections(lab, performance.now() + timeoutMs);
}
