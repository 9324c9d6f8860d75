/** Serves each listing as a read-only subset of Docker's API (README.md). */
import type { Controller } from "../../../base/controller.ts";
import { Revision } from "../../../base/input.ts";
import type { Millis } from "../../../base/time.ts";
import type { Feature, FeatureContext } from "../../feature.ts";
import type { Listings } from "../listing.ts";
import { mountWarnings } from "./mounts.ts";
import type { DiscoverySocketPlatform } from "./platform.ts";
import type { SocketPaths } from "./socket-file.ts";

/** How often the sockets' files and the containers' mounts are checked, while this host serves any network. */
const checkEveryMs: Millis = 10_000;

/** List this feature after the one that provides `listings`. */
export function discoverySocketFeature(
  context: Pick<FeatureContext, "self" | "clock" | "controllers">,
  listings: Listings,
  paths: SocketPaths,
  platform: DiscoverySocketPlatform,
): Feature & Pick<Controller, "applied"> {
  const sockets = platform.openSockets(paths, context.self, context.clock);
  const checks = new Revision();
  const controller = context.controllers.add({
    name: "the discovery sockets",
    warningKind: "containers",
    inputs: { listings, checks },
    apply: ({ listings }) => sockets.serve(listings),
  });
  let warnings: readonly string[] = [];
  const check = async () => {
    const isServing = listings.get().size > 0;
    if (isServing) checks.advance();
    warnings = isServing ? mountWarnings(await platform.listMounts(), paths.discovery) : [];
  };
  return {
    name: "discovery sockets",
    begin: () => controller.start(),
    applied: () => controller.applied(),
    close: () => sockets.close(),
    tasks: [{ everyMs: checkEveryMs, run: check }],
    warningKind: "containers",
    warnings: () => warnings,
  };
}
