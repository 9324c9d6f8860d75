/** Egress allowlists in the API. */
import * as v from "valibot";
import { about, type Json, requestListOf, word } from "./schema.ts";

export type AllowlistOwner = Json<typeof AllowlistOwner>;
export const AllowlistOwner = v.object({
  scope: about(
    v.picklist(["container", "host", "mesh"]),
    "`container`: the allowlist of a single container. `host`: a network's allowlist on this host. `mesh`: a network's allowlist on all hosts, signed by an admin.",
  ),
  name: about(v.string(), "The name of the container or of the network."),
});

/**
 * Returns the name by which users know a list. Different owners have different names, so it also serves as a key.
 * @example "job", "network jobs", "network jobs (mesh)"
 */
export function allowlistName({ scope, name }: AllowlistOwner): string {
  return { container: name, host: `network ${name}`, mesh: `network ${name} (mesh)` }[scope];
}

/** An entry that a list lacks for some connection. */
export type MissingEntry = Json<typeof MissingEntry>;
export const MissingEntry = v.object({
  ...AllowlistOwner.entries,
  entry: about(v.string(), "The entry that this allowlist would have needed to allow the connection."),
});

export type AllowlistView = Json<typeof AllowlistView>;
export const AllowlistView = v.object({
  ...AllowlistOwner.entries,
  entries: about(v.array(v.string()), "The allowed destinations, such as `*.example.org:443`."),
  initial: about(
    v.nullable(v.array(v.string())),
    "The entries in the `weave.egress` label. Null for a mesh-wide allowlist.",
  ),
  containers: about(v.array(v.string()), "The running containers on this host that the allowlist applies to."),
});

export type AllowlistEdit = Json<typeof AllowlistEdit>;
const AllowlistEdit = v.object({
  container: v.optional(about(word, "The name or ID of a container. Specify either this field or `network`.")),
  network: v.optional(about(word, "The name of a network that has an allowlist on this host.")),
  add: v.optional(requestListOf(word), []),
  remove: v.optional(requestListOf(word), []),
});

export type EditedAllowlistView = Json<typeof EditedAllowlistView>;
const EditedAllowlistView = v.object({
  ...AllowlistView.entries,
  changed: v.boolean(),
  warnings: about(
    v.array(v.string()),
    "Added entries that another allowlist still denies, and removed entries that a wider entry still allows.",
  ),
});

/** The API's operations for allowlists. `routes.ts` includes them in its table. */
export const allowlistRoutes = {
  "GET /v1/allowlists": {
    summary: "List the egress allowlists of this host's containers and networks",
    request: v.object({
      container: v.optional(about(word, "Return only the allowlists that apply to this container.")),
    }),
    answer: v.array(AllowlistView),
    errors: ["CONTAINER_UNKNOWN"],
  },
  "POST /v1/allowlists/edit": {
    summary: "Add or remove allowlist entries. Returns once the kernel is enforcing the new allowlist",
    request: AllowlistEdit,
    answer: EditedAllowlistView,
    errors: ["CONTAINER_UNKNOWN", "ALLOWLIST_UNKNOWN", "NETWORK_REFUSED"],
  },
} as const;
