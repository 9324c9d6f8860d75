import { globSync, readFileSync } from "node:fs";
import { defineConfig } from "vitest/config";
import { modules } from "./test/modules.ts";
import { LongestFirst } from "./test/runner/longest-first.ts";

const exclude = ["**/node_modules/**", "build/**"];
const cluster = "test/kubernetes/{real-cluster,k3s-guides}/**/*.test.ts";
const conformance = "test/kubernetes/upstream-conformance/**/*.test.ts";
const packages = "test/package/**/*.test.ts";
const allLabs = "test/lab/**/*.test.ts";
// The suffix of a lab test's file name says when it runs. A file without one of these suffixes runs in `./test/run`.
/** Lab tests that run in `./test/run --slow`. */
const labsSlow = "test/lab/**/*.slow.test.ts";
/**
 * Lab tests of `./test/run --slow` that run while no other test does, because they count every packet or byte of
 * memory, or keep all processors busy.
 */
const labsAlone = "test/lab/**/*.alone.test.ts";
/** Lab tests that run only in `./test/run --full`: soak tests and rarer setups. */
const labsNightly = "test/lab/**/*.nightly.test.ts";
/** Those nightly tests that run while no other test does. */
const labsNightlyAlone = "test/lab/**/*.alone.nightly.test.ts";
const isFull = process.env["WEAVE_TEST_FULL"] === "1";
/** Unit tests that run only in `./test/run --slow`, because each takes many seconds. */
const unitSlow = [
  "datapath/flood-filter/flood-filter.test.ts",
  "datapath/native/paths/path-histories.test.ts",
  "host/kernel/{reconciler,watch}.test.ts",
  "ipam-crdt/{crowded-ring,history}.test.ts",
  "mesh/connections/mixed-limits.test.ts",
  "mesh/connections/sparse.test.ts",
  "test/map/page.test.ts",
  "test/simulation/{bad-days,large-mesh,mixed-seeds,mutants,server-off}.test.ts",
  "test/runner/run-projects.test.ts",
  "test/scale/{metered,scale}.test.ts",
  "weave-cli/installation/shells.test.ts",
];
const unitTests = globSync("**/*.test.ts", {
  exclude: [...exclude, ...unitSlow, allLabs, cluster, conformance, packages],
});
/** `./test/run --quick`: the tests of pure modules, and the simulator. They need neither root nor the native parts. */
const pure = unitTests.filter((file) => {
  if (file.startsWith("datapath/native/")) return false;
  if (/^test\/(simulation|members|fuzz|policy)\//.test(file)) return file !== "test/policy/enforcement.test.ts";
  const names = Object.keys(modules).filter((name) => file.startsWith(`${name}/`));
  const innermost = names.toSorted().at(-1) ?? "";
  return modules[innermost]?.shells !== undefined;
});
const impure = unitTests.filter((file) => !pure.includes(file));
/** Marks a unit test that replaces modules, timers, globals or the environment, or reads counters of the process. */
const needsOwnProcess = /\bvi\.|process\.env\[.*\] = |\bignoredErrors\(/;
const isolated = impure.filter((file) => needsOwnProcess.test(readFileSync(file, "utf8")));
// The limits end a test that hangs. A busy machine may take ten times as long as an idle one.
const unit = { setupFiles: ["test/runner/fast-check.ts"], testTimeout: 120_000, hookTimeout: 120_000 };
// These tests share a process, because a process for each file would cost more than most of them. They use Node's own
// module loader, because Vite's module runner slows down each call of an imported function.
const sharing = { isolate: false, experimental: { viteModuleRunner: false, nodeLoader: false } };
// The reports have no diffs, so an assertion's message must have room for what a command printed.
const lab = { testTimeout: 300_000, hookTimeout: 300_000, chaiConfig: { truncateThreshold: 800 } };
const bundledLab = { ...lab, globalSetup: ["test/lab/support/bundle.ts"] };
/** Sets a project's number of workers. Projects with equal numbers share their workers; the others run in sequence. */
const workers = (count: number) => ({ maxWorkers: count, sequence: { groupOrder: count } });

export default defineConfig({
  test: {
    globalSetup: ["test/runner/prepare-machine.ts"],
    sequence: { sequencer: LongestFirst },
    projects: [
      // These three projects share their workers. Pure tests keep a processor busy, while the others wait for the
      // kernel, a program or a timer. In the full run, `pure` has threads of its own, and shares two workers with
      // `unit-slow`.
      { test: { ...unit, ...sharing, name: "pure", include: pure, ...workers(isFull ? 2 : 4) } },
      { test: { ...unit, ...sharing, name: "unit", include: impure, exclude: isolated, ...workers(4) } },
      { test: { ...unit, name: "unit-isolated", include: isolated, ...workers(4) } },
      { test: { ...unit, ...sharing, name: "unit-slow", include: unitSlow, ...workers(2) } },
      // Labs use real namespaces and processes, which mostly wait for each other. With more workers, they would only
      // queue for processors.
      {
        test: {
          ...bundledLab,
          name: "lab",
          include: [allLabs],
          exclude: [labsSlow, labsAlone, labsNightly],
          ...workers(isFull ? 3 : 4),
        },
      },
      {
        test: {
          ...bundledLab,
          name: "lab-slow",
          include: isFull ? [labsSlow, labsNightly] : [labsSlow],
          exclude: [labsNightlyAlone],
          ...workers(isFull ? 3 : 4),
        },
      },
      {
        test: {
          ...bundledLab,
          name: "lab-alone",
          include: isFull ? [labsAlone, labsNightlyAlone] : [labsAlone],
          fileParallelism: false,
        },
      },
      // The installed package: `./test/run --package`.
      { test: { ...lab, name: "package", include: [packages], exclude, fileParallelism: false } },
      // A whole Kubernetes: `./test/run --kubernetes`.
      { test: { ...lab, name: "kubernetes", include: [cluster], exclude, fileParallelism: false } },
      // Upstream's tests on such clusters: `./test/run --conformance`.
      { test: { ...lab, name: "conformance", include: [conformance], exclude, fileParallelism: false } },
    ],
  },
});
