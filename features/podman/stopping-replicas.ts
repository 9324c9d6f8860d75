/**
 * Notices that podman has begun to stop a replica of a service. podman sends no event until the container has exited,
 * but it first saves the state `stopping`. So this file asks podman whenever its database has been modified
 * (features/containers/README.md#stopping-replicas).
 */
import { ignoreError } from "../../base/ignored-errors.ts";
import type { Clock, Millis } from "../../base/time.ts";
import type { PodmanProgram } from "../../host/runtimes/podman.ts";
import { type EndpointRow, isReplica, visibleContainerId } from "../containers/endpoint-row.ts";
import type { EndpointsView } from "../feature.ts";

interface Deps {
  readonly program: PodmanProgram;
  readonly endpoints: EndpointsView<EndpointRow>;
  readonly clock: Pick<Clock, "after">;
  /** Called with the id of each replica that has begun to stop. */
  stopping(id: string): void;
}

const checkEveryMs: Millis = 100;
/** How often podman is asked if its database is not at a usual place, and how long to wait after a failure. */
const blindEveryMs: Millis = 1_000;

export class StoppingReplicas {
  readonly #deps: Deps;
  /** The value of `PodmanProgram.databaseVersion` at the last query. */
  #version: string | undefined;
  #isRunning = false;
  #isClosed = false;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  begin(): void {
    this.#deps.endpoints.watch(() => this.#start());
    this.#start();
  }

  close(): void {
    this.#isClosed = true;
  }

  #replicas(): readonly EndpointRow[] {
    return this.#deps.endpoints.all().filter((row) => isReplica(row) && row.description?.runtime === "podman");
  }

  /** Checks in a loop for as long as podman runs a replica, so other hosts pay nothing. */
  #start(): void {
    if (this.#isRunning || this.#isClosed || this.#replicas().length === 0) return;
    this.#isRunning = true;
    const again = (pauseMs: Millis) =>
      this.#deps.clock.after(pauseMs, () => {
        this.#isRunning = false;
        this.#start();
      });
    void this.#check().then(again, () => {
      ignoreError("podman-is-asked-again");
      again(blindEveryMs);
    });
  }

  /** Returns the pause before the next check. */
  async #check(): Promise<Millis> {
    const { program } = this.#deps;
    const version = await program.databaseVersion();
    if (version !== undefined && version === this.#version) return checkEveryMs;
    const { stdout } = await program.run(["ps", "--all", "--no-trunc", "--format={{.State}} {{.ID}} {{.Pod}}"]);
    this.#version = version;
    const containers = stdout.split("\n").map((line) => line.split(" "));
    const stopping = containers.filter(([state]) => state?.toLowerCase() === "stopping");
    // A pod's interface belongs to its infra container, which stops last.
    const pods = new Set(stopping.flatMap(([, , pod]) => pod || []));
    const ids = new Set([...stopping, ...containers.filter(([, , pod = ""]) => pods.has(pod))].map(([, id]) => id));
    for (const row of this.#replicas())
      if (!row.isStopping && ids.has(visibleContainerId(row))) this.#deps.stopping(visibleContainerId(row));
    return version === undefined ? blindEveryMs : checkEveryMs;
  }
}
