/** DNS: the names of containers, and the address at which containers reach the DNS server. */
import { ignoreError } from "../../base/ignored-errors.ts";
import { withReading } from "../../base/metric.ts";
import { defaultNetwork } from "../../host/network-devices.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { dnsAddressState, dnsPortTable } from "./dns-address.ts";
import { type NamesParts, namesHandlers } from "./handlers.ts";
import { HostNames, type NamesOptions } from "./host-names.ts";
import { namesMetrics } from "./metrics.ts";

export function namesFeature(
  context: FeatureContext,
  options: NamesOptions,
  { networks, containers }: { readonly networks: Networks; readonly containers: NamesParts["containers"] },
): HostNames & Feature {
  const names = new HostNames(options, { ...context, networks });
  networks.watch(() => names.readClients());
  return Object.assign(names, {
    handlers: namesHandlers({ ...context, names, containers }),
    metrics: async () => withReading(namesMetrics, { names: names.status() }),
    presentChanged: () => names.ownersChanged(),
    beforeAttach({ names: wanted = [] }: { readonly names?: readonly string[] | undefined }) {
      for (const name of wanted) names.whole(name);
      return names.started();
    },
  });
}

/** Routes and redirects the link-local address at which containers reach the DNS server. */
export function dnsAddressFeature(
  context: FeatureContext,
  { listenAt }: NamesOptions,
  { networks }: { readonly networks: Networks },
): Feature {
  // Before that the segments are incomplete, and routes of the earlier router would be removed.
  let hasBegun = false;
  const declare = async () => {
    if (!hasBegun) return;
    const isNeeded = listenAt.length > 0;
    const segments = [{ number: defaultNetwork, subnet: context.settings().range }, ...networks.usedHere()];
    const tables = [dnsPortTable(isNeeded)];
    await context.kernel.set("DNS address", { ...dnsAddressState(isNeeded ? segments : []), tables });
  };
  networks.watch(declare);
  // A host that joins learns the range with the owners. The reconciler reports a failure.
  return {
    name: "DNS address",
    begin() {
      hasBegun = true;
      return declare();
    },
    beforeAttach: declare,
    ownersChanged: () => void declare().catch(() => ignoreError("dns-address-is-retried")),
  };
}
