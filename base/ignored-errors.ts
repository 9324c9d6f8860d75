/**
 * The only way to ignore an error. Each one is counted, so a failure that repeats shows in the router's metric
 * `weave_ignored_errors_total`. A `catch` that handles the error, for example by reporting invalid input, does not ignore it.
 */

const counts = new Map<string, number>();

/**
 * Counts an error that needs no handling.
 * @param reason names what failed, and why that is harmless: `policy-is-retried`. It becomes the label of a metric, so it must
 * be a literal.
 */
export function ignoreError(reason: string): void {
  counts.set(reason, (counts.get(reason) ?? 0) + 1);
}

/**
 * Returns a handler for `Promise.catch` that counts the error and continues with `value`. A missing file or process (ENOENT,
 * ESRCH) is a normal answer of the system, and is not counted.
 * @param reason as for `ignoreError`
 * @example await readFile(path, "utf8").catch(fallBackTo("", "wireless-list-is-unreadable"))
 */
export function fallBackTo<Value>(value: Value, reason: string): (error: unknown) => Value {
  return (error) => {
    const code = (error as { readonly code?: unknown } | undefined)?.code;
    if (code !== "ENOENT" && code !== "ESRCH") counts.set(reason, (counts.get(reason) ?? 0) + 1);
    return value;
  };
}

/** How many errors this process has ignored, by reason. */
export function ignoredErrors(): ReadonlyMap<string, number> {
  return new Map(counts);
}
