/**
 * Converts the state machines' status for the API: keys become names, addresses become text, and states become
 * sentences with a remedy. Pure, O(peers + connections).
 */

import { hostArgument, hostLabel, hostLabels } from "../../api/host-label.ts";
import type {
  ConnectionView,
  DatapathPeerView,
  DatapathView,
  FastTrafficView,
  FloodFilterView,
  GossipView,
  IpamView,
  OtherMeshView,
  PathView,
  PeerView,
  RouterView,
  StatusView,
  TargetView,
} from "../../api/status.ts";
import { takeoverWaitText } from "../../api/takeover-wait.ts";
import { version } from "../../api/version.ts";
import { formatCidr, formatEndpoint, formatIpv4 } from "../../base/address.ts";
import { toHex } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { isLoopback } from "../../base/ip.ts";
import { formatIpv6Prefix } from "../../base/ipv6.ts";
import { abridgedLines, compare, pushAll } from "../../base/lists.ts";
import { dropsIn } from "../../base/metric.ts";
import { countByKind, type Warning, type WarningKind, warningsOfKind } from "../../base/warning-kinds.ts";
import type {
  DatapathPeerStatus,
  DatapathStatus,
  FastPathProbes,
  PathCandidate,
} from "../../datapath/datapath-types.ts";
import type { FastPathCounters } from "../../datapath/kernel/fast-path-entries.ts";
import type { ConnectionStatus } from "../../mesh/mesh-types.ts";
import { protocolVersion } from "../../mesh/wire.ts";
import { duplicateWarnings } from "./duplicate-warnings.ts";
import { exclusionOf } from "./exclusion.ts";
import { describeIpam } from "./ipam-text.ts";
import { lostAddressWarnings } from "./lost-address-warnings.ts";
import { otherMeshesView, otherMeshWarning } from "./other-meshes-view.ts";
import { type HostWithName, knownHosts } from "./peer-lookup.ts";
import type { RouterStatus } from "./router-status.ts";

/** A stall of at least this length causes a warning, because control connections time out within seconds. */
const longStallMs = 1_000;

/** The parts of the status that the state machines do not know, and that the code with I/O supplies. */
export interface ShellFacts
  extends Required<
    Pick<
      RouterView,
      "pid" | "uptimeMs" | "mtu" | "configuredRange" | "bridge" | "stateDirectory" | "logFile" | "policy" | "features"
    >
  > {
  readonly sharedAddresses?: StatusView["sharedAddresses"];
  readonly uplinks?: StatusView["uplinks"];
  /** The current time on the state machines' clock. Ages are relative to it, not to a state machine's last step. */
  readonly now: number;
  readonly warnings: readonly Warning[];
  readonly datapathStarts: number;
  /** The longest time for which the router was blocked in the last ten minutes. */
  readonly longestStallMs: number;
  readonly kernelDrops: Readonly<Record<string, number>> | undefined;
  readonly floodFilter: FloodFilterView;
  /** The kernel's traffic counters of the fast path. Null in routed mode, or without the fast path's rules. */
  readonly fastPath: FastPathCounters | null;
}

export function statusView(status: RouterStatus, facts: ShellFacts): StatusView {
  const named = hostNamesIn(status);
  const known = knownHosts(status);
  const otherMeshes = otherMeshesView(status, named);
  return {
    router: routerView(status, facts, otherMeshes),
    peers: peersView(status, named),
    connections: status.mesh.connections.map((connection) => connectionView(connection, facts.now, known)),
    sharedAddresses: facts.sharedAddresses ?? [],
    uplinks: facts.uplinks ?? [],
    targets: status.mesh.targets.map((target) => targetView(target, status.mesh)),
    ipam: ipamView(status, named, otherMeshes),
    gossip: gossipView(status),
    datapath: datapathView(status, facts, named),
  };
}

/** Returns a lookup of a host's id and name by its key. An unknown host gets the beginning of its key as its id. */
export function hostNamesIn(status: RouterStatus): (key: PeerKey) => HostWithName {
  const known = knownHosts(status);
  return (key) => known.get(key) ?? { id: key.slice(0, 12), name: "" };
}

/** Returns a lookup of a host's label for messages: its name, with its id if another host has the same name. */
export function hostLabelsIn(status: RouterStatus): (key: PeerKey) => string {
  const named = hostNamesIn(status);
  const label = hostLabels([...status.mesh.peers.values(), ...status.ipam.owners.map(({ key }) => named(key))]);
  return (key) => label(named(key));
}

/**
 * Whether a connection came through a reverse proxy on this host without a PROXY protocol header. Only a proxy on
 * loopback counts. A proxy on another machine may be the dialling host's own forward proxy, which never sends the
 * header.
 */
function lacksProxyLine({ state, outbound, through, isForwarded }: ConnectionStatus): boolean {
  return state === "established" && !outbound && through !== undefined && isLoopback(through) && !isForwarded;
}

export type WarningFacts = Pick<ShellFacts, "warnings" | "longestStallMs">;

/** Returns only the warnings of the status. They are cheaper than the whole view, which reads the kernel's counters. */
export function warningsView(
  status: RouterStatus,
  facts: WarningFacts,
  otherMeshes: readonly OtherMeshView[] = otherMeshesView(status, hostNamesIn(status)),
): Pick<StatusView["router"], "warnings" | "warningCounts"> {
  const warnings = warningsOf(status, facts, otherMeshes);
  return { warnings: warnings.map(({ text }) => text), warningCounts: countByKind(warnings) };
}

function warningsOf(
  status: RouterStatus,
  facts: WarningFacts,
  otherMeshes: readonly OtherMeshView[],
): readonly Warning[] {
  const { mesh, ipam } = status;
  const warnings = [...facts.warnings];
  const add = (kind: WarningKind, texts: string | readonly string[]) =>
    pushAll(warnings, warningsOfKind(kind, [texts].flat()));
  add("members", [
    ...otherMeshes.map((otherMesh) => otherMeshWarning(mesh.meshId ?? "", otherMesh)),
    ...quarantineTexts(status),
  ]);
  if (status.members.otherKeySeen)
    add(
      "members",
      "a peer has a different recovery key, so that peer and this host ignore each other's admins, including those admins' policies, removals and revocations. Run weave status on the host where you ran weave admin rotate. The output lists the hosts that still need to run weave admin trust FINGERPRINT",
    );
  if (ipam.refused > 0) add("addresses", `${ipam.refused} address records were rejected because a limit was reached`);
  if (status.values.crowding !== undefined)
    add(
      "resources",
      `the mesh's store of names and labels is full. ${hostLabel(hostNamesIn(status)(status.values.crowding as PeerKey))} has the most entries, so its oldest ones are being dropped. Remove names on that host, or remove the host if you do not recognize it`,
    );
  for (const host of mesh.overBudget)
    add(
      "resources",
      `${hostLabelsIn(status)(host)} is sending more control messages than its budget allows, so this host is delaying them. Look for containers in a restart loop on that host, or remove the host with weave host rm if you do not trust it`,
    );
  if (mesh.connections.some(lacksProxyLine))
    add(
      "connections",
      "the reverse proxy on this host does not report its clients' addresses, so a single unauthenticated client can lock out all hosts that connect through it. Add `proxy_protocol on` in nginx, or `send-proxy` in HAProxy (docs/guides/https.md)",
    );
  add("addresses", duplicateWarnings(ipam.duplicates(), hostLabelsIn(status)));
  add("addresses", lostAddressWarnings(ipam, hostLabelsIn(status)));
  if (ipam.takeoverAwaits.length > 0) add("addresses", takeoverWaitText(ipam.takeoverAwaits.map(hostLabelsIn(status))));
  const [disputed] = ipam.disputed;
  if (disputed)
    add(
      "addresses",
      `several hosts claim the same part of the range; run weave ipam ${formatIpv4(disputed.first)} to see which hosts and how to fix it`,
    );
  add("addresses", [...flappingTexts(status), ...forgeryTexts(status)]);
  if (facts.longestStallMs >= longStallMs)
    add(
      "resources",
      `this router stalled for ${(facts.longestStallMs / 1_000).toFixed(1)} s in the last ten minutes; it was either suspended or starved of CPU time (weave_router_longest_stall_seconds)`,
    );
  return warnings;
}

function routerView(status: RouterStatus, facts: ShellFacts, otherMeshes: readonly OtherMeshView[]): RouterView {
  const { mesh } = status;
  return {
    version,
    protocol: { min: protocolVersion, max: protocolVersion },
    id: mesh.id,
    name: mesh.name,
    key: mesh.key,
    pid: facts.pid,
    uptimeMs: facts.uptimeMs,
    roundTripMs: Math.round(mesh.roundTripMs),
    longestStallMs: Math.round(facts.longestStallMs),
    encryption: status.datapath.encrypted,
    admission: status.members.admission,
    connectionLimit: mesh.connectionLimit,
    sparse: mesh.sparse,
    port: mesh.port,
    mtu: facts.mtu,
    bridge: facts.bridge,
    stateDirectory: facts.stateDirectory,
    logFile: facts.logFile,
    configuredRange: facts.configuredRange,
    policy: facts.policy,
    features: facts.features,
    fenced: mesh.fenced
      ? `${mesh.fenced.reason}${mesh.fenced.addresses.length > 0 ? ` (seen at ${mesh.fenced.addresses.join(" and ")})` : ""}`
      : null,
    excluded: exclusionOf(status) ?? null,
    ...warningsView(status, facts, otherMeshes),
  };
}

/** Returns warnings about invalid records. They are harmless, but the host that sends them should be checked. */
function quarantineTexts(status: RouterStatus): readonly string[] {
  const { ipam, mesh } = status;
  const named = hostNamesIn(status);
  const text = (count: number, what: string, source: PeerKey | undefined) => {
    const hint =
      source === undefined ? "weave logs" : `weave ipam ${hostArgument(named(source), knownHosts(status).values())}`;
    return `${count} invalid ${what} records were ignored; run ${hint} to see why`;
  };
  const refused = sumOf(mesh.refusedRecords);
  return [
    ...(ipam.quarantined.count > 0
      ? [text(ipam.quarantined.count, "address", ipam.quarantined.latest[0]?.source)]
      : []),
    ...(refused > 0 ? [text(refused, "topology", mesh.refusedRecords.at(-1)?.peer)] : []),
  ];
}

const forgersShownMax = 3;

function flappingTexts(status: RouterStatus): readonly string[] {
  const label = hostLabelsIn(status);
  const host = (key: PeerKey | undefined) => (key === undefined ? "this host" : label(key));
  return status.datapath.flapping.map(
    ({ mac, between: [first, second] }) =>
      `${host(first)} and ${host(second)} both have a container with MAC ${mac}, so packets do not reliably reach either; change one of the two MACs`,
  );
}

function forgeryTexts(status: RouterStatus): readonly string[] {
  const label = hostLabelsIn(status);
  const texts = status.datapath.peers
    .flatMap(({ key, forgedAddress }) =>
      forgedAddress === undefined ? [] : { key, address: formatIpv4(forgedAddress) },
    )
    .map(
      ({ key, address }) =>
        `this host is dropping packets that ${label(key)} sends from ${address}, because that host does not own the address (weave ipam ${address}). If this continues, remove that host. Run weave route approve HOST CIDR only if a container there needs to route traffic for others`,
    );
  return abridgedLines(texts, forgersShownMax, "hosts are sending from addresses that they do not own");
}

function peersView({ mesh }: RouterStatus, named: (key: PeerKey) => HostWithName): PeerView[] {
  return [...mesh.peers.values()]
    .map((peer) => ({
      id: peer.id,
      name: peer.name,
      key: peer.key,
      self: peer.key === mesh.key,
      reachable: peer.reachable || peer.key === mesh.key,
      stale: peer.stale,
      underlay: peer.underlay ? formatEndpoint(peer.underlay) : null,
      connections: peer.connections.map(({ peer: neighbour, outbound, remote }) => ({
        ...named(neighbour),
        remote,
        outbound,
      })),
    }))
    .sort((a, b) => Number(b.self) - Number(a.self) || compare(a.name, b.name) || compare(a.id, b.id));
}

function connectionView(
  connection: ConnectionStatus,
  now: number,
  known: ReadonlyMap<PeerKey, HostWithName>,
): ConnectionView {
  const { peer, reason, failedAt } = connection;
  // Prefer the name from the known hosts. The topology soon forgets a host that is gone, and the name in the connection
  // is only the one that the host asks for.
  const called = (peer && known.get(peer)) || connection;
  return {
    remote: connection.address,
    outbound: connection.outbound,
    state: connection.state,
    id: called?.id ?? null,
    name: called?.name ?? null,
    oneWay: connection.oneWay ?? false,
    translated: connection.translated ?? false,
    clockAheadMs: connection.clockAheadMs === undefined ? null : Math.round(connection.clockAheadMs),
    reason: reasonOf(connection),
    reasonCode: reason?.code ?? null,
    reasonAgeMs: reason && failedAt !== undefined ? Math.max(0, Math.round(now - failedAt)) : null,
    retryInMs: connection.retryInMs ?? null,
    rttMicros: connection.rttMs === undefined ? null : Math.round(connection.rttMs * 1_000),
  };
}

export function reasonOf({ reason }: ConnectionStatus): string {
  if (!reason) return "";
  return `${reason.byRemote ? "the peer reports: " : ""}${reason.message} (${reason.code})`;
}

function targetView(target: string, { connections, ejectedTargets }: RouterStatus["mesh"]): TargetView {
  if (ejectedTargets?.has(target))
    return { target, state: "removed", reason: "not connecting, because the host was removed", retryInMs: null };
  const connection = connections.find((candidate) => candidate.target === target);
  if (!connection) return { target, state: "already connected", reason: "", retryInMs: null };
  return { target, state: connection.state, reason: reasonOf(connection), retryInMs: connection.retryInMs ?? null };
}

function ipamView(
  { ipam, founding, preparedWait, mesh, members }: RouterStatus,
  named: (key: PeerKey) => HostWithName,
  otherMeshes: readonly OtherMeshView[],
): IpamView {
  const ejected = new Set(members.hosts.filter(({ state }) => state === "removed").map(({ peer }) => peer));
  const owners = ipam.owners.map((owner) => ({
    ...named(owner.key),
    self: owner.key === mesh.key,
    addresses: owner.addresses,
    used: owner.used,
    share: owner.percent / 100,
    reachable: owner.reachable,
    removed: ejected.has(owner.key),
  }));
  return {
    state: ipam.state,
    detail: describeIpam({ ipam, founding, preparedWait, mesh }),
    missing: founding?.missing ?? [],
    range: ipam.range ? formatCidr(ipam.range) : null,
    mode: ipam.mode ?? null,
    defaultSubnet: ipam.defaultSubnet ? formatCidr(ipam.defaultSubnet) : null,
    ipv6Prefix: ipam.ipv6Prefix ? formatIpv6Prefix(ipam.ipv6Prefix) : null,
    meshId: ipam.meshId ? toHex(ipam.meshId) : null,
    allocated: ipam.allocations.reduce((sum, allocation) => sum + allocation.addresses.length, 0),
    otherMeshes,
    takeoverAwaits: ipam.takeoverAwaits.map(named),
    disputed: ipam.disputed.map(({ first, last }) => `${formatIpv4(first)}-${formatIpv4(last)}`),
    duplicates: ipam.duplicates().map(({ address, hosts }) => ({
      address: formatIpv4(address),
      hosts: hosts.map(named).map(({ id, name }) => ({ id, name })),
    })),
    owners: owners.sort((a, b) => Number(b.self) - Number(a.self) || compare(a.name, b.name)),
  };
}

function sumOf(rejected: RouterStatus["mesh"]["refusedRecords"]): number {
  return rejected.reduce((sum, { count }) => sum + count, 0);
}

function gossipView(status: RouterStatus): GossipView {
  const { gossip, ipam, mesh } = status;
  return {
    quarantined: { ring: ipam.quarantined.count, topology: sumOf(mesh.refusedRecords) },
    refused: { ring: ipam.refused },
    queueBytes: gossip.neighbours.reduce((sum, { backlogBytes }) => sum + backlogBytes, 0),
    slowNeighbours: gossip.neighbours.filter(({ slow }) => slow).length,
    overBudget: mesh.overBudget.map(hostLabelsIn(status)),
    counters: { ...gossip.counters },
  };
}

function datapathView(
  { datapath }: RouterStatus,
  facts: ShellFacts,
  named: (key: PeerKey) => HostWithName,
): DatapathView {
  return {
    running: datapath.process !== undefined,
    pid: datapath.process?.pid ?? null,
    starts: facts.datapathStarts,
    macs: datapath.macs,
    // The flood filter's own count replaces the kernel's, because it also includes the drops of its XDP program.
    drops: { ...dropsIn(datapath.totals), ...facts.kernelDrops, flood: facts.floodFilter.dropped },
    floodFilter: facts.floodFilter,
    suites: datapath.suites,
    cryptoLibrary: datapath.process?.cryptoLibrary ?? null,
    relayKbits: datapath.relayKbits ?? null,
    totals: datapath.totals,
    peers: datapath.peers.map((peer) => datapathPeerView(peer, datapath, facts, named)),
  };
}

export function datapathPeerView(
  peer: DatapathPeerStatus,
  datapath: DatapathStatus,
  facts: Pick<ShellFacts, "now" | "fastPath">,
  named: (key: PeerKey) => HostWithName,
): DatapathPeerView {
  const { session, echoMs, framesIn, framesOut, bytesIn, bytesOut, relayed, relayedBytes, probes, probesLost, drops } =
    peer;
  const frames = { framesIn, framesOut, bytesIn, bytesOut };
  const traffic = { ...frames, relayed, relayedBytes, relayedForBytes: peer.relayedFor, probes, probesLost, drops };
  return {
    ...named(peer.key),
    path: pathOf(peer),
    via: peer.path.kind === "relay" ? hostLabel(named(peer.path.via)) : null,
    why: peer.why,
    suite: suiteOf(peer, datapath),
    // An earlier refusal does not matter while a session works.
    refusal: session === undefined ? (peer.refusal?.code ?? null) : null,
    // Until a packet was sent on the direct path there is no path MTU, so show the underlay's MTU.
    mtu: session === undefined ? null : (peer.mtu?.bytes ?? datapath.process?.underlayMtu ?? null),
    mtuState: session === undefined ? null : (peer.mtu?.state ?? null),
    rttMicros: peer.rttMicros ?? null,
    echoMs: echoMs === undefined ? null : Math.round(echoMs + Math.max(0, facts.now - datapath.asOf)),
    ...traffic,
    fast: peer.fast === undefined ? null : fastTrafficOf(peer.fast, facts.fastPath),
    candidates: peer.candidates.map((candidate) => pathView(candidate, named)),
  };
}

function pathView(candidate: PathCandidate, named: (key: PeerKey) => HostWithName): PathView {
  const { kind, via, state, carrier, why, blocked, endpoint, device, rttMicros, loss, isSilent } = candidate;
  return {
    path: kind,
    via: via === undefined ? null : hostLabel(named(via)),
    state,
    ...(carrier && { carrier }),
    why,
    blocked: blocked ?? null,
    endpoint: endpoint === undefined ? null : formatEndpoint(endpoint),
    interface: device ?? null,
    rttMicros: rttMicros ?? null,
    loss: loss ?? null,
    ...(isSilent && { silent: true }),
  };
}

function fastTrafficOf(
  { address, rttMicros, probes, probesLost }: FastPathProbes,
  counters: FastPathCounters | null,
): FastTrafficView {
  const received = counters?.received.get(address);
  const sent = counters?.sent.get(address);
  return {
    bytesIn: received?.bytes ?? null,
    bytesOut: sent?.bytes ?? null,
    probes,
    probesLost,
    rttMicros: rttMicros ?? null,
  };
}

/** Returns the cipher suite in use. The session encrypts only traffic on the sleeve; the fast path is plaintext. */
function suiteOf(peer: DatapathPeerStatus, { encrypted }: DatapathStatus): string | null {
  if (peer.path.kind === "fast" && encrypted) return "plaintext";
  return peer.session?.suite ?? null;
}

function pathOf(peer: DatapathPeerStatus): DatapathPeerView["path"] {
  if (peer.path.kind === "none" || peer.path.kind === "fast") return peer.path.kind;
  if (peer.session === undefined) return "idle";
  return peer.path.kind === "relay" ? "relay" : "sleeve";
}
