/**
 * Chooses the packets of pods that take announced routes (decision 0131). A pod sends everything to its node, so its own routes cannot
 * choose, as a container's do. These rules mark packets after kube-proxy's translation, and gateway-routes.ts has a routing rule for
 * each mark. Replies get the mark too, for the reverse-path filter.
 */
import { overlayBridge } from "../../host/bridge.ts";
import { accept, addToMark, drop, match, type Rule } from "../../host/nftables/rules.ts";

export interface RoutedPod {
  readonly address: string;
  /** As `Attachment.podRoutes`. */
  readonly networks: readonly string[];
}

/** The pod's annotation names the destination. `sleeveMark` lists other programs' bits. */
export const podMark = 0x08;
/** A connection to a Service. It takes the node's own routes, whatever the annotation says. */
export const serviceMark = 0x04;

const fromMesh = match("iifname", "==", overlayBridge);
const isTranslated = match("ct status", "==", "dnat");

/** One for each network. */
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

/** For the hook `prerouting`. `range`: the mesh's. */
export function podMarkingRules(pods: readonly RoutedPod[], range: string): readonly Rule[] {
  return [
    [fromMesh, isTranslated, addToMark(serviceMark), accept],
    [match("ip saddr", "==", range), match("ip daddr", "==", range), accept],
    ...chosenBy(pods).map((chosen) => [...chosen, addToMark(podMark)]),
    ...(pods.length === 0 ? [] : [[fromMesh, match("ip daddr", "==", addressesOf(pods)), addToMark(podMark)]]),
  ];
}

/** For packets that leave by the node's own routes. They do not depend on the marks or the routing rules, which other programs may change. */
export function podFallbackRules(pods: readonly RoutedPod[]): readonly Rule[] {
  return pods.length === 0
    ? []
    : [[isTranslated, accept], ...chosenBy(pods).map((chosen) => [...chosen, drop("no_gateway")])];
}
