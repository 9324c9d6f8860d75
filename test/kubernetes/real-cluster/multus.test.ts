/**
 * docs/guides/multus.md on a cluster whose pod network is another one: `ptp` with static routes. WEAVE_TEST_MULTUS names Multus' CNI
 * plugin, the program `multus`.
 */
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import type { IpamView } from "../../../api/status.ts";
import { until } from "../../lab/support/mesh-lab.ts";
import { cluster, type List, nodes, outside, type Pod } from "./cluster.ts";
import { root } from "./images.ts";
import { attachmentDefinition, attachmentKind, multusConfiguration, plainPod, talkingPod } from "./multus.ts";

const multus = process.env["WEAVE_TEST_MULTUS"];
const fixed = { ips: ["10.36.1.9/24"], mac: "02:00:00:00:01:09" };
/** By network, the pods and their nodes. */
const members = { cameras: { c1: "h1", c2: "h2", c3: "h3" }, sensors: { s1: "h1", s2: "h2" } };
const longWait = { timeoutMs: 180_000, everyMs: 1_000 };

if (multus === undefined) test.skip("beside Multus: set WEAVE_TEST_MULTUS to the path of the program multus", () => {});
else describe("beside Multus", () => besideMultus(multus));

function besideMultus(program: string): void {
  const { lab, kubectl, get, apply, awaitDefinitions, addressOf, kubeconfig, conditionOf, statusOf } = cluster();
  const inPod = (pod: string, ...command: string[]) => kubectl("exec", pod, "--", ...command);
  const subnetOf = (node: string) => `10.244.${node.slice(1)}.0/24`;

  beforeAll(async () => {
    for (const node of nodes) {
      for (const other of nodes.filter((one) => one !== node))
        await lab.ok(node, "ip", "route", "add", subnetOf(other), "via", addressOf(other));
      // containerd does not notice a file that is moved into its folder.
      const install = 'cp "$1" /opt/cni/bin/multus && cd /etc/cni && mkdir -p net.d && echo "$2" >"$3"';
      const configuration = JSON.stringify(multusConfiguration(kubeconfig(), subnetOf(node)));
      await lab.ok(node, "sh", "-c", install, "sh", program, configuration, "net.d/00-multus.conf");
    }
    await apply([attachmentKind]);
    await awaitDefinitions();
    await kubectl("wait", "--for=condition=Ready", "nodes", "--all", "--timeout=180s");
  }, 600_000);

  test("the chart installs with secondary=true", { timeout: 900_000 }, async () => {
    await kubectl("create", "namespace", "weave");
    const secret = `--from-literal=secret=${"x".repeat(32)}`;
    await kubectl("--namespace=weave", "create", "secret", "generic", "weave-admin", secret);
    const helm = [join(root, "build/kubernetes-clients/helm"), `--kubeconfig=${kubeconfig()}`, "--namespace=weave"];
    await lab.ok(outside, ...helm, "install", "weave", join(root, "deploy/helm/weave"), "--set=secondary=true");
    await kubectl("--namespace=weave", "rollout", "status", "daemonset/weave", "--timeout=800s");
  });

  test("pods start, also under a NetworkPolicy that forbids everything", { timeout: 600_000 }, async () => {
    const spec = { podSelector: {}, policyTypes: ["Ingress", "Egress"] };
    await apply([
      { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata: { name: "nothing" }, spec },
      attachmentDefinition("cameras"),
      attachmentDefinition("sensors", { capabilities: { ips: true, mac: true }, ipam: { subnet: "10.36.1.0/24" } }),
      ...Object.entries(members.cameras).map(([name, node]) => talkingPod(name, node, "cameras")),
      talkingPod("s1", members.sensors.s1, "sensors"),
      talkingPod("s2", members.sensors.s2, JSON.stringify([{ name: "sensors", ...fixed }])),
      plainPod("plain", "h3"),
    ]);
    await kubectl("wait", "--for=condition=Ready", "pods", "--all", "--timeout=500s");
  });

  test("pods hear unicast, broadcast and multicast from their own network, and from no other", async () => {
    const heardBy = async (pod: string) => (await kubectl("logs", pod)).split("\n").filter(Boolean).toSorted();
    const expected = Object.values(members).flatMap((network) => {
      const pods = Object.keys(network);
      const linesOf = (sender: string) => ["broadcast", "multicast", "unicast"].map((kind) => `${sender} ${kind}`);
      return pods.map((pod) => ({ pod, lines: pods.filter((other) => other !== pod).flatMap(linesOf) }));
    });
    for (const { pod, lines } of expected)
      await expect.poll(() => heardBy(pod), { timeout: longWait.timeoutMs, interval: 1_000 }).toEqual(lines);
    // By now every pod has been sending for a while.
    for (const { pod, lines } of expected) expect(await heardBy(pod)).toEqual(lines);
  });

  test.each([
    ["c1", "cameras"],
    ["s2", "sensors"],
  ])("network-status of %s has the addresses and the MAC of its interface", async (pod, network) => {
    const { metadata, status } = await get<Pod & { metadata: { annotations: Record<string, string> } }>("pod", pod);
    const [link] = JSON.parse(await inPod(pod, "ip", "-json", "address", "show", "net1", "scope", "global"));
    const ips = (link.addr_info as { local?: string }[]).flatMap(({ local }) => local ?? []);
    expect(JSON.parse(metadata.annotations["k8s.v1.cni.cncf.io/network-status"] ?? "")).toMatchObject([
      { interface: "eth0", ips: [status.podIP], default: true },
      { name: `default/${network}`, interface: "net1", ips, mac: link.address },
    ]);
    if (pod === "s2") expect({ ips: [`${ips[0]}/24`], mac: link.address }).toEqual(fixed);
  });

  test("the pod network keeps the default route, the other pods and the nodes", async () => {
    expect(await inPod("c1", "ip", "route", "show", "default")).toMatch(/^default via 10\.244\.1\.1 dev eth0\s*$/);
    expect(await inPod("c1", "ip", "-6", "route", "show", "default")).toBe("");
    expect(await inPod("plain", "ls", "/sys/class/net")).not.toContain("net1");
    await inPod("plain", "ping", "-c1", "-W10", (await get<Pod>("pod", "c1")).status.podIP);
    expect(await conditionOf("NetworkUnavailable")).toEqual(nodes.map(() => undefined));
    for (const node of nodes) {
      expect(await lab.ok(node, "ls", "/etc/cni/net.d")).toBe("00-multus.conf\n");
      expect(await lab.ok(node, "ip", "route", "show", "root", "10.32.0.0/13")).toBe("");
    }
  });

  test("deleted pods leave no address behind", async () => {
    const allocated = () => Promise.all(nodes.map(async (node) => (await statusOf<IpamView>("ipam", node)).allocated));
    expect(await allocated()).toEqual([2, 2, 1]);
    await kubectl("delete", "pods", "--all");
    expect((await get<List<Pod>>("pods")).items).toEqual([]);
    await until(async () => (await allocated()).every((count) => count === 0), { what: "the addresses", ...longWait });
  });
}
