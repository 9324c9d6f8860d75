/** A container's interface on this host's bridge, as policies see it. */

import { linkLocalOfMac } from "../../base/ipv6.ts";
import type { Attachment, EgressInterface } from "../../host/containers/attachment.ts";
import { addressesOn, floatingOn } from "../containers/endpoint-row.ts";

/** Caches each interface's addresses as text, because the addresses of all pods are read whenever one pod changes. */
const formatted = new WeakMap<Attachment | EgressInterface, readonly string[]>();

/**
 * Returns all addresses at which policies apply to an interface. They include its link-local address, which the whole
 * mesh can reach, although that address does not identify the container as a peer (`Pod.peerAddresses`).
 */
export function policyAddresses(row: Attachment): readonly string[] {
  return formatted.getOrInsertComputed(row, () => [
    ...addressesOn(row),
    linkLocalOfMac(row.mac),
    ...egressAddressesOf(row),
  ]);
}

/**
 * Returns the addresses of a container's egress interface. The link-local address is always included, because the
 * container can send from it even if Docker has switched IPv6 off on that interface.
 */
export function egressAddressesOf({ egressInterface }: Attachment): readonly string[] {
  if (egressInterface === undefined) return [];
  return formatted.getOrInsertComputed(egressInterface, () => [
    ...egressInterface.addresses,
    linkLocalOfMac(egressInterface.mac),
  ]);
}

/**
 * Returns an interface's addresses plus its floating addresses, which are the single addresses of `--allow-address`.
 * Outside Kubernetes, policies apply to these too.
 */
export function withFloating(row: Attachment): readonly string[] {
  return row.allowed?.length ? [...new Set([...policyAddresses(row), ...floatingOn(row)])] : policyAddresses(row);
}

export function isAmong(row: Attachment, addresses: ReadonlySet<string>): boolean {
  return policyAddresses(row).some((text) => addresses.has(text));
}

/** Collects the addresses of all interfaces of each pod, by the pod's tag. An interface without a tag is skipped. */
export function addressesByTag(
  interfaces: readonly (readonly [tag: string | undefined, addresses: readonly string[]])[],
): ReadonlyMap<string, readonly string[]> {
  const byTag = new Map<string, readonly string[]>();
  for (const [tag, addresses] of interfaces) {
    if (tag === undefined) continue;
    const others = byTag.get(tag);
    byTag.set(tag, others === undefined ? addresses : [...new Set([...others, ...addresses])]);
  }
  return byTag;
}
