/**
 * Kubernetes' services with kube-proxy's own rules, in both of its modes, for pods that our plugins created. A pod
 * answers with the client's address as it sees it.
 */
import { randomUUID } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { type ScratchNamespace, scratchNamespace } from "../../host/scratch-namespace.ts";
import { keepPod } from "../../kube/policy-objects.ts";
import { cniCaller } from "./cni-calls.ts";
import { iptablesRules, nftablesRules, podPort, type Service } from "./kube-proxy-rules.ts";
import { meshLab, until } from "./mesh-lab.ts";

/** The third host has no router: it is the world outside. */
const lab = meshLab({ hosts: 4, ipv6: true, containers: 0, words: ["--flag=--expect-policy"] });
const nodes = ["h1", "h2", "h4"] as const;
const outside = "10.99.0.3";
const uids = { near: randomUUID(), far: randomUUID() };
let folder: string;
const namespaces: ScratchNamespace[] = [];
const server = `import socketserver
class Answer(socketserver.StreamRequestHandler):
  def handle(self):
    self.rfile.readline()
    text = self.client_address[0].encode()
    self.wfile.write(b"HTTP/1.0 200 OK\\r\\nContent-Length: %d\\r\\n\\r\\n%s" % (len(text), text))
socketserver.ThreadingTCPServer.allow_reuse_address = True
socketserver.ThreadingTCPServer(("", ${podPort}), Answer).serve_forever()`;

interface Pod {
  readonly namespace: ScratchNamespace;
  readonly address: string;
  readonly ipv6: string;
}

/** Tells a node of the pods. With `client`, a policy admits only that address to them. */
async function admit(node: string, client?: string): Promise<void> {
  const pods = Object.entries(uids).flatMap(
    ([name, uid]) => keepPod({ metadata: { namespace: "shop", name, uid }, spec: { containers: [] } }).object ?? [],
  );
  const spec = { podSelector: {}, ingress: [{ from: [{ ipBlock: { cidr: `${client}/32` } }] }] };
  const policies = client === undefined ? [] : [{ metadata: { namespace: "shop", name: "one" }, spec }];
  const answer = await lab.client(node).call("PUT /v1/policy/kubernetes", { namespaces: [], pods, policies });
  expect(answer).toEqual({ refused: [] });
}

/** A pod on a node, as kubelet has it made. */
async function pod(node: string, name: keyof typeof uids): Promise<Pod> {
  const namespace = await scratchNamespace(name);
  namespaces.push(namespace);
  const config = { cniVersion: "1.0.0", name: "weave", type: "weave-net", isDefaultGateway: true, ipMasq: true };
  const call = cniCaller(() => lab.name, node, join(folder, node));
  const environment = { CNI_ARGS: `K8S_POD_NAMESPACE=shop;K8S_POD_NAME=${name};K8S_POD_UID=${uids[name]}` };
  const { output } = await call({ command: "ADD", container: name, netns: namespace.path, config, environment });
  const [address = "", ipv6 = ""] = output?.ips?.map((one) => one.address.split("/")[0]) ?? [];
  lab.start(node, "nsenter", `--net=${namespace.path}`, "python3", "-c", server);
  return { namespace, address, ipv6 };
}

let near: Pod;
let far: Pod;
/** The address on the mesh of the node of `far`. */
let farNode: string;
/** The addresses on the mesh of the node that has no pod. */
let emptyNode: { readonly address: string; readonly ipv6: string };

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "weave-services-"));
  for (const node of nodes) {
    // As a cluster of both families needs it.
    await lab.ok(node, "sysctl", "-qw", "net.ipv6.conf.all.forwarding=1");
    await lab.ok(node, "weave", "setup-cni", "--bin-dir", join(folder, node), "--conf-dir", join(folder, `${node}.d`));
    await admit(node);
  }
  await lab.ok("h3", "weave", "stop");
  lab.start("h3", "python3", "-c", server);
  [near, far] = [await pod("h1", "near"), await pod("h2", "far")];
  farNode = (await lab.client("h2").call("POST /v1/gateway")).addresses[0]?.split("/")[0] ?? "";
  await lab.client("h1").call("POST /v1/gateway");
  const gateway = await lab.client("h4").call("POST /v1/gateway");
  const [address = "", ipv6 = ""] = gateway.addresses.map((one) => one.split("/")[0]);
  emptyNode = { address, ipv6 };
});

afterAll(async () => {
  await lab.lab("down");
  for (const namespace of namespaces) await namespace[Symbol.asyncDispose]();
  await rm(folder, { recursive: true, force: true });
});

test("a pod reaches an IPv6 service whose pod is on another node, which its own node has never spoken to", async () => {
  const rule = `ip6 daddr fd96::1 dnat to ${far.ipv6}`;
  const table = `table ip6 service { chain arriving { type nat hook prerouting priority dstnat; ${rule}; }; }`;
  await lab.ok("h1", "nft", table);
  expect((await near.namespace.run("ping", "-c3", "-W2", "fd96::1")).stdout).toContain(" 3 received");
  await lab.ok("h1", "nft", "delete", "table", "ip6", "service");
});

test("a node reaches an IPv6 service by TCP", async () => {
  const serving = ["python3", "-m", "http.server", "--bind=::", `--directory=${folder}`, "8006"];
  lab.start("h1", "nsenter", `--net=${near.namespace.path}`, ...serving);
  const fetches = async (address: string) =>
    (await lab.exec("h1", "curl", "-sf", "--noproxy", "*", "--max-time", "5", `http://[${address}]:8006/`)).status ===
    0;
  await until(() => fetches(near.ipv6), { what: "the pod's server" });
  await lab.ok("h1", "ip", "route", "add", "fd96::/112", "dev", "eth0");
  const rule = `ip6 daddr fd96::2 dnat to ${near.ipv6}`;
  await lab.ok("h1", "nft", `table ip6 own { chain sent { type nat hook output priority -100; ${rule}; }; }`);
  expect(await fetches("fd96::2")).toBe(true);
});

test("a pod reaches a pod by an IPv6 port of a third node", async () => {
  const table = `table ip6 port {
    chain arriving { type nat hook prerouting priority dstnat; tcp dport 30006 dnat to [${far.ipv6}]:8006; }
    chain leaving { type nat hook postrouting priority srcnat; ct status dnat masquerade; }
  }`;
  await lab.ok("h4", "nft", table);
  const serving = ["python3", "-m", "http.server", "--bind=::", `--directory=${folder}`, "8006"];
  lab.start("h2", "nsenter", `--net=${far.namespace.path}`, ...serving);
  const fetch = ["-sf", "--noproxy", "*", "--max-time", "5", `http://[${emptyNode.ipv6}]:30006/`];
  await until(async () => (await near.namespace.run("curl", ...fetch)).status === 0, { what: "an answer" });
});

test("a node does not send other hosts' broadcasts back into the mesh", async () => {
  const watch = lab.start("h4", "tcpdump", "-lni", "weave-tap", "-Q", "out", "arp");
  await until(async () => watch.stderr().includes("listening"), { what: "tcpdump" });
  await near.namespace.run("ip", "neighbour", "flush", "all");
  await near.namespace.run("ping", "-c1", "-W2", emptyNode.address);
  await watch.printed(`Reply ${emptyNode.address}`);
  await watch.stop();
  expect(watch.stdout()).not.toContain(`tell ${near.address}`);
});

const modes = [
  ["iptables", iptablesRules, ["iptables-restore", "--noflush"]],
  ["nftables", nftablesRules, ["nft", "-f"]],
] as const;

describe.each(modes)("kube-proxy's rules by %s", (mode, rulesOf, command) => {
  const services = (): readonly Service[] => [
    { name: "near", clusterAddress: "10.96.0.1", nodePort: 30001, endpoint: near.address, isLocal: false },
    { name: "far", clusterAddress: "10.96.0.2", nodePort: 30002, endpoint: far.address, isLocal: false },
    { name: "kept", clusterAddress: "10.96.0.3", nodePort: 30003, endpoint: far.address, isLocal: true },
    // As the API server's, or that of a pod in its node's network.
    { name: "outside", clusterAddress: "10.96.0.4", nodePort: 30004, endpoint: outside, isLocal: false },
  ];
  const seenBy = async (from: (...words: string[]) => Promise<{ stdout: string }>, place: string) =>
    (await from("curl", "-sS", "--max-time", "5", `http://${place}/`)).stdout;
  const fromPod = (...words: string[]) => near.namespace.run(words[0] as string, ...words.slice(1));
  const fromOutside = (...words: string[]) => lab.exec("h3", ...words);

  beforeAll(async () => {
    const file = join(folder, mode);
    await writeFile(file, rulesOf(services()));
    for (const node of nodes) await lab.ok(node, ...command, file);
    const answers = async () => (await seenBy(fromPod, `${far.address}:${podPort}`)) !== "";
    await until(answers, { what: "the pods' servers" });
  });
  afterAll(async () => {
    for (const node of nodes) {
      if (mode === "iptables") await lab.ok(node, "iptables", "-t", "nat", "-F");
      else await lab.ok(node, "nft", "delete", "table", "ip", "kube-proxy");
    }
  });

  test("a pod reaches a service whose pod is on another node, and is seen with its own address", async () => {
    expect(await seenBy(fromPod, "10.96.0.2")).toBe(near.address);
  });

  test("a pod reaches itself by its service", async () => {
    expect(await seenBy(fromPod, "10.96.0.1")).not.toMatch(new RegExp(`^(${near.address})?$`));
  });

  test("a pod reaches a service outside the mesh by its own node, and by the port of another one", async () => {
    expect(await seenBy(fromPod, "10.96.0.4")).toBe("10.99.0.1");
    expect(await seenBy(fromPod, `${farNode}:30004`)).toBe("10.99.0.2");
  });

  test("another node does not forward a pod's packets to its LAN, also not for a service's address", async () => {
    expect(await seenBy(fromPod, `${outside}:${podPort}`)).toBe("10.99.0.1");
    // Otherwise the pod's own node translates the frames that its bridge passes on.
    const untracked = "type filter hook prerouting priority raw; ip daddr 10.96.0.4 notrack";
    await lab.ok("h1", "nft", `table ip untracked { chain arriving { ${untracked}; }; }`);
    onTestFinished(async () => void (await lab.ok("h1", "nft", "delete table ip untracked")));
    for (const [address, port] of [
      [outside, podPort],
      ["10.96.0.4", 80],
    ] as const) {
      await fromPod("ip", "route", "add", address, "via", farNode);
      const { stderr } = await fromPod("curl", "-sS", "--max-time", "1", `http://${address}:${port}/`);
      await fromPod("ip", "route", "del", address);
      expect(stderr).toMatch(/timed out|timeout/i);
    }
  });

  test("the mesh reaches a pod by the port of a third node, and is seen as that node", async () => {
    const place = `${emptyNode.address}:30002`;
    for (const from of [fromPod, ...["h1", "h2"].map((node) => lab.exec.bind(lab, node))])
      expect(await seenBy(from, place)).toBe(emptyNode.address);
  });

  test("another node does not lend its address to a client of a service's address", async () => {
    const untracked = "type filter hook prerouting priority raw; ip daddr 10.96.0.2 notrack";
    await lab.ok("h1", "nft", `table ip untracked { chain arriving { ${untracked}; }; }`);
    // As with kube-proxy's `masqueradeAll`.
    const all = "type nat hook postrouting priority srcnat; ct status dnat masquerade";
    await lab.ok("h4", "nft", `table ip every { chain leaving { ${all}; }; }`);
    await fromPod("ip", "route", "add", "10.96.0.2", "via", emptyNode.address);
    const { stderr } = await fromPod("curl", "-sS", "--max-time", "1", "http://10.96.0.2/");
    await fromPod("ip", "route", "del", "10.96.0.2");
    await lab.ok("h1", "nft", "delete table ip untracked");
    await lab.ok("h4", "nft", "delete table ip every");
    expect(stderr).toMatch(/timed out|timeout/i);
  });

  test("a policy sees the client at a port of the pod's own node, and the node at that of another", async () => {
    onTestFinished(() => admit("h2"));
    const answered = () =>
      Promise.all(
        [farNode, emptyNode.address].map(async (node) => {
          const { status } = await fromPod("curl", "-sS", "--max-time", "2", `http://${node}:30002/`);
          return status === 0;
        }),
      );
    await admit("h2", near.address);
    expect(await answered()).toEqual([true, false]);
    await admit("h2", emptyNode.address);
    expect(await answered()).toEqual([false, true]);
  });

  test("the world reaches a pod by the port of any node, and is seen with another address than its own", async () => {
    for (const place of ["10.99.0.1:30002", "10.99.0.2:30001", "10.99.0.1:30001"])
      expect(await seenBy(fromOutside, place)).toMatch(/^(?!10\.99\.0\.3$)10\.\d+\.\d+\.\d+$/);
  });

  test("externalTrafficPolicy Local: by the pod's own node the world keeps its address", async () => {
    expect(await seenBy(fromOutside, "10.99.0.2:30003")).toBe(outside);
  });
});
