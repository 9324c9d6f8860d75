/**
 * Attaches a container: creates a veth pair from the bridge into the container's network namespace, with the addresses
 * that IPAM allocated. An attach is idempotent. Repeated with the same arguments it changes nothing, and with more or
 * fewer addresses it adds or removes them. A veth pair that the caller does not list as attached is left over from an
 * interrupted attach, so it is deleted and created again. A pair disappears with the container's namespace.
 *
 * This file decides what to create, and `native/attach.cc` creates it in both namespaces (decision 0067). The
 * anti-spoofing rules exist before the interface. The multicast route comes last, so a program that waits for this
 * route finds everything else in place.
 */

import { randomBytes } from "node:crypto";
import { type Cidr, formatCidr } from "../../base/address.ts";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { familyOf, ipOf, parsePrefix } from "../../base/ip.ts";
import { addBridgePort, linkLocalAddress, pinForwardingEntries } from "../devices/bridge.ts";
import { bridgeOf } from "../devices/network-devices.ts";
import { carriesIpv6, slowNeighbourSettings, switchOffIpv6 } from "../devices/sysctl.ts";
import { hostError } from "../error.ts";
import { listAddresses } from "../netlink/address.ts";
import { deleteLink, getLink, interfaceNamePattern, type Link, setLink } from "../netlink/link.ts";
import { ownProtocol } from "../netlink/route.ts";
import { deleteListed } from "../netlink/rtnetlink.ts";
import { netnsIdentity } from "../netns.ts";
import { isAllowed, parseAllowedAddress } from "../spoofing/allowed-address.ts";
import { type AntiSpoofing, egressInterfacesOf } from "../spoofing/spoof.ts";
import { carryOutAttach } from "./attach-program.ts";
import { type Attachment, containerIdPattern, hostInterfaceName, listPorts } from "./attachment.ts";
import { type ContainerRoute, routeLine } from "./container-route.ts";
import { routesThrough, sameAddress } from "./inside.ts";
import { learnsMacs, pinnedOf, portIdentityOf } from "./port.ts";

/** Options of an attach that only some callers need, such as the CNI plugin or the Docker plugin. */
export interface AttachExtras {
  /** Hairpin mode: the container can reach itself at an address that the host translates to it. Default: true. */
  readonly hairpin?: boolean | undefined;
  /**
   * The container's IPv4 addresses are not configured on its interface. They are still reserved and recorded, because
   * its IPv6 addresses are derived from them.
   */
  readonly withoutIpv4?: boolean | undefined;
  /** Additional source addresses that the container may use (`allowed-address.ts`). */
  readonly allowed?: readonly string[] | undefined;
  /** The container's routes through this interface. They replace those of an earlier attach. If absent, those stay. */
  readonly routes?: readonly ContainerRoute[] | undefined;
  /**
   * Set if chained CNI plugins run after weave's. They may configure traffic control on the port, where the checksum
   * guard is attached too (docs/design/kernel.md#the-checksum-guard). `shaped`: a chained plugin will limit the
   * container's sending rate.
   */
  readonly chain?: "chained" | "shaped" | undefined;
  /**
   * Set if the runtime itself moves the veth peer into the container and configures it, as Docker does. Until then the
   * peer stays in the host's namespace under this name.
   */
  readonly waitsAs?: string | undefined;
}

export interface InterfaceRequest extends AttachExtras {
  /** The path of the container's network namespace. With `waitsAs`, the path of the host's namespace. */
  readonly netns: string;
  /** The container's id in its runtime: at most 128 letters, digits and `_.:@/+-`. */
  readonly containerId: string;
  /** Name inside the container, by default `ethwe`. */
  readonly interface: string;
  readonly addresses: readonly Cidr[];
  /** The IPv6 addresses with their prefix length, such as `fd00::a20:1/96`. */
  readonly ipv6: readonly string[];
  /** The container's MAC. Default: the MAC of an earlier attach, or a random, locally administered MAC. */
  readonly mac?: string | undefined;
  readonly mtu: number;
  /** The number of the network to attach to. The network's bridge must exist already. */
  readonly network: number;
  /** Set in a routed mesh. The container reaches all of `range` through the gateway `address`; nothing is on-link. */
  readonly gateway?: { readonly address: string; readonly range: Cidr } | undefined;
}

/** The default name of the mesh interface inside a container. */
export const containerInterface = "ethwe";

/**
 * Attaches a container, or updates its attachment. The bridge and the anti-spoofing table must exist already.
 * @param attached the attachments of this host before the call
 * @throws HOST_BRIDGE_MISSING, HOST_INTERFACE_TAKEN, HOST_INVALID_ARGUMENT, HOST_COMMAND_FAILED
 */
export async function attachContainer(
  spoofing: AntiSpoofing,
  request: InterfaceRequest,
  attached: readonly Attachment[],
): Promise<Attachment> {
  const hostNetns = spoofing.netns;
  check(request);
  const hostInterface = hostInterfaceName(request.containerId, request.interface);
  if (spoofing.isPortAllowed(hostInterface)) return attachAgain(spoofing, request, attached);
  const attachment = attachmentFor(request, request.mac ?? randomMac());
  try {
    await spoofing.allowPort(hostInterface, portIdentityOf(attachment));
    return await carryOut(request, attachment, ["make"], hostNetns);
  } catch (error) {
    if (isTaken(error)) return attachAgain(spoofing, request, attached);
    await removePairs(spoofing, [hostInterface]);
    throw error;
  }
}

/**
 * Attaches a container although an interface with the wanted name exists. That interface comes from an earlier attach,
 * which may have been interrupted, or from another program.
 */
async function attachAgain(
  spoofing: AntiSpoofing,
  request: InterfaceRequest,
  attached: readonly Attachment[],
): Promise<Attachment> {
  const hostNetns = spoofing.netns;
  const hostInterface = hostInterfaceName(request.containerId, request.interface);
  const [outside, inside] = await Promise.all([
    getLink(hostInterface, hostNetns),
    getLink(request.interface, request.netns),
  ]);
  const before = outside && attached.find((attachment) => attachment.hostInterface === hostInterface);
  // Revert the port's anti-spoofing rules if the attach fails, because another container may soon get its addresses.
  const allowAsBefore = () =>
    before ? spoofing.allowPort(hostInterface, portIdentityOf(before)) : spoofing.forgetPorts([hostInterface]);
  await allowAsBefore();
  // Throws if the namespace's path is invalid. A path can vanish while the interface still exists, for example when
  // the CNI plugin was killed.
  if (inside === undefined) await netnsIdentity(request.netns);
  if (inside !== undefined && (outside === undefined || !arePair(outside, inside)))
    throw await interfaceTaken(request, inside, attached, hostNetns);
  const existing = before && outside.master === bridgeOf(request.network) ? inside : undefined;
  // Never adopt the interface's current MAC: the container may have changed it to the MAC of another container.
  const attachment = attachmentFor(request, request.mac ?? (existing && before?.mac) ?? randomMac());
  // Replace the port if its veth peer is gone, was never fully configured, or is still in a network namespace that an
  // earlier container with this id had.
  if (outside !== undefined && existing === undefined) await deleteLink(hostInterface, hostNetns);
  await spoofing.allowPort(hostInterface, portIdentityOf(attachment));
  try {
    if (existing === undefined) return await carryOut(request, attachment, ["make"], hostNetns);
    await prepareExisting(request, attachment, existing.mtu, hostNetns);
    return await carryOut(request, attachment, [], hostNetns);
  } catch (error) {
    await (existing === undefined ? removePairs(spoofing, [hostInterface]) : allowAsBefore());
    throw error;
  }
}

/**
 * Detaches containers, with a single update of the anti-spoofing rules. The containers may be gone already.
 * @returns the number of veth pairs that existed and were removed
 * @throws HOST_COMMAND_FAILED
 */
export async function detachContainers(
  spoofing: AntiSpoofing,
  containers: readonly { readonly containerId: string; readonly interface: string }[],
): Promise<number> {
  return removePairs(
    spoofing,
    containers.map((container) => hostInterfaceName(container.containerId, container.interface)),
  );
}

/**
 * Called when the router starts. Reconciles the anti-spoofing rules with the attachments that still exist, removes
 * leftovers of interrupted attaches, and puts ports back on a bridge that was deleted and recreated.
 * @returns the attachments in `recorded` whose port no longer exists
 */
export async function reconcileAttachments(
  spoofing: AntiSpoofing,
  recorded: readonly Attachment[],
): Promise<readonly Attachment[]> {
  const hostNetns = spoofing.netns;
  const ports = new Map((await listPorts(hostNetns)).map((port) => [port.name, port]));
  const present = recorded.filter(({ hostInterface }) => ports.has(hostInterface));
  const identities = new Map(present.map((attachment) => [attachment.hostInterface, portIdentityOf(attachment)]));
  // The anti-spoofing rules must be in force before any port is put on the bridge.
  await spoofing.restorePorts(identities, egressInterfacesOf(present));
  for (const name of ports.keys()) if (!identities.has(name)) await deleteLink(name, hostNetns);
  for (const attachment of present.filter(({ hostInterface }) => ports.get(hostInterface)?.master === undefined))
    if ((await getLink(bridgeOf(attachment.network), hostNetns)) !== undefined) await rejoin(attachment, hostNetns);
  await switchOffIpv6([...identities.keys()], hostNetns);
  await pinForwardingEntries(present.map(pinnedOf), hostNetns);
  return recorded.filter(({ hostInterface }) => !ports.has(hostInterface));
}

/** Puts the ports of a network's containers back on its bridge, after the bridge was deleted and recreated. */
export async function rejoinNetwork(attached: readonly Attachment[]): Promise<void> {
  const loose = new Set((await listPorts()).flatMap(({ name, master }) => (master === undefined ? name : [])));
  for (const attachment of attached) if (loose.has(attachment.hostInterface)) await rejoin(attachment);
}

/** Puts a container's port back on its bridge, with the settings that it lost there. @throws HOST_NETLINK_REFUSED */
export async function rejoin(attachment: Attachment, hostNetns?: string): Promise<void> {
  const { network, hostInterface: port, runtime } = attachment;
  const hairpin = !(runtime?.kind === "cni" && runtime.isHairpinOff);
  const options = { isolated: false, hairpin, learning: learnsMacs(attachment) };
  await addBridgePort(bridgeOf(network), port, options, hostNetns);
  await pinForwardingEntries([pinnedOf(attachment)], hostNetns);
}

/** Deletes the veth pairs of all attached containers, for `weave reset`. */
export async function removeAttachments(hostNetns?: string): Promise<void> {
  for (const { name } of await listPorts(hostNetns)) await deleteLink(name, hostNetns);
}

/** Has `weave-attach` create or configure the interface. `native/attach.cc` describes the lines of the request. */
async function carryOut(
  request: InterfaceRequest,
  attachment: Attachment,
  first: readonly string[],
  hostNetns: string | undefined,
): Promise<Attachment> {
  const { interface: name, mtu, waitsAs } = request;
  const bridge = bridgeOf(request.network);
  const lines = [
    ...first,
    ...(carriesIpv6(mtu) ? [] : ["withoutIpv6"]),
    ...(waitsAs === undefined ? [] : ["waits"]),
    ...(request.chain === undefined ? [] : [request.chain]),
    ...(learnsMacs(attachment) ? ["learns"] : []),
    `bridge ${bridge}`,
    `outside ${attachment.hostInterface}`,
    `inside ${waitsAs ?? name}`,
    `netns ${request.netns}`,
    `mac ${attachment.mac}`,
    `mtu ${mtu}`,
    `hairpin ${request.hairpin === false ? 0 : 1}`,
    ...Object.entries(insideSettings(name, mtu)).map(([path, value]) => `setting ${path}=${value}`),
    ...(request.withoutIpv4 ? [] : attachment.addresses).map((cidr) => `address ${formatCidr(cidr)}`),
    ...attachment.ipv6.map((address) => `address ${address}`),
    ...[...routesToMesh(request), ...(request.routes ?? [])].map(routeLine),
  ];
  try {
    const [hostMac, ...lacks] = (await carryOutAttach(lines, hostNetns)).split(" ");
    return {
      ...attachment,
      hostMac,
      ...(lacks.includes("ungated") && { isUngated: true }),
      ...(lacks.includes("unchecked") && { lacksChecksumGuard: true }),
    };
  } catch (error) {
    if (!/find the bridge/.test((error as Error).message)) throw error;
    const text = `bridge ${bridge} does not exist on this host; run weave launch first`;
    throw hostError("HOST_BRIDGE_MISSING", text, { bridge }, error);
  }
}

function routesToMesh({ gateway }: InterfaceRequest): readonly ContainerRoute[] {
  const toHost = { destination: `${linkLocalAddress}/32` };
  if (gateway === undefined) return [toHost];
  return [toHost, { destination: formatCidr(gateway.range), gateway: gateway.address }];
}

/** Whether `weave-attach` could not create the veth pair because an interface with one of its names exists. */
function isTaken(error: unknown): boolean {
  return /make the pair: File exists/.test((error as Error).message);
}

/** Removes outdated settings from an existing interface. */
async function prepareExisting(
  request: InterfaceRequest,
  attachment: Attachment,
  mtu: number,
  hostNetns: string | undefined,
): Promise<void> {
  const { interface: name, netns } = request;
  if (mtu !== request.mtu) await changeMtu(request, attachment, hostNetns);
  await setLink(
    attachment.hostInterface,
    { port: { IFLA_BRPORT_LEARNING: learnsMacs(attachment) ? 1 : 0 } },
    hostNetns,
  );
  const wanted = [...attachment.addresses.map(formatCidr), ...attachment.ipv6];
  const present = (await listAddresses(name, netns)).filter(({ isLocal }) => !isLocal);
  // Keep the addresses in `allowed`, because the container adds and removes them itself.
  const isItsOwn = (address: string) => isAllowed(attachment.allowed ?? [], ipOf(address));
  const stale = present.filter(
    ({ address }) => !isItsOwn(address) && !wanted.some((text) => sameAddress(text, address)),
  );
  const routes = request.routes === undefined ? [] : await routesThrough(name, netns);
  await deleteListed([...routes.filter(({ protocol }) => protocol === ownProtocol), ...stale], netns);
}

/** Sets the MTU of both ends. Call it before other settings: raising a small MTU enables IPv6 on the interface. */
async function changeMtu(
  request: InterfaceRequest,
  attachment: Attachment,
  hostNetns: string | undefined,
): Promise<void> {
  const { hostInterface } = attachment;
  await setLink(hostInterface, { mtu: request.mtu }, hostNetns);
  await switchOffIpv6([hostInterface], hostNetns);
  await setLink(request.interface, { mtu: request.mtu }, request.netns);
}

function insideSettings(name: string, mtu: number): Readonly<Record<string, string>> {
  const common = { [`net/ipv4/conf/${name}/arp_notify`]: "1", ...slowNeighbourSettings(name, mtu) };
  if (!carriesIpv6(mtu)) return common;
  return {
    ...common,
    [`net/ipv6/conf/${name}/ndisc_notify`]: "1",
    // Docker disables IPv6 in its containers. Enable it on this interface, which belongs to weave.
    [`net/ipv6/conf/${name}/disable_ipv6`]: "0",
    [`net/ipv6/conf/${name}/accept_ra`]: "0",
    [`net/ipv6/conf/${name}/accept_dad`]: "0",
  };
}

/** Whether the two links are the ends of one veth pair, judged by their interface indexes alone. */
export function arePair(outside: Link, inside: Link): boolean {
  return outside.parent?.index === inside.index && inside.parent?.index === outside.index;
}

/**
 * Builds the error for an interface name that is in use in the container. Either another program created that
 * interface, or weave did for another container that shares the network namespace, as in a pod.
 */
async function interfaceTaken(
  { containerId, interface: name }: InterfaceRequest,
  inside: Link,
  attached: readonly Attachment[],
  hostNetns: string | undefined,
): Promise<Error> {
  const outside = (await listPorts(hostNetns)).find((link) => arePair(link, inside));
  const owner = attached.find(({ hostInterface }) => hostInterface === outside?.name)?.containerId;
  const text =
    owner === undefined
      ? `${containerId} already has an interface named ${name} that weave did not create; remove it, or choose a different name with --interface`
      : `${containerId} shares its network namespace with ${owner}, which is already attached, so ${containerId} has the same addresses. To add more addresses, attach ${owner} again, or choose a different interface name with --interface`;
  return hostError("HOST_INTERFACE_TAKEN", text, { interface: name, container: containerId, attachedAs: owner });
}

async function removePairs(spoofing: AntiSpoofing, hostInterfaces: readonly string[]): Promise<number> {
  const hostNetns = spoofing.netns;
  let removed = 0;
  for (const name of hostInterfaces) {
    const answer = await carryOutAttach(["remove", `outside ${name}`], hostNetns).catch(
      fallBackTo(undefined, "link-is-deleted-by-netlink"),
    );
    const wasRemoved = answer === undefined ? await deleteLink(name, hostNetns) : answer === "removed";
    if (wasRemoved) removed++;
  }
  await spoofing.forgetPorts(hostInterfaces);
  return removed;
}

function attachmentFor(request: InterfaceRequest, mac: string): Attachment {
  const { containerId, interface: name, network, addresses, allowed } = request;
  const hostInterface = hostInterfaceName(containerId, name);
  const ipv6 = carriesIpv6(request.mtu) ? request.ipv6 : [];
  return { containerId, interface: name, hostInterface, network, mac, addresses, ipv6, allowed };
}

/** Returns a random unicast MAC with the "locally administered" bit set. */
export function randomMac(): string {
  const bytes = randomBytes(6);
  bytes[0] = ((bytes[0] as number) | 0x02) & 0xfe;
  return [...bytes].map((byte) => byte.toString(16).padStart(2, "0")).join(":");
}

/** Validates the request. `weave-attach` splits its input at spaces and newlines, so no value may contain them. */
function check(request: InterfaceRequest): void {
  const invalid = (what: string, text: string) =>
    hostError("HOST_INVALID_ARGUMENT", `cannot attach: ${JSON.stringify(text)} is not a valid ${what}`, { text });
  if (!containerIdPattern.test(request.containerId)) throw invalid("container id", request.containerId);
  for (const name of [request.interface, request.waitsAs ?? request.interface])
    if (!interfaceNamePattern.test(name)) throw invalid("interface name", name);
  if (!/^\/[^\s'"\\#]+$/.test(request.netns)) throw invalid("network namespace path", request.netns);
  if (request.mac !== undefined && !/^[0-9a-f]{2}(:[0-9a-f]{2}){5}$/.test(request.mac))
    throw invalid("MAC address", request.mac);
  for (const text of request.allowed ?? [])
    if (parseAllowedAddress(text) === undefined) throw invalid("MAC address, IP address or network", text);
  for (const text of request.ipv6)
    if (familyOf(text) !== "IPv6" || parsePrefix(text) === undefined)
      throw invalid("IPv6 address with prefix length", text);
}
