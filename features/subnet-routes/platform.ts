/** What routes need from the machine, in addition to `FeatureContext.kernel`. */
import { setOutsideNetworks } from "../../datapath/kernel/routed.ts";
import { ipv4NameServers } from "../../host/system/resolved.ts";
import { ownIpv4Addresses, ownNetworks } from "../../host/underlay/route.ts";
import { setAnonymousClient } from "./anonymous-client.ts";
import { removeGatewayRoutes, setGatewayRoutes } from "./gateway-routes.ts";
import { probeByTcp } from "./probes.ts";
import { hasRouteGuard } from "./route-guard.ts";

export type RoutesPlatform = typeof realRoutesPlatform;

export const realRoutesPlatform = {
  hasRouteGuard,
  setGatewayRoutes,
  removeGatewayRoutes,
  setAnonymousClient,
  /** Only a routed mesh uses it. */
  setOutsideNetworks,
  ownNetworks,
  ownIpv4Addresses,
  nameServers: ipv4NameServers,
  probe: probeByTcp,
};
