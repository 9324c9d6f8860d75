/**
 * `./test/bench/run`: sets up two hosts for each row, measures, and prints medians and ratios. Options choose other benchmarks.
 * Progress goes to standard error, and the table to standard output. The help lists the exit statuses.
 */

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { cpus, release, totalmem } from "node:os";
import { dirname, resolve } from "node:path";
import { Command, InvalidArgumentError, Option } from "commander";
import { agedJoinText, measureAgedJoin } from "./aged-join.ts";
import { figuresText, situations } from "./bad-link/situations.ts";
import { firstConnectionText, measureFirstConnection } from "./first-connection/measure.ts";
import { containerMtu, underlayMtu } from "./ground.ts";
import { type Column, columns } from "./host-cost/exchange.ts";
import { measureHostCost } from "./host-cost/measure.ts";
import { hostCostText } from "./host-cost/report.ts";
import { costRows } from "./host-cost/rows.ts";
import { installCommit, installPackaged } from "./install-commit.ts";
import { weave } from "./lab-networks.ts";
import { type Figure, figures } from "./measure.ts";
import { measurePaths, pathNetworks, pathsText } from "./paths/rounds.ts";
import { scenarios } from "./paths/scenarios.ts";
import { measurePolicy, policyText } from "./policy/report.ts";
import { say } from "./progress.ts";
import { reportText } from "./report.ts";
import { playRounds } from "./rounds.ts";
import { playSituation, situationText } from "./router-cost/rounds.ts";
import { costSituations } from "./router-cost/situations.ts";
import { nameBefore, type Row } from "./row.ts";
import { rows } from "./rows.ts";
import { measureServerOff, networks, serverOffText } from "./server-off.ts";

interface Options {
  readonly only?: readonly string[];
  readonly figures?: readonly Figure[];
  readonly against?: string;
  readonly seconds: number;
  readonly rounds: number;
  readonly json?: string;
  readonly table?: true;
  readonly hostCost?: true | readonly string[];
  readonly columns?: readonly Column[];
  readonly keep?: true;
  readonly lab?: string;
  readonly routerCost?: true | readonly string[];
  readonly badLink?: true | readonly string[];
  readonly firstConnection?: true | readonly number[];
  readonly policy?: true;
  readonly agedJoin?: number;
  readonly serverOff?: true | readonly string[];
  readonly paths?: true | readonly string[];
  readonly networks?: readonly string[];
}

const wholeMax = 3_600;
function whole(text: string): number {
  const value = Number(text);
  if (!Number.isInteger(value) || value < 1 || value > wholeMax)
    throw new InvalidArgumentError(`a number from 1 to ${wholeMax}`);
  return value;
}

const someOf =
  (kind: string, known: readonly string[]) =>
  (text: string): readonly string[] => {
    const wanted = text.split(",");
    const unknown = wanted.find((name) => !known.includes(name));
    if (unknown !== undefined) throw new InvalidArgumentError(`there is no ${kind} ${unknown}`);
    return wanted;
  };

const namesOf = (all: readonly { readonly name: string }[]) => all.map(({ name }) => name);

const list = (entries: Readonly<Record<string, string>>) =>
  Object.entries(entries)
    .map(([name, what]) => `  ${name.padEnd(16)} ${what}`)
    .join("\n");
const listNamed = (all: readonly { readonly name: string; readonly what: string }[]) =>
  list(Object.fromEntries(all.map(({ name, what }) => [name, what])));

const program = new Command("test/bench/run")
  .description("Measures ways from container to container side by side, in network namespaces of its own.")
  .addOption(
    new Option("--table", "the table of docs/reference/performance.md: weave as packaged, beside its peers").implies({
      only: ["vxlan", "sleeve-aes", "fast-path", "wireguard-go", "tailscale", "nebula"],
      figures: Object.keys(figures),
      seconds: 1,
    }),
  )
  .option(
    "--only <names>",
    "these rows, separated by commas (ratios are to vxlan and to wireguard-go)",
    someOf("row", namesOf(rows)),
  )
  .option("--figures <names>", "only these figures, separated by commas", someOf("figure", Object.keys(figures)))
  .option("--against <commit|folder>", "measure our rows also at this commit, or in this clone or package")
  .option("--seconds <n>", "of each figure that takes time", whole, 5)
  .option("--rounds <n>", "each takes every row once, in another order", whole, 5)
  .option("--json <file>", "write all readings there too")
  .addOption(
    new Option(
      "--host-cost [names]",
      "instead: compare a host with weave with a host with Docker alone in these rows, in 100 rounds by default",
    )
      .argParser(someOf("row", namesOf(costRows)))
      .conflicts(["only", "figures", "against", "table"])
      .implies({ rounds: 100 }),
  )
  .option("--columns <names>", "with --host-cost: measure only these columns", someOf("column", Object.keys(columns)))
  .option("--keep", "with --host-cost: keep the lab up until a signal comes, and print commands for profiling")
  .addOption(new Option("--lab <name>", "with --host-cost: measure in the lab that --keep keeps up").conflicts("keep"))
  .addOption(
    new Option(
      "--router-cost [names]",
      "instead: measure what these situations cost a packaged router, in 3 rounds by default",
    )
      .argParser(someOf("situation", namesOf(costSituations)))
      .implies({ rounds: 3 }),
  )
  .option(
    "--bad-link [names]",
    "instead: measure these situations on bad links, separated by commas; all of them take an hour",
    someOf("situation", namesOf(situations)),
  )
  .addOption(
    new Option(
      "--first-connection [counts]",
      "instead, with --against: the time from a container's start to its first connection, beside so many other containers (default: 0,200)",
    )
      .argParser((text) =>
        text
          .split(",")
          .map((count) => (count === "0" ? 0 : whole(count)))
          .toSorted((a, b) => a - b),
      )
      .implies({ rounds: 30 }),
  )
  .addOption(
    new Option(
      "--aged-join [days]",
      "instead: measure the CPU time of a join after so many days of 50 ephemeral hosts a day",
    )
      .preset("1095")
      .argParser(whole),
  )
  .option("--policy", "instead: measure what 1,000 network policies and 5,000 pods cost")
  .option(
    "--server-off [names]",
    "instead: what two homes behind NATs can do without the public host, with weave, tailscale and nebula",
    someOf("network", namesOf(networks)),
  )
  .addOption(
    new Option(
      "--paths [names]",
      "instead: measure which path each network chooses in these scenarios, in 3 rounds by default",
    )
      .argParser(someOf("scenario", namesOf(scenarios)))
      .implies({ rounds: 3 }),
  )
  .option(
    "--networks <names>",
    `with --paths: measure only some of ${namesOf(pathNetworks).join(", ")}`,
    someOf("network", namesOf(pathNetworks)),
  )
  .addHelpText("after", `\nRows:\n${listNamed(rows)}`)
  .addHelpText("after", `\nRows of --host-cost:\n${listNamed(costRows)}`)
  .addHelpText(
    "after",
    `\nColumns of --host-cost:\n${listNamed(Object.entries(columns).map(([name, { what }]) => ({ name, what })))}`,
  )
  .addHelpText("after", `\nSituations of --router-cost:\n${listNamed(costSituations)}`)
  .addHelpText("after", `\nSituations of --bad-link:\n${listNamed(situations)}`)
  .addHelpText("after", `\nScenarios of --paths:\n${listNamed(scenarios)}`)
  .addHelpText("after", `\nFigures:\n${list(figures)}`)
  .addHelpText(
    "after",
    `
Go builds wireguard-go, Tailscale and Nebula in the first run, which takes some minutes more. WIREGUARD_GO names another
binary. A row that fails is named below the table, with the reason.

Read ratios, not figures: everything runs on this machine at once, and rows of one round share its mood. For a quick
look: test/bench/run --only vxlan,sleeve-plain,wireguard-go --seconds 3 --rounds 3
The effect of a change: test/bench/run --only sleeve-aes --against HEAD~ --figures tcp1,rttIdle --seconds 1 --rounds 15
The cost of the rules for small packets: test/bench/run --host-cost loopback,containers --columns udp

The figures at rest and the failover take minutes, so only --table and --figures measure them.

Exit statuses: 0 measured, 1 a row failed, 64 an unknown flag or row, 77 not root, 130 ended by a signal;
what it has started and made is gone in each case.`,
  )
  .exitOverride();

async function main(): Promise<number> {
  program.parse();
  const options = program.opts<Options>();
  const { figures: wanted, seconds, rounds } = options;
  if (options.hostCost !== undefined) return compareWithDocker(options);
  if ((options.columns ?? options.keep ?? options.lab) !== undefined)
    program.error("error: --columns, --keep and --lab need --host-cost");
  if (options.paths !== undefined) return comparePaths(options);
  if (options.networks !== undefined) program.error("error: --networks needs --paths");
  if (options.routerCost !== undefined) return measureRouters(options);
  if (options.badLink !== undefined) return measureBadLinks(options);
  if (options.firstConnection !== undefined) return measureStarts(options);
  if (options.agedJoin !== undefined) return measureJoins(options, options.agedJoin);
  if (options.policy === true) return measurePolicies(options);
  if (options.serverOff !== undefined) return measureWithoutServer(options);
  const chosen = await chooseRows(options);
  const signal = interruption();
  const results = await playRounds({ rows: chosen, figures: wanted, seconds, rounds, signal });
  const set = `TCP by ${congestionControl()}, ${rounds} rounds, ${seconds} s a figure`;
  const mtus = `underlay MTU ${underlayMtu}, containers ${containerMtu}`;
  process.stdout.write(`${machineText}; ${mtus}\n${set}\n\n${reportText(results)}\n`);
  save(options, { seconds, rounds, readings: Object.fromEntries(results.readings) });
  if (signal.aborted) return 130;
  return Number(results.problems.size > 0);
}

async function chooseRows({ only, against, table }: Options): Promise<readonly Row[]> {
  const chosen = rows.filter(({ name }) => only?.includes(name) ?? true);
  let current = chosen;
  const before = against === undefined ? undefined : await (table === true ? packageOf : programOf)(against);
  if (table === true) {
    say("building the package's files");
    const packaged = await installPackaged();
    current = chosen.map((row) => row.withProgram?.(packaged) ?? row);
  }
  const older = chosen.flatMap((row) =>
    before === undefined || row.withProgram === undefined
      ? []
      : { ...row.withProgram(before), name: nameBefore(row.name) },
  );
  return [...current, ...older];
}

/** The `weave` of a clone or of a commit. */
async function programOf(version: string): Promise<string> {
  const program = resolve(version, "weave");
  return existsSync(program) ? program : await installCommit(version);
}

/** The packaged `weave` of a clone or of a commit. A directory that already holds a package is used as it is. */
async function packageOf(version: string): Promise<string> {
  const program = await programOf(version);
  const directory = dirname(program);
  return existsSync(resolve(directory, "weave-cli/main.js")) ? program : await installPackaged(directory);
}

async function compareWithDocker(options: Options): Promise<number> {
  const { hostCost: wanted = true, columns: measured = Object.keys(columns) as Column[], rounds, lab } = options;
  const signal = interruption();
  const chosen = costRows.filter(({ name }) => wanted === true || wanted.includes(name));
  let status = 130;
  const request = { rows: chosen, columns: measured, rounds, keep: options.keep === true, lab, signal };
  await measureHostCost(request, (results) => {
    if (signal.aborted) return;
    process.stdout.write(`${machineText}; ${rounds} rounds\n\n${hostCostText(results, measured)}\n`);
    save(options, { rounds, results });
    status = Number(results.some(({ problem }) => problem !== undefined));
  });
  return status;
}

async function measureRouters(options: Options): Promise<number> {
  const { routerCost: wanted = true, against, rounds } = options;
  say("building the package's files");
  const now = await installPackaged();
  const before = against === undefined ? undefined : await packageOf(against);
  const signal = interruption();
  process.stdout.write(`${machineText}; ${rounds} rounds\n`);
  const results = [];
  for (const situation of costSituations.filter(({ name }) => wanted === true || wanted.includes(name))) {
    const readings = await playSituation(situation, { now, before }, rounds, signal).catch((error: unknown) => {
      if (!signal.aborted) throw error;
    });
    if (readings === undefined || signal.aborted) return 130;
    process.stdout.write(`\n${situationText(situation, readings)}\n`);
    results.push({ name: situation.name, ...readings });
  }
  save(options, { rounds, results });
  return 0;
}

/** Prints each situation as soon as it is measured, because all of them take an hour. */
async function measureBadLinks(options: Options): Promise<number> {
  const { badLink: wanted = true, rounds, seconds } = options;
  const signal = interruption();
  process.stdout.write(`${machineText}; ${rounds} rounds\n`);
  const results = [];
  for (const { name, what, measure } of situations.filter(({ name }) => wanted === true || wanted.includes(name))) {
    say(`measuring ${name}`);
    const taken = await measure({ rounds, seconds, signal }).catch((error: Error) => [
      { name: error.message, value: null, readings: [] },
    ]);
    if (signal.aborted) return 130;
    process.stdout.write(`\n${name}: ${what}\n${figuresText(taken)}\n`);
    results.push({ name, figures: taken });
  }
  save(options, { rounds, seconds, results });
  return Number(results.some((result) => result.figures.some(({ value }) => value === null)));
}

async function measureStarts(options: Options): Promise<number> {
  const { firstConnection: wanted = true, against, rounds } = options;
  if (against === undefined) return program.error("error: --first-connection needs --against");
  const before = await programOf(against);
  const signal = interruption();
  const results = await measureFirstConnection(before, wanted === true ? [0, 200] : wanted, rounds, signal);
  if (signal.aborted) return 130;
  process.stdout.write(`${machineText}; ${rounds} rounds\n\n${firstConnectionText(results)}\n`);
  save(options, { rounds, results });
  return 0;
}

async function measureJoins(options: Options, days: number): Promise<number> {
  const { rounds } = options;
  const signal = interruption();
  const joins = await measureAgedJoin(days, rounds, signal);
  if (signal.aborted) return 130;
  process.stdout.write(`${machineText}; ${rounds} rounds\n\n${agedJoinText(joins, days)}\n`);
  save(options, { rounds, days, joins });
  return 0;
}

async function measurePolicies(options: Options): Promise<number> {
  const { rounds } = options;
  const report = await measurePolicy(rounds, interruption());
  if (report === undefined) return 130;
  process.stdout.write(`${machineText}; ${rounds} rounds\n\n${policyText(report)}\n`);
  save(options, { rounds, ...report });
  return 0;
}

async function measureWithoutServer(options: Options): Promise<number> {
  const { serverOff: wanted = true } = options;
  const signal = interruption();
  const chosen = networks.filter(({ name }) => wanted === true || wanted.includes(name));
  const outcomes = await measureServerOff(chosen, signal);
  if (signal.aborted) return 130;
  process.stdout.write(`${machineText}\n${serverOffText(outcomes)}\n`);
  save(options, { outcomes });
  return Number(outcomes.some((outcome) => "problem" in outcome));
}

async function comparePaths(options: Options): Promise<number> {
  const { paths: wanted = true, against, rounds } = options;
  const chosen = pathNetworks.filter(({ name }) => options.networks?.includes(name) ?? true);
  if (against !== undefined)
    chosen.push({ ...weave, name: nameBefore(weave.name), launcher: await programOf(against) });
  const signal = interruption();
  const played = scenarios.filter(({ name }) => wanted === true || wanted.includes(name));
  const outcomes = await measurePaths(played, chosen, rounds, signal);
  if (signal.aborted) return 130;
  process.stdout.write(`${machineText}; ${rounds} rounds\n\n${pathsText(outcomes)}\n`);
  save(options, { rounds, outcomes });
  return Number(outcomes.some(({ problem }) => problem !== undefined));
}

/** Writes the file of `--json`. */
function save({ json }: Options, report: object): void {
  if (json !== undefined) writeFileSync(json, `${JSON.stringify({ machine, ...report }, null, 2)}\n`);
}

function interruption(): AbortSignal {
  const interrupt = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, () => interrupt.abort());
  return interrupt.signal;
}

const machine = {
  processor: cpus()[0]?.model ?? "unknown",
  cores: cpus().length,
  kernel: release(),
  memory: totalmem(),
};

const machineText = `${machine.processor}, ${machine.cores} cores, Linux ${machine.kernel}`;

const congestionControl = () => readFileSync("/proc/sys/net/ipv4/tcp_congestion_control", "utf8").trim();

main().then(
  (status) => process.exit(status),
  (error: Error & { exitCode?: number }) => {
    // Help and version are not failures, and commander has already printed errors of flags.
    if (error.exitCode !== undefined) process.exit(error.exitCode === 0 ? 0 : 64);
    process.stderr.write(`bench: ${error.stack}\n`);
    process.exit(1);
  },
);
