/**
 * Address requests: from their texts, how much room their answers take in an interface's record, which must be known
 * before any address is taken, and what address management grants.
 */

import { type AddressRequest, parseAddressRequest } from "../../api/address-notation.ts";
import { apiError } from "../../api/error.ts";
import { type Cidr, cidrContains, cidrSize, formatCidr, formatIpv4 } from "../../base/address.ts";
import type { AddressOwner } from "../../ipam-crdt/ipam-types.ts";
import type { RequestIpam } from "../feature.ts";

/** None means one of the mesh's range. @throws ADDRESS_INVALID */
export function addressRequestsOf(texts: readonly string[]): readonly AddressRequest[] {
  if (texts.length === 0) return [{ kind: "default" }];
  return texts.map((text) => {
    const requested = parseAddressRequest(text);
    if (requested !== undefined) return requested;
    throw apiError(
      "ADDRESS_INVALID",
      `${JSON.stringify(text)} is not a valid address. Use 10.2.1.3/24, net:10.2.1.0/24 or net:default`,
      { address: text },
    );
  });
}

/** One address or more, the owner's from now on; the same when asked again. */
export async function granted(
  request: RequestIpam,
  owner: AddressOwner,
  requested: AddressRequest,
  signal: AbortSignal | undefined,
): Promise<readonly Cidr[]> {
  if (requested.kind === "exact") {
    await request({ kind: "claim", owner, address: requested.address }, undefined, signal);
    return [requested.address];
  }
  const subnet = requested.kind === "subnet" ? requested.subnet : undefined;
  return (await request({ kind: "allocate", owner, subnet }, undefined, signal)).addresses;
}

/** The texts of the addresses that the requests add to those that are there, as long as they may turn out. */
export function longestOf(
  addressRequests: readonly AddressRequest[],
  present: readonly Cidr[],
  defaultSubnet: Cidr,
): readonly string[] {
  return addressRequests.flatMap((requested) => {
    if (requested.kind === "exact")
      return present.some(({ address }) => address === requested.address.address)
        ? []
        : [formatCidr(requested.address)];
    const subnet = requested.kind === "subnet" ? requested.subnet : defaultSubnet;
    if (present.some(({ address }) => cidrContains(subnet, address))) return [];
    const last = subnet.address + cidrSize(subnet.prefixLength) - 1;
    return [formatCidr({ address: last, prefixLength: subnet.prefixLength })];
  });
}

/** Makes each request. When one fails, releases what the earlier ones took, except for addresses that were held `before`. */
export async function addressesFor(
  request: RequestIpam,
  { owner, before }: { readonly owner: AddressOwner; readonly before: readonly Cidr[] },
  addressRequests: readonly AddressRequest[],
  signal: AbortSignal | undefined,
): Promise<readonly Cidr[]> {
  const taken: Cidr[] = [];
  try {
    for (const requested of addressRequests) taken.push(...(await granted(request, owner, requested, signal)));
    return distinct(taken);
  } catch (error) {
    await giveBack(
      request,
      owner,
      taken.filter((cidr) => !before.some((kept) => kept.address === cidr.address)),
    );
    throw error;
  }
}

export async function heldBy(request: RequestIpam, owner: AddressOwner): Promise<readonly Cidr[]> {
  return (await request({ kind: "lookup", owner })).addresses;
}

/** After a failure. Errors are ignored: the failure is the one to report, and the sweep finds the same addresses again. */
export async function giveBack(request: RequestIpam, owner: AddressOwner, addresses: readonly Cidr[]): Promise<void> {
  for (const { address } of addresses) await request({ kind: "release", owner, address }).catch(() => {});
}

export function distinct(addresses: readonly Cidr[]): readonly Cidr[] {
  return [...new Map(addresses.map((cidr) => [formatIpv4(cidr.address), cidr])).values()];
}
