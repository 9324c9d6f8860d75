/**
 * A stream of pings through a network, seen from outside: ping's own output, and a capture of the sending host's underlay.
 * Times are seconds since 1970. The kernel stamps the captured packets, so a busy machine does not shift them.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { netnsOfName } from "../../../host/netns.ts";
import { runInBackground } from "../../../host/run.ts";
import { entryInto } from "../../../weave-cli/lab/exec.ts";
import { hostNamed, type Lab, labDirectory } from "../../../weave-cli/lab/state.ts";
import { home, type Running } from "../lab-networks.ts";
import { prioritize } from "../priority.ts";

export const now = (): number => Date.now() / 1_000;
export type Period = readonly [from: number, to: number];

/** Enough that each network's own probes are a small share of the bytes. */
const pingFlags = ["-n", "-D", "-i0.05", "-s1000"];
const captureStartSecondsMax = 30;

interface Packet {
  readonly at: number;
  /** The address of the other host. */
  readonly remote: string;
  /** The length of the TCP or UDP payload. */
  readonly bytes: number;
}

interface Reply {
  readonly sentAt: number;
  readonly at: number;
  readonly sequence: number;
}

export class Stream {
  readonly startedAt = now();
  readonly #captureFile: string;
  readonly #pingFile: string;

  private constructor(captureFile: string, pingFile: string) {
    this.#captureFile = captureFile;
    this.#pingFile = pingFile;
  }

  /** From the home to the office. The programs end with the lab. */
  static async start(lab: Lab, running: Running, signal: AbortSignal): Promise<Stream> {
    const [captureFile, pingFile] = [
      join(labDirectory(lab.name), "capture.log"),
      join(labDirectory(lab.name), "ping.log"),
    ];
    const netns = netnsOfName(hostNamed(lab, home).netns);
    const capture = ["-i", "any", "-n", "-q", "-l", "-tt", "-s", "128", "(tcp or udp) and not host 127.0.0.1"];
    prioritize(await runInBackground("tcpdump", capture, { netns, logFile: captureFile }));
    const deadline = now() + captureStartSecondsMax;
    while (!readFileSync(captureFile, "utf8").includes("listening on")) {
      if (now() > deadline) throw new Error(`tcpdump did not start: ${readFileSync(captureFile, "utf8")}`);
      await sleep(100, undefined, { signal });
    }
    let ends = await running.ends(home);
    while (ends.address === "") {
      if (now() > deadline) throw new Error("the office has no address");
      await sleep(100, undefined, { signal });
      ends = await running.ends(home);
    }
    const ping = { lab: lab.name, member: ends.member, command: "ping", args: [...pingFlags, ends.address] };
    const { args, environment } = await entryInto(ping);
    const stream = new Stream(captureFile, pingFile);
    prioritize(await runInBackground("nsenter", args, { environment, logFile: pingFile }));
    return stream;
  }

  /** The host's TCP and UDP, sent and received. The pings are ICMP, so they appear only inside the network's packets. */
  packets(): readonly Packet[] {
    const line = /^([\d.]+) \S+ +(In|Out) +IP6? (\S+)\.\d+ > (\S+)\.\d+: (?:UDP, length|tcp) (\d+)/gm;
    return Array.from(
      readFileSync(this.#captureFile, "utf8").matchAll(line),
      ([, at, direction, source = "", destination = "", bytes]) => ({
        at: Number(at),
        remote: direction === "In" ? source : destination,
        bytes: Number(bytes),
      }),
    );
  }

  replies(): readonly Reply[] {
    const line = /^\[([\d.]+)\] \d+ bytes .* icmp_seq=(\d+) .* time=([\d.]+) ms$/gm;
    return Array.from(readFileSync(this.#pingFile, "utf8").matchAll(line), ([, at, sequence, roundTripMs]) => ({
      sentAt: Number(at) - Number(roundTripMs) / 1_000,
      at: Number(at),
      sequence: Number(sequence),
    }));
  }
}

/** The share of the period's bytes that went to or came from these addresses, from 0 to 1. NaN without any traffic. */
export function shareOf(packets: readonly Packet[], addresses: readonly string[], [from, to]: Period): number {
  const during = packets.filter(({ at }) => at >= from && at < to);
  const sum = (some: readonly Packet[]) => some.reduce((total, { bytes }) => total + bytes, 0);
  return sum(during.filter(({ remote }) => addresses.includes(remote))) / sum(during);
}

/** A path counts as taken or left only when that lasts, because a network may merely try it. */
const lastingSeconds = 10;
const stepSeconds = 0.1;

/** Seconds from the period's start until `holds` is true of each of ten seconds in a row. Infinity: not within the period. */
export function secondsUntilLasting([from, to]: Period, holds: (second: Period) => boolean): number {
  for (let at = from; at + lastingSeconds <= to; at += stepSeconds) {
    const seconds = Array.from({ length: lastingSeconds }, (_, index): Period => [at + index, at + index + 1]);
    if (seconds.every(holds)) return at - from;
  }
  return Number.POSITIVE_INFINITY;
}

/** The share of pings without a reply between the first and the last reply of the period, from 0 to 1. */
export function lossOf(replies: readonly Reply[], [from, to]: Period): number {
  const answered = replies.filter(({ sentAt }) => sentAt >= from && sentAt < to).map(({ sequence }) => sequence);
  if (answered.length === 0) return 1;
  return 1 - answered.length / (Math.max(...answered) - Math.min(...answered) + 1);
}
