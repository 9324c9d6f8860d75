/** `weave status VIEW` as text. Pure functions of the API's answers. */

import type { SettledView } from "../../api/barrier.ts";
import { hostLabels } from "../../api/host-label.ts";
import { pathText, pathTo } from "../../api/host-path.ts";
import type { ConnectionView, DatapathPeerView, DatapathView, ReadyView, StatusView } from "../../api/status.ts";
import { type DropReason, dropReasons } from "../../base/drop-reasons.ts";
import { dropPrefix } from "../../base/metric.ts";
import { carrierNames } from "../networks/routes-text.ts";
import { bytes, duration, labelled, rate, roundTrip, table } from "../render.ts";
import { agoText, areBehindNats, hasDatagramLink, isBeyondTunnel, isReachable } from "./connection-problems.ts";

const width = 14;

function datapathSummary(datapath: DatapathView): string {
  let relaying: string | undefined;
  const kbits = datapath.relayKbits;
  if (kbits !== null) relaying = kbits === 0 ? "off" : `at most ${rate(kbits * 125)}`;
  return labelled(
    [
      [
        "Status",
        datapath.running
          ? `running, process ${datapath.pid}`
          : "not running: containers cannot reach other hosts; weave logs shows the reason",
      ],
      ["Relaying", relaying],
      ["Ciphers", datapath.suites.join(", ")],
      ["Crypto", datapath.cryptoLibrary ?? undefined],
      ["MACs", datapath.running ? String(datapath.macs) : undefined],
    ],
    width,
  );
}

export function peersText({ peers }: StatusView): string {
  const label = hostLabels(peers);
  return peers
    .map((peer) => {
      let note = "";
      if (!peer.self && peer.stale) note = "  stale: its datapath is responding, but its router is not";
      else if (!peer.self && !peer.reachable) note = "  unreachable";
      const rows = peer.connections.map((connection) => [
        connection.outbound ? "->" : "<-",
        connection.remote,
        label(connection),
      ]);
      return [`${label(peer)}${note}`, ...(rows.length > 0 ? [table(rows, "   ")] : [])].join("\n");
    })
    .join("\n");
}

export function connectionsText(status: StatusView): string {
  const { connections, peers, datapath } = status;
  if (connections.length === 0) return "no connections and no targets; run weave connect HOST to add a target";
  const label = hostLabels(peers);
  const rows = connections.map((connection) => {
    const { outbound, remote, state, id } = connection;
    const start = [outbound ? "->" : "<-", remote || "?", label(connection)];
    const data = datapath.peers.find((peer) => peer.id === id);
    if (state === "established" || state === "stale")
      return [...start, state, sealing(status.router.encryption, data), ...connectionDetail(connection, data)];
    if (
      (state === "retrying" || state === "connecting") &&
      isReachable(connection, status) &&
      !peers.some((peer) => peer.id === id && peer.stale) &&
      !hasDatagramLink(connection, status)
    ) {
      if (isBeyondTunnel(connection, status))
        return [...start, "indirect", "connected through other hosts: one of the two hosts uses a proxy or tls://"];
      const isNormal = areBehindNats({ ...connection, state: "retrying" }, status);
      const why = isNormal ? "both hosts are behind NAT" : attemptText(connection) || "connecting";
      return [...start, "indirect", `connected through other hosts: ${why}`];
    }
    return [...start, state, attemptText(connection)];
  });
  return status.router.sparse ? `${table(rows)}\n\n${sparseText(status)}` : table(rows);
}

function sparseText({ peers, connections }: StatusView): string {
  const connected = connections.filter(({ state }) => state === "established").length;
  const others = peers.filter(({ self, reachable }) => reachable && !self).length;
  return `Sparse: ${connected} of ${others} hosts connected; traffic still takes direct paths`;
}

function attemptText({ reason, reasonAgeMs, retryInMs }: ConnectionView): string {
  const retry = retryInMs === null ? "" : `next attempt in ${duration(retryInMs)}`;
  return [reason, reasonAgeMs === null ? "" : agoText(reasonAgeMs), retry].filter((part) => part !== "").join(", ");
}

/**
 * Describes the encryption of the path to a peer. The fast path is never encrypted, and uses VXLAN or a plain route. If
 * the router does not report which, VXLAN is assumed if `peer.fast` is set: only a bridged mesh has these counters.
 */
function sealing(isEncrypted: boolean, peer: DatapathPeerView | undefined): string {
  if (!isEncrypted) return "unencrypted";
  if (peer?.path === "fast") return `PLAINTEXT via ${carrierNames[carrierOf(peer) ?? (peer.fast ? "vxlan" : "route")]}`;
  return `encrypted ${peer?.suite ?? ""}`.trimEnd();
}

const carrierOf = ({ candidates }: DatapathPeerView) => candidates.find(({ state }) => state === "in-use")?.carrier;

function connectionDetail(connection: ConnectionView, peer: DatapathPeerView | undefined): readonly string[] {
  const { oneWay, translated, outbound } = connection;
  const path = peer && pathTo(peer);
  const facts = [
    `rtt=${roundTrip(path?.rttMicros ?? peer?.rttMicros ?? connection.rttMicros)}`,
    ...(peer === undefined ? [] : trafficDetail(peer)),
    ...(oneWay && !translated
      ? [`one-way: ${outbound ? "the peer cannot connect to this host" : "this host cannot connect to the peer"}`]
      : []),
  ];
  return [path === undefined ? "-" : pathText(path), facts.join(" ")];
}

/** Lists the byte counters, any losses, and the reason why a path is used that is not the best. */
function trafficDetail(peer: DatapathPeerView): readonly string[] {
  const { path, mtu, bytesIn, bytesOut, probes, probesLost, drops, fast, why } = peer;
  const dropped = Object.values(drops).reduce((sum, count) => sum + count, 0);
  const isTunnelled = (carrierOf(peer) ?? "route") !== "route";
  return [
    ...(mtu === null ? [] : [`mtu=${mtu}`]),
    `in=${bytes(bytesIn)} out=${bytes(bytesOut)}`,
    ...(probesLost > 0 ? [`lost=${probesLost}/${probes}`] : []),
    ...(dropped > 0 ? [`dropped=${dropped}`] : []),
    ...(fast?.bytesIn == null ? [] : [`vxlan-in=${bytes(fast.bytesIn)}`]),
    ...(fast?.bytesOut == null ? [] : [`vxlan-out=${bytes(fast.bytesOut)}`]),
    ...(fast?.probesLost ? [`vxlan-lost=${fast.probesLost}/${fast.probes}`] : []),
    ...(path === "none" || path === "relay" || pathTo(peer).path === "tcp" || isTunnelled ? [why] : []),
  ];
}

export function readyText(answer: ReadyView & Partial<SettledView>): string {
  const { ready, checks, pending = [], failed = [] } = answer;
  const rows = [
    ...checks.map(({ name, ok, detail }) => [ok ? "ok" : "FAILS", name, detail]),
    ...failed.map((failure) => ["FAILS", "changes", unsettledText({ pending: [], failed: [failure] })]),
    ...pending.map((name) => ["PENDING", "changes", unsettledText({ pending: [name], failed: [] })]),
  ];
  const readyLine = answer.settled === false ? "ready, but some changes have not been applied" : "ready";
  return `${ready ? readyLine : "not ready"}\n${table(rows, "  ")}`;
}

/** Says what keeps the router from settling. The text is empty if it has settled. */
export function unsettledText({ pending, failed }: Pick<SettledView, "pending" | "failed">): string {
  return [
    ...failed.map(({ name, reason }) => `the router cannot update ${name}: ${reason}`),
    ...pending.map((name) => `the router is still updating ${name}`),
  ].join("; ");
}

export function targetsText({ targets, sharedAddresses }: StatusView): string {
  const shared = sharedAddresses.map(({ target, host, sharedBy }) => [
    target,
    "shared",
    `address of ${host}, from ${sharedBy ?? "this host"}`,
  ]);
  if (targets.length + shared.length === 0) return "no targets; run weave connect HOST to add one";
  return table([
    ...targets.map((entry) => [
      entry.target,
      entry.state,
      entry.reason + (entry.retryInMs === null ? "" : `, next attempt in ${duration(entry.retryInMs)}`),
    ]),
    ...shared,
  ]);
}

export function ipamText({ ipam }: StatusView): string {
  const label = hostLabels(ipam.owners);
  const head = labelled(
    [
      ["Status", ipam.detail],
      ["Range", ipam.range ?? undefined],
      ["DefaultSubnet", ipam.defaultSubnet ?? undefined],
      ["IPv6", ipam.ipv6Prefix ?? undefined],
      ["Mode", ipam.mode ?? undefined],
      ["Mesh", ipam.meshId ?? undefined],
      ["Disputed", ipam.disputed.length > 0 ? ipam.disputed.join(", ") : undefined],
    ],
    width,
  );
  const rows = ipam.owners.map((owner) => [
    label(owner),
    `${String(owner.addresses).padStart(8)} addresses`,
    `(${percent(owner.share)} of the range)`,
    `(${owner.used} in use)${ownerNote(owner)}`,
  ]);
  return [head, ...(rows.length === 0 ? [] : [table(rows)])].join("\n\n");
}

function ownerNote({ removed, reachable }: StatusView["ipam"]["owners"][number]): string {
  if (removed) return " - removed; an admin will reclaim these addresses";
  return reachable ? "" : " - unreachable; if it is permanently offline, run weave host rm";
}
export function datapathText({ datapath }: StatusView): string {
  const label = hostLabels(datapath.peers);
  const rows = datapath.peers.map((peer) => [
    label(peer),
    pathText(pathTo(peer)),
    peer.path === "fast" ? "none" : (peer.suite ?? "-"),
    roundTrip(pathTo(peer).rttMicros),
    bytes(peer.bytesIn),
    bytes(peer.bytesOut),
    bytes(peer.relayedBytes),
    bytes(peer.relayedForBytes),
    peer.why,
  ]);
  const totals = Object.entries(datapath.totals)
    .filter(([name, count]) => count > 0 && !dropPrefix.test(name))
    .map(([name, count]) => [name, String(count)]);
  const drops = Object.entries(datapath.drops)
    .filter(([, count]) => count > 0)
    .map(([reason, count]) => [String(count), reason, dropReasons[reason as DropReason] ?? "in the datapath process"]);
  const blocks = [datapathSummary(datapath)];
  if (rows.length > 0)
    blocks.push(table([["HOST", "PATH", "SUITE", "RTT", "IN", "OUT", "RELAYED-TO", "RELAYED-FOR", "WHY"], ...rows]));
  if (drops.length > 0) blocks.push(table([["DROPPED", "REASON", "WHY"], ...drops]));
  if (totals.length > 0) blocks.push(table(totals));
  return blocks.join("\n\n");
}

function percent(share: number): string {
  return `${(100 * share).toFixed(1)}%`;
}
