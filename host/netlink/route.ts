/** The routes of all routing tables. */

import type { IpFamily } from "../../base/ip.ts";
import { forEachSlice, mapInSlices } from "../slices.ts";
import { indexesOf, interfaceNames, type LinkReader } from "./link.ts";
import type { NetlinkMessage } from "./message.ts";
import {
  AF_INET,
  AF_INET6,
  attributesOf,
  buildDeletion,
  decodeIp,
  dump,
  encodeIp,
  get,
  type Listed,
  NLM_F_CREATE,
  NLM_F_REPLACE,
  type RtnetlinkRequest,
  send,
  struct,
} from "./rtnetlink.ts";

const RTM = { NEWROUTE: 24, GETROUTE: 26 };
const RTA = {
  DST: 1,
  SRC: 2,
  IIF: 3,
  OIF: 4,
  GATEWAY: 5,
  PRIORITY: 6,
  PREFSRC: 7,
  METRICS: 8,
  MULTIPATH: 9,
  TABLE: 15,
  VIA: 18,
};
const RTAX = { LOCK: 1, MTU: 2 };
const RTN = { unicast: 1, local: 2, anycast: 4, unreachable: 7, throw: 9 };
const RT_SCOPE = { UNIVERSE: 0, LINK: 253, HOST: 254 };
const RTPROT_KERNEL = 2;
const RTNH_F_ONLINK = 4;
/**
 * Makes an IPv4 route lookup report the table that matched.
 * Without this flag the reply always names the main table.
 */
const RTM_F_LOOKUP_TABLE = 0x1000;
const rtmsgBytes = 12;
const rtnexthopBytes = 8;

export const mainTable = 254;
export const localTable = 255;
/**
 * The routing protocol number of the routes that weave adds, on the host and in containers. It is unassigned in
 * iproute2's list, and has no meaning to the kernel.
 */
export const ownProtocol = 87;

export interface Route {
  readonly table: number;
  /** The destination network with its prefix length, such as `10.32.0.0/13`. */
  readonly destination: string;
  /** The route's type, by default `unicast`. With `throw`, the lookup continues at the next routing rule. */
  readonly type?: keyof typeof RTN | "other" | undefined;
  readonly device?: string | undefined;
  readonly gateway?: string | undefined;
  /** The gateway is on the device's link, although no route says so. */
  readonly isOnLink?: boolean | undefined;
  /** The preferred source address for packets that the host itself sends by this route. */
  readonly source?: string | undefined;
  readonly metric?: number | undefined;
  /** The host does not fragment its own packets up to this size, whatever path MTU it has learned. */
  readonly lockedMtu?: number | undefined;
}

export interface NextHop {
  readonly device: string;
  readonly gateway?: string | undefined;
}

export interface ListedRoute extends Route, Listed {
  readonly protocol: number;
  /** The route's next hop, or all next hops of a multipath route. Empty if the route has no device. */
  readonly nextHops: readonly NextHop[];
}

export interface RouteSelection {
  readonly family: IpFamily;
  readonly table?: number;
  readonly protocol?: number;
  /** The index of an interface that the route uses. */
  readonly deviceIndex?: number;
  /** Selects routes by prefix length. The kernel cannot filter by it, but skipping other routes saves decoding them. */
  readonly prefixLength?: number;
}

/**
 * Lists the selected routes. The kernel filters them, so a full BGP table costs little unless it is selected.
 * @throws HOST_NETLINK_REFUSED
 */
export async function listRoutes(
  { family, table, protocol = 0, deviceIndex, prefixLength }: RouteSelection,
  netns?: string,
  readLinks?: LinkReader,
): Promise<readonly ListedRoute[]> {
  const wanted = family === "IPv4" ? AF_INET : AF_INET6;
  const query: RtnetlinkRequest = {
    what: "list routes",
    type: RTM.GETROUTE,
    header: struct(rtmsgBytes, [wanted, 0, 0, 0, 0, protocol]),
    attributes(to) {
      to.hostU32(RTA.TABLE, table);
      to.hostU32(RTA.OIF, deviceIndex);
    },
    // The kernel creates a table with its first route, so an unused table gives ENOENT.
    tolerated: ["ENOENT"],
    // A kernel without IPv6 answers with the routes of all families.
    isWanted: ({ body }) => body[0] === wanted && (prefixLength === undefined || body[1] === prefixLength),
  };
  return routesIn(await dump(query, netns), netns, readLinks);
}

/** The route that a packet to this address would take; undefined if there is none. @throws HOST_NETLINK_REFUSED */
export function routeTo(address: string, netns?: string): Promise<Route | undefined> {
  return lookUpRoute({ to: address }, netns);
}

/**
 * Returns the route that a packet would take, or undefined if there is none. With `inputDevice`, the lookup is for a
 * packet that arrives on that interface.
 * @throws HOST_NETLINK_REFUSED
 */
export async function lookUpRoute(
  packet: { readonly to: string; readonly from?: string | undefined; readonly inputDevice?: string | undefined },
  netns?: string,
): Promise<Route | undefined> {
  const { from, inputDevice } = packet;
  const { family, bytes, length } = encodeIp(packet.to);
  const indexOf = await indexesOf([inputDevice], netns);
  const flags = family === AF_INET ? RTM_F_LOOKUP_TABLE : 0;
  const query: RtnetlinkRequest = {
    what: `find the route to ${packet.to}`,
    type: RTM.GETROUTE,
    header: struct(rtmsgBytes, [family, length, from === undefined ? 0 : length], { 8: flags }),
    attributes(to) {
      to.bytes(RTA.DST, bytes);
      if (from !== undefined) to.bytes(RTA.SRC, encodeIp(from).bytes);
      if (inputDevice !== undefined) to.hostU32(RTA.IIF, indexOf(inputDevice));
    },
    // These errors all mean "no route": there is none; its type is unreachable, prohibit or blackhole; the kernel has
    // no IPv6; the source address is refused; or the input device does not exist.
    tolerated: ["ENETUNREACH", "EHOSTUNREACH", "EACCES", "EINVAL", "ENOTSUP", "EXDEV", "ENODEV"],
  };
  const message = await get(query, netns);
  return message && (await routesIn([message], netns))[0];
}

/** Adds routes. Each replaces a route with the same table, destination and metric. @throws HOST_NETLINK_REFUSED */
export async function replaceRoutes(routes: readonly Route[], netns?: string, readLinks?: LinkReader): Promise<void> {
  const indexOf = await indexesOf(
    routes.map(({ device }) => device),
    netns,
    readLinks,
  );
  await send(
    routes.map((route) => replacement(route, route.device === undefined ? undefined : indexOf(route.device))),
    netns,
  );
}

function replacement(route: Route, deviceIndex: number | undefined): RtnetlinkRequest {
  const { table, destination, type = "unicast", gateway, isOnLink, source, metric, lockedMtu } = route;
  const { family, bytes, length } = encodeIp(destination);
  let scope = RT_SCOPE.UNIVERSE;
  if (type === "local") scope = RT_SCOPE.HOST;
  else if (type === "unicast" && gateway === undefined) scope = RT_SCOPE.LINK;
  // Use the protocol `kernel` for routes without a device, because systemd-networkd deletes such routes if they have
  // any other protocol. Weave has them only in its own tables, so it does not need `ownProtocol` to recognize them.
  const protocol = type === "unreachable" || type === "throw" ? RTPROT_KERNEL : ownProtocol;
  const start = [family, length, 0, 0, 0, protocol, scope, type === "other" ? 0 : RTN[type]];
  return {
    what: `add the route to ${destination} to table ${table}`,
    type: RTM.NEWROUTE,
    flags: NLM_F_CREATE | NLM_F_REPLACE,
    header: struct(rtmsgBytes, start, { 8: isOnLink ? RTNH_F_ONLINK : 0 }),
    attributes(to) {
      to.hostU32(RTA.TABLE, table);
      to.bytes(RTA.DST, bytes);
      to.hostU32(RTA.OIF, deviceIndex);
      to.hostU32(RTA.PRIORITY, metric);
      if (gateway !== undefined) to.bytes(RTA.GATEWAY, encodeIp(gateway).bytes);
      if (source !== undefined) to.bytes(RTA.PREFSRC, encodeIp(source).bytes);
      if (lockedMtu === undefined) return;
      to.nest(RTA.METRICS, () => {
        to.hostU32(RTAX.LOCK, 1 << RTAX.MTU);
        to.hostU32(RTAX.MTU, lockedMtu);
      });
    },
  };
}

async function routesIn(
  messages: readonly NetlinkMessage[],
  netns: string | undefined,
  readLinks?: LinkReader,
): Promise<readonly ListedRoute[]> {
  const indexes = new Set<number>();
  await forEachSlice(messages, (slice) => {
    for (const { index } of slice.flatMap(nextHopsIn)) indexes.add(index);
  });
  const names = await interfaceNames([...indexes], netns, readLinks);
  return mapInSlices(messages, (message) => {
    const [family, length, , , shortTable = 0, protocol = 0, , type] = message.body;
    const attributes = attributesOf(message, rtmsgBytes);
    const destination = `${decodeIp(attributes.bytes(RTA.DST)) ?? (family === AF_INET ? "0.0.0.0" : "::")}/${length}`;
    return {
      table: attributes.hostU32(RTA.TABLE) ?? shortTable,
      destination,
      type: (Object.keys(RTN) as (keyof typeof RTN)[]).find((name) => RTN[name] === type) ?? "other",
      device: names.get(attributes.hostU32(RTA.OIF) ?? 0),
      nextHops: nextHopsIn(message).flatMap(({ index, gateway }) => {
        const device = names.get(index);
        return device === undefined ? [] : { device, gateway };
      }),
      gateway: gatewayIn(attributes),
      isOnLink: (message.body.readUInt32LE(8) & RTNH_F_ONLINK) !== 0,
      source: decodeIp(attributes.bytes(RTA.PREFSRC)),
      metric: attributes.hostU32(RTA.PRIORITY),
      lockedMtu: attributes.nested(RTA.METRICS)?.hostU32(RTAX.MTU),
      protocol,
      deletion: buildDeletion(message, `the route to ${destination}`),
    };
  });
}

function gatewayIn(attributes: ReturnType<typeof attributesOf>): string | undefined {
  // RTA_VIA holds a gateway of the other address family. Its first two bytes are the family's number.
  return decodeIp(attributes.bytes(RTA.GATEWAY) ?? attributes.bytes(RTA.VIA)?.subarray(2));
}

function nextHopsIn(
  message: NetlinkMessage,
): readonly { readonly index: number; readonly gateway: string | undefined }[] {
  const attributes = attributesOf(message, rtmsgBytes);
  const hops = attributes.bytes(RTA.MULTIPATH);
  if (hops === undefined) return [{ index: attributes.hostU32(RTA.OIF) ?? 0, gateway: gatewayIn(attributes) }];
  const found = [];
  for (let at = 0; at + rtnexthopBytes <= hops.length;) {
    const body = hops.subarray(at, at + Math.max(rtnexthopBytes, hops.readUInt16LE(at)));
    found.push({ index: body.readUInt32LE(4), gateway: gatewayIn(attributesOf({ ...message, body }, rtnexthopBytes)) });
    at += body.length;
  }
  return found;
}
