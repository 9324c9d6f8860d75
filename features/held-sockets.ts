/**
 * The sockets of the DNS server and of discovery, of which the datapath process holds copies
 * (features/dns/README.md#dns-during-a-restart). The copies stay open while the router restarts, so queries and
 * connections wait in them until the next router takes them over. The datapath process parses hostile packets and is
 * not trusted, so the router asks the kernel what kind of socket each returned descriptor is.
 */
import { close } from "node:fs";
import { ignoreError } from "../base/ignored-errors.ts";
import { parseIp } from "../base/ip.ts";
import type { Millis } from "../base/time.ts";
import { connectToHolder, type HolderConnection } from "../datapath/process-client.ts";
import { loadAddon } from "../host/addon.ts";
import { describeErrno } from "../host/netlink/socket.ts";
import { type NetnsIdentity, ownNetnsIdentity } from "../host/netns.ts";

/** The kind of a held socket. `nftables` is a netlink socket that owns an nftables table. */
type Kind = "udp" | "tcp" | "unix" | "nftables";

/**
 * How long the previous router's sockets are kept for the server to take. Sockets that remain after this time belong
 * to containers that are gone, or to former settings.
 */
const inheritedMsMax: Millis = 5_000;

/** The instances that have not ended, by the path of the datapath process's socket. */
const instances = new Map<string, HeldSockets>();

export class HeldSockets {
  readonly #path: string;
  /** The previous router's descriptors that the server has not taken yet, each as [namespace, kind, address, …]. */
  readonly #inherited = new Map<number, readonly string[]>();
  readonly #inUse = new Set<number>();
  #holder: HolderConnection | undefined;
  #state: "new" | "begun" | "ended" = "new";
  #isScheduled = false;

  /**
   * Returns the instance that all features share, because each list that the datapath process receives replaces the
   * last one. The first call fetches the previous router's sockets, since the launch may replace that process.
   * @param path the unix socket of the datapath process
   */
  static at(path: string): HeldSockets {
    const held = instances.get(path) ?? new HeldSockets(path);
    instances.set(path, held);
    return held;
  }

  private constructor(path: string) {
    this.#path = path;
    const holder = connectToHolder(path);
    for (const descriptor of holder?.fetch() ?? [])
      this.#inherited.set(descriptor, loadAddon().describeSocket(descriptor).split(" "));
    // Close the connection. Otherwise a late reply would stay unread in it, and the sockets in that reply would occupy
    // their ports for ever.
    holder?.close();
  }

  /** Starts sending sockets to the datapath process. Call this method when the DNS server begins to answer. */
  begin(): void {
    this.#state = "begun";
    this.deposit();
    if (this.#inherited.size > 0) setTimeout(() => this.#dropInherited(), inheritedMsMax).unref();
  }

  /** Stops updating the datapath process, so that it keeps its copies when the server closes the sockets next. */
  end(): void {
    this.#state = "ended";
    instances.delete(this.#path);
    this.#holder?.close();
    this.#holder = undefined;
  }

  /**
   * Returns the descriptor of a matching socket of the previous router, or undefined if there is none. The caller must
   * pass the descriptor to `add`.
   * @param place the socket's address, optionally followed by its port; for a unix socket, its file name
   */
  take(netns: NetnsIdentity, kind: Kind, ...place: readonly (string | number)[]): number | undefined {
    const wanted = [netns, kind, ...place].map(String);
    const [descriptor] = [...this.#inherited].find(([, is]) => wanted.every((word, at) => word === is[at])) ?? [];
    if (descriptor !== undefined) this.#inherited.delete(descriptor);
    return descriptor;
  }

  /** Lists the previous router's UDP sockets at this address, in all network namespaces, without taking them. */
  inheritedAt(address: string): readonly number[] {
    return [...this.#inherited].flatMap(([descriptor, [, kind, at]]) =>
      kind === "udp" && at === address ? descriptor : [],
    );
  }

  /**
   * Takes over or opens a listening socket in the host's namespace, registers it with `add`, and returns its
   * descriptor.
   * @param isShared whether to set SO_REUSEADDR, see socket(7)
   * @throws an error with the system's reason if the port cannot be bound
   */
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

  /** Makes the datapath process drop its copy of a socket. Call this method before the descriptor is closed. */
  remove(descriptor: number): void {
    this.#inUse.delete(descriptor);
    this.deposit();
  }

  /** Sends all sockets to the datapath process. Calls in the same tick are batched into one message. O(containers). */
  deposit(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    queueMicrotask(() => {
      this.#isScheduled = false;
      if (this.#state !== "begun") return;
      const all = [...this.#inUse, ...this.#inherited.keys()];
      if (this.#holder?.deposit(all)) return;
      // The datapath process may have been restarted, so reconnect and try once more.
      this.#holder?.close();
      this.#holder = connectToHolder(this.#path);
      if (this.#holder?.deposit(all)) return;
      this.#holder?.close();
      this.#holder = undefined;
    });
  }

  /** Sends the sockets to the datapath process again if the last attempt failed. */
  reconcile(): void {
    if (this.#holder === undefined) this.deposit();
  }

  #dropInherited(): void {
    // Close asynchronously, because closing a netlink socket that owns an nftables table blocks in the kernel.
    for (const descriptor of this.#inherited.keys())
      close(descriptor, (error) => error && ignoreError("dns-socket-is-gone"));
    this.#inherited.clear();
    this.deposit();
  }
}
