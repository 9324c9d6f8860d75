/**
 * Which names a host may publish (decision 0062). Every member may name the addresses that it owns. A wildcard, an address outside
 * the mesh, or a name outside the mesh's domain on the default network, needs an admin: the host is one, or an admin has written the shared value `name/KEY/NAME`.
 */
import * as v from "valibot";
import { apiError } from "../../api/error.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { defaultNetwork } from "../../host/network-devices.ts";
import { SharedValue } from "../shared-value.ts";
import { nameOf, outsideName, type Registration } from "./registration.ts";

/** Facts about the host that publishes a name. */
export interface Publisher {
  /** Undefined: the address is outside the mesh. */
  owns(address: string): boolean | undefined;
  /** The host is an admin, or an admin has approved the name for it. */
  isApproved(name: string): boolean;
}

/** Only its existence counts. */
export const nameApprovals = new SharedValue({ name: "name/KEY/NAME", schema: v.object({}) });

/** The name of a shared value cannot contain `*`, and a DNS name cannot contain `:`. */
export const approvalKey = (host: PeerKey, name: string) => ({ host, id: name.replace("*", ":") });
/** Undefined: not a valid name. */
export const approvedName = (id: string): string | undefined => nameOf(id.replace(":", "*"));

/**
 * The registrations that a DNS server uses, each with the addresses that count; the same array if all do. A wildcard for the whole domain
 * never counts: it would answer for each name that programs look up in the mesh first, such as `www.example.com.weave.internal`.
 */
export function countedNames(
  shared: readonly Registration[],
  domain: string,
  publisher: Publisher,
): readonly Registration[] {
  const counted = shared.flatMap((one) => {
    const isInside = one.name.endsWith(`.${domain}`);
    if (isInside ? one.name === `*.${domain}` : !countsOutside(one, domain, publisher)) return [];
    if (isWildcard(one.name) && !publisher.isApproved(one.name)) return [];
    const addresses = one.addresses.filter(
      (address) => publisher.owns(address) ?? (isInside && publisher.isApproved(one.name)),
    );
    if (addresses.length === 0) return [];
    return addresses.length === one.addresses.length ? one : { ...one, addresses };
  });
  return counted.length === shared.length && counted.every((one, at) => one === shared[at]) ? shared : counted;
}

/** Otherwise any member could take a public name from all containers of the mesh. */
export function countsOutside({ name, network }: Registration, domain: string, publisher: Publisher): boolean {
  return outsideName(name, domain) !== undefined && (network !== defaultNetwork || publisher.isApproved(name));
}

/** Why DNS servers would ignore this name or one of its addresses; undefined: they would not. `host`: the publisher's name. */
export function refusalOf(
  { name, addresses }: Pick<Registration, "name" | "addresses">,
  publisher: Publisher,
  host: string,
): Error | undefined {
  const foreign = addresses.find((address) => publisher.owns(address) === false);
  if (foreign !== undefined) {
    const text = `cannot give ${foreign} the name ${name}: this host does not own the address. Run the command on its owner, which weave trace ${foreign} shows`;
    return apiError("NAME_REFUSED", text, { name, address: foreign });
  }
  const outside = addresses.find((address) => publisher.owns(address) === undefined);
  if ((outside === undefined && !isWildcard(name)) || publisher.isApproved(name)) return undefined;
  const reason = isWildcard(name) ? "it is a wildcard" : `${outside} is outside the mesh`;
  const text = `the name ${name} needs an admin's approval, because ${reason}. First run this on an admin: weave dns approve '${name}' ${host}`;
  return apiError("NAME_REFUSED", text, { name });
}

function isWildcard(name: string): boolean {
  return name.startsWith("*");
}
