/** Trials for the rules about the router's own ports: port-guard.ts and own-traffic.ts. */
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { droppedWith, type Layout, type Packet, type SetUp, setUpOf, trials } from "../../host/testing/packet-bench.ts";
import { ownTrafficRules } from "../network/own-traffic.ts";
import { portGuardRules } from "../network/port-guard.ts";

const port = 6783;
const vxlanPort = 6784;
const tlsPort = 443;
const host = "192.168.5.1";
const peer = "192.168.5.9";
const pod = "10.32.0.5";
const remote = "10.33.0.5";
const layout: Layout = {
  links: {
    eth0: { machines: [peer, "fd05::9"] },
    weave: { machines: [pod] },
    "weave-rt-vxlan": { machines: [remote] },
  },
  addresses: { eth0: [`${host}/24`, "fd05::1/64"], weave: ["10.32.0.1/24"], "weave-rt-vxlan": ["10.33.0.1/24"] },
  script: "",
};

const syn = 0x02;
const ack = 0x10;
const sent: Packet = { from: "host", source: host, target: peer, sourcePort: port };
const passesWith = (...changes: readonly Partial<Packet>[]) => changes.map((change) => [change, "eth0"] as const);

/** Trials in which a local user accepts a connection at a guarded port. At the addresses `others`, that is allowed. */
function accepts(sourcePort: number, source: string, ...others: readonly string[]) {
  const target = source.includes(":") ? "fd05::9" : peer;
  return trials(
    `a user accepts a connection at ${source} port ${sourcePort}`,
    { ...sent, source, target, sourcePort, protocol: "tcp", tcpFlags: syn | ack, isOfUser: true },
    "dropped",
    ...passesWith({ isOfUser: false }, { sourcePort: 999 }, { tcpFlags: syn }, { tcpFlags: ack }),
    ...passesWith(...others.map((address) => ({ source: address }))),
    ...droppedWith({ port: vxlanPort }),
  );
}

const servers = [
  { host: "127.0.0.1", port: 8000 },
  { host, port: 8001 },
  { host: "0.0.0.0", port: 8002 },
];

const guardTrials = [
  ...[port, tlsPort, 8002].flatMap((at) => accepts(at, host)),
  ...accepts(8000, "127.0.0.1", host),
  ...accepts(8000, "::1", "fd05::1"),
  ...accepts(8001, host, "10.32.0.1"),
  ...trials(
    "a user sends from the sleeve's port",
    { ...sent, isOfUser: true },
    "dropped",
    ...passesWith({ isOfUser: false }, { sourcePort: 999 }, { protocol: "udplite" }, { port: vxlanPort }),
  ),
  ...trials(
    "a user answers as the DNS server",
    { ...sent, source: linkLocalAddress, sourcePort: 53, isOfUser: true },
    "dropped",
    ...passesWith({ isOfUser: false }, { sourcePort: 999 }, { protocol: "udplite" }, { source: host }),
    ...droppedWith({ protocol: "tcp" }),
  ),
];

const loopTrials = [
  ...trials(
    "the sleeve is routed into the mesh",
    { ...sent, target: pod },
    "dropped",
    [{ target: peer }, "eth0"],
    [{ target: remote }, "dropped"],
    [{ sourcePort: 999 }, "weave"],
    [{ protocol: "tcp" }, "weave"],
  ),
  ...trials(
    "VXLAN is routed into the mesh",
    { ...sent, target: pod, sourcePort: 999, port: vxlanPort },
    "dropped",
    [{ target: peer }, "eth0"],
    [{ target: remote }, "weave-rt-vxlan"],
    [{ protocol: "tcp" }, "weave"],
  ),
];

export const ownPortSetUps: readonly SetUp[] = [
  setUpOf("the port guard", layout, [portGuardRules({ port, tlsPort, metricsAt: undefined }, servers)], guardTrials),
  setUpOf("the router's own traffic", layout, [ownTrafficRules(port)], loopTrials),
];
