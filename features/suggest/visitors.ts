/**
 * The address ranges from which the outside clients (visitors) of a published port can come. The flow record does not
 * keep their individual addresses. The module is pure.
 */
import { formatCidr } from "../../base/address.ts";
import { familyOf, type IpFamily, isPrivate, linkLocalIpv6, publicIpv6 } from "../../base/ip.ts";
import { nonPublicIpv4 } from "../../base/public-address.ts";
import { blockContains, type NumberedIp, parseBlock } from "../policy/objects/ip.ts";
import type { ObservedEnd } from "./connections.ts";

/** An address range in the form of a NetworkPolicy's `ipBlock`. */
export interface VisitorBlock {
  readonly cidr: string;
  readonly except?: readonly string[];
}

/**
 * Returns the block of all public addresses, except the mesh's own `ranges`, for which a user may have chosen public
 * IPv4 addresses.
 */
function publicBlock(family: IpFamily, ranges: readonly string[]): VisitorBlock {
  if (family === "IPv6") return { cidr: publicIpv6 };
  const ownRanges = ranges.filter((range) => !isPrivate(range.split("/")[0] as string));
  const except = [...nonPublicIpv4.map(formatCidr), ...ownRanges].filter((text) => familyOf(text) === "IPv4");
  return { cidr: "0.0.0.0/0", except };
}

/**
 * Returns the block that covers a server's clients outside the mesh. Flow records merge all these clients into one end
 * (`flows/holders.ts`). If the server's address is in the mesh's range, the port belongs to `weave publish`, whose
 * clients all have public addresses. Otherwise Docker publishes the port, and its clients may also be on the LAN.
 */
export function visitorsBlock(
  server: Pick<ObservedEnd, "isInRange">,
  family: IpFamily,
  ranges: readonly string[],
): VisitorBlock {
  if (server.isInRange) return publicBlock(family, ranges);
  const except = [...ranges, linkLocalIpv6].filter((range) => familyOf(range) === family);
  return { cidr: family === "IPv4" ? "0.0.0.0/0" : "::/0", ...(except.length > 0 && { except }) };
}

export function isInBlock({ cidr, except = [] }: VisitorBlock, address: NumberedIp): boolean {
  const has = (text: string) => {
    const range = parseBlock(text);
    return range !== undefined && blockContains(range, address);
  };
  return has(cidr) && !except.some(has);
}
