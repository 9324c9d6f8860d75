/**
 * Which names a host may publish (decision 0062). Every member may name the addresses that it owns. A wildcard, an address outside
 * the mesh, or a name outside the mesh's domain on the default network or of a confined host, needs an admin: the host is one, or an admin has
 * written the shared value `name/KEY/NAME`.
 */
import * as v from "valibot";
import { apiError } from "../../api/error.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { defaultNetwork } from "../../host/network-devices.ts";
import type { DirectoryEntry } from "../containers/directory.ts";
import { nameOf, nameOfHost, outsideName } from "../containers/dns-name.ts";
import { exposedOwner, hostsPrefix } from "../containers/owners.ts";
import { SharedValue } from "../shared-value.ts";
import type { Level, NameRecord } from "./name-index.ts";

/** Facts about the host that publishes a name. */
export interface Publisher {
  readonly isAdmin: boolean;
  /** It is confined to separate networks. */
  readonly isConfined: boolean;
  /** An admin has approved the name for it. */
  readonly hasApproval: (name: string) => boolean;
}

/** Only its existence counts. */
export const nameApprovals = new SharedValue({ name: "name/KEY/NAME", schema: v.object({}) });

/** The name of a shared value cannot contain `*`, and a DNS name cannot contain `:`. */
export const approvalKey = (host: PeerKey, name: string) => ({ host, id: name.replace("*", ":") });
/** Undefined: not a valid name. */
export const approvedName = (id: string): string | undefined => nameOf(id.replace(":", "*"));

/**
 * The names of an entry that a DNS server uses, each with the addresses that count. A wildcard for the whole domain never counts: it
 * would answer for each name that programs look up in the mesh first, such as `www.example.com.weave.internal`.
 */
export function countedNames(
  entry: DirectoryEntry,
  domain: string,
  { isAdmin, isConfined, hasApproval }: Publisher,
): readonly Omit<NameRecord, "isAway">[] {
  const { host, id: owner, network, isUnhealthy } = entry;
  const common = { host, owner, network, isUnhealthy, isConfined };
  // A host has only its signed name, because it could choose any other.
  if (entry.kind === "host") {
    const isNamed = entry.isExposed && entry.hostName !== "" && entry.addresses.length > 0;
    const name = nameOfHost(entry.hostName, domain);
    return isNamed ? [{ ...common, owner: exposedOwner, name, addresses: entry.addresses, level: "host" }] : [];
  }
  return entry.names.flatMap((one) => {
    const { name } = one;
    const isInside = name.endsWith(`.${domain}`);
    if (isInside ? name === `*.${domain}` : outsideName(name, domain) === undefined) return [];
    // Otherwise any member could take a public name from all containers of the mesh, and a confined host from those that it may reach.
    const needsApproval = isWildcard(name) || (!isInside && (network === defaultNetwork || isConfined));
    const isApproved = isAdmin || hasApproval(name);
    if (needsApproval && !isApproved) return [];
    const addresses = isInside && isApproved ? [...entry.addresses, ...entry.outside] : entry.addresses;
    if (addresses.length === 0 && entry.kind !== "stopped") return [];
    const isOfContainer = !owner.startsWith(hostsPrefix);
    // The containers of an admin are replicas of other hosts' containers.
    const isChosen = hasApproval(name) || (isAdmin && (needsApproval || !isOfContainer));
    const level: Level = isChosen ? "approved" : isOfContainer ? "container" : "other";
    return { ...common, ...one, addresses, level };
  });
}

/**
 * Why DNS servers would ignore this name or one of its addresses; undefined: they would not. `host`: the publisher's id.
 * `owns`: undefined for an address outside the mesh.
 */
export function refusalOf(
  { name, addresses }: Pick<NameRecord, "name" | "addresses">,
  publisher: Publisher & { owns(address: string): boolean | undefined },
  host: string,
): Error | undefined {
  const foreign = addresses.find((address) => publisher.owns(address) === false);
  if (foreign !== undefined) {
    const text = `cannot give ${foreign} the name ${name}: this host does not own the address. Run the command on its owner, which weave trace ${foreign} shows`;
    return apiError("NAME_REFUSED", text, { name, address: foreign });
  }
  const outside = addresses.find((address) => publisher.owns(address) === undefined);
  if ((outside === undefined && !isWildcard(name)) || publisher.isAdmin || publisher.hasApproval(name))
    return undefined;
  const reason = isWildcard(name) ? "it is a wildcard" : `${outside} is outside the mesh`;
  const text = `the name ${name} needs an admin's approval, because ${reason}. First run this on an admin: weave dns approve '${name}' ${host}`;
  return apiError("NAME_REFUSED", text, { name });
}

/** The warning for the host that published `loser`. `host`: the name of the winner's host. */
export function lossOf(loser: NameRecord, { level, addresses }: NameRecord, host: string): string {
  const container = addresses.length === 0 ? "a stopped container" : "a container";
  const owner =
    level === "host"
      ? `the host ${host}`
      : level === "approved"
        ? `an admin's choice on ${host}`
        : `${container} on ${host}`;
  return `the name ${loser.name} does not lead to ${loser.addresses.join(" and ")}, because it belongs to ${owner}. Choose another name`;
}

/** Whether a name in the mesh's domain needs an admin. `outside`: its addresses outside the mesh. */
export function needsAdmin(name: string, outside: readonly string[]): boolean {
  return isWildcard(name) || outside.length > 0;
}

function isWildcard(name: string): boolean {
  return name.startsWith("*");
}
