/** Trials of host/native/flood-filter.bpf.c. A budget lets two frames pass and then none for an hour, so no trial depends on time. */
import { type BpfTrial, bpfTrials } from "../../../host/testing/bpf-bench.ts";
import {
  addressHex,
  ethernetHeader,
  etherTypes,
  hex,
  ipv4Header,
  ipv6Headers,
  protocols,
  zeros,
} from "../../../host/testing/bpf-frames.ts";

const { tcp, udp, icmp } = protocols;
const [controlPort, vxlanPort, knownSession, syn, ack] = [6783, 6784, 77, 0x02, 0x10];
const [passed, dropped] = ["passed", "dropped flood"];
const hourNs = 3_600_000_000_000n;

const ipv4 = { type: etherTypes.ipv4, stranger: "192.0.2.9", peer: "192.0.2.2", own: "192.0.2.1", other: "192.0.2.3" };
const ipv6 = { type: etherTypes.ipv6, stranger: "fd00::9", peer: "fd00::2", own: "fd00::1", other: "fd00::3" };

interface Packet {
  readonly type: number;
  readonly source: string;
  readonly target: string;
  readonly protocol: number;
  readonly headerWords: number;
  readonly fragment: number;
  readonly port: number;
  readonly session: number;
  readonly tcpFlags: number;
  /** Of the transport header and the payload. */
  readonly transportBytes: number;
}

interface Facts extends Packet {
  /** How many frames come before the judged one, and how they differ from it. */
  readonly earlierCount: number;
  readonly earlier: Partial<Packet>;
  /** 0 if the host has no fast path. */
  readonly vxlanPort: number;
  readonly tcpBurstNs: number;
}

function frameOf(packet: Packet): string {
  const { type, source, protocol, port, session, tcpFlags, transportBytes } = packet;
  // With IP options, the ports stand both where they belong and where a header without options would have them.
  const ip = source.includes(":") ? ipv6Headers(packet) : ipv4Header(packet).slice(0, 2 * 20);
  const last = protocol === tcp && session !== knownSession ? hex(tcpFlags, 2) + zeros(2) : hex(session, 4);
  const transport = hex(port, 4).repeat(2) + zeros(4) + last;
  return ethernetHeader("02:00:00:00:00:02", [type]) + ip + transport.slice(0, 2 * transportBytes);
}

function inputOf(facts: Facts): BpfTrial["input"] {
  const earlier = Array.from({ length: facts.earlierCount }, () => frameOf({ ...facts, ...facts.earlier }));
  const budgets = BigUint64Array.of(hourNs, hourNs, hourNs, BigInt(facts.tcpBurstNs));
  const settings = [budgets, Uint32Array.of(controlPort, facts.vxlanPort)].map(({ buffer }) => Buffer.from(buffer));
  const keys = (role: "peer" | "own") => [addressHex(`::ffff:${ipv4[role]}`), addressHex(ipv6[role])];
  return {
    program: "weave_flood",
    frames: [...earlier, frameOf(facts)],
    settings: Buffer.concat(settings).toString("hex"),
    sets: { sessions: [hex(knownSession, 4)], peers: keys("peer"), own: keys("own") },
  };
}

function trialsOf(name: string, { type, stranger, peer, own, other }: typeof ipv4): readonly BpfTrial[] {
  const sleeve: Facts = {
    type,
    source: stranger,
    target: own,
    protocol: udp,
    headerWords: 5,
    fragment: 0,
    port: controlPort,
    session: 1,
    tcpFlags: syn,
    transportBytes: 16,
    earlierCount: 2,
    earlier: {},
    vxlanPort,
    tcpBurstNs: Number(hourNs),
  };
  const onlyInIpv4 = [
    ["headerWords", 6, passed],
    ["fragment", 0x4000, dropped],
    ["fragment", 0x2000, passed],
    ["fragment", 0x0001, passed],
  ] as const;
  return [
    ...bpfTrials(`a stranger's third datagram to the sleeve over ${name}`, inputOf, sleeve, dropped, [
      ["earlierCount", 1, passed],
      ["session", knownSession, passed],
      // A forged address does not supply the index of a session.
      ["source", peer, dropped],
      ["target", other, passed],
      ["port", 53, passed],
      ["protocol", icmp, passed],
      ["type", etherTypes.vlan, passed],
      ["transportBytes", 15, passed],
      // All strangers share one budget for UDP.
      ["earlier", { source: other }, dropped],
      ["earlier", { port: vxlanPort }, dropped],
      ["earlier", { protocol: tcp }, passed],
      ["earlier", { session: knownSession }, passed],
      ["tcpBurstNs", 2 * Number(hourNs), dropped],
      ...(type === etherTypes.ipv4 ? onlyInIpv4 : []),
    ]),
    ...bpfTrials(`the same to VXLAN over ${name}`, inputOf, { ...sleeve, port: vxlanPort }, dropped, [
      ["source", peer, passed],
      ["session", knownSession, dropped],
      ["protocol", tcp, passed],
      ["vxlanPort", 0, passed],
    ]),
    ...bpfTrials(`the same to port 0 over ${name}`, inputOf, { ...sleeve, port: 0 }, passed, [
      ["vxlanPort", 0, passed],
    ]),
    ...bpfTrials(`a stranger's third SYN over ${name}`, inputOf, { ...sleeve, protocol: tcp }, dropped, [
      ["earlierCount", 1, passed],
      ["tcpBurstNs", 2 * Number(hourNs), passed],
      ["source", peer, passed],
      ["session", knownSession, dropped],
      ["target", other, passed],
      ["port", 22, passed],
      ["tcpFlags", ack, dropped],
      // SYNs and other segments have a budget each, for each last byte of the source.
      ["earlier", { tcpFlags: ack }, passed],
      ["earlier", { source: other }, passed],
      ["earlier", { source: stranger.replace(/^(192|fd00)/, "10") }, dropped],
    ]),
  ];
}

export const floodFilterTrials = [...trialsOf("IPv4", ipv4), ...trialsOf("IPv6", ipv6)];
