/**
 * The feature behind `weave lan add`, which bridges the LAN at an Ethernet port of the host to a network of the mesh.
 */
import { changing } from "../../api/changes.ts";
import type { DirectoryView } from "../containers/directory.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { HostLan } from "./host-lan.ts";
import type { LanPlatform } from "./platform.ts";

/** How long the count of reachable hosts is cached, because reading the datapath's status takes O(hosts). */
const reachEveryMs = 300;
const checkEveryMs = 1_000;
/** The datapath process is asked for a report once a second. After this time without a report, the host counts as cut off. */
const processSilentMsMax = 2_500;

export function lanFeature(
  context: FeatureContext,
  { networks, directory }: { readonly networks: Networks; readonly directory: DirectoryView },
  platform: LanPlatform,
): HostLan & Feature {
  let last = { reach: 0, at: Number.NEGATIVE_INFINITY };
  const reach = () => {
    const now = context.clock.now();
    if (now - last.at < reachEveryMs) return last.reach;
    // An idle datapath process reports only rarely, which would look like silence.
    void context.datapath.refreshCounters();
    last = { reach: reachOf(context), at: now };
    return last.reach;
  };
  let checkedAt = Number.NEGATIVE_INFINITY;
  const keepReachFresh = () => {
    if (context.clock.now() - checkedAt < checkEveryMs) return;
    checkedAt = context.clock.now();
    const connections = context.peers()?.get(context.self)?.connections ?? [];
    context.check(connections.map(({ peer }) => peer));
  };
  const lan = new HostLan({ ...context, networks, directory, platform, reach, keepReachFresh });
  const settings = () => lan.list().map(({ port, network, shareDhcp }) => [port, network, shareDhcp]);
  const handlers: Feature["handlers"] = {
    "GET /v1/lan-ports": () => lan.list(),
    "PUT /v1/lan-ports/{port}": (request) => changing(settings, () => lan.bridge(request)),
    "DELETE /v1/lan-ports/{port}": ({ port }) => changing(settings, () => lan.unbridge(port).then(() => ({}))),
  };
  return Object.assign(lan, { handlers });
}

/**
 * Returns the number of hosts that this host reaches, or 0 if the datapath has no working path. The datapath is asked
 * because it notices a dead uplink within seconds, and the topology only much later.
 */
function reachOf({ datapath, clock, present }: FeatureContext): number {
  const { asOf, process, peers } = datapath.status();
  const silentMs = clock.now() - asOf + (process?.answeredMs ?? Number.POSITIVE_INFINITY);
  // Only direct paths are checked, because the first hop of each relayed path is a direct path.
  const hasDirectPath = peers.some(({ candidates }) =>
    candidates.some(({ kind, state }) => kind === "sleeve" && (state === "in-use" || state === "ready")),
  );
  return hasDirectPath && silentMs < processSilentMsMax ? present().size : 0;
}
