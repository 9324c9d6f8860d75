/** Reads and changes network interfaces by netlink. /sys is not used: it shows the namespace that it was mounted in. */

import { ignoring } from "../../base/error.ts";
import { loadAddon } from "../addon.ts";
import { hostError } from "../error.ts";
import { linkSummaries } from "../kernel/watch.ts";
import { mapInSlices } from "../slices.ts";
import { IFF, IFLA, IFLA_INFO, ifinfomsgBytes, type LinkSummary, linkQuery, RTM, summaryOf } from "./link-message.ts";
import { type LinkOptions, type PortOptions, readOptions, writeOptions } from "./link-options.ts";
import type { MessageWriter, NetlinkMessage } from "./message.ts";
import {
  AF_INET6,
  attributesOf,
  decodeMac,
  dump,
  encodeMac,
  errnoOf,
  get,
  NLM_F_CREATE,
  NLM_F_EXCL,
  type RtnetlinkRequest,
  send,
  struct,
} from "./rtnetlink.ts";
import { describeErrno } from "./socket.ts";

const IFLA_INET6_ADDR_GEN_MODE = 8;
const IN6_ADDR_GEN_MODE_NONE = 1;
const VETH_INFO_PEER = 1;
const ARPHRD_ETHER = 1;
const nameBytesMax = 15;

/** Matches the interface names that the kernel accepts and that are safe to quote in weave's rules. */
export const interfaceNamePattern: RegExp = /^[A-Za-z0-9_.:-]{1,15}$/;

export interface Link extends Omit<LinkSummary, "masterIndex"> {
  readonly isEthernet: boolean;
  /** The link leads to a LAN: it supports broadcast and ARP. That is false for PPP and for a modem in raw-IP mode. */
  readonly isBroadcast: boolean;
  readonly mac: string;
  readonly mtu: number;
  readonly gsoMaxSize: number;
  readonly alias: string | undefined;
  /** The name of the bridge or bond that the link belongs to. */
  readonly master: string | undefined;
  /**
   * The underlying link (IFLA_LINK), which for a veth is its peer. `netns` is the id of that link's network namespace,
   * or undefined if both links are in the same namespace.
   */
  readonly parent: { readonly index: number; readonly netns: number | undefined } | undefined;
  readonly options: LinkOptions;
  readonly port: PortOptions;
}

/**
 * Changes to a link. An absent field is left unchanged. Within one request the kernel applies `port` first, then
 * `isUp`, then `master`.
 */
export interface LinkSettings {
  readonly isUp?: boolean;
  readonly hasArp?: boolean;
  readonly mac?: string;
  readonly mtu?: number;
  readonly gsoMaxSize?: number;
  readonly txQueueLength?: number;
  /** The link's alias. An empty string removes the alias. */
  readonly alias?: string;
  /** The name of the bridge to join. An empty string takes the link out of its bridge. */
  readonly master?: string;
  /** The kernel gives the link no IPv6 link-local address. */
  readonly withoutLinkLocal?: true;
  /** The kind of link, such as `bridge` or `vxlan`. It is required if `options` is given. */
  readonly kind?: string;
  readonly options?: LinkOptions;
  readonly port?: PortOptions;
  /** For a new veth: the name of its other end. */
  readonly peer?: string;
}

/** Undefined when there is no such interface, or no such namespace. @throws HOST_NETLINK_REFUSED */
export async function getLink(name: string, netns?: string): Promise<Link | undefined> {
  const message = await findMessage(name, netns).catch(ignoring("HOST_NAMESPACE_INVALID"));
  return message === undefined ? undefined : (await linksIn([message], netns))[0];
}

/**
 * Returns the link with this name, or undefined, and checks its kind.
 * @param called the kind in words for the error message, such as "a bridge"
 * @throws HOST_INTERFACE_TAKEN if the link is of another kind
 */
export async function getLinkOfKind(
  name: string,
  kind: string,
  called: string,
  netns?: string,
): Promise<Link | undefined> {
  const found = await getLink(name, netns);
  if (found === undefined || found.kind === kind) return found;
  const text = `interface ${name} exists and is not ${called}; rename or remove it`;
  throw hostError("HOST_INTERFACE_TAKEN", text, { interface: name });
}

/** All links, or those of one kind. @throws HOST_NETLINK_REFUSED */
export async function listLinks(kind?: string, netns?: string): Promise<readonly Link[]> {
  const ofKind = (to: MessageWriter) => kind && to.nest(IFLA.LINKINFO, () => to.text(IFLA_INFO.KIND, kind));
  const links = await linksIn(await dump(linkQuery(ofKind), netns), netns);
  // Filter again, because the kernel ignores the filter if the kind's module is not loaded.
  return links.filter((link) => link.kind === (kind ?? link.kind));
}

/** Returns the links of a network namespace, by index. */
export type LinkReader = () => Promise<ReadonlyMap<number, LinkSummary>>;

/**
 * Returns a reader for a short series of requests. It dumps the links of another namespace only once, and so misses
 * later changes. The process's own links come from their copy, which is always current.
 */
export function linkReader(netns?: string): LinkReader {
  if (netns === undefined) return () => linkSummaries();
  let dumped: ReturnType<LinkReader> | undefined;
  return () => (dumped ??= linkSummaries(netns));
}

/** Maps interface indexes to names. Indexes of links that do not exist are left out. */
export async function interfaceNames(
  indexes: readonly number[],
  netns?: string,
  readLinks = linkReader(netns),
): Promise<ReadonlyMap<number, string>> {
  const links = indexes.some((index) => index > 0) ? await readLinks() : undefined;
  return new Map(indexes.flatMap((index) => links?.get(index) ?? []).map(({ index, name }) => [index, name]));
}

/** The index used for a link that does not exist. The kernel refuses each request with this index with ENODEV. */
const missingIndex = 0x7fff_ffff;

/** Looks up interface names, and returns a function from name to index. An unknown name gives `missingIndex`. */
export async function indexesOf(
  names: readonly (string | undefined)[],
  netns?: string,
  readLinks = linkReader(netns),
): Promise<(name: string) => number> {
  const wanted = new Set(names.filter((name) => name !== undefined));
  const indexes = new Map<string, number>();
  if (wanted.size > 0)
    for (const { name, index } of (await readLinks()).values()) if (wanted.has(name)) indexes.set(name, index);
  return (name) => indexes.get(name) ?? missingIndex;
}

/** Creates a link that is down. A `tun` is a persistent TAP device with several queues. @throws HOST_NETLINK_REFUSED */
export async function addLink(
  name: string,
  settings: Pick<LinkSettings, "mac" | "mtu" | "options" | "peer"> & { readonly kind: string },
  netns?: string,
): Promise<void> {
  const what = `create interface ${name}`;
  if (settings.kind !== "tun")
    return send([{ ...change(name, settings, 0), what, flags: NLM_F_CREATE | NLM_F_EXCL }], netns);
  // A TAP device cannot be created by netlink, only by an ioctl on /dev/net/tun.
  const result = loadAddon().createTap(netns ?? "", name);
  const { name: errno, text } = describeErrno(-result);
  if (result < 0) throw hostError("HOST_NETLINK_REFUSED", `cannot ${what}: ${text} (${errno})`, { errno });
}

/** @throws HOST_NETLINK_REFUSED, with ENODEV if there is no such interface */
export async function setLink(name: string, settings: LinkSettings, netns?: string): Promise<void> {
  const { master } = settings;
  await send([change(name, settings, master ? (await indexesOf([master], netns))(master) : 0)], netns);
}

/** Renames a link, which must be down. @throws HOST_NETLINK_REFUSED, with ENODEV if there is no such interface */
export async function renameLink(name: string, newName: string): Promise<void> {
  const header = struct(ifinfomsgBytes, [], { 4: (await getLink(name))?.index ?? missingIndex });
  await send([{ ...change(newName, {}, 0), what: `rename interface ${name}`, header }]);
}

/**
 * Sets the length of the link's queues to 0 and then to `txQueueLength`, which drops their frames. One write does both,
 * so a process that is killed cannot leave the link without queues.
 * @throws HOST_NETLINK_REFUSED
 */
export async function emptyQueues(name: string, txQueueLength: number): Promise<void> {
  await send([change(name, { txQueueLength: 0 }, 0), change(name, { txQueueLength }, 0)]);
}

/** Deletes an interface. Returns false if it did not exist. @throws HOST_NETLINK_REFUSED */
export async function deleteLink(name: string, netns?: string): Promise<boolean> {
  try {
    await send([{ ...change(name, {}, 0), what: `delete interface ${name}`, type: RTM.DELLINK }], netns);
    return true;
  } catch (error) {
    if (errnoOf(error) === "ENODEV") return false;
    throw error;
  }
}

/** Deletes an interface only if it has this kind; otherwise it is another program's. @throws HOST_NETLINK_REFUSED */
export async function deleteLinkOfKind(name: string, kind: string, netns?: string): Promise<void> {
  if ((await getLink(name, netns))?.kind === kind) await deleteLink(name, netns);
}

function change(name: string, settings: LinkSettings, masterIndex: number): RtnetlinkRequest {
  const { isUp, hasArp, mac, mtu, gsoMaxSize, txQueueLength, alias, master, kind, options = {}, port } = settings;
  const flags = (isUp === true ? IFF.UP : 0) | (hasArp === false ? IFF.NOARP : 0);
  const changedFlags = (isUp === undefined ? 0 : IFF.UP) | (hasArp === undefined ? 0 : IFF.NOARP);
  const info = (to: MessageWriter) => {
    if (kind !== undefined) to.text(IFLA_INFO.KIND, kind);
    if (settings.peer !== undefined) to.nest(IFLA_INFO.DATA, () => to.bytes(VETH_INFO_PEER, linkNamed(settings.peer)));
    else if (kind !== undefined) to.nest(IFLA_INFO.DATA, () => writeOptions(to, kind, options));
    if (port !== undefined) to.nest(IFLA_INFO.SLAVE_DATA, () => writeOptions(to, "port", port));
  };
  return {
    what: `change interface ${name}`,
    type: RTM.NEWLINK,
    header: struct(ifinfomsgBytes, [], { 8: flags, 12: changedFlags }),
    attributes(to) {
      to.text(IFLA.IFNAME, name);
      if (mac !== undefined) to.bytes(IFLA.ADDRESS, encodeMac(mac));
      if (alias !== undefined) to.bytes(IFLA.IFALIAS, Buffer.from(alias));
      to.hostU32(IFLA.MTU, mtu);
      to.hostU32(IFLA.GSO_MAX_SIZE, gsoMaxSize);
      to.hostU32(IFLA.TXQLEN, txQueueLength);
      if (master !== undefined) to.hostU32(IFLA.MASTER, masterIndex);
      if (settings.withoutLinkLocal)
        to.nest(IFLA.AF_SPEC, () => to.nest(AF_INET6, () => to.u8(IFLA_INET6_ADDR_GEN_MODE, IN6_ADDR_GEN_MODE_NONE)));
      if (kind !== undefined || port !== undefined) to.nest(IFLA.LINKINFO, () => info(to));
    },
  };
}

/** Encodes the value of VETH_INFO_PEER: an empty ifinfomsg, followed by the attribute IFLA_IFNAME. */
function linkNamed(name = ""): Uint8Array {
  const text = Buffer.from(`${name}\0`);
  return Buffer.concat([struct(ifinfomsgBytes + 4, [], { 16: (4 + text.length) | (IFLA.IFNAME << 16) }), text]);
}

async function findMessage(name: string, netns: string | undefined): Promise<NetlinkMessage | undefined> {
  if (Buffer.byteLength(name) > nameBytesMax) return undefined;
  const named = linkQuery((to) => to.text(IFLA.IFNAME, name));
  return get(named, netns);
}

async function linksIn(messages: readonly NetlinkMessage[], netns: string | undefined): Promise<readonly Link[]> {
  const links = await mapInSlices(messages, (message) => ({ message, ...summaryOf(message) }));
  const masters = await interfaceNames(
    links.map(({ masterIndex }) => masterIndex),
    netns,
  );
  return mapInSlices(links, ({ message, masterIndex, ...summary }) => {
    const attributes = attributesOf(message, ifinfomsgBytes);
    const info = attributes.nested(IFLA.LINKINFO);
    const isPort = info?.text(IFLA_INFO.SLAVE_KIND) === "bridge";
    const parent = attributes.hostU32(IFLA.LINK);
    return {
      ...summary,
      isEthernet: message.body.readUInt16LE(2) === ARPHRD_ETHER,
      isBroadcast: (message.body.readUInt32LE(8) & (IFF.BROADCAST | IFF.NOARP)) === IFF.BROADCAST,
      mac: decodeMac(attributes.bytes(IFLA.ADDRESS)),
      mtu: attributes.hostU32(IFLA.MTU) ?? 0,
      gsoMaxSize: attributes.hostU32(IFLA.GSO_MAX_SIZE) ?? 0,
      alias: attributes.text(IFLA.IFALIAS),
      master: masters.get(masterIndex),
      parent: parent ? { index: parent, netns: attributes.hostU32(IFLA.LINK_NETNSID) } : undefined,
      options: readOptions(info?.nested(IFLA_INFO.DATA), summary.kind),
      port: isPort ? readOptions(info.nested(IFLA_INFO.SLAVE_DATA), "port") : {},
    };
  });
}
