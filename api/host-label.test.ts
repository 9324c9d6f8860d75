/** A command in an advice must mean the right host. */
import { expect, test } from "vitest";
import { hostArgument } from "./host-label.ts";

test("a name means the member, although an ejected host had it too", () => {
  const [old, member] = [
    { id: "1", name: "vps", state: "removed" },
    { id: "2", name: "vps", state: "member" },
  ];
  expect([old, member].map((host) => hostArgument(host, [old, member]))).toEqual(["1", "vps"]);
  expect(hostArgument(member, [{ ...old, state: "member" }, member])).toBe("2");
});
