/**
 * The files of the endpoint table, which lists this host's attachments. Each row is a file that is named after its
 * port. The files are under /run, so they survive a restart of the router, disappear with the machine's containers at a
 * reboot, and are in no backup (decision 0110). Only the router writes them.
 */
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import * as v from "valibot";
import { ignoreError } from "../../base/ignored-errors.ts";
import { jsonIn } from "../../base/json/values.ts";
import { type Attachment, hostInterfaceName, type TrackedAttachment, TrackedAttachmentSchema } from "./attachment.ts";

/** Reads the endpoint table, for programs other than the router. While no router runs, rows may be out of date. */
export function listAttached(directory: string): readonly TrackedAttachment[] {
  return readRows(directory, TrackedAttachmentSchema);
}

/** Reads all rows, and skips invalid files. The port of a skipped file counts as a leftover of a failed attach. */
export function readRows<Row extends Attachment>(directory: string, schema: v.GenericSchema<unknown, Row>): Row[] {
  return (readIfAny(() => readdirSync(directory)) ?? []).flatMap((file) => {
    const { success, output: row } = v.safeParse(schema, jsonIn(readIfAny(() => readFileSync(`${directory}/${file}`))));
    const isValid = success && file === row.hostInterface && file === hostInterfaceName(row.containerId, row.interface);
    if (!isValid) ignoreError("endpoint-row-is-not-valid");
    return isValid ? [row] : [];
  });
}

/**
 * Writes a row atomically. It needs no `fsync`, as no container survives a power failure.
 * @throws the system's error
 */
export function writeRow(directory: string, row: Attachment): void {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  writeFileSync(`${directory}.new`, JSON.stringify(row), { mode: 0o600 });
  renameSync(`${directory}.new`, `${directory}/${row.hostInterface}`);
}

export function removeRow(directory: string, { hostInterface }: Attachment): void {
  rmSync(`${directory}/${hostInterface}`, { force: true });
}

function readIfAny<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}
