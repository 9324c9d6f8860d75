/** Direct paths over a modem's full queue or a very slow link, and to hosts with several addresses or uplinks. */

import { describe, expect, test } from "vitest";
import { addressOf, netnsOf, pathBecomes } from "../support/datapath/fast-path-lab.ts";
import { counting, dataDatagrams, type MeshLab, meshLab, until } from "../support/mesh-lab.ts";

const ping = (lab: MeshLab, ...flags: string[]) => lab.ok("h2c1", "ping", ...flags, lab.address("h1c1"));
const deaths = async (lab: MeshLab) => {
  const reports = await Promise.all(["h1", "h2"].map((host) => lab.client(host).call("GET /v1/report")));
  return reports.flatMap(({ events }) => [events["direct-path-died"], events["endpoint-changed"]]);
};

const pings = dataDatagrams(1_000);

/** `arrived`: counts the datagrams with h1's answers. */
async function expectDirect(lab: MeshLab, arrived: () => Promise<number>): Promise<void> {
  lab.start("h2c1", "ping", "-i0.2", "-s1000", lab.address("h1c1"));
  await expect.poll(arrived, { timeout: 45_000, interval: 500 }).toBeGreaterThan(10);
  await pathBecomes(lab, "sleeve", ["h1", "h2"], ["h2", "h1"]);
}

describe("a queue of 3 s that other programs fill", () => {
  const lab = meshLab({ hosts: 2 });

  test("does not end the path", async () => {
    await lab.lab("rate", "h1", "h2", "2mbit");
    await lab.lab("queue", "h1", "h2", "3s");
    await ping(lab, "-c3");
    const before = await deaths(lab);
    await lab.start("h1", "iperf3", "--server", "--forceflush").printed("listening");
    lab.start("h2", "iperf3", "--client", addressOf(lab, "h1"), "--parallel=4", "--congestion=cubic", "--time=40");
    const pinged = await ping(lab, "-c40");
    expect(pinged).toMatch(/time=[23]\d{3} ms/);
    expect(await deaths(lab)).toEqual(before);
  });
});

describe("a round trip of 5 s", () => {
  const lab = meshLab({ hosts: 2 });

  test("does not make a container give up a neighbour that it confirms", async () => {
    await ping(lab, "-c1");
    await lab.lab("delay", "h1", "h2", "2500ms");
    const entry = `${lab.address("h1c1")} dev ethwe`;
    const confirming = `ip neighbour change ${entry} nud probe; sleep 4; ip neighbour show ${entry}`;
    expect(await lab.ok("h2c1", "sh", "-ec", confirming)).toContain("lladdr");
  });

  test("lets a host join, get an address, and trace a container by its name", async () => {
    await lab.lab("delay", "h1", "h2", "0ms");
    await lab.ok("h2", "weave", "reset", "--force");
    await lab.ok("h1", "weave", "host", "rm", "h2");
    // Each address of a token gets a connection, and one may replace another.
    const { token } = await lab.json<{ token: string }>("h1", "invite", `--address=${addressOf(lab, "h1")}`);
    await lab.lab("delay", "h1", "h2", "2500ms");
    await lab.ok("h2", "weave", "join", "--name=far", token);
    expect(await lab.ok("h2", "weave", "expose")).toMatch(/^10\./);
    await until(async () => (await lab.exec("h2", "weave", "trace", "h1")).status === 0, { what: "a path" });
    expect(await lab.exec("h2", "weave", "trace", "h1c1")).toMatchObject({ status: 0 });
    expect(await lab.ok("h2", "weave", "status")).toMatch(/h1 .*direct/);
    expect(await lab.ok("h2", "weave", "ps", "--all-hosts")).toContain("h1c1");
    expect(await lab.exec("h2", "weave", "doctor")).toMatchObject({
      status: 0,
      stdout: expect.not.stringContaining("can no longer be reached"),
    });
    const { events } = await lab.client("h2").call("GET /v1/report");
    expect([events["connection-up"], events["connection-down"]]).toEqual([1, undefined]);
  });
});

describe("a host behind a NAT that reaches only a second address", () => {
  const lab = meshLab({ hosts: 2, words: ["--nat=h2=port-restricted"] });

  test("gets a direct path", async () => {
    await lab.ok("h1", "ip", "address", "add", "10.99.7.7/16", "dev", "eth0");
    await lab.ok("h2", "ip", "route", "add", "blackhole", addressOf(lab, "h1"));
    await lab.ok("h2", "weave", "connect", "--replace", "10.99.7.7");
    const arrived = await counting(lab, "h2", "arrived", "input priority 0", `ip saddr 10.99.7.7 ${pings}`);
    await expectDirect(lab, arrived);
  });
});

describe("a host with a second uplink, chosen by the source address", () => {
  const lab = meshLab({ hosts: 2 });

  test("keeps a direct path when the first one fails", async () => {
    const ip = (host: string, ...lines: string[]) => lab.ok(host, "sh", "-ec", `ip ${lines.join("; ip ")}`);
    await ip(
      "h1",
      `link add up1 up type veth peer name up1 netns ${netnsOf(lab, "h2")}`,
      "address add 192.0.2.1/24 dev up1",
      "route add default via 192.0.2.2 table 7",
      "rule add from 192.0.2.1 table 7",
    );
    await ip("h2", "link set up1 up", "address add 192.0.2.2/32 dev up1");
    await ip("h2", `route add 192.0.2.1 dev up1 src ${addressOf(lab, "h2")}`);
    await lab.ok("h2", "weave", "connect", "192.0.2.1");
    await lab.lab("cut", "h1", "h2");
    const arrived = await counting(lab, "h2", "arrived", "input priority 0", `iifname up1 ${pings}`);
    await expectDirect(lab, arrived);
  });
});
