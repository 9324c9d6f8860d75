/** The router as podman's network plugin. */
import type { Overlay } from "../../features/containers/overlay.ts";
import type { Feature, FeatureContext } from "../../features/feature.ts";
import { answerNetavark } from "./answer.ts";
import { PodmanContainers } from "./containers.ts";

export function podmanFeature(
  { event }: FeatureContext,
  { overlay, domain }: { readonly overlay: Overlay; readonly domain: string | undefined },
): Feature {
  const containers = new PodmanContainers({ overlay, event });
  const handlers: Feature["handlers"] = {
    "POST /v1/netavark": (call, signal) => answerNetavark({ overlay, domain, containers }, call, signal),
  };
  return Object.assign(containers, { handlers });
}
