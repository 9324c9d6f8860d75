/**
 * Starts other programs; no other TypeScript file in host/ does. Arguments are passed as an array, never through a
 * shell. Every run has limits on its time and on its output. A failure is a `WeaveError` with the code
 * `HOST_COMMAND_FAILED`, which quotes the command and its standard error. Starting a program costs 2 to 3 ms. Pass
 * secrets through `input` or a file, never as arguments.
 *
 * A program is run inside another network namespace with `nsenter --net`, not with `ip netns exec`: the latter mounts a
 * new /sys, which hides the cgroups from container runtimes.
 */

import { type ChildProcess, type StdioOptions, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import type { Server, Socket } from "node:net";
import { constants } from "node:os";
import type { Readable } from "node:stream";
import { ignoreError } from "../base/ignored-errors.ts";
import { wholeText } from "../base/streams.ts";
import { hostError } from "./error.ts";
import { installCommand } from "./system/packages.ts";

export interface RunOptions {
  /** Path of the network namespace to run in; our own when absent. */
  readonly netns?: string | undefined;
  /** Text for standard input; empty when absent. */
  readonly input?: string | undefined;
  readonly timeoutMs?: number | undefined;
  /** Exit statuses that count as success. Default: 0. */
  readonly acceptStatus?: readonly number[] | undefined;
  readonly environment?: Readonly<Record<string, string>> | undefined;
}

export interface RunResult {
  readonly status: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** A value for `acceptStatus` that accepts every exit status. */
export const anyStatus: readonly number[] = Array.from({ length: 256 }, (_, status) => status);

const timeoutMsDefault = 10_000;
/** The limit on a program's output. For comparison, a JSON listing of 10,000 interfaces takes about 8 MB. */
const outputBytesMax = 32 * 1024 * 1024;
const stderrCharactersShown = 2_000;

/** Runs a program to its end and returns its output. @throws HOST_COMMAND_FAILED, HOST_COMMAND_MISSING */
export async function run(command: string, args: readonly string[], options: RunOptions = {}): Promise<RunResult> {
  const [program, ...words] = inNamespace(options.netns, command, args);
  const child = spawn(program, words, {
    // Start the program in its own session, so that Ctrl-C at a terminal does not kill it in the middle of its work.
    detached: true,
    stdio: ["pipe", "pipe", "pipe"],
    env: { ...process.env, LC_ALL: "C", ...options.environment },
  });
  await started(child, program);
  const { timeoutMs = timeoutMsDefault, acceptStatus = [0] } = options;
  let stopped: string | undefined;
  const stop = (why: string) => {
    stopped ??= why;
    child.kill("SIGKILL");
    return "";
  };
  const deadline = setTimeout(() => stop(`timed out after ${timeoutMs} ms`), timeoutMs);
  const read = (stream: Readable) =>
    wholeText(stream.setEncoding("utf8"), outputBytesMax).catch((error: Error) => stop(`printed ${error.message}`));
  // Ignore a broken pipe. If a program exits without reading its input, its exit status decides about success.
  child.stdin.on("error", () => ignoreError("exit-status-reports-closed-stdin")).end(options.input ?? "");
  const [[status, signal], stdout, stderr] = await Promise.all([
    once(child, "close"),
    read(child.stdout),
    read(child.stderr),
  ]);
  clearTimeout(deadline);
  if (status === null) stopped ??= `killed by ${signal}`;
  if (stopped === undefined && acceptStatus.includes(status)) return { status, stdout, stderr };
  const said = stderr.trim().slice(0, stderrCharactersShown);
  const facts = { command: [command, ...args].join(" "), status: stopped ? undefined : status, stderr: said };
  const how = stopped ?? `exit status ${status}`;
  throw hostError("HOST_COMMAND_FAILED", `${facts.command}: ${how}${said === "" ? "" : `: ${said}`}`, facts);
}

/** Whether a program can be started at all. */
export async function isInstalled(command: string, args: readonly string[] = ["--version"]): Promise<boolean> {
  return run(command, args, { acceptStatus: anyStatus }).then(Boolean, () => false);
}

export interface BackgroundOptions {
  readonly netns?: string | undefined;
  /** Standard output and error are appended here; thrown away when absent. */
  readonly logFile?: string | undefined;
  readonly workingDirectory?: string | undefined;
  readonly environment?: Readonly<Record<string, string>> | undefined;
  /**
   * A listening socket to hand over to a Node program, as its first IPC message. The socket stays in this process's
   * network namespace, even if the program runs in another.
   */
  readonly server?: Server | undefined;
}

/**
 * Starts a program in its own session, so that it outlives this process, and returns its process id. `nsenter` execs
 * the program, so the id is correct with `netns` too.
 * @throws HOST_COMMAND_MISSING
 */
export async function runInBackground(
  command: string,
  args: readonly string[],
  options: BackgroundOptions = {},
): Promise<number> {
  const [program, ...words] = inNamespace(options.netns, command, args);
  const log = options.logFile === undefined ? ("ignore" as const) : openSync(options.logFile, "a", 0o640);
  try {
    const child = spawn(program, words, {
      detached: true,
      stdio: ["ignore", log, log, ...(options.server === undefined ? [] : ["ipc" as const])],
      cwd: options.workingDirectory,
      env: { ...process.env, ...options.environment },
    });
    await started(child, program);
    if (options.server !== undefined) await handOver(child, options.server);
    child.unref();
    return child.pid as number;
  } finally {
    if (typeof log === "number") closeSync(log);
  }
}

/** Sends a signal to a process; 0 only tests for its existence. Returns false if the process does not exist. */
export function signalProcess(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
    return false;
  }
}

async function handOver(child: ChildProcess, server: Server): Promise<void> {
  await new Promise<void>((resolve, reject) =>
    child.send("server", server, {}, (error) => (error === null ? resolve() : reject(error))),
  );
  child.disconnect();
}

/** A long-running helper program. When this process exits, the helper's standard input closes, which ends it too. */
export interface Resident {
  write(text: string): void;
  readonly stop: () => void;
}

/**
 * Starts a helper program. `onLine` gets each line of its output. `onEnd` is called once, when the program exits or
 * fails to start.
 */
export function runResident(
  command: string,
  netns: string | undefined,
  onLine: (line: string) => void,
  onEnd: (reason: string) => void,
  args: readonly string[] = [],
): Resident {
  const [program, ...words] = inNamespace(netns, command, args);
  const child = spawn(program, words, { detached: true, stdio: ["pipe", "pipe", "ignore"] });
  let rest = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    const lines = (rest + text).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) onLine(line);
  });
  // If the program cannot start, Node emits `error` and then `close`. Only the first event has the reason.
  let failure: string | undefined;
  child.once("error", (error) => {
    failure = error.message;
  });
  child.once("close", (status, signal) => onEnd(failure ?? `exited with ${signal ?? `status ${status}`}`));
  child.stdin.on("error", () => ignoreError("exit-status-reports-closed-stdin"));
  // Let this process end while the child runs. Callers that wait for an answer have their own timers.
  child.unref();
  for (const stream of [child.stdin, child.stdout]) (stream as Socket).unref();
  return { write: (text) => void child.stdin.write(text), stop: () => void child.kill() };
}

/**
 * Runs a program in the foreground: it shares this process's standard streams, and gets the signals that this process
 * receives meanwhile. Returns its exit status, or 128 plus the signal's number if a signal ended it, as shells do.
 * The program inherits the listening socket of `server` as descriptor 3, and this process closes its own copy.
 * @throws HOST_COMMAND_MISSING
 */
export async function runInForeground(
  command: string,
  args: readonly string[],
  environment: Readonly<Record<string, string>> = {},
  server?: Server,
): Promise<number> {
  let child: ChildProcess | undefined;
  const passed = ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT", "SIGUSR1", "SIGUSR2"] as const;
  const pass = (signal: NodeJS.Signals) => {
    // A terminal sends SIGINT and SIGQUIT to the whole process group, so the child has received them already.
    if (!(process.stdin.isTTY && (signal === "SIGINT" || signal === "SIGQUIT"))) child?.kill(signal);
  };
  // Install the handlers before the program starts, because its first output may prompt someone to send a signal.
  for (const signal of passed) process.on(signal, pass);
  try {
    // Node has no public way to get the descriptor of a server.
    const sockets = server === undefined ? [] : [(server as Server & { _handle: { fd: number } })._handle.fd];
    const stdio: StdioOptions = ["inherit", "inherit", "inherit", ...sockets];
    child = spawn(command, args, { stdio, env: { ...process.env, ...environment } });
    server?.close();
    await started(child, command);
    const [status, signal] = await once(child, "exit");
    return status ?? 128 + constants.signals[signal as NodeJS.Signals];
  } finally {
    for (const signal of passed) process.off(signal, pass);
  }
}

/** @throws HOST_COMMAND_MISSING */
async function started(child: ChildProcess, command: string): Promise<void> {
  await once(child, "spawn").catch((error: Error) => {
    const install = installCommand(command);
    const hint = install === undefined ? "" : `. Install it with: ${install}`;
    throw hostError("HOST_COMMAND_MISSING", `cannot start ${command}: ${error.message}${hint}`, { command }, error);
  });
}

function inNamespace(netns: string | undefined, command: string, args: readonly string[]): [string, ...string[]] {
  return netns === undefined ? [command, ...args] : ["nsenter", `--net=${netns}`, "--", command, ...args];
}
