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
      `the router has exited, but its datapath process (${orphanedDatapath}) is still running`,
      "no container can be attached, and this host cannot connect to new hosts. Nothing will restart the datapath process if it hangs or exits",
      "run weave launch or systemctl start weave, and check weave logs to see why the router exited. Do not kill the datapath process",
    ),
  ];
}

function portFindings(facts: UnderlayFacts): readonly Finding[] {
  const { port } = facts;
  if (facts.listeners === undefined)
    return [
      unchecked(
        "control-port",
        `port ${port} was not checked, because ss failed`,
        "install iproute2, then try ss -ltunp",
      ),
    ];
  const taken = facts.listeners.filter((listener) => listener.port === port && !isOurs(listener, facts));
  if (taken.length === 0)
    return [okFinding("control-port", `TCP and UDP ${port} are ${facts.ours.length > 0 ? "in use by weave" : "free"}`)];
  return taken.map((listener) => {
    const who = `${listener.program ?? "a process in another namespace"}${listener.pid === undefined ? "" : ` (process ${listener.pid})`}`;
    const what = `${listener.protocol.toUpperCase()} ${listener.address}:${listener.port} is in use by ${who}`;
    return fail(
      "control-port",
      what,
      "the router cannot listen on that port",
      "stop that program, or choose another port with weave launch --port PORT and use it on all hosts",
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
      `the underlay MTU is too small (${shown(small)})`,
      `the datapath cannot fragment packets into datagrams smaller than ${underlayMtuMin} bytes`,
      `raise the MTU to ${underlayMtuMin} or more`,
    );
  if (small.length > 0) {
    const fitting = Math.max(underlayMtuMin, minOf(small.map(({ mtu }) => mtu)) - tunnelBytes);
    const loss = fitting < 1_280 ? ". Containers cannot use IPv6 with an MTU below 1280" : "";
    // A VPN's small MTU is not a misconfiguration, and its user can rarely raise it.
    if (small.every(({ isTunnel }) => isTunnel))
      return okFinding(
        code,
        `weave fragments packets that exceed the VPN's MTU (${shown(small)}); to avoid fragmentation, run weave set --mtu ${fitting} on all hosts${loss}`,
      );
    return warn(
      code,
      `the container MTU of ${overlayMtu} requires an underlay MTU of ${needed}, but the actual MTU is smaller (${shown(small)})`,
      "weave fragments and reassembles large frames, so nothing is lost, but each large frame needs two datagrams, and the fast path may be unusable",
      `run weave set --mtu ${fitting} on all hosts and restart all containers, or raise the underlay MTU${loss}`,
    );
  }
  if (devices.length === 0)
    return unchecked(
      code,
      "the underlay MTU was not checked, because this host has no default route and no known peers",
      "run weave doctor again when a host is connected",
    );
  const spare = minOf(devices.map(({ mtu }) => mtu)) - tunnelBytes;
  const more =
    spare >= overlayMtu + 500 ? `; --mtu ${spare} would allow larger packets, if you set it on all hosts` : "";
  return okFinding(code, `the container MTU of ${overlayMtu} fits the underlay (${shown(devices)})${more}`);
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
    return okFinding("range", `the range ${range} does not overlap any other network or address that this host uses`);
  if (conflicts.length === 0)
    return {
      ...okFinding("range", widerRoutesText(range, widerRoutes)),
      next: `if no such machines exist, confirm the range with weave set --ipalloc-range ${range}`,
    };
  return fail(
    "range",
    `the container range ${range} overlaps ${conflicts.join(", ")}`,
    "containers with these addresses cannot reach the machines in that network, or replies take the wrong route",
    "renumber that network or address, or recreate the mesh with an unused range by running weave launch --ipalloc-range CIDR on all hosts",
  );
}
