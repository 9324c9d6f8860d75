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
  if (mesh.fenced) return "this host cannot allocate addresses while another host is using the same identity";
  if (preparedWait) return preparedWaitText(preparedWait);
  if (founding?.isLost) return lostRingText(founding.missing);
  const refusal = joinRefusalOf({ ipam, mesh });
  if (refusal !== undefined) return refusal;
  switch (ipam.state) {
    case "idle":
    case "awaiting-ring":
      return foundingText(founding);
    case "confirming":
      return "asking the other hosts whether this host's records are up to date";
    case "quarantined":
      return "this host's state is older than the mesh's; it will not allocate addresses until it has caught up";
    case "unconfirmed":
      return "ready; no other host could confirm that this host's records are up to date";
    case "left":
      return "this host has handed over its addresses and no longer allocates any";
    case "ready": {
      if (ipam.pending.every(({ kind }) => kind !== "allocate")) return "ready";
      const unreachable = ipam.owners.some((owner) => !owner.reachable);
      return `waiting for free addresses${unreachable ? "; some belong to unreachable hosts. If a host is permanently offline, remove it with weave host rm" : ""}`;
    }
  }
}

/** Returns what a prepared admin that started with an empty disk is waiting for, with a remedy. */
export function preparedWaitText({ awaits, missing }: NonNullable<RouterStatus["preparedWait"]>): string {
  const state = "this admin started with an empty disk, so it cannot allocate addresses or act as an admin yet";
  const remedy =
    "Run `weave bootstrap` on this host only if no machine has ever run in this mesh, or all of them are permanently lost";
  if (awaits === "machine")
    return `${state}. A new mesh will be bootstrapped once this router has been running for ${firstStartMs / 1_000} s and a second machine has connected. ${remedy}`;
  if (awaits === "user")
    return `${state}. It has not reached any running member of the mesh. It will not bootstrap a new mesh, because its data is more than a day old, its clock is wrong, or a former member has tried to connect to it. Start the other hosts, and check that they can reach this host's TCP port. ${remedy}`;
  if (missing.length === 0) return `${state}. It is comparing its records with those of the other hosts`;
  return `${state}. It is waiting for records from ${abridged(missing, 16)}. Start these hosts, or remove them with \`weave host rm\` on another admin. To continue without their records, run \`weave bootstrap\` on this host, then check \`weave host ls\` and \`weave invite ls\``;
}

/** Returns the message for an admin that has lost the address ring. `missing` names the members that it waits for. */
export function lostRingText(missing: readonly string[]): string {
  const remedy =
    missing.length > 0
      ? `Start ${missing.join(", ")}, which may have the records. Remove permanently lost hosts with weave host rm`
      : "Start every host that still exists. Run `weave bootstrap` on one admin, but only if no host shows a range in weave status";
  return `this host has no records of the mesh's addresses. ${remedy}`;
}

function foundingText(founding: RouterStatus["founding"]): string {
  if (!founding) return "this host has not joined its mesh yet; weave status connections shows why";
  if (founding.isAlone)
    return "this host is not in a mesh yet; it will join the first mesh that it connects to, or bootstrap one when its first container is attached";
  if (founding.missing.length === 0) return "all hosts have responded; the mesh is about to be bootstrapped";
  return `waiting for ${founding.missing.join(", ")}. Check that weave is running there and that its TCP port is open. To stop waiting, run \`weave bootstrap\` on one host, but only if none of these hosts is in a mesh yet`;
}
