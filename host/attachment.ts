/**
 * Reads attachments from the host's own interfaces. The alias of a container's host-side veth holds a record
 * (container, MAC and addresses) that is written last, so a veth of ours without one is half-made: the router or the
 * machine ended in between. A restarted router claims the addresses that it finds here; nothing else is remembered.
 *
 * Names of host-side veths: `vethwepl` and 7 characters of a hash of (container, interface): stable, 15 characters.
 */

import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { type Cidr, formatCidr, parseAddressWithPrefix } from "../base/address.ts";
import { familyOf, ipBytes, ipOf, parseIp } from "../base/ip.ts";
import { ipv6Of } from "../base/ipv6.ts";
import { hostError } from "./error.ts";
import { getLink, type Link, listLinks } from "./netlink/link.ts";
import { bridgeOf, defaultNetwork, networkOfBridge } from "./network-devices.ts";

export interface Attachment {
  readonly containerId: string;
  /** The interface's name inside the container. */
  readonly interface: string;
  readonly hostInterface: string;
  /** The number of its network (network-devices.ts). */
  readonly network: number;
  /** The MAC of the host's end; the container's is `mac`. */
  readonly hostMac?: string | undefined;
  readonly mac: string;
  readonly addresses: readonly Cidr[];
  /** `fd00::a20:1/96`. */
  readonly ipv6: readonly string[];
  /** Additional source addresses that it may use (`allowed-address.ts`). */
  readonly allowed?: readonly string[] | undefined;
  /** The tag of its CNI network or Docker endpoint (`recordTag`); undefined if no runtime's plugin made it. */
  readonly tag?: string | undefined;
  /** The tag of the Kubernetes pod's id; undefined for other containers and for static pods. */
  readonly pod?: string | undefined;
  /** Where the runtime hides the container's id, as Docker does: a tag that all interfaces of the container share. */
  readonly sandbox?: string | undefined;
  /** There, too: the container's short id, once it is known. */
  readonly runtimeId?: string | undefined;
  /** Its port is closed, because the container's labels are not known yet. */
  readonly isPending?: boolean | undefined;
  /** All networks of its container are Docker's `--internal` ones. */
  readonly isInternal?: boolean | undefined;
  /** Counts from 0, and differs between the interfaces of a sandbox. */
  readonly rank?: number | undefined;
  /** Traffic that leaves the host from its subnet gets the host's address. */
  readonly masquerade?: boolean | undefined;
  /** Its host forwards its packets by announced routes (gateway-routes.ts). */
  readonly usesRoutes?: boolean | undefined;
  /** The inner end is in the host's namespace: its runtime has not taken it into the container yet, or has brought it back. */
  readonly waits?: boolean | undefined;
}

export interface AttachmentsFound {
  readonly complete: readonly Attachment[];
  /** Host-side veths of complete ones that are in no bridge, because another program removed them from it. */
  readonly loose: readonly string[];
  /** Names of host-side veths that an interrupted attach left behind. */
  readonly halfMade: readonly string[];
}

type RecordKey = "c" | "i" | "m" | "a" | "p" | "s" | "w" | "n" | "k" | "q" | "r" | "x" | "y" | "o" | "u" | "z";

/** The prefix of the names of host-side veths. */
export const namePrefix = "vethwepl";
/** IFALIASZ less the closing zero. */
const aliasBytesMax = 255;
const containerIdPattern = /^[A-Za-z0-9_.:@/+-]{1,128}$/;

/** The host-side veth's name for a container's interface. */
export function hostInterfaceName(containerId: string, containerInterface: string): string {
  const hash = createHash("sha256").update(`${containerId}\0${containerInterface}`).digest();
  const digits = hash.readBigUInt64BE(0).toString(36).padStart(7, "0");
  return namePrefix + digits.slice(-7);
}

/** Identifies the container of an interface, also if Docker and `weave attach` each made one. A runtime's id is shortened, as its own commands do. */
export function identityOf({ containerId, runtimeId }: Pick<Attachment, "containerId" | "runtimeId">): string {
  return runtimeId ?? (isRuntimeId(containerId) ? containerId.slice(0, 12) : containerId);
}

/** Docker, podman and containerd all have ids of this form. */
export function isRuntimeId(id: string): boolean {
  return /^[0-9a-f]{64}$/.test(id);
}

/** Packets that passed containers' interfaces, both ways, since these were made; a super-frame is one. */
export function countAttachedPackets(): number {
  const lines = readFileSync("/proc/self/net/dev", "utf8").split("\n");
  const ours = lines.filter((line) => line.trimStart().startsWith(namePrefix));
  return ours.reduce((sum, line) => {
    const counts = line
      .slice(line.indexOf(":") + 1)
      .trim()
      .split(/\s+/);
    return sum + Number(counts[1]) + Number(counts[9]);
  }, 0);
}

/** Whether any container of this host is attached, according to the kernel. */
export function hasAttachments(): boolean {
  return readFileSync("/proc/self/net/dev", "utf8").includes(namePrefix);
}

/** A longer name as records hold it, which have little room. */
export function recordTag(name: string): string {
  return createHash("sha256").update(name).digest("hex").slice(0, 8);
}

/** Encodes the record for the alias. @throws HOST_INVALID_ARGUMENT, HOST_TOO_MANY_ADDRESSES */
export function encodeAlias(attachment: Omit<Attachment, "hostInterface">): string {
  if (!containerIdPattern.test(attachment.containerId)) {
    throw hostError("HOST_INVALID_ARGUMENT", `${JSON.stringify(attachment.containerId)} cannot be a container's id`, {
      text: attachment.containerId,
    });
  }
  const prefix = commonPrefix(attachment);
  const texts = attachment.addresses.map(formatCidr);
  const shown = prefix === undefined ? [...texts, ...attachment.ipv6] : texts;
  const alias = recordText({ ...attachment, addresses: shown, prefix });
  if (alias.length <= aliasBytesMax) return alias;
  throw tooManyAddresses(attachment.containerId, attachment.interface, alias.length);
}

/**
 * Before addresses are asked for: whether a record can hold all of these, as long as they may turn out. With an id of 64
 * characters five to seven fit, with a short name about ten.
 * @throws HOST_TOO_MANY_ADDRESSES
 */
export function assertRoomForAddresses(
  containerId: string,
  containerInterface: string,
  addresses: readonly string[],
  allowed: readonly string[] = [],
  network = defaultNetwork,
): void {
  const mac = "00:00:00:00:00:00";
  const prefix = "0".repeat(24);
  const record = { containerId, interface: containerInterface, network, mac, addresses, prefix, allowed };
  const bytes = recordText(record).length;
  if (bytes > aliasBytesMax) throw tooManyAddresses(containerId, containerInterface, bytes);
}

function recordText(record: {
  readonly containerId: string;
  readonly interface: string;
  readonly mac: string;
  readonly addresses: readonly string[];
  /** 12 bytes in hex: the IPv6 addresses are these and the IPv4 addresses. */
  readonly prefix: string | undefined;
  readonly allowed?: readonly string[] | undefined;
  readonly network?: number;
  readonly tag?: string | undefined;
  readonly pod?: string | undefined;
  readonly sandbox?: string | undefined;
  readonly rank?: number | undefined;
  readonly runtimeId?: string | undefined;
  readonly isPending?: boolean | undefined;
  readonly masquerade?: boolean | undefined;
  readonly usesRoutes?: boolean | undefined;
  readonly isInternal?: boolean | undefined;
}): string {
  const { containerId: c, interface: i, mac: m, addresses: a, prefix: p, tag: n, pod: k, masquerade } = record;
  const s = record.allowed?.length ? record.allowed : undefined;
  const w = record.network === defaultNetwork ? undefined : record.network;
  const r = record.usesRoutes === true ? 1 : undefined;
  const z = record.isInternal === true ? 1 : undefined;
  const u = record.isPending === true ? 1 : undefined;
  const { sandbox: x, rank: y, runtimeId: o } = record;
  return JSON.stringify({ c, i, m, a, p, s, w, n, k, r, x, y, o, u, z, q: masquerade === true ? 1 : undefined });
}

/** The common 12 bytes of the IPv6 addresses, if the rest follows from the IPv4 addresses. That saves room in the record. */
function commonPrefix({ addresses, ipv6 }: Pick<Attachment, "addresses" | "ipv6">): string | undefined {
  const first = parseIp(ipOf(ipv6[0] ?? ""));
  if (first === undefined) return undefined;
  const prefix = Buffer.from(ipBytes(first)).toString("hex", 0, 12);
  const derived = derivedIpv6(prefix, addresses);
  return derived.length === ipv6.length && derived.every((text, at) => text === ipv6[at]) ? prefix : undefined;
}

function derivedIpv6(prefix: string, addresses: readonly Cidr[]): readonly string[] {
  return addresses.map((address) => ipv6Of(Buffer.from(prefix, "hex"), address));
}

function tooManyAddresses(containerId: string, interfaceName: string, bytes: number): Error {
  return hostError(
    "HOST_TOO_MANY_ADDRESSES",
    `${containerId} would have more addresses on ${interfaceName} than one interface can record; attach it a second time with --interface NAME`,
    { container: containerId, interface: interfaceName, bytes, bytesMax: aliasBytesMax },
  );
}

/** Undefined if the text is not a record of ours. */
export function decodeAlias(alias: string | undefined): Omit<Attachment, "hostInterface"> | undefined {
  if (alias === undefined || !alias.startsWith("{")) return undefined;
  try {
    const record = JSON.parse(alias) as Readonly<Record<RecordKey, unknown>>;
    if (typeof record.c !== "string" || typeof record.i !== "string" || typeof record.m !== "string") return undefined;
    if (!Array.isArray(record.a)) return undefined;
    const network = record.w ?? defaultNetwork;
    if (typeof network !== "number" || networkOfBridge(bridgeOf(network)) !== network) return undefined;
    const textsIn = (list: readonly unknown[]) => list.filter((text) => typeof text === "string");
    const texts = textsIn(record.a);
    const addresses = texts.map(parseAddressWithPrefix).filter((cidr) => cidr !== undefined);
    const hasPrefix = typeof record.p === "string" && /^[0-9a-f]{24}$/.test(record.p);
    return {
      containerId: record.c,
      interface: record.i,
      network,
      mac: record.m,
      addresses,
      ipv6: hasPrefix ? derivedIpv6(record.p as string, addresses) : texts.filter((text) => familyOf(text) === "IPv6"),
      ...(Array.isArray(record.s) && { allowed: textsIn(record.s) }),
      ...(typeof record.n === "string" && { tag: record.n }),
      ...(typeof record.k === "string" && { pod: record.k }),
      ...(record.r === 1 && { usesRoutes: true }),
      ...(typeof record.x === "string" && typeof record.y === "number" && { sandbox: record.x, rank: record.y }),
      ...(typeof record.o === "string" && { runtimeId: record.o }),
      ...(record.z === 1 && { isInternal: true }),
      ...(record.u === 1 && { isPending: true }),
      ...(record.q === 1 && { masquerade: true }),
    };
  } catch {
    return undefined;
  }
}

/** The attachments of all networks, and the leftovers of interrupted ones. Reads the kernel's list once: O(veths). */
export async function findAttachments(netns?: string): Promise<AttachmentsFound> {
  const complete: Attachment[] = [];
  const loose: string[] = [];
  const halfMade: string[] = [];
  for (const link of await listLinks("veth", netns)) {
    if (!isOurs(link)) continue;
    const record = decodeAlias(link.alias);
    if (record === undefined) halfMade.push(link.name);
    else complete.push(attachmentOf(link, record));
    if (record !== undefined && link.master === undefined) loose.push(link.name);
  }
  return { complete, loose, halfMade };
}

function attachmentOf(link: Link, record: Omit<Attachment, "hostInterface">): Attachment {
  const isInHost = link.parent?.isInOtherNamespace === false;
  return { ...record, hostInterface: link.name, hostMac: link.mac, ...(isInHost && { waits: true }) };
}

/** The complete attachments of all networks, in the kernel's order. */
export async function listAttached(netns?: string): Promise<readonly Attachment[]> {
  return (await findAttachments(netns)).complete;
}

/** One attachment, by container and interface; undefined if there is none, or a half-made one. */
export async function findAttachment(
  container: { readonly containerId: string; readonly interface: string },
  netns?: string,
): Promise<Attachment | undefined> {
  const link = await getLink(hostInterfaceName(container.containerId, container.interface), netns);
  const record = decodeAlias(link?.alias);
  if (link === undefined || record === undefined || link.master !== bridgeOf(record.network)) return undefined;
  return attachmentOf(link, record);
}

/** Whether the container has the interface, even if another program took the host's end off the bridge. */
export async function isInContainer(containerId: string, containerInterface: string): Promise<boolean> {
  const link = await getLink(hostInterfaceName(containerId, containerInterface));
  const record = decodeAlias(link?.alias);
  return link !== undefined && record?.containerId === containerId && !attachmentOf(link, record).waits;
}

function isOurs({ name, master }: Link): boolean {
  return name.startsWith(namePrefix) && (master === undefined || networkOfBridge(master) !== undefined);
}
