/** With AES-GCM, datagrams hold whole blocks, unless that would split a frame of the overlay's MTU. */
import { afterAll, beforeAll, expect, it } from "vitest";
import { sessionEntry, sessionPair, setFlood, setPeer, Testbed } from "./datapath-testbed.ts";

const testbed = new Testbed("stride", 2);
const [h1, h2] = [testbed.host(1), testbed.host(2)];
/** Such a frame fills a datagram of 1,500 bytes, and does not end with a whole block. */
const mtu = 1_390;

beforeAll(() => testbed.open({ mtu }));
afterAll(() => testbed.close());

it("sends a frame of the peer's MTU in one datagram", async () => {
  const pair = sessionPair("aes-256-gcm");
  // h2 does not know the MTU, so it always prefers whole blocks.
  const ends = [
    [h1, h2, { ...sessionEntry(pair, 0, 2), peerMtu: mtu }],
    [h2, h1, sessionEntry(pair, 1, 1)],
  ] as const;
  for (const [host, other, session] of ends) {
    host.send({ kind: "configure", shortId: host.number, requireSealed: true });
    setPeer(host, other);
    setFlood(host, host.number, [other.number]);
    host.send({ kind: "sessions", set: [session], remove: [] });
  }
  const ping = (count: number) => h1.inContainer(`ping -q -f -c ${count} -w 60 -s ${mtu - 28} -M do ${h2.overlay}`);
  const counters = () => Promise.all([h1.counters(), h2.counters()]);
  ping(1);
  const pathMtus = async () => (await counters()).map(({ peers }) => peers[0]?.mtu);
  await expect.poll(pathMtus, { timeout: 60_000 }).toEqual([1_500, 1_500]);

  const before = await counters();
  ping(1_000);
  const datagramsPerFrame = (await counters()).map((after, i) => {
    const grown = (name: string) => (after[name] ?? 0) - (before[i]?.[name] ?? 0);
    // Heartbeats add a little.
    return Math.round(grown("datagramsOut") / grown("framesFromTap"));
  });
  expect(datagramsPerFrame).toEqual([1, 2]);
});
