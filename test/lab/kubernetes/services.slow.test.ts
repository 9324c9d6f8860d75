/**
 * The packets of pods that our plugins created: Services with kube-proxy's own rules, in both of its modes, and the annotation
 * `weave.route`. h1 and h2 have a pod each, h4 has none, and h3 is the world outside. Servers answer with the client's address.
 */
import { randomUUID } from "node:crypto";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { ipOf } from "../../../base/ip.ts";
import { keepPod } from "../../../kube/policy-objects.ts";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { type Box, containerLab, type Member, soon } from "../support/container-lab.ts";
import { iptablesRules, nftablesRules, podPort, type Service } from "../support/runtimes/kube-proxy-rules.ts";
import { addressServer, machine, siteAddressOf, siteNetwork, siteOf } from "../support/topologies/site.ts";

const lab = containerLab({ hosts: 4, ipv6: true, containers: 0, words: ["--flag=--expect-policy"] });
const { sh } = lab;
const [outside, internet, office] = ["10.99.0.3", "203.0.113.7", "192.168.6.10"];
const site = siteOf(lab, [internet, office]);
const nodes = ["h1", "h2", "h4"] as const;
const none = { namespaces: [], pods: [], policies: [] };
let [near, far] = [] as unknown as [Box, Box];
/** The addresses on the mesh of the node of `far`, and of the node that has no pod. */
let [farNode = "", emptyNode = "", emptyNode6 = ""] = [] as string[];

/** As the agent does. */
function report(node: string, name: string, uid: string, route: string) {
  const metadata = { namespace: "shop", name, uid, annotations: { "weave.route": route } };
  const pods = [keepPod({ metadata, spec: { containers: [] } }).object ?? []].flat();
  return lab.client(node).call("PATCH /v1/policy/kubernetes", { set: { ...none, pods }, removed: none });
}

async function startPod(node: string, name: string, route = "", uid: string = randomUUID()): Promise<Box> {
  await report(node, name, uid, route);
  return lab.addPod(node, name, uid);
}

const serve = (member: Member) =>
  lab.start(member, process.execPath, "-e", addressServer, String(podPort)).printed("listening");
/** The address that each target sees. Empty: no answer. */
const seenAt = (from: Member, ...targets: string[]) =>
  Promise.all(
    targets.map((target) => sh(from, `curl -s --noproxy '*' --connect-timeout 2 -m 9 http://${target}/ || true`)),
  );
const sees = (from: Member, ...targets: string[]) => soon(() => seenAt(from, ...targets));
const translate = (host: string, table: string, ...chains: string[]) =>
  sh(host, `nft 'table ${table} { ${chains.map((chain, at) => `chain c${at} { type ${chain}; };`).join(" ")} }'`);

beforeAll(async () => {
  for (const node of nodes) {
    // As a cluster of both families needs it.
    await sh(node, "sysctl -qw net.ipv6.conf.all.forwarding=1");
    await lab.client(node).call("PUT /v1/policy/kubernetes", none);
  }
  await sh("h3", "weave stop");
  [near, far] = await Promise.all([startPod("h1", "near"), startPod("h2", "far")]);
  await Promise.all([near, far, "h3"].map(serve));
  const gatewayOf = async (node: string) => (await lab.client(node).call("POST /v1/gateway")).addresses.map(ipOf);
  [farNode = ""] = await gatewayOf("h2");
  [emptyNode = "", emptyNode6 = ""] = await gatewayOf("h4");
});

test("IPv6: a pod and its node reach Services, and a pod reaches a pod by the port of a third node", async () => {
  for (const pod of [near, far]) lab.start(pod, "busybox", "httpd", "-f", "-p", "8006", "-h", lab.directory);
  await lab.file("index.html", "hello");
  const own = `nat hook output priority -100; ip6 daddr fd96::2 dnat to ${near.ipv6}`;
  await translate(
    "h1",
    "ip6 service",
    `nat hook prerouting priority dstnat; ip6 daddr fd96::1 dnat to ${far.ipv6}`,
    own,
  );
  // Its own node has never spoken to that pod.
  expect(await sh(near, "ping -c3 -i0.2 -W5 fd96::1")).toContain(" 3 received");
  await sh("h1", "ip route add fd96::/112 dev eth0");
  await sees("h1", "[fd96::2]:8006").toEqual(["hello"]);
  const port = `nat hook prerouting priority dstnat; tcp dport 30006 dnat to [${far.ipv6}]:8006`;
  await translate("h4", "ip6 port", port, "nat hook postrouting priority srcnat; ct status dnat masquerade");
  await sees(near, `[${emptyNode6}]:30006`).toEqual(["hello"]);
});

test("a node does not send other hosts' broadcasts back into the mesh", async () => {
  const watch = lab.start("h4", "sh", "-c", "exec tcpdump -lni weave-tap -Q out arp 2>&1");
  await watch.printed("listening");
  await sh(near, `ip neighbour flush all; ping -c1 -w30 ${emptyNode}`);
  await watch.printed(`Reply ${emptyNode}`);
  await watch.stop();
  expect(watch.stdout()).not.toContain(`tell ${near.address}`);
});

const service = (last: number, endpoint: string, isLocal = false): Service => {
  return { name: `s${last}`, clusterAddress: `10.96.0.${last}`, nodePort: 30_000 + last, endpoint, isLocal };
};

describe.each([
  ["iptables", iptablesRules, "iptables-restore --noflush", "iptables -t nat -F"],
  ["nftables", nftablesRules, "nft -f", "nft delete table ip kube-proxy"],
] as const)("kube-proxy's rules by %s", (mode, rulesOf, load, remove) => {
  beforeAll(async () => {
    // The last is as the API server's, or that of a pod in its node's network.
    const services = [
      service(1, near.address),
      service(2, far.address),
      service(3, far.address, true),
      service(4, outside),
    ];
    for (const node of nodes) await sh(node, `${load} ${await lab.file(mode, rulesOf(services))}`);
  });
  afterAll(() => Promise.all(nodes.map((node) => sh(node, remove))).then(() => {}));

  test("a pod reaches a pod of another node with its own address, itself, and a server outside by either node", async () => {
    const hairpin = expect.not.stringMatching(new RegExp(`^(${near.address})?$`));
    await sees(near, "10.96.0.2", "10.96.0.1").toEqual([near.address, hairpin]);
    await sees(near, "10.96.0.4", `${outside}:${podPort}`, `${farNode}:30004`).toEqual([
      "10.99.0.1",
      "10.99.0.1",
      "10.99.0.2",
    ]);
  });

  test("the mesh and the world reach a pod by the port of any node. With externalTrafficPolicy Local the world keeps its address", async () => {
    for (const from of [near, "h1", "h2"]) await sees(from, `${emptyNode}:30002`).toEqual([emptyNode]);
    const other = expect.stringMatching(/^(?!10\.99\.0\.3$)10\./);
    const places = ["10.99.0.1:30002", "10.99.0.2:30001", "10.99.0.1:30001", "10.99.0.2:30003"];
    await sees("h3", ...places).toEqual([other, other, other, outside]);
  });

  test("another node neither forwards a pod's packets to its LAN, nor lends its address to a client of a Service", async () => {
    // Otherwise the pod's own node translates the frames that its bridge passes on.
    await translate(
      "h1",
      "ip untracked",
      "filter hook prerouting priority raw; ip daddr { 10.96.0.2, 10.96.0.4 } notrack",
    );
    // As with kube-proxy's `masqueradeAll`.
    await translate("h4", "ip every", "nat hook postrouting priority srcnat; ct status dnat masquerade");
    const routes = [`${outside} via ${farNode}`, `10.96.0.4 via ${farNode}`, `10.96.0.2 via ${emptyNode}`];
    for (const route of routes) await sh(near, `ip route add ${route}`);
    expect(await seenAt(near, `${outside}:${podPort}`, "10.96.0.4", "10.96.0.2")).toEqual(["", "", ""]);
    for (const route of routes) await sh(near, `ip route del ${route}`);
    await Promise.all([sh("h1", "nft delete table ip untracked"), sh("h4", "nft delete table ip every")]);
  });

  test("a policy sees the client at a port of the pod's own node, and the node at that of another", async () => {
    const change = (set: object, policies: string[] = []) =>
      lab
        .client("h2")
        .call("PATCH /v1/policy/kubernetes", { set: { ...none, ...set }, removed: { ...none, policies } });
    onTestFinished(async () => {
      await change({}, ["shop/one"]);
    });
    for (const client of [near.address, emptyNode]) {
      const spec = { podSelector: {}, ingress: [{ from: [{ ipBlock: { cidr: `${client}/32` } }] }] };
      await change({ policies: [{ metadata: { namespace: "shop", name: "one" }, spec }] });
      const answered = async () => (await seenAt(near, `${farNode}:30002`, `${emptyNode}:30002`)).map(Boolean);
      await soon(answered).toEqual([client !== emptyNode, client === emptyNode]);
    }
  });
});

// h1 and h2 are on one site, so the address that a server sees shows by which node a packet left. h2 is the gateway.
describe("weave.route", () => {
  const [own, gateway, uid] = [siteAddressOf("h1"), siteAddressOf("h2"), randomUUID()];
  let [hidden, clerk] = [] as unknown as [Box, Box];
  beforeAll(async () => {
    for (const node of ["h1", "h2"])
      await site.connect(node).then(() => sh(node, `ip route replace default via ${machine}`));
    await lab
      .start("h1", "nsenter", `--net=${site.netns()}`, process.execPath, "-e", addressServer, String(podPort))
      .printed("listening");
    await sh(
      "h1",
      `nft -f ${await lab.file("rules", nftablesRules([service(1, far.address), service(2, internet), service(3, office)]))}`,
    );
  });

  test("a bad annotation stops the pod. Without an approved route, the annotated networks are closed from the first packet on", async () => {
    await expect(startPod("h1", "typo", "default, office")).rejects.toThrow(
      '"office" in the weave.route annotation is not',
    );
    await expect(startPod("h1", "long", `${" ".repeat(5_000)}default`)).rejects.toThrow("longer than 1024 characters");
    await lab.client("h2").call("PUT /v1/routes", { network: "default" });
    hidden = await startPod("h1", "hidden", "default", uid);
    expect(await seenAt(hidden, internet, machine, office)).toEqual(["", "", ""]);
    clerk = await startPod("h1", "clerk", `${siteNetwork},192.168.6.0/24`);
    expect(await seenAt(clerk, internet, machine, office)).toEqual([own, "", ""]);
  });

  test("a pod takes the approved routes that it names, and Services take the node's own routes", async () => {
    for (const network of [siteNetwork, "192.168.6.0/24", "default"]) {
      await lab.client("h2").call("PUT /v1/routes", { network });
      await lab.client("h1").call("PUT /v1/routes/approvals", { network, host: "h2" });
    }
    await sees(hidden, internet, machine, office).toEqual([gateway, gateway, gateway]);
    await sees(clerk, internet, machine, office).toEqual([own, gateway, gateway]);
    await sees(near, internet, machine, office).toEqual([own, own, own]);
    for (const pod of [hidden, clerk, near])
      await sees(pod, "10.96.0.1", "10.96.0.2", "10.96.0.3").toEqual([pod.address, own, gateway]);
    // As a kubelet's probe.
    await lab.reaches("h1", hidden.address);
  });

  test("the route holds when the annotation changes and without the router, and a pod never falls back to its node", async () => {
    await report("h1", "hidden", uid, "");
    await labKill(lab.name, "h1", "router");
    await sees(hidden, internet).toEqual([gateway]);
    await sh("h1", `ip rule del pref 6790 from ${hidden.address}`);
    expect(await seenAt(hidden, internet)).toEqual([""]);
    await labStart(lab.name, "h1");
    await sees(hidden, internet).toEqual([gateway]);
  });

  test("without the approval, the gateway closes its network also to a pod that chooses its next hop", async () => {
    await sh(near, `ip route add ${office} via ${farNode}`);
    await sees(near, office).toEqual([gateway]);
    await lab.client("h1").call("DELETE /v1/routes/approvals", { network: "192.168.6.0/24", host: "h2" });
    await lab.settled(...nodes);
    expect(await Promise.all([clerk, near].map((pod) => seenAt(pod, office)))).toEqual([[""], [""]]);
  });
});
