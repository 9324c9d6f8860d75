/**
 * A cluster's hosts in three sites. Both NATs have the same private network, and the server has a private address that no other
 * host reaches, as in a cloud.
 *
 *     h1 192.168.1.2, h3 192.168.1.3 === NAT === 10.99.0.1 ─┐
 *     h2 192.168.1.2 =================== NAT === 10.99.0.2 ─┼─ 10.99.0.4: h4, 172.16.0.4
 */

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ipBatch } from "../../../weave-cli/lab/ip-batch.ts";
import { netnsOf } from "../../lab/support/datapath/fast-path-lab.ts";
import { until } from "../../lab/support/mesh-lab.ts";
import { type Cluster, type Layout, outside } from "./cluster.ts";
import { root } from "./images.ts";

export const siteNetwork = "192.168.1.0/24";
export const privateAddresses: Readonly<Record<string, string>> = {
  h1: "192.168.1.2",
  h2: "192.168.1.2",
  h3: "192.168.1.3",
  [outside]: "172.16.0.4",
};

export const sites: Layout = {
  words: ["--nat=h1=port-restricted,h2=port-restricted"],
  nodes: privateAddresses,
  async connect(lab) {
    // A lab has one host behind each NAT, so h3 moves to a switch behind that of h1.
    const h3 = netnsOf(lab, "h3");
    await ipBatch(["link delete eth0"], h3);
    await ipBatch(
      [
        "link set dev lan down",
        "address flush dev lan",
        "link set dev lan name h1",
        "link add name lan up type bridge",
        "address add 192.168.1.1/24 dev lan",
        `link add name h3 type veth peer name eth0 netns ${h3}`,
        "link set dev h1 master lan up",
        "link set dev h3 master lan up",
      ],
      `${netnsOf(lab, "h1")}n1`,
    );
    await ipBatch(["neighbour flush dev eth0"], netnsOf(lab, "h1"));
    await ipBatch(
      [
        `address add ${privateAddresses["h3"]}/24 dev eth0`,
        "link set dev eth0 up",
        "route add default via 192.168.1.1",
      ],
      h3,
    );
    // No host has the gateway's address, so the server's packets to private addresses get lost.
    await ipBatch(
      [`address add ${privateAddresses[outside]}/32 dev eth0`, "route add default via 10.99.255.254"],
      netnsOf(lab, outside),
    );
  },
};

/** Installs the chart with these `--set` values and the controller on the server. Returns when all nodes take pods. */
export async function installAcrossSites(across: Cluster, ...values: string[]): Promise<void> {
  const file = join(across.directory(), "weave.yaml");
  const helm = [join(root, "build/kubernetes-clients/helm"), "template", "weave", join(root, "deploy/helm/weave")];
  const flags = [...values, `controller.nodeSelector.kubernetes\\.io/hostname=${outside}`].map((one) => `--set=${one}`);
  await writeFile(file, await across.lab.ok(outside, ...helm, "--namespace=weave", ...flags));
  await across.install(file);
  const areOpen = async () => (await across.kubectl("get", "nodes", "--output=jsonpath={..taints}")).trim() === "";
  await until(areOpen, { what: "nodes without taints", timeoutMs: 120_000, everyMs: 1_000 });
}
