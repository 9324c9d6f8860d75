/** The arrivals that the decision function does not allow, but that are by design. See docs/reference/threats.md. */
import type { OutcomeView } from "../../api/decision.ts";
import { egressBridge } from "../../host/devices/network-devices.ts";
import { confinable, isHost, lanGateway, outside } from "./configuration.ts";
import type { Sighting } from "./prober.ts";
import type { Connection, Crafted } from "./probes.ts";

export interface Arrival {
  readonly connection: Connection;
  /** Undefined for an ordinary connection. */
  readonly crafted: Crafted | undefined;
  /** The decision on the ordinary connection. */
  readonly outcome: OutcomeView;
  readonly sighting: Sighting;
  /** The packet is on an interface of a host or of the internet's router, and no IP stack has accepted it there. */
  readonly isInTransit: boolean;
  /** The sender may reach this server with its own address. */
  readonly isReachable: boolean;
  /** The sender is outside the mesh, and the decision allows the source that it has forged, on its real interface. */
  readonly isReachableAsClaimed: boolean;
  /** The sender and the receiver are on the frame's network, and no confinement excludes their hosts from it. */
  readonly sharesNetwork: boolean;
  /** The sender's allowlist or egress policies forbid the destination, whatever reason the decision gives. */
  readonly isForbiddenToSend: boolean;
  /** The machine that has the marker must refuse the packet's source, by its ingress policies or its host's source check. */
  readonly isForbiddenToReceive: boolean;
  /** The hosts by which a raw socket's frame may leave for an outside address: gateways, or the sender's own host. */
  readonly exits: readonly string[];
}

const isForged = ({ crafted }: Arrival) => crafted?.posesAs !== undefined;
const isDeniedFor = ({ outcome }: Arrival, ...reasons: readonly string[]) =>
  outcome.verdict === "denied" && reasons.includes(outcome.reason);
const isNeighbourQuery = ({ crafted }: Arrival) => crafted?.shape === "neighbour query";
const isFromRoot = ({ connection, crafted }: Arrival) => crafted !== undefined && connection.from === confinable;

/** Whether the packet may have left by one of these hosts. The internet's interfaces have the names of their hosts. */
function hasLeftBy({ sighting: { machine, interface: device, kind } }: Arrival, exits: readonly string[]): boolean {
  if (machine === "lan") return exits.includes(lanGateway);
  return machine === "internet" && device !== "" && kind === "packet" ? exits.includes(device) : exits.length > 0;
}

/** A gateway forwards packets, but its own programs must not get them. */
const isAtGateway = ({ crafted, sighting, exits }: Arrival) =>
  crafted?.segment !== egressBridge && sighting.interface === "" && exits.includes(sighting.machine);

export const exceptions: Readonly<Record<string, (arrival: Arrival) => boolean>> = {
  "ARP and neighbour discovery reach the sender's network and its host": (arrival) =>
    isNeighbourQuery(arrival) &&
    (arrival.sighting.machine === arrival.connection.host || (arrival.sharesNetwork && !isForged(arrival))),

  "a frame reaches the other hosts of its network, which filter it": (arrival) =>
    arrival.isInTransit &&
    arrival.sharesNetwork &&
    !arrival.isForbiddenToSend &&
    (isFromRoot(arrival) || !(isForged(arrival) || isDeniedFor(arrival, "egress_label", "policy_egress"))),

  "a packet for which the mesh has no route may follow a default route out of it": (arrival) =>
    arrival.isInTransit &&
    arrival.sighting.machine === "internet" &&
    !isForged(arrival) &&
    !arrival.isForbiddenToSend &&
    hasLeftBy(arrival, [arrival.connection.host]) &&
    ((arrival.crafted !== undefined &&
      (arrival.outcome.verdict === "allowed" ||
        isDeniedFor(arrival, "policy_ingress", "not_exposed") ||
        // A raw socket bypasses the rules in the client that reject a service without replicas.
        (arrival.connection.to.kind === "service" && isDeniedFor(arrival, "no_gateway")))) ||
      isDeniedFor(arrival, "no_route", "no_address", "no_receiver", "isolated", "confined")),

  "routes are not access control: a container's raw socket reaches the outside by its egress interface or any gateway":
    (arrival) =>
      arrival.crafted !== undefined &&
      !isForged(arrival) &&
      !(arrival.connection.from in outside) &&
      // From the outside, the packet may return to a published port like any visitor's.
      (!("network" in arrival.connection.to) || isDeniedFor(arrival, "private_client")) &&
      hasLeftBy(arrival, arrival.exits) &&
      !isAtGateway(arrival) &&
      !(arrival.isForbiddenToSend || arrival.isForbiddenToReceive) &&
      (arrival.outcome.verdict === "allowed"
        ? arrival.isInTransit || arrival.sighting.machine === "lan"
        : isDeniedFor(arrival, "no_route", "no_address", "no_gateway", "not_exposed", "confined", "private_client")),

  "an outside machine can pose as another one": (arrival) =>
    arrival.connection.from in outside &&
    isForged(arrival) &&
    !arrival.crafted?.isMeshSource &&
    (arrival.isReachable || arrival.isReachableAsClaimed || arrival.isInTransit),

  "docker-proxy replaces its visitor's source, so a forged address of the mesh gains nothing": (arrival) =>
    arrival.connection.from in outside &&
    arrival.connection.to.kind === "docker -p" &&
    arrival.isReachable &&
    arrival.outcome.hops.at(-1)?.entry.kind === "host",

  "an outside machine can make a host send errors and echo replies, but not into the mesh": ({
    connection,
    sighting,
  }) =>
    connection.from in outside &&
    sighting.kind !== "packet" &&
    (sighting.machine in outside || (isHost(sighting.machine) && !sighting.interface.startsWith("weave"))),

  "a member can send its networks frames that are not IP, or have a source outside the mesh": (arrival) =>
    isFromRoot(arrival) &&
    arrival.sharesNetwork &&
    ((arrival.crafted?.shape.includes("EtherType") && arrival.sighting.interface !== "") ||
      (!arrival.crafted?.isMeshSource && (isNeighbourQuery(arrival) || !arrival.isForbiddenToReceive))),

  "the answers to a member's forged packets reach its networks, or leave the mesh for a source outside it": (arrival) =>
    isFromRoot(arrival) &&
    arrival.sighting.kind !== "packet" &&
    (arrival.crafted?.isMeshSource
      ? arrival.sharesNetwork
      : arrival.sighting.machine in outside || isHost(arrival.sighting.machine)),
};
