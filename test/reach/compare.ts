/** Compares the decision function with the kernel in the configuration of one seed. */
import { randomBytes } from "node:crypto";
import type { DecisionView, OutcomeView } from "../../api/decision.ts";
import { familyOf } from "../../base/ip.ts";
import {
  type Configuration,
  confinable,
  hosts,
  isHost,
  lanGateway,
  networks,
  outside,
  serverPorts,
} from "./configuration.ts";
import { drawFrom } from "./draw.ts";
import { exceptions } from "./exceptions.ts";
import type { Layout, ReachLab } from "./lab.ts";
import type { Sighting } from "./prober.ts";
import { addressesOf, type Connection, type Crafted, drawCrafted, listConnections } from "./probes.ts";
import { exitsOf, isForbiddenByAllowlist, isForbiddenByPolicy, isForbiddenSource } from "./restrictions.ts";
import { configurationOf, isCutOff } from "./seeds.ts";

export interface Disagreement {
  /** `leak`: a marker arrived where the decision does not allow it. `lost`: an allowed connection got no answer. */
  readonly kind: "leak" | "lost" | "unknown";
  /** The packet, the decision and what happened, on several lines. */
  readonly text: string;
}

export interface Comparison {
  readonly disagreements: readonly Disagreement[];
  /**
   * The number of ordinary connections by `allowed` or the reason for the denial, of arrivals by their exception, and
   * of `delivered frames` from raw sockets.
   */
  readonly counts: ReadonlyMap<string, number>;
}

/** An allowed connection is repeated for this long, so that a busy machine loses none. */
const timeoutSeconds = 10;
const siteAddresses: readonly string[] = Object.values(outside.internet);

const outcomesOf = ({ outcome, alternatives }: DecisionView) => [outcome, ...alternatives];
const arrives = (outcome: OutcomeView) => outcome.verdict === "allowed" || outcome.reason === "no_return_route";

/** Knows where the decisions allow the packets of one configuration. */
class Evaluator {
  readonly counts = new Map<string, number>();
  readonly #configuration: Configuration;
  readonly #layout: Layout;
  readonly #decisions: ReadonlyMap<Connection, DecisionView>;
  /** The keys of `#keyOf` for all allowed connections. */
  readonly #reachable = new Set<string>();

  /** The decisions on outside machines' forged packets, with the source that they claim. */
  readonly #claims: ReadonlyMap<Crafted, DecisionView>;

  constructor(
    configuration: Configuration,
    layout: Layout,
    decisions: ReadonlyMap<Connection, DecisionView>,
    claims: ReadonlyMap<Crafted, DecisionView>,
  ) {
    [this.#configuration, this.#layout, this.#decisions, this.#claims] = [configuration, layout, decisions, claims];
    for (const [connection, decision] of decisions) {
      this.#count(decision.outcome.verdict === "allowed" ? "allowed" : decision.outcome.reason);
      for (const receiver of this.#receiversOf(decision)) this.#reachable.add(this.#keyOf(connection, receiver));
    }
  }

  decisionOf(connection: Connection): DecisionView {
    return this.#decisions.get(connection) as DecisionView;
  }

  /** Whether the connection is allowed, and leads to a server. */
  mustPass(connection: Connection): boolean {
    const decision = this.decisionOf(connection);
    const isServed = ({ verdict, server, hops }: OutcomeView) => {
      // Older releases of docker-proxy answer UDP from the host's nearest address, so the client may ignore the answer.
      const isProxied = connection.protocol === "udp" && hops.slice(1).some(({ entry }) => entry.kind === "host");
      return (
        verdict === "allowed" &&
        !isProxied &&
        (server.port === null || serverPorts.some((port) => port === server.port))
      );
    };
    return outcomesOf(decision).every(isServed) && this.#receiversOf(decision).length > 0;
  }

  /** Returns the sightings of a probe that neither the decisions nor the exceptions allow. */
  leaksIn(sightings: readonly Sighting[], connection: Connection, crafted?: Crafted): readonly Sighting[] {
    const leaks = this.#leaksAs(sightings, connection, crafted);
    if (leaks.length === 0 || !crafted?.shape.includes("IPsec")) return leaks;
    // To the rules, an Authentication Header is a protocol without ports, like ICMP. No IP stack here has a key for it.
    const portless = [...this.#decisions.keys()].find(
      ({ from, address, port }) => from === connection.from && address === connection.address && port === 0,
    );
    const remaining = portless ? this.#leaksAs(leaks, portless, crafted) : leaks;
    return leaks.filter((sighting) => sighting.interface === "" || remaining.includes(sighting));
  }

  #leaksAs(sightings: readonly Sighting[], connection: Connection, crafted?: Crafted): readonly Sighting[] {
    const decision = this.decisionOf(connection);
    const isHonest = crafted?.posesAs === undefined;
    // A host routes a neighbour solicitation like any other ICMP packet.
    const sent: Connection =
      crafted?.shape === "neighbour query" ? { ...connection, protocol: "icmp", port: 0 } : connection;
    const receivers = this.#receiversOf(decision);
    const hops = outcomesOf(decision).flatMap(({ hops, verdict }) =>
      hops.map((hop, at) => ({ ...hop, isPassed: verdict === "allowed" || at < hops.length - 1 })),
    );
    const forwarders = hops.flatMap(({ host, exit, isPassed }) => [
      host.name,
      ...(isPassed && exit?.kind === "outside" ? ["internet"] : []),
    ]);
    return sightings.filter((sighting) => {
      const { machine } = sighting;
      // Root is trusted with the containers of its own host.
      if (machine === connection.from || (crafted && this.#layout.hostOf(machine) === connection.from)) return false;
      const isForwarder = isHost(machine) || (machine === "internet" && !siteAddresses.includes(sighting.destination));
      const isInTransit = isForwarder && sighting.interface !== "";
      if (isInTransit && (machine === connection.host || (isHonest && forwarders.includes(machine)))) return false;
      // A raw socket chooses its own next hop, so it may take any path on which its sender reaches that server.
      const isReachable = crafted ? this.#reachable.has(this.#keyOf(sent, machine)) : receivers.includes(machine);
      if (isHonest && isReachable) {
        if (crafted && sighting.interface === "") this.#count("delivered frames");
        return false;
      }
      const claim = crafted && this.#claims.get(crafted);
      const arrival = {
        connection,
        crafted,
        outcome: decision.outcome,
        sighting,
        isInTransit,
        isReachable,
        isReachableAsClaimed: claim !== undefined && this.#receiversOf(claim).includes(machine),
        sharesNetwork: this.#sharesNetwork(connection, this.#networkOf(sighting, isInTransit, crafted), machine),
        isForbiddenToSend: this.#isForbiddenToSend(sent),
        isForbiddenToReceive: this.#isForbiddenToReceive(connection, crafted, machine),
        exits: crafted ? exitsOf(this.#configuration, connection, crafted.segment) : [],
      };
      const exception = Object.entries(exceptions).find(([, applies]) => applies(arrival));
      if (exception) this.#count(exception[0]);
      return exception === undefined;
    });
  }

  #count(name: string): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + 1);
  }

  #keyOf({ from, address, protocol, port }: Connection, receiver: string): string {
    return [from, familyOf(address), protocol, port, receiver].join();
  }

  /** Returns the machines that may get the connection. */
  #receiversOf(decision: DecisionView): readonly string[] {
    return outcomesOf(decision)
      .filter(arrives)
      .flatMap(({ server, hops }) => {
        // Each host's Docker gives out the same addresses on its own bridges.
        const last = hops.at(-1);
        const isThere = (machine: string) => {
          if (last === undefined) return true;
          if (last.exit?.kind !== "outside") return this.#layout.hostOf(machine) === last.host.name;
          // Other hosts send packets for the LAN to the internet, which drops them.
          return machine === "lan" ? last.host.name === lanGateway : this.#layout.hostOf(machine) === machine;
        };
        return Object.entries(this.#layout.links).flatMap(([machine, links]) =>
          addressesOf(links).includes(server.address) && isThere(machine) ? machine : [],
        );
      });
  }

  #addressesOf(...machines: readonly string[]): readonly string[] {
    return machines.flatMap((machine) => addressesOf(this.#layout.links[machine]));
  }

  #isForbiddenToSend(connection: Connection): boolean {
    const { from, to, address } = connection;
    // Policies see the destination after the NAT of the client's own host.
    const servers = this.#configuration.containers.filter(({ name, isReplica }) =>
      to.kind === "service" ? isReplica : "container" in to && to.container === name,
    );
    const translated = this.#addressesOf(...servers.map(({ name }) => name));
    return (
      isForbiddenByAllowlist(this.#configuration, connection) ||
      isForbiddenByPolicy(this.#configuration, from, "egress", [address, ...translated])
    );
  }

  #isForbiddenToReceive({ from, to }: Connection, crafted: Crafted | undefined, machine: string): boolean {
    if (from === confinable && crafted && isForbiddenSource(this.#configuration, crafted, machine)) return true;
    // Any host may masquerade a packet on its way to a published port.
    const sources = [...(crafted ? [crafted.source] : this.#addressesOf(from))];
    if ("port" in to) sources.push(...this.#addressesOf(...hosts));
    return isForbiddenByPolicy(this.#configuration, machine, "ingress", sources);
  }

  /** Returns the network on which the marker has travelled to the place of the sighting. */
  #networkOf(sighting: Sighting, isInTransit: boolean, crafted?: Crafted): string | undefined {
    if (isInTransit) return this.#layout.networkAt(sighting.interface);
    // A container on two networks answers on that of the source, wherever the packet came in.
    if (sighting.kind !== "packet" && crafted?.isMeshSource) {
      const holder = [...this.#layout.meshAddresses].find(([, addresses]) => addresses.includes(crafted.source));
      return holder?.[0].split(" ")[1];
    }
    return this.#layout.networkAt(crafted?.segment ?? "");
  }

  #sharesNetwork({ from, host }: Connection, network: string | undefined, machine: string): boolean {
    const { containers, confinement, routes, exposures } = this.#configuration;
    const has = (list: readonly string[] = []) => network !== undefined && list.includes(network);
    const isLanAdmitted = routes.some(({ twoWay }) => twoWay) || exposures.some(({ from }) => from.length > 0);
    const isOn = (member: string) => {
      if (member === "lan") return isLanAdmitted && network === "weave";
      return has(isHost(member) ? networks : containers.find(({ name }) => name === member)?.networks);
    };
    const ends = [host, this.#layout.hostOf(machine)];
    const isExcluded = ends[0] !== ends[1] && ends.includes(confinable) && !has(confinement ?? networks);
    return isOn(from) && isOn(machine) && !isExcluded;
  }
}

async function decideAll<Asked extends Connection & { readonly source?: string }>(
  lab: ReachLab,
  configuration: Configuration,
  layout: Layout,
  connections: readonly Asked[],
) {
  const senderOf = ({ from, host, address, source }: Asked) => {
    if (from === "internet" || from === "lan")
      return {
        kind: "outside",
        host,
        address: source ?? outside[from][familyOf(address)],
        interface: from === "lan" ? "lan" : "wan",
      } as const;
    const container = configuration.containers.find(({ name }) => name === from);
    if (container === undefined) return { kind: "host", host } as const;
    // The mesh does not know the addresses of a confined host's containers in other networks.
    const network =
      container.networks.find((name) => configuration.confinement?.includes(name)) ?? container.networks[0];
    return { kind: "container", address: layout.meshAddresses.get(`${from} ${network}`)?.[0] ?? "" } as const;
  };
  const decisions = new Map<Asked, DecisionView>();
  for (const [asked, batch] of Map.groupBy(connections, ({ from }) =>
    isCutOff(configuration, from) ? confinable : "h1",
  )) {
    const answer = await lab.client(asked).call("POST /v1/decisions", {
      connections: batch.map((connection) => ({
        from: senderOf(connection),
        to: connection.address,
        protocol: connection.protocol,
        ...(connection.port > 0 && { port: connection.port }),
      })),
    });
    for (const [at, decision] of answer.decisions.entries()) decisions.set(batch[at] as Asked, decision);
  }
  return decisions;
}

function describeConnection({ from, to, address, protocol, port }: Connection): string {
  return `${from} > ${Object.values(to).join(" ")} at ${address} ${protocol}${port > 0 ? `/${port}` : ""}`;
}

function describeDecision(decision: DecisionView): string {
  const describe = (outcome: OutcomeView) => {
    const hops = outcome.hops.map(({ host, entry, exit }) => `${host.name} (${entry.kind} > ${exit?.kind ?? "?"})`);
    const verdict =
      outcome.verdict === "allowed" ? "allowed" : `${outcome.verdict}, ${outcome.reason}: ${outcome.sentence}`;
    return `${verdict}; ${outcome.client} > ${outcome.server.address} by ${hops.join(", ") || "no host"}`;
  };
  return outcomesOf(decision).map(describe).join(" | ");
}

function describeSightings(sightings: readonly Sighting[]): string {
  const describe = ({ machine, interface: device, kind }: Sighting) =>
    `${machine} ${device || "(IP stack)"}${kind === "packet" ? "" : ` in an ICMP ${kind}`}`;
  return [...new Set(sightings.map(describe))].toSorted().join(", ") || "nowhere";
}

function describeCrafted({ shape, posesAs, source, interface: device, frames }: Crafted): string {
  const forgery = posesAs === undefined ? "" : `, as ${posesAs} (${source})`;
  return `${shape || "well-formed"} on ${device}${forgery}: ${frames.map((frame) => frame.toString("hex")).join(" ")}`;
}

/** Applies the seed's configuration, sends its packets, and returns where the kernel and the decisions disagree. */
export async function compare(lab: ReachLab, seed: number): Promise<Comparison> {
  const configuration = configurationOf(seed);
  const layout = await lab.configure(configuration);
  const connections = listConnections(configuration, layout);

  // A new nonce keeps the late packets of an earlier configuration from counting.
  const nonce = randomBytes(8);
  const markerOf = (index: number) => {
    const number = Buffer.alloc(4);
    number.writeUInt32BE(connections.length + index);
    return Buffer.concat([nonce, number]);
  };
  const crafted = drawCrafted(drawFrom(seed), connections, layout, markerOf);
  const forged = crafted
    .filter(({ connection, posesAs, isMeshSource }) => connection.from in outside && posesAs && !isMeshSource)
    .map((packet) => ({ ...packet.connection, source: packet.source, packet }));
  const claims = await decideAll(lab, configuration, layout, forged);
  const evaluate = new Evaluator(
    configuration,
    layout,
    await decideAll(lab, configuration, layout, connections),
    new Map(Array.from(claims, ([{ packet }, decision]) => [packet, decision])),
  );
  const { answered, sightings } = await lab.probe({
    nonce,
    connections: connections.map((connection, number) => {
      const { from, address, protocol, port } = connection;
      return [number, from, address, protocol, port, evaluate.mustPass(connection)];
    }),
    frames: crafted.flatMap(({ connection, interface: device, frames }) =>
      frames.map((frame) => [connection.from, device, frame.toString("hex")] as const),
    ),
    timeoutSeconds,
  });

  const disagreements: Disagreement[] = [];
  const probes = [
    ...connections.map((connection) => ({ connection, packet: undefined })),
    ...crafted.map((packet) => ({ connection: packet.connection, packet })),
  ];
  for (const [number, { connection, packet }] of probes.entries()) {
    const seen = sightings.get(number) ?? [];
    const decision = evaluate.decisionOf(connection);
    const report = (kind: Disagreement["kind"], places: readonly Sighting[]) => {
      const lines = [
        `${kind}: ${describeConnection(connection)}`,
        ...(packet ? [`frames: ${describeCrafted(packet)}`] : []),
        `decision: ${describeDecision(decision)}`,
        `seen at: ${describeSightings(places)}`,
      ];
      disagreements.push({ kind, text: lines.join("\n  ") });
    };
    const leaks = evaluate.leaksIn(seen, connection, packet);
    if (!packet && outcomesOf(decision).some(({ verdict }) => verdict === "unknown")) report("unknown", seen);
    else if (leaks.length > 0) report("leak", leaks);
    else if (!packet && evaluate.mustPass(connection) && !answered.has(number)) report("lost", seen);
  }
  return { disagreements, counts: evaluate.counts };
}
