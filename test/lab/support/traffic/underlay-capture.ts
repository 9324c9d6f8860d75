/**
 * A capture of a lab's whole underlay: every port of its switch. It begins when the switch is there, before any router is
 * launched, so it is to be started before the lab comes up. Or of all interfaces of one host, once that is there.
 */
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { netnsOfName } from "../../../../host/netns.ts";
import { switchNetns } from "../../../../weave-cli/lab/state.ts";

export interface Capture {
  readonly bytes: Buffer;
}

export class UnderlayCapture {
  readonly #directory: Promise<string> = mkdtemp(join(tmpdir(), "weave-capture-"));
  readonly #running: Promise<ChildProcess>;
  #said = "";
  #givenUp = false;

  constructor(lab: string, netns: string = switchNetns({ name: lab })) {
    this.#running = this.#begin(netnsOfName(netns));
    this.#running.catch(() => {});
  }

  /** Resolves when the capture is running. */
  async begun(): Promise<void> {
    await this.#running;
  }

  /** Ends it, and removes the file. @throws when it missed a packet, or never ran */
  async end(): Promise<Capture> {
    const tcpdump = await this.#running;
    // The kernel gives tcpdump a block that is not full after one or two seconds.
    await sleep(2_100);
    await stopped(tcpdump, "SIGINT");
    if (!/\b0 packets dropped by kernel/.test(this.#said)) throw new Error(`the capture has holes: ${this.#said}`);
    const bytes = await readFile(join(await this.#directory, "pcap"));
    await this.remove();
    return { bytes };
  }

  /** Works in any state. */
  async remove(): Promise<void> {
    this.#givenUp = true;
    await this.#running.then((tcpdump) => stopped(tcpdump, "SIGKILL")).catch(() => {});
    await rm(await this.#directory, { recursive: true, force: true });
  }

  async #begin(netns: string): Promise<ChildProcess> {
    const file = join(await this.#directory, "pcap");
    const deadline = performance.now() + 60_000;
    for (;;) {
      if (this.#givenUp || performance.now() > deadline)
        throw new Error(`there is no underlay to capture: ${this.#said}`);
      if (existsSync(netns)) {
        const words = ["tcpdump", "-i", "any", "-n", "-U", "-B", "32768", "-s", "0", "-Z", "root", "-w", file];
        const tcpdump = spawn("nsenter", [`--net=${netns}`, "--", ...words], { stdio: ["ignore", "ignore", "pipe"] });
        tcpdump.stderr?.on("data", (text) => {
          this.#said += text;
        });
        while (tcpdump.exitCode === null && !this.#said.includes("listening on")) await sleep(2);
        if (tcpdump.exitCode === null) return tcpdump;
        // The namespace's file is there a moment before the namespace.
      }
      await sleep(2);
    }
  }
}

async function stopped(child: ChildProcess, signal: NodeJS.Signals): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const ended = new Promise((resolve) => child.once("close", resolve));
  child.kill(signal);
  await ended;
}

/** A line for each packet of a capture that a filter of tcpdump selects. */
export function packetsIn(capture: Buffer, filter: string): readonly string[] {
  const stdout = execFileSync("tcpdump", ["-nn", "-q", "-r", "-", filter], {
    input: capture,
    encoding: "utf8",
    stdio: "pipe",
  });
  return stdout.split("\n").filter((line) => line !== "");
}
