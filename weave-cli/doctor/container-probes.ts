/**
 * Probes the paths of containers' packets through this host: to the DNS server, to each other, and to and from other
 * hosts. The probes are injected at the containers' bridge ports, and are never delivered to a container.
 * The datapath probes the part between the hosts (see mesh.ts).
 */
import type { ReportView } from "../../api/report.ts";
import { type Cidr, cidrContains, cidrSize, formatCidr, formatIpv4, networkOf, subnetOf } from "../../base/address.ts";
import { familyOf, ipBytes, ipOf, parseIp } from "../../base/ip.ts";
import { ipv6Of } from "../../base/ipv6.ts";
import type { Attachment, TrackedAttachment } from "../../host/containers/attachment.ts";
import { linkLocalAddress, overlayBridge } from "../../host/devices/bridge.ts";
import { bridgeOf, tapOf } from "../../host/devices/network-devices.ts";
import { type Link, listLinks } from "../../host/netlink/link.ts";
import { deleteMacEntries } from "../../host/netlink/neighbour.ts";
import { routeTo } from "../../host/netlink/route.ts";
import { type PacketProbe, type ProbeResult, probeMac } from "../../host/probe/probe.ts";
import { sendAnnouncedProbes } from "../diagnosis/probes.ts";
import { plural } from "../render.ts";
import { attachedHere, nameOf } from "./attached.ts";
import { type Finding, fail, okFinding, unchecked } from "./finding.ts";
import { firewalldIngress, isObstacle, type Opening, obstacleText, remedyFor } from "./firewall.ts";

/** The most containers that are probed. Each probe briefly adds a rule that all packets of the host must pass. */
const containersMax = 32;
/** How long to wait for the result of a probe. The DNS server of a busy host may be slow. */
const timeoutMs = 3_000;
/** The port of the Discard Protocol (RFC 863), which the TCP probes use as their destination. */
const discardPort = 9;
/** A DNS query with an empty question section. The server refuses it at once, and does not forward it upstream. */
const emptyQuery = Buffer.from([0x67, 0x83, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0]);
const traceAny = "run weave trace FROM TO:PORT to test a specific connection";
const restart = "restart the router: weave restart";

/** The source or destination of a probe: a container of this host, or a made-up container on another host. */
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

interface ContainerProbe extends PacketProbe {
  readonly ends: readonly End[];
  readonly opening: Opening;
}
type Result = ContainerProbe & ProbeResult;

/** Checks the bridge ports, MTUs, DNS and forwarding of this host's containers. @throws the errors of `sendProbes` */
export async function containerFindings(report: ReportView, range: Cidr): Promise<readonly Finding[]> {
  const links = new Map((await listLinks()).map((link) => [link.name, link]));
  const attached = attachedHere();
  const containers = attached.flatMap((attachment) => containerOf(attachment, links, report));
  // Put one container of each subnet first, so that the limit leaves out no subnet if possible.
  const subnetKeyOf = ({ network, subnet }: Container) => `${network} ${formatCidr(subnet)}`;
  const firsts = [...Map.groupBy(containers, subnetKeyOf).values()].flatMap((group) => group.slice(0, 1));
  const probed = [...new Set([...firsts, ...containers])].slice(0, containersMax);
  const unprobed = containers.length - probed.length;
  const servesDns = report.names.listening.includes(linkLocalAddress);
  const probes = [
    ...probed.filter(({ subnet }) => servesDns && cidrContains(range, subnet.address)).flatMap(dnsProbes),
    ...(report.status.ipam.mode === "routed"
      ? await routedProbes(probed, range)
      : [...Map.groupBy(probed, subnetKeyOf).values()].flatMap(bridgedProbes)),
  ];
  const all = await sendAnnouncedProbes(probes, timeoutMs);
  await deleteMacEntries(firsts.map(({ network }) => ({ kind: "learned", mac: probeMac, device: tapOf(network) })));
  // Ignore the results for containers that have ended while the probes ran.
  const remaining = new Set((await listLinks()).map(({ name }) => name));
  const results = all.filter(({ ends }) => ends.every(({ device }) => remaining.has(device)));
  return [
    ...attached.flatMap((attachment) =>
      remaining.has(attachment.hostInterface) ? portFindings(attachment, links, report) : [],
    ),
    ...(report.status.ipam.mode === "routed" ? [] : mtuFindings(containers, links)),
    ...dnsFindings(results.filter(({ to }) => to === linkLocalAddress)),
    ...forwardFindings(results.filter(({ to }) => to !== linkLocalAddress)),
    ...(unprobed > 0
      ? [
          unchecked(
            "firewall-forward",
            `connectivity was not tested for ${plural(unprobed, "container")}, because doctor probes at most ${containersMax} containers`,
            traceAny,
          ),
        ]
      : []),
  ];
}

/** Returns the container behind an attachment, or an empty list if its interface cannot pass frames at present. */
function containerOf(
  attachment: TrackedAttachment,
  links: ReadonlyMap<string, Link>,
  report: ReportView,
): readonly Container[] {
  const { hostInterface: device, mac, network } = attachment;
  const port = links.get(device);
  const bridge = links.get(bridgeOf(network));
  const address = attachment.addresses[0];
  if (attachment.inside === undefined || attachment.phase !== "open" || address === undefined) return [];
  if (!bridge?.isUp || !port?.isUp || port.master !== bridge.name) return [];
  const ipv4 = formatIpv4(address.address);
  const ipv6 = attachment.ipv6[0] && ipOf(attachment.ipv6[0]);
  return [{ name: nameOf(attachment, report), device, mac, network, bridge, subnet: subnetOf(address), ipv4, ipv6 }];
}

function portFindings(
  attachment: Attachment,
  links: ReadonlyMap<string, Link>,
  report: ReportView,
): readonly Finding[] {
  const port = links.get(attachment.hostInterface);
  const bridge = bridgeOf(attachment.network);
  if (port === undefined) return [];
  // A missing bridge has its own finding.
  if (!links.has(bridge) || (port.master === bridge && port.isUp)) return [];
  const subject = `port ${port.name} of container ${nameOf(attachment, report)}`;
  const why = "the container is cut off from the mesh. Another program, such as a network manager, changed the port";
  if (port.master === bridge) return [fail("container-port", `${subject} is down`, why, `ip link set ${port.name} up`)];
  // The router itself puts a port back that is on no bridge.
  const remedy = port.master === undefined ? restart : `ip link set ${port.name} nomaster`;
  return [fail("container-port", `${subject} is not attached to bridge ${bridge}`, why, remedy)];
}

/** Finds containers whose MTU exceeds the mesh's. A bridge drops a frame that is too large, and sends no ICMP error. */
function mtuFindings(containers: readonly Container[], links: ReadonlyMap<string, Link>): readonly Finding[] {
  const tooLarge = containers.filter(({ device, network }) => {
    const port = links.get(device);
    const tap = links.get(tapOf(network));
    return port !== undefined && tap !== undefined && port.mtu > tap.mtu;
  });
  if (tooLarge.length === 0) return [];
  const names = [...new Set(tooLarge.map(({ name }) => name))].toSorted().join(", ");
  return [
    fail(
      "container-mtu",
      `these containers have a larger MTU than the mesh: ${names}`,
      "large packets that they send to other hosts are lost, so connections may hang",
      "restart these containers, or run weave attach for them again. If a CNI configuration sets mtu, lower it first",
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

/**
 * The firewall exception to suggest if DNS responses are dropped. It covers weave's bridges, because a rule that drops
 * the responses, such as a VPN's kill switch, usually drops everything that the host sends to containers.
 */
const answersOpening: Opening = {
  nft: `oifname '"${overlayBridge}*"'`,
  iptables: `-o ${overlayBridge}+`,
  ufw: `allow out from ${linkLocalAddress}`,
  ufwFirst: `prepend allow out from ${linkLocalAddress}`,
};

function dnsFindings(results: readonly Result[]): readonly Finding[] {
  const why = `containers that use the DNS server at ${linkLocalAddress} cannot resolve names`;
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
  if (answered > 0) return [okFinding("dns", `the DNS server responded to ${plural(answered, "container")}`)];
  if (asked.length > 0) return [fail("dns", "the DNS server is not responding to containers", why, restart)];
  if (results.length === 0) return [];
  const what = "DNS from containers was not checked, because no probe reached the server";
  return [unchecked("dns", what, "try resolving a name from inside a container")];
}

/** Returns the firewall exception for packets forwarded between two interfaces. Undefined matches any interface. */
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

/** Returns probes that imitate a new TCP connection, one for each IP version in which both ends have an address. */
function connections(start: End, end: End, opening: Opening, toMac: string | undefined): readonly ContainerProbe[] {
  const origin = { device: start.device, fromMac: start.mac, ...(toMac !== undefined && { toMac }) };
  return (["ipv4", "ipv6"] as const).flatMap((family) => {
    const from = start[family];
    const to = end[family];
    if (from === undefined || to === undefined) return [];
    return { ends: [start, end], opening, origin, protocol: "tcp", from, to, port: discardPort };
  });
}

const remote = { name: "containers on other hosts", mac: probeMac };

/** Returns the probes for the containers of one subnet: from and to another host, and to the next local container. */
function bridgedProbes(group: readonly Container[]): readonly ContainerProbe[] {
  const { subnet, network, bridge, ipv6 } = group[0] as Container;
  const address =
    spreadOver(subnet).find((candidate) => group.every(({ ipv4 }) => ipv4 !== formatIpv4(candidate))) ?? subnet.address;
  const own = parseIp(ipv6 ?? "");
  const far: End = {
    ...remote,
    device: tapOf(network),
    ipv4: formatIpv4(address),
    ipv6: own && ipOf(ipv6Of(ipBytes(own).subarray(0, 12), { ...subnet, address })),
  };
  const between = (start: End, end: End) => connections(start, end, forwarding(bridge.name, bridge.name), end.mac);
  return group.flatMap((container, at) => {
    const next = group[(at + 1) % group.length] as Container;
    return [
      ...between(far, container),
      ...between(container, far),
      ...(next === container ? [] : between(container, next)),
    ];
  });
}

/** Returns the probes for a routed mesh. Such a mesh has only IPv4, and the containers' next hop is the host. */
async function routedProbes(containers: readonly Container[], range: Cidr): Promise<readonly ContainerProbe[]> {
  const bridge = containers[0]?.bridge;
  if (bridge === undefined) return [];
  const routes = await Promise.all(spreadOver(range).map((address) => routeTo(formatIpv4(address))));
  const route = routes.find((candidate) => candidate?.type === "unicast" && candidate.device !== bridge.name);
  const far = route?.device && { ...remote, device: route.device, ipv4: ipOf(route.destination), ipv6: undefined };
  const out = forwarding(bridge.name, undefined);
  const back = { ...forwarding(undefined, bridge.name), firewalld: firewalldIngress(range) };
  return containers.flatMap((container, at) => {
    const next = containers[(at + 1) % containers.length] as Container;
    return [
      ...(far
        ? [...connections(container, far, out, bridge.mac), ...connections(far, container, back, undefined)]
        : []),
      ...(next === container ? [] : connections(container, { ...next, ipv6: undefined }, out, bridge.mac)),
    ];
  });
}

/** Returns sixteen IPv4 addresses that are spread evenly over the subnet. */
function spreadOver(subnet: Cidr): readonly number[] {
  const size = cidrSize(subnet.prefixLength);
  return Array.from({ length: 16 }, (_, at) => networkOf(subnet) + Math.max(1, Math.floor((size * (at + 1)) / 17)));
}

/** Reports the probes that a firewall did not forward. Probes with the same remedy give a single finding. */
function forwardFindings(results: readonly Result[]): readonly Finding[] {
  const findings = results.flatMap(({ fate, ends: [start, end], to, opening }) => {
    if (!isObstacle(fate)) return [];
    const what = `${familyOf(to)} from ${start?.name} to ${end?.name} is ${obstacleText(fate)}`;
    return fail("firewall-forward", what, "these containers cannot connect", remedyFor(fate, to, opening));
  });
  // Report success only if a probe passed: a probe that weave's own policy drops never meets other programs' rules.
  if (findings.length === 0 && results.some(({ fate }) => fate.kind === "passed"))
    return [okFinding("firewall-forward", "no third-party firewall rule drops connections between containers")];
  if (findings.length === 0 && results.length > 0) {
    const what =
      "third-party firewall rules for containers were not checked, because weave's own rules or policies blocked every probe";
    return [unchecked("firewall-forward", what, traceAny)];
  }
  return [...Map.groupBy(findings, ({ next }) => next).values()].flatMap((same) => same.slice(0, 1));
}
