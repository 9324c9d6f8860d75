/** The addresses of hosts that members share, and which of them a router uses (decision 0092). Pure. */

import * as v from "valibot";
import { wholeNumber } from "../../api/schema.ts";
import { parseTarget } from "../../base/dial-target.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { parseIp } from "../../base/ip.ts";
import { SharedValue, validItems } from "../shared-value.ts";

export const perAuthorMax = 8;
const perHostMax = 6;
const usedMax = 64;

/** False for an address that means another machine on each host. */
export function isShareable(target: string): boolean {
  const host = parseTarget(target, 1)?.host;
  const local = /^(localhost\.?$|(::ffff:)?(0|127|169\.254)\.[\d.]+$|::1?$|fe80:)/i;
  return host !== undefined && !local.test(parseIp(host) ?? host);
}

const Address = v.object({
  /** With its port. */
  target: v.pipe(v.string(), v.check(isShareable)),
  peer: v.custom<PeerKey>((key) => typeof key === "string" && /^[0-9a-f]{64}$/.test(key)),
});
export type Address = v.InferOutput<typeof Address>;

/** A confined host may not share it, because other hosts would dial where it says. */
export const hostAddresses = new SharedValue({
  name: "KEY/addresses",
  schema: v.object({
    addresses: validItems(Address, perAuthorMax),
    /** The author's TCP and UDP port on the outside of its home router. */
    mapped: v.optional(v.object({ host: v.pipe(v.string(), v.ipv4()), port: wholeNumber(1, 65_535) })),
  }),
  toJson: (value) => (value.addresses.length === 0 ? undefined : value),
});

export interface Statement extends Address {
  readonly author: PeerKey;
}

/** One statement for each target, within the limits. No other member can displace those of admins, or of a host about itself. */
export function chosen(all: readonly Statement[], isAdmin: (host: PeerKey) => boolean): readonly Statement[] {
  const rank = ({ author, peer }: Statement) => (isAdmin(author) ? 0 : 2) + (author === peer ? 0 : 1);
  const ranked = all.toSorted((a, b) => rank(a) - rank(b) || Number(a.author > b.author) - Number(a.author < b.author));
  const used = new Map<string, Statement>();
  const counts = new Map<PeerKey, number>();
  for (const statement of ranked) {
    const count = counts.get(statement.peer) ?? 0;
    if (used.has(statement.target) || count >= perHostMax || used.size >= usedMax) continue;
    used.set(statement.target, statement);
    counts.set(statement.peer, count + 1);
  }
  return [...used.values()];
}
