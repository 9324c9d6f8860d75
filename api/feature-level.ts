/** Feature levels, which keep a mesh of mixed releases safe (docs/design/compatibility.md#feature-levels). */
import * as v from "valibot";
import { abridged, maxOf } from "../base/lists.ts";
import { apiError } from "./error.ts";
import { about } from "./schema.ts";

/** The level of the first release. A host that announces no level has it, and a record that states none needs it. */
export const firstLevel = 1;

/**
 * The highest level that this release can enforce. A release raises it by one if it adds anything that restricts
 * access, such as a field of a policy or a term of membership.
 */
export const featureLevel: number = 1;

/** A record that is about to be written. */
export interface PendingRecord {
  /** Names the record for the user, such as `policy/shop/db`. */
  readonly what: string;
  readonly level: number;
}

/** The request field with which an admin overrides `refuseOutdated`. */
export const allowOutdated = v.optional(
  about(
    v.boolean(),
    "Make the change even if some members are below the required feature level. Those hosts will block all traffic that the change could affect.",
  ),
  false,
);

const namesShown = 10;

type Hosts = readonly { readonly name: string; readonly state: string; readonly featureLevel: number }[];

function namesBelow(level: number, hosts: Hosts): readonly string[] {
  return hosts.flatMap((host) => (host.state !== "removed" && host.featureLevel < level ? host.name : [])).toSorted();
}

/**
 * Returns a sentence for each record that members are too old for, which says what they will block.
 * @throws HOSTS_OUTDATED instead, unless `isAllowed`
 */
export function checkOutdated(needs: readonly PendingRecord[], hosts: Hosts, isAllowed: boolean): readonly string[] {
  if (!isAllowed) refuseOutdated(needs, hosts);
  return needs.flatMap(({ what, level }) => {
    const names = level > firstLevel ? namesBelow(level, hosts) : [];
    if (names.length === 0) return [];
    const [, kind, namespace] = /^(policy|cluster-policy|namespace)\/([^/]+)/.exec(what) ?? [];
    const where = kind === "policy" ? ` in namespace ${namespace}` : "";
    const traffic = kind ? `for ${names.length === 1 ? "its" : "their"} containers${where}` : "for that host";
    return `${abridged(names, namesShown)} cannot read ${what} and will block all traffic ${traffic} until upgraded`;
  });
}

/**
 * Refuses records that a member is too old to enforce. Offline members count too, because they get the records later.
 * @throws HOSTS_OUTDATED
 */
export function refuseOutdated(needs: readonly PendingRecord[], hosts: Hosts): void {
  const level = maxOf(
    needs.map((need) => need.level),
    firstLevel,
  );
  const names = namesBelow(level, hosts);
  if (names.length === 0) return;
  const what = needs.find((need) => need.level === level)?.what;
  const [verb, them] = names.length === 1 ? ["is running", "that host"] : ["are running", "those hosts"];
  throw apiError(
    "HOSTS_OUTDATED",
    `${what} requires feature level ${level}, but ${abridged(names, namesShown)} ${verb} an older version of weave. Nothing was changed. Upgrade ${them} first, or repeat the command with --allow-outdated, in which case ${them} will block all traffic that the change could affect until upgraded`,
    { hosts: names.join(" "), level },
  );
}
