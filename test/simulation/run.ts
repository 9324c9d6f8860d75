/**
 * `./test/simulate`: plays seeds and reports violations. One line a seed that fails, with the command that plays it
 * again, and a summary in the end. Exit status 1 on a violation, 64 on a wrong call.
 */
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { basicKinds, type FaultKind, faultKinds } from "./faults.ts";
import { hostsMax, hostsMin } from "./generate.ts";
import { playSeed, type SeedJob, type SeedReport, showScenario, shrunk } from "./seed-worker.ts";
import { playSeeds } from "./seeds.ts";
import { Summary } from "./summary.ts";

const usage = `usage: ./test/simulate [--seeds FROM..TO | --seed S] [--hosts N] [--faults KIND,...] [--log] [--real-crypto] [--threads N]

Plays random scenarios on the real router core under virtual time: delay, jitter, loss, reorder, duplication, bandwidth,
cuts, one-way cuts, partitions, clogs, kills, power cuts with torn and lost writes, clocks that skew and step, suspended
and starved hosts, clones, restored snapshots, hosts that are gone for good. Also invitations,
ejections, and admins that are lost or dismissed. Small scenarios also run all features against a model of the
kernel, which may refuse their rules, and check that the barrier never returns early. Some have homes behind NATs, which lose every public host.

A share of the scenarios also has these kinds of fault:
  symmetric-nat      a home gets a router that uses another port for each destination
  new-ports          a home's router restarts, and uses other public ports from then on
  new-address        a server or a home gets another public address
  shared-home        a host moves behind the NAT of another host
  udp-blocked        a firewall drops all UDP of a host, for a while or for good
  outage             some hosts are off or cut off for 2 hours to 30 days
  confine            a host is confined to one network, by its token or by a later command
  cluster            hosts join as nodes of a Kubernetes cluster, which has them admitted and ejected
  hostile            root on a member forges records and messages, and sends malformed ones

Options:
  --seeds FROM..TO   which seeds to play, both ends included (default 1..20). An interrupt ends the run early
  --seed S           play one seed; with --log every event of every router is printed as it happens
  --hosts N          hosts in each scenario (default: ${hostsMin} to ${hostsMax}, drawn from the seed)
  --faults KIND,...  these kinds of fault only (default: drawn from the seed). The kinds above, and:
                     ${basicKinds.slice(0, 11).join(", ")},
                     ${basicKinds.slice(11).join(", ")}
  --[no-]features    run the features in all scenarios, or in none (default: drawn from the seed)
  --runtimes         play containers' lives instead: one router serves models of Docker, podman and CNI, crashes
                     in each phase of a port, and gets their calls and events late, twice and out of order
  --interference     play an attack instead: a confined host sends valid, hostile messages of every type, and
                     another network must keep its names, addresses and sessions
  --keep STEPS       with --seed: these steps of its scenario only, as a shrunk one names them
  --shrink           make each seed that fails as small as it gets, and print the command that replays it
  --show             with --seed: print the scenario instead of playing it
  --real-crypto      real cryptography instead of the stand-in (about 100 times slower handshakes)
  --threads N        seeds played at the same time (default: one a core)

Exit status: 0 all held, 1 a rule was broken, 64 wrong call.
examples:
  ./test/simulate --seeds 1..400
  ./test/simulate --seed 17 --shrink
  ./test/simulate --seeds 1..100 --features
  ./test/simulate --seeds 1..100 --runtimes
  ./test/simulate --seeds 1..8 --interference
  ./test/simulate --seeds 1..50 --faults outage,symmetric-nat,kill
  ./test/simulate --hosts 5 --seed 17 --log
`;

interface Call {
  /** Those of one seed or range, in order. */
  readonly first: number;
  readonly count: number;
  readonly settings: Omit<SeedJob, "seed">;
  readonly log: boolean;
  readonly threads: number;
  readonly shrink: boolean;
  readonly show: boolean;
}

const hostsLimit = 1000;
const progressEveryMs = 60_000;

process.exitCode = await main(process.argv.slice(2));

async function main(args: readonly string[]): Promise<number> {
  const call = parseCall(args);
  if (typeof call === "string") {
    process.stderr.write(`${call}\n\n${usage}`);
    return 64;
  }
  if (call === undefined) {
    process.stdout.write(usage);
    return 0;
  }
  const lines = (line: string) => process.stdout.write(`${line}\n`);
  const only: SeedJob = { ...call.settings, seed: call.first };
  if (call.show) {
    lines(showScenario(only));
    return 0;
  }
  const summary = new Summary();
  const failing: SeedReport[] = [];
  const take = (report: SeedReport) => {
    summary.add(report);
    if (call.shrink && report.violations.length > 0) failing.push(report);
    print(report);
  };
  if (call.count === 1) take(await playSeed(only, call.log ? lines : undefined));
  else await playMany(call, summary, take);
  for (const { seed } of failing) lines(await shrunk({ ...call.settings, seed }));
  lines(summary.text());
  return summary.failed > 0 ? 1 : 0;
}

function* jobsOf({ first, count, settings }: Call, isOver: () => boolean): Iterable<SeedJob> {
  for (let seed = first; seed < first + count && !isOver(); seed++) yield { ...settings, seed };
}

async function playMany(call: Call, summary: Summary, take: (report: SeedReport) => void): Promise<void> {
  const tell = () => process.stderr.write(`${summary.seeds} of ${call.count} seeds, ${summary.failed} failed\n`);
  const progress = setInterval(tell, progressEveryMs);
  let interrupted = false;
  process.once("SIGINT", () => {
    interrupted = true;
  });
  await playSeeds(
    jobsOf(call, () => interrupted),
    call.threads,
    take,
  );
  clearInterval(progress);
}

function parseCall(args: readonly string[]): Call | string | undefined {
  try {
    const { values } = parseArgs({
      args: [...args],
      allowNegative: true,
      options: {
        features: { type: "boolean" },
        runtimes: { type: "boolean" },
        interference: { type: "boolean" },
        hosts: { type: "string" },
        faults: { type: "string" },
        keep: { type: "string" },
        shrink: { type: "boolean", default: false },
        show: { type: "boolean", default: false },
        seeds: { type: "string", default: "1..20" },
        seed: { type: "string" },
        log: { type: "boolean", default: false },
        "real-crypto": { type: "boolean", default: false },
        threads: { type: "string", default: String(availableParallelism()) },
        help: { type: "boolean", default: false },
      },
    });
    const { log, shrink, show, keep, features, runtimes, interference } = values;
    if (interference && (values.hosts ?? values.faults ?? features ?? runtimes) !== undefined)
      return "--interference goes without --hosts, --faults, --features and --runtimes";
    if (runtimes && (values.hosts ?? values.faults ?? features) !== undefined)
      return "--runtimes goes without --hosts, --faults and --features";
    const hosts = values.hosts === undefined ? undefined : Number(values.hosts);
    const faults = values.faults?.split(",") as readonly FaultKind[] | undefined;
    if (faults?.some((kind) => !faultKinds.includes(kind))) return `--faults takes of: ${faultKinds.join(", ")}`;
    const threads = Number(values.threads);
    const isSize = hosts === undefined || (Number.isInteger(hosts) && hosts >= hostsMin && hosts <= hostsLimit);
    if (!isSize) return `--hosts takes ${hostsMin} to ${hostsLimit}`;
    if (!Number.isInteger(threads) || threads < 1) return "--threads takes a number from 1 on";
    if (values.help) return undefined;
    const [first = 0, last = first] = (values.seed ?? values.seeds).split("..").map(Number);
    const isRange = Number.isInteger(first) && Number.isInteger(last) && first >= 1 && last >= first;
    if (!isRange) return "--seeds takes FROM..TO, and --seed a number from 1 on";
    const single = log || show || keep !== undefined;
    if (single && values.seed === undefined) return "--log, --show and --keep go with --seed";
    const crypto = values["real-crypto"] ? "real" : "stand-in";
    const settings = { hosts, faults, features, runtimes, interference, crypto, keep } as const;
    return { first, count: last - first + 1, settings, log, threads, shrink, show };
  } catch (cause) {
    return cause instanceof Error ? cause.message : String(cause);
  }
}

function print(report: SeedReport): void {
  if (report.violations.length === 0) return;
  process.stdout.write(`seed ${report.seed} failed; again: ${report.replay}\n`);
  for (const violation of report.violations) process.stdout.write(`  ${violation}\n`);
}
