/** The addresses from which the visitors of a published port can come. The record does not keep the single ones. Pure. */
import { familyOf, type IpFamily, isPrivate, linkLocalIpv6, privatePrefixes, publicIpv6 } from "../../base/ip.ts";
import { contains, type NumberedIp, parseBlock } from "../policy/objects/ip.ts";
import type { End } from "./connections.ts";

/** As a NetworkPolicy's `ipBlock`. */
export interface Block {
  readonly cidr: string;
  readonly except?: readonly string[];
}

/** Loopback and link-local addresses (RFC 1122, RFC 3927). They are the host's own, or those of a cloud's metadata service. */
const localIpv4 = ["127.0.0.0/8", "169.254.0.0/16"];

/** `ranges`: those of the mesh. A user may have chosen public addresses for its IPv4 range. */
function publicBlock(family: IpFamily, ranges: readonly string[]): Block {
  if (family === "IPv6") return { cidr: publicIpv6 };
  const ownRanges = ranges.filter((range) => !isPrivate(range.split("/")[0] as string));
  const except = [...privatePrefixes, ...localIpv4, ...ownRanges].filter((text) => familyOf(text) === "IPv4");
  return { cidr: "0.0.0.0/0", except };
}

/**
 * The addresses for which the visitors in a record stand (`flows/holders.ts`). A port that Docker publishes leads to an address outside
 * the mesh's range, and its visitors include the LAN. A port of `weave publish` has only public visitors.
 */
export function visitorsBlock(server: Pick<End, "isInRange">, family: IpFamily, ranges: readonly string[]): Block {
  if (server.isInRange) return publicBlock(family, ranges);
  const except = [...ranges, linkLocalIpv6].filter((range) => familyOf(range) === family);
  return { cidr: family === "IPv4" ? "0.0.0.0/0" : "::/0", ...(except.length > 0 && { except }) };
}

export function isInBlock({ cidr, except = [] }: Block, address: NumberedIp): boolean {
  const has = (text: string) => {
    const range = parseBlock(text);
    return range !== undefined && contains(range, address);
  };
  return has(cidr) && !except.some(has);
}
