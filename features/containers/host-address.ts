/**
 * The one address that a host has on the default network of a bridged mesh (decision 0081). Its programs reach containers from it, routes
 * use it as their next hop, and `weave expose` opens it. Until then ingress-rules.ts admits only replies.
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
import { isPrivateNetwork } from "../../base/private-networks.ts";
import type { Millis } from "../../base/time.ts";
import { overlayBridge } from "../../host/bridge.ts";
import type { KernelState } from "../../host/kernel/state.ts";
import { listAddresses } from "../../host/netlink/address.ts";
import { mainTable } from "../../host/netlink/route.ts";
import type { Task } from "../../host/periodic.ts";
import { ipv4NameServers } from "../../host/resolved.ts";
import { routeCovering } from "../../host/route.ts";
import { coalesced } from "../../host/serialize.ts";
import { covers, rangeOf } from "../../ipam-crdt/range.ts";
import { grantsDefaultNetwork } from "../../mesh/members/terms.ts";
import type { FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { announceAddresses } from "./gateway.ts";
import type { Ingress } from "./ingress.ts";
import { hostAddressIn, hostOwner, isHostExposed } from "./owners.ts";

type HostAddressDeps = FeatureContext & {
  readonly ingress: Pick<Ingress, "apply">;
  readonly networks: Pick<Networks, "separate">;
  /** The range of this host's own options: root's choice or the default. No other host has had a say in it. */
  readonly configuredRange: Cidr;
  /** Whether this host's root has accepted routes to the range. */
  readonly isAccepted: (range: Cidr) => boolean;
};

/** Marks the address on the bridge. */
export const hostLabel = `${overlayBridge}:host`;
/** The route to the whole range loses against the host's other routes. */
const rangeMetric = 6783;
const checkEveryMs: Millis = 5_000;
/** In a full range each attempt asks all other hosts. */
const retryMs: Millis = 30_000;
const claimsMax = 3;
const claimMs: Millis = 5_000;

export class HostAddress {
  readonly name = "host's address";
  readonly warningKind = "addresses";
  readonly tasks: readonly Task[] = [{ everyMs: checkEveryMs, run: () => this.#check() }];
  /** Subnet routes set it. */
  isNeededByRoutes = false;
  readonly #deps: HostAddressDeps;
  readonly #isAutomatic: boolean;
  #isRunning = false;
  /** Running calls of `take`. Their callers record that they need the address only afterwards. */
  #takers = 0;
  /** The address on the bridge; empty: none; undefined: not declared in this launch. */
  #declared: string | undefined;
  #failure: { readonly reason: string; readonly at: Millis } | undefined;

  /** `isAutomatic`: false if the host takes the address only for `weave expose` and for routes. */
  constructor(deps: HostAddressDeps, isAutomatic: boolean) {
    this.#deps = deps;
    this.#isAutomatic = isAutomatic;
  }

  /** The bridge has the address. */
  get isInUse(): boolean {
    return Boolean(this.#declared);
  }

  /** Does not wait for a new address, which may have to come from another host. */
  async begin(): Promise<void> {
    this.#isRunning = true;
    const reconciled = this.reconcile();
    if (this.#held() !== undefined) await reconciled;
  }

  ownersChanged(): void {
    void this.reconcile();
  }

  /** Root has accepted a network or taken that back, so the host may have to take or give up its address at once. */
  async acceptanceChanged(network: Cidr): Promise<void> {
    const { range } = this.#deps.settings();
    this.#failure = undefined;
    const isTakenBack = covers(rangeOf(network), rangeOf(range)) && !this.#deps.isAccepted(range);
    if (isTakenBack && (await this.routeAroundRange()) !== undefined) await this.#release();
    else await this.releaseIfUnused();
    // A new address may have to come from another host.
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
   * Returns the address when the bridge has it. A lone host founds its mesh for it. Any admin can add a route that leads to this call.
   * @throws EXPOSE_REFUSED, the errors of an allocation
   */
  async take(): Promise<Cidr> {
    // The root of a Kubernetes node has configured the range, which may contain the addresses of another pod network.
    if (this.#isAutomatic && this.#held() === undefined) await this.#assertOutsideUnderlay();
    return this.takeDespiteUnderlay();
  }

  /** As `take`, also if the host uses addresses of the range outside the mesh. Only the host's root may decide that. */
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
    // Root may have taken its acceptance back, and a new host may have learned the range only during the allocation.
    if (!isHostExposed(this.#deps.store)) this.assertRangeAccepted();
    await this.#declare();
    this.#failure = undefined;
    return this.#held() as Cidr;
  }

  /** Takes the address if the host should have one and the mesh has a ring. Reports a failure, and tries again later. */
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

  /** Gives the address up if nothing needs it, or if root no longer accepts the range. */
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
   * Each address on a bridge comes with a route, and the founder may have chosen a range with public addresses (decision 0160).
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

  /** The host's own route that contains the range, unless this host was launched with that range. Clouds route all of 10.0.0.0/8. */
  async routeAroundRange(): ReturnType<typeof routeCovering> {
    const { range } = this.#deps.settings();
    return isSameCidr(range, this.#deps.configuredRange) ? undefined : routeCovering(range);
  }

  /**
   * The founder may have chosen a range inside the host's LAN or VPN, where its longer prefix would win (decision 0160).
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

  /** The route to the range would cut the host off from machines outside the mesh that use the same addresses. */
  async #assertOutsideUnderlay(): Promise<void> {
    const { range } = this.#deps.settings();
    const outside = (await listAddresses()).filter(({ device }) => !device.startsWith(overlayBridge));
    const used = [...outside.map(({ address }) => ipOf(address)), ...this.#deps.underlayPeers()].flatMap(
      (text) => parseIpv4(text) ?? [],
    );
    const inside = [...used, ...ipv4NameServers()].find((address) => cidrContains(range, address));
    if (inside === undefined) return this.assertRangeOutsideOwnRoutes();
    throw apiError(
      "EXPOSE_REFUSED",
      `the mesh's range ${formatCidr(range)} contains ${formatIpv4(inside)}, which this host uses outside the mesh. weave expose takes an address anyway`,
    );
  }

  /** A router that lost its state first claims the address that the bridge has. If all claims fail, any address will do. */
  readonly #allocate = coalesced(async () => {
    const { request, self, networks } = this.#deps;
    const subnet = this.#deps.settings().defaultSubnet;
    const former = (await listAddresses(overlayBridge))
      .flatMap(({ label, address }) => (label === hostLabel && parseAddressWithPrefix(address)) || [])
      .filter(({ address }) => cidrContains(subnet, address));
    const used = new Set(this.#deps.ipam().usedAddresses());
    const free = preferredAddresses(self, subnet).filter(
      ({ address }) => !used.has(address) && !networks.separate().some((one) => cidrContains(one.subnet, address)),
    );
    const hasRing = this.#deps.ipam().range !== undefined;
    for (const address of hasRing ? [...former, ...free.slice(0, claimsMax)] : [])
      if (this.#held() === undefined)
        await request({ kind: "claim", owner: hostOwner, address }, claimMs).catch(() =>
          ignoreError("host-takes-another-address"),
        );
    if (this.#held() === undefined) await request({ kind: "allocate", owner: hostOwner, subnet });
  });

  /** The guard comes before the address, and goes after it. */
  readonly #declare = coalesced(async () => {
    const { ingress, kernel } = this.#deps;
    const address = this.#held();
    const text = address === undefined ? "" : formatCidr(address);
    if (text === this.#declared || !this.#isRunning) return;
    if (address !== undefined) await ingress.apply();
    await kernel.set(this.name, stateOf(address, this.#deps.settings().range));
    await (address === undefined ? ingress.apply() : announceAddresses(overlayBridge));
    this.#declared = text;
  });
}

/**
 * All hosts prefer one /24, at the end of the subnet's first sixteenth: 10.32.255.0/24. Addresses in each host's own space would keep
 * users from creating networks with round subnets. Each host starts at another place, so that claims rarely meet.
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
    // Without the second setting, the bridge's other addresses of the subnet would go with this one.
    sysctls: { [`net/ipv4/conf/${device}/arp_notify`]: "1", [`net/ipv4/conf/${device}/promote_secondaries`]: "1" },
    addresses: [{ device, address: formatCidr(own), label: hostLabel }],
    routes: own.prefixLength === range.prefixLength ? [] : [toRange],
  };
}
