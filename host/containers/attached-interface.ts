/** Finds and changes the interface of an attached container, whichever runtime put the interface there. */

import { pinForwardingEntries } from "../devices/bridge.ts";
import { getLink, interfaceNames, listLinks, setLink } from "../netlink/link.ts";
import { namespaceId } from "../netlink/namespace-id.ts";
import { deleteMacEntries } from "../netlink/neighbour.ts";
import type { AntiSpoofing } from "../spoofing/spoof.ts";
import { arePair } from "./attach.ts";
import type { Attachment } from "./attachment.ts";
import { learnsMacs, pinnedOf, portIdentityOf } from "./port.ts";

export interface InterfaceIn<Found> {
  readonly attachment: Found;
  /** The interface's name inside the container. Docker chooses this name after the attach. */
  readonly name: string;
  readonly mtu: number;
  readonly isUp: boolean;
}

/**
 * Returns the attachments whose container end is in the network namespace `netns`. They are identified by their veth
 * peers and not by their MACs, because a container can change its MAC.
 */
export async function interfacesIn<Found extends Pick<Attachment, "hostInterface">>(
  netns: string,
  attached: readonly Found[],
): Promise<readonly InterfaceIn<Found>[]> {
  const found: InterfaceIn<Found>[] = [];
  for (const inside of await listLinks("veth", netns)) {
    const [name] = (await interfaceNames(inside.parent?.netns !== undefined ? [inside.parent.index] : [])).values();
    const attachment = attached.find(({ hostInterface }) => hostInterface === name);
    const port = attachment && (await getLink(attachment.hostInterface));
    // Compare the namespace too: interface indexes repeat in other namespaces, for example with Docker in Docker.
    if (port && arePair(port, inside) && port.parent?.netns === (await namespaceId(netns)))
      found.push({ attachment, name: inside.name, mtu: inside.mtu, isUp: inside.isUp });
  }
  return found;
}

/**
 * Applies a change of `mac` or `allowed` to the port's anti-spoofing rules and to the bridge's forwarding database.
 * @throws HOST_NETLINK_REFUSED, HOST_NFTABLES_REFUSED
 */
export async function changePortIdentity(spoofing: AntiSpoofing, before: Attachment, after: Attachment): Promise<void> {
  const hostNetns = spoofing.netns;
  const port = after.hostInterface;
  await spoofing.allowPort(port, portIdentityOf(after));
  await setLink(port, { port: { IFLA_BRPORT_LEARNING: learnsMacs(after) ? 1 : 0 } }, hostNetns);
  if (before.mac === after.mac) return;
  await pinForwardingEntries([pinnedOf(after)], hostNetns);
  await deleteMacEntries([{ kind: "pinned", mac: before.mac, device: port }], hostNetns);
}
