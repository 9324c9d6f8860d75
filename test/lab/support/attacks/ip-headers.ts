/**
 * Sends packets with listed and unlisted IP options and extension headers to a container, and checks which arrive
 * (docs/design/packet-filter.md#ip-options-and-extension-headers). host/testing/header-trials.ts has each rule's edges.
 */
import { frameMaker } from "../../../../host/testing/frame-maker.ts";
import { type ContainerLab, type Member, soon } from "../container-lab.ts";

/** Python expressions for the frames of each kind of packet, by name. */
type Packets = Readonly<Record<string, string>>;

const anyProtocol = { tcp: 6, gre: 47, esp: 50, vrrp: 112, sctp: 132 };
const ofProtocols = (version: number): Packets =>
  Object.fromEntries(Object.entries(anyProtocol).map(([name, number]) => [name, `v${version}(${number})`]));

const packets = {
  IPv4: {
    allowed: { ...ofProtocols(4), ah: "v4(51)", alert: "v4(46, alert4)", fragments: "split4()" },
    denied: {
      source_route: "v4(17, route4)",
      record_route: 'v4(17, "07030400")',
      alert_then_source_route: "v4(17, alert4 + route4)",
      malformed_option: 'v4(17, route4[:-2] + "0702000000")',
    },
  },
  IPv6: {
    allowed: {
      ...ofProtocols(6),
      ah: "v6(17, ah)",
      alert: "v6(46, alert6)",
      fragments: "split6()",
      ip6gre: "v6(47, limit)",
    },
    denied: {
      routing: "v6(17, route6)",
      home_address: "v6(17, home)",
      unknown_option: 'v6(17, (0, "009e0400000000"))',
      routing_behind_alert: "v6(17, alert6, route6)",
      routing_behind_limit: "v6(17, limit, route6)",
      routing_behind_ah: "v6(17, ah, route6)",
      home_address_behind_fragment: 'v6(17, (44, "00000000000009"), home)',
    },
  },
} satisfies Record<string, Record<"allowed" | "denied", Packets>>;

/** Defines the words above. Each packet is a UDP datagram that ends with its name, whatever protocol it claims to be. */
const builders = `
alert4, route4 = "94040000", "8307080a63000100"
alert6, limit, ah = (0, "00050200010100"), (60, "00040104010100"), (51, "01" + "00" * 10)
route6, home = (43, "02000100000000" + "fd" * 16), (60, "0201020000c910" + "fd" * 16)
def data():
    text = b"<%s>" % name.encode()
    return struct.pack("!4H", 999, 9, 40 + len(text), 0) + bytes(32) + text
def v4(protocol, options="", part=None, offset=0):
    options, part = bytes.fromhex(options), part or data()
    head = struct.pack("!BBHHHBBH", 0x45 + len(options) // 4, 0, 20 + len(options + part), 7, offset, 64, protocol, 0)
    head += ip(source) + ip(target) + options
    return [frame(to, b"\\x08\\x00", head[:10] + struct.pack("!H", checksum(head)) + head[12:] + part)]
def split4(): return v4(17, "", data()[:16], 0x2000) + v4(17, "", data()[16:], 2)
def v6(protocol, *headers):
    payload = data()
    for kind, rest in reversed(headers): protocol, payload = kind, bytes([protocol]) + bytes.fromhex(rest) + payload
    return [ipv6(to, source, target, protocol, payload)]
def split6(): return fragments(to, source, target, 17, data(), 16)`;

const sniffer = `
import re, socket
capture = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(3))
print("listening", flush=True)
while True:
    packet, (_, _, kind, *_) = capture.recvfrom(2000)
    found = re.search(rb"<\\w+>$", packet)
    if found and kind != socket.PACKET_OUTGOING: print(found[0].decode(), flush=True)`;

export interface Journey {
  /** The namespace that sends the frames, and its interface. */
  readonly from: Member;
  readonly device: string;
  readonly source: string;
  /** The destination MAC of the frames. */
  readonly mac: string;
  /** The receiving container, which is on h1, and its address. */
  readonly to: Member;
  readonly target: string;
}

/** Expects that exactly the listed packets arrive, and that h1 counts each of the others as dropped for `ip_options`. */
export async function expectOnlyListedHeaders(lab: ContainerLab, journey: Journey): Promise<void> {
  const { from, device, source, mac, to, target } = journey;
  const { allowed, denied } = packets[target.includes(":") ? "IPv6" : "IPv4"];
  const drops = async () => (await lab.client("h1").call("GET /v1/status")).datapath.drops["ip_options"] ?? 0;
  const before = await drops();
  const receiver = lab.start(to, "python3", "-c", sniffer);
  try {
    await receiver.printed("listening");
    // The denied packets go first, so they would have arrived before the allowed ones.
    const lines = Object.entries({ ...denied, ...allowed }).map(
      ([name, frames]) => `name = "${name}"\nfor one in ${frames}: raw.send(one)`,
    );
    const addresses = `to, source, target = "${mac}", "${source}", "${target}"`;
    const program = [frameMaker.replace("ethwe", device), addresses, builders, ...lines].join("\n");
    await lab.sh(from, `python3 - <<'END'\n${program}\nEND`);
    const arrived = () => Array.from(receiver.stdout().matchAll(/<(\w+)>/g), ([, name = ""]) => name).toSorted();
    await soon(arrived).toEqual(Object.keys(allowed).toSorted());
    await soon(drops).toBe(before + Object.keys(denied).length);
  } finally {
    await receiver.stop();
  }
}
