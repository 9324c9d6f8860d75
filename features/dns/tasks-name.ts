/** `tasks.NAME` resolves to all replicas of NAME, whatever their state (features/dns/README.md#all-replicas). */
import { isTopLevelDomain } from "./top-level-domains.ts";

const prefix = "tasks.";

/** Returns NAME if the name has the form `tasks.NAME`. */
export function withoutTasks(name: string): string | undefined {
  return name.startsWith(prefix) ? name.slice(prefix.length) : undefined;
}

/** Whether the name has the form `tasks.web`, and cannot be a public name such as `tasks.com`. */
export function isShortTasksName(name: string): boolean {
  const label = withoutTasks(name);
  return label !== undefined && !label.includes(".") && !isTopLevelDomain(label);
}
