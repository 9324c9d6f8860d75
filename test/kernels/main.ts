/** `./test/run --kernels [NAME]`: runs the virtual machines one after the other, and adds up their reports. */
import { spawnSync } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { runVm, shell, type Vm } from "./vm.ts";

const journeys = "test/kernels/journeys.vm.ts";
const vms: readonly Vm[] = [
  { name: "5.10", kernel: "5.10", architecture: "amd64", file: journeys },
  { name: "6.1", kernel: "6.1", architecture: "amd64", file: journeys },
  { name: "6.12", kernel: "6.12", architecture: "amd64", file: journeys },
  { name: "arm64", kernel: "arm64", architecture: "arm64", file: journeys },
  { name: "missing", kernel: "6.1", architecture: "amd64", file: "test/kernels/missing-modules.vm.ts" },
  { name: "container", kernel: "6.12", architecture: "amd64", file: "test/kernels/container.vm.ts" },
  {
    name: "ipip",
    kernel: "6.1",
    architecture: "amd64",
    file: "test/lab/datapath/routed-tunnels.nightly.test.ts",
    environment: ["WEAVE_TEST_IPIP=1"],
  },
];

const [wanted] = process.argv.slice(2);
const chosen = vms.filter(({ name }) => !wanted || name === wanted);
if (chosen.length === 0) {
  console.error(
    `--kernels: there is no virtual machine ${wanted}. Choose one of ${vms.map(({ name }) => name).join(", ")}`,
  );
  process.exit(64);
}

const reportOf = ({ name }: Vm) => `build/tests-kernel-${name}.json`;
for (const [architecture, some] of Map.groupBy(chosen, (vm) => vm.architecture)) {
  const debianPackage =
    process.env["WEAVE_TEST_DEB"] ?? shell("deploy/debian/build.sh", "build/packages", architecture);
  for (const vm of some) {
    console.log(`== ${vm.name}`);
    rmSync(reportOf(vm), { force: true });
    const report = await runVm(vm, debianPackage);
    if (report !== undefined) writeFileSync(reportOf(vm), report);
  }
}
const summary = spawnSync(process.execPath, ["test/runner/summary.ts", ...chosen.map(reportOf)], { stdio: "inherit" });
process.exitCode = summary.status ?? 1;
