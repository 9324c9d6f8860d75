/**
 * The router's side of the datapath process: starts it when none is running (detached, in a session of its own, so that
 * it outlives the router), connects, sends commands and receives events, as process-messages.ts describes them. A
 * process whose events are not valid is stopped, and the router starts another.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync, readFileSync, renameSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { connect, type Socket } from "node:net";
import { fileURLToPath } from "node:url";
import { WeaveError } from "../base/error.ts";
import { fallBackTo, ignoreError } from "../base/ignored-errors.ts";
import { whileProgressing } from "../base/process-progress.ts";
import { isServed } from "../base/unix-socket.ts";
import { type FromProcess, readEvent, type ToProcess } from "./process-messages.ts";
import { encodeBatch, MessageReader } from "./process-stream.ts";

/** The maximum length of a JSON line from the datapath process. The counters of the largest mesh fit in it. */
const lineBytesMax = 16 << 20;
/** The maximum number of characters reported from a parse error, whose message may quote the whole invalid line. */
const reasonLengthMax = 200;
/**
 * Datagrams of the TCP fallback are dropped while more than this many bytes wait to be written to the datapath process.
 * The limit is large, because after a loss TCP delivers a whole window at once.
 */
const unsentBytesMax = 2 << 20;
/** How long a datapath process that was told to stop may keep its connection open. */
const stopWithinMs = 5_000;
/** How long a datapath process that has been started may make no progress. */
export const startIdleMsMax = 10_000;
/**
 * When a datapath process is started, a log file of more than this many bytes is renamed to `<name>.1`. One process
 * writes at most 4 MiB, so both files stay small.
 */
const logBytesKept = 1 << 20;

export interface ProcessOptions {
  /** The path of the unix socket on which the datapath process listens. */
  readonly socket: string;
  readonly tap: string;
  readonly port: number;
  /** The underlay's MTU in bytes, from 576 to 9216. The datapath process sizes its datagrams to fit it. */
  readonly underlayMtu: number;
  /**
   * Gives the process a packet socket for the fast path. An attacker who controls the process can then send any frame.
   */
  readonly fastPath?: boolean;
  /** The file that receives the few log lines of the datapath process. */
  readonly logFile: string;
  /** The path of the executable. The default is `weave-datapath` of this installation. */
  readonly program?: string;
}

export interface ProcessEvents {
  message(message: FromProcess): void;
  /** The connection is over: the process ended, or another router took its place. Called once; not after `close`. */
  closed(reason: string): void;
}

/** Starts the datapath process unless one serves the socket. @throws DATAPATH_NOT_STARTED with the fact `logFile` */
export async function ensureProcess(options: ProcessOptions): Promise<{ readonly started: boolean }> {
  if (await isServed(options.socket)) return { started: false };
  const child = spawnDetached(options);
  let exit: string | undefined;
  child.on("error", (error) => {
    exit = error.message;
  });
  child.on("exit", (code, signal) => {
    exit = `it exited with ${signal ?? `code ${code}`}`;
  });
  const pids = () => (child.pid === undefined ? [] : [child.pid]);
  const outcome = await whileProgressing({ pids, idleMsMax: startIdleMsMax }, async () =>
    (await isServed(options.socket)) ? true : exit,
  );
  if (outcome.ok && outcome.value === true) return { started: true };
  const said = lastLineOf(options.logFile);
  throw new WeaveError(
    "DATAPATH_NOT_STARTED",
    `the datapath process did not start: ${outcome.ok ? outcome.value : `it ${outcome.error}`}${said && `; it said: ${said}`}`,
    { socket: options.socket, logFile: options.logFile },
  );
}

/**
 * Stops the process that serves `socket`, if there is one. Kills it if it still runs after 5 s.
 * @throws DATAPATH_NOT_STOPPED after 10 s
 */
export async function stopProcess(socket: string): Promise<void> {
  const gone = Promise.withResolvers<boolean>();
  const listener = { message() {}, closed: () => gone.resolve(true) };
  const client = await ProcessClient.connect(socket, listener).catch(
    fallBackTo(undefined, "datapath-process-is-not-running"),
  );
  if (client === undefined) return;
  client.send({ kind: "stop" });
  const timers = [setTimeout(killProcess, stopWithinMs, socket), setTimeout(gone.resolve, 2 * stopWithinMs, false)];
  const isGone = await gone.promise;
  for (const timer of timers) clearTimeout(timer);
  client.close();
  if (isGone) return;
  const text = `cannot stop the datapath process. Find it with ss -xlp src ${socket} and kill it, or reboot`;
  throw new WeaveError("DATAPATH_NOT_STOPPED", text, { socket });
}

/** Sends SIGKILL to the process that serves `socket`. False if that is not possible. */
export function killProcess(socket: string): boolean {
  return addon().killListener(socket) === "";
}

/**
 * Loads the native addon (native/addon/addon.cc). Functions that return a string return an error message, or "" on success.
 */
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
 * Opens the TAP device of a separate network and sends its queues to the process that serves `socket`. The command
 * `take-taps` must follow.
 * @throws an Error that names the step that failed
 */
export function handOverTap(socket: string, tap: string, network: number): void {
  const problem = addon().handOverTap(tapSocketOf(socket), tap, network);
  if (problem !== "") throw new Error(problem);
}

/** Returns the path of the socket on which the datapath process receives TAP devices, as native/process/options.h names it. */
export function tapSocketOf(socket: string): string {
  return `${socket}.taps`;
}

/** Returns the path of the socket through which the process holds the DNS server's sockets (native/process/socket_holder.h). */
export function holderSocketOf(socket: string): string {
  return `${socket}.held`;
}

export interface HolderConnection {
  /** Returns copies of the descriptors that the datapath process holds. It blocks for at most a second. */
  fetch(): readonly number[];
  /** Gives the process copies of the descriptors, replacing the former ones. If it returns false, call `close`. */
  deposit(descriptors: readonly number[]): boolean;
  /** Closes the connection. The datapath process keeps the descriptors for 10 more seconds. */
  close(): void;
}

/** Connects to the socket holder of the datapath process. Returns undefined if no process serves `socket`. */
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

/** Returns the last line of the process's log, which says why it did not start. Empty if the log has no line. */
function lastLineOf(file: string): string {
  try {
    return readFileSync(file, "utf8").trimEnd().split("\n").at(-1)?.slice(-500) ?? "";
  } catch {
    return "";
  }
}

/** Returns the command-line arguments of the datapath process. */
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
    // The log file does not exist yet, or it is a device.
    ignoreError("datapath-log-is-missing");
  }
}

/** A connection to the datapath process. The process serves one router: a new connection's first command takes over. */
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
        reject(
          new WeaveError(
            "DATAPATH_UNREACHABLE",
            `no datapath process is listening on ${path}`,
            { socket: path },
            cause,
          ),
        );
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
