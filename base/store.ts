/**
 * The durable store of a router: keys and values in one SQLite table, for every module that persists.
 *
 * `write` is one transaction and returns when it is on disk: synchronous=FULL, so SQLite syncs before COMMIT returns.
 * The journal mode is WAL, so a commit is one append and one sync of the log; a rollback journal would take two syncs
 * of two files and a change of a directory. When the file is opened again, a torn log is cut at its last whole commit.
 * The directory is synced after the file is created. State machines read only at launch, so nothing is cached.
 * On a full disk the store writes into its reserve (store-reserve.ts).
 *
 * The schema's version is the file's `user_version`, and a newer one is refused. Every failure is a WeaveError that
 * names the file: STORE_CORRUPT, STORE_FULL, STORE_NEWER, STORE_LOCKED, STORE_UNUSABLE.
 */
import { closeSync, existsSync, fsyncSync, mkdirSync, openSync } from "node:fs";
import path from "node:path";
import { DatabaseSync, type StatementSync } from "node:sqlite";
import { WeaveError } from "./error.ts";
import type { DurableState, DurableWrite } from "./machine.ts";
import { isDiskFull, isLogEmpty, StoreReserve } from "./store-reserve.ts";

export const schemaVersion = 1;

/**
 * A commit logs each page that it has changed in full, and most records have a few hundred bytes. So pages are a quarter
 * of SQLite's default size. For the same reason the table has row ids: new rows are then neighbours, although their keys
 * are hashes.
 */
const pageBytes = 1_024;
/** The size of the write-ahead log at which it is copied into the database. It is the same as with SQLite's defaults. */
const checkpointBytes = 4_096_000;

/** The highest Unicode code point. Appended to a prefix, it is the upper bound of the keys that have this prefix. */
const lastCharacter = "\u{10ffff}";

export class SqliteStore implements DurableState {
  readonly file: string;
  readonly #database: DatabaseSync;
  readonly #put: StatementSync;
  readonly #remove: StatementSync;
  readonly #get: StatementSync;
  readonly #keys: StatementSync;
  readonly #reserve: StoreReserve;
  /** Writes with `mayWait` that are not on disk yet, by key. */
  readonly #waiting = new Map<string, DurableWrite>();

  private constructor(file: string, database: DatabaseSync) {
    this.file = file;
    this.#database = database;
    // Unlike INSERT OR REPLACE, an update keeps the row id, and so does not write to the index of the keys.
    this.#put = database.prepare(
      "INSERT INTO state (key, value) VALUES (?, ?) ON CONFLICT (key) DO UPDATE SET value = excluded.value",
    );
    this.#remove = database.prepare("DELETE FROM state WHERE key = ?");
    this.#get = database.prepare("SELECT value FROM state WHERE key = ?");
    this.#keys = database.prepare("SELECT key FROM state WHERE key >= ? AND key < ? ORDER BY key");
    this.#reserve = new StoreReserve(file, database);
    this.#reserve.refill();
  }

  /** Opens the store in `file`. Creates the file and its directory (mode 0700) if they do not exist. */
  static open(file: string): SqliteStore {
    return withNamedFailure(file, () => {
      mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
      const isNew = !existsSync(file);
      const database = new DatabaseSync(file, { timeout: 2_000 });
      try {
        prepare(database, file);
        if (isNew) syncDirectory(path.dirname(file));
        return new SqliteStore(file, database);
      } catch (error) {
        database.close();
        throw error;
      }
    });
  }

  /**
   * Whether `open` would accept the file, if it exists. Changes nothing, and works while another process has the file
   * open.
   * @throws STORE_CORRUPT, STORE_NEWER, STORE_LOCKED, STORE_UNUSABLE
   */
  static check(file: string): void {
    if (!existsSync(file)) return;
    withNamedFailure(file, () => {
      const url = new URL("file:///");
      url.pathname = path.resolve(file).replaceAll("%", "%25");
      // With an empty write-ahead log, no process has the file open. Open it as immutable, or SQLite creates a log.
      if (isLogEmpty(file)) url.searchParams.set("immutable", "1");
      using database = new DatabaseSync(url, { readOnly: true, timeout: 2_000 });
      checkedVersion(database, file);
    });
  }

  get(key: string): Uint8Array | undefined {
    this.#assertOpen();
    const value = this.#get.get(key)?.["value"];
    return value instanceof Uint8Array ? new Uint8Array(value) : undefined;
  }

  keys(prefix: string): readonly string[] {
    this.#assertOpen();
    return this.#keys.all(prefix, `${prefix}${lastCharacter}`).map(({ key }) => String(key));
  }

  /** Whether writes with `mayWait` are only in memory, because the disk had no room for them. */
  get hasWaitingWrites(): boolean {
    return this.#waiting.size > 0;
  }

  get isDiskFull(): boolean {
    return isDiskFull(this.file);
  }

  /**
   * Whether there is room for `writes`. On a full disk they must fit into the reserve (store-reserve.ts), without using
   * the half that is kept for the protocols' urgent writes.
   */
  hasRoomFor(writes: readonly DurableWrite[]): boolean {
    const bytes = bytesOf(writes);
    return !isDiskFull(this.file, bytes) || this.#reserve.covers(bytes);
  }

  /**
   * Applies the writes in one transaction, which is durable when the call returns. If the disk has no room, writes with
   * `mayWait` stay in memory until a later call.
   * @throws STORE_FULL, STORE_CORRUPT, STORE_LOCKED, STORE_UNUSABLE, API_ROUTER_ENDING
   */
  write(writes: readonly DurableWrite[]): void {
    this.#assertOpen();
    for (const write of writes) {
      this.#waiting.delete(write.key);
      if (write.mayWait && (write.value || this.get(write.key))) this.#waiting.set(write.key, write);
    }
    const urgent = writes.filter(({ mayWait }) => !mayWait);
    const all = [...urgent, ...this.#waiting.values()];
    const hasRoom = this.hasRoomFor(all);
    try {
      this.#commit(hasRoom ? all : urgent, isDiskFull(this.file, bytesOf(all)));
      if (hasRoom) this.#waiting.clear();
    } catch (error) {
      // STORE_FULL means that the disk has filled since the check above. Then retry the urgent writes in the reserve.
      if ((error as WeaveError).code !== "STORE_FULL") throw error;
      this.#commit(urgent, true);
    }
    this.#reserve.refill();
  }

  #commit(writes: readonly DurableWrite[], usesReserve: boolean): void {
    if (writes.length === 0) return;
    withNamedFailure(this.file, () => {
      if (usesReserve) this.#reserve.rewindLog();
      this.#database.exec("BEGIN IMMEDIATE");
      try {
        for (const { key, value } of writes) {
          if (value === undefined) this.#remove.run(key);
          else this.#put.run(key, value);
        }
        this.#database.exec("COMMIT");
      } catch (error) {
        if (this.#database.isTransaction) this.#database.exec("ROLLBACK");
        throw error;
      }
    });
  }

  close(): void {
    this.#reserve.close();
  }

  /** Throws if the store is closed. Requests can still arrive then, because the API must answer the request to stop. */
  #assertOpen(): void {
    if (!this.#database.isOpen) throw new WeaveError("API_ROUTER_ENDING", "the router is shutting down");
  }
}

/** Estimates the disk space that the writes need: four pages for each write, plus its value. */
function bytesOf(writes: readonly DurableWrite[]): number {
  return writes.reduce((sum, { value }) => sum + 4 * pageBytes + (value?.length ?? 0), 0);
}

function prepare(database: DatabaseSync, file: string): void {
  // In exclusive mode SQLite needs no shared-memory file for the WAL index, which it could not create on a full disk.
  if (isDiskFull(file)) database.exec("PRAGMA locking_mode = EXCLUSIVE");
  database.exec(`PRAGMA page_size = ${pageBytes}`);
  database.exec(`PRAGMA wal_autocheckpoint = ${checkpointBytes / pageBytes}`);
  database.exec("PRAGMA journal_mode = WAL");
  database.exec("PRAGMA synchronous = FULL");
  if (checkedVersion(database, file) > 0) return;
  database.exec(`
    BEGIN IMMEDIATE;
    CREATE TABLE state (key TEXT PRIMARY KEY, value BLOB NOT NULL);
    PRAGMA user_version = ${schemaVersion};
    COMMIT`);
}

/** Checks the file's integrity, and returns its schema version: 0 in a new file. @throws STORE_CORRUPT, STORE_NEWER */
function checkedVersion(database: DatabaseSync, file: string): number {
  const [row] = database.prepare("PRAGMA quick_check(1)").all();
  if (row?.["quick_check"] !== "ok") throw corrupt(file, String(row?.["quick_check"]));
  const found = Number(database.prepare("PRAGMA user_version").get()?.["user_version"] ?? 0);
  if (found <= schemaVersion) return found;
  throw new WeaveError(
    "STORE_NEWER",
    `${file} was written by a newer version of weave (schema ${found}; this version supports ${schemaVersion}). Go back to the newer version, or restore a backup`,
    { file, found, known: schemaVersion },
  );
}

/** Syncs a directory, so that the names of newly created files in it are durable. */
function syncDirectory(directory: string): void {
  const descriptor = openSync(directory, "r");
  fsyncSync(descriptor);
  closeSync(descriptor);
}

function corrupt(file: string, reason: string, cause?: unknown): WeaveError {
  return new WeaveError(
    "STORE_CORRUPT",
    `${file} is damaged (${reason}): restore it from a backup, or move it aside and rejoin the mesh`,
    { file },
    cause,
  );
}

/** Turns SQLite's errors into WeaveErrors. `errcode` is SQLite's extended result code; its low byte is the primary. */
function withNamedFailure<T>(file: string, action: () => T): T {
  try {
    return action();
  } catch (error) {
    if (error instanceof WeaveError) throw error;
    const reason = error instanceof Error ? error.message : String(error);
    const code = error instanceof Error && "errcode" in error ? Number(error.errcode) & 0xff : 0;
    const system = error instanceof Error && "code" in error ? String(error.code) : "";
    if (code === sqlite.corrupt || code === sqlite.notDatabase) throw corrupt(file, reason, error);
    if (code === sqlite.full || system === "ENOSPC") {
      throw new WeaveError(
        "STORE_FULL",
        `no space left for ${file}; free up some space and start the router again`,
        { file },
        error,
      );
    }
    if (code === sqlite.busy || code === sqlite.locked) {
      throw new WeaveError("STORE_LOCKED", `${file} is in use by another process`, { file }, error);
    }
    throw new WeaveError("STORE_UNUSABLE", `${file} cannot be used: ${reason}`, { file }, error);
  }
}

/** Primary result codes of sqlite3.h. */
const sqlite = { busy: 5, locked: 6, corrupt: 11, full: 13, notDatabase: 26 } as const;
