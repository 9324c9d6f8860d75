/** Describes the rules of `weave publish` (forwarding-rules.ts) to `decide`. */
import * as v from "valibot";
import type { Parsed } from "../../api/schema.ts";
import { familyOf, type Ip, isLoopback, prefixContains, publicIpv6 } from "../../base/ip.ts";
import { IpSet } from "../../base/ip-set.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { bridgeOf, egressBridge } from "../../host/devices/network-devices.ts";
import { type Arrival, isFromRuntimeBridge, networkAtSide } from "../decision/connection.ts";
import { factFields } from "../decision/interface-facts.ts";
import { type Contribution, type Denial, denied, type Model, missingFacts } from "../decision/model.ts";
import { hostSource, interfaceTowards, isAddressOf } from "../decision/routing.ts";
import { HostFacts, type Snapshot } from "../decision/snapshot.ts";
import { addCommand, PublicationSchema, publishedPortsText } from "./ports.ts";

const { prefix, name, text, list } = factFields;

type PublishedPort = Parsed<typeof PublishedPort>;
const PublishedPort = v.object({
  ...PublicationSchema.entries,
  name,
  network: name,
  /** Why the port has no container, or refuses IPv6 clients. They complete the sentence "the port ...". */
  whyWaiting: v.optional(text),
  whyIpv4Only: v.optional(text),
});

export type PublishFacts = Parsed<typeof PublishFacts>;
const PublishFacts = v.object({
  ports: list(PublishedPort),
  /** See `PortClients` in forwarding-rules.ts. */
  excluded: list(prefix),
  gatewayClients: list(v.object({ bridge: name, source: name })),
});

export const publishFacts = new HostFacts<PublishFacts>("published-ports", PublishFacts, "members");

/** The addresses of IPv6 at which ports are published: all but loopback, link-local and multicast. */
const publishableIpv6 = IpSet.parse(["::/0"]).without(IpSet.parse(["::/3", "fe00::/7"]));

const model: Model = {
  translate(snapshot, arrival) {
    const { host, packet } = arrival;
    if (!mayBePublished(snapshot, arrival)) return undefined;
    const facts = snapshot.facts(host.key, publishFacts);
    if (facts === undefined) return missingFacts(host, "its published ports");
    const port = portFor(facts, arrival);
    if (port === undefined) return undefined;
    const destination = familyOf(packet.destination) === "IPv4" ? port.target : port.targetIpv6;
    const refusal =
      destination === undefined ? withoutTarget(port, arrival) : refusalOf(snapshot, facts, port, arrival);
    // No rule refuses the host's own programs. Their connection stays on the host.
    if (refusal !== undefined) return arrival.entry.kind === "host" ? undefined : refusal;
    const offset = (packet.port ?? 0) - port.hostPorts.first;
    return [{ by: "publish", destination: destination as string, port: port.ports.first + offset }];
  },

  check(snapshot, hop) {
    if (hop.entry.kind !== "host" || hop.exit.kind !== "host") return undefined;
    const facts = snapshot.facts(hop.host.key, publishFacts);
    const port = facts && portFor(facts, hop);
    if (facts === undefined || port === undefined) return undefined;
    const refusal = port.target === undefined ? withoutTarget(port, hop) : needsPublicAddress(port, hop);
    return { ...refusal, verdict: "note" };
  },

  masquerade(snapshot, hop) {
    const { host, exit, packet, original, translatedBy } = hop;
    // A recorded flow has the source that the container saw.
    if (translatedBy === "recorded") return packet.source;
    const facts = translatedBy === "publish" ? snapshot.facts(host.key, publishFacts) : undefined;
    if (facts === undefined) return undefined;
    if (portFor(facts, { packet: original })?.masquerade) return hostSource(snapshot, host, exit, packet.destination);
    // A client with a private address is local, and appears as the public address that it called.
    return isPublic(facts, packet.source) ? packet.source : original.destination;
  },

  portBoundaries(snapshot, host) {
    const all = snapshot.facts(host, publishFacts)?.ports ?? [];
    // A range keeps its port numbers, so the other models' boundaries hold inside it.
    return all.flatMap(({ hostPorts }) => [hostPorts.first, hostPorts.last + 1]);
  },
};

function mayBePublished(snapshot: Snapshot, { host, packet: { protocol, destination } }: Arrival): boolean {
  if (protocol !== "tcp" && protocol !== "udp") return false;
  const isPublishable =
    familyOf(destination) === "IPv4"
      ? destination !== linkLocalAddress && !isLoopback(destination)
      : publishableIpv6.covers(destination as Ip);
  return isPublishable && isAddressOf(snapshot, host.key, destination) === true;
}

function portFor({ ports }: PublishFacts, { packet: { protocol, port = 0 } }: Pick<Arrival, "packet">) {
  return ports.find(
    ({ hostPorts }) => hostPorts.protocol === protocol && hostPorts.first <= port && port <= hostPorts.last,
  );
}

function isPublic({ excluded }: PublishFacts, address: string): boolean {
  if (familyOf(address) === "IPv6") return prefixContains(publicIpv6, address);
  return !excluded.some((network) => prefixContains(network, address));
}

const subjectOf = ({ hostPorts }: PublishedPort, { host }: Arrival) =>
  `published port ${publishedPortsText(hostPorts)} on ${host.name}`;

function withoutTarget(port: PublishedPort, arrival: Arrival): Denial {
  const { host } = arrival;
  const state =
    port.target === undefined
      ? (port.whyWaiting ?? "has no container")
      : `is unavailable over IPv6: ${port.whyIpv4Only ?? "it has no IPv6 target yet"}`;
  // These texts end with their remedy, if they have one.
  const [sentence, ...remedy] = state.split(". ");
  return denied("no_gateway", host, `${subjectOf(port, arrival)} ${sentence}`, remedy.join(". ") || undefined);
}

function needsPublicAddress(port: PublishedPort, arrival: Arrival): Denial {
  const { host, packet } = arrival;
  return denied(
    "private_client",
    host,
    `${subjectOf(port, arrival)} does not serve local clients on ${packet.destination}`,
    `Connect to a public address of ${host.name}, or to ${port.name} directly`,
  );
}

/** Returns why no rule translates this client's packet, or undefined if one does. */
function refusalOf(snapshot: Snapshot, facts: PublishFacts, port: PublishedPort, arrival: Arrival): Denial | undefined {
  const { host, entry, packet } = arrival;
  const { destination } = packet;
  // The host's programs send to a local address from that address.
  const source = packet.source || destination;
  const isServed = port.masquerade || isPublic(facts, source);
  const refuse = (problem: string, remedy?: string) =>
    denied("private_client", host, `${subjectOf(port, arrival)} ${problem}`, remedy);
  const fromRuntimeBridge = (bridge: string | undefined) => {
    const isOfBridge = interfaceTowards(snapshot, host.key, destination) === bridge;
    return isServed || (isPublic(facts, destination) && !isOfBridge) ? undefined : needsPublicAddress(port, arrival);
  };
  switch (entry.kind) {
    case "host":
      return isServed ? undefined : needsPublicAddress(port, arrival);
    case "outside": {
      if (isFromRuntimeBridge(arrival)) return fromRuntimeBridge(entry.interface);
      if (!isServed)
        return refuse(
          `serves only internet clients, and ${source} is a private address or is behind a subnet route`,
          `To serve this client, run this command on ${host.name}: ${addCommand({ ...port, masquerade: true })}`,
        );
      const back = interfaceTowards(snapshot, host.key, source);
      if (back === undefined || entry.interface === undefined || back === entry.interface) return undefined;
      return refuse(`denies ${source} on ${entry.interface}, because the route to that address goes through ${back}`);
    }
    case "egress":
      return fromRuntimeBridge(egressBridge);
    case "container":
    case "mesh": {
      const bridge = bridgeOf(networkAtSide(entry) ?? 0);
      const isGatewayClient = facts.gatewayClients.some(
        (client) => client.bridge === bridge && IpSet.parse([client.source]).covers(source as Ip),
      );
      if (isGatewayClient && isPublic(facts, destination)) return undefined;
      return refuse(
        `serves mesh clients only on a public IPv4 address, and only if ${host.name} is the client's gateway`,
        `Connect to ${port.name} directly`,
      );
    }
  }
}

export function publishContribution(read: () => PublishFacts): Contribution {
  return { model, readings: [publishFacts.from(read)] };
}
