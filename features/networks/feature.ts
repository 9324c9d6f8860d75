/** Separate networks: `weave network`. */
import type { Feature, FeatureContext } from "../feature.ts";
import { networksHandlers } from "./handlers.ts";
import { HostNetworks, type Networks, type NetworksOptions } from "./host-networks.ts";

export function networksFeature(context: FeatureContext, options?: NetworksOptions): Networks & Feature {
  const networks = new HostNetworks({ ...context, devices: context.datapath.devices }, options);
  networks.watch(context.allowForwarding);
  return Object.assign(networks, { handlers: networksHandlers(networks) });
}
