/**
 * The metrics of the members, and of their containers, published ports and warnings. They show the rows of
 * `weave status`, `weave ps --all-hosts` and the map. Other hosts write many of the labels' values, so each value is checked
 * or truncated.
 */
import { hostLabels } from "../../api/host-label.ts";
import { shownVersion } from "../../api/hosts.ts";
import { parseIp } from "../../base/ip.ts";
import { bothWays, counter, gauge, type Metric, type Sample, seconds, singleGauge } from "../../base/metric.ts";
import { printable } from "../../base/printable.ts";
import type { HostDetails, MetricsReading } from "./reading.ts";

type Host = MetricsReading["hosts"][number];

/** The length at which a container's name is truncated. The directory of containers has the same limit. */
const nameBytesMax = 253;
const portsPattern = /^\d{1,5}(-\d{1,5})?\/(tcp|udp|sctp)$/;

export const overviewMetrics: readonly Metric<MetricsReading>[] = [
  singleGauge("ephemeral", "1 on an ephemeral host; absent on others.", (reading) =>
    ownHost(reading)?.ephemeral ? 1 : null,
  ),
  singleGauge("confined", "1 if this host is confined.", (reading) => Number(ownHost(reading)?.confined ?? false)),
  hostGauge(
    "host_up",
    "1 if the host's router is reachable from this router, directly or through other hosts.",
    (host) => Number(host.downSince === null),
  ),
  hostGauge("host_down_since_seconds", "Unix time at which this host detected that the other host was down.", (host) =>
    seconds(host.downSince),
  ),
  gauge(
    "host_info",
    "Always 1, for each host in --metrics-scope. An empty version means that the host has not responded, so its warnings and published ports are unknown.",
    ["host", "version", "ephemeral", "confined"],
    inScope(({ version }, host) => [[1, { version: shownVersion(version) ?? "", ...rolesOf(host) }]]),
  ),
  gauge(
    "warnings",
    "Warnings in weave status, for each host in --metrics-scope. Kinds with no warnings are omitted.",
    ["host", "kind"],
    inScope(({ warningCounts }) => warningCounts.map(({ kind, count }) => [count, { kind }])),
  ),
  gauge(
    "published_port_up",
    "For each published port on the hosts in --metrics-scope: 1 if it is working, 0 if weave publish ls reports a problem or its host is down.",
    ["host", "address", "port", "container"],
    inScope(({ published }, { downSince }) =>
      published
        .filter(({ hostPorts }) => portsPattern.test(hostPorts))
        .map(({ address, hostPorts: port, name, dead }) => [
          Number(!dead && downSince === null),
          { address: parseIp(address ?? "") ?? "", port, container: printable(name, nameBytesMax) },
        ]),
    ),
  ),
  gauge(
    "container_info",
    "Always 1, for each container on the hosts in --metrics-scope. The labels match the output of weave ps --all-hosts.",
    ["id", "container", "host", "networks", "health"],
    inScope(({ containers }) =>
      containers.map(({ id, name, networks, health }) => [
        1,
        { id, container: name ?? id, networks: networks.join(), health },
      ]),
    ),
  ),
  counter(
    "container_bytes_total",
    "Bytes that a container received (in) and sent (out) on the mesh. Other hosts report only their 256 busiest containers.",
    ["id", "container", "host", "direction"],
    inScope(({ containers }) =>
      containers.flatMap(({ id, name, bytesIn, bytesOut }) =>
        bothWays(bytesIn ?? undefined, bytesOut ?? undefined).map(
          ([count, direction]): Sample => [count, { id, container: name ?? id, ...direction }],
        ),
      ),
    ),
  ),
];

function ownHost({ status, hosts }: MetricsReading): Host | undefined {
  return hosts.find(({ id }) => id === status.router.id);
}

function rolesOf({ ephemeral, confined }: Host) {
  return { ephemeral: String(ephemeral), confined: String(confined) };
}

/** Returns a gauge with one series for each member except this host. */
function hostGauge(name: string, help: string, read: (host: Host) => number | null): Metric<MetricsReading> {
  return gauge(name, help, ["peer", "name", "ephemeral", "confined"], ({ status, hosts }) =>
    hosts
      .filter(({ id }) => id !== status.router.id)
      .map((host) => [read(host), { peer: host.id, name: host.name, ...rolesOf(host) }]),
  );
}

/**
 * Returns a reader that collects the samples of each host in `--metrics-scope`, and adds the label `host`. It removes
 * duplicates, because a host may report an item twice and Prometheus refuses a repeated series.
 */
function inScope(read: (details: HostDetails, host: Host) => readonly Sample[]): Metric<MetricsReading>["read"] {
  return ({ hosts }) => {
    const label = hostLabels(hosts);
    return hosts.flatMap((host) => {
      const samples = host.details === undefined ? [] : read(host.details, host);
      const distinct = new Map(samples.map((sample) => [Object.values(sample[1] ?? {}).join("\n"), sample]));
      return Array.from(distinct.values(), ([value, labels]): Sample => [value, { ...labels, host: label(host) }]);
    });
  };
}
