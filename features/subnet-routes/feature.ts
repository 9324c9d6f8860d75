/** Routes to networks behind hosts: `weave route`. */

import type { Feature, FeatureContext } from "../feature.ts";
import type { Ingress } from "../host-access/ingress.ts";
import { type RoutesDns, routesHandlers, unacceptedRoutesLine } from "./handlers.ts";
import { MeshRoutes, type MeshRoutesDeps, routesKernel } from "./mesh-routes.ts";

export function routesFeature(
  context: FeatureContext,
  others: {
    readonly ingress: Pick<Ingress, "apply" | "routes" | "originsOf" | "originsChanged">;
    readonly dns: RoutesDns;
  } & Pick<MeshRoutesDeps, "hostAddress" | "containerRoutes" | "isNode" | "hasServices">,
  machine = routesKernel,
): MeshRoutes & Feature {
  const routes = new MeshRoutes({ ...context, ...others, machine });
  others.ingress.routes = () => routes.destinations();
  others.ingress.originsChanged = () => void routes.reconcile();
  const parts = { ...context, routes, dns: others.dns };
  return Object.assign(routes, { handlers: routesHandlers(parts), statusLine: () => unacceptedRoutesLine(parts) });
}
