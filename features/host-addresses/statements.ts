/**
 * The addresses of hosts that members share, and which of them a router uses
 * (features/host-addresses/README.md#shared-addresses). Pure.
 */

import * as v from "valibot";
import { parseTarget } from "../../base/dial-target.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { parseIp } from "../../base/ip.ts";
import { wholeNumber } from "../../base/json/schema.ts";
import { SharedValue, validItems } from "../shared-value.ts";

export const perAuthorMax = 8;
const perHostMax = 6;
const usedMax = 64;

/** Returns false for a loopback, link-local or unspecified address, which means a different machine on each host. */
export function isShareableAddress(target: string): boolean {
  const host = parseTarget(target, 1)?.host;
  const local = /^(localhost\.?$|(::ffff:)?(0|127|169\.254)\.[\d.]+$|::1?$|fe80:)/i;
  return host !== undefined && !local.test(parseIp(host) ?? host);
}

const StatedAddress = v.object({
  /** The IP address or DNS name to dial, with its port. */
  target: v.pipe(v.string(), v.check(isShareableAddress)),
  peer: v.custom<PeerKey>((key) => typeof key === "string" && /^[0-9a-f]{64}$/.test(key)),
});
export type StatedAddress = v.InferOutput<typeof StatedAddress>;

/**
 * The addresses of members that each host shares. A confined host may not share this value, because it would control
 * where other hosts dial.
 */
export const hostAddresses = new SharedValue({
  name: "KEY/addresses",
  schema: v.object({
    addresses: validItems(StatedAddress, perAuthorMax),
    /** The sharing host's address and port (TCP and UDP) on the outside of its home router. */
    mapped: v.optional(v.object({ host: v.pipe(v.string(), v.ipv4()), port: wholeNumber(1, 65_535) })),
  }),
  isCache: true,
  toJson: (value) => (value.addresses.length === 0 ? undefined : value),
});

/** A claim by the host `author` that the host `peer` listens at `target`. */
export interface AddressStatement extends StatedAddress {
  readonly author: PeerKey;
}

/**
 * Selects at most one statement for each target, within the limits for each host and in total. Statements by admins
 * come first, and then those of a host about itself, so other members cannot displace them.
 */
export function chosen(
  all: readonly AddressStatement[],
  isAdmin: (host: PeerKey) => boolean,
): readonly AddressStatement[] {
  const rank = ({ author, peer }: AddressStatement) => (isAdmin(author) ? 0 : 2) + (author === peer ? 0 : 1);
  const ranked = all.toSorted((a, b) => {
    if (rank(a) !== rank(b)) return rank(a) - rank(b);
    if (a.author === b.author) return 0;
    return a.author < b.author ? -1 : 1;
  });
  const used = new Map<string, AddressStatement>();
  const counts = new Map<PeerKey, number>();
  for (const statement of ranked) {
    const count = counts.get(statement.peer) ?? 0;
    if (used.has(statement.target) || count >= perHostMax || used.size >= usedMax) continue;
    used.set(statement.target, statement);
    counts.set(statement.peer, count + 1);
  }
  return [...used.values()];
}
