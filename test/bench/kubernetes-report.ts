/** The figures of `--kubernetes`, as `--json` writes them and as a table with a column for each network. */
import { podsAtOnce } from "./kubernetes-load.ts";
import { sum, type Usage } from "./kubernetes-usage.ts";
import { quantileOf } from "./statistics.ts";

/** Filled in phase by phase. */
export interface NetworkReport {
  readonly phases: Partial<Record<"before" | "start" | "idle" | "deletion", Usage>>;
  /** Those that ran. `runsAfterMs` counts from the creation of the first pod. */
  pods?: readonly { readonly startMs: number; readonly runsAfterMs: number }[];
  samples?: Record<"pods" | "services", { asked: number; answered: number }>;
  readonly errors: string[];
}

export interface KubernetesReport {
  readonly pods: number;
  readonly services: number;
  readonly minutes: number;
  readonly networks: Readonly<Record<string, NetworkReport>>;
}

const errorsShownMax = 10;

type Row = readonly [title: string, cell: (report: NetworkReport) => string | undefined];

const total = (parts: Readonly<Record<string, number>>) => sum(Object.values(parts));
const mebibytes = (bytes: number) => `${(bytes / 2 ** 20).toFixed(0)} MiB`;
const quantiles = (values: readonly number[], digits: number, unit: string) =>
  values.length === 0
    ? undefined
    : [0.5, 0.99].map((part) => `${quantileOf(values, part)?.toFixed(digits)} ${unit}`).join(", ");
const ofPhase = (
  title: string,
  phase: keyof NetworkReport["phases"],
  cell: (usage: Usage, pods: number) => string | undefined,
): Row => [title, ({ phases, pods = [] }) => phases[phase] && cell(phases[phase], pods.length)];
const callTimes =
  (command: string) =>
  ({ calls }: Usage) =>
    quantiles(
      calls.filter((call) => call.command === command).map(({ ms }) => ms),
      0,
      "ms",
    );
const networkCpu = ({ cpuSeconds }: Usage, pods: number) => `${((1_000 * total(cpuSeconds)) / pods).toFixed(1)} ms`;
const machineCpu = ({ machineCpuSeconds }: Usage, pods: number) =>
  `${((1_000 * machineCpuSeconds) / pods).toFixed(0)} ms`;
const memory = ({ memoryBytes }: Usage) => mebibytes(total(memoryBytes));
const answered =
  (kind: "pods" | "services") =>
  ({ samples }: NetworkReport) =>
    samples && `${samples[kind].answered} of ${samples[kind].asked}`;

const rows: readonly Row[] = [
  [
    "pods that ran after a minute",
    ({ pods }) => pods?.filter(({ runsAfterMs }) => runsAfterMs <= 60_000).length.toString(),
  ],
  ofPhase("pods that ran in the end", "start", ({ seconds }, pods) => `${pods} after ${seconds.toFixed(0)} s`),
  [
    "pod start: median, 99 %",
    ({ pods = [] }) =>
      quantiles(
        pods.map(({ startMs }) => startMs / 1_000),
        1,
        "s",
      ),
  ],
  ofPhase("CNI ADD: median, 99 %", "start", callTimes("ADD")),
  ofPhase("all pods deleted after", "deletion", ({ seconds }) => `${seconds.toFixed(0)} s`),
  ofPhase("CNI DEL: median, 99 %", "deletion", callTimes("DEL")),
  ["sampled pods that answered", answered("pods")],
  ["sampled Services that answered", answered("services")],
  ["errors", ({ errors }) => String(errors.length)],
  ofPhase("CPU to start a pod: network", "start", networkCpu),
  ofPhase("CPU to start a pod: whole machine", "start", machineCpu),
  ofPhase("CPU to delete a pod: network", "deletion", networkCpu),
  ofPhase("CPU to delete a pod: whole machine", "deletion", machineCpu),
  ofPhase(
    "CPU at rest, of one core: network",
    "idle",
    ({ cpuSeconds, seconds }) => `${((100 * total(cpuSeconds)) / seconds).toFixed(1)} %`,
  ),
  ofPhase("memory before the pods", "before", memory),
  ofPhase("memory after their start", "start", memory),
  ofPhase("memory at rest", "idle", memory),
  ofPhase("memory after their deletion", "deletion", memory),
];

export function kubernetesText({ pods, services, minutes, networks }: KubernetesReport): string {
  const line = (title: string, cells: readonly string[]) =>
    (title.padEnd(38) + cells.map((cell) => cell.padEnd(22)).join("")).trimEnd();
  return [
    `${pods} pods, ${podsAtOnce} at a time, for at most ${minutes} min; ${services} Services; three nodes`,
    "CPU and memory (PSS) are sums of all nodes. The network's CPU includes its CNI plugin. Flannel runs without its meta-plugin.",
    "",
    line("", Object.keys(networks)),
    ...rows.map(([title, cell]) =>
      line(
        title,
        Object.values(networks).map((report) => cell(report) ?? "-"),
      ),
    ),
    ...Object.entries(networks).flatMap(([name, { errors }]) =>
      errors.slice(0, errorsShownMax).map((error) => `${name}: ${error}`),
    ),
  ].join("\n");
}
