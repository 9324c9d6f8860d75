/**
 * Writes the state that features declare inside containers' network namespaces: routes, routing rules, sysctls and
 * nftables tables (features/containers/README.md#state-inside-a-container). Each feature describes what it needs in a
 * namespace by a *plan*. The router enters a namespace when a plan for it has changed, and once after each launch. It
 * does not watch a namespace for changes, because the namespace belongs to its container.
 */

import { isDeepStrictEqual } from "node:util";
import { BackgroundJobs } from "../../base/background-jobs.ts";
import type { InterfaceIn } from "../../host/containers/attached-interface.ts";
import { sandboxOf } from "../../host/containers/attachment.ts";
import { hostError } from "../../host/error.ts";
import type { KernelState } from "../../host/kernel/state.ts";
import type { NetnsIdentity } from "../../host/netns.ts";
import { atMost, coalesced } from "../../host/serialize.ts";
import type { EndpointChange, Feature } from "../feature.ts";
import type { ContainerKernel, Namespace } from "./container-kernel.ts";
import type { EndpointRow } from "./endpoint-row.ts";
import type { Rows } from "./endpoint-table.ts";
import type { JobOutcome } from "./life-cycle/effects.ts";

/** A feature's part of the state in each container's namespace. */
export interface NamespaceOwner<Plan = unknown> {
  /** Names the state in error messages, in the form "cannot set NAME in the container web". */
  readonly name: string;
  /** Whether the row must have this state. If the kernel then refuses it, the request fails and no port opens. */
  isRequiredBy?(row: EndpointRow): boolean;
  /** If true, the preferred state of `states` is retried after the kernel has accepted only a fallback. */
  readonly retriesAfterFallback?: boolean;
  /**
   * Returns plain data that determines the state for the rows of one namespace, or undefined if the feature needs
   * nothing there. The state is rewritten when the plan changes. This function must be cheap.
   */
  plan(rows: readonly EndpointRow[]): Plan | undefined;
  /**
   * Returns false while the feature does not know its plans yet. An undefined plan then leaves the state of an earlier
   * router in place.
   */
  isReady?(): boolean;
  /**
   * Returns the preferred state for a plan, followed by fallbacks in case the kernel refuses it. Without a plan, return
   * a state that has only `claims`, which say which kernel objects the feature manages. Those objects are then removed.
   */
  states(plan: Plan | undefined, entered: Entered): readonly KernelState[] | Promise<readonly KernelState[]>;
  /**
   * A shortcut for frequent changes: turns the state of `before`, which the namespace has, into that of `plan` without
   * reading its interfaces. If it resolves to false, the whole state is written. Otherwise `finish` and `written` are
   * not called. It must not reject.
   */
  update?(before: Plan, plan: Plan, namespace: Namespace): Promise<boolean>;
  /** Called when the kernel has accepted a state. If it throws, the write counts as failed. */
  finish?(plan: Plan | undefined, entered: Entered): Promise<void>;
  /** Called after each attempt to write the state. A feature that defines it must report failures itself. */
  written?(plan: Plan | undefined, rows: readonly EndpointRow[], result: WriteResult): void | Promise<void>;
}

/** A namespace that the router has entered, with its current interfaces. */
export interface Entered extends Namespace {
  /** The weave interfaces that are in the namespace and up, keyed by port. */
  readonly interfaces: ReadonlyMap<string, InterfaceIn<EndpointRow>>;
}

export interface WriteResult {
  /** Whether the kernel has accepted the preferred state or a fallback. */
  readonly isWritten: boolean;
  /** Why the preferred state could not be written. */
  readonly refusal?: string | undefined;
}

interface Visit {
  /** The rows whose interfaces are in the namespace, or will be moved there. */
  readonly rows: readonly EndpointRow[];
  /** Undefined if the namespace exists, but the router has no path by which to enter it. */
  readonly entered: Entered | undefined;
}

const hiddenText =
  "the router cannot find a process or file for the container's network namespace. Restart the container";

/**
 * Stored in place of a plan when the router does not know which state of a feature a namespace has. It forces a
 * rewrite.
 */
const unknown = Symbol();
/**
 * Stored in place of a plan during a write. With the old plan there, a change back to that plan would seem to need no
 * visit, and the namespace would keep the state of the write.
 */
const writing = Symbol();
/**
 * The maximum number of namespaces that are updated concurrently when a change affects many containers. Without a
 * limit, a starting container would have to wait for all these updates.
 */
const visitsAtOnce = 4;

export class Namespaces implements Feature {
  readonly name = "containers' namespaces";
  /** The updates that concern many containers. Most of them wait in `#limited`, outside the endpoint machine. */
  readonly visits = new BackgroundJobs("the state inside containers");
  readonly #rows: Rows;
  readonly #kernel: ContainerKernel;
  readonly #configure: (port: string) => Promise<void>;
  readonly #owners: NamespaceOwner[] = [];
  /** For each port, the plan of each feature that was last written into its namespace. */
  readonly #written = new Map<string, Map<NamespaceOwner, unknown>>();
  /** The `namespaceKeysOf` each row at its last change, keyed by port. They lead to a namespace that a row has left. */
  readonly #lastKeys = new Map<string, readonly string[]>();
  readonly #limited = atMost(visitsAtOnce);
  /** The updates of namespaces that wait for a free slot in `#limited`, keyed by port. */
  readonly #queued = new Map<string, Promise<void>>();
  /** The paths of the host's network namespaces by their identity, as of the last listing. */
  #listed: ReadonlyMap<NetnsIdentity, string> = new Map();
  readonly #list = coalesced(async () => {
    this.#listed = await this.#kernel.namespacesByIdentity();
  });
  /** An index of the rows in `of`, keyed both by Docker's sandbox key and by the identity of their namespace. */
  #index: { readonly of: readonly EndpointRow[]; readonly rows: ReadonlyMap<string, EndpointRow[]> } | undefined;
  #state: "new" | "running" | "closed" = "new";

  /** @param configure must call `reconcile` for the port in the container's queue, and call it again after a failure */
  constructor(rows: Rows, kernel: ContainerKernel, configure: (port: string) => Promise<void>) {
    this.#rows = rows;
    this.#kernel = kernel;
    this.#configure = configure;
    for (const row of rows.all()) this.#lastKeys.set(row.hostInterface, namespaceKeysOf(row));
    rows.watch((change) => this.#rowsChanged(change));
  }

  /**
   * Registers a feature's state; call it before the features begin. Returns a function to call when the feature's plans
   * may have changed although no row has. That function resolves after one attempt for each affected container. Do not
   * await it in a hook, because hooks run in a container's queue.
   */
  declare<Plan>(owner: NamespaceOwner<Plan>): () => Promise<unknown> {
    this.#owners.push(owner);
    this.#note(this.#rows.all(), owner, unknown);
    return () => this.#visitOutdated([owner]);
  }

  /** Starts to write into namespaces. Call it after all features that declare state have begun. */
  begin(): void {
    this.#state = "running";
    this.revisit();
  }

  /** Updates the namespaces whose plans have changed. Call it after a change that can affect any feature's plans. */
  revisit(): void {
    void this.#visitOutdated(this.#owners);
  }

  close(): void {
    this.#state = "closed";
  }

  /**
   * Schedules a rewrite of all state in the port's namespace. Call it when the namespace may have lost state, or is
   * about to.
   */
  invalidate(port: string): void {
    const written = this.#written.get(port) ?? new Map();
    for (const [owner, plan] of written) if (plan !== undefined) written.set(owner, unknown);
    void this.#configure(port);
  }

  /**
   * Writes the outdated state of all features into the port's namespace. Call it in the container's queue.
   * @throws HOST_NETLINK_REFUSED if a required state (`isRequiredBy`) cannot be written
   */
  async reconcile(port: string): Promise<JobOutcome> {
    const row = this.#rows.get(port);
    const group = row === undefined || this.#state === "closed" ? [] : this.#sharingWith(row);
    const outdated = this.#owners.filter((owner) => this.#isOutdated(owner, group));
    if (row === undefined || outdated.length === 0) return { isDone: true };
    if (outdated.length === 1 && (await this.#update(outdated[0] as NamespaceOwner, row, group)))
      return { isDone: true };
    const visit = await this.#enter(row, group);
    if (visit === undefined) {
      // The namespace cannot be entered, so mark its state as unknown, which forces a later rewrite. Docker adds the
      // first routes itself, and they must be removed even if the feature has no plan any more by then.
      for (const owner of this.#owners) if (owner.plan(group) !== undefined) this.#note([row], owner, unknown);
      return { isDone: true };
    }
    const failures: { readonly owner: NamespaceOwner; readonly text: string }[] = [];
    for (const owner of this.#owners) {
      const refusal = this.#isOutdated(owner, visit.rows) ? await this.#write(owner, visit) : undefined;
      if (refusal) failures.push({ owner, text: `cannot set ${owner.name} in container ${row.name}: ${refusal}` });
    }
    const fatal = failures.find(({ owner }) => owner.isRequiredBy?.(row));
    if (fatal !== undefined) throw hostError("HOST_NETLINK_REFUSED", fatal.text, { container: row.name });
    return { isDone: failures.length === 0, problem: failures.find(({ owner }) => !owner.written)?.text };
  }

  /** Tries the feature's shortcut (`NamespaceOwner.update`). Returns whether the namespace has the current plan now. */
  async #update(owner: NamespaceOwner, row: EndpointRow, group: readonly EndpointRow[]): Promise<boolean> {
    const before = this.#writtenTo(row, owner);
    const allHave = (plan: unknown) => group.every((sharing) => this.#writtenTo(sharing, owner) === plan);
    if (owner.update === undefined || before === undefined || before === unknown || before === writing) return false;
    const namespace = await this.#find(row);
    const plan = owner.plan(group);
    if (namespace === undefined || plan === undefined || !allHave(before)) return false;
    this.#note(group, owner, writing);
    // `invalidate` may be called meanwhile.
    if (!(await owner.update(before, plan, namespace)) || !allHave(writing)) return false;
    this.#note(group, owner, plan);
    return true;
  }

  /** Writes one feature's state into a namespace. Returns the reason if that failed, and otherwise undefined. */
  async #write(owner: NamespaceOwner, { rows, entered }: Visit): Promise<string | undefined> {
    const plan = owner.plan(rows);
    const hidden = { isWritten: plan === undefined, refusal: plan === undefined ? undefined : hiddenText };
    this.#note(rows, owner, writing);
    const result = entered === undefined ? hidden : await this.#writeFirstAccepted(owner, plan, entered);
    const isDone = owner.retriesAfterFallback ? result.refusal === undefined : result.isWritten;
    const wasInvalidated = rows.some((row) => this.#writtenTo(row, owner) === unknown);
    this.#note(rows, owner, isDone && !wasInvalidated ? plan : unknown);
    await owner.written?.(plan, rows, result);
    return isDone ? undefined : result.refusal;
  }

  async #writeFirstAccepted(owner: NamespaceOwner, plan: unknown, entered: Entered): Promise<WriteResult> {
    let states: readonly KernelState[];
    try {
      states = await owner.states(plan, entered);
    } catch (error) {
      return { isWritten: false, refusal: (error as Error).message };
    }
    let refusal: string | undefined;
    for (const state of states) {
      const failure = await this.#kernel
        .writeInside(entered.netns, owner.name, state)
        .then(() => owner.finish?.(plan, entered))
        .catch((error: Error) => error);
      if (!failure) return { isWritten: true, refusal };
      refusal ??= failure.message;
    }
    return { isWritten: refusal === undefined, refusal };
  }

  /**
   * Finds the row's namespace and its interfaces. Returns undefined if the container has exited, or Docker has not
   * created its namespace yet.
   */
  async #enter(row: EndpointRow, group: readonly EndpointRow[]): Promise<Visit | undefined> {
    const namespace = await this.#find(row);
    if (namespace === undefined) {
      const exists = row.inside && (await this.#kernel.locatePort(row.hostInterface)) === "in a container";
      return exists ? { rows: group, entered: undefined } : undefined;
    }
    const found = await this.#kernel.interfacesIn(namespace.netns, group);
    // Leave out rows whose interface is not here. A new namespace may reuse the identity of a deleted one whose rows
    // are still in the table.
    const rows = group.filter((sharing) => !sharing.inside || found.some(({ attachment }) => attachment === sharing));
    const interfaces = new Map(found.filter(({ isUp }) => isUp).map((link) => [link.attachment.hostInterface, link]));
    return rows.includes(row) ? { rows, entered: { ...namespace, interfaces } } : undefined;
  }

  async #find(row: EndpointRow): Promise<Namespace | undefined> {
    const key = sandboxOf(row);
    const ofSandbox = key === undefined ? undefined : await this.#kernel.namespaceOfSandbox(key);
    if (ofSandbox !== undefined || row.inside === undefined) return ofSandbox;
    const { identity, netns } = row.inside;
    const verified = async (path: string | undefined) => {
      const namespace = path === undefined ? undefined : await this.#kernel.namespaceAt(path);
      return namespace?.identity === identity ? namespace : undefined;
    };
    const known = (await verified(netns)) ?? (await verified(this.#listed.get(identity)));
    if (known !== undefined) return known;
    // The recorded path of the namespace is gone, because it belonged to a process or to a plugin's open file. Search
    // all namespaces for the one with the row's identity.
    await this.#list();
    return verified(this.#listed.get(identity));
  }

  #rowsChanged({ put, removed }: EndpointChange<EndpointRow>): void {
    const left = [...removed, ...put.filter((row) => namespaceKeysOf(row).length === 0)];
    for (const { hostInterface } of left) this.#written.delete(hostInterface);
    const lostKeys = [
      ...removed.flatMap(namespaceKeysOf),
      ...put.flatMap((row) =>
        (this.#lastKeys.get(row.hostInterface) ?? []).filter((key) => !namespaceKeysOf(row).includes(key)),
      ),
    ];
    for (const row of put) this.#lastKeys.set(row.hostInterface, namespaceKeysOf(row));
    for (const { hostInterface } of removed) this.#lastKeys.delete(hostInterface);
    if (this.#state !== "running") return;
    // `#configure` waits in the container's queue, so the plans are compared after the request that changed the rows
    // has finished.
    const concerned = [
      ...put.filter((row) => namespaceKeysOf(row).length > 0),
      // Include the removed rows, so that the pending retries for their ports end.
      ...removed,
      // A row can leave its namespace long before it is removed. The plans of the rows that stay there change too.
      ...this.#rowsWith(lostKeys),
    ];
    for (const { hostInterface } of concerned) void this.#configure(hostInterface);
  }

  /** Updates each namespace in which the state of one of these features is outdated. O(rows). */
  #visitOutdated(owners: readonly NamespaceOwner[]): Promise<unknown> {
    const rows = this.#state === "running" ? this.#rows.all() : [];
    const outdated = rows.filter((row) => owners.some((owner) => this.#isOutdated(owner, this.#sharingWith(row))));
    const visit = async (port: string) => {
      // Yield once, so that `getOrInsertComputed` has stored this call's promise before the next line deletes it.
      await Promise.resolve();
      this.#queued.delete(port);
      return this.#configure(port);
    };
    const done = Promise.all(
      outdated.map(({ hostInterface: port }) =>
        this.#queued.getOrInsertComputed(port, () => this.#limited(() => visit(port))),
      ),
    );
    if (outdated.length > 0) this.visits.add(done);
    return done;
  }

  #isOutdated(owner: NamespaceOwner, rows: readonly EndpointRow[]): boolean {
    const plan = owner.plan(rows);
    if (plan === undefined && owner.isReady?.() === false) return false;
    return rows.some((row) => !isDeepStrictEqual(this.#writtenTo(row, owner), plan));
  }

  #writtenTo({ hostInterface }: EndpointRow, owner: NamespaceOwner): unknown {
    return this.#written.get(hostInterface)?.get(owner);
  }

  #note(rows: readonly EndpointRow[], owner: NamespaceOwner, plan: unknown): void {
    for (const { hostInterface: port } of rows)
      if (this.#rows.get(port) !== undefined) this.#written.getOrInsertComputed(port, () => new Map()).set(owner, plan);
  }

  /** Returns all rows that share this row's namespace, ordered by port. Empty if the row has no namespace yet. */
  #sharingWith(row: EndpointRow): readonly EndpointRow[] {
    return this.#rowsWith(namespaceKeysOf(row));
  }

  /** Returns all rows of the namespaces that have one of these keys, ordered by port. */
  #rowsWith(keys: readonly string[]): readonly EndpointRow[] {
    if (keys.length === 0) return [];
    const all = this.#rows.all();
    if (this.#index?.of !== all) {
      const rows = new Map<string, EndpointRow[]>();
      for (const listed of all)
        for (const name of namespaceKeysOf(listed)) rows.getOrInsertComputed(name, () => []).push(listed);
      this.#index = { of: all, rows };
    }
    const direct = (names: readonly string[]) => names.flatMap((name) => this.#index?.rows.get(name) ?? []);
    // Look up the related rows, and then the rows related to those. A row of `weave attach` has no sandbox key and a
    // new Docker row has no namespace identity yet, so only a third row with both keys links the two.
    const related = new Set(direct(direct(keys).flatMap(namespaceKeysOf)));
    return [...related].sort((a, b) => (a.hostInterface < b.hostInterface ? -1 : 1));
  }
}

/** Returns the container's interface that belongs to a port. @throws if the interface is down or missing */
export function containerInterfaceOf({ interfaces }: Entered, port: string): InterfaceIn<EndpointRow> {
  const found = interfaces.get(port);
  if (found === undefined)
    throw new Error("a weave interface in the container is down. Bring the interface up, or restart the container");
  return found;
}

/** Returns the known identifiers of a row's namespace: Docker's sandbox key, and the namespace's identity. */
function namespaceKeysOf(row: EndpointRow): readonly string[] {
  return [sandboxOf(row), row.inside?.identity].filter((key) => key !== undefined);
}
