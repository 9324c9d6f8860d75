/**
 * `weave report [FILE]`: creates a support archive, or prints the router's part of it as JSON. Neither contains
 * secrets.
 */
import {
  closeSync,
  fchmodSync,
  fstatSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { hostname, tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { WeaveClient } from "../../api/client.ts";
import type { ReportView } from "../../api/report.ts";
import { listChains, listRules } from "../../host/nftables/listing.ts";
import { anyStatus, run } from "../../host/run.ts";
import { assertRoot, cliError } from "../error.ts";
import { print, printLines } from "../output.ts";
import { logFile } from "./logs.ts";

/** The commands whose output goes into the archive, by file name. If a command fails, its file holds the error. */
const commands: Readonly<Record<string, readonly string[]>> = {
  "host/addresses.txt": ["ip", "-details", "-statistics", "address"],
  "host/routes.txt": ["ip", "route", "show", "table", "all"],
  "host/rules.txt": ["ip", "rule"],
  "host/neighbours.txt": ["ip", "neighbour"],
  "host/bridge.txt": ["bridge", "-details", "link"],
  "host/nftables.txt": ["nft", "list", "ruleset"],
  "host/sockets.txt": ["ss", "-tulpn"],
  "host/sysctl.txt": ["sysctl", "net.ipv4.conf", "net.ipv4.ip_forward", "net.bridge"],
  "host/kernel.txt": ["uname", "-a"],
  "doctor.txt": [process.execPath, process.argv[1] ?? "", "doctor", "--verbose"],
};
const logBytesMax = 4 * 1024 * 1024;
const timeoutMs = 60_000;

export async function report(file: string | undefined, { json = false }: { readonly json?: boolean }): Promise<void> {
  if (json) return print({ json }, await reportOfRouter(), () => "");
  assertRoot("report");
  const name = `weave-${hostname()}-${new Date().toISOString().slice(0, 19).replaceAll(":", "")}`;
  const archive = resolve(file ?? `${name}.tar.gz`);
  const directory = mkdtempSync(join(tmpdir(), "weave-report-"));
  try {
    const place = join(directory, name);
    mkdirSync(join(place, "host"), { recursive: true });
    const put = (path: string, text: string) => writeFileSync(join(place, path), text);
    const ofRouter = await reportOfRouter().catch((error: Error) => ({ missing: error.message }));
    put("report.json", JSON.stringify(ofRouter, null, 2));
    for (const [path, [program = "", ...words]] of Object.entries(commands))
      put(path, withoutSessionIndexes(await outputOf(program, words)));
    put("host/nftables.json", await rulesInKernel());
    try {
      const log = await logFile();
      put("router.log", endOf(log));
      put("datapath.log", endOf(join(dirname(log), "datapath.log")));
    } catch (error) {
      put("router.log", `missing: ${(error as Error).message}\n`);
    }
    const packed = join(directory, "archive");
    await run("tar", ["-czf", packed, "-C", directory, name], { timeoutMs });
    try {
      writePrivately(archive, readFileSync(packed));
    } catch (cause) {
      throw cliError(
        "SETUP_NOT_POSSIBLE",
        `cannot write the report: ${(cause as Error).message}. Specify a different file`,
      );
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
  printLines(archive);
}

/** Writes a file that only its owner can read, even if the file already existed with another mode. */
function writePrivately(file: string, content: Uint8Array): void {
  const descriptor = openSync(file, "w", 0o600);
  try {
    if (fstatSync(descriptor).isFile()) fchmodSync(descriptor, 0o600);
    writeFileSync(descriptor, content);
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Removes the session indexes from an nftables listing, because any packet with such an index passes the flood filter
 * (datapath/flood-filter/flood-filter-rules.ts).
 */
function withoutSessionIndexes(ruleset: string): string {
  return ruleset.replace(/(\bset flood\.sessions \{[^{}]*elements = )\{[^}]*\}/g, "$1{ omitted }");
}

function reportOfRouter(): Promise<ReportView> {
  return new WeaveClient({ timeoutMs }).call("GET /v1/report");
}

async function outputOf(program: string, words: readonly string[]): Promise<string> {
  try {
    const { stdout, stderr } = await run(program, words, { timeoutMs, acceptStatus: anyStatus });
    return stdout + stderr;
  } catch (error) {
    return `${(error as Error).message}\n`;
  }
}

/** Reads the nftables rules directly from the kernel and returns them as JSON, because not every host has `nft`. */
async function rulesInKernel(): Promise<string> {
  try {
    const rules = { chains: await listChains(), rules: await listRules() };
    const hexadecimal = (_: string, value: { readonly type?: unknown; readonly data?: unknown } | null) =>
      value?.type === "Buffer" ? Buffer.from(value.data as readonly number[]).toString("hex") : value;
    return JSON.stringify(rules, hexadecimal, 1);
  } catch (error) {
    return `${(error as Error).message}\n`;
  }
}

function endOf(file: string): string {
  try {
    return readFileSync(file).subarray(-logBytesMax).toString("utf8");
  } catch (error) {
    return `${(error as Error).message}\n`;
  }
}
