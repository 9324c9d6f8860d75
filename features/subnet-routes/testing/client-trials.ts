/** Trials for the rules of the anonymous client (anonymous-client.ts). Here both ends of its veth pair are links of the bench. */
import { clientDevice } from "../../../host/devices/network-devices.ts";
import { type Layout, type Packet, replyTo, type SetUp, setUpOf, trials } from "../../../host/testing/packet-bench.ts";
import { clientTables } from "../anonymous-client.ts";

const [tap, clientPort] = ["weave-tap", "weave-client-br"];
const [host, client, remote, offered, hidden] = ["10.32.0.1", "10.32.0.2", "10.32.0.9", "10.96.0.1", "10.96.1.1"];
/** A frame from this port arrives with the mark of a visitor. */
const marked = 1001;

const layout: Layout = {
  links: {
    [tap]: { bridge: "weave", machines: [remote] },
    [clientPort]: { bridge: "weave" },
    pod: { bridge: "weave" },
    [clientDevice]: { machines: [offered, hidden] },
    eth0: { machines: [offered, hidden] },
  },
  addresses: { weave: [`${host}/24`], [clientDevice]: [`${client}/32`] },
  script: `ip route add 10.96.0.0/16 dev eth0; ip route add 10.96.0.0/16 dev ${clientDevice} table 100
    ip rule add fwmark 0x80/0x80 table 100
    nft 'table bridge others { chain arriving { type filter hook prerouting priority -400; udp sport ${marked} meta mark set 0x80; }; }'`,
};

const visit: Packet = { from: tap, source: remote, target: offered };
const toHost: Packet = { ...visit, target: host };

const all = [
  ...trials(
    "another host calls a Service",
    visit,
    clientDevice,
    [{ from: "pod" }, "eth0"],
    [{ target: hidden }, "eth0"],
  ),
  ...trials(
    "a packet returns with its mark",
    { ...visit, from: clientPort, target: hidden, sourcePort: marked },
    "eth0",
    [{ from: "pod" }, clientDevice],
  ),
  ...trials("a reply", { ...replyTo(visit, clientDevice), after: [visit] }, tap, [{ after: [] }, "dropped"]),
  ...trials(
    "a packet for the host",
    toHost,
    "host",
    [{ from: clientDevice }, "dropped"],
    [{ target: client }, "dropped"],
  ),
  ...trials("ARP for the host", { ...toHost, protocol: "arp" }, "answered", [{ target: client }, "dropped"]),
];

export const clientSetUps: readonly SetUp[] = [
  setUpOf("the anonymous client", layout, clientTables(client, ["10.96.0.0/24"]), all),
];
