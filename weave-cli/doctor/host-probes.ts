/** Probes weave's port in this host's firewall: TCP and UDP, from and to each other host. No probe leaves the host. */
import type { ConnectionView, StatusView } from "../../api/status.ts";
import { parseHostPort } from "../../base/address.ts";
import { familyOf, type Ip, ipBytes, ipFromBytes, ipOf, isIp, isPrivate } from "../../base/ip.ts";
import { isDatagramLink } from "../../base/link-address.ts";
import { routeTo } from "../../host/netlink/route.ts";
import { type PacketProbe, type ProbeResult, sendProbes } from "../../host/probe/probe.ts";
import { isIpv6Only } from "../../host/underlay/nat64.ts";
import { internetSample, outsideAddresses } from "../../host/underlay/route.ts";
import { possibleUnderlayAddresses, usableAddresses } from "../../host/underlay/underlay-devices.ts";
import { type Finding, fail, okFinding, unchecked, warn } from "./finding.ts";
import { isObstacle, type Opening, obstacleText, remedyFor } from "./firewall.ts";
import type { UnderlayPath } from "./probe-paths.ts";

/** An IPv4 address that stands for the internet. */
export const outsideAddress = internetSample.IPv4;

interface HostProbe extends PacketProbe {
  readonly hook: "input" | "output";
  readonly device: string;
  /** The path to the other host. Undefined if the probe stands for a host that may join later. */
  readonly underlayPath: UnderlayPath | undefined;
  /** Whether the mesh works even if the firewall drops such packets. */
  readonly isOptional: boolean;
}

/**
 * Checks that TCP and UDP on weave's port pass this host's firewall in both directions.
 * @param status undefined if no router runs
 * @throws the errors of `sendProbes`
 */
export async function hostProbeFindings(
  port: number,
  underlayPaths: readonly UnderlayPath[],
  status: StatusView | undefined,
): Promise<readonly Finding[]> {
  const needed = underlayPaths.filter(
    (underlayPath) => isIp(underlayPath.address) && (status === undefined || isNeeded(underlayPath, status)),
  );
  const onlyDials = await isBehindNat(status);
  const probes = (
    await Promise.all(needed.map((underlayPath) => probesOf(underlayPath, underlayPath.address, port, onlyDials)))
  ).flat();
  const isForNewHost = probes.length === 0;
  const results = await sendProbes(
    isForNewHost ? await probesOf(undefined, await newHostsAddress(), port, onlyDials) : probes,
  );
  const groups = Map.groupBy(results, ({ protocol, hook }) => `${protocol} ${hook}`);
  const findings = [...groups.values()].flatMap((group) => findingOf(group));
  if (findings.length > 0) return isForNewHost ? besideOpenVpn(findings, port) : findings;
  if (results.length === 0) {
    const what = `the firewall was not checked for port ${port}, because this host has no route to another host`;
    return [unchecked("firewall", what, "connect the host to a network, then run weave doctor again")];
  }
  return [okFinding("firewall", `this host's firewall allows TCP and UDP ${port} in both directions`)];
}

/**
 * Whether the local firewall must let the packets of the given remote host pass. It need not if that host is reached
 * only through other hosts, and has a private address of another site.
 */
function isNeeded({ isConnected, isCutOff, address }: UnderlayPath, { peers }: StatusView): boolean {
  const peer = peers.find(({ underlay }) => parseHostPort(underlay ?? "", 0)?.host === address);
  const isDialled = peer?.connections.some(wasAccepted) === true;
  return isConnected || (isCutOff && (isDialled || !isPrivate(address)));
}

/**
 * Whether the remote host dialled this connection over TCP, which proves an open port. A connection over UDP proves
 * nothing, because it passes a stateful firewall whichever end began it.
 */
function wasAccepted({ outbound, remote }: Pick<ConnectionView, "outbound" | "remote">): boolean {
  return !outbound && !isDatagramLink(remote);
}

/**
 * Whether this host is behind a NAT. Such a host needs no open port, because it dials all its connections.
 * If the host has no connection yet, a private source address counts as a sign of a NAT.
 */
export async function isBehindNat(status: StatusView | undefined): Promise<boolean> {
  const established = (status?.connections ?? []).filter(({ state }) => state === "established");
  if (established.length > 0) return !established.some(wasAccepted) && established.some(({ translated }) => translated);
  const isFirstHost = status?.targets.length === 0;
  return !isFirstHost && isPrivate((await routeTo(outsideAddress))?.source ?? "");
}

/** Makes up the address of a host that may join: on the internet or, without a default route, in this host's subnet. */
async function newHostsAddress(): Promise<string> {
  const own = possibleUnderlayAddresses().find((address) => familyOf(address) === "IPv4");
  if (await isIpv6Only()) return internetSample.IPv6;
  if (own === undefined || (await routeTo(outsideAddress)) !== undefined) return outsideAddress;
  return neighbourOf(own as Ip);
}

/** Returns an address next to `own` that is neither the first nor the last address of a subnet. */
function neighbourOf(own: Ip): Ip {
  const bytes = ipBytes(own);
  const last = bytes.at(-1) as number;
  return ipFromBytes(bytes.with(-1, last % 4 < 2 ? last + 1 : last - 1));
}

/**
 * Turns the warnings about hosts that may join from the internet into hints, if hosts can join through a VPN. A port
 * that is open only on the VPN's interface is then probably the user's choice.
 */
async function besideOpenVpn(findings: readonly Finding[], port: number): Promise<readonly Finding[]> {
  const vpn = await findOpenVpn(port);
  if (vpn === undefined) return findings;
  return findings.map((finding) => {
    if (finding.level !== "warn") return finding;
    const what = `${finding.what}; hosts can still join through the VPN on ${vpn}`;
    return { ...finding, level: "ok", what, next: `needed only for hosts outside the VPN: ${finding.next}` };
  });
}

/** Returns the interface of a VPN on which weave's port passes the firewall in both directions, if there is one. */
async function findOpenVpn(port: number): Promise<string | undefined> {
  const own = (await usableAddresses()).filter(({ isTunnel }) => isTunnel);
  if (own.length === 0) return undefined;
  // wg-quick adds a route to the VPN's subnet, and Tailscale a route to each peer.
  const peers = (await outsideAddresses()).networks.filter((prefix) => prefix.endsWith("/32"));
  const untested = new Set(own.map(({ device }) => device));
  for (const remote of [...own.map(({ address }) => neighbourOf(address)), ...peers.map((peer) => ipOf(peer))]) {
    const probes = await probesOf(undefined, remote, port, false);
    const device = probes[0]?.device;
    if (device === undefined || !untested.delete(device)) continue;
    if (!(await sendProbes(probes)).some(({ fate }) => isObstacle(fate))) return device;
  }
  return undefined;
}

async function probesOf(
  underlayPath: UnderlayPath | undefined,
  remote: string,
  port: number,
  onlyDials: boolean,
): Promise<readonly HostProbe[]> {
  const { device, source, type } = (await routeTo(remote)) ?? {};
  if (device === undefined || source === undefined || type !== "unicast") return [];
  const theirPort = underlayPath?.port ?? port;
  const common = { underlayPath, device, isOptional: false };
  const arriving = { ...common, hook: "input", origin: { device }, from: remote, to: source, port } as const;
  const leaving = { ...common, hook: "output", from: source, to: remote, port: theirPort } as const;
  const probes: HostProbe[] = [
    { ...arriving, protocol: "tcp", isOptional: onlyDials },
    { ...arriving, protocol: "udp", isOptional: onlyDials },
    { ...leaving, protocol: "tcp", isOptional: underlayPath?.isConnected === true && underlayPath.port === undefined },
    { ...leaving, protocol: "udp", sourcePort: port },
  ];
  // Also probe from the other host's weave port to this host's. Such a packet counts as a reply to the datapath's own
  // packets, so a stateful firewall should let it pass even on a host that has no open port.
  if (onlyDials && underlayPath?.isConnected && underlayPath.isCutOff)
    probes.push({ ...arriving, protocol: "udp", sourcePort: theirPort });
  return probes;
}

const consequences = {
  "firewall-tcp-input": "other hosts cannot connect to this host",
  "firewall-tcp-output": "this host cannot connect to other hosts",
  "firewall-udp-input": "container traffic may have to use a relay or TCP, which is much slower",
  "firewall-udp-output": "container traffic has to use a relay or TCP, which is much slower",
};

/** At most one finding for the probes of one protocol and direction. */
function findingOf(results: readonly (HostProbe & ProbeResult)[]): readonly Finding[] {
  const stopped = results.filter(({ fate }) => isObstacle(fate));
  const first = stopped.find(({ isOptional }) => !isOptional) ?? stopped[0];
  if (first === undefined || !isObstacle(first.fate)) return [];
  const { protocol, hook, port, underlayPath, fate } = first;
  const code = `firewall-${protocol as "tcp" | "udp"}-${hook}` as const;
  const others = new Set(stopped.map((result) => result.underlayPath)).size - 1;
  const hosts = `${underlayPath?.name ?? "other hosts"}${others > 0 ? ` and ${others} more` : ""}`;
  const what = `${protocol.toUpperCase()} ${port} ${hook === "input" ? "from" : "to"} ${hosts} is ${obstacleText(fate)}`;
  if (first.isOptional) return [okFinding(code, `${what}; a host behind NAT does not need this port open`)];
  const next = remedyFor(fate, hook === "input" ? first.from : first.to, openingOf(first));
  // If the probe stands for a host that may join later, only warn: the rules may admit just the hosts that really will.
  return [(underlayPath === undefined ? warn : fail)(code, what, consequences[code], next)];
}

function openingOf({ protocol, port, hook, device }: HostProbe): Opening {
  const isInput = hook === "input";
  return {
    nft: `${protocol} dport ${port}`,
    iptables: `-p ${protocol} --dport ${port}`,
    ufw: isInput ? `allow ${port}` : `allow out ${port}`,
    ufwFirst: `prepend allow ${isInput ? "in" : "out"} on ${device} to any port ${port}`,
    ...(isInput && { firewalld: [`--add-port=${port}/tcp --add-port=${port}/udp`] }),
  };
}
