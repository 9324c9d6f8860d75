/** Trials of the programs in native/gate.bpf.c and native/checksum-guard.bpf.c. */
import { acceptedMark } from "../devices/bridge.ts";
import { type BpfTrial, bpfTrials } from "./bpf-bench.ts";
import { ethernetHeader, etherTypes, hex, ipv4Header, ipv6Headers, protocols, zeros } from "./bpf-frames.ts";

const gateTag = 6783;
const anyMac = "02:00:00:00:00:02";
const passed = (mark: number, tag: number) => `passed with mark 0x${mark.toString(16)} and tag ${tag}`;
const tagged = passed(0, gateTag);

/** Both ingress programs must pass these. */
function ingressTrials(program: string): readonly BpfTrial[] {
  const localOnly = "dropped local_only";
  const { ipv4, ipv6, arp, vlan, outerVlan, lldp } = etherTypes;
  const base = { destination: "01:80:c2:00:00:00", types: [ipv4], mark: 0, tag: 0 };
  const inputOf = ({ destination, types, mark, tag }: typeof base) => {
    return { program, frame: ethernetHeader(destination, types) + zeros(50), mark, tag, checksum: null };
  };
  return [
    ...bpfTrials("IPv4 to an address that no bridge forwards", inputOf, base, localOnly, [
      ["destination", "01:80:c2:00:00:0f", localOnly],
      ["destination", "01:80:c2:00:00:10", tagged],
      ["destination", "01:80:c2:00:01:00", tagged],
      ["destination", "01:80:c2:01:00:00", tagged],
      ["destination", "01:80:c3:00:00:00", tagged],
      ["destination", "01:81:c2:00:00:00", tagged],
      ["destination", "03:80:c2:00:00:00", tagged],
      ["types", [ipv6], localOnly],
      ["types", [arp], localOnly],
      ["types", [lldp], tagged],
      // The kernel removes the first VLAN tag before the program runs.
      ["types", [vlan, ipv4], localOnly],
      ["types", [vlan, lldp], tagged],
      ["types", [vlan, vlan, lldp], localOnly],
      ["types", [vlan, outerVlan, lldp], localOnly],
    ]),
    ...bpfTrials("a frame that enters", inputOf, { ...base, destination: anyMac }, tagged, [
      ["tag", 1, tagged],
      ["mark", 1, passed(1, gateTag)],
    ]),
  ];
}

function exitTrials(): readonly BpfTrial[] {
  const rulesMissing = "dropped rules_missing";
  const otherBits = 0xffff_ffff - acceptedMark;
  const base = { program: "weave_exit", mark: acceptedMark, tag: gateTag };
  const frame = ethernetHeader(anyMac, [etherTypes.ipv4]) + zeros(50);
  const inputOf = (facts: typeof base) => ({ ...facts, frame, checksum: null });
  const marks = [
    ["mark", 0, rulesMissing],
    ["mark", otherBits, rulesMissing],
    ["mark", 0xffff_ffff, passed(otherBits, 0)],
  ] as const;
  return [
    ...bpfTrials("an accepted frame at an exit", inputOf, base, passed(0, 0), [
      ...marks,
      ["tag", 0, passed(acceptedMark, 0)],
    ]),
    ...bpfTrials("an accepted frame at a container", inputOf, { ...base, program: "weave_strict_exit" }, passed(0, 0), [
      ...marks,
      ["tag", 0, passed(0, 0)],
    ]),
    ...bpfTrials("another program's frame at an exit", inputOf, { ...base, mark: 0, tag: 0 }, passed(0, 0), [
      ["tag", gateTag - 1, passed(0, gateTag - 1)],
      ["tag", gateTag + 1, passed(0, gateTag + 1)],
      ["program", "weave_strict_exit", rulesMissing],
    ]),
  ];
}

function resetTrials(): readonly BpfTrial[] {
  const rulesMissing = "dropped rules_missing";
  const flags = { rst: 0x04, ack: 0x10, allButRst: 0xfb };
  return [etherTypes.ipv4, etherTypes.ipv6].flatMap((family) => {
    const base = { isOfHost: true, mark: 0, type: family, protocol: protocols.tcp, tcpFlags: flags.rst };
    const inputOf = ({ isOfHost, mark, type, protocol, tcpFlags }: typeof base) => {
      const header =
        family === etherTypes.ipv4 ? ipv4Header({ protocol, headerWords: 5, fragment: 0 }) : ipv6Headers({ protocol });
      const frame = ethernetHeader(anyMac, [type]) + header + zeros(13) + hex(tcpFlags, 1) + zeros(6);
      return { program: "weave_strict_exit", frame, mark, tag: 0, checksum: null, isOfHost };
    };
    return bpfTrials(`the host's reset with the EtherType ${hex(family, 2)}`, inputOf, base, passed(0, 0), [
      ["tcpFlags", flags.rst | flags.ack, passed(0, 0)],
      ["mark", acceptedMark, passed(0, 0)],
      ["tcpFlags", flags.allButRst, rulesMissing],
      ["protocol", protocols.udp, rulesMissing],
      ["type", etherTypes.arp, rulesMissing],
      ["isOfHost", false, rulesMissing],
    ]);
  });
}

const overwrites = "dropped checksum_offload";
/** `start` and `offset` give the place of the checksum. `payloadBytes` follow the IP headers. */
const offload = { isOffloaded: true, payloadBytes: 100 };
type Offload = typeof offload & { readonly types: readonly number[]; readonly start: number; readonly offset: number };

function guardInput({ isOffloaded, types, start, offset, payloadBytes }: Offload, headers: string): BpfTrial["input"] {
  const frame = ethernetHeader(anyMac, types) + headers + zeros(payloadBytes);
  return { program: "weave_checksum", frame, mark: 0, tag: 0, checksum: isOffloaded ? [start, offset] : null };
}

function ipv4ChecksumTrials(): readonly BpfTrial[] {
  const { tcp, udp, sctp, gre, ipip, ipv6, icmp } = protocols;
  const base = {
    ...offload,
    types: [etherTypes.ipv4],
    protocol: tcp,
    headerWords: 5,
    fragment: 0,
    start: 34,
    offset: 16,
  };
  const inputOf = (facts: typeof base) => guardInput(facts, ipv4Header(facts));
  const behindPorts = (protocol: number) =>
    bpfTrials(
      `a checksum behind the ports of protocol ${protocol}`,
      inputOf,
      { ...base, protocol, offset: 4 },
      tagged,
      [
        ["offset", 3, overwrites],
        ["protocol", tcp, overwrites],
      ],
    );
  return [
    ...bpfTrials("TCP with an offloaded checksum", inputOf, base, tagged, [
      ["offset", 15, overwrites],
      ["offset", 60, tagged],
      ["headerWords", 6, overwrites],
      ["headerWords", 4, overwrites],
      ["protocol", icmp, overwrites],
      ["types", [etherTypes.arp], overwrites],
      // "Do not fragment", "more fragments", and the lowest and highest bit of the offset.
      ["fragment", 0x4000, tagged],
      ["fragment", 0x2000, overwrites],
      ["fragment", 0x0001, overwrites],
      ["fragment", 0x1000, overwrites],
      // The kernel keeps only the headers of such a frame in its linear part.
      ["payloadBytes", 9000, tagged],
    ]),
    ...bpfTrials("a checksum on the port", inputOf, { ...base, offset: 2 }, overwrites, [
      ["isOffloaded", false, tagged],
      ["payloadBytes", 9000, overwrites],
    ]),
    ...bpfTrials("TCP with IP options", inputOf, { ...base, headerWords: 15, start: 74 }, tagged, [
      ["start", 73, overwrites],
    ]),
    ...bpfTrials("TCP in a VLAN", inputOf, { ...base, types: [etherTypes.vlan, etherTypes.ipv4], start: 38 }, tagged, [
      ["offset", 15, overwrites],
    ]),
    ...[udp, sctp, gre, ipip, ipv6].flatMap(behindPorts),
  ];
}

function ipv6ChecksumTrials(): readonly BpfTrial[] {
  const { tcp, udp, icmpv6, hopByHop, routing, options, fragment, authentication } = protocols;
  const extensions: readonly number[] = [];
  const base = {
    ...offload,
    types: [etherTypes.ipv6],
    protocol: tcp,
    extensions,
    extensionBytes: 8,
    start: 54,
    offset: 16,
  };
  const inputOf = (facts: typeof base) => guardInput(facts, ipv6Headers(facts));
  const four = [hopByHop, options, routing, options];
  return [
    ...bpfTrials("TCP over IPv6 with an offloaded checksum", inputOf, base, tagged, [
      ["offset", 15, overwrites],
      ["protocol", udp, tagged],
      ["protocol", icmpv6, overwrites],
      ["types", [etherTypes.lldp], overwrites],
      ["extensions", [options], overwrites],
    ]),
    ...bpfTrials("TCP behind an extension header", inputOf, { ...base, extensions: [options], start: 62 }, tagged, [
      ["start", 61, overwrites],
      ["extensionBytes", 16, overwrites],
      ["extensions", [hopByHop], tagged],
      ["extensions", [routing], tagged],
      ["extensions", [fragment], overwrites],
      ["extensions", [authentication], overwrites],
      ["payloadBytes", 9000, tagged],
    ]),
    ...bpfTrials(
      "TCP behind long headers",
      inputOf,
      { ...base, extensions: four, extensionBytes: 2048, start: 8246 },
      tagged,
      [
        ["start", 8245, overwrites],
        // The later headers are then outside of the linear part.
        ["start", 54, overwrites],
      ],
    ),
    ...bpfTrials("a checksum far behind four headers", inputOf, { ...base, extensions: four, start: 130 }, tagged, [
      ["extensions", [...four, options], overwrites],
    ]),
  ];
}

export const gateTrials = [...ingressTrials("weave_ingress"), ...exitTrials(), ...resetTrials()];
export const checksumGuardTrials = [
  ...ingressTrials("weave_checksum"),
  ...ipv4ChecksumTrials(),
  ...ipv6ChecksumTrials(),
];
