/**
 * The endpoint table: the only list of this host's containers (decision 0110). It has a row for each interface. Only
 * the endpoint machine writes it (life-cycle/steps.ts). Readers get immutable rows and a notice of each change.
 */
import { isDeepStrictEqual } from "node:util";
import { sharedContainerId } from "../../host/containers/attachment.ts";
import { readRows, removeRow, writeRow } from "../../host/containers/endpoint-files.ts";
import type { EndpointChange, EndpointsView } from "../feature.ts";
import { asStored, type EndpointRow, RowSchema } from "./endpoint-row.ts";

/** The read-only interface of the endpoint table. */
export interface Rows extends EndpointsView<EndpointRow> {
  /**
   * Returns all rows of a container, whichever runtime made them. The first call after a change costs O(rows), later
   * calls O(1).
   */
  ofContainer(container: Parameters<typeof sharedContainerId>[0]): readonly EndpointRow[];
}

/** The files in which the rows survive a restart of the router. */
export interface RowFiles {
  read(): readonly EndpointRow[];
  write(row: EndpointRow): void;
  remove(row: EndpointRow): void;
}

export function rowFilesIn(directory: string): RowFiles {
  return {
    read: () => readRows(directory, RowSchema),
    write: (row) => writeRow(directory, row),
    remove: (row) => removeRow(directory, row),
  };
}

export class EndpointTable implements Rows {
  readonly #files: RowFiles;
  /** The current rows, keyed by port (the host's end of the veth pair). */
  readonly #rows = new Map<string, EndpointRow>();
  /** The rows as they were last written to their files, keyed by port. */
  readonly #committed: Map<string, EndpointRow>;
  readonly #watchers: ((change: EndpointChange<EndpointRow>) => void)[] = [];
  #all: readonly EndpointRow[] | undefined;
  #index:
    | { readonly of: readonly EndpointRow[]; readonly byContainer: ReadonlyMap<string, readonly EndpointRow[]> }
    | undefined;

  /** @param ended the ports whose containers exited while no router ran. Their files are deleted instead of loaded. */
  constructor(files: RowFiles, ended: readonly string[] = []) {
    this.#files = files;
    for (const row of files.read())
      if (ended.includes(row.hostInterface)) files.remove(row);
      else this.#rows.set(row.hostInterface, row);
    this.#committed = new Map(this.#rows);
  }

  all(): readonly EndpointRow[] {
    this.#all ??= [...this.#rows.values()];
    return this.#all;
  }

  get(port: string): EndpointRow | undefined {
    return this.#rows.get(port);
  }

  ofContainer(container: Parameters<typeof sharedContainerId>[0]): readonly EndpointRow[] {
    const all = this.all();
    if (this.#index?.of !== all) this.#index = { of: all, byContainer: Map.groupBy(all, sharedContainerId) };
    return this.#index.byContainer.get(sharedContainerId(container)) ?? [];
  }

  watch(changed: (change: EndpointChange<EndpointRow>) => void): void {
    this.#watchers.push(changed);
  }

  /** Adds or replaces rows in memory, without writing their files. Watchers get one notice for all rows. */
  put(rows: EndpointRow | readonly EndpointRow[]): void {
    const put = this.#set([rows].flat());
    if (put.length > 0) this.#notify({ put, removed: [] });
  }

  putWithoutNotice(rows: readonly EndpointRow[]): void {
    this.#set(rows);
  }

  /**
   * Writes the files of the rows that have changed, then updates the table as `put` does.
   * @throws the file system's error
   */
  commit(rows: EndpointRow | readonly EndpointRow[]): void {
    for (const row of [rows].flat().map(asStored)) {
      if (isDeepStrictEqual(row, this.#committed.get(row.hostInterface))) continue;
      this.#files.write(row);
      this.#committed.set(row.hostInterface, row);
    }
    this.put(rows);
  }

  /** Removes the rows of these ports and their files. Watchers get one notice for all rows. */
  remove(ports: readonly string[]): void {
    const removed = ports.flatMap((port) => this.get(port) ?? []);
    for (const row of removed) this.#files.remove(row);
    for (const { hostInterface: port } of removed) {
      this.#rows.delete(port);
      this.#committed.delete(port);
      this.#all = undefined;
    }
    if (removed.length > 0) this.#notify({ put: [], removed });
  }

  /** Returns the rows that have changed. */
  #set(rows: readonly EndpointRow[]): readonly EndpointRow[] {
    const changed = rows.map(asStored).filter((row) => !isDeepStrictEqual(row, this.get(row.hostInterface)));
    for (const row of changed) this.#rows.set(row.hostInterface, row);
    if (changed.length > 0) this.#all = undefined;
    return changed;
  }

  #notify(change: EndpointChange<EndpointRow>): void {
    for (const changed of this.#watchers) changed(change);
  }
}
