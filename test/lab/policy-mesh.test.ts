/** NetworkPolicy without Kubernetes: labels given at attach, policies applied on the admin and in force on all. */
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { PolicyStatusView } from "../../api/policy.ts";
import { type ScratchNamespace, scratchNamespace } from "../../host/scratch-namespace.ts";
import { labKill, labStart } from "../../weave-cli/lab/power.ts";
import { blocksOf } from "../markdown.ts";
import { makeAdmin } from "./admin.ts";
import { sendDatagram } from "./forged-datagram.ts";
import { meshLab, until } from "./mesh-lab.ts";
import { follow } from "./remedy.ts";
import { macOf } from "./tap-capture.ts";

const lab = meshLab({ hosts: 3, ipv6: true, containers: 0 });
const made = new Map<string, ScratchNamespace & { readonly address: string }>();
let folder = "";

/** On h1 and h2, in the order in which they are named. */
async function attach(host: string, name: string, ...words: readonly string[]): Promise<void> {
  const namespace = await scratchNamespace(name);
  const address = (await lab.ok(host, "weave", "attach", ...words, namespace.path)).trim();
  made.set(name, { ...namespace, address, [Symbol.asyncDispose]: () => namespace[Symbol.asyncDispose]() });
}

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "weave-policies-"));
  await attach("h1", "db", "--label", "app=db", "--namespace", "shop");
  await attach("h2", "web", "--label", "app=web", "--namespace", "shop");
  await attach("h2", "other", "--label", "app=other", "--namespace", "shop");
  await attach("h3", "free");
});

afterAll(async () => {
  for (const namespace of made.values()) await namespace[Symbol.asyncDispose]();
  await rm(folder, { recursive: true, force: true });
});

/** The containers that reach the database by ping. */
async function welcome(): Promise<readonly string[]> {
  const db = made.get("db")!;
  const names = ["web", "other", "free"];
  const pings = await Promise.all(names.map((name) => made.get(name)!.run("ping", "-c1", "-W1", db.address)));
  return names.filter((_, at) => pings[at]?.status === 0);
}

const untilWelcome = (names: readonly string[]) =>
  until(async () => (await welcome()).join() === names.join(), { what: `${names.join() || "no pod"} to be welcome` });

const manifest = `
apiVersion: v1
kind: Namespace
metadata: { name: shop, labels: { team: sales } }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: db, namespace: shop }
spec:
  podSelector: { matchLabels: { app: db } }
  ingress:
    - from: [{ podSelector: { matchLabels: { app: web } } }]
`;

test("a policy that the admin applies holds on all hosts, until it is deleted", async () => {
  await untilWelcome(["web", "other", "free"]);
  await writeFile(join(folder, "db.yaml"), manifest);
  expect(await lab.ok("h1", "weave", "policy", "apply", folder)).toBe("applied shop/db\n");
  await untilWelcome(["web"]);
  const seen = await lab.json<PolicyStatusView>("h1", "policy", "list");
  expect(seen.policies).toMatchObject([{ namespace: "shop", name: "db", pods: [`shop/${made.get("db")!.name}`] }]);

  // A container that is attached later is known at once, and still after a restart of the router.
  await attach("h2", "late", "--label", "app=web", "--namespace", "shop");
  expect((await made.get("late")!.run("ping", "-c3", "-i0.2", "-W1", made.get("db")!.address)).status).toBe(0);
  await labKill(lab.name, "h1", "router");
  await labStart(lab.name, "h1", { connected: true });
  await untilWelcome(["web"]);

  expect(await lab.ok("h1", "weave", "policy", "delete", "shop/db")).toBe("deleted shop/db\n");
  await untilWelcome(["web", "other", "free"]);
  expect(await lab.ok("h1", "weave", "policy", "delete", "shop/db")).toContain("deleted already");
});

test("a forged packet from outside the mesh opens no connection past a policy", async () => {
  const [db, web, free] = [made.get("db")!, made.get("web")!, made.get("free")!];
  await lab.ok("h1", "weave", "policy", "apply", folder);
  await untilWelcome(["web"]);
  await lab.ok("h1", "sh", "-ec", "sysctl -w net.ipv4.ip_forward=1; ip route add default via 10.99.0.2");
  await db.run("nft", "add table ip t; add chain ip t t { type filter hook input priority 0; }");
  await db.run("nft", "add rule ip t t udp dport 5300 counter");
  const hop = { from: "h3", device: "eth0", toMac: await macOf(lab, "h1", "eth0") };
  await sendDatagram(lab, hop, `${db.address}:5300`, `${free.address}:4004`);
  const send = `import socket; s = socket.socket(type=socket.SOCK_DGRAM); s.bind(("", 4004)); s.sendto(b"", ("${db.address}", 5300))`;
  for (const client of [free, web]) await client.run("python3", "-c", send);
  await untilWelcome(["web"]);
  expect((await db.run("nft", "list", "table", "ip", "t")).stdout).toContain("packets 1 ");
  await lab.ok("h1", "sh", "-ec", "sysctl -w net.ipv4.ip_forward=0; ip route del default; weave policy rm shop/db");
});

test("the address of a detached interface loses the container's labels on other hosts", async () => {
  const { path } = made.get("web")!;
  const second = (await lab.ok("h2", "weave", "attach", "--interface=eth7", path)).trim();
  const isLabelled = async () =>
    (await lab.ok("h1", "weave", "policy", "explain", second, made.get("db")!.address)).includes(made.get("web")!.name);
  await until(isLabelled, { what: "the labels at the second address" });
  await lab.ok("h2", "weave", "detach", "--interface=eth7", path);
  await until(async () => !(await isLabelled()), { what: "the labels to go", timeoutMs: 20_000 });
});

/** The manifest with another rule. */
const letting = (rule: string) => manifest.replace(/from: .*/, rule);

test("every container without Kubernetes is in a namespace that selectors find", async () => {
  const file = join(folder, "db.yaml");
  const shop = "key: kubernetes.io/metadata.name, operator: In, values: [shop]";
  for (const selector of ["{}", `{ matchExpressions: [{ ${shop} }] }`]) {
    const [, policy = ""] = letting(`from: [{ namespaceSelector: ${selector} }]`).split("---\n");
    await writeFile(file, policy);
    await lab.ok("h1", "weave", "policy", "apply", file);
    await untilWelcome(selector === "{}" ? ["web", "other", "free"] : ["web", "other"]);
  }
  // `free` has no label but that of its host.
  await writeFile(
    file,
    letting("from: [{ namespaceSelector: {}, podSelector: { matchLabels: { weave.host: h3 } } }]").split("---\n")[1] ??
      "",
  );
  await lab.ok("h1", "weave", "policy", "apply", file);
  await untilWelcome(["free"]);
  await lab.ok("h1", "weave", "policy", "delete", "shop/db");
});

test("the guide's policy that forbids web does that", async () => {
  const guide = await readFile(new URL("../../docs/guides/policy.md", import.meta.url), "utf8");
  const file = join(folder, "db.yaml");
  await writeFile(file, blocksOf(guide).find(({ text }) => text.includes("NotIn"))?.text ?? "");
  await lab.ok("h1", "weave", "policy", "apply", file);
  await untilWelcome(["other", "free"]);
  const [web, db] = [made.get("web")!.address, made.get("db")!.address];
  expect((await lab.exec("h1", "weave", "trace", web, db)).stdout).toMatch(/: not reachable\na policy forbids/);
  await lab.ok("h1", "weave", "policy", "delete", "shop/db");
});

test("the guide's ClusterNetworkPolicy overrules a NetworkPolicy, also at link-local addresses", async () => {
  const guide = await readFile(new URL("../../docs/guides/policy.md", import.meta.url), "utf8");
  const file = join(folder, "db.yaml");
  await writeFile(file, blocksOf(guide).find(({ text }) => text.includes("kind: ClusterNetworkPolicy"))?.text ?? "");
  const [web, db] = [made.get("web")!, made.get("db")!];
  const shown = await db.run("ip", "-6", "-o", "address", "show", "scope", "link");
  const [, device, linkLocal] = /^\d+: (\S+) +inet6 ([0-9a-f:]+)/.exec(shown.stdout) ?? [];
  const pingLinkLocal = async () => (await web.run("ping", "-c1", "-W1", `${linkLocal}%${device}`)).status;
  await until(async () => (await pingLinkLocal()) === 0, { what: "the link-local address to answer" });
  expect(await lab.ok("h1", "weave", "policy", "apply", file)).toBe("applied guard\n");
  await untilWelcome(["other", "free"]);
  expect(await pingLinkLocal()).toBe(1);
  // A host is known, and an address that no container has is not.
  await until(async () => (await lab.exec("h3", "ping", "-c1", "-W1", db.address)).status === 0, {
    what: "h3 to connect",
  });
  const stranger = web.address.replace(/\d+$/, "200");
  expect((await lab.exec("h1", "weave", "policy", "explain", stranger, `${db.address}:5432`)).stdout).toMatch(
    /no-web\) denies it\n.*no known container or host has/,
  );

  await writeFile(file, manifest);
  await lab.ok("h1", "weave", "policy", "apply", file);
  await untilWelcome([]);
  expect((await lab.exec("h1", "weave", "policy", "explain", web.address, `${db.address}:5432`)).stdout).toContain(
    "the Admin rule guard ingress 1 (no-web) denies it",
  );
  expect(await lab.ok("h1", "weave", "policy", "list")).toMatch(/^guard +Admin +10 +1 +0 +[1-9]/m);
  expect(await lab.ok("h1", "weave", "policy", "show", "guard")).toMatch(/^ingress 1 +no-web +Deny +[1-9]/m);
  expect(await lab.ok("h1", "weave", "policy", "delete", "guard")).toBe("deleted guard\n");
  await untilWelcome(["web"]);
  await lab.ok("h1", "weave", "policy", "delete", "shop/db");
});

test("policies apply between a host and its own container, in both directions", async () => {
  const db = made.get("db")!;
  const host = (await lab.ok("h1", "weave", "expose")).trim();
  const reached = async () => [
    (await db.run("ping", "-c1", "-W1", host)).status === 0,
    (await lab.exec("h1", "ping", "-c1", "-W1", db.address)).status === 0,
  ];
  const apply = (apiVersion: string, kind: string, spec: object) =>
    lab.client("h1").call("POST /v1/policy/objects", {
      manifests: [{ apiVersion, kind, metadata: { name: "host", namespace: "shop" }, spec }],
    });
  const deny = (network: string) =>
    apply("policy.networking.k8s.io/v1alpha2", "ClusterNetworkPolicy", {
      tier: "Admin",
      priority: 0,
      subject: { namespaces: {} },
      egress: [{ action: "Deny", to: [{ networks: [network] }] }],
    });
  await apply("networking.k8s.io/v1", "NetworkPolicy", { policyTypes: ["Ingress", "Egress"] });
  expect(await reached()).toEqual([false, false]);
  expect((await lab.exec("h1", "weave", "policy", "explain", host, `${db.address}:80`)).stdout).toContain("may not");
  const ingress = [{ from: [{ ipBlock: { cidr: `${host}/32` } }] }];
  const egress = [{ to: ingress[0]?.from }];
  await apply("networking.k8s.io/v1", "NetworkPolicy", { policyTypes: ["Ingress", "Egress"], ingress, egress });
  await deny("192.0.2.0/24");
  expect(await reached()).toEqual([true, true]);
  await deny(`${host}/32`);
  expect(await reached()).toEqual([false, true]);
  await lab.ok("h1", "nft", "flush", "chain", "inet", "weave_policy", "input");
  await until(async () => (await reached()).join() === "false,true", { what: "the rules to be restored" });
  await lab.ok("h1", "weave", "policy", "delete", "--cluster", "host");
  expect(await reached()).toEqual([true, true]);
  await lab.ok("h1", "weave", "policy", "delete", "shop/host");
});

test("what Kubernetes refuses is refused with its place, and nothing is applied", async () => {
  const file = join(folder, "db.yaml");
  for (const [text, reason] of [
    [letting("form: [{ podSelector: {} }]"), 'shop/db: spec.ingress[0]: unknown field "form"'],
    [letting("ports: [{ endPort: 90 }]"), "shop/db: spec.ingress[0].ports[0].endPort: needs"],
    [manifest.replace("networking.k8s.io/v1", "projectcalico.org/v3"), "shop/db: kind: cannot apply NetworkPolicy of"],
  ] as const) {
    await writeFile(file, text);
    const { status, stderr } = await lab.exec("h1", "weave", "policy", "apply", file);
    expect([status, stderr]).toEqual([2, expect.stringContaining(`${file}: ${reason}`)]);
  }
  expect((await lab.json<PolicyStatusView>("h1", "policy", "list")).policies).toEqual([]);
});

test("a policy that selects no container says how to label one, and that works", async () => {
  const file = join(folder, "db.yaml");
  await writeFile(file, manifest.replace("app: db", "app: free"));
  const applied = await lab.ok("h1", "weave", "policy", "apply", file);
  expect(applied).toContain("applied shop/db\n  ! it selects no container yet");
  const free = made.get("free")!;
  expect((await lab.exec("h3", "weave", "policy", "explain", free.name, "shop/web")).stderr).toMatch(
    /--label KEY=VALUE/,
  );
  await follow(lab, "h3", applied, { CONTAINER: free.path });
  expect(await lab.ok("h1", "weave", "policy", "apply", file)).toBe("applied shop/db\n");
  const explained = await lab.exec("h3", "weave", "policy", "explain", made.get("other")!.name, `shop/${free.name}`);
  expect(explained.stdout).toContain("may not connect");
});

test("a host whose state is restored while no other router runs keeps the newer policy", async () => {
  const { stateDirectory } = (await lab.client("h1").call("GET /v1/status")).router;
  const [file, backup] = [join(folder, "db.yaml"), join(folder, "backup")];
  const whileStopped = async (script: string) => {
    await labKill(lab.name, "h1", "router");
    await lab.ok("h1", "sh", "-ec", script, "sh", stateDirectory, backup);
    await labStart(lab.name, "h1");
  };
  const reachesDb = async () => (await lab.exec("h1", "ping", "-c1", "-W1", made.get("db")!.address)).status === 0;
  await whileStopped('mkdir "$2"; cp -a "$1"/weave.db* "$2"');
  await until(reachesDb, { what: "the host to reach the database" });
  await writeFile(file, manifest);
  await lab.ok("h1", "weave", "policy", "apply", file);
  for (const host of ["h2", "h3"]) await labKill(lab.name, host, "router");
  await whileStopped('rm "$1"/weave.db*; cp -a "$2"/* "$1"');
  const { policies } = await lab.json<PolicyStatusView>("h1", "policy", "list");
  expect([policies.map(({ pods }) => pods.length), await reachesDb()]).toEqual([[1], false]);
  await labStart(lab.name, "h2");
  await labStart(lab.name, "h3", { connected: true });
  await untilWelcome(["web"]);
});

test("a host that takes its policies from Kubernetes ignores those that others apply", async () => {
  const file = join(folder, "db.yaml");
  const { address } = made.get("db")!;
  const pod = { namespace: "shop", name: "db", uid: "1", labels: { app: "db" }, addresses: [address], ports: [] };
  const closed = { metadata: { namespace: "shop", name: "db" }, spec: { podSelector: {} } };
  const client = lab.client("h1");
  await client.call("PUT /v1/policy/kubernetes", {
    namespaces: [{ name: "shop", labels: {} }],
    pods: [pod],
    policies: [closed],
  });
  expect(await welcome()).toEqual([]);
  await writeFile(file, letting("{}"));
  await makeAdmin(lab, "h2");
  await lab.ok("h2", "weave", "policy", "apply", file);
  const isOn = async (host: string) => (await lab.ok(host, "weave", "policy", "show", "shop/db")).includes("ingress 1");
  await until(() => isOn("h3"), { what: "the policy to reach the other hosts" });
  expect([await isOn("h1"), await welcome()]).toEqual([false, []]);
  expect(await lab.ok("h1", "weave", "policy", "ls")).toMatch(/follow the mesh's: .*shop\/db/);
  await lab.ok("h1", "weave", "policy", "rm", "shop/db");
  expect((await lab.exec("h1", "weave", "policy", "rm", "shop/db")).stderr).toContain("Delete it with kubectl");
  expect(await welcome()).toEqual([]);
});
