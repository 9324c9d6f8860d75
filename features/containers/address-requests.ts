/** Parses address requests, and carries them out. */

import { type AddressRequest, parseAddressRequest } from "../../api/address-notation.ts";
import { apiError } from "../../api/error.ts";
import type { Cidr } from "../../base/address.ts";
import type { AddressOwner } from "../../ipam-crdt/ipam-types.ts";
import type { RequestIpam } from "../feature.ts";

/**
 * Parses addresses as users write them. An empty list requests one address from the default subnet.
 * @throws ADDRESS_INVALID
 */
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

/**
 * Claims or allocates the requested addresses for the owner, and returns them. A repeated request gets the same
 * addresses.
 * @param leaseKey the container's lease key, as `leaseKeyOn` returns it
 */
export async function granted(
  request: RequestIpam,
  owner: AddressOwner,
  requested: AddressRequest,
  signal: AbortSignal | undefined,
  leaseKey?: string,
): Promise<readonly Cidr[]> {
  if (requested.kind === "exact") {
    await request({ kind: "claim", owner, address: requested.address }, undefined, signal);
    return [requested.address];
  }
  const { subnet, ipRange } = requested.kind === "subnet" ? requested : {};
  return (await request({ kind: "allocate", owner, subnet, ipRange, leaseKey }, undefined, signal)).addresses;
}

/** Returns the addresses that are allocated to the owner. */
export async function heldBy(request: RequestIpam, owner: AddressOwner): Promise<readonly Cidr[]> {
  return (await request({ kind: "lookup", owner })).addresses;
}
