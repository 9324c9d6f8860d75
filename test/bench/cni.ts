/**
 * `./test/bench/run --cni [WAY]`: how long an ADD of our CNI plugin takes beside Debian's bridge with host-local, in the same
 * rounds, alone and 50 at once. Plugins are called by direct execution or by cnitool, libcni's own client
 * (`cni-program.ts`); or by containerd, which starts a pod each time (`cni-pods.ts`).
 */

import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { fileURLToPath } from "node:url";
import { labDownOrFail } from "../../weave-cli/lab/down.ts";
import { labRun } from "../../weave-cli/lab/exec.ts";
import { labUp } from "../../weave-cli/lab/up.ts";
import { endContainers } from "../lab/docker-host.ts";
import { timePods } from "./cni-pods.ts";
import type { CniTimes } from "./cni-rounds.ts";
import { goProgram, pathOf } from "./programs.ts";
import { say } from "./progress.ts";
import { quantileOf, ratioOf } from "./statistics.ts";

const standardPlugins = "/usr/lib/cni";
const atOnce = 50;
const timeoutMs = 3_600_000;
export const cniWays = ["direct", "cnitool", "containerd"] as const;
export type CniWay = (typeof cniWays)[number];
export const cnitoolProgram = {
  variable: "CNITOOL",
  module: "github.com/containernetworking/cni/cnitool@v1.3.0",
  name: "cnitool",
};

export interface CniReport {
  readonly way: CniWay;
  readonly atOnce: number;
  readonly plugins: Readonly<Record<string, CniTimes>>;
}

/** Needs containernetworking-plugins; cnitool Go, containerd its package and busybox-static. Throws with the program's own words. */
export async function measureCni(way: CniWay, rounds: number, signal: AbortSignal): Promise<CniReport> {
  const name = `bench-${process.pid}`;
  const folder = mkdtempSync(`${tmpdir()}/weave-bench-`);
  const exec = (member: string, command = "", ...args: string[]) =>
    labRun({ lab: name, member, command, args }, { timeoutMs });
  const ok = async (host: string, ...command: string[]) => {
    const { status, stdout, stderr } = await exec(host, ...command);
    if (status !== 0) throw new Error(`${command.join(" ")}: ${stderr}`);
    return stdout;
  };
  try {
    const tool = way === "cnitool" ? [pathOf(await goProgram(cnitoolProgram))] : [];
    const hosts = way === "containerd" ? 2 : 1;
    await labUp({ name, hosts, containers: 0, topology: "full", encrypt: false, onProgress: say, signal });
    say(`${rounds} rounds of 10 ADDs alone and ${atOnce} at once, with each plugin, called by ${way}`);
    if (way === "containerd") {
      // Ends with the lab.
      const start = (host: string, ...command: string[]) => void exec(host, ...command).catch(() => undefined);
      return { way, atOnce, plugins: await timePods({ ok, exec, start }, folder, rounds, atOnce) };
    }
    cpSync(standardPlugins, folder, { recursive: true });
    await ok("h1", "weave", "setup-cni", "--bin-dir", folder, "--conf-dir", folder);
    const program = fileURLToPath(new URL("cni-program.ts", import.meta.url));
    const times = await ok("h1", process.execPath, program, folder, String(rounds), String(atOnce), ...tool);
    return { way, atOnce, plugins: JSON.parse(times) as CniReport["plugins"] };
  } finally {
    await labDownOrFail(name).catch((error: Error) => say(error.message));
    // Pods outlive a runtime that was interrupted.
    await endContainers(folder);
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Quantiles of all rounds, and the median of the rounds' ratios. */
export function cniText({ atOnce, plugins }: CniReport): string {
  const line = (what: string, figure: keyof CniTimes, name: string, part: number) => {
    const rounds = (plugin: string) => (plugins[plugin]?.[figure] ?? []).map((times) => quantileOf(times, part));
    const texts = Object.entries(plugins).map(
      ([plugin, times]) => `${plugin} ${quantileOf(times[figure].flat(), part)?.toFixed(1)} ms`,
    );
    const ratio = ratioOf(rounds("weave-net"), rounds("bridge"));
    return `${what.padEnd(12)} ${name.padEnd(5)} ${texts.join("   ")}   ratio ${ratio?.toFixed(2)}`;
  };
  const lines = (what: string, figure: keyof CniTimes) => [
    line(what, figure, "p50", 0.5),
    line("", figure, "p99", 0.99),
    line("", figure, "max", 1),
  ];
  return [...lines("ADD alone", "aloneMs"), ...lines(`${atOnce} at once`, "atOnceMs")].join("\n");
}
