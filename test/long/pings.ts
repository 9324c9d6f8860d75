/**
 * Pings between the containers of all hosts, five a second for each ordered pair, counted as they happen.
 * `lab/support/traffic/ping-stream.ts` counts only at the end, and cannot show when a ping was lost.
 */
import type { ChildProcess } from "node:child_process";
import { createInterface } from "node:readline";
import type { Host } from "./host.ts";
import type { Cause, PingCounts } from "./records.ts";

/** A later answer does not count. */
const lostAfterMs = 10_000;

interface Stream {
  readonly from: Host;
  readonly to: Host;
  readonly program: ChildProcess;
  /** By sequence number. */
  readonly unanswered: Map<string, { readonly atMs: number; readonly cause: Cause }>;
  answeredAtMs: number;
}

export class Pings {
  readonly #streams = new Set<Stream>();
  #counts: PingCounts = {};

  start(from: Host, to: Host): void {
    // -O prints a line for each ping that has no answer when the next one leaves.
    const program = from.machine.start("ip", "netns", "exec", "app", "ping", "-n", "-O", "-i", "0.2", to.address);
    const stream: Stream = { from, to, program, unanswered: new Map(), answeredAtMs: 0 };
    this.#streams.add(stream);
    program.stderr?.resume();
    if (program.stdout !== null) createInterface(program.stdout).on("line", (line) => this.#read(stream, line));
  }

  stop(matches: (from: Host, to: Host) => boolean): void {
    for (const stream of this.#streams) {
      if (!matches(stream.from, stream.to)) continue;
      stream.program.kill("SIGKILL");
      this.#streams.delete(stream);
      this.#expire(stream, performance.now() - 1_000);
    }
  }

  /** The pairs without an answer since this time of `performance.now()`. */
  silentSince(atMs: number): readonly string[] {
    const silent = [...this.#streams].filter(({ answeredAtMs }) => answeredAtMs < atMs);
    return silent.map(({ from, to }) => `${from.name} to ${to.name}`);
  }

  /** The counts since the previous call. */
  take(): PingCounts {
    for (const stream of this.#streams) this.#expire(stream, performance.now() - lostAfterMs);
    const counts = this.#counts;
    this.#counts = {};
    return counts;
  }

  #read(stream: Stream, line: string): void {
    const sequence = /icmp_seq=(\d+)/.exec(line)?.[1];
    if (sequence === undefined || !this.#streams.has(stream)) return;
    const cause = stream.from.touchedBy ?? stream.to.touchedBy ?? "untouched";
    if (line.startsWith("no answer yet")) stream.unanswered.set(sequence, { atMs: performance.now(), cause });
    const roundTripMs = /time=([\d.]+) ms$/.exec(line)?.[1];
    if (roundTripMs === undefined || Number(roundTripMs) > lostAfterMs) return;
    stream.answeredAtMs = performance.now();
    this.#count(stream.unanswered.get(sequence)?.cause ?? cause, 0);
    stream.unanswered.delete(sequence);
  }

  #expire({ unanswered }: Stream, beforeMs: number): void {
    for (const [sequence, { atMs, cause }] of unanswered) {
      if (atMs >= beforeMs) continue;
      unanswered.delete(sequence);
      this.#count(cause, 1);
    }
  }

  #count(cause: Cause, lost: 0 | 1): void {
    const before = this.#counts[cause] ?? { sent: 0, lost: 0 };
    this.#counts[cause] = { sent: before.sent + 1, lost: before.lost + lost };
  }
}
