/**
 * The one address that a host has on the default network of a bridged mesh
 * (features/host-access/README.md#the-hosts-address). The host's programs reach containers from this address, routes use
 * it as their next hop, and `weave expose` opens it for incoming connections. Until then, ingress-rules.ts admits only
 * replies.
 */

import { isDeepStrictEqual } from "node:util";
import { apiError } from "../../api/error.ts";
import {
  type Cidr,
  cidrContains,
  cidrSize,
  formatCidr,
  formatIpv4,
  isSameCidr,
  parseAddressWithPrefix,
  parseIpv4,
} from "../../base/address.ts";
import type { Controller } from "../../base/controller.ts";
import { WeaveError } from "../../base/error.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { derived, type Input, Revision, Variable } from "../../base/input.ts";
import { ipOf } from "../../base/ip.ts";
import { event } from "../../base/machine.ts";
import { isPrivateNetwork } from "../../base/public-address.ts";
import type { Millis } from "../../base/time.ts";
import { overlayBridge } from "../../host/devices/bridge.ts";
import type { KernelState } from "../../host/kernel/state.ts";
import { mainTable } from "../../host/netlink/route.ts";
import { coalesced } from "../../host/serialize.ts";
import { covers, rangeOfCidr } from "../../ipam-crdt/range.ts";
import { grantsDefaultNetwork } from "../../mesh/members/terms.ts";
import { hostAddressIn, hostOwner } from "../containers/owners.ts";
import type { FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import type { Ingress } from "./ingress.ts";
import type { HostAccessPlatform } from "./platform.ts";

type HostAddressDeps = FeatureContext & {
  readonly platform: HostAccessPlatform;
  readonly ingress: Pick<Ingress, "apply" | "declareAddresses">;
  readonly isExposed: Input<boolean>;
  readonly networks: Pick<Networks, "separate">;
  /**
   * The range from this host's own options: root's choice or the default. Unlike the mesh's range, no other host can
   * influence it.
   */
  readonly configuredRange: Cidr;
  /** Whether this host's root has accepted routes to the range. */
  readonly isAccepted: (range: Cidr) => boolean;
};

/** The address label (as in `ip address ... label`) that marks the host's own address on the bridge. */
export const hostAddressLabel = `${overlayBridge}:host`;
const claims = { addressLabels: [hostAddressLabel] };
/** The metric of the route to the mesh's whole range. It is high, so that the host's other routes to the range win. */
const rangeMetric = 6783;
/**
 * How long the barrier waits for a new address. The address may have to come from a host that is offline, and the
 * router is ready without it.
 */
const allocationWaitMs: Millis = 5_000;
/**
 * The pause after a failed attempt to get an address. It is long because, in a full range, each attempt asks all other
 * hosts.
 */
const retryMs: Millis = 30_000;
const claimsMax = 3;
const claimMs: Millis = 5_000;

/** The planned change to the address on the bridge. */
type Step =
  | { readonly kind: "declare"; readonly address: Cidr | undefined; readonly range: Cidr }
  | { readonly kind: "release" }
  /** The bridge keeps what it has. After the router has lost its state, that is the address that it will claim. */
  | { readonly kind: "wait" };

export class HostAddress {
  readonly name = "host's address";
  readonly warningKind = "addresses";
  readonly #inUse = new Variable(false);
  /** Whether the host's address is on the bridge. */
  readonly inUse: Input<boolean> = this.#inUse;
  readonly #deps: HostAddressDeps;
  readonly #isAutomatic: boolean;
  /** Undefined until the routes have begun. The address stays meanwhile, so that a restart loses no packet. */
  readonly #neededByRoutes = new Variable<boolean | undefined>(undefined);
  /** The number of running `take` calls. The address is not released meanwhile. */
  readonly #takers = new Variable(0);
  /** True while the address must be released although the host wants one, because root has withdrawn its consent. */
  readonly #mustRelease = new Variable(false);
  /** Advances when root has accepted a route or undone that, and when a failed allocation is due again. */
  readonly #recheck = new Revision();
  /** Whether the host should have an address, and has none. */
  readonly #isMissing: Input<boolean>;
  readonly #bridge: Controller;
  readonly #allocation: Controller;
  /** Why the host has no address. That is not a failure of a controller: the range may be full, or not accepted. */
  #refusal: string | undefined;
  #cancelRetry = () => {};

  /** @param isAutomatic false if the host takes an address only for `weave expose` and for routes */
  constructor(deps: HostAddressDeps, isAutomatic: boolean) {
    this.#deps = deps;
    this.#isAutomatic = isAutomatic;
    const { ipam, members } = deps.revisions;
    const facts = { ipam, members, isExposed: deps.isExposed, routes: this.#neededByRoutes, recheck: this.#recheck };
    const inputs = { ...facts, takers: this.#takers, mustRelease: this.#mustRelease };
    this.#bridge = deps.controllers.add({
      name: "this host's mesh address",
      warningKind: this.warningKind,
      inputs: { step: derived(inputs, () => this.#nextStep(), isDeepStrictEqual) },
      apply: ({ step }) => this.#carryOut(step),
    });
    this.#isMissing = derived(facts, () => this.#isBridged() && this.#isWanted() && this.#held() === undefined);
    this.#allocation = deps.controllers.add({
      name: "the allocation of this host's address",
      warningKind: this.warningKind,
      inputs: { isMissing: this.#isMissing, recheck: this.#recheck },
      apply: ({ isMissing }) => isMissing && Promise.race([this.#acquire(), deps.clock.sleep(allocationWaitMs)]),
    });
  }

  /** Restores an existing address. Does not wait for a new address, which may have to come from another host. */
  async begin(): Promise<void> {
    await this.#bridge.start();
    void this.#allocation.start();
  }

  close(): void {
    this.#cancelRetry();
  }

  warnings(): readonly string[] {
    if (this.#refusal === undefined || !this.#isMissing.get()) return [];
    return [`this host has no mesh address, so programs on the host cannot reach containers: ${this.#refusal}`];
  }

  /** Records whether a subnet route needs this host to have an address. */
  setNeededByRoutes(isNeeded: boolean): void {
    this.#neededByRoutes.set(isNeeded);
  }

  /**
   * Resolves when the bridge has the address that the host holds, and an address that nothing needs is released.
   * @throws HOST_NFTABLES_REFUSED, HOST_NETLINK_REFUSED
   */
  applied(): Promise<void> {
    return this.#bridge.applied();
  }

  /** Like `applied`, but first waits for a missing address, for at most `allocationWaitMs`. */
  async allocated(): Promise<void> {
    await this.#allocation.applied();
    await this.applied();
  }

  /**
   * Called when root has run `weave route accept` for a network, or undone it. Resolves when an address that root no
   * longer allows is released. It does not wait for a new address.
   */
  async acceptanceChanged(network: Cidr): Promise<void> {
    const { range } = this.#deps.settings();
    const isTakenBack = covers(rangeOfCidr(network), rangeOfCidr(range)) && !this.#deps.isAccepted(range);
    if (isTakenBack && (await this.routeAroundRange()) !== undefined) this.#mustRelease.set(this.#held() !== undefined);
    this.#refusal = undefined;
    this.#recheck.advance();
    await this.applied();
  }

  /**
   * Allocates the host's address if necessary, and resolves when the bridge has it. A host without peers founds its own
   * mesh to get the address. The call fails if the mesh's range contains addresses that the host uses outside the mesh.
   * That check is needed because any admin, not only this host's root, can cause this call by adding a route. Call
   * `setNeededByRoutes` first, or the address may be released again.
   * @throws EXPOSE_REFUSED, the errors of an allocation
   */
  take(): Promise<Cidr> {
    // A Kubernetes node skips the check: its root has configured the range, which may contain the addresses of another
    // pod network.
    return this.#take(
      async () => (this.#isAutomatic ? this.#assertOutsideUnderlay() : undefined),
      () => {},
    );
  }

  /**
   * Like `take`, but succeeds even if the host uses addresses of the range outside the mesh. Only the host's root may
   * decide that.
   * @param keep is called when the bridge has the address. It must record that the address is needed.
   */
  takeDespiteUnderlay(keep: () => void): Promise<Cidr> {
    return this.#take(async () => {}, keep);
  }

  async #take(assertMayAllocate: () => Promise<void>, keep: () => void): Promise<Cidr> {
    this.#takers.set(this.#takers.get() + 1);
    try {
      // A release may have begun already.
      await this.applied();
      if (this.#held() === undefined) {
        await assertMayAllocate();
        this.assertRangeAccepted();
        await this.#allocate();
      }
      // Check the range again: root may have undone `weave route accept`, and a new host may have learned the range
      // only during the allocation.
      if (!this.#deps.isExposed.get()) this.assertRangeAccepted();
      await this.applied();
      const address = this.#held();
      if (address === undefined) throw apiError("EXPOSE_REFUSED", "this host has just lost its address. Try again");
      keep();
      return address;
    } finally {
      this.#takers.set(this.#takers.get() - 1);
    }
  }

  #nextStep(): Step {
    const address = this.#held();
    if (!this.#isBridged() || (address === undefined && this.#isWanted())) return { kind: "wait" };
    const declare = { kind: "declare", address, range: this.#deps.settings().range } as const;
    if (address === undefined) return declare;
    const isUsable = this.#isRangeAccepted() || this.#deps.isExposed.get();
    const isKept = this.#takers.get() > 0 || (isUsable && this.#isWanted(this.#neededByRoutes.get() ?? true));
    if (this.#mustRelease.get() || !isKept) return { kind: "release" };
    return isUsable ? declare : { kind: "wait" };
  }

  /** The firewall rules are written before the bridge gets the address, and removed after it has lost the address. */
  async #carryOut(step: Step): Promise<void> {
    if (step.kind === "wait") return;
    const { ingress, platform, request } = this.#deps;
    if (step.kind === "declare" && step.address !== undefined) {
      await ingress.apply();
      if (!(await ingress.declareAddresses(this.name, [step.address], stateOf(step.address, step.range)))) return;
      await platform.announceAddresses(overlayBridge);
      this.#refusal = undefined;
      this.#inUse.set(true);
      return;
    }
    await ingress.declareAddresses(this.name, [], { claims });
    this.#inUse.set(false);
    // Release the address only now, because the guard stops protecting an address that IPAM no longer lists.
    if (step.kind === "release") await request({ kind: "release", owner: hostOwner, address: undefined });
    this.#mustRelease.set(false);
    await ingress.apply();
  }

  /** Allocates the address that the host should have. It never rejects: it notes the reason, and tries again later. */
  readonly #acquire = coalesced(async () => {
    const { clock } = this.#deps;
    if (!this.#isBridged() || !this.#isMissing.get()) return;
    this.#cancelRetry();
    try {
      await this.#assertOutsideUnderlay();
      this.assertRangeAccepted();
      await this.#allocate();
    } catch (error) {
      if (error instanceof WeaveError && error.code === "API_ROUTER_ENDING") return;
      const reason = (error as Error).message;
      if (reason !== this.#refusal) this.#deps.event(event("warn", "host-address-missing", { reason }));
      this.#refusal = reason;
    }
    // Do this even after a success: IPAM may take the address away before the controller has seen it.
    this.#cancelRetry = clock.after(retryMs, () => this.#recheck.advance());
  });

  #held(): Cidr | undefined {
    return hostAddressIn(this.#deps.ipam());
  }

  /** Whether the host is part of a bridged mesh that has divided its range among hosts (the ring). */
  #isBridged(): boolean {
    const { mode, state } = this.#deps.ipam();
    return mode === "bridged" && state !== "left";
  }

  #isWanted(isNeededByRoutes = this.#neededByRoutes.get() ?? false): boolean {
    const isAllowed = grantsDefaultNetwork(this.#deps.confinement());
    return isAllowed && (this.#isAutomatic || isNeededByRoutes || this.#deps.isExposed.get());
  }

  #isRangeAccepted(): boolean {
    const { range } = this.#deps.settings();
    return isPrivateNetwork(range) || isSameCidr(range, this.#deps.configuredRange) || this.#deps.isAccepted(range);
  }

  /**
   * Refuses a range with public addresses unless root has accepted it. The mesh's founder chose the range, and each
   * address on a bridge comes with a route that would divert traffic into the mesh
   * (mesh/members/README.md#limits-set-by-root).
   * @throws EXPOSE_REFUSED
   */
  assertRangeAccepted(): void {
    if (this.#isRangeAccepted()) return;
    const { range } = this.#deps.settings();
    throw apiError(
      "EXPOSE_REFUSED",
      `the mesh range ${formatCidr(range)} contains public addresses, and traffic to them would be routed into the mesh. To accept this, run weave route accept ${formatCidr(range)}`,
    );
  }

  /**
   * Returns a route of the host that covers the mesh's range, such as a cloud's route to 10.0.0.0/8. Returns undefined
   * if there is none, or if this host was launched with that range.
   */
  async routeAroundRange(): ReturnType<HostAccessPlatform["routeCovering"]> {
    const { range } = this.#deps.settings();
    return isSameCidr(range, this.#deps.configuredRange) ? undefined : this.#deps.platform.routeCovering(range);
  }

  /**
   * Refuses a range inside the host's LAN or VPN unless root has accepted it. The mesh's founder chose the range, and
   * its longer prefix would win over the host's own route (mesh/members/README.md#limits-set-by-root).
   * @throws EXPOSE_REFUSED
   */
  async assertRangeOutsideOwnRoutes(): Promise<void> {
    const { range } = this.#deps.settings();
    const route = this.#deps.isAccepted(range) ? undefined : await this.routeAroundRange();
    if (route === undefined) return;
    throw apiError(
      "EXPOSE_REFUSED",
      `this host reaches ${formatCidr(route.to)} through ${route.device}, but its traffic to ${formatCidr(range)} would be routed into the mesh instead. To accept this, run weave route accept ${formatCidr(range)}`,
    );
  }

  /**
   * Refuses a range that contains an underlay address of this host, of a peer or of a DNS server. The route to the
   * range would cut the host off from that address.
   */
  async #assertOutsideUnderlay(): Promise<void> {
    const { range } = this.#deps.settings();
    const outside = (await this.#deps.platform.listAddresses()).filter(
      ({ device }) => !device.startsWith(overlayBridge),
    );
    const used = [...outside.map(({ address }) => ipOf(address)), ...this.#deps.underlayPeers()].flatMap(
      (text) => parseIpv4(text) ?? [],
    );
    const inside = [...used, ...this.#deps.platform.nameServers()].find((address) => cidrContains(range, address));
    if (inside === undefined) return this.assertRangeOutsideOwnRoutes();
    throw apiError(
      "EXPOSE_REFUSED",
      `the mesh range ${formatCidr(range)} contains ${formatIpv4(inside)}, which this host uses outside the mesh. To assign an address anyway, run weave expose`,
    );
  }

  /**
   * Allocates the host's address. It first claims the address that the bridge still has, in case the router lost its
   * state, and then some preferred addresses. If all claims fail, it takes any address.
   */
  readonly #allocate = coalesced(async () => {
    const { request, self, networks } = this.#deps;
    const subnet = this.#deps.settings().defaultSubnet;
    const former = (await this.#deps.platform.listAddresses(overlayBridge))
      .flatMap(({ label, address }) => (label === hostAddressLabel && parseAddressWithPrefix(address)) || [])
      .filter(({ address }) => cidrContains(subnet, address));
    const used = new Set(this.#deps.ipam().usedAddresses());
    const free = preferredAddresses(self, subnet).filter(
      ({ address }) =>
        !used.has(address) && !networks.separate().some((network) => cidrContains(network.subnet, address)),
    );
    const hasRing = this.#deps.ipam().range !== undefined;
    for (const address of hasRing ? [...former, ...free.slice(0, claimsMax)] : [])
      if (this.#held() === undefined)
        await request({ kind: "claim", owner: hostOwner, address }, claimMs).catch(() =>
          ignoreError("host-takes-another-address"),
        );
    if (this.#held() === undefined) await request({ kind: "allocate", owner: hostOwner, subnet });
  });
}

/**
 * Returns the addresses that a host tries first. All hosts prefer one /24, at the end of the subnet's first sixteenth:
 * 10.32.255.0/24. A network cannot be created in a subnet with addresses in use, so host addresses scattered over the
 * whole range would block many round subnets. Each host starts at a different offset, so that claims rarely collide.
 */
function preferredAddresses(host: PeerKey, { address, prefixLength }: Cidr): readonly Cidr[] {
  if (prefixLength >= 20) return [];
  const first = address + cidrSize(prefixLength + 4) - 255;
  const start = Number.parseInt(host.slice(0, 4), 16);
  return Array.from({ length: 254 }, (_, step) => ({ address: first + ((start + step) % 254), prefixLength }));
}

function stateOf(own: Cidr, range: Cidr): KernelState {
  const device = overlayBridge;
  const source = formatIpv4(own.address);
  const toRange = { table: mainTable, destination: formatCidr(range), device, source, metric: rangeMetric };
  return {
    claims,
    // Without `promote_secondaries`, removing this address would also remove the bridge's other addresses in the
    // subnet.
    sysctls: { [`net/ipv4/conf/${device}/arp_notify`]: "1", [`net/ipv4/conf/${device}/promote_secondaries`]: "1" },
    addresses: [{ device, address: formatCidr(own), label: hostAddressLabel }],
    routes: own.prefixLength === range.prefixLength ? [] : [toRange],
  };
}
