/**
 * The rules for *U-turns*: packets that come from the mesh, are translated on this host, and go back into the mesh.
 * That happens when another host calls a node, for example at a NodePort, and kube-proxy chooses an endpoint that is
 * not on this node. With br_netfilter the translated packet stays a bridged frame, and so do the replies. They must
 * leave by the port at which they arrived. So a node's TAP device is in hairpin mode (router/network/network.ts), and
 * host/spoofing/spoof-rules.ts drops each such frame that lacks `uTurnPriority`. The same happens on an exit gateway
 * when a container calls a port that the gateway publishes (features/publish/README.md#ipv6-and-hairpinning).
 */
import { sleeveMark, uTurnPriority } from "../../host/devices/bridge.ts";
import { meshPorts } from "../../host/devices/network-devices.ts";
import { overlayTap } from "../../host/devices/tap.ts";
import { type ChainSpec, stageChains } from "../../host/kernel/state.ts";
import { accept, addToMark, assign, drop, match, type Rule } from "../../host/nftables/rules.ts";

/**
 * Returns the chains that allow U-turns: `frames` for the nftables family `bridge`, and `packets` for `inet`.
 * @param mac the bridge's MAC
 * @param destinations matches for the addresses that the host serves to the mesh. A ClusterIP must not be among them,
 *   or its clients could get the node's address as their source.
 * @param publishes whether the host forwards connections from the mesh to the ports of `weave publish`
 */
export function uTurnChains(
  mac: string,
  destinations: readonly Rule[],
  publishes: boolean,
): Record<"frames" | "packets", readonly ChainSpec[]> {
  const choose = [
    match("oifname", "==", overlayTap),
    // Match translated frames: the bridge forwards a frame that was addressed to the host only after destination NAT.
    match("meta pkttype", "==", "host"),
    match("iifname", "==", meshPorts),
    assign("meta priority", uTurnPriority),
    // Replace the source MAC, or other hosts would learn that the original sender is on this host.
    assign("ether saddr", mac),
    addToMark(sleeveMark),
  ];
  // Give translated frames the bridge's MAC as their source, because a published container recognizes the publishing
  // host by that MAC. This is needed also without a U-turn, when the client or the container is on this host.
  const asRouter = publishes ? [[match("meta pkttype", "==", "host"), assign("ether saddr", mac)]] : [];
  const check = [
    [match("meta priority", "!=", uTurnPriority), accept],
    // Allow a U-turn only if it is masqueraded. Otherwise the reply would not return through this host.
    ...destinations.map((wasTo) => [match("ct status", "==", "snat"), ...wasTo, accept]),
    [drop("loop")],
  ];
  return { frames: stageChains({ switch_u_turn: [choose, ...asRouter] }), packets: stageChains({ after_snat: check }) };
}
