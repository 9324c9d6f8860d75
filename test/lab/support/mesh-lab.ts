/**
 * A lab of the real product for one test file: up before the file's tests under a name of its own, down after them whatever
 * happened; programs left in the background end with it.
 *
 *     const lab = meshLab({ hosts: 3 });
 *     test("...", async () => { await lab.ok("h1c1", "ping", "-c1", lab.address("h2c1")); });
 *
 * The mesh is the one that users get: it is encrypted, its first host without a NAT is founder and admin, and the other
 * hosts join with a token.
 *
 * Programs are started as `weave lab exec` does it, but without the 250 ms of processor time that this command takes.
 */

import assert from "node:assert";
import { type ChildProcess, spawn } from "node:child_process";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll } from "vitest";
import type { WeaveClient } from "../../../api/client.ts";
import { installation } from "../../../host/program.ts";
import { type RunResult, run } from "../../../host/run.ts";
import { buildLab, type LabRequest } from "../../../weave-cli/lab/build.ts";
import { labDown } from "../../../weave-cli/lab/down.ts";
import { entryInto, type LabExecRequest, labRun } from "../../../weave-cli/lab/exec.ts";
import { createLabClient } from "../../../weave-cli/lab/host-process.ts";
import type { LabContainerView, LabView } from "../../../weave-cli/lab/list.ts";
import { hostsOf, labDirectory, readLab, writeLab } from "../../../weave-cli/lab/state.ts";
import { labUp } from "../../../weave-cli/lab/up.ts";
import { awaitSettled } from "./settled.ts";

export interface MeshLabOptions {
  readonly hosts?: number;
  /** Containers on each host; 1 when absent. */
  readonly containers?: number;
  readonly topology?: "full" | "line" | "ring" | "star";
  /** Hosts launch with `--open`. Only for tests of unencrypted packets and of the automatic fast path. */
  readonly open?: boolean;
  /** Hosts launch with `--password-file`. Only for tests of passwords. */
  readonly password?: boolean;
  /** Hosts launch with `--ipv6`, so containers on `weave` have both families. */
  readonly ipv6?: boolean;
  /** Further words of `weave lab up`. */
  readonly words?: readonly string[];
  /** For options that the command lacks: by host, the `weave` that it runs; and flags of `weave launch`. */
  readonly launchers?: () => Readonly<Record<string, string>>;
  readonly launchFlags?: readonly string[];
  /** Hosts run nothing and have no containers: the test types the user's commands. Only `hosts` counts beside this option. */
  readonly bare?: Pick<LabRequest, "nats" | "layouts" | "natTimeoutSeconds">;
}

/** A program in the background inside a host or container. */
export interface LabProgram {
  readonly stdout: () => string;
  readonly stderr: () => string;
  /** Resolves with its exit status, whatever that is. */
  readonly ended: Promise<number | null>;
  /** Ends it with a signal (SIGTERM) and waits for its end. */
  stop(signal?: NodeJS.Signals): Promise<void>;
  /** Waits until it has printed this; throws at the deadline or when it ended without. */
  printed(text: string | RegExp, timeoutMs?: number): Promise<void>;
}

export interface MeshLab {
  readonly name: string;
  /** As `weave lab up --json` printed it. */
  readonly view: () => LabView;
  readonly containers: () => readonly LabContainerView[];
  /** A container's first overlay address. */
  address(container: string): string;
  ipv6(container: string): string;
  /** A host's own address on the mesh. Waits for it. */
  hostAddress(host: string): Promise<string>;
  /** `weave lab WORDS --name ...`: its standard output. Throws when it fails. */
  lab(...words: string[]): Promise<string>;
  /** Runs a program in a host or container to its end, whatever its exit status. */
  exec(member: string, ...command: string[]): Promise<RunResult>;
  /** The same, and its standard output; throws when its exit status is not 0. */
  ok(member: string, ...command: string[]): Promise<string>;
  /** `weave WORDS --json` of a host, parsed. The caller supplies the type, as in the API. */
  json<Answer>(host: string, ...words: string[]): Promise<Answer>;
  start(member: string, ...command: string[]): LabProgram;
  /** A client of a host's router. Faster than a command, for frequent requests. */
  client(host: string): WeaveClient;
  /**
   * Waits until the routers have applied everything that any of them had written at the call (test/README.md#waiting).
   * Without `hosts`, it leaves out routers that do not run or are unreachable. With `hosts`, it considers only these,
   * and also waits until they run and reach each other: name the hosts after a launch, a join or a repaired link.
   * @throws after a minute, with the reasons
   */
  settled(...hosts: string[]): Promise<void>;
}

/** The command at the repository's root. */
export const weave = join(installation, "weave");
/** The `weave` that hosts run: the bundled one in vitest's lab projects (bundle.ts), and otherwise the clone's. */
export const launcher = process.env["WEAVE_TEST_LAUNCHER"] ?? weave;
/** A word of `weave lab up`: the kernel carries the packets between hosts, without encryption. */
export const trustedUnderlay = "--flag=--fast-path=trusted=10.99.0.0/16";
/** Long: another file's lab or a build may be using the processors. */
export const commandMsMax = 110_000;
let labsMade = 0;

/** The runner of the setup and teardown steps: vitest, or a program that is not a test. */
export type Hooks = Record<"beforeAll" | "afterAll", (step: () => Promise<void>, timeoutMs: number) => void>;

/** To be called at the top of a test file (or in a `describe`). */
export function meshLab(options: MeshLabOptions = {}, hooks: Hooks = { beforeAll, afterAll }): MeshLab {
  const name = `t${process.pid}-${++labsMade}`;
  const programs: ChildProcess[] = [];
  let up: LabView | undefined;
  // Longer than `weave lab up` itself waits, so that its error says which host is late.
  const labMsMax = commandMsMax + 5_000 * (options.hosts ?? 3);

  const view = () => {
    if (up === undefined) throw new Error(`lab ${name} is not up`);
    return up;
  };
  const lab = async (...words: string[]) => {
    const [first = "", ...rest] = words;
    const { stdout } = await run(launcher, ["lab", first, "--name", name, ...rest], { timeoutMs: labMsMax });
    return stdout;
  };
  const containers = () => view().hosts.flatMap((host) => host.containers);
  const container = (which: string) => {
    const found = containers().find((one) => one.name === which);
    if (found === undefined) throw new Error(`lab ${name} has no container ${which}`);
    return found;
  };
  const inside = (member: string, [program = "", ...args]: readonly string[]): LabExecRequest => ({
    lab: name,
    member,
    command: program,
    args,
  });
  const client = (host: string) => createLabClient({ directory: join(labDirectory(name), host) });
  const exec = (member: string, ...command: string[]) => labRun(inside(member, command), { timeoutMs: commandMsMax });
  const ok = async (member: string, ...command: string[]) => {
    const { status, stdout, stderr } = await exec(member, ...command);
    if (status !== 0) throw new Error(`${member}: ${command.join(" ")}: exit status ${status}: ${stderr.trim()}`);
    return stdout;
  };

  hooks.beforeAll(async () => {
    const names = Array.from({ length: options.hosts ?? 3 }, (_, at) => `h${at + 1}`);
    const launchers = { ...Object.fromEntries(names.map((host) => [host, launcher])), ...options.launchers?.() };
    if (options.bare !== undefined) {
      await buildLab({
        name,
        hosts: options.hosts ?? 3,
        containers: 0,
        topology: "full",
        encrypt: true,
        launchers,
        ...options.bare,
      });
      return;
    }
    const ipv6 = options.ipv6 === true ? ["--ipv6"] : [];
    if (options.launchers !== undefined || options.password === true) {
      const { hosts = 3, containers = 1, topology = "full", password = false } = options;
      const launchFlags = [...ipv6, ...(options.launchFlags ?? [])];
      const encrypt = options.open !== true;
      up = await labUp({ name, hosts, containers, topology, encrypt, password, launchFlags, launchers });
      return;
    }
    const words = [`--hosts=${options.hosts ?? 3}`, `--containers=${options.containers ?? 1}`];
    words.push(`--topology=${options.topology ?? "full"}`, ...(options.open === true ? ["--open"] : []));
    words.push(...ipv6.map((flag) => `--flag=${flag}`));
    up = JSON.parse(await lab("up", ...words, ...(options.words ?? []), "--json")) as LabView;
    // Otherwise a router that this process restarts would run from the sources.
    await writeLab({ ...(await readLab(name)), launchers });
  }, labMsMax);

  hooks.afterAll(async () => {
    for (const program of programs) program.kill("SIGTERM");
    await labDown(name);
  }, commandMsMax);

  return {
    name,
    view,
    containers,
    lab,
    ok,
    address: (which) => container(which).addresses[0] ?? "",
    ipv6: (which) =>
      container(which).ipv6[0] ?? assert.fail(`${which} has no IPv6 address: the lab needs the option ipv6`),
    hostAddress: (host) =>
      until(async () => /inet ([\d.]+).* weave:host/.exec(await ok(host, "ip", "-4", "address"))?.[1], {
        what: `the address of ${host}`,
      }),
    exec,
    json: async (host, ...words) => JSON.parse(await ok(host, "weave", ...words, "--json")),
    client,
    async settled(...hosts) {
      const names = hosts.length > 0 ? hosts : hostsOf(await readLab(name)).map((host) => host.name);
      await awaitSettled(new Map(names.map((host) => [host, client(host)])), hosts.length > 0);
    },
    start(member, ...command) {
      const started = entryInto(inside(member, command)).then(({ args, environment }) => {
        const child = spawn("nsenter", args, {
          stdio: ["ignore", "pipe", "pipe"],
          env: { ...process.env, ...environment },
        });
        programs.push(child);
        return child;
      });
      return programOf(started, `${member}: ${command.join(" ")}`);
    },
  };
}

/** A child whose output is piped. `what` names it when it fails. */
export function programOf(starting: ChildProcess | Promise<ChildProcess>, what: string): LabProgram {
  const printed = { stdout: "", stderr: "" };
  let hasEnded = false;
  const started = Promise.resolve(starting);
  const ended = started.then(
    (child) =>
      new Promise<number | null>((resolve) => {
        for (const stream of ["stdout", "stderr"] as const) {
          child[stream]?.setEncoding("utf8").on("data", (text: string) => {
            printed[stream] += text;
          });
        }
        child.once("close", (status) => {
          hasEnded = true;
          resolve(status);
        });
      }),
  );
  return {
    stdout: () => printed.stdout,
    stderr: () => printed.stderr,
    ended,
    async stop(signal = "SIGTERM") {
      (await started).kill(signal);
      await ended;
    },
    async printed(text, timeoutMs = 60_000) {
      await started;
      const found = () =>
        typeof text === "string" ? printed.stdout.includes(text) : text.exec(printed.stdout) !== null;
      await until(
        async () => {
          if (!found() && hasEnded) throw new Error(`${what} ended: ${printed.stdout}${printed.stderr}`);
          return found();
        },
        { what: `${what} to print ${text}`, timeoutMs, everyMs: 50 },
      );
    },
  };
}

/**
 * Polls until the answer is neither false nor undefined, and returns it. At the deadline it throws an error that names
 * `what`. An exception of `probe` ends the waiting. Without `everyMs`, the pauses grow from 50 to 250 ms, because the
 * probes of a long wait would take CPU time from the programs that they wait for.
 */
export async function until<Answer>(
  probe: () => Promise<Answer | false | undefined>,
  options: { readonly what: string; readonly timeoutMs?: number; readonly everyMs?: number },
): Promise<Answer> {
  const { what, timeoutMs = 60_000, everyMs } = options;
  const began = performance.now();
  for (;;) {
    const answer = await probe();
    if (answer !== false && answer !== undefined) return answer;
    const waitedMs = performance.now() - began;
    if (waitedMs > timeoutMs) throw new Error(`waited ${timeoutMs} ms in vain for ${what}`);
    await sleep(everyMs ?? Math.min(250, Math.max(50, waitedMs / 10)));
  }
}

/**
 * An nftables match for the sleeve's data datagrams, also compact ones, of at least `bytesMin`. A length alone would also match MTU probes and the segments
 * of a control connection by datagrams, which have another type in the header's second byte (datapath/native/wire.h).
 * There is no upper limit, because nftables sees a batch of datagrams (GSO, GRO) as one packet.
 */
export const dataDatagrams = (bytesMin: number) => `udp length >= ${bytesMin} @th,72,8 { 1, 4, 5 }`;

/** Counts packets in a new nftables table. Returns a function that reads the count. */
export async function counting(
  lab: MeshLab,
  host: string,
  name: string,
  hook: string,
  packets: string,
): Promise<() => Promise<number>> {
  await lab.ok(host, "nft", `table inet ${name} { chain c { type filter hook ${hook}; ${packets} counter; }; }`);
  return async () => Number(/packets (\d+)/.exec(await lab.ok(host, "nft", `list table inet ${name}`))?.[1]);
}
