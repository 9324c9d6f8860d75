/** The result of docs/guides/first-day.md as a mesh file, with a server that is replaced. h1 is `home`, h2 `vps` and h3 `office`. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { PlanView } from "../../../api/plan.ts";
import { anyStatus, run } from "../../../host/run.ts";
import { labDirectory } from "../../../weave-cli/lab/state.ts";
import { networkPolicy, selecting, soon } from "../support/container-lab.ts";
import { meshLab } from "../support/mesh-lab.ts";
import { addressServer, machine, siteAddressOf, siteNetwork, siteOf } from "../support/topologies/site.ts";

const lab = meshLab({ hosts: 3 });
const visitor = "198.51.100.7";
const site = siteOf(lab, [visitor]);
const [home, vps, office] = ["h1", "h2", "h3"] as const;
const pathOf = (name: string) => join(labDirectory(lab.name), name);
const weave = (host: string, line: string) => lab.ok(host, "weave", ...line.split(" "));
const attempt = (host: string, line: string) => lab.exec(host, "weave", ...line.split(" "));
const file = () => pathOf("mesh.yaml");

/** The address that the published server sees; empty: no answer. */
async function visit(): Promise<string> {
  const words = ["-s", "--noproxy", "*", "-m1", "--interface", visitor, `${siteAddressOf(vps)}:8080`];
  return (await run("curl", words, { netns: site.netns(), acceptStatus: anyStatus })).stdout;
}

async function expectServices(): Promise<void> {
  await soon(visit).toBe(visitor);
  await site.becomes(home, machine, siteAddressOf(office));
  await lab.settled(home, vps, office);
  expect(await weave(home, "dns lookup printer")).toBe(`${machine}\n`);
  // The site's machine is a device behind the server, as one of WireGuard would be.
  await soon(() => site.seenAs("site", lab.address("h1c1"))).toBe(await lab.hostAddress(vps));
}

async function expectNoDifference(hosts: readonly string[] = [home, vps, office]): Promise<void> {
  await lab.settled(home, vps, office);
  for (const host of hosts)
    expect(await attempt(host, `diff --prune -f ${file()}`), host).toMatchObject({ status: 0, stdout: "" });
}

test("an export of what commands have set up differs on no host", async () => {
  await Promise.all([site.connect(office), site.connect(vps)]);
  await lab.ok(vps, "ip", "route", "add", visitor, "via", machine);
  await run("ip", ["route", "add", "10.32.0.0/13", "via", siteAddressOf(vps)], { netns: site.netns() });
  await lab.start("h1c1", process.execPath, "-e", addressServer, "80").printed("listening");
  const policy = networkPolicy("shop/db", { ...selecting("db"), ingress: [{ from: [selecting(home, "weave.host")] }] });
  writeFileSync(pathOf("db.json"), JSON.stringify(policy));
  const commands = {
    [home]: [
      "network add shared",
      `host confine ${vps} weave`,
      `publish approve ${vps} h1c1 80`,
      `route approve ${office} ${siteNetwork} --name printer=${machine}`,
      `apply -f ${pathOf("db.json")}`,
    ],
    [vps]: ["publish add h1c1 8080:80", "expose --from site"],
    [office]: ["expose", `route add ${siteNetwork}`],
  };
  for (const [host, lines] of Object.entries(commands)) for (const line of lines) await weave(host, line);
  await expectServices();
  writeFileSync(file(), await weave(home, "export"));
  await expectNoDifference();
  expect(await attempt(office, "export")).toMatchObject({
    stdout: "",
    stderr: expect.stringContaining("NOT_AN_ADMIN"),
  });
});

test("diff names the recorded connections that a revoked approval, a confinement or another port would deny", async () => {
  const netns = lab.containers().find(({ name }) => name === "h1c1")?.netns;
  const deniedBy = async (host: string, hosts: object, flags: string) => {
    writeFileSync(pathOf("other.yaml"), JSON.stringify({ version: 1, hosts }));
    const { stdout, stderr } = await attempt(host, `diff ${flags} -f ${pathOf("other.yaml")}`);
    const { denied } = (JSON.parse(stdout || expect.fail(stderr)) as { connections: PlanView }).connections;
    return denied
      .map(({ from, to, reason }) =>
        `${from.name ?? "visitors"} ${to.name ?? to.address} ${reason}`.replace(`${netns}`, "h1c1"),
      )
      .toSorted();
  };
  // The admin publishes the container too, and the file has another port of the container.
  await weave(home, "publish add h1c1 8080:80");
  const publish = (ports: string) => ({ [home]: { publish: [{ ports, container: "h1c1", host: home }] } });
  await soon(() => deniedBy(home, publish("8080:81"), "--json")).toEqual(["visitors h1c1 no_receiver"]);
  await weave(home, "publish rm 8080");

  await weave(home, `attach --route ${siteNetwork} /run/netns/${netns}`);
  await site.becomes("h1c1", machine, siteAddressOf(office));
  await soon(() => deniedBy(home, { [vps]: {}, [office]: {} }, "--json --prune")).toEqual([
    `${home} ${machine} no_gateway`,
    `h1c1 ${machine} no_gateway`,
    "visitors h1c1 no_gateway",
  ]);
  expect(await deniedBy(home, { [vps]: { confinement: ["shared"] } }, "--json")).toEqual([
    `${vps} h1c1 confined`,
    "visitors h1c1 confined",
  ]);
  // Only an admin has the record of the container's host, and the server says so.
  writeFileSync(pathOf("other.yaml"), JSON.stringify({ version: 1, hosts: { [vps]: {} } }));
  expect((await attempt(vps, `diff --prune -f ${pathOf("other.yaml")}`)).stdout).toMatch(
    /^! some connections were not checked: h1, h3 rejected the request.*\n(!.*\n)*! the effect of these changes is unknown: exposure/m,
  );
});

test("diff names the recorded connections that a policy in the file would deny", async () => {
  const diffWithOpenPort = async (port: number) => {
    const policy = networkPolicy("default/web", { podSelector: {}, ingress: [{ ports: [{ port }] }] });
    writeFileSync(pathOf("other.yaml"), JSON.stringify({ version: 1, policies: [policy] }));
    return (await attempt(home, `diff -f ${pathOf("other.yaml")}`)).stdout;
  };
  expect(await diffWithOpenPort(81)).toMatch(/^ +h2 +\S*h1c1 +tcp\/80 .* policy_ingress: default\/web$/m);
  expect(await diffWithOpenPort(80)).toContain("would not affect any");
});

test("an export has no setting that a host has only claimed, and no part of a silent host", async () => {
  const client = lab.client(vps);
  await client.call("PUT /v1/routes", { network: "192.168.77.0/24" });
  await client.call("PUT /v1/published", { name: "h3c1", ports: "2222:22" });
  const exported = await weave(home, "export");
  expect(exported.replace(/^# Omitted: .*\n/gm, "")).toBe(readFileSync(file(), "utf8"));
  expect(exported).toContain(`# Omitted: ${vps}: route 192.168.77.0/24, because no admin has approved it`);

  await weave(vps, "reset --force");
  const incomplete = await attempt(home, "export");
  expect(incomplete).toMatchObject({ status: 6, stdout: "", stderr: expect.stringContaining(`response from ${vps}.`) });
});

test("a new server gets nothing until the admin trusts it, and then every service answers again", async () => {
  await weave(home, `host rm ${vps}`);
  const { token } = await lab.client(home).call("POST /v1/members/invitations", {});
  await weave(vps, `join --name ${vps} ${token}`);
  // The server applies first, and from standard input.
  const early = await lab.ok(vps, "sh", "-c", `weave apply -f - <${file()}`);
  expect(early).toContain(`+ ${vps}: published port 8080:80/tcp to h1c1 on ${home}`);
  expect(early).toContain(`approval to publish 80/tcp of h1c1 is waiting for weave apply on ${home}`);

  expect((await attempt(home, `apply --dry-run -f ${file()}`)).status).toBe(5);
  const refused = await attempt(home, `apply -f ${file()}`);
  expect(refused).toMatchObject({
    status: 5,
    stdout: expect.stringContaining(`! ${vps}: this host's key is not trusted`),
  });
  expect(refused.stdout).toContain(`~ ${vps}: confinement [weave]\n    confinement: none -> [weave]\n`);
  expect((await lab.client(home).call("GET /v1/published")).approvals).toEqual([]);
  expect((await attempt(home, `diff -f ${file()}`)).status).toBe(1);

  const trusted = await attempt(home, `apply -f ${file()} --trust ${vps}`);
  expect(trusted).toMatchObject({ status: 0, stderr: expect.stringContaining(`${vps} has a new key`) });
  await expectServices();
  await expectNoDifference();
});

test("diff names the admin whose settings a file would replace", async () => {
  const phrase = join(labDirectory(lab.name), home, "state", "recovery-phrase");
  await weave(office, `admin add --phrase-file ${phrase}`);
  const text = readFileSync(file(), "utf8")
    .replace("confinement: [ weave ]", "confinement: none")
    .replace("printer", "laser")
    .replace("app: db", "app: cache");
  writeFileSync(pathOf("other.yaml"), text);
  const { status, stdout } = await attempt(office, `diff -f ${pathOf("other.yaml")} --json`);
  const { changes } = JSON.parse(stdout) as { changes: { setting: string; replaces: string }[] };
  expect(status).toBe(1);
  expect(new Set(changes.map(({ setting }) => setting.split(" ")[0]))).toEqual(
    new Set(["approval", "policy", "confinement"]),
  );
  expect(changes.filter(({ replaces }) => replaces !== home)).toEqual([]);
});

test("apply prints the warnings of the single commands", async () => {
  const policy = networkPolicy("shop/typo", selecting("nothing"));
  const hosts = { [office]: { routes: { [siteNetwork]: { names: { h1c1: machine } } } } };
  writeFileSync(pathOf("other.yaml"), JSON.stringify({ version: 1, hosts, policies: [policy] }));
  const { status, stdout, stderr } = await attempt(home, `apply -f ${pathOf("other.yaml")} --trust ${office}`);
  expect(status, stdout + stderr).toBe(0);
  expect(stderr).toContain("warning: policy shop/typo does not select any containers");
  expect(stderr).toMatch(/warning: the name h1c1\S* no longer resolves to container/);
  await weave(home, `apply --prune -f ${file()} --trust ${home}`);
  await expectNoDifference([office]);
});

test("--prune removes the network that a user has created, and leaves that of a runtime", async () => {
  const input = JSON.stringify({ name: "shop_back", id: "0".repeat(64), driver: "weave" });
  await lab.client(office).call("POST /v1/netavark", { command: "create", netns: "", input });
  const names = async () => (await lab.client(home).call("GET /v1/networks")).map(({ name }) => name);
  await lab.settled(home, office);
  expect(await names()).toEqual(["weave", "shared", "shop_back"]);
  writeFileSync(file(), readFileSync(file(), "utf8").replace(/^networks:\n.*\n/m, ""));
  expect(await weave(home, `apply --prune -f ${file()}`)).toBe("- network shared\nenforced on 3 of 3 hosts\n");
  expect(await names()).toEqual(["weave", "shop_back"]);
});

test("a new admin inherits the grants and the trusted keys", async () => {
  const { fingerprint } = await lab.client(office).call("POST /v1/members/recovery-key");
  await Promise.all([home, vps].map((host) => lab.client(host).call("PUT /v1/members/recovery-key", { fingerprint })));
  await expectNoDifference([office]);
  // The file still has the key of the lost server.
  writeFileSync(file(), readFileSync(file(), "utf8").replace("8080:80", "8080:81"));
  expect(await weave(office, `apply -f ${file()}`)).toContain(`+ ${vps}: approval to publish 81/tcp of h1c1`);
});
