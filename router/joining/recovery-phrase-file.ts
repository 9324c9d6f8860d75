/**
 * The recovery phrase of a mesh that this host founded. It stays in a file for root until the user has written it down
 * and deletes the file, because a router that starts at boot has no terminal to print it on.
 */
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { recoveryPhraseFile } from "../../api/paths.ts";

/** Writes the recovery phrase to its file, which only root can read. If `phrase` is undefined, deletes the file. */
export function storeRecoveryPhrase(stateDirectory: string, phrase: string | undefined): void {
  const file = recoveryPhraseFile(stateDirectory);
  if (phrase === undefined) rmSync(file, { force: true });
  else writeFileSync(file, `${phrase}\n`, { mode: 0o600, flush: true });
}

export function recoveryPhraseWarnings(stateDirectory: string): readonly string[] {
  const file = recoveryPhraseFile(stateDirectory);
  if (!existsSync(file)) return [];
  return [`the mesh's recovery phrase is in ${file}: write it down, keep it in a safe place, and delete the file`];
}
