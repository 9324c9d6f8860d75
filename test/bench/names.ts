/**
 * `./test/bench/run --names`: 10,000 names of one host, asked for by Debian's dnsperf from a container: at 10,000 questions a second; at
 * 5,000 while the host's datapath is busy with a stream; and as many as are answered.
 */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { linkLocalAddress as server } from "../../host/bridge.ts";
import { labDownOrFail } from "../../weave-cli/lab/down.ts";
import { labRun } from "../../weave-cli/lab/exec.ts";
import { labUp } from "../../weave-cli/lab/up.ts";
import { debianProgram, missingInstruments, reasonOf } from "./programs.ts";
import { say } from "./progress.ts";
import { quantileOf } from "./statistics.ts";

export interface NamesFigure {
  readonly what: string;
  /** Questions that were answered, a second. */
  readonly perSecond: number;
  readonly lost: number;
  /** Milliseconds from question to answer. */
  readonly p50: number | undefined;
  readonly p99: number | undefined;
}

export interface NamesReport {
  readonly names: number;
  /** The time until each `dns-add` is durable. */
  readonly addMs: { readonly p50: number | undefined; readonly p99: number | undefined };
  readonly figures: readonly NamesFigure[];
}

const names = 10_000;
const timeoutMs = 600_000;

/** Undefined when all is there. */
export async function missingForNames(): Promise<string | undefined> {
  return reasonOf([await debianProgram("dnsperf", "dnsperf", ["-h"])]) ?? (await missingInstruments());
}

export async function measureNames(seconds: number, signal: AbortSignal): Promise<NamesReport> {
  const name = `bench-${process.pid}`;
  const folder = mkdtempSync(join(tmpdir(), "weave-bench-"));
  const exec = (member: string, command: string, ...args: readonly string[]) =>
    labRun({ lab: name, member, command, args: [...args] }, { timeoutMs });
  try {
    const lab = await labUp({
      name,
      hosts: 2,
      containers: 1,
      topology: "full",
      encrypt: true,
      onProgress: say,
      signal,
    });
    say(`giving ${names} names`);
    const program = fileURLToPath(new URL("names-program.ts", import.meta.url));
    const given = await exec("h1", process.execPath, program, String(names));
    if (given.status !== 0) throw new Error(given.stderr);
    const added = JSON.parse(given.stdout) as number[];
    const questions = join(folder, "questions");
    writeFileSync(questions, Array.from({ length: names }, (_, at) => `n${at}.weave.internal A\n`).join(""));
    const ask = async (what: string, from: string, ...words: readonly string[]): Promise<NamesFigure> => {
      say(what);
      const { stdout } = await exec(from, "dnsperf", "-s", server, "-d", questions, "-l", String(seconds), ...words);
      return { what, ...figureOf(stdout) };
    };
    // The first questions find a server that has never answered one.
    await ask("warming up", "h1c1", "-Q", "10000");
    const figures = [await ask("10,000 a second", "h1c1", "-v", "-Q", "10000")];
    const far = lab.hosts[1]?.containers[0]?.addresses[0] ?? "";
    const listening = exec("h2c1", "iperf3", "--server", "--one-off");
    const stream = exec("h1c1", "iperf3", "--client", far, "--time", String(seconds + 2));
    figures.push(await ask("5,000 a second beside a stream to the other host", "h1c1", "-v", "-Q", "5000"));
    await Promise.all([listening, stream]);
    // From the host, because a container has a limit.
    figures.push(await ask("as many as are answered", "h1", "-c", "8", "-q", "200"));
    return { names, addMs: { p50: quantileOf(added, 0.5), p99: quantileOf(added, 0.99) }, figures };
  } finally {
    await labDownOrFail(name).catch((error: Error) => say(error.message));
    rmSync(folder, { recursive: true, force: true });
  }
}

/** With `-v` each answer is a line that ends with its seconds. */
function figureOf(printed: string): Omit<NamesFigure, "what"> {
  const number = (pattern: RegExp) => Number(pattern.exec(printed)?.[1]);
  const latencies = [...printed.matchAll(/^> \w+ \S+ \S+ (\d+\.\d+)$/gm)].map(([, text]) => 1_000 * Number(text));
  return {
    perSecond: number(/Queries per second:\s+([\d.]+)/),
    lost: number(/Queries lost:\s+(\d+)/),
    p50: quantileOf(latencies, 0.5),
    p99: quantileOf(latencies, 0.99),
  };
}

export function namesText({ names: count, addMs, figures }: NamesReport): string {
  const ms = (value: number | undefined) => (value === undefined ? "-" : value.toFixed(2)).padStart(8);
  return [
    `${count} names, each given in ${addMs.p50?.toFixed(1)} ms (p50), ${addMs.p99?.toFixed(1)} ms (p99)`,
    "",
    `${"".padEnd(52)}${["a second", "lost", "p50, ms", "p99, ms"].map((text) => text.padStart(10)).join("")}`,
    ...figures.map(
      ({ what, perSecond, lost, p50, p99 }) =>
        `${what.padEnd(52)}${perSecond.toFixed(0).padStart(10)}${String(lost).padStart(10)}  ${ms(p50)}  ${ms(p99)}`,
    ),
  ].join("\n");
}
