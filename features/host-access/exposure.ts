/**
 * Manages the addresses at which the mesh reaches the host: its own address after `weave expose` (host-address.ts),
 * further addresses given to that command, and the gateway addresses of CNI networks. IPAM stores them, so the bridge
 * gets them again after a restart or a reboot (bridge-addresses.ts).
 *
 * An exposed address keeps the bridge of a separate network on this host. A gateway address does not: it stays
 * allocated while the bridge is absent, and is released when the mesh no longer has the network.
 */

import type { AddressRequest } from "../../api/address-notation.ts";
import type { ExposeRequest } from "../../api/containers.ts";
import { apiError } from "../../api/error.ts";
import type { Parsed } from "../../api/schema.ts";
import {
  type Cidr,
  cidrContains,
  formatCidr,
  formatIpv4,
  type Ipv4,
  parseAddressWithPrefix,
  parseIpv4,
  subnetOf,
} from "../../base/address.ts";
import { BackgroundJobs } from "../../base/background-jobs.ts";
import { event } from "../../base/machine.ts";
import { isPrivateNetwork } from "../../base/public-address.ts";
import { bridgeOf, defaultNetwork } from "../../host/devices/network-devices.ts";
import { oneAtATime } from "../../host/serialize.ts";
import type { AddressOwner } from "../../ipam-crdt/ipam-types.ts";
import { covers, rangeOfCidr } from "../../ipam-crdt/range.ts";
import { addressRequestsOf, granted } from "../containers/address-requests.ts";
import { claimTimeoutMs, claimWaitMs } from "../containers/adoption.ts";
import { type Gateways, gatewaysAt } from "../containers/dual-address.ts";
import { exposedOwner, gatewayOwner, hostAddressIn } from "../containers/owners.ts";
import { assertOutsideOthers, requestIn } from "../containers/placement.ts";
import { defaultNetworkName, type Network } from "../networks/network.ts";
import { BridgeAddresses, type BridgeAddressesDeps, isGateway, isOwn } from "./bridge-addresses.ts";
import { type HostAddress, hostAddressLabel } from "./host-address.ts";
import { assertOrigins } from "./ingress.ts";
import type { HostAccessPlatform } from "./platform.ts";

interface ExposureDeps extends BridgeAddressesDeps {
  readonly hostAddress: Pick<
    HostAddress,
    | "takeDespiteUnderlay"
    | "assertRangeAccepted"
    | "assertRangeOutsideOwnRoutes"
    | "routeAroundRange"
    | "allocated"
    | "applied"
  >;
}

const ownerIn = (network: number, container: string): AddressOwner => ({ container, interface: bridgeOf(network) });
const holderOf = ({ name }: Network) => `the address added by weave expose --network ${name}`;

export class Exposure {
  readonly name = "exposure";
  readonly #deps: ExposureDeps;
  readonly #bridges: BridgeAddresses;
  readonly #claims = new BackgroundJobs("the claims for this host's gateway addresses");
  readonly #oneHideAtATime = oneAtATime();
  /** The address of each request for a gateway, so that a starting container causes no allocation. */
  readonly #gateways = new Map<string, Promise<Cidr>>();

  constructor(deps: ExposureDeps) {
    this.#deps = deps;
    this.#bridges = new BridgeAddresses(deps);
    deps.barrier.track(this.#claims);
  }

  /** Restores the host's addresses and NAT rules. A failure does not stop the launch. */
  async begin(): Promise<void> {
    if (this.#deps.ipam().mode !== "routed") await this.#restore().catch(this.#notBegun);
    await this.#bridges.begin();
  }

  /**
   * Resolves when the firewall and NAT rules match the host's current addresses, origins and role in a cluster.
   * @throws HOST_NFTABLES_REFUSED, HOST_NETLINK_REFUSED
   */
  async applied(): Promise<void> {
    await this.#bridges.applied();
    await this.#deps.ingress.applied();
  }

  /**
   * Implements `weave expose`: gives the host the requested addresses, by default `net:default`. A repeated request
   * gets the same addresses. `from` replaces the list of interfaces and networks that may connect to containers through
   * this host. If `from` is absent, that list stays.
   */
  async expose(
    { addresses: texts, network: name, from }: Parsed<typeof ExposeRequest>,
    signal?: AbortSignal,
  ): Promise<{ readonly addresses: readonly Cidr[]; readonly from: readonly string[] }> {
    const { networks, ingress } = this.#deps;
    assertOrigins(from ?? []);
    const network = networks.get(name ?? defaultNetworkName);
    const addressRequests = addressRequestsOf(texts).map((requested) => requestIn(network, requested));
    for (const requested of addressRequests) assertOutsideOthers(network, requested, networks.usedHere());
    const taken: Cidr[] = [];
    await networks.hold(network.name, holderOf(network));
    try {
      for (const requested of addressRequests) taken.push(await this.#open(network, requested, signal));
    } finally {
      await this.#releaseIfHidden(network);
    }
    if (from !== undefined) ingress.setOrigins(bridgeOf(network.number), from);
    await this.applied();
    await this.#deps.allowForwarding();
    return { addresses: taken, from: ingress.originsOf(bridgeOf(network.number)) };
  }

  /**
   * Implements `weave hide`: removes the given exposed addresses, or all if `texts` is empty. Without `name`, it
   * applies to all networks.
   */
  async hide(texts: readonly string[], name?: string): Promise<readonly Cidr[]> {
    const { networks, ingress, isExposed, request } = this.#deps;
    const bridges = this.#bridges;
    const addressRequests = texts.length === 0 ? undefined : addressRequestsOf(texts);
    // Search the networks in use here first. After an admin has confined this host to other networks, the mesh may have
    // removed a network on which the host still has an address.
    const used = networks.usedHere();
    const meant = used.find((held) => held.name === name) ?? networks.get(name ?? defaultNetworkName);
    const hidden = bridges
      .exposed()
      .filter(({ network }) => name === undefined || network === meant.number)
      .filter(({ cidr }) => addressRequests?.some((requested) => means(requested, cidr, meant)) ?? true);
    const release = async () => {
      for (const { owner, network, cidr } of hidden) {
        if (networks.here().includes(network))
          await this.#deps.platform.closeWithoutAddress(this.#deps.kernel, owner.interface);
        if (isOwn({ owner })) isExposed.set(false);
        else await request({ kind: "release", owner, address: cidr.address });
        if (!this.#isExposedIn(network)) ingress.setOrigins(owner.interface, []);
      }
    };
    const addresses = hidden.map(({ cidr }) => cidr.address);
    await this.#oneHideAtATime(() => bridges.withdrawing(addresses, release));
    await this.#deps.hostAddress.applied();
    for (const { network } of hidden)
      await this.#releaseIfHidden(used.find(({ number }) => number === network) ?? networks.find(network));
    return hidden.map(({ cidr }) => cidr);
  }

  /**
   * Checks that the host can do without `weave route accept` for this network. Call it before root undoes that command.
   * @throws EXPOSE_REFUSED if an exposed or gateway address would keep the host's route to the mesh's range in place
   */
  async assertIndependentOf(accepted: Cidr): Promise<void> {
    const { range } = this.#deps.settings();
    if (!covers(rangeOfCidr(accepted), rangeOfCidr(range))) return;
    if (isPrivateNetwork(range) && (await this.#deps.hostAddress.routeAroundRange()) === undefined) return;
    const held = this.#bridges.held().filter(({ cidr }) => cidrContains(range, cidr.address));
    const obstacle = held.find(isGateway) ?? held[0];
    if (obstacle === undefined) return;
    const reason = isGateway(obstacle)
      ? "is a gateway for podman or CNI containers. Only weave reset can remove that address"
      : "is exposed. Run weave hide first";
    throw apiError(
      "EXPOSE_REFUSED",
      `cannot decline ${formatCidr(accepted)}: this host's address ${formatCidr(obstacle.cidr)} ${reason}`,
    );
  }

  /**
   * Returns each exposed address with the sources that `--from` allows on its network. Callers compare two results to
   * detect a change.
   */
  declared(): readonly unknown[] {
    return this.#bridges.exposed().map(({ cidr, owner }) => [cidr, this.#deps.ingress.originsOf(owner.interface)]);
  }

  /**
   * Returns the networks on which the host is exposed, each with the sources of `--from`. The default network counts
   * only if the host's own address is exposed, because that is what `weave expose` without an address does there.
   */
  exposedNetworks(): readonly { readonly number: number; readonly from: readonly string[] }[] {
    const exposed = this.#bridges.exposed().filter((held) => held.network !== defaultNetwork || isOwn(held));
    return Array.from(new Set(exposed.map(({ network }) => network)), (number) => ({
      number,
      from: this.#deps.ingress.storedOriginsOf(bridgeOf(number)),
    }));
  }

  /** Returns the subnets that the host masquerades. */
  translation(): BridgeAddresses["translation"] {
    return this.#bridges.translation;
  }

  /**
   * Gives the host an address that containers can use as their gateway, and returns it.
   * @param masquerade whether the containers' traffic that leaves the mesh gets the host's address as its source
   */
  async gateway(requested: AddressRequest, masquerade: boolean, name?: string): Promise<Gateways> {
    const network = this.#deps.networks.get(name ?? defaultNetworkName);
    const ipv4 = await this.#gatewayAddress(requested, network);
    if (masquerade) this.#bridges.masquerade([ipv4]);
    await this.#bridges.readIpv6Forwarding();
    await this.#bridges.applied();
    return gatewaysAt({ ipv4, ipv6: (await this.#bridges.ipv6For([ipv4]))[0] });
  }

  /** The address at which a Kubernetes node is its pods' gateway. @throws as `gateway` */
  async nodeAddress(): Promise<Cidr> {
    const subnet = this.#deps.settings().defaultSubnet;
    const { ipv4 = "" } = await this.gateway({ kind: "subnet", subnet }, false);
    return { ...subnet, address: parseIpv4(ipv4) as Ipv4 };
  }

  /**
   * The addresses of a Kubernetes node on the default network, with prefix length. The first of each family is its
   * pods' gateway.
   */
  async nodeAddresses(): Promise<readonly string[]> {
    const gateway = await this.nodeAddress();
    // A host that is also a Kubernetes node sends from its own mesh address. Include that address, so that the
    // cluster's policies recognize these packets as the node's.
    const own = this.#deps.hasNodeRole(this.#deps.self) ? hostAddressIn(this.#deps.ipam()) : undefined;
    const held = [gateway, ...this.#heldIn(defaultNetwork)];
    const ipv6 = await this.#bridges.ipv6For(this.#deps.networks.hasIpv6() ? held : [gateway]);
    return [...new Set([...[...held, ...(own ? [own] : [])].map(formatCidr), ...ipv6])];
  }

  /** Exposes the host's own address if the request refers to it. Otherwise allocates a further address to expose. */
  async #open(network: Network, requested: AddressRequest, signal: AbortSignal | undefined): Promise<Cidr> {
    const own = hostAddressIn(this.#deps.ipam());
    const meansOwn = requested.kind === "default" || (own !== undefined && means(requested, own, network));
    if (network.number !== defaultNetwork || !meansOwn)
      return this.#take(ownerIn(network.number, exposedOwner), requested, signal);
    this.#assertBridged();
    return this.#deps.hostAddress.takeDespiteUnderlay(() => {
      if (signal?.aborted === true) throw apiError("API_TIMEOUT", "the client disconnected");
      this.#deps.isExposed.set(true);
    });
  }

  async #gatewayAddress(requested: AddressRequest, network: Network): Promise<Cidr> {
    const key = JSON.stringify([requested, network.number, network.subnet]);
    const known = this.#gateways.get(key);
    if (known !== undefined) {
      const address = await known;
      // The address is released with its network, which may have been created again since.
      if (this.#heldIn(network.number).some((held) => held.address === address.address)) return address;
      if (this.#gateways.get(key) === known) this.#gateways.delete(key);
    }
    const allocated = this.#gateways.getOrInsertComputed(key, () => this.#allocateGateway(requested, network));
    // Do not cache a failure, so that the next caller tries again.
    allocated.catch(() => this.#gateways.delete(key));
    return allocated;
  }

  /** There is no abort signal, because several callers may wait for one gateway. */
  async #allocateGateway(requested: AddressRequest, network: Network): Promise<Cidr> {
    const wanted = requestIn(network, requested);
    if (wanted.kind !== "exact")
      await this.#assertDrawsNoTraffic(
        wanted.kind === "subnet" ? wanted.subnet : this.#deps.settings().defaultSubnet,
        network,
      );
    return this.#take(ownerIn(network.number, gatewayOwner), wanted);
  }

  /**
   * Refuses a gateway address whose connected route would divert the host's other traffic into the mesh. The check is
   * needed because the subnet was chosen by an admin of the mesh, not by this host's root
   * (mesh/members/README.md#limits-set-by-root).
   * @throws EXPOSE_REFUSED
   */
  async #assertDrawsNoTraffic(subnet: Cidr, network: Network): Promise<void> {
    // On a Kubernetes node no check is needed, because the node's root has configured the range.
    if (this.#deps.ingress.isNode) return;
    if (this.#heldIn(network.number).some((held) => covers(rangeOfCidr(subnetOf(held)), rangeOfCidr(subnet)))) return;
    const command = network.number === defaultNetwork ? "weave expose" : `weave expose --network ${network.name}`;
    const refusal = (traffic: string) =>
      apiError(
        "EXPOSE_REFUSED",
        `this host cannot be the gateway for ${formatCidr(subnet)}: ${traffic} would be routed into the mesh. To assign an address anyway, run ${command}`,
      );
    const route = await this.#deps.platform.routeCovering(subnet);
    if (route !== undefined && route.to.prefixLength > this.#deps.settings().range.prefixLength)
      throw refusal(`some of its traffic to ${formatCidr(route.to)} on ${route.device}`);
    // If the host has its own address on the mesh, it routes the whole range to the mesh already.
    if (hostAddressIn(this.#deps.ipam()) !== undefined) return;
    await this.#deps.hostAddress.assertRangeOutsideOwnRoutes();
    const server = await nameServerDrawnBy(this.#deps.platform, subnet);
    if (server !== undefined) throw refusal(`queries to its DNS server ${formatIpv4(server)}`);
  }

  async #take(owner: AddressOwner, requested: AddressRequest, signal?: AbortSignal): Promise<Cidr> {
    this.#assertBridged();
    if (requested.kind === "exact")
      await assertUnusedElsewhere(this.#deps.platform, requested.address, this.#deps.settings().range);
    else this.#deps.hostAddress.assertRangeAccepted();
    const [address] = await this.#bridges.allocating(() => granted(this.#deps.request, owner, requested, signal));
    return address as Cidr;
  }

  async #releaseIfHidden(network: Network | undefined): Promise<void> {
    if (network && !this.#isExposedIn(network.number)) await this.#deps.networks.release(holderOf(network));
  }

  async #restore(): Promise<void> {
    const { networks, endpoints } = this.#deps;
    this.#bridges.masquerade(endpoints.all().flatMap(({ addresses, masquerade }) => (masquerade ? addresses : [])));
    for (const network of new Set(this.#bridges.exposed().flatMap((held) => networks.find(held.network) ?? [])))
      await networks.hold(network.name, holderOf(network)).catch(this.#notBegun);
    for (const network of networks.here()) await this.#claimGateways(network);
  }

  /**
   * Claims the bridge's addresses that IPAM does not know. After the router has lost its state, containers still use
   * them as their gateway.
   */
  async #claimGateways(network: number): Promise<void> {
    const known = new Set(this.#heldIn(network).map(formatCidr));
    for (const found of await this.#deps.platform.listAddresses(bridgeOf(network))) {
      const address = parseAddressWithPrefix(found.address);
      if (address === undefined || found.label === hostAddressLabel) continue;
      if (known.has(formatCidr(address)) || !cidrContains(this.#deps.settings().range, address.address)) continue;
      const facts = { container: gatewayOwner, address: formatCidr(address) };
      const claim = this.#deps
        .request({ kind: "claim", owner: ownerIn(network, gatewayOwner), address }, claimTimeoutMs)
        .catch(({ message }: Error) => this.#deps.event(event("warn", "claim-refused", { ...facts, reason: message })));
      this.#claims.add(Promise.race([claim, this.#deps.clock.sleep(claimWaitMs)]));
    }
  }

  readonly #notBegun = ({ message }: Error) =>
    this.#deps.event(event("warn", "exposure-not-begun", { reason: message }));

  #heldIn(network: number): readonly Cidr[] {
    return this.#bridges.held().flatMap((held) => (held.network === network ? [held.cidr] : []));
  }

  #isExposedIn(network: number): boolean {
    return this.#bridges.exposed().some((held) => held.network === network);
  }

  /**
   * In a routed mesh, firewall rules keep containers from reaching the host or routing through it
   * (datapath/kernel/routed-rules.ts).
   */
  #assertBridged(): void {
    if (this.#deps.settings().isRouted)
      throw apiError("EXPOSE_REFUSED", "a host cannot have a mesh address in a routed mesh (--mode routed)");
  }
}

/**
 * Refuses an address that lies in the network of another interface. On the bridge, the address would cut the host off
 * from that network, and would do so again after each launch. Routes that are wider than the mesh's range are ignored,
 * because the range was chosen in spite of them (router/config/first-boot-options.ts).
 */
async function assertUnusedElsewhere(platform: HostAccessPlatform, wanted: Cidr, range: Cidr): Promise<void> {
  const longerThan = cidrContains(range, wanted.address) ? range.prefixLength - 1 : 0;
  const routes = await platform.routesOverlapping({ address: wanted.address, prefixLength: 32 });
  const taken = routes.find(({ destination }) => Number(destination.split("/")[1]) > longerThan);
  if (taken === undefined) return;
  const { destination, device } = taken;
  const text = `${formatCidr(wanted)} is in ${destination}, which this host reaches through ${device}; choose an unused address`;
  throw apiError("EXPOSE_REFUSED", text, { address: formatCidr(wanted), destination, device });
}

/**
 * Returns a DNS server of the host whose traffic a route to the subnet would capture, because no route with a longer
 * prefix covers it.
 */
async function nameServerDrawnBy(platform: HostAccessPlatform, subnet: Cidr): Promise<Ipv4 | undefined> {
  const servers = platform.nameServers().filter((server) => cidrContains(subnet, server));
  if (servers.length === 0) return undefined;
  const longer = (await platform.ownNetworks()).filter(({ prefixLength }) => prefixLength > subnet.prefixLength);
  return servers.find((server) => !longer.some((own) => cidrContains(own, server)));
}

function means(requested: AddressRequest, held: Cidr, network: Network): boolean {
  if (requested.kind === "exact") return requested.address.address === held.address;
  return formatCidr(subnetOf(held)) === formatCidr(requested.kind === "subnet" ? requested.subnet : network.subnet);
}
