/**
 * The shared value `KEY/routes` lists the networks to which a host forwards. Another host wrote it, so it becomes new objects with
 * limits.
 */
import { type Cidr, formatCidr, formatIpv4, type Ipv4, parseCidr, parseIpv4 } from "../../base/address.ts";
import { utf8Encode } from "../../base/bytes.ts";
import { isFields, jsonIn } from "../../base/fields.ts";
import type { PeerKey } from "../../base/peer-name.ts";
import { whyNotRoutable } from "./destinations.ts";

export interface AnnouncedRoute {
  readonly network: Cidr;
  /** The gateway does not masquerade, and machines of the network may connect to containers. */
  readonly twoWay: boolean;
  /** The gateway with the highest term is preferred. A gateway raises its term when it takes over (election.ts). */
  readonly term: number;
}

export interface Announcement {
  /** The host's address on the mesh: the next hop for other hosts. Undefined in a routed mesh. */
  readonly address: Ipv4 | undefined;
  readonly routes: readonly AnnouncedRoute[];
}

export const routesPerHostMax = 64;
export const termMax = 2 ** 48;

export const announcementName = (host: PeerKey): string => `${host}/routes`;

/** Undefined: the name is not that of an announcement. */
export function announcerOf(name: string): PeerKey | undefined {
  return /^([0-9a-f]{64})\/routes$/.exec(name)?.[1] as PeerKey | undefined;
}

/** Undefined, which withdraws the value, if there is no route. */
export function encodeAnnouncement({ address, routes }: Announcement): Uint8Array | undefined {
  if (routes.length === 0) return undefined;
  return utf8Encode(
    JSON.stringify({
      address: address === undefined ? undefined : formatIpv4(address),
      routes: routes.map(({ network, twoWay, term }) => ({ network: formatCidr(network), twoWay, term })),
    }),
  );
}

/** Never throws. Skips routes that are not valid, and repetitions of a network. */
export function readAnnouncement(value: Uint8Array | undefined): Announcement {
  const fields = jsonIn(value);
  if (!isFields(fields) || !Array.isArray(fields["routes"])) return { address: undefined, routes: [] };
  const routes = fields["routes"].slice(0, routesPerHostMax).flatMap((item: unknown) => readRoute(item) ?? []);
  return {
    address: typeof fields["address"] === "string" ? parseIpv4(fields["address"]) : undefined,
    routes: [...new Map(routes.map((route) => [formatCidr(route.network), route])).values()],
  };
}

function readRoute(item: unknown): AnnouncedRoute | undefined {
  if (!isFields(item)) return undefined;
  const { network: text, twoWay, term } = item;
  const network = typeof text === "string" ? parseCidr(text) : undefined;
  if (network === undefined || whyNotRoutable(network) !== undefined) return undefined;
  if (typeof term !== "number" || !Number.isInteger(term) || term < 0 || term > termMax) return undefined;
  return { network, twoWay: twoWay === true, term };
}
