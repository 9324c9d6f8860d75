/** Streams and pings between two network namespaces. */
import { setTimeout as sleep } from "node:timers/promises";
import { runInBackground, signalProcess } from "../../../host/run.ts";
import { containerMtu } from "../ground.ts";
import { prioritize, runPrioritized } from "../priority.ts";
import { bitsPerSecondOf } from "../readings.ts";

export interface Ends {
  readonly from: string;
  readonly to: string;
  readonly address: string;
}

export const congestions = ["cubic", "bbr"] as const;
/** The same for all streams: where losses set the rate, it is proportional to the size of a segment. */
const segmentBytes = containerMtu - 40;
/** iperf3 needs about ten round trips to begin and to end. */
const setupSecondsMax = 120;

/** A program that ends with its scope. */
export async function background(netns: string, program: string, ...words: string[]): Promise<Disposable> {
  const pid = prioritize(await runInBackground(program, words, { netns }));
  return { [Symbol.dispose]: () => void signalProcess(pid, "SIGTERM") };
}

/** Mbit/s of one TCP stream as they arrived; NaN if it failed. */
export async function goodput({ from, to, address }: Ends, seconds: number, congestion: string): Promise<number> {
  using _server = await background(to, "iperf3", "--server", "--one-off");
  await sleep(300);
  const words = ["--client", address, "--json", `--time=${seconds}`, `--congestion=${congestion}`];
  const options = { netns: from, timeoutMs: 1_000 * (seconds + setupSecondsMax) };
  const result = await runPrioritized("iperf3", [...words, `--set-mss=${segmentBytes}`], options).catch(
    () => undefined,
  );
  return bitsPerSecondOf(result?.stdout ?? "") / 1e6;
}

/** The output of 20 pings a second, with the time of each reply. */
export async function pings({ from, address }: Ends, seconds: number): Promise<string> {
  const options = { netns: from, timeoutMs: 1_000 * (seconds + 30), acceptStatus: [0, 1] };
  return (await runPrioritized("ping", ["-D", "-i0.05", "-W1", `-c${seconds * 20}`, address], options)).stdout;
}
