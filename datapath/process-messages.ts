/**
 * Messages between the router and the datapath process, over a unix socket (process-stream.ts). The router pushes
 * changes of tables. The process keeps the tables while no router runs, and reports them to one that connects
 * (`state`), so that the router pushes only the differences.
 *
 * Neither side trusts the other. The process checks commands in native/process/commands.cc. The router checks events by the
 * schema here: the process parses data from the network, and an attacker who took it over must not be able to end the
 * router.
 */
import * as v from "valibot";
import { listField } from "../base/wire-fields.ts";
import type { OwnershipMessage } from "./ownership-table.ts";
import type { DataSuite } from "./suite.ts";

/**
 * The version of the messages in this file, which must equal the number in native/process/reports.h. Raise it when they change.
 * The router replaces a datapath process that has another version.
 */
export const processProtocol = 8;

/** A batch of datagrams. Each datagram is preceded by its length in two bytes. */
export type DatagramBatch = Uint8Array;

export interface SessionEntry {
  /** This host's random index of the session. The peer puts it into the header of each datagram that it sends. */
  readonly localIndex: number;
  readonly remoteIndex: number;
  /** The peer's short id. */
  readonly peer: number;
  readonly suite: DataSuite;
  /** The key for sending. Like `receiveKey`, it is 32 bytes in hex. */
  readonly sendKey: string;
  readonly receiveKey: string;
  /**
   * Whether the process may send on this session. False until the peer is known to have it. The newest `sending`
   * session is used, and the others still receive until they are removed. If the process already knows `localIndex`,
   * only `sending` changes: keys, counters and replay window stay, because a restarted counter would repeat nonces.
   */
  readonly sending: boolean;
  /** The MTU of the containers' interfaces on the peer, if it is known. The process refuses to send longer packets. */
  readonly peerMtu?: number;
  /** Whether the peer relays traffic of others. */
  readonly relays: boolean;
  /** Lifetime of the keys, from the moment when the process takes the entry. */
  readonly lifetimeMs: number;
}

/** A peer that has agreed to use the fast path. The datapath process probes the path, and uses it while it works. */
export interface FastPathEntry {
  readonly peer: number;
  /** The MAC of the peer's bridge, to which probes go. */
  readonly mac: string;
  /** Whether container traffic has passed lately. If so, the fast path is probed often. */
  readonly busy: boolean;
  /** Whether the peer's underlay address is IPv6, which needs the IPv6 VXLAN device. */
  readonly ipv6: boolean;
}

export interface FastPathDevicesEntry {
  readonly vxlan: number;
  readonly vxlan6: number;
  readonly tap: number;
  readonly mtu: number;
  readonly mac: string;
}

/** The multicast groups that have listeners on a host, in one network. */
export interface NetworkGroups {
  readonly network: number;
  /** The groups' IP addresses. If the field is absent, any group may have listeners. */
  readonly groups?: readonly string[] | undefined;
}

/** An underlay address of this host. `isTunnel` is set if its interface belongs to a VPN or another tunnel. */
export interface OwnAddress {
  readonly address: string;
  readonly isTunnel: boolean;
}

/** The commands that the router sends to the datapath process. */
export type ToProcess =
  /** Asks for `state`, `counters` and `macs`. */
  | { readonly kind: "query" }
  /** Asks for `counters`, unless the last ones are less than a second old. */
  | { readonly kind: "report" }
  /**
   * Sets this host's short id (0 if it has none yet; nothing is forwarded then), whether unencrypted data frames are
   * dropped, and the rate limit for relayed unicast in kbit/s (0: nothing is relayed; absent: no limit).
   */
  | {
      readonly kind: "configure";
      readonly shortId: number;
      readonly requireSealed: boolean;
      readonly relayKbits?: number;
    }
  | { readonly kind: "peers"; readonly set: readonly PeerEntry[]; readonly remove: readonly number[] }
  | { readonly kind: "sessions"; readonly set: readonly SessionEntry[]; readonly remove: readonly number[] }
  | { readonly kind: "floods"; readonly set: readonly FloodEntry[]; readonly remove: readonly number[] }
  | OwnershipMessage
  /**
   * Describes the underlay. `mtu` (576 to 9216) is the largest MTU of the interfaces towards peers, and no datagram
   * exceeds it. `addresses` lists at most 256 addresses at which peers may reach this host, best first.
   */
  | { readonly kind: "underlay"; readonly mtu: number; readonly addresses: readonly OwnAddress[] }
  /**
   * Changes the fast path's peers (native/liveness/fast_path.h). `devices` is sent at first and after a change. It has the
   * interface indexes (0 for a missing device), the MTU of containers' interfaces, and the MAC of our bridge.
   */
  | {
      readonly kind: "fast-paths";
      readonly devices?: FastPathDevicesEntry;
      readonly set: readonly FastPathEntry[];
      readonly remove: readonly number[];
    }
  /**
   * Makes the process the multicast querier of each bridge, and makes it report `groups` now and at each change
   * (native/multicast/multicast.h). Until this command it floods all multicast.
   */
  | { readonly kind: "start-multicast" }
  /**
   * Limits the multicast sent to the peer to these groups. Without `networks`, as initially, the peer gets all groups.
   */
  | { readonly kind: "groups"; readonly peer: number; readonly networks?: readonly NetworkGroups[] | undefined }
  /** Sets the indexes of the probes that the process passes on to the router (native/nat/probes.h). */
  | { readonly kind: "probe-indexes"; readonly indexes: readonly number[] }
  | ProbeMessage
  /**
   * Selects the backup uplinks on which datagrams leave in place of the default route (native/io/uplinks.h). The choice
   * is valid for 60 s. A backup is an interface index, or 0 to let the kernel choose. Each list has at most 4,096
   * entries.
   */
  | {
      readonly kind: "uplinks";
      readonly ipv4Backup: number;
      readonly ipv6Backup: number;
      readonly exempt: readonly { readonly address: string; readonly length: number }[];
      readonly retiredSources: readonly string[];
    }
  /** How often idle paths are probed so that NATs keep their mappings; 2 s at first. */
  | { readonly kind: "keep-alive"; readonly intervalMs: number }
  /** Tests whether the NAT mapping from the peer to us survives `silenceMs` (whole seconds) without traffic. */
  | { readonly kind: "measure-nat-timeout"; readonly peer: number; readonly silenceMs: number }
  /** Probes the direct path now, and often for 3 s, so that a dead peer is found within 1.5 s. */
  | { readonly kind: "probe-path"; readonly peer: number }
  /** Datagrams that came from the peer over the control connection. */
  | { readonly kind: "tcp-fallback"; readonly peer: number; readonly datagrams: DatagramBatch }
  /** A segment of a control connection, up to 1024 bytes in hex. It takes the direct UDP path, or is lost. */
  | { readonly kind: "segment"; readonly peer: number; readonly payload: string }
  /**
   * Takes the TAP devices that the router handed over (native/io/tap_handover.h), and always answers with `networks`.
   * The barrier relies on that answer to confirm all earlier commands (router/network/command-receipts.ts).
   */
  | { readonly kind: "take-taps" }
  /** Ends the process; the TAP device stays. */
  | { readonly kind: "stop" };

// Schemas of the process's messages. Objects keep only the fields that are listed.

const integer = (min: number, max: number) => v.pipe(v.number(), v.integer(), v.minValue(min), v.maxValue(max));
const text = (pattern: RegExp) => v.pipe(v.string(), v.regex(pattern));

const entriesMax = 65_536;
const count = integer(0, Number.MAX_SAFE_INTEGER);
/** A duration in milliseconds or microseconds. -1 means never, or unknown. */
const time = integer(-1, Number.MAX_SAFE_INTEGER);
/** A peer's short id, or a session's index. */
const id = integer(1, 0xffffffff);
/** A peer's short id, or 0, which stands for this host or for no peer. */
const idOrNone = integer(0, 0xffffffff);
const mac = text(/^([0-9a-f]{2}:){5}[0-9a-f]{2}$/);
/** A MAC. In a separate network it is followed by `@` and the network's number (datapath/kernel/network-mac.ts). */
const macInNetwork = text(/^([0-9a-f]{2}:){5}[0-9a-f]{2}(@[1-9][0-9]{0,4})?$/);
/** The separate networks whose TAP devices the process has. */
const networks = listField(integer(1, 65_535), 1_024);
const ip = text(/^[0-9a-f:.]{2,45}$/);
const endpoint = v.object({ host: ip, port: integer(1, 65_535) });
const network = integer(0, 0xffff);
const group = text(/^[0-9a-f:.]{2,39}$/);
const counts = v.record(text(/^[a-zA-Z]{1,40}$/), count);
const pathState = v.picklist(["unknown", "alive", "dead"]);
/**
 * The state of path MTU discovery. `base`: no probe has passed yet, so packets have a size that passes everywhere.
 * `searching`: larger sizes are being probed. `complete`: the MTU is found, and is probed again while there is traffic.
 */
const mtuState = v.picklist(["base", "searching", "complete"]);
export type MtuState = v.InferOutput<typeof mtuState>;

const peerEntry = v.object({
  shortId: id,
  /** The peer's host id, such as `aa:bb:..`, for logs and counters. */
  name: text(/^[0-9A-Za-z:._-]{0,64}$/),
  /** The peer's public key. If the key of a short id changes, it is another host, and the old sessions are removed. */
  key: text(/^[0-9a-f]{64}$/),
  /** The networks to which an admin has confined the peer. Absent if the peer may use all networks. */
  networks: v.optional(listField(network, 4_096)),
  /** The peer's UDP address and port. Absent for a peer that is reached only through relays. */
  endpoint: v.optional(endpoint),
  /** The next hops as short ids, in failover order. The peer's own short id stands for the direct path. */
  hops: listField(id, 4_096),
});
export type PeerEntry = v.InferOutput<typeof peerEntry>;

/** The peers to which we forward floods from `source`. Our own id means floods from our containers. */
const floodEntry = v.object({ source: id, hops: listField(id, 4_096) });
export type FloodEntry = v.InferOutput<typeof floodEntry>;

/** A path to a peer, as measured from end to end (native/paths/path_choice.h). */
const pathCounters = v.object({
  /**
   * The kind of path. `private` is a direct path between two private addresses that does not cross a VPN. `vpn` is a
   * direct path on which a VPN encrypts the encrypted datagrams again.
   */
  kind: v.picklist(["private", "direct", "vpn", "relay"]),
  /** The short id of the relay, for a relayed path. */
  relay: v.optional(id),
  /** `endpoint` is the peer's address and `source` is ours. Only a direct path has them. */
  endpoint: v.optional(endpoint),
  source: v.optional(ip),
  state: pathState,
  /** The result of the last comparison between this path and the path in use. */
  verdict: v.picklist([
    "in-use",
    "unmeasured",
    "down",
    "lossy",
    "slower",
    "loaded",
    "similar",
    "challenging",
    "held-down",
    "own-traffic",
  ]),
  /** The minimum of the last few round-trip times, or -1 if the peer has never answered on this path. */
  rttMicros: time,
  /** `requests` counts the probes of the last minute, and `lost` those of them that did not reach the peer. */
  requests: count,
  lost: count,
  /** The load that the path's relay reports, from 0 to 255. */
  load: integer(0, 255),
});
export type PathCounters = v.InferOutput<typeof pathCounters>;

const peerCounters = v.object({
  peer: id,
  framesOut: count,
  bytesOut: count,
  framesIn: count,
  bytesIn: count,
  relayed: count,
  /** Bytes of other hosts' datagrams that we relayed to the peer (`relayedBytes`) and for the peer (`relayedFor`). */
  relayedBytes: count,
  relayedFor: count,
  /** The direct paths to the peer, and the relays that were measured. The list is empty while there is no traffic. */
  paths: listField(pathCounters, 64),
  /**
   * The peer's interface addresses that have not answered, listed only while there is traffic.
   * `isUnroutable` is set if no private address of ours has a route to the address.
   */
  silentAddresses: v.optional(listField(v.object({ endpoint, isUnroutable: v.boolean() }), 64)),
  /** Frames take a relay although the direct path may work, because the relay is clearly better. */
  isDetour: v.optional(v.boolean()),
  /** The hop in use now (short id), 0 when none works. */
  hop: idOrNone,
  /** Round trip of the direct path; -1 unknown. */
  rttMicros: time,
  /** The direct path's state. It is `dead` after unanswered probes, and stays `alive` however rarely it is probed. */
  path: pathState,
  /** Time since an authenticated datagram came directly from the peer, or -1 if none has come. */
  heardMs: time,
  /** Time since the peer answered a heartbeat of ours, which proves both directions, or -1 if it never did. */
  echoMs: time,
  /** Heartbeats that probed the direct path, and those that were still unanswered when the next was due. */
  probes: count,
  probesLost: count,
  /** The path MTU: the size in bytes of the largest IP packet that is sent directly to the peer. */
  mtu: count,
  mtuState,
  /** The counts of dropped packets from or to the peer, by reason. The keys are the same as in `totals`. */
  drops: counts,
  /** No UDP reaches the peer, and the control connection transports its datagrams. */
  isTcpFallback: v.boolean(),
  /** Whether the peer's datagrams arrive here although the peer answers none of ours. */
  isHeard: v.boolean(),
  /** Time since the peer reported through a relay that our datagrams reach it, or -1 if it never did. */
  hearsUsMs: time,
  /** The peer's current endpoint, if it differs from the endpoint that the router configured. */
  endpoint: v.optional(endpoint),
  /** Our address on the direct path, while the peer answers there by UDP. */
  source: v.optional(ip),
  /** Whether the direct path runs between two private addresses, and not through a VPN. */
  isPrivate: v.optional(v.boolean()),
  /** Whether the endpoint that the router configured also answered when it was last probed. */
  configuredAnswers: v.optional(v.boolean()),
  /** Our address as the peer observes it. */
  observedAddress: v.optional(endpoint),
  /** Whether the peer sees us at an address that is not this host's, so that there is a NAT between us. */
  isBehindNat: v.optional(v.boolean()),
  /** An IPv4 address that the peer used as a source in the last two minutes without owning it. */
  forgedAddress: v.optional(integer(0, 0xffffffff)),
  /** Whether the datapath process has the list of the peer's multicast groups. */
  hasGroups: v.optional(v.boolean()),
  /** The state of the fast path to the peer. Absent unless the datapath process probes it. */
  fast: v.optional(
    v.object({
      state: pathState,
      /** Whether the kernel sends the peer's unicast over the fast path. */
      live: v.boolean(),
      /** The peer reports that its probes are answered. */
      remoteReady: v.boolean(),
      rttMicros: time,
      probes: count,
      probesLost: count,
      /** How many more answers in a row are needed before the fast path is used again; 0 while it does not answer. */
      awaited: count,
    }),
  ),
});
export type PeerCounters = v.InferOutput<typeof peerCounters>;

/** A probe (probe-wire.ts) in hex, to or from `endpoint`. `local` is our address; if absent, the kernel chooses it. */
const probe = v.object({
  kind: v.literal("probe"),
  endpoint,
  local: v.optional(ip),
  datagram: text(/^([0-9a-f]{2}){44,1100}$/),
});
export type ProbeMessage = v.InferOutput<typeof probe>;

const event = v.variant("kind", [
  probe,
  v.object({
    kind: v.literal("state"),
    protocol: v.literal(processProtocol),
    pid: count,
    tap: text(/^[\w.-]{1,15}$/),
    networks,
    port: integer(1, 65_535),
    underlayMtu: count,
    /** Whether the datapath process has the packet socket that the fast path needs. */
    fastPath: v.boolean(),
    cryptoLibrary: text(/^\w{1,32}$/),
    /** This host's short id and the relay rate limit, as last set by the command `configure`. */
    shortId: idOrNone,
    relayKbits: v.optional(count),
    /** The sessions that the process has. Those of one peer are listed oldest first. */
    sessions: listField(v.object({ localIndex: id, peer: id, sending: v.boolean() }), entriesMax),
    peers: listField(peerEntry, entriesMax),
    floods: listField(floodEntry, entriesMax),
  }),
  /** Lists the process's separate networks. Sent after `take-taps`, and when a network's TAP device is gone. */
  v.object({ kind: v.literal("networks"), networks }),
  /** Frames are queued, up to a limit, until this peer has a session. Sent at most once a second for each peer. */
  v.object({ kind: v.literal("session-wanted"), peer: id }),
  /**
   * The peer has used this session for the first time. This is also reported for a session on which we already send.
   * From now on the process sends on this session, even without a router, unless it has a newer session with the peer.
   * The router may remove the peer's older sessions.
   */
  v.object({ kind: v.literal("session-confirmed"), localIndex: id }),
  /** A direct path died (no answer for 1.5 s while in use) or is alive again. */
  v.object({ kind: v.literal("path"), peer: id, alive: v.boolean() }),
  /** The peer is now reached at another endpoint. If `endpoint` is absent, it is reached by the TCP fallback. */
  v.object({ kind: v.literal("endpoint-changed"), peer: id, endpoint: v.optional(endpoint) }),
  /** The result of `measure-nat-timeout`; `unknown`: the peer did not delay its answer, or there was other traffic. */
  v.object({
    kind: v.literal("nat-timeout"),
    peer: id,
    silenceMs: count,
    outcome: v.picklist(["kept", "lost", "unknown"]),
  }),
  /** A segment of a control connection that came on the direct UDP path, in hex. */
  v.object({ kind: v.literal("segment"), peer: id, payload: text(/^([0-9a-f]{2}){1,1024}$/) }),
  /** Packets of up to `mtu` bytes pass directly to the peer: found for the first time, or changed. */
  v.object({ kind: v.literal("path-mtu"), peer: id, mtu: count }),
  /** A MAC was learned from an authenticated frame of `peer` (0: our own bridge), or moved there. */
  v.object({ kind: v.literal("mac"), mac: macInNetwork, peer: idOrNone }),
  /** Two hosts claim the MAC alternately (0 is this host). Sent when the flapping begins, then once a minute. */
  v.object({ kind: v.literal("mac-flapping"), mac, peers: v.tuple([idOrNone, idOrNone]) }),
  /** A part of the MAC table, sent after `query`. It also reports, with peer 0, the MACs of a removed network. */
  v.object({ kind: v.literal("macs"), macs: listField(v.tuple([macInNetwork, idOrNone]), 512) }),
  /** The fast path to a peer has come into use (`live`), or is no longer used. */
  v.object({ kind: v.literal("fast-path"), peer: id, live: v.boolean() }),
  /** The groups that have listeners on this host, as `NetworkGroups`. */
  v.object({
    kind: v.literal("groups"),
    networks: listField(v.object({ network, groups: v.optional(listField(group, 1_024)) }), 256),
  }),
  /** Each multicast group's bytes a second to and from other hosts. Sent after each second with multicast traffic. */
  v.object({
    kind: v.literal("group-rates"),
    rates: listField(v.object({ network, group, sent: count, received: count }), 1_024),
  }),
  /**
   * Totals since the start by name, and counters of each peer. Sent after `query`, every second while there is traffic,
   * a failed path or a change of `peers`, and otherwise every 5 s.
   */
  v.object({ kind: v.literal("counters"), totals: counts, peers: listField(peerCounters, entriesMax), macs: count }),
]);
type EventOfLine = v.InferOutput<typeof event>;

/** The events that the datapath process sends to the router. */
export type FromProcess =
  | EventOfLine
  /** Datagrams for the control connection with the peer, because no UDP reaches it. They may be lost. */
  | { readonly kind: "tcp-fallback"; readonly peer: number; readonly datagrams: DatagramBatch };

/** Parses a JSON line from the datapath process, and drops unknown fields. @throws if it is not a valid event */
export function readEvent(line: string): EventOfLine {
  return v.parse(event, JSON.parse(line), { abortEarly: true });
}
