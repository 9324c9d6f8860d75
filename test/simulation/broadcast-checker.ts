/**
 * A rule of gossip, from outside: on a topology that rests, each broadcast is delivered exactly once at each other one,
 * and no copy travels in vain. Read from gossip's counters, before and after a while of
 * publications; a repeat that was dropped counts as broken, too, for at rest every router derives the same trees.
 */
import type { GossipChannelStatus } from "../../gossip/gossip-types.ts";
import type { Host } from "./host.ts";
import type { World } from "./world.ts";

/** The counters of each host, by channel. */
export type BroadcastCounts = ReadonlyMap<Host, ReadonlyMap<string, GossipChannelStatus>>;

export function broadcastCounts(world: World): BroadcastCounts {
  const channelsOf = ({ router }: Host) => new Map(router?.status().gossip.channels.map((one) => [one.channel, one]));
  return new Map(world.runningHosts.map((host) => [host, channelsOf(host)]));
}

/** Checks all broadcasts since `before`. The caller has waited for the last of them to arrive. */
export function checkDeliveries(world: World, before: BroadcastCounts): void {
  const after = broadcastCounts(world);
  const since = (host: Host, channel: string, counter: "published" | "broadcastsDelivered" | "repeats") =>
    (after.get(host)?.get(channel)?.[counter] ?? 0) - (before.get(host)?.get(channel)?.[counter] ?? 0);
  const channels = new Set([...after.values()].flatMap((ofHost) => [...ofHost.keys()]));
  for (const channel of channels) {
    const inAll = [...after.keys()].reduce((sum, host) => sum + since(host, channel, "published"), 0);
    for (const host of after.keys()) {
      const expected = inAll - since(host, channel, "published");
      const delivered = since(host, channel, "broadcastsDelivered");
      const repeats = since(host, channel, "repeats");
      if (delivered === expected && repeats === 0) continue;
      const counts = `${delivered} of ${expected} broadcasts on ${channel}, and ${repeats} again`;
      world.violate(`${host.name} was delivered ${counts}, though the topology rests`);
    }
  }
}
