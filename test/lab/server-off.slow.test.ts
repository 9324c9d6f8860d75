/**
 * The only public host, h1, loses power. The homes h2, h3 and h4 are behind NATs, and go on by datagrams. The NATs of h3 and h4 allow
 * no direct path, so h2 relays between them.
 */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { labFolder } from "../../weave-cli/lab/state.ts";
import { makeAdmin } from "./admin.ts";
import { cniGround } from "./cni-ground.ts";
import { type MeshLab, meshLab, until } from "./mesh-lab.ts";
import { awaitListeners, listen, startStream } from "./multicast-programs.ts";
import { startPing, stopPings } from "./ping-stream.ts";
import { machine, siteAddressOf, siteNetwork, siteOf } from "./site.ts";

const [server, hub, left, right] = ["h1", "h2", "h3", "h4"] as const;
const nats = `--nat=${hub}=restricted,${left}=port-restricted,${right}=symmetric`;

const policyText = (name: string, spec: object) =>
  JSON.stringify({ apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata: { name }, spec });

function homesOf(lab: MeshLab) {
  const { newPod } = cniGround(lab);
  const weave = (host: string, ...words: string[]) => lab.ok(host, "weave", ...words);
  const status = (host: string) => lab.client(host).call("GET /v1/status");
  const pathOf = async (from: string, to: string) =>
    (await status(from)).datapath.peers.find(({ name }) => name === to)?.path;
  const neighbours = async (host: string) =>
    (await status(host)).connections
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
  const finds = (host: string, name: string, address: string) =>
    until(async () => (await lab.exec(host, "weave", "dns", "lookup", name)).stdout.trim() === address, {
      what: `${host} to find ${name} at ${address}`,
    });
  const reaches = (container: string, address: string, wanted = true) =>
    until(async () => ((await lab.exec(container, "ping", "-c1", "-W0.5", address)).status === 0) === wanted, {
      what: `${address} to answer ${container}: ${wanted}`,
    });

  /** Pings on the direct paths, and returns a function that checks that none was lost. */
  async function watchTraffic(homes: readonly string[]) {
    const pings = await Promise.all(homes.map((home) => startPing(lab, `${home}c1`, `${hub}c1`, 50)));
    for (const home of homes)
      await until(async () => (await pathOf(home, hub)) === "sleeve" && (await pathOf(hub, home)) === "sleeve", {
        what: `a direct path between ${home} and ${hub}`,
      });
    return async () => {
      for (const { pair, lost } of await stopPings(pings)) expect(lost, pair).toEqual([]);
    };
  }

  /** Without a word: no TCP connection is closed. */
  async function cutPower(homes: readonly string[]): Promise<void> {
    for (const home of homes) await lab.lab("cut", server, home);
    await lab.lab("kill", server, "--host");
  }
  return { weave, status, pathOf, hasNeighbours, attach, finds, reaches, watchTraffic, cutPower };
}

describe("three homes without their server", () => {
  const lab = meshLab({ hosts: 4, words: [nats] });
  const site = siteOf(lab);
  const { weave, status, pathOf, hasNeighbours, attach, finds, reaches, watchTraffic, cutPower } = homesOf(lab);
  beforeAll(() => makeAdmin(lab, left));

  test("connect by datagrams, and lose no packet meanwhile", async () => {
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
      /\(datagrams\) +h2 +established.*both hosts are behind NATs/s,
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

  test("a policy of the admin at home takes effect", async () => {
    const { address } = await attach(right, "db", "--label=app=db");
    await reaches(`${hub}c1`, address);
    const spec = { podSelector: { matchLabels: { app: "db" } }, policyTypes: ["Ingress"] };
    const file = join(labFolder(lab.name), "policy.json");
    await writeFile(file, policyText("db", spec));
    await weave(left, "policy", "apply", file);
    await reaches(`${hub}c1`, address, false);
    await weave(left, "policy", "rm", "default/db");
    await reaches(`${hub}c1`, address);
  });

  test("more than a megabyte of records passes", async () => {
    const values = Array.from({ length: 1_500 }, (_, at) => String(at).padStart(63, "x"));
    const spec = { podSelector: { matchExpressions: [{ key: "app", operator: "In", values }] } };
    const names = Array.from({ length: 12 }, (_, at) => `large-${at}`);
    const file = join(labFolder(lab.name), "policies.yaml");
    await writeFile(file, names.map((name) => policyText(name, spec)).join("\n---\n"));
    await weave(left, "policy", "apply", file);
    const arrived = async () => (await weave(right, "policy", "ls")).match(/large-\d+/g)?.length;
    await until(async () => (await arrived()) === names.length, { what: "all policies" });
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
    await weave(left, "route", "approve", siteNetwork, right);
    await site.becomes(hub, machine, siteAddressOf(right));
  });

  test("a router restarts without a lost packet, and agrees on new keys", async () => {
    const expectNoLoss = await watchTraffic([left, right]);
    await lab.lab("kill", hub);
    await lab.lab("start", hub);
    await finds(right, "third", (await attach(left, "third")).address);
    // An inherited session has no suite.
    const hasNewKeys = async () =>
      (await status(hub)).datapath.peers.filter(({ suite }) => suite?.match(/aes|chacha/)).length >= 2;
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
    await reaches(`${hub}c1`, lab.address(`${right}c1`), false);
    await hasNeighbours(hub, `${left} by datagrams`);
    expect(await pathOf(hub, right)).toBeUndefined();
  });
});

describe.each([
  ["a routed mesh", ["--flag=--mode=routed"]],
  ["a mesh whose homes are confined", []],
])("%s without its server", (_, flags) => {
  const lab = meshLab({ hosts: 4, words: [nats, ...flags] });
  const { weave, hasNeighbours, attach, finds, reaches, watchTraffic, cutPower } = homesOf(lab);

  test("finds and reaches a new container through a home", async () => {
    if (flags.length === 0) {
      for (const home of [hub, left, right]) await weave(server, "host", "confine", home, "weave");
      const confinedOn = async (home: string) =>
        (await lab.client(home).call("GET /v1/members")).members.filter(({ networks }) => networks).length;
      for (const home of [hub, left, right])
        await until(async () => (await confinedOn(home)) === 3, { what: `${home} to know the confinements` });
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
