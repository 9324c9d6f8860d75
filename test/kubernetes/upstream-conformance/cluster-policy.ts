/**
 * The conformance suite of ClusterNetworkPolicy, with its experimental features. The suite, its CRD and the names of its tests
 * come from the API's Go module. Its policies select only its own pods.
 */
import { mkdir, readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { run } from "../../../host/run.ts";
import { type Cluster, outside } from "../real-cluster/cluster.ts";
import { startDaemon } from "../real-cluster/daemon.ts";
import { goProgram, longBuild } from "../real-cluster/images.ts";
import { isInFocus, type Result, record } from "./results.ts";
import { logs } from "./suite.ts";

const suite = "ClusterNetworkPolicy";
const program = "policy-suite.test";
const definition = "config/crd/experimental/policy.networking.k8s.io_clusternetworkpolicies.yaml";
const noSctp = "needs SCTP in the kernel";

/** The folder of the module from which the suite was built. */
async function moduleDirectory(): Promise<string> {
  const [module = ""] = (await readFile(`${await goProgram(program)}.source`, "utf8")).split(" ");
  return JSON.parse((await run("go", ["mod", "download", "-json", module], longBuild)).stdout).Dir;
}

/** The images that the suite's pods name. All are agnhost. */
export async function clusterPolicyImages(): Promise<string[]> {
  const manifests = await readFile(join(await moduleDirectory(), "conformance/base/manifests.yaml"), "utf8");
  return [...new Set(manifests.match(/(?<=image: )\S+/g))];
}

/** Installs the CRD under the running agents, runs the tests that `./test/run --focus` chooses, and records their results. */
export async function clusterPolicyTests(running: Cluster): Promise<void> {
  const module = await moduleDirectory();
  const chosen = (await testsIn(module)).filter(({ name }) => isInFocus(`${suite} ${name}`));
  if (chosen.length === 0) return record(suite, []);
  await running.kubectl("apply", "--server-side", `--filename=${join(module, definition)}`);
  await running.awaitDefinitions();

  const log = join(logs, "cluster-policy.log");
  await mkdir(logs, { recursive: true });
  await rm(log, { force: true });
  console.log(`running ${chosen.length} tests of ${suite}; their output is in ${log}`);
  const command = [
    "env",
    `KUBECONFIG=${running.kubeconfig()}`,
    await goProgram(program),
    "-all-features",
    "-test.v",
    "-test.timeout=40m",
    `-test.run=^TestConformance$/^(${chosen.map(({ name }) => name).join("|")})$`,
  ];
  await startDaemon(running.lab, outside, log, ...command).ended;
  const output = await readFile(log, "utf8");
  record(
    suite,
    chosen.flatMap((test) => resultsOf(test, output)),
  );
}

type Test = Pick<Result, "group" | "name">;

async function testsIn(module: string): Promise<Test[]> {
  const directory = join(module, "conformance/tests");
  const tests: Test[] = [];
  for (const file of await readdir(directory)) {
    const names = (await readFile(join(directory, file), "utf8")).match(/(?<=ShortName: +")\w+/g) ?? [];
    tests.push(...names.map((name) => ({ group: file.includes("experimental") ? "experimental" : "standard", name })));
  }
  if (tests.length === 0) throw new Error(`${directory} has no tests`);
  return tests;
}

/** Two results for a test of several protocols whose SCTP probes were skipped (see `adapt-policy-suite.sh`). */
function resultsOf(test: Test, output: string): Result[] {
  const linesOf = (verdict: string, rest: string) =>
    output.match(new RegExp(`--- ${verdict}: TestConformance/${test.name}${rest}`, "g")) ?? [];
  if (linesOf("PASS", " ").length === 0)
    return [{ ...test, outcome: "failed", reason: linesOf("FAIL", "[ /].*").at(-1) ?? "it did not run" }];
  if (linesOf("SKIP", "/").length === 0) return [{ ...test, outcome: "passed" }];
  const skipped = { ...test, outcome: "skipped", reason: noSctp } as const;
  if (test.name.endsWith("SCTP")) return [skipped];
  return [
    { ...test, outcome: "passed" },
    { ...skipped, name: `${test.name}: its SCTP probes` },
  ];
}
