/** A container shares its labels with these addresses, so a former one must not stay. */
import { expect, test } from "vitest";
import { PlacedInterfaces, type PodInterface } from "./pod-interface.ts";

function interfaceOf(name: string, runtimeId: string, address: string): PodInterface {
  const mac = "02:00:00:00:00:01";
  return { containerId: "c", runtimeId, interface: name, mac, addresses: [], ipv6: [`${address}/64`] };
}

test("a container has the addresses of its present interfaces only", () => {
  const here = new PlacedInterfaces();
  const addressesOf = (identity: string) => here.addressesOf(identity).filter((text) => text.startsWith("fd"));
  here.set(interfaceOf("eth0", "a", "fd00::1"));
  here.set(interfaceOf("eth1", "a", "fd00::2"));
  expect(addressesOf("a")).toEqual(["fd00::1", "fd00::2"]);

  // Docker reports the container of an interface after the interface exists.
  here.set(interfaceOf("eth1", "b", "fd00::2"));
  expect([addressesOf("a"), addressesOf("b")]).toEqual([["fd00::1"], ["fd00::2"]]);

  expect(here.take({ containerId: "c", interface: "eth0" })?.runtimeId).toBe("a");
  expect([addressesOf("a"), addressesOf("b")]).toEqual([[], ["fd00::2"]]);
});
