/**
 * A *U-turn*: another host calls a node, for example at a NodePort, and kube-proxy chooses an endpoint that is not on this node. With
 * br_netfilter the translated packet stays a bridged frame, and so do the replies. They must leave by the port at which they arrived. So a
 * node's TAP device has hairpin (router/network.ts), and host/spoof-rules.ts drops each such frame that lacks `uTurnPriority`.
 * The same happens on an exit gateway when a container calls a port that the gateway publishes (decision 0163).
 */
import { sleeveMark, uTurnPriority } from "../../host/bridge.ts";
import { type ChainSpec, stageChains } from "../../host/kernel/state.ts";
import { meshPorts } from "../../host/network-devices.ts";
import { accept, addToMark, assign, drop, match, type Rule } from "../../host/nftables/rules.ts";
import { overlayTap } from "../../host/tap.ts";

/**
 * `frames` are for the family `bridge`, and `packets` for `inet`. `mac`: the bridge's. `destinations`: each matches connections to addresses
 * that the host serves to the mesh. A ClusterIP must not be among them, or its clients could get the node's address.
 * `publishes`: the host forwards connections from the mesh to the ports of `weave publish`.
 */
export function uTurnChains(
  mac: string,
  destinations: readonly Rule[],
  publishes: boolean,
): Record<"frames" | "packets", readonly ChainSpec[]> {
  const choose = [
    match("oifname", "==", overlayTap),
    // Only a translation makes the bridge pass on a frame that was for the host.
    match("meta pkttype", "==", "host"),
    match("iifname", "==", meshPorts),
    assign("meta priority", uTurnPriority),
    // Other hosts would learn that the sender's MAC is here.
    assign("ether saddr", mac),
    addToMark(sleeveMark),
  ];
  // A published container recognizes the publishing host by its MAC, also if the client or the container is on that host.
  const asRouter = publishes ? [[match("meta pkttype", "==", "host"), assign("ether saddr", mac)]] : [];
  const check = [
    [match("meta priority", "!=", uTurnPriority), accept],
    // Without a masquerade the reply would not return by this host.
    ...destinations.map((wasTo) => [match("ct status", "==", "snat"), ...wasTo, accept]),
    [drop("loop")],
  ];
  return { frames: stageChains({ switch_u_turn: [choose, ...asRouter] }), packets: stageChains({ after_snat: check }) };
}
