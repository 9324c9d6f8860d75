/**
 * Runs `act` on all items concurrently. If a call fails, waits for the other calls before it throws, so that nothing
 * is still being created while a failed lab is removed.
 */
export async function atOnce<T>(items: readonly T[], act: (item: T) => Promise<void>): Promise<void> {
  const outcomes = await Promise.allSettled(items.map(act));
  for (const outcome of outcomes) if (outcome.status === "rejected") throw outcome.reason;
}
