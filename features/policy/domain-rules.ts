/**
 * Keeps the kernel's rules of one policy domain in step with its objects. A failure here does not hold up the other
 * domain's rules.
 */
import type { Controller } from "../../base/controller.ts";
import { fallBackTo, ignoreError } from "../../base/ignored-errors.ts";
import { derived, type Input, Revision, Variable, watchInputs } from "../../base/input.ts";
import { abridged, areSameItems } from "../../base/lists.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import type { KernelChanges } from "../../host/kernel/watch.ts";
import { rangesOf } from "../../ipam-crdt/range.ts";
import { type Compiled, Compiler } from "./compiler/compile.ts";
import type { PolicyDeps } from "./deps.ts";
import { type DomainSnapshot, snapshotOf } from "./evaluator.ts";
import { guardedFactsOf } from "./group-guard.ts";
import { policyTables } from "./listing.ts";
import type { Cluster } from "./objects/cluster.ts";
import type { PolicyDomain } from "./policy-domain.ts";

const alignAfterMs: Millis = 100;
/**
 * How long the rules must stay unchanged before the listener's `rest` is called to collect garbage. A collection takes
 * as long as applying a change, so it waits for a pause.
 */
const restAfterMs: Millis = 2_000;

/**
 * For each policy domain, the owner name under which the kernel's reconciler keeps its guard rules (group-guard.ts).
 */
const owners = { mesh: "policy", kubernetes: "pod policy" };
const names = { mesh: "the mesh policy rules", kubernetes: "the cluster policy rules" };

interface Listener {
  /** Called when new policy rules are in force. */
  enforced(): void;
  /** Called when a burst of changes has ended. */
  rest(): void;
  /** Called and awaited before br_netfilter is switched on, which makes bridged frames pass connection tracking. */
  beforeTracking(): Promise<void>;
}

export class DomainRules {
  /** Compiles and writes the domain's rules. It fails with HOST_NFTABLES_REFUSED or HOST_REQUIREMENT_MISSING. */
  readonly controller: Controller;
  /** The rules in force, and the objects from which they were compiled. */
  compiled: Compiled | undefined;
  snapshot: DomainSnapshot;
  resolved: Cluster["resolved"];
  readonly #domain: PolicyDomain;
  readonly #deps: PolicyDeps;
  readonly #listener: Listener;
  readonly #enforcement: ReturnType<PolicyDeps["platform"]["createEnforcement"]>;
  /** Advances when the kernel may no longer have what was written. */
  readonly #repairs = new Revision();
  readonly #needsBridgedFrames = new Variable(false);
  /** Whether the domain needs br_netfilter, so that `checkBridges` has work. */
  readonly needsBridgedFrames: Input<boolean> = this.#needsBridgedFrames;
  readonly #compiler = new Compiler();
  /**
   * The cache keys of the endpoints whose guard rules (group-guard.ts) are in force. Undefined if these rules must be
   * written again.
   */
  #guarded: readonly string[] | undefined;
  #cancelAlign = () => {};
  #cancelRest = () => {};

  /** @param placement changes when the domain's interfaces on this host do, or the host's role */
  constructor(domain: PolicyDomain, placement: Input<unknown>, deps: PolicyDeps, listener: Listener) {
    this.#domain = domain;
    this.#deps = deps;
    this.#listener = listener;
    this.#enforcement = deps.platform.createEnforcement(policyTables[domain.source]);
    this.snapshot = snapshotOf(domain.objects);
    const { revisions } = deps;
    const ranges = derived({ owners: revisions.owners }, () => rangesOf(deps.ipam()), areSameItems);
    const deniedHosts: Input<unknown> = {
      get: () => domain.objects.deniesHosts && domain.objects.hosts(),
      watch: (changed) => watchInputs({ owners: revisions.owners, members: revisions.members }, changed),
    };
    this.controller = deps.controllers.add({
      name: names[domain.source],
      warningKind: "policy",
      enforces: ["policies"],
      inputs: { objects: domain.revision, placement, ranges, deniedHosts, repairs: this.#repairs },
      apply: ({ ranges }) => this.#enforce(ranges),
    });
  }

  /** Whether a policy of this domain selects an endpoint of this host. */
  get isFiltering(): boolean {
    return (this.compiled?.rules.size ?? 0) > 0;
  }

  /** Returns a warning if the compiler has dropped rules of endpoints that have too many. */
  warnings(): readonly string[] {
    if (!this.compiled?.cut.length) return [];
    return [
      `the policies for ${abridged(this.compiled.cut, 3)} have too many rules, so some or all of the rules are not applied. Connections that those rules allow may be denied. Merge rules, or select fewer containers with each policy`,
    ];
  }

  /** Resolves when the current rules are in force, or have been refused. The controller reports and retries that. */
  attempted(): Promise<void> {
    return this.controller.applied().catch(() => ignoreError("policy-is-retried"));
  }

  /** Enables br_netfilter again if another program has switched it off. The controller reports a failure. */
  async checkBridges(): Promise<void> {
    if (this.controller.problem === undefined) await this.#filterBridgedFrames().catch(() => this.#repairs.advance());
  }

  /**
   * Writes all rules again, without trusting the kernel's table.
   * @throws HOST_NFTABLES_REFUSED, HOST_REQUIREMENT_MISSING
   */
  async rewrite(): Promise<void> {
    await this.#enforcement.invalidate();
    this.#domain.staleSubjects?.invalidate();
    this.#repairs.advance();
    await this.controller.applied();
  }

  async restore(changed: KernelChanges): Promise<void> {
    const { source } = this.#domain;
    if (!changed.table(policyTables[source].name)) return;
    // The controller reports and retries a failure. A failure of the kernel's watcher would put all state in doubt.
    await this.rewrite().catch(() => ignoreError("policy-is-retried"));
    if (this.isFiltering && this.controller.problem === undefined)
      this.#deps.event(event("warn", "kernel-restored", { owner: owners[source] }));
  }

  /** Returns the number of new connections for each rule's counter, or undefined if the counters cannot be read. */
  async counts(): Promise<ReadonlyMap<string, number> | undefined> {
    return this.isFiltering
      ? this.#enforcement.counts().catch(fallBackTo(undefined, "policy-counters-are-unreadable"))
      : new Map();
  }

  cancelTimers(): void {
    this.#cancelAlign();
    this.#cancelRest();
  }

  async #enforce(ranges: readonly string[]): Promise<void> {
    const domain = this.#domain;
    domain.place();
    domain.objects.setPodRanges(ranges);
    domain.objects.followHosts();
    if (!domain.keepsEarlierRules) await this.#write();
    await this.#filterBridgedFrames();
  }

  async #write(): Promise<void> {
    const domain = this.#domain;
    const compiled = this.#compiler.compile(domain.objects);
    const snapshot = snapshotOf(domain.objects);
    const { resolved } = domain.objects;
    const write = () => this.#enforcement.enforce(compiled.rules);
    await (domain.staleSubjects?.follow(domain.objects, this.#deps.endpoints.all(), compiled, write) ?? write());
    this.snapshot = snapshot;
    this.resolved = resolved;
    this.#listener.enforced();
    const ports = domain.guarded(compiled);
    // Compare short keys to see whether the guard rules change. Comparing the nftables tables would take longer, and
    // most changes of an endpoint do not affect them.
    const guarded = [...ports.closed.map(guardedFactsOf), "restricted", ...ports.restricted.map(guardedFactsOf)];
    if (this.#guarded === undefined || !areSameItems(guarded, this.#guarded)) {
      this.#guarded = undefined;
      await this.#deps.kernel.set(owners[domain.source], { tables: domain.guards(ports) });
      this.#guarded = guarded;
    }
    if (compiled.cut.length > 0 && !areSameItems(compiled.cut, this.compiled?.cut ?? []))
      this.#deps.event(event("warn", "policy-too-long", { pods: compiled.cut.join(" ") }));
    this.compiled = compiled;
    this.#alignLater();
  }

  async #filterBridgedFrames(): Promise<void> {
    this.#needsBridgedFrames.set(this.#domain.alwaysFiltersBridge || this.isFiltering);
    if (!this.#needsBridgedFrames.get()) return;
    await this.#listener.beforeTracking();
    await this.#deps.platform.filterBridgedFrames();
  }

  /**
   * Schedules an update of the table's inactive copy of the rules, to run once the changes pause. If that update fails,
   * the next change starts by reading the kernel's table.
   */
  #alignLater(): void {
    this.cancelTimers();
    this.#cancelAlign = this.#deps.clock.after(
      alignAfterMs,
      () => void this.#enforcement.align().catch(() => ignoreError("policy-alignment-is-optional")),
    );
    this.#cancelRest = this.#deps.clock.after(restAfterMs, () => this.#listener.rest());
  }
}
