/** Recognizes Weave Net's `-h NAME`. Here `-h` prints the help and succeeds, which a migrated script would not notice. */

/** Returns the usage error for a command line with `-h NAME`, or undefined for any other command line. */
export function nameFlagError(words: readonly string[]): string | undefined {
  const at = words.indexOf("-h");
  const name = words[at + 1];
  if (at < 1 || name === undefined || name.startsWith("-")) return undefined;
  const problem = "-h does not take a DNS name, as it did in Weave Net";
  if (words[0] === "expose") return `${problem}. Use --name NAME`;
  return words[0] === "dns" && at > 1 ? `${problem}. Give the name as the first argument` : undefined;
}
