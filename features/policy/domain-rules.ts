/** Keeps the kernel's rules of one policy domain in step with its objects. A failure here does not hold up the other domain's rules. */
import { ignoreError } from "../../base/ignored-errors.ts";
import { abridged, areSameItems } from "../../base/lists.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import type { KernelChanges } from "../../host/kernel/watch.ts";
import { coalesced } from "../../host/serialize.ts";
import { rangesOf } from "../../ipam-crdt/range.ts";
import { type Compiled, Compiler } from "./compiler/compile.ts";
import type { PolicyDeps, PolicyKernel } from "./deps.ts";
import { guardedFactsOf } from "./group-guard.ts";
import { type Snapshot, snapshotOf } from "./judge.ts";
import { policyTables } from "./listing.ts";
import type { Cluster } from "./objects/cluster.ts";
import type { PolicyDomain } from "./policy-domain.ts";

const alignAfterMs: Millis = 100;
/** Collecting the garbage of changes takes as long as applying one, so it waits for a pause. */
const restAfterMs: Millis = 2_000;

/** The names under which the reconciler knows each domain's guards. */
const owners = { mesh: "policy", kubernetes: "pod policy" };

interface Listener {
  /** New rules are in force. */
  enforced(): void;
  /** A burst of changes has ended. */
  rest(): void;
  /** Bridged frames must pass connection tracking. They do so when this has resolved. */
  beforeTracking(): Promise<void>;
}

export class DomainRules {
  /** In force when it returns. @throws HOST_NFTABLES_REFUSED, HOST_REQUIREMENT_MISSING */
  readonly reconcile = coalesced(() => this.#enforce());
  /** The rules in force, and the objects from which they were compiled. */
  compiled: Compiled | undefined;
  snapshot: Snapshot;
  resolved: Cluster["resolved"];
  /** Why the last reconciliation failed. */
  problem: string | undefined;
  readonly #domain: PolicyDomain;
  readonly #deps: PolicyDeps;
  readonly #kernel: PolicyKernel;
  readonly #listener: Listener;
  readonly #enforcement: ReturnType<PolicyKernel["enforcementOf"]>;
  readonly #compiler = new Compiler();
  /** The cache keys of the rows whose guards are in force. */
  #guarded: readonly string[] | undefined;
  #cancelAlign = () => {};
  #cancelRest = () => {};

  constructor(domain: PolicyDomain, deps: PolicyDeps, kernel: PolicyKernel, listener: Listener) {
    this.#domain = domain;
    this.#deps = deps;
    this.#kernel = kernel;
    this.#listener = listener;
    this.#enforcement = kernel.enforcementOf(policyTables[domain.source]);
    this.snapshot = snapshotOf(domain.objects);
  }

  /** A policy of this domain selects an endpoint of this host. */
  get isFiltering(): boolean {
    return (this.compiled?.rules.size ?? 0) > 0;
  }

  /** About the endpoints whose rules the compiler has cut off. */
  warnings(): readonly string[] {
    if (!this.compiled?.cut.length) return [];
    return [
      `the policies of ${abridged(this.compiled.cut, 3)} have too many rules, so the last rules are not applied, and connections that no earlier rule allows may be refused. Merge rules, or select fewer containers with each policy`,
    ];
  }

  /** Leaves a failure to `retry`. */
  reconcileOrRetry(): Promise<void> {
    return this.reconcile().catch(() => ignoreError("policy-is-retried"));
  }

  async retry(): Promise<void> {
    try {
      if (this.problem !== undefined) await this.reconcile();
      await this.#filterBridgedFrames();
    } catch (error) {
      this.#fails(error as Error);
    }
  }

  /** Writes all rules again. @throws as `reconcile` */
  async rewrite(): Promise<void> {
    await this.#enforcement.doubt();
    await this.reconcile();
  }

  async restore(changed: KernelChanges): Promise<void> {
    const { source } = this.#domain;
    if (!changed.table(policyTables[source].name)) return;
    await this.rewrite();
    if (this.isFiltering) this.#deps.event(event("warn", "kernel-restored", { owner: owners[source] }));
  }

  /** New connections by counter. Undefined: the kernel's counters cannot be read. */
  async counts(): Promise<ReadonlyMap<string, number> | undefined> {
    return this.isFiltering ? this.#enforcement.counts().catch(() => undefined) : new Map();
  }

  cancelTimers(): void {
    this.#cancelAlign();
    this.#cancelRest();
  }

  async #enforce(): Promise<void> {
    const domain = this.#domain;
    try {
      domain.place();
      domain.objects.setPodRanges(rangesOf(this.#deps.ipam()));
      domain.objects.followHosts();
      if (!domain.keepsEarlierRules) await this.#write();
      await this.#filterBridgedFrames();
      if (this.problem !== undefined) this.#deps.event(event("info", "policy-in-force"));
      this.problem = undefined;
    } catch (error) {
      this.#fails(error as Error);
      throw error;
    }
  }

  async #write(): Promise<void> {
    const domain = this.#domain;
    const compiled = this.#compiler.compile(domain.objects);
    const [snapshot, { resolved }] = [snapshotOf(domain.objects), domain.objects];
    await this.#enforcement.enforce(compiled.rules);
    this.snapshot = snapshot;
    this.resolved = resolved;
    this.#listener.enforced();
    const ports = domain.guarded(compiled);
    // Comparing the tables would take longer, and most changes of a row do not concern them.
    const guarded = [...ports.closed.map(guardedFactsOf), "restricted", ...ports.restricted.map(guardedFactsOf)];
    if (this.#guarded === undefined || !areSameItems(guarded, this.#guarded)) {
      this.#guarded = undefined;
      await this.#deps.kernel.set(owners[domain.source], { tables: domain.guards(ports) });
      this.#guarded = guarded;
    }
    if (compiled.cut.length > 0 && compiled.cut.join() !== this.compiled?.cut.join())
      this.#deps.event(event("warn", "policy-too-long", { pods: compiled.cut.join(" ") }));
    this.compiled = compiled;
    this.#alignLater();
  }

  async #filterBridgedFrames(): Promise<void> {
    if (!this.#domain.alwaysFiltersBridge && !this.isFiltering) return;
    await this.#listener.beforeTracking();
    await this.#kernel.filterBridgedFrames();
  }

  /** Runs once changes have paused. After a failure the next change starts from the kernel's state. */
  #alignLater(): void {
    this.cancelTimers();
    this.#cancelAlign = this.#deps.clock.after(
      alignAfterMs,
      () => void this.#enforcement.align().catch(() => ignoreError("policy-alignment-is-optional")),
    );
    this.#cancelRest = this.#deps.clock.after(restAfterMs, () => this.#listener.rest());
  }

  /** Reports the failure until a later reconciliation succeeds. */
  #fails({ message }: Error): void {
    if (message !== this.problem) this.#deps.event(event("error", "policy-not-enforced", { reason: message }));
    this.problem = message;
  }
}
