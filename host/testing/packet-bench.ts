/**
 * Judges a host's rules by single packets in a real kernel (docs/design/access-tests.md#rule-trials). The host is a
 * namespace whose links all end at one program (packet-bench.py), which sends a packet and reports where it comes out.
 * A trial takes about a millisecond, and waits for no timer.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { setOf, type TableSpec } from "../kernel/state.ts";
import type { Element, Rule } from "../nftables/rules.ts";
import { type ScratchNamespace, scratchNamespace } from "./scratch-namespace.ts";

/** An IPv6 extension header: its protocol number, and in hex its bytes after the Next Header field. */
export type Extension = readonly [type: number, hex: string];

export interface Packet {
  /** The link by which it reaches the host, or `host` for the host's own. */
  readonly from: string;
  /** Whose MAC the frame is for: `host` (the default), `all`, `group` (multicast), the machine at the end of a link, or a MAC. */
  readonly nextHop?: string;
  /** The frame's source, as `nextHop`. By default the machine at the end of `from`. `new`: one that no earlier trial has used. */
  readonly mac?: string;
  /** The sender's MAC inside ARP, as `mac`. */
  readonly arpMac?: string;
  /** Replaces the frame's type, and leaves its payload. */
  readonly etherType?: number;
  readonly source: string;
  readonly target: string;
  /** By default `udp`. `tcp` is a SYN, and `icmp` is of the source's family. `arp` is a request. `ipip` has the bytes of UDP. */
  readonly protocol?: "udp" | "tcp" | "icmp" | "igmp" | "arp" | "udplite" | "ipip";
  /** In hex, after UDP's header. In TCP the bytes after the first 12 stand at the same place. */
  readonly payload?: string;
  /** By default 999 and 9. In ICMP, `port` stands where UDP has it. */
  readonly sourcePort?: number;
  readonly port?: number;
  /** In place of SYN. */
  readonly tcpFlags?: number;
  /** The message type of an ICMP or IGMP packet. */
  readonly type?: number;
  /** The code of an ICMP message; 0 if absent. */
  readonly code?: number;
  /** The packet that an ICMP error is about. In UDP it stands at the same place. */
  readonly quotes?: Packet;
  /** The address that neighbour discovery is about, or the group of IGMP. */
  readonly subject?: string;
  /** It is sent as two fragments. */
  readonly isFragmented?: boolean;
  /** Only this one of its two fragments is sent. Such fragments of one trial have the same identification. */
  readonly fragment?: "first" | "last";
  /** The hop limit of an IPv6 packet; 255 if absent. */
  readonly hopLimit?: number;
  /** The options of an IPv4 packet, in hex. Each fragment has them. */
  readonly options?: string;
  /** Extension headers of IPv6. The bench sees a packet with these, or IPv6 fragments, only where a bridge has passed it on. */
  readonly extensions?: readonly Extension[];
  /** Abbreviations for two extension headers: a Router Alert, and an Authentication Header after it. */
  readonly hasHopByHop?: boolean;
  readonly isAuthenticated?: boolean;
  /** A tag with the id 0, which receivers ignore. */
  readonly hasVlanTag?: boolean;
  /** The firewall mark of a packet that the host itself sends. */
  readonly mark?: number;
  /** The priority of such a packet. */
  readonly priority?: number;
  /** The socket of such a packet belongs to another user than root. */
  readonly isOfUser?: boolean;
  /** The host sends it as a frame on this link, which no hook of IP sees. `mac` is then required. */
  readonly device?: string;
}

/**
 * Where a packet comes out, and what the host has changed in it: `eth0`, `host`, `weave-tap from 10.32.0.1 to 10.32.0.2 port 80`. Several
 * places are sorted, with commas between them. `refused`: the host answers with an error or a reset.
 * `answered`: the host answers ARP. Otherwise `dropped`.
 */
type Fate = string;

export interface Trial {
  readonly name: string;
  /** The last one is judged. Connection tracking is empty before the first. */
  readonly packets: readonly Packet[];
  readonly fate: Fate;
}

/** One field of a packet with another value. `after`: other earlier packets. */
type Change = Partial<Packet> | { readonly after: readonly Packet[] };

/** A packet with its fate, and its *neighbours*, which each differ from it in exactly one field. `after`: these packets come first. */
export function trials(
  name: string,
  { after = [], ...packet }: Packet & { readonly after?: readonly Packet[] },
  fate: Fate,
  ...neighbours: readonly (readonly [Change, Fate])[]
): readonly Trial[] {
  const others = neighbours.map(([change, fate]) => {
    if (Object.keys(change).length !== 1) throw new Error(`a neighbour of "${name}" must differ in exactly one field`);
    const packets = "after" in change ? [...change.after, packet] : [...after, { ...packet, ...change }];
    return { name: `${name}, but ${JSON.stringify(change)}`, packets, fate };
  });
  return [{ name, packets: [...after, packet], fate }, ...others];
}

/** The fate of a packet that comes out at all these places. */
export const everyOf = (...places: readonly string[]): Fate => places.toSorted().join(", ");

/** For each change, a neighbour that is dropped. */
export const droppedWith = (...changes: readonly Change[]) => changes.map((change) => [change, "dropped"] as const);

/** For each change, a neighbour that the host answers with an error or a reset. */
export const refusedWith = (...changes: readonly Change[]) => changes.map((change) => [change, "refused"] as const);

/** The packet that answers `request`, as it reaches the host by a link. */
export function replyTo({ source, target, sourcePort = 999, port = 9 }: Packet, from: string): Packet {
  return { from, source: target, target: source, sourcePort: port, port: sourcePort };
}

export interface Link {
  /** The bridge of which it is a port. */
  readonly bridge?: string;
  /** The addresses of the machines behind it. */
  readonly machines?: readonly string[];
  /** The interface's index on the host, for rules that name it. Above 100. */
  readonly index?: number;
}

export interface Layout {
  readonly links: Readonly<Record<string, Link>>;
  /** The host's addresses, with prefix lengths, by link or bridge. */
  readonly addresses: Readonly<Record<string, readonly string[]>>;
  /** Shell commands that run last on the host. */
  readonly script: string;
  /** A fate ends with `tracked` if connection tracking has a new entry for the packet. */
  readonly showsTracking?: boolean;
}

export interface PacketBench extends AsyncDisposable {
  readonly host: ScratchNamespace;
  /** The MAC of the machines behind a link. */
  macOf(link: string): string;
  /** Runs shell commands on the host. @throws if one fails */
  sh(script: string): Promise<void>;
  /** A line for each trial with another fate. */
  failures(all: readonly Trial[]): Promise<readonly string[]>;
  /** The index of the first trial with another fate. The later ones are not tried. */
  firstFailure(all: readonly Trial[]): Promise<number | undefined>;
}

/** Rules in one configuration, and their trials. */
export interface SetUp {
  readonly name: string;
  readonly tables: readonly TableSpec[];
  /** Whether the trials are about this rule of the tables. Absent: about all. */
  readonly isFiltered?: (rule: Rule) => boolean;
  readonly trials: readonly Trial[];
  /** Returns a bench on which the tables are in force. */
  readonly open: () => Promise<PacketBench>;
}

/** A set-up whose bench has only these tables. */
export function setUpOf(name: string, layout: Layout, tables: readonly TableSpec[], all: readonly Trial[]): SetUp {
  return { name, tables, trials: all, open: () => packetBench(layout, tables) };
}

/** The table with these keys in the sets that the router or packets fill, by the sets' names. */
export function withElements(table: TableSpec, keys: Readonly<Record<string, readonly Element["key"][]>>): TableSpec {
  return {
    ...table,
    sets: (table.sets ?? []).map((set) => (set.name in keys ? setOf(set, keys[set.name] ?? []) : set)),
  };
}

/** Of the host's bridges, and of its links that are not ports. */
export const hostMac = "02:00:00:00:00:01";
const program = fileURLToPath(new URL("packet-bench.py", import.meta.url));

/** The host forwards both families, has no reverse-path filter, and passes bridged frames through the hooks of IP. */
export async function packetBench(layout: Layout, tables: readonly TableSpec[] = []): Promise<PacketBench> {
  await using cleanUp = new AsyncDisposableStack();
  const host = cleanUp.use(await scratchNamespace("host"));
  const world = cleanUp.use(await scratchNamespace("world"));
  const names = Object.keys(layout.links);
  const macOf = (link: string) => `02:00:00:00:01:${names.indexOf(link).toString(16).padStart(2, "0")}`;
  const sh = async (script: string) => {
    const { status, stderr } = await host.run("sh", "-ec", script);
    if (status !== 0) throw new Error(`${script}: ${stderr}`);
  };
  await world.run("sysctl", "-qw", "net.ipv6.conf.default.disable_ipv6=1");
  await sh(setUpScript(layout, world.name, macOf));
  for (const table of tables) await host.kernel.tables.write(table, undefined);

  const macs = JSON.stringify(Object.fromEntries(names.map((link) => [link, macOf(link)])));
  const words = [`--net=${world.path}`, "python3", program, host.path, macs];
  const wire = spawn("nsenter", words, { stdio: ["pipe", "pipe", "inherit"] });
  const ended = once(wire, "close");
  cleanUp.defer(async () => {
    wire.stdin.end();
    await ended;
  });
  const lines = createInterface({ input: wire.stdout })[Symbol.asyncIterator]();
  const fatesOf = async (trials: readonly Trial[], stopsEarly: boolean): Promise<readonly Fate[]> => {
    wire.stdin.write(`${JSON.stringify({ trials, stopsEarly, showsTracking: layout.showsTracking === true })}\n`);
    const line = await lines.next();
    if (line.done) throw new Error("packet-bench.py has ended");
    return JSON.parse(line.value);
  };
  const owned = cleanUp.move();
  return {
    host,
    macOf,
    sh,
    async failures(all) {
      const fates = await fatesOf(all, false);
      return all.flatMap(({ name, fate }, at) => (fates[at] === fate ? [] : `${name}: ${fates[at]}, not ${fate}`));
    },
    async firstFailure(all) {
      const fates = await fatesOf(all, true);
      return fates.at(-1) === all[fates.length - 1]?.fate ? undefined : fates.length - 1;
    },
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}

/** Neighbours and MACs are static, so that no packet waits for ARP. The host sends each ICMP error, whatever their rate. */
function setUpScript({ links, addresses, script }: Layout, world: string, macOf: (link: string) => string): string {
  const all = Object.entries(links);
  const bridges = new Set(all.flatMap(([, { bridge }]) => bridge ?? []));
  const batch = (command: string, lines: readonly string[]) => `${command} -batch - <<END\n${lines.join("\n")}\nEND`;
  const ofHost = [
    ...Array.from(bridges, (name) => `link add name ${name} up address ${hostMac} type bridge mcast_snooping 0`),
    ...all.map(([name, { bridge, index = 0 }]) => {
      const role = bridge === undefined ? `address ${hostMac}` : `master ${bridge}`;
      return `link add name ${name} ${index > 0 ? `index ${index}` : ""} up ${role} type veth peer name ${name} netns ${world}`;
    }),
    ...Object.entries(addresses).flatMap(([device, own]) => own.map((text) => `address add ${text} dev ${device}`)),
  ];
  const neighbours = all.flatMap(([name, { bridge = name, machines = [] }]) =>
    machines.map((address) => `neighbour add ${address} lladdr ${macOf(name)} dev ${bridge}`),
  );
  const ports = all.flatMap(([name, { bridge }]) => (bridge === undefined ? [] : name));
  return [
    "sysctl -qw net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.default.rp_filter=0 net.ipv4.icmp_ratemask=0",
    "sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv6.conf.default.accept_dad=0",
    // Checking the match `physdev` loads br_netfilter.
    "test -e /proc/sys/net/bridge || iptables -A FORWARD -m physdev --physdev-is-bridged",
    batch("ip", ofHost),
    batch(
      `ip -n ${world}`,
      all.map(([name]) => `link set dev ${name} up`),
    ),
    // Reading a link makes the kernel act on its new carrier at once, and not up to a second later.
    batch(
      "ip >/dev/null",
      [...all.map(([name]) => name), ...bridges].map((name) => `link show dev ${name}`),
    ),
    batch("ip", neighbours),
    batch(
      "bridge",
      ports.map((name) => `fdb replace ${macOf(name)} dev ${name} master static`),
    ),
    script,
  ].join("\n");
}
