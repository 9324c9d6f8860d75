/** Measures the rows of `--host-cost`, in a new lab or in one that an earlier run keeps up. */
import { once } from "node:events";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { labDirectory, readJson, writeJson } from "../../../weave-cli/lab/state.ts";
import { say } from "../progress.ts";
import { buildExchange, type Column, exchange, exchangeCommand, type Pair, type Path } from "./exchange.ts";
import { Hosts } from "./hosts.ts";
import type { CostRow } from "./rows.ts";

export interface CostOptions {
  readonly rows: readonly CostRow[];
  readonly columns: readonly Column[];
  readonly rounds: number;
  /** After the report, the lab stays up until `signal` aborts. */
  readonly keep: boolean;
  /** The name of a lab that another run keeps up. Undefined for a new lab. */
  readonly lab: string | undefined;
  readonly signal: AbortSignal;
}

export interface CostResult {
  readonly name: string;
  /** For each round, the nanoseconds of one unit of the column's traffic. */
  readonly readings: Partial<Record<Column, readonly Pair<number>[]>>;
  /** Why some columns are missing. */
  readonly problem?: string;
}

/** By the name of the row. */
type Paths = Record<string, Pair<Path>>;

/** Each batch has new sockets, so that no lucky port or hash bucket decides a figure. */
const batchRounds = 10;
/**
 * Above 20,000 packets a second, a router counts flows only for a small part of the time
 * (features/flows/README.md#counting-flows), and a median would leave that part out. A batch has up to 7,000 packets,
 * so at this pace the router counts all of them.
 */
const countedBatchMsMin = 500;

const pathsFile = (lab: string) => join(labDirectory(lab), "host-cost.json");

/** Calls `report` while the lab is still up. @throws if a host does not start */
export async function measureHostCost(
  options: CostOptions,
  report: (results: readonly CostResult[]) => void,
): Promise<void> {
  const { rows, lab, keep, signal } = options;
  await buildExchange();
  if (lab !== undefined) {
    const kept = await readJson<Paths>(pathsFile(lab));
    if (kept === undefined) throw new Error(`no run keeps the lab ${lab} up. Start one with --host-cost --keep`);
    return report(await measureRows(kept, options));
  }
  await using hosts = new Hosts();
  const paths: Paths = {};
  for (const row of rows) if (!signal.aborted) paths[row.name] = await row.paths(hosts);
  report(await measureRows(paths, options));
  if (!keep || signal.aborted) return;
  await writeJson(pathsFile(hosts.name), paths);
  say(keptLabText(hosts.name, paths));
  // Signal handlers alone do not keep Node running.
  using _timer = setInterval(() => {}, 60_000);
  await once(signal, "abort");
}

async function measureRows(paths: Paths, options: CostOptions): Promise<CostResult[]> {
  const results: CostResult[] = [];
  for (const row of options.rows) {
    if (options.signal.aborted) break;
    say(`measuring ${row.name}`);
    const readings: CostResult["readings"] = {};
    try {
      const pair = paths[row.name];
      if (pair === undefined) throw new Error("the lab was started without this row");
      for (const column of options.columns) readings[column] = await measureCell(row, column, pair, options);
      results.push({ name: row.name, readings });
    } catch (error) {
      results.push({ name: row.name, readings, problem: (error as Error).message });
    }
  }
  return results;
}

async function measureCell(row: CostRow, column: Column, pair: Pair<Path>, { rounds, signal }: CostOptions) {
  const readings: Pair<number>[] = [];
  while (readings.length < rounds && !signal.aborted) {
    const pause = sleep(row.isCounted ? countedBatchMsMin : 0);
    readings.push(...(await exchange(column, Math.min(batchRounds, rounds - readings.length), pair)));
    await pause;
  }
  return readings;
}

function keptLabText(lab: string, paths: Paths): string {
  const commands = Object.entries(paths).map(
    ([name, { withWeave }]) => `  ${name}: ${exchangeCommand("udp", batchRounds, [withWeave]).join(" ")}`,
  );
  return `
The lab ${lab} stays up until you press Ctrl-C or run: kill ${process.pid}
Measure again:   ./test/bench/run --host-cost ${Object.keys(paths).join()} --lab ${lab}
Enter a host:    ./weave lab exec --name ${lab} h3 -- nft list ruleset
These commands make only the traffic with weave, for example for perf record -g.
Repeat one at most every ${countedBatchMsMin} ms, or the router pauses the counting of flows:
${commands.join("\n")}`;
}
