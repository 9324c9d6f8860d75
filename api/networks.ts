/** Networks in the API. */
import * as v from "valibot";
import { about, ChangeView, integer, type Json, subnet, withChanged, word } from "./schema.ts";

const NetworkRequest = v.object({ name: word });

const CreateNetworkRequest = v.object({
  name: about(word, "Up to 128 letters, digits and `_.-`."),
  subnet: v.optional(about(subnet, "A subnet of the mesh's range. If absent, the router chooses a free subnet.")),
  ipv6: v.optional(about(v.boolean(), "Give containers IPv6 addresses too. This also applies to an existing network.")),
});

export type NetworkView = Json<typeof NetworkView>;
export const NetworkView = v.object({
  name: v.string(),
  number: about(integer, "The number that identifies the network in each frame; 0 for the default network `weave`."),
  subnet: v.string(),
  ipv6: about(v.boolean(), "Containers get IPv6 addresses even if their runtime does not ask for them."),
  hosts: about(v.nullable(v.array(v.string())), "Names of the reachable hosts that use it. Null if all hosts use it."),
  warnings: about(v.array(v.string()), "Conflicts with what other hosts declared."),
});

/** The API's operations for networks. `routes.ts` includes them in its table. */
export const networkRoutes = {
  "GET /v1/networks": { summary: "List the networks of the mesh", answer: v.array(NetworkView) },
  "POST /v1/networks": {
    summary: "Create a mesh-wide network. This request is idempotent",
    request: CreateNetworkRequest,
    answer: withChanged(NetworkView),
    errors: ["NETWORK_INVALID", "NETWORK_REFUSED"],
  },
  "DELETE /v1/networks/{name}": {
    summary: "Remove a network from the whole mesh",
    request: NetworkRequest,
    answer: ChangeView,
    errors: ["NETWORK_IN_USE", "NETWORK_REFUSED"],
  },
} as const;
