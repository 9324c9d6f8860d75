/** `weave status` as text: whether this host is ready, the table of hosts, then warnings. */

import type { EnforcementView } from "../../api/enforcement.ts";
import { hostLabels } from "../../api/host-label.ts";
import { pathText, underlayText } from "../../api/host-path.ts";
import type { HostView } from "../../api/hosts.ts";
import type { ReadyView, StatusView } from "../../api/status.ts";
import { abridged } from "../../base/lists.ts";
import { newIdentityRemedy } from "../../base/remedies.ts";
import { enforcementText } from "../enforcement-text.ts";
import { directRoutesText } from "../networks/routes-text.ts";
import { policyStateText } from "../policy/policy-text.ts";
import { duration, lossText, roundTrip, table } from "../render.ts";
import { areBehindNats, failedInTunnel, failingConnections, failureText, needsTunnel } from "./connection-problems.ts";
import { dependenceTexts } from "./single-hosts.ts";

/** The output of `weave status --json`. */
export interface Summary extends StatusView, ReadyView {
  readonly hosts: readonly HostView[];
  readonly enforcement?: EnforcementView;
}

const namesShown = 5;
const warningsShown = 8;

export function summaryText(summary: Summary): string {
  const warnings = warningsOf(summary);
  const more = warnings.length - warningsShown;
  const shown = [...warnings.slice(0, warningsShown), ...(more > 0 ? [`and ${more} more; run weave doctor`] : [])];
  const problems = shown.map((line) => `  ! ${line}`).join("\n");
  return [headText(summary), hostsText(summary.hosts), dependenceText(summary), problems]
    .filter((part) => part !== "")
    .join("\n\n");
}

/** Names the hosts that reach each other only through one other host. That is no warning, because everything works. */
function dependenceText({ hosts }: Summary): string {
  const texts = dependenceTexts(hosts);
  return texts.length === 0 ? "" : `${texts.join(".\n")}. Run weave doctor to see how to add redundancy.`;
}

function headText({ ready, router, ipam, datapath, enforcement }: Summary): string {
  // The other hosts do not answer a host that they refuse.
  const isHeard = router.excluded === null && router.fenced === null;
  const facts = [
    `weave ${router.version}`,
    `up ${duration(router.uptimeMs)}`,
    ...(ipam.range ? [`range ${ipam.range}`] : []),
  ];
  const lines = Object.entries({
    Routes: ipam.mode === "routed" ? directRoutesText(datapath) : undefined,
    Policy: policyStateText(router.policy),
    ...router.features,
    Restrictions: (isHeard && enforcement && enforcementText(enforcement)) || undefined,
  }).flatMap(([name, text]) => (text === undefined ? [] : `${name}: ${text}`));
  return [`${router.name} is ${ready ? "ready" : "NOT READY"} (${facts.join(", ")})`, ...lines].join("\n");
}

export function hostsText(hosts: readonly HostView[]): string {
  const label = hostLabels(hosts);
  // These two columns appear only if a path is not encrypted, or if the versions differ.
  const hasPlaintext = hosts.some(({ encrypted }) => encrypted === false);
  const hasVersions = new Set(hosts.flatMap(({ version }) => version ?? [])).size > 1;
  const rows = hosts.map((host) => {
    const { path, address, exposed, encrypted, containers, version } = host;
    const missing = exposed === null && path !== "down" ? "?" : "-";
    return [
      label(host),
      address === null ? missing : `${address}${exposed ? " (exposed)" : ""}`,
      path === "down" ? downText(host) : pathText(host),
      ...(hasPlaintext ? [encryptedText(encrypted)] : []),
      roundTrip(host.rttMicros),
      lossText(host.loss),
      underlayText(host),
      String(containers),
      ...(hasVersions ? [version ?? missing] : []),
    ];
  });
  const headings = ["HOST", "ADDRESS", "PATH", ...(hasPlaintext ? ["ENCRYPTED"] : []), "ROUND TRIP", "LOSS", "SENT TO"];
  return table([[...headings, "CONTAINERS", ...(hasVersions ? ["VERSION"] : [])], ...rows]);
}

function encryptedText(encrypted: HostView["encrypted"]): string {
  if (encrypted === null) return "-";
  return encrypted ? "yes" : "NO";
}
/** @example "down for 3h 12m" */
export function downText({ downSince }: Pick<HostView, "downSince">): string {
  return downSince === null ? "down" : `down for ${duration(Math.max(1_000, Date.now() - downSince))}`;
}

function warningsOf(summary: Summary): readonly string[] {
  const { router, checks, hosts } = summary;
  // If the mesh refuses this host, or another host has its identity, report only that: all other problems follow.
  if (router.excluded !== null) return [router.excluded];
  if (router.fenced !== null)
    return [`another host has this host's identity: ${router.fenced}. On the copy, run ${newIdentityRemedy}`];
  // Do not warn of a retrying connection to two kinds of host. For a host that is not connected, the table already
  // shows that. A host with a direct path needs no control connection of its own; `weave doctor` names its closed port.
  const settled = hosts.filter(({ connected, path }) => !connected || path === "direct");
  const unready = checks.filter(({ ok }) => !ok).map(({ detail }) => detail);
  const failing = failingConnections(summary).filter((connection) =>
    failedInTunnel(connection)
      ? !unready.some((detail) => detail.includes(connection.reason))
      : !areBehindNats(connection, summary) &&
        !(connection.state === "retrying" && settled.some(({ id }) => id === connection.id)),
  );
  return [...new Set([...unready, ...router.warnings, ...hostWarnings(summary), ...failing.map(failureText)])];
}

/** One line for each kind of problem, however many hosts have it. */
function hostWarnings({ hosts, router, peers }: Summary): readonly string[] {
  const label = hostLabels(hosts);
  const about = (has: (host: HostView) => boolean, text: (names: string) => string) => {
    const names = hosts.filter((host) => host.path !== "self" && has(host)).map(label);
    return names.length === 0 ? [] : [text(abridged(names, namesShown))];
  };
  return [
    ...about(
      ({ path }) => path === "unreachable",
      (names) => `packets cannot reach ${names}. Run weave doctor`,
    ),
    ...about(
      ({ path, id }) => path === "tcp" && !needsTunnel(id, { peers }),
      (names) =>
        `UDP is blocked between this host and ${names}, so traffic is using the slow TCP fallback. Allow UDP port ${router.port}`,
    ),
    ...about(
      ({ path, ephemeral }) => path === "down" && !ephemeral,
      (names) =>
        `no response from ${names}; see weave status connections. If a host is permanently offline, run weave host rm HOST`,
    ),
    ...about(
      ({ path, connected }) => !connected && path !== "down",
      (names) =>
        `no connection to the router on ${names}. Traffic still flows, but new names and addresses do not propagate`,
    ),
    ...about(
      ({ name }) => name.toLowerCase() === router.name.toLowerCase(),
      (names) => `${names} has the same name as this host. On an admin host, run weave host rename ${router.id} NAME`,
    ),
    ...about(
      ({ ready }) => ready === false,
      (names) => `not ready: ${names}. Run weave status there`,
    ),
  ];
}
