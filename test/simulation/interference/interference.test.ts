/** Nothing that a confined host sends changes a network that it is not in (../README.md#non-interference). */
import { expect, test } from "vitest";
import { expectNoViolation, isFull, jobsOf } from "../expect-seeds.ts";
import { playSeed } from "../seed-worker.ts";
import { messageTypes } from "./messages.ts";

/** The message types that the attacker does not send, by the reason. */
const unsent = {
  "never sent between routers": [
    "mesh.OwnRecord",
    "mesh.TargetList",
    "members.Token",
    "members.PreparedAdmin",
    "ipam.Allocation",
  ],
  "encrypted for one request of a user's command, and only displayed": [
    "Description",
    "WarningCount",
    "Port",
    "Traffic",
    "Flow",
    "FlowEnd",
    "Workload",
    "CutOff",
    "Path",
    "Reasons",
  ].map((name) => `weave_survey.${name}`),
};

test("a confined host cannot disturb another network, and leaves nothing behind", { timeout: 3_000_000 }, async () => {
  await expectNoViolation(jobsOf(isFull ? 80 : 2, { interference: true }));
});

test("the attacker generates every type of message", { timeout: 300_000 }, async () => {
  const { violations, eventsByName } = await playSeed({
    seed: 4,
    hosts: undefined,
    interference: true,
    crypto: "stand-in",
  });
  expect(violations).toEqual([]);
  const missing = messageTypes().filter((type) => eventsByName[`generated ${type}`] === undefined);
  expect(missing.toSorted()).toEqual(Object.values(unsent).flat().toSorted());
});
