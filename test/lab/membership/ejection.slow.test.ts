/**
 * Two hosts behind different NATs and a third one join with a token each. The third is ejected and tries to return. The tests
 * build on each other; docs/reference/threats.md describes what the ejected host can still do.
 */

import { cpSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { labDirectory } from "../../../weave-cli/lab/state.ts";
import { arrives, reach, shutOut } from "../support/attacks/intrusion.ts";
import { meshLab, until } from "../support/mesh-lab.ts";
import { stepsOn } from "../support/steps.ts";

const base = meshLab({ hosts: 4, words: ["--nat=h2=port-restricted,h3=udp-blocked"] });
/** Containers get new addresses when their hosts join again. */
const addresses = new Map<string, string>();
const lab = { ...base, address: (container: string) => addresses.get(container) ?? base.address(container) };
const members = ["h1", "h2", "h3"];
const theirContainers = members.map((host) => `${host}c1`);
const backup = join(labDirectory(lab.name), "h4/backup");
const { weave, tries, statusOf, stateOf, restart, replaceState } = stepsOn(lab);
const h4 = { id: "", token: "", container: "" };

const invite = () => stepsOn(lab).invite("h1", "--address=10.99.0.1");
const exclusion = () => until(async () => (await statusOf("h4")).router.excluded ?? false, { what: "h4 to know" });
const namesAt = async (host: string) => await weave(host, "status", "dns");

async function attach(host: string, container: string): Promise<void> {
  const [address = ""] = (await weave(host, "attach", `--name=${host}c1`, container)).split(/[\s/]/);
  addresses.set(`${host}c1`, address);
}

/** The result of a change that a host cannot enforce, because its router is down. */
const notEnforcedOn = (host: string) => ({ status: 1, stdout: expect.stringContaining(`! ${host} is not responding`) });

test("hosts behind different NATs join with a token each", async () => {
  for (const { id } of (await lab.client("h1").call("GET /v1/members")).invitations)
    await weave("h1", "invite", "rm", id);
  for (const host of ["h2", "h3", "h4"]) {
    const container = `/run/netns/${lab.containers().find(({ name }) => name === `${host}c1`)?.netns}`;
    const formerId = (await statusOf(host)).router.id;
    await weave(host, "reset", "--force");
    // Otherwise the former key stays a member, and a restarted admin waits for it before it takes addresses
    // (ipam-crdt/README.md#takeovers).
    await weave("h1", "host", "rm", formerId);
    const token = await invite();
    await weave(host, "launch", `--name=${host}`, `--join=${token}`);
    await attach(host, container);
    if (host === "h4") Object.assign(h4, { id: (await statusOf(host)).router.id, token, container });
  }
  await reach(lab, "h2c1", "h3c1");
  for (const to of theirContainers) await reach(lab, "h4c1", to);
  expect((await lab.client("h1").call("GET /v1/members")).invitations).toEqual([]);
});

test("an ejection ends direct paths and the TCP fallback, and members forget the host", async () => {
  await weave("h1", "connect", "10.99.0.4");
  await lab.settled("h3", "h4");
  expect(await namesAt("h3")).toContain("h4c1");
  await weave("h1", "host", "rm", h4.id);
  await shutOut(lab, "h4c1", ...theirContainers);
  for (const host of members) {
    const { peers, datapath } = await statusOf(host);
    const { hosts } = await lab.client(host).call("GET /v1/map");
    expect([...peers, ...datapath.peers, ...hosts].map(({ id }) => id)).not.toContain(h4.id);
    expect(await namesAt(host)).not.toContain("h4c1");
  }
  await reach(lab, "h2c1", "h3c1");
});

test("the ejected host reports why, and members do not warn about it", async () => {
  const reason = await exclusion();
  expect(reason).toMatch(/^h1 removed this host.*weave join/);
  expect(await weave("h4", "status")).toContain(reason);
  const doctor = await tries("h4", "doctor", "--json");
  expect([doctor.status === 0, doctor.stdout]).toEqual([false, expect.stringContaining(reason)]);
  expect((await tries("h4", "attach", h4.container)).stderr).toContain(reason);
  const expectQuiet = async () => {
    const { connections, targets } = await statusOf("h1");
    const settled = connections.filter(({ state }) => state !== "connecting");
    expect(settled.filter(({ remote }) => remote.startsWith("10.99.0.4"))).toEqual([]);
    expect(targets).toMatchObject([{ state: "removed" }]);
  };
  await expectQuiet();
  await lab.lab("kill", "h4");
  await restart("h1");
  await expectQuiet();
});

test("old session keys work only at a member that has not heard yet, and not through it", async () => {
  await weave("h1", "host", "readmit", h4.id);
  await lab.lab("start", "h4");
  for (const to of theirContainers) await reach(lab, "h4c1", to);
  for (const host of ["h1", "h3"]) await lab.lab("cut", "h4", host);
  const isRelayed = async () => {
    await reach(lab, "h4c1", "h1c1");
    return (await statusOf("h4")).datapath.peers.some(({ name, via }) => name === "h1" && via?.includes("h2"));
  };
  await until(isRelayed, { what: "h2 to relay" });
  // Without their routers both datapath processes keep their sessions.
  for (const host of ["h4", "h2"]) await lab.lab("kill", host);
  cpSync(stateOf("h4"), backup, { recursive: true });
  expect(await arrives(lab, "h4c1", "h1c1")).toBe(true);

  expect(await tries("h1", "host", "rm", h4.id, "--timeout=0")).toMatchObject(notEnforcedOn("h2"));
  await shutOut(lab, "h4c1", "h1c1", "h3c1");
  expect(await arrives(lab, "h4c1", "h2c1")).toBe(true);
  await lab.lab("start", "h2");
  for (const host of ["h1", "h3"]) await lab.lab("heal", "h4", host);
  await shutOut(lab, "h4c1", ...theirContainers);
});

test("neither a restart nor its disk from before the ejection brings it back", async () => {
  await lab.lab("start", "h4");
  await exclusion();
  await lab.lab("kill", "h4");
  await replaceState("h4", backup);
  await lab.lab("start", "h4");
  expect(await exclusion()).toContain("removed this host");
  await shutOut(lab, "h4c1", ...theirContainers);
});

test("its addresses are quarantined, and return with --now although the admin reaches no other host", async () => {
  const owner = async () => (await statusOf("h1")).ipam.owners.find(({ id }) => id === h4.id);
  expect(await owner()).toMatchObject({ removed: true });
  for (const host of ["h2", "h3"]) await lab.lab("kill", host);
  // They have not confirmed the record that `--now` signs.
  expect(await tries("h1", "host", "rm", "--now", h4.id, "--timeout=0")).toMatchObject(notEnforcedOn("h2"));
  await until(async () => (await owner()) === undefined, { what: "h1 to take the addresses" });
});

test("a new key does not get in with the old token, but with a new one", async () => {
  await weave("h4", "reset", "--force");
  const refused = await tries("h4", "launch", "--name=h4", `--join=${h4.token}`);
  expect(refused).toMatchObject({
    status: 5,
    stderr: expect.stringContaining("has expired, was removed or has already been used"),
  });
  const reason = await exclusion();
  expect(reason).toContain("has expired, was removed or has already been used");
  expect((await tries("h4", "attach", h4.container)).stderr).toContain(reason);

  await weave("h4", "join", await invite());
  await attach("h4", h4.container);
  await reach(lab, "h4c1", "h1c1");
});
