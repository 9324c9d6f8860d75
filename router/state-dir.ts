/**
 * The state directory, by default `/var/lib/weave`: `identity.json` (the secret seed, the host's role and the facts of the
 * machine that made it, 0600), `weave.db` (the durable store: ring, addresses, targets, incarnation), `flows.jsonl` (the week's
 * connections, 0600), and `lock`. Only one router can use it at a time: the lock (`host/file-lock.ts`) ends with its process.
 * On another machine the directory is
 * refused until the user declares whether the host moved or was cloned.
 */

import { randomBytes } from "node:crypto";
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import * as v from "valibot";
import { apiError } from "../api/error.ts";
import { recoveryPhraseFile } from "../api/paths.ts";
import { fromHex, toHex } from "../base/bytes.ts";
import { fieldsIn } from "../base/fields.ts";
import { ignoreError } from "../base/ignored-errors.ts";
import { newIdentityRemedy } from "../base/remedies.ts";
import { takeFileLock } from "../host/file-lock.ts";
import { placeFile } from "../host/place-file.ts";
import { readText } from "../host/text-file.ts";

/** `host`: the router runs without `--kubernetes`. The others are the values of that flag. */
export const roles = ["host", "primary", "secondary"] as const;
export type Role = (typeof roles)[number];

export interface StateDirectory extends Disposable {
  /** Ed25519 seed, 32 bytes. */
  readonly identitySeed: Uint8Array;
  /** Path of the durable store. */
  readonly store: string;
  /** The identity was made by this opening. */
  readonly fresh: boolean;
}

export interface OpenStateOptions {
  readonly path: string;
  readonly machine: HardwareFacts;
  /** The identity to use if the machine changed; undefined refuses to launch. */
  readonly identity: "keep" | "new" | undefined;
  /** Stored with a new identity. An existing identity keeps its role. */
  readonly role: Role;
  /** The seed of a new identity, 32 bytes; undefined: a random one. */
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
    // The next launch would show it as the phrase of the mesh that the host joins then.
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

/** Changes nothing. @throws STATE_UNUSABLE, STATE_CORRUPT, IDENTITY_MACHINE_CHANGED, as a launch without `identity` would */
export function checkIdentity(path: string, machine: HardwareFacts): void {
  const found = identityIn(path);
  if (found) assertSameMachine(path, found.machine, machine);
}

/** Changes nothing. Undefined: no router has used the directory yet. @throws STATE_UNUSABLE, STATE_CORRUPT */
export function storedRole(path: string): Role | undefined {
  return identityIn(path)?.role;
}

function openIdentity(options: OpenStateOptions): Pick<StateDirectory, "identitySeed" | "fresh"> {
  const { path, machine, identity } = options;
  const found = identityIn(path);
  const hasMoved = found !== undefined && changedFacts(found.machine, machine).length > 0;
  if (found && identity === undefined) assertSameMachine(path, found.machine, machine);
  const fresh = found === undefined || (hasMoved && identity === "new");
  // The store first: an identity without store is a new peer, a store without identity would be refused.
  if (found && fresh)
    for (const name of readdirSync(path).filter((file) => file.startsWith(storeFile) || file.startsWith(flowsFile)))
      rmSync(`${path}/${name}`, { force: true });
  const seed = fresh ? toHex(options.seed ?? randomBytes(32)) : found.seed;
  const role = fresh ? options.role : found.role;
  // A fact that was unavailable before is remembered from now on.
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
    `${path} was made on another machine (${changed.join(" and ")} changed). If the original machine is gone or this is it with new hardware: weave launch --identity keep. If this is a copy of a machine that still runs: ${newIdentityRemedy}`,
    facts,
  );
}

/** Undefined in a directory that no router used yet. */
function identityIn(path: string): v.InferOutput<typeof storedIdentity> | undefined {
  const file = `${path}/${identityFile}`;
  const corrupt = (problem: string, directory: string) =>
    apiError(
      "STATE_CORRUPT",
      `${file} ${problem}: restore it from a backup, or remove ${directory} to join as a new peer`,
      { file },
    );
  if (!existsSync(file)) {
    if (existsSync(storeIn(path))) throw corrupt(`is missing beside ${storeIn(path)}`, path);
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
        `another router${pid === undefined ? "" : ` (process ${pid})`} uses ${path}; stop it, or use another --state-dir`,
        { directory: path, pid },
      );
    }
    try {
      writeFileSync(`${path}/${lockPidFile}`, `${process.pid}\n`, { mode: 0o600 });
    } catch {
      // Only an error message needs it, and the disk may be full.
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

/** Runs a change of files; an error of the system becomes one that names the file. */
function usable<T>(file: string, change: () => T): T {
  try {
    return change();
  } catch (cause) {
    if (typeof (cause as { facts?: unknown }).facts === "object") throw cause;
    throw apiError("STATE_UNUSABLE", `cannot use ${file}: ${(cause as Error).message}`, { file }, cause);
  }
}

/** By name. Unavailable facts are left out. */
export type HardwareFacts = Readonly<Record<string, string>>;

export function readHardwareFacts(environment: Readonly<Record<string, string | undefined>>): HardwareFacts {
  const injected = environment["WEAVE_MACHINE_FACTS"];
  if (injected !== undefined && injected !== "") return { injected };
  const facts = {
    "machine-id": readLine("/etc/machine-id"),
    "firmware-uuid": readLine("/sys/class/dmi/id/product_uuid"),
    // A Raspberry Pi has no firmware UUID, and a copy of its card has the same machine id and disk.
    "serial-number": readLine("/sys/firmware/devicetree/base/serial-number"),
    "boot-disk": bootDisk(),
  };
  return Object.fromEntries(Object.entries(facts).filter((fact): fact is [string, string] => fact[1] !== undefined));
}

/** The names of facts that both have and that differ. A fact that only one of them has is ignored. */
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
  const folder = "/dev/disk/by-uuid";
  try {
    const device = statSync("/").dev;
    return readdirSync(folder).find((uuid) => statSync(`${folder}/${uuid}`).rdev === device);
  } catch {
    return undefined;
  }
}
