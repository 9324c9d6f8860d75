/** Sends multicast only to hosts with listeners: `weave status multicast`. */
import type { Feature } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { HostMulticast, type MulticastDeps } from "./host-multicast.ts";

export function multicastFeature(context: MulticastDeps, networks: Networks): Feature {
  const multicast = new HostMulticast(context);
  const view = () => multicast.view((number) => networks.find(number)?.name ?? String(number));
  return Object.assign(multicast, { handlers: { "GET /v1/multicast": view } });
}
