/** Routes to networks behind hosts: `weave route`. */

import type { Feature, FeatureContext } from "../feature.ts";
import type { Ingress } from "../host-access/ingress.ts";
import { type AcceptanceUsers, type RoutesDns, routesHandlers, unacceptedRoutesLine } from "./handlers.ts";
import { MeshRoutes, type MeshRoutesDeps } from "./mesh-routes.ts";
import type { RoutesPlatform } from "./platform.ts";

export function routesFeature(
  context: FeatureContext,
  others: {
    readonly ingress: Pick<Ingress, "apply" | "originsOf" | "originsRevision">;
    readonly dns: RoutesDns;
    readonly addresses: AcceptanceUsers;
  } & Pick<MeshRoutesDeps, "accepted" | "hostAddress" | "containerRoutes" | "isNode" | "hasServices">,
  platform: RoutesPlatform,
): MeshRoutes & Feature {
  const routes = new MeshRoutes({ ...context, ...others, platform });
  const parts = { ...context, routes, dns: others.dns, addresses: others.addresses };
  return Object.assign(routes, { handlers: routesHandlers(parts), statusLine: () => unacceptedRoutesLine(parts) });
}
