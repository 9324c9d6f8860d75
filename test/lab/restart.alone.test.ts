/**
 * A router's death is not its host's: 3 hosts, encrypted, 100 packets a second of ping between all pairs of containers
 * while each router in turn is killed and started again 10 s later; none is lost on any side. The datapath process's
 * death does interrupt traffic: its router restarts it, with a loss that is bounded and printed.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { meshLab, until } from "./mesh-lab.ts";
import { longestGapMs, pingAllPairs, stopPings } from "./ping-stream.ts";

const lab = meshLab({ hosts: 3 });
const hosts = ["h1", "h2", "h3"];
const downMs = 10_000;
/** Three times the promised time for traffic to resume. */
const outageMsMax = 3 * 3_000;

// Uses the API: starting the command again and again would take the processor from the routers under test.
const datapathOf = async (host: string) =>
  lab
    .client(host)
    .call("GET /v1/status")
    .then(({ datapath }) => datapath);

async function neighboursOf(host: string): Promise<number> {
  const connections = await lab
    .client(host)
    .call("GET /v1/status")
    .then(
      ({ connections }) => connections,
      () => [],
    );
  return connections.filter(({ state }) => state === "established").length;
}

const allConnected = () =>
  until(async () => (await Promise.all(hosts.map(neighboursOf))).every((count) => count === hosts.length - 1), {
    what: "all routers to be connected",
  });

test("no ping is lost while each of 3 routers is killed and started again 10 s later", async () => {
  const pings = await pingAllPairs(lab);
  for (const host of hosts) {
    const other = lab.client(host === "h1" ? "h2" : "h1");
    const killedAt = performance.now();
    await lab.lab("kill", host);
    // Its peers notice, and keep their state for it.
    const isStale = async () =>
      (await other.call("GET /v1/status")).peers.some(({ name, stale }) => name === host && stale);
    await until(isStale, { what: `${host} to be stale` });
    await sleep(downMs - (performance.now() - killedAt));
    await lab.lab("start", host);
    await allConnected();
  }
  const counts = await stopPings(pings);
  // They ran all the time; fewer than 100 a second where the machine is busy.
  expect(Math.min(...counts.map(({ sent }) => sent))).toBeGreaterThan(hosts.length * (downMs / 1_000) * 25);
  expect(counts.filter(({ lost }) => lost.length > 0)).toEqual([]);
});

test("a killed datapath process is mended by its router, after a loss that is bounded", async () => {
  const before = await datapathOf("h2");
  const pings = await pingAllPairs(lab);
  await lab.lab("kill", "h2", "--datapath");
  await until(async () => (await datapathOf("h2")).starts === before.starts + 1, { what: "another datapath process" });
  await sleep(2_000);
  const counts = await stopPings(pings);
  for (const count of counts) {
    const gapMs = longestGapMs(count);
    console.info(`${count.pair}: ${count.lost.length} of ${count.sent} lost, the longest gap ${gapMs} ms`);
    // Traffic between others does not notice.
    if (!count.pair.includes("h2")) expect(count.lost).toEqual([]);
    else expect(gapMs).toBeLessThan(outageMsMax);
    expect(count.lost.at(-1) ?? 0, `${count.pair} goes on at the end`).toBeLessThan(count.sent - 50);
  }
  expect((await datapathOf("h2")).pid).not.toBe(before.pid);
  await allConnected();
});
