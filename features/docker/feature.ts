/** The router as the network and address plugin of this host's Docker. */

import { apiError } from "../../api/error.ts";
import type { Overlay } from "../containers/overlay.ts";
import type { MeshNames } from "../dns/mesh-names.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import { answerDocker } from "./answer.ts";
import { HostDocker } from "./host-docker.ts";

/** `socket`: the path of the router's API. */
export function dockerFeature(
  context: FeatureContext,
  socket: string,
  { overlay, names }: { readonly overlay: Overlay; readonly names: MeshNames },
): HostDocker & Feature {
  const docker = new HostDocker({ ...context, names }, overlay, socket);
  const handlers: Feature["handlers"] = {
    async "POST /{call}"({ call, ...request }, signal) {
      const answer = await answerDocker(call, request, docker.overlay, signal);
      if (answer === undefined)
        throw apiError("API_NOT_FOUND", `there is no /${call}; api/openapi.yaml describes the API`, { path: call });
      if (call === "NetworkDriver.Join" && !("Err" in answer)) await docker.joined(String(request["SandboxKey"]));
      return { ...answer };
    },
  };
  return Object.assign(docker, { handlers });
}
