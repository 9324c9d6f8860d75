/**
 * The tests that a run may skip, each with its reason. `runner/summary.ts` counts any other skipped test as failed.
 * A slow product or a busy machine is never a reason.
 */
import { existsSync } from "node:fs";
import { release } from "node:os";
import { join } from "node:path";

interface Run {
  /** Whether the run is `./test/run --full`. */
  readonly isFull: boolean;
}

export interface Skip {
  /** The path from the repository's root. */
  readonly file: string;
  /** Parts of the tests' full names, which include their `describe` blocks. Each part is literal text of the file. */
  readonly names: readonly string[];
  readonly reason: string;
  /** Whether the reason holds for this run on this machine. Without it the reason always holds. */
  readonly when?: (run: Run) => boolean;
}

const lacks = (...paths: readonly string[]) => !paths.some((path) => existsSync(join(import.meta.dirname, "..", path)));

/** A test that only `./test/run --full` runs. */
function nightly(file: string, names: readonly string[], why: string): Skip {
  return { file, names, reason: `runs with --full, because it ${why}`, when: ({ isFull }) => !isFull };
}

export const skips: readonly Skip[] = [
  nightly("datapath/native/fuzz/fuzz.test.ts", ["the packet thread"], "builds and runs fuzzers"),
  nightly("test/kubernetes/fake-api/helm.test.ts", ["with the real program"], "downloads Helm"),
  nightly("test/lab/runtimes/containerd.slow.test.ts", ["cnitool speaks"], "needs Go"),
  nightly(
    "test/lab/connectivity/bad-links.slow.test.ts",
    ["TCP cut: no packet is lost"],
    "waits for a timer of the product",
  ),
  nightly(
    "test/lab/datapath/datapath-hostile.test.ts",
    ["is no worse than the router's word"],
    "waits for a timer of the product",
  ),
  nightly(
    "test/lab/datapath/routed.slow.test.ts",
    ["with encryption and a trusted underlay"],
    "waits for a timer of the product",
  ),
  nightly("test/lab/connectivity/behind-nats.test.ts", ["without its server"], "repeats a journey in a rarer mesh"),
  nightly("test/lab/connectivity/nat-kinds.alone.test.ts", ["every kind of NAT"], "needs eighteen routers"),
  nightly("test/simulation/mutants.test.ts", ["a rule notices that"], "tests the simulator, not the product"),
  nightly(
    "test/simulation/simulation.test.ts",
    ["under every two kinds of fault", "under each occasional kind of fault", "with 6 to"],
    "computes for minutes",
  ),

  // Cells of a table of cases that have no meaning.
  {
    file: "test/lab/commands/api.slow.test.ts",
    names: ["answers what is allowed as described"],
    reason: "the operation ends the router, or its response never ends",
  },
  {
    file: "test/lab/commands/api.slow.test.ts",
    names: ["refuses what is not"],
    reason: "the operation has no input that could be wrong",
  },
  {
    file: "test/lab/datapath/datapath-hostile.test.ts",
    names: ["limits the probes of all pairs together", "drops and counts what is replayed"],
    reason: "the case has no encryption",
  },
  {
    file: "test/lab/datapath/datapath.slow.test.ts",
    names: ["drops a forged record"],
    reason: "the case has no encryption",
  },
  {
    file: "test/lab/datapath/routed.slow.test.ts",
    names: ["sends plain packets for as long as"],
    reason: "hosts in two segments send no plain packets",
  },
  {
    file: "test/package/updates.test.ts",
    names: ["waits for another program that uses apt", "cannot add br_netfilter"],
    reason: "concerns only the other package manager",
  },
  {
    file: "test/kubernetes/fake-api/conformance.test.ts",
    names: ["a watch under faults"],
    reason: "a real API server cannot be told to fail",
  },

  // What a machine may lack.
  {
    file: "datapath/native/sessions/aead.test.ts",
    names: ["BoringSSL", "Wycheproof's vectors"],
    reason: "needs ./weave --install boringssl",
    when: () => lacks("build/boringssl"),
  },
  {
    file: "datapath/native/sessions/aead.test.ts",
    names: ["BoringSSL"],
    reason: "needs an x86-64 processor",
    when: () => process.arch !== "x64",
  },
  {
    file: "test/package/whole-machine/whole-machine.test.ts",
    names: ["on a whole Debian 13 machine"],
    reason: "needs an x86-64 processor",
  },
  {
    file: "test/package/oldest.test.ts",
    names: ["on the oldest host"],
    reason: "needs an x86-64 processor",
    when: () => process.arch !== "x64",
  },
  {
    file: "test/package/release.test.ts",
    names: ["a tag on a fork"],
    reason: "needs an x86-64 processor",
    when: () => process.arch !== "x64",
  },
  {
    file: "test/releases.test.ts",
    names: ["need no more than RHEL 9 has", "cannot be packaged"],
    reason: "needs the C library of Debian 12, on which releases are built",
  },
  {
    file: "test/compatibility.test.ts",
    names: ["keeps"],
    reason: "needs the history: run git fetch --unshallow",
    when: () => !lacks(".git/shallow"),
  },
  {
    file: "base/store.test.ts",
    names: ["syncs the file before it"],
    reason: "needs strace, which only a run as root installs",
    when: () => process.getuid?.() !== 0,
  },
  {
    file: "weave-cli/weave-cli.test.ts",
    names: ["the units pass systemd's own check"],
    reason: "needs systemd, which the tests do not install on a machine without it; --package boots the units",
    when: () => !existsSync("/usr/bin/systemd-analyze"),
  },
  {
    file: "test/lab/datapath/datapath.slow.test.ts",
    names: ["gives the packet thread time slices"],
    reason: "needs Linux 6.12 with /proc/PID/sched",
    when: () => release().localeCompare("6.12", "en", { numeric: true }) < 0 || !existsSync("/proc/self/sched"),
  },
  {
    file: "test/lab/datapath/routed-tunnels.nightly.test.ts",
    names: ["leaves IPIP to another program"],
    reason: "needs IPIP in the kernel; --kernels runs it",
  },
  {
    file: "test/kubernetes/real-cluster/multus.test.ts",
    names: ["beside Multus"],
    reason: "needs Multus, which no package provides: set WEAVE_TEST_MULTUS",
  },
];

/** Why the run may skip the test with this full name in this file. Undefined: the test must run. */
export function reasonToSkip(file: string, fullName: string, run: Run): string | undefined {
  const permits = (skip: Skip) =>
    skip.file === file && skip.names.some((name) => fullName.includes(name)) && (skip.when?.(run) ?? true);
  return skips.find(permits)?.reason;
}
