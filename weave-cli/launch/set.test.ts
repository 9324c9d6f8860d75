/** The advice that `weave set` gives after a change, and for a wrong command line. */
import { expect, test } from "vitest";
import { argumentsError, serviceRangeAdvice } from "./set.ts";

test("clients must be restarted only if the service range has another value than before", () => {
  const custom = "service-range=198.19.0.0/16\n";
  expect(serviceRangeAdvice("", custom)).toContain("Restart any containers");
  expect(serviceRangeAdvice(custom, "")).toContain("Restart any containers");
  expect(serviceRangeAdvice(custom, `${custom}mtu=1300\n`)).toBeUndefined();
  expect(serviceRangeAdvice("", "service-range=247.67.0.0/16\n")).toBeUndefined();
});

test.each([
  ["relay=off", "Run: weave set --relay off"],
  ["relay off", "Run: weave set --relay off"],
  ["mtu", "Run: weave set --mtu BYTES"],
  ["fast-path=trusted=10.0.0.0/8 ipv6=true", "Run: weave set --fast-path trusted=10.0.0.0/8 --ipv6"],
  ["flows=off no-dns=true no-ipv6=false", "Run: weave set --no-flows --no-dns --ipv6"],
  ["peers=h1", "weave connect"],
  ["relais=off", "weave set --help-all"],
  ["join=weave-CiAAAA", "--join: this flag applies only to weave launch"],
  ["false", "a switch takes no value"],
])("the arguments %s are rejected with a remedy", (line, remedy) => {
  expect(argumentsError(line.split(" ")).message).toContain(remedy);
});
