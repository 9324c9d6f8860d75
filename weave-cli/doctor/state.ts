/** Checks that the state directory is writable, has room, is intact, and belongs to this host alone. Pure. */
import { newIdentityRemedy } from "../../base/remedies.ts";
import { type Finding, fail, okFinding, unchecked, warn } from "./finding.ts";

export interface StateFacts {
  readonly path: string;
  /** Whether the command runs as root. Other users cannot read the state directory. */
  readonly isRoot: boolean;
  readonly exists: boolean;
  /** Whether the directory, or its nearest existing parent, is writable. */
  readonly writable: boolean;
  /** Undefined if the file system does not report its free space. */
  readonly freeBytes: number | undefined;
  /** How many more files fit on the disk. */
  readonly freeFiles: number;
  /** Permission bits of the host's secret key; undefined when there is none. */
  readonly identityMode: number | undefined;
  /** Why a launch would refuse the directory, as the router's error codes. `UNCHECKED` means that the check failed. */
  readonly refusals: readonly StateRefusal[];
}

export interface StateRefusal {
  readonly code: string;
  readonly message: string;
  readonly file: string | undefined;
}

const mebibyte = 1 << 20;
const bytesLow = 256 * mebibyte;
const bytesLeast = 16 * mebibyte;
const filesLeast = 16;
const whenFull =
  "when the disk is full, logs are lost, and the router refuses to attach new containers once its reserved space runs out";
const matters =
  "the router stores this host's identity and addresses there, and must save each change before it responds to a request";

export function stateFindings(facts: StateFacts): readonly Finding[] {
  const { path, exists, writable } = facts;
  if (!facts.isRoot)
    return [
      unchecked("state-files", `${path} was not checked, because that requires root`, "sudo weave doctor"),
      disk(facts),
    ];
  if (writable)
    return [
      okFinding("state-directory", exists ? `${path} is writable` : `${path} can be created`),
      disk(facts),
      ...files(facts),
      ...identityFile(facts),
    ];
  const what = `${path} ${exists ? "is not writable" : "cannot be created"}`;
  return [
    fail(
      "state-directory",
      what,
      matters,
      "mount it read-write, or choose another directory with weave launch --state-dir DIRECTORY",
    ),
  ];
}

function disk({ path, freeBytes, freeFiles }: StateFacts): Finding {
  if (freeBytes === undefined)
    return unchecked(
      "disk",
      `the disk containing ${path} was not checked, because it does not report its free space`,
      `df ${path}`,
    );
  const left = `${Math.floor(freeBytes / mebibyte)} MB`;
  if (freeBytes < bytesLeast || freeFiles < filesLeast)
    return fail(
      "disk",
      `the disk containing ${path} is full: ${freeBytes < bytesLeast ? left : `room for ${freeFiles} files`} left`,
      whenFull,
      `free some space there (df ${path}); the router recovers automatically`,
    );
  if (freeBytes >= bytesLow) return okFinding("disk", `the disk containing ${path} has enough free space`);
  return warn("disk", `the disk containing ${path} has ${left} left`, whenFull, "free some space");
}

function files({ path, exists, refusals }: StateFacts): readonly Finding[] {
  if (refusals.length > 0) return refusals.map((refusal) => refused(path, refusal));
  return exists ? [okFinding("state-files", `the router can start with the files in ${path}`)] : [];
}

function refused(path: string, { code, message, file }: StateRefusal): Finding {
  const noLaunch =
    "the router cannot start with this state directory; a router that is already running is not affected until it stops";
  if (code === "IDENTITY_MACHINE_CHANGED")
    return fail(
      "identity",
      `${path} was created on another machine`,
      "two running hosts with the same identity conflict with each other, so weave launch needs to know whether this host is a copy",
      `if the other machine is still in use, run ${newIdentityRemedy}. If it no longer exists, or this is the same machine with new hardware, run weave launch --identity keep`,
    );
  if (code === "UNCHECKED")
    return warn("state-files", `${path} was not checked: ${message}`, "it may be damaged", "run weave doctor again");
  if (!code.endsWith("_CORRUPT"))
    return fail("state-files", message, noLaunch, "run weave launch, which prints the details");
  return fail(
    "state-files",
    `${file ?? path} is damaged or missing`,
    noLaunch,
    `restore a backup. If you have none, run weave stop and mv ${path} ${path}.damaged, then rejoin the mesh as a new host. Finally, remove the old host with weave host rm`,
  );
}

function identityFile({ path, identityMode: mode }: StateFacts): readonly Finding[] {
  if (mode === undefined) return [];
  const file = `${path}/identity.json`;
  if ((mode & 0o077) === 0) return [okFinding("identity-file", `${file} is accessible only to its owner`)];
  return [
    fail(
      "identity-file",
      `${file} is accessible to other users (mode ${(mode & 0o777).toString(8)})`,
      "anyone who reads the secret key in that file can impersonate this host",
      `run chmod 600 ${file}. If other users may have read the file, remove this host from the mesh, run weave reset, and join again`,
    ),
  ];
}
