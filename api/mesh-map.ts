/**
 * The whole mesh as one router sees it, with its flows. Other hosts describe themselves while a client asks for the map.
 * Hosts are identified by their `id`.
 */
import * as v from "valibot";
import { about, integer, ip, type Json, labels, listOf, wholeNumber } from "./schema.ts";

const texts = v.array(v.string());

export type EventView = Json<typeof EventView>;
export const EventView = v.object({
  time: about(integer, "Milliseconds since 1970."),
  level: v.picklist(["debug", "info", "warn", "error"]),
  name: about(v.string(), "As in the log: `connection-up`."),
  facts: v.record(v.string(), v.union([v.string(), v.number(), v.boolean()])),
});

export type MapContainerView = Json<typeof MapContainerView>;
export const MapContainerView = v.object({
  id: v.string(),
  name: v.nullable(v.string()),
  addresses: texts,
  networks: about(texts, "The names of its networks."),
  names: about(texts, "In the mesh's DNS."),
  health: about(
    v.picklist(["ok", "unhealthy", "cut-off", "address-lost", "unknown"]),
    "unhealthy: its health check fails or has not passed yet; cut-off: its host drops its packets; address-lost: another host owns one of its addresses; unknown: its host is down.",
  ),
  bytesIn: about(v.nullable(integer), "Received on the mesh since it was attached. Null: its host did not report it."),
  bytesOut: v.nullable(integer),
});

/** The fields that all lists of hosts have. */
export const ListedHostView = v.object({
  id: v.string(),
  name: v.string(),
  downSince: about(
    v.nullable(integer),
    "When this host found that it does not reach the other's router, in milliseconds since 1970. Null: it does.",
  ),
  ephemeral: v.boolean(),
  confined: about(v.boolean(), "It may use only some networks."),
});

export type MapPathView = Json<typeof MapPathView>;
export const MapPathView = v.object({
  to: v.string(),
  path: about(v.string(), "As in `DatapathPeerView`, or `tcp`: UDP is blocked, and TCP carries the packets."),
  via: about(v.nullable(v.string()), "The relay."),
  why: about(v.string(), "The reason for the path."),
  rttMicros: v.nullable(v.number()),
  loss: about(v.nullable(v.number()), "0 to 1, of the last probes; null: there were none."),
  endpoint: about(v.nullable(v.string()), "The address and UDP port of the peer, or of the relay."),
  interface: about(v.nullable(v.string()), "The reporting host's interface on the path."),
  encrypted: v.boolean(),
});

export type MapPortView = Json<typeof MapPortView>;
export const MapPortView = v.object({
  address: about(v.nullable(v.string()), "The host's address at which the port is open. Null: all of them."),
  hostPorts: about(v.string(), "Such as `443/tcp` or `27015-27020/udp`."),
  ports: about(v.string(), "The container's."),
  name: about(v.string(), "The container's."),
  target: about(
    v.nullable(v.string()),
    "The container's address in the mesh. Null: no container gets the connections.",
  ),
  dead: about(v.boolean(), "`GET /v1/published` on that host names a problem. Docker's ports are not checked."),
});

export type MapHostView = Json<typeof MapHostView>;
export const MapHostView = v.object({
  ...ListedHostView.entries,
  state: about(
    v.picklist(["self", "reachable", "stale", "away"]),
    "stale: its router does not answer, its datapath does.",
  ),
  underlay: v.nullable(v.string()),
  describedMs: about(
    v.nullable(integer),
    "Since the host last described itself; null: never. Then `version` and the fields after `containers` are empty.",
  ),
  version: v.nullable(v.string()),
  containers: about(v.array(MapContainerView), "As the host last published them, also if it is away."),
  cutOff: about(
    v.array(v.object({ address: v.string(), reason: v.string() })),
    "The host drops all packets of the containers with these addresses.",
  ),
  paths: v.array(MapPathView),
  published: about(v.array(MapPortView), "Up to 64 ports of Docker's `-p` and of `weave publish`, the lowest first."),
  warnings: texts,
  address: about(v.nullable(v.string()), "Its own, on the default network."),
  exposed: about(v.boolean(), "That address accepts connections."),
  behindNat: about(v.boolean(), "Other hosts see it at an address that is not its own."),
});

export type MapLinkView = Json<typeof MapLinkView>;
export const MapLinkView = v.object({
  url: about(v.string(), "For a browser on this host. It works once."),
  seconds: about(integer, "How long it works."),
});

export type FlowEndView = Json<typeof FlowEndView>;
export const FlowEndView = v.object({
  type: about(
    v.picklist(["container", "host", "route", "name", "internet"]),
    "container: also a pod; route: an address in a routed network or behind a LAN port, or another private address without a name; name: an outside address that the client got for a DNS name, or a name that it was refused; internet: a public address without a name, or all visitors of a published port.",
  ),
  address: about(
    v.nullable(v.string()),
    "The latest one, if the end had several. Null: the visitors of a published port, or a refused name.",
  ),
  name: about(v.nullable(v.string()), "The name of the container or host when the flow began, or the DNS name."),
  host: about(v.nullable(v.string()), "The id of the host, or of the container's host."),
  ended: v.optional(about(v.boolean(), "That container no longer has the address.")),
  namespace: v.optional(
    about(
      v.string(),
      "This and the following fields describe a container as policies saw it when the flow began. They are absent if policies could not select it, and on the map.",
    ),
  ),
  labels: v.optional(about(labels, "With `weave.host` or `weave.cluster`.")),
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

export type FlowView = Json<typeof FlowView>;
export const FlowView = v.object({
  from: about(FlowEndView, "The end that started the flow, as far as the router knows."),
  to: FlowEndView,
  protocol: about(
    v.string(),
    "`tcp`, `udp`, `sctp`, `icmp`, `icmpv6`, or the protocol's number. `dns`: a query that the label `weave.egress` refused.",
  ),
  port: about(v.nullable(integer), "Of `to`."),
  bytesOut: about(integer, "From `from` to `to`."),
  bytesIn: integer,
  packetsOut: integer,
  packetsIn: integer,
  firstMs: about(v.number(), "Since the first packet, rounded to a minute."),
  lastMs: v.number(),
  verdict: about(
    v.picklist(["allowed", "denied", "unjudged"]),
    "What the policies decided when the flow began; unjudged: no policy applied.",
  ),
  policies: about(v.array(v.string()), "The policies that allowed or denied it, as in `weave policy ls`."),
  answered: about(
    v.boolean(),
    "The server accepted a TCP connection, or sent a packet of another protocol back. False: only attempts, as in a port scan, or datagrams in one direction.",
  ),
});

export const FlowsRequest = v.object({
  ends: about(v.optional(texts), "Only flows with one of these texts in the name or address of an end."),
});

export type FlowsView = Json<typeof FlowsView>;
export const FlowsView = v.object({
  flows: v.array(FlowView),
  omitted: about(integer, "Flows with less traffic, for which the list has no room."),
  missed: about(integer, "Packets that were not counted, because there were too many flows."),
  countedMs: about(
    integer,
    "For how long the router has counted. A restart clears the list, and it covers at most an hour.",
  ),
});

export type RecordedFlowView = Json<typeof RecordedFlowView>;
const RecordedFlowView = v.omit(FlowView, ["bytesOut", "bytesIn", "packetsOut", "packetsIn"]);

export type FlowRecordView = Json<typeof FlowRecordView>;
export const FlowRecordView = v.object({
  id: about(v.string(), "The host's."),
  name: v.string(),
  state: about(
    v.picklist(["answered", "silent", "off", "refused"]),
    "silent: the host is down, or its answer did not arrive whole; off: it counts no flows; refused: only an admin may read another host's flows. In these cases the other fields are empty.",
  ),
  watchedMs: about(
    integer,
    "The time that the record covers, at most a week. Times in which the router did not count are not part of it.",
  ),
  incomplete: about(texts, "Why connections of that time may be missing, a sentence for each reason. Empty: none is."),
  flows: about(
    v.array(RecordedFlowView),
    "The distinct connections of the host's containers. A connection between two hosts is in the records of both.",
  ),
});

export type ProbesRequest = Json<typeof ProbesRequest>;
export const ProbesRequest = v.object({
  probes: listOf(
    v.object({
      from: ip,
      to: ip,
      protocol: v.picklist(["tcp", "udp", "icmp"], "tcp, udp or icmp"),
      port: about(wholeNumber(0, 65_535), "Ignored for ICMP."),
      delivered: about(
        v.boolean("true or false"),
        "The probe may leave this host, so the router tells the receiver's host.",
      ),
    }),
  ),
});

export const FlowRecordsRequest = v.object({
  ...FlowsRequest.entries,
  hosts: about(v.optional(v.picklist(["self", "all"], "self or all")), "Whose records. Default: self."),
});

export type FlowRecordsView = Json<typeof FlowRecordsView>;
export const FlowRecordsView = v.object({ hosts: about(v.array(FlowRecordView), "This host first.") });

export type MapFlowView = Json<typeof MapFlowView>;
const MapFlowView = v.omit(FlowView, ["packetsOut", "packetsIn", "firstMs", "answered"]);

export type MapView = Json<typeof MapView>;
export const MapView = v.object({
  self: about(v.string(), "The host that answers."),
  time: about(integer, "Milliseconds since 1970."),
  hosts: v.array(MapHostView),
  flows: about(
    v.array(MapFlowView),
    "Of the last hour, up to 64 of each host: refused ones, and the busiest. A flow with the protocol `any` sums up those with outside ends for which there was no room. Other hosts report them only to an admin.",
  ),
});
