/**
 * `./test/bench/run`: sets two hosts up for each row, measures, and prints medians and ratios; with `--idle`, what a host takes
 * at rest and under traffic instead; with `--ring`, what address management costs; with `--cni`, an ADD; with `--policy`,
 * NetworkPolicy; with `--names`, questions for names; with `--kubernetes`, many pods beside Flannel.
 * Progress goes to standard error, the table to standard output. Exit
 * statuses: 0 measured, 1 a row that is there failed in a round, 64 a flag, 69 no iperf3 or ping, 130 ended by a signal, after
 * the row at hand.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { cpus, release, totalmem } from "node:os";
import { resolve } from "node:path";
import { Command, InvalidArgumentError, Option } from "commander";
import { badLinkText, compareOverBadLink } from "./bad-link.ts";
import { type CniWay, cniText, cniWays, measureCni } from "./cni.ts";
import { measureFlood } from "./flood.ts";
import { footprint } from "./footprint.ts";
import { footprintText } from "./footprint-report.ts";
import { type Condition, conditions, containerMtu, underlayMtu } from "./ground.ts";
import { beforeMlKem, handshakesText, measureHandshakes } from "./handshakes.ts";
import { installCommit } from "./install-commit.ts";
import { kernelPathRows } from "./kernel-path.ts";
import { measureKubernetes } from "./kubernetes.ts";
import { kubernetesText } from "./kubernetes-report.ts";
import { type Figure, figures } from "./measure.ts";
import { measureNames, missingForNames, namesText } from "./names.ts";
import { beforeNetworks, compareNetworks } from "./networks.ts";
import { comparePacketCosts } from "./packet-cost.ts";
import { measurePolicy, missingForPolicy, policyText } from "./policy.ts";
import { missingInstruments } from "./programs.ts";
import { rowReports, tableText } from "./report.ts";
import { ringFigures, ringText } from "./ring.ts";
import { playRounds } from "./rounds.ts";
import { rows } from "./rows.ts";

interface Options {
  readonly only?: readonly string[];
  readonly figures?: readonly Figure[];
  readonly against?: string;
  readonly seconds: number;
  readonly rounds: number;
  readonly condition: Condition;
  readonly json?: string;
  readonly idle?: true;
  readonly packetCost?: true;
  readonly ring?: true;
  readonly badLink?: true;
  readonly flood?: true;
  readonly cni?: CniWay;
  readonly policy?: true;
  readonly names?: true;
  readonly handshakes?: string;
  readonly networks?: string;
  readonly kubernetes?: true;
  readonly pods: number;
  readonly services: number;
  readonly peers: number;
  readonly minutes: number;
  readonly soak: number;
}

const upTo =
  (max: number) =>
  (text: string): number => {
    const value = Number(text);
    if (!Number.isInteger(value) || value < 1 || value > max)
      throw new InvalidArgumentError(`a number from 1 to ${max}`);
    return value;
  };
const whole = upTo(3_600);
const count = (text: string): number => (text === "0" ? 0 : whole(text));
const someOf =
  (kind: string, known: readonly string[]) =>
  (text: string): readonly string[] => {
    const wanted = text.split(",");
    const unknown = wanted.find((name) => !known.includes(name));
    if (unknown !== undefined) throw new InvalidArgumentError(`there is no ${kind} ${unknown}`);
    return wanted;
  };
const allRows = [...rows, ...kernelPathRows];
const names = someOf(
  "row",
  allRows.map(({ name }) => name),
);
/** Of `--packet-cost` by default. */
const kernelPathNames = ["vxlan", "fast-path", ...kernelPathRows.map(({ name }) => name)];

const list = (entries: Readonly<Record<string, string>>) =>
  Object.entries(entries)
    .map(([name, what]) => `  ${name.padEnd(16)} ${what}`)
    .join("\n");
const listRows = (some: typeof rows) => list(Object.fromEntries(some.map(({ name, what }) => [name, what])));

const program = new Command("test/bench/run")
  .description("Measures ways from container to container side by side, in network namespaces of its own.")
  .option("--only <names>", "these rows, separated by commas (ratios are to vxlan and to wireguard-go)", names)
  .option("--figures <names>", "only these figures, separated by commas", someOf("figure", Object.keys(figures)))
  .option("--against <commit|folder>", "measure our rows also at this commit, or in this clone")
  .option("--seconds <n>", "of each figure that takes time", whole, 5)
  .option("--rounds <n>", "each takes every row once, in another order", whole, 5)
  .addOption(new Option("--condition <name>", "of the underlay").choices(Object.keys(conditions)).default("veth"))
  .option("--json <file>", "write everything there too")
  .option("--packet-cost", "instead: the time of one packet on the kernel path, with and without each of its parts")
  .option("--idle", "instead: processor time and memory of router and datapath process, in a lab")
  .option("--ring", "instead: what allocation and merges cost in a ring of 1,000 hosts, in this process")
  .option("--flood", "instead: what a stranger's flood to each port costs, with each --flood-filter")
  .option("--bad-link", "instead: a TCP stream over 1 % loss and 50 ms, bare and by the sleeve; and beside a flood")
  .addOption(
    new Option("--cni [way]", "instead: an ADD of our CNI plugin beside Debian's bridge with host-local, so called")
      .choices(cniWays)
      .preset(cniWays[0]),
  )
  .option("--policy", "instead: what NetworkPolicy costs with 1,000 policies, and as Weave Net enforced it")
  .option("--names", "instead: questions for 10,000 names, from a container")
  .addOption(
    new Option("--handshakes [commit]", "instead: handshakes a second on one core, now and at this commit").preset(
      beforeMlKem,
    ),
  )
  .addOption(
    new Option(
      "--networks [commit]",
      "instead: throughput in a separate network, the default one, and at this commit",
    ).preset(beforeNetworks),
  )
  .option("--kubernetes", "instead: many pods and Services on three nodes, with Flannel and then with weave")
  // A bridge has at most 1,023 ports.
  .option("--pods <n>", "with --kubernetes: pods in all", upTo(3_000), 1_000)
  .option("--services <n>", "with --kubernetes: Services", upTo(20_000), 5_000)
  .option("--peers <n>", "with --idle: hosts beside the first", whole, 10)
  .option(
    "--minutes <n>",
    "with --idle: how long at rest; with --kubernetes: how long pods are created at most",
    whole,
    2,
  )
  .option("--soak <minutes>", "with --idle: then under traffic, for so long", count, 0)
  .addHelpText("after", `\nRows:\n${listRows(rows)}\n\nRows for --only and --packet-cost:\n${listRows(kernelPathRows)}`)
  .addHelpText("after", `\nConditions:\n${list(conditions)}\n\nFigures:\n${list(figures)}`)
  .addHelpText(
    "after",
    `
WIREGUARD_GO, NEBULA and NEBULA_CERT name binaries; else Go installs them by version, where Go is at hand. WEAVER names
Weave Net's router; else its rows are computed from vxlan and marked so. FLANNELD names flannel's daemon. tinc, fastd and what takes the figures come
from Debian's packages. A row that cannot be had is named below the table with the reason.

Read ratios, not figures: everything runs on this machine at once, and rows of one round share its mood. For a quick
look: test/bench/run --only vxlan,sleeve-plain,wireguard-go --seconds 3 --rounds 3
The effect of a change: test/bench/run --only sleeve-aes --against HEAD~ --figures tcp1,rttIdle --seconds 1 --rounds 15

--idle makes a lab of its own: each host has all others as peers. Processor time includes the programs that the router
starts. An hour under traffic: test/bench/run --idle --soak 60

--kubernetes needs what ./test/run --kubernetes needs, and Go or FLANNELD. It raises some limits of the kernel until it
ends. Its exit status is 1 after any error with weave. A quick look: test/bench/run --kubernetes --pods 30 --services 200

Exit statuses: 0 measured, 1 a row failed in a round, 64 an unknown flag or row, 69 iperf3 or ping cannot be had, 77 not
root, 130 ended by a signal; what it has started and made is gone in each case.`,
  )
  .exitOverride();

async function main(): Promise<number> {
  program.parse();
  const {
    only,
    figures: wanted,
    against,
    seconds,
    rounds,
    condition,
    json,
    packetCost,
    idle,
    ring,
    badLink,
    flood,
    cni,
    policy,
    names: ask,
    handshakes,
    networks,
    peers,
    minutes,
    soak,
  } = program.opts<Options>();
  if (idle === true) return measureFootprint({ peers, minutes, soak, ...(json === undefined ? {} : { json }) });
  if (program.opts<Options>().kubernetes === true) return measureCluster(program.opts<Options>());
  if (ring === true) return measureRing(json);
  if (flood === true) return compareFilters({ condition, seconds, rounds });
  if (badLink === true) return measureBadLink({ rounds, seconds }, json);
  if (cni !== undefined) return measurePlugins(cni, rounds, json);
  if (policy === true) return measurePolicies(rounds, json);
  if (ask === true) return measureQuestions(seconds, json);
  if (handshakes !== undefined) return compareHandshakes(handshakes, rounds, json);
  if (networks !== undefined) return measureNetworks(networks, { condition, seconds, rounds });
  const before = against === undefined ? undefined : await programOf(against);
  const chosenNames = only ?? (packetCost === true ? kernelPathNames : rows.map(({ name }) => name));
  const chosen = allRows
    .filter(({ name }) => chosenNames.includes(name))
    .flatMap((row) => (before === undefined || row.withProgram === undefined ? [row] : [row, row.withProgram(before)]));
  if (lacks(await missingInstruments())) return 69;
  const interrupt = interruption();
  if (packetCost === true) {
    const text = await comparePacketCosts(chosen, { condition, say, signal: interrupt.signal });
    if (text === undefined) return 130;
    process.stdout.write(`${machine.processor}, ${machine.cores} cores, Linux ${machine.kernel}\n\n${text}\n`);
    return 0;
  }
  const results = await playRounds({
    rows: chosen,
    figures: wanted,
    condition,
    seconds,
    rounds,
    say,
    signal: interrupt.signal,
  });
  const reports = rowReports(chosen, results);
  const congestion = condition === "cubic" ? "cubic" : congestionControl();
  const set = `${condition} (${conditions[condition]}), TCP by ${congestion}, ${rounds} rounds, ${seconds} s a figure`;
  const mtus = `underlay MTU ${underlayMtu}, containers ${containerMtu}`;
  process.stdout.write(`${machine.processor}, ${machine.cores} cores, Linux ${machine.kernel}; ${mtus}\n${set}\n\n`);
  process.stdout.write(`${tableText(reports)}\n`);
  if (json !== undefined)
    writeFileSync(
      json,
      `${JSON.stringify({ machine, condition, congestion, seconds, rounds, rows: reports }, null, 2)}\n`,
    );
  if (interrupt.signal.aborted) return 130;
  return reports.some(({ name, trouble }) => trouble !== null && results.readings.has(name)) ? 1 : 0;
}

/** The `weave` of a clone or of a commit. */
async function programOf(version: string): Promise<string> {
  const program = resolve(version, "weave");
  return existsSync(program) ? program : await installCommit(version);
}

async function compareHandshakes(commit: string, rounds: number, json: string | undefined): Promise<number> {
  const handshakes = await measureHandshakes(commit, rounds);
  process.stdout.write(`${machine.processor}\n${handshakesText(commit, handshakes)}\n`);
  if (json !== undefined) writeFileSync(json, `${JSON.stringify({ machine, commit, handshakes }, null, 2)}\n`);
  return 0;
}

/** Exit statuses as above. */
async function measureNetworks(
  commit: string,
  options: Pick<Options, "condition" | "seconds" | "rounds">,
): Promise<number> {
  if (lacks(await missingInstruments())) return 69;
  const { signal } = interruption();
  const { text, hasFailed } = await compareNetworks(commit, { ...options, say, signal });
  process.stdout.write(`${machine.processor}, ${machine.cores} cores, Linux ${machine.kernel}\n`);
  process.stdout.write(`${options.rounds} rounds, ${options.seconds} s a figure\n\n${text}\n`);
  return signal.aborted ? 130 : Number(hasFailed);
}

/** Exit statuses as above. */
async function compareFilters(options: Pick<Options, "condition" | "seconds" | "rounds">): Promise<number> {
  if (lacks(await missingInstruments())) return 69;
  const { signal } = interruption();
  const text = await measureFlood({ ...options, say, signal });
  process.stdout.write(`${machine.processor}, ${machine.cores} cores, Linux ${machine.kernel}\n`);
  process.stdout.write(`${options.condition}, ${options.rounds} rounds, ${options.seconds} s a figure\n\n${text}\n`);
  return signal.aborted ? 130 : 0;
}

async function measurePlugins(way: CniWay, rounds: number, json: string | undefined): Promise<number> {
  const report = await measureCni(way, rounds, say, interruption().signal);
  process.stdout.write(`${machine.processor}, ${machine.cores} cores, Linux ${machine.kernel}\n${cniText(report)}\n`);
  if (json !== undefined) writeFileSync(json, `${JSON.stringify({ machine, ...report }, null, 2)}\n`);
  return 0;
}

/** Exit statuses as above. */
async function measurePolicies(rounds: number, json: string | undefined): Promise<number> {
  if (lacks(await missingForPolicy())) return 69;
  const report = await measurePolicy(rounds, say, interruption().signal);
  if (report === undefined) return 130;
  process.stdout.write(`${machine.processor}, ${machine.cores} cores, Linux ${machine.kernel}\n`);
  process.stdout.write(`${rounds} rounds\n\n${policyText(report)}\n`);
  if (json !== undefined) writeFileSync(json, `${JSON.stringify({ machine, rounds, ...report }, null, 2)}\n`);
  return 0;
}

/** Exit statuses as above. */
async function measureQuestions(seconds: number, json: string | undefined): Promise<number> {
  if (lacks(await missingForNames())) return 69;
  const report = await measureNames(seconds, say, interruption().signal);
  process.stdout.write(`${machine.processor}, ${machine.cores} cores, Linux ${machine.kernel}\n${namesText(report)}\n`);
  if (json !== undefined) writeFileSync(json, `${JSON.stringify({ machine, ...report }, null, 2)}\n`);
  return 0;
}

/** Exit statuses as above. */
async function measureCluster({ pods, services, minutes, json }: Options): Promise<number> {
  const { signal } = interruption();
  const report = await measureKubernetes({ pods, services, minutes, say, signal });
  process.stdout.write(`${machine.processor}, ${machine.cores} cores, Linux ${machine.kernel}\n`);
  process.stdout.write(`${kubernetesText(report)}\n`);
  if (json !== undefined) writeFileSync(json, `${JSON.stringify({ machine, ...report }, null, 2)}\n`);
  return signal.aborted ? 130 : Number(report.networks["weave"]?.errors.length !== 0);
}

/** Exit status 1 when a figure is above its bound. */
function measureRing(json: string | undefined): number {
  const reached = ringFigures(say);
  process.stdout.write(`${machine.processor}, ${machine.cores} cores, Linux ${machine.kernel}\n`);
  process.stdout.write(`${ringText(reached)}\n`);
  if (json !== undefined) writeFileSync(json, `${JSON.stringify({ machine, figures: reached }, null, 2)}\n`);
  return reached.some(({ value, bound }) => bound !== undefined && value > bound) ? 1 : 0;
}

/** Exit statuses as above. */
async function measureBadLink(
  options: { readonly rounds: number; readonly seconds: number },
  json: string | undefined,
): Promise<number> {
  if (lacks(await missingInstruments())) return 69;
  const comparisons = await compareOverBadLink({ ...options, say, signal: interruption().signal });
  if (comparisons === undefined) return 130;
  process.stdout.write(`${machine.processor}, ${machine.cores} cores, Linux ${machine.kernel}\n`);
  process.stdout.write(`${options.rounds} rounds, ${options.seconds} s each\n\n${badLinkText(comparisons)}\n`);
  if (json !== undefined) writeFileSync(json, `${JSON.stringify({ machine, ...options, comparisons }, null, 2)}\n`);
  return 0;
}

/** Exit statuses as above; 1 too when memory grows. */
async function measureFootprint(
  options: Pick<Options, "peers" | "minutes" | "soak"> & { readonly json?: string },
): Promise<number> {
  if (options.soak > 0 && lacks(await missingInstruments())) return 69;
  const interrupt = interruption();
  const report = await footprint({ ...options, say, signal: interrupt.signal });
  if (report === undefined) return 130;
  process.stdout.write(`${machine.processor}, ${machine.cores} cores, Linux ${machine.kernel}\n`);
  process.stdout.write(`${footprintText(report)}\n`);
  if (options.json !== undefined) writeFileSync(options.json, `${JSON.stringify({ machine, ...report }, null, 2)}\n`);
  return report.phases.some(({ grows }) => grows) ? 1 : 0;
}

/** Says what is missing, if anything is. */
function lacks(missing: string | undefined): boolean {
  if (missing !== undefined) process.stderr.write(`bench: ${missing}\n`);
  return missing !== undefined;
}

function interruption(): AbortController {
  const interrupt = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, () => interrupt.abort());
  return interrupt;
}

const say = (line: string): void => void process.stderr.write(`${line}\n`);

const machine = {
  processor: cpus()[0]?.model ?? "unknown",
  cores: cpus().length,
  kernel: release(),
  memory: totalmem(),
};

const congestionControl = () => readFileSync("/proc/sys/net/ipv4/tcp_congestion_control", "utf8").trim();

main().then(
  (status) => process.exit(status),
  (error: Error & { exitCode?: number }) => {
    // Help and version are no failure; commander has printed what there is to say of a flag.
    if (error.exitCode !== undefined) process.exit(error.exitCode === 0 ? 0 : 64);
    process.stderr.write(`bench: ${error.stack}\n`);
    process.exit(1);
  },
);
