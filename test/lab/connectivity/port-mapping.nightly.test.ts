/** Two homes without a public host, with real miniupnpd. The second home has a symmetric NAT, so only the mapping gives a path. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { placeUfw } from "../support/host/firewall-hosts.ts";
import { type TwoHomes, twoHomes } from "../support/topologies/two-homes.ts";

const name = `t${process.pid}-homes`;
let homes: TwoHomes;
beforeAll(async () => {
  homes = await twoHomes(name);
  const ok = (host: string, ...words: string[]) =>
    homes.sh(host, words.map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(" "));
  await placeUfw({ name, ok }, "h1");
  await homes.sh("h1", "ufw allow 6783; ufw --force enable");
});
afterAll(() => homes.down());

const eventually = (member: string, script: string) =>
  expect.poll(() => homes.sh(member, script), { timeout: 60_000, interval: 1_000 });
const mappings = async () =>
  (await homes.onGateway("h1", "nft list chain inet upnp inbound")).match(/dnat/g)?.length ?? 0;
const denyAll = "deny 0-65535 0.0.0.0/0 0-65535";

test.each(["PCP", "NAT-PMP", "UPnP"] as const)(
  "by %s containers talk directly, also at another external port",
  async (protocol) => {
    await homes.startGateway("h1", protocol, "deny 6783 0.0.0.0/0 6783");
    for (const host of ["h2", "h1"]) await homes.sh(host, "weave reset --force");
    const invited = await homes.sh("h1", "weave launch --port-mapping --name h1; weave invite; weave status");
    expect(invited).toMatch(new RegExp(`11.0.0.1:(?!6783)\\d+, via ${protocol}`));
    expect(invited).not.toContain("no public IPv4");
    await homes.sh("h2", /weave join weave-\S+/.exec(invited)?.[0] ?? "false");
    for (const host of ["h1", "h2"]) await homes.attach(host);
    await eventually("h2c1", "ping -4 -c1 -W2 h1c1").toContain("1 received");
    await eventually("h2", "weave trace h1 --json").toContain("responds to direct probes");
    expect(await mappings()).toBe(2);
    await homes.sh("h1", "weave stop");
    expect(await mappings()).toBe(0);
  },
);

test("after a restart without flags, the mapping returns by itself when the gateway reboots", async () => {
  await homes.startGateway("h1", "PCP");
  await homes.sh("h1", "weave launch");
  await eventually("h2", "weave status connections").toContain("established");
  await homes.startGateway("h1", "PCP");
  await expect.poll(mappings, { timeout: 60_000, interval: 1_000 }).toBe(2);
});

test("status and doctor name a gateway that lies, refuses or is absent", async () => {
  await homes.startGateway("h1", "PCP", "ext_ip=11.0.0.99");
  await eventually("h1", "weave invite; weave status").toMatch(
    /reports 11.0.0.99:\d+, but other hosts see this host at 11.0.0.1/,
  );
  // With this rule miniupnpd sends no answer by PCP in time.
  await homes.startGateway("h1", "UPnP", denyAll);
  await eventually("h1", "weave invite; weave status").toMatch(/gateway 192.168.1.1 rejected/);
  await homes.stopGateway("h1");
  await eventually("h1", "weave invite; weave doctor || true").toContain("does not respond to PCP, NAT-PMP or UPnP");
  for (const script of ["weave stop; weave launch", "weave invite"])
    expect(await homes.sh("h1", script)).toContain("warning: port mapping failed");
});
