/** Trials for the rules of the fast path (fast-path-rules.ts). */
import { acceptedMark, priorityFor, sleeveMark } from "../../../host/devices/bridge.ts";
import {
  droppedWith,
  type Layout,
  type Packet,
  type SetUp,
  setUpOf,
  trials,
  withElements,
} from "../../../host/testing/packet-bench.ts";
import { guardRules, hostPortsRules, steeringRules } from "../fast-path-rules.ts";

const [controlPort, vxlanPort, otherControlPort] = [6783, 6784, 7000];
const families = [
  {
    host: "192.168.5.1",
    sender: "192.168.5.7",
    receiver: "192.168.5.8",
    stranger: "192.168.5.9",
    pod: "10.32.0.5",
    pod7: "10.39.0.5",
    publicHost: "198.51.100.1",
    publicReceiver: "198.51.100.8",
  },
  {
    host: "fd05::1",
    sender: "fd05::7",
    receiver: "fd05::8",
    stranger: "fd05::9",
    pod: "fd00::5",
    pod7: "fd07::5",
    publicHost: "2001:db8::1",
    publicReceiver: "2001:db8::8",
  },
] as const;
const both = (name: keyof (typeof families)[number]) => families.map((family) => family[name]);
/** Packets from this port are masqueraded. */
const masqueraded = 1001;

const layout: Layout = {
  links: {
    eth0: { machines: [...both("sender"), ...both("receiver"), ...both("stranger")] },
    eth1: { machines: both("publicReceiver") },
    docker0: {},
    weave: { machines: both("pod") },
    weavenet0007: { machines: both("pod7") },
    "weave-vxlan": {},
  },
  addresses: {
    eth0: ["192.168.5.1/24", "fd05::1/64"],
    eth1: ["198.51.100.1/24", "2001:db8::1/64"],
    weave: ["10.32.0.1/24", "fd00::1/64"],
    weavenet0007: ["10.39.0.1/24", "fd07::1/64"],
  },
  script: `nft 'table inet others { chain leaving { type nat hook postrouting priority 100; th sport ${masqueraded} masquerade; }; }'`,
};

/** Returns the headers of VXLAN and of a frame with this EtherType, in hex. 88b5 is a probe. */
const vxlanOf = (etherType: string) => `${"00".repeat(20)}${etherType}`;

function guardSetUp(): SetUp {
  const [ipv4, ipv6] = families;
  const peers = {
    senders: [ipv4.sender],
    senders6: [ipv6.sender],
    receivers: [ipv4.receiver, ipv4.publicReceiver],
    receivers6: [ipv6.receiver, ipv6.publicReceiver],
  };
  const all = families.flatMap(({ host, sender, receiver, stranger, publicHost, publicReceiver }) => {
    const arriving: Packet = { from: "eth0", source: sender, target: host, port: vxlanPort };
    const leaving: Packet = { from: "host", source: host, target: receiver, port: vxlanPort, payload: vxlanOf("88b5") };
    return [
      ...trials("VXLAN from a peer", arriving, "host", ...droppedWith({ source: receiver }, { from: "docker0" })),
      ...trials(
        "VXLAN from a stranger",
        { ...arriving, source: stranger },
        "dropped",
        [{ port: 9 }, "host"],
        [{ protocol: "tcp" }, "host"],
      ),
      ...trials("VXLAN to a peer", leaving, "eth0", ...droppedWith({ target: sender }, { isOfUser: true })),
      ...trials(
        "VXLAN from a public address to a private one",
        { ...leaving, source: publicHost },
        "dropped",
        [{ target: publicReceiver }, "eth1"],
        [{ port: 9 }, "eth0"],
        [{ protocol: "tcp" }, "eth0"],
      ),
      ...trials(
        "VXLAN to a stranger",
        { ...leaving, target: stranger },
        "dropped",
        [{ port: 9 }, "eth0"],
        [{ protocol: "tcp" }, "eth0"],
      ),
      ...trials(
        "root's VXLAN with an IP packet",
        { ...leaving, payload: vxlanOf("0800") },
        "dropped",
        [{ priority: priorityFor(0) }, "eth0"],
        [{ port: 9 }, "eth0"],
        [{ protocol: "tcp" }, "eth0"],
      ),
      ...trials(
        "a user's VXLAN",
        { ...leaving, isOfUser: true },
        "dropped",
        // The device's datagram still belongs to the socket of its content.
        [{ priority: priorityFor(0) }, "eth0"],
        [{ port: 9 }, "eth0"],
        [{ protocol: "tcp" }, "eth0"],
      ),
    ];
  });
  return setUpOf("the guard of VXLAN", layout, [withElements(guardRules(vxlanPort, false, true), peers)], all);
}

function hostPortsSetUp(): SetUp {
  const others = both("receiver").map((host) => ({ host, port: otherControlPort }));
  const all = families.flatMap(({ host, receiver, stranger, pod, pod7 }) => {
    const translated = `eth0 from ${host}`;
    const ofDocker: Packet = {
      from: "docker0",
      source: pod,
      target: stranger,
      sourcePort: masqueraded,
      port: vxlanPort,
    };
    const fromBridge = (from: string, source: string, elsewhere: Partial<Packet>) => {
      const call: Packet = { from, source, target: host, port: controlPort };
      const passesWith = (fate: string) =>
        [{ port: 9 }, { protocol: "udplite" } as const, { from: "docker0" }].map((change) => [change, fate] as const);
      const alike = droppedWith({ protocol: "tcp" }, { port: vxlanPort });
      return [
        ...trials(`${from} calls this host`, call, "dropped", ...alike, ...passesWith("host")),
        ...trials(
          `${from} calls another host`,
          { ...call, target: stranger },
          "dropped",
          ...alike,
          ...passesWith("eth0"),
          [{ target: source }, from],
          [elsewhere, "dropped"],
        ),
        ...trials(
          `${from} calls another control port`,
          { ...call, target: receiver, port: otherControlPort },
          "dropped",
          ...passesWith("eth0"),
          [{ target: stranger }, "eth0"],
        ),
      ];
    };
    return [
      ...fromBridge("weave", pod, { target: pod7 }),
      ...fromBridge("weavenet0007", pod7, { target: pod }),
      ...trials(
        "VXLAN gets the host's address",
        ofDocker,
        "dropped",
        [{ port: 9 }, translated],
        [{ protocol: "tcp" }, translated],
        [{ sourcePort: 999 }, "eth0"],
        [{ from: "weave-vxlan" }, translated],
        [{ from: "host" }, translated],
      ),
    ];
  });
  return setUpOf("the ports of hosts", layout, [hostPortsRules(controlPort, vxlanPort, others)], all);
}

function steeringSetUp(): SetUp {
  const networks = [
    { network: 0, tap: 101, IPv4: 102, IPv6: 103 },
    { network: 7, tap: 104, IPv4: 105, IPv6: 0 },
  ];
  const names = ["weave-tap", "vxlan", "vxlan6", "weave-tap0007", "vxlan7"];
  // As the gate does, a later chain drops frames without the mark. The VXLAN devices must get no mark, and the priority.
  const script = `nft 'table netdev others {
    chain gate { type filter hook egress device weave-tap priority 10; meta mark & ${acceptedMark} == 0 drop; }
    ${["vxlan", "vxlan6", "vxlan7"].map((name) => `chain ${name}_out { type filter hook egress device "${name}" priority 0; meta mark != 0 drop; meta priority != ${priorityFor(0)} drop; }`).join("\n")}
    chain gate7 { type filter hook egress device weave-tap0007 priority 10; meta mark & ${acceptedMark} == 0 drop; }; }'`;
  const links = Object.fromEntries(names.map((name, at) => [name, { index: 101 + at }]));
  /** A flip names a peer by the first four bytes after the Ethernet header. The bench has IPv4's there, with a length of 36. */
  const [peer, deadPeer] = [Buffer.from("45000024", "hex").readUInt32LE(), 2];
  const [remote, remote6, behindDead] = ["06:00:00:00:00:01", "06:00:00:00:00:02", "06:00:00:00:00:03"];
  const rules = steeringRules(networks);
  const macs = (name: string) => [
    { key: name === "macs6" ? remote6 : remote, data: peer },
    { key: behindDead, data: deadPeer },
  ];
  const sets = (rules.sets ?? []).map((set) => (set.name === "live" ? set : { ...set, elements: macs(set.name) }));

  const sent: Packet = {
    from: "host",
    device: "weave-tap",
    mac: "06:00:00:00:00:09",
    nextHop: remote,
    source: "10.32.0.2",
    target: "10.32.0.9",
  };
  const frame = { ...sent, mark: acceptedMark };
  const on: Packet = { ...sent, etherType: 0x88b6, mac: "02:00:00:00:00:01" };
  const off: Packet = { ...on, mac: "02:00:00:00:00:02" };
  const advertisement = { source: "fd00::2", target: "fd00::9", protocol: "icmp", type: 136 } as const;
  const notFlips = [
    { isOfUser: true },
    { etherType: 0x88b5 },
    { mac: "02:00:00:00:00:03" },
    { mark: acceptedMark },
    { device: "weave-tap0007" },
  ];
  const steered = (device: string, nextHop: string, vxlan: string) => [
    ...trials(
      `a frame for ${vxlan}`,
      { ...frame, device, nextHop, after: [on] },
      vxlan,
      [{ after: [on, off] }, device],
      [{ nextHop: behindDead }, device],
      [{ nextHop: "06:00:00:00:00:04" }, device],
      [{ protocol: "arp" }, device],
      [{ mark: acceptedMark | sleeveMark }, device],
      [{ priority: priorityFor(sleeveMark) }, device],
      [{ mark: 0 }, "dropped"],
    ),
    ...trials(`an advertisement for ${vxlan}`, { ...frame, ...advertisement, device, nextHop, after: [on] }, device, [
      { type: 135 },
      vxlan,
    ]),
  ];
  const all = [
    ...steered("weave-tap", remote, "vxlan"),
    ...steered("weave-tap", remote6, "vxlan6"),
    ...steered("weave-tap0007", remote, "vxlan7"),
    ...trials(
      "a peer that is switched off",
      { ...frame, after: [off] },
      "weave-tap",
      ...notFlips.map((change) => [{ after: [off, { ...on, ...change }] }, "weave-tap"] as const),
    ),
    ...trials(
      "a peer that is switched on",
      { ...frame, after: [on] },
      "vxlan",
      ...notFlips.map((change) => [{ after: [on, { ...off, ...change }] }, "vxlan"] as const),
    ),
  ];
  return setUpOf("the steering", { links, addresses: {}, script }, [{ ...rules, sets }], all);
}

export const fastPathSetUps: readonly SetUp[] = [guardSetUp(), hostPortsSetUp(), steeringSetUp()];
