/** Checks the free memory and the kernel's connection tracking table. Pure. */
import { type Finding, fail, okFinding, unchecked, warn } from "./finding.ts";

export interface ResourceFacts {
  /** Undefined if /proc/meminfo cannot be read. */
  readonly memoryAvailableBytes: number | undefined;
  /** Whether a router runs. If so, the memory that it needs is already allocated. */
  readonly running: boolean;
  /** The entries and the capacity of the conntrack table. `max` is 0 without connection tracking. */
  readonly connections: { readonly tracked: number; readonly max: number };
}

const mebibyte = 1 << 20;
const memoryLow = 160 * mebibyte;
const memoryOut = 64 * mebibyte;

export function resourceFindings(facts: ResourceFacts): readonly Finding[] {
  return [memory(facts), ...connectionTable(facts)];
}

function memory({ memoryAvailableBytes, running }: ResourceFacts): Finding {
  if (memoryAvailableBytes === undefined)
    return unchecked("memory", "memory was not checked, because /proc/meminfo cannot be read", "mount /proc");
  const what = `${Math.round(memoryAvailableBytes / mebibyte)} MB of memory are available`;
  const matters = "weave needs about 100 MB; without free memory the kernel may kill the router";
  if (memoryAvailableBytes < memoryOut) return fail("memory", what, matters, "free some memory, or use a larger host");
  if (memoryAvailableBytes < memoryLow && !running)
    return warn("memory", what, matters, "free some memory, or use a larger host");
  return okFinding("memory", what);
}

function connectionTable({ connections: { tracked, max } }: ResourceFacts): readonly Finding[] {
  if (max === 0) return [];
  const what = `the kernel tracks ${tracked} of at most ${max} connections`;
  if (tracked < 0.75 * max) return [okFinding("conntrack", what)];
  const next = `sysctl -w net.netfilter.nf_conntrack_max=${2 * max}, and the same in /etc/sysctl.d`;
  const matters = "a full table drops new connections, and weave limits those of confined hosts once it is 75% full";
  return [(tracked < 0.99 * max ? warn : fail)("conntrack", what, matters, next)];
}
