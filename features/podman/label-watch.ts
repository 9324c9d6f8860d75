/**
 * Tells `LabelWarnings` about all of podman's networks and containers. podman must be asked for them, because it calls the plugin
 * only for containers on weave's networks. Its event log has those that have already exited.
 */
import { ignoring } from "../../base/error.ts";
import { setLatest } from "../../base/maps.ts";
import type { Millis } from "../../base/time.ts";
import type { PodmanProgram } from "../../host/runtimes/podman.ts";
import { idleMs, type Task } from "../../host/system/periodic.ts";
import { egressLabel } from "../containers/allowlist.ts";
import type { ExaminedContainer } from "../containers/label-gaps.ts";
import type { LabelWarnings } from "../containers/label-warnings.ts";
import type { PodmanAdapter } from "./adapter.ts";

/** How often podman is asked about changes that its database does not show, or if that is not at a usual place. */
const blindEveryMs: Millis = 60_000;
/** How far each read of the event log overlaps the last one. podman dates an event before it writes it. */
const overlapMs: Millis = 60_000;
/** How many calls of the plugin are remembered. Each must outlast the time until the next check. */
const joinedMax = 1_024;

export class LabelWatch {
  readonly task: Task = { everyMs: idleMs, run: () => this.#check() };
  readonly #podman: PodmanProgram;
  readonly #adapter: PodmanAdapter;
  readonly #warnings: LabelWarnings;
  readonly #unixMs: () => number;
  /** The running containers, by id. */
  readonly #running = new Map<string, ExaminedContainer>();
  /** The ids of the containers that podman has recently connected to weave. */
  readonly #joined = new Map<string, true>();
  /** The value of `PodmanProgram.monitors` at the last check. It changes when a container starts or exits. */
  #monitors = "";
  /** Identifies podman's state at the last check. */
  #version: string | undefined;
  #hasStrayNetworks = false;
  /** Where the next read of the event log begins, in milliseconds since the Unix epoch. */
  #sinceMs: number | undefined;
  /** The starts in the last read of the event log, each as its id and time. */
  #seen: ReadonlySet<string> = new Set();

  constructor(podman: PodmanProgram, adapter: PodmanAdapter, warnings: LabelWarnings, unixMs: () => number) {
    this.#podman = podman;
    this.#adapter = adapter;
    this.#warnings = warnings;
    this.#unixMs = unixMs;
    warnings.follow("podman", this.#running);
  }

  /** Notes a call of the plugin, which shows that this host uses podman. `id` is the container that is starting. */
  noteCall(id?: string): void {
    this.#sinceMs ??= this.#warnings.resume("podman");
    if (id !== undefined) setLatest(this.#joined, id, true, joinedMax);
  }

  /** Runs podman only after it has changed something, and never on a host that is not known to use it. */
  async #check(): Promise<void> {
    const monitors = this.#podman.monitors();
    const haveChanged = monitors !== this.#monitors;
    if (!haveChanged && !this.#warnings.hasWatched("podman")) return;
    // Ignore a missing podman command: `monitors` also sees CRI-O's containers, which have the same monitor processes.
    // After any other error the task is repeated.
    await this.#ask(haveChanged).catch(ignoring("HOST_COMMAND_MISSING"));
    this.#monitors = monitors;
  }

  async #ask(haveMonitorsChanged: boolean): Promise<void> {
    const database = await this.#podman.databaseVersion();
    // The removal of a network does not change the database.
    const isBlind = database === undefined || this.#hasStrayNetworks;
    const version = `${database} ${isBlind && Math.floor(this.#unixMs() / blindEveryMs)}`;
    if (version === this.#version && !haveMonitorsChanged) return;
    const networks = await this.#adapter.strayNetworks();
    this.#hasStrayNetworks = networks.length > 0;
    this.#warnings.setStrayNetworks("podman", networks);
    if (haveMonitorsChanged) await this.#readRunning();
    await this.#readStarts();
    this.#version = version;
  }

  async #readRunning(): Promise<void> {
    const { stdout } = await this.#podman.run(["ps", "--quiet", "--no-trunc"]);
    const ids = new Set(stdout.match(/\S+/g));
    for (const id of this.#running.keys()) if (!ids.has(id)) this.#running.delete(id);
    await this.#examine([...ids].filter((id) => !this.#running.has(id)));
  }

  async #examine(ids: readonly string[]): Promise<readonly ExaminedContainer[]> {
    const containers = await this.#adapter.examine(ids);
    for (const container of containers) if (container.isRunning) this.#running.set(container.id, container);
    for (const container of containers) this.#warnings.inspected("podman", container);
    return containers;
  }

  async #readStarts(): Promise<void> {
    const sinceMs = this.#sinceMs ?? this.#warnings.resume("podman");
    const nowMs = this.#unixMs();
    const starts = await this.#adapter.startsWithLabel(egressLabel, sinceMs);
    const keyOf = ({ id, atMs }: (typeof starts)[number]) => `${id} ${atMs}`;
    const fresh = starts.filter((start) => !this.#seen.has(keyOf(start)));
    const examined = await this.#examine([...new Set(fresh.map(({ id }) => id))]);
    for (const start of fresh) {
      const container = examined.find(({ id }) => id === start.id);
      // A short job on weave can be removed before the router has stored it.
      if (container === undefined && this.#joined.has(start.id)) this.#warnings.skip("podman", start);
      else this.#warnings.started("podman", start, container);
    }
    this.#seen = new Set(starts.map(keyOf));
    this.#sinceMs = Math.max(sinceMs, nowMs - overlapMs);
  }
}
