/** Replaces a file atomically: a reader finds either the old or the new contents, even after a power failure. */
import {
  chmodSync,
  closeSync,
  copyFileSync,
  fsyncSync,
  openSync,
  readFileSync,
  readSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname } from "node:path";

/** Writes `file` with the permissions `mode`. `content` is the text to write, or names a file to copy. */
export function placeFile(file: string, mode: number, content: string | { readonly copyOf: string }): void {
  // Skip the write if the file is unchanged, so that a router can start on a full disk.
  const found = statSync(file, { throwIfNoEntry: false });
  const isSame = () =>
    typeof content === "string" ? readFileSync(file, "utf8") === content : haveSameBytes(file, content.copyOf);
  if (found && (found.mode & 0o777) === mode && isSame()) return;
  // The temporary name ends in `.new`, so container runtimes do not read it as a CNI configuration.
  const beside = `${file}.${process.pid}.new`;
  try {
    if (typeof content === "string") writeFileSync(beside, content, { mode });
    else copyFileSync(content.copyOf, beside);
    chmodSync(beside, mode);
    sync(beside);
    renameSync(beside, file);
    sync(dirname(file));
  } finally {
    rmSync(beside, { force: true });
  }
}

/** Compares two files in chunks, because a plugin's executable has several megabytes. */
function haveSameBytes(first: string, second: string): boolean {
  using files = new DisposableStack();
  const reader = (path: string) => {
    const descriptor = files.adopt(openSync(path, "r"), closeSync);
    const buffer = Buffer.alloc(32_768);
    return () => buffer.subarray(0, readSync(descriptor, buffer));
  };
  const readFirst = reader(first);
  const readSecond = reader(second);
  for (let piece = readFirst(); piece.equals(readSecond()); piece = readFirst()) if (piece.length === 0) return true;
  return false;
}

function sync(path: string): void {
  const descriptor = openSync(path, "r");
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}
