/** The settings that `weave apply`, `weave diff` and `weave export` read. They change them with the operations of the other commands. */
import * as v from "valibot";
import { about, ChangeView, type Json, listOf, word } from "./schema.ts";

const key = v.pipe(v.string("64 hexadecimal digits"), v.regex(/^[0-9a-f]{64}$/, "64 hexadecimal digits"));
const by = about(v.nullable(v.string()), "The key of the admin that wrote it last.");

export type HostSettings = Json<typeof HostSettings>;
/** The settings that a host's root has made. Another host may have sent them, so the schema has limits. */
export const HostSettings = v.object({
  exposed: listOf(v.object({ network: word, from: listOf(word), names: listOf(word) })),
  routes: listOf(v.object({ network: word, twoWay: v.boolean() })),
  acceptedRoutes: listOf(word),
  names: about(listOf(v.object({ name: word, addresses: listOf(word) })), "Names of addresses outside the mesh."),
  published: listOf(
    v.object({
      name: word,
      network: word,
      ports: about(word, "Such as `8080:80/tcp`."),
      masquerade: v.boolean(),
      host: about(v.nullable(key), "The key of the container's host. Null: the port may move."),
    }),
  ),
});

export type GrantView = Json<typeof GrantView>;
const GrantView = v.object({
  kind: v.picklist(["route", "route-use", "name", "publish"]),
  host: about(v.string(), "The key of the host that has the approval."),
  id: about(v.string(), "A route's network, a whole DNS name, or `NETWORK/CONTAINER/PORTS/PROTOCOL`."),
  names: about(
    v.array(v.object({ name: v.string(), address: v.string() })),
    "The whole DNS names in a route's approval.",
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
  grants: about(v.array(GrantView), "The approvals of all hosts on an admin, and elsewhere those of this host."),
  confinements: about(v.array(v.object({ host: v.string(), by })), "Who set the networks of each member."),
  accepted: about(v.array(v.object({ key: v.string(), name: v.string() })), "From `PUT /v1/settings/accepted`."),
});

/** A part of `routes.ts`. */
export const settingsRoutes = {
  "GET /v1/settings": {
    summary: "Get the settings that a mesh file describes, as this host has them. Waits until the mesh has a ring",
    answer: SettingsView,
  },
  "GET /v1/settings/hosts": {
    summary: "Ask other members for their own settings. A silent host takes 9 s",
    answer: v.array(
      v.object({
        key: v.string(),
        settings: about(v.nullable(HostSettings), "As the host claims them. Null: it gave no valid answer."),
      }),
    ),
    errors: ["NOT_AN_ADMIN"],
  },
  "PUT /v1/settings/accepted": {
    summary: "Accept that a member is the host that mesh files mean by its present name",
    request: v.object({ key, name: word }),
    answer: ChangeView,
    errors: ["NOT_AN_ADMIN", "PEER_UNKNOWN"],
  },
} as const;
