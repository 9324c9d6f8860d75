/** The flood filter in a real kernel, as nftables rules and as an XDP program: which packets it drops, and which it never does. */
import { describe, expect, test } from "vitest";
import { run } from "../../host/run.ts";
import { type ScratchNamespace, scratchNamespace } from "../../host/testing/scratch-namespace.ts";
import { scratchProgram } from "../../host/testing/scratch-program.ts";

const [control, vxlan, session] = [6783, 6784, 0x01020304];
const prefixes = { ipv4: "10.7.0.", ipv6: "fd07::" };
/** The host forwards to the last one. */
const [own, peer, stranger, joiner, beyond] = [1, 2, 3, 4, 5];
const moduleOf = (file: string) => JSON.stringify(new URL(file, import.meta.url).href);

const filterProgram = `
  import { XdpFilter } from ${moduleOf("flood-filter-xdp.ts")};
  import { budgets, floodRules, floodTable, floodedSets } from ${moduleOf("flood-filter-rules.ts")};
  import { Reconciler } from ${moduleOf("../../host/kernel/reconciler.ts")};
  import { listCounters, listElements, readCounter } from ${moduleOf("../../host/nftables/listing.ts")};
  // So that a sender on a busy machine is a flood, too.
  for (const budget of Object.values(budgets)) Object.assign(budget, { packets: 1, burst: 10 });
  const ports = { control: ${control}, vxlan: ${vxlan} }, eth0 = { name: "eth0", index: 77 };
  const knownOf = (sessions, peers) => ({ sessions: new Set(sessions), peers: new Set(peers) });
  const kernel = Reconciler.real();
  let known = knownOf([], []), xdp;
  const declare = (isDropping, revision) => kernel.set("flood", { tables: [floodRules(ports, known, isDropping, revision)] });
  const excess = async () => (await readCounter(floodTable, "excess"))?.packets ?? null;
  const filters = {
    nftables: {
      begin: () => declare(true),
      write: (next) => ((known = next), declare(true)),
      dropped: async () => (await listCounters(floodTable)).get("dropped_flood").packets,
    },
    xdp: {
      begin: () => (xdp = new XdpFilter()).attach([eth0]),
      write: (next) => xdp.write(ports, next, new Set(${JSON.stringify(Object.values(prefixes).map((prefix) => prefix + own))})),
      dropped: () => xdp.dropped(),
    },
  };
  const flooded = async () =>
    (await Promise.all(floodedSets.map((set) => listElements(floodTable, set)))).flat().map(({ key }) => key[0]);`;

/** Sends 200 datagrams or SYNs, more than any budget of the test holds. */
const senderProgram = `
import socket, sys
kind, source, destination, port, session, length = sys.argv[1:]
family = socket.AF_INET6 if ":" in source else socket.AF_INET
def bound(kind):
    made = socket.socket(family, kind)
    made.bind((source, 0))
    return made
if kind == "udp":
    udp, record = bound(socket.SOCK_DGRAM), (b"\\1\\1\\0\\0" + int(session).to_bytes(4, "big")).ljust(int(length), b"x")
    for _ in range(200): udp.sendto(record, (destination, int(port)))
for _ in range({"udp": 0, "tcp": 200, "one-tcp": 1}[kind]):
    with bound(socket.SOCK_STREAM) as tcp:
        tcp.setblocking(False)
        tcp.connect_ex((destination, int(port)))
# The answer to this shows that the host has handled all earlier packets.
bound(socket.SOCK_STREAM).connect_ex((destination[:-1] + "${own}", 9))`;

async function join(host: ScratchNamespace, outside: ScratchNamespace): Promise<void> {
  const batch = (netns: string, lines: readonly string[]) =>
    run("ip", ["-batch", "-"], { netns, input: lines.join("\n") });
  const addresses = (...numbers: number[]) =>
    numbers.flatMap((n) => [
      `address add ${prefixes.ipv4}${n}/24 dev eth0`,
      `address add ${prefixes.ipv6}${n}/64 dev eth0 nodad`,
    ]);
  const mac = "02:00:00:00:00:01";
  const link = `link add eth0 index 77 address ${mac} up type veth peer eth0 netns ${outside.name}`;
  await batch(host.path, [link, "link set lo up", ...addresses(own)]);
  const neighbours = Object.values(prefixes).flatMap((prefix) =>
    [own, beyond].map((n) => `neighbour add ${prefix}${n} lladdr ${mac} dev eth0`),
  );
  await batch(outside.path, ["link set eth0 up", ...addresses(peer, stranger, joiner), ...neighbours]);
}

describe.each(["nftables", "xdp"])("%s", (filter) => {
  test.each(Object.entries(prefixes))("drops only strangers' floods to this host, over %s", async (family, prefix) => {
    await using host = await scratchNamespace("host");
    await using outside = await scratchNamespace("outside");
    await join(host, outside);
    using program = scratchProgram(host, filterProgram);
    const dropped = () => program.ask<number>(`filters.${filter}.dropped()`);
    const know = (sessions: number[], peers: string[]) =>
      program.ask(`filters.${filter}.write(knownOf(${JSON.stringify(sessions)}, ${JSON.stringify(peers)}))`);
    const drops = async (kind: string, from: number, port: number, { to = own, index = 9, length = 40 } = {}) => {
      const before = await dropped();
      const words = [kind, prefix + from, prefix + to, port, index, length].map(String);
      const netns = from === own ? host.path : outside.path;
      await run("python3", ["-Sc", senderProgram, ...words], { netns, timeoutMs: 60_000 });
      return (await dropped()) - before;
    };
    const expectDrops = async (...flood: Parameters<typeof drops>) => expect(await drops(...flood)).toBeGreaterThan(0);
    await program.ask(`filters.${filter}.begin()`);
    await know([session], [prefix + peer]);
    const expectSpared = async () => {
      // A peer behind a NAT may send from any address.
      expect(await drops("udp", stranger, control, { index: session })).toBe(0);
      expect(await drops("udp", peer, vxlan)).toBe(0);
      expect(await drops("tcp", peer, control)).toBe(0);
      // A TLS front on this host.
      expect(await drops("tcp", own, control)).toBe(0);
      expect(await drops("udp", stranger, control, { to: beyond })).toBe(0);
      expect(await drops("udp", stranger, vxlan + 1)).toBe(0);
      expect(await drops("tcp", stranger, vxlan)).toBe(0);
    };

    await expectSpared();
    if (filter === "nftables") {
      expect(await program.ask("flooded()")).toEqual([]);
      await expectDrops("udp", stranger, control);
      // The flood goes on for the rest of the test.
      const set = `inet weave flood.${family === "ipv4" ? "flooded" : "flooded6"}`;
      await run("nft", [`flush set ${set}; add element ${set} { ${prefix}${own} timeout 1h }`], { netns: host.path });
      await expectSpared();
      expect(await drops("udp", stranger, control, { index: session, length: 2_000 })).toBe(0);
    }
    // With a forged address of a peer.
    await expectDrops("udp", peer, control);
    await expectDrops("udp", stranger, vxlan);
    await expectDrops("tcp", stranger, control);
    expect(await drops("one-tcp", joiner, control)).toBe(0);

    await know([], []);
    await expectDrops("udp", stranger, control, { index: session });
    await expectDrops("udp", peer, vxlan);
    if (filter === "xdp") return;
    await program.ask("declare(false)");
    expect(await drops("udp", peer, vxlan)).toBe(0);
  });
});

test("rules whose lease has ended see no flood, until a new revision renews it", async () => {
  await using host = await scratchNamespace("host");
  await using outside = await scratchNamespace("outside");
  await join(host, outside);
  using program = scratchProgram(host, filterProgram);
  expect(await program.ask("excess()")).toBe(null);
  await program.ask("filters.nftables.begin()");
  const lease = ["set", "inet", "weave", "flood.leased_ports"];
  expect((await host.run("nft", "list", ...lease)).stdout).toContain(`${control} expires`);
  await host.run("nft", "flush", ...lease);
  const flood = () =>
    outside.run("python3", "-Sc", senderProgram, "udp", "10.7.0.3", "10.7.0.1", String(control), "9", "40");
  await flood();
  expect(await program.ask("flooded()")).toEqual([]);
  expect(await program.ask("excess()")).toBe(0);
  await program.ask("declare(true, 1)");
  await flood();
  expect(await program.ask("excess()")).toBeGreaterThan(0);
});

test("another XDP program stays, and ours goes when it is closed", async () => {
  await using host = await scratchNamespace("host");
  await using outside = await scratchNamespace("outside");
  await join(host, outside);
  using program = scratchProgram(host, filterProgram);
  const attached = async () => /prog\/xdp id (\d+)/.exec((await host.run("ip", "link", "show", "eth0")).stdout)?.[1];
  const object = new URL("../../build/flood-filter.bpf.o", import.meta.url).pathname;
  for (const mode of ["xdpdrv", "xdpgeneric"]) {
    // In a mount namespace, because ip mounts a BPF file system.
    await run("unshare", ["-m", "ip", "link", "set", "eth0", mode, "object", object, "section", "xdp"], {
      netns: host.path,
    });
    const other = await attached();
    expect(other).toBeDefined();
    expect(await program.ask("filters.xdp.begin()")).toEqual(["eth0: another XDP program is attached"]);
    await program.ask("xdp.close()");
    expect(await attached()).toBe(other);
    await host.run("ip", "link", "set", "eth0", mode, "off");
  }
  expect(await program.ask("filters.xdp.begin()")).toEqual([]);
  expect(await program.ask(`xdp.attach([{ name: "lo", index: 1 }])`)).toEqual(["lo: its driver does not support XDP"]);
  expect(await attached()).toBeDefined();
  await program.ask("xdp.close()");
  expect(await attached()).toBeUndefined();
});
