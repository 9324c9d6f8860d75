/**
 * Measures the throughput that a flooding container leaves to another one of its host. Then one TCP stream over a link
 * that loses 1 % of its packets in each direction and takes 50 ms there and back: between the hosts themselves, and
 * between their containers through the sleeve, in turns, both in segments of the same size: where losses set the rate,
 * bytes arrive in proportion to it. In a lab, whose line (`weave-cli/lab/line.ts`) makes the link bad.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { netnsOfName } from "../../host/netns.ts";
import { runInBackground } from "../../host/run.ts";
import { labDownOrFail } from "../../weave-cli/lab/down.ts";
import { processesOf } from "../../weave-cli/lab/host-process.ts";
import { labSetLine } from "../../weave-cli/lab/link.ts";
import { hostsOf, readLab } from "../../weave-cli/lab/state.ts";
import { labUp } from "../../weave-cli/lab/up.ts";
import { containerMtu } from "./ground.ts";
import { prioritize, runPrioritized } from "./priority.ts";
import { tcpReading } from "./readings.ts";
import { ratioOf, summaryOf } from "./statistics.ts";

export interface BadLinkOptions {
  readonly rounds: number;
  readonly seconds: number;
  readonly say: (line: string) => void;
  readonly signal: AbortSignal;
}

/** The streams' median rates, in Mbit/s, and the median of the rounds' ratios. */
export interface Comparison {
  readonly name: string;
  readonly before: number | null;
  readonly after: number | null;
  readonly ratio: number | null;
}

interface Stream {
  readonly from: string;
  readonly to: string;
  readonly address: string;
}

const congestions = ["cubic", "bbr"] as const;
const oneWayUs = 25_000;
const lossPpm = 10_000;
/** The TCP payload of a packet of the containers' MTU. Hosts by themselves would use 1460. */
const segmentBytes = containerMtu - 40;
const floodPort = "5299";
const anyStatus = Array.from({ length: 256 }, (_, status) => status);

/** Undefined when it was interrupted. */
export async function compareOverBadLink(options: BadLinkOptions): Promise<readonly Comparison[] | undefined> {
  const { say, signal } = options;
  const name = `bench-${process.pid}`;
  try {
    const request = { name, hosts: 2, containers: 2, topology: "full", encrypt: true } as const;
    const { hosts } = await labUp({ ...request, onProgress: say, signal });
    for (const host of hostsOf(await readLab(name)))
      for (const { pid } of await processesOf(host, "datapath")) prioritize(pid);
    const [one, two] = hosts as unknown as readonly [(typeof hosts)[number], (typeof hosts)[number]];
    const between = (index: number): Stream => ({
      from: netnsOfName(one.containers[index]?.netns ?? ""),
      to: netnsOfName(two.containers[index]?.netns ?? ""),
      address: two.containers[index]?.addresses[0] ?? "",
    });
    const bare = { from: netnsOfName(one.netns), to: netnsOfName(two.netns), address: two.address };
    // First, because the line cannot be removed and would be the bottleneck.
    const underFlood = await compareUnderFlood(between(0), between(1), options);
    await labSetLine({ lab: name, from: "h1", to: "h2", oneWay: false }, { delayUs: oneWayUs, lossPpm });
    return [...(await compareStreams(bare, between(0), options)), underFlood];
  } catch (error) {
    if (signal.aborted) return undefined;
    throw error;
  } finally {
    await labDownOrFail(name).catch((error: Error) => say(error.message));
  }
}

async function compareStreams(bare: Stream, sleeve: Stream, options: BadLinkOptions): Promise<readonly Comparison[]> {
  const { rounds, seconds, say, signal } = options;
  const readings = new Map(congestions.map((congestion) => [congestion, { bare: rates(), sleeve: rates() }]));
  for (let round = 1; round <= rounds; round++) {
    for (const [congestion, taken] of readings) {
      signal.throwIfAborted();
      // The second measurement finds the machine as the first left it, so the order changes in each round.
      const order = round % 2 === 0 ? (["bare", "sleeve"] as const) : (["sleeve", "bare"] as const);
      for (const which of order) taken[which].push(await rateOf(which === "bare" ? bare : sleeve, seconds, congestion));
      say(
        `round ${round}, ${congestion}: ${shown(taken.bare.at(-1))} bare, ${shown(taken.sleeve.at(-1))} by the sleeve`,
      );
    }
  }
  return [...readings].map(([congestion, taken]) =>
    comparisonOf(`${congestion}: bare, sleeve`, taken.bare, taken.sleeve),
  );
}

async function compareUnderFlood(flood: Stream, stream: Stream, options: BadLinkOptions): Promise<Comparison> {
  const { rounds, seconds, say, signal } = options;
  const [alone, beside] = [rates(), rates()];
  for (let round = 1; round <= rounds; round++) {
    signal.throwIfAborted();
    alone.push(await rateOf(stream, seconds, "cubic"));
    beside.push(await besideFlood(flood, seconds, () => rateOf(stream, seconds, "cubic")));
    say(`round ${round}: ${shown(alone.at(-1))} alone, ${shown(beside.at(-1))} beside a flood`);
  }
  return comparisonOf("stream alone, beside a flood of UDP", alone, beside);
}

/** Datagrams of 1,000 bytes, as many as the container can send, to a closed port. */
async function besideFlood<T>(flood: Stream, seconds: number, work: () => Promise<T>): Promise<T> {
  const server = prioritize(await runInBackground("iperf3", ["--server", "--port", floodPort], { netns: flood.to }));
  await sleep(300);
  const words = ["--client", flood.address, "--port", floodPort, "--udp", "--length=1000", "--bitrate=0"];
  const client = prioritize(
    await runInBackground("iperf3", [...words, `--time=${seconds + 5}`], { netns: flood.from }),
  );
  try {
    await sleep(1_000);
    return await work();
  } finally {
    for (const pid of [client, server]) endIfThere(pid);
  }
}

function endIfThere(pid: number): void {
  try {
    process.kill(pid, "SIGTERM");
  } catch {
    // It has ended.
  }
}

/** Mbit/s that arrived; undefined when no stream came about. */
async function rateOf({ from, to, address }: Stream, seconds: number, congestion: string): Promise<number | undefined> {
  const server = prioritize(await runInBackground("iperf3", ["--server", "--one-off"], { netns: to }));
  try {
    await sleep(300);
    const words = ["--client", address, "--json", `--time=${seconds}`, `--congestion=${congestion}`];
    words.push(`--set-mss=${segmentBytes}`);
    const options = { netns: from, timeoutMs: 1_000 * (seconds + 20), acceptStatus: anyStatus };
    const gigabits = tcpReading((await runPrioritized("iperf3", words, options)).stdout)?.gigabitsPerSecond;
    return gigabits === undefined ? undefined : gigabits * 1_000;
  } finally {
    endIfThere(server);
  }
}

const rates = (): (number | undefined)[] => [];

function comparisonOf(
  name: string,
  before: readonly (number | undefined)[],
  after: readonly (number | undefined)[],
): Comparison {
  const median = (values: readonly (number | undefined)[]) =>
    summaryOf(values.filter((value) => value !== undefined))?.median ?? null;
  return { name, before: median(before), after: median(after), ratio: ratioOf(after, before) ?? null };
}

export function badLinkText(comparisons: readonly Comparison[]): string {
  const rows = comparisons.map(({ name, before, after, ratio }) =>
    [
      name.padEnd(38),
      shown(before).padStart(14),
      shown(after).padStart(14),
      (ratio?.toFixed(2) ?? "-").padStart(7),
    ].join(""),
  );
  return [`${"".padEnd(38)}${"first".padStart(14)}${"second".padStart(14)}${"ratio".padStart(7)}`, ...rows].join("\n");
}

function shown(rate: number | null | undefined): string {
  return typeof rate === "number" ? `${rate.toFixed(1)} Mbit/s` : "-";
}
