/** Kubernetes' Conformance tests of networking, on the cluster of docs/guides/k3s.md: a host with the node role, and two nodes behind NATs. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, test } from "vitest";
import { anyStatus, run } from "../../../host/run.ts";
import { K3sWorld, k3sNodes, minute, serverAddress } from "../k3s-guides/k3s-world.ts";
import { longBuild } from "../real-cluster/images.ts";
import { testImages } from "./images.ts";
import { logs, type UpstreamTarget, upstreamTests } from "./suite.ts";

const k3s = new K3sWorld();
const { packages: directory, internet } = k3s.world;

/** The tests run on the internet, as a user's kubectl does. */
const target: UpstreamTarget = {
  directory: () => directory,
  kubeconfig: () => join(directory, "kubeconfig"),
  ipFamily: "ipv4",
  runLogged: (log, ...command) =>
    run("sh", ["-c", 'log=$1; shift; exec "$@" >>"$log" 2>&1', "sh", log, ...command], {
      ...longBuild,
      netns: `/run/netns/${internet.netnsOf("internet")}`,
      acceptStatus: anyStatus,
    }),
};

beforeAll(async () => {
  await k3s.build(k3sNodes, async (work) => [await testImages(work, [])]);
  for (const heading of ["1.", "2.", "3.", "4."]) await k3s.follow(k3s.steps(heading));
  await k3s.awaitHealthy();
  const kubeconfig = await k3s.on("server", "cat /etc/rancher/k3s/k3s.yaml");
  await writeFile(target.kubeconfig(), kubeconfig.replace("127.0.0.1", serverAddress));
}, longBuild.timeoutMs);

afterAll(() => k3s.end(join(logs, "k3s-cluster")), 10 * minute);

// k3s keeps its objects in SQLite, and shares two processors with the tests.
test("Kubernetes' Conformance tests of networking", { timeout: 45 * minute }, () =>
  upstreamTests(target, { name: "k3s", focus: /\[Conformance\]/, processes: 4 }),
);
