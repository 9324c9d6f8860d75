/**
 * Probes the ways of containers through this host: to the DNS server, to each other, and to and from other hosts. The probes enter at
 * the containers' ports, and reach no container. The part between the hosts is probed by the datapath (mesh.ts).
 */
import type { ReportView } from "../../api/report.ts";
import { type Cidr, cidrContains, cidrSize, formatCidr, formatIpv4, networkOf, subnetOf } from "../../base/address.ts";
import { familyOf, ipBytes, ipOf, parseIp } from "../../base/ip.ts";
import { ipv6Of } from "../../base/ipv6.ts";
import { type Attachment, identityOf, type TrackedAttachment } from "../../host/attachment.ts";
import { linkLocalAddress, overlayBridge } from "../../host/bridge.ts";
import { type Link, listLinks } from "../../host/netlink/link.ts";
import { deleteMacEntries } from "../../host/netlink/neighbour.ts";
import { routeTo } from "../../host/netlink/route.ts";
import { bridgeOf, tapOf } from "../../host/network-devices.ts";
import { type Probe, type ProbeResult, probeMac } from "../../host/probe/probe.ts";
import { sendAnnouncedProbes } from "../probes.ts";
import { plural } from "../render.ts";
import { attachedHere } from "./attached.ts";
import { type Finding, fail, ok, unchecked } from "./finding.ts";
import { firewalldIngress, isObstacle, type Opening, obstacleText, remedyFor } from "./firewall.ts";

/** Each probe is a rule that all packets of the host pass for a moment. */
const containersMax = 32;
/** The DNS server of a busy host may be slow. */
const patienceMs = 3_000;
/** RFC 863. */
const discardPort = 9;
/** A header without a question. The server refuses it at once, and asks no other server. */
const emptyQuery = Buffer.from([0x67, 0x83, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0]);
const traceAny = "weave trace FROM TO:PORT tests any connection";
const restart = "restart the router: weave stop, then weave launch";

/** A container of this host, or one that another host could have. */
interface End {
  readonly name: string;
  readonly device: string;
  readonly mac: string;
  readonly ipv4: string;
  readonly ipv6: string | undefined;
}

interface Container extends End {
  readonly network: number;
  readonly subnet: Cidr;
  readonly bridge: Link;
}

interface ContainerProbe extends Probe {
  readonly ends: readonly End[];
  readonly opening: Opening;
}
type Result = ContainerProbe & ProbeResult;

/** @throws as `sendProbes` */
export async function containerFindings(report: ReportView, range: Cidr): Promise<readonly Finding[]> {
  const links = new Map((await listLinks()).map((link) => [link.name, link]));
  const attached = attachedHere();
  const containers = attached.flatMap((one) => containerOf(one, links, report));
  // One of each subnet first.
  const subnetOfOne = ({ network, subnet }: Container) => `${network} ${formatCidr(subnet)}`;
  const firsts = [...Map.groupBy(containers, subnetOfOne).values()].flatMap((group) => group.slice(0, 1));
  const probed = [...new Set([...firsts, ...containers])].slice(0, containersMax);
  const unprobed = containers.length - probed.length;
  const servesDns = report.names.listening.includes(linkLocalAddress);
  const probes = [
    ...probed.filter(({ subnet }) => servesDns && cidrContains(range, subnet.address)).flatMap(dnsProbes),
    ...(report.status.ipam.mode === "routed"
      ? await routedProbes(probed, range)
      : [...Map.groupBy(probed, subnetOfOne).values()].flatMap(bridgedProbes)),
  ];
  const all = await sendAnnouncedProbes(probes, patienceMs);
  await deleteMacEntries(firsts.map(({ network }) => ({ kind: "learned", mac: probeMac, device: tapOf(network) })));
  // A container may have ended meanwhile.
  const remaining = new Set((await listLinks()).map(({ name }) => name));
  const results = all.filter(({ ends }) => ends.every(({ device }) => remaining.has(device)));
  return [
    ...attached.flatMap((one) => (remaining.has(one.hostInterface) ? portFindings(one, links, report) : [])),
    ...(report.status.ipam.mode === "routed" ? [] : mtuFindings(containers, links)),
    ...dnsFindings(results.filter(({ to }) => to === linkLocalAddress)),
    ...forwardFindings(results.filter(({ to }) => to !== linkLocalAddress)),
    ...(unprobed > 0
      ? [
          unchecked(
            "firewall-forward",
            `the paths of ${plural(unprobed, "container")} were not probed, because doctor probes at most ${containersMax} containers`,
            traceAny,
          ),
        ]
      : []),
  ];
}

function nameOf(attachment: Attachment, { containers }: ReportView): string {
  const view = containers.find(({ hostInterface }) => hostInterface === attachment.hostInterface);
  return view?.name ?? identityOf(attachment);
}

/** Empty for an interface that cannot pass frames now. */
function containerOf(
  one: TrackedAttachment,
  links: ReadonlyMap<string, Link>,
  report: ReportView,
): readonly Container[] {
  const { hostInterface: device, mac, network } = one;
  const [port, bridge, address] = [links.get(device), links.get(bridgeOf(network)), one.addresses[0]];
  if (one.inside === undefined || one.phase !== "open" || address === undefined) return [];
  if (!bridge?.isUp || !port?.isUp || port.master !== bridge.name) return [];
  const [ipv4, ipv6] = [formatIpv4(address.address), one.ipv6[0] && ipOf(one.ipv6[0])];
  return [{ name: nameOf(one, report), device, mac, network, bridge, subnet: subnetOf(address), ipv4, ipv6 }];
}

function portFindings(one: Attachment, links: ReadonlyMap<string, Link>, report: ReportView): readonly Finding[] {
  const [port, bridge] = [links.get(one.hostInterface), bridgeOf(one.network)];
  if (port === undefined) return [];
  // A missing bridge has its own finding.
  if (!links.has(bridge) || (port.master === bridge && port.isUp)) return [];
  const subject = `the port ${port.name} of container ${nameOf(one, report)}`;
  const why = "the container is cut off from the mesh. Another program, such as a network manager, changed the port";
  if (port.master === bridge) return [fail("container-port", `${subject} is down`, why, `ip link set ${port.name} up`)];
  const release = port.master === undefined ? "" : `ip link set ${port.name} nomaster, then `;
  return [fail("container-port", `${subject} is not on the bridge ${bridge}`, why, release + restart)];
}

/** Unlike a router, a bridge drops a frame that is too large without telling the sender. */
function mtuFindings(containers: readonly Container[], links: ReadonlyMap<string, Link>): readonly Finding[] {
  const tooLarge = containers.filter(({ device, network }) => {
    const [port, tap] = [links.get(device), links.get(tapOf(network))];
    return port !== undefined && tap !== undefined && port.mtu > tap.mtu;
  });
  if (tooLarge.length === 0) return [];
  const names = [...new Set(tooLarge.map(({ name }) => name))].toSorted().join(", ");
  return [
    fail(
      "container-mtu",
      `these containers have a larger MTU than the mesh: ${names}`,
      "their large packets to other hosts are lost, so connections may hang",
      "restart them, or repeat their weave attach. If a CNI configuration sets mtu, lower it first",
    ),
  ];
}

const trusting = (bridge: string) => [`--zone=trusted --change-interface=${bridge}`];

function dnsProbes(container: Container): readonly ContainerProbe[] {
  const { device, mac, bridge, ipv4 } = container;
  const opening = {
    nft: `ip daddr ${linkLocalAddress}`,
    iptables: `-d ${linkLocalAddress}`,
    ufw: `allow in to ${linkLocalAddress}`,
    ufwFirst: `prepend allow in on ${bridge.name} to ${linkLocalAddress}`,
    firewalld: trusting(bridge.name),
  };
  const origin = { device, fromMac: mac, toMac: bridge.mac };
  const common = { ends: [container], opening, origin, from: ipv4, to: linkLocalAddress, port: 53 };
  return [
    { ...common, protocol: "udp", isDelivered: true, payload: emptyQuery },
    { ...common, protocol: "tcp" },
  ];
}

/** A rule that drops the answers, such as a VPN's kill switch, usually drops all that the host sends to containers. */
const answersOpening: Opening = {
  nft: `oifname '"${overlayBridge}*"'`,
  iptables: `-o ${overlayBridge}+`,
  ufw: `allow out from ${linkLocalAddress}`,
  ufwFirst: `prepend allow out from ${linkLocalAddress}`,
};

function dnsFindings(results: readonly Result[]): readonly Finding[] {
  const why = `containers that ask ${linkLocalAddress} find no names`;
  for (const { fate, answer, ends, protocol, from, opening } of results) {
    const name = `container ${ends[0]?.name} (${protocol.toUpperCase()})`;
    if (isObstacle(fate))
      return [fail("firewall-dns", `DNS from ${name} is ${obstacleText(fate)}`, why, remedyFor(fate, from, opening))];
    if (!isObstacle(answer)) continue;
    const next = remedyFor(answer, from, answersOpening);
    return [fail("firewall-dns", `the DNS response to ${name} is ${obstacleText(answer)}`, why, next)];
  }
  const asked = results.filter(({ isDelivered, fate }) => isDelivered && fate.kind === "passed");
  const answered = asked.filter(({ answer }) => answer !== undefined).length;
  if (answered > 0) return [ok("dns", `the DNS server answers ${plural(answered, "container")}`)];
  if (asked.length > 0) return [fail("dns", "the DNS server does not answer containers", why, restart)];
  if (results.length === 0) return [];
  const what = "DNS from containers was not checked, because no probe reached the server";
  return [unchecked("dns", what, "look up a name inside a container")];
}

/** An exception for forwarded packets, by the interfaces that are given. */
function forwarding(from: string | undefined, to: string | undefined): Opening {
  const words = (input: string, output: string) =>
    [from && `${input} ${from}`, to && `${output} ${to}`].filter(Boolean).join(" ");
  return {
    nft: words("iifname", "oifname"),
    iptables: words("-i", "-o"),
    ufw: `route allow ${words("in on", "out on")}`,
    ufwFirst: `route prepend allow ${words("in on", "out on")}`,
    firewalld: trusting(from ?? to ?? ""),
  };
}

/** A new TCP connection in each family that both ends have. */
function connections(start: End, end: End, opening: Opening, toMac: string | undefined): readonly ContainerProbe[] {
  const origin = { device: start.device, fromMac: start.mac, ...(toMac !== undefined && { toMac }) };
  return (["ipv4", "ipv6"] as const).flatMap((family) => {
    const [from, to] = [start[family], end[family]];
    if (from === undefined || to === undefined) return [];
    return { ends: [start, end], opening, origin, protocol: "tcp", from, to, port: discardPort };
  });
}

const remote = { name: "containers of other hosts", mac: probeMac };

/** For the containers of one subnet. */
function bridgedProbes(group: readonly Container[]): readonly ContainerProbe[] {
  const { subnet, network, bridge, ipv6 } = group[0] as Container;
  const address =
    spreadOver(subnet).find((one) => group.every(({ ipv4 }) => ipv4 !== formatIpv4(one))) ?? subnet.address;
  const own = parseIp(ipv6 ?? "");
  const far: End = {
    ...remote,
    device: tapOf(network),
    ipv4: formatIpv4(address),
    ipv6: own && ipOf(ipv6Of(ipBytes(own).subarray(0, 12), { ...subnet, address })),
  };
  const between = (start: End, end: End) => connections(start, end, forwarding(bridge.name, bridge.name), end.mac);
  return group.flatMap((one, at) => {
    const next = group[(at + 1) % group.length] as Container;
    return [...between(far, one), ...between(one, far), ...(next === one ? [] : between(one, next))];
  });
}

/** A routed mesh has only IPv4, and the host is the next hop. */
async function routedProbes(containers: readonly Container[], range: Cidr): Promise<readonly ContainerProbe[]> {
  const bridge = containers[0]?.bridge;
  if (bridge === undefined) return [];
  const routes = await Promise.all(spreadOver(range).map((address) => routeTo(formatIpv4(address))));
  const route = routes.find((one) => one?.type === "unicast" && one.device !== bridge.name);
  const far = route?.device && { ...remote, device: route.device, ipv4: ipOf(route.destination), ipv6: undefined };
  const out = forwarding(bridge.name, undefined);
  const back = { ...forwarding(undefined, bridge.name), firewalld: firewalldIngress(range) };
  return containers.flatMap((one, at) => {
    const next = containers[(at + 1) % containers.length] as Container;
    return [
      ...(far ? [...connections(one, far, out, bridge.mac), ...connections(far, one, back, undefined)] : []),
      ...(next === one ? [] : connections(one, { ...next, ipv6: undefined }, out, bridge.mac)),
    ];
  });
}

/** Sixteen addresses from all parts of a subnet. */
function spreadOver(subnet: Cidr): readonly number[] {
  const size = cidrSize(subnet.prefixLength);
  return Array.from({ length: 16 }, (_, at) => networkOf(subnet) + Math.max(1, Math.floor((size * (at + 1)) / 17)));
}

/** One finding for each remedy. */
function forwardFindings(results: readonly Result[]): readonly Finding[] {
  const findings = results.flatMap(({ fate, ends: [start, end], to, opening }) => {
    if (!isObstacle(fate)) return [];
    const what = `${familyOf(to)} from ${start?.name} to ${end?.name} is ${obstacleText(fate)}`;
    return fail("firewall-forward", what, "these containers cannot connect", remedyFor(fate, to, opening));
  });
  // A probe that a policy drops has not met the other programs' rules.
  if (findings.length === 0 && results.some(({ fate }) => fate.kind === "passed"))
    return [ok("firewall-forward", "no other program's rule drops connections between containers")];
  if (findings.length === 0 && results.length > 0) {
    const what =
      "other programs' rules for containers were not checked, because weave's own rules or policies stop each probe";
    return [unchecked("firewall-forward", what, traceAny)];
  }
  return [...Map.groupBy(findings, ({ next }) => next).values()].flatMap((same) => same.slice(0, 1));
}
