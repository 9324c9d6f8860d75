/** Services in the API. */
import * as v from "valibot";
import { about, type Json } from "./schema.ts";

export type ReplicaView = Json<typeof ReplicaView>;
const ReplicaView = v.object({
  id: about(v.string(), "The container's ID. It starts with `weave:` if the addresses belong to no container."),
  container: about(v.string(), "The container's name."),
  host: v.object({ id: v.string(), name: v.string() }),
  addresses: about(v.array(v.string()), "The replica's own addresses. Empty if it is stopped."),
  state: about(
    v.picklist(["ready", "unhealthy", "stopping", "unreachable", "stopped"]),
    "Only a `ready` replica receives new connections. `unhealthy` includes a container that is paused, or whose health check has not passed yet. `unreachable` refers to the replica's host.",
  ),
});

export type ServiceView = Json<typeof ServiceView>;
const ServiceView = v.object({
  name: about(v.string(), "The name from the `weave.service` label, such as `web`."),
  dnsName: about(v.string(), "Such as `web.weave.internal`."),
  network: v.string(),
  address: about(v.nullable(v.string()), "The service's address for this host's containers. Null if it has none."),
  problem: v.optional(about(v.string(), "Why the service has no address, and what to do.")),
  health: about(
    v.picklist(["ok", "degraded", "down"]),
    "`down`: no replica is ready. `degraded`: some are ready, and some are unhealthy or unreachable.",
  ),
  retired: about(v.boolean(), "No container has the label any longer. The address stays reserved for future replicas."),
  replicas: v.array(ReplicaView),
});

/** The API's operations for services. `routes.ts` includes them in its table. */
export const serviceRoutes = {
  "GET /v1/services": { summary: "List the services of the mesh, with their replicas", answer: v.array(ServiceView) },
} as const;
