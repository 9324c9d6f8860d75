/**
 * docs/design/decision.md, for the cases that generated configurations leave out: gateways, subnets, routed meshes, and
 * hosts that fail, are offline or may not learn the facts. Each verdict is compared with a real ping.
 */
import { describe, expect, test } from "vitest";
import type { RequestOf } from "../../../api/routes.ts";
import { type Box, type ContainerLab, containerLab, networkPolicy, selecting, soon } from "../support/container-lab.ts";
import { lockTables } from "../support/host/locked-tables.ts";

type Sender = RequestOf<"POST /v1/decisions/ports">["from"];

function tools(lab: ContainerLab) {
  /** Returns `allowed`, or the verdict with its reason and host. */
  async function verdict(from: Box | string | Sender, to: string, { asked = "h1", source = "" } = {}): Promise<string> {
    let sender = from as Sender;
    if (typeof from === "string") sender = { kind: "host", host: from };
    else if ("path" in from) sender = { kind: "container", address: from.address };
    const connection = { from: sender, to, protocol: "icmp", ...(source && { source }) } as const;
    const { decisions } = await lab.client(asked).call("POST /v1/decisions", { connections: [connection] });
    const { outcome } = decisions[0] ?? expect.fail("no decision");
    return outcome.verdict === "allowed" ? "allowed" : `${outcome.verdict} ${outcome.reason} ${outcome.host.name}`;
  }

  /** Checks the decision, and that a ping agrees with it. */
  async function check(from: Box | string, to: string, expected: string): Promise<void> {
    expect(await verdict(from, to)).toBe(expected);
    if (expected === "allowed") await lab.reaches(from, to);
    else expect(await lab.pings(from, to)).toBe(false);
  }

  /** Connects a machine at 192.168.7.2 to the host. */
  async function addMachine(host: string) {
    const machine = await lab.newPod();
    await lab.sh(
      host,
      `ip link add lan type veth peer name eth0 netns ${machine.path}
       ip address add 192.168.7.1/24 dev lan; ip link set lan up`,
    );
    await lab.sh(
      machine,
      "ip address add 192.168.7.2/24 dev eth0; ip link set eth0 up; ip route add default via 192.168.7.1",
    );
    return { machine, sender: { kind: "outside", host, address: "192.168.7.2" } as const };
  }
  return { verdict, check, addMachine };
}

describe("a bridged mesh", () => {
  const lab = containerLab({ hosts: 3, containers: 0, ipv6: true });
  const { verdict, check, addMachine } = tools(lab);
  let [web, db, other] = [] as unknown as [Box, Box, Box];

  test("subnets and networks are separate, and a container cannot borrow an address", async () => {
    await lab.sh("h1", "weave network add back");
    await lab.settled();
    [web, db, other] = await Promise.all([
      lab.attach("h1", "--name web --label app=web"),
      lab.attach("h2", "--name db --label app=db"),
      lab.attach("h3", "--name other"),
    ]);
    const [back, narrow] = await Promise.all([
      lab.attach("h2", "--network back"),
      lab.attach("h1", "net:10.33.7.0/24"),
    ]);
    await lab.settled();
    await check(web, db.address, "allowed");
    await check(web, db.ipv6, "allowed");
    await check(web, back.address, "denied isolated h1");
    await check(narrow, db.address, "denied isolated h1");
    await check("h1", back.address, "denied no_route h1");
    expect(await verdict(web, db.address, { source: other.address })).toBe("denied spoofed h1");
    expect(await verdict("h1", db.address, { source: other.address })).toBe("denied forged_source h2");
    expect(await verdict("h1", db.address, { source: "198.51.100.7" })).toBe("denied forged_source h2");
  });

  test("a gateway serves only its own containers, and exposure opens the host and its origins", async () => {
    const { machine, sender } = await addMachine("h2");
    const pod = await lab.addPod("h2", "pod", "1");
    const own = await lab.hostAddress("h2");
    await lab.settled();
    const gateway = /via (\S+)/.exec(await lab.sh(pod, "ip route show default"))?.[1] ?? "";
    await check(pod, gateway, "allowed");
    await check(pod, "192.168.7.2", "allowed");
    await check(web, gateway, "denied not_exposed h2");
    await check(web, own, "denied not_exposed h2");
    await check(web, "192.168.7.2", "denied no_route h1");
    expect([await verdict(sender, web.address), await lab.pings(machine, web.address)]).toEqual([
      "denied not_exposed h2",
      false,
    ]);
    await lab.sh("h2", "weave expose --from lan");
    await lab.settled();
    await check(web, own, "allowed");
    await check(web, gateway, "denied not_exposed h2");
    expect(await verdict(sender, web.address)).toBe("allowed");
    await lab.reaches(machine, web.address);
  });

  test("a policy's denial counts only while the server's host enforces it", async () => {
    const lock = await lockTables(lab, "h2", ["inet weave_policy"]);
    const ingress = [{ from: [selecting("web")], ports: [{ port: 5432 }] }];
    await lab.apply(networkPolicy("default/db", { ...selecting("db"), ingress }));
    await soon(() => lab.says("h2", "weave status")).toContain("FAILING");
    expect([await verdict(web, db.address), await lab.pings(web, db.address)]).toEqual([
      "unknown enforcement h2",
      true,
    ]);
    await lock.stop();
    await soon(() => verdict(web, db.address)).toBe("denied policy_ingress h2");
    await check(other, db.address, "denied policy_ingress h2");
    expect(await verdict(web, db.address, { asked: "h3" })).toBe("denied policy_ingress h2");

    const from = { kind: "container", address: web.address } as const;
    const { ranges } = await lab.client("h3").call("POST /v1/decisions/ports", { from, to: db.address });
    expect(ranges.filter(({ outcome }) => outcome.verdict !== "denied")).toMatchObject([
      { protocol: "tcp", firstPort: 5432, lastPort: 5432, outcome: { verdict: "allowed" } },
    ]);
  });

  test("a confined host learns no facts, and a silent host's denials are unknown", async () => {
    const own = await lab.hostAddress("h2");
    expect(await verdict(other, own, { asked: "h3" })).toBe("allowed");
    await lab.sh("h1", "weave host confine h3 weave");
    await lab.settled();
    expect(await verdict(other, own, { asked: "h3" })).toBe("unknown host_facts h2");
    await check(other, own, "allowed");
    // It would drop this packet, but its claim to the destination cannot be verified.
    await lab.sh("h3", "ip link add claim up type veth peer name far; ip link set far up");
    await lab.sh("h3", "ip address add 198.51.100.7/32 dev claim");
    expect(await verdict("h1", "198.51.100.7", { source: await lab.hostAddress("h1") })).toBe("allowed");

    const neighbour = await lab.attach("h3");
    await lab.sh("h1", "weave host confine h3 back");
    await lab.settled();
    await check(other, web.address, "denied confined h1");
    await check(web, other.address, "denied confined h1");
    await check(other, neighbour.address, "allowed");

    await lab.lab("kill", "h2");
    await lab.apply(networkPolicy("default/db", selecting("db")));
    expect(await verdict(web, db.address)).toBe("unknown enforcement h2");
  });
});

describe("a routed mesh", () => {
  const lab = containerLab({ hosts: 2, containers: 0, words: ["--flag=--mode=routed"] });
  const { verdict, check, addMachine } = tools(lab);

  test("containers reach each other, and other machines only by a route of their own host", async () => {
    const [near, far] = await Promise.all([lab.attach("h1"), lab.attach("h2")]);
    const { machine, sender } = await addMachine("h1");
    await lab.settled();
    const inbound = async ({ address }: Box) => [await verdict(sender, address), await lab.pings(machine, address)];
    await check(near, far.address, "allowed");
    await check("h1", near.address, "denied no_return_route h1");
    expect(await inbound(near)).toEqual(["denied not_exposed h1", false]);

    await lab.sh("h1", "weave route add 192.168.7.0/24 --two-way");
    const routed = await lab.attach("h1", "--route 192.168.7.0/24");
    await lab.settled();
    await check(routed, "192.168.7.2", "allowed");
    await check(routed, "192.168.7.1", "denied not_exposed h1");
    expect(await inbound(routed)).toEqual(["allowed", true]);
    expect(await inbound(far)).toEqual(["denied not_exposed h1", false]);
  });
});
