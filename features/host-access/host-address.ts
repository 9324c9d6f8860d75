/**
 * The one address that a host has on the default network of a bridged mesh
 * (features/containers/README.md#the-hosts-address). The host's programs reach containers from this address, routes use
 * it as their next hop, and `weave expose` opens it for incoming connections. Until then, ingress-rules.ts admits only
 * replies.
 */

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
import type { PeerKey } from "../../base/host-id.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { ipOf } from "../../base/ip.ts";
import { event } from "../../base/machine.ts";
import { isPrivateNetwork } from "../../base/public-address.ts";
import type { Millis } from "../../base/time.ts";
import { overlayBridge } from "../../host/devices/bridge.ts";
import type { KernelState } from "../../host/kernel/state.ts";
import { mainTable } from "../../host/netlink/route.ts";
import { coalesced } from "../../host/serialize.ts";
import type { Task } from "../../host/system/periodic.ts";
import { covers, rangeOf } from "../../ipam-crdt/range.ts";
import { grantsDefaultNetwork } from "../../mesh/members/terms.ts";
import { hostAddressIn, hostOwner, isHostExposed } from "../containers/owners.ts";
import type { FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import type { Ingress } from "./ingress.ts";
import type { HostAccessPlatform } from "./platform.ts";

type HostAddressDeps = FeatureContext & {
  readonly platform: HostAccessPlatform;
  readonly ingress: Pick<Ingress, "apply">;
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
export const hostLabel = `${overlayBridge}:host`;
/** The metric of the route to the mesh's whole range. It is high, so that the host's other routes to the range win. */
const rangeMetric = 6783;
const checkEveryMs: Millis = 5_000;
/**
 * The pause after a failed attempt to get an address. It is long because, in a full range, each attempt asks all other
 * hosts.
 */
const retryMs: Millis = 30_000;
const claimsMax = 3;
const claimMs: Millis = 5_000;

export class HostAddress {
  readonly name = "host's address";
  readonly warningKind = "addresses";
  readonly tasks: readonly Task[] = [{ everyMs: checkEveryMs, run: () => this.#check() }];
  /** Whether a subnet route needs this host to have an address. features/subnet-routes sets this field. */
  isNeededByRoutes = false;
  readonly #deps: HostAddressDeps;
  readonly #isAutomatic: boolean;
  #isRunning = false;
  /**
   * The number of running `take` calls. The address is not released meanwhile, because a caller records that it needs
   * the address only after `take` has returned.
   */
  #takers = 0;
  /**
   * The address that was last put on the bridge. Empty if the bridge has none; undefined until the first write after a
   * launch.
   */
  #declared: string | undefined;
  #failure: { readonly reason: string; readonly at: Millis } | undefined;

  /** @param isAutomatic false if the host takes an address only for `weave expose` and for routes */
  constructor(deps: HostAddressDeps, isAutomatic: boolean) {
    this.#deps = deps;
    this.#isAutomatic = isAutomatic;
  }

  /** Whether the host's address is on the bridge. */
  get isInUse(): boolean {
    return Boolean(this.#declared);
  }

  /** Restores an existing address. Does not wait for a new address, which may have to come from another host. */
  async begin(): Promise<void> {
    this.#isRunning = true;
    const reconciled = this.reconcile();
    if (this.#held() !== undefined) await reconciled;
  }

  ownersChanged(): void {
    void this.reconcile();
  }

  /**
   * Called when root has run `weave route accept` for a network, or undone it. The host may have to take or release its
   * address at once.
   */
  async acceptanceChanged(network: Cidr): Promise<void> {
    const { range } = this.#deps.settings();
    this.#failure = undefined;
    const isTakenBack = covers(rangeOf(network), rangeOf(range)) && !this.#deps.isAccepted(range);
    if (isTakenBack && (await this.routeAroundRange()) !== undefined) await this.#release();
    else await this.releaseIfUnused();
    // Do not wait, because a new address may have to come from another host.
    void this.reconcile();
  }

  close(): void {
    this.#isRunning = false;
  }

  warnings(): readonly string[] {
    if (this.#failure === undefined || !this.#isWanted()) return [];
    return [`this host has no address on the mesh, so its programs cannot reach containers: ${this.#failure.reason}`];
  }

  /**
   * Allocates the host's address if necessary, and resolves when the bridge has it. A host without peers founds its own
   * mesh to get the address. The call fails if the mesh's range contains addresses that the host uses outside the mesh.
   * That check is needed because any admin, not only this host's root, can cause this call by adding a route.
   * @throws EXPOSE_REFUSED, the errors of an allocation
   */
  async take(): Promise<Cidr> {
    // A Kubernetes node skips the check: its root has configured the range, which may contain the addresses of another
    // pod network.
    if (this.#isAutomatic && this.#held() === undefined) await this.#assertOutsideUnderlay();
    return this.takeDespiteUnderlay();
  }

  /**
   * Like `take`, but succeeds even if the host uses addresses of the range outside the mesh. Only the host's root may
   * decide that.
   */
  async takeDespiteUnderlay(): Promise<Cidr> {
    this.#takers++;
    try {
      return await this.#ensure();
    } finally {
      this.#takers--;
    }
  }

  async #ensure(): Promise<Cidr> {
    if (this.#held() === undefined) {
      this.assertRangeAccepted();
      await this.#allocate();
    }
    // Check the range again: root may have undone `weave route accept`, and a new host may have learned the range only
    // during the allocation.
    if (!isHostExposed(this.#deps.store)) this.assertRangeAccepted();
    await this.#declare();
    this.#failure = undefined;
    return this.#held() as Cidr;
  }

  /**
   * Takes the address if the host should have one, and if the mesh has already divided its range among hosts (the
   * ring). Reports a failure, and tries again later.
   */
  readonly reconcile = coalesced(async () => {
    const { clock } = this.#deps;
    const { mode, state } = this.#deps.ipam();
    if (!this.#isRunning || mode !== "bridged" || state === "left") return;
    try {
      if (this.#held() !== undefined) await this.#ensure();
      else if (!this.#isWanted()) await this.#declare();
      else if (this.#failure === undefined || clock.now() >= this.#failure.at + retryMs) {
        await this.#assertOutsideUnderlay();
        await this.#ensure();
      }
    } catch (error) {
      const reason = (error as Error).message;
      if (this.#isRunning && reason !== this.#failure?.reason)
        this.#deps.event(event("warn", "host-address-missing", { reason }));
      this.#failure = { reason, at: clock.now() };
    }
  });

  /** Releases the host's address if nothing needs it, or if root no longer accepts the mesh's range. */
  async releaseIfUnused(): Promise<void> {
    if (this.#held() === undefined || this.#takers > 0) return;
    if (this.#isWanted() && (this.#isRangeAccepted() || isHostExposed(this.#deps.store))) return;
    await this.#release();
  }

  async #release(): Promise<void> {
    await this.#deps.request({ kind: "release", owner: hostOwner, address: undefined });
    await this.#declare();
  }

  async #check(): Promise<void> {
    await this.releaseIfUnused();
    await this.reconcile();
  }

  #held(): Cidr | undefined {
    return hostAddressIn(this.#deps.ipam());
  }

  #isWanted(): boolean {
    const isAllowed = grantsDefaultNetwork(this.#deps.confinement());
    return isAllowed && (this.#isAutomatic || this.isNeededByRoutes || isHostExposed(this.#deps.store));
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
      `the mesh's range ${formatCidr(range)} has public addresses, whose traffic would go to the mesh. To agree, run weave route accept ${formatCidr(range)}`,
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
      `this host reaches ${formatCidr(route.to)} by ${route.device}, and its traffic to ${formatCidr(range)} would go to the mesh instead. To agree, run weave route accept ${formatCidr(range)}`,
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
      `the mesh's range ${formatCidr(range)} contains ${formatIpv4(inside)}, which this host uses outside the mesh. weave expose takes an address anyway`,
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
      .flatMap(({ label, address }) => (label === hostLabel && parseAddressWithPrefix(address)) || [])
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

  /**
   * Puts the address on the bridge, or removes it. The firewall rules are written before the address is added, and
   * removed after it.
   */
  readonly #declare = coalesced(async () => {
    const { ingress, kernel } = this.#deps;
    const address = this.#held();
    const text = address === undefined ? "" : formatCidr(address);
    if (text === this.#declared || !this.#isRunning) return;
    if (address !== undefined) await ingress.apply();
    await kernel.set(this.name, stateOf(address, this.#deps.settings().range));
    await (address === undefined ? ingress.apply() : this.#deps.platform.announceAddresses(overlayBridge));
    this.#declared = text;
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

function stateOf(own: Cidr | undefined, range: Cidr): KernelState {
  const claims = { addressLabels: [hostLabel] };
  if (own === undefined) return { claims };
  const device = overlayBridge;
  const source = formatIpv4(own.address);
  const toRange = { table: mainTable, destination: formatCidr(range), device, source, metric: rangeMetric };
  return {
    claims,
    // Without `promote_secondaries`, removing this address would also remove the bridge's other addresses in the
    // subnet.
    sysctls: { [`net/ipv4/conf/${device}/arp_notify`]: "1", [`net/ipv4/conf/${device}/promote_secondaries`]: "1" },
    addresses: [{ device, address: formatCidr(own), label: hostLabel }],
    routes: own.prefixLength === range.prefixLength ? [] : [toRange],
  };
}
