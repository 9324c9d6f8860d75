/**
 * The TAP device between the bridge and the datapath process. It is persistent: it stays while the process is not
 * running. The datapath process and the router may start in any order: the first creates the device, and the second
 * reuses it. It can be opened with `IFF_VNET_HDR` later, because that flag belongs to the descriptor, not the device.
 */

import { addLink, emptyQueues, getLinkOfKind, setLink } from "../netlink/link.ts";
import { gsoMaxSizes } from "./bridge.ts";
import { switchOffIpv6 } from "./sysctl.ts";

export const overlayTap = "weave-tap";
/**
 * The length of each queue of the TAP device. Queued frames count towards no process's memory limit, and a frame may
 * have 64 KB. This length limits a container that floods its queue to 32 MB of the host's memory.
 */
const framesPerQueue = 500;

/**
 * Creates the multi-queue TAP device if it does not exist (datapath/native/io/tap_queues.h), and sets its MTU.
 * @throws HOST_INTERFACE_TAKEN if another kind of interface has the name
 */
export async function ensureTap(name: string, mtu: number, netns?: string): Promise<void> {
  const found = await getLinkOfKind(name, "tun", "a TAP device", netns);
  if (found === undefined) await addLink(name, { kind: "tun" }, netns);
  // The GSO limit must not be below that of the containers' ports, or the kernel would segment each super-frame first.
  await setLink(name, { mtu, gsoMaxSize: gsoMaxSizes.kernel, txQueueLength: framesPerQueue }, netns);
  // Disable IPv6, or the host would send its own neighbour discovery packets over the overlay.
  await switchOffIpv6([name], netns);
}

/** Drops the frames that wait for the datapath process. @throws HOST_NETLINK_REFUSED */
export function emptyTap(name: string): Promise<void> {
  return emptyQueues(name, framesPerQueue);
}
