/** DNS: the names of containers, and the address at which containers reach the DNS server. */
import { ignoreError } from "../../base/ignored-errors.ts";
import { Revision } from "../../base/input.ts";
import { withReading } from "../../base/metric.ts";
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import type { ContainerNames } from "../containers/container-names.ts";
import type { DirectoryView } from "../containers/directory.ts";
import { hostAddressIn } from "../containers/owners.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import type { HostAddress } from "../host-access/host-address.ts";
import type { Networks } from "../networks/host-networks.ts";
import { dnsAddressState, dnsPortTable } from "./dns-address.ts";
import { addName, namesHandlers } from "./handlers.ts";
import { MeshNames, type NamesOptions } from "./mesh-names.ts";
import { namesMetrics } from "./metrics.ts";
import type { DnsPaths, DnsPlatform } from "./platform.ts";
import type { QueryHooks } from "./server.ts";

interface Parts {
  readonly networks: Networks;
  readonly directory: DirectoryView;
  readonly own: ContainerNames;
  readonly queryHooks: QueryHooks;
  readonly paths: DnsPaths;
  readonly platform: DnsPlatform;
}

export function namesFeature(context: FeatureContext, options: NamesOptions, { own, ...parts }: Parts) {
  const names = new MeshNames(options, { ...context, ...parts });
  return Object.assign(names, {
    handlers: namesHandlers({ ...context, names, own, platform: parts.platform }),
    metrics: async () => withReading(namesMetrics, { names: names.status() }),
    /** Registers a DNS name for `weave expose --name`. */
    addName: (owner: string, name: string, addresses: readonly string[]) =>
      addName({ names, own }, owner, { name }, addresses),
  }) satisfies Feature;
}

/** Routes and redirects the link-local address at which containers reach the DNS server. */
export function dnsAddressFeature(
  context: FeatureContext,
  { listenAt }: NamesOptions,
  { networks, hostAddress }: { readonly networks: Networks; readonly hostAddress: HostAddress },
  platform: DnsPlatform,
): Feature {
  let hasZones = false;
  // Once a host has had a custom routing rule, all its route look-ups are slower until it reboots
  // (features/dns/README.md#how-queries-reach-the-server). So the rule is added only for containers to which the main
  // table has no route. Removing it again would gain nothing.
  let needsRule = false;
  const isNeeded = listenAt.length > 0;
  const declare = async () => {
    const segments = [{ number: defaultNetwork, subnet: context.settings().range }, ...networks.usedHere()];
    const hasHostAddress = hostAddressIn(context.ipam()) !== undefined;
    needsRule ||= networks.usedHere().length > 0 || (!hasHostAddress && platform.hasAttachments());
    const tables = [dnsPortTable(isNeeded, hasZones)];
    await context.kernel.set("DNS address", { ...dnsAddressState(isNeeded ? segments : [], !needsRule), tables });
  };
  /** Advances when this host begins or ceases to use a network, and before a container is attached. */
  const uses = new Revision();
  const controller = context.controllers.add({
    name: "the routes to the DNS server",
    warningKind: "names",
    // A joining host learns the mesh's range together with the owners of addresses.
    inputs: { owners: context.revisions.owners, uses },
    apply: declare,
  });
  // No routes are declared before `begin`: the list of subnets is still incomplete then, so the reconciler would remove
  // routes that the previous router has installed.
  const update = async () => {
    uses.advance();
    if (controller.isStarted) await controller.applied();
  };
  networks.watch(update);
  const forgetQueries = () => platform.forgetUntranslatedQueries().catch(() => ignoreError("dns-flow-expires"));
  return {
    name: "DNS address",
    async begin() {
      hasZones = await platform.hasZones();
      await controller.start();
      await controller.applied();
      if (!isNeeded) return;
      if (hasZones) await context.spoofing.countDnsShares();
      await forgetQueries();
      context.kernel.watch(({ ownTables }) => (ownTables ? forgetQueries() : undefined));
    },
    prepare() {
      // Add the routing rule if the host has no mesh address yet. The container must not wait for that address, which
      // may have to be requested from another host.
      needsRule ||= controller.isStarted && !hostAddress.inUse.get();
      return update();
    },
  };
}
