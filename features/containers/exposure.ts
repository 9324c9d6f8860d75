/**
 * Addresses at which the mesh reaches the host: its own after `weave expose` (host-address.ts), further ones of that command, and the
 * gateways of CNI networks. Address management stores them, so the bridge gets them again after a restart or a reboot. gateway.ts
 * describes the translations. Exposed subnets are translated in both directions; subnets of CNI networks with `ipMasq` only towards the
 * outside, so that services see the containers' addresses.
 *
 * The owners' interface is the bridge of a network. An exposed address keeps a separate network on this host. A gateway does
 * not: its address waits for the bridge, and is released when the mesh no longer has the network.
 */

import type { AddressRequest } from "../../api/address-notation.ts";
import type { ExposeRequest } from "../../api/containers.ts";
import { apiError } from "../../api/error.ts";
import type { Parsed } from "../../api/schema.ts";
import { type Cidr, cidrContains, formatCidr, parseAddressWithPrefix, subnetOf } from "../../base/address.ts";
import { ipv6Of, linkLocalOfMac } from "../../base/ipv6.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { closeWithoutAddress, overlayBridge } from "../../host/bridge.ts";
import { allowForwarding, separateBridges } from "../../host/firewall.ts";
import { listAddresses } from "../../host/netlink/address.ts";
import { anyBridge, bridgeOf, defaultNetwork, networkOfBridge } from "../../host/network-devices.ts";
import { routesOverlapping } from "../../host/route.ts";
import { oneAtATime } from "../../host/turns.ts";
import type { AddressOwner } from "../../ipam-crdt/ipam-types.ts";
import type { FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { defaultNetworkName, type Network } from "../networks/network.ts";
import { addressRequestsOf, granted } from "./address-requests.ts";
import { assertOrigins, type Entrances } from "./entrances.ts";
import { announceAddresses, forwardsIpv6, gatewayState, type TranslatedSubnet, translationTable } from "./gateway.ts";
import { type HostAddress, hostLabel } from "./host-address.ts";
import { exposedKey, exposedOwner, gatewayOwner, hostAddressIn, hostOwner, isHostExposed } from "./owners.ts";
import { assertOutsideOthers, requestIn } from "./placement.ts";

interface ExposureDeps extends FeatureContext {
  readonly networks: Networks;
  readonly entrances: Pick<Entrances, "apply" | "isNode" | "originsOf" | "setOrigins">;
  readonly hostAddress: Pick<HostAddress, "take" | "reconcile" | "releaseIfUnused">;
}

/** An address of the host's own, as containers of its subnet use it. */
export interface Gateway {
  readonly ipv4: Cidr;
  /** With prefix length; undefined when the host does not forward IPv6. */
  readonly ipv6: string | undefined;
}

export interface Exposure {
  readonly name: string;
  /**
   * Gives the host addresses as users write them (`net:default` when none); repeats give the same. `from` replaces the
   * interfaces and networks that may connect to containers through this host; absent: no change.
   */
  expose(
    request: Parsed<typeof ExposeRequest>,
    signal?: AbortSignal,
  ): Promise<{ readonly addresses: readonly Cidr[]; readonly from: readonly string[] }>;
  /** Takes them away again: those given, or all; without `network` in all networks. */
  hide(texts: readonly string[], network?: string): Promise<readonly Cidr[]>;
  /** The host's address for containers. `masquerade`: their traffic beyond the mesh gets the host's address. */
  gateway(requested: AddressRequest, masquerade: boolean, network?: string): Promise<Gateway>;
  /** The open addresses of the host on the default network, with prefix length. */
  addresses(): Promise<readonly string[]>;
  /** Restores the host's addresses and translations. A failure is reported, and retried after the next change in the kernel. */
  begin(): Promise<void>;
  /** Shared values changed, so a network may be gone, or have IPv6. */
  update(): void;
}

const isOwn = ({ owner }: Pick<Held, "owner">) => owner.container === hostOwner.container;
const isGateway = ({ owner }: Held) => owner.container === gatewayOwner;
const ownerIn = (network: number, container: string): AddressOwner => ({ container, interface: bridgeOf(network) });
const passFirewalls = (bridge: string) => allowForwarding(bridge === overlayBridge ? bridge : separateBridges);
const holderOf = ({ name }: Network) => `the address of weave expose --network ${name}`;
/** A launch may wait long for a ring; the claims wait with it. */
const claimTimeoutMs: Millis = 3_600_000;

interface Held {
  readonly owner: AddressOwner;
  readonly network: number;
  readonly cidr: Cidr;
}

export interface ExposureOptions {
  readonly mtu: number;
  /** The bridge's. */
  readonly mac: string;
}

export function exposureOf(deps: ExposureDeps, options: ExposureOptions): Exposure {
  /** For a packet that it forwards, Linux sends neighbour solicitations from a link-local address or not at all. */
  const linkLocal = `${linkLocalOfMac(options.mac)}/64`;
  /** Subnets of CNI containers whose traffic leaves with the host's address, by their text. */
  const masqueraded = new Map<string, Cidr>();
  /** Gateways that stand, by what was asked; forgotten when the host's settings changed. */
  const ready = new Map<string, Promise<Gateway>>();
  const inTurn = oneAtATime();
  let translates = false;
  /** The addresses of each bridge. */
  let declared: ReadonlyMap<string, readonly string[]> = new Map();
  /** Whether they include IPv6. */
  let hasIpv6 = false;
  /** The separate networks that had IPv6 then. */
  let dualStack = "";
  const dualStackNow = () =>
    deps.networks
      .usedHere()
      .flatMap(({ name }) => (deps.networks.hasIpv6(name) ? name : []))
      .join();
  let isApplied = false;

  /** The separate networks in which this host has a gateway. */
  let withGateway = new Set<number>();

  const held = (): readonly Held[] =>
    deps.ipam().allocations.flatMap(({ owner, addresses }) => {
      const isOpen = isOwn({ owner })
        ? isHostExposed(deps.store)
        : [exposedOwner, gatewayOwner].includes(owner.container);
      const network = isOpen ? networkOfBridge(owner.interface) : undefined;
      return network === undefined ? [] : addresses.map((cidr) => ({ owner, network, cidr }));
    });
  const heldIn = (network: number) => held().flatMap((one) => (one.network === network ? [one.cidr] : []));
  const exposed = () => held().filter((one) => !isGateway(one));

  async function ipv6For(addresses: readonly Cidr[]): Promise<readonly string[]> {
    const prefix = deps.ipam().ipv6Prefix;
    if (prefix === undefined || !(await forwardsIpv6(options.mtu))) return [];
    return addresses.map((cidr) => ipv6Of(prefix, cidr));
  }

  /** Makes these the bridges' addresses. */
  async function declare(wanted: readonly Held[]): Promise<void> {
    hasIpv6 = await forwardsIpv6(options.mtu);
    dualStack = dualStackNow();
    const before = declared;
    const next = new Map<string, readonly string[]>();
    const here = wanted.filter(({ network }) => deps.networks.here().includes(network));
    for (const [network, own] of Map.groupBy(here, (one) => one.network)) {
      const ipv4 = own.filter((one) => !isOwn(one)).map(({ cidr }) => cidr);
      // A runtime may ask for IPv6 where the network does not, and needs a gateway then.
      const name = deps.networks.find(network)?.name;
      const dual = name !== undefined && deps.networks.hasIpv6(name) ? own : own.filter(isGateway);
      const ipv6 = await ipv6For(dual.map(({ cidr }) => cidr));
      next.set(bridgeOf(network), [...ipv4.map(formatCidr), ...(ipv6.length === 0 ? [] : [linkLocal, ...ipv6])]);
    }
    const addresses = [...next].flatMap(([device, all]) => all.map((address) => ({ device, address })));
    await deps.kernel.set("gateway", gatewayState(addresses, here.some(isGateway)));
    for (const [bridge, all] of next) {
      if (all.every((address) => before.get(bridge)?.includes(address))) continue;
      await announceAddresses(bridge);
      await passFirewalls(bridge);
    }
    declared = next;
  }

  /** Declares the addresses that the host holds now, and their translations. */
  async function apply(): Promise<void> {
    isApplied = false;
    withGateway = new Set(
      held()
        .filter(isGateway)
        .flatMap(({ network }) => (network === defaultNetwork ? [] : [network])),
    );
    await deps.entrances.apply();
    await declare(held());
    await translate();
    isApplied = true;
  }

  async function translate(): Promise<void> {
    const entering = distinctSubnets(exposed().map(({ cidr }) => cidr));
    const leaving = distinctSubnets([...entering, ...masqueraded.values()]);
    const { isNode } = deps.entrances;
    const isNeeded = leaving.length > 0 || isNode;
    if (!isNeeded && !translates) return;
    translates = isNeeded;
    const translated = async (subnet: Cidr): Promise<TranslatedSubnet> => ({
      ipv4: subnet,
      ipv6: (await ipv6For([subnet]))[0],
    });
    const table = translationTable(anyBridge, {
      range: await translated(deps.settings().range),
      leaving: await Promise.all(leaving.map(translated)),
      entering: await Promise.all(entering.map(translated)),
      isNode,
    });
    await deps.kernel.set("address translation", { tables: [table] });
  }

  /** In a routed mesh the guard keeps containers from reaching or routing by the host (datapath/kernel/routed-rules.ts). */
  const isRouted = () => deps.ipam().mode === "routed";

  function assertBridged(): void {
    if (deps.settings().isRouted)
      throw apiError("EXPOSE_REFUSED", "a host cannot have an address on a routed mesh (--mode routed)");
  }

  /** Opens the host's own address if the request means it, or else takes another one. */
  async function open(network: Network, requested: AddressRequest, signal: AbortSignal | undefined): Promise<Cidr> {
    const own = hostAddressIn(deps.ipam());
    const meansOwn = requested.kind === "default" || (own !== undefined && means(requested, own, network));
    if (network.number !== defaultNetwork || !meansOwn)
      return take(ownerIn(network.number, exposedOwner), requested, signal);
    assertBridged();
    const address = await deps.hostAddress.take();
    if (signal?.aborted === true) throw apiError("API_TIMEOUT", "the caller went away");
    deps.store.write([{ key: exposedKey, value: Uint8Array.of(1) }]);
    return address;
  }

  async function take(owner: AddressOwner, requested: AddressRequest, signal: AbortSignal | undefined): Promise<Cidr> {
    assertBridged();
    if (requested.kind === "exact") await assertUnusedElsewhere(requested.address, deps.settings().range);
    const [address] = await granted(deps.request, owner, requested, signal);
    // The host sends from the address of a subnet that the bridge got first.
    await deps.hostAddress.reconcile();
    return address as Cidr;
  }

  async function standing(requested: AddressRequest, masquerade: boolean, network: Network): Promise<Gateway> {
    // Many wait for it at once: that one of them gives up ends nothing.
    const ipv4 = await take(ownerIn(network.number, gatewayOwner), requestIn(network, requested), undefined);
    const subnet = subnetOf(ipv4);
    if (masquerade) masqueraded.set(formatCidr(subnet), subnet);
    await inTurn(apply);
    return { ipv4, ipv6: (await ipv6For([ipv4]))[0] };
  }

  const notBegun = ({ message }: Error) => deps.event(event("warn", "exposure-not-begun", { reason: message }));

  async function restore(): Promise<void> {
    if (isRouted()) return;
    for (const { addresses, masquerade } of deps.endpoints.all()) {
      if (masquerade !== true) continue;
      for (const subnet of distinctSubnets(addresses)) masqueraded.set(formatCidr(subnet), subnet);
    }
    for (const network of new Set(exposed().map((one) => one.network)))
      await hold(deps.networks.find(network)).catch(notBegun);
    for (const network of deps.networks.here()) await claimGateways(network);
    await inTurn(apply);
  }

  async function hold(network: Network | undefined): Promise<void> {
    if (network !== undefined) await deps.networks.hold(network.name, holderOf(network));
  }

  async function releaseIfHidden(network: Network | undefined): Promise<void> {
    if (network === undefined || exposed().some((one) => one.network === network.number)) return;
    await deps.networks.release(holderOf(network));
  }

  async function releaseOrphanedGateways(): Promise<void> {
    for (const network of withGateway) {
      if (deps.networks.find(network) !== undefined || deps.networks.here().includes(network)) continue;
      withGateway.delete(network);
      ready.clear();
      await deps.request({ kind: "release", owner: ownerIn(network, gatewayOwner), address: undefined });
    }
  }

  /** For a router that lost its state: containers have the bridge's addresses as their gateway. */
  async function claimGateways(network: number): Promise<void> {
    const known = new Set(heldIn(network).map(formatCidr));
    for (const found of await listAddresses(bridgeOf(network))) {
      const address = parseAddressWithPrefix(found.address);
      if (address === undefined || found.label === hostLabel) continue;
      if (known.has(formatCidr(address)) || !cidrContains(deps.settings().range, address.address)) continue;
      deps
        .request({ kind: "claim", owner: ownerIn(network, gatewayOwner), address }, claimTimeoutMs)
        .then(() => inTurn(apply).catch(notBegun))
        .catch((error: Error) =>
          deps.event(
            event("warn", "claim-refused", {
              container: gatewayOwner,
              address: formatCidr(address),
              reason: error.message,
            }),
          ),
        );
    }
  }

  /** The host may have begun or ceased to forward IPv6. */
  async function settingsChanged(): Promise<void> {
    if (isRouted() || (isApplied && hasIpv6 === (await forwardsIpv6(options.mtu)))) return;
    ready.clear();
    await inTurn(apply);
  }

  deps.networks.watch(() => inTurn(apply));

  return {
    name: "exposure",

    update() {
      if (isApplied && dualStack !== dualStackNow()) void inTurn(apply).catch(notBegun);
      void releaseOrphanedGateways().catch(({ message }: Error) =>
        deps.event(event("warn", "gateway-not-released", { reason: message })),
      );
    },

    async expose({ addresses: texts, network: name, from }, signal) {
      assertOrigins(from ?? []);
      const network = deps.networks.get(name ?? defaultNetworkName);
      const addressRequests = addressRequestsOf(texts).map((requested) => requestIn(network, requested));
      for (const requested of addressRequests) assertOutsideOthers(network, requested, deps.networks.usedHere());
      const taken: Cidr[] = [];
      await hold(network);
      try {
        for (const requested of addressRequests) taken.push(await open(network, requested, signal));
      } finally {
        await releaseIfHidden(network);
      }
      if (from !== undefined) deps.entrances.setOrigins(bridgeOf(network.number), from);
      await inTurn(apply);
      await deps.allowForwarding();
      return { addresses: taken, from: deps.entrances.originsOf(bridgeOf(network.number)) };
    },

    async hide(texts, name) {
      const addressRequests = texts.length === 0 ? undefined : addressRequestsOf(texts);
      const only = name === undefined ? undefined : deps.networks.get(name);
      const meant = only ?? deps.networks.get(defaultNetworkName);
      const isMeant = (cidr: Cidr) => addressRequests?.some((requested) => means(requested, cidr, meant)) ?? true;
      const hidden = exposed().filter(({ network, cidr }) => network === (only?.number ?? network) && isMeant(cidr));
      await inTurn(async () => {
        const isHidden = ({ cidr }: Held) => hidden.some((one) => one.cidr.address === cidr.address);
        await declare(held().filter((one) => !isHidden(one)));
        for (const { owner, network, cidr } of hidden) {
          if (deps.networks.here().includes(network)) await closeWithoutAddress(owner.interface);
          if (isOwn({ owner })) deps.store.write([{ key: exposedKey, value: undefined }]);
          else await deps.request({ kind: "release", owner, address: cidr.address });
          if (!exposed().some((one) => one.network === network)) deps.entrances.setOrigins(owner.interface, []);
        }
        await apply();
        await deps.hostAddress.releaseIfUnused();
        // Without an address on the bridge, the host is no longer a gateway.
        for (const bridge of new Set(hidden.map(({ owner }) => owner.interface))) await passFirewalls(bridge);
      });
      for (const { network } of hidden) await releaseIfHidden(deps.networks.find(network));
      return hidden.map(({ cidr }) => cidr);
    },

    async gateway(requested, masquerade, name) {
      const network = deps.networks.get(name ?? defaultNetworkName);
      // `settingsChanged` may be a moment late.
      const withIpv6 = await forwardsIpv6(options.mtu);
      const key = JSON.stringify([requested, masquerade, withIpv6, network.number, network.subnet]);
      const known = ready.get(key) ?? standing(requested, masquerade, network);
      ready.set(key, known);
      // The next caller tries again.
      known.catch(() => ready.delete(key));
      return known;
    },

    async addresses() {
      const own = heldIn(defaultNetwork);
      return [...own.map(formatCidr), ...(await ipv6For(deps.networks.hasIpv6() ? own : []))];
    },

    async begin() {
      await restore().catch(notBegun);
      deps.kernel.watch(settingsChanged);
    },
  };
}

/**
 * An address of another interface's network on the bridge would cut the host off from that network, again after each
 * launch. Routes wider than the mesh are ignored: its range was chosen in spite of them
 * (router/config/first-boot-options.ts).
 */
async function assertUnusedElsewhere(wanted: Cidr, range: Cidr): Promise<void> {
  const longerThan = cidrContains(range, wanted.address) ? range.prefixLength - 1 : 0;
  const routes = await routesOverlapping({ address: wanted.address, prefixLength: 32 });
  const taken = routes.find(({ destination }) => Number(destination.split("/")[1]) > longerThan);
  if (taken === undefined) return;
  const { destination, device } = taken;
  const text = `${formatCidr(wanted)} lies in ${destination}, which this host reaches by ${device}; choose an address that is free`;
  throw apiError("EXPOSE_REFUSED", text, { address: formatCidr(wanted), destination, device });
}

function means(requested: AddressRequest, held: Cidr, network: Network): boolean {
  if (requested.kind === "exact") return requested.address.address === held.address;
  return formatCidr(subnetOf(held)) === formatCidr(requested.kind === "subnet" ? requested.subnet : network.subnet);
}

function distinctSubnets(addresses: readonly Cidr[]): readonly Cidr[] {
  return [...new Map(addresses.map(subnetOf).map((subnet) => [formatCidr(subnet), subnet])).values()];
}
