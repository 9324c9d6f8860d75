import { defineConfig } from "vitest/config";
import { LongestFirst } from "./test/longest-first.ts";

const exclude = ["**/node_modules/**", "build/**"];
const cluster = "test/cluster/**/*.test.ts";
const conformance = "test/conformance/**/*.test.ts";
const packages = "test/package/**/*.test.ts";
const allLabs = "test/lab/**/*.test.ts";
const labFiles = (names: string) =>
  names
    .trim()
    .split(/\s+/)
    .map((name) => `test/lab/${name}.test.ts`);
/** The lab tests of `./test/run`: every module with real packets, and every real client. */
const labs = labFiles(`
  clients cni cni-plugins commands datapath dns docker entrances fast-path-bulk hosts ipam kubernetes lan map-page members multicast
  nat-mesh netavark networks ownership policy-mesh routes runtimes services tutorial
`);
/** These count every packet or byte of memory, or keep all processors busy. */
const labsAlone = labFiles("faults join map-large reach restart strangers");
const labTimes = { testTimeout: 300_000, hookTimeout: 300_000 };

export default defineConfig({
  test: {
    sequence: { sequencer: LongestFirst },
    projects: [
      {
        test: {
          name: "unit",
          include: ["**/*.test.ts"],
          exclude: [...exclude, allLabs, cluster, conformance, packages],
          setupFiles: ["test/fast-check.ts"],
          // Only stops tests that hang: a busy machine may be ten times slower than an idle one.
          testTimeout: 120_000,
          hookTimeout: 120_000,
          maxWorkers: 2,
        },
      },
      // Real namespaces and processes, which mostly wait for each other: three files at a time.
      { test: { ...labTimes, name: "lab", include: labs, exclude, maxWorkers: 3 } },
      {
        test: {
          ...labTimes,
          name: "lab-slow",
          include: [allLabs],
          exclude: [...exclude, ...labs, ...labsAlone],
          maxWorkers: 3,
        },
      },
      { test: { ...labTimes, name: "lab-alone", include: labsAlone, exclude, fileParallelism: false } },
      // The installed package: `./test/run --package`.
      { test: { ...labTimes, name: "package", include: [packages], exclude, fileParallelism: false } },
      // A whole Kubernetes: `./test/run --kubernetes`.
      { test: { ...labTimes, name: "kubernetes", include: [cluster], exclude, fileParallelism: false } },
      // Upstream's tests on such clusters: `./test/run --conformance`.
      { test: { ...labTimes, name: "conformance", include: [conformance], exclude, fileParallelism: false } },
    ],
  },
});
