/** `./test/long-run`: the command line, and the preparation of a run. The shell script cleans up after it. */
import { appendFileSync, existsSync, mkdirSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { isInstalled, run } from "../../host/run.ts";
import { buildPackage } from "../package/built.ts";
import { machineFiles } from "../package/machine.ts";
import { Mesh } from "./mesh.ts";
import { drawPlan, eventKinds, hostCount, week } from "./plan.ts";
import { type RunRecord, readRecords } from "./records.ts";
import { failuresOf, tablesOf } from "./report.ts";
import { playPlan } from "./run.ts";

const usage = `usage: ./test/long-run --hours N [--seed S] [--out DIR] [--package FILE]
       ./test/long-run --report DIR

Run ${hostCount} machines with the Debian package and Docker under traffic, and report lost packets and resources that grow.
Each hour has the events of a week: ${eventKinds.map((kind) => `${week[kind]} ${kind}s`).join(", ")}.
Needs root, Debian and about 3 GB of memory.

  --hours N        how long to run; every kind of event happens at least once
  --seed S         the order of events and their hosts (default: from the clock)
  --out DIR        folder for samples.jsonl and the hosts' logs (default: build/long-run)
  --package FILE   a Debian package that was built from this clone (default: build one)
  --report DIR     print the tables again from DIR/samples.jsonl, also during a run

Examples:
  ./test/long-run --hours 2
  ./test/long-run --hours 0.01 --seed 1    each kind of event once

Exit status: 0 passed; 1 the mesh did not recover, or a resource grew; 64 invalid command line; 130 interrupted`;

const options = readOptions();
if (options.report !== undefined) process.exit(report(options.report));

const [hours, seed, out] = [Number(options.hours), Number(options.seed), resolve(options.out)];
if (!(hours > 0)) refuse("--hours needs a number above 0");
if (!Number.isInteger(seed)) refuse("--seed needs a whole number");
if (process.getuid?.() !== 0) refuse("run this command as root");

const say = (text: string) => console.error(`${new Date().toISOString().slice(11, 19)} ${text}`);
// A new, empty folder in memory.
const directory = tmpdir();
mkdirSync(join(directory, "packages"));
mkdirSync(out, { recursive: true });
const programs = ["systemd-nspawn", "mmdebstrap", "dnsmasq", "busybox", "nft", "curl"];
if ((await Promise.all(programs.map((program) => isInstalled(program)))).includes(false)) {
  say("installing the programs that run machines");
  const packages = "systemd-container mmdebstrap dnsmasq-base busybox-static nftables curl";
  const install = `apt-get update && apt-get install -y --no-install-recommends ${packages}`;
  await run("sh", ["-c", install], { timeoutMs: 900_000, environment: { DEBIAN_FRONTEND: "noninteractive" } });
}
if (options.package === undefined) say("building the package");
const packageFile = options.package ?? (await buildPackage(join(directory, "built")));
say("preparing the machines' root file system");
const files = await machineFiles(12, ["busybox-static", "curl", "docker.io"]);
const mesh = new Mesh({ directory, files, packages: join(directory, "packages"), network: basename(directory) });
await mesh.up(packageFile, say);

const samples = join(out, "samples.jsonl");
const record = (one: RunRecord) => appendFileSync(samples, `${JSON.stringify(one)}\n`);
writeFileSync(samples, "");
record({ type: "start", hours, seed, package: basename(packageFile) });
say(`the mesh is up: --hours ${hours} --seed ${seed}; samples go to ${samples}`);
await playPlan({ mesh, plan: drawPlan(seed, hours), durationMs: hours * 3_600_000, out, record, say });
process.exit(report(out));

function readOptions() {
  try {
    const { values } = parseArgs({
      options: {
        hours: { type: "string" },
        seed: { type: "string", default: String(Date.now() % 1_000_000) },
        out: { type: "string", default: join(import.meta.dirname, "../../build/long-run") },
        package: { type: "string" },
        report: { type: "string" },
        help: { type: "boolean", short: "h" },
      },
    });
    if (values.help !== true) return values;
  } catch (error) {
    refuse((error as Error).message);
  }
  console.log(usage);
  process.exit(0);
}

function refuse(reason: string): never {
  console.error(`${reason}; see ./test/long-run --help`);
  process.exit(64);
}

/** Returns the exit status. */
function report(from: string): number {
  const file = join(from, "samples.jsonl");
  if (!existsSync(file)) refuse(`${file} does not exist`);
  const records = readRecords(file);
  const failures = failuresOf(records);
  console.log(tablesOf(records));
  console.log(failures.length === 0 ? "Passed." : failures.map((failure) => `FAILED: ${failure}`).join("\n"));
  return failures.length === 0 ? 0 : 1;
}
