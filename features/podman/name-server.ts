/**
 * Keeps the mesh's DNS server in a container's resolv.conf. After the plugin's `teardown`, `podman network disconnect`
 * deletes that network's server from the file, although the container's other networks of weave have the same server.
 */
import { constants, open } from "node:fs/promises";
import { linkLocalAddress } from "../../host/devices/bridge.ts";

/** Limits the read, because the container can make the file arbitrarily large. */
const bytesMax = 65_536;

/**
 * Adds the mesh's DNS server to a resolv.conf that lists no server. A container that has chosen other servers, as a VPN
 * client does, keeps them.
 * @throws if the file cannot be read or written
 */
export async function restoreNameServer(path: string): Promise<void> {
  // Edit the file in place, because it is bind-mounted in the container.
  await using file = await open(path, constants.O_RDWR | constants.O_NOFOLLOW);
  const { buffer, bytesRead } = await file.read(Buffer.alloc(bytesMax));
  const text = buffer.toString("utf8", 0, bytesRead);
  // Leave an empty file alone: podman always leaves the search domain in it, so the container must be rewriting it
  // right now.
  if (bytesRead === 0 || bytesRead === bytesMax || /^nameserver\s/m.test(text)) return;
  await file.write(`${text.endsWith("\n") ? "" : "\n"}nameserver ${linkLocalAddress}\n`, bytesRead);
}
