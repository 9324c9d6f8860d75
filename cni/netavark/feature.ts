/** The router as podman's network plugin. */
import type { Overlay } from "../../features/containers/overlay.ts";
import type { HostNames } from "../../features/dns/host-names.ts";
import type { Feature, FeatureContext } from "../../features/feature.ts";
import { answerNetavark } from "./answer.ts";
import { PodmanContainers } from "./containers.ts";

export function podmanFeature(
  { event }: FeatureContext,
  { overlay, names }: { readonly overlay: Overlay; readonly names: HostNames },
): Feature {
  const containers = new PodmanContainers({ overlay, names, event });
  const handlers: Feature["handlers"] = {
    "POST /v1/netavark": (call, signal) => answerNetavark({ overlay, names, containers }, call, signal),
  };
  return Object.assign(containers, { handlers });
}
