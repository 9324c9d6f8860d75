/** Direct paths that lose packets, die unnoticed, or lead to one of a host's several addresses. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type Host, joinAll, joinSession, setFlood, setPeer, sleep, Testbed, until } from "./datapath-testbed.ts";

const reaches = (from: Host, to: Host) =>
  from.inContainer(`ping -c 1 -W 1 ${to.overlay} || true`).includes(" 0% packet loss");
const filter = (host: Host, rule: string) =>
  host.inHost(`nft 'table inet test { chain in { type filter hook input priority 0; udp dport 6783 ${rule}; }; }'`);

describe("a triangle whose floods go straight to each host", () => {
  const testbed = new Testbed("paths", 3);
  const [h1, h2] = [testbed.host(1), testbed.host(2)];

  beforeAll(async () => {
    await testbed.open();
    joinAll(testbed.hosts, "nacl");
    setPeer(h1, h2, [2, 3]);
    setPeer(h2, h1, [1, 3]);
    await until("pings", () => reaches(h1, h2));
  });
  afterAll(() => testbed.close());

  it("keeps a path that loses four heartbeats in a row", async () => {
    // Requests only: they are shorter than echoes and frames.
    filter(h2, `ip saddr ${h1.underlay} udp length 56 numgen inc mod 1000 lt 4 drop`);
    await sleep(2_500);
    const { pathsDied, peers } = await h1.counters();
    h2.inHost("nft delete table inet test");
    expect(peers.find(({ peer }) => peer === 2)?.probesLost).toBeGreaterThan(0);
    expect(pathsDied).toBe(0);
  });

  it("sends ARP and long multicast through the relay after a cut", async () => {
    testbed.link(1, 2, false);
    for (const host of [h1, h2]) host.inContainer("ip neighbour flush all");
    await until("pings", () => reaches(h1, h2), 8_000);
    expect(h1.inContainer("ping -c 3 -i 0.2 -s 1300 -I fd00::1 ff02::1%eth0")).toContain("from fd00::2");
  });
});

describe.each([
  { family: "ip", first: "10.99.0.1", second: "10.99.0.101", added: "10.99.0.101/24", flags: "" },
  { family: "ip6", first: "fd99::1", second: "fd99::101", added: "fd99::101/64", flags: "nodad preferred_lft 0" },
])("a host that is reached at its second address $second", ({ family, first, second, added, flags }) => {
  const testbed = new Testbed(`second${family}`, 2);
  const [h1, h2] = [testbed.host(1), testbed.host(2)];
  beforeAll(() => testbed.open());
  afterAll(() => testbed.close());

  it("sends from there, and from its first address when the second is gone", async () => {
    h1.inHost(`ip address add ${added} dev e0 ${flags}`);
    // As a NAT does, h2 accepts datagrams only from the address that it sent to.
    filter(h2, `${family} saddr ${first} drop`);
    for (const host of testbed.hosts) {
      host.inHost("sysctl -w net.ipv4.conf.all.rp_filter=1");
      host.send({ kind: "configure", shortId: host.number, requireSealed: true });
      setFlood(host, host.number, [3 - host.number]);
    }
    // h1 knows h2's IPv4 address, and must learn the other one.
    setPeer(h1, h2, [2], family === "ip");
    setPeer(h2, h1, [1], true, second);
    joinSession(h1, h2, "nacl");
    await until("pings by the second address", () => reaches(h1, h2), 10_000);

    h2.inHost("nft delete table inet test");
    h1.inHost(`ip address del ${added} dev e0`);
    await until("pings by the first address", () => reaches(h1, h2), 10_000);
  });
});
