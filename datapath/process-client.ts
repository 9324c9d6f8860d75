/**
 * The router's side of the datapath process: starts it when none is running (detached, in a session of its own, so that it
 * outlives the router), connects, sends commands and receives events, as process-messages.ts describes them. A process
 * whose events are not valid is stopped, and the router starts another.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync, readFileSync, renameSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { connect, type Socket } from "node:net";
import { fileURLToPath } from "node:url";
import { WeaveError } from "../base/error.ts";
import { ignoreError } from "../base/ignored-errors.ts";
import { isServed } from "../base/unix-socket.ts";
import { type FromProcess, readEvent, type ToProcess } from "./process-messages.ts";
import { encodeBatch, MessageReader } from "./process-stream.ts";

/** A line from the process: counters of the largest mesh fit in it. */
const lineBytesMax = 16 << 20;
/** Characters of a parser's message, which may quote the line. */
const reasonLengthMax = 200;
/** Backpressure: datagrams that came over control connections are dropped when this much waits. After a loss TCP delivers a whole window at once. */
const unsentBytesMax = 2 << 20;
/** How long a process that is to stop may keep its connection. */
const stopWithinMs = 5_000;
const connectRetryMs = 25;
const startPatienceMs = 10_000;
/** A log that is longer when a process starts becomes `<name>.1`; a process writes at most 4 MiB, so both stay small. */
const logBytesKept = 1 << 20;

export interface ProcessOptions {
  /** Path of its unix socket. */
  readonly socket: string;
  readonly tap: string;
  readonly port: number;
  /** Datagrams are made to fit it; 576 to 9216. */
  readonly underlayMtu: number;
  /** Gives it a packet socket for the kernel's own path. An attacker who took the process over could send any frame by it. */
  readonly fastPath?: boolean;
  /** Receives the process's few log lines. */
  readonly logFile: string;
  /** The path of the program; this installation's by default. */
  readonly program?: string;
}

export interface ProcessEvents {
  message(message: FromProcess): void;
  /** The connection is over: the process ended, or another router took its place. Called once; not after `close`. */
  closed(reason: string): void;
}

/** Starts the process unless one serves the socket. The error `DATAPATH_NOT_STARTED` names its log. */
export async function ensureProcess(options: ProcessOptions): Promise<{ readonly started: boolean }> {
  if (await isServed(options.socket)) return { started: false };
  const child = spawnDetached(options);
  const deadline = performance.now() + startPatienceMs;
  let exit: string | undefined;
  child.on("error", (error) => {
    exit = error.message;
  });
  child.on("exit", (code, signal) => {
    exit = `it ended with ${signal ?? `code ${code}`}`;
  });
  while (!(await isServed(options.socket))) {
    if (exit === undefined && performance.now() > deadline) exit = "it does not answer";
    if (exit !== undefined) {
      const facts = { socket: options.socket, logFile: options.logFile };
      const said = lastLineOf(options.logFile);
      throw new WeaveError(
        "DATAPATH_NOT_STARTED",
        `the datapath process did not start: ${exit}${said && `; it said: ${said}`}`,
        facts,
      );
    }
    await new Promise((resolve) => setTimeout(resolve, connectRetryMs));
  }
  return { started: true };
}

/**
 * Stops the process that serves `socket`, if there is one. Kills it if it still runs after 5 s.
 * @throws DATAPATH_NOT_STOPPED after 10 s
 */
export async function stopProcess(socket: string): Promise<void> {
  const gone = Promise.withResolvers<boolean>();
  const listener = { message() {}, closed: () => gone.resolve(true) };
  const client = await ProcessClient.connect(socket, listener).catch(() => undefined);
  if (client === undefined) return;
  client.send({ kind: "stop" });
  const timers = [setTimeout(killProcess, stopWithinMs, socket), setTimeout(gone.resolve, 2 * stopWithinMs, false)];
  const isGone = await gone.promise;
  for (const timer of timers) clearTimeout(timer);
  client.close();
  if (isGone) return;
  const text = `cannot end the datapath process. Find it with ss -xlp src ${socket} and kill it, or reboot`;
  throw new WeaveError("DATAPATH_NOT_STOPPED", text, { socket });
}

/** Sends SIGKILL to the process that serves `socket`. False if that is not possible. */
export function killProcess(socket: string): boolean {
  return addon().killListener(socket) === "";
}

/** native/addon.cc. A string is an error message, or "". */
function addon() {
  return createRequire(import.meta.url)(fileURLToPath(new URL("../build/datapath.node", import.meta.url))) as {
    handOverTap(socket: string, tap: string, network: number): string;
    killListener(socket: string): string;
    connectToHolder(socket: string): readonly number[];
    fetchSockets(connection: number): readonly number[];
    depositSockets(connection: number, descriptors: readonly number[]): string;
  };
}

/**
 * Opens the TAP device of a separate network and sends its queues to the process that serves `socket`. The command `take-taps`
 * must follow.
 * @throws an Error that names the step that failed
 */
export function handOverTap(socket: string, tap: string, network: number): void {
  const problem = addon().handOverTap(tapSocketOf(socket), tap, network);
  if (problem !== "") throw new Error(problem);
}

/** The process's second socket, as native/options.h names it. */
export function tapSocketOf(socket: string): string {
  return `${socket}.taps`;
}

/** The process's third socket (native/socket_holder.h). */
export function holderSocketOf(socket: string): string {
  return `${socket}.held`;
}

export interface HolderConnection {
  /** Copies of the descriptors that the process holds. Blocks for a second at most. */
  fetch(): readonly number[];
  /** The process holds copies of these in place of the former ones. False: close the connection. */
  deposit(descriptors: readonly number[]): boolean;
  /** The process keeps the descriptors for 10 more seconds. */
  close(): void;
}

/** Undefined: no process serves `socket`. */
export function connectToHolder(socket: string): HolderConnection | undefined {
  const native = addon();
  const [connection] = native.connectToHolder(holderSocketOf(socket));
  if (connection === undefined) return undefined;
  return {
    fetch: () => native.fetchSockets(connection),
    deposit: (descriptors) => native.depositSockets(connection, descriptors) === "",
    close: () => closeSync(connection),
  };
}

/** Why it did not start; empty when it wrote nothing. */
function lastLineOf(file: string): string {
  try {
    return readFileSync(file, "utf8").trimEnd().split("\n").at(-1)?.slice(-500) ?? "";
  } catch {
    return "";
  }
}

/** The program's arguments. */
export function processFlags({ socket, tap, port, underlayMtu, fastPath }: ProcessOptions): readonly string[] {
  const flags = ["--socket", socket, "--tap", tap, "--port", String(port), "--underlay-mtu", String(underlayMtu)];
  return fastPath === true ? [...flags, "--fast-path"] : flags;
}

function spawnDetached(options: ProcessOptions): ChildProcess {
  const program = options.program ?? fileURLToPath(new URL("../build/weave-datapath", import.meta.url));
  rotate(options.logFile);
  const log = openSync(options.logFile, "a", 0o600);
  const child = spawn(program, processFlags(options), {
    detached: true,
    stdio: ["ignore", log, log],
    cwd: "/",
    env: {},
  });
  closeSync(log);
  child.unref();
  return child;
}

function rotate(logFile: string): void {
  try {
    if (statSync(logFile).size > logBytesKept) renameSync(logFile, `${logFile}.1`);
  } catch {
    // There is none yet, or it is a device.
    ignoreError("datapath-log-is-missing");
  }
}

/** One connection to the process. It belongs to the router that sent the last first command. */
export class ProcessClient {
  readonly #socket: Socket;
  readonly #events: ProcessEvents;
  readonly #reader = new MessageReader(lineBytesMax);
  #over = false;

  private constructor(socket: Socket, events: ProcessEvents) {
    this.#socket = socket;
    this.#events = events;
    socket.on("data", (chunk: Buffer) => this.#receive(chunk));
    socket.on("error", (error) => this.#end(error.message));
    socket.on("close", () => this.#end("the datapath process closed the connection"));
  }

  /** @throws DATAPATH_UNREACHABLE when no process serves the socket */
  static connect(path: string, events: ProcessEvents): Promise<ProcessClient> {
    return new Promise((resolve, reject) => {
      const socket = connect(path);
      const refuse = (cause: Error) => {
        reject(new WeaveError("DATAPATH_UNREACHABLE", `no datapath process serves ${path}`, { socket: path }, cause));
      };
      socket.once("error", refuse);
      socket.once("connect", () => {
        socket.off("error", refuse);
        resolve(new ProcessClient(socket, events));
      });
    });
  }

  send(message: ToProcess): void {
    if (this.#over) return;
    if (message.kind !== "tcp-fallback") this.#socket.write(`${JSON.stringify(message)}\n`);
    else if (this.#socket.writableLength <= unsentBytesMax) this.#socket.write(encodeBatch(message));
  }

  /** Disconnects; the process continues. Commands sent before still arrive. */
  close(): void {
    this.#over = true;
    this.#socket.end();
    this.#socket.unref();
  }

  #receive(chunk: Buffer): void {
    if (this.#over) return;
    this.#reader.push(chunk);
    for (let message = this.#next(); message; message = this.#next()) this.#events.message(message);
  }

  #next(): FromProcess | undefined {
    try {
      const message = this.#over ? undefined : this.#reader.next();
      return typeof message === "string" ? readEvent(message) : message && { kind: "tcp-fallback", ...message };
    } catch (error) {
      this.#over = true;
      this.#socket.end(`${JSON.stringify({ kind: "stop" })}\n`);
      setTimeout(() => this.#socket.destroy(), stopWithinMs).unref();
      const reason = (error as Error).message.slice(0, reasonLengthMax);
      this.#events.closed(`stopped the datapath process, which sent an invalid message: ${reason}`);
      return undefined;
    }
  }

  #end(reason: string): void {
    if (this.#over) return;
    this.#over = true;
    this.#socket.destroy();
    this.#events.closed(reason);
  }
}
