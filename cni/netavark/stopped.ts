/**
 * Keeps the names of podman's containers that do not run (decision 0116). netavark's `teardown` does not say whether a container has
 * stopped, has left the network or is removed, and podman calls nothing for a stopped container. So the router asks podman.
 */
import { type Fields, fieldsAt, isFields, listAt, textAt } from "../../base/fields.ts";
import type { Overlay } from "../../features/containers/overlay.ts";
import { defaultNetworkName, numberOf } from "../../features/networks/network.ts";
import { run } from "../../host/run.ts";
import { networkOf } from "./call.ts";

type Deps = Pick<Overlay, "endpoints" | "containers">;

export class StoppedContainers {
  readonly #deps: Deps;
  /** The id, name and networks of each container without an interface, at the last call of `reconcile`. */
  #known: ReadonlySet<string> = new Set();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Runs podman once, and twice more after a change. @throws the errors of `run` */
  async reconcile(): Promise<void> {
    const { containers, endpoints } = this.#deps;
    const before = containers.stored.withNames("podman");
    const listed = await ask("ps", "--all", "--pod");
    for (const id of before) if (!listed.some((one) => one["Id"] === id)) containers.stored.removed(id);
    const isIdle = (id: unknown) => !endpoints.all().some(({ containerId }) => containerId === id);
    const stateOf = (one: Fields) =>
      JSON.stringify([one["Id"], one["StartedAt"], one["Names"], listAt(one, "Networks").map(String).toSorted()]);
    const idle = listed.filter((one) => isIdle(one["Id"]));
    const changed = idle.filter((one) => !this.#known.has(stateOf(one)));
    if (changed.length > 0) {
      const ours = (await ask("network", "ls")).filter((one) => one["driver"] === "weave");
      for (const container of await ask("container", "inspect", ...changed.map((one) => String(one["Id"])))) {
        const id = String(container["Id"]);
        const pod = container["IsInfra"] === true ? changed.find((one) => one["Id"] === id)?.["PodName"] : undefined;
        const networks = ours.flatMap((network) => namesOn(network, container, String(pod ?? container["Name"])));
        if (isIdle(id)) containers.noteNetworks({ id, runtime: "podman" }, networks);
      }
    }
    this.#known = new Set(idle.map(stateOf));
  }
}

/** Empty if the container is not on this network of podman, or has no names there. */
function namesOn(network: Fields, container: Fields, name: string) {
  const joined = fieldsAt(fieldsAt(container, "NetworkSettings"), "Networks")[textAt(network, "name") ?? ""];
  const { name: inMesh = defaultNetworkName, hasDns } = networkOf(network);
  if (!isFields(joined) || !hasDns) return [];
  const names = [name, ...listAt(joined, "Aliases"), fieldsAt(container, "Config")["Hostname"] || []].flat();
  return { network: numberOf(inMesh), names: names.map(String) };
}

async function ask(...args: readonly string[]): Promise<readonly Fields[]> {
  const listed: unknown = JSON.parse((await run("podman", [...args, "--format=json"])).stdout);
  return Array.isArray(listed) ? listed.filter(isFields) : [];
}
