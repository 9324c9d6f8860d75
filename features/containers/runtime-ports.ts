/**
 * The ports that Docker and podman publish with `-p`, and a description of their NAT for `decide`. The kernel translates
 * most connections, and policies then see the real client. `docker-proxy` accepts the others and opens a second
 * connection. The client's rules then see the host as the server, and the container's rules see the host as the client.
 */
import * as v from "valibot";
import type { Parsed } from "../../api/schema.ts";
import { familyOf, isLoopback } from "../../base/ip.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import type { PublishedPort } from "../../host/runtimes/runtime-container.ts";
import { type Arrival, isFromRuntimeBridge } from "../decision/connection.ts";
import { factFields } from "../decision/interface-facts.ts";
import { type Contribution, denied, type Model, missingFacts } from "../decision/model.ts";
import { hostSource, isAddressOf } from "../decision/routing.ts";
import { HostFacts, type Snapshot } from "../decision/snapshot.ts";
import type { BridgedContainer } from "./container-spec.ts";
import { type EndpointRow, visibleContainerId } from "./endpoint-row.ts";

const { address, port, list } = factFields;

export type RuntimePort = Parsed<typeof RuntimePort>;
const RuntimePort = v.object({
  protocol: v.picklist(["TCP", "UDP", "SCTP"]),
  /** `0.0.0.0` and `::` mean all addresses of that family. */
  hostAddress: address,
  hostPort: port,
  port,
  /** The container's address on the runtime's bridge. */
  target: address,
  /** Whether `docker-proxy` listens at the port. podman has no proxy, and neither has `dockerd --userland-proxy=false`. */
  hasProxy: v.boolean(),
  /** False if Docker's option `iptables` or `ip6tables` is off for the family of `hostAddress`. */
  hasNat: v.boolean(),
});

const runtimePorts = new HostFacts<readonly RuntimePort[]>("runtime-ports", list(RuntimePort), "members");

/** Returns the ports of all containers, including those that are on no weave network. */
export function readRuntimePorts(
  containers: Iterable<BridgedContainer>,
  rows: readonly EndpointRow[],
  hasProxy: boolean,
) {
  const egress = new Map(rows.map((row) => [visibleContainerId(row), row.egressInterface?.addresses]));
  return [...containers].flatMap(({ id, runtime, addresses, published, natFamilies }) =>
    runtimePortsOf(published, egress.get(id) ?? addresses, runtime === "docker" && hasProxy).map((port) => ({
      ...port,
      hasNat: natFamilies.includes(familyOf(port.hostAddress)),
    })),
  );
}

/** Returns the ports of a container that has these `addresses` on its runtime's bridge. */
export function runtimePortsOf(
  published: readonly PublishedPort[],
  addresses: readonly string[],
  hasProxy: boolean,
): readonly Omit<RuntimePort, "hasNat">[] {
  const inFamily = (family: string) => addresses.find((own) => familyOf(own) === family && !own.startsWith("fe80:"));
  return published.flatMap((port) => {
    // docker-proxy relays IPv6 connections to a container that has only IPv4.
    const target = inFamily(familyOf(port.hostAddress)) ?? (hasProxy ? inFamily("IPv4") : undefined);
    return target === undefined ? [] : { ...port, target, hasProxy };
  });
}

const model: Model = {
  translate(snapshot, arrival) {
    const { host, packet } = arrival;
    if (packet.port === undefined || packet.destination === linkLocalAddress) return undefined;
    if (!isAddressOf(snapshot, host.key, packet.destination)) return undefined;
    if (snapshot.facts(host.key, runtimePorts) === undefined) return missingFacts(host, "its published ports");
    const port = portFor(snapshot, arrival);
    if (!port?.hasNat || isProxied(port, arrival)) return undefined;
    return [{ by: "runtime_port", destination: port.target, port: port.port }];
  },

  relay(snapshot, hop) {
    const port = hop.translatedBy === undefined ? portFor(snapshot, hop) : undefined;
    if (!port?.hasProxy || hop.packet.destination === linkLocalAddress) return undefined;
    // The empty source stands for the host's address on the container's bridge.
    return { by: "runtime_port", packet: { ...hop.packet, source: "", destination: port.target, port: port.port } };
  },

  /** The rules of host/spoofing/egress-rules.ts. */
  check(_snapshot, { host, entry, exit, translatedBy }) {
    if (exit.kind !== "egress" || entry.kind === "host" || translatedBy !== undefined) return undefined;
    return denied(
      "isolated",
      host,
      `the egress interface of ${exit.endpoint.name} accepts connections only from its own host or to published ports`,
      "Connect to the container's name or mesh address, or publish the port",
    );
  },

  masquerade(snapshot, hop) {
    const { host, entry, exit, packet, original, translatedBy } = hop;
    if (translatedBy !== "runtime_port") return undefined;
    // Without its proxy, the runtime masquerades the host's own connections.
    const isOfHost = entry.kind === "host" && !portFor(snapshot, { host, packet: original })?.hasProxy;
    return isOfHost || isFromRuntimeBridge(hop) ? hostSource(snapshot, host, exit, packet.destination) : undefined;
  },

  portBoundaries: (snapshot, host) =>
    snapshot.facts(host, runtimePorts)?.flatMap(({ hostPort }) => [hostPort, hostPort + 1]) ?? [],
};

/** Returns the published port at the packet's destination, which must be an address of the host. */
function portFor(snapshot: Snapshot, { host, packet }: Pick<Arrival, "host" | "packet">): RuntimePort | undefined {
  const bound = [packet.destination, familyOf(packet.destination) === "IPv4" ? "0.0.0.0" : "::"];
  return snapshot
    .facts(host.key, runtimePorts)
    ?.find(
      ({ protocol, hostAddress, hostPort }) =>
        hostPort === packet.port && protocol.toLowerCase() === packet.protocol && bound.includes(hostAddress),
    );
}

/** Whether Docker's NAT leaves this connection to the proxy. */
function isProxied({ target, hasProxy }: RuntimePort, arrival: Arrival): boolean {
  const { destination } = arrival.packet;
  return (
    hasProxy && (isFromRuntimeBridge(arrival) || isLoopback(destination) || familyOf(target) !== familyOf(destination))
  );
}

export function runtimePortsContribution(read: () => readonly RuntimePort[]): Contribution {
  return { model, readings: [runtimePorts.from(read)] };
}
