/**
 * Watches this network namespace for changes, through netlink notifications. This process's own nftables transactions
 * are not reported, but its other changes are. After an overflow of the socket, everything counts as changed.
 */
import type { Millis } from "../../base/time.ts";
import { loadAddon } from "../addon.ts";
import { hostError } from "../error.ts";
import type { LinkSummary } from "../netlink/link-message.ts";
import { messagesIn } from "../netlink/message.ts";
import { coalesced } from "../serialize.ts";
import { anyInterfaceChange, dumpLinks, LinkCopy } from "./link-copy.ts";

export interface KernelChanges {
  /** Some interface changed, possibly a container's veth. */
  readonly interfaces: boolean;
  /** An interface that can carry the host's routes changed. Starting or stopping a container does not set this. */
  readonly devices: boolean;
  /** A route, an address or a routing rule changed. */
  readonly routes: boolean;
  /** Some nftables table changed. That includes the tables of iptables-nft. */
  readonly rules: boolean;
  /** The host's network changed: a device that is not weave's, or any address or route. */
  readonly host: boolean;
  /** A forwarding or reverse-path-filter sysctl changed, or a device is new. The kernel announces few other sysctls. */
  readonly settings: boolean;
  /** Messages were lost, so any table may have changed. */
  readonly allTables: boolean;
  /** Another program changed one of weave's nftables tables. */
  readonly ownTables: boolean;
  /** Whether another program changed an nftables table with this name. */
  table(name: string): boolean;
}

export interface KernelWatch {
  /** Returns the changes since the last call, and resets them. */
  take(): KernelChanges;
}

/** The bit of each kind of change. The first three, and `lostMessages`, must match `native/kernel_watch.cc`. */
const bits = { routes: 1, rules: 2, allTables: 4, interfaces: 16, devices: 32, host: 64, settings: 128 } as const;
const lostMessages = 8;
/** How long notifications are collected before watchers are called, because changes often come in a burst. */
const burstMs: Millis = 50;

interface Pending {
  bits: number;
  tables: Set<string>;
  readonly changed: (() => void) | undefined;
}

/** All watches share two sockets, because the kernel copies each message for each socket. */
const watches = new Set<Pending>();
const copy = new LinkCopy();
const loadCopy = coalesced(async () => (copy.links === undefined ? copy.load() : undefined));
let isOpen = false;
let isInBurst = false;
let revision = 0;

/**
 * Starts to collect the kernel's changes. `changed` is called whenever there are new changes to `take`.
 * @throws HOST_REQUIREMENT_MISSING
 */
export function watchKernel(changed?: () => void): KernelWatch {
  if (isOpen) read();
  else open();
  const own: Pending = { bits: 0, tables: new Set(), changed };
  watches.add(own);
  return {
    take() {
      read();
      const taken = changesOf(own.bits, own.tables);
      own.bits = 0;
      own.tables = new Set();
      return taken;
    },
  };
}

/** Returns a number that grows with each change that the watches collect. Call it only after `watchKernel`. */
export function kernelRevision(): number {
  read();
  return revision;
}

/**
 * Returns the links of a network namespace, by index. A process that watches its own namespace uses its cached copy.
 * The copy includes every change made before the call, because the kernel sends a notification before it acknowledges a
 * change. Use the map at once, because later notifications modify it.
 * @throws HOST_NETLINK_REFUSED
 */
export async function linkSummaries(netns?: string): Promise<ReadonlyMap<number, LinkSummary>> {
  if (netns !== undefined || !isOpen) return dumpLinks(netns);
  read();
  if (copy.links !== undefined) return copy.links;
  await loadCopy();
  read();
  return copy.links ?? dumpLinks();
}

/**
 * Tells all watchers that interfaces, routes and rules may have changed. This covers changes that the kernel does not
 * announce, such as those of iptables-legacy.
 */
export function announceUnknownChanges(): void {
  announce(bits.interfaces | bits.devices | bits.routes | bits.rules, []);
}

export const isOwnTable = (name: string): boolean => /^weave(_|$)/.test(name);

/** Reports every kind of change. A watcher gets this value when it is retried, so that it repeats all its work. */
export const everythingChanged: KernelChanges = changesOf(~0, new Set());

function open(): void {
  // The addon calls the callback once, and then not again until `takeChanges` has been called.
  const errno = loadAddon().openWatch(notifyAfterBurst);
  isOpen = errno === 0;
  if (isOpen) return;
  const text = `cannot subscribe to kernel changes over netlink (errno ${errno}). Check that the kernel has CONFIG_NF_TABLES`;
  throw hostError("HOST_REQUIREMENT_MISSING", text, { missing: "netlink" });
}

function read(): void {
  const [taken, messages, ...tables] = loadAddon().takeChanges();
  let changed = taken & bits.routes ? taken | bits.host : taken;
  for (const message of messagesIn(messages)) for (const kind of copy.apply(message)) changed |= bits[kind];
  if (taken & lostMessages) {
    copy.discard();
    for (const kind of anyInterfaceChange) changed |= bits[kind];
  }
  if (changed !== 0) announce(changed, tables);
}

function announce(changed: number, tables: readonly string[]): void {
  revision++;
  for (const watch of watches) {
    watch.bits |= changed;
    for (const name of tables) watch.tables.add(name);
  }
  notifyAfterBurst();
}

function notifyAfterBurst(): void {
  if (isInBurst) return;
  isInBurst = true;
  setTimeout(() => {
    read();
    isInBurst = false;
    for (const watch of watches) if (watch.bits !== 0) watch.changed?.();
  }, burstMs).unref();
}

function changesOf(changed: number, tables: ReadonlySet<string>): KernelChanges {
  const has = (kind: keyof typeof bits) => (changed & bits[kind]) !== 0;
  return {
    interfaces: has("interfaces"),
    devices: has("devices"),
    routes: has("routes"),
    rules: has("rules"),
    host: has("host"),
    settings: has("settings"),
    allTables: has("allTables"),
    ownTables: has("allTables") || [...tables].some(isOwnTable),
    table: (name) => has("allTables") || tables.has(name),
  };
}
