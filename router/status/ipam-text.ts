/** The state of address management in words. */
import { abridged } from "../../base/lists.ts";
import { firstStartMs } from "../../mesh/members/prepared-wait.ts";
import { joinRefusalOf } from "./join-refusal.ts";
import type { RouterStatus } from "./router-status.ts";

/** Describes the state in a sentence, with a remedy if it needs one. */
export function describeIpam({
  ipam,
  founding,
  preparedWait,
  mesh,
}: Pick<RouterStatus, "ipam" | "founding" | "preparedWait" | "mesh">): string {
  if (mesh.fenced) return "this host gives no addresses while another host has its identity";
  if (preparedWait) return preparedWaitText(preparedWait);
  if (founding?.isLost) return lostRingText(founding.missing);
  const refusal = joinRefusalOf({ ipam, mesh });
  if (refusal !== undefined) return refusal;
  switch (ipam.state) {
    case "idle":
    case "awaiting-ring":
      return foundingText(founding);
    case "confirming":
      return "asking the other hosts whether this host's records are the newest";
    case "quarantined":
      return "this host's state is older than the mesh's; it allocates no addresses until it has caught up";
    case "unconfirmed":
      return "ready; no other host could confirm that this host's records are the newest";
    case "left":
      return "this host handed its addresses over and gives out none";
    case "ready": {
      if (ipam.pending.every(({ kind }) => kind !== "allocate")) return "ready";
      const unreachable = ipam.owners.some((owner) => !owner.reachable);
      return `waiting for free addresses${unreachable ? "; some belong to hosts that are not reachable: remove dead hosts with weave host rm" : ""}`;
    }
  }
}

/** Returns what a prepared admin that started with an empty disk is waiting for, with a remedy. */
export function preparedWaitText({ awaits, missing }: NonNullable<RouterStatus["preparedWait"]>): string {
  const state = "this admin has started with an empty disk, and does not assign addresses or act as an admin yet";
  const remedy = "Only if no machine has run in this mesh, or all are lost for good, run `weave bootstrap` here";
  if (awaits === "machine")
    return `${state}. A new mesh begins when this router has run for ${firstStartMs / 1_000} s and a second machine has connected. ${remedy}`;
  if (awaits === "user")
    return `${state}. It has met no running member of the mesh. It does not begin a new mesh, because its data is more than a day old, its clock is wrong, or a former member has dialled it. Start the other hosts, and check that they reach this host's TCP port. ${remedy}`;
  if (missing.length === 0) return `${state}. It is comparing its records with those of the other hosts`;
  return `${state}. It waits for the records of ${abridged(missing, 16)}. Start these hosts, or remove them with \`weave host rm\` on another admin. To continue without their records, run \`weave bootstrap\` here, and then check \`weave host ls\` and \`weave invite ls\``;
}

/** Returns the message for an admin that has lost the address ring. `missing` names the members that it waits for. */
export function lostRingText(missing: readonly string[]): string {
  const remedy =
    missing.length > 0
      ? `Start ${missing.join(", ")}, which may have them. Remove hosts that are lost for good with weave host rm`
      : "Start every host that still exists. Only if none of them shows a range in weave status, run `weave bootstrap` on one admin";
  return `this host has no records of the mesh's addresses. ${remedy}`;
}

function foundingText(founding: RouterStatus["founding"]): string {
  if (!founding) return "this host has not joined its mesh yet; weave status connections shows why";
  if (founding.isAlone)
    return "this host is alone; it joins the first mesh that it meets, or founds one at its first container";
  if (founding.missing.length === 0) return "all hosts have answered; the mesh is about to be founded";
  return `waiting for ${founding.missing.join(", ")}. Check that weave runs there, and that its TCP port is open. Only if none of these hosts is in a mesh yet, you can stop waiting: run \`weave bootstrap\` on one host`;
}
