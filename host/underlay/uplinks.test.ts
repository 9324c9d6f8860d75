/** Uplinks, exempt destinations and VPNs, in namespaces of the test's own; needs root. */
import { expect, test } from "vitest";
import type { IpFamily } from "../../base/ip.ts";
import { scratchNamespace } from "../testing/scratch-namespace.ts";
import { exemptMax, readUplinks } from "./uplinks.ts";

const setUp = `
  card() { ip link add $1 type veth peer name far$1; ip link set far$1 up; ip link set $1 up; ip address add $2 dev $1; }
  card lte 192.168.8.2/24; card wifi 192.168.1.2/24
  ip link add vpn type vxlan id 1 dstport 4789; ip link set vpn up; ip address add 10.7.0.2/32 dev vpn
  ip route add default via 192.168.8.1 metric 700; ip route add default via 192.168.1.1 metric 100
  ip route add default via fe80::1 dev lte metric 100; ip route add default via fe80::1 dev wifi metric 700
  until ip -o link show wifi | grep -q 'state UP'; do sleep 0.05; done`;

async function uplinksAfter(script: string, family: IpFamily = "IPv4") {
  await using host = await scratchNamespace("uplinks");
  expect(await host.run("bash", "-ec", `${setUp}\n${script}`)).toMatchObject({ status: 0 });
  const { uplinks, exempt, obstacle } = await readUplinks(family, host.path);
  return { devices: uplinks.map(({ device }) => device), exempt, obstacle: obstacle?.code };
}

const tailscale = `ip rule add priority 5210 fwmark 0x80000/0xff0000 table main; ip rule add priority 5250 fwmark 0x80000/0xff0000 unreachable
  ip rule add priority 5270 table 52; ip route add 100.100.100.100 dev vpn table 52`;

test.each([
  ["nothing else", ""],
  ["Tailscale without an exit node", tailscale],
  ["a table for each uplink", "ip route add default via 192.168.8.1 table 7; ip rule add from 192.168.8.2 table 7"],
  ["a table for a VPN's own address", "ip route add default dev vpn table 7; ip rule add from 10.7.0.2 table 7"],
  ["a VPN for forwarded packets", "ip route add default dev vpn table 7; ip rule add iif farlte table 7"],
  ["a route for multicast", "ip route add 224.0.0.0/4 dev wifi"],
  ["a second gateway on the first uplink", "ip route add default via 192.168.1.9 metric 200"],
  ["a tunnel as the last default route", "ip route add default dev vpn metric 900"],
])("beside %s, the uplinks are the default routes by metric", async (_, script) => {
  expect(await uplinksAfter(script)).toMatchObject({ devices: ["wifi", "lte"], obstacle: undefined });
});

test("each IP family has its own order", async () => {
  expect((await uplinksAfter("", "IPv6")).devices).toEqual(["lte", "wifi"]);
});

const wgQuick = (ip: string) =>
  `${ip} route add default dev vpn table 51820; ${ip} rule add not fwmark 51820 table 51820; ${ip} rule add table main suppress_prefixlength 0`;

test.each([
  ["wg-quick's rules", wgQuick("ip"), "IPv4"],
  ["wg-quick's rules for IPv6", wgQuick("ip -6"), "IPv6"],
  ["Tailscale's exit node", `${tailscale}; ip route add default dev vpn table 52`, "IPv4"],
  ["OpenVPN's halves", "ip route add 0.0.0.0/1 dev vpn; ip route add 128.0.0.0/1 dev vpn", "IPv4"],
  ["OpenVPN's route for IPv6", "ip route add 2000::/3 dev vpn", "IPv6"],
  ["a rule for marked packets", "ip route add default dev vpn table 7; ip rule add fwmark 1/1 table 7", "IPv4"],
  ["a rule for one user", "ip route add default dev vpn table 7; ip rule add uidrange 0-0 table 7", "IPv4"],
  [
    "a rule for the uplink's address",
    "ip route add default dev vpn table 7; ip rule add from 192.168.1.0/24 table 7",
    "IPv4",
  ],
  ["a kill switch", "ip rule add prohibit", "IPv4"],
] as const)("no uplink may bypass %s", async (_, script, family) => {
  expect(await uplinksAfter(script, family)).toMatchObject({ devices: [], obstacle: "vpn" });
});

test.each([
  "ip route add default dev vpn metric 50",
  "ip route add default dev vpn metric 300",
  "ip route add unreachable default metric 50",
])("no uplink may bypass a better default route: %s", async (script) => {
  expect((await uplinksAfter(script)).devices).toEqual([]);
});

test("destinations with a route or a rule of their own are exempt", async () => {
  const { exempt } = await uplinksAfter(`${tailscale}; ip route add blackhole 203.0.113.0/24
    ip route add default dev vpn table 7; ip rule add to 198.18.0.0/15 table 7`);
  expect(exempt).toEqual(
    expect.arrayContaining(["192.168.1.0/24", "100.100.100.100/32", "203.0.113.0/24", "198.18.0.0/15", "127.0.0.0/8"]),
  );
  expect(exempt).not.toContain("0.0.0.0/0");
});

test("a host with too many routes has no choice, and is told so", async () => {
  const routes = `for n in $(seq ${exemptMax}); do echo route add 10.9.$((n / 256)).$((n % 256)) dev vpn; done | ip -batch -`;
  expect(await uplinksAfter(routes)).toMatchObject({ devices: [], obstacle: "too-many-routes" });
});
