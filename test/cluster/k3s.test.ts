/** Follows docs/guides/k3s.md on plain Kubernetes with k3s's settings: its ranges, and no CNI plugins. Two nodes are behind a NAT. */
import { join } from "node:path";
import { expect, test } from "vitest";
import { busyboxImage } from "../lab/podman-host.ts";
import { cluster, outside } from "./cluster.ts";
import { root } from "./images.ts";
import { sites } from "./sites.ts";

const { h2: _thirdSite, ...nodes } = sites.nodes;
const { lab, kubectl, kubeconfig, folder, addressOf } = cluster({
  families: "ipv4",
  layout: { ...sites, nodes },
  withoutPlugins: true,
  proxy: { mode: "iptables", clusterCIDR: "10.42.0.0/16" },
  flags: {
    "kube-apiserver": ["--service-cluster-ip-range=10.43.0.0/16"],
    "kube-controller-manager": ["--allocate-node-cidrs", "--cluster-cidr=10.42.0.0/16"],
    kubelet: ["--cloud-provider=external"],
  },
});

async function labelServer(): Promise<void> {
  await kubectl("label", "nodes", "--all", "node-restriction.kubernetes.io/weave-controller-");
  await kubectl("label", "node", outside, "node-role.kubernetes.io/control-plane=true");
}

test("the agents refuse a range that contains the Services, and all works with the one that they name", {
  timeout: 1_800_000,
}, async () => {
  await labelServer();
  const path = `PATH=${join(root, "build/kubernetes-clients")}:${process.env["PATH"]}`;
  const environment = [path, `KUBECONFIG=${kubeconfig()}`, `HOME=${folder()}`];
  const words = [
    join(root, "test/k3s/check.sh"),
    join(root, "deploy/helm/weave"),
    busyboxImage,
    outside,
    addressOf(outside),
  ];
  // From a host that is not a node, as a visitor of the hostPort is.
  const check = lab.start("h2", "env", ...environment, "sh", ...words);
  expect(await check.ended, check.stdout() + check.stderr()).toBe(0);
});
