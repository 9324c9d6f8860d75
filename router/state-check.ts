/**
 * Checks for `weave doctor` whether a launch would accept a state directory. `node router/state-check.ts DIRECTORY`
 * prints the reasons for a refusal as a JSON list. It only reads, so it may run beside the router.
 */
import { WeaveError } from "../base/error.ts";
import { SqliteStore } from "../base/store.ts";
import { checkIdentity, readHardwareFacts, storeIn } from "./state/state-dir.ts";

function refusalsOf(path: string): readonly object[] {
  const checks = [() => checkIdentity(path, readHardwareFacts(process.env)), () => SqliteStore.check(storeIn(path))];
  return checks.flatMap((check) => {
    try {
      check();
      return [];
    } catch (error) {
      if (!(error instanceof WeaveError)) throw error;
      // A router that started on a full disk locks the store against readers. That is no reason for a refusal, because
      // that router checked the store when it started.
      if (error.code === "STORE_LOCKED") return [];
      return [{ code: error.code, message: error.message, file: error.facts["file"] }];
    }
  });
}

if (import.meta.main) process.stdout.write(JSON.stringify(refusalsOf(process.argv[2] ?? "")));
