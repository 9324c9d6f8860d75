/** `tasks.NAME` resolves to all replicas of NAME, whatever their state (features/dns/README.md#all-replicas). */

const prefix = "tasks.";

/** Returns NAME if the name has the form `tasks.NAME`. */
export function withoutTasks(name: string): string | undefined {
  return name.startsWith(prefix) ? name.slice(prefix.length) : undefined;
}

/** Whether the name has the form `tasks.web`, with a single label after the prefix. */
export function isShortTasksName(name: string): boolean {
  return withoutTasks(name)?.includes(".") === false;
}
