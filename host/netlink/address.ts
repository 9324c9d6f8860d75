/** The IP addresses of interfaces. */

import { type Cidr, parseAddressWithPrefix } from "../../base/address.ts";
import { familyOf, ipOf, lengthOf, type Prefix } from "../../base/ip.ts";
import { mapInSlices } from "../slices.ts";
import { indexesOf, interfaceNames, type LinkReader, linkReader } from "./link.ts";
import {
  AF_INET,
  AF_INET6,
  attributesOf,
  buildDeletion,
  decodeIp,
  dump,
  encodeIp,
  type Listed,
  NLM_F_CREATE,
  NLM_F_REPLACE,
  type RtnetlinkRequest,
  send,
  struct,
} from "./rtnetlink.ts";

const RTM = { NEWADDR: 20, DELADDR: 21, GETADDR: 22 };
const IFA = { ADDRESS: 1, LOCAL: 2, LABEL: 3, BROADCAST: 4, CACHEINFO: 6 };
const IFA_F = { TEMPORARY: 1, NODAD: 2, DADFAILED: 8, DEPRECATED: 0x20, TENTATIVE: 0x40 };
const RT_SCOPE = { UNIVERSE: 0, LINK: 253 };
const ifaddrmsgBytes = 8;
const cacheInfoBytes = 16;

export interface InterfaceAddress {
  readonly device: string;
  /** The address with its prefix length, such as `10.32.0.5/12`. */
  readonly address: string;
  /** The address has link scope or host scope, and not global scope. */
  readonly isLocal?: boolean;
  /** The address's label (IPv4 only). Default: the device's name. */
  readonly label?: string | undefined;
  /** The kernel avoids the address as a source (IPv6 only). If absent, an existing address stays as it is. */
  readonly isDeprecated?: boolean;
  /**
   * The same address on another device, which must remain the device that the kernel finds for it. Programs name the
   * interface for IPv4 multicast by its address, and the kernel takes the device that got the address last.
   */
  readonly original?: InterfaceAddress;
}

interface ListedAddress extends InterfaceAddress, Listed {
  /** The address is usable: it is not tentative, a duplicate or deprecated (RFC 4862). */
  readonly isPreferred: boolean;
  /** An IPv6 privacy address, which the kernel replaces within a day (RFC 8981). */
  readonly isTemporary: boolean;
}

/** Lists the addresses of one interface, or of all. Empty if `device` does not exist. @throws HOST_NETLINK_REFUSED */
export async function listAddresses(
  device?: string,
  netns?: string,
  readLinks = linkReader(netns),
): Promise<readonly ListedAddress[]> {
  const index = device === undefined ? 0 : (await indexesOf([device], netns, readLinks))(device);
  const header = struct(ifaddrmsgBytes, [], { 4: index });
  const messages = await dump({ what: "list addresses", type: RTM.GETADDR, header, tolerated: ["ENODEV"] }, netns);
  const names = await interfaceNames(
    messages.map(({ body }) => body.readUInt32LE(4)),
    netns,
    readLinks,
  );
  const addresses = await mapInSlices(messages, (message) => {
    const [family, length, flags = 0, scope] = message.body;
    const name = names.get(message.body.readUInt32LE(4));
    if (name === undefined || (family !== AF_INET && family !== AF_INET6)) return [];
    const attributes = attributesOf(message, ifaddrmsgBytes);
    const address = `${decodeIp(attributes.bytes(IFA.LOCAL) ?? attributes.bytes(IFA.ADDRESS))}/${length}`;
    const deletion = buildDeletion(message, `address ${address} on ${name}`);
    return {
      device: name,
      address,
      isLocal: scope !== RT_SCOPE.UNIVERSE,
      isPreferred: (flags & (IFA_F.TENTATIVE | IFA_F.DADFAILED | IFA_F.DEPRECATED)) === 0,
      isDeprecated: (flags & IFA_F.DEPRECATED) !== 0,
      isTemporary: family === AF_INET6 && (flags & IFA_F.TEMPORARY) !== 0,
      label: attributes.text(IFA.LABEL),
      deletion,
    };
  });
  return addresses.flat();
}

/** The IPv4 addresses of an interface. @throws HOST_NETLINK_REFUSED */
export async function ipv4Addresses(device: string, netns?: string): Promise<readonly Cidr[]> {
  return (await listAddresses(device, netns)).flatMap(({ address }) => parseAddressWithPrefix(address) ?? []);
}

/**
 * Adds addresses to interfaces. An IPv4 address gets its subnet's broadcast address. An IPv6 address skips duplicate
 * address detection, so it is usable at once.
 * @throws HOST_NETLINK_REFUSED
 */
export async function addAddresses(
  addresses: readonly InterfaceAddress[],
  netns?: string,
  readLinks?: LinkReader,
): Promise<void> {
  const indexOf = await indexesOf(
    addresses.flatMap(({ device, original }) => [device, original?.device]),
    netns,
    readLinks,
  );
  const add = (address: InterfaceAddress) => additionOf(address, indexOf(address.device));
  const remove = (address: InterfaceAddress): RtnetlinkRequest => ({
    ...add(address),
    what: `delete address ${address.address} from ${address.device}`,
    type: RTM.DELADDR,
    flags: 0,
  });
  const requests = addresses.flatMap((address) => {
    const { original } = address;
    if (original === undefined || familyOf(original.address) === "IPv6") return add(address);
    // Add the original again, so that it is the newer one. A stand-in with a shorter prefix keeps the device's routes
    // meanwhile. The kernel handles all of these requests in one system call, so a crash cannot separate them.
    const standIn = { ...original, address: `${ipOf(original.address)}/${lengthOf(original.address as Prefix) - 1}` };
    return [add(address), add(standIn), remove(original), add(original), remove(standIn)];
  });
  await send(requests, netns);
}

function additionOf(
  { device, address, isLocal, label, isDeprecated }: InterfaceAddress,
  deviceIndex: number,
): RtnetlinkRequest {
  const { family, bytes, length } = encodeIp(address);
  const start = [family, length, family === AF_INET6 ? IFA_F.NODAD : 0, isLocal ? RT_SCOPE.LINK : RT_SCOPE.UNIVERSE];
  return {
    what: `add address ${address} to ${device}`,
    type: RTM.NEWADDR,
    flags: NLM_F_CREATE | NLM_F_REPLACE,
    header: struct(ifaddrmsgBytes, start, { 4: deviceIndex }),
    attributes(to) {
      to.bytes(IFA.LOCAL, bytes);
      to.bytes(IFA.ADDRESS, bytes);
      if (label !== undefined) to.text(IFA.LABEL, label);
      if (family === AF_INET && length < 31) to.u32(IFA.BROADCAST, bytes.readUInt32BE() | (0xffff_ffff >>> length));
      // In struct ifa_cacheinfo, the preferred lifetime is zero, and the valid lifetime is infinite.
      if (isDeprecated) to.bytes(IFA.CACHEINFO, struct(cacheInfoBytes, [], { 4: 0xffff_ffff }));
    },
  };
}
