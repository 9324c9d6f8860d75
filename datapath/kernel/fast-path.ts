/**
 * The fast path of a bridged mesh: a VXLAN device (RFC 7348) for each IP family of the underlay, `weave-vxlan` and
 * `weave-vxlan6`, and the nftables tables around them (fast-path-rules.ts).
 *
 * - The *guard* (the section `fast_path`) lets VXLAN datagrams pass only to and from hosts that agreed on the fast
 *   path. All others are dropped and counted. It is installed before any device could send.
 * - The section `host_ports` blocks containers' access to the hosts' control and VXLAN ports, in every mode.
 * - The *steering* (`netdev weave_fast_path`) runs at the egress of the TAP device, to which the bridge sends all
 *   frames for remote containers. If a frame's destination is in a map `macs` and its peer's mark is in the set `live`,
 *   the frame goes to a VXLAN device instead. The router writes the maps. The datapath process changes `live` by
 *   sending control frames into the TAP device, so it needs no right to change rules. An element expires after a minute
 *   unless it is renewed.
 *
 * So the bridge sends all remote traffic to the TAP device, and nothing is ever flooded into VXLAN. A frame that no
 * rule matches takes the sleeve, weave's UDP tunnel. A VXLAN device is a bridge port only for receiving: it is
 * isolated, does not learn, and gets no floods.
 *
 * Each separate network has VXLAN devices with their own VNI, and its own chain and maps in the steering.
 */

import type { Endpoint } from "../../base/address.ts";
import { type IpFamily, ipFamilies } from "../../base/ip.ts";
import {
  bridgeOf,
  defaultNetwork,
  networkOfVxlanDevice,
  tapOf,
  vxlanDevicesOf,
} from "../../host/devices/network-devices.ts";
import { hasIpv6, switchOffIpv6 } from "../../host/devices/sysctl.ts";
import { hostError } from "../../host/error.ts";
import { gateDevice } from "../../host/filter/gate.ts";
import { missingOptions } from "../../host/kernel/missing-options.ts";
import { optionText } from "../../host/kernel/options.ts";
import type { Kernel, TableSpec } from "../../host/kernel/state.ts";
import {
  addLink,
  deleteLink,
  deleteLinkOfKind,
  getLink,
  getLinkOfKind,
  listLinks,
  setLink,
} from "../../host/netlink/link.ts";
import type { LinkOptions } from "../../host/netlink/link-options.ts";
import type { Table } from "../../host/nftables/transaction.ts";
import { run } from "../../host/run.ts";
import type { FastPathDevicesEntry } from "../process-messages.ts";
import {
  guardRules,
  guardTable,
  hostPortsRules,
  hostPortsTable,
  type SteeredNetwork,
  steeringRules,
  steeringTable,
} from "./fast-path-rules.ts";
import { allowsKernelPath, type KernelSettings } from "./settings.ts";

/**
 * The VXLAN network identifier (VNI) of the default network. All meshes can use the same one, because the guard's rules
 * accept VXLAN only from this mesh's peers.
 */
export const overlayVni = 6783;

/**
 * Returns a network's VNI. A host without the network has no device with this VNI, so its kernel drops the datagram.
 */
const vniOf = (network: number) => (network === defaultNetwork ? overlayVni : 0x10000 + network);

export type FastPathSettings = Pick<KernelSettings, "mode" | "port" | "controlPort" | "mtu">;

/** Interface indexes, for the datapath process. `vxlan6` is 0 if the host has no IPv6. */
export type FastPathDevices = Pick<FastPathDevicesEntry, "vxlan" | "vxlan6" | "tap">;

const vxlanDevices = vxlanDevicesOf(defaultNetwork);

/** Why this host has no fast path: the kernel lacks an option, or the port is taken. */
export interface FastPathUnusable {
  readonly unusable: string;
}

/** The result of setting up the fast path. Undefined if the fast path's mode uses no VXLAN devices. */
export type FastPathFound = FastPathDevices | FastPathUnusable | undefined;

/**
 * The first step of a launch: installs the guard, and blocks traffic that an earlier launch allowed in another mode or
 * on another port. If mode and port are unchanged, traffic continues. If the guard cannot be installed, the VXLAN
 * devices are removed and the result gives the reason.
 * @throws HOST_NFTABLES_REFUSED for the rules that keep containers from the hosts' ports, which every host needs
 */
export async function guardFastPath(kernel: Kernel, settings: FastPathSettings): Promise<FastPathUnusable | undefined> {
  const unusable = await ensureGuard(kernel, settings);
  // Block the hosts' ports even if this host has no fast path, because other hosts may have one.
  await closeHostPorts(kernel, settings, undefined);
  return unusable;
}

async function ensureGuard(kernel: Kernel, settings: FastPathSettings): Promise<FastPathUnusable | undefined> {
  const unusable = await usable(kernel, () => guard(kernel, settings));
  // Remove the guard: either the kernel has refused it, or it would drop the datagrams of another program on this port.
  if (unusable !== undefined) await remove(kernel, guardTable);
  return unusable;
}

/**
 * The second step of a launch, once bridge and TAP device exist: creates the VXLAN devices and their steering rules.
 */
export function ensureFastPathDevices(kernel: Kernel, settings: FastPathSettings): Promise<FastPathFound> {
  if (!allowsKernelPath(settings)) return Promise.resolve(undefined);
  return usable(kernel, () => ensureNetworkDevices(kernel, defaultNetwork, settings));
}

/** Installs the guard, then the VXLAN devices and their steering rules. It also repairs an existing fast path. */
export async function ensureFastPath(kernel: Kernel, settings: FastPathSettings): Promise<FastPathFound> {
  return (await ensureGuard(kernel, settings)) ?? (await ensureFastPathDevices(kernel, settings));
}

async function usable<T>(kernel: Kernel, work: () => Promise<T>): Promise<T | FastPathUnusable> {
  try {
    return await work();
  } catch (error) {
    await removeDevices(kernel);
    const missing = await missingOptions(["netdevTables", "egress", "reversePath", "fwd", "vxlan"]);
    if (missing.length > 0) return { unusable: `its kernel is missing ${missing.map(optionText).join(" and ")}` };
    return { unusable: (error as Error).message.split("\n")[0] as string };
  }
}

async function guard(kernel: Kernel, settings: FastPathSettings): Promise<undefined> {
  const { mode, port } = settings;
  if (mode === "off") {
    await removeDevices(kernel);
    await remove(kernel, guardTable);
    return;
  }
  const found = await getLink(vxlanDevices.IPv4, kernel.netns);
  const isAsBefore = found?.alias === aliasOf(mode) && found.options.IFLA_VXLAN_PORT === port;
  if (mode === "guarded" || !isAsBefore) await removeDevices(kernel);
  if (!isAsBefore && (await isUdpPortTaken(port, kernel.netns))) {
    throw hostError("HOST_PORT_TAKEN", `another program on this host is using UDP port ${port}`, { port });
  }
  if (!isAsBefore) await declare(kernel, guardRules(port, true, mode !== "guarded"));
  await declare(kernel, guardRules(port, false, mode !== "guarded"));
}

/**
 * Returns the owner name under which a table is declared to the reconciler, which keeps the kernel's state as declared.
 * The guard, the steering and the rules for hosts' ports can fail separately, so each has its own owner.
 */
const ownerOf = (table: Table) =>
  table.section === hostPortsTable.section ? "hosts' ports" : `fast path (${table.family})`;
const declare = (kernel: Kernel, table: TableSpec) => kernel.set(ownerOf(table), { tables: [table] });
const remove = (kernel: Kernel, table: Table) => declare(kernel, { ...table, chains: [] });

/**
 * Installs the rules that keep containers from the hosts' control and VXLAN ports.
 * `others` lists the control endpoints of the hosts whose port number differs from ours.
 * @throws HOST_NFTABLES_REFUSED
 */
export function closeHostPorts(
  kernel: Kernel,
  { controlPort, port }: FastPathSettings,
  others: readonly Endpoint[] | undefined,
): Promise<void> {
  return kernel.set(ownerOf(hostPortsTable), {
    protection: "the rules that block container access to host ports",
    tables: [hostPortsRules(controlPort, port, others)],
  });
}

/** Removes the fast path's VXLAN devices and all its rules. */
export async function removeFastPath(kernel: Kernel): Promise<void> {
  await removeDevices(kernel);
  await remove(kernel, guardTable);
  await remove(kernel, hostPortsTable);
}

/** Whether the default network still has these VXLAN devices, up and in its bridge. */
export async function hasDevices(devices: FastPathDevices, netns?: string): Promise<boolean> {
  // A recreated device has another index, which the rules do not match.
  const wanted = [
    [vxlanDevices.IPv4, devices.vxlan],
    [vxlanDevices.IPv6, devices.vxlan6],
  ] as const;
  const found = await Promise.all(wanted.map(([name]) => getLink(name, netns)));
  const indexes = found.map((link) => (link?.isUp && link.master === bridgeOf(defaultNetwork) ? link.index : 0));
  return wanted.every(([, index], at) => index === 0 || indexes[at] === index);
}

/**
 * Returns the separate networks whose VXLAN devices are missing, down or detached from their bridge. `devices` are the
 * devices of the default network.
 */
export async function damagedNetworks(
  networks: readonly number[],
  devices: FastPathDevices,
  netns?: string,
): Promise<readonly number[]> {
  if (networks.length === 0) return [];
  const masters = new Map(
    (await listLinks("vxlan", netns)).filter(({ isUp }) => isUp).map((link) => [link.name, link.master]),
  );
  const families = devices.vxlan6 === 0 ? (["IPv4"] as const) : ipFamilies;
  return networks.filter((network) =>
    families.some((family) => masters.get(vxlanDevicesOf(network)[family]) !== bridgeOf(network)),
  );
}

/** Removes the steering and the VXLAN devices of a separate network. */
export async function removeNetworkDevices(kernel: Kernel, network: number): Promise<void> {
  await steer(kernel, network);
  for (const name of Object.values(vxlanDevicesOf(network))) await deleteLinkOfKind(name, "vxlan", kernel.netns);
}

/**
 * Creates the VXLAN devices and steering rules of a network. Its bridge, its TAP device and the guard must exist.
 * @throws HOST_INTERFACE_TAKEN, HOST_NETLINK_REFUSED, HOST_NFTABLES_REFUSED
 */
export async function ensureNetworkDevices(
  kernel: Kernel,
  network: number,
  settings: FastPathSettings,
): Promise<FastPathDevices> {
  await ensureDevice(kernel, network, "IPv4", settings);
  // A failure of the IPv6 device is tolerated, because the fast path still works over IPv4.
  if (hasIpv6)
    await ensureDevice(kernel, network, "IPv6", settings).catch(() =>
      deleteLinkOfKind(vxlanDevicesOf(network).IPv6, "vxlan", kernel.netns),
    );
  const {
    IPv4: vxlan = 0,
    IPv6: vxlan6 = 0,
    tap = 0,
  } = (await steer(kernel, undefined)).find((devices) => devices.network === network) ?? {};
  if (vxlan !== 0 && tap !== 0) return { vxlan, vxlan6, tap };
  const missing = vxlan === 0 ? vxlanDevicesOf(network).IPv4 : tapOf(network);
  throw hostError("HOST_REQUIREMENT_MISSING", `interface ${missing} is missing; restart the router`, { missing });
}

/**
 * Declares the steering rules for each network that has its devices, including those from an earlier router, but not
 * for the network `except`. Returns all networks that have a VXLAN device.
 */
async function steer(kernel: Kernel, except: number | undefined): Promise<readonly SteeredNetwork[]> {
  const links = [...(await listLinks("vxlan", kernel.netns)), ...(await listLinks("tun", kernel.netns))];
  const indexOf = (name: string) => links.find((link) => link.name === name)?.index ?? 0;
  const networks = [...new Set(links.flatMap(({ name }) => networkOfVxlanDevice(name) ?? []))].map((network) => {
    const { IPv4: ipv4, IPv6: ipv6 } = vxlanDevicesOf(network);
    return { network, tap: indexOf(tapOf(network)), IPv4: indexOf(ipv4), IPv6: indexOf(ipv6) };
  });
  await declare(kernel, steeringRules(networks.filter(({ network, tap }) => network !== except && tap !== 0)));
  return networks;
}

async function ensureDevice(
  kernel: Kernel,
  network: number,
  family: IpFamily,
  settings: FastPathSettings,
): Promise<void> {
  const { netns } = kernel;
  const { mode, port, mtu } = settings;
  const name = vxlanDevicesOf(network)[family];
  const found = await getLinkOfKind(name, "vxlan", "a VXLAN device", netns);
  // A VXLAN device gets its IP family from the local address with which it is created.
  const options = { ...vxlanOptions(vniOf(network), port), ...(family === "IPv6" && { IFLA_VXLAN_LOCAL6: "::" }) };
  if (found === undefined) await addLink(name, { kind: "vxlan", options }, netns);
  await setLink(name, { mtu, alias: aliasOf(mode) }, netns);
  await switchOffIpv6([name], netns);
  await gateDevice(kernel, name, "receivingPort");
  await setLink(name, { master: bridgeOf(network) }, netns);
  await setLink(name, { port: receivingPort, isUp: true }, netns);
}

const receivingPort = {
  IFLA_BRPORT_ISOLATED: 1,
  IFLA_BRPORT_LEARNING: 0,
  IFLA_BRPORT_UNICAST_FLOOD: 0,
  IFLA_BRPORT_MCAST_FLOOD: 0,
  IFLA_BRPORT_BCAST_FLOOD: 0,
};

/** Returns a VXLAN device's options. DF is set, so that a full-size probe fails if the underlay's MTU is too small. */
export function vxlanOptions(vni: number, port: number): LinkOptions {
  return {
    IFLA_VXLAN_ID: vni,
    IFLA_VXLAN_PORT: port,
    IFLA_VXLAN_LEARNING: 0,
    IFLA_VXLAN_DF: 1,
    IFLA_VXLAN_TTL: 64,
    IFLA_VXLAN_UDP_CSUM: 1,
  };
}

/**
 * Removes all networks' VXLAN devices. The steering rules are removed first, so that none points to a missing device.
 */
async function removeDevices(kernel: Kernel): Promise<void> {
  await remove(kernel, steeringTable);
  for (const { name } of await listLinks("vxlan", kernel.netns))
    if (networkOfVxlanDevice(name) !== undefined) await deleteLink(name, kernel.netns);
}

async function isUdpPortTaken(port: number, netns?: string): Promise<boolean> {
  const tables = ["/proc/self/net/udp", "/proc/self/net/udp6"];
  const { stdout } = await run("cat", tables, { netns, acceptStatus: [0, 1] });
  return new RegExp(`^ *\\d+: [0-9A-F]+:${port.toString(16).toUpperCase().padStart(4, "0")} `, "m").test(stdout);
}

function aliasOf(mode: KernelSettings["mode"]): string {
  return `weave-fast-path-${mode}`;
}
