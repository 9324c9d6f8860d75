/**
 * A mesh gets another admin, and then a new recovery phrase. Hosts that were away meanwhile get
 * back into the mesh, or report why they cannot. A policy stays in force through all of it.
 */
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { meshLab, until } from "../support/mesh-lab.ts";
import { stepsOn } from "../support/steps.ts";
import { startPing, stopPings } from "../support/traffic/ping-stream.ts";

const lab = meshLab({ hosts: 4 });
const { weave, reaches, restart, invite, membersOn, statusOf } = stepsOn(lab);
const policy = fileURLToPath(new URL("../../policy/deny-web.yaml", import.meta.url));
let phrase = "";

const withPhrase = (host: string, command: string) => lab.exec(host, "sh", "-c", `echo ${phrase} | weave ${command}`);

/** Waits until the hosts have each other's records, and checks the members that each of them knows. */
async function expectStates(hosts: readonly string[], states: string): Promise<void> {
  await lab.settled(...hosts);
  for (const host of hosts) expect(await membersOn(host), host).toBe(states);
}

async function expectWorking(...hosts: string[]): Promise<void> {
  for (const host of hosts) {
    expect(await weave(host, "policy", "list"), host).toContain("deny-web");
    await reaches(`${host}c1`, "h2c1");
  }
}

test("a policy of the first admin reaches all hosts", async () => {
  phrase = (await lab.ok("h1", "cat", "/var/lib/weave/recovery-phrase")).trim();
  await weave("h1", "apply", "-f", policy);
  await lab.settled();
  for (const host of ["h2", "h3", "h4"]) expect(await weave(host, "policy", "list")).toContain("deny-web");
});

test("the admin is replaced and ejected while it and a member are away: the member returns, the admin reports why not", async () => {
  for (const host of ["h1", "h4"]) await labKill(lab.name, host, "router");
  expect(await withPhrase("h2", "admin add h3")).toMatchObject({
    status: 2,
    stderr: expect.stringContaining("run weave admin add on h3"),
  });
  expect(await weave("h2", "admin", "ls")).not.toMatch(/^h[234] /m);
  expect(await withPhrase("h2", "admin add h2")).toMatchObject({ status: 0 });
  expect((await weave("h2", "admin", "ls")).match(/^h\d/gm)?.toSorted()).toEqual(["h1", "h2"]);
  expect((await lab.exec("h2", "weave", "host", "rm", "h1")).stderr).toContain("no recovery phrase was entered");
  // The datapath process of h4 still accepts the ejected host.
  expect(await withPhrase("h2", "host rm h1 --timeout 0")).toMatchObject({
    status: 1,
    stdout: expect.stringMatching(/^removed h1.*! h4 is not responding/s),
  });
  const states = "h2 admin, h3 member, h4 member, h1 removed";
  await expectStates(["h2", "h3"], states);
  for (const host of ["h1", "h4"]) await labStart(lab.name, host);
  await expectStates(["h2", "h4"], states);
  await expectWorking("h3", "h4");
  await until(async () => (await statusOf("h1")).router.excluded ?? false, { what: "h1 to learn of its ejection" });
  expect(await weave("h1", "status")).toContain("removed this host");
});

test("a new recovery phrase loses no packet; a host that was away warns until it accepts the phrase too", async () => {
  await labKill(lab.name, "h4", "router");
  const ping = await startPing(lab, "h3c1", "h2c1");
  const { fingerprint } = await lab.json<{ fingerprint: string }>("h3", "admin", "rotate");
  await weave("h2", "admin", "trust", fingerprint);
  await labStart(lab.name, "h4");
  await until(async () => (await weave("h4", "status")).includes("a different recovery key"), { what: "h4 to warn" });
  await weave("h4", "admin", "trust", fingerprint);
  for (const host of ["h2", "h3", "h4"]) expect(await weave(host, "status")).not.toContain("a different recovery key");
  expect((await stopPings([ping]))[0]?.lost).toEqual([]);
  await restart("h4");
  await expectStates(["h2", "h3", "h4"], "h3 admin, h2 member, h4 member, h1 removed");
  await expectWorking("h3", "h4");
  expect((await withPhrase("h2", "admin add")).stderr).toContain("this recovery phrase was replaced");
});

test("the ejected host joins again as a new one, and gets addresses from the ring of the earlier admins", async () => {
  await weave("h1", "reset", "--force");
  await weave("h1", "launch", "--name=h5", `--join=${await invite("h3")}`);
  await expectStates(["h1", "h3"], "h3 admin, h2 member, h4 member, h5 member, h1 removed");
  await weave("h1", "expose");
  await reaches("h1", "h2c1");
});

test("a host cannot escape its ejection by taking the name of another one", async () => {
  await weave("h1", "stop");
  await weave("h1", "launch", "--name=h2");
  const { id } = (await lab.client("h1").call("GET /v1/status")).router;
  const seen = async () => (await lab.client("h3").call("GET /v1/status")).connections.find((one) => one.id === id);
  await until(async () => (await seen())?.state === "established", { what: "h3 to connect to the host again" });
  expect((await seen())?.name).toBe("h5");
  await weave("h3", "host", "rm", "h5");
  await expectStates(["h3"], "h3 admin, h2 member, h4 member, h1 removed, h5 removed");
});

test("a demoted admin that is promoted again does not remove a host that its successor has readmitted", async () => {
  phrase = (await lab.ok("h3", "cat", "/var/lib/weave/recovery-phrase")).trim();
  expect(await withPhrase("h2", "admin add")).toMatchObject({ status: 0 });
  await weave("h2", "host", "rm", "h4");
  expect(await withPhrase("h3", "admin rm h2")).toMatchObject({ status: 0 });
  await weave("h3", "host", "readmit", "h4");
  await until(async () => !(await statusOf("h4")).router.excluded, { what: "h4 to learn of its readmission" });
  await expectStates(["h2", "h3", "h4"], "h3 admin, h2 member, h4 member, h1 removed, h5 removed");

  expect(await withPhrase("h2", "admin add")).toMatchObject({
    status: 0,
    stderr: expect.stringContaining("this host was an admin before"),
  });
  await expectStates(["h2", "h3", "h4"], "h2 admin, h3 admin, h4 member, h1 removed, h5 removed");
  await expectWorking("h3", "h4");
});
