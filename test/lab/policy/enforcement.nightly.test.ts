/**
 * The enforcement report against real packets. Each host but the admin h1 has a database. h2 is healthy, the kernel of h3 rejects
 * the policy rules, h4 does not accept the admin, and h5 is offline. The tests build on each other.
 */
import { beforeAll, expect, test } from "vitest";
import type { EnforcementView } from "../../../api/enforcement.ts";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { type Box, containerLab, networkPolicy, selecting, soon } from "../support/container-lab.ts";
import { lockTables } from "../support/host/locked-tables.ts";
import type { LabProgram } from "../support/mesh-lab.ts";

const lab = containerLab({ hosts: 5, containers: 0 });
const { sh, attempt } = lab;
const databases = new Map<string, Box>();
let client: Box;
let lock: LabProgram;
let policyFile = "";
let remedy = "";

/** The hosts whose database answers a container on h1. */
async function open(): Promise<string> {
  const answers = await Promise.all(Array.from(databases.values(), ({ address }) => lab.pings(client, address)));
  return [...databases.keys()].filter((_, at) => answers[at]).join();
}

const causesOf = ({ hosts }: EnforcementView) => hosts.map(({ name, cause }) => `${name} ${cause ?? "ok"}`).join(", ");
/** The admin's own knowledge. Reading it asks no host. */
const known = async () => causesOf(await lab.client("h1").call("GET /v1/enforcement"));
const missing = async () =>
  (await sh("h1", "curl -s --noproxy '*' 127.0.0.1:6782/metrics")).match(/(?<=^weave_enforcement_missing).*/gm) ?? [];

beforeAll(async () => {
  client = await lab.attach("h1");
  for (const host of ["h2", "h3", "h4", "h5"]) databases.set(host, await lab.attach(host, "--label app=db"));
  policyFile = await lab.file("db.yaml", JSON.stringify(networkPolicy("default/db", selecting("db"))));
});

test("a mesh without restrictions has no report", async () => {
  await soon(open).toBe("h2,h3,h4,h5");
  expect(await sh("h1", "weave status")).not.toContain("Restrictions");
  expect((await attempt("h1", `weave apply --timeout soon -f ${policyFile}`)).status).toBe(2);
  expect(await sh("h1", "weave policy ls")).toBe("no policies");
});

test("apply counts exactly the hosts that drop the packets, and says what to do about the others", async () => {
  // h4 accepts the recovery key of h2, and misses the later one of h1. So it takes only h2 for an admin.
  for (const [admin, others] of [
    ["h2", ["h1", "h3", "h4", "h5"]],
    ["h1", ["h2", "h3", "h5"]],
  ] as const) {
    const { fingerprint } = await lab.client(admin).call("POST /v1/members/recovery-key");
    await Promise.all(others.map((host) => lab.client(host).call("PUT /v1/members/recovery-key", { fingerprint })));
  }
  lock = await lockTables(lab, "h3", ["inet weave_policy"]);
  await lab.lab("kill", "h5", "--host");
  const { status, stdout, stderr } = await attempt("h1", `weave apply --timeout 15s -f ${policyFile}`);
  expect(stdout).toMatch(/^enforced on 2 of 5 hosts\n +! h3 has failed .*weave_policy.*\n +! h4 .*\n +h5 is offline/m);
  expect(stderr).toMatch(/waiting up to \d+ s for .*h4.*not enforced on h3, h4\. .*NOT_ENFORCED/s);
  expect(status).toBe(1);
  expect(await open()).toBe("h3,h4");
  remedy = /On h4, run: (.*)/.exec(stdout)?.[1] ?? "false";
});

test("status, policy ls, the metrics and the log show the same, even after a restart of the admin", async () => {
  await labKill(lab.name, "h1", "router");
  await labStart(lab.name, "h1");
  await soon(known).toBe("h1 ok, h2 ok, h3 failure, h4 old-key, h5 offline");
  expect(await missing()).toEqual(['{name="h3",cause="failure"} 1', '{name="h4",cause="old-key"} 1']);
  for (const command of ["status", "policy ls"]) {
    const text = await sh("h1", `weave ${command}`);
    expect(text).toMatch(/enforced on 2 of 5 hosts.*! h3 has failed.*! h4 does not trust the new recovery key yet/s);
    expect(text).not.toContain(remedy);
  }
  expect((await attempt("h1", "weave doctor")).stdout).toContain("enforcement  h3 failed to apply");
  expect(await sh("h2", "weave policy ls")).toContain("enforced on 2 of 5 hosts");
  await soon(() => sh("h1", "weave logs")).toMatch(/not-enforced.*h3/);
});

test("the failed policy rules do not count against a revocation", async () => {
  await sh("h4", remedy);
  await soon(open).toBe("h3");
  await sh("h1", "weave dns approve h2 printer");
  expect(await sh("h1", "weave dns revoke h2 printer")).toMatch(
    /^h2 is no longer approved to add the name printer\nenforced on 4 of 5 hosts\n +h5 is offline/,
  );
});

test("a host that is being confined is not awaited, and one whose router is silent fails other commands", async () => {
  await lab.signal("h4", "SIGSTOP");
  expect(await sh("h1", "weave host confine h4 weave")).toContain("enforced on 3 of 4 hosts");
  const { status, stdout } = await attempt("h1", "weave host confine h2 weave --timeout 2s --json");
  await lab.signal("h4", "SIGCONT");
  expect([status, causesOf(JSON.parse(stdout).enforcement)]).toEqual([1, "h1 ok, h3 ok, h4 silent, h5 offline"]);
});

test("a mesh file that confines a host still reports that the host does not enforce the policies", async () => {
  const confined = { confinement: ["weave"] };
  const file = await lab.file("mesh.yaml", JSON.stringify({ version: 1, hosts: { h3: confined, h33: confined } }));
  expect((await attempt("h1", `weave diff -f ${file}`)).stderr).toMatch(/restrictions have not been confirmed by .*h3/);
  const { status, stdout, stderr } = await attempt("h1", `weave apply -f ${file}`);
  expect(stdout).toMatch(/h3: confinement.*! h3 has failed/s);
  expect(stderr).toContain(
    'this confinement has no effect yet, and you will need to apply the file again, because no host named "h33" has joined yet',
  );
  expect([status, await open()]).toEqual([1, "h3"]);
});

test("an offline host fails a command only with --wait-offline, and the admin notices when it has caught up", async () => {
  await lock.stop();
  await soon(open).toBe("");
  expect(await sh("h1", `weave apply -f ${policyFile}`)).toContain("enforced on 4 of 5 hosts");
  const strict = await attempt("h1", `weave apply --wait-offline --timeout 1s -f ${policyFile}`);
  expect(strict).toMatchObject({ status: 1, stderr: expect.stringContaining("not enforced on h5.") });
  await labStart(lab.name, "h5");
  await soon(known).toBe("h1 ok, h2 ok, h3 ok, h4 ok, h5 ok");
  // The power cut has taken the earlier container's interface.
  databases.set("h5", await lab.attach("h5", "--label app=db"));
  expect([await open(), await missing()]).toEqual(["", []]);
  expect(await sh("h1", "weave logs")).toMatch(/enforced-again.*h3/);
  expect(await sh("h1", "weave policy rm db")).toMatch(
    /^- policy default\/db\nthe change allows \d of .*\n( {2}.*\n)+enforced on 5 of 5 hosts$/,
  );
  await soon(open).toBe("h2,h3,h4,h5");
});
