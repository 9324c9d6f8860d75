/** docs/guides/policy.md: labels are given at attach, and policies are applied on the admin and in force on all hosts. */
import { readFileSync } from "node:fs";
import { beforeAll, expect, test } from "vitest";
import type { RequestOf } from "../../../api/routes.ts";
import { linkLocalOfMac } from "../../../base/ipv6.ts";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { blocksOf } from "../../markdown.ts";
import { makeAdmin } from "../support/admin.ts";
import { sendDatagram } from "../support/attacks/forged-datagram.ts";
import { type Box, clusterPolicy, containerLab, networkPolicy, selecting, soon } from "../support/container-lab.ts";
import { lockTables } from "../support/host/locked-tables.ts";
import { follow } from "../support/remedy.ts";
import { macOf } from "../support/traffic/tap-capture.ts";

const lab = containerLab({ hosts: 3, ipv6: true, containers: 0 });
const { sh, says, pings } = lab;
const guide = blocksOf(readFileSync(new URL("../../../docs/guides/policy.md", import.meta.url), "utf8"));
let [db, web, other, free] = [] as unknown as [Box, Box, Box, Box];

const admitting = (...ingress: object[]) => networkPolicy("shop/db", { ...selecting("db"), ingress });
const onlyWeb = admitting({ from: [selecting("web")] });
const applyFile = async (text: string, host = "h1") => says(host, `weave apply -f ${await lab.file("db.yaml", text)}`);
const applyFromGuide = (word: string) => applyFile(guide.find(({ text }) => text.includes(word))?.text ?? "");
const explain = (from: string, to: string) => says("h1", `weave policy explain ${from} ${to}`);

/** The containers that reach the database. */
async function welcome(): Promise<string> {
  const clients = Object.entries({ web, other, free });
  const answers = await Promise.all(clients.map(([, client]) => pings(client, db.address)));
  return clients.flatMap(([name], at) => (answers[at] ? name : [])).join();
}

/** `welcome`, when all hosts have applied all changes. */
const welcomeNow = () => lab.settled().then(welcome);

beforeAll(async () => {
  // The label of `other` begins like that of `web`.
  const inShop = (host: string, app: string) => lab.attach(host, `--namespace shop --label app=${app}`);
  [db, web, other, free] = await Promise.all([
    inShop("h1", "db"),
    inShop("h2", "web"),
    inShop("h2", "web2 --label constructor=x"),
    lab.attach("h3"),
  ]);
});

test("only an admin applies a policy, and it holds on all hosts, also after a restart", async () => {
  expect(await applyFile(JSON.stringify(onlyWeb), "h2")).toContain("not an admin");
  await soon(welcome).toBe("web,other,free");
  // Every object of JavaScript has a property of this name.
  await lab.apply(admitting({ from: [{ podSelector: { matchLabels: { constructor: "x" } } }] }));
  // This shows that a policy takes effect without the barrier.
  await soon(welcome).toBe("other");
  expect(await applyFile(JSON.stringify(onlyWeb))).toMatch(
    new RegExp(
      [
        "^~ policy shop/db",
        "    - spec.ingress.*constructor: x",
        "    \\+ spec.ingress.*app: web",
        "the change denies 1 of 3 .*\\n.*",
        `  ${other.name} .* policy_ingress: shop/db`,
        "the change allows 1 of 3 .*\\n.*",
        `  ${web.name} .* policy_ingress: shop/db`,
        "enforced on 3 of 3 hosts",
      ].join("\n"),
    ),
  );
  expect(await welcomeNow()).toBe("web");
  expect(await lab.json("h1", "policy", "ls")).toMatchObject({ policies: [{ name: "db", pods: [`shop/${db.name}`] }] });
  const shown = await sh("h3", "weave policy show db");
  expect(shown).toMatch(
    RegExp(`shop/${db.name} on h1\n.*from: app=web in namespace shop\n +shop/${web.name} on h`, "s"),
  );
  const poser = await lab.attach("h3", "--namespace shop2 --label app=web");
  await lab.reaches(poser, web.address);
  await labKill(lab.name, "h1", "router");
  await labStart(lab.name, "h1", { connected: true });
  await soon(welcome).toBe("web");
  expect(await says("h2", "weave policy rm shop/db")).toContain("not an admin");
  expect(await pings(poser, db.address)).toBe(false);
});

test("weave diff compares manifests, and --json has the same fields as for a mesh file", async () => {
  const same = await lab.file("same.json", JSON.stringify(onlyWeb));
  const added = await lab.file("added.json", JSON.stringify(networkPolicy("shop/idle", selecting("nothing"))));
  expect(await lab.attempt("h1", `weave diff -f ${same}`)).toMatchObject({ status: 0, stdout: "" });
  const differing = await lab.attempt("h1", `weave diff -f ${same} ${added}`);
  expect(differing).toMatchObject({ status: 1, stdout: expect.stringMatching(/^\+ policy shop\/idle\n/) });
  // The change affects no recorded connection, which is all that the status of a dry run tells.
  const mesh = await lab.file("mesh.json", JSON.stringify({ version: 1, networks: { spare: {} } }));
  const fields = ["changed", "changes", "connections", "waiting", "untrusted", "warnings"];
  for (const file of [added, mesh]) {
    const plan = JSON.parse(await sh("h1", `weave apply --dry-run --json -f ${file}`));
    expect([plan.changed, Object.keys(plan)]).toEqual([true, fields]);
  }
  expect(Object.keys(JSON.parse(await sh("h1", `weave apply --json -f ${same}`))).toSorted()).toEqual(
    [...fields, "enforcement"].toSorted(),
  );
});

test("policy rm removes several policies, or a file's objects, in one change, and none if a name is unknown", async () => {
  const policies = ["a", "b", "c", "d"].map((name) => networkPolicy(`idle/${name}`, selecting("nothing")));
  const namespace = { apiVersion: "v1", kind: "Namespace", metadata: { name: "idle", labels: { team: "a" } } };
  const file = await lab.file("idle.json", JSON.stringify({ kind: "List", items: [namespace, ...policies] }));
  await sh("h1", `weave apply -f ${file}`);
  expect(await lab.attempt("h1", "weave policy rm idle/a idle/x idle/y")).toMatchObject({
    status: 4,
    stderr: expect.stringContaining("no policy idle/x, idle/y"),
  });
  expect(await sh("h1", "weave policy rm idle/a idle/b")).toBe(
    "- policy idle/a\n- policy idle/b\nenforced on 3 of 3 hosts",
  );
  expect(await lab.attempt("h1", `weave policy rm -f ${file}`)).toMatchObject({
    status: 0,
    stdout: expect.stringMatching(
      /^~ namespace idle\n.*team: a\n- policy idle\/c\n- policy idle\/d\nenforced on 3 of 3/,
    ),
    stderr: expect.stringContaining("the mesh has no policy idle/a"),
  });
  expect(await lab.json("h1", "policy", "ls")).toMatchObject({ policies: [{ name: "db" }] });
});

test("a forged packet from outside the mesh opens no connection past a policy", async () => {
  await sh("h1", "sysctl -w net.ipv4.ip_forward=1; ip route add default via 10.99.0.2");
  await sh(db, "nft 'table ip t { chain t { type filter hook input priority 0; udp dport 5300 counter; }; }'");
  const hop = { from: "h3", device: "eth0", toMac: await macOf(lab, "h1", "eth0") };
  await sendDatagram(lab, hop, `${db.address}:5300`, `${free.address}:4004`);
  const send = `import socket; s = socket.socket(type=socket.SOCK_DGRAM); s.bind(("", 4004)); s.sendto(b"", ("${db.address}", 5300))`;
  for (const client of [free, web]) await client.run("python3", "-c", send);
  expect(await welcomeNow()).toBe("web");
  expect(await sh(db, "nft list table ip t")).toContain("packets 1 ");
  await sh("h1", "sysctl -w net.ipv4.ip_forward=0; ip route del default");
});

test("flows, the policy's counters and the metrics show what was allowed and what was tried in vain", async () => {
  // A flow that is older than the policy keeps its verdict.
  const late = await lab.attach("h2", "--namespace shop --label app=web");
  await lab.reaches(late, db.address);
  for (const host of ["h1", "h2"]) {
    const verdicts = async () =>
      (await lab.client(host).call("GET /v1/flows")).flows
        .filter(({ protocol, to }) => protocol === "icmp" && to.address === db.address)
        .map(({ from, verdict, policies }) => [from.address, verdict, ...policies].join(" "));
    await soon(verdicts).toEqual(
      expect.arrayContaining([`${late.address} allowed shop/db`, `${other.address} denied shop/db`]),
    );
  }
  expect(await sh("h1", "weave policy ls")).toMatch(
    /^shop\/db +ingress +1 +1 +[1-9].*^denied on this host: 0 .*, [1-9]/ms,
  );
  const metrics = () => sh("h1", "curl -s --noproxy '*' 127.0.0.1:6782/metrics");
  await soon(metrics).toMatch(/^weave_policy_allowed_connections_total\{policy="shop\/db",rule="ingress 1"\} [1-9]/m);
  const tried = await lab.attempt("h1", "weave policy rm --dry-run shop/db");
  expect([tried.status, await welcome()]).toEqual([1, "web"]);
  const opened = `^- policy shop/db\nVERB \\d of .*\n(  .*\n)*  ${other.name} +${db.name} +icmp .*\n(  .*\n)*`;
  expect(tried.stdout).toMatch(new RegExp(opened.replace("VERB", "would allow")));
  expect(await sh("h1", "weave policy rm shop/db")).toMatch(
    new RegExp(`${opened.replace("VERB", "the change allows")}enforced on 3 of 3 hosts$`),
  );
  expect(await welcome()).toBe("web,other,free");
  // The count and the verdicts outlast the rules, which go with the last policy.
  await soon(metrics).toMatch(/^weave_datapath_dropped_packets_total\{reason="policy_ingress"\} [1-9]/m);
  expect(await sh("h1", "weave flows")).toContain("denied by shop/db");
});

test("the address of a detached interface loses the container's labels on other hosts", async () => {
  const { address } = await lab.attach("h2", "--interface=eth7", web);
  await lab.settled();
  expect(await explain(address, db.address)).toContain(web.name);
  await sh("h2", `weave detach --interface=eth7 ${web.path}`);
  await lab.settled();
  expect(await explain(address, db.address)).not.toContain(web.name);
});

test.each([
  ["web,other", { namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": "shop" } } }],
  ["free", { namespaceSelector: {}, ...selecting("h3", "weave.host") }],
  ["web,other,free", { namespaceSelector: {} }],
])("each container has a namespace and a host that selectors find: %s", async (expected, peer) => {
  await lab.apply(admitting({ from: [peer] }));
  expect(await welcomeNow()).toBe(expected);
});

test("the guide's policy that forbids web does that", async () => {
  await applyFromGuide("NotIn");
  expect(await welcomeNow()).toBe("other,free");
  await sh("h1", "weave policy rm shop/db");
});

test("the guide's ClusterNetworkPolicy overrules a NetworkPolicy, also at link-local addresses", async () => {
  const linkLocal = `${linkLocalOfMac(db.mac)}%ethwe`;
  await lab.reaches(web, linkLocal);
  expect(await applyFromGuide("kind: ClusterNetworkPolicy")).toMatch(
    /^\+ cluster policy guard\nthe change denies .* guard\nenforced on 3 of 3 hosts\n/s,
  );
  expect(await welcomeNow()).toBe("other,free");
  expect(await pings(web, linkLocal)).toBe(false);
  // A host is known, and an address that no container has is not.
  await lab.reaches("h3", db.address);
  expect(await explain(web.address.replace(/\d+$/, "200"), `${db.address}:5432`)).toMatch(
    /not belong to any known container.*\n.*no-web\) denies it/,
  );
  await lab.apply(onlyWeb);
  expect(await welcome()).toBe("");
  expect(await sh("h1", "weave policy show guard")).toMatch(/^ingress 1 \(no-web\): deny \([1-9]/m);
  await sh("h1", "weave policy rm guard");
  expect(await welcomeNow()).toBe("web");
  await sh("h1", "weave policy rm shop/db");
});

test("policies apply between a host and its own container, in both directions", async () => {
  const host = await sh("h1", "weave expose");
  const reached = () => Promise.all([pings(db, host), pings("h1", db.address)]);
  const deny = (network: string) =>
    lab.apply(clusterPolicy("host", { egress: [{ action: "Deny", to: [{ networks: [network] }] }] }));
  const [policyTypes, peers] = [["Ingress", "Egress"], [{ ipBlock: { cidr: `${host}/32` } }]];
  await lab.apply(networkPolicy("shop/host", { policyTypes }));
  expect(await reached()).toEqual([false, false]);
  expect(await explain(host, `${db.address}:80`)).toContain("may not");
  await lab.apply(networkPolicy("shop/host", { policyTypes, ingress: [{ from: peers }], egress: [{ to: peers }] }));
  await deny("192.0.2.0/24");
  await lab.settled("h1");
  expect(await reached()).toEqual([true, true]);
  await deny(`${host}/32`);
  expect(await reached()).toEqual([false, true]);
  await sh("h1", "weave policy rm --cluster host; weave policy rm shop/host");
  await lab.settled("h1");
  expect(await reached()).toEqual([true, true]);
});

test("what Kubernetes refuses is refused with its place, and nothing is applied", async () => {
  const manifests = [networkPolicy("shop/valid", {}), admitting({ form: [] })].map((one) => JSON.stringify(one));
  expect(await applyFile(manifests.join("\n---\n"))).toContain(
    'db.yaml:3: shop/db: spec.ingress[0]: unknown field "form"',
  );
  expect((await lab.client("h1").call("GET /v1/policy")).policies).toEqual([]);
});

test("the admin learns which hosts enforce a policy, and why the others do not", async () => {
  const ask = async (requester: string, request: RequestOf<"POST /v1/applied">) => {
    const { applied, hosts } = await lab.client(requester).call("POST /v1/applied", request);
    return {
      applied,
      ...Object.fromEntries(hosts.map(({ name, state, reasons }) => [name, [state, ...reasons].join(": ")])),
    };
  };
  await lab.settled();
  const lock = await lockTables(lab, "h2", ["inet weave_policy"]);
  await lab.signal("h3", "SIGSTOP");
  await lab.apply(onlyWeb);
  await lab.settled("h1");
  const records = await lab.client("h1").call("GET /v1/records", { values: ["policy/shop/db"], members: ["h3"] });
  expect(records.map(({ set }) => set)).toEqual(["values", "members"]);
  const failed = expect.stringMatching(/^failed: .*weave_policy/);
  expect(await ask("h1", { records, except: ["h3"], timeoutMs: 30_000 })).toEqual({
    applied: false,
    h1: "applied",
    h2: failed,
  });
  expect(await ask("h1", { records, hosts: ["h3"] })).toEqual({
    applied: false,
    h3: "pending: its router has not responded",
  });

  await lab.signal("h3", "SIGCONT");
  await lab.settled("h1", "h3");
  // h3 is not an admin, so it gets no reasons.
  expect(await ask("h3", { records, hosts: ["h2"], timeoutMs: 30_000 })).toEqual({ applied: false, h2: "failed" });
  const future = records.map((record) => ({ ...record, version: record.version + 1 }));
  expect(await ask("h1", { records: future, hosts: ["h3"] })).toMatchObject({
    h3: expect.stringMatching(/^pending: it has not received/),
  });
  expect(await lab.exec("h2", "weave", "status", "--ready", "--wait=2s")).toMatchObject({
    status: 1,
    stdout: expect.stringMatching(/^ +FAILS +changes +the router cannot update .*weave_policy/m),
    stderr: expect.stringMatching(/^weave: waiting because /),
  });

  const refused = await lab.attempt("h1", `weave apply -f ${await lab.file("db.yaml", JSON.stringify(onlyWeb))}`);
  expect(refused).toMatchObject({
    status: 1,
    stdout: expect.stringMatching(/^enforced on 2 of 3 hosts\n +! h2 has failed .*weave_policy/m),
  });
  expect(await lab.client("h1").call("GET /v1/enforcement", { kinds: ["routes"], timeoutMs: 30_000 })).toMatchObject({
    enforced: true,
  });

  await lock.stop();
  expect(await sh("h2", "weave status --ready --wait=60s")).toMatch(/^ready\n/);
  for (const role of ["router", "datapath"] as const) await labKill(lab.name, "h3", role);
  await soon(() => ask("h1", { records })).toEqual({ applied: false, h1: "applied", h2: "applied", h3: "unreachable" });
  expect((await lab.client("h1").call("GET /v1/policy")).offlineHosts).toEqual(["h3"]);
  await labStart(lab.name, "h3", { connected: true });
  await lab.settled("h1", "h2", "h3");
  expect(await ask("h1", { timeoutMs: 30_000 })).toEqual({
    applied: true,
    h1: "applied",
    h2: "applied",
    h3: "applied",
  });
  await sh("h1", "weave policy rm shop/db");
  await lab.reaches(free, db.address);
});

test("a policy that selects no container says how to label one, and that works", async () => {
  const policy = JSON.stringify(networkPolicy("shop/db", selecting("free")));
  await follow(lab, "h3", await applyFile(policy), { CONTAINER: free.path });
  await lab.settled();
  expect(await applyFile(policy)).toMatch(/^Nothing to change.\n(?!!)/);
  expect(await pings(other, free.address)).toBe(false);
});

test("a host whose state is restored while no other router runs keeps the newer policy", async () => {
  const { stateDirectory: state } = (await lab.client("h1").call("GET /v1/status")).router;
  const whileStopped = async (script: string) => {
    await labKill(lab.name, "h1", "router");
    await sh("h1", script);
    await labStart(lab.name, "h1");
  };
  await whileStopped(`cp -a ${state}/weave.db* ${lab.directory}`);
  await lab.reaches("h1", db.address);
  await lab.apply(onlyWeb);
  for (const host of ["h2", "h3"]) await labKill(lab.name, host, "router");
  await whileStopped(`rm ${state}/weave.db*; cp -a ${lab.directory}/weave.db* ${state}`);
  const { policies } = await lab.client("h1").call("GET /v1/policy");
  expect([policies.map(({ pods }) => pods.length), await pings("h1", db.address)]).toEqual([[1], false]);
  await labStart(lab.name, "h2");
  await labStart(lab.name, "h3", { connected: true });
  await soon(welcome).toBe("web");
});

test("a container keeps the mesh's policies although a pod of Kubernetes names its address", async () => {
  const pods = [{ namespace: "shop", name: "db", uid: "1", labels: {}, addresses: [db.address], ports: [] }];
  const policies = [{ metadata: { namespace: "shop", name: "db" }, spec: { podSelector: {} } }];
  await lab
    .client("h1")
    .call("PUT /v1/policy/kubernetes", { namespaces: [{ name: "shop", labels: {} }], pods, policies });
  expect(await welcome()).toBe("web");
  await makeAdmin(lab, "h2");
  await applyFile(JSON.stringify(networkPolicy("shop/open", { ingress: [{}] })), "h2");
  await lab.settled();
  expect(await sh("h1", "weave policy ls")).toMatch(/follow the mesh's: .*shop\/open/);
  expect(await says("h1", "weave policy rm shop/db; weave policy rm shop/db")).toContain("Delete it with kubectl");
  expect(await welcomeNow()).toBe("web,other,free");
});
