/**
 * Ready means that allowed packets can pass, not only that a process runs. All checks must succeed:
 *
 * - `datapath`: the packet thread answered within `answerMsMax` (it reports its counters every second);
 * - `bridge`: the bridge and the TAP device exist and are up;
 * - `addresses`: this host can give out addresses, or will once the first one is asked for;
 * - `peers`: at least one host with an established control connection has a path that works. A host without connections
 *   is ready: otherwise hosts that start together would wait for each other;
 * - `protection`: the kernel has accepted all rules and settings that protect containers (host/filter/protections.ts);
 * - `policy`: the rules of NetworkPolicy are in force, if there are any;
 * - `level`: this release can read all records of the admins, so it blocks no traffic in their place (features/levels);
 * - `names`: the DNS server answers, also in the Docker containers that ran before the router started;
 * - `starts`: no container waits for the router to start it (features/docker/deferred-starts.ts).
 *
 * Only `bridgeProblem` does I/O: it asks the kernel by netlink, and keeps the answer for a second.
 */

import type { ReadyView } from "../../api/status.ts";
import { cached } from "../../base/cached.ts";
import type { Millis } from "../../base/time.ts";
import { eagerPeersMax } from "../../datapath/control-peer.ts";
import { isRoutedTap } from "../../datapath/kernel/routed.ts";
import { overlayBridge } from "../../host/devices/bridge.ts";
import { overlayTap } from "../../host/devices/tap.ts";
import { getLink } from "../../host/netlink/link.ts";
import { exclusionOf } from "./exclusion.ts";
import { describeIpam } from "./ipam-text.ts";
import type { RouterStatus } from "./router-status.ts";

/** How long the packet thread may be silent before the host is not ready. Callers ask it for fresh counters first. */
const answerMsMax: Millis = 3_000;

type Check = ReadyView["checks"][number];

/** Each field describes a problem, or is undefined. */
export interface Problems {
  readonly bridge: string | undefined;
  readonly protection: string | undefined;
  readonly policy: string | undefined;
  readonly level: string | undefined;
  readonly names: string | undefined;
  readonly starts: string | undefined;
}

/** Runs all readiness checks. `now` must be from the monotonic clock that drives the state machines. */
export function readiness(status: RouterStatus, now: Millis, problems: Problems): ReadyView {
  const { bridge, protection, policy, level, names, starts } = problems;
  const checks: readonly Check[] = [
    datapathCheck(status, now),
    { name: "bridge", ok: bridge === undefined, detail: bridge ?? `${overlayBridge} and ${overlayTap} are up` },
    addressesCheck(status),
    peersCheck(status),
    { name: "protection", ok: protection === undefined, detail: protection ?? "all protections are enforced" },
    { name: "policy", ok: policy === undefined, detail: policy ?? "no policy is waiting to be enforced" },
    { name: "level", ok: level === undefined, detail: level ?? "this version can read all admin records" },
    { name: "names", ok: names === undefined, detail: names ?? "no container is waiting for the DNS server" },
    { name: "starts", ok: starts === undefined, detail: starts ?? "no container is waiting to start" },
  ];
  return { ready: checks.every(({ ok }) => ok), checks };
}

function datapathCheck({ datapath }: RouterStatus, now: Millis): Check {
  const name = "datapath" as const;
  if (!datapath.process)
    return { name, ok: false, detail: "the datapath process is not running; check weave logs for the reason" };
  const { answeredMs, pid } = datapath.process;
  if (answeredMs === undefined)
    return { name, ok: false, detail: `process ${pid} is running, but its packet thread has not responded yet` };
  const silentMs = answeredMs + now - datapath.asOf;
  const late = Math.round(silentMs / 1_000);
  if (silentMs > answerMsMax)
    return { name, ok: false, detail: `the packet thread of process ${pid} has not responded for ${late} s` };
  return { name, ok: true, detail: `the packet thread of process ${pid} is responding` };
}

function addressesCheck({ ipam, mesh, members, founding, preparedWait }: RouterStatus): Check {
  const name = "addresses" as const;
  if (mesh.fenced) return { name, ok: false, detail: `fenced: ${mesh.fenced.reason}` };
  const excluded = exclusionOf({ members, mesh });
  if (excluded !== undefined) return { name, ok: false, detail: excluded };
  const ok = ipam.state === "ready" || ipam.state === "unconfirmed" || founding?.isAlone === true;
  return { name, ok, detail: describeIpam({ ipam, founding, preparedWait, mesh }) };
}

function peersCheck({ mesh, datapath }: RouterStatus): Check {
  const name = "peers" as const;
  const connected = new Set(
    mesh.connections.flatMap(({ state, peer }) => (state === "established" && peer !== undefined ? [peer] : [])),
  );
  if (connected.size === 0) return { name, ok: true, detail: "no other host is connected" };
  const working = datapath.peers.filter(
    ({ key, candidates }) => connected.has(key) && candidates.some(({ state }) => state === "in-use"),
  ).length;
  const detail = `${working} of ${connected.size} connected hosts respond to probes`;
  // With many neighbours, the datapath opens a session only to a host with traffic, and probes only hosts with a
  // session. So an idle host may have no probed path, and is still ready.
  const idle = datapath.peers.filter(({ key, session, handshaking }) => connected.has(key) && !session && !handshaking);
  const isIdle = idle.length === connected.size && connected.size > eagerPeersMax;
  return { name, ok: working > 0 || isIdle, detail: isIdle ? "no path is in use" : detail };
}

/** Says that one of the router's interfaces has been deleted, and what to do. */
export function goneText(name: string): string {
  return `interface ${name} is missing; restart the router to recreate it: weave restart`;
}

const freshMs: Millis = 1_000;

/** Describes a problem with the bridge or the TAP device, if there is one. */
export const bridgeProblem = cached(freshMs, () => performance.now(), checkBridge);

async function checkBridge(): Promise<string | undefined> {
  try {
    const [bridge, tap] = await Promise.all([getLink(overlayBridge), getLink(overlayTap)]);
    for (const [name, link] of [
      [overlayBridge, bridge],
      [overlayTap, tap],
    ] as const) {
      if (link === undefined) return goneText(name);
      if (!link.isUp) return `interface ${name} is down; run ip link set dev ${name} up`;
    }
    return tap?.master === overlayBridge || isRoutedTap(tap?.alias)
      ? undefined
      : `${overlayTap} is not a port of ${overlayBridge}`;
  } catch (error) {
    return `cannot read the network interfaces: ${(error as Error).message}`;
  }
}
