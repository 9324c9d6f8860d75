/**
 * The router's copy of the kernel's list of links, which notifications keep current (decision 0111). It also shows whether a
 * notification concerns the host, or only a container that comes or goes.
 */
import { IFLA, ifinfomsgBytes, type LinkSummary, linkQuestion, RTM, summaryOf } from "../netlink/link-message.ts";
import type { Message } from "../netlink/message.ts";
import { AF_BRIDGE, attributesOf, dump } from "../netlink/rtnetlink.ts";

const [RTM_NEWROUTE, RTM_DELROUTE, RTM_NEWNETCONF] = [24, 25, 80];
const [RTA_OIF, NETCONFA_IFINDEX, IFLA_EVENT_FEATURES] = [4, 1, 2];
const [rtmsgBytes, netconfmsgBytes] = [12, 4];
/** As the names of our bridges and of their ports to other hosts begin (network-devices.ts). */
const ownPrefix = "weave";

/** Fields of `KernelChanges`. */
export type InterfaceChange = "interfaces" | "devices" | "routes" | "host" | "settings";
export const anyInterfaceChange: readonly InterfaceChange[] = ["interfaces", "devices", "routes", "host", "settings"];

/** By index. @throws HOST_NETLINK_REFUSED */
export async function dumpLinks(netns?: string): Promise<Map<number, LinkSummary>> {
  return new Map((await dump(linkQuestion(), netns)).map(summaryOf).map((link) => [link.index, link]));
}

export class LinkCopy {
  /** Undefined before the first dump, and after notifications were lost. */
  links: Map<number, LinkSummary> | undefined;
  /** The notifications that were read during a dump. The dump may be older than each of them. */
  #backlog: Message[] | undefined;

  /** Fills `links`, unless notifications are lost meanwhile. One call at a time. @throws HOST_NETLINK_REFUSED */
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

  /** Call it when notifications were lost. */
  discard(): void {
    this.links = undefined;
    this.#backlog = undefined;
  }

  /** Takes a notification about a link, its settings or its IPv6 routes, and returns the kinds of the change. */
  apply(message: Message): readonly InterfaceChange[] {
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
    // Negative indexes stand for `all` and `default`. The settings of a new link are announced before the link.
    const index = attributesOf(message, netconfmsgBytes).bytes(NETCONFA_IFINDEX)?.readInt32LE() ?? -1;
    return index < 0 || isDevice(links.get(index)) ? ["settings"] : [];
  }
}

function applyLink(links: Map<number, LinkSummary>, message: Message): readonly InterfaceChange[] {
  const attributes = attributesOf(message, ifinfomsgBytes);
  // The kernel announces a bridge's features whenever a port comes or goes.
  if (attributes.hostU32(IFLA.EVENT) === IFLA_EVENT_FEATURES) return [];
  const link = summaryOf(message);
  const before = links.get(link.index);
  // A bridge's messages about a port, and the events of Wi-Fi, lack fields. A bridge also "deletes" a port that leaves it.
  if (message.family !== AF_BRIDGE && attributes.hostU32(IFLA.MTU) !== undefined) {
    if (message.type === RTM.DELLINK) links.delete(link.index);
    else links.set(link.index, link);
  }
  if (!isDevice(before) && !isDevice(links.get(link.index))) return ["interfaces"];
  if (before !== undefined && followsContainers(links, before, link)) return ["interfaces"];
  return ["interfaces", "devices", "settings", ...(link.name.startsWith(ownPrefix) ? [] : (["host"] as const))];
}

/** A veth that is down or a port of a bridge carries no route of the host. All runtimes make containers' interfaces in this way. */
function isDevice(link: LinkSummary | undefined): boolean {
  return link !== undefined && (link.kind !== "veth" || (link.isUp && link.masterIndex === 0));
}

/** Whether a bridge without devices got its carrier from its first container, or lost it with the last one. */
function followsContainers(links: ReadonlyMap<number, LinkSummary>, before: LinkSummary, now: LinkSummary): boolean {
  if (now.kind !== "bridge" || before.isUp !== now.isUp || before.hasCarrier === now.hasCarrier) return false;
  return ![...links.values()].some((port) => port.masterIndex === now.index && isDevice(port));
}
