/** The real `Decisions` for a host of a `MemoryMesh`, with the models that a test chooses. */

import { type Cidr, parseCidr } from "../../../base/address.ts";
import { Revision } from "../../../base/input.ts";
import { type DecisionDeps, Decisions } from "../../decision/feature.ts";
import type { MeshInterface } from "../../decision/mesh.ts";
import type { Contribution } from "../../decision/model.ts";
import { containersContribution } from "../decision.ts";
import type { DirectoryEntry } from "../directory.ts";
import type { MemoryHost } from "./memory-mesh.ts";

/** All hosts are reachable and enforce their rules. Containers send everything through their host, which has no addresses. */
export function decisionsOf(
  { context, directory }: MemoryHost,
  contributions: readonly Contribution[],
  identityOf: (entry: DirectoryEntry) => MeshInterface["identity"] = () => undefined,
): Decisions {
  const deps = {
    ...context,
    directory,
    identityOf,
    ipam: () => ({ ...context.ipam(), ownerOf: () => undefined }),
    settings: () => ({ range: parseCidr("10.32.0.0/12") as Cidr, isRouted: false }),
    present: () => new Set(context.members().hosts.map(({ peer }) => peer)),
    peers: () => undefined,
    networks: { separate: () => [] },
    containers: { bridged: () => [], hostRoutes: { firstRoutesOf: () => ["0.0.0.0/0"] } },
    platform: { readHostAddresses: () => [] },
    survey: { watch() {} },
    kernel: { protections: { missing: () => [] }, changes: () => new Revision() },
    isEnforcedBy: () => true,
    isInUse: () => true,
  } as unknown as DecisionDeps & Parameters<typeof containersContribution>[0];
  const { readings = [] } = containersContribution(deps);
  return new Decisions({ ...deps, contributions: () => [{ readings }, ...contributions] });
}
