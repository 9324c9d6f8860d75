/**
 * The state directory, by default `/var/lib/weave`. It contains:
 *
 * - `identity.json` (mode 0600): the secret seed, the host's role, and hardware ids of the machine that made it.
 * - `weave.db`: the durable store, with the address ring, allocated addresses, targets and the incarnation number.
 * - `flows.jsonl` (mode 0600): the last week's connections.
 * - `lock`: lets only one router use the directory at a time. The lock ends with its process
 *   (`host/files/file-lock.ts`).
 *
 * On another machine the directory is refused until the user declares whether the host moved or was cloned.
 */

import { randomBytes } from "node:crypto";
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import * as v from "valibot";
import { apiError } from "../../api/error.ts";
import { recoveryPhraseFile } from "../../api/paths.ts";
import { fromHex, toHex } from "../../base/bytes.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { fieldsIn } from "../../base/json/values.ts";
import { newIdentityRemedy } from "../../base/remedies.ts";
import { takeFileLock } from "../../host/files/file-lock.ts";
import { placeFile } from "../../host/files/place-file.ts";
import { readText } from "../../host/files/text-file.ts";

/** A host's roles. `host` means that the router runs without `--kubernetes`; the others are that flag's values. */
export const roles = ["host", "primary", "secondary"] as const;
export type ProcessRole = (typeof roles)[number];

export interface StateDirectory extends Disposable {
  /** Ed25519 seed, 32 bytes. */
  readonly identitySeed: Uint8Array;
  /** Path of the durable store. */
  readonly store: string;
  /** True if the identity was created just now, when the directory was opened. */
  readonly fresh: boolean;
}

export interface OpenStateOptions {
  readonly path: string;
  readonly machine: HardwareFacts;
  /** Whether to keep the identity or make a new one if the directory is from another machine. Undefined refuses. */
  readonly identity: "keep" | "new" | undefined;
  /** The role to store with a new identity. An existing identity keeps its role. */
  readonly role: ProcessRole;
  /** The 32-byte seed for a new identity. If undefined, the seed is random. */
  readonly seed?: Uint8Array | undefined;
}

/**
 * Makes or opens the directory and locks it.
 * @throws STATE_UNUSABLE, STATE_CORRUPT, STATE_IN_USE, IDENTITY_MACHINE_CHANGED
 */
export function openStateDirectory(options: OpenStateOptions): StateDirectory {
  const { path } = options;
  usable(path, () => {
    mkdirSync(path, { recursive: true, mode: 0o700 });
    chmodSync(path, 0o700);
  });
  const lock = takeLock(path);
  try {
    return { ...openIdentity(options), store: storeIn(path), [Symbol.dispose]: () => lock[Symbol.dispose]() };
  } catch (error) {
    lock[Symbol.dispose]();
    throw error;
  }
}

/** Removes everything that a router keeps: `weave reset`. The directory itself stays when it holds something else. */
export function removeState(path: string): void {
  usable(path, () => {
    const ours = readdirSync(path).filter((name) =>
      [storeFile, flowsFile, lockFile, identityFile, kubeFiles].some((beginning) => name.startsWith(beginning)),
    );
    for (const name of ours) rmSync(`${path}/${name}`, { force: true });
    // Remove the recovery phrase too, or the next launch would show it as the phrase of the mesh that it joins.
    rmSync(recoveryPhraseFile(path), { force: true });
  });
}

const identityFile = "identity.json";
const storeFile = "weave.db";
const flowsFile = "flows.jsonl";
const lockFile = "lock";
/** The prefix of the Kubernetes agent's files, which are valid only for the router that they were written for. */
const kubeFiles = "kube-";
const lockPidFile = "lock.pid";
const identityVersion = 1;

const storedIdentity = v.object({
  version: v.literal(identityVersion),
  seed: v.pipe(v.string(), v.regex(/^[0-9a-f]{64}$/)),
  machine: v.record(v.string(), v.string()),
  role: v.picklist(roles),
});

/** The durable store's file in a state directory. */
export function storeIn(path: string): string {
  return `${path}/${storeFile}`;
}

/** The file of the week's connections in a state directory. */
export function flowRecordIn(path: string): string {
  return `${path}/${flowsFile}`;
}

/**
 * Checks that the stored identity is valid and belongs to this machine, as a launch without `--identity` would. It
 * changes nothing.
 * @throws STATE_UNUSABLE, STATE_CORRUPT, IDENTITY_MACHINE_CHANGED
 */
export function checkIdentity(path: string, machine: HardwareFacts): void {
  const found = identityIn(path);
  if (found) assertSameMachine(path, found.machine, machine);
}

/**
 * Returns the stored role, or undefined if no router has used the directory yet.
 * @throws STATE_UNUSABLE, STATE_CORRUPT
 */
export function storedRole(path: string): ProcessRole | undefined {
  return identityIn(path)?.role;
}

function openIdentity(options: OpenStateOptions): Pick<StateDirectory, "identitySeed" | "fresh"> {
  const { path, machine, identity } = options;
  const found = identityIn(path);
  const hasMoved = found !== undefined && changedFacts(found.machine, machine).length > 0;
  if (found && identity === undefined) assertSameMachine(path, found.machine, machine);
  const fresh = found === undefined || (hasMoved && identity === "new");
  // Delete the store before replacing the identity. After a crash in between, an identity without a store simply starts
  // as a new peer, whereas a store without its identity would be refused.
  if (found && fresh)
    for (const name of readdirSync(path).filter((file) => file.startsWith(storeFile) || file.startsWith(flowsFile)))
      rmSync(`${path}/${name}`, { force: true });
  const seed = fresh ? toHex(options.seed ?? randomBytes(32)) : found.seed;
  const role = fresh ? options.role : found.role;
  // On the same machine, merge the hardware ids, so that an id that was unavailable before is remembered from now on.
  const record = {
    version: identityVersion,
    seed,
    role,
    machine: hasMoved ? machine : { ...found?.machine, ...machine },
  };
  const file = `${path}/${identityFile}`;
  if (!isDeepStrictEqual(record, found))
    usable(file, () => placeFile(file, 0o600, `${JSON.stringify(record, null, 2)}\n`));
  return { identitySeed: fromHex(seed) as Uint8Array, fresh };
}

function assertSameMachine(path: string, remembered: HardwareFacts, found: HardwareFacts): void {
  const changed = changedFacts(remembered, found);
  if (changed.length === 0) return;
  const facts = {
    directory: path,
    changed: changed.join(", "),
    remembered: describe(remembered),
    found: describe(found),
  };
  throw apiError(
    "IDENTITY_MACHINE_CHANGED",
    `${path} was created on another machine (${changed.join(" and ")} changed). If the original machine no longer exists, or this is the same machine with new hardware, run weave launch --identity keep. If this is a copy of a machine that is still running, run ${newIdentityRemedy}`,
    facts,
  );
}

/** Reads `identity.json`. Returns undefined if no router has used the directory yet. */
function identityIn(path: string): v.InferOutput<typeof storedIdentity> | undefined {
  const file = `${path}/${identityFile}`;
  const corrupt = (problem: string, directory: string) =>
    apiError(
      "STATE_CORRUPT",
      `${file} ${problem}: restore it from a backup, or remove ${directory} to join as a new host`,
      { file },
    );
  if (!existsSync(file)) {
    if (existsSync(storeIn(path))) throw corrupt(`is missing, although ${storeIn(path)} exists`, path);
    return undefined;
  }
  const { success, output } = v.safeParse(storedIdentity, fieldsIn(usable(file, () => readFileSync(file, "utf8"))));
  if (success) return output;
  throw corrupt("does not contain a valid identity", "the state directory");
}

function takeLock(path: string): Disposable {
  const file = `${path}/${lockFile}`;
  return usable(file, () => {
    const lock = takeFileLock(file);
    if (lock === undefined) {
      const pid = Number(readText(`${path}/${lockPidFile}`)) || undefined;
      throw apiError(
        "STATE_IN_USE",
        `another router${pid === undefined ? "" : ` (process ${pid})`} is using ${path}; stop it, or use a different --state-dir`,
        { directory: path, pid },
      );
    }
    try {
      writeFileSync(`${path}/${lockPidFile}`, `${process.pid}\n`, { mode: 0o600 });
    } catch {
      // The process id is needed only for an error message, and the disk may be full.
      ignoreError("lock-pid-is-optional");
    }
    return lock;
  });
}

function describe(machine: HardwareFacts): string {
  return Object.entries(machine)
    .map(([name, value]) => `${name}=${value}`)
    .join(" ");
}

/** Runs a file operation, and converts a system error to STATE_UNUSABLE with the file's name. */
function usable<T>(file: string, change: () => T): T {
  try {
    return change();
  } catch (cause) {
    if (typeof (cause as { facts?: unknown }).facts === "object") throw cause;
    throw apiError("STATE_UNUSABLE", `cannot use ${file}: ${(cause as Error).message}`, { file }, cause);
  }
}

/** The ids that identify a machine, by name, such as `machine-id`. An id that the machine lacks is left out. */
export type HardwareFacts = Readonly<Record<string, string>>;

export function readHardwareFacts(environment: Readonly<Record<string, string | undefined>>): HardwareFacts {
  const injected = environment["WEAVE_MACHINE_FACTS"];
  if (injected !== undefined && injected !== "") return { injected };
  const facts = {
    "machine-id": readLine("/etc/machine-id"),
    "firmware-uuid": readLine("/sys/class/dmi/id/product_uuid"),
    // A Raspberry Pi has no firmware UUID, and a copy of its SD card has the same machine id and disk UUID. So only the
    // serial number tells two of them apart.
    "serial-number": readLine("/sys/firmware/devicetree/base/serial-number"),
    "boot-disk": bootDisk(),
  };
  return Object.fromEntries(Object.entries(facts).filter((fact): fact is [string, string] => fact[1] !== undefined));
}

/** Returns the names of the hardware ids that have changed. An id that is missing from either set is ignored. */
function changedFacts(remembered: HardwareFacts, found: HardwareFacts): readonly string[] {
  return Object.keys(remembered).filter((name) => found[name] !== undefined && found[name] !== remembered[name]);
}

function readLine(path: string): string | undefined {
  // Texts of the device tree end with a zero byte.
  const line = readText(path)?.replaceAll("\0", "").trim() ?? "";
  return line === "" || line.length > 256 ? undefined : line;
}

/** The UUID of the root file system, if it is on a disk of its own. */
function bootDisk(): string | undefined {
  const directory = "/dev/disk/by-uuid";
  try {
    const device = statSync("/").dev;
    return readdirSync(directory).find((uuid) => statSync(`${directory}/${uuid}`).rdev === device);
  } catch {
    return undefined;
  }
}
