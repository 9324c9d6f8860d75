/**
 * What `launch.ts` needs of a module. A module's handlers of the API are joined in `api-routes.ts`, and its metrics in
 * `router/metrics/metrics.ts`, where the compiler sees that none is missing.
 */
import { type EventOutput, event } from "../base/machine.ts";
import type { Attachment } from "../host/attachment.ts";
import type { Task } from "../host/periodic.ts";

export interface RouterModule {
  readonly name: string;
  /** `attached`: interfaces of containers that were here before this launch. */
  begin?(attached: readonly Attachment[]): void | Promise<void>;
  /** Repeated once all modules have begun. */
  readonly tasks?: readonly Task[];
  /** Sentences for `weave status`. */
  warnings?(): readonly string[];
  /** Hosts shared values under these names, or withdrew them (`gossip/shared-values.ts`). */
  update?(names: ReadonlySet<string>): void;
  /** Addresses of the mesh have other owners (`IpamStatus.addressOwners`). */
  ownersChanged?(): void;
  /** Hosts came, went, or changed their rights (`RouterCore.mayUseNetwork`). */
  membersChanged?(): void;
  close?(): void;
}

/** Begins one module after the other. An exception ends the launch, and no later module begins. */
export async function beginModules(
  modules: readonly RouterModule[],
  attached: readonly Attachment[],
  report: (event: EventOutput) => void,
): Promise<void> {
  for (const module of modules) {
    await module.begin?.(attached);
    report(event("debug", "module-begun", { module: module.name }));
  }
}
