/** Which flows are listed. */
import { expect, test } from "vitest";
import { selectFlows } from "./flow-view.ts";

test("busy flows do not displace all refused ones, nor a port scan all others", () => {
  const verdicts = ["allowed", "unknown", "allowed", "allowed", "denied", "denied", "denied"] as const;
  const flows = verdicts.map((verdict, rank) => ({ verdict, rank }));
  expect(selectFlows(flows, 4).map(({ rank }) => rank)).toEqual([0, 1, 4, 5]);
  expect(selectFlows(flows, 8)).toEqual(flows);
});
