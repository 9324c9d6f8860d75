/**
 * Decides whether `weave launch`, `join` or `set` has nothing to do, by comparing with the running router's options.
 * weave.conf is no reliable record of these, because it may have been edited since the launch.
 */
import { isDeepStrictEqual } from "node:util";
import type { LaunchOrders } from "../../api/launch-orders.ts";
import type { DurableState } from "../../base/machine.ts";
import { membershipOf } from "../joining/membership.ts";
import { type RouterConfig, readConfig } from "./config.ts";

/**
 * Whether the running router already has the options in `orders`, which the command wants for the next launch. A token
 * only has to belong to the same mesh, so it may be used up or expired. `admittedAs` is the host's name in the mesh.
 * @throws CONFIG_INVALID (also for a token of another mesh), CONFIG_FILE_UNREADABLE
 */
export function runsAs(orders: LaunchOrders, running: RouterConfig, admittedAs: string, store: DurableState): boolean {
  // Include this process's own flags, because those of a router in the foreground are not stored in weave.conf.
  const wanted = readConfig({ ...orders, arguments: [...process.argv.slice(2), ...orders.arguments], environment: {} });
  if (wanted.join !== undefined) membershipOf(wanted, store);
  if (wanted.isNameGiven && wanted.name !== admittedAs && wanted.name !== running.name) return false;
  // Ignore these options: they matter only until the host has joined, or the `weave` command checks them itself.
  const { join, joinSetting, identity, targets, tokenTargets, warnings, name, isNameGiven, rangeExplicit } = running;
  const irrelevant = { join, joinSetting, identity, targets, tokenTargets, warnings, name, isNameGiven, rangeExplicit };
  return isDeepStrictEqual({ ...wanted, ...irrelevant }, running);
}
