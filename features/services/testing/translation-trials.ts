/** Trials for the rules that translate service addresses inside a client (translation-rules.ts). The bench's host is the client. */
import { type Cidr, type Ipv4, parseCidr, parseIpv4 } from "../../../base/address.ts";
import { type Layout, type Packet, type SetUp, setUpOf, trials } from "../../../host/testing/packet-bench.ts";
import { serviceNatTable } from "../translation-rules.ts";

const [web, down, unassigned, inSecondSubnet] = ["247.67.0.1", "247.67.0.2", "247.67.0.3", "247.67.0.4"];
const layout: Layout = {
  links: {
    ethwe: { machines: ["10.32.0.5", "10.32.0.6", "10.40.0.5"] },
    eth0: { machines: ["172.18.0.1"] },
  },
  addresses: { ethwe: ["10.32.0.2/24", "10.40.0.2/24"], eth0: ["172.18.0.2/24"] },
  script: "ip route add default via 172.18.0.1",
};
const network = {
  sources: ["10.32.0.2", "10.40.0.2"].map((own) => ({ address: parseIpv4(own) as Ipv4, prefixLength: 24 })),
  targets: [
    { address: web, ready: ["10.32.0.5"], draining: [] },
    { address: down, ready: [], draining: [] },
    { address: inSecondSubnet, ready: ["10.40.0.5"], draining: [] },
  ],
};

/** The kernel chooses this source by the default route, before the translation. */
const own: Packet = { from: "host", source: "172.18.0.2", target: web };
const ofNeighbour: Packet = { from: "ethwe", source: "10.32.0.6", target: web };

const all = [
  ...trials(
    "the client calls a service",
    own,
    "ethwe from 10.32.0.2 to 10.32.0.5",
    [{ target: inSecondSubnet }, "ethwe from 10.40.0.2 to 10.40.0.5"],
    [{ target: "10.40.0.5" }, "ethwe"],
    [{ target: "247.68.0.1" }, "eth0"],
  ),
  ...trials(
    "the client calls a service without a ready replica",
    { ...own, target: down, protocol: "tcp" },
    "refused",
    [{ target: unassigned }, "refused"],
  ),
  ...trials(
    "a neighbour uses the client as its gateway to a service",
    ofNeighbour,
    "refused",
    [{ protocol: "tcp" }, "refused"],
    [{ target: "247.68.0.1" }, "eth0"],
  ),
  ...trials(
    "a neighbour's packet belongs to no connection",
    { ...ofNeighbour, protocol: "tcp", tcpFlags: 0x03 },
    "dropped",
  ),
];

export const translationSetUps: readonly SetUp[] = [
  setUpOf("service addresses", layout, [serviceNatTable(parseCidr("247.67.0.0/16") as Cidr, [network], 0)], all),
];
