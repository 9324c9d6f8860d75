/**
 * The metrics for Prometheus: one table of name, kind, help, labels and how to read it from the status that the API
 * shows. Nothing is counted here: a scrape reads one snapshot. Names begin with `weave_`, units are base units
 * (seconds, bytes), and counters end in `_total`. A counter restarts at zero with the process that counts it.
 *
 * The number of series is bounded. Each member and each container in `--metrics-scope` has a few. Series for paths
 * exist only for the `peersWithMetricsMax` peers with the most traffic (`weave_peers_omitted` counts the rest), and those for
 * policy rules have a similar limit. Reasons and event names come from fixed lists.
 */

import {
  bothWays,
  byReason,
  counter,
  dropPrefix,
  gauge,
  type Metric,
  type Sample,
  seconds,
  singleCounter,
  singleGauge,
  snake,
} from "../../base/metric.ts";
import { overviewMetrics } from "./overview-metrics.ts";
import { peerMetrics } from "./peer-metrics.ts";
import type { MetricsReading } from "./reading.ts";

const connectionStates = ["connecting", "pending", "established", "retrying", "failed", "stale", "not-needed"];
const ipamStates = ["idle", "awaiting-ring", "confirming", "ready", "quarantined", "unconfirmed", "left"];
/** The datapath's counters that have a metric of their own, and so are left out of `datapath_events_total`. */
const namedTotals = new Set(["bytesFromTap", "bytesToTap", "bytesIn", "bytesOut"]);

export const metrics: readonly Metric<MetricsReading>[] = [
  gauge("build_info", "Always 1; the version is in the label.", ["version"], ({ status }) => [
    [1, { version: status.router.version }],
  ]),
  singleGauge("ready", "1 if the host is ready, as in weave status --ready.", ({ ready }) => Number(ready.ready)),
  gauge("ready_check", "1 if the readiness check passes, 0 if it fails.", ["check"], ({ ready }) =>
    ready.checks.map(({ name, ok }) => [Number(ok), { check: name }]),
  ),
  singleGauge("uptime_seconds", "Time since the router started.", ({ status }) => status.router.uptimeMs / 1_000),
  singleGauge(
    "router_longest_stall_seconds",
    "Longest stall of the router's event loop in the last ten minutes.",
    ({ status }) => seconds(status.router.longestStallMs),
  ),
  singleGauge("encryption_enabled", "1 if the mesh is encrypted.", ({ status }) => Number(status.router.encryption)),
  singleGauge("router_resident_memory_bytes", "Resident memory of the router.", ({ residentBytes }) => residentBytes),
  singleCounter("router_cpu_seconds_total", "User and system CPU time of the router.", ({ cpuSeconds }) => cpuSeconds),
  counter("events_total", "Events by name, as in weave report.", ["event"], ({ events }) =>
    Object.entries(events).map(([event, count]) => [count, { event }]),
  ),
  counter("ignored_errors_total", "Errors that were safely ignored, by reason.", ["reason"], ({ ignoredErrors }) =>
    Array.from(ignoredErrors, ([reason, count]) => [count, { reason }]),
  ),
  gauge("connections", "Control connections by state.", ["state"], ({ status }) =>
    connectionStates.map((state) => [
      status.connections.filter((connection) => connection.state === state).length,
      { state },
    ]),
  ),
  gauge("ipam_state", "1 for the current state of address management.", ["state"], ({ status }) =>
    ipamStates.map((state) => [Number(status.ipam.state === state), { state }]),
  ),
  singleGauge(
    "ipam_owned_addresses",
    "Addresses in this host's share of the range, allocated or free.",
    ({ status }) => status.ipam.owners.find((owner) => owner.self)?.addresses ?? 0,
  ),
  singleGauge("ipam_allocated_addresses", "Addresses allocated by this host.", ({ status }) => status.ipam.allocated),
  singleGauge(
    "ipam_disputed_ranges",
    "Ranges claimed by more than one host.",
    ({ status }) => status.ipam.disputed.length,
  ),
  gauge("gossip_quarantined_records", "Invalid records that the router ignores.", ["channel"], ({ status }) =>
    byChannel(status.gossip.quarantined),
  ),
  counter("gossip_refused_records_total", "Records rejected because of a limit.", ["channel"], ({ status }) =>
    byChannel(status.gossip.refused),
  ),
  singleGauge(
    "gossip_queue_bytes",
    "Bytes of gossip queued for sending to neighbours.",
    ({ status }) => status.gossip.queueBytes,
  ),
  singleGauge(
    "gossip_slow_neighbours",
    "Neighbours that cannot keep up with gossip.",
    ({ status }) => status.gossip.slowNeighbours,
  ),
  gauge("host_over_budget", "1 for each host whose messages were delayed in the last minute.", ["host"], ({ status }) =>
    status.gossip.overBudget.map((host) => [1, { host }]),
  ),
  counter("gossip_events_total", "Gossip events by name.", ["event"], ({ status }) =>
    Object.entries(status.gossip.counters).map(([name, count]) => [count, { event: snake(name) }]),
  ),
  singleCounter(
    "datapath_starts_total",
    "Datapath processes started by this router.",
    ({ status }) => status.datapath.starts,
  ),
  singleGauge("datapath_macs", "Entries in the MAC table.", ({ status }) => status.datapath.macs),
  counter(
    "datapath_bytes_total",
    "Bytes of Ethernet frames from containers (out) and to them (in).",
    ["direction"],
    ({ status: { datapath } }) => bothWays(datapath.totals["bytesToTap"], datapath.totals["bytesFromTap"]),
  ),
  counter(
    "datapath_datagram_bytes_total",
    "Bytes of UDP payload from other hosts (in) and to them (out).",
    ["direction"],
    ({ status: { datapath } }) => bothWays(datapath.totals["bytesIn"], datapath.totals["bytesOut"]),
  ),
  counter("datapath_dropped_packets_total", "Packets that weave dropped, by reason.", ["reason"], ({ status }) =>
    byReason(status.datapath.drops),
  ),
  counter("datapath_events_total", "Other events of the packet thread, by name.", ["event"], ({ status }) =>
    Object.entries(status.datapath.totals)
      .filter(([name]) => !dropPrefix.test(name) && !namedTotals.has(name))
      .map(([name, count]) => [count, { event: snake(name) }]),
  ),
  ...overviewMetrics,
  ...peerMetrics,
];

function byChannel(counts: Readonly<Record<string, number>>): readonly Sample[] {
  return Object.entries(counts).map(([channel, count]) => [count, { channel }]);
}
