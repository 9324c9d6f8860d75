/** Applies the faults that change a host's place in the underlay, and checks that routers notice the connections that they break. */
import type { Millis } from "../../base/time.ts";
import type { UnderlayFault } from "./faults.ts";
import type { World } from "./world.ts";

/** The time in which a router notices that an idle connection is dead (mesh/README.md#pings-and-roll-calls). */
const noticedWithinMs: Millis = 90_000;

export function strikeUnderlay(world: World, fault: UnderlayFault): void {
  const { network } = world;
  const { addressing } = network;
  const home = addressing.housemates(fault.host);
  world.disturbed();
  switch (fault.kind) {
    case "udp-blocked":
      addressing.blockUdp(fault.host, true);
      if (fault.forMs !== undefined) world.time.after(fault.forMs, () => addressing.blockUdp(fault.host, false));
      return;
    case "shared-home":
      addressing.moveIn(fault.host, fault.housemate);
      network.sever(fault.host, []);
      world.host(fault.host).tellAddress();
      return;
    case "symmetric-nat":
      addressing.natOf(fault.host)?.reset("symmetric");
      break;
    case "new-ports":
      addressing.natOf(fault.host)?.reset();
      break;
    case "new-address":
      addressing.changeAddress(fault.host);
      // A host behind a NAT does not see the change.
      if (!addressing.natOf(fault.host)) world.host(fault.host).tellAddress();
      break;
  }
  for (const host of home) network.sever(host, home);
}

/** Call it `settleMs` after the healing. Runs until no router holds a connection that lost its address, and then for `settleMs`. */
export function awaitSeveredConnections(world: World, settleMs: Millis): void {
  const holders = () => world.runningHosts.filter(({ index }) => world.network.holdsSevered(index));
  if (holders().length === 0) return;
  world.runUntil(() => holders().length === 0, noticedWithinMs - settleMs);
  for (const { name } of holders()) world.violate(`${name} keeps a connection whose address is gone`);
  world.run(settleMs);
}
