/**
 * Space that the store keeps inside its own files, where no other program can take it: free pages in the database, and
 * a write-ahead log that never shrinks. So writes stay durable on a full disk (docs/design/router.md#a-full-disk). The
 * reserve does not help on copy-on-write file systems, where even overwriting a file needs free space.
 */

import {
  closeSync,
  existsSync,
  linkSync,
  openSync,
  readSync,
  renameSync,
  rmSync,
  statfsSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname } from "node:path";
import type { DatabaseSync, StatementSync } from "node:sqlite";
import { ignoreError } from "./ignored-errors.ts";

/**
 * The size of the reserve. The database file and its write-ahead log each hold this much spare space.
 * The last half is kept for urgent writes, which can neither wait nor be refused.
 */
const reserveBytes = 1_048_576;
/** SQLite treats a write-ahead log whose header is all zeros as empty, whatever follows the header. */
const emptyLogHeader = Buffer.alloc(32);

export class StoreReserve {
  readonly #file: string;
  readonly #database: DatabaseSync;
  readonly #freeBytes: StatementSync;

  constructor(file: string, database: DatabaseSync) {
    this.#file = file;
    this.#database = database;
    this.#freeBytes = database.prepare(
      "SELECT freelist_count * page_size AS bytes FROM pragma_freelist_count, pragma_page_size",
    );
  }

  /** Whether `bytes` fit into the reserve without touching its last half, which is kept for urgent writes. */
  covers(bytes: number): boolean {
    return this.#spareBytes() - bytes >= reserveBytes / 2;
  }

  /** Checkpoints the write-ahead log, so that the next transaction can overwrite the log from its start. */
  rewindLog(): void {
    this.#database.exec("PRAGMA wal_checkpoint(PASSIVE)");
  }

  /** Restores the reserve to its full size if more than a quarter is used and the disk has room. */
  refill(): void {
    if (this.#spareBytes() >= 0.75 * reserveBytes || isDiskFull(this.#file, reserveBytes)) return;
    try {
      this.#database.exec(`INSERT OR REPLACE INTO state VALUES ('reserve', zeroblob(${reserveBytes}))`);
      this.#database.exec("DELETE FROM state WHERE key = 'reserve'");
      this.rewindLog();
    } catch {
      // The store works without a reserve, and the next write tries again.
      ignoreError("store-reserve-is-retried");
    }
  }

  /**
   * Closes the database, but keeps the disk space of the write-ahead log for the next launch. SQLite deletes the log on
   * closing, so the file is saved by a hard link, marked as empty, and put back.
   */
  close(): void {
    const log = logOf(this.#file);
    const kept = `${log}.kept`;
    try {
      rmSync(kept, { force: true });
      linkSync(log, kept);
      this.#database.close();
      // If the log still exists, another process has the database open, or the checkpoint into the database failed.
      if (existsSync(log)) return;
      writeFileSync(kept, emptyLogHeader, { flag: "r+", flush: true });
      renameSync(kept, log);
    } catch {
      // Without the kept log, SQLite creates a new write-ahead log at the next launch.
      ignoreError("store-log-is-recreated");
      if (this.#database.isOpen) this.#database.close();
    } finally {
      rmSync(kept, { force: true });
    }
  }

  #spareBytes(): number {
    const logBytes = statSync(logOf(this.#file), { throwIfNoEntry: false })?.size ?? 0;
    return Math.min(logBytes, Number(this.#freeBytes.get()?.["bytes"]));
  }
}

/** Whether the disk of a database is full, or would be after `bytes` more in both the database and its log. */
export function isDiskFull(file: string, bytes = 0): boolean {
  try {
    const { blocks, bavail, bsize } = statfsSync(dirname(file));
    // File systems without a limit report no blocks.
    return blocks > 0 && bavail * bsize < reserveBytes + 2 * bytes;
  } catch {
    return false; // The directory was moved. The open files still work.
  }
}

/** Whether the write-ahead log is absent or empty, so that the database file alone has all data. */
export function isLogEmpty(file: string): boolean {
  if (!existsSync(logOf(file))) return true;
  const header = Buffer.alloc(emptyLogHeader.length);
  const descriptor = openSync(logOf(file), "r");
  try {
    readSync(descriptor, header);
  } finally {
    closeSync(descriptor);
  }
  return header.equals(emptyLogHeader);
}

function logOf(file: string): string {
  return `${file}-wal`;
}
