/**
 * Changes in this network namespace, as the kernel announces them by netlink. Our own nftables transactions do not count; our other
 * changes do. After an overflow of the socket everything counts as changed.
 */
import type { Millis } from "../../base/time.ts";
import { loadAddon } from "../addon.ts";
import { hostError } from "../error.ts";

export interface KernelChanges {
  readonly interfaces: boolean;
  /** Routes, addresses and routing rules. */
  readonly routes: boolean;
  /** Any table of nftables, and iptables on top of it. */
  readonly rules: boolean;
  /** As `rules`, but only if the kernel announced it. */
  readonly nftables: boolean;
  /** Our bridges, and containers' ports on them. */
  readonly ports: boolean;
  /** All other interfaces, and all addresses and routes. */
  readonly host: boolean;
  /** The sysctls for forwarding and the reverse-path filter, also those of a new interface. The kernel announces few others. */
  readonly settings: boolean;
  /** Messages were lost, so any table may have changed. */
  readonly allTables: boolean;
  /** Whether another program changed a table of ours with this name. */
  table(name: string): boolean;
}

export interface KernelWatch {
  /** The changes since the last call. */
  take(): KernelChanges;
  close(): void;
}

/** As `native/kernel_watch.cc` sets them. */
const bits = { interfaces: 1, routes: 2, rules: 4, allTables: 8, ports: 16, host: 32, settings: 64 } as const;
const unannouncedRules = 128;
/** A program's changes often come in a burst. */
const burstMs: Millis = 50;

interface Pending {
  bits: number;
  tables: Set<string>;
  readonly changed: (() => void) | undefined;
}

/** All watches share two sockets, because the kernel copies each message for each socket. */
const watches = new Set<Pending>();
let isOpen = false;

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
    close: () => void watches.delete(own),
  };
}

/** Reports that interfaces, routes and rules changed, for what the kernel does not announce: iptables-legacy, for example. */
export function announceUnknownChanges(): void {
  announce(bits.interfaces | bits.routes | unannouncedRules, []);
}

/** For a retry, which must repeat all work. */
export const everythingChanged: KernelChanges = changesOf(~0, new Set());

function open(): void {
  // The addon calls again only after a read.
  const errno = loadAddon().openWatch(() => setTimeout(read, burstMs).unref());
  isOpen = errno === 0;
  if (isOpen) return;
  const text = `cannot listen to the kernel's changes by netlink (errno ${errno}). Check that the kernel has CONFIG_NF_TABLES`;
  throw hostError("HOST_REQUIREMENT_MISSING", text, { missing: "netlink" });
}

function read(): void {
  const [changed, ...tables] = loadAddon().takeChanges();
  if (changed !== 0) announce(changed, tables);
}

function announce(changed: number, tables: readonly string[]): void {
  for (const watch of watches) {
    watch.bits |= changed;
    for (const name of tables) watch.tables.add(name);
    watch.changed?.();
  }
}

function changesOf(changed: number, tables: ReadonlySet<string>): KernelChanges {
  const has = (kind: keyof typeof bits) => (changed & bits[kind]) !== 0;
  return {
    interfaces: has("interfaces"),
    routes: has("routes"),
    rules: has("rules") || (changed & unannouncedRules) !== 0,
    nftables: has("rules"),
    ports: has("ports"),
    host: has("host"),
    settings: has("settings"),
    allTables: has("allTables"),
    table: (name) => has("allTables") || tables.has(name),
  };
}
