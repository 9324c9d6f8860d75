/** Lists, adds, labels and deletes conntrack entries. After a deletion, the connection's next packet counts as new. */
import { hostError } from "../error.ts";
import { type Attributes, MessageWriter, type NetlinkMessage } from "../netlink/message.ts";
import { decodeIp, encodeIp, requestsPerWrite } from "../netlink/rtnetlink.ts";
import {
  describeErrno,
  NETLINK_NETFILTER,
  type NetlinkRefusal,
  NetlinkSocket,
  NLM_F_ACK,
  NLM_F_DUMP,
  NLM_F_REQUEST,
  type Visitor,
} from "../netlink/socket.ts";
import { labelBits } from "../nftables/rules.ts";
import { coalesced } from "../serialize.ts";

/** The message types IPCTNL_MSG_CT_* (linux/netfilter/nfnetlink_conntrack.h). The high byte is the subsystem. */
const CT_NEW = 0x100;
const CT_GET = 0x101;
const CT_DELETE = 0x102;
const CT_GET_STATS = 0x105;
const CTA_STATS_GLOBAL_ENTRIES = 1;
/** The flags NLM_F_CREATE and NLM_F_EXCL: create an entry, and fail if it exists. */
const createOnly = 0x600;
const CTA = {
  TUPLE_ORIG: 1,
  TUPLE_REPLY: 2,
  TUPLE_IP: 1,
  IP_V4_SRC: 1,
  IP_V4_DST: 2,
  IP_V6_SRC: 3,
  IP_V6_DST: 4,
  STATUS: 3,
  PROTOINFO: 4,
  TIMEOUT: 7,
  ZONE: 18,
  LABELS: 22,
  LABELS_MASK: 23,
};
const CTA_PROTO = { TUPLE: 2, NUM: 1, SRC_PORT: 2, DST_PORT: 3 };
const CTA_TCP = { INFO: 1, STATE: 1, FLAGS_ORIGINAL: 4, FLAGS_REPLY: 5 };
const NLA_F_NESTED = 0x8000;
const IPS_SEEN_REPLY = 2;
/** The status bits of an established connection: IPS_SEEN_REPLY, IPS_ASSURED and IPS_CONFIRMED. */
const establishedStatus = 0b1110;
/** The kernel's default timeouts for established connections. */
const timeoutSeconds = { tcp: 432_000, udp: 120 };
const TCP_CONNTRACK_ESTABLISHED = 3;
/** Disables TCP window checks. An added entry needs this, because the kernel has not seen the window scale option. */
const IP_CT_TCP_FLAG_BE_LIBERAL = 8;

export const ipProtocols = { TCP: 6, UDP: 17 } as const;

export interface TrackedEnd {
  readonly address: string;
  /** The port, or 0 if the protocol has no ports. */
  readonly port: number;
}

export interface ConnectionTuple {
  /** The number of the IP protocol. */
  readonly protocol: number;
  /** The client's real address and port, before any source NAT. */
  readonly client: TrackedEnd;
  /** The server's real address and port, after any destination NAT. */
  readonly server: TrackedEnd;
}

export interface TrackedConnection extends ConnectionTuple {
  /** The server as the client sees it. */
  readonly dialled: TrackedEnd;
  /** The client as the server sees it. */
  readonly seen: TrackedEnd;
  readonly entry: NetlinkMessage;
}

/**
 * A scan occupies its socket while its visitor sends changes. Deletions scan through a socket of their own, because a
 * starting container may wait for one, and must not queue behind the check of a policy.
 */
const sockets = {
  changes: new NetlinkSocket(NETLINK_NETFILTER),
  scans: new NetlinkSocket(NETLINK_NETFILTER),
  deletionScans: new NetlinkSocket(NETLINK_NETFILTER),
};
const waiting = new Set<string>();

/**
 * Deletes the conntrack entries in which an address is the client or the server. Call it when the address gets a new
 * owner. Otherwise a sender that was allowed to reach the old owner could continue to send to the new owner.
 * @throws HOST_NETLINK_REFUSED
 */
export function forgetConnections(address: string): Promise<void> {
  waiting.add(address);
  return forgetWaiting();
}

/** Deletes the entries of all waiting addresses with one dump. A dump is costly: it visits even empty hash buckets. */
const forgetWaiting = coalesced(async () => {
  const wanted = Array.from(waiting, (address) => encodeIp(address).bytes);
  const addresses = new Set(wanted.map(decodeIp));
  waiting.clear();
  await forget((connection) => sendersOf(connection).some((sender) => addresses.has(sender)), wanted);
});

/**
 * Deletes the conntrack entries that lack this label, and whose client or server address satisfies `isMeant`.
 * @throws HOST_NETLINK_REFUSED
 */
export function forgetUnlabelled(label: number, isMeant: (address: string) => boolean): Promise<void> {
  return forget((connection) => !hasLabel(connection, label) && sendersOf(connection).some(isMeant));
}

/** The address and the port that a client asked for, and the address and port that answer after destination NAT. */
export type TrackedDestination = Readonly<
  Record<"protocol" | "port" | "serverPort", number | undefined> & Record<"address" | "server", string | undefined>
> & {
  /** Whether the server has sent a packet. */
  readonly isAnswered?: boolean;
};

/** Deletes the conntrack entries whose destination satisfies `isMeant`. @throws HOST_NETLINK_REFUSED */
export function forgetByDestination(
  isMeant: (destination: TrackedDestination) => boolean,
  netns?: string,
): Promise<void> {
  const hasDestination = (connection: NetlinkMessage) => {
    const original = connection.attributes.nested(CTA.TUPLE_ORIG);
    const ports = original?.nested(CTA_PROTO.TUPLE);
    const protocol = ports?.number(CTA_PROTO.NUM);
    const port = ports?.number(CTA_PROTO.DST_PORT);
    const ends = original?.nested(CTA.TUPLE_IP);
    const address = decodeIp(ends?.bytes(CTA.IP_V4_DST) ?? ends?.bytes(CTA.IP_V6_DST));
    const serverPort = connection.attributes
      .nested(CTA.TUPLE_REPLY)
      ?.nested(CTA_PROTO.TUPLE)
      ?.number(CTA_PROTO.SRC_PORT);
    const isAnswered = ((connection.attributes.number(CTA.STATUS) ?? 0) & IPS_SEEN_REPLY) !== 0;
    return isMeant({ protocol, port, address, server: sendersOf(connection)[1], serverPort, isAnswered });
  };
  return forget(hasDestination, undefined, netns);
}

/** Returns the number of conntrack entries in a network namespace. @throws HOST_NETLINK_REFUSED */
export async function countConnections(netns: string): Promise<number> {
  const query = new MessageWriter();
  query.begin(CT_GET_STATS, NLM_F_REQUEST | NLM_F_ACK, 0);
  const { messages, refusals } = await sockets.changes.exchange(query.end(), netns);
  assertAccepted("count", refusals);
  return messages[0]?.attributes.number(CTA_STATS_GLOBAL_ENTRIES) ?? 0;
}

/**
 * Passes the conntrack entries whose client or server has one of these addresses to `visit`, in slices. An entry may be
 * visited twice. `visit` may change entries, but must not wait for another scan of the host's table.
 * @param netns the network namespace whose table is read. The default is the host's
 * @throws HOST_NETLINK_REFUSED
 */
export async function scanConnections(
  addresses: ReadonlySet<string>,
  visit: Visitor<TrackedConnection>,
  netns?: string,
): Promise<void> {
  const wanted = Array.from(addresses, (address) => encodeIp(address).bytes);
  const isMeant = ({ client, server }: ConnectionTuple) =>
    addresses.has(client.address) || addresses.has(server.address);
  const decode: Visitor<NetlinkMessage> = (entries) => visit(entries.map(connectionIn).filter(isMeant));
  assertAccepted("list", await sockets.scans.scan(dumpRequest(), decode, { netns, wanted }));
}

function connectionIn(entry: NetlinkMessage): TrackedConnection {
  const original = entry.attributes.nested(CTA.TUPLE_ORIG);
  const [client, dialled] = endsOf(original);
  const [server, seen] = endsOf(entry.attributes.nested(CTA.TUPLE_REPLY));
  const protocol = original?.nested(CTA_PROTO.TUPLE)?.number(CTA_PROTO.NUM) ?? 0;
  return { protocol, client, dialled, server, seen, entry };
}

/**
 * Sets one label of each connection, and optionally clears another in the same step. A connection that had these labels when it was
 * scanned is skipped.
 * @throws HOST_NETLINK_REFUSED
 */
export function relabelConnections(
  connections: readonly TrackedConnection[],
  { set, clear }: { readonly set: number; readonly clear?: number },
): Promise<void> {
  const labels = labelBits([set]);
  const cleared = clear === undefined ? [] : [clear];
  const mask = labelBits([set, ...cleared]);
  const outdated = connections.filter(
    ({ entry }) => !hasLabel(entry, set) || cleared.some((label) => hasLabel(entry, label)),
  );
  return send("label", outdated, (to, { entry: { family, attributes } }) => {
    to.begin(CT_NEW, NLM_F_REQUEST | NLM_F_ACK, family);
    to.bytes(CTA.TUPLE_ORIG | NLA_F_NESTED, attributes.bytes(CTA.TUPLE_ORIG) as Buffer);
    const zone = attributes.number(CTA.ZONE);
    if (zone !== undefined) to.u16(CTA.ZONE, zone);
    to.bytes(CTA.LABELS, labels);
    to.bytes(CTA.LABELS_MASK, mask);
  });
}

/**
 * Adds conntrack entries for TCP and UDP connections, as established and without NAT. Existing entries are unchanged.
 * @throws HOST_NETLINK_REFUSED
 */
export function trackConnections(connections: readonly ConnectionTuple[]): Promise<void> {
  return send("add", connections, writeCreation);
}

/** Swaps client and server in the entries of TCP and UDP connections that have no NAT. @throws HOST_NETLINK_REFUSED */
export function reverseConnections(connections: readonly TrackedConnection[]): Promise<void> {
  return send("reverse", connections, (to, { protocol, client, server, entry }) => {
    to.beginWith(CT_DELETE, NLM_F_REQUEST | NLM_F_ACK, entry.body);
    writeCreation(to, { protocol, client: server, server: client });
  });
}

function writeCreation(to: MessageWriter, { protocol, client, server }: ConnectionTuple): void {
  const { family, bytes } = encodeIp(client.address);
  const isIpv4 = bytes.length === 4;
  const source = isIpv4 ? CTA.IP_V4_SRC : CTA.IP_V6_SRC;
  const destination = isIpv4 ? CTA.IP_V4_DST : CTA.IP_V6_DST;
  const writeTuple = (sender: TrackedEnd, receiver: TrackedEnd) => {
    to.nest(CTA.TUPLE_IP, () => {
      to.bytes(source, encodeIp(sender.address).bytes);
      to.bytes(destination, encodeIp(receiver.address).bytes);
    });
    to.nest(CTA_PROTO.TUPLE, () => {
      to.u8(CTA_PROTO.NUM, protocol);
      to.u16(CTA_PROTO.SRC_PORT, sender.port);
      to.u16(CTA_PROTO.DST_PORT, receiver.port);
    });
  };
  to.begin(CT_NEW, NLM_F_REQUEST | NLM_F_ACK | createOnly, family);
  to.nest(CTA.TUPLE_ORIG, () => writeTuple(client, server));
  to.nest(CTA.TUPLE_REPLY, () => writeTuple(server, client));
  to.u32(CTA.STATUS, establishedStatus);
  to.u32(CTA.TIMEOUT, protocol === ipProtocols.TCP ? timeoutSeconds.tcp : timeoutSeconds.udp);
  if (protocol !== ipProtocols.TCP) return;
  const flagsAndMask = Uint8Array.of(IP_CT_TCP_FLAG_BE_LIBERAL, IP_CT_TCP_FLAG_BE_LIBERAL);
  to.nest(CTA.PROTOINFO, () =>
    to.nest(CTA_TCP.INFO, () => {
      to.u8(CTA_TCP.STATE, TCP_CONNTRACK_ESTABLISHED);
      to.bytes(CTA_TCP.FLAGS_ORIGINAL, flagsAndMask);
      to.bytes(CTA_TCP.FLAGS_REPLY, flagsAndMask);
    }),
  );
}

/** Deletes the conntrack entries that satisfy `isMeant`. With `wanted`, only entries that contain one of these addresses. */
async function forget(
  isMeant: (connection: NetlinkMessage) => boolean,
  wanted?: readonly Buffer[],
  netns?: string,
): Promise<void> {
  const writeDeletion = (to: MessageWriter, { body }: NetlinkMessage) =>
    to.beginWith(CT_DELETE, NLM_F_REQUEST | NLM_F_ACK, body);
  const remove: Visitor<NetlinkMessage> = (entries) => send("delete", entries.filter(isMeant), writeDeletion, netns);
  assertAccepted("list", await sockets.deletionScans.scan(dumpRequest(), remove, { netns, wanted }));
}

/**
 * Requests the whole table, which the addon then filters. The kernel's own filter (CTA_FILTER) takes one address in one
 * direction, so it would need a walk through the table for each. Many kernels also invert its comparison of IPv6 addresses.
 */
function dumpRequest(): Buffer {
  const query = new MessageWriter();
  query.begin(CT_GET, NLM_F_REQUEST | NLM_F_DUMP, 0);
  return query.end();
}

async function send<Item>(
  verb: string,
  items: readonly Item[],
  write: (to: MessageWriter, item: Item) => void,
  netns?: string,
): Promise<void> {
  for (let at = 0; at < items.length; at += requestsPerWrite) {
    const requests = new MessageWriter();
    for (const item of items.slice(at, at + requestsPerWrite)) write(requests, item);
    assertAccepted(verb, (await sockets.changes.exchange(requests.end(), netns)).refusals);
  }
}

/** Returns the sender and the receiver of a tuple. */
function endsOf(tuple: Attributes | undefined): readonly [TrackedEnd, TrackedEnd] {
  const ips = tuple?.nested(CTA.TUPLE_IP);
  const ports = tuple?.nested(CTA_PROTO.TUPLE);
  const endOf = (ipv4: number, ipv6: number, port: number) => ({
    address: decodeIp(ips?.bytes(ipv4) ?? ips?.bytes(ipv6)) ?? "",
    port: ports?.number(port) ?? 0,
  });
  return [
    endOf(CTA.IP_V4_SRC, CTA.IP_V6_SRC, CTA_PROTO.SRC_PORT),
    endOf(CTA.IP_V4_DST, CTA.IP_V6_DST, CTA_PROTO.DST_PORT),
  ];
}

function hasLabel({ attributes }: NetlinkMessage, label: number): boolean {
  return ((attributes.bytes(CTA.LABELS)?.[label >> 3] ?? 0) & (1 << (label & 7))) !== 0;
}

function sendersOf({ attributes }: NetlinkMessage): readonly string[] {
  return [CTA.TUPLE_ORIG, CTA.TUPLE_REPLY].flatMap((direction) => {
    const ends = attributes.nested(direction)?.nested(CTA.TUPLE_IP);
    return decodeIp(ends?.bytes(CTA.IP_V4_SRC) ?? ends?.bytes(CTA.IP_V6_SRC)) ?? [];
  });
}

/**
 * Throws if the kernel refused a request. ENOENT and EEXIST are ignored, because an
 * entry may expire before it is changed, or a packet may create it before it is added.
 */
function assertAccepted(verb: string, refusals: readonly NetlinkRefusal[]): void {
  const failure = refusals
    .map(({ errno }) => describeErrno(errno))
    .find(({ name }) => name !== "ENOENT" && name !== "EEXIST");
  if (failure === undefined) return;
  const text = `cannot ${verb} tracked connections: ${failure.text}. Check that the kernel has CONFIG_NF_CT_NETLINK`;
  throw hostError("HOST_NETLINK_REFUSED", text, { errno: failure.name });
}
