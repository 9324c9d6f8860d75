/** docs/guides/members.md: an admin approves names, invites hosts, and confines one to a network. ejection.slow.test.ts ejects one. */

import { expect, test } from "vitest";
import { scratchNamespace } from "../../../host/testing/scratch-namespace.ts";
import { applyFile } from "../../../weave-cli/mesh-file/operations.ts";
import { readMeshFile } from "../../../weave-cli/mesh-file/read.ts";
import { sendDatagram } from "../support/attacks/forged-datagram.ts";
import { networkPolicy, selecting } from "../support/container-lab.ts";
import { meshLab, until } from "../support/mesh-lab.ts";
import { failure, stepsOn } from "../support/steps.ts";
import { capture, captured, macOf } from "../support/traffic/tap-capture.ts";

const lab = meshLab({ hosts: 4 });
const hosts = ["h1", "h2", "h3", "h4"];
const { weave, tries, invite, membersOn } = stepsOn(lab);
const membersOf = (host: string) => lab.client(host).call("GET /v1/members");
const stateOf = async (host: string, about: string) =>
  (await membersOf(host)).members.find(({ name }) => name === about)?.state;

test("h1 is the admin, and all hosts know the same members", async () => {
  await lab.settled(...hosts);
  for (const host of hosts) {
    expect(await membersOf(host)).toMatchObject({ admission: "invitation", admin: host === "h1" });
    expect(await membersOn(host)).toBe("h1 admin, h2 member, h3 member, h4 member");
  }
});

test("a mesh file that is resumed, repeated, pruned and applied again does each step once", async () => {
  const admin = lab.client("h1");
  const apply = async (content: object, done?: () => void) => {
    const { steps } = await applyFile(
      admin,
      readMeshFile("file", JSON.stringify({ version: 1, ...content })),
      { prune: true },
      done,
    );
    return steps.map(({ action, setting }) => `${action} ${setting}`);
  };
  const file = { networks: { front: {}, back: {} }, policies: [networkPolicy("shop/db", selecting("db"))] };
  const steps = ["add network front", "add network back", "add policy shop/db"];
  const interrupt = () => {
    throw new Error("interrupted");
  };
  await expect(apply(file, interrupt)).rejects.toThrow("interrupted");
  expect(await apply(file)).toEqual(steps.slice(1));
  expect(await apply(file)).toEqual([]);
  const removals = steps.map((step) => step.replace("add", "remove")).toSorted();
  expect((await apply({ hosts: {} })).toSorted()).toEqual(removals);
  expect(await apply({ hosts: {} })).toEqual([]);
  // Two runs at once may both send a step, which must not fail or create a second network.
  await Promise.all([apply(file), apply(file)]);
  expect((await apply({ hosts: {} })).toSorted()).toEqual(removals);
  await lab.settled(...hosts);
});

test("a member adds a wildcard or an outside address only with an admin's approval", async () => {
  const add = (...words: string[]) => tries("h2", "dns-add", ...words);
  const found = async () => (await lab.exec("h3", "weave", "dns-lookup", "printer.weave.internal")).stdout;
  const refusal = (text: string) => failure(5, text);
  expect(await add("*.apps", lab.address("h2c1"))).toMatchObject(refusal("it is a wildcard"));
  expect(await add("web", lab.address("h1c1"))).toMatchObject(refusal("does not own the address"));
  const { stderr } = await add("printer", "192.0.2.7");
  const remedy = /weave dns approve [\w:]+ '\S+'/.exec(stderr)?.[0] as string;
  expect(await lab.exec("h2", "sh", "-c", remedy)).toMatchObject(refusal("not an admin"));
  await lab.ok("h1", "sh", "-c", remedy);
  await lab.settled();
  expect(await add("printer", "192.0.2.7")).toMatchObject({ status: 0 });
  await lab.settled();
  expect(await found()).toBe("192.0.2.7\n");
  expect(await lab.ok("h3", "weave", "status", "dns")).toMatch(/^APPROVED NAME +HOST\nprinter +h2$/m);
  expect(await tries("h1", "dns", "revoke", "printer", "h2")).toMatchObject(failure(2, "dns revoke h2 'printer'"));
  await weave("h1", "dns", "revoke", "h2", "printer");
  await lab.settled();
  expect(await found()).toBe("");
});

test("only an admin invites; a token for one host admits one host, through a member that is no admin", async () => {
  const refused = await tries("h2", "invite");
  expect(refused.stderr).toContain("run the command on h1");
  await weave("h4", "reset", "--force");
  await weave("h4", "launch", "--name=h4", `--join=${await invite("h1", "--address=10.99.0.2")}`);
  await lab.settled(...hosts);
  expect(await stateOf("h3", "h4")).toBe("member");
  expect(await stateOf("h4", "h1")).toBe("admin");
  expect((await membersOf("h1")).invitations.filter(({ uses }) => uses === 1)).toEqual([]);
});

const hasFile = async (host: string, file: string) => (await lab.exec(host, "test", "-e", file)).status === 0;
const refusalOn = async (host: string, ...words: string[]) => {
  const { status, stderr } = await tries(host, ...words);
  expect(status, words.join(" ")).not.toBe(0);
  return stderr;
};

test("a host deletes its token when it has joined, and starts again without it", async () => {
  expect(await hasFile("h4", "/run/weave/token")).toBe(false);
  await weave("h4", "reset", "--force");
  await weave("h1", "network", "add", "robots");
  await weave("h1", "network", "add", "db");
  expect(await refusalOn("h1", "invite", "--network=robot")).toContain("there is no network robot");
  const words = ["--uses=2", "--network=robots", "--ephemeral", "--address=10.99.0.2"];
  const token = await invite("h1", ...words);
  await lab.ok("h4", "sh", "-c", 'echo "$0" >/etc/weave/token', token);
  const launch = () => weave("h4", "launch", "--name=robot", "--join=/etc/weave/token");
  expect(await launch()).toContain("weave attach --network robots");
  await until(async () => !(await hasFile("h4", "/etc/weave/token")), { what: "the token to be deleted" });
  await weave("h4", "stop");
  await launch();
  expect(await weave("h4", "status", "targets")).toContain("10.99.0.2");
});

test("a confined host has containers and names in its network, and refuses all others with the remedy", async () => {
  await lab.settled(...hosts);
  expect(await weave("h2", "host", "ls")).toMatch(/^robot .* member .* robots +1h/m);
  await expect.poll(() => weave("h2", "status"), { timeout: 20_000 }).toMatch(/^robot .* direct .* 0$/m);
  await using robot = await scratchNamespace("robot");
  await using floating = await scratchNamespace("floating");
  await weave("h2", "attach", "--allow-address=10.32.9.1", floating.path);
  await weave("h1", "route", "add", "198.51.100.0/24");
  await using base = await scratchNamespace("base");
  await weave("h4", "attach", "--network=robots", "--name=arm", "--label=app=arm", robot.path);
  await weave("h2", "attach", "--network=robots", base.path);
  await lab.settled();
  const found = await weave("h2", "dns-lookup", "arm", "--network=robots");
  expect(found).toContain("10.");
  expect((await base.run("ping", "-c1", "-w20", found.split("\n")[0] as string)).status).toBe(0);
  expect((await lab.exec("h4", "weave", "trace", "arm", lab.address("h2c1"))).stdout).toContain(
    "robot is confined to network robots",
  );

  for (const words of [
    ["attach", robot.path],
    ["attach", "--network=db", robot.path],
    ["attach", "--network=robots", "--interface=more", "10.32.0.77/13", robot.path],
    ["attach", "--network=robots", "--allow-address=10.32.9.1", robot.path],
    ["expose"],
    ["network", "add", "more"],
  ])
    expect(await refusalOn("h4", ...words)).toMatch(/confined to robots.*weave host confine/);
  // An address outside the mesh is on the default network, so an approval does not help.
  await weave("h1", "dns", "approve", (await lab.client("h4").call("GET /v1/status")).router.id, "db");
  await lab.settled();
  expect((await lab.client("h4").call("GET /v1/names")).approvals).not.toEqual([]);
  for (const words of [
    ["network", "rm", "db"],
    ["route", "add", "192.0.2.0/24"],
    ["dns-add", "db", "192.0.2.77"],
  ])
    expect(await refusalOn("h4", ...words)).toContain("confined");
  expect(await refusalOn("h1", "network", "rm", "robots")).toMatch(/granted to invitation \w+, robot/);
  expect(await weave("h4", "logs")).not.toMatch(/task-failed|not-shared|not-declared|not-applied/);
});

test("a confined host can send no frame into another network, and gets none from it", async () => {
  const [received, overheard] = [await capture(lab, "h2", "udp port 5300"), await capture(lab, "h4", "udp port 5300")];
  // No host owns the source address, so only the confinement can stop these. The port identifies the sender.
  const targets = [
    { toMac: await macOf(lab, "h2c1"), address: lab.address("h2c1") },
    { toMac: "ff:ff:ff:ff:ff:ff", address: "255.255.255.255" },
  ];
  const haveArrived = async () => {
    for (const [from, port] of Object.entries({ h4: 4004, h3: 3003 }))
      for (const { toMac, address } of targets)
        await sendDatagram(lab, { from, device: "weave-tap", toMac }, `192.0.2.9:${port}`, `${address}:5300`);
    return targets.every(({ address }) => received.stdout().includes(`3003 > ${address}`));
  };
  await until(haveArrived, { what: "the frames of a host that is not confined" });
  expect(received.stdout()).not.toContain("9.4004 >");
  expect(captured(overheard)).toEqual([]);
});

test("an ejection that keeps the token warns of it", async () => {
  const { stderr } = await lab.exec("h1", "weave", "host", "rm", "--keep-token", "robot");
  expect(stderr).toContain("Anyone who has its token can join");
  expect((await membersOf("h1")).invitations.filter(({ uses }) => uses === 2)).toMatchObject([{ used: 0 }]);
});
