/** docs/guides/prepared-machines.md without cloud-init: hosts start from the files of `weave prepare`, and an admin is created again. */

import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { afterAll, expect, test } from "vitest";
import { containerLab } from "../support/container-lab.ts";
import { eventually, failure, stepsOn, underlayOf } from "../support/steps.ts";

const lab = containerLab({ hosts: 3, bare: {} });
const { weave, tries, sh, statusOf, membersOn, replaceState } = stepsOn(lab);
const token = "/etc/weave/token";
const scratch = mkdtempSync(`${tmpdir()}/prepared`);
const directory = `${scratch}/mesh`;
/** The capability only lets this user read the lab's `weave`. */
const asNobody =
  "setpriv --reuid=65534 --regid=65534 --clear-groups --inh-caps=+dac_read_search --ambient-caps=+dac_read_search";
const admins = [`h1=${underlayOf("h1")}`, `h2=${underlayOf("h2")}`];
const secrets = new Map<string, string>();
const awaitReady = (host: string) => weave(host, "status", "--ready", "--wait", "90s");
const invitationsOn = async (host: string) => (await lab.client(host).call("GET /v1/members")).invitations;

afterAll(() => rmSync(scratch, { recursive: true }));

async function join(host: string): Promise<string> {
  await sh(host, `umask 077; mkdir -p /etc/weave; echo ${secrets.get(host)} >${token}`);
  return weave(host, "join", token);
}

test("a user without root or a router prepares a mesh, and no secret is printed or overwritten", async () => {
  const command = `${asNobody} weave prepare --network jobs --json ${directory} ${admins.join(" ")}`;
  chmodSync(scratch, 0o777);
  const output = await sh("h3", command);
  expect(JSON.parse(output)).toMatchObject({ admins: [{ name: "h1" }, { name: "h2" }], workers: { uses: 20 } });
  expect(await sh("h3", `cd ${directory}; stat -c '%a %n' . *`)).toBe(
    "700 .\n600 h1.admin\n600 h2.admin\n600 recovery-phrase\n600 workers.token\n",
  );
  for (const [host, file] of Object.entries({ h1: "h1.admin", h2: "h2.admin", h3: "workers.token" }))
    secrets.set(host, (await sh("h3", `cat ${directory}/${file}`)).trim());
  for (const secret of secrets.values()) expect(output).not.toContain(secret);
  expect(await tries("h3", "prepare", directory, ...admins)).toMatchObject(failure(2, "it already exists"));
  expect(await tries("h1", "join", secrets.get("h1") as string)).toMatchObject(failure(2, "command line"));
});

test("an admin waits at its first start, and the hosts form one mesh", async () => {
  expect(await join("h1")).toContain("started with an empty disk");
  expect(await tries("h1", "invite")).toMatchObject(failure(5, "weave bootstrap"));
  // The simulator covers the start without this command, which takes 75 seconds.
  await weave("h1", "bootstrap");
  await Promise.all(["h2", "h3"].map(join));
  await Promise.all(["h2", "h3"].map(awaitReady));
  await lab.settled("h1", "h2", "h3");
  expect(await membersOn("h2")).toBe("h1 admin, h2 admin, h3 member");
  expect((await statusOf("h2")).ipam.meshId).toBe((await statusOf("h1")).ipam.meshId);
  expect(await sh("h2", "ls /etc/weave /var/lib/weave")).not.toMatch(/token|recovery-phrase/);
});

test("a worker reaches an admin's container on the prepared network, and cannot use another network", async () => {
  const [server, hidden] = [await lab.attach("h2", "--network jobs"), await lab.attach("h2", "--network weave")];
  const worker = await lab.attach("h3", "--network jobs");
  await Promise.all([lab.reaches(worker, server.address), lab.reaches("h1", hidden.address)]);
  for (const sender of [worker, "h3"]) expect(await lab.pings(sender, hidden.address)).toBe(false);
  await expect(lab.attach("h3", "--network weave")).rejects.toThrow("cannot use network weave");
  expect(await tries("h3", "prepare", "--network=a/b", `${directory}2`, ...admins)).toMatchObject(failure(2, "a/b"));
  await weave("h1", "network", "add", "later");
});

test("the report of a prepared admin does not have its private key", async () => {
  const report = await weave("h2", "report", "--json");
  expect(report).not.toMatch(/seed\\?"/);
  expect(JSON.parse(report).options).toMatchObject({ preparedAdmin: true, join: true, joinSetting: true });
});

test("the first admin is created again: it waits for a host that is off, and keeps its cancellation", async () => {
  const { router, ipam } = await statusOf("h1");
  await weave("h1", "invite", "rm", (await invitationsOn("h1"))[0]?.id as string);
  await lab.settled("h1", "h2");
  expect(await invitationsOn("h2")).toEqual([]);
  await Promise.all([weave("h1", "stop"), weave("h3", "stop")]);
  await replaceState("h1");
  await join("h1");
  await eventually(async () => (await statusOf("h1")).ipam.detail).toContain("waiting for records from h3.");
  await weave("h3", "launch");
  await awaitReady("h1");
  expect(await statusOf("h1")).toMatchObject({ router: { id: router.id }, ipam: { meshId: ipam.meshId } });
  expect(await invitationsOn("h1")).toEqual([]);
  // The prepared declaration has not replaced the one that the former machine signed.
  await lab.settled("h1", "h2");
  expect((await lab.client("h1").call("GET /v1/networks")).map(({ name }) => name)).toEqual(["weave", "jobs", "later"]);
});
