/**
 * Fails the barrier while the bridge is missing. Only a new router creates it again, and until then the rules and
 * addresses that features have declared have no effect.
 */
import type { Feature, FeatureContext } from "../../features/feature.ts";
import { overlayBridge } from "../../host/devices/bridge.ts";
import { getLink } from "../../host/netlink/link.ts";
import { goneText } from "../status/readiness.ts";

export function bridgePresenceFeature({ controllers, barrier, kernel }: FeatureContext): Feature {
  // The controller only reads, and does not fail, because `weave status` already reports the bridge as a readiness check.
  const bridge = { name: "the bridge", problem: undefined as string | undefined, pending: () => undefined };
  barrier.track(bridge);
  const controller = controllers.add({
    name: "the state of the bridge",
    warningKind: "networks",
    inputs: { devices: kernel.changes(({ devices }) => devices) },
    async apply() {
      bridge.problem = (await getLink(overlayBridge)) === undefined ? goneText(overlayBridge) : undefined;
    },
  });
  return { name: "bridge", begin: () => controller.start() };
}
