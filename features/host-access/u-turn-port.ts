/**
 * Lets the bridge send frames from the mesh back into the mesh, which is called a U-turn (u-turn-rules.ts).
 * host/spoofing/spoof-rules.ts drops each such frame that no U-turn rule has marked.
 */

import { overlayTap } from "../../host/devices/tap.ts";
import { getLink, setLink } from "../../host/netlink/link.ts";

/**
 * Switches hairpin mode on the TAP device's bridge port. While U-turns are off, the port is also isolated, so that the
 * kernel does not even copy broadcasts that host/spoofing/spoof-rules.ts would drop.
 * @throws HOST_NETLINK_REFUSED
 */
export async function allowUTurns(isAllowed: boolean): Promise<void> {
  const hairpin = (await getLink(overlayTap))?.port.IFLA_BRPORT_MODE;
  const wanted = isAllowed ? 1 : 0;
  if (hairpin === undefined || hairpin === wanted) return;
  await setLink(overlayTap, { port: { IFLA_BRPORT_MODE: wanted, IFLA_BRPORT_ISOLATED: isAllowed ? 0 : 1 } });
}
