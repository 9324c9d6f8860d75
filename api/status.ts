/**
 * The status of a router: `GET /v1/status`, and the types that other answers share with it. Peers have an `id`
 * (unique) and a `name`. Addresses are text. Names of fields end in their unit. `null`: there is no value, or it is
 * unknown.
 */
import * as v from "valibot";
import { warningKinds } from "../base/warning-kinds.ts";
import { MembersView } from "./members.ts";
import { PolicyStateView } from "./policy.ts";
import { about, integer, type Json } from "./schema.ts";

const counters = v.record(v.string(), v.number());

export type VersionView = Json<typeof VersionView>;
export const VersionView = v.object({
  version: v.string(),
  protocol: about(
    v.object({ min: integer, max: integer }),
    "The versions of the control protocol that the router supports.",
  ),
});

export type RouterView = Json<typeof RouterView>;
export const RouterView = v.object({
  ...VersionView.entries,
  id: v.string(),
  name: v.string(),
  key: about(v.string(), "The public key of the router's identity, in hex."),
  pid: integer,
  uptimeMs: v.number(),
  roundTripMs: about(v.number(), "The estimated response time of the slowest host. Add it to timeouts."),
  longestStallMs: about(v.number(), "The longest pause in the router's execution during the last ten minutes."),
  encryption: v.boolean(),
  admission: MembersView.entries.admission,
  connectionLimit: about(integer, "The maximum number of control connections; 0: no limit."),
  sparse: about(v.boolean(), "The mesh has more hosts than the limit, so not every host is connected to every other."),
  port: integer,
  mtu: integer,
  configuredRange: about(v.string(), "The `ipalloc-range` option. The mesh's range is `ipam.range`."),
  bridge: v.string(),
  stateDirectory: v.string(),
  logFile: about(v.nullable(v.string()), "Null if the log goes to standard error."),
  policy: PolicyStateView,
  features: about(v.record(v.string(), v.string()), "A human-readable status line from each feature, by feature name."),
  fenced: about(
    v.nullable(v.string()),
    "Why this router is not allocating or publishing anything: another router has the same identity. Null if it is not fenced.",
  ),
  excluded: about(v.nullable(v.string()), "Why the mesh does not accept this host, and what to do."),
  warnings: about(v.array(v.string()), "Problems that need an operator's attention, one sentence each."),
  warningCounts: about(
    v.array(v.object({ kind: v.picklist(warningKinds), count: integer })),
    "The number of warnings from each part of the router. Kinds without warnings are omitted.",
  ),
});

export type PeerView = Json<typeof PeerView>;
export const PeerView = v.object({
  id: v.string(),
  name: v.string(),
  key: v.string(),
  self: v.boolean(),
  reachable: v.boolean(),
  stale: about(v.boolean(), "The host's router is not responding, but its datapath process is."),
  underlay: v.nullable(v.string()),
  connections: v.array(v.object({ id: v.string(), name: v.string(), remote: v.string(), outbound: v.boolean() })),
});

export type FastTrafficView = Json<typeof FastTrafficView>;
/** The VXLAN traffic to and from a peer on the fast path, and the results of that path's probes. */
export const FastTrafficView = v.object({
  bytesIn: about(v.nullable(integer), "Bytes received since the two hosts last negotiated the fast path."),
  bytesOut: v.nullable(integer),
  probes: integer,
  probesLost: integer,
  rttMicros: v.nullable(v.number()),
});

export type ConnectionView = Json<typeof ConnectionView>;
/** A control connection. `DatapathPeerView` has the path of containers' packets to the same host. */
export const ConnectionView = v.object({
  remote: v.string(),
  outbound: v.boolean(),
  state: about(
    v.picklist(["connecting", "pending", "established", "retrying", "failed", "stale", "not-needed"]),
    "pending: not yet accepted by both hosts; retrying: the last attempt failed; failed: needs an operator; stale: disconnected, but the peer's datapath is responding; not-needed: the target has no free connection, and it is reachable through other hosts.",
  ),
  id: v.nullable(v.string()),
  name: v.nullable(v.string()),
  oneWay: about(
    v.boolean(),
    "Connections can be opened in one direction only: from this host if `outbound` is true, otherwise from the peer.",
  ),
  translated: about(v.boolean(), "The host that dialled is behind a NAT, which explains `oneWay`."),
  clockAheadMs: about(v.nullable(integer), "The peer's clock minus this host's."),
  reason: about(v.string(), "Why the connection failed or was rejected. Empty if the reason is unknown."),
  reasonCode: about(
    v.nullable(v.string()),
    "The code of `reason`, such as `self` or `unreachable`; null without a reason.",
  ),
  reasonAgeMs: about(v.nullable(integer), "Time since that failure; null without a reason."),
  retryInMs: v.nullable(v.number()),
  rttMicros: v.nullable(v.number()),
});

export type SharedAddressView = Json<typeof SharedAddressView>;
/** A host's address or DNS name that all members store. They dial it when they have lost contact with the host. */
export const SharedAddressView = v.object({
  target: v.string(),
  host: v.string(),
  sharedBy: about(v.nullable(v.string()), "The host on which a user specified the address. Null if that is this host."),
});

export type UplinkView = Json<typeof UplinkView>;
/** The interface of one of the host's default routes. */
export const UplinkView = v.object({
  interface: v.string(),
  family: v.picklist(["IPv4", "IPv6"]),
  state: about(
    v.picklist(["in-use", "unanswered", "dead", "standby"]),
    "unanswered: the uplink is in use, but no member responds through any uplink; dead: members respond only through a less preferred uplink; standby: not needed, and not tested.",
  ),
});

export type TargetView = Json<typeof TargetView>;
/** An address or a name that the router keeps connecting to. */
export const TargetView = v.object({
  target: v.string(),
  state: v.string(),
  reason: v.string(),
  retryInMs: v.nullable(v.number()),
});

export type OtherMeshView = Json<typeof OtherMeshView>;
/** Another mesh, which was founded separately from this mesh. One of its hosts tried to connect. */
export const OtherMeshView = v.object({
  meshId: v.string(),
  hosts: about(v.array(v.string()), "Its hosts that are connected or tried to connect."),
  advice: about(v.string(), "How to merge the two meshes."),
});

export type IpamView = Json<typeof IpamView>;
export const IpamView = v.object({
  state: v.picklist(["idle", "awaiting-ring", "confirming", "ready", "quarantined", "unconfirmed", "left"]),
  detail: about(v.string(), "A one-sentence description of the state, and what to do."),
  missing: about(v.array(v.string()), "The hosts that must respond before the mesh is bootstrapped; at most 16."),
  range: v.nullable(v.string()),
  mode: about(
    v.nullable(v.picklist(["bridged", "routed"])),
    "Whether containers on different hosts share a segment, or are reached by routes; null: there is no ring yet.",
  ),
  defaultSubnet: about(v.nullable(v.string()), "The subnet of containers that do not request a subnet."),
  ipv6Prefix: v.nullable(v.string()),
  meshId: v.nullable(v.string()),
  allocated: about(integer, "The number of addresses that this host allocated."),
  takeoverAwaits: about(
    v.array(v.object({ id: v.string(), name: v.string() })),
    "The members that must respond before this admin reclaims the addresses of removed hosts.",
  ),
  disputed: about(
    v.array(v.string()),
    "Ranges that no host allocates from, because the ring's records contradict each other.",
  ),
  duplicates: about(
    v.array(v.object({ address: v.string(), hosts: v.array(v.object({ id: v.string(), name: v.string() })) })),
    "Addresses that are in use by containers on more than one reachable host.",
  ),
  otherMeshes: v.array(OtherMeshView),
  owners: v.array(
    v.object({
      id: v.string(),
      name: v.string(),
      self: v.boolean(),
      addresses: integer,
      used: about(integer, "The number of the host's addresses that are in use, according to the ring's records."),
      share: about(v.number(), "The host's share of the mesh's range, from 0 to 1."),
      reachable: v.boolean(),
      removed: about(
        v.boolean(),
        "The host was removed. An admin takes over its addresses at the time set in the removal.",
      ),
    }),
  ),
});

export type GossipView = Json<typeof GossipView>;
/** A summary of the gossip protocol's state. `GET /v1/report` has more details, in the field `internals`. */
export const GossipView = v.object({
  quarantined: about(counters, "Invalid records, which the router ignores, by channel."),
  refused: about(counters, "Records above the router's limits, by channel. Other hosts will resend them."),
  queueBytes: integer,
  slowNeighbours: integer,
  overBudget: about(
    v.array(v.string()),
    "The hosts whose messages were delayed in the last minute, because they exceeded a rate limit.",
  ),
  counters,
});

export type PathView = Json<typeof PathView>;
/** A path that packets to a peer could take. */
export const PathView = v.object({
  path: about(
    v.picklist(["fast", "sleeve", "relay"]),
    "fast: the kernel; sleeve: the datapath process; relay: through another host.",
  ),
  via: about(v.nullable(v.string()), "The relay."),
  state: about(
    v.picklist(["in-use", "ready", "avoided", "idle", "down", "unavailable"]),
    "avoided: it works, but a relay is clearly better; down: probes fail; unavailable: the hosts' settings exclude it.",
  ),
  carrier: about(
    v.optional(v.picklist(["route", "ipip", "vxlan"])),
    "How the kernel carries packets in a routed mesh, while the path is fast; route: without a tunnel.",
  ),
  why: about(v.string(), "The reason for the state."),
  blocked: about(v.nullable(v.picklist(["out", "in", "both"])), "The direction in which UDP does not arrive."),
  endpoint: about(v.nullable(v.string()), "The address and UDP port of the peer, or of the relay."),
  interface: about(v.nullable(v.string()), "This host's interface on the path."),
  rttMicros: about(v.nullable(v.number()), "The round trip to the peer; null: not measured."),
  loss: about(
    v.nullable(v.number()),
    "The packet loss towards the peer in the last minute, from 0 to 1. Null if it was not measured, for example because there was no traffic.",
  ),
  silent: about(v.optional(v.boolean()), "Only for a relayed path: the peer is not responding through the relay."),
});

export type DatapathPeerView = Json<typeof DatapathPeerView>;
/** The paths to a peer, and the traffic since the peer was added to the datapath process. */
export const DatapathPeerView = v.object({
  id: v.string(),
  name: v.string(),
  path: about(
    v.picklist(["fast", "sleeve", "relay", "idle", "none"]),
    "As in `PathView`; idle: the first packet opens a path; none: no path works.",
  ),
  via: about(v.nullable(v.string()), "The relay."),
  why: about(v.string(), "Why this path was chosen."),
  suite: about(v.nullable(v.string()), "The cipher of the session; null: there is no session."),
  refusal: about(v.nullable(v.picklist(["no-common-suite"])), "Why the hosts cannot negotiate a session."),
  mtu: about(
    v.nullable(integer),
    "The size in bytes of the largest datagram to the peer or its relay, including its IP header.",
  ),
  mtuState: about(
    v.nullable(v.string()),
    "The state of path MTU discovery: `base` (not probed yet, 1,280 bytes), `searching` or `complete`.",
  ),
  rttMicros: v.nullable(v.number()),
  echoMs: about(v.nullable(v.number()), "Milliseconds since the peer last answered a direct probe."),
  candidates: about(v.array(PathView), "All paths: the fast path, direct paths and relayed paths."),
  framesIn: integer,
  framesOut: integer,
  bytesIn: integer,
  bytesOut: integer,
  relayed: about(integer, "Datagrams that this host relayed to the peer."),
  relayedBytes: integer,
  relayedForBytes: about(integer, "Bytes that this host relayed for the peer."),
  probes: about(integer, "Heartbeats that probed the direct path."),
  probesLost: about(integer, "Probes that were still unanswered when the next one was due."),
  drops: about(counters, "Dropped packets from or to the peer, by reason."),
  fast: about(
    v.nullable(FastTrafficView),
    "The traffic on the kernel's fast path, which the other counters exclude. Null if the kernel carries nothing.",
  ),
});

export type FloodFilterView = Json<typeof FloodFilterView>;
const FloodFilterView = v.object({
  mode: about(v.picklist(["nftables", "xdp", "off"]), "The value of --flood-filter."),
  xdpInterfaces: about(v.array(v.string()), "The interfaces that run the XDP program."),
  problem: about(v.nullable(v.string()), "Why the filter, or its XDP program, is not running."),
  flooded: about(
    v.array(v.string()),
    "This host's addresses that unknown senders flooded within the last ten seconds.",
  ),
  dropped: about(integer, "Packets from unknown senders that the filter dropped."),
});

export type DatapathView = Json<typeof DatapathView>;
export const DatapathView = v.object({
  running: v.boolean(),
  pid: v.nullable(integer),
  starts: about(integer, "How many times this router has started the process."),
  macs: integer,
  drops: about(counters, "Packets that weave's rules, programs, queues and datapath process dropped, by reason."),
  floodFilter: FloodFilterView,
  suites: about(v.array(v.string()), "The ciphers that this host accepts, best first."),
  cryptoLibrary: about(
    v.nullable(v.string()),
    "The library for AES-256-GCM and ChaCha20-Poly1305: BoringSSL or OpenSSL; null: the process is not running.",
  ),
  relayKbits: about(
    v.nullable(integer),
    "The limit for relayed traffic, in kilobits per second; 0: no relaying; null: no limit.",
  ),
  totals: counters,
  peers: v.array(DatapathPeerView),
});

export type StatusView = Json<typeof StatusView>;
export const StatusView = v.object({
  router: RouterView,
  peers: v.array(PeerView),
  connections: v.array(ConnectionView),
  targets: v.array(TargetView),
  sharedAddresses: v.array(SharedAddressView),
  uplinks: about(
    v.array(UplinkView),
    "All uplinks, best first, for each IP family in which the router has a choice of uplinks.",
  ),
  ipam: IpamView,
  gossip: GossipView,
  datapath: DatapathView,
});

export type ReadyView = Json<typeof ReadyView>;
/** The router is ready when it can forward containers' packets. A running process alone is not enough. */
export const ReadyView = v.object({
  ready: v.boolean(),
  checks: v.array(
    v.object({
      name: v.picklist([
        "datapath",
        "bridge",
        "addresses",
        "peers",
        "protection",
        "policy",
        "level",
        "names",
        "starts",
      ]),
      ok: v.boolean(),
      detail: v.string(),
    }),
  ),
});
