/**
 * The API handlers that list the hosts of the mesh. They query the other hosts and probe the paths to them first,
 * because an idle mesh has no current information about either (docs/design/diagnostics.md#status).
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { Handlers } from "../../api/routes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Millis } from "../../base/time.ts";
import type { HostDescription } from "../../gossip/survey/description.ts";
import { askingMsPerHost } from "../../gossip/survey/queries.ts";
import type { SurveyStatus } from "../../gossip/survey/survey-types.ts";
import type { Overview } from "../status/overview.ts";
import { isConnected } from "../status/peer-lookup.ts";
import type { RouterStatus } from "../status/router-status.ts";
import { hostsView, pathsIn } from "./hosts-view.ts";

export interface SurveyParts {
  readonly drive: {
    status(): RouterStatus;
    feed(input: { kind: "look"; once: true; except: readonly PeerKey[] } | { kind: "probe"; peer: PeerKey }): void;
  };
  now(): Millis;
  survey(): SurveyStatus;
  readonly overview: Overview;
}

interface Parts extends SurveyParts {
  describeSelf(): Promise<HostDescription>;
}

const pollMs: Millis = 100;
const answersMsMax: Millis = 2_000;
/** The maximum time for querying all hosts. It is enough for 1,600 hosts, and shorter than an API client's timeout. */
const roundMsMax: Millis = 40_000;
/** After a query to a dead host, the mesh drops that host within this time (mesh/README.md#pings-and-roll-calls). */
const lossMsMax: Millis = 10_000;
const probesMsMax: Millis = 4_000;
/** A path counts as working if a probe on it was answered at most this long before the request began. */
const provenMs: Millis = 2_000;
/**
 * How long to keep probing a relayed path. Within this time the datapath reports a direct path through the NATs, or
 * that the relay is dead.
 */
const relayedMs: Millis = 2_500;
/**
 * In a mesh with more hosts than this, paths are shown without probing them first, because each probe may cost a
 * handshake.
 */
const probedHostsMax = 64;

export function hostsHandlers(parts: Parts): Pick<Handlers, "GET /v1/hosts" | "GET /v1/hosts/containers"> {
  const { drive, overview } = parts;
  return {
    "GET /v1/hosts": async () => {
      const hosts = drive.status().datapath.peers.map(({ key }) => key);
      const isSmall = hosts.length <= probedHostsMax;
      const since = isSmall ? parts.now() : Number.NEGATIVE_INFINITY;
      let silent: readonly PeerKey[] = [];
      if (isSmall) [silent] = await Promise.all([awaitAnswersOrLoss(parts, hosts), probePaths(parts)]);
      else await askHosts(parts, hosts);
      const descriptionOf = await descriptionsSince(parts, since);
      const status = drive.status();
      const unproven = isSmall ? unprovenPaths(status, since).map(({ key }) => key) : [];
      return hostsView(status, descriptionOf, overview, { silent, unproven });
    },
    "GET /v1/hosts/containers": async () => {
      const since = parts.now();
      const self = drive.status().mesh.key;
      const all = overview.hosts();
      const awaited = all.flatMap(({ key }) => (key === self ? [] : key));
      await askHosts(parts, awaited, { roundMs: Math.min(roundMsMax, askingMsPerHost * all.length) });
      const descriptionOf = await descriptionsSince(parts, since);
      return overview.hosts().map((host) => {
        const { key, ...named } = host;
        const said = descriptionOf(key);
        return { ...named, containers: overview.containers(host, said), published: said?.published ?? [] };
      });
    },
  };
}

async function descriptionsSince(parts: Parts, since: Millis): Promise<(host: PeerKey) => HostDescription | undefined> {
  const all = new Map(parts.survey().descriptions);
  all.set(parts.drive.status().mesh.key, { at: since, description: await parts.describeSelf() });
  return (host) => {
    const found = all.get(host);
    return found && found.at >= since ? found.description : undefined;
  };
}

/**
 * Asks all hosts for their descriptions, and waits for the `awaited` hosts. Returns those that did not answer but still
 * count as connected. `roundMs` extends the wait by the time that it takes to send all queries. The hosts in `except`
 * are not asked.
 */
export async function askHosts(
  parts: SurveyParts,
  awaited: readonly PeerKey[],
  { roundMs = 0, except = [] }: { readonly roundMs?: Millis; readonly except?: readonly PeerKey[] } = {},
): Promise<readonly PeerKey[]> {
  const since = parts.now();
  const silent = () => {
    const status = parts.drive.status();
    const { descriptions } = parts.survey();
    return awaited.filter(
      (key) => isConnected(status, key) && (descriptions.get(key)?.at ?? Number.NEGATIVE_INFINITY) < since,
    );
  };
  parts.drive.feed({ kind: "look", once: true, except });
  await until(parts, roundMs + answersMsMax, () => silent().length === 0);
  return silent();
}

/**
 * Waits up to about 12 s until each of `hosts` has answered or was dropped, because an idle mesh may not know yet that
 * a host is dead. Returns the hosts that are still silent.
 */
async function awaitAnswersOrLoss(parts: Parts, hosts: readonly PeerKey[]): Promise<readonly PeerKey[]> {
  // Allow for one more query after a dead connection is dropped. Otherwise a host that is reachable through other hosts
  // would count as silent.
  const deadline = parts.now() + lossMsMax + answersMsMax + parts.drive.status().mesh.roundTripMs;
  let silent = await askHosts(parts, hosts);
  // Repeat the queries, because they are lost until the routes avoid a dead connection.
  while (silent.length > 0 && parts.now() < deadline) silent = await askHosts(parts, silent);
  return silent;
}

async function probePaths(parts: Parts): Promise<void> {
  const { drive } = parts;
  const { peers, process } = drive.status().datapath;
  if (process === undefined) return;
  for (const { key } of peers) drive.feed({ kind: "probe", peer: key });
  const since = parts.now();
  await until(parts, probesMsMax, () => {
    const open = unprovenPaths(drive.status(), since);
    // Probe again, because the first probe may only have opened a session.
    for (const { key } of open) drive.feed({ kind: "probe", peer: key });
    return open.length === 0;
  });
}

function unprovenPaths(status: RouterStatus, since: Millis): RouterStatus["datapath"]["peers"] {
  const { peers, asOf } = status.datapath;
  const pathOf = pathsIn(status);
  return peers.filter((peer) => {
    const { path } = pathOf(peer);
    if (peer.path.kind === "fast" || path === "tcp" || path === "direct")
      return peer.echoMs === undefined || asOf - peer.echoMs < since - provenMs;
    if (path === "relayed") return asOf < since + relayedMs;
    return peer.refusal === undefined && isConnected(status, peer.key);
  });
}

async function until(parts: SurveyParts, timeoutMs: Millis, isDone: () => boolean): Promise<void> {
  const deadline = parts.now() + timeoutMs + parts.drive.status().mesh.roundTripMs;
  while (!isDone() && parts.now() < deadline) await sleep(pollMs);
}
