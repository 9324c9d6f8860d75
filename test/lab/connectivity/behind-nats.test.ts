/**
 * A server, h1, and three homes behind NATs. The NATs of h3 and h4 allow no direct path between them, so another host relays. Then the
 * server loses its power, and the homes go on by datagrams.
 */

import { randomBytes } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { execPath } from "node:process";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { labDirectory } from "../../../weave-cli/lab/state.ts";
import { makeAdmin } from "../support/admin.ts";
import { networkPolicy } from "../support/container-lab.ts";
import { pathBecomes, peerOf } from "../support/datapath/fast-path-lab.ts";
import { foundInMemory } from "../support/host/process-memory.ts";
import { type MeshLab, meshLab, until } from "../support/mesh-lab.ts";
import { scratchPods } from "../support/runtimes/scratch-pods.ts";
import { eventually, isFull, stepsOn } from "../support/steps.ts";
import { machine, siteAddressOf, siteNetwork, siteOf } from "../support/topologies/site.ts";
import { awaitListeners, listen, startStream } from "../support/traffic/multicast-programs.ts";
import { startPing, stopPings } from "../support/traffic/ping-stream.ts";
import { macOf } from "../support/traffic/tap-capture.ts";
import { fileSender, hashReceiver } from "../support/traffic/transfer.ts";
import { type Capture, UnderlayCapture } from "../support/traffic/underlay-capture.ts";

const [server, hub, left, right] = ["h1", "h2", "h3", "h4"] as const;
const nats = `--nat=${hub}=restricted,${left}=port-restricted,${right}=symmetric`;

function homesOf(lab: MeshLab) {
  const newPod = scratchPods();
  const steps = stepsOn(lab);
  const { weave, statusOf } = steps;
  const pathOf = async (from: string, to: string) => (await peerOf(lab, from, to))?.path;
  const neighbours = async (host: string) =>
    (await statusOf(host)).connections
      .filter(({ state }) => state === "established")
      .map(({ name, remote }) => (remote.endsWith("(datagrams)") ? `${name} by datagrams` : String(name)))
      .toSorted()
      .join(", ");
  const hasNeighbours = (host: string, expected: string) =>
    expect.poll(() => neighbours(host), { timeout: 90_000, interval: 200 }).toBe(expected);

  async function attach(host: string, name: string, ...words: string[]) {
    const pod = await newPod();
    const address = /[\d.]{7,}/.exec(await weave(host, "attach", `--name=${name}`, ...words, pod.path))?.[0] ?? "";
    return { address };
  }
  /** Polls, because the barrier's questions would help the routers to notice that their server is gone. */
  async function finds(host: string, name: string, address: string) {
    const isKnown = async () =>
      (await lab.client(host).call("GET /v1/names")).names.some(
        (one) => one.name === `${name}.weave.internal` && one.addresses.includes(address),
      );
    await until(isKnown, { what: `${host} to find ${name} at ${address}` });
    expect((await weave(host, "dns", "lookup", name)).trim()).toBe(address);
  }

  /** Pings on the direct paths, and returns a function that checks that none was lost. */
  async function watchTraffic(homes: readonly string[]) {
    const pings = await Promise.all(homes.map((home) => startPing(lab, `${home}c1`, `${hub}c1`, 50)));
    for (const home of homes) await pathBecomes(lab, "sleeve", [home, hub], [hub, home]);
    return async () => {
      for (const { pair, lost } of await stopPings(pings)) expect(lost, pair).toEqual([]);
    };
  }

  /** Without a word: no TCP connection is closed. */
  async function cutPower(homes: readonly string[]): Promise<void> {
    for (const home of homes) await lab.lab("cut", server, home);
    await lab.lab("kill", server, "--host");
  }
  return { ...steps, pathOf, hasNeighbours, attach, finds, watchTraffic, cutPower };
}

describe("three homes and a server", () => {
  let underlay: UnderlayCapture;
  beforeAll(() => {
    underlay = new UnderlayCapture(lab.name);
  });
  afterAll(() => underlay.remove());
  const lab = meshLab({ hosts: 4, words: [nats] });
  const site = siteOf(lab);
  const {
    weave,
    statusOf,
    connectionOf,
    reaches,
    loses,
    pathOf,
    hasNeighbours,
    attach,
    finds,
    watchTraffic,
    cutPower,
  } = homesOf(lab);

  test("homes open direct paths through their NATs where these permit it, and use a relay elsewhere", async () => {
    for (const home of [left, right]) {
      const ping = await startPing(lab, `${home}c1`, `${hub}c1`, 50);
      await pathBecomes(lab, "sleeve", [home, hub], [hub, home]);
      await ping.program.stop();
    }
    await hasNeighbours(hub, server);
    await reaches(`${left}c1`, `${right}c1`);
    await eventually(() => weave(left, "status")).toMatch(/^h2 .* direct .*\nh3 .*\nh4 .* relayed via h[12] /m);
    // Both ends know that the server cannot dial the home.
    const bothEnds = () => Promise.all([connectionOf(server, left), connectionOf(left, server)]);
    await eventually(bothEnds).toMatchObject([{ oneWay: true }, { oneWay: true }]);
  });

  test("neither the underlay nor a relay sees what containers send, or who they are", async () => {
    const [from, to] = [`${left}c1`, `${right}c1`];
    const atReceiver = new UnderlayCapture(lab.name, lab.view().hosts[3]?.netns);
    onTestFinished(() => atReceiver.remove());
    await atReceiver.begun();
    const marker = randomBytes(16);
    // In packets of one piece and of several, and in a TCP stream.
    const pattern = `-p${marker.toString("hex")}`;
    const pings = [300, 4_000].map((size) => lab.start(from, "ping", "-i0.01", `-s${size}`, pattern, lab.address(to)));
    for (const ping of pings) await ping.printed("bytes from");
    const receiver = lab.start(to, execPath, "-e", hashReceiver);
    await receiver.printed("ready");
    const file = join(labDirectory(lab.name), "markers");
    await writeFile(file, Buffer.alloc(200_000, marker));
    await lab.ok(from, execPath, "-e", fileSender(file, lab.address(to)));

    const windows = [0, 8].map((at) => marker.subarray(at, at + 8));
    const isInMemoryOf = async (host: string) =>
      (await foundInMemory((await statusOf(host)).datapath.pid ?? 0, windows)).length > 0;
    // The search works: an end has the marker until its buffers are used again.
    await until(() => isInMemoryOf(right), { what: "the marker in the receiver's datapath process" });
    await Promise.all(pings.map((ping) => ping.stop()));
    expect([await isInMemoryOf(server), await isInMemoryOf(hub)]).toEqual([false, false]);

    const macs = await Promise.all(
      [from, to].map(async (name) => Buffer.from((await macOf(lab, name)).replaceAll(":", ""), "hex")),
    );
    const addresses = Buffer.from([from, to].flatMap((name) => lab.address(name).split(".").map(Number)));
    const secrets = [...windows, ...macs, addresses];
    const foundIn = ({ bytes }: Capture) => secrets.map((secret) => bytes.includes(secret));
    expect(foundIn(await atReceiver.end())).toEqual(secrets.map(() => true));
    // It began before the first router.
    const everything = await underlay.end();
    expect(everything.bytes.length).toBeGreaterThan(100_000);
    expect(foundIn(everything)).toEqual(secrets.map(() => false));
  });

  test("without the server they connect by datagrams, and lose no packet meanwhile", async () => {
    await makeAdmin(lab, left);
    const expectNoLoss = await watchTraffic([left, right]);
    await hasNeighbours(hub, server);
    await cutPower([hub, left, right]);
    await finds(left, "first", (await attach(hub, "first")).address);
    await hasNeighbours(hub, `${left} by datagrams, ${right} by datagrams`);
    for (const home of [left, right]) await hasNeighbours(home, `${hub} by datagrams`);
    await until(async () => (await pathOf(hub, server)) === undefined, { what: "the server to be away" });
    await expectNoLoss();
  });

  test("the home that reaches both others relays names, packets and broadcasts", async () => {
    const { address } = await attach(right, "second");
    await finds(left, "second", address);
    await reaches(`${left}c1`, address);
    await until(async () => (await pathOf(left, right)) === "relay", { what: "status to show the relay" });
    await lab.ok(`${right}c1`, "sysctl", "-w", "net.ipv4.icmp_echo_ignore_broadcasts=0");
    const pinging = lab.start(`${left}c1`, "ping", "-b", "-i0.2", "-I", "ethwe", "255.255.255.255");
    await pinging.printed(`from ${lab.address(`${right}c1`)}`);
    await pinging.stop();
  });

  test("status and doctor complain only about the server", async () => {
    expect(await weave(left, "status", "connections")).toMatch(
      /\(datagrams\) +h2 +established.*both hosts are behind NAT/s,
    );
    for (const home of [hub, left])
      for (const command of ["status", "doctor"])
        expect((await lab.exec(home, "weave", command)).stdout).not.toMatch(/no control connection to h[234]/);
  });

  test("multicast finds a new listener", async () => {
    const stream = startStream(lab, `${left}c1`, "239.1.2.3");
    const listener = await listen(lab, `${right}c1`, "239.1.2.3");
    await awaitListeners(lab, left, "239.1.2.3", [right]);
    await listener.receives(20);
    await Promise.all([stream.stop(), listener.stop()]);
  });

  test("more than a megabyte of records passes", async () => {
    const values = Array.from({ length: 1_500 }, (_, at) => String(at).padStart(63, "x"));
    const spec = { podSelector: { matchExpressions: [{ key: "app", operator: "In", values }] } };
    const names = Array.from({ length: 12 }, (_, at) => `large-${at}`);
    const file = join(labDirectory(lab.name), "policies.yaml");
    await writeFile(file, names.map((name) => JSON.stringify(networkPolicy(`default/${name}`, spec))).join("\n---\n"));
    await weave(left, "apply", "--timeout=1m", "-f", file);
    await lab.settled(left, right);
    const { policies } = await lab.client(right).call("GET /v1/policy");
    expect(policies.map(({ name }) => name)).toEqual(expect.arrayContaining(names));
  });

  test("a home gets address space from another one", async () => {
    const octets = lab.address(`${right}c1`).split(".").map(Number);
    const subnet = [...octets.slice(0, 2), (octets[2] as number) + 1, 0].join(".");
    expect(await weave(left, "ipam", subnet)).toContain(right);
    const { address } = await attach(left, "moved", `net:${subnet}/24`);
    await finds(right, "moved", address);
    expect(await weave(hub, "ipam", address)).toContain(left);
  });

  test("a new route is approved and used", async () => {
    await site.connect(right);
    await weave(right, "route", "add", siteNetwork);
    await weave(left, "route", "approve", right, siteNetwork);
    await site.becomes(hub, machine, siteAddressOf(right));
  });

  test("a router restarts without a lost packet, and agrees on new keys", async () => {
    const expectNoLoss = await watchTraffic([left, right]);
    await lab.lab("kill", hub);
    await lab.lab("start", hub);
    await finds(right, "third", (await attach(left, "third")).address);
    // An inherited session has no suite.
    const hasNewKeys = async () =>
      (await statusOf(hub)).datapath.peers.filter(({ suite }) => suite?.match(/aes|chacha/)).length >= 2;
    await until(hasNewKeys, { what: "sessions of the new router" });
    await expectNoLoss();
  });

  test("when the server returns, the connections by datagrams end", async () => {
    const expectNoLoss = await watchTraffic([left, right]);
    for (const home of [hub, left, right]) await lab.lab("heal", server, home);
    await lab.lab("start", server);
    for (const home of [hub, left, right]) await hasNeighbours(home, server);
    await finds(server, "fourth", (await attach(hub, "fourth")).address);
    await expectNoLoss();
  });

  test("an admin at home ejects a host, after the server has failed again", async () => {
    await cutPower([hub, left, right]);
    await weave(left, "host", "rm", "--now", right);
    await loses(`${hub}c1`, `${right}c1`);
    await hasNeighbours(hub, `${left} by datagrams`);
    expect(await pathOf(hub, right)).toBeUndefined();
  });
});

describe.runIf(isFull).each([
  ["a routed mesh", ["--flag=--mode=routed"]],
  ["a mesh whose homes are confined", []],
])("%s without its server", (_, flags) => {
  const lab = meshLab({ hosts: 4, words: [nats, ...flags] });
  const { weave, hasNeighbours, attach, finds, reaches, watchTraffic, cutPower } = homesOf(lab);

  test("finds and reaches a new container through a home", async () => {
    if (flags.length === 0) {
      for (const home of [hub, left, right]) await weave(server, "host", "confine", home, "weave");
      await lab.settled();
      const confinedOn = async (home: string) =>
        (await lab.client(home).call("GET /v1/members")).members.filter(({ networks }) => networks).length;
      for (const home of [hub, left, right]) expect(await confinedOn(home), home).toBe(3);
    }
    const expectNoLoss = await watchTraffic([left, right]);
    await cutPower([hub, left, right]);
    const { address } = await attach(right, "new");
    await finds(left, "new", address);
    await reaches(`${left}c1`, address);
    await hasNeighbours(hub, `${left} by datagrams, ${right} by datagrams`);
    await expectNoLoss();
  });
});
