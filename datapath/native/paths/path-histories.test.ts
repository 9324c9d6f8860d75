/**
 * The choice among paths, on whole packet threads in virtual time (docs/design/paths.md#comparing-paths). Host 1 sends
 * to host 2, and the other hosts are relays. The direct round trip is 20 ms, and that through host 3 is 40 ms.
 */
import { describe, expect, test } from "vitest";
import { type Flow, type FlowResult, type History, type LinkChange, play } from "../../testing/path-histories.ts";

/** Ten minutes of a download take half a second, so only the full run plays all hundred. */
const longHistories = process.env["WEAVE_TEST_FULL"] === "1" ? 100 : 20;
const second = 1_000;
const minute = 60 * second;
const direct = { from: 1, to: 2, delayMs: 10, jitterMs: 1 };
const toRelay = { from: 1, to: 3, delayMs: 10, jitterMs: 1 };
const fromRelay = { from: 3, to: 2, delayMs: 10, jitterMs: 1 };
const privateLink = { from: 1, to: 2, isPrivate: true, delayMs: 10, jitterMs: 1 };
const triangle = [direct, toRelay, fromRelay];
const pings: readonly Flow[] = [
  { from: 1, to: 2, atMs: 5 * second, perSecond: 5, bytes: 200 },
  { from: 2, to: 1, atMs: 5 * second, perSecond: 5, bytes: 200 },
];
const download: Flow = { from: 1, to: 2, atMs: 10 * second };

function history(durationMs: number, changes: readonly LinkChange[], rest: Partial<History> = {}): History {
  return { hosts: 3, durationMs, links: [...triangle, ...changes], flows: pings, ...rest };
}

/** Returns the flows of each history, after checking what holds for all. */
async function flowsOf(played: Parameters<typeof play>[0], seeds: number): Promise<readonly (readonly FlowResult[])[]> {
  const results = await play(played, seeds);
  expect(results.filter(({ loops, strayProbes }) => loops + strayProbes > 0)).toEqual([]);
  return results.map(({ flows }) => flows);
}

const pathsOf = ({ moves }: FlowResult) => moves.map(({ path }) => path);
const pathAt = ({ moves }: FlowResult, atMs: number) => moves.findLast((move) => move.atMs <= atMs)?.path;

/** The number of histories in which `holds` is true for every flow. */
function countOf(histories: readonly (readonly FlowResult[])[], holds: (flow: FlowResult) => boolean): number {
  return histories.filter((flows) => flows.every(holds)).length;
}

/** At most two moves, and on the direct path in the end. */
const isCalm = (flow: FlowResult) => flow.moves.length <= 3 && pathsOf(flow).at(-1) === "public";

describe("a private network", () => {
  const cloud = { privateHosts: [1, 2] };

  test("takes the traffic within 5 s without a lost frame, although it is no faster", async () => {
    const histories = await flowsOf(history(minute, [privateLink], cloud), 20);
    const isRight = (flow: FlowResult) =>
      pathAt(flow, 10 * second) === "private" && flow.moves.length === 2 && flow.delivered >= flow.sent - 1;
    expect(countOf(histories, isRight)).toBe(20);
  });

  test("is left when it fails, and taken again when it works", async () => {
    const changes = [privateLink, { ...privateLink, atMs: minute, loss: 1 }, { ...privateLink, atMs: 3 * minute }];
    const histories = await flowsOf(history(6 * minute, changes, cloud), 5);
    const isRight = (flow: FlowResult) =>
      pathAt(flow, minute + 3 * second) === "public" && pathsOf(flow).at(-1) === "private";
    expect(countOf(histories, isRight)).toBe(5);
  });

  test.each<[string, LinkChange, Partial<History>]>([
    ["belongs to a VPN", privateLink, { ...cloud, tunnelHosts: [1, 2] }],
    ["is only a forwarder's imitation", privateLink, { ...cloud, isPrivateTranslated: true }],
    ["is much slower", { ...privateLink, delayMs: 30 }, cloud],
    ["does not reach the peer", { ...privateLink, loss: 1 }, cloud],
    ["is only the peer's", privateLink, { privateHosts: [2] }],
  ])("gets no traffic if it %s", async (_, link, rest) => {
    expect(countOf(await flowsOf(history(2 * minute, [link], rest), 3), ({ moves }) => moves.length === 1)).toBe(3);
  });

  test("is left for the public address when it loses packets", async () => {
    const histories = await flowsOf(
      history(3 * minute, [privateLink, { ...privateLink, atMs: minute, loss: 0.1 }], cloud),
      5,
    );
    expect(countOf(histories, (flow) => pathsOf(flow).join() === "public,private,public")).toBe(5);
  });

  test.each([
    { isEncrypted: true, path: "public" },
    { isEncrypted: false, path: "private" },
  ])("that is a slow VPN, with encryption $isEncrypted, ends on the $path path", async ({ isEncrypted, path }) => {
    const vpn = { ...cloud, hosts: 2, tunnelHosts: [1, 2], isConfiguredPrivate: true, isEncrypted };
    const histories = await flowsOf(
      { ...history(minute, [], vpn), links: [direct, { ...privateLink, delayMs: 50 }] },
      3,
    );
    expect(countOf(histories, (flow) => pathsOf(flow).at(-1) === path)).toBe(3);
  });
});

describe("a VPN through which the hosts have connected", () => {
  const vpn = { hosts: 2, privateHosts: [1, 2], tunnelHosts: [1, 2], isConfiguredPrivate: true };
  const beside = (changes: readonly LinkChange[], rest: Partial<History> = {}): History => ({
    ...history(4 * minute, [], { ...vpn, ...rest }),
    links: [direct, privateLink, ...changes],
  });

  test.each([
    { state: "idle", flows: pings.map((flow) => ({ ...flow, atMs: minute })), byMs: minute + 500 },
    { state: "busy", flows: pings.map((flow) => ({ ...flow, atMs: 0 })), byMs: 10 * second },
  ])("is left for an equally fast path outside it, while the hosts are $state", async ({ flows, byMs }) => {
    const histories = await flowsOf(beside([], { flows }), 5);
    expect(countOf(histories, (flow) => pathAt(flow, byMs) === "public" && isCalm(flow))).toBe(5);
  });

  test("carries the traffic while the path outside it is down", async () => {
    const histories = await flowsOf(
      beside([
        { ...direct, atMs: minute, loss: 1 },
        { ...direct, atMs: 2 * minute },
      ]),
      5,
    );
    const isRight = (flow: FlowResult) =>
      pathAt(flow, minute + 3 * second) === "private" && pathsOf(flow).at(-1) === "public";
    expect(countOf(histories, isRight)).toBe(5);
  });

  test("is not left for a relay that is only a few milliseconds faster", async () => {
    const links = [
      { ...direct, loss: 1 },
      { ...privateLink, delayMs: 6, jitterMs: 0 },
      ...[toRelay, fromRelay].map((link) => ({ ...link, delayMs: 1, jitterMs: 0 })),
    ];
    const histories = await flowsOf({ ...history(2 * minute, [], { ...vpn, hosts: 3 }), links }, 5);
    expect(countOf(histories, (flow) => pathsOf(flow).at(-1) === "private")).toBe(5);
  });

  test("gets the traffic if the path outside it is much slower", async () => {
    const histories = await flowsOf(beside([{ ...direct, delayMs: 50 }]), 5);
    expect(countOf(histories, (flow) => pathsOf(flow).at(-1) === "private" && flow.moves.length <= 3)).toBe(5);
  });
});

test.each([0.1, 1])(
  "plaintext does not leave a VPN that loses %d of its packets for a public address",
  async (loss) => {
    const vpn = { privateHosts: [1, 2], tunnelHosts: [1, 2], isConfiguredPrivate: true, isEncrypted: false };
    // A relay replaces a dead path in any mesh, so the second history has none.
    const links = [...(loss < 1 ? triangle : [direct]), privateLink, { ...privateLink, atMs: minute, loss }];
    const histories = await flowsOf({ ...history(3 * minute, [], vpn), hosts: loss < 1 ? 3 : 2, links }, 3);
    expect(countOf(histories, (flow) => pathsOf(flow).join() === "private")).toBe(3);
  },
);

describe("a direct path beside a clean relay", () => {
  const lossy = { ...direct, atMs: minute, loss: 0.1 };

  /** A second address of the same rank on the same bad link, as with IPv4 and IPv6. */
  const twoAddresses = (durationMs: number) =>
    history(durationMs, [lossy, privateLink, { ...lossy, isPrivate: true }], {
      privateHosts: [1, 2],
      tunnelHosts: [1, 2],
    });

  test.each([
    ["one address", history(minute + 30 * second, [lossy])],
    ["two addresses", twoAddresses(minute + 30 * second)],
  ])("with %s is left within 30 s when it loses 10 %%, in 95 of 100 histories", async (_, played) => {
    expect(countOf(await flowsOf(played, 100), (flow) => pathsOf(flow).at(-1) === "relay 3")).toBeGreaterThanOrEqual(
      95,
    );
  });

  test("is not taken again at another address that loses as much", async () => {
    const isRight = (flow: FlowResult) => pathsOf(flow).indexOf("relay 3") === flow.moves.length - 1;
    expect(countOf(await flowsOf(twoAddresses(5 * minute), 20), isRight)).toBeGreaterThanOrEqual(19);
  });

  test("is not taken again while it loses 10 %, and within a minute after it has recovered", async () => {
    const histories = await flowsOf(history(8 * minute, [lossy, { ...direct, atMs: 7 * minute }]), 20);
    const isRight = (flow: FlowResult) =>
      pathsOf(flow).join() === "public,relay 3,public" && pathAt(flow, 7 * minute) === "relay 3";
    expect(countOf(histories, isRight)).toBeGreaterThanOrEqual(19);
  });

  test("is left for good when it loses 10 %, although a download has saturated it before, and then saturates the relay", async () => {
    const line = { kbits: 5_000, queueMs: 100 };
    const changes = [...triangle, lossy].map((link) => ({ ...link, ...line }));
    const histories = await flowsOf(history(3 * minute, changes, { flows: [download] }), 10);
    const isRight = (flow: FlowResult) =>
      pathAt(flow, minute) === "public" &&
      pathsOf(flow).at(-1) === "relay 3" &&
      (flow.moves.at(-1)?.atMs ?? 0) < 150 * second;
    expect(countOf(histories, isRight)).toBeGreaterThanOrEqual(9);
  });

  test("is left only in the direction that loses", async () => {
    for (const [forth, back] of await flowsOf(history(3 * minute, [{ ...lossy, isOneWay: true }]), 5))
      expect([forth, back].map((flow) => flow && pathsOf(flow))).toEqual([["public", "relay 3"], ["public"]]);
  });

  test("is left while it is much slower", async () => {
    const changes = [
      { ...direct, atMs: minute, delayMs: 60 },
      { ...direct, atMs: 3 * minute },
    ];
    const isRight = (flow: FlowResult) => pathAt(flow, minute + 30 * second) === "relay 3" && isCalm(flow);
    expect(countOf(await flowsOf(history(4 * minute, changes), 5), isRight)).toBe(5);
  });

  test("takes the traffic back for half an hour if the relay passes only the measurements", async () => {
    const histories = await flowsOf(history(10 * minute, [lossy, { ...fromRelay, dropsFrames: true }]), 5);
    expect(countOf(histories, (flow) => isCalm(flow) && flow.delivered > 0.87 * flow.sent)).toBe(5);
  });

  test("takes the traffic back at once when the relay fails", async () => {
    const histories = await flowsOf(history(3 * minute, [lossy, { ...fromRelay, atMs: 2 * minute, loss: 1 }]), 5);
    expect(countOf(histories, (flow) => pathAt(flow, 2 * minute + 3 * second) === "public" && isCalm(flow))).toBe(5);
  });
});

describe("ten minutes end on the direct path after at most two moves, in 95 % of the histories", () => {
  const bottleneck = { ...direct, kbits: 1_000 };
  const reverse: Flow = { from: 2, to: 1, atMs: 10 * second, perSecond: 5, bytes: 200 };
  const fastRelay = [toRelay, fromRelay].map((link) => ({ ...link, kbits: 1_000, queueMs: 50 }));
  /** From a policer, which drops without delay, to a queue of half a second. */
  const queueMs = (seed: number) => [8, 20, 50, 200, 500][seed % 5] as number;

  test.each<[string, (seed: number) => History]>([
    [
      "both paths lose 2 %",
      () =>
        history(10 * minute, [
          { ...direct, loss: 0.02 },
          { ...toRelay, loss: 0.02 },
        ]),
    ],
    [
      "a download saturates the direct path",
      (seed) =>
        history(10 * minute, [{ ...bottleneck, queueMs: queueMs(seed) }, ...fastRelay], { flows: [download, reverse] }),
    ],
  ])(
    "%s",
    async (_, played) => {
      expect(countOf(await flowsOf(played, longHistories), isCalm)).toBeGreaterThanOrEqual(0.95 * longHistories);
    },
    600_000,
  );
});

test("no frame reaches a host twice, whatever loss the links of five hosts have", async () => {
  const pairs = [1, 2, 3, 4, 5].flatMap((from) =>
    [1, 2, 3, 4, 5].filter((to) => to > from).map((to) => ({ from, to })),
  );
  const flows = pairs.map((pair) => ({ ...pair, atMs: 5 * second, perSecond: 2, bytes: 200 }));
  const played = (seed: number): History => ({
    hosts: 5,
    durationMs: 3 * minute,
    links: [0, 1, 2].flatMap((phase) =>
      pairs.map((pair, at) => {
        const lot = (seed * 7 + phase * 5 + at * at + seed * at) % 6;
        return { ...pair, atMs: phase * minute, delayMs: lot === 5 ? 80 : 10, loss: [0.1, 0.2, 0.02][lot] ?? 0 };
      }),
    ),
    flows,
  });
  const histories = await flowsOf(played, 10);
  expect(countOf(histories, ({ moves }) => moves.length === 1)).toBe(0);
});

test("hosts without traffic compare nothing", async () => {
  const bytesWith = async (rest: Partial<History>) =>
    (await play(history(10 * minute, [privateLink, { ...direct, delayMs: 100 }], { flows: [], ...rest })))[0]
      ?.heartbeatBytes;
  // A request of 76 bytes and an echo of 95 every 2 s, from each end of three pairs.
  expect(await bytesWith({ privateHosts: [1, 2] })).toBeLessThan(1.1 * 6 * 300 * (76 + 95));
});
