/** No address is assigned twice: not after a host's state was lost, and not when the admin reclaims a dead host's. */

import { describe, expect, test } from "vitest";
import type { ContainerView } from "../../../api/containers.ts";
import type { ExplainView } from "../../../api/diagnosis.ts";
import { labKill } from "../../../weave-cli/lab/power.ts";
import { expectOneRing, withoutPrefix } from "../support/allocation-load.ts";
import { type MeshLab, meshLab, until } from "../support/mesh-lab.ts";
import { follow } from "../support/remedy.ts";
import { eventually, failure, stepsOn } from "../support/steps.ts";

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
  const { tries, ownedBy, restart, statusOf, warningsOn } = addressesOn(lab);

  test("the admin takes over the addresses of a dead host", async () => {
    expect(await tries("h1", "host", "rm", "unknown")).toMatchObject(failure(4, "PEER_UNKNOWN"));
    for (const host of ["h2", "h3", "h4"]) await lab.hostAddress(host);
    const [own, before] = [await ownedBy("h1", "h1"), await ownedBy("h1", "h4")];
    expect(before).toBeGreaterThan(0);
    await labKill(lab.name, "h4", "host");
    expect(await tries("h2", "host", "rm", "--now", "h4")).toMatchObject(failure(5, "NOT_AN_ADMIN"));
    const remedies = async () => (await tries("h2", "doctor")).stdout.match(/(?<=permanently offline, run ).*/g) ?? [];
    const remedy = await until(async () => (await remedies())[0], { what: "doctor to miss h4", everyMs: 500 });
    await follow(lab, "h1", remedy);
    await eventually(remedies).toEqual([]);
    expect(await ownedBy("h1", "h4")).toBe(before);
    expect(await tries("h1", "host", "rm", "--now", "h4")).toMatchObject({ status: 0 });
    await eventually(() => ownedBy("h1", "h1")).toBe(own + before);
    await expectOneRing(lab, ["h1", "h2", "h3"]);
    expect(await ownedBy("h2", "h4")).toBe(0);
  });

  test("after a restart the admin waits for an absent member, names it, and continues when that is removed too", async () => {
    for (const host of ["h2", "h3"]) await labKill(lab.name, host, "host");
    await restart("h1");
    const advice = /without a response from h2, .* remove it with weave host rm/;
    expect(await tries("h1", "host", "rm", "--now", "h3")).toMatchObject({
      status: 0,
      stdout: "removed h3\nenforced on 1 of 2 hosts\n  h2 is offline, and may not enforce this until it reconnects\n",
      stderr: expect.stringMatching(advice),
    });
    await eventually(async () => (await statusOf("h1")).ipam.state).toBe("unconfirmed");
    expect(await warningsOn("h1")).toMatch(advice);
    expect(await tries("h1", "host", "rm", "h2")).toMatchObject({ status: 0 });
    await eventually(() => ownedBy("h1", "h3")).toBe(0);
    expect(await ownedBy("h1", "h2")).toBeGreaterThan(0);
    expect(await warningsOn("h1")).not.toMatch(advice);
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
    expect(taken).toMatchObject(failure(5, /192\.168\.77\.1 is in use by container \S+/));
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
      /belongs to .*, which (is not reachable|is not responding); reconnect the host, or remove it/,
    );

    await lab.ok("h1", "weave", "host", "rm", "--now", old.id);
    await eventually(() => explain("h2", address)).toMatchObject({
      address: { state: "here", claims: [{ self: true }] },
    });
    await eventually(() => explain("h3", address)).toMatchObject({
      sentence: expect.stringMatching(/was allocated to a container by h2-again$/),
      address: { state: "elsewhere", claims: [{ origin: expect.stringMatching(/h1 transferred it to h2-again$/) }] },
    });
    await reaches("h1c1", address);
    expect((await explain("h3", old.id)).peer?.addresses).toBe(0);
    expect((await lab.exec("h1", "weave", "ipam", "unknown")).status).toBe(4);
  });
});
