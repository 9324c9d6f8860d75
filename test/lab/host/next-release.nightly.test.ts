/**
 * This release beside the synthetic next one (test/next-release), with upgrades and downgrades. The steps build on each
 * other. The admin h1 is upgraded first.
 */
import { writeFile } from "node:fs/promises";
import { DatabaseSync } from "node:sqlite";
import { beforeAll, expect, test } from "vitest";
import { readLab } from "../../../weave-cli/lab/state.ts";
import { networkOfNewTerm } from "../../next-release/additions.ts";
import { installNextRelease } from "../../next-release/install.ts";
import { type Box, clusterPolicy, containerLab, networkPolicy, selecting, soon } from "../support/container-lab.ts";
import { switchRelease } from "../support/releases.ts";

const lab = containerLab({ hosts: 3, containers: 0, launchers: () => ({}) });
const releases = { current: "", next: "" };
let boxes: Record<"client" | "newDb" | "oldDb" | "oldCache" | "oldBlog" | "friend", Box>;

const startsWithDb = { matchExpressions: [{ key: "app", operator: "StartsWith", values: ["db"] }] };
const closeDatabases = networkPolicy("shop/databases", { podSelector: startsWithDb });
const telnet = [{ tcp: { destinationPort: { number: 23 } } }];
const noTelnet = clusterPolicy("no-telnet", {
  ingress: [{ action: "Deny", log: true, from: [{ namespaces: {} }], protocols: telnet }],
});

beforeAll(async () => {
  releases.current = (await readLab(lab.name)).launchers?.["h1"] ?? "";
  releases.next = installNextRelease(`${lab.directory}/next`);
  const attach = (host: string, namespace: string, app: string) =>
    lab.attach(host, `--namespace ${namespace} --label app=${app}`);
  boxes = {
    client: await attach("h1", "tools", "client"),
    newDb: await attach("h1", "shop", "db-1"),
    oldDb: await attach("h2", "shop", "db-2"),
    oldCache: await attach("h2", "shop", "cache"),
    oldBlog: await attach("h2", "blog", "web"),
    friend: await attach("h3", "blog", "friend"),
  };
}, 120_000);

/** The names of the containers that answer the client. */
async function answering(): Promise<string> {
  const others = Object.entries(boxes).filter(([name]) => name !== "client");
  const answers = await Promise.all(others.map(([, { address }]) => lab.pings(boxes.client, address)));
  return others.flatMap(([name], at) => (answers[at] ? name : [])).join(" ");
}

const all = "newDb oldDb oldCache oldBlog friend";
const onAdmin = (words: string) => lab.attempt("h1", `${releases.next} ${words}`);
const fileOf = (manifest: object) => lab.file("manifest.json", JSON.stringify(manifest));
const levels = async () =>
  (await lab.client("h1").call("GET /v1/members")).members.map(({ name, featureLevel }) => `${name}:${featureLevel}`);
const levelProblem = async (host: string) =>
  (await lab.client(host).call("GET /v1/ready")).checks.find(({ name, ok }) => name === "level" && !ok)?.detail;

/** The host's verdict on a ping, with the reason if it is unknown. */
async function verdictOn(host: string, to: Box, from = boxes.client): Promise<string> {
  const connection = { from: { kind: "container", address: from.address }, to: to.address, protocol: "icmp" } as const;
  const { decisions } = await lab.client(host).call("POST /v1/decisions", { connections: [connection] });
  return decisions
    .map(({ outcome }) => (outcome.verdict === "allowed" ? "allowed" : `${outcome.verdict}: ${outcome.sentence}`))
    .join();
}

/** Writes the mesh's records in the admin's store, in the form of test/compatibility/samples. */
async function writeSample(): Promise<void> {
  const { members } = await lab.client("h1").call("GET /v1/members");
  const { router } = await lab.client("h1").call("GET /v1/status");
  await lab.sh("h1", `cp ${router.stateDirectory}/weave.db* ${lab.directory}`);
  using database = new DatabaseSync(`${lab.directory}/weave.db`);
  const rows = database
    .prepare(
      "SELECT key, value FROM state WHERE key LIKE 'member%' OR key LIKE 'value/%' OR key LIKE 'ring/%' OR key LIKE 'ipam/%'",
    )
    .all() as { key: string; value: Uint8Array }[];
  const sample = {
    members: members
      .map(
        ({ name, state, networks }) => `${name} ${state} ${networks?.map((network) => network.name).join() ?? "all"}`,
      )
      .toSorted(),
    store: Object.fromEntries(rows.map(({ key, value }) => [key, Buffer.from(value).toString("base64")])),
  };
  await writeFile("build/sample-state.json", `${JSON.stringify(sample, undefined, 2)}\n`);
}

test("the next release takes over this one's state, and its ordinary policies suit older hosts", async () => {
  await lab.apply(networkPolicy("shop/before", selecting("db-1")));
  await lab.apply(
    clusterPolicy("before", { ingress: [{ action: "Deny", from: [{ namespaces: {} }], protocols: telnet }] }),
  );
  await lab.client("h1").call("POST /v1/members/confine", { peer: "h3", networks: ["weave"] });
  await lab.settled();
  await writeSample();
  await lab.client("h1").call("POST /v1/members/confine", { peer: "h3", networks: null });
  await switchRelease(lab.name, "h1", releases.next);
  await lab.settled("h1", "h2", "h3");
  await soon(answering).toBe("oldDb oldCache oldBlog friend");
  await lab.apply(networkPolicy("shop/before", selecting("db-2")));
  await lab.settled();
  expect(await answering()).toBe("newDb oldCache oldBlog friend");
  expect(await lab.sh("h2", "weave host ls")).toMatch(/LEVEL.*\nh1 .* 2 .*\nh2 .* 1 /);
  await lab.client("h1").call("DELETE /v1/policy/objects/{namespace}/{name}", { namespace: "shop", name: "before" });
});

test("the admin refuses what older hosts cannot enforce, names them, and changes nothing", async () => {
  await lab.client("h1").call("POST /v1/networks", { name: networkOfNewTerm });
  const mesh = { version: 1, networks: { extra: {} }, policies: [closeDatabases] };
  const confining = {
    version: 1,
    networks: { extra: {} },
    hosts: { h3: { confinement: ["extra", networkOfNewTerm] } },
  };
  for (const words of [
    `apply -f ${await fileOf(closeDatabases)}`,
    `apply --dry-run -f ${await fileOf(closeDatabases)}`,
    `diff -f ${await lab.file("mesh.json", JSON.stringify(mesh))}`,
    `apply -f ${await lab.file("mesh.json", JSON.stringify(mesh))}`,
    `apply --trust h3 -f ${await lab.file("confining.json", JSON.stringify(confining))}`,
    `host confine h3 weave ${networkOfNewTerm}`,
    `invite --network ${networkOfNewTerm}`,
  ]) {
    const { status, stderr } = await onAdmin(words);
    expect(stderr).toMatch(/requires feature level 2, but h2, h3 are running an older version.*--allow-outdated/s);
    expect(stderr).not.toContain("earlier steps");
    expect(status).not.toBe(0);
  }
  await lab.settled();
  expect(await lab.sh("h1", "weave network ls")).not.toContain("extra");
  expect(await answering()).toBe(all);
});

test("after an override, an older host closes the policy's namespace and says so", async () => {
  const { status, stdout, stderr } = await onAdmin(`apply --allow-outdated -f ${await fileOf(closeDatabases)}`);
  expect([status === 0, stdout + stderr]).toEqual([false, expect.stringContaining("Upgrade weave on h2")]);
  expect(stdout).toContain("! h2, h3 cannot read policy/shop/databases and will block all traffic");
  expect(await answering()).toBe("oldBlog friend");
  const problem =
    "policy/shop/databases requires feature level 2, so h2 is blocking all traffic to and from its containers";
  expect(await lab.says("h2", "weave status")).toContain(
    "Policy: FAILING: this version of weave cannot read policy/shop/databases",
  );
  expect(await levelProblem("h2")).toContain(problem);
  expect(await lab.warnings("h2")).toContain("in namespace shop. Upgrade weave on h2");
  expect(await lab.says("h2", "weave doctor")).toContain(problem);
  // The alerts WeaveNotEnforced and WeaveNotReady rest on these series.
  const metricsOf = (host: string) => lab.sh(host, "curl -sS --noproxy '*' 127.0.0.1:6782/metrics");
  expect(await metricsOf("h1")).toContain('weave_enforcement_missing{name="h2",cause="failure"} 1');
  expect(await metricsOf("h2")).toMatch(/^weave_ready 0$/m);
  const { hosts } = await lab.client("h1").call("POST /v1/applied", { timeoutMs: 30_000 });
  expect(hosts.find(({ name }) => name === "h1")?.state).toBe("applied");
  expect(hosts.find(({ name }) => name === "h2")).toMatchObject({
    state: "failed",
    reasons: [expect.stringContaining(problem)],
  });
  for (const host of ["h1", "h2"])
    expect(await verdictOn(host, boxes.oldCache), host).toMatch(/^unknown: .*cannot read policy.shop.databases/);
  expect(await verdictOn("h1", boxes.newDb)).toMatch(/^denied/);
  expect(await verdictOn("h2", boxes.newDb)).toMatch(/^unknown: the version of weave on this host cannot read/);
});

test("an upgrade reopens the namespace, and a downgrade closes it again", async () => {
  await switchRelease(lab.name, "h2", releases.next);
  await soon(answering).toBe("oldCache oldBlog friend");
  await soon(levels).toEqual(["h1:2", "h2:2", "h3:1"]);
  expect([await levelProblem("h2"), await verdictOn("h1", boxes.oldCache)]).toEqual([undefined, "allowed"]);
  await switchRelease(lab.name, "h2", releases.current);
  await soon(answering).toBe("oldBlog friend");
  await soon(levels).toEqual(["h1:2", "h2:1", "h3:1"]);
});

test("a cluster policy closes all containers of older hosts, and its removal still reaches them", async () => {
  await onAdmin("policy rm shop/databases");
  await onAdmin(`apply --allow-outdated -f ${await fileOf({ version: 1, policies: [noTelnet] })}`);
  await soon(answering).toBe("newDb");
  expect(await levelProblem("h3")).toContain("is blocking all traffic to and from its containers.");
  await onAdmin("policy rm no-telnet");
  await soon(answering).toBe(all);
  await lab.settled("h1", "h2", "h3");
});

test("older hosts cut off a host whose terms they cannot read, and a downgraded admin keeps these terms", async () => {
  await switchRelease(lab.name, "h3", releases.next);
  await onAdmin(`host confine --allow-outdated h3 weave ${networkOfNewTerm}`);
  await soon(() => levelProblem("h2")).toContain("so h2 is blocking all traffic to and from h3");
  await soon(() => lab.pings(boxes.friend, boxes.oldBlog.address)).toBe(false);
  await soon(answering).toBe(all);
  expect(await verdictOn("h1", boxes.oldBlog, boxes.friend)).toMatch(
    /^unknown: the version of weave on h2 is too old for the membership terms/,
  );
  expect([await verdictOn("h1", boxes.friend), await verdictOn("h2", boxes.friend)]).toEqual([
    "allowed",
    expect.stringMatching(/^unknown/),
  ]);

  await switchRelease(lab.name, "h1", releases.current);
  await soon(answering).toBe("newDb oldDb oldCache oldBlog");
  await lab.client("h1").call("POST /v1/members/rename", { peer: "h3", name: "renamed" });
  await soon(() => levelProblem("h2")).toContain("so h2 is blocking all traffic to and from renamed");
  await switchRelease(lab.name, "h1", releases.next);
  await soon(answering).toBe(all);
  await onAdmin("host unconfine renamed");
  await soon(() => lab.pings(boxes.friend, boxes.oldBlog.address)).toBe(true);
});

test("a downgraded admin can remove a policy that it cannot read", async () => {
  await onAdmin(`apply --allow-outdated -f ${await fileOf(closeDatabases)}`);
  await switchRelease(lab.name, "h1", releases.current);
  await soon(answering).toBe("oldBlog friend");
  expect(await lab.says("h1", "weave policy ls")).toContain("shop/databases");
  await lab.attempt("h1", "weave policy rm shop/databases");
  await soon(answering).toBe(all);
  await lab.settled("h1", "h2");
});
