/**
 * The shared value `trusted/KEY/NAME`: an admin has confirmed that the member with this key is the host that policies
 * and mesh files call NAME (features/policy/README.md#names-of-hosts). NAME is in lower case. The value is void while its
 * host is not a member.
 */
import * as v from "valibot";
import { SharedValue } from "../../shared-value.ts";

export const trustedKeys = new SharedValue({
  name: "trusted/KEY/NAME",
  restricts: "policies",
  schema: v.object({
    /** Set if the admin only applied a policy with the name. The host then gets none of a mesh file's other grants. */
    implied: v.optional(v.literal(true)),
  }),
});

/**
 * The shared value `reserved-name/NAME`: a policy has trusted this host name, in lower case, without approving any host.
 * It outlasts the policy, so that creating the policy again does not approve a host that has taken the name since.
 */
export const reservedNames = new SharedValue({ name: "reserved-name/NAME", schema: v.object({}) });
