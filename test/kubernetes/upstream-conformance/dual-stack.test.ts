/** All of Kubernetes' tests of networking, on a cluster with both IP families. */
import { test } from "vitest";
import { clusterPolicyImages, clusterPolicyTests } from "./cluster-policy.ts";
import { duringUpdates, rebootNode } from "./disruptions.ts";
import { isInFocus } from "./results.ts";
import { conformanceCluster, upstreamTests } from "./suite.ts";

const cluster = conformanceCluster("dual", await clusterPolicyImages());
const name = "dual stack";
/** Longer than ginkgo's own limit, after which it still writes its report. */
const timeout = 2_700_000;

const apart = [
  // These call `exec` 15 times within a pod's grace period of 100 seconds. Beside other tests that takes longer.
  "terminating endpoints",
  // It needs the same ports on every node as its twin for the first IP family. Together, each can wait for the other.
  "Secondary IP Family.*endpoints using hostNetwork",
].join("|");

test("Kubernetes' tests of networking, and those of ClusterNetworkPolicy", { timeout }, async () => {
  const focus = new RegExp(`^(?!.*(Netpol|${apart}))`);
  await Promise.all([upstreamTests(cluster, { name, focus }), clusterPolicyTests(cluster)]);
});

test("Kubernetes' tests that others would disturb", { timeout }, async () => {
  await upstreamTests(cluster, { name, focus: new RegExp(apart) });
});

// These keep the processors busy with `exec`, and would make other tests miss their deadlines.
test("Kubernetes' tests of NetworkPolicy", { timeout }, async () => {
  await upstreamTests(cluster, { name, focus: /Netpol/, processes: 6 });
});

const reboot = "a node reboots";
test.runIf(isInFocus(reboot))(reboot, { timeout }, () => rebootNode(cluster));

const update = "the DaemonSet is updated";
test.runIf(isInFocus(update))(update, { timeout }, () => duringUpdates(cluster, async () => {}));
