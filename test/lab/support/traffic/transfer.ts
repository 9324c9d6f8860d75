/** Bulk TCP from one container to another, checked by its hash. */

import { createHash, randomBytes } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { execPath } from "node:process";
import { expect } from "vitest";
import { labSetLine } from "../../../../weave-cli/lab/link.ts";
import { labDirectory } from "../../../../weave-cli/lab/state.ts";
import type { MeshLab } from "../mesh-lab.ts";

const port = 5001;

/** Programs for `node -e`. The receiver prints `ready`, then the hash. */
export const hashReceiver = `require("net").createServer((s) => { const h = require("crypto").createHash("sha256");
  s.on("data", (d) => h.update(d)); s.on("end", () => { console.log(h.digest("hex")); process.exit(); }); })
  .listen(${port}, () => console.log("ready"))`;
export function fileSender(file: string, address: string): string {
  return `require("fs").createReadStream("${file}").pipe(require("net").connect(${port}, "${address}"))`;
}

/** Sends random bytes to each of these addresses of `to`, and compares the hashes. */
export async function expectUnchanged(
  lab: MeshLab,
  from: string,
  to: string,
  addresses: readonly string[],
  bytes = 1 << 20,
) {
  const [file, content] = [join(labDirectory(lab.name), `bulk-${from}`), randomBytes(bytes)];
  await writeFile(file, content);
  for (const address of addresses) {
    const receiver = lab.start(to, execPath, "-e", hashReceiver);
    await receiver.printed("ready");
    const sender = lab.start(from, execPath, "-e", fileSender(file, address));
    await receiver.ended;
    await sender.stop("SIGKILL");
    expect(receiver.stdout(), `${from} to ${address}`).toContain(createHash("sha256").update(content).digest("hex"));
  }
}

/** The link loses, reorders and repeats single datagrams. */
export async function disturb(lab: MeshLab, from: string, to: string): Promise<void> {
  const faults = { lossPpm: 5_000, reorderPpm: 10_000, duplicatePpm: 5_000 };
  await labSetLine({ lab: lab.name, from, to, oneWay: false }, faults);
}
