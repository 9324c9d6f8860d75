/**
 * Gives the bridges the addresses that the host has exposed or holds as a gateway (exposure.ts), in IPv4 and IPv6, and
 * writes the NAT rules of gateway.ts. Exposed subnets are masqueraded in both directions. Subnets of CNI networks with
 * `ipMasq` are masqueraded only towards the outside, so that services see the containers' addresses.
 */

import { type Cidr, formatCidr, subnetOf } from "../../base/address.ts";
import { ipv6Of, linkLocalOfMac } from "../../base/ipv6.ts";
import { areSameItems } from "../../base/lists.ts";
import { anyBridge, bridgeOf, networkOfBridge } from "../../host/devices/network-devices.ts";
import type { AddressOwner } from "../../ipam-crdt/ipam-types.ts";
import type { DualAddress } from "../containers/dual-address.ts";
import { exposedOwner, gatewayOwner, hostOwner, isHostExposed } from "../containers/owners.ts";
import type { FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { gatewayState, translationTable } from "./gateway.ts";
import type { Ingress } from "./ingress.ts";
import type { HostAccessPlatform } from "./platform.ts";

export interface BridgeAddressesDeps extends FeatureContext {
  readonly platform: HostAccessPlatform;
  readonly networks: Networks;
  readonly ingress: Pick<Ingress, "apply" | "isNode" | "originsOf" | "storedOriginsOf" | "setOrigins">;
}

export interface HeldAddress {
  /** `owner.interface` is the name of the network's bridge. */
  readonly owner: AddressOwner;
  readonly network: number;
  readonly cidr: Cidr;
}

/** Whether the address is the host's own address on the mesh, which host-address.ts puts on the bridge. */
export const isOwn = ({ owner }: Pick<HeldAddress, "owner">) => owner.container === hostOwner.container;
export const isGateway = ({ owner }: HeldAddress) => owner.container === gatewayOwner;

/**
 * Keeps the bridges' addresses and NAT rules current. The caller must serialize the calls of `reconcile` and `declare`.
 */
export class BridgeAddresses {
  readonly #deps: BridgeAddressesDeps;
  /** Subnets of CNI containers whose traffic leaves with the host's address. */
  #masqueraded: readonly Cidr[] = [];
  #translates = false;
  /** The addresses of each bridge. */
  #declared: ReadonlyMap<string, readonly string[]> = new Map();
  /** Whether the host forwarded IPv6 when the addresses were last declared. */
  #hasIpv6 = false;
  /** The names of the separate networks that had IPv6 when the addresses were last declared. */
  #dualStack: readonly string[] = [];
  #isReconciled = false;

  constructor(deps: BridgeAddressesDeps) {
    this.#deps = deps;
  }

  /** Returns the exposed addresses and the gateway addresses that IPAM has allocated to this host. */
  held(): readonly HeldAddress[] {
    return this.#deps.ipam().allocations.flatMap(({ owner, addresses }) => {
      const isOpen = isOwn({ owner })
        ? isHostExposed(this.#deps.store)
        : [exposedOwner, gatewayOwner].includes(owner.container);
      const network = isOpen ? networkOfBridge(owner.interface) : undefined;
      return network === undefined ? [] : addresses.map((cidr) => ({ owner, network, cidr }));
    });
  }

  exposed(): readonly HeldAddress[] {
    return this.held().filter((held) => !isGateway(held));
  }

  /** Returns the IPv6 counterparts of these addresses, with prefix length. Empty if the host does not forward IPv6. */
  async ipv6For(addresses: readonly Cidr[]): Promise<readonly string[]> {
    const prefix = this.#deps.ipam().ipv6Prefix;
    if (prefix === undefined || !(await this.#deps.platform.forwardsIpv6(this.#deps.mtu))) return [];
    return addresses.map((cidr) => ipv6Of(prefix, cidr));
  }

  /** From the next `reconcile` on, traffic from the subnets of these addresses leaves with the host's address. */
  masquerade(addresses: readonly Cidr[]): void {
    this.#masqueraded = distinctSubnets([...this.#masqueraded, ...addresses]);
  }

  /**
   * Returns false if the last `reconcile` failed, or if the host's IPv6 forwarding has been switched on or off since.
   */
  async isCurrent(): Promise<boolean> {
    return this.#isReconciled && this.#hasIpv6 === (await this.#deps.platform.forwardsIpv6(this.#deps.mtu));
  }

  /** Whether a separate network has gained or lost IPv6 since the last `reconcile`. */
  get hasOtherFamilies(): boolean {
    return this.#isReconciled && !areSameItems(this.#dualStack, this.#dualStackNow());
  }

  async reconcile(): Promise<void> {
    this.#isReconciled = false;
    await this.#deps.ingress.apply();
    await this.declare(this.held());
    await this.#translate();
    this.#isReconciled = true;
  }

  /**
   * Gives the bridges the wanted addresses, removes those declared earlier, and announces new ones to the neighbours.
   */
  async declare(wanted: readonly HeldAddress[]): Promise<void> {
    const { networks, kernel, mtu } = this.#deps;
    this.#hasIpv6 = await this.#deps.platform.forwardsIpv6(mtu);
    this.#dualStack = this.#dualStackNow();
    const next = new Map<string, readonly string[]>();
    const here = wanted.filter(({ network }) => networks.here().includes(network));
    for (const [network, held] of Map.groupBy(here, (address) => address.network))
      next.set(bridgeOf(network), await this.#addressesOf(network, held));
    const addresses = [...next].flatMap(([device, all]) => all.map((address) => ({ device, address })));
    const gateways = here.filter(isGateway).map(({ network }) => bridgeOf(network));
    await kernel.set("gateway", gatewayState(addresses, gateways, this.#deps.ingress.isNode));
    for (const [bridge, all] of next) {
      if (all.every((address) => this.#declared.get(bridge)?.includes(address))) continue;
      await this.#deps.platform.announceAddresses(bridge);
    }
    this.#declared = next;
  }

  #dualStackNow(): readonly string[] {
    const { networks } = this.#deps;
    const names = networks.usedHere().map(({ name }) => name);
    return names.filter((name) => networks.hasIpv6(name));
  }

  async #addressesOf(network: number, held: readonly HeldAddress[]): Promise<readonly string[]> {
    const ipv4 = held.filter((address) => !isOwn(address)).map(({ cidr }) => formatCidr(cidr));
    // Gateways get an IPv6 address even on a network without IPv6, because a runtime may still request IPv6 for a
    // container.
    const name = this.#deps.networks.find(network)?.name;
    const dual = name !== undefined && this.#deps.networks.hasIpv6(name) ? held : held.filter(isGateway);
    const ipv6 = await this.ipv6For(dual.map(({ cidr }) => cidr));
    // The bridge also gets a link-local address. Without one, Linux sends no neighbour solicitations for the packets
    // that it forwards.
    return ipv6.length === 0 ? ipv4 : [...ipv4, `${linkLocalOfMac(this.#deps.mac)}/64`, ...ipv6];
  }

  async #translate(): Promise<void> {
    const entering = distinctSubnets(this.exposed().map(({ cidr }) => cidr));
    const leaving = distinctSubnets([...entering, ...this.#masqueraded]);
    const isNode = this.#deps.ingress.isNode || this.#deps.hasNodeRole(this.#deps.self);
    const isNeeded = leaving.length > 0 || isNode;
    if (!isNeeded && !this.#translates) return;
    this.#translates = isNeeded;
    const translated = async (subnet: Cidr): Promise<DualAddress> => ({
      ipv4: subnet,
      ipv6: (await this.ipv6For([subnet]))[0],
    });
    const table = translationTable(anyBridge, {
      range: await translated(this.#deps.settings().range),
      leaving: await Promise.all(leaving.map(translated)),
      entering: await Promise.all(entering.map(translated)),
      isNode,
    });
    await this.#deps.kernel.set("address translation", { tables: [table] });
  }
}

function distinctSubnets(addresses: readonly Cidr[]): readonly Cidr[] {
  return [...new Map(addresses.map(subnetOf).map((subnet) => [formatCidr(subnet), subnet])).values()];
}
