/** Other names that users type for commands. */

/** Scripts that were written for Weave Net keep working. */
export const weaveNetCommands: ReadonlyMap<string, readonly string[]> = new Map([
  ["rmpeer", ["host", "rm"]],
  ["forget", ["connect", "--remove"]],
  ["dns-add", ["dns", "add"]],
  ["dns-remove", ["dns", "rm"]],
  ["dns-lookup", ["dns", "lookup"]],
]);

/** Advice for words that are not commands, where a similar spelling would mislead. */
export const guessedCommands: ReadonlyMap<string, string> = new Map([
  ...["peers", "hosts", "nodes", "members"].map((word) => [word, "weave status, or weave host ls"] as const),
  ["up", "weave launch"],
  ["down", "weave stop"],
]);
