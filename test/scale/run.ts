/** `./test/scale/run`: measures a large mesh, and prints rows for the table of docs/design/scale.md. */
import { Command, InvalidArgumentError, Option } from "commander";
import type { Millis } from "../../base/time.ts";
import { peersMax } from "../../mesh/topology.ts";
import { type EventName, eventNames } from "./events.ts";
import { defaultConnectionLimit } from "./large-mesh.ts";
import { differenceFrom, largestKinds, rowOf, rowsOfPage } from "./page.ts";
import { measureMean, samplesOf } from "./samples.ts";

interface Options {
  readonly hosts: number;
  readonly connLimit: number;
  readonly until: EventName;
  readonly seed: number;
}

const progressEveryMs: Millis = 60_000;

function wholeNumber(least: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (Number.isInteger(value) && value >= least && value <= peersMax) return value;
    throw new InvalidArgumentError(`Give a number from ${least} to ${peersMax}.`);
  };
}

const options = new Command("test/scale/run")
  .description("Run many real router cores under virtual time, and print the rows for docs/design/scale.md.")
  .requiredOption("--hosts <n>", "boot this many hosts", wholeNumber(3))
  .option("--conn-limit <n>", "limit the control connections of each host", wholeNumber(2), defaultConnectionLimit)
  .addOption(new Option("--until <event>", "stop after this event").choices(eventNames).default("eject"))
  .option("--seed <n>", "draw other keys, delays and timers", wholeNumber(1), 1)
  .addHelpText(
    "after",
    "\nProgress goes to standard error. The exit status is 1 if the hosts did not agree, or if the page has other figures for this mesh.",
  )
  .parse()
  .opts<Options>();

function usage(): string {
  const { user, system } = process.cpuUsage();
  const gigabytes = (process.memoryUsage.rss() / 1e9).toFixed(1);
  return `${Math.round((user + system) / 1e6)} s of processor time and ${gigabytes} GB so far`;
}

let printedAt = performance.now();
function onProgress(now: Millis): void {
  if (performance.now() < printedAt + progressEveryMs) return;
  printedAt = performance.now();
  console.error(`  at ${(now / 1_000).toFixed(1)} s of virtual time: ${usage()}`);
}

const size = { hosts: options.hosts, connectionLimit: options.connLimit };
const rows = rowsOfPage().filter((row) => row.hosts === size.hosts && row.connectionLimit === size.connectionLimit);
const samples = samplesOf({ ...size, seed: options.seed, onProgress });
for (const event of eventNames.slice(0, eventNames.indexOf(options.until) + 1)) {
  const measurement = measureMean(samples, event);
  console.log(rowOf(size, measurement));
  console.error(`  ${largestKinds(measurement)}; ${usage()}`);
  const row = rows.find((candidate) => candidate.event === event);
  const difference = row && differenceFrom(row, measurement);
  if (difference) console.error(`  ${difference}`);
  if (difference || !Number.isFinite(measurement.agreedMs)) process.exitCode = 1;
}
