/**
 * A cluster's Services on the other hosts, with real packets. h1 is the admin, and has Docker and an attached namespace. h2 and h3 are
 * the nodes of `shop`, with kube-proxy's rules in both modes. h4 is the node of `blog`, and h5 is confined. The test calls the routers
 * as their agents would. Each test builds on the ones before it.
 */
import { randomUUID } from "node:crypto";
import { fileURLToPath } from "node:url";
import { beforeAll, expect, test } from "vitest";
import type { PeerObject } from "../../../api/policy-types.ts";
import { ipOf } from "../../../base/ip.ts";
import { run } from "../../../host/run.ts";
import type { ScratchNamespace } from "../../../host/testing/scratch-namespace.ts";
import { NodeBlocks } from "../../../kube/node-blocks.ts";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { type Box, containerLab, type Member, networkPolicy, selecting, soon } from "../support/container-lab.ts";
import { iptablesRules, nftablesRules, podPort } from "../support/runtimes/kube-proxy-rules.ts";
import { addressServer } from "../support/topologies/site.ts";

const lab = containerLab({ hosts: 5, bare: {} });
const { sh, says } = lab;
const shop = ["h2", "h3"] as const;
const range = "10.96.0.0/16";
/** By the place of their endpoint. `lan` is in the network of h4, as an API server may be. */
const services = { h2: "10.96.0.2", h3: "10.96.0.3", lan: "10.96.0.4" };
const name = "api.shop.svc.cluster.local";
/** By node: the uid of its pod, the pod, and the address of its anonymous client. */
const uids = new Map(["h2", "h3", "h4"].map((node) => [node, randomUUID()]));
const pods: Record<string, Box> = {};
const clients = new Map<string, string>();
let twin: ScratchNamespace;
let bare: Box;

/** The address that the server sees. Empty: no answer. `prefix` enters a container of Docker. */
const seenAt = (from: Member, target: string, prefix = "") =>
  sh(from, `${prefix} busybox timeout 2 busybox wget -Y off -qO- http://${target}/ || true`);
const seenByPods = (from: Member = "h1", prefix = "") =>
  Promise.all(shop.map((node) => seenAt(from, services[node], prefix)));
const fromEarly = () => seenByPods("h1", "docker exec early");
const routes = async () => (await lab.client("h1").call("GET /v1/routes")).routes;
const gateway = async () =>
  (await routes()).find((one) => one.network === range && one.state === "active")?.host.name ?? "";
const anonymous = async () => Array<string | undefined>(2).fill(clients.get(await gateway()));
const nodeAddress = async () => ipOf((await lab.client(await gateway()).call("POST /v1/gateway")).addresses[0] ?? "");
const dig = (words: string, from: Member = "h1") => says(from, `dig +short +time=2 +tries=1 @169.254.67.83 ${words}`);

async function offer(node: string, ranges: readonly string[], domain = "cluster.local"): Promise<void> {
  const request = { offer: { ranges, domain, resolver: ranges[0]?.replace(/0\/\d+/, "10") ?? "" } };
  const { client } = await lab.client(node).call("PUT /v1/routes/services", ranges.length > 0 ? request : {});
  clients.set(node, client ?? "");
}

/** Sends the pods and one policy for all of them to the nodes. Undefined: no policy. */
async function admit(from: readonly PeerObject[] | undefined, nodes: readonly string[] = shop): Promise<void> {
  const objects = [...uids].map(([name, uid]) => {
    return { namespace: "shop", name, uid, labels: {}, ports: [], addresses: pods[name] ? [pods[name].address] : [] };
  });
  const policy = { metadata: { namespace: "shop", name: "api" }, spec: { podSelector: {}, ingress: [{ from }] } };
  const known = [...clients.values()].map((serviceClient) => ({ underlay: [], mesh: [], serviceClient }));
  const request = {
    namespaces: [],
    pods: objects,
    policies: from ? [new NodeBlocks(known).extend(policy as never)] : [],
  };
  for (const node of nodes) await lab.client(node).call("PUT /v1/policy/kubernetes", request);
}

const serve = (member: Member) =>
  lab.start(member, process.execPath, "-e", addressServer, String(podPort)).printed("listening");

/** Joins, and starts a pod that has the node's name. */
async function startNode(node: string, token: string): Promise<void> {
  await sh(node, `ip route add default via 10.99.0.250; weave launch --expect-policy --join=${token}`);
  await admit(undefined, [node]);
  pods[node] = await lab.addPod(node, node, uids.get(node) ?? "");
  await serve(pods[node]);
}

beforeAll(async () => {
  // It is the oldest, so the router visits it before the containers.
  twin = await lab.newPod();
  await sh("h1", "weave launch; ip route add default via 10.99.0.250");
  const invite = async (flag: string) => (await lab.json<{ token: string }>("h1", "invite", flag)).token;
  const [ofShop, ofBlog, confined] = [
    await invite("--cluster=shop"),
    await invite("--cluster=blog"),
    await invite("--network=weave"),
  ];
  const others = [
    startNode("h4", ofBlog),
    sh("h5", `weave launch --join=${confined}`),
    lab.startDocker("h1"),
    serve("h4"),
  ];
  await Promise.all([...shop.map((node) => startNode(node, ofShop)), ...others]);
  await sh("h1", "docker run -d --network weave --name early --label app=early busybox");
  bare = await lab.attach("h1");
  const all = Object.entries(services).map(([name, clusterAddress], at) => {
    return {
      name,
      clusterAddress,
      nodePort: 30_000 + at,
      endpoint: pods[name]?.address ?? "10.99.0.4",
      isLocal: false,
    };
  });
  await sh("h2", `iptables-restore --noflush ${await lab.file("iptables", iptablesRules(all))}`);
  await sh("h3", `nft -f ${await lab.file("nftables", nftablesRules(all))}`);
  const resolving = `type nat hook prerouting priority dstnat; ip daddr 10.96.0.10 dnat to ${pods["h3"]?.address}`;
  for (const node of shop) await sh(node, `nft 'table ip dns { chain arriving { ${resolving}; }; }'`);
  const records = `--host-record=${name},${services.h3} --host-record=printer.cluster.local,192.0.2.1`;
  lab.start(
    pods["h3"]!,
    ...`dnsmasq -d --no-resolv --local-ttl=3600 --local=/local/ -C /dev/null ${records}`.split(" "),
  );
});

test("containers that ran before the offer, new ones and the host reach Services, as one client that is not a node", async () => {
  expect(await fromEarly()).toEqual(["", ""]);
  // A namespace of another host whose veth pair has the same indexes as a container's.
  const [{ ifindex, link_index: peer }] = JSON.parse(await sh(bare, "ip -j link show ethwe"));
  await sh(
    twin,
    `ip link add eth0 index ${ifindex} up type veth peer name port index ${peer} netns ${(await lab.newPod()).path}`,
  );
  await sh(twin, "ip address add 192.0.2.1/32 dev eth0");
  for (const node of shop) await offer(node, [range]);
  await soon(async () => (await routes()).map(({ state }) => state).toSorted()).toEqual(["active", "standby"]);
  await soon(fromEarly).toEqual(await anonymous());
  expect(await sh(twin, "ip route")).toBe("");
  for (const from of [bare, await lab.attach("h1"), "h1"]) expect(await seenByPods(from)).toEqual(await anonymous());
  expect(await seenByPods("h1", "docker run --rm --network=weave busybox")).toEqual(await anonymous());
  expect(await anonymous()).not.toContain(await nodeAddress());
  expect(await seenAt(bare, services.lan)).toBe(`10.99.0.${(await gateway()).slice(1)}`);
});

test("containers and the host find a Service's name, the cluster gets no other names, and pods get only the mesh's", async () => {
  expect(await seenAt("h1", name, "docker exec early")).toBe(clients.get(await gateway()));
  expect(await dig(`+tcp +noshort ${name}`), "no cache may keep a cluster's records").toMatch(
    /\s0\s+IN\s+A\s+10\.96\.0\.3/,
  );
  expect(await dig("printer.cluster.local")).not.toContain("192.0.2.1");
  expect(await says(pods["h2"]!, "dig @169.254.67.83 early.weave.internal example.com")).toMatch(
    /IN\s+A\s+10\..*SERVFAIL/s,
  );
  expect(await sh("h1", `weave trace early ${name}:80`)).toContain(`(${services.h3} routed via`);
  const [script, resolved] = [
    fileURLToPath(new URL("../support/dns/resolved.sh", import.meta.url)),
    `${lab.directory}/resolved`,
  ];
  await run("sh", ["-ec", 'mkdir "$1"; sh "$0" get "$1"', script, resolved], { timeoutMs: 120_000 });
  // The router finds resolvectl there.
  await sh("h1", `mount --bind ${resolved} /usr/local/sbin`);
  lab.start("h1", "sh", script, "run", resolved);
  await soon(() => sh("h1", `dig +short +time=1 +tries=1 @127.0.0.53 ${name}`)).toBe(services.h3);
});

test("a pod's policy sees the same client on the gateway and on another node, and never the host or the node", async () => {
  const others = [await lab.hostAddress("h1"), await nodeAddress()];
  await admit([{ podSelector: {} }, ...others.map((address) => ({ ipBlock: { cidr: `${address}/32` } }))]);
  expect(await fromEarly()).toEqual(["", ""]);
  expect(await says("h1", `weave policy explain early ${services.h2}:80`)).toContain(
    "policy explain 169.254.67.84 POD:PORT",
  );
  await admit([{ ipBlock: { cidr: "169.254.67.84/32" } }]);
  await soon(fromEarly).toEqual(await anonymous());
  await sh("h2", `weave policy explain 169.254.67.84 ${pods["h2"]?.address}:80`);
  // The other node has kube-proxy's other mode.
  const first = await gateway();
  await offer(first, []);
  await soon(fromEarly).toEqual(Array(2).fill(clients.get(first === "h2" ? "h3" : "h2")));
  await offer(first, [range]);
  await soon(async () => (await routes()).map(({ state }) => state).toSorted()).toEqual(["active", "standby"]);
  await admit(undefined);
});

test("a container's egress policy applies, and a separate network and a confined host gain nothing", async () => {
  const egress = [{ to: [{ ipBlock: { cidr: `${services.h3}/32` } }] }];
  await lab.apply(networkPolicy("default/early", { ...selecting("early"), policyTypes: ["Egress"], egress }));
  expect(await fromEarly()).toEqual(["", clients.get(await gateway())]);
  await sh("h1", "weave policy rm early; weave network add apart");
  const apart = await lab.attach("h1", "--network apart");
  await sh(apart, "ip route add default via 169.254.67.83");
  await lab.hostAddress("h5");
  await sh("h5", `ip route add ${range} via ${await nodeAddress()}`);
  expect(await Promise.all([seenAt(apart, services.h2), seenAt("h5", services.h2)])).toEqual(["", ""]);
  expect(await dig(name, apart)).not.toContain(services.h3);
  await sh("h5", `ip route del ${range}`);
  await sh("h1", `weave route approve --use h5 ${range}`);
  // The host joined for one network, so it also needs its own root's agreement.
  await lab.settled();
  expect(await sh("h5", "weave route ls")).toContain(`weave route accept ${range}`);
  expect(await seenAt("h5", services.h2)).toBe("");
  await sh("h5", `weave route accept ${range}`);
  await soon(() => seenAt("h5", services.h2)).toBe(clients.get(await gateway()));
});

test("a second cluster with the same range is refused with the reason, and the pods of both reach each other", async () => {
  await offer("h4", ["10.96.0.0/12"]);
  await lab.settled();
  expect(await sh("h1", "weave route ls")).toMatch(/h4 +refused .*overlaps the Services of cluster shop/);
  expect(await fromEarly()).toEqual(await anonymous());
  expect(await seenAt(pods["h4"]!, `${pods["h2"]?.address}:${podPort}`)).toBe(pods["h4"]?.address);
  expect(await sh("h4", `ip route get ${services.h2}`)).toContain("dev eth0");
});

test("an unusual range needs an approval, and a domain stays with its first cluster", async () => {
  const routeOfContainer = () => sh(bare, "ip route show 192.168.1.0/24");
  const note = async () => (await routes()).find(({ network }) => network === "192.168.1.0/24")?.services?.refusal;
  await offer("h4", ["192.168.1.0/24"]);
  await lab.settled();
  expect(await note()).toMatch(/weave route approve \S+ 192\.168\.1\.0\/24/);
  expect(await routeOfContainer()).toBe("");
  await sh("h1", `${(await note())?.replace(/.*: weave/, "weave")}`);
  await lab.settled();
  expect(await routeOfContainer()).toContain("via 169.254.67.83");
  expect([await note(), await dig(name)]).toEqual([
    expect.stringContaining("belong to cluster shop"),
    `${services.h3}\n`,
  ]);
  await offer("h4", []);
  await lab.settled();
  expect(await routeOfContainer()).toBe("");
});

test("the gateway needs no running router, and the other node takes over when it is gone", async () => {
  const lost = await gateway();
  const other = lost === "h2" ? "h3" : "h2";
  await labKill(lab.name, lost, "router");
  expect(await fromEarly()).toEqual(Array(2).fill(clients.get(lost)));
  await labStart(lab.name, lost);
  await offer(lost, [range]);
  await sh(lost, "ip link set eth0 down");
  await soon(() => seenAt(bare, services[other])).toBe(clients.get(other));
  expect(await sh(lost, "weave reset --force >/dev/null; ip link; ip rule; nft list tables")).not.toMatch(/weave|6789/);
});
