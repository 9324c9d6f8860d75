/**
 * A lock that one process on the machine holds at a time, tied to a file. It is a lock of the kernel, taken through
 * SQLite, because Node has no other file lock. The kernel releases it when the process ends. Only a process that may
 * open the file can take it. Do not remove the file while a process may hold the lock or want it.
 */
import { closeSync, existsSync, openSync } from "node:fs";
import { DatabaseSync } from "node:sqlite";

/** SQLITE_BUSY. */
const busy = 5;

/**
 * Takes the lock without waiting. Returns undefined if another process holds the lock.
 * @throws the error of SQLite or of the file system, if the file cannot be used
 */
export function takeFileLock(file: string): Disposable | undefined {
  // Create the file here, because SQLite would make it readable for all users, and any user's read lock would block
  // ours. Do not open an existing file: a process that closes any descriptor of a file loses all its locks on it
  // (fcntl_locking(2)).
  if (!existsSync(file)) closeSync(openSync(file, "a", 0o600));
  const database = new DatabaseSync(file);
  try {
    // Keep SQLite's journal in memory, so that the lock also works on a full disk.
    database.exec("PRAGMA journal_mode = MEMORY");
    // IMMEDIATE takes the lock in one step, so one of two competing processes wins. EXCLUSIVE needs a second step,
    // which the loser's read lock can block.
    database.exec("BEGIN IMMEDIATE");
  } catch (cause) {
    database.close();
    if ((cause as { errcode?: number }).errcode === busy) return undefined;
    throw cause;
  }
  return { [Symbol.dispose]: () => database.close() };
}
