/** Commands over a very slow link, and a host that falls silent in an idle mesh (decision 0089). */
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import { linkLocalAddress } from "../../host/bridge.ts";
import { meshLab, until } from "./mesh-lab.ts";

describe("with a round trip of 5 s", () => {
  const lab = meshLab({ hosts: 2 });

  test("a host joins, gets an address, and traces a container by its name", async () => {
    await lab.ok("h2", "weave", "reset", "--force");
    await lab.ok("h1", "weave", "host", "rm", "h2");
    const { token } = await lab.json<{ token: string }>("h1", "invite");
    await lab.lab("delay", "h1", "h2", "2500ms");
    await lab.ok("h2", "weave", "join", "--name=far", token);
    expect(await lab.ok("h2", "weave", "expose")).toMatch(/^10\./);
    await until(async () => (await lab.exec("h2", "weave", "trace", "h1")).status === 0, { what: "a path" });
    expect(await lab.exec("h2", "weave", "trace", "h1c1")).toMatchObject({ status: 0 });
    expect(await lab.ok("h2", "weave", "status")).toMatch(/h1 .*direct/);
    expect(await lab.ok("h2", "weave", "ps", "--all")).toContain("h1c1");
    expect(await lab.exec("h2", "weave", "doctor")).toMatchObject({
      status: 0,
      stdout: expect.not.stringContaining("cannot be dialled"),
    });
    const { events } = await lab.client("h2").call("GET /v1/report");
    expect([events["connection-up"], events["connection-down"]]).toEqual([1, undefined]);
  });
});

describe("in an idle mesh", () => {
  const lab = meshLab({ hosts: 3, topology: "line" });

  test("a question for a name tests the way to its host", async () => {
    const connections = async () =>
      (await lab.client("h2").call("GET /v1/status")).connections.filter(({ state }) => state === "established").length;
    const ask = async () =>
      expect(await lab.ok("h1c1", "dig", "+short", `@${linkLocalAddress}`, "h3c1")).toContain(lab.address("h3c1"));
    await sleep(25_000);
    // The next answer comes from the cache.
    await ask();
    await sleep(3_000);
    // Its datapath still answers, so nothing else shows the failure.
    const { pid } = (await lab.client("h3").call("GET /v1/status")).router;
    process.kill(pid, "SIGSTOP");
    try {
      await sleep(11_000);
      expect(await connections()).toBe(2);
      await ask();
      await until(async () => (await connections()) === 1, { what: "h2 to drop h3", timeoutMs: 15_000, everyMs: 500 });
    } finally {
      process.kill(pid, "SIGCONT");
    }
  });
});

describe("the first command after a silent death", () => {
  const lab = meshLab({ hosts: 3 });

  /** Unlike a killed process, a stopped one does not close its connections. */
  async function freeze(host: string): Promise<Disposable> {
    const { router, datapath } = await lab.client(host).call("GET /v1/status");
    const signal = (name: string) => [router.pid, datapath.pid as number].map((pid) => process.kill(pid, name));
    signal("SIGSTOP");
    return { [Symbol.dispose]: () => void signal("SIGCONT") };
  }

  test("shows that the host is down", async () => {
    expect(await lab.ok("h1", "weave", "status")).toMatch(/h3 .*direct/);
    using _h3 = await freeze("h3");
    expect(await lab.ok("h1", "weave", "status")).toMatch(/h3 .*down/);
  });
});

describe.each([
  ["on the fast path", "h2", []],
  ["on the TCP fallback", "h1", ["--nat=h3=udp-blocked"]],
  ["behind a relay", "h2", ["--nat=h2=symmetric,h3=symmetric"]],
])("a host with traffic %s", (where, sender, words) => {
  const lab = meshLab({ hosts: 3, open: words.length === 0, words });

  test("is missed long before the keepalive would show it", async () => {
    await lab.start(`${sender}c1`, "ping", "-i0.5", lab.address("h3c1")).printed("bytes from");
    await sleep(20_000);
    const { router, datapath } = await lab.client("h3").call("GET /v1/status");
    const pids = [router.pid, datapath.pid as number];
    const isGone = async () =>
      !(await lab.client(sender).call("GET /v1/status")).peers.some((one) => one.id === router.id && one.reachable);
    const since = performance.now();
    for (const pid of pids) process.kill(pid, "SIGSTOP");
    try {
      await expect.poll(isGone, { timeout: 20_000, interval: 300 }).toBe(true);
      console.log(`${where}: missed after ${Math.round(performance.now() - since)} ms`);
    } finally {
      for (const pid of pids) process.kill(pid, "SIGCONT");
    }
  });
});
