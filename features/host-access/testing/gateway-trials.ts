/** Trials for the translations of gateway.ts. A packet with the host's address passes the policies that allow the host. */
import { type Cidr, parseAddressWithPrefix } from "../../../base/address.ts";
import { type Layout, type Packet, type SetUp, setUpOf, trials } from "../../../host/testing/packet-bench.ts";
import { sourceNatTable } from "../gateway.ts";

/** `leaver` is in the subnet whose packets leave, and `served` in the one that others enter. `astray` is in that subnet, but behind eth0. */
const families = [
  {
    bridge: "10.32.255.1",
    host: "192.168.5.1",
    stranger: "192.168.5.9",
    leaver: "10.32.0.5",
    served: "10.32.1.5",
    astray: "10.32.1.9",
    routed: "10.33.0.9",
    group: "239.1.1.1",
    beyond: "192.168.7.5",
  },
  {
    bridge: "fd00::ff:1",
    host: "fd05::1",
    stranger: "fd05::9",
    leaver: "fd00::5",
    served: "fd00::1:5",
    astray: "fd00::1:9",
    routed: "fd00::2:9",
    group: "ff0e::1",
    beyond: "fd07::5",
  },
] as const;
const both = (...names: readonly (keyof (typeof families)[number])[]) =>
  names.flatMap((name) => families.map((family) => family[name]));
const service = 8080;

const layout: Layout = {
  links: {
    pod: { bridge: "weave", machines: both("leaver", "served", "beyond") },
    tap: { bridge: "weave" },
    eth0: { machines: both("stranger", "astray", "routed", "group") },
  },
  addresses: {
    weave: ["10.32.255.1/13", "fd00::ff:1/96", "192.168.7.1/24", "fd07::1/64"],
    eth0: ["192.168.5.1/24", "fd05::1/64"],
  },
  script: `for address in ${both("astray", "routed").join(" ")} 239.1.1.1; do ip route add $address dev eth0; done
    ip route add multicast ff0e::1 dev eth0 table local
    nft 'table inet others { chain translations { udp dport ${service} dnat ip to 10.32.0.5; udp dport ${service} dnat ip6 to fd00::5
        udp dport ${service + 1} dnat ip to 10.33.0.9; udp dport ${service + 1} dnat ip6 to fd00::2:9
        udp dport ${service + 2} dnat ip to 192.168.7.5; udp dport ${service + 2} dnat ip6 to fd07::5; }
      chain sent { type nat hook output priority -100; jump translations; }
      chain arriving { type nat hook prerouting priority -100; jump translations; }; }'`,
};

const dual = (ipv4: string, ipv6: string) => ({ ipv4: parseAddressWithPrefix(ipv4) as Cidr, ipv6 });
const table = sourceNatTable("weave", {
  range: dual("10.32.0.0/13", "fd00::/96"),
  leaving: [dual("10.32.0.0/24", "fd00::/112")],
  entering: [dual("10.32.1.0/24", "fd00::1:0/112")],
  isNode: true,
});

const all = families.flatMap(({ bridge, host, stranger, leaver, served, astray, routed, group, beyond }) => {
  const leaving: Packet = { from: "pod", source: leaver, target: stranger };
  const entering: Packet = { from: "eth0", source: stranger, target: served };
  const unlike = [
    [{ source: routed }, "pod"],
    [{ target: leaver }, "pod"],
    [{ target: astray }, "eth0"],
  ] as const;
  return [
    ...trials(
      "a container leaves the mesh",
      leaving,
      `eth0 from ${host}`,
      [{ source: served }, "eth0"],
      [{ target: routed }, "eth0"],
      [{ nextHop: "tap" }, "tap"],
    ),
    ...trials("multicast is routed", { ...leaving, from: "host", target: group }, "eth0"),
    ...trials("a visitor enters", entering, `pod from ${bridge}`, ...unlike, [{ from: "tap" }, "pod"]),
    ...trials("a bridged frame has an outside source", { ...entering, from: "tap", nextHop: "pod" }, "pod"),
    ...trials("the host enters", { ...entering, from: "host" }, `pod from ${bridge}`, ...unlike),
    ...trials("a visitor calls a Service", { ...entering, port: service }, `pod to ${leaver}`),
    ...trials(
      "a node calls a Service",
      { ...entering, from: "host", port: service },
      `pod from ${bridge} to ${leaver}`,
      [{ source: routed }, `pod to ${leaver}`],
      [{ port: service + 1 }, `eth0 to ${routed}`],
      [{ port: service + 2 }, `pod to ${beyond}`],
    ),
  ];
});

export const gatewaySetUps: readonly SetUp[] = [setUpOf("a gateway's translations", layout, [table], all)];
