/** Keeps Docker's network `weave` in existence wherever Docker runs: `docker system prune` removes it, for example. */

import type { Millis } from "../../base/time.ts";
import type { DockerPlatform } from "./platform.ts";

const retryMs: Millis = 10_000;

export class DockerNetworkKeeper {
  /** A problem that the user must fix, as a sentence. */
  problem: string | undefined;
  /** The subnet of the last attempt to create the network, and when the next attempt is due. */
  #tried: { readonly subnet: string; readonly againAt: Millis } | undefined;

  /** Makes the next `keep` check the network again. Call it when Docker has started, or has removed a network. */
  doubt(): void {
    this.#tried = undefined;
  }

  /**
   * Creates the network `weave` if it is missing, and returns true if it did. It asks Docker only after `doubt`, a
   * change of the subnet or a failure.
   */
  async keep(subnet: string, socket: string, platform: DockerPlatform, now: Millis): Promise<boolean> {
    if (this.#tried?.subnet === subnet && now < this.#tried.againAt) return false;
    const tried = { subnet, againAt: now + retryMs };
    this.#tried = tried;
    platform.installPlugin(socket);
    const found = await platform.ensureNetwork(subnet);
    this.problem = found.state === "refused" ? found.why : undefined;
    if (found.state === "there" || found.state === "made") tried.againAt = Number.POSITIVE_INFINITY;
    return found.state === "made";
  }
}
