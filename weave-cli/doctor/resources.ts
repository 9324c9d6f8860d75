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
  const what = `${Math.round(memoryAvailableBytes / mebibyte)} MB of memory is available`;
  const matters = "weave needs about 100 MB; without free memory the kernel may kill the router";
  if (memoryAvailableBytes < memoryOut) return fail("memory", what, matters, "free some memory, or use a larger host");
  if (memoryAvailableBytes < memoryLow && !running)
    return warn("memory", what, matters, "free some memory, or use a larger host");
  return okFinding("memory", what);
}

function connectionTable({ connections: { tracked, max } }: ResourceFacts): readonly Finding[] {
  if (max === 0) return [];
  const what = `the connection tracking table is using ${tracked} of ${max} entries`;
  if (tracked < 0.75 * max) return [okFinding("conntrack", what)];
  const next = `sysctl -w net.netfilter.nf_conntrack_max=${2 * max} (add the setting to /etc/sysctl.d to make it persistent)`;
  const matters =
    "the kernel drops new connections when the table is full, and weave limits connections from confined hosts once it is 75% full";
  return [(tracked < 0.99 * max ? warn : fail)("conntrack", what, matters, next)];
}
