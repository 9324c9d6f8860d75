/**
 * A cluster's Services on the other hosts, with real packets. h1 is the admin, and has Docker, podman and an attached namespace. h2 and
 * h3 are the nodes of `shop`, with kube-proxy's rules in both modes. h4 is the node of `blog`, and h5 is confined. The test calls the
 * routers as their agents would. Each test builds on the ones before it.
 */
import { randomUUID } from "node:crypto";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import type { PeerObject } from "../../api/policy-types.ts";
import { ipOf } from "../../base/ip.ts";
import { run } from "../../host/run.ts";
import { type ScratchNamespace, scratchNamespace } from "../../host/scratch-namespace.ts";
import { withNodes } from "../../kube/node-blocks.ts";
import { keepPod } from "../../kube/policy-objects.ts";
import { labKill, labStart } from "../../weave-cli/lab/power.ts";
import { cniCaller } from "./cni-calls.ts";
import { dockerClient, endContainers, startDocker } from "./docker-host.ts";
import { iptablesRules, nftablesRules, podPort } from "./kube-proxy-rules.ts";
import { meshLab, until } from "./mesh-lab.ts";
import { busyboxImage, makeBusyboxImage, podman5Configure } from "./podman-host.ts";
import { addressServer } from "./site.ts";

const lab = meshLab({ hosts: 5, bare: {} });
const shop = ["h2", "h3"] as const;
const range = "10.96.0.0/16";
const resolver = "10.96.0.10";
/** By the place of their endpoint. `lan` is in the network of h4, as an API server may be. */
const services = { h2: "10.96.0.2", h3: "10.96.0.3", lan: "10.96.0.4" };
const name = "api.shop.svc.cluster.local";
const patient = { timeout: 30_000, interval: 200 };

const namespaces = new Map<string, ScratchNamespace>();
const pods = new Map<string, { readonly uid: string; readonly address: string }>();
/** The addresses of the nodes' anonymous clients. */
const clients = new Map<string, string>();
let folder: string;

/** A host, and the words that run a program in one of its containers. */
type Place = readonly [host: string, ...words: string[]];
const inside = (host: string, namespace: string): Place => [
  host,
  "nsenter",
  `--net=${namespaces.get(namespace)?.path}`,
];
const inDocker = (container: string): Place => ["h1", dockerClient, "exec", container];
const docker = (line: string) => lab.ok("h1", dockerClient, ...line.split(" "));

/** The address that the server sees. Empty: no answer. */
async function seenAt([host, ...words]: Place, target: string): Promise<string> {
  const wget = `busybox timeout 2 busybox wget -Y off -qO- http://${target}/; exit 0`;
  return lab.ok(host, ...words, "sh", "-c", wget);
}
const seenByPods = (place: Place) => Promise.all(shop.map((node) => seenAt(place, services[node])));
const routesOn = async (host: string) => (await lab.client(host).call("GET /v1/routes")).routes;
const gateway = async () =>
  (await routesOn("h1")).find((one) => one.network === range && one.state === "active")?.host.name ?? "";
const anonymous = async () => Array<string | undefined>(2).fill(clients.get(await gateway()));

async function offer(node: string, ranges: readonly string[], domain = "cluster.local"): Promise<void> {
  const request = { offer: { ranges, domain, resolver: ranges[0]?.replace(/0\/\d+/, "10") ?? "" } };
  const { client } = await lab.client(node).call("PUT /v1/routes/services", ranges.length > 0 ? request : {});
  clients.set(node, client ?? "");
}

async function attach(host: string, container: string, ...words: string[]): Promise<void> {
  namespaces.set(container, await scratchNamespace(container));
  await lab.ok(host, "weave", "attach", ...words, namespaces.get(container)?.path ?? "");
}

/** A namespace of another host whose veth pair has the same indexes as the container's. */
async function twinOf(container: string): Promise<ScratchNamespace> {
  const [{ ifindex, link_index: peer }] = JSON.parse(
    await lab.ok(...inside("h1", container), "ip", "-j", "link", "show", "ethwe"),
  );
  const [twin, host] = [namespaces.get("twin") as ScratchNamespace, await scratchNamespace("nested")];
  namespaces.set("nested", host);
  await twin.run(
    "sh",
    "-ec",
    `ip link add eth0 index ${ifindex} up type veth peer name port index ${peer} netns ${host.path}`,
  );
  await twin.run("ip", "address", "add", "192.0.2.1/32", "dev", "eth0");
  return twin;
}

/** Sends the pods and one policy for all of them to the nodes. Undefined: no policy. */
async function admit(from: readonly PeerObject[] | undefined, nodes: readonly string[] = shop): Promise<void> {
  const objects = [...pods].flatMap(
    ([name, { uid, address }]) =>
      keepPod({
        metadata: { namespace: "shop", name, uid },
        spec: { containers: [] },
        status: { podIPs: address ? [{ ip: address }] : [] },
      }).object ?? [],
  );
  const policy = { metadata: { namespace: "shop", name: "api" }, spec: { podSelector: {}, ingress: [{ from }] } };
  const known = [...clients.values()].map((serviceClient) => ({ underlay: [], mesh: [], serviceClient }));
  const request = { namespaces: [], pods: objects, policies: from ? [withNodes(policy as never, known)] : [] };
  for (const node of nodes)
    expect(await lab.client(node).call("PUT /v1/policy/kubernetes", request)).toEqual({ refused: [] });
}

/** Joins, and starts a pod that has the node's name. */
async function startNode(node: string, token: string): Promise<void> {
  await lab.ok(node, "ip", "route", "add", "default", "via", "10.99.0.250");
  await lab.ok(node, "weave", "launch", "--expect-policy", `--join=${token}`);
  await lab.ok(node, "weave", "setup-cni", "--bin-dir", join(folder, node), "--conf-dir", join(folder, `${node}.d`));
  const [uid, namespace] = [randomUUID(), await scratchNamespace(node)];
  namespaces.set(node, namespace);
  pods.set(node, { uid, address: "" });
  await admit(undefined, [node]);
  const config = { cniVersion: "1.0.0", name: "weave", type: "weave-net", isDefaultGateway: true, ipMasq: true };
  const environment = { CNI_ARGS: `K8S_POD_NAMESPACE=shop;K8S_POD_NAME=${node};K8S_POD_UID=${uid}` };
  const call = cniCaller(() => lab.name, node, join(folder, node));
  const { output } = await call({ command: "ADD", container: node, netns: namespace.path, config, environment });
  pods.set(node, { uid, address: ipOf(output?.ips?.[0]?.address ?? "") });
  await lab.start(...inside(node, node), process.execPath, "-e", addressServer, String(podPort)).printed("listening");
}

async function startKubeProxy(node: string): Promise<void> {
  const all = Object.entries(services).map(([name, clusterAddress], at) => {
    const endpoint = pods.get(name)?.address ?? "10.99.0.4";
    return { name, clusterAddress, nodePort: 30_000 + at, endpoint, isLocal: false };
  });
  const file = join(folder, `${node}.rules`);
  await writeFile(file, node === "h2" ? iptablesRules(all) : nftablesRules(all));
  await lab.ok(node, ...(node === "h2" ? ["iptables-restore", "--noflush"] : ["nft", "-f"]), file);
  const rule = `ip daddr ${resolver} dnat to ${pods.get("h3")?.address}`;
  await lab.ok(node, "nft", `table ip dns { chain arriving { type nat hook prerouting priority dstnat; ${rule}; }; }`);
}

async function startHost(): Promise<void> {
  await lab.ok("h1", "ip", "route", "add", "default", "via", "10.99.0.250");
  await makeBusyboxImage(folder);
  const source = fileURLToPath(new URL("resolve.c", import.meta.url));
  await run("musl-gcc", ["-static", "-o", join(folder, "musl"), source]);
  await startDocker(lab, "h1", folder);
  await docker(`load --quiet --input ${folder}/busybox.tar`);
  await until(() => docker("network ls -q -f name=weave"), { what: "Docker's network weave", everyMs: 300 });
  await docker(`run -d --network weave --name early --label app=early -v ${folder}/musl:/musl ${busyboxImage}`);
  await attach("h1", "bare");
}

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "weave-offers-"));
  // Its name sorts first, so the router visits it before the containers.
  namespaces.set("twin", await scratchNamespace("twin"));
  await lab.ok("h1", "weave", "launch");
  const invite = async (...words: string[]) => (await lab.json<{ token: string }>("h1", "invite", ...words)).token;
  const [ofShop, ofBlog] = [await invite("--cluster=shop"), await invite("--cluster=blog")];
  const confined = await invite("--network=weave");
  await Promise.all([
    ...shop.map((node) => startNode(node, ofShop)),
    startNode("h4", ofBlog),
    lab.ok("h5", "weave", "launch", `--join=${confined}`),
    startHost(),
  ]);
  await Promise.all(shop.map(startKubeProxy));
  await lab.start("h4", process.execPath, "-e", addressServer, String(podPort)).printed("listening");
  const records = [`--host-record=${name},${services.h3}`, "--host-record=printer.cluster.local,192.0.2.1"];
  lab.start(
    ...inside("h3", "h3"),
    "dnsmasq",
    "-d",
    "--no-resolv",
    "--local-ttl=3600",
    "--local=/local/",
    "--conf-file=/dev/null",
    ...records,
  );
}, 240_000);

afterAll(async () => {
  await lab.lab("down");
  await endContainers(folder);
  for (const namespace of namespaces.values()) await namespace[Symbol.asyncDispose]();
  await rm(folder, { recursive: true, force: true, maxRetries: 10, retryDelay: 300 });
});

test("containers that ran before the offer, new ones and the host reach Services, as one client that is not a node", async () => {
  expect(await seenAt(inDocker("early"), services.h2)).toBe("");
  const twin = await twinOf("bare");
  for (const node of shop) await offer(node, [range]);
  await expect
    .poll(() => seenByPods(inDocker("early")), patient)
    .toEqual(shop.map(() => expect.stringMatching(/^10\./)));
  expect((await twin.run("ip", "route")).stdout).toBe("");
  await attach("h1", "late");
  const first: Place = ["h1", dockerClient, "run", "--rm", "--network=weave", busyboxImage];
  for (const place of [inDocker("early"), inside("h1", "bare"), inside("h1", "late"), first, ["h1"] as const])
    expect(await seenByPods(place), place.join(" ")).toEqual(await anonymous());
  const { addresses } = await lab.client(await gateway()).call("POST /v1/gateway");
  expect(addresses.map(ipOf)).not.toContain(clients.get(await gateway()));
  expect(await seenAt(inDocker("early"), services.lan)).toBe(`10.99.0.${(await gateway()).slice(1)}`);
  expect(await seenByPods(inside("h2", "h2"))).toContain(pods.get("h2")?.address);
});

test("glibc and musl find a Service's name, and the cluster gets no other names", async () => {
  expect(await seenAt(inDocker("early"), name)).toBe(clients.get(await gateway()));
  expect(await docker(`exec early /musl ${name}`)).toBe(`${services.h3}\n`);
  expect(await lab.ok("h1", "weave", "trace", "early", `${name}:80`)).toContain(`(${services.h3} by the route of`);
  const dig = async (...words: string[]) =>
    (await lab.exec("h1", "dig", "+short", "+time=1", "+tries=1", "@169.254.67.83", ...words)).stdout;
  expect(await dig("+tcp", name)).toBe(`${services.h3}\n`);
  expect(await dig("+noshort", name), "no cache may keep a cluster's records").toMatch(/\s0\s+IN\s+A\s/);
  expect(await dig("printer.cluster.local")).not.toContain("192.0.2.1");
});

test("trace and explain know a Service, and flows hide the probes of its gateway", async () => {
  const weave = (...words: string[]) => lab.exec("h1", "weave", ...words);
  expect((await weave("trace", name)).stdout).toContain(
    `unknown\na Service answers only on its ports. Use ${name}:PORT`,
  );
  const explained = await weave("policy", "explain", "early", `${name}:80`);
  expect([explained.status, explained.stdout]).toEqual([4, expect.stringContaining(services.h3)]);
  expect((await weave("policy", "explain", "early", `no${name}`)).stderr).toContain(`cannot resolve no${name}`);
  expect((await weave("flows")).stdout).not.toContain("tcp/9 ");
});

test("the host finds a Service's name through systemd-resolved", async () => {
  const [script, resolved] = [fileURLToPath(new URL("resolved.sh", import.meta.url)), join(folder, "resolved")];
  await mkdir(resolved);
  await run("sh", [script, "get", resolved], { timeoutMs: 60_000 });
  // The router finds resolvectl there.
  await lab.ok("h1", "mount", "--bind", resolved, "/usr/local/sbin");
  const service = lab.start("h1", "sh", script, "run", resolved);
  onTestFinished(() => service.stop());
  const dig = async () => (await lab.exec("h1", "dig", "+short", "+time=1", "+tries=1", "@127.0.0.53", name)).stdout;
  await expect.poll(dig, patient).toContain(`${services.h3}\n`);
});

test("a pod's node answers for the mesh's names, and forwards no others", async () => {
  const dig = (asked: string) => lab.ok(...inside("h2", "h2"), "dig", "+time=1", "@169.254.67.83", asked);
  expect(await dig("early.weave.internal")).toMatch(/IN\s+A\s+10\./);
  expect(await dig("example.com")).toContain("SERVFAIL");
});

test("a pod's policy sees the same client on the gateway and on another node, and never the host or the node", async () => {
  const { addresses } = await lab.client(await gateway()).call("POST /v1/gateway");
  const others = [await lab.hostAddress("h1"), ...addresses.map(ipOf)];
  await admit([{ podSelector: {} }, ...others.map((address) => ({ ipBlock: { cidr: `${address}/32` } }))]);
  expect(await seenByPods(inDocker("early"))).toEqual(["", ""]);
  const explain = (host: string, from: string, to = "") =>
    lab.exec(host, "weave", "policy", "explain", from, `${to}:80`);
  const onHost = await explain("h1", "early", services.h2);
  expect([onHost.status, onHost.stdout]).toEqual([4, expect.stringContaining("policy explain 169.254.67.84 POD:PORT")]);
  expect((await lab.exec("h1", "weave", "trace", "early", `${services.h3}:80`)).stdout).toMatch(
    /by the route of .*\n.*policies of the cluster shop admit the ipBlock 169\.254\.67\.84\/32/,
  );
  const onNode = async () => (await explain("h2", "169.254.67.84", pods.get("h2")?.address)).status;
  expect(await onNode()).toBe(1);
  await admit([{ ipBlock: { cidr: "169.254.67.84/32" } }]);
  expect(await seenByPods(inDocker("early"))).toEqual(await anonymous());
  expect(await onNode()).toBe(0);
  // The other node has kube-proxy's other mode.
  const first = await gateway();
  await offer(first, []);
  const second = clients.get(first === "h2" ? "h3" : "h2");
  await expect.poll(() => seenByPods(inDocker("early")), patient).toEqual([second, second]);
  await offer(first, [range]);
  await expect
    .poll(async () => (await routesOn("h1")).map(({ state }) => state).toSorted(), patient)
    .toEqual(["active", "standby"]);
  await admit(undefined);
});

test("a container's egress policy applies", async () => {
  const egress = [{ to: [{ ipBlock: { cidr: `${services.h3}/32` } }] }];
  const spec = { podSelector: { matchLabels: { app: "early" } }, policyTypes: ["Egress"], egress };
  const policy = { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata: { name: "early" }, spec };
  await writeFile(join(folder, "policy.json"), JSON.stringify(policy));
  await lab.ok("h1", "weave", "policy", "apply", join(folder, "policy.json"));
  expect(await seenByPods(inDocker("early"))).toEqual(["", clients.get(await gateway())]);
  await lab.ok("h1", "weave", "policy", "rm", "early");
});

test("a separate network and a confined host gain nothing", async () => {
  await docker("network create -d weave --ipam-driver weave apart");
  await docker(`run -d --network apart --name apart -v ${folder}/musl:/musl ${busyboxImage}`);
  const [node, tryName] = [await gateway(), ["busybox", "timeout", "2", "/musl", name]];
  const next = ipOf((await lab.client(node).call("POST /v1/gateway")).addresses[0] ?? "");
  await lab.hostAddress("h5");
  await lab.ok("h5", "ip", "route", "add", range, "via", next);
  const [found, ...seen] = await Promise.all([
    lab.exec(...inDocker("apart"), ...tryName),
    seenAt(inDocker("apart"), services.h2),
    seenAt(["h5"], services.h2),
  ]);
  expect([found.stdout, ...seen]).toEqual(["", "", ""]);
  await lab.ok("h5", "ip", "route", "del", range);
  await lab.ok("h1", "weave", "route", "approve", "--use", range, "h5");
  await expect.poll(() => seenAt(["h5"], services.h2), patient).toBe(clients.get(node));
});

test("a second cluster with the same range is refused with the reason, and the pods of both reach each other", async () => {
  await offer("h4", ["10.96.0.0/12"]);
  const reason = `overlaps the Services of the cluster shop at ${range}`;
  await expect.poll(() => lab.ok("h1", "weave", "route", "ls"), patient).toMatch(new RegExp(`h4 +refused .*${reason}`));
  expect((await lab.exec("h4", "weave", "status")).stdout.replace(/\s+/g, " ")).toContain(reason);
  expect(await seenByPods(inDocker("early"))).toEqual(await anonymous());
  expect(await seenAt(inside("h4", "h4"), `${pods.get("h2")?.address}:${podPort}`)).toBe(pods.get("h4")?.address);
  expect(await seenAt(inside("h2", "h2"), `${pods.get("h4")?.address}:${podPort}`)).toBe(pods.get("h2")?.address);
  expect((await lab.exec("h1", "weave", "trace", "early", "10.97.0.1:80")).stdout).toContain(reason);
  expect((await lab.exec("h4", "weave", "trace", `${services.h2}:80`)).stdout).not.toContain("by the route of");
  expect(await lab.ok("h4", "ip", "route", "get", services.h2)).toContain("dev eth0");
});

test("an unusual range needs an approval, and a domain stays with its first cluster", async () => {
  const routeOfContainer = () => lab.ok(...inside("h1", "bare"), "ip", "route", "show", "192.168.1.0/24");
  const note = async () =>
    (await routesOn("h1")).find(({ network }) => network === "192.168.1.0/24")?.services?.refusal;
  await offer("h4", ["192.168.1.0/24"]);
  await expect.poll(note, patient).toContain("weave route approve 192.168.1.0/24");
  expect(await routeOfContainer()).toBe("");
  await lab.ok("h1", ...((await note()) ?? "").replace(/.*: weave/, "weave").split(" "));
  expect(await routeOfContainer()).toContain("via 169.254.67.83");
  expect(await note()).toContain("names in cluster.local belong to the cluster shop");
  expect(await docker(`exec early /musl ${name}`)).toBe(`${services.h3}\n`);
  await offer("h4", []);
  await expect.poll(routeOfContainer, patient).toBe("");
  expect(await lab.ok("h4", "ip", "link")).not.toContain("weave-client");
});

// It hides the named namespaces from h1.
test("a container of podman reaches a Service by its name", async () => {
  await podman5Configure(lab, "h1", folder);
  await lab.ok("h1", "podman", "load", "--quiet", "--input", join(folder, "busybox.tar"));
  await lab.ok("h1", "podman", "network", "create", "-d", "weave", "weave");
  const place: Place = ["h1", "podman", "run", "--rm", "--network=weave", busyboxImage];
  expect(await seenAt(place, name)).toBe(clients.get(await gateway()));
});

test("the gateway needs no running router, and the other node takes over when it is gone", async () => {
  const lost = await gateway();
  const other = lost === "h2" ? "h3" : "h2";
  await labKill(lab.name, lost, "router");
  expect(await seenByPods(inDocker("early"))).toEqual(shop.map(() => clients.get(lost)));
  await labStart(lab.name, lost);
  await offer(lost, [range]);
  expect(await gateway()).toBe(lost);
  expect(await seenByPods(inDocker("early"))).toEqual(await anonymous());
  await lab.ok(lost, "ip", "link", "set", "eth0", "down");
  await expect.poll(() => seenAt(inDocker("early"), services[other]), patient).toBe(clients.get(other));
  await lab.ok(lost, "weave", "reset", "--force");
  expect(await lab.ok(lost, "sh", "-c", "ip link; ip rule; nft list tables")).not.toMatch(/weave|6789/);
});
