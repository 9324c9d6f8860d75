/**
 * Finds podman's running containers whose label `weave.egress` has no effect, because they are on no weave network.
 * podman must be asked for them, because it calls the plugin only for containers on weave's networks.
 */
import { ignoring } from "../../base/error.ts";
import type { PodmanProgram } from "../../host/runtimes/podman.ts";
import type { Task } from "../../host/system/periodic.ts";
import { allowlistOf, egressLabel, unenforcedWarning } from "../containers/allowlist.ts";
import { type EndpointRow, idOf } from "../containers/endpoint-row.ts";
import type { EndpointsView } from "../feature.ts";

const checkEveryMs = 5_000;

export class StrayLabels {
  readonly task: Task = { everyMs: checkEveryMs, run: () => this.#check() };
  readonly #podman: PodmanProgram;
  readonly #endpoints: EndpointsView<EndpointRow>;
  /** The value of `PodmanProgram.monitors` at the last query. It changes when a container starts or exits. */
  #monitors = "";
  #labelled: readonly { readonly id: string; readonly name: string }[] = [];

  constructor(podman: PodmanProgram, endpoints: EndpointsView<EndpointRow>) {
    this.#podman = podman;
    this.#endpoints = endpoints;
  }

  warnings(): readonly string[] {
    const guarded = this.#endpoints.all().filter((row) => row.runtime?.kind === "podman" || allowlistOf(row));
    const ids = new Set(guarded.map(idOf));
    return this.#labelled.filter(({ id }) => !ids.has(id)).map(({ name }) => unenforcedWarning(name));
  }

  /**
   * Lists the labelled containers. It runs podman only after a container has started or exited, and never on a host
   * without podman containers.
   */
  async #check(): Promise<void> {
    const monitors = this.#podman.monitors();
    if (monitors === this.#monitors) return;
    const words = ["ps", "--no-trunc", `--filter=label=${egressLabel}`, "--format={{.ID}} {{.Names}}"];
    // Ignore a missing podman command: `monitors` also sees CRI-O's containers, which have the same monitor processes.
    // After any other error the task is repeated.
    const listed = monitors === "" ? undefined : await this.#podman.run(words).catch(ignoring("HOST_COMMAND_MISSING"));
    const lines = listed?.stdout.split("\n").filter((line) => line !== "") ?? [];
    this.#monitors = monitors;
    this.#labelled = lines.map((line) => line.split(" ")).map(([id = "", name = id]) => ({ id, name }));
  }
}
