/** Deferred starts in the model of dockerd, whose rules are in docker-daemon.ts. */
import { describe, expect, test } from "vitest";
import { played } from "../by-hand.ts";
import { isFull } from "../expect-seeds.ts";
import { rebootStories } from "./reboot-stories.ts";

const releases = [
  { release: "an older Docker", seed: 1 },
  { release: "Docker 28", seed: 2 },
];

// mutants.test.ts plays the same stories with Docker 28.
describe.each(isFull ? releases : releases.slice(0, 1))("$release", ({ seed }) => {
  const stories = rebootStories(seed);
  /** Returns how often each event happened. */
  async function play(story: keyof typeof stories) {
    const { violations, eventsByName } = await played(stories[story]);
    expect([violations, eventsByName["start by the router"]]).toEqual([[], expect.any(Number)]);
    return eventsByName;
  }

  test("three containers and two sidecars come back after each reboot, and no address changes", async () => {
    const events = await play("a power cut, and a restart of dockerd");
    expect([events["start by the router"], events["address changed"]]).toEqual([10, undefined]);
  });

  test.each([
    "power cuts during the deferred starts",
    "a router that launches long after dockerd",
    "the option is turned on while the host is down",
    "a stopped sidecar with a stale error",
  ] as const)("%s: no address changes", async (story) => {
    expect((await play(story))["address changed"]).toBeUndefined();
  });

  test("containers wait while a copy of the disk uses the host's identity, and start when it is gone", async () => {
    const events = await play("a copy of the disk boots at the same time");
    expect([events["fenced"], events["addresses kept across a reboot"]]).toEqual([expect.any(Number), 3]);
  });

  test("a container that Docker restarts during the deferred starts costs no address", async () => {
    const events = await play("a container that exits while others wait");
    const collisions = (events["start by policy deferred"] ?? 0) + (events["start by router deferred"] ?? 0);
    expect([collisions > 0, events["address changed"]]).toEqual([true, undefined]);
  });

  test.each([
    "router crashes during the deferred starts",
    "a boot script that starts the same containers",
    "a boot script that waits for a start that the router refuses",
    "a boot script whose start fails after the router's",
    "a boot script whose start fails like the router's first",
    "a boot script whose start fails with another error than the router's",
    "a user starts and stops a container that waits",
  ] as const)("%s: the right containers run", async (story) => {
    await play(story);
  });
});
