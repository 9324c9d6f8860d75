/** The metrics of names. */
import type { NamesView } from "../../api/names.ts";
import { counter, gauge, type Metric } from "../../base/metric.ts";

export const namesMetrics: readonly Metric<{ readonly names: NamesView }>[] = [
  gauge("names", "Names of containers that this host knows, of all hosts.", [], ({ names }) => [[names.names.length]]),
  gauge(
    "names_addresses",
    "Addresses of this host at which names are answered (ok), and those at which they cannot be (failed).",
    ["state"],
    ({ names }) => [
      [names.listening.length, { state: "ok" }],
      [Object.keys(names.failures).length, { state: "failed" }],
    ],
  ),
  counter(
    "names_questions_total",
    "Questions for names by outcome: the mesh answered (answered) or has no such name (unknown), other servers answered (forwarded), or none did (failed).",
    ["result"],
    ({ names: { questions } }) => Object.entries(questions).map(([result, count]) => [count, { result }]),
  ),
];
