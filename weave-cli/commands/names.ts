/** Other names that users type for commands. */

/** Maps the commands of Weave Net to their equivalents here, so that scripts written for Weave Net keep working. */
export const weaveNetCommands: ReadonlyMap<string, readonly string[]> = new Map([
  ["rmpeer", ["host", "rm"]],
  ["dns-add", ["dns", "add"]],
  ["dns-remove", ["dns", "rm"]],
  ["dns-lookup", ["dns", "lookup"]],
]);

/** The command to suggest for a word that users often guess. A suggestion by similar spelling would mislead here. */
export const guessedCommands: ReadonlyMap<string, string> = new Map([
  ...["peers", "hosts", "nodes", "members"].map((word) => [word, "weave status, or weave host ls"] as const),
  ["up", "weave launch"],
  ["down", "weave stop"],
]);
