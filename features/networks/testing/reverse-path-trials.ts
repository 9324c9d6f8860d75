/** Trials for the rules that keep containers' IPv6 from a host without an address in their network (reverse-path.ts). */
import { type Layout, type Packet, type SetUp, setUpOf, trials } from "../../../host/testing/packet-bench.ts";
import { reversePathState } from "../reverse-path.ts";

/** The rules take only this bridge for one with an address. */
const addressed = "weavenet0007";
const layout: Layout = {
  links: {
    weave: { machines: ["fd00::5", "fd00::6", "10.32.0.5"] },
    [addressed]: { machines: ["fd07::5"] },
    eth0: { machines: ["fd05::9", "192.168.5.9"] },
    eth1: { machines: ["fd06::9"] },
  },
  addresses: {
    weave: ["fd00::1/64", "10.32.0.1/24"],
    [addressed]: ["fd07::1/64"],
    eth0: ["fd05::1/64", "192.168.5.1/24"],
    eth1: ["fd06::1/64"],
  },
  script: "",
};

const sent: Packet = { from: "weave", source: "fd00::5", target: "fd05::1" };
const visit: Packet = { from: "eth0", source: "fd05::9", target: "fd00::5" };
const own: Packet = { ...visit, from: "host", source: "fd05::1" };
const elsewhere = [
  [{ target: "fd07::5" }, addressed],
  [{ target: "fd06::9" }, "eth1"],
] as const;
const [sent4, visit4] = [
  { ...sent, source: "10.32.0.5" },
  { ...visit, source: "192.168.5.9", target: "10.32.0.5" },
];

const all = [
  ...trials("a container calls the host", sent, "dropped", [{ from: addressed }, "host"], [{ from: "eth0" }, "host"]),
  ...trials(
    "a container leaves",
    { ...sent, target: "fd05::9" },
    "dropped",
    [{ from: addressed }, "eth0"],
    [{ from: "eth1" }, "eth0"],
    [{ target: "fd00::6" }, "weave"],
  ),
  ...trials("a visitor calls", visit, "dropped", ...elsewhere),
  ...trials("the host calls", own, "dropped", ...elsewhere),
  ...trials("the host connects", { ...own, protocol: "tcp" }, "refused", ...elsewhere),
  ...trials("IPv4 of a container", { ...sent4, target: "192.168.5.1" }, "host", [{ target: "192.168.5.9" }, "eth0"]),
  ...trials("IPv4 of a visitor", visit4, "weave"),
  ...trials("IPv4 of the host", { ...visit4, from: "host", source: "192.168.5.1" }, "weave", [
    { protocol: "tcp" },
    "weave",
  ]),
];

export const reversePathSetUps: readonly SetUp[] = [
  setUpOf("IPv6 without an address", layout, reversePathState(new Map(), [addressed]).tables ?? [], all),
];
