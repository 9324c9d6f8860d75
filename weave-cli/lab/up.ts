/**
 * Brings a lab up: hosts, routers, connections, containers. Returns when every container has its address and every
 * connection of the topology is established on both ends. A lab that does not come up is taken down again.
 */
import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { netnsOfName } from "../../host/netns.ts";
import { atOnce } from "./at-once.ts";
import { buildLab, type LabRequest } from "./build.ts";
import { labDown } from "./down.ts";
import { labError } from "./error.ts";
import { awaitRouter, createLabClient, founderOf, inviteHosts, startLabRouter, tokenFile } from "./host-process.ts";
import { ensureLine } from "./line.ts";
import { describeLab, type LabView } from "./list.ts";
import { hostsOf, type Lab, type LabHost } from "./state.ts";
import { isDialable, isLinked } from "./underlay.ts";

export interface LabUpOptions extends LabRequest {
  /** Called with a short sentence at the start of each step. */
  readonly onProgress?: (text: string) => void;
  /**
   * How long a starting router may make no progress, and how long the routers then have to connect. The default is 60 s,
   * plus 5 s for each host.
   */
  readonly timeoutMs?: number;
  /** Aborts the start. The lab is then removed, and afterwards the promise rejects with the signal's reason. */
  readonly signal?: AbortSignal;
}

const reminderEveryMs = 30_000;

/** @throws LAB_NOT_READY, the errors of `buildLab` and of attaching a container, or the reason of an aborted signal */
export async function labUp(options: LabUpOptions): Promise<LabView> {
  const { onProgress = () => {}, timeoutMs = 60_000 + 5_000 * options.hosts, signal, ...request } = options;
  signal?.throwIfAborted();
  onProgress(`creating ${request.hosts} hosts (${request.topology} topology)`);
  const lab = await buildLab(request);
  try {
    signal?.throwIfAborted();
    const founder = founderOf(lab);
    const how = founder && `: weave launch and weave invite on ${founder.name}, weave join TOKEN on the others`;
    onProgress(`starting routers${how ?? ""}`);
    const reminder = setInterval(() => onProgress("the routers are still starting"), reminderEveryMs);
    await startHosts(lab, hostsOf(lab), timeoutMs, signal).finally(() => clearInterval(reminder));
    onProgress("waiting for connections");
    await awaitConnections(lab, performance.now() + timeoutMs, signal);
    if (lab.containers > 0) onProgress("attaching containers");
    for (const host of hostsOf(lab)) {
      signal?.throwIfAborted();
      await attachContainers(host);
    }
    return await describeLab(lab);
  } catch (error) {
    await labDown(lab.name);
    throw error;
  }
}

/** Starts the link emulators and the routers of hosts that are powered on, and waits until each router answers. */
export async function startHosts(
  lab: Lab,
  hosts: readonly LabHost[],
  idleMsMax: number,
  signal?: AbortSignal,
): Promise<void> {
  const start = async (host: LabHost) => {
    await ensureLine(lab, host);
    await startLabRouter(lab, host);
    await awaitRouter(lab, host, idleMsMax, signal);
  };
  const founder = founderOf(lab);
  if (founder && !existsSync(tokenFile(lab.name))) {
    await start(founder);
    await inviteHosts(lab, founder);
  }
  await atOnce(hosts, start);
}

/** Attaches every container of the host to the mesh. A container that is attached already keeps its address. */
export async function attachContainers(host: LabHost): Promise<void> {
  const client = createLabClient(host);
  await atOnce(host.containers, async (container) => {
    await client.call("POST /v1/containers", { container: netnsOfName(container.netns), names: [container.name] });
  });
}

/**
 * Waits until the mesh has an address ring, and the routers at both ends of every link list each other as established.
 * If `--conn-limit` makes the mesh sparse, or both hosts are behind NATs, it is enough that they reach each other.
 */
export async function awaitConnections(lab: Lab, deadline: number, signal?: AbortSignal): Promise<void> {
  const hosts = hostsOf(lab);
  await atOnce(hosts, async (host) => {
    const wanted = hosts.filter((peer) => peer.number !== host.number && isLinked(lab, host.number, peer.number));
    await awaitPeers(lab, host, wanted, deadline, signal);
    signal?.throwIfAborted();
    await createLabClient(host).call("GET /v1/ring", {}, Math.max(1_000, deadline - performance.now()));
  });
}

async function awaitPeers(
  lab: Lab,
  host: LabHost,
  wanted: readonly LabHost[],
  deadline: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  const client = createLabClient(host);
  for (;;) {
    const status = await client.call("GET /v1/status").catch(fallBackTo(undefined, "lab-router-is-asked-again"));
    const connections = status?.connections ?? [];
    // The datapath learns of a new peer up to half a second after the router, and drops its frames until then.
    const known = new Set<string | null>(status?.datapath.peers.map(({ id }) => id));
    const settled = connections.filter(
      ({ id, state }) => ["established", "not-needed"].includes(state) && known.has(id),
    );
    const reachable = (status?.peers ?? []).filter((peer) => peer.reachable);
    const isThere = (peer: LabHost) => {
      const there = status?.router.sparse === true || !isDialable(lab, host, peer) ? reachable : settled;
      return there.some(({ name }) => name === peer.name);
    };
    const missing = wanted.filter((peer) => !isThere(peer)).map((peer) => peer.name);
    if (missing.length === 0) return;
    if (performance.now() > deadline) {
      const reasons = connections.filter((connection) => connection.reason !== "");
      const why = reasons.map((connection) => `${connection.remote}: ${connection.reason}`).join("; ");
      throw labError("LAB_NOT_READY", `${host.name} has no connection to ${missing.join(", ")}${why && ` (${why})`}`, {
        lab: lab.name,
        what: host.name,
      });
    }
    signal?.throwIfAborted();
    await sleep(50);
  }
}
