/** The metrics of all members, and of this host's containers. They show the rows of `weave status` and `weave ps --all`. */
import { bothWays, counter, gauge, type Metric, type Sample, seconds, singleGauge } from "../../base/metric.ts";
import type { Reading } from "./reading.ts";

type Host = Reading["hosts"][number];

export const overviewMetrics: readonly Metric<Reading>[] = [
  singleGauge("ephemeral", "1 on an ephemeral host; absent on others.", ({ status, hosts }) =>
    hosts.some(({ id, ephemeral }) => ephemeral && id === status.router.id) ? 1 : null,
  ),
  hostGauge("host_up", "1 if this router reaches the router of that member, directly or through others.", (host) =>
    Number(host.downSince === null),
  ),
  hostGauge("host_down_since_seconds", "Unix time at which this host found that member to be down.", (host) =>
    seconds(host.downSince),
  ),
  gauge(
    "container_info",
    "Always 1, for each container of this host. The labels are as in weave ps --all.",
    ["id", "container", "host", "networks", "health"],
    ({ status, containers }) =>
      containers.map(({ id, name, networks, health }) => [
        1,
        { id, container: name ?? id, host: status.router.name, networks: networks.join(), health },
      ]),
  ),
  counter(
    "container_bytes_total",
    "Bytes that a container of this host received (in) and sent (out) on the mesh.",
    ["id", "container", "direction"],
    ({ containers }) =>
      containers.flatMap(({ id, name, bytesIn, bytesOut }) =>
        bothWays(bytesIn ?? undefined, bytesOut ?? undefined).map(
          ([count, direction]): Sample => [count, { id, container: name ?? id, ...direction }],
        ),
      ),
  ),
];

/** A series for each member but this host. */
function hostGauge(name: string, help: string, read: (host: Host) => number | null): Metric<Reading> {
  return gauge(name, help, ["peer", "name", "ephemeral"], ({ status, hosts }) =>
    hosts
      .filter(({ id }) => id !== status.router.id)
      .map((host) => [read(host), { peer: host.id, name: host.name, ephemeral: String(host.ephemeral) }]),
  );
}
