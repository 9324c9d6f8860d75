/**
 * Carries out the effects of the endpoint machine, which `effects.ts` describes. No function here decides what comes
 * next.
 */
import { apiError } from "../../../api/error.ts";
import { ignoring } from "../../../base/error.ts";
import { sandboxOf } from "../../../host/containers/attachment.ts";
import { carriesIpv6 } from "../../../host/devices/sysctl.ts";
import { atMost } from "../../../host/serialize.ts";
import type { FeatureContext } from "../../feature.ts";
import type { Networks } from "../../networks/host-networks.ts";
import { granted, heldBy } from "../address-requests.ts";
import { type Adoption, claimInUse } from "../adoption.ts";
import { declareClosedPorts } from "../closed-ports.ts";
import type { ContainerKernel } from "../container-kernel.ts";
import { assertOwnMacs, chosenMac, macFor } from "../container-mac.ts";
import type { ContainerNames } from "../container-names.ts";
import { effectiveSettings } from "../descriptions.ts";
import { visibleContainerId } from "../endpoint-row.ts";
import type { EndpointTable } from "../endpoint-table.ts";
import type { HostRecord } from "../host-record.ts";
import type { Namespaces } from "../namespaces.ts";
import { assertOutsideOthers, assertSameNetwork, placeOf, requestIn } from "../placement.ts";
import type { StoredContainers } from "../stored-containers.ts";
import type { EffectHandlers } from "./shell.ts";

interface HandlerDeps extends FeatureContext {
  readonly table: EndpointTable;
  readonly record: Pick<HostRecord, "publish">;
  readonly stored: StoredContainers;
  readonly names: Pick<ContainerNames, "ofSettings">;
  readonly networks: Pick<Networks, "usedHere">;
  readonly adoption: Pick<Adoption, "forget">;
  readonly namespaces: Pick<Namespaces, "reconcile" | "invalidate">;
  readonly containerKernel: ContainerKernel;
  readonly randomMac: () => string;
  readonly refresh: EffectHandlers["refresh"];
}

/** How many containers are attached or detached concurrently. More would only delay each other and the router. */
const changesAtOnce = 6;

export function effectHandlers(deps: HandlerDeps): EffectHandlers {
  return {
    ...rowHandlers(deps),
    ...addressHandlers(deps),
    ...ruleHandlers(deps),
    ...interfaceHandlers(deps),
    refresh: deps.refresh,
    checkCaller(_, signal) {
      if (signal?.aborted) throw apiError("API_TIMEOUT", "the client disconnected");
    },
    log: ([event]) => deps.event(event),
  };
}

export function rowHandlers({ table, record }: Pick<HandlerDeps, "table" | "record">) {
  return {
    propose: ([rows]) => table.put(rows),
    advance: ([rows]) => table.putWithoutNotice(rows),
    commit: ([rows]) => table.commit(rows),
    remove: ([ports]) => table.remove(ports),
    publish: ([row]) => record.publish(visibleContainerId(row)),
  } satisfies Partial<EffectHandlers>;
}

function addressHandlers(deps: HandlerDeps) {
  const { request, ipam, networks, stored } = deps;
  return {
    async checkAddresses([{ joining, network }, existing], signal) {
      const owner = { container: joining.id, interface: joining.interface };
      if (existing !== undefined) assertSameNetwork(existing, network);
      for (const requested of existing === undefined ? joining.addressRequests : [])
        assertOutsideOthers(network, requestIn(network, requested), networks.usedHere());
      await claimInUse(deps, owner, existing?.addresses ?? [], signal);
      return heldBy(request, owner);
    },
    allocate: ([owner, requested, leaseKey], signal) => granted(request, owner, requested, signal, leaseKey),
    async release([owner, address]) {
      await request({ kind: "release", owner, address });
    },
    place([joining, held, presentMac]) {
      const { addresses, ipv6 } = placeOf(ipam(), held, joining.ipv6);
      const mac = chosenMac(deps, joining, held) ?? presentMac ?? macFor(ipam(), held) ?? deps.randomMac();
      return { addresses, ipv6: carriesIpv6(joining.mtu ?? deps.mtu) ? ipv6 : [], mac };
    },
    checkMacs: ([row]) => assertOwnMacs(ipam(), row),
    checkLease: ([row]) => stored.assertMayUseAddresses(row),
    lease: ([row]) => stored.keep(row),
  } satisfies Partial<EffectHandlers>;
}

function ruleHandlers({ stored, names, datapath, hooks, kernel, table }: HandlerDeps) {
  return {
    async describe([container, changes]) {
      const description = await stored.describe(container, changes);
      return { description, aliases: names.ofSettings(effectiveSettings(description)) };
    },
    async admit([row], signal) {
      await datapath.changedOver();
      await hooks.admit(row, signal);
    },
    async enforce([row]) {
      await hooks.prepare(row);
      // Retry failed firewall rules now: the cause may be gone, and the reconciler's next attempt may be seconds away.
      if (kernel.protections.missing().length > 0) await kernel.retry();
      kernel.protections.assertInForce();
    },
    updateClosedPorts: () => declareClosedPorts(kernel, table.all()),
  } satisfies Partial<EffectHandlers>;
}

function interfaceHandlers(deps: HandlerDeps) {
  const { containerKernel: kernel, table, namespaces, adoption } = deps;
  const limited = atMost(changesAtOnce);
  return {
    async plug([row, { netns, extras, mtu = deps.mtu }, before]) {
      const { containerId, interface: name, hostInterface: port, network, addresses, ipv6, mac, allowed } = row;
      const { gateway } = placeOf(deps.ipam(), [], undefined);
      const request = { ...extras, containerId, interface: name, network, addresses, ipv6, mac, allowed };
      const attached = table.all().flatMap((listed) => (listed.hostInterface === port ? (before ?? []) : listed));
      // A repeated attach deletes routes inside the container, so the declared state must be written again.
      if (before !== undefined) namespaces.invalidate(port);
      const made = await limited(() =>
        kernel.attachContainer(deps.spoofing, { ...request, netns, mtu, gateway }, attached),
      );
      const { hostMac, isUngated = row.isUngated, lacksChecksumGuard = row.lacksChecksumGuard } = made;
      return { hostMac, isUngated, lacksChecksumGuard };
    },
    async unplug([owners]) {
      for (const owner of owners) adoption.forget(owner);
      const gone = owners.map((owner) => ({ containerId: owner.container, interface: owner.interface }));
      await limited(() => kernel.detachContainers(deps.spoofing, gone));
    },
    changePortIdentity: ([before, after]) => kernel.changePortIdentity(deps.spoofing, before, after),
    locatePort: ([port]) => kernel.locatePort(port),
    async findInside([netns, rows]) {
      // Prefer Docker's namespace file to the path of the container's first process, because that process can leave its
      // namespace.
      const namespace =
        (await kernel.namespaceOfSandbox(sandboxOf(rows[0] ?? {}) ?? "")) ?? (await kernel.namespaceAt(netns));
      // The container may have ended since its runtime answered.
      if (namespace === undefined) return new Map();
      const found = await kernel.interfacesIn(namespace.netns, rows).catch(ignoring("HOST_NAMESPACE_INVALID"));
      return new Map(found?.map(({ attachment, name }) => [attachment.hostInterface, { name, ...namespace }]));
    },
    configure: ([port]) => namespaces.reconcile(port),
    dropWaitingPackets: ([netns]) => kernel.dropWaitingPackets(netns),
  } satisfies Partial<EffectHandlers>;
}
