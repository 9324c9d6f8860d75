/** The metrics of DNS. */
import type { NamesView } from "../../api/names.ts";
import { counter, gauge, type Metric } from "../../base/metric.ts";

export const namesMetrics: readonly Metric<{ readonly names: NamesView }>[] = [
  gauge("names", "Container names in the mesh that are known to this host.", [], ({ names }) => [[names.names.length]]),
  gauge(
    "names_addresses",
    "Addresses on which the DNS server is listening (ok) or cannot listen (failed).",
    ["state"],
    ({ names }) => [
      [names.listening.length, { state: "ok" }],
      [Object.keys(names.failures).length, { state: "failed" }],
    ],
  ),
  counter(
    "names_queries_total",
    "DNS queries by result: answered (mesh name found), unknown (mesh name not found), forwarded (an upstream server replied) or failed (none replied).",
    ["result"],
    ({ names: { queries } }) => Object.entries(queries).map(([result, count]) => [count, { result }]),
  ),
];
