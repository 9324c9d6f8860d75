/** The first part of a plan: the objects that change, with the old and new value of each changed field. Pure. */
import { isDeepStrictEqual } from "node:util";
import type { MeshListChangeView } from "../../api/mesh-allowlists.ts";
import type { PolicyChangeView } from "../../api/plan.ts";
import { isFields } from "../../base/json/values.ts";
import { abridged } from "../../base/lists.ts";

const entriesShown = 10;

export interface Change {
  readonly action: "add" | "change" | "remove";
  /** The name of the host whose setting changes. Absent for a setting of the whole mesh. */
  readonly host?: string;
  /** The setting in words for the user, such as `route 192.168.5.0/24`. */
  readonly setting: string;
  /** The name of the admin that wrote the value which is replaced, unless that admin is this host. */
  readonly replaces?: string | undefined;
  /** Absent if `setting` says everything about an object that is added or removed. */
  readonly fields?: readonly FieldChange[];
}

export interface FieldChange {
  /** The field's place in the object, such as `spec.ingress[0].ports[0].port`. */
  readonly path: string;
  /** Null if the field is absent. */
  readonly before: unknown;
  readonly after: unknown;
}

/** Describes the change of a policy, or of a namespace's labels. */
export function policyChange({ id, before, after }: PolicyChangeView): Change {
  const setting = id.replace("/", " ").replace(/^cluster-policy/, "cluster policy");
  const fields = fieldChanges(before, after, id.startsWith("namespace/") ? "metadata.labels" : "spec");
  if (before === null) return { action: "add", setting, fields };
  return { action: after === null ? "remove" : "change", setting, fields };
}

/** Describes the change of a network's mesh-wide allowlist, with a field for each added or removed entry. */
export function allowlistChange({
  network,
  before,
  after,
}: Pick<MeshListChangeView, "network" | "before" | "after">): Change {
  const setting = `allowlist of network ${network}`;
  const fields = [
    ...(before ?? []).flatMap((entry) =>
      after?.includes(entry) ? [] : { path: "egress", before: entry, after: null },
    ),
    ...(after ?? []).flatMap((entry) =>
      before?.includes(entry) ? [] : { path: "egress", before: null, after: entry },
    ),
  ];
  if (after === null) return { action: "remove", setting, fields };
  if (before !== null) return { action: "change", setting, fields };
  return { action: "add", setting: `${setting} [${abridged(after, entriesShown)}]`, fields };
}

/** Lists the innermost fields in which two JSON values differ. `path` is the place of the values themselves. */
export function fieldChanges(before: unknown, after: unknown, path = ""): readonly FieldChange[] {
  if (isDeepStrictEqual(before, after)) return [];
  if (Array.isArray(before) && Array.isArray(after)) return itemChanges(before, after, path);
  if (!isFields(before) || !isFields(after)) return [{ path, before: before ?? null, after: after ?? null }];
  return [...new Set([...Object.keys(before), ...Object.keys(after)])].flatMap((key) => {
    const valueIn = (fields: typeof before) => (Object.hasOwn(fields, key) ? fields[key] : undefined);
    const step = /^[\w-]+$/.test(key) ? `${path && "."}${key}` : `[${JSON.stringify(key)}]`;
    return fieldChanges(valueIn(before), valueIn(after), path + step);
  });
}

/** Skips the items at the end that are equal, so that an inserted or removed item does not shift all later ones. */
function itemChanges(before: readonly unknown[], after: readonly unknown[], path: string): readonly FieldChange[] {
  let same = 0;
  const shorter = Math.min(before.length, after.length);
  while (same < shorter && isDeepStrictEqual(before.at(-1 - same), after.at(-1 - same))) same++;
  const old = before.slice(0, before.length - same);
  const wanted = after.slice(0, after.length - same);
  return (old.length > wanted.length ? old : wanted).flatMap((_, at) =>
    fieldChanges(old[at], wanted[at], `${path}[${at}]`),
  );
}
