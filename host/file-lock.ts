/**
 * A lock that one process on the machine holds at a time, tied to a file. It is a lock of the kernel, taken through
 * SQLite, because Node has no other file lock. The kernel releases it when the process ends. Only a process that may
 * open the file can take it. Do not remove the file while a process may hold the lock or want it.
 */
import { closeSync, existsSync, openSync } from "node:fs";
import { DatabaseSync } from "node:sqlite";

/** SQLITE_BUSY. */
const busy = 5;

/** Undefined if another process holds it. Throws the error of SQLite or the file system if the file cannot be used. */
export function takeFileLock(file: string): Disposable | undefined {
  // SQLite would create the file readable for all users, and a reader's lock would block ours. An existing file is not
  // opened: a process that closes any descriptor of a file loses all its locks on it (fcntl_locking(2)).
  if (!existsSync(file)) closeSync(openSync(file, "a", 0o600));
  const database = new DatabaseSync(file);
  try {
    // A journal file could not be written on a full disk.
    database.exec("PRAGMA journal_mode = MEMORY");
    // One step decides between rivals. EXCLUSIVE takes a second one, which the loser's lock for reading can block.
    database.exec("BEGIN IMMEDIATE");
  } catch (cause) {
    database.close();
    if ((cause as { errcode?: number }).errcode === busy) return undefined;
    throw cause;
  }
  return { [Symbol.dispose]: () => database.close() };
}
