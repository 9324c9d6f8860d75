/**
 * Real routers under random faults, while all assign addresses and a container sends broadcasts. No address is forgotten or given twice,
 * no broadcast arrives twice, no process ends by itself, and afterwards the mesh is whole. WEAVE_TEST_SEED repeats the faults, though
 * not the machine's timing. WEAVE_FAULT_MINUTES sets how long they strike.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import type { DatapathView } from "../../../api/status.ts";
import { randomBelow, seededRandom, shuffled } from "../../../base/random.ts";
import { labCut, labHeal } from "../../../weave-cli/lab/link.ts";
import { describeLab } from "../../../weave-cli/lab/list.ts";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { readLab } from "../../../weave-cli/lab/state.ts";
import { AllocationLoad, expectOneRing } from "../support/allocation-load.ts";
import { meshLab } from "../support/mesh-lab.ts";
import { eventually, stepsOn } from "../support/steps.ts";

const seed = Number(process.env["WEAVE_TEST_SEED"] ?? 1);
const minutes = Number(process.env["WEAVE_FAULT_MINUTES"] ?? 3);
const random = seededRandom(seed);
const hosts = ["h1", "h2", "h3", "h4", "h5", "h6"];
// Half of the hosts use the fast path. The range is small enough that hosts ask each other for space.
const flags = ["--ipalloc-range=10.77.0.0/16", "--fast-path=trusted=10.99.0.0/30"];
const lab = meshLab({ hosts: hosts.length, ipv6: true, words: flags.map((flag) => `--flag=${flag}`) });
const { weave, statusOf, reaches } = stepsOn(lab);
const aWhile = (msMax: number) => sleep(randomBelow(random, msMax));

async function pause(pid: number | null): Promise<void> {
  process.kill(pid ?? expect.fail("no process"), "SIGSTOP");
  await aWhile(8_000);
  process.kill(pid as number, "SIGCONT");
}

async function cutBetween(side: readonly string[], other: readonly string[], oneWay = false): Promise<void> {
  const links = side.flatMap((from) => other.map((to) => ({ lab: lab.name, from, to, oneWay })));
  for (const link of links) await labCut(link);
  await aWhile(12_000);
  for (const link of links) await labHeal(link);
}

async function restartAfter(host: string, end: Promise<unknown>): Promise<void> {
  await end;
  await aWhile(3_000);
  await labStart(lab.name, host);
}

/** Each strikes `host`, and undoes itself. */
const faults: Readonly<Record<string, (host: string, others: readonly string[]) => Promise<unknown>>> = {
  "kill the router": (host) => restartAfter(host, labKill(lab.name, host, "router")),
  "weave stop": (host) => restartAfter(host, weave(host, "stop")),
  "cut the power": (host) => restartAfter(host, labKill(lab.name, host, "host")),
  "kill the datapath process": async (host) => {
    const datapath = async () => (await statusOf(host)).datapath;
    const { pid } = await datapath();
    await labKill(lab.name, host, "datapath");
    await eventually(datapath).toSatisfy((now: DatapathView) => now.running && now.pid !== pid);
  },
  "pause the router": async (host) => pause((await statusOf(host)).router.pid),
  "pause the datapath process": async (host) => pause((await statusOf(host)).datapath.pid),
  "cut one way": (host, others) => cutBetween([host], others.slice(0, 1), true),
  isolate: (host, others) => cutBetween([host], others),
  split: (host, others) => cutBetween([host, ...others.slice(0, 1)], others.slice(1)),
};

const processesOn = async (host: string) => {
  const { router, datapath } = await statusOf(host);
  return [router.pid, datapath.pid];
};

test(`${minutes} minutes of faults from seed ${seed}`, { timeout: (minutes + 6) * 60_000 }, async () => {
  const load = new AllocationLoad(new Map(hosts.map((host) => [host, lab.client(host)])), 200);
  onTestFinished(() => load.end());
  // Each container answers each broadcast that it gets. No fault strikes the processes of the sender's host.
  const answerBroadcasts = (host: string) =>
    lab.ok(`${host}c1`, "sysctl", "-w", "net.ipv4.icmp_echo_ignore_broadcasts=0");
  const broadcasts = lab.start("h2c1", "ping", "-n", "-b", "-i0.1", "-Iethwe", "255.255.255.255");
  const victims = hosts.filter((host) => host !== "h2");

  for (const end = Date.now() + minutes * 60_000; Date.now() < end;) {
    await Promise.all(hosts.map(answerBroadcasts));
    // Two at a time, on different hosts.
    const struck = shuffled(random, victims).slice(0, 2);
    const spared = hosts.filter((host) => !struck.includes(host));
    const before = await Promise.all(spared.map(processesOn));
    const drawn = shuffled(random, Object.entries(faults));
    const journal = struck.map((host, at) => `${drawn[at]?.[0]}: ${host}`).join(", ");
    await Promise.all(struck.map(async (host, at) => drawn[at]?.[1](host, shuffled(random, spared))));
    for (const host of struck) await load.check(host);
    expect(load.violations.slice(0, 10), journal).toEqual([]);
    expect(await Promise.all(spared.map(processesOn)), journal).toEqual(before);
  }

  await load.end();
  await expectOneRing(lab, hosts);
  for (const host of hosts) {
    await load.check(host);
    expect(load.answers.get(host)).toBeGreaterThan(20 * minutes);
  }
  expect(load.violations.slice(0, 10)).toEqual([]);
  const containers = (await describeLab(await readLab(lab.name))).hosts.flatMap((host) => host.containers);
  for (const { name } of containers)
    for (const { addresses, ipv6 } of containers) for (const to of [...addresses, ...ipv6]) await reaches(name, to);
  const answers = broadcasts.stdout().match(/from \S+ icmp_seq=\d+/g) ?? [];
  expect(answers.length).toBeGreaterThan(500 * minutes);
  expect(answers.length).toBe(new Set(answers).size);
});
