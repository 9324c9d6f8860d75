/** Sends multicast only to hosts with listeners: `weave status multicast`. */
import type { Feature, FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { HostMulticast } from "./host-multicast.ts";

export function multicastFeature(context: FeatureContext, networks: Networks): Feature {
  const multicast = new HostMulticast(context);
  const view = () => multicast.view((number) => networks.find(number)?.name ?? String(number));
  return Object.assign(multicast, { handlers: { "GET /v1/multicast": view } });
}
