/** Finds our interfaces by their names (network-devices.ts). Containers' interfaces are attach.ts's. */
import { deleteLink, listLinks } from "../netlink/link.ts";

const ownName = /^weave(net[0-9a-f]{4}|-(tap|vx|rt-|client).*)?$/;
/** Those that lead to other hosts go first. An interface of another kind with one of our names is not ours. */
const ownKinds = ["vxlan", "ipip", "tun", "veth", "bridge"];

/** Their addresses and routes go with them. @throws HOST_NETLINK_REFUSED */
export async function removeAllLinks(netns?: string): Promise<void> {
  for (const kind of ownKinds)
    for (const { name } of await listLinks(kind, netns)) if (ownName.test(name)) await deleteLink(name, netns);
}
