/** The uplink of each address, in a namespace of the test's own; needs root. */
import { expect, test } from "vitest";
import { scratchNamespace } from "../testing/scratch-namespace.ts";
import { readSecondaryUplinks } from "./secondary-uplinks.ts";

const links = `for name in eth0 eth1; do ip link add $name up type veth peer name $name-peer; ip link set $name-peer up; done
  ip tuntap add vpn mode tun; ip link set vpn up
  ip address add 198.51.100.2/24 dev eth0; ip address add 203.0.113.2/24 dev eth1
  ip route add default via 198.51.100.1 metric 100`;
const second = "ip route add default via 203.0.113.1 metric 200";
const ruleFor = (address: string, gateway: string) =>
  `ip route add default via ${gateway} table 2; ip rule add priority 10 from ${address} table 2`;
const vpn = "ip route add default dev vpn table 52; ip rule add priority 5270 table 52";
const byEth1 = "203.0.113.2 by eth1 203.0.113.1";
const byEth0 = "198.51.100.2 by eth0 198.51.100.1";

test.each<[string, string, string[]]>([
  ["one default route", "true", []],
  ["a second default route", second, [byEth1]],
  ["a routing rule", ruleFor("203.0.113.2", "203.0.113.1"), [byEth1]],
  ["a rule for the first uplink", ruleFor("198.51.100.2", "198.51.100.1"), []],
  [
    "a floating address with a second gateway on the first interface",
    `ip address add 192.0.2.9/32 dev lo; ${ruleFor("192.0.2.9", "198.51.100.254")}`,
    ["192.0.2.9 by eth0 198.51.100.254"],
  ],
  ["a multipath route", "ip route add default nexthop via 198.51.100.1 nexthop via 203.0.113.1", [byEth0, byEth1]],
  ["a VPN", `${second}; ${vpn}`, ["198.51.100.2 captured by vpn", "203.0.113.2 captured by vpn"]],
  ["a rule before a VPN", `${ruleFor("198.51.100.2", "198.51.100.1")}; ${vpn}`, [byEth0]],
  ["weave's own default route", `${second}; ip route add default dev vpn table 6791; ip rule add table 6791`, [byEth1]],
])("%s", async (_, script, expected) => {
  await using host = await scratchNamespace("uplinks");
  expect(await host.run("sh", "-ec", `ip link set lo up; ${links}; ${script}`)).toMatchObject({ status: 0 });
  const { uplinks, captured } = await readSecondaryUplinks("IPv4", host.path);
  expect([
    ...uplinks.map(({ addresses, device, routes }) => `${addresses.join()} by ${device} ${routes.at(-1)?.gateway}`),
    ...captured.map(({ address, vpnDevice }) => `${address} captured by ${vpnDevice}`),
  ]).toEqual(expected);
});

test("an interface without a gateway is reported, unless it leads only to containers", async () => {
  await using host = await scratchNamespace("uplinks");
  const bridge = "ip link add docker0 up type bridge; ip address add 192.0.2.129/25 dev docker0";
  expect(await host.run("sh", "-ec", `${links}; ${bridge}`)).toMatchObject({ status: 0 });
  const { withoutGateway } = await readSecondaryUplinks("IPv4", host.path);
  expect(withoutGateway).toEqual([{ address: "203.0.113.2", device: "eth1" }]);
});
