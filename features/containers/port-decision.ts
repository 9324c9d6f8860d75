/** Describes the rules at a container's bridge port to `decide`: closed-ports.ts, and host/spoofing/spoof-rules.ts. */
import { familyOf, isLoopback, linkLocalIpv6, prefixContains } from "../../base/ip.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { vxlanPortOf } from "../../host/devices/network-devices.ts";
import { dnsPort } from "../../host/filter/dns-ports.ts";
import { isAllowed } from "../../host/spoofing/allowed-address.ts";
import { type Hop, isFromRuntimeBridge, networkAtSide, type Side } from "../decision/connection.ts";
import { interfaceFacts, interfaceFactsOf } from "../decision/interface-facts.ts";
import { meshState } from "../decision/mesh.ts";
import { type Denial, denied, type Model, missingFacts, type Stop } from "../decision/model.ts";
import type { Snapshot } from "../decision/snapshot.ts";

/** Only DHCP servers send to these ports. */
const dhcpClientPorts = { IPv4: 68, IPv6: 546 };

export const portModel: Model = {
  check: (snapshot, hop) =>
    closedPort(snapshot, hop, hop.entry) ??
    foreignSource(snapshot, hop) ??
    dhcpReply(snapshot, hop) ??
    localDestination(hop) ??
    routersPort(snapshot, hop) ??
    closedPort(snapshot, hop, hop.exit),

  portBoundaries(snapshot) {
    const { controlPort } = snapshot.get(meshState);
    const ports = [dnsPort, ...Object.values(dhcpClientPorts), controlPort, vxlanPortOf(controlPort)];
    return ports.flatMap((port) => [port, port + 1]);
  },
};

/** A host publishes a container only once its port is open, so missing facts mean an open port. */
function closedPort(snapshot: Snapshot, { host }: Hop, side: Side): Denial | undefined {
  if (!("endpoint" in side) || !interfaceFactsOf(snapshot, side.endpoint)?.isClosed) return undefined;
  const sentence = `${side.endpoint.name} is blocked until its runtime reports its labels`;
  return denied("labels_unknown", host, sentence, `If this persists, run weave status on ${host.name}`);
}

function foreignSource(snapshot: Snapshot, { host, entry, original: { source } }: Hop): Stop | undefined {
  const containers = snapshot.facts(host.key, interfaceFacts)?.containers ?? [];
  if (
    entry.kind !== "egress" &&
    entry.kind !== "host" &&
    containers.some((own) => own.egressAddresses.includes(source))
  )
    return denied("forged_source", host, `${source} belongs to a container's egress interface on ${host.name}`);
  if (!("endpoint" in entry)) return undefined;
  const { endpoint } = entry;
  const own = [...endpoint.addresses, ...(endpoint.floating ?? [])];
  if (endpoint.isRecorded || (entry.kind === "container" && own.includes(source))) return undefined;
  const facts = interfaceFactsOf(snapshot, endpoint);
  if (facts === undefined) return missingFacts(host, `the addresses that ${endpoint.name} is allowed to use`);
  if (isAllowed(entry.kind === "egress" ? facts.egressAddresses : facts.allowed, source)) return undefined;
  const remedy =
    entry.kind === "egress" || prefixContains(linkLocalIpv6, source)
      ? undefined
      : `Add the label weave.allow-address=${source} to the container`;
  return denied("spoofed", host, `${endpoint.name} is not allowed to send from ${source}`, remedy);
}

/** A container may answer DHCP clients only in a whole network that `--allow-address` has granted to it. */
function dhcpReply(snapshot: Snapshot, { host, entry, original }: Hop): Stop | undefined {
  const { protocol, port, destination } = original;
  if (!("endpoint" in entry) || protocol !== "udp" || port !== dhcpClientPorts[familyOf(destination)]) return undefined;
  const facts = interfaceFactsOf(snapshot, entry.endpoint);
  if (facts === undefined) return missingFacts(host, `the addresses that ${entry.endpoint.name} is allowed to use`);
  const networks = entry.kind === "container" ? facts.allowed.filter((text) => text.includes("/")) : [];
  if (isAllowed(networks, destination)) return undefined;
  return denied("spoofed", host, `${entry.endpoint.name} is not allowed to act as a DHCP server`);
}

function localDestination(hop: Hop): Denial | undefined {
  const { host, entry, original } = hop;
  const { destination, protocol, port } = original;
  if (networkAtSide(entry) !== undefined && isLoopback(destination))
    return denied("local_only", host, `the loopback addresses of ${host.name} are not reachable from the mesh`);
  if (destination !== linkLocalAddress || entry.kind === "host") return undefined;
  const isQuery = (protocol === "tcp" || protocol === "udp") && port === dnsPort;
  if (isQuery && (entry.kind === "container" || isFromRuntimeBridge(hop))) return undefined;
  return denied("local_only", host, `${linkLocalAddress} accepts only DNS queries from containers on the same host`);
}

/** The rules of datapath/kernel/fast-path-rules.ts and router/network/own-traffic.ts for the routers' own ports. */
function routersPort(snapshot: Snapshot, hop: Hop): Denial | undefined {
  const { host, entry, exit, packet } = hop;
  const { controlPort } = snapshot.get(meshState);
  const { protocol, port } = packet;
  const isVxlan = protocol === "udp" && port === vxlanPortOf(controlPort);
  const isOfRouters =
    isVxlan || (["tcp", "udp"].includes(protocol) && [controlPort, vxlanPortOf(controlPort)].includes(port ?? 0));
  const leavesBridge = networkAtSide(entry) !== undefined && networkAtSide(entry) !== networkAtSide(exit);
  const isTunnelInTunnel = entry.kind === "host" && networkAtSide(exit) !== undefined;
  const isMasqueraded = isFromRuntimeBridge(hop) && exit.kind === "outside";
  if (!((isOfRouters && leavesBridge) || (isVxlan && (isTunnelInTunnel || isMasqueraded)))) return undefined;
  return denied("loop", host, `port ${port} is reserved for weave routers`, "Use a different port");
}
