/** Serves each listing as a read-only subset of Docker's API (README.md). */
import type { Controller } from "../../../base/controller.ts";
import { Revision } from "../../../base/input.ts";
import { areSameItems } from "../../../base/lists.ts";
import type { Millis } from "../../../base/time.ts";
import type { Feature, FeatureContext } from "../../feature.ts";
import type { Listings } from "../listing.ts";
import { type Mounting, mountWarnings } from "./mounts.ts";
import type { DiscoverySocketPlatform } from "./platform.ts";
import type { SocketPaths } from "./socket-file.ts";

/** How often the sockets' files and the containers' mounts are checked. */
const checkEveryMs: Millis = 10_000;
/** The number of checks that follow a change. The first may come before the runtime reports the container as running. */
const checksPerChange = 2;

/** List this feature after the one that provides `listings`. */
export function discoverySocketFeature(
  context: Pick<FeatureContext, "self" | "clock" | "controllers"> & {
    readonly endpoints: { watch(changed: () => void): void };
  },
  listings: Listings,
  paths: SocketPaths,
  platform: DiscoverySocketPlatform,
): Feature & Pick<Controller, "applied"> {
  const sockets = platform.openSockets(paths, context.self, context.clock);
  const checks = new Revision();
  const controller = context.controllers.add({
    name: "the discovery sockets",
    warningKind: "containers",
    enforces: ["members"],
    inputs: { listings, checks },
    apply: ({ listings }) => sockets.serve(listings),
  });
  let containers: readonly Mounting[] = [];
  let directories: readonly string[] = [];
  let checksDue = 0;
  context.endpoints.watch(() => {
    checksDue = checksPerChange;
  });
  const warnings = () => mountWarnings(containers, paths.discovery, listings.get());
  const check = async () => {
    const isServing = listings.get().size > 0;
    if (isServing) checks.advance();
    const before = directories;
    directories = platform.listDirectories(paths);
    if (isServing || !areSameItems(before, directories)) checksDue = checksPerChange;
    // A host that serves no network asks its runtimes only if a mount is possible, and may have appeared or gone.
    const mayHaveChanged = checksDue > 0 || warnings().length > 0;
    checksDue = Math.max(0, checksDue - 1);
    containers = isServing || (directories.length > 0 && mayHaveChanged) ? await platform.listMounts() : [];
  };
  return {
    name: "discovery sockets",
    begin: () => controller.start(),
    applied: () => controller.applied(),
    close: () => sockets.close(),
    tasks: [{ everyMs: checkEveryMs, run: check }],
    warningKind: "containers",
    warnings,
  };
}
