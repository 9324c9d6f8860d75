/** Checks the underlay's ports, MTU and routes, and conflicts with other programs. Pure. */

import { minOf } from "../../base/lists.ts";
import { type RangeUse, widerRoutesText } from "../../host/underlay/range-use.ts";
import { type Finding, fail, okFinding, unchecked, warn } from "./finding.ts";

export interface UnderlayFacts {
  readonly port: number;
  /** The host's listening sockets. Undefined if `ss` has failed. */
  readonly listeners: readonly Listener[] | undefined;
  /** Process ids of this host's router and datapath process. Empty if neither runs. */
  readonly ours: readonly number[];
  /** The process id of a datapath process that still runs although its router has ended. */
  readonly orphanedDatapath: number | undefined;
  /** Interfaces over which other hosts are reached. */
  readonly devices: readonly { readonly name: string; readonly mtu: number; readonly isTunnel: boolean }[];
  /** MTU of containers' interfaces. */
  readonly overlayMtu: number;
  /** The bytes that encapsulation and encryption add to a container's packet. */
  readonly tunnelBytes: number;
  readonly range: string;
  /** How the host uses the range outside the mesh. Undefined if the kernel did not list its routes. */
  readonly rangeUse: RangeUse | undefined;
}

/** A listening TCP or UDP socket, as `ss -ltunp` shows it. */
export interface Listener {
  readonly protocol: string;
  readonly address: string;
  readonly port: number;
  readonly program: string | undefined;
  readonly pid: number | undefined;
}

/** The smallest underlay MTU that the datapath supports. Down to this MTU, it fragments the frames that do not fit. */
const underlayMtuMin = 576;

export function underlayFindings(facts: UnderlayFacts): readonly Finding[] {
  return [...portFindings(facts), ...routerFinding(facts), mtuFinding(facts), rangeFinding(facts)];
}

function routerFinding({ orphanedDatapath }: UnderlayFacts): readonly Finding[] {
  if (orphanedDatapath === undefined) return [];
  return [
    fail(
      "router",
      `the router ended, and its datapath process (${orphanedDatapath}) still runs`,
      "no container can be attached, and this host does not connect to new hosts. Nothing restarts the datapath process if it hangs or ends",
      "weave launch, or systemctl start weave; weave logs says why it ended. Do not end the datapath process",
    ),
  ];
}

function portFindings(facts: UnderlayFacts): readonly Finding[] {
  const { port } = facts;
  if (facts.listeners === undefined)
    return [
      unchecked(
        "control-port",
        `port ${port} was not checked, because ss has failed`,
        "install iproute2, and try ss -ltunp",
      ),
    ];
  const taken = facts.listeners.filter((listener) => listener.port === port && !isOurs(listener, facts));
  if (taken.length === 0)
    return [okFinding("control-port", `TCP and UDP ${port} are ${facts.ours.length > 0 ? "weave's" : "free"}`)];
  return taken.map((listener) => {
    const who = `${listener.program ?? "a process of another namespace"}${listener.pid === undefined ? "" : ` (process ${listener.pid})`}`;
    const what = `${listener.protocol.toUpperCase()} ${listener.address}:${listener.port} is in use by ${who}`;
    return fail(
      "control-port",
      what,
      "the router cannot listen there",
      "stop that program, or choose another port with weave launch --port PORT, and use it on all hosts",
    );
  });
}

function isOurs({ pid }: Listener, { ours }: UnderlayFacts): boolean {
  // `ss` shows no process id for another user's socket. If a router runs, assume that such a socket is the router's.
  return pid === undefined ? ours.length > 0 : ours.includes(pid);
}

function mtuFinding({ devices, overlayMtu, tunnelBytes }: UnderlayFacts): Finding {
  const code = "underlay-mtu";
  const needed = overlayMtu + tunnelBytes;
  const small = devices.filter(({ mtu }) => mtu < needed);
  const shown = (all: UnderlayFacts["devices"]) => all.map(({ name, mtu }) => `${name} ${mtu}`).join(", ");
  if (small.some(({ mtu }) => mtu < underlayMtuMin))
    return fail(
      code,
      `the underlay has ${shown(small)}`,
      `the datapath makes no datagram smaller than ${underlayMtuMin} bytes`,
      `raise the MTU to ${underlayMtuMin} or more`,
    );
  if (small.length > 0) {
    const fitting = Math.max(underlayMtuMin, minOf(small.map(({ mtu }) => mtu)) - tunnelBytes);
    const loss = fitting < 1_280 ? ". Containers have no IPv6 with an MTU below 1280" : "";
    // A VPN's small MTU is not a misconfiguration, and its user can rarely raise it.
    if (small.every(({ isTunnel }) => isTunnel))
      return okFinding(
        code,
        `weave splits the packets that do not fit the VPN (${shown(small)}); weave set --mtu ${fitting} on all hosts would avoid that${loss}`,
      );
    return warn(
      code,
      `containers' MTU ${overlayMtu} needs ${needed} bytes on the underlay, which has ${shown(small)}`,
      "weave fragments and reassembles large frames, so nothing is lost; but each of them takes two datagrams, and the fast path may be unusable",
      `weave set --mtu ${fitting} on all hosts, then restart all containers; or raise the underlay's MTU${loss}`,
    );
  }
  if (devices.length === 0)
    return unchecked(
      code,
      "the underlay's MTU was not checked, because this host has no default route and knows no other host",
      "run weave doctor again when a host is connected",
    );
  const spare = minOf(devices.map(({ mtu }) => mtu)) - tunnelBytes;
  const more =
    spare >= overlayMtu + 500 ? `; --mtu ${spare} would allow larger packets, if you set it on all hosts` : "";
  return okFinding(code, `containers' MTU ${overlayMtu} fits the underlay (${shown(devices)})${more}`);
}

function rangeFinding({ range, rangeUse }: UnderlayFacts): Finding {
  if (rangeUse === undefined)
    return unchecked(
      "range",
      `the range ${range} was not checked, because the kernel did not list its routes`,
      "compare it with ip route",
    );
  const { conflicts, widerRoutes } = rangeUse;
  if (conflicts.length + widerRoutes.length === 0)
    return okFinding("range", `this host uses no address of the range ${range} outside the mesh`);
  if (conflicts.length === 0)
    return {
      ...okFinding("range", widerRoutesText(range, widerRoutes)),
      next: `if none has, confirm the range with weave set --ipalloc-range ${range}`,
    };
  return fail(
    "range",
    `the containers' range ${range} overlaps ${conflicts.join(", ")}`,
    "containers with these addresses cannot reach the machines in that network, or replies take the wrong route",
    "move that network or address away; or create the mesh again with a free range, weave launch --ipalloc-range on all hosts",
  );
}
