/** Which routes a host's own programs use without its root's agreement. */
import { expect, test } from "vitest";
import { type Cidr, formatCidr, type Ipv4, parseCidr, parseIpv4 } from "../../base/address.ts";
import { testVariants } from "../../base/testing/variants.ts";
import { MemoryDisk } from "../../ipam-crdt/testing/world.ts";
import { AcceptedRoutes, whyUnaccepted } from "./accepted-routes.ts";

const cidr = (text: string) => parseCidr(text) as Cidr;
const host = { route: "192.168.5.0/24", accepted: "198.51.100.0/24", nameServer: "192.168.1.1", hasLimit: false };

function reasonFor({ route, accepted, nameServer, hasLimit }: typeof host) {
  const facts = { accepted: [cidr(accepted)], nameServers: [parseIpv4(nameServer) as Ipv4], hasLimit };
  return whyUnaccepted(cidr(route), facts) ?? "used";
}

testVariants("a host uses a route to a private network", reasonFor, host, "used", [
  ["route", "10.0.0.0/8", "used"],
  ["route", "172.31.255.0/24", "used"],
  ["route", "100.64.0.0/10", "used"],
  ["route", "172.32.0.0/24", "public"],
  ["route", "192.168.0.0/15", "public"],
  ["route", "168.63.129.16/32", "public"],
  ["route", "192.168.0.0/16", "name-server"],
  ["nameServer", "192.168.5.255", "name-server"],
  ["nameServer", "192.168.6.0", "used"],
  ["hasLimit", true, "limit"],
]);

testVariants("a host uses an accepted route", reasonFor, { ...host, route: "198.51.100.0/24" }, "used", [
  ["route", "198.51.100.128/25", "used"],
  ["route", "198.51.100.0/23", "public"],
  ["route", "198.51.101.0/24", "public"],
  ["route", "0.0.0.0/0", "used"],
  ["nameServer", "198.51.100.1", "used"],
  ["hasLimit", true, "used"],
]);

test("an undo that succeeds leaves no route within its network accepted", async () => {
  const routes = new AcceptedRoutes(new MemoryDisk());
  const remove = (network: string) => routes.remove(cidr(network), async () => {});
  for (const network of ["203.0.113.0/24", "203.0.113.0/25", "198.51.100.0/24"]) routes.add(cidr(network));
  await expect(remove("203.0.113.0/25")).rejects.toThrow("weave route decline 203.0.113.0/24");
  expect(await remove("203.0.113.0/24")).toBe(true);
  expect(routes.all().map(formatCidr)).toEqual(["198.51.100.0/24"]);
  expect(await remove("203.0.113.0/24")).toBe(false);
});

test("one undo ends an acceptance that was repeated, and a later one needs its own undo", async () => {
  const disk = new MemoryDisk();
  const routes = new AcceptedRoutes(disk);
  const network = cidr("203.0.113.0/24");
  const isAccepted = () => [routes, new AcceptedRoutes(disk)].map((router) => router.covers(network));
  for (const changes of [2, 4]) {
    expect([routes.add(network), routes.add(network), ...isAccepted()]).toEqual([true, false, true, true]);
    await routes.remove(network, async () => {});
    expect([routes.revision.get(), ...isAccepted()]).toEqual([changes, false, false]);
  }
});
