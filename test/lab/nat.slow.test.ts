/**
 * The lab's NATs, without routers: each kind behaves as it claims, on real sockets, also after moves and power cuts;
 * nothing is left behind. And hosts that move, with and without a NAT.
 */
import { readdir } from "node:fs/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { buildLab } from "../../weave-cli/lab/build.ts";
import { labDown } from "../../weave-cli/lab/down.ts";
import { labRun } from "../../weave-cli/lab/exec.ts";
import { type NatKind, natKinds } from "../../weave-cli/lab/nat.ts";
import { labKill } from "../../weave-cli/lab/power.ts";
import { labRoam } from "../../weave-cli/lab/roam.ts";
import { hostNamed, hostsOf, type Lab, readLab } from "../../weave-cli/lab/state.ts";
import { powerOn } from "../../weave-cli/lab/virtual-host.ts";
import { behaviourOf, probeNats } from "./nat-probe.ts";

const name = `wt${process.pid}-nat`;
const hostOf = (kind: NatKind) => `h${natKinds.indexOf(kind) + 1}`;
const nats = Object.fromEntries(natKinds.map((kind) => [hostOf(kind), kind]));
const program = new URL("nat-program.ts", import.meta.url).pathname;
let lab: Lab;

const inside = (member: string, command: string, ...args: string[]) =>
  labRun({ lab: name, member, command, args }, { timeoutMs: 60_000 });
const reaches = async (from: string, address: string) =>
  (await inside(from, "ping", "-n", "-c1", "-W0.3", address)).status === 0;

beforeAll(async () => {
  lab = await buildLab({ name, hosts: natKinds.length, containers: 0, topology: "full", encrypt: true, nats });
});

afterAll(async () => {
  await labDown(name);
  expect((await readdir("/run/netns")).filter((netns) => netns.startsWith(`wl-${name}-`))).toEqual([]);
});

test("each kind behaves as it claims", async () => {
  const found = await probeNats(lab, hostsOf(lab));
  const byKind = Object.fromEntries([...found].map(([host, behaviour]) => [host.nat, behaviour]));
  expect(byKind).toEqual(behaviourOf);
});

// 9001 is let in by a full cone alone: a flow that began outside must move as well.
test.each([
  ["full-cone", "9001"],
  ["double", "9000"],
] as const)("a host behind a %s NAT moves under its traffic, and notices nothing", async (kind, port) => {
  const host = hostNamed(await readLab(name), hostOf(kind));
  const server = hostNamed(await readLab(name), hostOf("none")).address;
  const own = () => inside(host.name, "ip", "-4", "-o", "address", "show", "dev", "eth0");
  const before = await own();
  const heard = async (...ports: string[]) =>
    (await inside(hostOf("none"), process.execPath, program, "listen", ...ports)).stdout;
  const talking = inside(host.name, process.execPath, program, "talk", server, "9000", "2");
  const moving = async () => {
    expect(await heard("9000", port)).toBe(host.address);
    const move = await labRoam(name, host.name);
    expect(move).toEqual({ host: host.name, from: host.address, to: `10.99.${host.moves + 1}.${host.number}` });
    expect(await heard(port, port)).toBe(move.to);
  };
  await Promise.all([talking, moving()]);
  expect(await own()).toEqual(before);
});

test("a host that was powered off comes back where it was, with its NAT", async () => {
  await labKill(name, hostOf("double"), "host");
  const now = await readLab(name);
  const host = hostNamed(now, hostOf("double"));
  await powerOn(now, host);
  expect((await probeNats(now, [host])).get(host)).toEqual(behaviourOf.double);
  expect((await labRoam(name, host.name)).from).toBe(host.address);
});

test("a public host moves: to another address, and to one family alone", async () => {
  const [host, other] = [hostOf("none"), hostOf("port-restricted")];
  const { from, to } = await labRoam(name, host, { gapMs: 50 });
  expect([await reaches(other, from), await reaches(other, to)]).toEqual([false, true]);
  expect((await inside(other, "getent", "hosts", host)).stdout).toContain(to);
  const ipv6 = await labRoam(name, host, { family: "ipv6" });
  expect(ipv6).toMatchObject({ from: to, to: expect.stringMatching(/^fd99::/) });
  expect((await inside(host, "ip", "-4", "-o", "address", "show", "dev", "eth0")).stdout).toBe("");
  expect(await reaches(other, to)).toBe(false);
  expect(await reaches(other, (await labRoam(name, host, { family: "both" })).to)).toBe(true);
  await expect(labRoam(name, other, { family: "ipv6" })).rejects.toMatchObject({ code: "LAB_INVALID_ARGUMENT" });
});

test("a mapping that is not used is forgotten in the time that is given", async () => {
  const small = `${name}-t`;
  const nats = { h2: "port-restricted", h3: "full-cone" } as const;
  const asked = { name: small, hosts: 3, containers: 0, topology: "full", encrypt: true, nats } as const;
  await buildLab({ ...asked, natTimeoutSeconds: 1 });
  const answersTo = async (host: string, port: string) => {
    const run = (member: string, ...args: string[]) =>
      labRun({ lab: small, member, command: process.execPath, args: [program, ...args] }, { timeoutMs: 60_000 });
    const twice = run("h1", "answer-twice", port, "1500");
    return (await Promise.all([run(host, "ask", "10.99.0.1", port, "2000"), twice]))[0].stdout;
  };
  try {
    expect(await Promise.all([answersTo("h2", "9002"), answersTo("h3", "9003")])).toEqual(["1", "1"]);
  } finally {
    await labDown(small);
  }
});
