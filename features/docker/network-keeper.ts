/** Keeps Docker's network `weave` in existence wherever Docker runs: `docker system prune` removes it, for example. */
import { formatCidr } from "../../base/address.ts";
import type { Controller } from "../../base/controller.ts";
import { derived, Revision } from "../../base/input.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import type { FeatureContext } from "../feature.ts";
import type { DockerAdapter } from "./adapter.ts";
import type { DockerPlatform } from "./platform.ts";

interface Deps extends Pick<FeatureContext, "controllers" | "revisions" | "settings" | "clock" | "event"> {
  readonly adapter: Pick<DockerAdapter, "isUp" | "starts" | "networkChanges">;
  readonly platform: Pick<DockerPlatform, "installPlugin" | "ensureNetwork">;
  /** The path of the router's API socket. */
  readonly socket: string;
}

const retryMs: Millis = 10_000;

export class DockerNetworkKeeper {
  /**
   * Why Docker refuses the network, as a sentence. That is not a failure of the controller: the user must fix it, and
   * the host works without the network.
   */
  problem: string | undefined;
  readonly #deps: Deps;
  readonly #retries = new Revision();
  readonly #controller: Controller;
  #cancelRetry = () => {};
  #isClosed = false;

  constructor(deps: Deps) {
    this.#deps = deps;
    const { starts, networkChanges } = deps.adapter;
    const subnet = derived({ owners: deps.revisions.owners }, () => subnetOfWeave(deps));
    this.#controller = deps.controllers.add({
      name: "the weave network in Docker",
      warningKind: "containers",
      enforces: [],
      inputs: { subnet, starts, networkChanges, retries: this.#retries },
      apply: ({ subnet }) => this.#keep(subnet),
    });
  }

  begin(): Promise<void> {
    return this.#controller.start();
  }

  /** Stops for good. `weave reset` calls this before it removes the network, while the controllers still run. */
  close(): void {
    this.#isClosed = true;
    this.#cancelRetry();
  }

  async #keep(subnet: string | undefined): Promise<void> {
    const { adapter, platform, socket, clock } = this.#deps;
    this.#cancelRetry();
    if (this.#isClosed || !adapter.isUp || subnet === undefined) return;
    platform.installPlugin(socket);
    const found = await platform.ensureNetwork(subnet);
    if (found.state === "made") this.#deps.event(event("info", "docker-network-created", { subnet }));
    const reason = found.state === "refused" ? found.why : undefined;
    if (reason !== undefined && reason !== this.problem)
      this.#deps.event(event("warn", "docker-network-missing", { reason }));
    this.problem = reason;
    if (found.state === "refused" || found.state === "absent")
      this.#cancelRetry = clock.after(retryMs, () => this.#retries.advance());
  }
}

/**
 * Returns the subnet of Docker's network `weave`, such as `10.32.0.0/13`. Undefined in a routed mesh, which has no such
 * network.
 */
export function subnetOfWeave({ settings }: Pick<FeatureContext, "settings">): string | undefined {
  const { isRouted, defaultSubnet } = settings();
  return isRouted ? undefined : formatCidr(defaultSubnet);
}
