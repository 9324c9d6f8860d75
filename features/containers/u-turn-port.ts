/** Lets the bridge send frames back into the mesh (u-turn-rules.ts). host/spoof-rules.ts drops each such frame that no rule has chosen. */
import { getLink, setLink } from "../../host/netlink/link.ts";
import { overlayTap } from "../../host/tap.ts";

/** Without hairpin and with isolation, the kernel does not even copy a broadcast for that rule. @throws HOST_NETLINK_REFUSED */
export async function allowUTurns(isAllowed: boolean): Promise<void> {
  const hairpin = (await getLink(overlayTap))?.port.IFLA_BRPORT_MODE;
  if (hairpin === undefined || hairpin === Number(isAllowed)) return;
  await setLink(overlayTap, {
    port: { IFLA_BRPORT_MODE: Number(isAllowed), IFLA_BRPORT_ISOLATED: Number(!isAllowed) },
  });
}
