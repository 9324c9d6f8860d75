/**
 * Tests the paths to other hosts: pings that must not be fragmented, a TCP connection that is closed at once, and a
 * route lookup that shows whether the kernel would drop the host's packets. Takes about a second if a host does not
 * answer, for at most `atOnce` hosts at a time.
 */

import { connect } from "node:net";
import { networkInterfaces } from "node:os";
import { parseIpv4 } from "../../base/address.ts";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { familyOf } from "../../base/ip.ts";
import { maxOf } from "../../base/lists.ts";
import { hasStrictFilter } from "../../host/devices/sysctl.ts";
import { run } from "../../host/run.ts";
import { atMost } from "../../host/serialize.ts";
import { lossMax, type PathFacts } from "./paths.ts";

/** The underlay path to another host, with what the router already knows about it. */
export interface UnderlayPath {
  readonly name: string;
  readonly address: string;
  /** The port to dial; undefined if the host is behind a NAT or does not listen. */
  readonly port: number | undefined;
  /** The round-trip time by which the timeout of the dial is extended, or 0 if it is unknown. */
  readonly roundTripMs: number;
  readonly isConnected: boolean;
  /** Whether this host could dial the other host, while the opposite direction failed without a NAT to explain it. */
  readonly cannotDialUs: boolean;
  /** Whether packets from the host seem not to arrive. If so, the reverse-path filter is checked. */
  readonly isCutOff: boolean;
  /** The MTU that the datapath's probes found, for hosts that answer no pings. */
  readonly mtu: number | undefined;
  /**
   * The share of the datapath's probes that were lost so far, 0 to 1. If it is high, doctor sends pings to measure the
   * present loss.
   */
  readonly lost: number;
}

const atOnce = 16;
const timeoutSeconds = 1;
/** The packet sizes to try, in bytes: common MTUs of tunnels and clouds, and the minimum MTU of IPv6. */
const sizes = [1_492, 1_480, 1_460, 1_450, 1_420, 1_400, 1_350, 1_280];

/** Tests each path. `packetBytes` is the size that must pass; `seenAt` has this host's addresses as others see them. */
export async function probePaths(
  underlayPaths: readonly UnderlayPath[],
  { packetBytes, seenAt }: { readonly packetBytes: number; readonly seenAt: readonly string[] },
): Promise<readonly PathFacts[]> {
  const probe = async (underlayPath: UnderlayPath): Promise<PathFacts> => {
    const { name, address, port, isConnected, cannotDialUs, isCutOff } = underlayPath;
    const [lost, mtu, dialled, droppedOn] = await Promise.all([
      underlayPath.lost > lossMax ? lossTo(address) : 0,
      largestTo(address, packetBytes),
      port === undefined ? undefined : dial(address, port, underlayPath.roundTripMs),
      isCutOff ? dropsFrom(address, seenAt) : undefined,
    ]);
    return { name, mtu: mtu ?? underlayPath.mtu, isConnected, dialled, cannotDialUs, droppedOn, lost };
  };
  const limited = atMost(atOnce);
  const found = await Promise.all(underlayPaths.map((underlayPath) => limited(() => probe(underlayPath))));
  return found.toSorted((a, b) => a.name.localeCompare(b.name));
}

/** Finds the path MTU with pings, up to `packetBytes`. Undefined if no ping is answered, as behind many firewalls. */
async function largestTo(address: string, packetBytes: number): Promise<number | undefined> {
  if (await passes(address, packetBytes)) return packetBytes;
  const smaller = sizes.filter((size) => size < packetBytes);
  // Try the full size again, because a single packet may be lost by chance.
  const tried = await Promise.all(
    [packetBytes, ...smaller].map(async (size) => ((await passes(address, size)) ? size : 0)),
  );
  return maxOf(tried) || undefined;
}

/**
 * Sends a hundred pings within a second, and returns the share that got no answer. Returns undefined if all are lost,
 * because the host may ignore pings.
 */
async function lossTo(address: string): Promise<number | undefined> {
  const args = ["-n", "-q", "-c100", "-i0.01", `-W${timeoutSeconds}`, address];
  const { stdout } = await run("ping", args, { acceptStatus: [0, 1] }).catch(
    fallBackTo({ stdout: "" }, "doctor-cannot-ping"),
  );
  const share = Number(/([\d.]+)% packet loss/.exec(stdout)?.[1] ?? 100) / 100;
  return share === 1 ? undefined : share;
}

async function passes(address: string, bytes: number): Promise<boolean> {
  const payload = bytes - (familyOf(address) === "IPv6" ? 48 : 28);
  const args = ["-n", "-q", "-c1", `-W${timeoutSeconds}`, "-M", "do", "-s", String(payload), address];
  return run("ping", args).then(Boolean, () => false);
}

function dial(host: string, port: number, roundTripMs: number): Promise<PathFacts["dialled"]> {
  return new Promise((resolve) => {
    const socket = connect({ host, port });
    const end = (how: PathFacts["dialled"]) => {
      resolve(how);
      socket.destroy();
    };
    socket.setTimeout(2_000 * timeoutSeconds + roundTripMs, () => end("silent"));
    socket.once("connect", () => end("open"));
    socket.once("error", ({ code }: NodeJS.ErrnoException) => end(code === "ECONNREFUSED" ? "refused" : "silent"));
  });
}

/**
 * Returns the interface whose reverse-path filter would drop packets from `address`, if there is such an interface.
 * It looks up the route of an incoming packet (`iif`), which fails if the filter would drop the packet.
 */
async function dropsFrom(address: string, seenAt: readonly string[]): Promise<string | undefined> {
  if (parseIpv4(address) === undefined) return undefined;
  for (const [device, rows = []] of Object.entries(networkInterfaces()))
    for (const { address: own } of rows) {
      if (parseIpv4(own) === undefined || !seenAt.includes(own) || !(await hasStrictFilter(device))) continue;
      const { status } = await run("ip", ["route", "get", own, "from", address, "iif", device], {
        acceptStatus: [0, 2],
      });
      if (status !== 0) return device;
    }
  return undefined;
}
