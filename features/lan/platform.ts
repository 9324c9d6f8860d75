/** What LAN ports need from the machine, in addition to `FeatureContext.kernel`. */

import { emptyTap } from "../../host/devices/tap.ts";
import { getLink } from "../../host/netlink/link.ts";
import { listElements } from "../../host/nftables/listing.ts";
import { possibleUnderlayAddresses } from "../../host/underlay/underlay-devices.ts";
import {
  joinBridge,
  lanPortRefusal,
  leaveBridge,
  releaseInterface,
  releaseLanPorts,
  takeInterface,
} from "./lan-interface.ts";
import { forgetBehindTap, listLanMacs, setLanMacs } from "./lan-macs.ts";
import { lanSets, lanTableOf } from "./lan-rules.ts";
import { type LanFrames, LanSocket } from "./lan-socket.ts";

export type LanPlatform = typeof realLanPlatform;

export const realLanPlatform = {
  getLink,
  ownAddresses: possibleUnderlayAddresses,
  refusalOf: lanPortRefusal,
  takeInterface,
  releaseInterface,
  releaseLanPorts,
  joinBridge,
  leaveBridge,
  listLanMacs,
  setLanMacs,
  forgetBehindTap,
  emptyTap,
  /** Whether the port's rules let frames pass. */
  isOpen: async (port: string) => ((await listElements(lanTableOf(port), lanSets.open))?.length ?? 0) > 0,
  /** Opens the packet socket on the interface with the index `port`. @throws HOST_REQUIREMENT_MISSING */
  openSocket: (port: number): LanFrames => new LanSocket(port),
};
