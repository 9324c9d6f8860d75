/**
 * The settings that `weave apply`, `weave diff` and `weave export` read. To change a setting, `weave apply` calls the
 * same operation as the command for that setting.
 */
import * as v from "valibot";
import { about, ChangeView, type Json, requestListOf, word } from "./schema.ts";

const key = v.pipe(v.string("64 hexadecimal digits"), v.regex(/^[0-9a-f]{64}$/, "64 hexadecimal digits"));
const by = about(v.nullable(v.string()), "The key of the admin that last changed the setting.");

export type HostSettings = Json<typeof HostSettings>;
/** The settings that a host's root user has made. They may come from another host, so the schema limits their size. */
export const HostSettings = v.object({
  exposed: requestListOf(v.object({ network: word, from: requestListOf(word), names: requestListOf(word) })),
  routes: requestListOf(v.object({ network: word, twoWay: v.boolean() })),
  acceptedRoutes: requestListOf(word),
  names: about(
    requestListOf(v.object({ name: word, addresses: requestListOf(word) })),
    "Names of addresses outside the mesh.",
  ),
  published: requestListOf(
    v.object({
      name: word,
      network: word,
      ports: about(word, "Such as `8080:80/tcp`."),
      masquerade: v.boolean(),
      host: about(v.nullable(key), "The key of the container's host. Null if the port may move."),
    }),
  ),
  discovery: requestListOf(
    v.object({
      network: word,
      approved: about(requestListOf(key), "The keys of the hosts whose containers are listed."),
    }),
  ),
});

export type GrantView = Json<typeof GrantView>;
const GrantView = v.object({
  kind: v.picklist(["route", "route-use", "name", "publish"]),
  host: about(v.string(), "The key of the host that has the approval."),
  id: about(v.string(), "A route's network, a fully qualified DNS name, or `NETWORK/CONTAINER/PORTS/PROTOCOL`."),
  names: about(
    v.array(v.object({ name: v.string(), address: v.string() })),
    "The fully qualified DNS names in a route's approval.",
  ),
  by,
});

export type SettingsView = Json<typeof SettingsView>;
const SettingsView = v.object({
  self: about(v.string(), "This host's key."),
  range: v.string(),
  domain: v.string(),
  own: HostSettings,
  networks: about(
    v.array(
      v.object({
        name: v.string(),
        subnet: v.string(),
        ipv6: v.boolean(),
        users: about(v.array(v.string()), "Names of the reachable hosts that use it."),
        ofRuntime: about(v.boolean(), "Docker, podman or a CNI plugin created it."),
      }),
    ),
    "The networks that this host may use.",
  ),
  allowlists: about(
    v.array(
      v.object({
        network: v.string(),
        entries: about(v.array(v.string()), "The entries that are allowed, in their canonical form."),
        problem: about(v.nullable(v.string()), "Why the allowlist is more restrictive than what the admin specified."),
        by,
      }),
    ),
    "The networks' mesh-wide allowlists. An allowlist persists after its network is removed. Empty unless this host is an admin.",
  ),
  policies: about(
    v.array(
      v.object({
        id: about(v.string(), "`policy/NAMESPACE/NAME`, `cluster-policy/NAME` or `namespace/NAME`."),
        content: about(v.unknown(), "The spec of a policy, or the labels of a namespace."),
        by,
      }),
    ),
    "Empty unless this host is an admin.",
  ),
  grants: about(v.array(GrantView), "An admin lists the approvals of all hosts. Any other host lists only its own."),
  confinements: about(v.array(v.object({ host: v.string(), by })), "For each member, the admin that set its networks."),
  trusted: about(
    v.array(v.object({ key: v.string(), name: v.string(), implied: v.optional(v.boolean()) })),
    "The members whose keys were trusted with `PUT /v1/settings/trusted`. `implied`: by applying a policy, and only for policies.",
  ),
});

/** The API's operations for the settings of a mesh file. `routes.ts` includes them in its table. */
export const settingsRoutes = {
  "GET /v1/settings": {
    summary: "Get the settings that a mesh file describes, as seen by this host. Waits until the mesh has a ring",
    answer: SettingsView,
  },
  "GET /v1/settings/hosts": {
    summary: "Ask other members for their own settings. Waits up to 9 s for each host to respond",
    answer: v.array(
      v.object({
        key: v.string(),
        settings: about(
          v.nullable(HostSettings),
          "The settings that the host reports. Null if there was no valid response.",
        ),
      }),
    ),
    errors: ["NOT_AN_ADMIN"],
  },
  "PUT /v1/settings/trusted": {
    summary: "Confirm that a member is the host that policies and mesh files mean by its current name",
    request: v.object({ key, name: word }),
    answer: ChangeView,
    errors: ["NOT_AN_ADMIN", "PEER_UNKNOWN"],
  },
} as const;
