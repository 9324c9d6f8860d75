/**
 * The TAP device between the bridge and the datapath process. It is persistent: it stays while the process is not
 * running. Process and router may start in any order: the first creates the device, and the second uses it as it is.
 * Opening it with `IFF_VNET_HDR` later is allowed (the flag belongs to the opening, not to the device).
 */

import { gsoMaxSizes } from "./bridge.ts";
import { addLink, emptyQueues, getLinkOfKind, setLink } from "./netlink/link.ts";
import { switchOffIpv6 } from "./sysctl.ts";

export const overlayTap = "weave-tap";
/**
 * The kernel charges queued frames to no process, and a frame may have 64 KB: a container that floods uses 32 MB of the
 * host's memory.
 */
const framesPerQueue = 500;

/**
 * Makes the device when there is none, with a queue for each container (datapath/native/tap_queues.h), and sets its MTU.
 * @throws HOST_INTERFACE_TAKEN if another kind of interface has the name
 */
export async function ensureTap(name: string, mtu: number, netns?: string): Promise<void> {
  const found = await getLinkOfKind(name, "tun", "a TAP device", netns);
  if (found === undefined) await addLink(name, { kind: "tun" }, netns);
  // Never less than on the attached ports, or the kernel would cut each super-frame before the device.
  await setLink(name, { mtu, gsoMaxSize: gsoMaxSizes.kernel, txQueueLength: framesPerQueue }, netns);
  // Or the host would send neighbour discovery of its own over the overlay.
  await switchOffIpv6([name], netns);
}

/** Drops the frames that wait for the datapath process. @throws HOST_NETLINK_REFUSED */
export function emptyTap(name: string): Promise<void> {
  return emptyQueues(name, framesPerQueue);
}
