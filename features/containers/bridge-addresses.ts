/**
 * Reconciles the bridges with the addresses that the host has opened or holds as a gateway (exposure.ts): their IPv4 and IPv6
 * addresses, and the translations of gateway.ts. Exposed subnets are translated in both directions; subnets of CNI networks with
 * `ipMasq` only towards the outside, so that services see the containers' addresses.
 */

import { type Cidr, formatCidr, subnetOf } from "../../base/address.ts";
import { ipv6Of, linkLocalOfMac } from "../../base/ipv6.ts";
import { anyBridge, bridgeOf, networkOfBridge } from "../../host/network-devices.ts";
import type { AddressOwner } from "../../ipam-crdt/ipam-types.ts";
import type { FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { announceAddresses, type DualAddress, forwardsIpv6, gatewayState, translationTable } from "./gateway.ts";
import type { Ingress } from "./ingress.ts";
import { exposedOwner, gatewayOwner, hostOwner, isHostExposed } from "./owners.ts";

export interface BridgeAddressesDeps extends FeatureContext {
  readonly networks: Networks;
  readonly ingress: Pick<Ingress, "apply" | "isNode" | "originsOf" | "storedOriginsOf" | "setOrigins">;
}

export interface HeldAddress {
  /** Its interface is the bridge of the network. */
  readonly owner: AddressOwner;
  readonly network: number;
  readonly cidr: Cidr;
}

/** Whether it is the host's own address, which host-address.ts puts on the bridge. */
export const isOwn = ({ owner }: Pick<HeldAddress, "owner">) => owner.container === hostOwner.container;
export const isGateway = ({ owner }: HeldAddress) => owner.container === gatewayOwner;

/** The caller runs one `reconcile` or `declare` at a time. */
export class BridgeAddresses {
  readonly #deps: BridgeAddressesDeps;
  /** Subnets of CNI containers whose traffic leaves with the host's address. */
  #masqueraded: readonly Cidr[] = [];
  #translates = false;
  /** The addresses of each bridge. */
  #declared: ReadonlyMap<string, readonly string[]> = new Map();
  /** Whether they include IPv6. */
  #hasIpv6 = false;
  /** The separate networks that had IPv6 then. */
  #dualStack = "";
  #isReconciled = false;

  constructor(deps: BridgeAddressesDeps) {
    this.#deps = deps;
  }

  /** The exposed addresses and the gateways, according to address management. */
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
    return this.held().filter((one) => !isGateway(one));
  }

  /** With prefix length; none if the host does not forward IPv6. */
  async ipv6For(addresses: readonly Cidr[]): Promise<readonly string[]> {
    const prefix = this.#deps.ipam().ipv6Prefix;
    if (prefix === undefined || !(await forwardsIpv6(this.#deps.mtu))) return [];
    return addresses.map((cidr) => ipv6Of(prefix, cidr));
  }

  /** From the next `reconcile` on, traffic from the subnets of these addresses leaves with the host's address. */
  masquerade(addresses: readonly Cidr[]): void {
    this.#masqueraded = distinctSubnets([...this.#masqueraded, ...addresses]);
  }

  /** False if the last `reconcile` failed, or the host has begun or ceased to forward IPv6. */
  async isCurrent(): Promise<boolean> {
    return this.#isReconciled && this.#hasIpv6 === (await forwardsIpv6(this.#deps.mtu));
  }

  /** Whether a separate network has gained or lost IPv6 since the last `reconcile`. */
  get hasOtherFamilies(): boolean {
    return this.#isReconciled && this.#dualStack !== this.#dualStackNow();
  }

  async reconcile(): Promise<void> {
    this.#isReconciled = false;
    await this.#deps.ingress.apply();
    await this.declare(this.held());
    await this.#translate();
    this.#isReconciled = true;
  }

  /** Makes these the bridges' addresses. */
  async declare(wanted: readonly HeldAddress[]): Promise<void> {
    const { networks, kernel, mtu } = this.#deps;
    this.#hasIpv6 = await forwardsIpv6(mtu);
    this.#dualStack = this.#dualStackNow();
    const next = new Map<string, readonly string[]>();
    const here = wanted.filter(({ network }) => networks.here().includes(network));
    for (const [network, held] of Map.groupBy(here, (one) => one.network))
      next.set(bridgeOf(network), await this.#addressesOf(network, held));
    const addresses = [...next].flatMap(([device, all]) => all.map((address) => ({ device, address })));
    const gateways = here.filter(isGateway).map(({ network }) => bridgeOf(network));
    await kernel.set("gateway", gatewayState(addresses, gateways, this.#deps.ingress.isNode));
    for (const [bridge, all] of next) {
      if (all.every((address) => this.#declared.get(bridge)?.includes(address))) continue;
      await announceAddresses(bridge);
    }
    this.#declared = next;
  }

  #dualStackNow(): string {
    const { networks } = this.#deps;
    const names = networks.usedHere().map(({ name }) => name);
    return names.filter((name) => networks.hasIpv6(name)).join();
  }

  async #addressesOf(network: number, held: readonly HeldAddress[]): Promise<readonly string[]> {
    const ipv4 = held.filter((one) => !isOwn(one)).map(({ cidr }) => formatCidr(cidr));
    // A runtime may ask for IPv6 where the network does not, and needs a gateway then.
    const name = this.#deps.networks.find(network)?.name;
    const dual = name !== undefined && this.#deps.networks.hasIpv6(name) ? held : held.filter(isGateway);
    const ipv6 = await this.ipv6For(dual.map(({ cidr }) => cidr));
    // For a packet that it forwards, Linux sends neighbour solicitations from a link-local address or not at all.
    return ipv6.length === 0 ? ipv4 : [...ipv4, `${linkLocalOfMac(this.#deps.mac)}/64`, ...ipv6];
  }

  async #translate(): Promise<void> {
    const entering = distinctSubnets(this.exposed().map(({ cidr }) => cidr));
    const leaving = distinctSubnets([...entering, ...this.#masqueraded]);
    const { isNode } = this.#deps.ingress;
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
