/** A model of podman: netavark's calls of a plugin, and the commands that the router runs. */
import { hostError } from "../../../host/error.ts";
import type { PodmanProgram } from "../../../host/runtimes/podman.ts";
import type { RouterView } from "../features/views.ts";
import { CallFailed, ignoreFailure, labelsOf, type ModelContainer, Runtime } from "./runtime.ts";
import { networkNames } from "./work.ts";

/** Internal, because the model of the host has no gateway. */
const networkOf = (name: string) => ({ name, driver: "weave", internal: true, options: { network: name } });

export class PodmanModel extends Runtime {
  /** netavark does not tear down the network that failed. */
  protected async connect(container: ModelContainer, network: string): Promise<void> {
    container.netns?.paths.push(`/run/netns/${this.newId()}`);
    await this.#plugin("setup", container, network);
  }

  /** Without a router the plugin's executable removes the interface itself. */
  protected async disconnect(container: ModelContainer, network: string): Promise<void> {
    await this.#plugin("teardown", container, network).catch(ignoreFailure);
    const left =
      container.netns && this.veths.within(container.netns).find(({ device }) => device === `eth-${network}`);
    if (left) this.veths.remove(left.port);
  }

  protected announce({ id, isHealthy }: ModelContainer, Status: string): void {
    if (Status === "start" || Status === "died") this.emit({ ID: id, Status });
    if (Status === "health_status") this.emit({ ID: id, Status, health_status: isHealthy ? "healthy" : "unhealthy" });
  }

  /** Each call is a process for which podman waits, so the calls of one container keep their order. */
  async #plugin(command: "setup" | "teardown", { id, name, netns }: ModelContainer, network: string): Promise<void> {
    const options = { interface_name: `eth-${network}`, aliases: [id.slice(0, 12)] };
    const input = { container_id: id, container_name: name, network: networkOf(network), network_options: options };
    const request = { command, input: JSON.stringify(input), netns: netns?.paths[0] ?? "" };
    const { status, text } = await this.call(command, (api, signal) => api["POST /v1/netavark"](request, signal));
    if (status !== 200) throw new CallFailed(text);
  }

  programFor(router: RouterView): PodmanProgram {
    return {
      // No simulated container has the label weave.egress.
      monitors: () => "",
      // A simulated container stops at once, so it never has the state `stopping`.
      databaseVersion: async () => "",
      run: async (args, { acceptStatus = [0] } = {}) => {
        const stdout = await this.answer(router, async () => JSON.stringify((await this.#output(args)) ?? null));
        const status = stdout !== "null" ? 0 : args[1] === "exists" ? 1 : 125;
        if (!acceptStatus.includes(status)) throw hostError("HOST_COMMAND_FAILED", "podman: no such container");
        return { status, stdout, stderr: "" };
      },
      watch: (_filters, take) => this.subscribe(router, take),
    };
  }

  async #output(args: readonly string[]): Promise<unknown> {
    const all = [...this.containers.values()];
    const named = all.find(({ id }) => args.some((word) => word.endsWith(id)));
    if (args[0] === "network") return networkNames.map(networkOf);
    if (args[0] === "image") return [{}];
    if (args[0] === "events") return named && { Attributes: labelsOf(named), Image: "image" };
    if (args[0] === "ps")
      return all.map(({ id, name, networks, pid }) => {
        return { Id: id, Names: [name], Networks: networks, State: pid ? "running" : "exited", StartedAt: pid };
      });
    if (args[1] === "exists") return named && true;
    const inspected = await this.inspected(args.at(-1) ?? "", () => ({}));
    return inspected && [inspected];
  }
}
