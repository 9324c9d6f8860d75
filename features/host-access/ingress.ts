/**
 * Keeps the firewall rules of ingress-rules.ts in step with the host's addresses on the mesh, its routes, and
 * `weave expose --from`.
 */

import { isDeepStrictEqual } from "node:util";
import { apiError } from "../../api/error.ts";
import { type Cidr, cidrContains, formatCidr, formatIpv4, isSameCidr, subnetOf } from "../../base/address.ts";
import { utf8Encode } from "../../base/bytes.ts";
import type { Controller } from "../../base/controller.ts";
import { derived, type Input, Revision, Variable } from "../../base/input.ts";
import { ipFamilies } from "../../base/ip.ts";
import { ipv6Of } from "../../base/ipv6.ts";
import { jsonIn } from "../../base/json/values.ts";
import { overlayBridge } from "../../host/devices/bridge.ts";
import { bridgeOf, networkOfBridge } from "../../host/devices/network-devices.ts";
import { mainTableRule } from "../../host/kernel/routing-rules.ts";
import type { KernelState } from "../../host/kernel/state.ts";
import { mainTable } from "../../host/netlink/route.ts";
import { rangesOf } from "../../ipam-crdt/range.ts";
import { cniPrefix, gatewayOwner, hostOwner, hostsPrefix } from "../containers/owners.ts";
import type { FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { FirewalldWatch } from "./firewalld-watch.ts";
import { forwardingOf, type Interfaces, noInterfaces } from "./forwarding-interfaces.ts";
import {
  hasPrivateGateway,
  type IngressGuard,
  ingressRules,
  ingressTable,
  isNetwork,
  isOrigin,
  markingTable,
  originsMax,
} from "./ingress-rules.ts";
import type { HostAccessPlatform } from "./platform.ts";

type IngressDeps = FeatureContext & {
  readonly platform: HostAccessPlatform;
  readonly networks: Pick<Networks, "here">;
  /** Whether the host is a dedicated Kubernetes node, with weave as its pod network. */
  readonly isNode: boolean;
  /** The file that records the interfaces on which weave has turned on forwarding (`RunPaths.forwarding`). */
  readonly forwardingFile: string;
  readonly isExposed: Input<boolean>;
  /** Returns the networks to which this host forwards as a gateway. Its owner calls `Ingress.apply` after a change. */
  readonly destinations: () => Promise<Destinations>;
};

export type Destinations = Pick<IngressGuard, "announced" | "twoWay" | "sites" | "approved" | "exitAddresses">;

const keyPrefix = "expose/from/";
/**
 * The priority of the routing rules that lead to the bridges. They come after the rules of gateway-routes.ts, which
 * keep containers with `--route` in their subnets.
 */
const bridgesPriority = 6792;
const protection = "the mesh ingress guard";

interface Facts {
  readonly addresses: ReturnType<typeof addressesOf>;
  readonly isExposed: boolean;
  readonly hasNodeRole: boolean;
  readonly published: Interfaces;
}

export class Ingress {
  readonly name = "ingress";
  readonly warningKind = "configuration";
  readonly isNode: boolean;
  readonly #deps: IngressDeps;
  /** The interfaces and networks of `weave launch --expose-from`. They apply to the default network. */
  readonly #origins: readonly string[];
  /** Advances when the result of `originsOf` has changed. */
  readonly originsRevision = new Revision();
  /** The bridges to which this host forwards the ports of `weave publish`. features/publish sets it. */
  readonly published = new Variable<Interfaces>(noInterfaces, isDeepStrictEqual);
  /**
   * The host's gateway roles as of the last change of the rules. `isExit` is true if the host has a public address
   * and the route `default`. `bridges` lists the bridges on which the host is its own containers' gateway.
   */
  readonly gatewayFor = new Variable<{ readonly isExit: boolean; readonly bridges: readonly string[] }>(
    { isExit: false, bridges: [] },
    isDeepStrictEqual,
  );
  /** The guard that is in the kernel. Undefined while the host has none. */
  guard: IngressGuard | undefined;
  readonly #servesDns: boolean;
  /**
   * Whether the host forwards for the mesh. The rules then depend on its other interfaces, and are rewritten when those
   * change.
   */
  #isForwarding = false;
  /** Advances when something that is not an input may have changed: `destinations`, or the bridges' addresses. */
  readonly #requests = new Revision();
  /** The owners of kernel state that gives a bridge an address. The kernel may not have that address yet. */
  readonly #addressOwners = new Set<string>();
  readonly #firewalld: FirewalldWatch;
  readonly #controller: Controller;

  constructor(deps: IngressDeps, origins: readonly string[], servesDns: boolean) {
    this.#deps = deps;
    this.#origins = origins;
    this.#servesDns = servesDns;
    this.isNode = deps.isNode;
    this.#firewalld = new FirewalldWatch(deps);
    const hostChanges = deps.kernel.changes(({ host, settings }) => host || settings);
    const { ipam, members } = deps.revisions;
    this.#controller = deps.controllers.add({
      name: protection,
      warningKind: "protection",
      inputs: {
        // IPAM's revision advances only when the allocation is on disk. A caller of `apply` may have seen it earlier.
        addresses: derived({ ipam, requests: this.#requests }, () => addressesOf(deps), isDeepStrictEqual),
        isExposed: deps.isExposed,
        hasNodeRole: derived({ members }, () => deps.hasNodeRole(deps.self)),
        published: this.published,
        firewalld: this.#firewalld.ports,
        origins: this.originsRevision,
        requests: this.#requests,
        interfaces: {
          get: () => (this.#isForwarding ? hostChanges.get() : undefined),
          watch: (changed) => hostChanges.watch(changed),
        },
      },
      apply: (values) => this.#write(values),
    });
  }

  /** Writes the rules. A failure aborts the launch, because the bridges must not get addresses without them. */
  async begin(): Promise<void> {
    await this.#firewalld.controller.start();
    await this.#controller.start();
    await this.applied();
  }

  /** Resolves when the rules match the addresses of IPAM's last notice. @throws HOST_NFTABLES_REFUSED */
  applied(): Promise<void> {
    return this.#controller.applied();
  }

  /**
   * Like `applied`, but also reads IPAM, `destinations` and the bridges again. Call it before a bridge gets an address,
   * and after a bridge has lost one.
   */
  apply(): Promise<void> {
    this.#requests.advance();
    return this.applied();
  }

  /**
   * Declares the kernel state with which `owner` puts the allocated `addresses` on bridges. Call `apply` first. The guard
   * is not removed until the owner has declared a state without addresses.
   * @returns false if IPAM has dropped one of the addresses meanwhile, as when the host leaves the mesh. Nothing is
   * declared then, because the guard may not cover that address.
   * @throws as `Kernel.set`
   */
  async declareAddresses(owner: string, addresses: readonly Cidr[], state: KernelState): Promise<boolean> {
    const allocated = addressesOf(this.#deps)?.own.flatMap((allocation) => allocation.addresses) ?? [];
    if (!addresses.every((address) => allocated.some((own) => isSameCidr(own, address)))) return false;
    if (addresses.length > 0) this.#addressOwners.add(owner);
    await this.#deps.kernel.set(owner, state);
    if (addresses.length === 0) this.#addressOwners.delete(owner);
    return true;
  }

  async #write({ addresses: held, isExposed, hasNodeRole, published }: Facts): Promise<void> {
    if (held === undefined) return this.#removeUnlessAddressed();
    const { own, delegated, range, ipv6Prefix } = held;
    const hidden = isExposed ? [] : own.filter(({ owner }) => owner.container === hostOwner.container);
    const textsOf = (held: typeof own) =>
      held.flatMap(({ addresses }) => addresses.map(({ address }) => formatIpv4(address)));
    const inBothFamilies = (cidr: Cidr) => [
      formatIpv4(cidr.address),
      ...(ipv6Prefix ? ipv6Of(ipv6Prefix, cidr).split("/", 1) : []),
    ];
    const onBridges = (held: typeof own) =>
      held.flatMap(({ owner, addresses }) =>
        addresses.flatMap(inBothFamilies).map((address) => ({ bridge: owner.interface, address })),
      );
    const gateways = own.filter(({ owner }) => owner.container === gatewayOwner);
    const outsideRange = own
      .flatMap(({ addresses }) => addresses)
      .filter(({ address }) => !cidrContains(range, address));
    const beyond = outsideRange.map(subnetOf).map(formatCidr);
    await this.#declare({
      // A host that is not exposed has an IPv6 address only for `weave publish`. Otherwise list only its IPv4 address.
      hidden: published.IPv6.length > 0 ? onBridges(hidden).map(({ address }) => address) : textsOf(hidden),
      published,
      exposed: onBridges(own.filter((allocation) => !hidden.includes(allocation) && !gateways.includes(allocation))),
      dnsAddresses: this.#servesDns ? textsOf(own.filter(({ owner }) => owner.interface === overlayBridge)) : [],
      ranges: rangesOf({ range, ipv6Prefix }),
      beyond,
      delegated: delegated.flatMap(inBothFamilies),
      origins: Object.fromEntries(own.map(({ owner }) => [owner.interface, this.originsOf(owner.interface)])),
      gateways: onBridges(gateways),
      isNode: this.isNode,
      hasNodeRole,
      mac: this.#deps.mac,
      ...(await this.#deps.destinations()),
    });
    await this.#keepFromVpns([...rangesOf({ range, ipv6Prefix }), ...beyond]);
  }

  /**
   * Adds routing rules that look up these networks in the main table, which has the bridges' routes. A VPN's rule might
   * otherwise capture them.
   */
  #keepFromVpns(networks: readonly string[]): Promise<void> {
    const routingRules = networks.map((to) => ({ ...mainTableRule(bridgesPriority, to), isOnlyBeforeCatchAll: true }));
    return this.#deps.kernel.set("routes to the bridges", { claims: { ruleTables: [mainTable] }, routingRules });
  }

  async #declare(guard: Omit<IngressGuard, "opened" | "openedBridges">): Promise<void> {
    const isReachable = !guard.isNode && guard.exposed.length + guard.sites.length > 0;
    const firewalld = await this.#firewalld.follow(isReachable ? guard.ranges : undefined);
    const origins = Object.values(guard.origins).flat();
    // Forward on all interfaces if the other end may be behind any of them: a routed network, a client of a published
    // port, or a server that local containers call.
    const needsAll =
      hasPrivateGateway(guard) || guard.announced.length + guard.published.IPv4.length > 0 || origins.some(isNetwork);
    this.#isForwarding = needsAll || origins.length > 0;
    const wanted = {
      IPv4: needsAll ? [...origins, ...(await this.#deps.platform.outsideInterfaces("IPv4"))] : origins,
      IPv6: guard.published.IPv6.length > 0 ? await this.#deps.platform.outsideInterfaces("IPv6") : [],
    };
    const entered = Object.keys(guard.origins).filter((bridge) => this.originsOf(bridge).length > 0);
    const forwarding = { ...guard.published, IPv4: [...entered, ...guard.published.IPv4] };
    const sysctls = Object.fromEntries(
      ipFamilies.flatMap((family) => forwarding[family].map((bridge) => [forwardingOf(bridge, family), "1"])),
    );
    await this.#deps.platform.forwardFrom(
      this.#deps.kernel,
      { ...wanted, IPv4: wanted.IPv4.filter((origin) => !isNetwork(origin)) },
      this.#deps.forwardingFile,
      async (opened) => {
        const names = [...opened.IPv4, ...opened.IPv6];
        const bridges = names.length === 0 ? [] : await this.#deps.platform.listBridges();
        const openedBridges = bridges.filter((name) => names.includes(name));
        const tables = ingressRules({ ...guard, opened, openedBridges, firewalld });
        await this.#deps.kernel.set(this.name, { protection, tables, sysctls });
        this.guard = { ...guard, opened, openedBridges, firewalld };
      },
    );
    const isExit = guard.exitAddresses.length > 0;
    this.gatewayFor.set({ isExit, bridges: guard.gateways.map(({ bridge }) => bridge) });
    // Switch hairpin mode on the TAP device, except on a dedicated Kubernetes node, where it is always on
    // (router/network/network.ts).
    if (!this.isNode)
      await this.#deps.platform.allowUTurns(guard.hasNodeRole || (isExit && guard.published.IPv4.length > 0));
  }

  warnings(): readonly string[] {
    if (this.#origins.length > 0 && this.#deps.ipam().mode === "routed")
      return ["--expose-from has no effect in a routed mesh. Use weave route add CIDR --two-way"];
    const { denyingRule, open = [] } = this.#firewalld.ports.get() ?? {};
    if (denyingRule === undefined || open.length > 0) return [];
    return [
      `no port on this host is reachable from the mesh, because this rule in firewalld's default zone may deny the traffic: ${denyingRule}. To open a port, run firewall-cmd --zone=trusted --add-port=PORT/tcp, once with --permanent and once without`,
    ];
  }

  /** The interfaces and networks that may connect to the containers of a bridge. */
  originsOf(bridge: string): readonly string[] {
    return [...new Set([...(bridge === overlayBridge ? this.#origins : []), ...this.storedOriginsOf(bridge)])];
  }

  /** Returns the interfaces and networks from `weave expose --from`, without those of `weave launch --expose-from`. */
  storedOriginsOf(bridge: string): readonly string[] {
    const stored = jsonIn(this.#deps.store.get(keyPrefix + bridge));
    return Array.isArray(stored) ? stored.map(String).filter(isOrigin) : [];
  }

  /**
   * Stores the interfaces and networks that may connect to a bridge's containers. `applied` waits until they
   * are in force.
   */
  setOrigins(bridge: string, origins: readonly string[]): void {
    const value = origins.length === 0 ? undefined : utf8Encode(JSON.stringify(origins));
    this.#deps.store.write([{ key: keyPrefix + bridge, value }]);
    this.originsRevision.advance();
  }

  /**
   * Removes the firewall rules, unless a bridge has an address or is about to get one. Asking IPAM is not enough, because
   * IPAM does not know the bridges' addresses after the router has lost its state or left the mesh.
   */
  async #removeUnlessAddressed(): Promise<void> {
    if (this.#addressOwners.size > 0) return;
    const networks = (await this.#deps.platform.hasIngressGuard()) ? this.#deps.networks.here() : [];
    for (const network of networks) if ((await this.#deps.platform.listAddresses(bridgeOf(network))).length > 0) return;
    const tables = [ingressTable, markingTable].map((table) => ({ ...table, chains: [] }));
    await this.#deps.platform.forwardFrom(this.#deps.kernel, noInterfaces, this.#deps.forwardingFile, () =>
      this.#deps.kernel.set(this.name, { tables }),
    );
    this.guard = undefined;
    await this.#firewalld.follow(undefined);
  }
}

/**
 * Returns the host's addresses on its bridges, and those that `weave-ipam` has given to other CNI plugins. Undefined if
 * the host needs no guard, because it has no address or the mesh is routed. O(allocations).
 */
function addressesOf({ ipam, settings }: Pick<FeatureContext, "ipam" | "settings">) {
  const { allocations, mode, ipv6Prefix } = ipam();
  const own = allocations.filter(
    ({ owner }) => owner.container.startsWith(hostsPrefix) && networkOfBridge(owner.interface) !== undefined,
  );
  if (own.length === 0 || mode === "routed") return undefined;
  const delegated = allocations.flatMap(({ owner, addresses }) =>
    owner.container.startsWith(cniPrefix) ? addresses : [],
  );
  return { own, delegated, range: settings().range, ipv6Prefix };
}

/** Refuses invalid values of `--from`, and more than `originsMax` of them. @throws API_REQUEST_INVALID */
export function assertOrigins(origins: readonly string[]): void {
  const wrong = origins.find((text) => !isOrigin(text));
  if (wrong === undefined && origins.length <= originsMax) return;
  const text =
    wrong === undefined
      ? `--from was specified more than ${originsMax} times. Use an interface or a larger address range`
      : `${JSON.stringify(wrong)} is not a valid value for --from. Use an interface outside the mesh, such as eth1, or an address range without host bits, such as 192.168.5.0/24`;
  throw apiError("API_REQUEST_INVALID", text, { field: "from" });
}
