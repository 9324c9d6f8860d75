/** DNS names of containers in the API. */
import * as v from "valibot";
import { wholeNumber } from "../base/json/schema.ts";
import { about, integer, type Json, requestListOf, word } from "./schema.ts";

export type RegisteredName = Json<typeof RegisteredName>;
export const RegisteredName = v.object({
  name: about(v.string(), "Such as `db.weave.internal`."),
  network: v.optional(
    about(v.string(), "The separate network whose containers can resolve the name. Absent for the default network."),
  ),
  addresses: about(v.array(v.string()), "The name's addresses. Empty if the container is stopped."),
  services: about(v.record(v.string(), integer), "The port of each service. Keys have the form `_http._tcp`."),
  alias: v.optional(about(v.boolean(), "The name is an alias of the container. Reverse lookups omit it.")),
  unhealthy: v.optional(
    about(
      v.boolean(),
      "The container's health check has not passed. Its addresses are used only if no healthy container has the name.",
    ),
  ),
  stopping: v.optional(about(v.boolean(), "The container is a service's replica, and has received its stop signal.")),
  service: v.optional(
    about(v.boolean(), "The container declares the name as a service. `GET /v1/services` has the service's address."),
  ),
  owner: about(
    v.string(),
    "A container's ID, `weave:expose` for the host itself, `weave:route` for a name in a route's approval, or `weave:extern` for anything else.",
  ),
});

export type AddedName = Json<typeof AddedName>;
export const AddedName = v.object({ ...RegisteredName.entries, warnings: v.array(v.string()) });

export type NamesView = Json<typeof NamesView>;
export const NamesView = v.object({
  domain: about(v.string(), "The mesh's DNS domain, such as `weave.internal`."),
  ttl: about(integer, "The TTL of DNS responses, in seconds."),
  listening: about(v.array(v.string()), "The addresses at which this host's DNS server listens on port 53."),
  failures: about(v.record(v.string(), v.string()), "For each address, why the server is not listening on it."),
  upstream: about(v.array(v.string()), "The DNS servers for all other names."),
  queries: about(
    v.object({ answered: integer, unknown: integer, forwarded: integer, failed: integer }),
    "Query counts since the server started: answered from mesh names, for nonexistent names, forwarded, and unanswered.",
  ),
  names: v.array(
    v.object({
      ...RegisteredName.entries,
      container: v.optional(about(v.string(), "The name of its container, if the container is running.")),
      host: about(
        v.object({ id: v.string(), name: v.string() }),
        "The host that published it, or the route's gateway.",
      ),
      offline: about(
        v.boolean(),
        "That host is not reachable. Its addresses are only used if no other host has the name.",
      ),
      overridden: v.optional(about(v.boolean(), "The record is ignored, because the name belongs to another owner.")),
    }),
  ),
  approvals: about(
    v.array(v.object({ name: v.string(), host: v.object({ id: v.string(), name: v.string() }) })),
    "Names that a host may publish as a wildcard, outside the mesh's domain, or with addresses outside the mesh.",
  ),
});

export type NameRequest = Json<typeof NameRequest>;
export const NameRequest = v.object({
  container: v.optional(about(word, "As in `POST /v1/containers`. If absent, the name belongs to no container.")),
  name: v.optional(about(word, "`db` or `db.weave.internal`. Defaults to the container's name.")),
  addresses: v.optional(about(requestListOf(word), "Defaults to all of the container's addresses."), []),
  services: v.optional(v.record(v.string(), wholeNumber(0, 65_535)), {}),
});

export const RemoveNamesRequest = v.object({
  container: v.optional(
    about(
      word,
      "As in `POST /v1/containers`, or `weave:extern` for the names that belong to no container. If absent, the request applies to the latter, and to every container to which a user has given `name`.",
    ),
  ),
  name: v.optional(word),
  addresses: v.optional(about(requestListOf(word), "Only these addresses of the names."), []),
});

export const NameApprovalRequest = v.object({
  name: about(word, "`printer`, `*.apps` or `printer.weave.internal`."),
  host: about(word, "The name or ID of the host that may publish the name."),
});
