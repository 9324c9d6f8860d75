/** Wider routes and conflicts, in a namespace of the test's own; needs root. */
import { expect, test } from "vitest";
import { type Cidr, parseCidr, parseIpv4 } from "../../base/address.ts";
import { scratchNamespace } from "../testing/scratch-namespace.ts";
import { type RangeCheck, readRangeUse } from "./range-use.ts";

const links = `ip link add eth1 up type bridge; ip link add weave up type bridge; ip tuntap add vpn mode tun; ip link set vpn up
  ip address add 10.0.0.2/32 dev eth1; ip route add 10.0.0.1 dev eth1`;
const wide = "ip route add 10.0.0.0/8 via 10.0.0.1";
const wideRoute = "the route to 10.0.0.0/8 on eth1";
const nameServers = [parseIpv4("10.32.0.2") as number];

test.each<[string, string, Partial<RangeCheck>, conflicts: string[], widerRoutes: string[]]>([
  ["a wider route through a gateway", wide, {}, [], [wideRoute]],
  ["with several gateways", "ip route add 10.0.0.0/8 nexthop via 10.0.0.1 nexthop dev vpn", {}, [], [wideRoute]],
  ["a VPN's wider route", "ip route add 10.0.0.0/8 dev vpn", {}, [], ["the route to 10.0.0.0/8 on vpn"]],
  ["a wider route around a chosen range", wide, { isChosen: true }, [], []],
  ["a wider route in a routed mesh", wide, { isChosen: true, isRouted: true }, [wideRoute], []],
  ["a wider subnet on the link", "ip route add 10.0.0.0/8 dev eth1", {}, [wideRoute], []],
  ["such a subnet around a chosen range", "ip route add 10.0.0.0/8 dev eth1", { isChosen: true }, [], []],
  [
    "a route to the range itself",
    "ip route add 10.32.0.0/13 via 10.0.0.1",
    { isChosen: true },
    ["the route to 10.32.0.0/13 on eth1"],
    [],
  ],
  [
    "an address below a wider route",
    `${wide}; ip address add 10.33.0.1/32 dev eth1`,
    { isChosen: true },
    ["the address 10.33.0.1/32 on eth1"],
    [],
  ],
  ["a gateway", "ip route add 10.0.0.0/8 via 10.32.0.1 dev eth1 onlink", {}, ["the gateway 10.32.0.1"], [wideRoute]],
  ["the default gateway", "ip route add default via 10.32.0.1 dev eth1 onlink", {}, ["the gateway 10.32.0.1"], []],
  ["a name server", wide, { nameServers }, ["the DNS server 10.32.0.2"], [wideRoute]],
  ["a container as name server", `${wide}; ip route add 10.32.0.0/13 dev weave`, { nameServers }, [], [wideRoute]],
  ["a peer", wide, { peers: ["10.0.0.3", "10.39.0.3", "fd00::1"] }, ["the other host at 10.39.0.3"], [wideRoute]],
])("%s", async (_, script, changes, conflicts, widerRoutes) => {
  await using host = await scratchNamespace("range");
  expect(await host.run("sh", "-ec", `${links}; ${script}`)).toMatchObject({ status: 0, stderr: "" });
  const range = parseCidr("10.32.0.0/13") as Cidr;
  const check = { range, isChosen: false, isRouted: false, peers: [], nameServers: [], ...changes };
  expect(await readRangeUse(check, host.path)).toEqual({ conflicts, widerRoutes });
});
