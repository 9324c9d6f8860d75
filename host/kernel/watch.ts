/**
 * Changes in this network namespace, as the kernel announces them by netlink. Our own nftables transactions do not count; our other
 * changes do. After an overflow of the socket everything counts as changed.
 */
import type { Millis } from "../../base/time.ts";
import { loadAddon } from "../addon.ts";
import { hostError } from "../error.ts";
import type { LinkSummary } from "../netlink/link-message.ts";
import { messagesIn } from "../netlink/message.ts";
import { coalesced } from "../serialize.ts";
import { anyInterfaceChange, dumpLinks, LinkCopy } from "./link-copy.ts";

export interface KernelChanges {
  /** Any interface, also a container's. */
  readonly interfaces: boolean;
  /** Interfaces that can carry the host's routes. A container that comes or goes changes none. */
  readonly devices: boolean;
  /** Routes, addresses and routing rules. */
  readonly routes: boolean;
  /** Any table of nftables, and iptables on top of it. */
  readonly rules: boolean;
  /** Devices that are not ours, and all addresses and routes. */
  readonly host: boolean;
  /** The sysctls for forwarding and the reverse-path filter, also those of a new device. The kernel announces few others. */
  readonly settings: boolean;
  /** Messages were lost, so any table may have changed. */
  readonly allTables: boolean;
  /** Another program changed an nftables table of ours. */
  readonly ownTables: boolean;
  /** Whether another program changed an nftables table with this name. */
  table(name: string): boolean;
}

export interface KernelWatch {
  /** The changes since the last call. */
  take(): KernelChanges;
}

/** The first three, and `lostMessages`, are as `native/kernel_watch.cc` sets them. */
const bits = { routes: 1, rules: 2, allTables: 4, interfaces: 16, devices: 32, host: 64, settings: 128 } as const;
const lostMessages = 8;
/** A program's changes often come in a burst. */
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

/**
 * Collects the changes from now on. `changed` is called when there are new ones.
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

/**
 * The links of a network namespace, by index. A process that watches its own namespace answers from its copy. That has every change
 * that was made before the call, because the kernel sends a notification before it acknowledges the change.
 * Use the map at once: later notifications change it.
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

/** Reports that interfaces, routes and rules changed, for what the kernel does not announce: iptables-legacy, for example. */
export function announceUnknownChanges(): void {
  announce(bits.interfaces | bits.devices | bits.routes | bits.rules, []);
}

export const isOwnTable = (name: string): boolean => /^weave(_|$)/.test(name);

/** For a retry, which must repeat all work. */
export const everythingChanged: KernelChanges = changesOf(~0, new Set());

function open(): void {
  // The addon calls again only after a read.
  const errno = loadAddon().openWatch(notifyAfterBurst);
  isOpen = errno === 0;
  if (isOpen) return;
  const text = `cannot listen to the kernel's changes by netlink (errno ${errno}). Check that the kernel has CONFIG_NF_TABLES`;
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
