/**
 * The router's copy of the kernel's list of links, which notifications keep current
 * (docs/design/kernel.md#the-copy-of-the-links). It also shows whether a notification concerns the host, or only a
 * container that comes or goes.
 */

import { IFLA, ifinfomsgBytes, type LinkSummary, linkQuery, RTM, summaryOf } from "../netlink/link-message.ts";
import type { NetlinkMessage } from "../netlink/message.ts";
import { AF_BRIDGE, attributesOf, dump } from "../netlink/rtnetlink.ts";
import { mapInSlices } from "../slices.ts";

const RTM_NEWROUTE = 24;
const RTM_DELROUTE = 25;
const RTM_NEWNETCONF = 80;
const RTA_OIF = 4;
const NETCONFA_IFINDEX = 1;
const IFLA_EVENT_FEATURES = 2;
const rtmsgBytes = 12;
const netconfmsgBytes = 4;
/** The name prefix of weave's bridges and of their ports to other hosts (network-devices.ts). */
const ownPrefix = "weave";

/** The kinds of change that a notification can cause. Each is the name of a field of `KernelChanges` (watch.ts). */
export type InterfaceChange = "interfaces" | "devices" | "routes" | "host" | "settings";
export const anyInterfaceChange: readonly InterfaceChange[] = ["interfaces", "devices", "routes", "host", "settings"];

/** Reads all links from the kernel, by interface index. @throws HOST_NETLINK_REFUSED */
export async function dumpLinks(netns?: string): Promise<Map<number, LinkSummary>> {
  const links = await mapInSlices(await dump(linkQuery(), netns), summaryOf);
  return new Map(links.map((link) => [link.index, link]));
}

export class LinkCopy {
  /** The links by interface index. Undefined before the first dump, and after notifications were lost. */
  links: Map<number, LinkSummary> | undefined;
  /** The notifications that arrived during a dump. They are applied afterwards, because the dump may be older. */
  #backlog: NetlinkMessage[] | undefined;

  /** Fills `links`, unless notifications are lost meanwhile. Calls must not overlap. @throws HOST_NETLINK_REFUSED */
  async load(): Promise<void> {
    this.#backlog = [];
    try {
      const links = await dumpLinks();
      if (this.#backlog === undefined) return;
      this.links = links;
      for (const message of this.#backlog) this.apply(message);
    } finally {
      this.#backlog = undefined;
    }
  }

  /** Invalidates the copy. Call it when netlink notifications were lost. */
  discard(): void {
    this.links = undefined;
    this.#backlog = undefined;
  }

  /** Takes a notification about a link, its settings or its IPv6 routes, and returns the kinds of the change. */
  apply(message: NetlinkMessage): readonly InterfaceChange[] {
    const { links } = this;
    if (links === undefined) {
      this.#backlog?.push(message);
      return anyInterfaceChange;
    }
    if (message.type === RTM.NEWLINK || message.type === RTM.DELLINK) return applyLink(links, message);
    if (message.type === RTM_NEWROUTE || message.type === RTM_DELROUTE) {
      const link = links.get(attributesOf(message, rtmsgBytes).hostU32(RTA_OIF) ?? 0);
      return link === undefined || isDevice(link) ? ["routes", "host"] : [];
    }
    if (message.type !== RTM_NEWNETCONF) return [];
    // Negative indexes stand for `all` and `default`. A new link's settings are announced before the link itself, so
    // its index is still unknown here and the message is ignored.
    const index = attributesOf(message, netconfmsgBytes).bytes(NETCONFA_IFINDEX)?.readInt32LE() ?? -1;
    return index < 0 || isDevice(links.get(index)) ? ["settings"] : [];
  }
}

function applyLink(links: Map<number, LinkSummary>, message: NetlinkMessage): readonly InterfaceChange[] {
  const attributes = attributesOf(message, ifinfomsgBytes);
  // Ignore changes of offload features: the kernel announces them for a bridge whenever a port is added or removed.
  if (attributes.hostU32(IFLA.EVENT) === IFLA_EVENT_FEATURES) return [];
  const link = summaryOf(message);
  const before = links.get(link.index);
  // Only complete messages update the copy. AF_BRIDGE messages about a port, and Wi-Fi events, lack fields. A bridge
  // also sends RTM_DELLINK for a port that merely leaves it.
  if (message.family !== AF_BRIDGE && attributes.hostU32(IFLA.MTU) !== undefined) {
    if (message.type === RTM.DELLINK) links.delete(link.index);
    else links.set(link.index, link);
  }
  if (!isDevice(before) && !isDevice(links.get(link.index))) return ["interfaces"];
  if (before !== undefined && followsContainers(links, before, link)) return ["interfaces"];
  return ["interfaces", "devices", "settings", ...(link.name.startsWith(ownPrefix) ? [] : (["host"] as const))];
}

/**
 * Whether a link is a "device", which can carry the host's routes. A veth that is down or in a bridge cannot, and all
 * runtimes create their containers' veths in one of these states.
 */
function isDevice(link: LinkSummary | undefined): boolean {
  return link !== undefined && (link.kind !== "veth" || (link.isUp && link.masterIndex === 0));
}

/**
 * Whether the change is only a side effect of containers that start or stop: a bridge whose ports are all containers
 * gains its carrier with the first port, and loses it with the last.
 */
function followsContainers(links: ReadonlyMap<number, LinkSummary>, before: LinkSummary, now: LinkSummary): boolean {
  if (now.kind !== "bridge" || before.isUp !== now.isUp || before.hasCarrier === now.hasCarrier) return false;
  return ![...links.values()].some((port) => port.masterIndex === now.index && isDevice(port));
}
