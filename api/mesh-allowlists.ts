/** The mesh-wide allowlists of separate networks in the API. Only an admin can change them. */
import * as v from "valibot";
import { about, type Json, requestListOf, withChanged, word } from "./schema.ts";

const network = about(word, "The name of a separate network.");
const entries = about(
  requestListOf(word),
  "Entries in the format of the `weave.egress` label, such as `*.example.org:443`.",
);

export type MeshListChangeView = Json<typeof MeshListChangeView>;
const MeshListChangeView = withChanged(
  v.object({
    network: v.string(),
    before: about(v.nullable(v.array(v.string())), "The previously allowed entries. Null if there was no allowlist."),
    after: about(v.nullable(v.array(v.string())), "The currently allowed entries. Null if there is no allowlist."),
    warnings: about(v.array(v.string()), "Removed entries that a wider entry still allows."),
  }),
);

const errors = ["NOT_AN_ADMIN", "NETWORK_INVALID", "NETWORK_REFUSED"] as const;

export const meshAllowlistRoutes = {
  "PUT /v1/allowlists/mesh/{network}": {
    summary: "Create or replace a network's mesh-wide allowlist. The network need not exist yet",
    request: v.object({ network, entries }),
    answer: MeshListChangeView,
    errors,
  },
  "PATCH /v1/allowlists/mesh/{network}": {
    summary:
      "Add and remove entries of a network's mesh-wide allowlist. Adding an entry creates the allowlist if necessary",
    request: v.object({ network, add: v.optional(entries, []), remove: v.optional(entries, []) }),
    answer: MeshListChangeView,
    errors: [...errors, "NETWORK_UNKNOWN", "ALLOWLIST_UNKNOWN", "HOSTS_OUTDATED"],
  },
  "DELETE /v1/allowlists/mesh/{network}": {
    summary: "Delete a network's mesh-wide allowlist, so that it no longer restricts the network's containers",
    request: v.object({ network }),
    answer: MeshListChangeView,
    errors: [...errors, "ALLOWLIST_UNKNOWN"],
  },
} as const;
