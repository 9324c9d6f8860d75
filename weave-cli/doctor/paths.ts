/**
 * Checks the paths to other hosts: their MTU, whether TCP passes, and whether this host's kernel drops packets. Pure.
 */
import { abridged, maxOf, minOf } from "../../base/lists.ts";
import { type Finding, fail, okFinding, unchecked, warn } from "./finding.ts";

export interface PathFacts {
  /** The other host, for display: `h2 (10.99.0.2)`. */
  readonly name: string;
  /**
   * The largest IP packet that gets there and back, in bytes, at most `UnderlayPathsFacts.packetBytes`. Undefined if unknown.
   */
  readonly mtu: number | undefined;
  /** Whether the other host has a control connection with this host. If so, its port should be open. */
  readonly isConnected: boolean;
  /** The result of a TCP connection to the other host's port: `silent` if nothing answered, undefined if not tried. */
  readonly dialled: "open" | "refused" | "silent" | undefined;
  /** The other host failed to dial this one. */
  readonly cannotDialUs: boolean;
  /** The interface of this host whose reverse-path filter drops the other host's packets, if any does. */
  readonly droppedOn: string | undefined;
  /** The share of lost packets, 0 to 1. Undefined if the datapath suspects loss, but pings cannot measure it. */
  readonly lost: number | undefined;
}

export interface UnderlayPathsFacts {
  readonly underlayPaths: readonly PathFacts[];
  /** The size of a container's largest packet after encapsulation, or the MTU of an underlay interface if smaller. */
  readonly packetBytes: number;
  /** The bytes that encapsulation and encryption add to a container's packet. */
  readonly tunnelBytes: number;
  readonly port: number;
}

/** The highest share of lost packets that doctor still puts down to chance. */
export const lossMax = 0.02;

export function pathFindings(facts: UnderlayPathsFacts): readonly Finding[] {
  const { underlayPaths } = facts;
  if (underlayPaths.length === 0) return [];
  const found = [...sizes(facts), ...connections(facts), ...reversePaths(underlayPaths), ...losses(underlayPaths)];
  const known = underlayPaths.filter(({ mtu }) => mtu !== undefined).length;
  const open = underlayPaths.filter(({ dialled }) => dialled === "open").length;
  // That another host cannot dial this one is only a hint: its report may be minutes old, and the problem may be fixed.
  const notDialable = underlayPaths.filter(({ cannotDialUs }) => cannotDialUs);
  const well = [
    ...(known > 0
      ? [okFinding("path-mtu", `packets of ${facts.packetBytes} bytes can be exchanged with ${hosts(known)}`)]
      : []),
    ...(open > 0 ? [okFinding("tcp", `this host can open TCP connections to ${hosts(open)}`)] : []),
    ...ofThose(notDialable, (names) =>
      okFinding(
        "tcp",
        `${names} could not connect to this host on the last attempt; run weave doctor there to check again`,
      ),
    ),
    okFinding("rp-filter", "the kernel's reverse path filter does not drop packets from other hosts"),
  ];
  return [
    ...well.filter(({ code }) => found.every((finding) => finding.code !== code)),
    ...found,
    ...unmeasured(underlayPaths),
  ];
}

/**
 * Reports the connected hosts to which the MTU or the loss could not be measured. Other hosts are left out, because
 * they may be off, or behind a NAT at an address that leads nowhere.
 */
function unmeasured(underlayPaths: readonly PathFacts[]): readonly Finding[] {
  const about = (code: "path-mtu" | "loss", subject: string, isUnknown: (underlayPath: PathFacts) => boolean) =>
    ofThose(
      underlayPaths.filter((underlayPath) => underlayPath.isConnected && isUnknown(underlayPath)),
      (names) =>
        unchecked(
          code,
          `${subject} to ${names} was not measured, because there was no reply to ping`,
          "install ping and allow ICMP echo between the hosts",
        ),
    );
  return [
    ...about("path-mtu", "the path MTU", ({ mtu }) => mtu === undefined),
    ...about("loss", "packet loss", ({ lost }) => lost === undefined),
  ];
}

function sizes({ underlayPaths, packetBytes, tunnelBytes }: UnderlayPathsFacts): readonly Finding[] {
  const widths = underlayPaths.map(({ mtu = packetBytes }) => mtu);
  const least = minOf(widths);
  return ofThose(
    underlayPaths.filter((_, at) => (widths[at] as number) < packetBytes),
    (names) =>
      warn(
        "path-mtu",
        `packets larger than ${least} bytes are lost between this host and ${names}, although the interface can send ${packetBytes}`,
        "weave has to fragment container traffic, which reduces throughput, and other programs' connections between the hosts may hang",
        `find the tunnel or switch along the path that has the smaller MTU, or run weave set --mtu ${least - tunnelBytes} on all hosts and restart all containers`,
      ),
  );
}

function connections({ underlayPaths, port }: UnderlayPathsFacts): readonly Finding[] {
  const missing = underlayPaths.filter(({ isConnected, dialled }) => !isConnected && dialled === "silent");
  const blocked = underlayPaths.filter(
    ({ isConnected, dialled }) => isConnected && dialled !== undefined && dialled !== "open",
  );
  return [
    // A refused connection is not reported: that host is reachable, and only has no router yet.
    ...ofThose(missing, (names) =>
      warn(
        "tcp",
        `no response on TCP port ${port} from ${names}`,
        "this host's router uses that address to connect to the mesh",
        `check that the host is up and its address is correct, and allow TCP ${port} in any firewalls along the path`,
      ),
    ),
    ...ofThose(blocked, (names) =>
      warn(
        "tcp",
        `${names} can no longer be reached from this host (TCP port ${port}), although a control connection is established`,
        "if that control connection breaks, this host cannot reconnect; only the other host can",
        `allow TCP ${port} in that host's firewall (run weave doctor there to find the rule) and in any firewalls along the path`,
      ),
    ),
  ];
}

function reversePaths(underlayPaths: readonly PathFacts[]): readonly Finding[] {
  const dropped = underlayPaths.filter(({ droppedOn }) => droppedOn !== undefined);
  const devices = [...new Set(dropped.map(({ droppedOn }) => droppedOn))];
  // Suggest settings for single interfaces and not for `all`, so that the bridge's filter stays strict
  // (host/devices/bridge.ts).
  const settings = devices.map((device) => `net/ipv4/conf/${device}/rp_filter=2`).join(" ");
  return ofThose(dropped, (names) =>
    fail(
      "rp-filter",
      `the kernel drops packets from ${names} on ${devices.join(", ")}, because replies would leave through a different interface (rp_filter is 1, strict)`,
      "no packets from that host get through, and the drops do not show up in any firewall rule",
      `sysctl -w ${settings} (add the setting to /etc/sysctl.d to make it persistent), or add a route to that host through the same interface`,
    ),
  );
}

function losses(underlayPaths: readonly PathFacts[]): readonly Finding[] {
  const lossy = underlayPaths.filter(({ lost = 0 }) => lost > lossMax);
  const most = Math.round(100 * maxOf(lossy.map(({ lost = 0 }) => lost)));
  return ofThose(lossy, (names) =>
    warn(
      "loss",
      `round-trip packet loss between this host and ${names} is as high as ${most}%`,
      "even a small amount of packet loss severely slows down TCP connections",
      "check the network between the hosts for faulty cables, weak Wi-Fi or a saturated interface (ip -s link)",
    ),
  );
}

const shownMax = 5;

/** One finding that names all these hosts, or none if the list is empty. */
function ofThose(underlayPaths: readonly PathFacts[], found: (names: string) => Finding): readonly Finding[] {
  const names = underlayPaths.map(({ name }) => name);
  return names.length === 0 ? [] : [found(abridged(names, shownMax))];
}

function hosts(count: number): string {
  return count === 1 ? "one host" : `${count} hosts`;
}
