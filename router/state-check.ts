/**
 * Whether a launch would take a state directory: `node router/state-check.ts DIRECTORY` prints why not, as a JSON list, for
 * `weave doctor`. Reads only, and may run beside the router.
 */
import { WeaveError } from "../base/error.ts";
import { SqliteStore } from "../base/store.ts";
import { checkIdentity, readHardwareFacts, storeIn } from "./state-dir.ts";

function refusalsOf(path: string): readonly object[] {
  const checks = [() => checkIdentity(path, readHardwareFacts(process.env)), () => SqliteStore.check(storeIn(path))];
  return checks.flatMap((check) => {
    try {
      check();
      return [];
    } catch (error) {
      if (!(error instanceof WeaveError)) throw error;
      // A router that started on a full disk admits no readers. It has checked the store itself.
      if (error.code === "STORE_LOCKED") return [];
      return [{ code: error.code, message: error.message, file: error.facts["file"] }];
    }
  });
}

if (import.meta.main) process.stdout.write(JSON.stringify(refusalsOf(process.argv[2] ?? "")));
