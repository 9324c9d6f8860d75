/** Replaces a file atomically: a reader finds the old or the new one, also after a power failure. */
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

/** `content` is a text, or names a file to copy. */
export function placeFile(file: string, mode: number, content: string | { readonly copyOf: string }): void {
  // An unchanged file needs no space, so a router also starts on a full disk.
  const found = statSync(file, { throwIfNoEntry: false });
  const isSame = () =>
    typeof content === "string" ? readFileSync(file, "utf8") === content : haveSameBytes(file, content.copyOf);
  if (found && (found.mode & 0o777) === mode && isSame()) return;
  // Runtimes read no files of such names.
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

/** Reads in pieces, because a plugin has megabytes. */
function haveSameBytes(first: string, second: string): boolean {
  using files = new DisposableStack();
  const reader = (path: string) => {
    const descriptor = files.adopt(openSync(path, "r"), closeSync);
    const buffer = Buffer.alloc(32_768);
    return () => buffer.subarray(0, readSync(descriptor, buffer));
  };
  const [readFirst, readSecond] = [reader(first), reader(second)];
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
