/** The tables and the verdict of a long run. */
import { pagesMin } from "../../features/containers/record-entry.ts";
import { tombstonesKept } from "../../gossip/tombstones.ts";
import { summaryOf } from "../bench/statistics.ts";
import { eventKinds, hostCount, steadyPlace } from "./plan.ts";
import type { Cause, Outcome, Records, Sample, Usage } from "./records.ts";

interface Resource {
  readonly title: string;
  readonly of: (usage: Usage) => number;
  /** No host may ever use more. */
  readonly limit: number;
  /** The rise on the steady host, from the second quarter of the run to the last, that counts as growth. */
  readonly rise: number;
}

const pagesOfMesh = hostCount * pagesMin;

const resources: readonly Resource[] = [
  { title: "router memory, MB", of: ({ routerKb }) => routerKb / 1_024, limit: 250, rise: 8 },
  { title: "datapath memory, MB", of: ({ datapathKb }) => datapathKb / 1_024, limit: 32, rise: 4 },
  { title: "state on disk, MB", of: ({ stateKb }) => stateKb / 1_024, limit: 16, rise: 0.5 },
  // Grows to 1,000 pages of 4 KB; then SQLite reuses it.
  { title: "write-ahead log on disk, MB", of: ({ writeAheadKb }) => writeAheadKb / 1_024, limit: 5, rise: 5 },
  // Logs grow until they are rotated: six files of 10 MB.
  { title: "logs on disk, MB", of: ({ logKb }) => logKb / 1_024, limit: 64, rise: 60 },
  { title: "open files", of: ({ descriptors }) => descriptors, limit: 500, rise: 4 },
  // Each shared value has a file. The workload creates all tombstones that an admin keeps before the first sample.
  { title: "files in /run/weave", of: ({ runFiles }) => runFiles, limit: 100 + tombstonesKept, rise: 4 },
  // Grows until each host's containers have used all of its pages, which takes hours. Former hosts' pages must go.
  { title: "pages of hosts' records", of: ({ pageFiles }) => pageFiles, limit: pagesOfMesh, rise: pagesOfMesh },
  { title: "interfaces and routes", of: ({ routes }) => routes, limit: 200, rise: 4 },
  { title: "nftables rules and chains", of: ({ rules }) => rules, limit: 1_500, rise: 4 },
  { title: "nftables sets", of: ({ sets }) => sets, limit: 300, rise: 4 },
  { title: "permanent set elements", of: ({ elements }) => elements, limit: 1_000, rise: 4 },
  // Their number follows the traffic of the last three minutes.
  { title: "expiring set elements", of: ({ expiringElements }) => expiringElements, limit: 1_000, rise: 40 },
  { title: "stored flows", of: ({ flows }) => flows, limit: 200, rise: 4 },
];

/** In a shorter run the processes still warm up in the second quarter. */
const judgedFromMs = 30 * 60_000;

export function failuresOf({ samples, outcomes }: Records): readonly string[] {
  const failures = outcomes
    .filter(({ failure }) => failure !== null)
    .map(({ kind, host, atMs, failure }) => `${kind} on ${host} in minute ${Math.round(atMs / 60_000)}: ${failure}`);
  const processes = new Set(steadyUsage(samples).map(({ routerPid, datapathPid }) => `${routerPid} ${datapathPid}`));
  if (steadyUsage(samples).length < Math.max(1, samples.length)) failures.push("the steady host lacks samples");
  if (processes.size > 1) failures.push("a process of the steady host started again");
  const isLong = (samples.at(-1)?.atMs ?? 0) >= judgedFromMs;
  for (const resource of resources) {
    const { early, late, highest } = levelsOf(samples, resource);
    if (highest > resource.limit) failures.push(`${resource.title}: ${shown(highest)}, limit ${resource.limit}`);
    if (isLong && !(late - early <= resource.rise))
      failures.push(`${resource.title}: grew from ${shown(early)} to ${shown(late)} on the steady host`);
  }
  return failures;
}

/** In Markdown. */
export function tablesOf({ samples, outcomes }: Records): string {
  const row = (...cells: readonly (string | number)[]) =>
    `| ${cells.map((cell) => (typeof cell === "number" ? shown(cell) : cell)).join(" | ")} |`;
  const pings = (cause: Cause) =>
    (["sent", "lost"] as const).map((what) => samples.reduce((sum, one) => sum + (one.pings[cause]?.[what] ?? 0), 0));
  const load = summaryOf(samples.map(({ loadAverage }) => loadAverage));
  const count = (wanted: Outcome["kind"]) => outcomes.filter(({ kind }) => kind === wanted).length;
  return [
    `${Math.round((samples.at(-1)?.atMs ?? 0) / 60_000)} minutes, ${count("container")} pairs of short-lived containers, ` +
      `${count("mesh file")} changes of the mesh file. ` +
      `Load average of the machine: median ${shown(load?.median)}, at most ${shown(load?.max)}.`,
    "",
    "| pings from and to | events | failed | median length, s | pings | lost |",
    "|---|---|---|---|---|---|",
    row("hosts that no event touched", "", "", "", ...pings("untouched")),
    ...eventKinds.map((kind) => {
      const events = outcomes.filter((outcome) => outcome.kind === kind);
      const failed = events.filter(({ failure }) => failure !== null).length;
      const seconds = Math.round(summaryOf(events.map(({ tookMs }) => tookMs / 1_000))?.median ?? Number.NaN);
      return row(`a host during its ${kind}`, events.length, failed, seconds, ...pings(kind));
    }),
    "",
    "| | steady host, second quarter | steady host, last quarter | highest of any host |",
    "|---|---|---|---|",
    ...resources.map((resource) => {
      const { early, late, highest } = levelsOf(samples, resource);
      return row(resource.title, early, late, highest);
    }),
  ].join("\n");
}

function levelsOf(samples: readonly Sample[], resource: Resource) {
  const quarter = (index: number) => samples.slice((index * samples.length) / 4, ((index + 1) * samples.length) / 4);
  const level = (index: number) => summaryOf(steadyUsage(quarter(index)).map(resource.of))?.median ?? Number.NaN;
  const all = samples.flatMap(({ hosts }) => hosts.filter((usage) => usage !== null));
  return { early: level(1), late: level(3), highest: all.reduce((most, one) => Math.max(most, resource.of(one)), 0) };
}

function steadyUsage(samples: readonly Sample[]): readonly Usage[] {
  return samples.flatMap(({ hosts }) => hosts[steadyPlace] ?? []);
}

function shown(value = Number.NaN): string {
  return Number.isNaN(value) ? "-" : value.toLocaleString("en", { maximumFractionDigits: value < 10 ? 2 : 1 });
}
