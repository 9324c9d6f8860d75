/**
 * The only way to ignore an error. Each one is counted, so a failure that repeats shows in the router's metric
 * `weave_ignored_errors_total`. A `catch` that turns an error into a result for its caller does not ignore it.
 */

const counts = new Map<string, number>();

/**
 * Counts an error that needs no handling.
 * @param reason names what failed, and why that is harmless: `dns-address-is-retried`. It becomes the label of a metric, so it must
 * be a literal.
 */
export function ignoreError(reason: string): void {
  counts.set(reason, (counts.get(reason) ?? 0) + 1);
}

/** How many errors this process has ignored, by reason. */
export function ignoredErrors(): ReadonlyMap<string, number> {
  return new Map(counts);
}
