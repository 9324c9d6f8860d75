/** DNS: the names of containers, and the address at which containers reach the DNS server. */
import { ignoreError } from "../../base/ignored-errors.ts";
import { withReading } from "../../base/metric.ts";
import { hasAttachments } from "../../host/attachment.ts";
import type { JournalFiles } from "../../host/journal-files.ts";
import { missingOptions } from "../../host/kernel/missing-options.ts";
import { defaultNetwork } from "../../host/network-devices.ts";
import { countDnsShares } from "../../host/spoof.ts";
import type { ContainerNames } from "../containers/container-names.ts";
import type { DirectoryView } from "../containers/directory.ts";
import type { HostAddress } from "../containers/host-address.ts";
import { hostAddressIn } from "../containers/owners.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { dnsAddressState, dnsPortTable, forgetUntranslatedQueries } from "./dns-address.ts";
import { addName, namesHandlers } from "./handlers.ts";
import { MeshNames, type NamesOptions } from "./mesh-names.ts";
import { namesMetrics } from "./metrics.ts";

interface Parts {
  readonly networks: Networks;
  readonly directory: DirectoryView;
  readonly own: ContainerNames;
  readonly datapathSocket?: string;
  readonly journals?: JournalFiles;
}

export function namesFeature(context: FeatureContext, options: NamesOptions, { own, ...parts }: Parts) {
  const names = new MeshNames(options, { ...context, ...parts });
  parts.networks.watch(async () => names.networksChanged());
  return Object.assign(names, {
    handlers: namesHandlers({ ...context, names, own }),
    metrics: async () => withReading(namesMetrics, { names: names.status() }),
    presentChanged: () => names.hostsChanged(),
    membersChanged: () => names.hostsChanged(),
    /** For `weave expose --name`. */
    addName: (owner: string, name: string, addresses: readonly string[]) =>
      addName({ names, own }, owner, { name }, addresses),
  }) satisfies Feature;
}

/** Routes and redirects the link-local address at which containers reach the DNS server. */
export function dnsAddressFeature(
  context: FeatureContext,
  { listenAt }: NamesOptions,
  { networks, hostAddress }: { readonly networks: Networks; readonly hostAddress: HostAddress },
): Feature {
  // Before that the segments are incomplete, and routes of the earlier router would be removed.
  let hasBegun = false;
  let hasZones = false;
  // The first routing rule slows every route look-up of the host until it reboots (decision 0038). So the rule is added only for
  // containers to which the main table has no route, and removing it again would gain nothing.
  let needsRule = false;
  const isNeeded = listenAt.length > 0;
  const declare = async () => {
    if (!hasBegun) return;
    const segments = [{ number: defaultNetwork, subnet: context.settings().range }, ...networks.usedHere()];
    const hasHostAddress = hostAddressIn(context.ipam()) !== undefined;
    needsRule ||= networks.usedHere().length > 0 || (!hasHostAddress && hasAttachments());
    const tables = [dnsPortTable(isNeeded, hasZones)];
    await context.kernel.set("DNS address", { ...dnsAddressState(isNeeded ? segments : [], !needsRule), tables });
  };
  const forgetQueries = () => forgetUntranslatedQueries().catch(() => ignoreError("dns-flow-expires"));
  networks.watch(declare);
  // A host that joins learns the range with the owners. The reconciler reports a failure.
  return {
    name: "DNS address",
    async begin() {
      hasZones = (await missingOptions(["zones"])).length === 0;
      hasBegun = true;
      await declare();
      if (!isNeeded) return;
      if (hasZones) await countDnsShares();
      await forgetQueries();
      context.kernel.watch(({ ownTables }) => (ownTables ? forgetQueries() : undefined));
    },
    prepare() {
      // The container must not wait for the host's address, which may have to come from another host.
      needsRule ||= hasBegun && !hostAddress.isInUse;
      return declare();
    },
    ownersChanged: () => void declare().catch(() => ignoreError("dns-address-is-retried")),
  };
}
