/**
 * The budgets of idle hosts: wake-ups, and traffic, which users pay for on mobile links and in clouds.
 * The kernel counts what all hosts
 * send, with IP headers. A mesh that is still settling, or a busy machine, only adds traffic. So the test waits for a period that
 * is within the budget, and a router that sends more at rest never has one.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import { processesOf } from "../../../weave-cli/lab/host-process.ts";
import { hostNamed, readLab } from "../../../weave-cli/lab/state.ts";
import { underlayInterface } from "../../../weave-cli/lab/underlay.ts";
import { mainThreadWakeUpsOf } from "../../bench/process-usage.ts";
import { isFull } from "../support/container-lab.ts";
import { type MeshLab, meshLab } from "../support/mesh-lab.ts";

/** Bytes on control connections (TCP) and in datagrams (UDP). */
type Bytes = Readonly<Record<"tcp" | "udp", number>>;

/** What a host may send to each of its peers in a minute: a tenth more than it does. */
const budget: Bytes = { tcp: 345, udp: 195 };
/** A mesh that sends less than this share of the budget has lost a link, or the budget must be lowered. */
const leastShare = 0.7;
/** The interval of pings on an idle connection, so that each period has the same number of them. */
const sampleEveryMs = 25_000;
const samplesInPeriod = 4;
/** The NAT keepalive takes about five minutes to reach its longest interval (datapath/nat-keepalive.ts). */
const timeoutMs = 600_000;

const counters = `table inet idle {
  counter tcp_bytes {}; counter udp_bytes {}
  chain sent {
    type filter hook postrouting priority 1000
    oifname ${underlayInterface} meta l4proto tcp counter name tcp_bytes
    oifname ${underlayInterface} meta l4proto udp counter name udp_bytes
  }
}`;

interface Sample extends Bytes {
  readonly atMs: number;
}

/** The sums of all hosts. */
async function sampleOf(lab: MeshLab): Promise<Sample> {
  const began = performance.now();
  const lists = await Promise.all(
    lab.view().hosts.map(({ name }) => lab.ok(name, "nft", "list counters table inet idle")),
  );
  const sum = (protocol: keyof Bytes) => {
    const bytes = new RegExp(`${protocol}_bytes \\{\\s+packets \\d+ bytes (\\d+)`);
    return lists.reduce((total, list) => total + Number(bytes.exec(list)?.[1]), 0);
  };
  return { atMs: (began + performance.now()) / 2, tcp: sum("tcp"), udp: sum("udp") };
}

/** Bytes a minute from one host to one peer, in the first period that is within the budget, or else in the last one. */
async function idleRate(lab: MeshLab): Promise<Bytes> {
  const { hosts } = lab.view();
  for (const { name } of hosts) await lab.ok(name, "nft", counters);
  const pairs = hosts.length * (hosts.length - 1);
  const samples: Sample[] = [];
  const began = performance.now();
  for (;;) {
    await sleep(Math.max(0, began + samples.length * sampleEveryMs - performance.now()));
    const last = await sampleOf(lab);
    samples.push(last);
    const first = samples.at(-1 - samplesInPeriod);
    if (first === undefined) continue;
    const minutes = (last.atMs - first.atMs) / 60_000;
    const rateOf = (protocol: keyof Bytes) => Math.round((last[protocol] - first[protocol]) / pairs / minutes);
    const rate = { tcp: rateOf("tcp"), udp: rateOf("udp") };
    if ((rate.tcp <= budget.tcp && rate.udp <= budget.udp) || last.atMs > began + timeoutMs) return rate;
  }
}

/**
 * How often the main threads of a host's router and datapath process may wake up in a minute, with two peers. The
 * datapath's main thread wakes for each report. One poll each second exceeds the budget.
 */
const wakeUpBudget = { router: 150, datapath: 25 } as const;

/** The wake-ups in a minute of one process of h1, in the first period that is within the budget, or else in the last one. */
async function idleWakeUps(lab: MeshLab, role: keyof typeof wakeUpBudget): Promise<number> {
  const [process] = await processesOf(hostNamed(await readLab(lab.name), "h1"), role);
  const count = () => mainThreadWakeUpsOf(process?.pid ?? expect.fail(`h1 has no ${role} process`));
  for (const began = performance.now(); ;) {
    const [before, since] = [count(), performance.now()];
    await sleep(sampleEveryMs);
    const rate = (60_000 * (count() - before)) / (performance.now() - since);
    if (rate <= wakeUpBudget[role] || performance.now() > began + timeoutMs) return rate;
  }
}

describe.concurrent.each(isFull ? [3, 20] : [3])("%i idle hosts", (hosts) => {
  const lab = meshLab({ hosts, containers: 0 });

  test("send no more than the budget to each peer", { timeout: 2 * timeoutMs }, async () => {
    const rate = await idleRate(lab);
    for (const protocol of ["tcp", "udp"] as const) {
      const what = `${protocol} bytes a minute to each peer`;
      expect(rate[protocol], what).toBeLessThanOrEqual(budget[protocol]);
      expect(rate[protocol], what).toBeGreaterThan(leastShare * budget[protocol]);
    }
  });

  if (hosts === 3)
    test("wake up no more often than the budget, and are still ready", { timeout: 2 * timeoutMs }, async () => {
      for (const role of ["datapath", "router"] as const)
        expect(await idleWakeUps(lab, role), role).toBeLessThanOrEqual(wakeUpBudget[role]);
      // An idle datapath process reports so rarely that it would count as hung, unless the router asks it.
      for (let second = 0; second < 6; second++, await sleep(1_000))
        expect((await lab.client("h1").call("GET /v1/ready")).checks.filter(({ ok }) => !ok)).toEqual([]);
    });
});
