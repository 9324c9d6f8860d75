/**
 * Finds podman's running containers whose label `weave.egress` or `weave.share-labels` has no effect, because they are
 * on no weave network. podman must be asked for them, because it calls the plugin only for containers on weave's networks.
 */
import { ignoring } from "../../base/error.ts";
import type { PodmanProgram } from "../../host/runtimes/podman.ts";
import type { Task } from "../../host/system/periodic.ts";
import { egressLabel, unenforcedWarning } from "../containers/allowlist.ts";
import { type EndpointRow, idOf, sharesLabels } from "../containers/endpoint-row.ts";
import { shareLabel, unsharedWarning } from "../containers/shared-labels.ts";
import type { EndpointsView } from "../feature.ts";

const checkEveryMs = 5_000;

/** For each label: its filter in `podman ps`, whether it is in effect on a row of `weave attach`, and its warning. */
const checkedLabels = [
  {
    filter: egressLabel,
    isInEffect: (row: EndpointRow) => row.description?.fromLabels.allowlist,
    warningFor: unenforcedWarning,
  },
  { filter: `${shareLabel}=true`, isInEffect: sharesLabels, warningFor: unsharedWarning },
];

interface Labelled {
  readonly id: string;
  readonly name: string;
  readonly label: (typeof checkedLabels)[number];
}

export class StrayLabels {
  readonly task: Task = { everyMs: checkEveryMs, run: () => this.#check() };
  readonly #podman: PodmanProgram;
  readonly #endpoints: EndpointsView<EndpointRow>;
  /** The value of `PodmanProgram.monitors` at the last query. It changes when a container starts or exits. */
  #monitors = "";
  #labelled: readonly Labelled[] = [];

  constructor(podman: PodmanProgram, endpoints: EndpointsView<EndpointRow>) {
    this.#podman = podman;
    this.#endpoints = endpoints;
  }

  warnings(): readonly string[] {
    const rowsById = Map.groupBy(this.#endpoints.all(), idOf);
    return this.#labelled.flatMap(({ id, name, label }) => {
      const isInEffect = rowsById.get(id)?.some((row) => row.runtime?.kind === "podman" || label.isInEffect(row));
      return isInEffect ? [] : label.warningFor(name);
    });
  }

  /**
   * Lists the labelled containers. It runs podman only after a container has started or exited, and never on a host
   * without podman containers.
   */
  async #check(): Promise<void> {
    const monitors = this.#podman.monitors();
    if (monitors === this.#monitors) return;
    const labelled = monitors === "" ? [] : await Promise.all(checkedLabels.map((label) => this.#list(label)));
    this.#monitors = monitors;
    this.#labelled = labelled.flat();
  }

  async #list(label: Labelled["label"]): Promise<readonly Labelled[]> {
    const words = ["ps", "--no-trunc", `--filter=label=${label.filter}`, "--format={{.ID}} {{.Names}}"];
    // Ignore a missing podman command: `monitors` also sees CRI-O's containers, which have the same monitor processes.
    // After any other error the task is repeated.
    const listed = await this.#podman.run(words).catch(ignoring("HOST_COMMAND_MISSING"));
    const lines = listed?.stdout.split("\n").filter((line) => line !== "") ?? [];
    return lines.map((line) => line.split(" ")).map(([id = "", name = id]) => ({ id, name, label }));
  }
}
