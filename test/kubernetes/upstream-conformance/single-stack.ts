/** The tests of a cluster with one IP family. Kubernetes' own run after the reboot, so they also use the node that returned. */

import { expect, test } from "vitest";
import { familyOf } from "../../../base/ip.ts";
import type { List } from "../real-cluster/cluster.ts";
import { duringUpdates, rebootNode } from "./disruptions.ts";
import type { ProbePod } from "./probes.ts";
import { record } from "./results.ts";
import { conformanceCluster, upstreamTests } from "./suite.ts";

/** Longer than ginkgo's own limit, after which it still writes its report. */
const timeout = 2_700_000;

export function singleStackTests(family: "ipv4" | "ipv6"): void {
  const cluster = conformanceCluster(family);

  test("pods have one address, in the cluster's family", async () => {
    const { items } = await cluster.get<List<ProbePod>>("pods", "--namespace=kube-system");
    const families = items.map(({ status }) => status.podIPs.map(({ ip }) => familyOf(ip).toLowerCase()).join());
    expect(new Set(families)).toEqual(new Set([family]));
  });

  test("a node reboots", { timeout }, () => rebootNode(cluster));

  const name = "the DaemonSet is updated while Kubernetes' Conformance tests run";
  test(name, { timeout }, async () => {
    await duringUpdates(cluster, () => upstreamTests(cluster, { name: family, focus: /\[Conformance\]/ }));
    record(family, [{ group: "our own tests", name, outcome: "passed" }]);
  });
}
