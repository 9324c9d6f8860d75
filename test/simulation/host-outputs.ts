/** Which outputs of a router make the checkers read its status again. */
import { membersKindName } from "../../mesh/members/statement.ts";
import type { RouterOutput } from "../../router/core/core-types.ts";

/** Whether the output may change the ownership of addresses, or whether this host allocates. */
export function touchesSpace(output: RouterOutput): boolean {
  if (output.kind === "event") return output.name.startsWith("store-");
  if (output.kind === "fenced" || output.kind === "fence-lifted") return true;
  return output.kind === "persist" && output.writes.some(({ key }) => ownershipKey.test(key));
}

/** The ring. */
const ownershipKey = /^(ipam\/mesh$|ring\/)/;

export function touchesMembers(output: RouterOutput): boolean {
  return output.kind === "persist" && output.writes.some(({ key }) => key.startsWith(`${membersKindName}/`));
}
