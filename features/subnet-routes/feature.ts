/** Routes to networks behind hosts: `weave route`. */
import type { Entrances } from "../containers/entrances.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import { routesHandlers } from "./handlers.ts";
import { MeshRoutes, type MeshRoutesDeps, routesKernel } from "./mesh-routes.ts";

export function routesFeature(
  context: FeatureContext,
  others: { readonly entrances: Pick<Entrances, "apply" | "routes"> } & Pick<
    MeshRoutesDeps,
    "hostAddress" | "offered" | "isNode" | "hasServices"
  >,
  machine = routesKernel,
): MeshRoutes & Feature {
  const routes = new MeshRoutes({ ...context, ...others, machine });
  others.entrances.routes = () => routes.destinations();
  return Object.assign(routes, { handlers: routesHandlers({ ...context, routes }) });
}
