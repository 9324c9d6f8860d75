/**
 * Three homes behind NATs whose server loses power, for longer than in random scenarios
 * (docs/design/paths.md#gossip-without-tcp).
 */

import { expect, test } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import type { Millis } from "../../base/time.ts";
import { sessionLifetimeMs } from "../../datapath/session.ts";
import { isConnected } from "../../router/status/peer-lookup.ts";
import { alike, runningFor } from "./by-hand.ts";
import type { Host } from "./host.ts";

function withoutServer() {
  const host = { restartWindowMs: 120_000 };
  const world = runningFor(60_000, [host, ...alike(3, { ...host, nat: "restricted" })]);
  const [server, a, b, c] = world.hosts as [Host, Host, Host, Host];
  server.powerCut(false);
  /** Returns the times at which a frame between two homes did not arrive. */
  const run = (forMs: Millis, everyMs = 50) => {
    const lostAt: Millis[] = [];
    for (const end = world.time.now + forMs; world.time.now < end; world.time.runUntil(world.time.now + everyMs))
      if (!a.twin.send(b.twin.shortId) || !b.twin.send(a.twin.shortId)) lostAt.push(world.time.now);
    return lostAt;
  };
  const share = (name: string, text: string) => {
    const key = `${a.identity.key}/${name}`;
    a.request({ kind: "share", name: key, value: utf8Encode(JSON.stringify(text)) }, () => undefined);
    return () => [b, c].every(({ router }) => router?.values.get(key) !== undefined);
  };
  const count = (event: string) => world.eventCounts.get(event) ?? 0;
  return { world, run, share, count };
}

test("the homes outlast their session keys on the same connections", () => {
  const { run, share, count } = withoutServer();
  run(30_000);
  const downs = count("connection-down");
  expect(run(sessionLifetimeMs + 60_000, 1_000)).toEqual([]);
  const hasArrived = share("news", "new");
  run(1_000);
  expect([hasArrived(), count("connection-down")]).toEqual([true, downs]);
});

test("the homes hear each other at once when all hosts return from a power cut", () => {
  const { world, run, share } = withoutServer();
  run(30_000);
  const [server, ...homes] = world.hosts as [Host, ...Host[]];
  for (const home of homes) home.powerCut(false);
  for (const host of [server, ...homes]) world.launch(host);
  run(10_000);
  for (const { router } of homes)
    expect(homes.filter(({ identity }) => !(router && isConnected(router.status(), identity.key)))).toHaveLength(0);
  const hasArrived = share("news", "new");
  run(1_000);
  expect(hasArrived()).toBe(true);
});
