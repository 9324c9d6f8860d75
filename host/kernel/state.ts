/**
 * The state that an owner (usually a feature) wants in the kernel, as plain data, and the interface through which the
 * owner declares that state (decision 0066).
 */

import type { Input } from "../../base/input.ts";
import type { Prefix } from "../../base/ip.ts";
import type { Millis } from "../../base/time.ts";
import type { KeptSysctls } from "../devices/sysctl.ts";
import type { RefusedPrograms } from "../filter/gate.ts";
import type { Protections } from "../filter/protections.ts";
import type { InterfaceAddress } from "../netlink/address.ts";
import type { MacEntry } from "../netlink/neighbour.ts";
import type { Route } from "../netlink/route.ts";
import type { RoutingRule } from "../netlink/routing-rule.ts";
import type { Element, Match, NamedSet, Rule } from "../nftables/rules.ts";
import type { Hook, Table } from "../nftables/transaction.ts";
import type { SharedFamily, Stage } from "./stages.ts";
import type { KernelChanges } from "./watch.ts";

export interface Kernel {
  /** The path of the network namespace that it writes to. Undefined for the process's own namespace. */
  readonly netns: string | undefined;
  /** The security-critical state that the kernel currently refuses. */
  readonly protections: Pick<Protections, "missing" | "assertInForce">;
  /** For sysctls that are written in a fixed order with other changes. Declare all others with `set`. */
  readonly sysctls: KeptSysctls;
  readonly refusedPrograms: RefusedPrograms;
  readonly gate: {
    /**
     * Updates the set of ports whose frames the gate's rules mark (gate-keeper.ts). Call it after a LAN port has joined
     * its bridge, and when `egressPorts` change.
     */
    update(egressPorts?: readonly string[]): Promise<void>;
  };
  /**
   * Writes `wanted` to the kernel, and keeps it there. It replaces the state that `owner` declared before, so `{}`
   * removes that state. Resolves when the state is in force. After a failure the reconciler retries by itself, until
   * the owner declares something else.
   * @throws HOST_NFTABLES_REFUSED, HOST_NETLINK_REFUSED, API_ROUTER_ENDING
   */
  set(owner: string, wanted: KernelState): Promise<void>;
  /**
   * Calls `reconcile` after changes in the kernel, once all declared state is restored. Use it only if the reaction
   * depends on what has changed; otherwise use a controller with `changes`. Calls do not overlap, a call that throws is
   * repeated, and the barrier waits for them.
   * @param pauseMs the minimum time between two calls, by default half a second
   */
  watch(reconcile: (changed: KernelChanges) => void | Promise<void>, pauseMs?: Millis): void;
  /**
   * Returns an input that advances with each change in the kernel that `concerns` selects. Its watchers are notified
   * at most twice per second, but `get` reads the pending notifications, which takes four system calls. A controller
   * applies a new value only after the declared state has been restored.
   */
  changes(concerns: (changed: KernelChanges) => boolean): Input<number>;
  /** Retries at once the writes that the kernel has refused, and opens the gate if it is shut. Never throws. */
  retry(): Promise<void>;
}

export interface KernelState extends RoutingState {
  /**
   * Marks the state as security-critical, and names it for users, such as "the anti-spoofing rules". The host is not
   * ready while the kernel refuses such state.
   */
  readonly protection?: string;
  readonly tables?: readonly TableSpec[];
}

/** Weave's routing table numbers and default rule priorities: 6780 to 6793, around the control port's number 6783. */
export const routingNumbers: readonly number[] = Array.from({ length: 14 }, (_, at) => 6780 + at);

/**
 * An owner's routing state. The fields are written in this order, after the nftables tables. An item whose device is
 * missing or down is written when the device returns, and causes no error.
 */
export interface RoutingState {
  /**
   * The kernel objects that this owner manages alone. The reconciler removes every claimed object that the owner does
   * not declare, even if an earlier router created it.
   */
  readonly claims?:
    | {
        /** Claims the routing tables with these numbers, which must come from `routingNumbers`. */
        readonly routingNumbers?: readonly number[];
        /** Claims the IPv6 routing tables with those numbers too. */
        readonly includesIpv6?: boolean;
        /** Claims weave's routing rules that lead to these tables. Default: the claimed `routingNumbers`. */
        readonly ruleTables?: readonly number[];
        /** Claims the routing rules that are equal to these rules. */
        readonly rules?: readonly RoutingRule[];
        /** Claims the IPv4 addresses with these labels. An address's default label is the name of its device. */
        readonly addressLabels?: readonly string[];
        /** Claims the addresses that are equal to these addresses. */
        readonly addresses?: readonly InterfaceAddress[];
      }
    | undefined;
  /** Sysctl values by path below /proc/sys. A sysctl that is no longer declared keeps its last value. */
  readonly sysctls?: Readonly<Record<string, string>> | undefined;
  /** Interface addresses. They must be in the canonical text form of base/ip.ts. */
  readonly addresses?: readonly InterfaceAddress[] | undefined;
  /** Static entries for the MACs of next hops. An entry is removed only together with its device. */
  readonly macEntries?: readonly MacEntry[] | undefined;
  /** The wanted routes. Outside the claimed tables, a route is removed only with its device or its source address. */
  readonly routes?: readonly Route[] | undefined;
  readonly routingRules?: readonly DeclaredRule[] | undefined;
  readonly sharedRoutes?: SharedRoutes | undefined;
}

/** Routes in the main table of a container's namespace (shared-routes.ts). */
export interface SharedRoutes {
  readonly routes: readonly Route[];
  /** A route in the container that matches one of these claims is removed, unless it is in `routes`. */
  readonly claims: readonly RouteClaim[];
  /** If true, a declared route is not added while the container has an unclaimed route to the same destination. */
  readonly yields?: boolean;
}

/**
 * Selects the routes with this device and gateway (or no gateway, if absent).
 * Each other field narrows the selection.
 */
export interface RouteClaim {
  readonly device: string;
  readonly gateway?: string;
  readonly protocol?: number | undefined;
  readonly metric?: number;
  /** Selects only routes whose destination lies within one of these networks. */
  readonly within?: readonly Prefix[];
  /** Selects only routes with exactly one of these destinations. */
  readonly only?: readonly string[];
  /** Excludes the routes with these destinations. */
  readonly except?: readonly string[];
}

/**
 * A routing rule that an owner declares. If its priority is one of `routingNumbers`, the reconciler lowers the priority
 * as far as needed to precede a VPN's catch-all rule (routing-rules.ts).
 */
export interface DeclaredRule extends RoutingRule {
  /** The rule is needed only while another program has a catch-all rule. */
  readonly isOnlyBeforeCatchAll?: boolean;
}

/** The result of a comparison with the kernel: the objects to add (`missing`) and to delete (`stale`). */
export interface Difference<Wanted, Present> {
  readonly missing: readonly Wanted[];
  readonly stale: readonly Present[];
}

/**
 * A section of a shared nftables table (`sectionOf`), or a whole table whose name begins with `weave_`. Whole tables
 * are for the hooks of one device, and for a container's namespace. Each section or table has a single owner. Declaring
 * it without chains removes it, even if an earlier router created it.
 */
export interface TableSpec extends Table {
  readonly sets?: readonly SetSpec[];
  /** The names of the table's named counters. They keep their values when the table is rewritten. */
  readonly counters?: readonly string[];
  readonly chains: readonly ChainSpec[];
  /**
   * For sections only: the kinds of packets that pass each stage most often, each as a list of matches. The stage's
   * base chain gets a shortcut rule for each kind (shortcut.ts). This affects only the speed.
   */
  readonly commonPackets?: Readonly<Partial<Record<Stage, readonly (readonly Match[])[]>>>;
  /**
   * Changing this value makes the reconciler rewrite the whole table. Use it to renew set elements that have a timeout,
   * or to attach the table's base chains to a device that was recreated.
   */
  readonly revision?: number | string;
  /**
   * A netlink socket from `openOwner` that owns the table (since Linux 5.12). The kernel deletes the table when the
   * socket is closed, and lets no other program change it.
   */
  readonly ownerSocket?: number;
}

export interface SetSpec extends NamedSet {
  /** If absent, the reconciler leaves the elements alone, because packets or the owner's transactions fill the set. */
  readonly elements?: readonly Element[] | undefined;
  /** Changing this value makes the reconciler write all elements again, which renews their timeout. */
  readonly revision?: number;
}

export interface ChainSpec {
  readonly name: string;
  /** Makes the chain a base chain. Only a whole table may have base chains; a section may not. */
  readonly hook?: Hook | undefined;
  readonly rules: readonly Rule[];
}

export const sharedTableName = "weave";

/** Identifies a feature's section of the family's shared table (shared-tables.ts). `section` must not contain a dot. */
export function sectionOf(family: SharedFamily, section: string): Table {
  return { family, name: sharedTableName, section };
}

/**
 * Builds the chains through which packets enter a section, one for each stage that has rules
 * (docs/design/packet-filter.md). In these chains, `accept` passes a packet on to the next section.
 *
 * Begin each rule with the match that distinguishes weave's packets from the host's other traffic. That traffic skips
 * all sections by an early exit, which tests the negation of each distinct first match (early-exit.ts). Prefer
 * `th dport` to `udp dport` as a first match: only UDP packets can pass a negated `udp dport`, so no other packet could
 * take the early exit.
 */
export function stageChains(rules: Readonly<Partial<Record<Stage, readonly Rule[]>>>): readonly ChainSpec[] {
  return Object.entries(rules).flatMap(([name, own]) => (own.length === 0 ? [] : { name, rules: own }));
}

/** Builds chains from a map of chain names to rules. A chain with an entry in `hooks` becomes a base chain. */
export function chainsFrom(
  rules: Readonly<Record<string, readonly Rule[]>>,
  hooks: Readonly<Record<string, Hook>> = {},
): readonly ChainSpec[] {
  return Object.entries(rules).map(([name, own]) => ({ name, hook: hooks[name], rules: own }));
}

/** A set that holds exactly these keys. */
export function setOf(set: NamedSet, keys: Iterable<Element["key"]>): SetSpec {
  return { ...set, elements: Array.from(keys, (key) => ({ key })) };
}
