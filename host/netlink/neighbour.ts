/**
 * Neighbours (ip-neighbour(8)), and the forwarding and multicast databases of bridges and VXLAN devices (bridge(8)).
 */
import { mapInSlices } from "../slices.ts";
import { indexesOf, interfaceNames } from "./link.ts";
import type { MessageWriter, NetlinkMessage } from "./message.ts";
import {
  AF_BRIDGE,
  attributesOf,
  buildDeletion,
  decodeIp,
  decodeMac,
  dump,
  encodeIp,
  encodeMac,
  NLM_F_CREATE,
  NLM_F_REPLACE,
  type RtnetlinkRequest,
  send,
  struct,
} from "./rtnetlink.ts";

const RTM = { NEWNEIGH: 28, DELNEIGH: 29, GETNEIGH: 30, GETMDB: 86 };
const NDA = { DST: 1, LLADDR: 2, MASTER: 9 };
const NTF = { USE: 1, SELF: 2, MASTER: 4, EXT_LEARNED: 0x10, STICKY: 0x40 };
const NUD = { INCOMPLETE: 1, REACHABLE: 2, NOARP: 0x40, PERMANENT: 0x80 };
const MDBA_MDB = 1;
const ndmsgBytes = 12;
const brPortMsgBytes = 8;
/** The size of a multicast group's address by EtherType: IPv4 (0x0800) and IPv6 (0x86dd). Other groups are MACs. */
const groupBytes: Readonly<Record<number, number>> = { 2048: 4, 34525: 16 };

const kinds = {
  /** A permanent neighbour entry: the MAC of the next hop `address`, which does not answer ARP. */
  neighbour: { state: NUD.PERMANENT, flags: 0 },
  /** An FDB entry of a VXLAN device: frames for the MAC are tunnelled to the underlay address `address`. */
  tunnel: { state: NUD.NOARP | NUD.PERMANENT, flags: NTF.SELF },
  /** A sticky FDB entry of a bridge: the MAC is behind the port, and no frame from another port moves the entry. */
  pinned: { state: NUD.NOARP | NUD.REACHABLE, flags: NTF.MASTER | NTF.STICKY },
  /** An externally learned FDB entry of a bridge: the MAC is behind the port, and the entry does not age. */
  learned: { state: NUD.NOARP | NUD.PERMANENT, flags: NTF.MASTER | NTF.EXT_LEARNED },
};

export interface MacEntry {
  readonly kind: keyof typeof kinds;
  readonly mac: string;
  readonly device: string;
  readonly address?: string | undefined;
}

/** Adds or replaces entries. It skips devices that are gone or have left their bridge. @throws HOST_NETLINK_REFUSED */
export function replaceMacEntries(entries: readonly MacEntry[], netns?: string): Promise<void> {
  return change(entries, { type: RTM.NEWNEIGH, flags: NLM_F_CREATE | NLM_F_REPLACE }, netns);
}

/**
 * Deletes entries. In a bridge, `pinned` and `learned` both delete whichever entry the port has for the MAC. A missing
 * entry is not an error.
 * @throws HOST_NETLINK_REFUSED
 */
export function deleteMacEntries(entries: readonly MacEntry[], netns?: string): Promise<void> {
  return change(entries, { type: RTM.DELNEIGH }, netns);
}

async function change(
  entries: readonly MacEntry[],
  how: Pick<RtnetlinkRequest, "type" | "flags">,
  netns?: string,
): Promise<void> {
  const indexOf = await indexesOf(
    entries.map(({ device }) => device),
    netns,
  );
  const requests = entries.map(({ kind, mac, device, address }): RtnetlinkRequest => {
    const ip = address === undefined ? undefined : encodeIp(address);
    const { state, flags } = kinds[kind];
    const family = kind === "neighbour" ? (ip?.family ?? 0) : AF_BRIDGE;
    return {
      ...how,
      what: `change the entry for ${mac} on ${device}`,
      header: struct(ndmsgBytes, [family], { 4: indexOf(device), 8: state | (flags << 16) }),
      attributes(to) {
        to.bytes(NDA.LLADDR, encodeMac(mac));
        if (ip !== undefined) to.bytes(NDA.DST, ip.bytes);
      },
      tolerated: ["ENODEV", "ENOENT", "ENOTSUP"],
    };
  });
  await send(requests, netns);
}

/** Deletes the neighbour entries of these addresses, and resolves them again at once. @throws HOST_NETLINK_REFUSED */
export async function resolveNeighbours(device: string, addresses: readonly string[]): Promise<void> {
  const index = (await indexesOf([device]))(device);
  const requests = addresses.map(encodeIp).flatMap(({ family, bytes }): readonly RtnetlinkRequest[] => {
    const common = {
      what: `resolve a neighbour on ${device}`,
      header: struct(ndmsgBytes, [family], { 4: index, 8: NTF.USE << 16 }),
      attributes: (to: MessageWriter) => to.bytes(NDA.DST, bytes),
      tolerated: ["ENODEV", "ENOENT"],
    };
    return [
      { ...common, type: RTM.DELNEIGH },
      { ...common, type: RTM.NEWNEIGH, flags: NLM_F_CREATE },
    ];
  });
  await send(requests);
}

/**
 * Drops the packets that are queued for ARP or neighbour discovery on the devices that `isMeant` selects, by deleting
 * the incomplete neighbour entries.
 * @throws HOST_NETLINK_REFUSED
 */
export async function dropWaitingPackets(isMeant: (deviceIndex: number) => boolean, netns?: string): Promise<void> {
  const query: RtnetlinkRequest = {
    what: "list neighbours",
    type: RTM.GETNEIGH,
    header: struct(ndmsgBytes, []),
    isWanted: ({ body }) => body.readUInt16LE(8) === NUD.INCOMPLETE && isMeant(body.readUInt32LE(4)),
  };
  const waiting = await dump(query, netns);
  await send(
    waiting.map((message) => buildDeletion(message, "a neighbour")),
    netns,
  );
}

export interface FdbEntry {
  readonly mac: string;
  readonly device: string;
  /** The name of the bridge, if the entry is in a bridge's forwarding database. */
  readonly bridge: string | undefined;
  /** The remote underlay address, if the entry belongs to a VXLAN device. */
  readonly address: string | undefined;
}

/** Lists the forwarding databases (FDB) of all bridges and VXLAN devices. @throws HOST_NETLINK_REFUSED */
export async function listForwardingEntries(netns?: string): Promise<readonly FdbEntry[]> {
  const header = struct(ndmsgBytes, [AF_BRIDGE]);
  const messages = await dump({ what: "list forwarding entries", type: RTM.GETNEIGH, header }, netns);
  const indexes = new Set<number>();
  const entries = await mapInSlices(messages, (message) => {
    const attributes = attributesOf(message, ndmsgBytes);
    const device = message.body.readUInt32LE(4);
    const bridge = attributes.hostU32(NDA.MASTER) ?? 0;
    indexes.add(device).add(bridge);
    return { attributes, device, bridge };
  });
  const names = await interfaceNames([...indexes], netns);
  return mapInSlices(entries, ({ attributes, device, bridge }) => ({
    mac: decodeMac(attributes.bytes(NDA.LLADDR)),
    device: names.get(device) ?? "",
    bridge: names.get(bridge),
    address: decodeIp(attributes.bytes(NDA.DST)),
  }));
}

export interface GroupEntry {
  readonly bridge: string;
  /** The port behind which the listener is. If the listener is a program of the host, this is the bridge's name. */
  readonly port: string;
  readonly group: string;
}

/** The ports behind which bridges have seen listeners of IP multicast groups. @throws HOST_NETLINK_REFUSED */
export async function listGroupEntries(netns?: string): Promise<readonly GroupEntry[]> {
  const header = struct(brPortMsgBytes, [AF_BRIDGE]);
  const messages = await dump({ what: "list multicast groups", type: RTM.GETMDB, header }, netns);
  const entries = await mapInSlices(groupEntriesIn(messages), ({ bridge, entry }) => ({
    bridge,
    port: entry.readUInt32LE(0),
    group: decodeIp(entry.subarray(8, 8 + (groupBytes[entry.readUInt16BE(24)] ?? 0))),
  }));
  const names = await interfaceNames(
    entries.flatMap(({ bridge, port }) => [bridge, port]),
    netns,
  );
  return entries.flatMap(({ bridge, port, group }) =>
    group === undefined ? [] : { bridge: names.get(bridge) ?? "", port: names.get(port) ?? "", group },
  );
}

/** Each `entry` is a struct br_mdb_entry: the port's index at offset 0, the group at 8, and its EtherType at 24. */
function* groupEntriesIn(
  messages: readonly NetlinkMessage[],
): Generator<{ readonly bridge: number; readonly entry: Buffer }> {
  for (const message of messages)
    for (const group of attributesOf(message, brPortMsgBytes).nested(MDBA_MDB)?.items() ?? [])
      for (const { whole } of group.items()) yield { bridge: message.body.readUInt32LE(4), entry: whole };
}
