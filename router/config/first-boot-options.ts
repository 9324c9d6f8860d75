/**
 * Checks the options that take effect only at a mesh's first boot: whether the range is free on this host, and whether
 * the mesh already has a different range or mode.
 */

import { existsSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { invalidSetting } from "../../api/config-file.ts";
import { apiError } from "../../api/error.ts";
import { type Cidr, cidrContains, formatCidr } from "../../base/address.ts";
import { derived } from "../../base/input.ts";
import type { Feature, FeatureContext } from "../../features/feature.ts";
import { ipv4NameServers } from "../../host/system/resolved.ts";
import { readRangeUse } from "../../host/underlay/range-use.ts";
import type { IpamStatus } from "../../ipam-crdt/ipam-types.ts";
import { storeIn } from "../state/state-dir.ts";
import type { RouterConfig } from "./config.ts";

type FirstBootOptions = Pick<RouterConfig, "range" | "rangeExplicit" | "defaultSubnet" | "mode">;

/** Warnings about options that are ignored because the mesh has a range and a mode already. */
export function firstBootIgnored(
  { range, rangeExplicit, defaultSubnet, mode }: FirstBootOptions,
  { range: mesh, mode: meshMode }: Pick<IpamStatus, "range" | "mode">,
): readonly string[] {
  if (mesh === undefined) return [];
  const fixed = `the mesh was bootstrapped with the range ${formatCidr(mesh)}`;
  const isOther = rangeExplicit && formatCidr(range) !== formatCidr(mesh);
  const isInside =
    defaultSubnet === undefined ||
    (defaultSubnet.prefixLength >= mesh.prefixLength && cidrContains(mesh, defaultSubnet.address));
  const warnings: string[] = [];
  if (mode !== undefined && mode !== meshMode)
    warnings.push(`the mesh was bootstrapped in ${meshMode} mode, so --mode ${mode} is ignored on this host`);
  if (isOther) warnings.push(`${fixed}, so --ipalloc-range ${formatCidr(range)} is ignored on this host`);
  if (!isInside)
    warnings.push(
      `${fixed}, which does not contain --ipalloc-default-subnet ${formatCidr(defaultSubnet)}. Attaching a container will fail unless you specify a subnet`,
    );
  return warnings;
}

/**
 * Refuses to launch in a routed mesh unless this host's own options choose routed mode and the mesh's range.
 * @throws CONFIG_INVALID
 */
export function assertRoutingChosen(
  { mode, range }: Pick<RouterConfig, "mode" | "range">,
  mesh: Pick<IpamStatus, "mode" | "range">,
): void {
  if (mesh.mode !== "routed" || mesh.range === undefined) return;
  const due = formatCidr(mesh.range);
  if (mode === "routed" && formatCidr(range) === due) return;
  throw invalidSetting(
    mode === "routed" ? "--ipalloc-range" : "--mode",
    `this host belongs to a routed mesh. Launch it with --mode routed --ipalloc-range ${due}, or run weave reset to join another mesh`,
  );
}

/** Returns this host's uses of the range outside the mesh, as text. It is empty if there are none. */
async function conflictsWith(range: Cidr, config: RouterConfig, peers: readonly string[]): Promise<string> {
  const isChosen = config.rangeExplicit && isDeepStrictEqual(range, config.range);
  const check = { range, isChosen, isRouted: config.mode === "routed", peers, nameServers: ipv4NameServers() };
  return (await readRangeUse(check)).conflicts.join(", ");
}

/**
 * Refuses a range that this host uses outside the mesh, but only if this launch decides the range. A host that joins a
 * bridged mesh learns the range later.
 * @throws ROUTE_OVERLAP
 */
export async function assertRangeFree(config: RouterConfig): Promise<void> {
  const isRouted = config.mode === "routed";
  const foundsWithDefault = !config.rangeExplicit && config.join === undefined && config.targets.length === 0;
  if (!(isRouted || foundsWithDefault) || existsSync(storeIn(config.stateDirectory))) return;
  const range = formatCidr(config.range);
  const routes = await conflictsWith(config.range, config, []);
  if (routes === "") return;
  const text = isRouted
    ? `the range ${range} overlaps ${routes}, which a routed mesh does not allow. Choose a different range with --ipalloc-range, and use it on all hosts`
    : `the default range ${range} overlaps ${routes}. Choose a different range with --ipalloc-range, or confirm this one with --ipalloc-range=${range}`;
  throw apiError("ROUTE_OVERLAP", text, { range, routes });
}

/**
 * Warns while the mesh's range overlaps networks or machines that this host used when it learned the range.
 * `weave doctor` also finds those that were added later.
 */
export function rangeOverlapFeature(context: FeatureContext, config: RouterConfig): Feature {
  const { kernel, controllers, revisions, ipam } = context;
  const proposed = config.join === undefined || config.rangeExplicit ? config.range : undefined;
  let found = { range: "", conflicts: "" };
  const controller = controllers.add({
    name: "the check for overlaps between the mesh's range and this host's routes",
    warningKind: "addresses",
    enforces: [],
    inputs: {
      range: derived({ owners: revisions.owners }, () => ipam().range ?? proposed, isDeepStrictEqual),
      host: kernel.changes(({ host }) => host),
    },
    pauseMs: 5_000,
    async apply({ range }) {
      if (range === undefined || (formatCidr(range) === found.range && found.conflicts === "")) return;
      found = { range: formatCidr(range), conflicts: await conflictsWith(range, config, context.underlayPeers()) };
    },
  });
  return {
    name: "range",
    begin: () => controller.start(),
    warningKind: "addresses",
    warnings: () =>
      found.conflicts === ""
        ? []
        : [
            `the range ${found.range} overlaps ${found.conflicts}, so containers and the machines on that network may be unable to reach each other`,
          ],
  };
}
