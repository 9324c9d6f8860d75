/**
 * Hosts that do not reach each other directly. On a line h1 - h2 - h3 traffic between the ends relays through h2 and a
 * broadcast arrives once; while links flap it may get lost but never arrives twice, on a line and on a triangle, where
 * it can come by two ways. Cutting h2 off loses the traffic; healing brings it back within 5 seconds (seen: 0.4 to 2.2).
 */
import { execPath } from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import type { ConnectionView, DatapathView } from "../../api/status.ts";
import { type LabProgram, type MeshLab, meshLab, until } from "./mesh-lab.ts";

const program = fileURLToPath(new URL("broadcast-program.ts", import.meta.url));
/** Three times the promised time. */
const restoredMsMax = 15_000;

describe("a line of 3 hosts", () => {
  const lab = meshLab({ hosts: 3, topology: "line" });
  const datapath = (host: string) => lab.json<DatapathView>(host, "status", "datapath");

  test("traffic between its ends relays through the middle, and status says so", async () => {
    await lab.ok("h1c1", "ping", "-n", "-c1", "-W5", lab.address("h3c1"));
    const before = (await datapath("h2")).totals["relayed"] ?? 0;
    await lab.ok("h1c1", "ping", "-n", "-c20", "-i0.05", "-W5", lab.address("h3c1"));
    // There and back.
    await expect
      .poll(async () => ((await datapath("h2")).totals["relayed"] ?? 0) - before, { timeout: 10_000 })
      .toBeGreaterThanOrEqual(40);
    const toH3 = (await datapath("h1")).peers.find((peer) => peer.name === "h3");
    expect(toH3).toMatchObject({ path: "relay", via: "h2" });
    expect(await lab.ok("h1", "weave", "status", "datapath")).toMatch(/h3 +relayed via h2/);
    expect((await lab.exec("h1", "ping", "-n", "-c1", "-W1", "10.99.0.3")).status).toBe(1);
  });

  test("a broadcast arrives once", async () => {
    const receivers = await receiveAt(lab, ["h2c1", "h3c1"]);
    await lab.ok("h1c1", execPath, program, "send", "200", "5");
    const all = Array.from({ length: 200 }, (_, number) => number);
    await until(async () => receivers.every((one) => numbersOf(one).includes(199)), { what: "the last broadcast" });
    // A duplicate would arrive late.
    await sleep(500);
    for (const receiver of receivers) expect(inOrder(numbersOf(receiver))).toEqual(all);
    await Promise.all(receivers.map((one) => one.stop()));
  });

  test("while links flap a broadcast never arrives twice", async () => {
    await neverTwice(lab, async (arriving) => {
      for (const [from, to, cutMs] of [
        ["h1", "h2", 100],
        ["h2", "h3", 100],
        ["h1", "h2", 2_500],
      ] as const) {
        await lab.lab("cut", from, to);
        await sleep(cutMs);
        await lab.lab("heal", from, to);
        await arriving(`after ${from} - ${to} was cut for ${cutMs} ms`);
      }
    });
  });

  test("cutting h2 off loses the traffic, healing restores it", async () => {
    const restoredMs = await outage(lab, {
      begin: () => both((from, to) => lab.lab("cut", from, to)),
      end: () => both((from, to) => lab.lab("heal", from, to)),
    });
    console.log(`restored ${restoredMs.toFixed(0)} ms after healing`);
  });

  test("a power cut of h2 loses the traffic, its start restores it", async () => {
    const restoredMs = await outage(lab, {
      begin: () => lab.lab("kill", "h2", "--host"),
      end: () => lab.lab("start", "h2"),
    });
    console.log(`restored ${restoredMs.toFixed(0)} ms after h2 was up`);
  });
});

describe("a triangle of 3 hosts", () => {
  const lab = meshLab({ hosts: 3 });

  // Cut one way only, so that h3 still hears h1 directly when h2 begins to relay: then both paths carry h1's frames.
  test("while the ways around change a broadcast never arrives twice", async () => {
    const connectionToH3 = async () => {
      const connections = await lab.json<ConnectionView[]>("h1", "status", "connections");
      return connections.find((one) => one.name === "h3" && one.state === "established");
    };
    await neverTwice(lab, async (arriving) => {
      await lab.lab("cut", "h3", "h1", "--one-way");
      await until(async () => (await connectionToH3()) === undefined, { what: "h1 to miss h3" });
      await arriving("while h3 is not heard");
      await lab.lab("heal", "h3", "h1");
      await until(connectionToH3, { what: "h1 to be connected to h3" });
      await arriving("after that");
      await lab.lab("kill", "h2");
      await arriving("while the router of h2 is dead");
      await lab.lab("start", "h2");
      await arriving("after its start");
    });
  });
});

const both = async (change: (from: string, to: string) => Promise<unknown>) => {
  await change("h1", "h2");
  await change("h2", "h3");
};

async function receiveAt(lab: MeshLab, containers: readonly string[]): Promise<readonly LabProgram[]> {
  const receivers = containers.map((container) => lab.start(container, execPath, program, "receive"));
  await Promise.all(receivers.map((receiver) => receiver.printed("ready")));
  return receivers;
}

const numbersOf = (receiver: LabProgram) => receiver.stdout().split("\n").slice(1, -1).map(Number);
const inOrder = (numbers: readonly number[]) => numbers.toSorted((a, b) => a - b);
const twice = (numbers: readonly number[]) => {
  const seen = new Set<number>();
  return numbers.filter((number) => seen.size === seen.add(number).size);
};

/** Sends numbered broadcasts from h1c1 while `disturb` goes on, which can wait until some more have arrived. */
async function neverTwice(
  lab: MeshLab,
  disturb: (arriving: (when: string) => Promise<void>) => Promise<void>,
): Promise<void> {
  const receivers = await receiveAt(lab, ["h2c1", "h3c1"]);
  const sender = lab.start("h1c1", execPath, program, "send", "100000", "1");
  const arriving = async (when: string) => {
    const seen = receivers.map((one) => numbersOf(one).length);
    const isMore = () => receivers.every((one, at) => numbersOf(one).length > (seen[at] ?? 0) + 50);
    await until(async () => isMore(), { what: `broadcasts to arrive ${when}` });
  };
  await arriving("at first");
  await disturb(arriving);
  await sender.stop();
  // A duplicate would arrive late.
  await sleep(500);
  for (const receiver of receivers) expect(twice(numbersOf(receiver))).toEqual([]);
  await Promise.all(receivers.map((one) => one.stop()));
}

/**
 * Pings from h1c1 to h3c1 without a pause, begins the outage, sees that nothing passes, ends it, and returns after how
 * long the next answer came, in ms from when `end` was through.
 */
async function outage(
  lab: MeshLab,
  { begin, end }: { readonly begin: () => Promise<unknown>; readonly end: () => Promise<unknown> },
): Promise<number> {
  const ping = lab.start("h1c1", "ping", "-n", "-i0.1", lab.address("h3c1"));
  const answers = () => ping.stdout().split("bytes from").length - 1;
  await until(async () => answers() > 5, { what: "answers before the outage" });
  await begin();
  // One that is on its way may still arrive.
  await sleep(1_000);
  const before = answers();
  await sleep(2_000);
  expect(answers()).toBe(before);
  await end();
  const endedAt = performance.now();
  await until(async () => answers() > before, {
    what: "an answer after the outage",
    timeoutMs: restoredMsMax,
    everyMs: 20,
  });
  const restoredMs = performance.now() - endedAt;
  await ping.stop("SIGINT");
  return restoredMs;
}
