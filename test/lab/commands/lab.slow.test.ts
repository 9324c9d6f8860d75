/** The promises of `weave lab` that no journey shows by using it: hosts are apart from the machine, and nothing is left behind. */

import { spawn } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { afterEach, expect, onTestFinished, test } from "vitest";
import { run } from "../../../host/run.ts";
import { buildLab } from "../../../weave-cli/lab/build.ts";
import { labDown } from "../../../weave-cli/lab/down.ts";
import { labExec, labRun } from "../../../weave-cli/lab/exec.ts";
import { labCut, labSetLine } from "../../../weave-cli/lab/link.ts";
import { commandLineOf, isLabProcessAlive, killAndWait, recordOf } from "../../../weave-cli/lab/process.ts";
import { hostNamed, isNetnsOf, labDirectory, labNames, readHolder } from "../../../weave-cli/lab/state.ts";
import { labUp } from "../../../weave-cli/lab/up.ts";
import { programOf, until, weave } from "../support/mesh-lab.ts";
import { underlayOf } from "../support/steps.ts";

const name = `wt${process.pid}`;
const request = { name, hosts: 2, containers: 1, topology: "full", encrypt: true } as const;
const inside = (member: string, command: string, ...args: string[]) =>
  labRun({ lab: name, member, command, args }, { timeoutMs: 60_000 });

function expectNothingLeft(): void {
  expect(readdirSync("/run/netns").filter((netns) => isNetnsOf(name, netns))).toEqual([]);
  expect(existsSync(labDirectory(name))).toBe(false);
}
afterEach(() => labDown(name).then(expectNothingLeft));

test("a host has a name, a machine id and places of its own, and none of them shows outside", async () => {
  await buildLab(request);
  expect((await inside("h1", "hostname")).stdout).toBe("h1\n");
  const ids = await Promise.all(
    ["h1", "h2"].map(async (host) => (await inside(host, "cat", "/etc/machine-id")).stdout),
  );
  expect(ids[0]).not.toBe(ids[1]);
  await inside("h1", "touch", "/run/weave/mark", "/var/lib/weave/mark", "/etc/weave/mark");
  expect((await inside("h1", "ls", "/run/weave")).stdout).toBe("mark\n");
  expect((await inside("h2", "ls", "/run/weave")).stdout).toBe("");
  for (const place of ["/run/weave", "/var/lib/weave", "/etc/weave"]) expect(existsSync(`${place}/mark`)).toBe(false);
  expect((await readFile("/proc/self/mountinfo", "utf8")).includes(labDirectory(name))).toBe(false);
});

test("exec passes exit status, input, output and signals through", async () => {
  await buildLab(request);
  expect(await labExec({ lab: name, member: "h1", command: "sh", args: ["-c", "exit 7"] })).toBe(7);
  expect(await labExec({ lab: name, member: "h1c1", command: "sh", args: ["-c", "kill -TERM $$"] })).toBe(143);
  expect((await inside("h1", "wt-no-such-program")).status).toBe(127);
  const echoed = await labRun({ lab: name, member: "h2c1", command: "cat", args: [] }, { input: "a\0b" });
  expect(echoed.stdout).toBe("a\0b");
  expect((await inside("h2c1", "ip", "-br", "link")).stdout).not.toContain("eth0");
  await expect(inside("h9", "true")).rejects.toMatchObject({ code: "LAB_MEMBER_UNKNOWN" });
  await expect(inside("h1c9", "true")).rejects.toMatchObject({ code: "LAB_MEMBER_UNKNOWN" });
  const script = "trap 'exit 9' TERM; pwd; while :; do sleep 0.05; done";
  const caller = spawn(weave, ["lab", "exec", "--name", name, "h1", "--", "sh", "-c", script]);
  const program = programOf(caller, "exec");
  await program.printed(`${process.cwd()}\n`);
  await program.stop();
  expect(await program.ended).toBe(9);
});

test("a link is cut in one direction, and a missing one cannot be cut", async () => {
  await buildLab({ ...request, hosts: 3, topology: "line" });
  const pings = async (from: string, to: string) =>
    (await inside(from, "ping", "-c1", "-W1", underlayOf(to))).status === 0;
  const requestsAt = async (host: string) =>
    /IcmpInEchos +(\d+)/.exec((await inside(host, "nstat", "-asz", "IcmpInEchos")).stdout)?.[1];
  expect([await pings("h1", "h2"), await pings("h1", "h3")]).toEqual([true, false]);
  await labCut({ lab: name, from: "h1", to: "h2", oneWay: true });
  expect(await Promise.all([pings("h1", "h2"), pings("h2", "h1")])).toEqual([false, false]);
  expect([await requestsAt("h1"), await requestsAt("h2")]).toEqual(["1", "1"]);
  await expect(labCut({ lab: name, from: "h1", to: "h3", oneWay: false })).rejects.toMatchObject({
    code: "LAB_LINK_ABSENT",
  });
});

test("down ends all processes, also when files and holders were lost before, and a second down finds nothing", async () => {
  const built = await buildLab(request);
  await expect(buildLab(request)).rejects.toMatchObject({ code: "LAB_EXISTS" });
  await labSetLine({ lab: name, from: "h1", to: "h2", oneWay: false }, { delayUs: 1 });
  const holder = await readHolder(hostNamed(built, "h1"));
  process.kill(holder!.pid, "SIGKILL");
  await rm(`${labDirectory(name)}/lab.json`);
  await rm(`${labDirectory(name)}/h2/holder.json`);
  await mkdir(`${labDirectory(name)}/h9`);
  await writeFile(`${labDirectory(name)}/h9/holder.json`, "null");
  expect([await labDown(name), await labDown(name)]).toEqual([true, false]);
  const pids = readdirSync("/proc").filter((pid) => /^\d+$/.test(pid));
  const commandLines = await Promise.all(pids.map((pid) => commandLineOf(Number(pid))));
  expect(commandLines.filter((words) => words.join().includes(`${labDirectory(name)}/`))).toEqual([]);
});

test("down ends a runtime's container, which has left the host's namespaces", async () => {
  await buildLab(request);
  const runtime = "unshare --net --mount sh -c 'echo $$; exec sleep 300' & wait";
  const program = programOf(spawn(weave, ["lab", "exec", "--name", name, "h1", "--", "sh", "-c", runtime]), "exec");
  await program.printed("\n");
  const container = (await recordOf(Number(program.stdout())))!;
  onTestFinished(() => killAndWait([container]));
  await labDown(name);
  expect(await isLabProcessAlive(container)).toBe(false);
});

test.each([50, 200])("a lab that is given up after %i ms leaves nothing", async (afterMs) => {
  await expect(labUp({ ...request, signal: AbortSignal.timeout(afterMs) })).rejects.toMatchObject({
    name: "TimeoutError",
  });
  expectNothingLeft();
});

test("a lab that does not come up says why, and is taken down again", async () => {
  const failing = labUp({ ...request, launchFlags: ["--mtu=1"] });
  await expect(failing).rejects.toMatchObject({ code: "LAB_NOT_READY", message: expect.stringContaining("mtu") });
  expectNothingLeft();
});

test("a lab replaces the namespaces that an earlier one left", async () => {
  await buildLab(request);
  await rm(labDirectory(name), { recursive: true });
  await buildLab(request);
});

test("a process that has taken a dead one's number is not mistaken for it", async () => {
  const own = await recordOf(process.pid);
  expect(await isLabProcessAlive(own!)).toBe(true);
  expect(await isLabProcessAlive({ pid: process.pid, startTime: own!.startTime - 1 })).toBe(false);
});

test("the demonstration shows a direct path, a relayed one, a new name without the server, and leaves nothing", async () => {
  const { stdout } = await run(weave, ["lab", "--name", name], { timeoutMs: 120_000 });
  expect(stdout).toMatch(/bytes from.*\nh3 +\S+ +direct .*is now cut.*bytes from.*\nh3 +\S+ +relayed via h1 /s);
  expect(stdout).toMatch(/h1 loses power.*ping web\n\d+ bytes from/s);
  expect(await labNames()).not.toContain(name);
});

test.each([
  ["the demonstration", [], "creating 3 hosts", "SIGINT", 130],
  ["the demonstration", [], "starting routers", "SIGTERM", 143],
  ["the demonstration", [], "lab wt", "SIGINT", 130],
  ["lab up", ["up"], "waiting for connections", "SIGINT", 130],
] as const)("%s %j, interrupted at '%s' by %s, leaves nothing", async (_, words, after, signal, status) => {
  const child = spawn(weave, ["lab", ...words, "--name", name]);
  const program = programOf(child, "weave lab");
  await until(async () => (program.stdout() + program.stderr()).includes(after), { what: after, everyMs: 1 });
  child.kill(signal);
  // An impatient user.
  setTimeout(() => child.kill(signal), 100);
  expect(await program.ended).toBe(status);
  expect(readdirSync("/run/netns").filter((netns) => isNetnsOf(name, netns))).toEqual([]);
  expect(await labNames()).not.toContain(name);
});
