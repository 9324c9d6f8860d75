/** The arrivals that the decision function does not allow, but that are by design. See docs/reference/threats.md. */
import type { OutcomeView } from "../../api/decision.ts";
import { confinable, isHost, outside } from "./configuration.ts";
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
  /** The sender and the receiver are on the frame's network, and no confinement excludes their hosts from it. */
  readonly sharesNetwork: boolean;
  readonly hasAllowlist: boolean;
  /** The sender's host is not confined, or is approved to use a route. */
  readonly mayUseRoutes: boolean;
}

const isForged = ({ crafted }: Arrival) => crafted?.posesAs !== undefined;
const isDeniedFor = ({ outcome }: Arrival, ...reasons: readonly string[]) =>
  outcome.verdict === "denied" && reasons.includes(outcome.reason);
const isFromRoot = ({ connection, crafted }: Arrival) => crafted !== undefined && connection.from === confinable;

export const exceptions: Readonly<Record<string, (arrival: Arrival) => boolean>> = {
  "ARP and neighbour discovery reach the sender's network and its host": (arrival) =>
    arrival.crafted?.shape === "neighbour query" &&
    (arrival.sighting.machine === arrival.connection.host || (arrival.sharesNetwork && !isForged(arrival))),

  "a frame reaches the other hosts of its network, which filter it": (arrival) =>
    arrival.isInTransit &&
    arrival.sharesNetwork &&
    (isFromRoot(arrival) || !(isForged(arrival) || isDeniedFor(arrival, "egress_label", "policy_egress"))),

  "a packet for which the mesh has no route may follow a default route out of it": (arrival) =>
    arrival.isInTransit &&
    arrival.sighting.machine === "internet" &&
    !isForged(arrival) &&
    (arrival.outcome.verdict === "allowed" ||
      (arrival.crafted !== undefined && isDeniedFor(arrival, "policy_ingress", "not_exposed")) ||
      (!arrival.hasAllowlist && isDeniedFor(arrival, "no_route", "no_address", "no_receiver", "isolated", "confined"))),

  "routes are not access control: a container's raw socket reaches the outside through any gateway": (arrival) =>
    arrival.crafted !== undefined &&
    !isForged(arrival) &&
    !(arrival.connection.from in outside || arrival.connection.to.kind === "mesh") &&
    (arrival.mayUseRoutes || arrival.sighting.machine !== "lan") &&
    (arrival.outcome.verdict === "allowed"
      ? arrival.isInTransit || arrival.sighting.machine === "lan"
      : !arrival.hasAllowlist && isDeniedFor(arrival, "no_route", "no_address", "no_gateway", "not_exposed")),

  "an outside machine can pose as another one": (arrival) =>
    arrival.connection.from in outside &&
    isForged(arrival) &&
    !arrival.crafted?.isMeshSource &&
    (arrival.isReachable || arrival.isInTransit),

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
    (arrival.crafted?.shape.includes("EtherType") || !arrival.crafted?.isMeshSource),

  "the answers to a member's forged packets reach its networks, or leave the mesh for a source outside it": (arrival) =>
    isFromRoot(arrival) &&
    arrival.sighting.kind !== "packet" &&
    (arrival.crafted?.isMeshSource
      ? arrival.sharesNetwork
      : arrival.sighting.machine in outside || isHost(arrival.sighting.machine)),
};
