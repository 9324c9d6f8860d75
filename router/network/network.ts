/**
 * The host's side of the overlay: bridge, TAP device, anti-spoofing table, and exceptions in other programs' firewalls.
 * Each launch creates the missing parts, rules before interfaces, so that no packet passes without them. Correct parts
 * are not changed, so a restart does not interrupt containers' traffic. `weave stop` leaves everything; `weave reset`
 * removes it.
 */

import { rmSync } from "node:fs";
import type { RunPaths } from "../../api/paths.ts";
import type { Endpoint } from "../../base/address.ts";
import type { Controller, Controllers } from "../../base/controller.ts";
import { type Input, Variable } from "../../base/input.ts";
import { parseIp } from "../../base/ip.ts";
import {
  closeHostPorts,
  ensureFastPathDevices,
  type FastPathFound,
  guardFastPath,
  removeFastPath,
} from "../../datapath/kernel/fast-path.ts";
import { otherControlPortsMax } from "../../datapath/kernel/fast-path-rules.ts";
import { ensureRouted, guardRouted, isRoutedTap } from "../../datapath/kernel/routed.ts";
import type { KernelSettings } from "../../datapath/kernel/settings.ts";
import { forwardFrom, noInterfaces } from "../../features/host-access/forwarding-interfaces.ts";
import { releaseLanPorts, tapMtu } from "../../features/lan/lan-interface.ts";
import { reconcileAttachments, rejoinNetwork, removeAttachments } from "../../host/containers/attach.ts";
import type { Attachment } from "../../host/containers/attachment.ts";
import {
  addBridgePort,
  type BridgeOptions,
  closeWithoutAddress,
  ensureBridge,
  gsoMaxSizes,
  overlayBridge,
  removeBridge,
} from "../../host/devices/bridge.ts";
import { filterNewBridge } from "../../host/devices/bridged-frames.ts";
import { bridgeOf, defaultNetwork, egressBridge, tapOf } from "../../host/devices/network-devices.ts";
import { ensureTap, overlayTap } from "../../host/devices/tap.ts";
import {
  allowForwarding,
  allowInFirewalld,
  allowInIptables,
  firewalldTable,
  firewallsRevision,
  usesLegacyTables,
  withdrawForwarding,
} from "../../host/filter/firewall.ts";
import { gateDevice } from "../../host/filter/gate.ts";
import { removeAllLinks } from "../../host/kernel/links.ts";
import { Reconciler } from "../../host/kernel/reconciler.ts";
import { removeAllRouting } from "../../host/kernel/routing.ts";
import type { Kernel } from "../../host/kernel/state.ts";
import { removeAllTables } from "../../host/kernel/tables.ts";
import { deleteLinkOfKind, getLink, listLinks, setLink } from "../../host/netlink/link.ts";
import type { AntiSpoofing } from "../../host/spoofing/spoof.ts";
import type { RouterLog } from "../process/log.ts";

/** The settings that the bridges of all networks share. */
export type BridgeSettings = Omit<BridgeOptions, "name">;

export interface HostDevices {
  readonly bridge: BridgeSettings;
  readonly fastPath: FastPathFound;
  /** Whether the mesh is already known to be in routed mode. */
  readonly isRouted: boolean;
  /** The ports whose containers have ended while no router ran. */
  readonly endedPorts: readonly string[];
}

/**
 * Creates or adopts the default network's devices and rules. `recorded` lists the containers that the previous router
 * had attached. `isNode` is true if weave is the pod network of this Kubernetes node.
 * @throws HOST_INTERFACE_TAKEN, HOST_COMMAND_FAILED, HOST_NETLINK_REFUSED, HOST_NFTABLES_REFUSED
 */
export async function bringUpNetwork(
  { kernel, spoofing }: { readonly kernel: Kernel; readonly spoofing: AntiSpoofing },
  settings: KernelSettings,
  recorded: readonly Attachment[],
  { isRouted, isNode }: { readonly isRouted: boolean; readonly isNode: boolean },
): Promise<HostDevices> {
  if (isRouted) await guardRouted(kernel, settings);
  if (isRouted) await removeFastPath(kernel);
  const unguarded = isRouted ? undefined : await guardFastPath(kernel, settings);
  const gsoMaxSize = settings.mode === "plain" && !isRouted ? gsoMaxSizes.kernel : gsoMaxSizes.sleeve;
  const bridge = { mac: settings.mac, mtu: settings.mtu, gsoMaxSize };
  await ensureBridge(kernel, { name: overlayBridge, ...bridge });
  if (!isRouted) await closeWithoutAddress(kernel, overlayBridge);
  const endedPorts = (await reconcileAttachments(spoofing, recorded)).map(({ hostInterface }) => hostInterface);
  await ensureTap(overlayTap, await tapMtu(overlayTap, settings.mtu));
  if (isRouted) {
    await ensureRouted(kernel, settings);
    await allowForwarding();
    return { bridge, fastPath: undefined, isRouted: true, endedPorts };
  }
  await joinBridge(kernel, defaultNetwork, isNode);
  const fastPath = unguarded ?? (await ensureFastPathDevices(kernel, settings));
  await allowForwarding();
  return { bridge, fastPath, isRouted: false, endedPorts };
}

/**
 * Adds the network's TAP device to its bridge. The TAP port is isolated from the VXLAN port. The VXLAN port does not
 * learn MACs, so the bridge finds every remote MAC behind the TAP port (decision 0006).
 *
 * `hasUTurns` is true if frames from the mesh may have to go back into the mesh, as at a Kubernetes NodePort. The TAP
 * port is then in hairpin mode instead of isolated, and a rule of host/spoofing/spoof-rules.ts keeps the two ports
 * apart.
 */
async function joinBridge(kernel: Kernel, network: number, hasUTurns = false): Promise<void> {
  await gateDevice(kernel, tapOf(network), "tap");
  await addBridgePort(bridgeOf(network), tapOf(network), { isolated: !hasUTurns, hairpin: hasUTurns, learning: true });
}

/** Creates the bridge and the TAP device of a separate network, if they are missing (see network-ports.ts). */
export async function ensureSeparateDevices(
  kernel: Kernel,
  network: number,
  bridge: BridgeSettings,
  attached: readonly Attachment[],
): Promise<void> {
  const isNew = (await getLink(bridgeOf(network))) === undefined;
  await ensureBridge(kernel, { name: bridgeOf(network), ...bridge });
  await filterNewBridge(bridgeOf(network));
  await closeWithoutAddress(kernel, bridgeOf(network));
  await ensureTap(tapOf(network), await tapMtu(tapOf(network), bridge.mtu));
  await joinBridge(kernel, network);
  if (isNew) await rejoinNetwork(attached.filter((attachment) => attachment.network === network));
}

/**
 * Removes a separate network's TAP device and bridge. An interface with the same name but another type is left alone.
 */
export async function removeSeparateDevices(kernel: Kernel, network: number): Promise<void> {
  await deleteLinkOfKind(tapOf(network), "tun");
  if ((await getLink(bridgeOf(network)))?.kind === "bridge") await removeBridge(kernel, bridgeOf(network));
}

interface HostNetworkParts {
  readonly kernel: Kernel;
  readonly controllers: Pick<Controllers, "add">;
  /** Advances when `foreignControlPorts` may have changed. */
  readonly overlay: Input<number>;
  readonly settings: KernelSettings;
  readonly log: RouterLog;
  readonly isNode: boolean;
  isRouted(): boolean;
  hasSeparateNetworks(): boolean;
  /** Addresses and ports at which other hosts listen for control connections, if not at this host's port. */
  foreignControlPorts(): readonly Endpoint[];
}

/** The minimum time between two full checks of other programs' firewalls, because each check runs external commands. */
const firewallsPauseMs = 20_000;
const controlPortsPauseMs = 1_000;

/** Restores the host's network after changes by other programs. */
export class HostNetwork {
  readonly name = "host network";
  readonly #parts: HostNetworkParts;
  readonly #controllers: readonly Controller[];
  /** The state of other programs' firewalls when weave's rules in iptables were last checked. Empty before that. */
  readonly #firewallsRevision = new Variable("");
  /** Other hosts' control ports that are closed to containers. An entry stays even while its host is unreachable. */
  readonly #closedPorts = new Map<string, Endpoint>();

  constructor(parts: HostNetworkParts) {
    const { kernel, controllers, overlay } = parts;
    this.#parts = parts;
    this.#controllers = [
      controllers.add({
        name: `the bridge ${overlayBridge}`,
        warningKind: "connections",
        inputs: { devices: kernel.changes(({ devices }) => devices) },
        apply: () => this.#restoreBridge(),
      }),
      controllers.add({
        name: "weave's iptables rules",
        warningKind: "connections",
        inputs: { changes: kernel.changes(({ rules, routes, devices }) => rules || routes || devices) },
        apply: () => this.#reconcileFirewalls(),
      }),
      // firewalld takes seconds to answer while it reloads, and must not delay the next change of iptables.
      controllers.add({
        name: "weave's firewalld zone",
        warningKind: "connections",
        inputs: { revision: this.#firewallsRevision },
        apply: ({ revision }) => revision !== "" && allowInFirewalld(parts.hasSeparateNetworks()),
      }),
      controllers.add({
        name: "the rules that block container access to other hosts' control ports",
        warningKind: "protection",
        inputs: { overlay },
        pauseMs: controlPortsPauseMs,
        apply: () => this.#closeControlPorts(),
      }),
    ];
  }

  /** The launch has just set up the host's network, so it does not wait for these checks. */
  begin(): void {
    for (const controller of this.#controllers) void controller.start();
    // Changes to firewalld's zones or to the chains of iptables-legacy do not show in `firewallsRevision`, so they need
    // a full check.
    this.#parts.kernel.watch(async (changed) => {
      if (changed.table(firewalldTable.name) || (changed.interfaces && (await usesLegacyTables())))
        await this.allowForwarding();
    }, firewallsPauseMs);
  }

  /** Like `allowForwarding`, but runs no external command if netlink shows that nothing has changed. */
  async assureForwarding(): Promise<void> {
    await ((await usesLegacyTables()) ? this.allowForwarding() : this.#reconcileFirewalls());
  }

  /**
   * Restores weave's exceptions in other firewalls, but only if `firewallsRevision` has changed. Docker changes its
   * rules for each published port, and that must not run an external command each time.
   */
  async #reconcileFirewalls(): Promise<void> {
    const revision = [await firewallsRevision(), this.#parts.hasSeparateNetworks()].join();
    if (revision === this.#firewallsRevision.get()) return;
    await allowInIptables();
    this.#firewallsRevision.set(revision);
  }

  /**
   * Repairs the default network's bridge and TAP device. Network managers remove unknown interfaces from bridges, take
   * them down, or change their MAC, which would cut containers off from other hosts until the next launch.
   */
  async #restoreBridge(): Promise<void> {
    const { mac } = this.#parts.settings;
    const [bridge, tap] = await Promise.all([getLink(overlayBridge), getLink(overlayTap)]);
    if (bridge === undefined || tap === undefined) return;
    const isTapRight = isRoutedTap(tap.alias) || (tap.isUp && tap.master === overlayBridge);
    if (isTapRight && bridge.isUp && bridge.mac === mac) return;
    await setLink(overlayBridge, { mac, isUp: true });
    if (!isTapRight) await joinBridge(this.#parts.kernel, defaultNetwork, this.#parts.isNode);
    this.#parts.log.logger.warn("bridge-restored");
  }

  /** Adds weave's exceptions to other programs' firewalls, which lose or reorder rules when they restart. */
  allowForwarding(): Promise<void> {
    return allowForwarding(this.#parts.hasSeparateNetworks());
  }

  async #closeControlPorts(): Promise<void> {
    // Routed mode need not close control ports, because it lets containers send only to other containers.
    const ports = this.#parts.isRouted() ? [] : this.#parts.foreignControlPorts();
    const isNew = ({ host, port }: Endpoint) =>
      parseIp(host) !== undefined && !this.#closedPorts.has(`${host} ${port}`);
    if (!ports.some(isNew)) return;
    for (const endpoint of ports.filter(isNew)) this.#closedPorts.set(`${endpoint.host} ${endpoint.port}`, endpoint);
    for (const oldest of this.#closedPorts.keys())
      if (this.#closedPorts.size > otherControlPortsMax) this.#closedPorts.delete(oldest);
    await closeHostPorts(this.#parts.kernel, this.#parts.settings, [...this.#closedPorts.values()]);
  }
}

/** Removes containers' interfaces, the bridges, TAP devices and all rules. Stop the datapath process first. */
export async function takeDownNetwork({ endpoints, values, role, forwarding }: RunPaths): Promise<void> {
  const kernel = Reconciler.real();
  await releaseLanPorts(kernel);
  await removeAttachments();
  for (const { name, master } of await listLinks())
    if ([name, master].includes(egressBridge)) await gateDevice(kernel, name, "none");
  for (const path of [endpoints, values, role]) rmSync(path, { recursive: true, force: true });
  await removeAllRouting();
  await removeAllLinks();
  // Turn forwarding off on the other interfaces before the rules that restrict it are removed.
  await forwardFrom(kernel, noInterfaces, forwarding, () => removeAllTables());
  // Do this last, because it may have to wait for another program that holds the iptables lock.
  await withdrawForwarding();
}
