/**
 * Follows the host's own addresses while an allowlist may allow them. They come from netlink, because Node's own list
 * leaves out interfaces without a carrier. `docker0` is often one, and has the address of `host.docker.internal`.
 */
import type { Controller } from "../../base/controller.ts";
import { derived, type Input, Variable } from "../../base/input.ts";
import { type Ip, ipOf } from "../../base/ip.ts";
import { areSameItems } from "../../base/lists.ts";
import { isServerAddress } from "../../base/public-address.ts";
import type { FeatureContext } from "../feature.ts";
import type { AllowlistsPlatform } from "./platform.ts";

interface Deps extends Pick<FeatureContext, "controllers" | "kernel"> {
  readonly platform: Pick<AllowlistsPlatform, "listAddresses">;
}

export interface AllowlistHostAddresses {
  /** The addresses, without loopback and link-local ones. Empty while no list needs them. */
  readonly all: Input<readonly Ip[]>;
  readonly controller: Controller;
}

/** Creates the controller that reads the addresses. The caller starts it. */
export function followHostAddresses(
  { controllers, kernel, platform }: Deps,
  isNeeded: Input<boolean>,
): AllowlistHostAddresses {
  const all = new Variable<readonly Ip[]>([], areSameItems);
  const changes = kernel.changes(({ routes }) => routes);
  const controller = controllers.add({
    name: "the host's addresses in allowlists",
    warningKind: "policy",
    enforces: ["allowlists"],
    inputs: { due: derived({ isNeeded, changes }, ({ isNeeded, changes }) => isNeeded && changes) },
    async apply({ due }) {
      const listed = due === false ? [] : await platform.listAddresses();
      const addresses = new Set(listed.map(({ address }) => ipOf(address) as Ip));
      all.set([...addresses].filter((address) => isServerAddress(address, [])));
    },
  });
  return { all, controller };
}
