/** One request of `weave apply`, and one thing that it must leave to another host. Pure. */
import type { RequestOf, RouteName } from "../../api/routes.ts";
import { type Mesh, memberWith } from "./mesh.ts";
import type { Path, ReadFile } from "./read.ts";

/**
 * Steps run in this order. Whatever takes access away comes before whatever gives access, and policies are in force before a port or
 * route opens. So a host of an interrupted run has no setting that it had neither before nor would have afterwards (decision 0181).
 * A new policy comes before the removal of an old one, which may be the only one that isolates a container.
 */
export const phases = ["close", "remove-network", "add-network", "add-policy", "remove-policy", "open"] as const;

export interface Step {
  readonly phase: (typeof phases)[number];
  readonly action: "add" | "change" | "remove";
  /** The host whose setting it is. Absent: the mesh's. */
  readonly host?: string;
  /** Such as `route 192.168.5.0/24`. */
  readonly setting: string;
  /** The name of another admin that wrote the present value. */
  readonly replaces?: string | undefined;
  /** The field in the file, or the nearest one. */
  readonly path: Path;
  readonly call: Call;
  /** The router answers with this error although the step has taken effect. */
  readonly harmlessError?: string;
}

export interface Call {
  readonly route: RouteName;
  readonly request: unknown;
}

export interface Wait {
  /** The name of the host that must act. Null: any admin. */
  readonly waitsFor: string | null;
  /** A whole sentence. */
  readonly text: string;
}

export interface Planning {
  readonly file: ReadFile;
  readonly mesh: Mesh;
  readonly prune: boolean;
}

export function call<Name extends RouteName>(route: Name, request: RequestOf<Name>): Call {
  return { route, request };
}

export const isStep = (item: Step | Wait): item is Step => "call" in item;

/** The name of the admin with the key `by`, unless that is this host. */
export function otherAdmin(mesh: Mesh, by: string | null | undefined): string | undefined {
  return by === mesh.self ? undefined : memberWith(mesh, by ?? null)?.name;
}

/** The items of `all` that `others` lacks, each once. */
export function lacking(all: readonly string[], others: readonly string[]): readonly string[] {
  return [...new Set(all).difference(new Set(others))];
}
