/** The common behaviour of the `rm` commands, which all take several names. */
import { WeaveError } from "../base/error.ts";
import { type OutputOptions, print, reportError } from "./output.ts";

/** The document that an `rm` command prints with `--json`. Each name is in one of the three lists. */
export interface Removal {
  readonly changed: boolean;
  readonly removed: readonly string[];
  /** The names for which there was nothing to remove. */
  readonly absent: readonly string[];
  readonly failed: readonly string[];
}

type Remove = (name: string) => Promise<{ readonly changed: boolean }>;

/**
 * Calls `remove` for each name in turn, even if some calls fail. Prints the errors to standard error, and sets the exit
 * status to that of the last one.
 * @throws the last error if every call failed, because there is then no result to print
 */
export async function removeEach(names: readonly string[], options: OutputOptions, remove: Remove): Promise<Removal> {
  const removed: string[] = [];
  const absent: string[] = [];
  const failed: string[] = [];
  // Keyed by message, so that an error that has nothing to do with the name, such as a stopped router, appears once.
  const errors = new Map<string, WeaveError>();
  for (const name of new Set(names)) {
    try {
      const { changed } = await remove(name);
      (changed ? removed : absent).push(name);
    } catch (error) {
      if (!(error instanceof WeaveError)) throw error;
      failed.push(name);
      errors.set(error.message, error);
    }
  }
  const reported = [...errors.values()];
  const thrown = removed.length + absent.length === 0 ? reported.pop() : undefined;
  for (const error of reported) process.exitCode = reportError(error, options.json ?? false);
  if (thrown !== undefined) throw thrown;
  return { changed: removed.length > 0, removed, absent, failed };
}

/** Like `removeEach`, and prints the result. The text has a line for each name that did not fail. */
export async function removeAndPrint(
  names: readonly string[],
  options: OutputOptions,
  remove: Remove,
  removedText: (name: string) => string,
  absentText: (name: string) => string,
): Promise<void> {
  print(options, await removeEach(names, options, remove), ({ removed, absent }) =>
    [...removed.map(removedText), ...absent.map(absentText)].join("\n"),
  );
}

const wrongNameCodes = ["PEER_UNKNOWN", "PEER_AMBIGUOUS", "ALLOWLIST_UNKNOWN"];

/**
 * Runs `change`, which applies to all of `names` or to none. If one of several names is wrong, the error says that the
 * others were not changed either.
 */
export async function allOrNothing<T>(names: readonly string[], change: () => T | Promise<T>): Promise<T> {
  try {
    return await change();
  } catch (error) {
    if (names.length < 2 || !(error instanceof WeaveError) || !wrongNameCodes.includes(error.code)) throw error;
    throw new WeaveError(error.code, `nothing was changed: ${error.message}`, error.facts);
  }
}
