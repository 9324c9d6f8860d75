/** The state that an owner wants in the kernel, as plain data, and the interface by which it declares that (decision 0066). */
import type { Millis } from "../../base/time.ts";
import type { Element, NamedSet, Rule } from "../nftables/rules.ts";
import type { Hook, Table } from "../nftables/transaction.ts";
import type { KernelChanges } from "./watch.ts";

export interface Kernel {
  /**
   * Makes the kernel hold `wanted`, and keeps it so. It replaces what `owner` declared before; `{}` removes that. Resolves when the
   * state is in force. After a failure the reconciler tries again by itself, until the owner declares something else.
   * @throws HOST_NFTABLES_REFUSED
   */
  set(owner: string, wanted: KernelState): Promise<void>;
  /**
   * Calls `reconcile` after changes in the kernel, when all declared state is restored. It is for state that cannot be declared, and
   * for owners whose wishes depend on the host. Calls do not overlap, and a call that throws is repeated.
   * @param pauseMs the least time between two calls; half a second by default
   */
  watch(reconcile: (changed: KernelChanges) => void | Promise<void>, pauseMs?: Millis): void;
}

export interface KernelState {
  /** A name for users, such as "the anti-spoofing rules". With it, the host is not ready while the kernel refuses this state. */
  readonly protection?: string;
  readonly tables?: readonly TableSpec[];
}

/**
 * An nftables table. Its name is `weave` or begins with `weave_`, and it has one owner. A table without chains is removed, also one
 * that an earlier router left.
 */
export interface TableSpec extends Table {
  readonly sets?: readonly SetSpec[];
  /** They keep their values. */
  readonly counters?: readonly string[];
  readonly chains: readonly ChainSpec[];
  /** The whole table is written again when this changes: to renew elements with a timeout, or to hook a device that is new. */
  readonly revision?: number | string;
}

export interface SetSpec extends NamedSet {
  /** Absent: packets or the owner's own transactions fill the set, and the reconciler leaves its elements alone. */
  readonly elements?: readonly Element[] | undefined;
}

export interface ChainSpec {
  readonly name: string;
  /** Present in a base chain. */
  readonly hook?: Hook | undefined;
  readonly rules: readonly Rule[];
}

/** Chains from their rules by name. Those in `hooks` are base chains. */
export function chainsFrom(
  rules: Readonly<Record<string, readonly Rule[]>>,
  hooks: Readonly<Record<string, Hook>>,
): readonly ChainSpec[] {
  return Object.entries(rules).map(([name, own]) => ({ name, hook: hooks[name], rules: own }));
}

/** A set that holds exactly these keys. */
export function setOf(set: NamedSet, keys: Iterable<Element["key"]>): SetSpec {
  return { ...set, elements: Array.from(keys, (key) => ({ key })) };
}
