/**
 * Pings from one container to another, a hundred a second by default, until it is stopped, and which of them were never
 * answered. Pings in flight at the end are not counted as lost.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { LabProgram, MeshLab } from "../mesh-lab.ts";

export interface PingCount {
  /** `h1c1 to h2c1`. */
  readonly pair: string;
  readonly intervalMs: number;
  readonly sent: number;
  /** Sequence numbers, from 1. */
  readonly lost: readonly number[];
}

export interface PingStream {
  readonly pair: string;
  readonly intervalMs: number;
  readonly program: LabProgram;
}

/** So many pings at the end are never counted. */
const underWayMax = 10;
/** A busy machine may hold a datapath up for this long. */
const answerMsMax = 2_000;

/** Resolves once one was answered. */
export async function startPing(
  lab: Pick<MeshLab, "address" | "start">,
  from: string,
  to: string,
  intervalMs = 10,
): Promise<PingStream> {
  const program = lab.start(from, "ping", "-D", "-n", "-i", String(intervalMs / 1_000), lab.address(to));
  await program.printed(/icmp_seq=\d+ .*time=/);
  return { pair: `${from} to ${to}`, intervalMs, program };
}

/** One stream for each ordered pair of these containers, once every one of them was answered. */
export async function pingAllPairs(
  lab: MeshLab,
  containers: readonly string[] = lab.containers().map(({ name }) => name),
): Promise<readonly PingStream[]> {
  const pairs = containers.flatMap((from) => containers.filter((to) => to !== from).map((to) => [from, to] as const));
  return await Promise.all(pairs.map(([from, to]) => startPing(lab, from, to)));
}

/** Ends them all. */
export function stopPings(streams: readonly PingStream[]): Promise<readonly PingCount[]> {
  return Promise.all(
    streams.map(async (stream) => {
      const works = await answersAgain(stream);
      await stream.program.stop("SIGINT");
      return countOf(stream, works);
    }),
  );
}

/** Waits for one more answer, and in a very short stream until some pings count. */
async function answersAgain({ program }: PingStream): Promise<boolean> {
  const from = program.stdout().length;
  const answers = () => [
    ...program
      .stdout()
      .slice(from)
      .matchAll(/icmp_seq=(\d+) .*time=/g),
  ];
  const hasAnswer = () => answers().some(([, seq]) => Number(seq) > underWayMax);
  for (const end = Date.now() + answerMsMax; !hasAnswer() && Date.now() < end;) await sleep(10);
  return hasAnswer();
}

/** The longest run of pings without an answer, as time. */
export function longestGapMs({ lost, intervalMs }: PingCount): number {
  let longest = 0;
  let run = 0;
  lost.forEach((seq, i) => {
    run = lost[i - 1] === seq - 1 ? run + 1 : 1;
    longest = Math.max(longest, run);
  });
  return longest * intervalMs;
}

/** The longest time without an answer until now, by the clock: under load fewer pings leave than were asked for. */
export function longestSilenceMs({ program }: PingStream): number {
  const answers = [...program.stdout().matchAll(/^\[(\d+\.\d+)\] .*time=/gm)].map(([, at]) => 1_000 * Number(at));
  const times = [...answers, Date.now()];
  return Math.round(Math.max(...times.map((at, i) => at - (times[i - 1] ?? at))));
}

/** `works`: the path answered at the end, so the pings after the last answer were under way. */
function countOf({ pair, intervalMs, program }: PingStream, works: boolean): PingCount {
  const printed = program.stdout();
  const sent = Number(/(\d+) packets transmitted/.exec(printed)?.[1]);
  if (!(sent > underWayMax)) throw new Error(`the ping from ${pair} did not run: ${printed.slice(-500)}`);
  const answered = new Set<number>();
  for (const [, seq] of printed.matchAll(/bytes from .* icmp_seq=(\d+) .*time=/g)) answered.add(Number(seq));
  const counted = Math.min(sent - underWayMax, works ? ([...answered].at(-1) ?? 0) : sent);
  const lost = Array.from({ length: counted }, (_, i) => i + 1).filter((seq) => !answered.has(seq));
  return { pair, intervalMs, sent, lost };
}
