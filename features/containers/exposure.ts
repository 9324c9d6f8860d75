/**
 * Addresses at which the mesh reaches the host: its own after `weave expose` (host-address.ts), further ones of that command, and the
 * gateways of CNI networks. Address management stores them, so the bridge gets them again after a restart or a reboot
 * (bridge-addresses.ts).
 *
 * An exposed address keeps a separate network on this host. A gateway does not: its address waits for the bridge, and is released when
 * the mesh no longer has the network.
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
import { event } from "../../base/machine.ts";
import { isPrivateNetwork } from "../../base/private-networks.ts";
import type { Millis } from "../../base/time.ts";
import { closeWithoutAddress } from "../../host/bridge.ts";
import { listAddresses } from "../../host/netlink/address.ts";
import { bridgeOf, defaultNetwork } from "../../host/network-devices.ts";
import { ipv4NameServers } from "../../host/resolved.ts";
import { ownNetworks, routeCovering, routesOverlapping } from "../../host/route.ts";
import { oneAtATime } from "../../host/serialize.ts";
import type { AddressOwner } from "../../ipam-crdt/ipam-types.ts";
import { covers, rangeOf } from "../../ipam-crdt/range.ts";
import { defaultNetworkName, type Network } from "../networks/network.ts";
import { addressRequestsOf, granted } from "./address-requests.ts";
import { BridgeAddresses, type BridgeAddressesDeps, isGateway, isOwn } from "./bridge-addresses.ts";
import { forwardsIpv6, type Gateways, gatewaysAt } from "./gateway.ts";
import { type HostAddress, hostLabel } from "./host-address.ts";
import { assertOrigins } from "./ingress.ts";
import { exposedKey, exposedOwner, gatewayOwner, hostAddressIn } from "./owners.ts";
import { assertOutsideOthers, requestIn } from "./placement.ts";

interface ExposureDeps extends BridgeAddressesDeps {
  readonly hostAddress: Pick<
    HostAddress,
    | "takeDespiteUnderlay"
    | "assertRangeAccepted"
    | "assertRangeOutsideOwnRoutes"
    | "routeAroundRange"
    | "reconcile"
    | "releaseIfUnused"
  >;
}

const ownerIn = (network: number, container: string): AddressOwner => ({ container, interface: bridgeOf(network) });
const holderOf = ({ name }: Network) => `the address of weave expose --network ${name}`;
/** A launch may wait long for a ring; the claims wait with it. */
const claimTimeoutMs: Millis = 3_600_000;

export class Exposure {
  readonly name = "exposure";
  readonly #deps: ExposureDeps;
  readonly #bridges: BridgeAddresses;
  readonly #serialize = oneAtATime();
  /** Gateways that are ready, by request; forgotten when the host's settings change. */
  readonly #gateways = new Map<string, Promise<Gateways>>();
  /** The separate networks in which this host has a gateway. */
  #withGateway = new Set<number>();

  constructor(deps: ExposureDeps) {
    this.#deps = deps;
    this.#bridges = new BridgeAddresses(deps);
    deps.networks.watch(() => this.#reconcile());
  }

  /** Restores the host's addresses and translations. A failure is reported, and retried after the next change in the kernel. */
  async begin(): Promise<void> {
    if (!this.#isRouted) await this.#restore().catch(this.#notBegun);
    this.#deps.kernel.watch(async () => {
      if (this.#isRouted || (await this.#bridges.isCurrent())) return;
      this.#gateways.clear();
      await this.#reconcile();
    });
  }

  /** Shared values changed, so a network may be gone, or have IPv6. */
  update(): void {
    if (this.#bridges.hasOtherFamilies) this.#reconcile().catch(this.#notBegun);
    this.#releaseOrphanedGateways().catch(({ message }: Error) =>
      this.#deps.event(event("warn", "gateway-not-released", { reason: message })),
    );
  }

  /**
   * Gives the host addresses as users write them (`net:default` when none); repeats give the same. `from` replaces the
   * interfaces and networks that may connect to containers through this host; absent: no change.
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
    await this.#reconcile();
    await this.#deps.allowForwarding();
    return { addresses: taken, from: ingress.originsOf(bridgeOf(network.number)) };
  }

  /** Takes exposed addresses away: those given, or all; without `name` in all networks. */
  async hide(texts: readonly string[], name?: string): Promise<readonly Cidr[]> {
    const { networks, ingress, store, request } = this.#deps;
    const bridges = this.#bridges;
    const addressRequests = texts.length === 0 ? undefined : addressRequestsOf(texts);
    // The mesh may have removed a network that this host still holds, after an admin has confined the host to others.
    const used = networks.usedHere();
    const meant = used.find((held) => held.name === name) ?? networks.get(name ?? defaultNetworkName);
    const hidden = bridges
      .exposed()
      .filter(({ network }) => name === undefined || network === meant.number)
      .filter(({ cidr }) => addressRequests?.some((requested) => means(requested, cidr, meant)) ?? true);
    await this.#serialize(async () => {
      const addresses = new Set(hidden.map(({ cidr }) => cidr.address));
      await bridges.declare(bridges.held().filter(({ cidr }) => !addresses.has(cidr.address)));
      for (const { owner, network, cidr } of hidden) {
        if (networks.here().includes(network)) await closeWithoutAddress(owner.interface);
        if (isOwn({ owner })) store.write([{ key: exposedKey, value: undefined }]);
        else await request({ kind: "release", owner, address: cidr.address });
        if (!this.#isExposedIn(network)) ingress.setOrigins(owner.interface, []);
      }
      await bridges.reconcile();
      await this.#deps.hostAddress.releaseIfUnused();
    });
    for (const { network } of hidden)
      await this.#releaseIfHidden(used.find(({ number }) => number === network) ?? networks.find(network));
    return hidden.map(({ cidr }) => cidr);
  }

  /** Call it before root's acceptance of the network ends. @throws EXPOSE_REFUSED if an address here would keep its route to the range */
  async assertIndependentOf(accepted: Cidr): Promise<void> {
    const { range } = this.#deps.settings();
    if (!covers(rangeOf(accepted), rangeOf(range))) return;
    if (isPrivateNetwork(range) && (await this.#deps.hostAddress.routeAroundRange()) === undefined) return;
    const held = this.#bridges.held().filter(({ cidr }) => cidrContains(range, cidr.address));
    const obstacle = held.find(isGateway) ?? held[0];
    if (obstacle === undefined) return;
    const reason = isGateway(obstacle)
      ? "is a gateway for containers of podman or CNI. Only weave reset removes that address"
      : "is exposed. Run weave hide first";
    throw apiError(
      "EXPOSE_REFUSED",
      `cannot take back the acceptance of ${formatCidr(accepted)}: this host's address ${formatCidr(obstacle.cidr)} ${reason}`,
    );
  }

  /** The exposed addresses, each with the origins of its network. */
  declared(): readonly unknown[] {
    return this.#bridges.exposed().map(({ cidr, owner }) => [cidr, this.#deps.ingress.originsOf(owner.interface)]);
  }

  /** The networks on which a plain `weave expose` would open nothing more, each with its origins from `--from`. */
  exposedNetworks(): readonly { readonly number: number; readonly from: readonly string[] }[] {
    const exposed = this.#bridges.exposed().filter((held) => held.network !== defaultNetwork || isOwn(held));
    return Array.from(new Set(exposed.map(({ network }) => network)), (number) => ({
      number,
      from: this.#deps.ingress.storedOriginsOf(bridgeOf(number)),
    }));
  }

  /** The host's address for containers. `masquerade`: their traffic beyond the mesh gets the host's address. */
  async gateway(requested: AddressRequest, masquerade: boolean, name?: string): Promise<Gateways> {
    const network = this.#deps.networks.get(name ?? defaultNetworkName);
    // The kernel's notice of a change may be a moment late.
    const withIpv6 = await forwardsIpv6(this.#deps.mtu);
    const key = JSON.stringify([requested, masquerade, withIpv6, network.number, network.subnet]);
    const known = this.#gateways.get(key) ?? this.#addGateway(requested, masquerade, network);
    this.#gateways.set(key, known);
    // The next caller tries again.
    known.catch(() => this.#gateways.delete(key));
    return known;
  }

  /** The address at which a Kubernetes node is its pods' gateway. @throws as `gateway` */
  async nodeAddress(): Promise<Cidr> {
    const subnet = this.#deps.settings().defaultSubnet;
    const { ipv4 = "" } = await this.gateway({ kind: "subnet", subnet }, false);
    return { ...subnet, address: parseIpv4(ipv4) as Ipv4 };
  }

  /** The open addresses of the host on the default network, with prefix length. */
  async addresses(): Promise<readonly string[]> {
    const own = this.#heldIn(defaultNetwork);
    return [...own.map(formatCidr), ...(await this.#bridges.ipv6For(this.#deps.networks.hasIpv6() ? own : []))];
  }

  #reconcile(): Promise<void> {
    return this.#serialize(() => {
      const gateways = this.#bridges.held().filter((one) => isGateway(one) && one.network !== defaultNetwork);
      this.#withGateway = new Set(gateways.map(({ network }) => network));
      return this.#bridges.reconcile();
    });
  }

  /** Opens the host's own address if the request means it, or else takes another one. */
  async #open(network: Network, requested: AddressRequest, signal: AbortSignal | undefined): Promise<Cidr> {
    const own = hostAddressIn(this.#deps.ipam());
    const meansOwn = requested.kind === "default" || (own !== undefined && means(requested, own, network));
    if (network.number !== defaultNetwork || !meansOwn)
      return this.#take(ownerIn(network.number, exposedOwner), requested, signal);
    this.#assertBridged();
    const address = await this.#deps.hostAddress.takeDespiteUnderlay();
    if (signal?.aborted === true) throw apiError("API_TIMEOUT", "the caller went away");
    this.#deps.store.write([{ key: exposedKey, value: Uint8Array.of(1) }]);
    return address;
  }

  /** It has no abort signal, because several callers wait for one gateway. */
  async #addGateway(requested: AddressRequest, masquerade: boolean, network: Network): Promise<Gateways> {
    const wanted = requestIn(network, requested);
    if (wanted.kind !== "exact")
      await this.#assertDrawsNoTraffic(
        wanted.kind === "subnet" ? wanted.subnet : this.#deps.settings().defaultSubnet,
        network,
      );
    const ipv4 = await this.#take(ownerIn(network.number, gatewayOwner), wanted);
    if (masquerade) this.#bridges.masquerade([ipv4]);
    await this.#reconcile();
    return gatewaysAt({ ipv4, ipv6: (await this.#bridges.ipv6For([ipv4]))[0] });
  }

  /** An admin chose the subnet, and the gateway's address comes with a route to it (decision 0160). @throws EXPOSE_REFUSED */
  async #assertDrawsNoTraffic(subnet: Cidr, network: Network): Promise<void> {
    // The root of a Kubernetes node has configured the range.
    if (this.#deps.ingress.isNode) return;
    if (this.#heldIn(network.number).some((held) => covers(rangeOf(subnetOf(held)), rangeOf(subnet)))) return;
    const command = network.number === defaultNetwork ? "weave expose" : `weave expose --network ${network.name}`;
    const refusal = (traffic: string) =>
      apiError(
        "EXPOSE_REFUSED",
        `this host cannot be the gateway of ${formatCidr(subnet)}: ${traffic} would go to the mesh. ${command} takes an address anyway`,
      );
    const route = await routeCovering(subnet);
    if (route !== undefined && route.to.prefixLength > this.#deps.settings().range.prefixLength)
      throw refusal(`a part of its traffic to ${formatCidr(route.to)} on ${route.device}`);
    // With the host's own address, the whole range has a route already.
    if (hostAddressIn(this.#deps.ipam()) !== undefined) return;
    await this.#deps.hostAddress.assertRangeOutsideOwnRoutes();
    const server = await nameServerDrawnBy(subnet);
    if (server !== undefined) throw refusal(`the queries for its name server ${formatIpv4(server)}`);
  }

  async #take(owner: AddressOwner, requested: AddressRequest, signal?: AbortSignal): Promise<Cidr> {
    this.#assertBridged();
    if (requested.kind === "exact") await assertUnusedElsewhere(requested.address, this.#deps.settings().range);
    else this.#deps.hostAddress.assertRangeAccepted();
    const [address] = await granted(this.#deps.request, owner, requested, signal);
    // The host sends from the address of a subnet that the bridge got first.
    await this.#deps.hostAddress.reconcile();
    return address as Cidr;
  }

  async #releaseIfHidden(network: Network | undefined): Promise<void> {
    if (network && !this.#isExposedIn(network.number)) await this.#deps.networks.release(holderOf(network));
  }

  async #releaseOrphanedGateways(): Promise<void> {
    const { networks, request } = this.#deps;
    for (const network of this.#withGateway) {
      if (networks.find(network) !== undefined || networks.here().includes(network)) continue;
      this.#withGateway.delete(network);
      this.#gateways.clear();
      await request({ kind: "release", owner: ownerIn(network, gatewayOwner), address: undefined });
    }
  }

  async #restore(): Promise<void> {
    const { networks, endpoints } = this.#deps;
    this.#bridges.masquerade(endpoints.all().flatMap(({ addresses, masquerade }) => (masquerade ? addresses : [])));
    for (const network of new Set(this.#bridges.exposed().flatMap((one) => networks.find(one.network) ?? [])))
      await networks.hold(network.name, holderOf(network)).catch(this.#notBegun);
    for (const network of networks.here()) await this.#claimGateways(network);
    await this.#reconcile();
  }

  /** For a router that lost its state: containers have the bridge's addresses as their gateway. */
  async #claimGateways(network: number): Promise<void> {
    const known = new Set(this.#heldIn(network).map(formatCidr));
    for (const found of await listAddresses(bridgeOf(network))) {
      const address = parseAddressWithPrefix(found.address);
      if (address === undefined || found.label === hostLabel) continue;
      if (known.has(formatCidr(address)) || !cidrContains(this.#deps.settings().range, address.address)) continue;
      const facts = { container: gatewayOwner, address: formatCidr(address) };
      this.#deps.request({ kind: "claim", owner: ownerIn(network, gatewayOwner), address }, claimTimeoutMs).then(
        () => this.#reconcile().catch(this.#notBegun),
        ({ message }: Error) => this.#deps.event(event("warn", "claim-refused", { ...facts, reason: message })),
      );
    }
  }

  readonly #notBegun = ({ message }: Error) =>
    this.#deps.event(event("warn", "exposure-not-begun", { reason: message }));

  #heldIn(network: number): readonly Cidr[] {
    return this.#bridges.held().flatMap((one) => (one.network === network ? [one.cidr] : []));
  }

  #isExposedIn(network: number): boolean {
    return this.#bridges.exposed().some((one) => one.network === network);
  }

  /** In a routed mesh the guard keeps containers from reaching or routing by the host (datapath/kernel/routed-rules.ts). */
  get #isRouted(): boolean {
    return this.#deps.ipam().mode === "routed";
  }

  #assertBridged(): void {
    if (this.#deps.settings().isRouted)
      throw apiError("EXPOSE_REFUSED", "a host cannot have an address on a routed mesh (--mode routed)");
  }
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

/** A name server of the host that a route to the subnet would win, because the host has no longer prefix for it. */
async function nameServerDrawnBy(subnet: Cidr): Promise<Ipv4 | undefined> {
  const servers = ipv4NameServers().filter((server) => cidrContains(subnet, server));
  if (servers.length === 0) return undefined;
  const longer = (await ownNetworks()).filter(({ prefixLength }) => prefixLength > subnet.prefixLength);
  return servers.find((server) => !longer.some((own) => cidrContains(own, server)));
}

function means(requested: AddressRequest, held: Cidr, network: Network): boolean {
  if (requested.kind === "exact") return requested.address.address === held.address;
  return formatCidr(subnetOf(held)) === formatCidr(requested.kind === "subnet" ? requested.subnet : network.subnet);
}
