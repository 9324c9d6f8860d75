/** No address is assigned twice: not after a host's state was restored or lost, and not when the admin reclaims a dead host's. */

import { cp } from "node:fs/promises";
import { describe, expect, test } from "vitest";
import type { ContainerView } from "../../api/containers.ts";
import type { ExplainView } from "../../api/diagnosis.ts";
import { labKill, labStart } from "../../weave-cli/lab/power.ts";
import { answered, expectOneRing, interfaceName, withoutPrefix } from "./allocation-load.ts";
import { type MeshLab, meshLab, until } from "./mesh-lab.ts";
import { follow } from "./remedy.ts";
import { eventually, failure, stepsOn } from "./steps.ts";

function addressesOn(lab: MeshLab) {
  const steps = stepsOn(lab);
  const netnsOf = (host: string) => lab.containers().find(({ name }) => name === `${host}c1`)?.netns ?? "";
  return {
    ...steps,
    netnsOf,
    attach: (host: string, ...words: string[]) => lab.json<ContainerView>(host, "attach", ...words, netnsOf(host)),
    ownedBy: async (host: string, owner: string) =>
      (await steps.statusOf(host)).ipam.owners.find(({ name }) => name === owner)?.addresses ?? 0,
    warningsOn: async (host: string) => (await steps.statusOf(host)).router.warnings.join("\n"),
  };
}

describe("a mesh of 4 hosts and 4,096 addresses", () => {
  const lab = meshLab({ hosts: 4, containers: 0, words: ["--flag=--ipalloc-range=10.77.0.0/20"] });
  const { tries, statusOf, stateOf, replaceState, ownedBy } = addressesOn(lab);
  const allocated = async (host: string, container: string) => {
    const { addresses } = await answered(() =>
      lab.client(host).call("PUT /v1/addresses/{container}/{interface}", { container, interface: interfaceName }),
    );
    return withoutPrefix(addresses[0] as string);
  };

  test("an old copy of a state directory gives nothing twice while a neighbour lives", async () => {
    const copy = `${stateOf("h4")}-copy`;
    const older = await series("old", 15);
    await labKill(lab.name, "h4", "host");
    await cp(stateOf("h4"), copy, { recursive: true });
    await labStart(lab.name, "h4", { connected: true });
    const newer = await series("new", 30);
    await labKill(lab.name, "h4", "host");
    await replaceState("h4", copy);
    await labStart(lab.name, "h4", { connected: true });

    const known = new Set([...older.values(), ...newer.values()]);
    expect(known.size).toBe(45);
    const afterwards = await series("after", 60);
    expect([...afterwards.values()].filter((address) => known.has(address))).toEqual([]);
    expect(new Set(afterwards.values()).size).toBe(60);
    // The copy cannot know whether they still have their old addresses (except for attached ones), but the addresses
    // must not belong to another container.
    const others = new Set([...newer.values(), ...afterwards.values()]);
    for (const container of older.keys()) expect(others).not.toContain(await allocated("h4", container));
    expect((await statusOf("h4")).ipam.state).toBe("ready");
    await expectOneRing(lab, ["h1", "h2", "h3", "h4"]);

    async function series(name: string, count: number): Promise<ReadonlyMap<string, string>> {
      const addresses = new Map<string, string>();
      for (let i = 0; i < count; i++) addresses.set(`${name}-${i}`, await allocated("h4", `${name}-${i}`));
      return addresses;
    }
  });

  test("the admin takes over the addresses of a dead host", async () => {
    expect(await tries("h1", "host", "rm", "unknown")).toMatchObject(failure(4, "PEER_UNKNOWN"));
    const [own, before] = [await ownedBy("h1", "h1"), await ownedBy("h1", "h4")];
    expect(before).toBeGreaterThan(0);
    await labKill(lab.name, "h4", "host");
    expect(await tries("h2", "host", "rm", "--now", "h4")).toMatchObject(failure(5, "NOT_AN_ADMIN"));
    const remedies = async () => (await tries("h2", "doctor")).stdout.match(/(?<=gone for good: ).*/g) ?? [];
    const remedy = await until(async () => (await remedies())[0], { what: "doctor to miss h4", everyMs: 500 });
    await follow(lab, "h1", remedy);
    await eventually(remedies).toEqual([]);
    expect(await ownedBy("h1", "h4")).toBe(before);
    expect(await tries("h1", "host", "rm", "--now", "h4")).toMatchObject({ status: 0 });
    await eventually(() => ownedBy("h1", "h1")).toBe(own + before);
    await expectOneRing(lab, ["h1", "h2", "h3"]);
    expect(await ownedBy("h2", "h4")).toBe(0);
  });
});

describe("addresses of both families", () => {
  const lab = meshLab({ hosts: 3, ipv6: true });
  const { weave, tries, statusOf, pings, reaches, restart, invite, replaceState, netnsOf, attach, warningsOn } =
    addressesOn(lab);
  const explain = async (host: string, about: string) =>
    JSON.parse((await tries(host, "ipam", about, "--json")).stdout) as ExplainView;

  test("come with each request, also outside the range, and reach other hosts", async () => {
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
      await reaches("h1c1", withoutPrefix(address));
    // A container in another subnet has no route there.
    expect(await pings("h3c1", "192.168.77.1")).toBe(false);
    // Recorded, so that a second container of the host does not get it.
    const taken = await tries("h1", "attach", "192.168.77.1/24", "--interface", "second", netnsOf("h1"));
    expect(taken).toMatchObject(failure(5, /192\.168\.77\.1 is held by container \S+/));
  });

  test("are the same after a restart of the router", async () => {
    const before = (await lab.json<readonly ContainerView[]>("h1", "ps"))[0];
    await restart("h1");
    expect(await lab.json<readonly ContainerView[]>("h1", "ps")).toMatchObject([
      { addresses: before?.addresses, ipv6: before?.ipv6 },
    ]);
    expect(await attach("h1")).toMatchObject({ addresses: before?.addresses, ipv6: before?.ipv6 });
    await reaches("h2c1", withoutPrefix(before?.ipv6[0] ?? ""));
  });

  test("a host whose state is lost says whose the addresses of its containers are, and gets them when the old one is removed", async () => {
    const address = lab.address("h2c1");
    const old = (await statusOf("h2")).router;
    await labKill(lab.name, "h2", "router");
    await replaceState("h2");
    await weave("h2", "join", "--name=h2-again", await invite("h1"));
    await eventually(() => warningsOn("h2")).toContain(address);
    expect(await warningsOn("h2")).toMatch(
      /belongs to .*, which (is not reachable|does not answer): reconnect the host, or remove it/,
    );

    await lab.ok("h1", "weave", "host", "rm", "--now", old.id);
    await eventually(() => explain("h2", address)).toMatchObject({
      address: { holding: "here", claims: [{ self: true }] },
    });
    await eventually(() => explain("h3", address)).toMatchObject({
      sentence: expect.stringMatching(/was given to a container by h2-again$/),
      address: { holding: "elsewhere", claims: [{ origin: expect.stringMatching(/h1 gave it to h2-again$/) }] },
    });
    await reaches("h1c1", address);
    expect((await explain("h3", old.id)).peer?.addresses).toBe(0);
    expect((await lab.exec("h1", "weave", "ipam", "unknown")).status).toBe(4);
  });
});

describe("a host that is restored while the host that knows better is off", () => {
  const lab = meshLab({ hosts: 3 });
  const { statusOf, stateOf, replaceState, attach, ownedBy, warningsOn } = addressesOn(lab);
  /** A part of the range that h1 owns. */
  const subnet = "10.33.0.0/16";
  const add = async (host: string, name: string, request: string) =>
    withoutPrefix((await attach(host, "--interface", name, request)).addresses.at(-1) ?? "");
  const isReadyWith = async (host: string, other: string) => {
    const { state, owners } = (await statusOf(host)).ipam;
    return state === "ready" && owners.some(({ name, reachable }) => name === other && reachable);
  };
  const awaitBoth = (a: string, b: string) =>
    until(async () => (await isReadyWith(a, b)) && isReadyWith(b, a), { what: `${a} and ${b} to meet`, everyMs: 300 });

  test("gives a small block, and the status names a duplicate when the hosts meet", async () => {
    const backup = `${stateOf("h1")}-backup`;
    await labKill(lab.name, "h3", "router");
    await labKill(lab.name, "h1", "router");
    await cp(stateOf("h1"), backup, { recursive: true });
    await labStart(lab.name, "h1");
    await awaitBoth("h1", "h2");
    const address = await add("h2", "second", `net:${subnet}`);
    await labKill(lab.name, "h2", "router");
    await labKill(lab.name, "h1", "router");
    await replaceState("h1", backup);
    await labStart(lab.name, "h1");
    await labStart(lab.name, "h3");
    await awaitBoth("h1", "h3");

    const before = await ownedBy("h3", "h3");
    const other = await add("h3", "second", `net:${subnet}`);
    expect((await ownedBy("h3", "h3")) - before).toBe(256);
    // By chance both have the same address once in 256 times.
    if (other !== address) await add("h3", "third", `ip:${address}/16`);

    await labStart(lab.name, "h2", { connected: true });
    const named = `containers on h2 and h3 have the same address ${address}. Run weave ipam`;
    for (const host of ["h1", "h2", "h3"]) await eventually(() => warningsOn(host)).toContain(named);
  });
});
