/**
 * The items of a plan: a `Step` is a request that `weave apply` sends; a `Wait` is a change that another host must
 * make. Pure.
 */

import type { Call } from "../plan/call.ts";
import type { Change } from "../plan/changes.ts";
import { type MeshState, memberWith } from "./mesh.ts";
import type { Path, ReadFile } from "./read.ts";

/**
 * Steps run in the order of these phases. Steps that take access away come before steps that give access, and policies
 * are in force before a port or route opens. So after an interrupted run, a host has only settings that it had before
 * or would have had at the end (decision 0181). New policies are added before old policies are removed, because an old
 * policy may be the only one that isolates a container.
 */
export const phases = ["close", "remove-network", "add-network", "add-policy", "remove-policy", "open"] as const;

export interface Step extends Change {
  readonly phase: (typeof phases)[number];
  /** The path of the setting's field in the mesh file, or of the nearest enclosing field. */
  readonly path: Path;
  readonly call: Call;
  /** An error code that the router may return although the step has taken effect. */
  readonly harmlessError?: string;
}

export interface Wait {
  /** The name of the host that must act, or null if any admin can. */
  readonly waitsFor: string | null;
  /** A whole sentence that tells the user what is waiting, and for what. */
  readonly text: string;
}

export interface Planning {
  readonly file: ReadFile;
  readonly mesh: MeshState;
  readonly prune: boolean;
}

export const isStep = (item: Step | Wait): item is Step => "call" in item;

/** The name of the admin with the key `by`, unless that is this host. */
export function otherAdmin(mesh: MeshState, by: string | null | undefined): string | undefined {
  return by === mesh.self ? undefined : memberWith(mesh, by ?? null)?.name;
}

/** The items of `all` that `others` lacks, each once. */
export function lacking(all: readonly string[], others: readonly string[]): readonly string[] {
  return [...new Set(all).difference(new Set(others))];
}
