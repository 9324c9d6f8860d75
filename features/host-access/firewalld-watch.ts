/** Follows the ports that firewalld allows, while the mesh can reach this host's programs. */
import { isDeepStrictEqual } from "node:util";
import type { Controller } from "../../base/controller.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { Variable } from "../../base/input.ts";
import { firewalldTable } from "../../host/filter/firewall.ts";
import type { FirewalldPorts } from "../../host/filter/firewalld-ports.ts";
import type { FeatureContext } from "../feature.ts";
import type { HostAccessPlatform } from "./platform.ts";

type Deps = Pick<FeatureContext, "kernel" | "controllers"> & { readonly platform: HostAccessPlatform };

/** The minimum time between two readings, because each runs `firewall-cmd` several times. */
const pauseMs = 2_000;

export class FirewalldWatch {
  /** Undefined if firewalld restricts nothing, or is not being followed. */
  readonly ports = new Variable<FirewalldPorts | undefined>(undefined, isDeepStrictEqual);
  /** It is separate from the ingress guard's, so that a reload of firewalld does not delay that one. */
  readonly controller: Controller;
  readonly #ranges = new Variable<readonly string[] | undefined>(undefined, isDeepStrictEqual);

  constructor({ kernel, controllers, platform }: Deps) {
    // With its iptables backend, firewalld has its rules in the table `filter`.
    const changes = kernel.changes((changed) => changed.table(firewalldTable.name) || changed.table("filter"));
    this.controller = controllers.add({
      name: "the list of ports that firewalld allows",
      warningKind: "protection",
      pauseMs,
      inputs: {
        ranges: this.#ranges,
        changes: { get: () => this.#ranges.get() && changes.get(), watch: (changed) => changes.watch(changed) },
      },
      apply: async ({ ranges }) => {
        try {
          this.ports.set(ranges && (await platform.readFirewalldPorts(ranges)));
        } catch (error) {
          // Keep the last list. Without one, close all ports until firewalld answers.
          this.ports.set(this.ports.get() ?? { open: [], zonedBridges: [] });
          throw error;
        }
      },
    });
  }

  /**
   * Starts following firewalld for a mesh with these ranges, or stops if they are undefined. Waits for the first
   * reading, so that the host is never exposed without the list.
   */
  async follow(ranges: readonly string[] | undefined): Promise<FirewalldPorts | undefined> {
    if (!isDeepStrictEqual(ranges, this.#ranges.get())) {
      this.#ranges.set(ranges);
      await this.controller.applied().catch(() => ignoreError("controller-is-retried"));
    }
    return this.ports.get();
  }
}
