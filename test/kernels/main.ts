/** `./test/run --kernels [NAME]`: runs the guests one after the other, and adds up their reports. */
import { spawnSync } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { type Guest, runGuest, shell } from "./guest.ts";

const journeys = "test/kernels/journeys.guest.ts";
const guests: readonly Guest[] = [
  { name: "5.10", kernel: "5.10", architecture: "amd64", file: journeys },
  { name: "6.1", kernel: "6.1", architecture: "amd64", file: journeys },
  { name: "6.12", kernel: "6.12", architecture: "amd64", file: journeys },
  { name: "arm64", kernel: "arm64", architecture: "arm64", file: journeys },
  { name: "missing", kernel: "6.1", architecture: "amd64", file: "test/kernels/missing-modules.guest.ts" },
  {
    name: "ipip",
    kernel: "6.1",
    architecture: "amd64",
    file: "test/lab/routed-tunnels.nightly.test.ts",
    environment: ["WEAVE_TEST_IPIP=1"],
  },
];

const [wanted] = process.argv.slice(2);
const chosen = guests.filter(({ name }) => !wanted || name === wanted);
if (chosen.length === 0) {
  console.error(`--kernels: there is no guest ${wanted}. Choose one of ${guests.map(({ name }) => name).join(", ")}`);
  process.exit(64);
}

const reportOf = ({ name }: Guest) => `build/tests-kernel-${name}.json`;
for (const [architecture, some] of Map.groupBy(chosen, (guest) => guest.architecture)) {
  const debianPackage =
    process.env["WEAVE_TEST_DEB"] ?? shell("deploy/debian/build.sh", "build/packages", architecture);
  for (const guest of some) {
    console.log(`== ${guest.name}`);
    rmSync(reportOf(guest), { force: true });
    const report = await runGuest(guest, debianPackage);
    if (report !== undefined) writeFileSync(reportOf(guest), report);
  }
}
const summary = spawnSync(process.execPath, ["test/summary.ts", ...chosen.map(reportOf)], { stdio: "inherit" });
process.exitCode = summary.status ?? 1;
