/** Trials for the rules that decide which publishing host gets a container's answers (return-route-rules.ts). The bench's host is that container. */
import { Reconciler } from "../../../host/kernel/reconciler.ts";
import {
  type Layout,
  type Packet,
  packetBench,
  replyTo,
  type SetUp,
  type Trial,
  trials,
} from "../../../host/testing/packet-bench.ts";
import type { Ports } from "../ports.ts";
import { returnRoutesState } from "../return-route-rules.ts";

const v4 = {
  address: "10.32.0.2",
  otherAddress: "10.32.0.3",
  neighbour: "10.32.0.9",
  client: "203.0.113.9",
  /** A public server, which the container calls without masquerading. */
  server: "203.0.113.50",
  nextHops: ["10.32.255.1", "10.32.255.2"],
};
type Addresses = typeof v4;
const v6: Addresses = {
  address: "fd00::2",
  otherAddress: "fd00::3",
  neighbour: "fd00::9",
  client: "2001:db8::9",
  server: "2001:db8::50",
  // The kernel refuses an IPv6 next hop that another link leads to, so the second is outside the subnet of the first link.
  nextHops: ["fd00::ff01", "fd02::ff02"],
};
const both = [v4, v6];
/** Each publishing host has a link of its own here, so that a fate shows which one gets the answer. */
const gateways = ["first", "second"];
const nextHopsOf = (index: number) => both.flatMap(({ nextHops }) => nextHops[index] ?? []);
const layout: Layout = {
  links: {
    first: { machines: [...nextHopsOf(0), v4.neighbour, v6.neighbour] },
    second: { machines: nextHopsOf(1) },
    eth0: { machines: ["172.18.0.1", "fd18::1"] },
  },
  addresses: {
    first: [`${v4.address}/16`, `${v4.otherAddress}/16`, `${v6.otherAddress}/96`, `${v6.address}/96`],
    eth0: ["172.18.0.2/16", "fd18::2/64"],
  },
  // Without a listener the kernel would reset each connection. And the bench's sequence numbers are constant.
  script: `ip route add default via 172.18.0.1; ip route add default via fd18::1
    nft 'table inet quiet { chain sent { type filter hook output priority -300; tcp flags == rst|ack drop; }; chain tracking { ct state new; }; }'
    nft 'table inet keeping { chain leaving { type nat hook postrouting priority 50
      ip daddr ${v4.server} snat ip to ${v4.address}; ip6 daddr ${v6.server} snat ip6 to ${v6.address}; }; }'
    sysctl -qw net.netfilter.nf_conntrack_tcp_be_liberal=1`,
};

const [syn, rst, ack] = [0x02, 0x04, 0x10];
const answerTo = (request: Packet): Packet => ({
  ...replyTo(request, "host"),
  protocol: request.protocol ?? "udp",
  tcpFlags: syn | ack,
});
const visitBy = (from: string, own: Addresses, protocol: Ports["protocol"]): Packet => ({
  from,
  source: own.client,
  target: own.address,
  protocol,
  port: 443,
});

/** Only a visit to a published port, from a publishing host's MAC, gets a return route. */
function claimTrials(visit: Packet, own: Addresses): readonly Trial[] {
  const { from } = visit;
  const protocol = visit.protocol ?? "udp";
  const answered = (change: Partial<Packet>, fate: string) => {
    const changed = { ...visit, ...change };
    const name = `the answer to a visit by ${from} at ${own.address} with ${JSON.stringify(change)}`;
    return trials(name, { ...answerTo(changed), after: [changed] }, fate);
  };
  const call: Packet = { from: "host", source: own.address, sourcePort: 443, target: own.neighbour, protocol };
  const response: Packet = { ...replyTo(call, from), protocol };
  const toServer = { ...call, target: own.server };
  const forged = { ...response, source: own.server };
  return [
    ...trials(`${from} forges the answer to the container's call`, { ...toServer, after: [toServer, forged] }, "eth0"),
    ...answered({ port: 444 }, from),
    ...[
      { port: 445 },
      { port: 442 },
      { protocol: protocol === "tcp" ? "udp" : "tcp" } as const,
      { target: own.otherAddress },
      { mac: "02:00:00:00:09:09" },
    ].flatMap((change) => answered(change, "eth0")),
    ...trials(`the container's own call is answered by ${from}`, { ...call, after: [call, response] }, "first"),
  ];
}

/** `failed`: the publishing host that counts as failed. */
function trialsOf(own: Addresses, protocol: Ports["protocol"], failed?: string): readonly Trial[] {
  return gateways.flatMap((from) => {
    const [visit, other] = [visitBy(from, own, protocol), from === "first" ? "second" : "first"];
    const isTakenOver = protocol === "udp" && from === failed;
    const ofTcp = [
      [{ tcpFlags: syn }, "dropped"],
      [{ tcpFlags: ack }, from],
      [{ tcpFlags: rst }, "refused"],
    ] as const;
    return [
      ...trials(
        `the answer to a visit by ${from} at ${own.address}`,
        { ...answerTo(visit), after: [visit] },
        from,
        [{ after: [visit, { ...visit, from: other }] }, isTakenOver ? other : from],
        [{ after: [visit, { ...visit, from: other }, visit] }, isTakenOver ? other : from],
        [{ after: [visit, { ...visit, mac: "02:00:00:00:09:09" }] }, from],
        ...(protocol === "tcp" ? ofTcp : []),
      ),
      ...claimTrials(visit, own),
    ];
  });
}

function setUpOf(protocol: Ports["protocol"], failed?: string): SetUp {
  const state = returnRoutesState(
    both.flatMap(({ address, nextHops }) =>
      gateways.map((name, index) => ({
        name,
        mtu: 1_400,
        address,
        ports: { protocol, first: 443, last: 444 },
        gateway: 0x0a20ff01 + index,
        nextHop: nextHops[index] ?? "",
        // The bench numbers the MACs in the order of the layout's links.
        gatewayMac: `02:00:00:00:01:0${index}`,
        hasFailed: name === failed,
        excluded: [],
      })),
    ),
  );
  return {
    name: `a ${protocol} port that two hosts publish${failed ? `, of which the ${failed} has failed` : ""}`,
    tables: state.tables ?? [],
    isFiltered: (rule) =>
      rule.some((statement) => "refuse" in statement || ("match" in statement && statement.match === "ether saddr")),
    trials: both.flatMap((own) => trialsOf(own, protocol, failed)),
    async open() {
      await using cleanUp = new AsyncDisposableStack();
      const bench = cleanUp.use(await packetBench(layout));
      await Reconciler.real(bench.host.path).set("return routes", state);
      cleanUp.move();
      return bench;
    },
  };
}

export const returnSetUps: readonly SetUp[] = [
  setUpOf("tcp"),
  setUpOf("tcp", "first"),
  setUpOf("udp"),
  setUpOf("udp", "first"),
];
