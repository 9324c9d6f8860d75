/** The shared value `KEY/multicast`: the multicast groups that have listeners on a host, by network. Pure. */

import * as v from "valibot";
import { wholeNumber } from "../../base/json/schema.ts";
import type { NetworkGroups } from "../../datapath/process-messages.ts";
import { grantsNetwork } from "../../mesh/members/terms.ts";
import { SharedValue } from "../shared-value.ts";

/**
 * The maximum number of groups on all networks of a host, as in datapath/native/multicast/querier.h. It keeps the shared value
 * below 50 KB.
 */
export const groupsMax = 1_024;
const networksMax = 256;

const Memberships = v.object({
  networks: v.pipe(
    v.array(
      v.object({
        network: wholeNumber(0, 0xffff),
        groups: v.optional(v.array(v.pipe(v.string(), v.regex(/^[0-9a-f:.]{2,39}$/)))),
      }),
    ),
    v.maxLength(networksMax),
    v.check((networks) => networks.reduce((sum, { groups = [] }) => sum + groups.length, 0) <= groupsMax),
  ),
});

/**
 * A network that is not listed has no listeners on the host. A host without a valid value gets the frames of all
 * groups.
 */
export const memberships = new SharedValue({
  name: "KEY/multicast",
  schema: v.pipe(
    Memberships,
    v.transform(({ networks }): readonly NetworkGroups[] => networks),
  ),
  // Sorted, so that the same groups give the same bytes.
  toJson: (networks) => ({ networks: networks.toSorted((a, b) => a.network - b.network) }),
  isCache: true,
  isWithin: (networks, granted) => networks.every(({ network }) => grantsNetwork(granted, network)),
});
