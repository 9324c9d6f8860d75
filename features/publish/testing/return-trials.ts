/** Trials for the rules that decide which publishing host gets a container's answers (return-route-rules.ts). The bench's host is that container. */
import { Reconciler } from "../../../host/kernel/reconciler.ts";
import {
  type Layout,
  type Packet,
  packetBench,
  replyTo,
  type SetUp,
  trials,
} from "../../../host/testing/packet-bench.ts";
import { returnRoutesState } from "../return-route-rules.ts";

const [address, otherAddress] = ["10.32.0.2", "10.32.0.3"];
/** Each publishing host has a link of its own here, so that a fate shows which one gets the answer. */
const gateways = ["first", "second"];
const layout: Layout = {
  links: {
    first: { machines: ["10.32.255.1", "10.32.0.9"] },
    second: { machines: ["10.32.255.2"] },
    eth0: { machines: ["172.18.0.1"] },
  },
  addresses: { first: [`${address}/16`, `${otherAddress}/16`], eth0: ["172.18.0.2/16"] },
  // Without a listener the kernel would reset each connection. And the bench's sequence numbers are constant.
  script: `ip route add default via 172.18.0.1
    nft 'table ip quiet { chain sent { type filter hook output priority -300; tcp flags == rst|ack drop; }; chain tracking { ct state new; }; }'
    sysctl -qw net.netfilter.nf_conntrack_tcp_be_liberal=1`,
};

const state = returnRoutesState(
  gateways.map((name, index) => ({
    name,
    mtu: 1_400,
    address,
    ports: { protocol: "tcp", first: 443, last: 444 },
    gateway: 0x0a20ff01 + index,
    // The bench numbers the MACs in the order of the layout's links.
    gatewayMac: `02:00:00:00:01:0${index}`,
    excluded: [],
  })),
);

const [syn, rst, ack] = [0x02, 0x04, 0x10];
const answerTo = (request: Packet): Packet => ({
  ...replyTo(request, "host"),
  protocol: request.protocol ?? "udp",
  tcpFlags: syn | ack,
});

function trialsOf(from: string, other: string) {
  const visit: Packet = { from, source: "203.0.113.9", target: address, protocol: "tcp", port: 443 };
  const answered = (change: Partial<Packet>, fate: string) => {
    const changed = { ...visit, ...change };
    return trials(
      `the answer to a visit by ${from} with ${JSON.stringify(change)}`,
      { ...answerTo(changed), after: [changed] },
      fate,
    );
  };
  const call: Packet = { from: "host", source: address, sourcePort: 443, target: "10.32.0.9", protocol: "tcp" };
  const response: Packet = { ...replyTo(call, from), protocol: "tcp" };
  return [
    ...trials(
      `the answer to a visit by ${from}`,
      { ...answerTo(visit), after: [visit] },
      from,
      [{ after: [visit, { ...visit, from: other }] }, from],
      [{ tcpFlags: syn }, "dropped"],
      [{ tcpFlags: ack }, from],
      [{ tcpFlags: rst }, "refused"],
    ),
    ...answered({ port: 444 }, from),
    ...[
      { port: 445 },
      { port: 442 },
      { protocol: "udp" } as const,
      { target: otherAddress },
      { mac: "02:00:00:00:09:09" },
    ].flatMap((change) => answered(change, "eth0")),
    ...trials(`the container's own call is answered by ${from}`, { ...call, after: [call, response] }, "first"),
  ];
}

export const returnSetUps: readonly SetUp[] = [
  {
    name: "a container that two hosts publish",
    tables: state.tables ?? [],
    isJudged: (rule) =>
      rule.some((statement) => "refuse" in statement || ("match" in statement && statement.match === "ether saddr")),
    trials: [...trialsOf("first", "second"), ...trialsOf("second", "first")],
    async open() {
      await using cleanUp = new AsyncDisposableStack();
      const bench = cleanUp.use(await packetBench(layout));
      await new Reconciler(bench.host.path).set("return routes", state);
      cleanUp.move();
      return bench;
    },
  },
];
