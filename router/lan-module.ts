/** Connects the LAN ports (lan/) to the router's protocols. */
import type { Cidr } from "../base/address.ts";
import { realCrypto, systemRandom } from "../crypto/primitives.ts";
import { HostLan, type HostLanParts } from "../features/lan/host-lan.ts";
import type { RouterCore } from "./core.ts";
import { presentIn, standingOf } from "./core-overlay.ts";
import type { Drive } from "./drive.ts";
import type { RouterStatus } from "./status/router-status.ts";

interface LanModuleParts extends Pick<HostLanParts, "identity" | "event" | "networks"> {
  readonly core: RouterCore;
  readonly driver: Drive<RouterStatus>;
  /** Until the mesh tells it. */
  readonly config: { readonly range: Cidr; readonly mode: string | undefined };
}

/** The status costs time for each host of the mesh. */
const reachEveryMs = 300;
/** The datapath process reports once a second. */
const processSilentMsMax = 2_500;

export function lanOf({ core, driver, config, ...parts }: LanModuleParts): HostLan {
  let last = { reach: 0, at: Number.NEGATIVE_INFINITY };
  const now = () => performance.now();
  return new HostLan({
    ...parts,
    crypto: realCrypto,
    random: systemRandom,
    now,
    values: core.values,
    share: (name, value) => driver.request({ kind: "share", name, value }),
    mesh() {
      const { mode = config.mode, range = config.range, ipv6Prefix } = core.ipamStatus();
      return { isRouted: mode === "routed", range, ipv6Prefix };
    },
    nicknameOf: (host) => standingOf(core.topology(), host)?.nickname,
    mayUseNetwork: (host, network) => core.mayUseNetwork(host, network),
    acceptMtu: (mtu) => driver.feed({ kind: "lan-mtu", mtu }),
    reach() {
      if (now() - last.at >= reachEveryMs) last = { reach: reachOf(driver.status(), now()), at: now() };
      return last.reach;
    },
  });
}

/** The datapath notices a dead uplink within seconds, and the topology much later. */
function reachOf({ datapath, topology }: RouterStatus, now: number): number {
  const silentMs = now - datapath.asOf + (datapath.process?.answeredMs ?? Number.POSITIVE_INFINITY);
  // Each relayed path begins with a direct one.
  const hasDirectPath = datapath.peers.some(({ candidates }) =>
    candidates.some(({ kind, state }) => kind === "sleeve" && (state === "in-use" || state === "ready")),
  );
  return hasDirectPath && silentMs < processSilentMsMax ? presentIn(topology).size : 0;
}
