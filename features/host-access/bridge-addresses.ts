/**
 * Gives the bridges the addresses that the host has exposed or holds as a gateway (exposure.ts), in IPv4 and IPv6, and
 * writes the NAT rules of gateway.ts. Exposed subnets are masqueraded in both directions. Subnets of CNI networks with
 * `ipMasq` are masqueraded only towards the outside, so that services see the containers' addresses.
 */

import { isDeepStrictEqual } from "node:util";
import { type Cidr, formatCidr, type Ipv4, subnetOf } from "../../base/address.ts";
import type { Controller } from "../../base/controller.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { derived, Variable } from "../../base/input.ts";
import { ipv6Of, linkLocalOfMac } from "../../base/ipv6.ts";
import { areSameItems } from "../../base/lists.ts";
import { anyBridge, bridgeOf, networkOfBridge } from "../../host/devices/network-devices.ts";
import type { AddressOwner } from "../../ipam-crdt/ipam-types.ts";
import type { DualAddress } from "../containers/dual-address.ts";
import type { ExposedFlag } from "../containers/exposed-flag.ts";
import { exposedOwner, gatewayOwner, hostOwner } from "../containers/owners.ts";
import type { FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { gatewayState, type SourceNat, sourceNatTable } from "./gateway.ts";
import type { HostAddress } from "./host-address.ts";
import type { Ingress } from "./ingress.ts";
import type { HostAccessPlatform } from "./platform.ts";

export interface BridgeAddressesDeps extends FeatureContext {
  readonly platform: HostAccessPlatform;
  readonly networks: Networks;
  readonly ingress: Pick<
    Ingress,
    "apply" | "applied" | "declareAddresses" | "isNode" | "originsOf" | "storedOriginsOf" | "setOrigins"
  >;
  readonly isExposed: ExposedFlag;
  readonly hostAddress: Pick<HostAddress, "allocated">;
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

/** Keeps the bridges' addresses and NAT rules current. */
export class BridgeAddresses {
  readonly #deps: BridgeAddressesDeps;
  /** Subnets of CNI containers whose traffic leaves with the host's address. */
  readonly #masqueraded = new Variable<readonly Cidr[]>([], isDeepStrictEqual);
  /** The addresses that `withdrawing` keeps off the bridges, although they are still allocated. */
  readonly #withdrawn = new Variable<readonly Ipv4[]>([]);
  readonly #forwardsIpv6 = new Variable(false);
  readonly #sysctlReader: Controller;
  readonly #controller: Controller;
  /** The number of running `allocating` calls. */
  #allocating = 0;
  #translates = false;
  /** The subnets of the NAT rules that are in the kernel. */
  translation: Pick<SourceNat, "leaving" | "entering"> = { leaving: [], entering: [] };
  /** The addresses of each bridge. */
  #declared: ReadonlyMap<string, readonly string[]> = new Map();

  constructor(deps: BridgeAddressesDeps) {
    this.#deps = deps;
    const { networks, controllers, isExposed } = deps;
    const { ipam, owners, members } = deps.revisions;
    this.#sysctlReader = controllers.add({
      name: "the state of this host's IPv6 forwarding",
      warningKind: "addresses",
      inputs: { settings: deps.kernel.changes(({ settings }) => settings) },
      apply: () => this.readIpv6Forwarding(),
    });
    const held = derived({ ipam, isExposed }, () => this.held(), isDeepStrictEqual);
    const ofNetworks = { declared: networks.revision, bridges: networks.bridgesRevision, members };
    this.#controller = controllers.add({
      name: "this host's exposed addresses and gateways",
      warningKind: "addresses",
      inputs: {
        held,
        withdrawn: this.#withdrawn,
        masqueraded: this.#masqueraded,
        hasNodeRole: derived({ members }, () => deps.hasNodeRole(deps.self)),
        mesh: derived({ owners }, () => ({ ...deps.settings(), prefix: deps.ipam().ipv6Prefix }), isDeepStrictEqual),
        forwardsIpv6: this.#forwardsIpv6,
        bridges: networks.bridgesRevision,
        dualStack: derived(ofNetworks, () => this.#dualStack(), areSameItems),
        orphaned: derived({ held, ...ofNetworks }, ({ held }) => this.#orphanedAmong(held), isDeepStrictEqual),
      },
      apply: async ({ held, withdrawn, masqueraded, hasNodeRole, orphaned }) => {
        if (deps.ipam().mode === "routed") return;
        const wanted = held.filter(({ cidr }) => !withdrawn.includes(cidr.address));
        if (this.#allocating > 0) await this.#awaitHostAddress();
        await deps.ingress.apply();
        await this.#declare(wanted);
        await this.#translate(wanted, masqueraded, deps.ingress.isNode || hasNodeRole);
        for (const { owner } of orphaned) await deps.request({ kind: "release", owner, address: undefined });
      },
    });
    // A new bridge must have its gateway address before its first container starts.
    networks.watch(() => (this.#controller.isStarted ? this.applied() : undefined));
  }

  /** Restores the addresses and the NAT rules. A failure is reported and retried. */
  async begin(): Promise<void> {
    await this.#sysctlReader.start();
    await this.#controller.start();
  }

  /** Resolves when the bridges have the addresses of `held`. @throws HOST_NFTABLES_REFUSED, HOST_NETLINK_REFUSED */
  applied(): Promise<void> {
    return this.#controller.applied();
  }

  /**
   * Runs `allocate`, and lets the host's own address reach the bridge before the new one. Linux sends from the first
   * address that the bridge got in a subnet, and the host may get its own only when `allocate` has founded the mesh.
   */
  async allocating<Result>(allocate: () => Promise<Result>): Promise<Result> {
    this.#allocating++;
    try {
      const result = await allocate();
      await this.#awaitHostAddress();
      return result;
    } finally {
      this.#allocating--;
    }
  }

  /**
   * Takes the addresses off the bridges, and then runs `release`. In the opposite order, the ingress guard would stop
   * protecting an address that the bridge still has. Calls must not overlap.
   */
  async withdrawing(addresses: readonly Ipv4[], release: () => Promise<void>): Promise<void> {
    this.#withdrawn.set(addresses);
    try {
      await this.applied();
      await release();
    } finally {
      this.#withdrawn.set([]);
    }
    await this.applied();
  }

  /** Reads the sysctl now. The kernel's notification of a change may arrive a moment late. */
  async readIpv6Forwarding(): Promise<void> {
    this.#forwardsIpv6.set(await this.#deps.platform.forwardsIpv6(this.#deps.mtu));
  }

  /** Returns the exposed addresses and the gateway addresses that IPAM has allocated to this host. */
  held(): readonly HeldAddress[] {
    return this.#deps.ipam().allocations.flatMap(({ owner, addresses }) => {
      const isOpen = isOwn({ owner })
        ? this.#deps.isExposed.get()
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

  /** Makes traffic from the subnets of these addresses leave with the host's address. */
  masquerade(addresses: readonly Cidr[]): void {
    this.#masqueraded.set(distinctSubnets([...this.#masqueraded.get(), ...addresses]));
  }

  /** A gateway works without the host's own address, whose controller reports its failure. */
  #awaitHostAddress(): Promise<void> {
    return this.#deps.hostAddress.allocated().catch(() => ignoreError("controller-is-retried"));
  }

  /** Returns the gateway addresses of separate networks that the mesh no longer has. */
  #orphanedAmong(held: readonly HeldAddress[]): readonly HeldAddress[] {
    const { networks } = this.#deps;
    const isGone = (network: number) => !networks.here().includes(network) && networks.find(network) === undefined;
    return held.filter((address) => isGateway(address) && isGone(address.network));
  }

  /**
   * Gives the bridges the wanted addresses, removes those declared earlier, and announces new ones to the neighbours.
   */
  async #declare(wanted: readonly HeldAddress[]): Promise<void> {
    const { networks, ingress } = this.#deps;
    const next = new Map<string, readonly string[]>();
    const here = wanted.filter(({ network }) => networks.here().includes(network));
    for (const [network, held] of Map.groupBy(here, (address) => address.network))
      next.set(bridgeOf(network), await this.#addressesOf(network, held));
    const addresses = [...next].flatMap(([device, all]) => all.map((address) => ({ device, address })));
    const gateways = here.filter(isGateway).map(({ network }) => bridgeOf(network));
    const allocated = here.map(({ cidr }) => cidr);
    if (!(await ingress.declareAddresses("gateway", allocated, gatewayState(addresses, gateways, ingress.isNode))))
      return;
    for (const [bridge, all] of next) {
      if (all.every((address) => this.#declared.get(bridge)?.includes(address))) continue;
      await this.#deps.platform.announceAddresses(bridge);
    }
    this.#declared = next;
  }

  /** Returns the names of the separate networks on this host that have IPv6. */
  #dualStack(): readonly string[] {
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

  async #translate(wanted: readonly HeldAddress[], masqueraded: readonly Cidr[], isNode: boolean): Promise<void> {
    const entering = distinctSubnets(wanted.filter((held) => !isGateway(held)).map(({ cidr }) => cidr));
    const leaving = distinctSubnets([...entering, ...masqueraded]);
    const isNeeded = leaving.length > 0 || isNode;
    if (!isNeeded && !this.#translates) return;
    // Until the write has succeeded, the kernel may have the earlier rules or the new ones.
    this.#translates = true;
    const translated = async (subnet: Cidr): Promise<DualAddress> => ({
      ipv4: subnet,
      ipv6: (await this.ipv6For([subnet]))[0],
    });
    const translation = {
      range: await translated(this.#deps.settings().range),
      leaving: await Promise.all(leaving.map(translated)),
      entering: await Promise.all(entering.map(translated)),
      isNode,
    };
    await this.#deps.kernel.set("address translation", { tables: [sourceNatTable(anyBridge, translation)] });
    this.translation = translation;
    this.#translates = isNeeded;
  }
}

function distinctSubnets(addresses: readonly Cidr[]): readonly Cidr[] {
  return [...new Map(addresses.map(subnetOf).map((subnet) => [formatCidr(subnet), subnet])).values()];
}
