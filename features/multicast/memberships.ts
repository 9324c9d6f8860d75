/** The shared value `KEY/multicast`: the multicast groups that have listeners on a host, by network. Pure. */
import * as v from "valibot";
import { utf8Encode } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/peer-name.ts";
import type { NetworkGroups } from "../../datapath/process-messages.ts";

/** Of all networks of a host; the same as in datapath/native/querier.h. The value then has at most 50 KB. */
export const groupsMax = 1_024;
const networksMax = 256;

export const valueNameOf = (host: PeerKey): string => `${host}/multicast`;

const Memberships = v.object({
  networks: v.pipe(
    v.array(
      v.object({
        network: v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(0xffff)),
        groups: v.optional(v.array(v.pipe(v.string(), v.regex(/^[0-9a-f:.]{2,39}$/)))),
      }),
    ),
    v.maxLength(networksMax),
    v.check((networks) => networks.reduce((sum, { groups = [] }) => sum + groups.length, 0) <= groupsMax),
  ),
});

/** The same groups in the same order give the same bytes. */
export function encodeMemberships(networks: readonly NetworkGroups[]): Uint8Array {
  return utf8Encode(JSON.stringify({ networks: networks.toSorted((a, b) => a.network - b.network) }));
}

/**
 * A network that is not listed has no listeners on the host. Undefined: the host has no value, or one that is not valid, and gets
 * the frames of all groups. Never throws.
 */
export function readMemberships(value: Uint8Array | undefined): readonly NetworkGroups[] | undefined {
  if (value === undefined) return undefined;
  try {
    return v.parse(Memberships, JSON.parse(new TextDecoder().decode(value)), { abortEarly: true }).networks;
  } catch {
    return undefined;
  }
}
