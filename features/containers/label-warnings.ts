/**
 * Warns of labels that weave can neither enforce nor reject, because Docker and podman ask their plugin only about
 * containers on its networks. A job may be gone before anyone looks, so the warning about `weave.egress` is logged at
 * once and stored for a day (README.md#labels-without-effect).
 */
import type { RunPaths } from "../../api/paths.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { jsonIn } from "../../base/json/values.ts";
import { abridged } from "../../base/lists.ts";
import { event } from "../../base/machine.ts";
import { setLatest } from "../../base/maps.ts";
import type { Millis } from "../../base/time.ts";
import type { EndpointsView, Feature, FeatureContext } from "../feature.ts";
import { egressLabel } from "./allowlist.ts";
import type { FollowedRuntime } from "./container-spec.ts";
import { type EndpointRow, sharesLabels, visibleContainerId } from "./endpoint-row.ts";
import type { HostAllowlists } from "./host-allowlists.ts";
import { bypassWarnings, type ExaminedContainer, unenforcedReason, unknownNetworkReason } from "./label-gaps.ts";
import { shareLabel, unsharedWarning } from "./shared-labels.ts";
import { keptAfterRemovalMs, type StoredContainers } from "./stored-containers.ts";

interface Deps extends Pick<FeatureContext, "store" | "event"> {
  readonly endpoints: EndpointsView<EndpointRow>;
  readonly stored: Pick<StoredContainers, "get">;
  readonly allowlists: Pick<HostAllowlists, "of">;
  readonly paths: Pick<RunPaths, "socket" | "discovery">;
  /** The wall clock, in milliseconds since the Unix epoch. */
  readonly unixMs: () => number;
}

/** A runtime's event about the start of a container. */
export interface ContainerStart {
  readonly id: string;
  readonly name: string;
  /** In milliseconds since the Unix epoch. */
  readonly atMs: number;
}

/** A network that has the label `weave.egress` and another driver than weave. */
export interface StrayNetwork {
  readonly id: string;
  readonly name: string;
  readonly driver: string;
}

/** A container or network whose label `weave.egress` has no effect. */
interface Finding {
  readonly id: string;
  readonly name: string;
  readonly kind: "container" | "network";
  /** Where the label has no effect and what to do, as the end of a sentence. */
  readonly reason: string;
}

interface Report extends Finding {
  /** When the container started or the router found it, in milliseconds since the Unix epoch. */
  readonly atMs: number;
}

interface State {
  /** The oldest report comes first. */
  readonly reports: readonly Report[];
  /** For each runtime that has been watched, the time up to which its starts were checked. */
  readonly checkedUntilMs: Partial<Record<FollowedRuntime, number>>;
}

type RowsOf = (id: string) => readonly EndpointRow[];

const storeKey = "label-warnings";
export const reportKeptMs: Millis = 24 * 3_600_000;
export const reportsMax = 100;
const namesShown = 5;
/** How many containers are remembered so that their warnings are not logged twice. */
const loggedMax = 1_024;

export class LabelWarnings implements Feature {
  readonly name = "label warnings";
  readonly warningKind = "containers";
  readonly #deps: Deps;
  readonly #containers = new Map<FollowedRuntime, ReadonlyMap<string, ExaminedContainer>>();
  readonly #networks = new Map<FollowedRuntime, readonly Finding[]>();
  /** The warnings that were last logged for each container, by id. */
  readonly #logged = new Map<string, readonly string[]>();
  #state: State;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#state = (jsonIn(deps.store.get(storeKey)) as State | undefined) ?? { reports: [], checkedUntilMs: {} };
  }

  /** Adds a runtime. The caller keeps `containers`, which is keyed by id, up to date. */
  follow(runtime: FollowedRuntime, containers: ReadonlyMap<string, ExaminedContainer>): void {
    this.#containers.set(runtime, containers);
  }

  /** Whether this router or an earlier one has called `resume` for the runtime. */
  hasWatched(runtime: FollowedRuntime): boolean {
    return this.#state.checkedUntilMs[runtime] !== undefined;
  }

  /**
   * Returns the time after which the runtime's past starts are still unchecked, in milliseconds since the Unix epoch.
   * Starts before the host's first router do not count, nor those so old that the host has forgotten their containers.
   */
  resume(runtime: FollowedRuntime): number {
    const now = this.#deps.unixMs();
    if (!this.hasWatched(runtime)) this.#save({ checkedUntilMs: { ...this.#state.checkedUntilMs, [runtime]: now } });
    return Math.max(this.#state.checkedUntilMs[runtime] ?? now, now - keptAfterRemovalMs);
  }

  /**
   * Checks the start of a container that has the label `weave.egress`.
   * @param container undefined if the container was removed before it could be inspected
   */
  started(runtime: FollowedRuntime, start: ContainerStart, container: ExaminedContainer | undefined): void {
    const hasRunOnWeave = this.#deps.stored.get(start.id)?.leaseKey !== undefined;
    const reasonIfRemoved = hasRunOnWeave ? undefined : unknownNetworkReason;
    const reason = container ? this.#reasonOf(runtime, container, this.#rowsById()) : reasonIfRemoved;
    if (reason !== undefined) this.#record({ ...start, kind: "container", reason });
    this.skip(runtime, start);
  }

  /** Notes that a start needs no check, so that the next router does not check it either. */
  skip(runtime: FollowedRuntime, { atMs }: ContainerStart): void {
    const { checkedUntilMs } = this.#state;
    this.#save({ checkedUntilMs: { ...checkedUntilMs, [runtime]: Math.max(atMs, checkedUntilMs[runtime] ?? 0) } });
  }

  /** Logs the new warnings about a container. Call it after each inspection. */
  inspected(runtime: FollowedRuntime, container: ExaminedContainer): void {
    if (!container.isRunning) return;
    const { id, name } = container;
    const rowsOf: RowsOf = (wanted) => this.#deps.endpoints.all().filter((row) => visibleContainerId(row) === wanted);
    const reason = this.#reasonOf(runtime, container, rowsOf);
    if (reason !== undefined) this.#recordOnce({ id, name, kind: "container", reason });
    this.#log(id, this.#bypassesOf(runtime, container, rowsOf));
  }

  /** Takes all networks of a runtime on which the label has no effect, and logs the new ones. */
  setStrayNetworks(runtime: FollowedRuntime, networks: readonly StrayNetwork[]): void {
    const findings = networks.map(({ id, name, driver }): Finding => {
      const reason = `with the ${driver} driver. Create the network with the weave driver`;
      return { id, name, kind: "network", reason };
    });
    this.#networks.set(runtime, findings);
    for (const finding of findings) this.#recordOnce(finding);
  }

  /** O(containers). */
  warnings(): readonly string[] {
    const rowsOf = this.#rowsById();
    const networks = [...this.#networks.values()].flat();
    const present = new Set(networks.map(({ id }) => id));
    const current = [...this.#containers].flatMap(([runtime, containers]) =>
      [...containers.values()].flatMap((container) => {
        const { id, name, isRunning, isOnWeave, labels } = container;
        if (!isRunning) return [];
        const reason = this.#reasonOf(runtime, container, rowsOf);
        if (reason !== undefined) present.add(id);
        const isUnshared = labels[shareLabel] === "true" && !isOnWeave && !rowsOf(id).some(sharesLabels);
        return [
          ...(reason === undefined ? [] : [unenforcedWarning({ id, name, kind: "container", reason })]),
          ...this.#bypassesOf(runtime, container, rowsOf),
          ...(isUnshared ? [unsharedWarning(name)] : []),
        ];
      }),
    );
    const reports = this.#keptReports();
    const overflow = `only the ${reportsMax} most recent containers and networks whose ${egressLabel} label had no effect are listed. To see all of them, search the router's log for egress-not-enforced`;
    return [
      ...networks.map(unenforcedWarning),
      ...current,
      ...pastWarnings(reports.filter(({ id }) => !present.has(id))),
      ...(reports.length === reportsMax ? [overflow] : []),
    ];
  }

  #rowsById(): RowsOf {
    const rows = Map.groupBy(this.#deps.endpoints.all(), visibleContainerId);
    return (id) => rows.get(id) ?? [];
  }

  #reasonOf(runtime: FollowedRuntime, container: ExaminedContainer, rowsOf: RowsOf): string | undefined {
    if (container.labels[egressLabel] === undefined) return undefined;
    const holder = this.#holderOf(runtime, container);
    if (holder === undefined) return unenforcedReason(container);
    const rows = rowsOf(holder.id);
    // The rows of a podman pod have the pod's name, which users know better than that of its infra container.
    const name = rows[0]?.name ?? holder.name;
    return unenforcedReason(container, { name, isRestricted: this.#deps.allowlists.of(rows).length > 0 });
  }

  #bypassesOf(runtime: FollowedRuntime, container: ExaminedContainer, rowsOf: RowsOf): readonly string[] {
    const { id } = this.#holderOf(runtime, container) ?? container;
    const allowlists = this.#deps.allowlists.of(rowsOf(id)).map(({ entries }) => entries);
    return bypassWarnings(container, runtime, allowlists, this.#deps.paths);
  }

  /** Returns the running container that owns the network namespace which this container shares, if there is one. */
  #holderOf(runtime: FollowedRuntime, container: ExaminedContainer): ExaminedContainer | undefined {
    // A container can name one that shares a third container's namespace. Each names an older one, so this ends.
    const named = this.#containers.get(runtime)?.get(container.networkHolder ?? "");
    if (!named?.isRunning || named.createdAtMs >= container.createdAtMs) return undefined;
    return named.networkHolder === undefined ? named : this.#holderOf(runtime, named);
  }

  #keptReports(): readonly Report[] {
    const now = this.#deps.unixMs();
    return this.#state.reports.filter(({ atMs }) => Math.abs(now - atMs) < reportKeptMs);
  }

  #recordOnce(finding: Finding): void {
    if (this.#keptReports().some(({ id, reason }) => id === finding.id && reason === finding.reason)) return;
    this.#record({ ...finding, atMs: this.#deps.unixMs() });
    this.#save({});
  }

  /** Logs the report and adds it to the state, which the caller must save. */
  #record(report: Report): void {
    this.#log(`${report.id} label`, [unenforcedWarning(report)]);
    const others = this.#keptReports().filter(({ id }) => id !== report.id);
    this.#state = { ...this.#state, reports: [...others, report].slice(-reportsMax) };
  }

  #log(key: string, warnings: readonly string[]): void {
    if (warnings.length === 0) return;
    for (const reason of warnings)
      if (!this.#logged.get(key)?.includes(reason)) this.#deps.event(event("warn", "egress-not-enforced", { reason }));
    setLatest(this.#logged, key, warnings, loggedMax);
  }

  #save(changes: Partial<State>): void {
    this.#state = { ...this.#state, ...changes };
    try {
      this.#deps.store.write([{ key: storeKey, value: Buffer.from(JSON.stringify(this.#state)) }]);
    } catch {
      // With a full disk, the warnings last only as long as this router.
      ignoreError("label-warnings-are-not-stored");
    }
  }
}

function unenforcedWarning({ kind, name, reason }: Finding): string {
  return `${kind} ${name} has the ${egressLabel} label, which has no effect ${reason}`;
}

/** Returns one warning for all reports with the same reason, because a CI runner repeats its mistake for each job. */
function pastWarnings(reports: readonly Report[]): readonly string[] {
  const groups = Map.groupBy(reports.toReversed(), ({ reason }) => reason);
  return Array.from(groups.values(), (alike) => {
    const { kind, reason, atMs } = alike[0] as Report;
    const names = [...new Set(alike.map(({ name }) => name))];
    const subject = `${kind}${names.length > 1 ? "s" : ""} ${abridged(names, namesShown)}`;
    const verb = kind === "container" ? "ran with" : "had";
    const end = new Date(atMs + reportKeptMs).toISOString().replace(/T(\d\d:\d\d).*/, " $1 UTC");
    return `${subject} ${verb} the ${egressLabel} label, which has no effect ${reason}. This warning expires at ${end}`;
  });
}
