/** Published ports in the API: `weave publish`. */
import * as v from "valibot";
import { about, ChangeView, changed, type Json, word } from "./schema.ts";

const ports = about(
  word,
  "A port specification such as `25`, `2222:22` (the host's port first), `53/udp` or `27015-27020/udp`.",
);
const service = { name: about(word, "The container's name."), network: v.optional(word, "weave"), ports };
const masquerade = about(v.boolean(), "The container sees this host's address in place of the client's.");
const mayMove = about(v.boolean(), "The port follows the container's name to any host.");
const ApprovalRequest = v.object({ ...service, host: about(word, "The publishing host's name, ID or key.") });
const serviceView = { name: v.string(), network: v.string(), ports: about(v.string(), "The container's ports.") };

export type PublicationView = Json<typeof PublicationView>;
export const PublicationView = v.object({
  ...serviceView,
  hostPorts: v.string(),
  masquerade,
  mayMove,
  target: about(v.optional(v.string()), "The address of the container that receives the connections."),
  host: about(v.optional(v.string()), "The name of the container's host."),
  problem: about(
    v.optional(v.string()),
    'Why the port does not work, as the end of the sentence "the port ...". Absent if it works.',
  ),
  whyIpv4Only: about(
    v.optional(v.string()),
    "Why the port rejects IPv6 clients. Absent if it serves them or has no container.",
  ),
  warning: about(
    v.optional(v.string()),
    'Completes the sentence "the port ...", if another host claims the name, or an interface has no gateway.',
  ),
});

const refusals = ["PUBLISH_INVALID", "NAME_INVALID", "NETWORK_UNKNOWN", "PUBLISH_UNKNOWN", "PUBLISH_REFUSED"] as const;
const errors = [...refusals, "NOT_AN_ADMIN", "PEER_UNKNOWN", "PEER_AMBIGUOUS"] as const;
const approval = { request: ApprovalRequest, answer: ChangeView, errors };

/** The API's operations for published ports. `routes.ts` includes them in its table. */
export const publishRoutes = {
  "GET /v1/published": {
    summary: "List the ports that this host publishes, and the approvals of all hosts",
    answer: v.object({
      published: v.array(PublicationView),
      approvals: v.array(v.object({ ...serviceView, host: v.string() })),
    }),
  },
  "PUT /v1/published": {
    summary: "Forward ports on this host to a container",
    request: v.object({
      ...service,
      masquerade: v.optional(masquerade, false),
      host: about(
        v.optional(word),
        "The name, ID or key of the container's host, to which the port is pinned. If absent, the port keeps its current host, or uses the only host that has the container.",
      ),
      mayMove: v.optional(mayMove, false),
      mayBeAbsent: v.optional(
        about(v.boolean(), "The container does not have to be running yet. Requires `host` or `mayMove`."),
        false,
      ),
    }),
    answer: v.object({ ...PublicationView.entries, changed }),
    errors: [...refusals, "PEER_UNKNOWN", "PEER_AMBIGUOUS"],
  },
  "DELETE /v1/published": {
    summary: "Stop forwarding ports on this host and close their connections",
    request: v.object({ ports }),
    answer: ChangeView,
    errors: ["PUBLISH_INVALID", "PUBLISH_REFUSED"],
  },
  "PUT /v1/published/approvals": { summary: "Let a host publish ports of a container", ...approval },
  "DELETE /v1/published/approvals": { summary: "Revoke approval for published ports", ...approval },
} as const;
