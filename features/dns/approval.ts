/**
 * Decides which DNS names a host may publish (features/dns/README.md#names-that-need-an-admin). Every member may name
 * the addresses that it owns. These cases need an admin: a wildcard, an address outside the mesh, and a name outside
 * the mesh's domain that is on the default network or comes from a confined host. The publishing host must then be an
 * admin itself, or an admin must have written the shared value `name/KEY/NAME`.
 */
import * as v from "valibot";
import { apiError } from "../../api/error.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import type { DirectoryEntry } from "../containers/directory.ts";
import { nameOfHost, normalizeDnsName, outsideName } from "../containers/dns-name.ts";
import { exposedOwner, hostsPrefix } from "../containers/owners.ts";
import { SharedValue } from "../shared-value.ts";
import type { Level, NameRecord } from "./name-index.ts";

/** The owner of the record that reserves an approved name; see `reservationOf`. */
export const reservedOwner = `${hostsPrefix}reserved`;

/** Facts about the host that publishes a name. */
export interface NamePublisher {
  readonly isAdmin: boolean;
  /** Whether an admin has confined the host to separate networks, so that it may not use the default network. */
  readonly isConfined: boolean;
  /** Whether an admin has approved this name for the host. */
  readonly hasApproval: (name: string) => boolean;
}

/** An admin's approval of a name for a host. It has no content: the name is approved if this shared value exists. */
export const nameApprovals = new SharedValue({ name: "name/KEY/NAME", restricts: "names", schema: v.object({}) });

/** Returns an approval's key. It has `:` in place of `*`, which keys cannot contain. No DNS name contains `:`. */
export const approvalKey = (host: PeerKey, name: string) => ({ host, id: name.replace("*", ":") });
/** Converts the id in an approval's key back to the DNS name. Returns undefined if that is not a valid name. */
export const approvedName = (id: string): string | undefined => normalizeDnsName(id.replace(":", "*"));

/**
 * Returns the names of a directory entry that DNS servers accept, each with its accepted addresses. A wildcard for the
 * whole domain is never accepted, because it would match every name that a resolver first tries with the mesh's domain
 * appended, such as `www.example.com.weave.internal`.
 */
export function countedNames(
  entry: DirectoryEntry,
  domain: string,
  { isAdmin, isConfined, hasApproval }: NamePublisher,
): readonly Omit<NameRecord, "isAway">[] {
  const { host, id: owner, network, isUnhealthy, isStopping } = entry;
  const common = { host, owner, network, isUnhealthy, isStopping, isConfined };
  // A host gets only one DNS name: its host name as an admin signed it. Other names in its entry are ignored, because
  // the host could choose them freely.
  if (entry.kind === "host") {
    const isNamed = entry.isExposed && entry.hostName !== "" && entry.addresses.length > 0;
    const name = nameOfHost(entry.hostName, domain);
    return isNamed ? [{ ...common, owner: exposedOwner, name, addresses: entry.addresses, level: "host" }] : [];
  }
  return entry.names.flatMap((published) => {
    const { name } = published;
    const isInside = name.endsWith(`.${domain}`);
    if (isInside ? name === `*.${domain}` : outsideName(name, domain) === undefined) return [];
    // Without approval, any member could hijack a public name for all containers of the mesh, and a confined host
    // could hijack it for the containers on its networks.
    const needsApproval = isWildcard(name) || (!isInside && (network === defaultNetwork || isConfined));
    const isApproved = isAdmin || hasApproval(name);
    if (needsApproval && !isApproved) return [];
    const addresses = isInside && isApproved ? [...entry.addresses, ...entry.outside] : entry.addresses;
    if (addresses.length === 0 && entry.kind !== "stopped") return [];
    const isOfContainer = !owner.startsWith(hostsPrefix);
    // The ordinary container names on an admin host get no precedence. Otherwise they would hide the containers of the
    // same name on other hosts, instead of being their replicas.
    const isChosen = hasApproval(name) || (isAdmin && (needsApproval || !isOfContainer));
    const unapprovedLevel = isOfContainer ? "container" : "other";
    const level: Level = isChosen ? "approved" : unapprovedLevel;
    return { ...common, ...published, addresses, level };
  });
}

/**
 * Returns the record that reserves an approved name for its host while that host has no container of the name. Like a
 * stopped container's record it has no addresses. It covers only the default network, because an approval names no
 * network, and must not hide the `db` of every project's own network. Wildcards and public names need no reservation.
 */
export function reservationOf(host: PeerKey, name: string, domain: string): NameRecord | undefined {
  if (isWildcard(name) || !name.endsWith(`.${domain}`)) return undefined;
  return { host, name, owner: reservedOwner, network: defaultNetwork, addresses: [], level: "approved", isAway: false };
}

/**
 * Returns an error that explains why DNS servers would ignore this name or one of its addresses, or undefined if they
 * would accept both.
 * @param publisher the publishing host. Its `owns` returns undefined for an address outside the mesh
 * @param host the id of the publishing host, for the message
 */
export function nameRefusal(
  { name, addresses }: Pick<NameRecord, "name" | "addresses">,
  publisher: NamePublisher & { owns(address: string): boolean | undefined },
  host: string,
): Error | undefined {
  const foreign = addresses.find((address) => publisher.owns(address) === false);
  if (foreign !== undefined) {
    const text = `cannot give ${foreign} the name ${name}: this host does not own the address. Run weave trace ${foreign} to find the host that does, and run this command there`;
    return apiError("NAME_REFUSED", text, { name, address: foreign });
  }
  const outside = addresses.find((address) => publisher.owns(address) === undefined);
  if ((outside === undefined && !isWildcard(name)) || publisher.isAdmin || publisher.hasApproval(name))
    return undefined;
  const reason = isWildcard(name) ? "it is a wildcard" : `${outside} is outside the mesh`;
  const text = `the name ${name} requires an admin's approval, because ${reason}. First run this command on an admin host: weave dns approve ${host} '${name}'`;
  return apiError("NAME_REFUSED", text, { name });
}

/**
 * Builds the warning for a host whose name record `loser` is overridden by `winner`.
 * @param host the name of the host that published the overriding record
 */
export function overriddenNameWarning(loser: NameRecord, winner: NameRecord, host: string): string {
  const { level, addresses } = winner;
  const loss = `the name ${loser.name} does not resolve to ${loser.addresses.join(" and ")}`;
  if (winner.owner === reservedOwner)
    return `${loss}, because an admin has reserved it for ${host}. Choose a different name, or run this command on an admin host: weave dns revoke ${host} ${loser.name}`;
  const container = addresses.length === 0 ? "a stopped container" : "a container";
  let owner = `${container} on ${host}`;
  if (level === "host") owner = `host ${host}`;
  else if (level === "approved") owner = `an entry on ${host} that an admin has approved`;
  return `${loss}, because it belongs to ${owner}. Choose a different name`;
}

/** Whether a name in the mesh's domain needs an admin's approval. `outside` lists its addresses outside the mesh. */
export function nameNeedsApproval(name: string, outside: readonly string[]): boolean {
  return isWildcard(name) || outside.length > 0;
}

function isWildcard(name: string): boolean {
  return name.startsWith("*");
}
