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

/** `router`: its process alone; `datapath`: the process that moves packets; `host`: everything, as a power cut does. */
export type Victim = "router" | "datapath" | "host";

/** Returns how many processes were killed. @throws LAB_UNKNOWN, LAB_MEMBER_UNKNOWN */
export async function labKill(name: string, hostName: string, victim: Victim): Promise<number> {
  const lab = await readLab(name);
  const host = hostNamed(lab, hostName);
  if (victim === "host") return powerOff(lab, host);
  let killed = 0;
  // A child that the router had just forked still carries its command line: look again until there is none.
  for (;;) {
    const found = await processesOf(host, victim);
    if (found.length === 0) return killed;
    await killAndWait(found);
    killed += found.length;
    // The datapath process cannot fork. A second look would find the one that the router starts in its place.
    if (victim === "datapath") return killed;
  }
}

export interface LabStartOptions {
  /** Waits for the connections of the whole lab too. */
  readonly connected?: boolean;
  readonly timeoutMs?: number;
}

/**
 * Brings a host back to where `up` left it: powered on, its line in, its router running, its containers attached. Running parts are
 * not touched.
 * @throws LAB_UNKNOWN, LAB_MEMBER_UNKNOWN, LAB_NOT_READY
 */
export async function labStart(name: string, hostName: string, options: LabStartOptions = {}): Promise<void> {
  const lab = await readLab(name);
  const host = hostNamed(lab, hostName);
  const deadline = performance.now() + (options.timeoutMs ?? 60_000);
  if (!(await isUp(host))) {
    // If the holder process was killed, the namespaces still exist: remove them.
    await powerOff(lab, host);
    await powerOn(lab, host);
  }
  await startHosts(lab, [host], deadline);
  // An ejected or fenced host starts too, but attaches no containers.
  await attachContainers(host).catch(ignoring("NOT_A_MEMBER")).catch(ignoring("ROUTER_FENCED"));
  if (options.connected === true) await awaitConnections(lab, deadline);
}
