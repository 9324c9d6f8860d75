/** Plans the mesh-wide allowlists of a mesh file's networks. Only an admin runs these steps. Pure. */
import { canonicalEntries } from "../../features/allowlists/mesh-record.ts";
import { call } from "../plan/call.ts";
import { allowlistChange } from "../plan/changes.ts";
import { holdersOf, unwantedNetworks } from "./shared-steps.ts";
import { lacking, otherAdmin, type Planning, type Step } from "./step.ts";

export function allowlistSteps(planning: Planning): readonly Step[] {
  return [...writtenLists(planning), ...(planning.prune ? deletedLists(planning) : [])];
}

function writtenLists({ file, mesh }: Planning): readonly Step[] {
  return Object.entries(file.networks).flatMap(([network, { egress }]): Step | [] => {
    if (egress === undefined) return [];
    const entries = canonicalEntries(egress);
    const present = mesh.allowlists.find((list) => list.network === network);
    const isWider = present !== undefined && lacking(entries, present.entries).length > 0;
    if (present?.problem === null && !isWider && entries.length === present.entries.length) return [];
    return {
      // A new list precedes its network, so that no container can start there without it.
      phase: isWider ? "open" : "close",
      ...allowlistChange({ network, before: present?.entries ?? null, after: entries }),
      replaces: otherAdmin(mesh, present?.by),
      path: ["networks", network, "egress"],
      call: call("PUT /v1/allowlists/mesh/{network}", { network, entries }),
    };
  });
}

/**
 * A network that is being removed keeps its list until it is gone. Its removal may wait for its containers, and they
 * must not become unrestricted in the meantime.
 */
function deletedLists({ file, mesh }: Planning): readonly Step[] {
  const inUse = unwantedNetworks(file, mesh).filter((network) => holdersOf(network, mesh).length > 0);
  return mesh.allowlists
    .filter(({ network }) => file.networks[network]?.egress === undefined)
    .filter(({ network }) => !inUse.some(({ name }) => name === network))
    .map(({ network, entries, by }) => ({
      phase: "open",
      ...allowlistChange({ network, before: entries, after: null }),
      replaces: otherAdmin(mesh, by),
      path: ["networks"],
      call: call("DELETE /v1/allowlists/mesh/{network}", { network }),
    }));
}
