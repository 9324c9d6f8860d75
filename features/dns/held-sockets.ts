/**
 * The DNS server's sockets, of which the datapath process holds copies (decision 0124). They stay open while the router restarts, so
 * queries wait in them, and the next router takes them over. That process reads hostile packets, so the kernel is asked what each
 * descriptor is.
 */
import { close } from "node:fs";
import { ignoreError } from "../../base/ignored-errors.ts";
import { parseIp } from "../../base/ip.ts";
import type { Millis } from "../../base/time.ts";
import { connectToHolder, type HolderConnection } from "../../datapath/process-client.ts";
import { loadAddon } from "../../host/addon.ts";
import { describeErrno } from "../../host/netlink/socket.ts";
import { type NetnsIdentity, ownNetnsIdentity } from "../../host/netns.ts";

/** `nftables`: the netlink socket that owns a table. */
type Kind = "udp" | "tcp" | "nftables";

/** Sockets that the server has not taken by then belong to containers that are gone, or to former settings. */
const inheritedMsMax: Millis = 5_000;

export class HeldSockets {
  readonly #path: string | undefined;
  /** Descriptors of the previous router that the server has not taken yet, with the words of `describeSocket`. */
  readonly #inherited = new Map<number, readonly string[]>();
  readonly #inUse = new Set<number>();
  #holder: HolderConnection | undefined;
  #state: "new" | "begun" | "ended" = "new";
  #isScheduled = false;

  /**
   * Fetches the previous router's sockets at once, because the launch may replace the datapath process.
   * `path`: that process's socket; undefined: no process holds sockets.
   */
  constructor(path: string | undefined) {
    this.#path = path;
    const holder = path === undefined ? undefined : connectToHolder(path);
    for (const descriptor of holder?.fetch() ?? [])
      this.#inherited.set(descriptor, loadAddon().describeSocket(descriptor).split(" "));
    // A late answer would stay unread in this connection, and its sockets would occupy their ports for ever.
    holder?.close();
  }

  /** Call it when the server begins to answer. */
  begin(): void {
    this.#state = "begun";
    this.deposit();
    if (this.#inherited.size > 0) setTimeout(() => this.#dropInherited(), inheritedMsMax).unref();
  }

  /** The datapath process keeps the sockets, although the server closes them next. */
  end(): void {
    this.#state = "ended";
    this.#holder?.close();
    this.#holder = undefined;
  }

  /** A socket of the previous router, if it had such a one. `place`: an address, and optionally a port. Call `add` for it. */
  take(netns: NetnsIdentity, kind: Kind, ...place: readonly (string | number)[]): number | undefined {
    const wanted = [netns, kind, ...place].map(String);
    const [descriptor] = [...this.#inherited].find(([, is]) => wanted.every((word, at) => word === is[at])) ?? [];
    if (descriptor !== undefined) this.#inherited.delete(descriptor);
    return descriptor;
  }

  /** The previous router's UDP sockets at this address, in all namespaces. They are not taken. */
  inheritedAt(address: string): readonly number[] {
    return [...this.#inherited].flatMap(([descriptor, [, kind, at]]) =>
      kind === "udp" && at === address ? descriptor : [],
    );
  }

  /** Takes or opens a socket of the host, and adds it. `isShared`: see socket(7), SO_REUSEADDR. @throws the system's error */
  listen(kind: "udp" | "tcp", address: string, port: number, isShared = kind === "tcp"): number {
    const descriptor =
      this.take(ownNetnsIdentity, kind, parseIp(address) ?? address, port) ??
      loadAddon().openSocket("", kind === "tcp", address, port, 0, isShared, "", 0);
    if (descriptor < 0) throw new Error(`cannot bind ${kind} port ${port}: ${describeErrno(-descriptor).text}`);
    return this.add(descriptor);
  }

  add(descriptor: number): number {
    this.#inUse.add(descriptor);
    this.deposit();
    return descriptor;
  }

  /** Call it before the descriptor is closed. */
  remove(descriptor: number): void {
    this.#inUse.delete(descriptor);
    this.deposit();
  }

  /** Sends all sockets to the datapath process, once for all changes of this turn. O(containers). */
  deposit(): void {
    if (this.#isScheduled || this.#path === undefined) return;
    this.#isScheduled = true;
    queueMicrotask(() => {
      this.#isScheduled = false;
      if (this.#state !== "begun" || this.#path === undefined) return;
      const all = [...this.#inUse, ...this.#inherited.keys()];
      if (this.#holder?.deposit(all)) return;
      // The process may be a new one.
      this.#holder?.close();
      this.#holder = connectToHolder(this.#path);
      if (this.#holder?.deposit(all)) return;
      this.#holder?.close();
      this.#holder = undefined;
    });
  }

  /** Retries a deposit that failed. */
  reconcile(): void {
    if (this.#holder === undefined) this.deposit();
  }

  #dropInherited(): void {
    // Closing the owner of a table waits for the kernel.
    for (const descriptor of this.#inherited.keys())
      close(descriptor, (error) => error && ignoreError("dns-socket-is-gone"));
    this.#inherited.clear();
    this.deposit();
  }
}
