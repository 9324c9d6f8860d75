/** Asks the other hosts and probes the paths to them, because an idle mesh knows neither (decision 0082). */
import { setTimeout as sleep } from "node:timers/promises";
import type { Handlers } from "../../api/routes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Millis } from "../../base/time.ts";
import type { Description } from "../../gossip/survey/description.ts";
import { askingMsPerHost } from "../../gossip/survey/questions.ts";
import type { SurveyStatus } from "../../gossip/survey/survey-types.ts";
import type { Overview } from "../status/overview.ts";
import { isConnected } from "../status/peer-lookup.ts";
import type { RouterStatus } from "../status/router-status.ts";
import { hostsView, pathsIn } from "./hosts-view.ts";

export interface SurveyParts {
  readonly drive: {
    status(): RouterStatus;
    feed(input: { kind: "look"; once: true } | { kind: "probe"; peer: PeerKey }): void;
  };
  now(): Millis;
  survey(): SurveyStatus;
  readonly overview: Overview;
}

interface Parts extends SurveyParts {
  describeSelf(): Promise<Description>;
}

const pollMs: Millis = 100;
const answersMsMax: Millis = 2_000;
/** Enough to ask 1,600 hosts, and less than a client waits. */
const roundMsMax: Millis = 40_000;
/** A dead host is dropped within this time after a question (decision 0089). */
const lossMsMax: Millis = 10_000;
const probesMsMax: Millis = 4_000;
/** An answer to a probe that is younger proves the path. */
const provenMs: Millis = 2_000;
/** Within this time the datapath reports that it found a way through two NATs, or that a relay leads nowhere. */
const relayedMs: Millis = 2_500;
/** A probe may cost a handshake, so larger meshes show the paths as they are. */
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
      await askHosts(parts, awaited, Math.min(roundMsMax, askingMsPerHost * all.length));
      const descriptionOf = await descriptionsSince(parts, since);
      return overview.hosts().map((host) => {
        const { key, ...named } = host;
        const said = descriptionOf(key);
        return { ...named, containers: overview.containers(host, said), published: said?.published ?? [] };
      });
    },
  };
}

async function descriptionsSince(parts: Parts, since: Millis): Promise<(host: PeerKey) => Description | undefined> {
  const all = new Map(parts.survey().descriptions);
  all.set(parts.drive.status().mesh.key, { at: since, description: await parts.describeSelf() });
  return (host) => {
    const found = all.get(host);
    return found && found.at >= since ? found.description : undefined;
  };
}

/**
 * Asks all hosts, and waits for the `awaited` ones. Returns those that are silent, but still count as connected.
 * `roundMs`: further time for asking.
 */
export async function askHosts(
  parts: SurveyParts,
  awaited: readonly PeerKey[],
  roundMs: Millis = 0,
): Promise<readonly PeerKey[]> {
  const since = parts.now();
  const silent = () => {
    const [status, { descriptions }] = [parts.drive.status(), parts.survey()];
    return awaited.filter(
      (key) => isConnected(status, key) && (descriptions.get(key)?.at ?? Number.NEGATIVE_INFINITY) < since,
    );
  };
  parts.drive.feed({ kind: "look", once: true });
  await until(parts, roundMs + answersMsMax, () => silent().length === 0);
  return silent();
}

/**
 * An idle mesh may not know yet that a host is dead. Waits until each of these has answered or was dropped, for about 12 s, and
 * returns the others.
 */
async function awaitAnswersOrLoss(parts: Parts, hosts: readonly PeerKey[]): Promise<readonly PeerKey[]> {
  // The last question must follow the loss, or a host that others still reach would count as silent.
  const deadline = parts.now() + lossMsMax + answersMsMax + parts.drive.status().mesh.roundTripMs;
  let silent = await askHosts(parts, hosts);
  // Questions are lost until the routes avoid a dead connection.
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
    // The first probe may only have opened a session.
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

async function until(parts: SurveyParts, patienceMs: Millis, isDone: () => boolean): Promise<void> {
  const deadline = parts.now() + patienceMs + parts.drive.status().mesh.roundTripMs;
  while (!isDone() && parts.now() < deadline) await sleep(pollMs);
}
