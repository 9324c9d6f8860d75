/** Finds weave's own interfaces by their names (network-devices.ts). attach.ts handles containers' interfaces. */
import { deleteLink, listLinks } from "../netlink/link.ts";

const ownName = /^weave(net[0-9a-f]{4}|-(tap|vx|rt-|client).*)?$/;
/**
 * The kinds of weave's interfaces in the order of removal, with the tunnels to other hosts first. An interface of any
 * other kind belongs to another program, even if it has one of weave's names.
 */
const ownKinds = ["vxlan", "ipip", "tun", "veth", "bridge"];

/** Deletes weave's own interfaces, and with them their addresses and routes. @throws HOST_NETLINK_REFUSED */
export async function removeAllLinks(netns?: string): Promise<void> {
  for (const kind of ownKinds)
    for (const { name } of await listLinks(kind, netns)) if (ownName.test(name)) await deleteLink(name, netns);
}
