/** The LAN ports' access to the kernel, beside `FeatureContext.kernel`. A simulator has its own. */
import { getLink } from "../../host/netlink/link.ts";
import { listElements } from "../../host/nftables/listing.ts";
import { emptyTap } from "../../host/tap.ts";
import { possibleUnderlayAddresses } from "../../host/underlay-devices.ts";
import {
  joinBridge,
  leaveBridge,
  refusalOf,
  releaseInterface,
  releaseLanPorts,
  takeInterface,
} from "./lan-interface.ts";
import { forgetBehindTap, listLanMacs, setLanMacs } from "./lan-macs.ts";
import { lanSets, lanTableOf } from "./lan-rules.ts";
import { type LanFrames, LanSocket } from "./lan-socket.ts";

export type LanKernel = typeof lanKernel;

export const lanKernel = {
  getLink,
  ownAddresses: possibleUnderlayAddresses,
  refusalOf,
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
  /** `port`: the index of the interface. @throws HOST_REQUIREMENT_MISSING */
  openSocket: (port: number): LanFrames => new LanSocket(port),
};
