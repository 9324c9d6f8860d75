/** Options that matter only at a mesh's first boot: whether the range is free on this host, and warnings when the mesh has others. */
import { existsSync } from "node:fs";
import { invalidSetting } from "../../api/config-file.ts";
import { apiError } from "../../api/error.ts";
import { cidrContains, formatCidr } from "../../base/address.ts";
import { routesOverlapping } from "../../host/route.ts";
import type { IpamStatus } from "../../ipam-crdt/ipam-types.ts";
import { storeIn } from "../state-dir.ts";
import type { RouterConfig } from "./config.ts";

type FirstBootOptions = Pick<RouterConfig, "range" | "rangeExplicit" | "defaultSubnet" | "mode">;

/** Warnings about options that are ignored because the mesh has a range and a mode already. */
export function firstBootIgnored(
  { range, rangeExplicit, defaultSubnet, mode }: FirstBootOptions,
  { range: mesh, mode: meshMode }: Pick<IpamStatus, "range" | "mode">,
): readonly string[] {
  if (mesh === undefined) return [];
  const fixed = `the mesh's range is ${formatCidr(mesh)} since its first boot`;
  const isOther = rangeExplicit && formatCidr(range) !== formatCidr(mesh);
  const isInside =
    defaultSubnet === undefined ||
    (defaultSubnet.prefixLength >= mesh.prefixLength && cidrContains(mesh, defaultSubnet.address));
  return [
    ...(mode !== undefined && mode !== meshMode
      ? [`the mesh is ${meshMode} since its first boot: --mode ${mode} of this host is not used`]
      : []),
    ...(isOther ? [`${fixed}: --ipalloc-range ${formatCidr(range)} of this host is not used`] : []),
    ...(isInside
      ? []
      : [
          `${fixed}, and --ipalloc-default-subnet ${formatCidr(defaultSubnet)} is outside it: attach fails unless you name a subnet`,
        ]),
  ];
}

/** A host routes only if its own launch options choose that mode and name the range. @throws CONFIG_INVALID */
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

/** Returns warnings for the user. @throws ROUTE_OVERLAP */
export async function checkRange(config: RouterConfig): Promise<readonly string[]> {
  const routes = await routesOverlapping(config.range);
  if (routes.length === 0) return [];
  const range = formatCidr(config.range);
  const shown = routes.map(({ destination, device }) => `${destination} on ${device}`).join(", ");
  const isNew = !existsSync(storeIn(config.stateDirectory));
  if (isNew && config.mode === "routed") {
    throw apiError(
      "ROUTE_OVERLAP",
      `the range ${range} overlaps this host's route ${shown}, which a routed mesh does not allow. Choose another range with --ipalloc-range, the same on all hosts`,
      { range, routes: shown },
    );
  }
  if (isNew && !config.rangeExplicit) {
    throw apiError(
      "ROUTE_OVERLAP",
      `the default range ${range} overlaps this host's route ${shown}. Choose another range with --ipalloc-range, the same on all hosts, or confirm this one with --ipalloc-range=${range}`,
      { range, routes: shown },
    );
  }
  return [
    `the range ${range} overlaps this host's route ${shown}: what lies behind it and containers may not see each other`,
  ];
}
