/** A cluster as Kubernetes' end-to-end tests expect it, and a run of these tests. `programs.sh` makes their programs. */
import { existsSync } from "node:fs";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { isIPv6 } from "node:net";
import { join } from "node:path";
import { afterAll, beforeAll } from "vitest";
import { run } from "../../../host/run.ts";
import { type Cluster, cluster, type Families, manifests, nodes, outside } from "../real-cluster/cluster.ts";
import { startDaemon } from "../real-cluster/daemon.ts";
import { longBuild, root } from "../real-cluster/images.ts";
import { dnsObjects } from "./dns.ts";
import { knownFailures, notRun } from "./exceptions.ts";
import { imageNames, shortName, testImages } from "./images.ts";
import { isInFocus, type Result, record } from "./results.ts";

const e2e = join(root, "build/go/e2e.test");
export const logs = join(root, "build/conformance");

/** A cluster of three nodes, as Kubernetes' tests reach it. */
export interface UpstreamTarget extends Pick<Cluster, "directory" | "kubeconfig"> {
  /** The primary family. */
  readonly ipFamily: "ipv4" | "ipv6";
  /** Runs a program to its end on a machine that reaches the API server, and appends its output to the file `log`. */
  runLogged(log: string, ...command: string[]): Promise<unknown>;
}

/** With weave and DNS installed before the file's tests. `agnhostNames`: image names that another suite asks for. */
export function conformanceCluster(families: Families, agnhostNames: readonly string[] = []): Cluster & UpstreamTarget {
  const dnsAddress = families === "ipv6" ? "fd96::a" : "10.96.0.10";
  const running = cluster({
    families,
    images: async (directory) => [await testImages(directory, agnhostNames)],
    runtime: "crun",
    kubelet: {
      clusterDNS: [dnsAddress],
      clusterDomain: "cluster.local",
      // This machine's search domains would reach the pods.
      resolvConf: "",
      // One test has a pod evicted because of its files.
      localStorageCapacityIsolation: true,
    },
  });
  beforeAll(async () => {
    console.log(`${families}: the cluster is up; installing weave and CoreDNS`);
    await running.install(await manifestsOpenToApiServer(running));
    for (const node of nodes) await running.kubectl("label", "node", node, `topology.kubernetes.io/zone=${node}`);
    const agnhost = (await imageNames()).find((image) => shortName(image) === "agnhost") ?? "";
    await running.apply(dnsObjects(agnhost, dnsAddress));
    await running.kubectl("--namespace=kube-system", "rollout", "status", "deployment/coredns", "--timeout=300s");
    await routeApiServerToPods(running);
  }, longBuild.timeoutMs);
  afterAll(async () => {
    const kept = join(logs, `${families}-cluster`);
    const copy = 'rm -rf "$2"; mkdir -p "$2"; cd "$1" && cp -r --parents -t "$2" */*.log */pod-logs/weave_* || true';
    await run("sh", ["-c", copy, "sh", running.directory(), kept], longBuild);
  });
  return {
    ...running,
    ipFamily: families === "ipv6" ? "ipv6" : "ipv4",
    runLogged: (log, ...command) => startDaemon(running.lab, outside, log, ...command).ended,
  };
}

/** Nodes forward to pods only from the origins in `expose-from`. Returns the file. */
async function manifestsOpenToApiServer({ directory, addressOf }: Cluster): Promise<string> {
  const file = join(directory(), "weave.yaml");
  const shipped = await readFile(manifests, "utf8");
  await writeFile(file, shipped.replace("weave.conf: |\n", `$&    expose-from = ${addressOf(outside)}\n`));
  return file;
}

/** The API server proxies to pods, and its host is not a node. h1 forwards for it, and masquerades so that answers return there. */
async function routeApiServerToPods({ lab, addressOf }: Cluster): Promise<void> {
  const [iptables, pods] = isIPv6(addressOf(outside)) ? ["ip6tables", "fd00::/8"] : ["iptables", "10.32.0.0/13"];
  await lab.ok(outside, "ip", "route", "add", pods, "via", addressOf("h1"));
  const match = ["-s", addressOf(outside), "-o", "weave", "-m", "conntrack", "!", "--ctstate", "DNAT"];
  await lab.ok("h1", iptables, "-t", "nat", "-I", "POSTROUTING", ...match, "-j", "MASQUERADE");
}

export interface UpstreamRun {
  /** The suite's name in the table. */
  readonly name: string;
  /** Chooses tests by name. */
  readonly focus: RegExp;
  /** Tests at a time. Most tests mostly wait. */
  readonly processes?: number;
}

/** An entry of ginkgo's JSON report. */
interface Spec {
  readonly ContainerHierarchyTexts: readonly string[] | null;
  readonly LeafNodeText: string;
  readonly State: string;
  readonly Failure?: { readonly Message: string };
}

let runs = 0;

/** Runs the tests that both `focus` and `./test/run --focus` choose, and records their results. */
export async function upstreamTests(
  running: UpstreamTarget,
  { name, focus, processes = 12 }: UpstreamRun,
): Promise<void> {
  const { stdout } = await run(e2e, ["--list-tests"], longBuild);
  const all = [...stdout.matchAll(/^ +\S+:\d+: (\[sig-network\] .*)$/gm)].map(([, test = ""]) => test);
  if (!all.some((test) => focus.test(test))) throw new Error(`${e2e} has no test that matches ${focus}`);
  const chosen = all.filter((test) => focus.test(test) && isInFocus(test));
  const excuseOf = (test: string) => notRun.find(([pattern]) => pattern.test(test))?.[1];
  const toRun = chosen.filter((test) => excuseOf(test) === undefined);
  const directory = join(logs, `${name.replaceAll(/\W+/g, "-")}-${++runs}`);
  const specs = toRun.length === 0 ? [] : await ginkgo(running, toRun, processes, directory);
  const textOf = (spec: Spec) => [...(spec.ContainerHierarchyTexts ?? []), spec.LeafNodeText].join(" ");
  const results = chosen.map((test): Result => {
    const reason = excuseOf(test);
    const spec = specs.find((one) => textOf(one) === test);
    const outcome = reason === undefined ? outcomeOf(test, spec) : ({ outcome: "skipped", reason } as const);
    return { group: groupOf(test), name: test, ...outcome };
  });
  record(name, results);
}

async function ginkgo(
  running: UpstreamTarget,
  tests: readonly string[],
  processes: number,
  directory: string,
): Promise<Spec[]> {
  await rm(directory, { recursive: true, force: true });
  await mkdir(directory, { recursive: true });
  const [log, report] = [join(directory, "ginkgo.log"), join(directory, "report.json")];
  const command = [
    "env",
    `KUBECACHEDIR=${join(running.directory(), "kubectl")}`,
    join(root, "build/go/ginkgo"),
    `--procs=${Math.min(processes, tests.length)}`,
    "--timeout=40m",
    "--no-color",
    "--silence-skips",
    `--output-dir=${directory}`,
    "--json-report=report.json",
    ...tests.map((test) => `--focus=${test.replaceAll(/[^\w ]/g, "\\$&")}$`),
    e2e,
    "--",
    `--kubeconfig=${running.kubeconfig()}`,
    "--provider=skeleton",
    `--num-nodes=${nodes.length}`,
    `--kubectl-path=${join(root, "build/kubernetes-clients/kubectl")}`,
    `--ip-family=${running.ipFamily}`,
  ];
  console.log(`running ${tests.length} tests; their output is in ${log}`);
  const progress = async () => {
    const ended = (await readFile(log, "utf8")).split("•").length - 1;
    console.log(`${ended} of ${tests.length} tests have ended`);
  };
  const timer = setInterval(() => void progress(), 60_000);
  await running.runLogged(log, ...command).finally(() => clearInterval(timer));
  if (!existsSync(report)) throw new Error(`ginkgo wrote no report: ${(await readFile(log, "utf8")).slice(-3_000)}`);
  const [suite] = JSON.parse(await readFile(report, "utf8")) as { readonly SpecReports: Spec[] | null }[];
  return suite?.SpecReports ?? [];
}

function outcomeOf(test: string, spec: Spec | undefined): Pick<Result, "outcome" | "reason"> {
  if (spec?.State === "passed") return { outcome: "passed" };
  const reason = spec?.Failure?.Message;
  // A test that skips itself gives a reason. Those that ginkgo never started, for example after its timeout, have none.
  if (reason === undefined) return { outcome: "failed", reason: "it did not run" };
  if (spec?.State === "skipped") return { outcome: "skipped", reason };
  const known = knownFailures.find(({ name, message }) => name.test(test) && message.test(reason));
  return known === undefined ? { outcome: "failed", reason } : { outcome: "known", reason: known.reason };
}

const groups = [
  "Netpol",
  "IPv6DualStack",
  "Networking",
  "Services",
  "LoadBalancers",
  "DNS",
  "EndpointSlice",
  "Conntrack",
];

/** By the first word of the name. */
function groupOf(test: string): string {
  const [, first = ""] = test.split(" ");
  return groups.find((group) => first.includes(group)) ?? "others";
}
