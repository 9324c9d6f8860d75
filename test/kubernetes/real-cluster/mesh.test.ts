/**
 * A real Kubernetes joins the mesh of a host with Docker and Compose. The cluster's server is the only public machine, and is switched
 * off in the end. Both NATs have the network 192.168.1.0/24. Each test builds on the ones before it.
 *
 *     home (node) ====== NAT ─┐
 *     office (Docker) == NAT ─┴─ server (node, control plane)
 */
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterAll, expect, test, vi } from "vitest";
import { probePort } from "../../../features/subnet-routes/route-guard.ts";
import { run } from "../../../host/run.ts";
import { ipBatch } from "../../../weave-cli/lab/ip-batch.ts";
import { netnsOf } from "../../lab/support/datapath/fast-path-lab.ts";
import { weave } from "../../lab/support/mesh-lab.ts";
import { endContainers, startDocker } from "../../lab/support/runtimes/docker-host.ts";
import { busyboxImage } from "../../lab/support/runtimes/podman-host.ts";
import { dnsObjects } from "../upstream-conformance/dns.ts";
import { cluster, outside as server } from "./cluster.ts";
import { programImage, root } from "./images.ts";
import { cutPower } from "./power.ts";

const [home, office] = ["h1", "h2"];
const publicAddress = "10.99.0.4";
const dnsAddress = "10.96.0.10";
const dnsImage = "docker.io/library/coredns:local";
/** A machine in the home's LAN. */
const device = "192.168.1.50";
/** No route leads there. */
const homeRouter = "192.168.1.1";
/** Only the office's NAT leads there. */
const internet = "203.0.113.7";

const dockerDirectory = await mkdtemp(join(tmpdir(), "weave-journey-"));
// Before the cluster's hooks, so that it runs after them.
afterAll(async () => {
  await endContainers(dockerDirectory);
  await rm(dockerDirectory, { recursive: true, force: true, maxRetries: 10, retryDelay: 300 });
});

const shop = cluster({
  families: "ipv4",
  layout: {
    words: [`--nat=${home}=port-restricted,${office}=port-restricted`],
    nodes: { [home]: "192.168.1.2", [server]: "172.16.0.4" },
    async connect(lab) {
      await ipBatch(
        ["address add 172.16.0.4/32 dev eth0", "route add default via 10.99.255.254"],
        netnsOf(lab, server),
      );
      await ipBatch([`address add ${device}/24 dev lan`], `${netnsOf(lab, home)}n1`);
      await ipBatch([`address add ${internet}/32 dev lo`], `${netnsOf(lab, office)}n1`);
    },
  },
  images: async (directory) => [
    await programImage(directory, dnsImage, join(root, "build/kubernetes/coredns/bin/coredns")),
  ],
  proxy: { clusterCIDR: "10.32.0.0/13" },
  // With this period a kubelet forgets an unused ConfigMap after one minute instead of five.
  kubelet: { clusterDNS: [dnsAddress], clusterDomain: "cluster.local", resolvConf: "", syncFrequency: "10s" },
  flags: { "kube-apiserver": ["--kubelet-preferred-address-types=InternalIP"], kubelet: ["--cloud-provider=external"] },
});
const { lab, kubectl, apply } = shop;
const long = { timeout: 900_000 };
const eventually = (check: () => Promise<unknown>, timeout = 120_000) =>
  vi.waitFor(check, { timeout, interval: 1_000 });
const sh = (host: string, script: string) => lab.ok(host, "sh", "-ec", script);
const field = (object: string, path: string) =>
  kubectl("get", object, "--namespace=prod", `--output=jsonpath={${path}}`);

/** A web server that answers with its name and the client's address. */
const serve = (name: string) =>
  `mkdir -p /tmp/w/cgi-bin; cd /tmp/w; printf '#!/bin/sh\\necho; echo ${name} $REMOTE_ADDR' >cgi-bin/who; chmod +x cgi-bin/who; exec httpd -f -p 0.0.0.0:80 -h /tmp/w`;

/** The words that run a command in a pod or in a container, and their host. They need no API server. */
const doors = new Map<string, readonly [string, ...string[]]>();
let commands = 0;

function inside(name: string, ...command: string[]) {
  const [host, ...words] = doors.get(name) ?? expect.fail(`no pod or container ${name}`);
  return lab.exec(host, ...words.map((word) => word.replace("EXEC-ID", `test-${++commands}`)), ...command);
}

/** The server's name and the address that it sees. Empty: no answer. */
async function ask(from: string, target: string): Promise<readonly string[]> {
  const { stdout } = await inside(from, "timeout", "4", "wget", "-qO-", `http://${target}/cgi-bin/who`);
  return stdout.match(/\S+/g) ?? [];
}
const responder = async (from: string, target: string) => (await ask(from, target))[0];
const reaches = (from: string, target: string, name: string) =>
  eventually(async () => expect(await responder(from, target), `${from} to ${target}`).toBe(name));
const pings = async (from: string, target: string) => (await inside(from, "ping", "-c1", "-W3", target)).status === 0;

function podObject(name: string, nodeName: string, route?: string): object {
  const container = {
    name,
    image: busyboxImage,
    command: ["sh", "-c", serve(name)],
    readinessProbe: { httpGet: { path: "/cgi-bin/who", port: 80 }, periodSeconds: 3, timeoutSeconds: 10 },
    securityContext: { capabilities: { add: ["NET_ADMIN"] } },
  };
  const metadata = { name, namespace: "prod", labels: { app: name }, annotations: route && { "weave.route": route } };
  return { apiVersion: "v1", kind: "Pod", metadata, spec: { nodeName, containers: [container] } };
}

/** With the Services `NAME` and `NAME-headless`. */
async function startPod(name: string, node: string, route?: string): Promise<void> {
  const service = (suffix: string, spec: object) => ({
    apiVersion: "v1",
    kind: "Service",
    metadata: { name: name + suffix, namespace: "prod" },
    spec: { selector: { app: name }, ports: [{ port: 80 }], ...spec },
  });
  await apply([podObject(name, node, route), service("", {}), service("-headless", { clusterIP: "None" })]);
  await kubectl("wait", "--namespace=prod", `pod/${name}`, "--for=condition=Ready", "--timeout=240s");
  const id = (await field(`pod/${name}`, ".status.containerStatuses[0].containerID")).replace("containerd://", "");
  const ctr = ["ctr", `--address=${join(shop.directory(), node, "containerd.sock")}`, "--namespace=k8s.io"];
  doors.set(name, [node, ...ctr, "tasks", "exec", "--exec-id=EXEC-ID", id]);
}

const composeFile = join(dockerDirectory, "store/compose.yaml");

async function composeUp(...services: string[]): Promise<void> {
  // Debian 12 has no `docker compose`.
  const compose = `/usr/bin/docker-compose --file ${composeFile}`;
  await sh(office, `${compose} up -d ${services.join(" ")}`);
  for (const name of services)
    doors.set(name, [office, "docker", "exec", (await sh(office, `${compose} ps -q ${name}`)).trim()]);
}

function policyObject(namespace: string, name: string, matchLabels: object, ...from: object[]): object {
  const spec = { podSelector: { matchLabels }, ingress: [{ from }] };
  return { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata: { namespace, name }, spec };
}
const peer = (namespace: string, matchLabels: object) => ({
  namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": namespace } },
  podSelector: { matchLabels },
});

const inRouter = async (node: string, ...command: string[]) =>
  await kubectl("--namespace=weave", "exec", await shop.routerPodOf(node), "--container=router", "--", ...command);
const meshAddressOf = (node: string) => field(`node/${node}`, ".metadata.annotations.weave/mesh-addresses");
const serviceName = (name: string) => `${name}.prod.svc.cluster.local`;

test("a host behind a NAT founds a mesh, and runs a Compose project", long, async () => {
  const service = (name: string) => ({ image: busyboxImage, command: ["sh", "-c", serve(name).replace("$", "$$$$")] });
  const services = Object.fromEntries(["db", "web", "batch", "late"].map((name) => [name, service(name)]));
  await mkdir(join(composeFile, ".."));
  await writeFile(composeFile, JSON.stringify({ services, networks: { default: { name: "weave", external: true } } }));
  await startDocker(lab, office, dockerDirectory);
  await sh(office, `docker load --quiet --input ${shop.directory()}/busybox.tar; weave launch`);
  await composeUp("db", "web", "batch");
  await reaches("web", "db", "db");
});

test("the cluster joins it with a token", long, async () => {
  const invitation = await sh(office, `weave invite --cluster shop --connect ${publicAddress}`);
  await kubectl("label", "node", home, "node-restriction.kubernetes.io/weave-controller-");
  const printed = (invitation.match(/^ +(kubectl|helm) .*/gm) ?? []).join("\n");
  const values = `--set sites.${server}=${publicAddress} --set services.offer=true`;
  const environment = `PATH=${root}/build/kubernetes-clients:$PATH KUBECONFIG=${shop.kubeconfig()} HOME=${shop.directory()}`;
  await sh(server, `export ${environment}\n${printed.replace("oci://CHART", `${root}/deploy/helm/weave`)} ${values}`);
  await eventually(async () => {
    expect(await shop.conditionOf("NetworkUnavailable")).toEqual(["False", "False"]);
    expect(await field("nodes", "..taints")).toBe("");
  }, 300_000);
  const { members } = await lab.client(office).call("GET /v1/members");
  const clusters = Object.fromEntries(members.map((one) => [one.name, one.cluster]));
  expect(clusters).toEqual({ [home]: "shop", [server]: "shop", [office]: null });

  await kubectl("create", "namespace", "prod");
  await apply(dnsObjects(dnsImage, dnsAddress));
  await kubectl("--namespace=kube-system", "rollout", "status", "deployment/coredns", "--timeout=300s");
  await Promise.all([startPod("api", home), startPod("ledger", home), startPod("cloud", server)]);
});

test("a pod uses the Compose database by name, under a policy that admits only it", long, async () => {
  const labels = "--label app=api --label weave.namespace=prod";
  await sh(office, `docker run -d --network weave --name poser ${labels} ${busyboxImage}`);
  doors.set("poser", [office, "docker", "exec", "poser"]);
  const refused = ["ledger", "cloud", "poser", "web"];
  for (const client of ["api", ...refused]) await reaches(client, "db.weave.internal", "db");

  const file = join(dockerDirectory, "db.json");
  const api = peer("prod", { "weave.cluster": "shop", app: "api" });
  await writeFile(file, JSON.stringify(policyObject("store", "db", { "com.docker.compose.service": "db" }, api)));
  await sh(office, `weave apply -f ${file}`);
  await reaches("api", "db.weave.internal", "db");
  expect(await ask("api", "db.weave.internal")).toEqual(["db", await field("pod/api", ".status.podIP")]);
  const answers = await Promise.all(refused.map((client) => ask(client, "db.weave.internal")));
  expect(answers.flat()).toEqual([]);
  const claiming = `docker run --rm --network weave ${labels} --label weave.cluster=shop ${busyboxImage} true`;
  await expect(sh(office, claiming)).rejects.toThrow("weave.cluster");
});

test("a Compose service calls Services by name, and is not seen as a node", long, async () => {
  const nodes = [await meshAddressOf(home), await meshAddressOf(server)];
  for (const name of ["api", "cloud"]) {
    await reaches("web", serviceName(name), name);
    expect(nodes).not.toContain((await ask("web", serviceName(name)))[1]);
  }
  await sh(office, `weave trace ${doors.get("web")?.at(-1)} ${serviceName("api")}:80`);
});

test(
  "a NetworkPolicy admits one Compose service to a headless Service, and no container by a ClusterIP",
  long,
  async () => {
    // One of them is on the node that translates the ClusterIP, whose own connections no policy stops.
    const guarded = ["ledger", "cloud"];
    for (const name of guarded)
      for (const service of [name, `${name}-headless`]) await reaches("batch", serviceName(service), name);
    const web = peer("store", { "weave.host": office, "com.docker.compose.service": "web" });
    await apply(guarded.map((app) => policyObject("prod", app, { app }, web)));
    for (const name of guarded) {
      await eventually(async () => expect(await ask("batch", serviceName(`${name}-headless`))).toEqual([]));
      await reaches("web", serviceName(`${name}-headless`), name);
      expect(await Promise.all(["web", "batch"].map((client) => ask(client, serviceName(name))))).toEqual([[], []]);
    }
    await apply([policyObject("prod", "cloud", { app: "cloud" }, { ipBlock: { cidr: "169.254.67.84/32" } })]);
    await reaches("batch", serviceName("cloud"), "cloud");
  },
);

test(
  "a pod's annotation takes an approved route, and without the approval the home's LAN is closed",
  long,
  async () => {
    const network = "192.168.1.48/28";
    await startPod("clerk", server, network);
    // This sends the same frames as a raw socket, which needs only NET_RAW.
    expect((await inside("cloud", "ip", "route", "add", device, "via", await meshAddressOf(home))).status).toBe(0);
    const reachedBy = () => Promise.all(["api", "clerk", "cloud"].map((pod) => pings(pod, device)));
    expect(await reachedBy()).toEqual([true, false, false]);
    await inRouter(home, "weave", "route", "add", network);
    await eventually(async () =>
      expect(await sh(office, "weave route ls")).toMatch(/192\.168\.1\.48\/28 +h1 +unapproved/),
    );
    expect(await reachedBy()).toEqual([true, false, false]);
    await sh(office, `weave route approve ${home} ${network}`);
    await eventually(async () => expect(await reachedBy()).toEqual([true, true, true]));
    await inside("cloud", "ip", "route", "del", device);
    expect(await reachedBy()).toEqual([true, true, false]);
  },
);

test("a pod with an exit gateway leaves by the office or not at all, and keeps its cluster", long, async () => {
  await startPod("crawler", home, "default");
  expect(await pings("api", homeRouter)).toBe(true);
  expect([await pings("crawler", homeRouter), await pings("crawler", internet)]).toEqual([false, false]);
  await sh(office, "weave route add default");
  await eventually(async () => expect(await pings("crawler", internet)).toBe(true));
  expect([await pings("crawler", homeRouter), await pings("api", internet)]).toEqual([false, false]);
  for (const name of ["api", "clerk"]) await reaches("crawler", name, name);
  await reaches("web", serviceName("crawler"), "crawler");
  expect((await inside("crawler", "nc", "-w", "10", "kubernetes.default", "443", "-e", "true")).status).toBe(0);
});

test("a pod with a bad annotation does not start, and kubectl describe shows why", long, async () => {
  await apply([podObject("typo", home, "defualt")]);
  const described = () => kubectl("describe", "--namespace=prod", "pod/typo");
  await eventually(async () =>
    expect(await described()).toMatch(/defualt.* in the weave.route annotation is not a valid/),
  );
  expect(await field("pod/typo", ".status.phase")).toBe("Pending");
  await kubectl("delete", "--namespace=prod", "pod/typo", "--wait=false");
});

async function routersOf(host: string): Promise<readonly number[]> {
  const pids = (await run("ip", ["netns", "pids", basename(netnsOf(lab, host))])).stdout.match(/\d+/g) ?? [];
  const lines = await Promise.all(pids.map((pid) => readFile(`/proc/${pid}/cmdline`, "utf8").catch(() => "")));
  return pids.filter((_, at) => lines[at]?.includes("--kubernetes=primary")).map(Number);
}

test("the home and the office go on after the server is switched off and their routers restart", long, async () => {
  const dnsNodes = ["--namespace=kube-system", "--selector=k8s-app=kube-dns", "--output=jsonpath={..nodeName}"];
  expect((await kubectl("get", "pods", ...dnsNodes)).split(" ").toSorted()).toEqual([home, server]);
  const nearest = JSON.stringify({ spec: { trafficDistribution: "PreferSameNode" } });
  await kubectl("--namespace=kube-system", "patch", "service", "kube-dns", `--patch=${nearest}`);
  await eventually(async () => expect(await sh(office, "weave status")).toMatch(/^h1 .* direct /m));
  await eventually(async () => expect(await sh(home, "iptables-save -t nat")).not.toMatch(/kube-dns.*--probability/));
  /** Several times, because a Service chooses its endpoint at random. */
  const talk = async () => {
    for (let round = 0; round < 8; round++) {
      expect(await responder("api", "db.weave.internal")).toBe("db");
      expect(await responder("web", serviceName("api"))).toBe("api");
      expect(await responder("web", serviceName("ledger-headless"))).toBe("ledger");
    }
  };

  // In the worst case the office uses the server for Services. Both nodes offer them, so the home ignores its probes until then.
  const deaf = `chain input { type filter hook input priority -50; tcp dport ${probePort} drop; }`;
  await lab.ok(home, "nft", `table ip deaf { ${deaf}; }`);
  await eventually(async () => expect(await sh(office, "weave route ls")).toMatch(/h4 +active +Services/));
  await cutPower(lab.name, server);
  await lab.ok(home, "nft", "delete table ip deaf");
  await eventually(talk, 60_000);

  const before = await routersOf(home);
  expect(before).not.toEqual([]);
  for (const pid of before) process.kill(pid, "SIGKILL");
  await sh(office, "weave stop; weave launch");
  // kubelet starts it.
  await eventually(() => lab.ok(home, weave, "status"));
  expect(await routersOf(home)).not.toEqual(before);
  await eventually(talk, 60_000);
  // Stored names would be enough for the old containers.
  await composeUp("late");
  await reaches("api", "late.weave.internal", "late");
  await reaches("late", serviceName("api"), "api");
  expect(await Promise.all([ask("ledger", "db.weave.internal"), ask("late", serviceName("ledger-headless"))])).toEqual([
    [],
    [],
  ]);
  expect([await pings("crawler", internet), await pings("crawler", homeRouter)]).toEqual([true, false]);
});
