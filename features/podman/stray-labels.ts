/** Finds podman's running containers whose label `weave.egress` has no effect. The plugin never hears of containers on other networks. */
import { ignoring } from "../../base/error.ts";
import type { Task } from "../../host/periodic.ts";
import type { PodmanProgram } from "../../host/podman.ts";
import { allowlistOf, egressLabel, unenforcedWarning } from "../containers/allowlist.ts";
import { type EndpointRow, idOf } from "../containers/endpoint-row.ts";
import type { EndpointsView } from "../feature.ts";

const checkEveryMs = 5_000;

export class StrayLabels {
  readonly task: Task = { everyMs: checkEveryMs, run: () => this.#check() };
  readonly #podman: PodmanProgram;
  readonly #endpoints: EndpointsView<EndpointRow>;
  /** `PodmanProgram.monitors` when podman was asked last. */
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

  /** podman runs only after a container has started or ended, and never on a host without its containers. */
  async #check(): Promise<void> {
    const monitors = this.#podman.monitors();
    if (monitors === this.#monitors) return;
    const words = ["ps", "--no-trunc", `--filter=label=${egressLabel}`, "--format={{.ID}} {{.Names}}"];
    // CRI-O has the same monitors, and may run without podman. After other errors the task is repeated.
    const listed = monitors === "" ? undefined : await this.#podman.run(words).catch(ignoring("HOST_COMMAND_MISSING"));
    const lines = listed?.stdout.split("\n").filter((line) => line !== "") ?? [];
    this.#monitors = monitors;
    this.#labelled = lines.map((line) => line.split(" ")).map(([id = "", name = id]) => ({ id, name }));
  }
}
