/**
 * A stream with one listener reaches no other host, counted on the underlay. Four hosts for 2 s; with WEAVE_TEST_FULL=1 20 hosts
 * for ten minutes, which covers several rounds of queries and a change of keys.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { meshLab, until } from "./mesh-lab.ts";
import { awaitUnheard, countUnderlay, listen, startStream } from "./multicast-programs.ts";

const [hosts, seconds] = process.env["WEAVE_TEST_FULL"] === "1" ? [20, 600] : [4, 2];
const lab = meshLab({ hosts });
const bystanders = Array.from({ length: hosts - 2 }, (_, at) => `h${at + 3}`);
const group = "239.1.2.3";

test(`one listener among ${hosts} hosts`, { timeout: (seconds + 300) * 1_000 }, async () => {
  startStream(lab, "h1c1", group);
  await awaitUnheard(lab, "h1c1");
  const counted = await countUnderlay(lab, ["h2", ...bystanders]);
  const listener = await listen(lab, "h2c1", group);
  await sleep(seconds * 1_000);
  await listener.receives(100);
  const counts = await counted();
  console.log({ joinToFirstFrameMs: listener.firstMs, ...listener.received(), counts });
  expect(counts["h2"]?.stream).toBeGreaterThan(0);
  expect(bystanders.filter((host) => counts[host]?.stream !== 0)).toEqual([]);

  // The counters work: a control group reaches all.
  startStream(lab, "h1c1", "224.0.0.251");
  await until(async () => Object.values(await counted()).every(({ stream }) => stream > 0), {
    what: "every host to count the control group",
  });
});
