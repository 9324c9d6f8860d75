/** Memory, descriptors, the clock, and files with the password. Pure. */
import { isOpenToOthers, permissionsText } from "../../host/secret-file.ts";
import { type Finding, fail, ok, warn } from "./finding.ts";

export interface ResourceFacts {
  readonly memoryAvailableBytes: number;
  /** A router runs, so its resources are already allocated. */
  readonly running: boolean;
  /** The router's hard limit of open files, or the limit that this command's children would get. */
  readonly openFilesMax: number;
  /** The kernel's table of connections. `max` is 0 without connection tracking. */
  readonly connections: { readonly tracked: number; readonly max: number };
  /** Wall clock, in the calendar's year. */
  readonly year: number;
  /** Files that hold the mesh's password. */
  readonly passwordFiles: readonly { readonly path: string; readonly mode: number | undefined }[];
}

const mebibyte = 1 << 20;
const memoryLow = 160 * mebibyte;
const memoryOut = 64 * mebibyte;
const openFilesLow = 4_096;
/** An earlier year cannot be right, because this program did not exist. */
const yearLeast = 2026;
export const clockMatters =
  "weave's invitations may expire too early or too late, logs of two hosts cannot be compared, and certificates of other programs fail";

export function resourceFindings(facts: ResourceFacts): readonly Finding[] {
  return [memory(facts), descriptors(facts), ...connectionTable(facts), clock(facts), ...passwords(facts)];
}

function memory({ memoryAvailableBytes, running }: ResourceFacts): Finding {
  const what = `${Math.round(memoryAvailableBytes / mebibyte)} MB of memory are available`;
  const matters = "weave needs about 100 MB; without free memory the kernel may kill the router";
  if (memoryAvailableBytes < memoryOut) return fail("memory", what, matters, "free some, or use a larger host");
  if (memoryAvailableBytes < memoryLow && !running)
    return warn("memory", what, matters, "free some, or use a larger host");
  return ok("memory", what);
}

function connectionTable({ connections: { tracked, max } }: ResourceFacts): readonly Finding[] {
  if (max === 0) return [];
  const what = `the kernel tracks ${tracked} of at most ${max} connections`;
  if (tracked < 0.9 * max) return [ok("conntrack", what)];
  const next = `sysctl -w net.netfilter.nf_conntrack_max=${2 * max}, and the same in /etc/sysctl.d`;
  return [(tracked < 0.99 * max ? warn : fail)("conntrack", what, "with a full table it drops new connections", next)];
}

function descriptors({ openFilesMax }: ResourceFacts): Finding {
  const what = `${openFilesMax} files may be open at a time`;
  if (openFilesMax >= openFilesLow) return ok("open-files", what);
  return warn(
    "open-files",
    what,
    "each other host takes one, and so do callers",
    `ulimit -Hn ${openFilesLow}, or LimitNOFILE= in the unit`,
  );
}

function clock({ year }: ResourceFacts): Finding {
  if (year >= yearLeast) return ok("clock", "the clock is plausible");
  return warn("clock", `the clock says ${year}`, clockMatters, "set it; timedatectl set-ntp true keeps it right");
}

function passwords({ passwordFiles }: ResourceFacts): readonly Finding[] {
  const code = "password-file";
  return passwordFiles.map(({ path, mode }) => {
    if (mode === undefined)
      return fail(
        code,
        `${path} cannot be read`,
        "the router is launched with it",
        "write it, mode 600, the same on all hosts",
      );
    if (!isOpenToOthers(mode)) return ok(code, `${path} is open to its owner and group only`);
    return fail(
      code,
      `${path} is open to every user of this host (mode ${permissionsText(mode)})`,
      "who knows the password can join the mesh",
      `chmod 600 ${path}, and choose a new password if others may have read it`,
    );
  });
}
