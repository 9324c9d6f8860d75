/**
 * Selects the packets of pods that take announced routes (features/subnet-routes/README.md#routes-of-pods). A pod sends
 * everything to its node, so unlike a container it cannot select them by its own routing table. These rules mark
 * packets after kube-proxy's translation, and gateway-routes.ts has a routing rule for each mark. Replies get the mark
 * too, so that they pass the reverse-path filter.
 */
import { overlayBridge } from "../../host/devices/bridge.ts";
import { accept, addToMark, drop, match, type Rule } from "../../host/nftables/rules.ts";

export interface RoutedPod {
  readonly address: string;
  /** The destinations, in CIDR notation, for which the pod's annotation requests announced routes. */
  readonly networks: readonly string[];
}

/**
 * Marks a packet whose destination is listed in its pod's annotation. The comment on `sleeveMark` lists the mark bits
 * that other programs use.
 */
export const podMark = 0x08;
/**
 * Marks a packet of a connection to a Service. It is routed like the node's own packets, whatever the pod's annotation
 * says.
 */
export const serviceMark = 0x04;

const fromMesh = match("iifname", "==", overlayBridge);
const isTranslated = match("ct status", "==", "dnat");

/** Returns one match for each network that pods request. It selects the packets from these pods to that network. */
function chosenBy(pods: readonly RoutedPod[]): readonly Rule[] {
  const uses = pods.flatMap(({ address, networks }) => networks.map((network) => ({ address, network })));
  return Array.from(
    Map.groupBy(uses, ({ network }) => network),
    ([network, users]) => [
      fromMesh,
      match("ip saddr", "==", addressesOf(users)),
      ...(network.endsWith("/0") ? [] : [match("ip daddr", "==", network)]),
    ],
  );
}

const addressesOf = (pods: readonly { readonly address: string }[]) => pods.map(({ address }) => address);

/** Returns the rules for the hook `prerouting` that set `serviceMark` and `podMark`. `range` is the mesh's range. */
export function podMarkingRules(pods: readonly RoutedPod[], range: string): readonly Rule[] {
  return [
    [fromMesh, isTranslated, addToMark(serviceMark), accept],
    [match("ip saddr", "==", range), match("ip daddr", "==", range), accept],
    ...chosenBy(pods).map((chosen) => [...chosen, addToMark(podMark)]),
    ...(pods.length === 0 ? [] : [[fromMesh, match("ip daddr", "==", addressesOf(pods)), addToMark(podMark)]]),
  ];
}

/**
 * Returns rules that drop a pod's packets if they should take an announced route, but are about to leave by the node's
 * own routes. The rules do not rely on marks or routing rules, which other programs may change.
 */
export function podFallbackRules(pods: readonly RoutedPod[]): readonly Rule[] {
  return pods.length === 0
    ? []
    : [[isTranslated, accept], ...chosenBy(pods).map((chosen) => [...chosen, drop("no_gateway")])];
}
