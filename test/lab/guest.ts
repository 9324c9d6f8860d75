/**
 * A virtual machine without a hypervisor: a network namespace that is wired to one pod at a time. The pod is set up as
 * KubeVirt's bridge binding does it, and the guest announces a move as QEMU does.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { linkLocalOfMac } from "../../base/ipv6.ts";
import { run } from "../../host/run.ts";
import { type ScratchNamespace, scratchNamespace } from "../../host/scratch-namespace.ts";

/** The configuration of a pod's `eth0`. */
export interface PodNetwork {
  readonly mac: string;
  /** With prefix length, IPv4 first. */
  readonly addresses: readonly string[];
  readonly gateway: string;
}

export interface Guest extends AsyncDisposable {
  readonly namespace: ScratchNamespace;
  /** Takes the addresses and the MAC from the pod's `eth0`, and puts it into a bridge. `pod`: the path of its namespace. */
  prepare(pod: string): Promise<PodNetwork>;
  /** Starts in a prepared pod, with that pod's configuration. */
  boot(pod: string, network: PodNetwork): Promise<void>;
  /** Continues in another prepared pod. */
  moveTo(pod: string): Promise<void>;
}

/** One process, so that no start of a program counts as an interruption. The requests are SIOCBRADDIF and SIOCBRDELIF. */
const move = `
import fcntl, socket, struct, sys, time
s = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
s.bind(("eth0", 0))
for request, wire in ((0x89A2, sys.argv[2]), (0x89A3, sys.argv[1])):
    fcntl.ioctl(s, request, struct.pack("16si20x", b"eth0", socket.if_nametoindex(wire)))
mac = s.getsockname()[4]
for pause in (0, 0.05, 0.15, 0.25, 0.35):
    time.sleep(pause)
    s.send(b"\\xff" * 6 + mac + bytes.fromhex("8035 0001 0800 06 04 0003") + (mac + bytes(4)) * 2 + bytes(18))`;

const timeoutMs = 60_000;
const ip = (netns: string, lines: readonly string[]) =>
  run("ip", ["-batch", "-"], { netns, input: `${lines.join("\n")}\n`, timeoutMs });

export async function newGuest(): Promise<Guest> {
  const namespace = await scratchNamespace("guest");
  /** The guest's end of the wire to each pod. Its `eth0` is a bridge, so that it keeps its carrier and its neighbours. */
  const wires = new Map<string, string>();
  let wire = "";
  return {
    namespace,
    async prepare(pod) {
      const network = await networkOf(pod);
      const name = `wire${wires.size}`;
      wires.set(pod, name);
      await ip(pod, [
        "link set eth0 down",
        "address flush dev eth0",
        "link set eth0 address 02:00:00:00:00:99 addrgenmode none",
        "link add k6t-eth0 type bridge mcast_snooping 0",
        `link add tap0 type veth peer name ${name} netns ${namespace.name}`,
        ...["k6t-eth0", "tap0"].map((one) => `link set ${one} addrgenmode none`),
        ...["eth0", "tap0"].map((one) => `link set ${one} master k6t-eth0 up`),
        "link set eth0 type bridge_slave learning off",
        "link set k6t-eth0 up",
      ]);
      await ip(namespace.path, [`link set ${name} addrgenmode none`, `link set ${name} arp off up`]);
      return network;
    },
    async boot(pod, { mac, addresses, gateway }) {
      wire = wires.get(pod) ?? "";
      await ip(namespace.path, [
        `link add eth0 address ${mac} type bridge mcast_snooping 0`,
        "link set eth0 addrgenmode none",
        `link set ${wire} master eth0`,
        "link set eth0 mtu 1280 up",
        ...[...addresses, `${linkLocalOfMac(mac)}/64`].map(
          (one) => `address add ${one} dev eth0${one.includes(":") ? " nodad" : ""}`,
        ),
        `route add default via ${gateway} dev eth0 onlink`,
      ]);
    },
    async moveTo(pod) {
      // The hypervisor copies the memory. Meanwhile the pod's links come up, and hosts learn that it may use the address.
      await sleep(1_500);
      const next = wires.get(pod) ?? "";
      await run("python3", ["-c", move, wire, next], { netns: namespace.path, timeoutMs });
      wire = next;
    },
    [Symbol.asyncDispose]: async () => namespace[Symbol.asyncDispose](),
  };
}

async function networkOf(netns: string): Promise<PodNetwork> {
  const listed = async (...words: string[]) =>
    JSON.parse((await run("ip", ["-j", ...words], { netns, timeoutMs })).stdout)[0];
  const link: { address: string; addr_info: { local: string; prefixlen: number; scope: string }[] } = await listed(
    "address",
    "show",
    "eth0",
  );
  const { gateway } = await listed("route", "show", "default");
  const addresses = link.addr_info
    .filter(({ scope }) => scope === "global")
    .map((one) => `${one.local}/${one.prefixlen}`);
  return { mac: link.address, addresses, gateway };
}
