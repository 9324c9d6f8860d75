/**
 * Address management across hosts and meshes, with real routers and containers: both families for every address, also
 * for users' own and after a restart; addresses of containers that outlived their router's state; other ranges and
 * other meshes refused with the way out named at both ends; and `weave ipam`. Most of it is of the full run.
 */
import { cp, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import type { ContainerView } from "../../api/containers.ts";
import type { ExplainView } from "../../api/diagnosis.ts";
import type { ConnectionView, IpamView, StatusView } from "../../api/status.ts";
import { labKill, labStart } from "../../weave-cli/lab/power.ts";
import { hostNamed, readLab } from "../../weave-cli/lab/state.ts";
import { invite } from "./admin.ts";
import { type MeshLab, meshLab, until } from "./mesh-lab.ts";
import { pingAllPairs, stopPings } from "./ping-stream.ts";
import { follow } from "./remedy.ts";

const isFull = process.env["WEAVE_TEST_FULL"] === "1";
const patient = { timeoutMs: 60_000, everyMs: 300 };
const underlayOf = (host: string) => `10.99.0.${host.slice(1)}`;
const withoutPrefix = (text: string | undefined) => text?.split("/")[0] ?? "";

function commandsOf(lab: MeshLab) {
  const netnsOf = (container: string) => lab.containers().find(({ name }) => name === container)?.netns ?? "";
  return {
    netnsOf,
    attach: (host: string, ...addressRequests: string[]) =>
      lab.json<ContainerView>(host, "attach", ...addressRequests, netnsOf(`${host}c1`)),
    reaches: async (from: string, to: string) => (await lab.exec(from, "ping", "-c1", "-w5", to)).status === 0,
    /** `weave ipam`, whatever its exit status. */
    explain: async (host: string, about: string) => {
      const { status, stdout } = await lab.exec(host, "weave", "ipam", about, "--json");
      return { status, answer: JSON.parse(stdout) as ExplainView };
    },
  };
}

describe.runIf(isFull)("addresses in a mesh of 3 hosts", () => {
  const lab = meshLab({ hosts: 3, ipv6: true });
  const { netnsOf, attach, reaches, explain } = commandsOf(lab);

  test("both families come with each one of several, also outside the range, and reach other hosts", async () => {
    const first = await attach("h1", "192.168.77.1/24", "net:10.34.1.0/24");
    await attach("h2", "192.168.77.2/24", "net:10.34.1.0/24");
    expect(first.addresses.length).toBe(3);
    expect(first.ipv6.length).toBe(3);
    expect(first.ipv6.every((address) => address.startsWith("fd"))).toBe(true);
    const [listed] = await lab.json<readonly ContainerView[]>("h1", "ps");
    expect(listed).toMatchObject({ addresses: first.addresses, ipv6: first.ipv6 });
    expect(await lab.ok("h1", "weave", "ps")).toContain(first.ipv6[2] ?? "none");
    const second = (await lab.json<readonly ContainerView[]>("h2", "ps"))[0];
    for (const address of [...(second?.addresses ?? []), ...(second?.ipv6 ?? [])])
      expect(await reaches("h1c1", withoutPrefix(address)), address).toBe(true);
    // A container in another subnet has no route there.
    expect(await reaches("h3c1", "192.168.77.1")).toBe(false);
    // Recorded, so that a second container of the host does not get it.
    const taken = await lab.exec("h1", "weave", "attach", "192.168.77.1/24", "--interface", "second", netnsOf("h1c1"));
    expect(taken).toMatchObject({
      status: 5,
      stderr: expect.stringMatching(/192\.168\.77\.1 is held by container \S+/),
    });
  });

  test("are the same after a restart of the router", async () => {
    const before = (await lab.json<readonly ContainerView[]>("h1", "ps"))[0];
    await labKill(lab.name, "h1", "router");
    await labStart(lab.name, "h1", { connected: true });
    expect(await lab.json<readonly ContainerView[]>("h1", "ps")).toMatchObject([
      { addresses: before?.addresses, ipv6: before?.ipv6 },
    ]);
    expect(await attach("h1")).toMatchObject({ addresses: before?.addresses, ipv6: before?.ipv6 });
    expect(await reaches("h2c1", withoutPrefix(before?.ipv6[0]))).toBe(true);
  });

  test("a host whose state is lost says whose the addresses of its containers are, and gets them when the old one is removed", async () => {
    const address = lab.address("h2c1");
    const old = (await lab.json<StatusView>("h2", "status")).router;
    await labKill(lab.name, "h2", "router");
    const state = join(hostNamed(await readLab(lab.name), "h2").folder, "state");
    for (const entry of await readdir(state)) await rm(join(state, entry), { recursive: true });
    await lab.ok("h2", "weave", "join", "--name=h2-again", await invite(lab));
    const warned = await until(
      async () => (await lab.json<StatusView>("h2", "status")).router.warnings.find((text) => text.includes(address)),
      { ...patient, what: "h2 to say what it found on its container" },
    );
    expect(warned).toMatch(/belongs to .*, which (is not reachable|does not answer): reconnect the host, or remove it/);

    await lab.ok("h1", "weave", "host", "rm", "--now", old.id);
    await until(
      async () => {
        const { answer } = await explain("h2", address);
        return answer.address?.holding === "here" && answer.address.claims.every(({ self }) => self);
      },
      { ...patient, what: "h2 to hold its container's address" },
    );
    const seen = await until(
      async () => {
        const { answer, status } = await explain("h3", address);
        return answer.address?.holding === "elsewhere" && status === 0 && answer;
      },
      { ...patient, what: "h3 to hear of it" },
    );
    expect(seen.sentence).toMatch(/was given to a container by h2-again$/);
    expect(seen.address?.claims[0]?.origin).toMatch(/h1 gave it to h2-again$/);
    await until(() => reaches("h1c1", address), { ...patient, what: "h1c1 to reach it" });
    expect((await explain("h3", old.id)).answer.peer?.addresses).toBe(0);
    expect((await lab.exec("h1", "weave", "ipam", "unknown")).status).toBe(4);
  });
});

describe.runIf(isFull)("a host that is restored while the host that knows better is off", () => {
  const lab = meshLab({ hosts: 3 });
  const { attach } = commandsOf(lab);
  /** A part of the range that h1 owns. */
  const subnet = "10.33.0.0/16";
  const add = async (host: string, name: string, request: string) =>
    withoutPrefix((await attach(host, "--interface", name, request)).addresses.at(-1));
  const ownedByH3 = async () =>
    (await lab.json<IpamView>("h3", "status", "ipam")).owners.find(({ name }) => name === "h3")?.addresses ?? 0;
  const isReadyWith = async (host: string, other: string) => {
    const { state, owners } = await lab.json<IpamView>(host, "status", "ipam");
    return state === "ready" && owners.some(({ name, reachable }) => name === other && reachable);
  };
  const awaitBoth = (a: string, b: string) =>
    until(async () => (await isReadyWith(a, b)) && isReadyWith(b, a), { ...patient, what: `${a} and ${b} to meet` });
  const warningsOn = async (host: string) => (await lab.json<StatusView>(host, "status")).router.warnings;

  test("gives a small block, and the status names a duplicate when the hosts meet", async () => {
    const state = join(hostNamed(await readLab(lab.name), "h1").folder, "state");
    await labKill(lab.name, "h3", "router");
    await labKill(lab.name, "h1", "router");
    await cp(state, `${state}-backup`, { recursive: true });
    await labStart(lab.name, "h1");
    await awaitBoth("h1", "h2");
    const address = await add("h2", "second", `net:${subnet}`);
    await labKill(lab.name, "h2", "router");
    await labKill(lab.name, "h1", "router");
    for (const entry of await readdir(state)) await rm(join(state, entry), { recursive: true });
    await cp(`${state}-backup`, state, { recursive: true });
    await labStart(lab.name, "h1");
    await labStart(lab.name, "h3");
    await awaitBoth("h1", "h3");

    const before = await ownedByH3();
    const other = await add("h3", "second", `net:${subnet}`);
    expect((await ownedByH3()) - before).toBe(256);
    // By chance both have the same address once in 256 times.
    if (other !== address) await add("h3", "third", `ip:${address}/16`);

    await labStart(lab.name, "h2", { connected: true });
    const named = `containers on h2 and h3 have the same address ${address}. Run weave ipam`;
    for (const host of ["h1", "h2", "h3"])
      await until(async () => (await warningsOn(host)).some((text) => text.includes(named)), {
        ...patient,
        what: `${host} to name the duplicate`,
      });
  });
});

// Hosts of two meshes with invitations refuse each other before they compare their rings.
describe("hosts launched apart with --open", () => {
  const lab = meshLab({ hosts: 4, ipv6: true, open: true });
  const { attach, reaches } = commandsOf(lab);
  const ipamOf = (host: string) => lab.json<IpamView>(host, "status", "ipam");
  const refused = (host: string, other: string, code: string) =>
    until(
      async () =>
        (await lab.json<readonly ConnectionView[]>(host, "status", "connections")).find(
          ({ remote, reason }) => remote.startsWith(underlayOf(other)) && reason.includes(`(${code})`),
        ),
      { ...patient, what: `${host} to show that ${other} is refused: ${code}` },
    );

  beforeAll(async () => {
    await Promise.all(["h3", "h4"].map((host) => lab.ok(host, "weave", "reset", "--force")));
    await Promise.all(["h1", "h2"].map((host) => lab.ok(host, "weave", "forget", underlayOf("h3"), underlayOf("h4"))));
  });

  // First, because a host that the mesh dials would join it.
  test("are not dialled at addresses that the mesh shared before they left", async () => {
    await expect
      .poll(() => lab.ok("h1", "weave", "status", "targets"), { timeout: 30_000, interval: 500 })
      .not.toMatch(/10\.99\.0\.[34]/);
  });

  test.runIf(isFull)("with other ranges refuse each other before there is a ring", async () => {
    const launch = (host: string, range: string, ...peers: string[]) =>
      lab.exec(host, "weave", "launch", "--open", `--name=${host}`, `--ipalloc-range=${range}`, ...peers);
    expect((await launch("h3", "10.40.0.0/16")).status).toBe(0);
    expect((await launch("h4", "10.41.0.0/16", underlayOf("h3"))).status).toBe(5);
    await refused("h4", "h3", "other-range");
    await refused("h3", "h4", "other-range");
    await Promise.all(["h3", "h4"].map((host) => lab.ok(host, "weave", "reset", "--force")));
  });

  test("with a ring each are told both meshes and the way out at both ends, and go on", async () => {
    await lab.ok("h3", "weave", "launch", "--open", "--name=h3", underlayOf("h1"));
    await attach("h3");
    await lab.ok("h4", "weave", "launch", "--open", "--name=h4", "--ipalloc-range=10.40.0.0/16");
    expect(withoutPrefix((await attach("h4")).addresses[0])).toMatch(/^10\.40\./);
    const pings = await pingAllPairs(lab, ["h1c1", "h2c1"]);
    expect(await lab.exec("h4", "weave", "connect", underlayOf("h1"))).toMatchObject({
      status: 5,
      stderr: expect.stringContaining("To make one mesh of the two: on h4"),
    });
    for (const [host, other] of [
      ["h1", "h4"],
      ["h4", "h1"],
    ] as const) {
      await refused(host, other, "other-mesh");
      const { meshId, otherMeshes } = await ipamOf(host);
      const [seen] = otherMeshes ?? [];
      const both = [await ipamOf("h1"), await ipamOf("h4")].map((ipam) => ipam.meshId ?? "");
      expect(new Set([meshId, seen?.meshId])).toEqual(new Set(both));
      expect(seen?.hosts).toBe(host === "h1" ? 1 : 3);
      expect(seen?.advice).toMatch(/^on h4 \(/);
      const text = await lab.ok(host, "weave", "status");
      for (const id of both) expect(text).toContain(id.slice(0, 8));
      expect(text).toMatch(/10\.32\.0\.0\/12.*10\.40\.0\.0\/16|10\.40\.0\.0\/16.*10\.32\.0\.0\/12/);
      expect(text).toContain("To join them: on h4");
    }
    // Both go on.
    expect((await attach("h3", "net:10.35.1.0/24")).addresses.length).toBe(2);
    expect((await attach("h4", "net:10.40.9.0/24")).addresses.length).toBe(2);
    const counts = await stopPings(pings);
    expect(counts.filter(({ lost }) => lost.length > 0)).toEqual([]);
  });

  test("are one mesh after the commands of the advice, which then disappears", async () => {
    const advice = (await ipamOf("h1")).otherMeshes[0]?.advice ?? "";
    await follow(lab, "h4", advice, { ADDRESS: underlayOf("h1") });
    await until(async () => (await ipamOf("h4")).meshId !== null, { ...patient, what: "h4 to join" });
    expect((await ipamOf("h1")).otherMeshes).toEqual([]);
    const { addresses } = await attach("h4");
    expect((await ipamOf("h4")).meshId).toBe((await ipamOf("h1")).meshId);
    const arrives = () => reaches("h1c1", withoutPrefix(addresses[0]));
    await until(arrives, { ...patient, what: `h1c1 to reach ${addresses[0]}` });
  });
});
