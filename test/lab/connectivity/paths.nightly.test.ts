/**
 * Each case of datapath/native/paths/path-histories.test.ts once with real packets. The round trip between h2 and h3 is 20 ms directly, and
 * 40 ms through h1.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { beforeAll, describe, expect, test } from "vitest";
import { type MeshLab, meshLab, until } from "../support/mesh-lab.ts";

const tenMinutesMs = 600_000;

function triangle(): MeshLab {
  const lab = meshLab({ hosts: 3, words: ["--layout=h1=two-cards"] });
  beforeAll(async () => {
    for (const pair of ["h1 h2", "h1 h3", "h2 h3"]) await lab.lab("delay", ...pair.split(" "), "10ms");
  });
  return lab;
}

async function pathToH3(lab: MeshLab): Promise<string | undefined> {
  return (await lab.client("h2").call("GET /v1/status")).datapath.peers.find(({ name }) => name === "h3")?.path;
}

/** Watches h2's path to h3 for ten minutes. */
async function expectCalm(lab: MeshLab): Promise<void> {
  const taken: (string | undefined)[] = ["sleeve"];
  for (const end = performance.now() + tenMinutesMs; performance.now() < end; await sleep(1_000)) {
    const path = await pathToH3(lab);
    if (path !== taken.at(-1)) taken.push(path);
  }
  console.log(`paths taken: ${taken.join(", ")}`);
  expect([["sleeve"], ["sleeve", "relay", "sleeve"]]).toContainEqual(taken);
}

async function startPings(lab: MeshLab): Promise<void> {
  await lab.start("h2c1", "ping", "-i", "0.2", lab.address("h3c1")).printed("bytes from");
  await until(async () => (await pathToH3(lab)) === "sleeve", { what: "the direct path" });
}

describe.concurrent("a slower relay", () => {
  const [lossy, shared, saturated] = [triangle(), triangle(), triangle()];

  test("takes the traffic of a direct path that loses 10 %", async () => {
    await startPings(lossy);
    await lossy.lab("loss", "h2", "h3", "10%");
    const began = performance.now();
    await until(async () => (await pathToH3(lossy)) === "relay", { what: "the relay", everyMs: 500 });
    console.log(`left after ${Math.round((performance.now() - began) / 1_000)} s`);
    expect(await lossy.ok("h2", "weave", "trace", "h3")).toMatch(/direct +avoided/);
  });

  test("is not kept if both paths lose 2 %", { timeout: 2 * tenMinutesMs }, async () => {
    await startPings(shared);
    for (const host of ["h1", "h3"]) await shared.lab("loss", "h2", host, "2%");
    await expectCalm(shared);
  });

  test("is not kept if our own TCP saturates the direct path", { timeout: 2 * tenMinutesMs }, async () => {
    await startPings(saturated);
    for (const host of ["h1", "h3"]) await saturated.lab("rate", "h2", host, "5mbit");
    await saturated.start("h3c1", "iperf3", "--server", "--forceflush").printed("listening");
    await saturated
      .start("h2c1", "iperf3", "--client", saturated.address("h3c1"), "--time", "900", "--forceflush")
      .printed("sec");
    await expectCalm(saturated);
  });
});
