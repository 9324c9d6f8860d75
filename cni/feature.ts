/** The router's side of the CNI plugins. */
import type { Overlay } from "../features/containers/overlay.ts";
import type { Feature } from "../features/feature.ts";
import { answerPlugin } from "./answer.ts";
import { Delegations } from "./delegations.ts";

export function cniFeature(overlay: Overlay): Feature {
  const served = { ...overlay, delegations: new Delegations() };
  return { name: "CNI", handlers: { "POST /v1/cni": (request, signal) => answerPlugin(served, request, signal) } };
}
