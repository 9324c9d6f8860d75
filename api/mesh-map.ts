/**
 * The whole mesh as one router sees it, with its flows. Other hosts describe themselves while a client asks for the
 * map. Hosts are identified by their `id`.
 */
import * as v from "valibot";
import { wholeNumber } from "../base/json/schema.ts";
import { MissingEntry } from "./allowlists.ts";
import { anyReason } from "./decision.ts";
import { about, integer, ip, type Json, labels, requestListOf } from "./schema.ts";

const texts = v.array(v.string());

export type EventView = Json<typeof EventView>;
export const EventView = v.object({
  time: about(integer, "Unix time in milliseconds."),
  level: v.picklist(["debug", "info", "warn", "error"]),
  name: about(v.string(), "The event's name as in the log, such as `connection-up`."),
  facts: v.record(v.string(), v.union([v.string(), v.number(), v.boolean()])),
});

export type MapContainerView = Json<typeof MapContainerView>;
export const MapContainerView = v.object({
  id: v.string(),
  name: v.nullable(v.string()),
  addresses: texts,
  networks: about(texts, "The names of its networks."),
  names: about(texts, "The container's names in the mesh's DNS."),
  health: about(
    v.picklist(["ok", "unhealthy", "cut-off", "address-lost", "unknown"]),
    "unhealthy: its health check is failing or has not passed yet; cut-off: its host is dropping its packets; address-lost: another host owns one of its addresses; unknown: its host is down.",
  ),
  bytesIn: about(
    v.nullable(integer),
    "Bytes that the container has received on the mesh since it was attached. Null if its host did not report them.",
  ),
  bytesOut: v.nullable(integer),
});

export type WorkloadView = Json<typeof WorkloadView>;
export const WorkloadView = v.object({
  kind: v.picklist(["compose", "kubernetes"]),
  project: about(v.string(), "The Compose project, or the pod's namespace."),
  service: about(
    v.string(),
    "The Compose service, or the pod's name without the suffix that differs between replicas.",
  ),
});
const workload = v.optional(about(WorkloadView, "Present for a pod, and for a container of a Compose project."));

export type ProtectionView = Json<typeof ProtectionView>;
const ProtectionView = v.object({
  state: about(
    v.picklist(["protected", "partial", "unprotected", "unknown"]),
    "How policies restrict incoming connections. unprotected: every container on its networks may connect to every TCP and UDP port; partial: an unrelated container may connect to every port of a protocol, or the container is also on `ownNetworks`; unknown: its host is down or not ready, or this host does not have its labels or its cluster's policies.",
  ),
  ingress: about(texts, "The policies that select the container for incoming connections, as in `weave policy ls`."),
  egress: about(texts, "The policies that select the container for outgoing connections."),
  openPorts: about(
    texts,
    "The ports to which an unrelated container may connect, such as `tcp/80`, `udp/5000-5010` or `tcp/all`.",
  ),
  ownNetworks: about(texts, "The container's networks that belong to Docker or podman, where policies do not apply."),
});

export type MappedContainerView = Json<typeof MappedContainerView>;
const MappedContainerView = v.object({
  ...MapContainerView.entries,
  workload,
  protection: v.optional(about(ProtectionView, "Present if the request asks for it.")),
});

/** The fields that all lists of hosts have. */
export const ListedHostView = v.object({
  id: v.string(),
  name: v.string(),
  downSince: about(
    v.nullable(integer),
    "When this router found the listed host's router unreachable, as Unix time in milliseconds. Null if it is reachable.",
  ),
  ephemeral: v.boolean(),
  confined: about(v.boolean(), "Whether the host may use only some networks."),
});

export type MapPathView = Json<typeof MapPathView>;
export const MapPathView = v.object({
  to: v.string(),
  path: about(v.string(), "As in `DatapathPeerView`, or `tcp`: UDP is blocked, and TCP carries the packets."),
  via: about(v.nullable(v.string()), "The relay."),
  why: about(v.string(), "The reason for the path."),
  rttMicros: v.nullable(v.number()),
  loss: about(v.nullable(v.number()), "The fraction of recent probes that were lost, 0 to 1. Null without probes."),
  endpoint: about(v.nullable(v.string()), "The address and UDP port of the peer, or of the relay."),
  interface: about(v.nullable(v.string()), "The reporting host's interface on the path."),
  encrypted: v.boolean(),
});

export type MapPortView = Json<typeof MapPortView>;
export const MapPortView = v.object({
  address: about(
    v.nullable(v.string()),
    "The host's address at which the port is open. Null if it is open on all addresses.",
  ),
  hostPorts: about(v.string(), "Such as `443/tcp` or `27015-27020/udp`."),
  ports: about(v.string(), "The container's ports."),
  name: about(v.string(), "The container's name."),
  target: about(
    v.nullable(v.string()),
    "The container's address in the mesh. Null if no container receives the connections.",
  ),
  dead: about(
    v.boolean(),
    "True if `GET /v1/published` on that host reports a problem. Docker's ports are not checked.",
  ),
});

export type MapHostView = Json<typeof MapHostView>;
export const MapHostView = v.object({
  ...ListedHostView.entries,
  state: about(
    v.picklist(["self", "reachable", "stale", "away"]),
    "stale: its router is not responding, but its datapath is.",
  ),
  underlay: v.nullable(v.string()),
  describedMs: about(
    v.nullable(integer),
    "Milliseconds since the host last described itself. Null if it never has, in which case `version` and the fields after `containers` are empty.",
  ),
  version: v.nullable(v.string()),
  containers: about(v.array(MappedContainerView), "As the host last published them, even if it is unreachable now."),
  cutOff: about(
    v.array(v.object({ address: v.string(), reason: v.string() })),
    "The host drops all packets of the containers with these addresses.",
  ),
  paths: v.array(MapPathView),
  published: about(
    v.array(MapPortView),
    "Up to 64 ports published with Docker's `-p` or with `weave publish`, in ascending order.",
  ),
  warnings: texts,
  address: about(v.nullable(v.string()), "The host's own address on the default network."),
  exposed: about(v.boolean(), "Whether `address` accepts connections."),
  behindNat: about(v.boolean(), "Whether other hosts see this host at an address that is not its own."),
});

export type MapLinkView = Json<typeof MapLinkView>;
export const MapLinkView = v.object({
  url: about(v.string(), "The link to the map, for a browser on this host. It works only once."),
  seconds: about(integer, "Seconds until the link expires."),
});

export type FlowEndView = Json<typeof FlowEndView>;
export const FlowEndView = v.object({
  type: about(
    v.picklist(["container", "host", "route", "name", "internet"]),
    "container: a container or pod; route: an address in a routed network or behind a LAN port, or another private address without a name; name: an outside address that the client resolved for a DNS name, or the name in a query; internet: a public address without a name, or all external clients of a published port.",
  ),
  address: about(
    v.nullable(v.string()),
    "The address of this end of the flow; the latest one, if it had several. Null for external clients of a published port, and for the name in a query.",
  ),
  name: about(v.nullable(v.string()), "The name of the container or host when the flow began, or the DNS name."),
  host: about(v.nullable(v.string()), "The ID of the host, or of the container's host."),
  ended: v.optional(about(v.boolean(), "Whether the container has lost the address since the flow began.")),
  services: v.optional(
    about(
      texts,
      "For the `to` end: the services of which it is a replica. The client may have used a service address or the replica's own. Absent on the map.",
    ),
  ),
  networks: v.optional(
    about(v.array(integer), "The numbers of the container's separate networks. Only its own host records them."),
  ),
  namespace: v.optional(
    about(
      v.string(),
      "This and the following fields describe a container as policies saw it when the flow began. They are absent if policies could not select it, and on the map.",
    ),
  ),
  labels: v.optional(about(labels, "The container's labels, including `weave.host` or `weave.cluster`.")),
  resolvers: v.optional(about(texts, "The container's DNS servers, which policies always let it query.")),
  cluster: v.optional(about(v.string(), "The cluster of a pod.")),
  namespaceLabels: v.optional(about(labels, "The labels of a pod's namespace.")),
  ports: v.optional(
    about(
      v.array(v.object({ name: v.string(), protocol: v.picklist(["TCP", "UDP", "SCTP"]), port: integer })),
      "The named ports of a pod.",
    ),
  ),
});

export type MissingEntryView = Json<typeof MissingEntryView>;
export const MissingEntryView = v.object({
  ...MissingEntry.entries,
  state: about(
    v.picklist(["missing", "added", "gone"]),
    "missing: the allowlist still does not have the entry; added: it now has the entry; gone: the allowlist no longer exists.",
  ),
  command: v.optional(
    about(
      v.string(),
      "While the entry is missing, the command that adds it. Run it on the client's host, or on an admin host for a mesh-wide allowlist.",
    ),
  ),
});

export type FlowView = Json<typeof FlowView>;
export const FlowView = v.object({
  from: about(FlowEndView, "The end that started the flow, as far as the router knows."),
  to: FlowEndView,
  protocol: about(
    v.string(),
    "`tcp`, `udp`, `sctp`, `icmp`, `icmpv6`, or the protocol's number. `dns`: a query that an allowlist denied, or, in the weekly record, a name that was resolved.",
  ),
  port: about(v.nullable(integer), "The destination port, at the `to` end."),
  bytesOut: about(integer, "Bytes sent from the `from` end to the `to` end."),
  bytesIn: integer,
  packetsOut: integer,
  packetsIn: integer,
  firstMs: about(v.number(), "Milliseconds since the flow's first packet, rounded to a minute."),
  lastMs: v.number(),
  verdict: about(
    v.picklist(["allowed", "denied", "unknown"]),
    "The verdict when the flow began. A flow that received a reply is `allowed`. `unknown` means that it received no reply, and only another host can tell whether it was allowed.",
  ),
  reason: v.optional(anyReason),
  missing: v.optional(about(v.array(MissingEntryView), "An item for each allowlist that denied the flow.")),
  remedy: v.optional(about(v.string(), "For a denied flow without `missing`: what would allow it, if anything.")),
  policies: about(v.array(v.string()), "The policies that allowed or denied it, as in `weave policy ls`."),
  answered: about(
    v.boolean(),
    "Whether the server accepted a TCP connection or, for other protocols, sent a packet back. False if there were only attempts, as in a port scan, or only one-way datagrams.",
  ),
});

export type FlowsRequest = Json<typeof FlowsRequest>;
export const FlowsRequest = v.object({
  ends: about(
    v.optional(texts),
    "Return only flows with an end that matches one of these strings. An address, or the name of a container, host or service, must match exactly. Any other string matches as a substring of a name or address.",
  ),
  denied: about(
    v.optional(v.boolean()),
    "Return only denied flows. Flows from the last hour are then listed newest first.",
  ),
  sinceMs: about(
    v.optional(v.pipe(integer, v.minValue(0))),
    "Only flows that were last seen within this many milliseconds. That time is only known to within a minute, so flows that are up to a minute older are included too.",
  ),
});

export type FlowsView = Json<typeof FlowsView>;
export const FlowsView = v.object({
  flows: v.array(FlowView),
  omitted: about(integer, "Lower-traffic flows that did not fit in the list."),
  missed: about(integer, "Packets that were not counted, because there were too many flows."),
  countedMs: about(
    integer,
    "How long the router has been counting flows, in milliseconds. A restart clears the list, which covers at most an hour.",
  ),
});

export type RecordedFlowView = Json<typeof RecordedFlowView>;
const RecordedFlowView = v.omit(FlowView, ["bytesOut", "bytesIn", "packetsOut", "packetsIn"]);

export type FlowRecordView = Json<typeof FlowRecordView>;
export const FlowRecordView = v.object({
  id: about(v.string(), "The ID of the host that recorded the flows."),
  name: v.string(),
  state: about(
    v.picklist(["answered", "silent", "off", "refused"]),
    "silent: the host is down, or its response was incomplete; off: flow counting is disabled; refused: only an admin may read another host's flows. In these cases the other fields are empty.",
  ),
  watchedMs: about(
    integer,
    "The period that the history covers, at most a week. Periods in which the router was not counting flows are excluded.",
  ),
  incomplete: about(texts, "Why connections may be missing, one sentence per reason. Empty if none is missing."),
  flows: about(
    v.array(RecordedFlowView),
    "The distinct connections of the host's containers. A connection between two hosts is in the records of both.",
  ),
});

export type ProbesRequest = Json<typeof ProbesRequest>;
export const ProbesRequest = v.object({
  probes: requestListOf(
    v.object({
      from: ip,
      to: ip,
      protocol: v.picklist(["tcp", "udp", "icmp"], "tcp, udp or icmp"),
      port: about(wholeNumber(0, 65_535), "Ignored for ICMP."),
      delivered: about(
        v.boolean("true or false"),
        "The probe may leave this host, so the router notifies the receiver's host.",
      ),
    }),
  ),
});

export const FlowRecordsRequest = v.object({
  ...FlowsRequest.entries,
  hosts: about(
    v.optional(v.picklist(["self", "all"], "self or all")),
    "Whose connection history to list; default: self.",
  ),
});

export type FlowRecordsView = Json<typeof FlowRecordsView>;
export const FlowRecordsView = v.object({ hosts: about(v.array(FlowRecordView), "This host's record comes first.") });

export type MapFlowView = Json<typeof MapFlowView>;
const MapFlowEndView = v.object({ ...FlowEndView.entries, workload });
const MapFlowView = v.object({
  ...v.omit(FlowView, ["packetsOut", "packetsIn", "firstMs", "answered", "missing", "remedy"]).entries,
  from: about(MapFlowEndView, "The end that started the flow, as far as the router knows."),
  to: MapFlowEndView,
});

export const MapRequest = v.object({
  protection: v.optional(
    about(v.boolean(), "Also evaluate how policies protect each container, which takes longer in a large mesh."),
    false,
  ),
});

export type MapView = Json<typeof MapView>;
export const MapView = v.object({
  self: about(v.string(), "The host that handled the request."),
  time: about(integer, "Unix time in milliseconds."),
  hosts: v.array(MapHostView),
  flows: about(
    v.array(MapFlowView),
    "Flows from the last hour, up to 64 for each host: the denied flows and the busiest ones. Each pair of services gets one flow before any pair gets a second. A flow with the protocol `any` sums up the flows with an end outside the mesh that did not fit. Other hosts report their flows only to an admin.",
  ),
});
