/** The advice that `weave set` gives after a change. */
import { expect, test } from "vitest";
import { serviceRangeAdvice } from "./set.ts";

test("clients must be restarted only if the service range has another value than before", () => {
  const custom = "service-range=198.19.0.0/16\n";
  expect(serviceRangeAdvice("", custom)).toContain("Restart the containers");
  expect(serviceRangeAdvice(custom, "")).toContain("Restart the containers");
  expect(serviceRangeAdvice(custom, `${custom}mtu=1300\n`)).toBeUndefined();
  expect(serviceRangeAdvice("", "service-range=247.67.0.0/16\n")).toBeUndefined();
});
