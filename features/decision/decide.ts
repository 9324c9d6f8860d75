/**
 * Decides whether a connection may pass. It follows the first packet from host to host, and runs the features' models
 * in the order of the packet filter's stages (docs/design/decision.md). The module is pure.
 */
import type { PolicyFindingView, Translator } from "../../api/decision.ts";
import {
  type Arrival,
  type DialledConnection,
  type FirstPacket,
  type Hop,
  isFromRuntimeBridge,
  networkAtSide,
  type PacketSender,
  type Side,
  type Translated,
} from "./connection.ts";
import { ifEnforced } from "./enforcement.ts";
import { hostOf, isInMeshRange, type MeshInterface, meshState } from "./mesh.ts";
import { denied, isStop, type Model, models, type Note, type Stop, type Unknown } from "./model.ts";
import {
  bridgeExit,
  claimsAddress,
  cutOffAt,
  departureOf,
  grantedAt,
  holderOf,
  hostExit,
  hostSource,
  interfaceTowards,
  isOwnAddress,
  memberAt,
  networkNumberAt,
} from "./routing.ts";
import type { Snapshot } from "./snapshot.ts";

/** The packet's way, as far as it got. */
export interface PacketProgress {
  /** The packet after all translations so far. `DialledConnection.to` and `port` are the destination before NAT. */
  readonly packet: FirstPacket;
  readonly translatedBy: readonly Translator[];
  /** The last hop has no exit if the packet was stopped before it had a route. */
  readonly hops: readonly (Hop | Translated)[];
  /** The verdict at each end that a policy selects. */
  readonly policies: readonly PolicyFindingView[];
  readonly notes: readonly Note[];
}

export type DecisionOutcome = PacketProgress & ({ readonly verdict: "allowed" } | Stop);

/**
 * If the kernel chooses among several servers, the decision is the most permissive outcome, so that it never claims a
 * protection that some packets contradict. `alternatives` has the others.
 */
export type Decision = DecisionOutcome & { readonly alternatives: readonly DecisionOutcome[] };

interface Walk extends PacketProgress {
  readonly hops: readonly Hop[];
  /** The first check whose result is unknown. It decides the outcome unless a later check denies the packet. */
  readonly unknown: Unknown | undefined;
}

/** More hops than any real path has: a client's host, a gateway, a publishing host, docker-proxy and the server's host. */
const hopsMax = 8;
const permissiveness = { allowed: 0, unknown: 1, denied: 2 };

export function decide(snapshot: Snapshot, connection: DialledConnection): Decision {
  const [first, ...alternatives] = send(snapshot, connection)
    .map((outcome) => (outcome.verdict === "denied" ? { ...outcome, ...ifEnforced(snapshot, outcome) } : outcome))
    .toSorted((a, b) => permissiveness[a.verdict] - permissiveness[b.verdict]);
  return { ...(first as DecisionOutcome), alternatives };
}

/** Returns the answer of the first model that has one. */
function firstAnswer<Answer>(snapshot: Snapshot, ask: (model: Model) => Answer | undefined): Answer | undefined {
  for (const model of snapshot.get(models)) {
    const answer = ask(model);
    if (answer !== undefined) return answer;
  }
  return undefined;
}

function end({ unknown, ...path }: Walk, stop?: Stop, unrouted?: Translated): readonly DecisionOutcome[] {
  const verdict = stop?.verdict === "denied" ? stop : (unknown ?? stop ?? { verdict: "allowed" as const });
  return [{ ...path, hops: unrouted ? [...path.hops, unrouted] : path.hops, ...verdict }];
}

/** Ends the walk of a packet that has reached its server, and checks the return route. */
function endAtServer(snapshot: Snapshot, walk: Walk): readonly DecisionOutcome[] {
  for (const hop of walk.unknown === undefined ? walk.hops.toReversed() : []) {
    const lost = firstAnswer(snapshot, (model) => model.checkReplies?.(snapshot, hop, walk.packet.source));
    if (lost?.verdict === "unknown") return end(walk, lost);
    if (lost !== undefined)
      return end(walk, denied("no_return_route", lost.host, `the packets arrive, but ${lost.sentence}`, lost.remedy));
  }
  return end(walk);
}

/** An expected denial says more than an earlier missing fact. */
function moreTelling(earlier: Unknown | undefined, later: Unknown): Unknown {
  return earlier === undefined || (later.expected && !earlier.expected) ? later : earlier;
}

function send(snapshot: Snapshot, connection: DialledConnection): readonly DecisionOutcome[] {
  const { from, to, protocol, port } = connection;
  // An empty source is filled in when the sender's routes have chosen an interface.
  const source = connection.source ?? (from.kind === "outside" ? from.address : "");
  const packet = { source, destination: to, protocol, port };
  const walk: Walk = { packet, translatedBy: [], hops: [], policies: [], notes: [], unknown: undefined };
  if (from.kind === "container") return sendFromContainer(snapshot, connection, from.endpoint, walk);
  const lan = from.kind === "outside" ? lanPortOf(snapshot, from, to) : undefined;
  if (lan !== undefined)
    return arrive(snapshot, walk, { connection, host: lan.host, entry: lan.side, isSwitched: true });
  const host = hostOf(snapshot.get(meshState), from.host);
  const entry =
    from.kind === "host"
      ? ({ kind: "host" } as const)
      : ({ kind: "outside", interface: from.interface ?? interfaceTowards(snapshot, host.key, from.address) } as const);
  return arrive(snapshot, walk, { connection, host, entry, isSwitched: false });
}

/** Returns the LAN port by which an outside machine's frames may enter the destination's network. */
function lanPortOf(snapshot: Snapshot, from: Extract<PacketSender, { kind: "outside" }>, destination: string) {
  const mesh = snapshot.get(meshState);
  const network = holderOf(mesh, destination)?.network;
  const lan =
    network === undefined ? undefined : firstAnswer(snapshot, (model) => model.lanPortOn?.(snapshot, network));
  if (lan?.side.kind !== "outside") return undefined;
  // A device of the LAN is in its destination's subnet, so both addresses are inside the mesh's range or outside it.
  const isOnLink = isInMeshRange(mesh, from.address) === isInMeshRange(mesh, destination);
  return (from.interface === undefined ? isOnLink : from.interface === lan.side.interface) ? lan : undefined;
}

function sendFromContainer(snapshot: Snapshot, connection: DialledConnection, client: MeshInterface, start: Walk) {
  const isUnlisted = client.isRecorded && client.identity === undefined;
  const cutOff = isUnlisted ? cutOffAt(snapshot, start.packet.source) : undefined;
  if (cutOff !== undefined) return end(start, cutOff);
  const translations = firstAnswer(snapshot, (model) => model.translateInClient?.(snapshot, client, connection));
  if (isStop(translations)) return end(start, translations);
  const walks = translations?.map(({ by, destination, port }) => ({
    ...start,
    packet: { ...start.packet, destination, port },
    translatedBy: [by],
  })) ?? [start];
  const mesh = snapshot.get(meshState);
  return walks.flatMap((walk) => {
    const { destination } = walk.packet;
    // A packet to the container's own address never leaves its namespace.
    if (isOwnAddress(snapshot, client, destination))
      return end({ ...walk, packet: { ...walk.packet, source: destination } });
    const departure = departureOf(snapshot, client, destination);
    if (isStop(departure)) {
      const whyNoRoute = (model: Model) => model.whyNoRoute?.(snapshot, client, destination);
      return end(walk, (departure.reason === "no_route" && firstAnswer(snapshot, whyNoRoute)) || departure);
    }
    const { source, ...entry } = departure;
    const packet = { ...walk.packet, source: walk.packet.source || source };
    return arrive(snapshot, { ...walk, packet }, { connection, host: hostOf(mesh, client.host), ...entry });
  });
}

/** Runs a host's destination NAT, and follows the packet to each destination that the kernel may choose. */
function arrive(snapshot: Snapshot, walk: Walk, at: Omit<Arrival, "packet" | "earlier">): readonly DecisionOutcome[] {
  if (walk.hops.length === hopsMax) return end(walk, denied("loop", at.host, "the packet would loop between hosts"));
  const original = walk.packet;
  // The bridge hands a frame for the host's own address to the IP stack.
  const isForHost = snapshot.get(meshState).hostAddressAt(original.destination)?.host === at.host.key;
  const arrival = { ...at, isSwitched: at.isSwitched && !isForHost, packet: original, earlier: walk.hops };
  const untranslated = { ...arrival, original, translatedBy: undefined };
  if (arrival.isSwitched) return forward(snapshot, walk, untranslated);
  // A plan follows recorded connections to hosts that have left the mesh since. Such a host publishes nothing.
  const isMember = snapshot.get(meshState).hosts.has(at.host.key);
  const translations =
    at.connection.wasTranslated && walk.hops.length === 0
      ? [{ ...original, by: "recorded" as const }]
      : firstAnswer(snapshot, (model) => (isMember ? model.translate?.(snapshot, arrival) : undefined));
  if (isStop(translations)) return end(walk, translations, untranslated);
  if (translations === undefined) return forward(snapshot, walk, untranslated);
  return translations.flatMap(({ by, destination, port }) => {
    const packet = { ...original, destination, port };
    const translated = { ...walk, packet, translatedBy: [...walk.translatedBy, by] };
    return forward(snapshot, translated, { ...arrival, original, packet, translatedBy: by });
  });
}

/** Returns the side by which a host's bridge or its routes send the packet on. */
function exitOf(snapshot: Snapshot, translated: Translated): Side | Stop {
  const {
    host,
    entry,
    packet: { destination },
    isSwitched,
  } = translated;
  const mesh = snapshot.get(meshState);
  const network = isSwitched ? (networkAtSide(entry) ?? 0) : networkNumberAt(mesh, destination);
  const exit = isSwitched
    ? bridgeExit(mesh, host, network, destination)
    : (hostExit(snapshot, translated) ??
      firstAnswer(snapshot, (model) => model.route?.(snapshot, translated)) ??
      ({ kind: "outside", interface: interfaceTowards(snapshot, host.key, destination) } as const));
  if (!isStop(exit) || exit.reason !== "no_receiver") return exit;
  const lanPort = firstAnswer(snapshot, (model) => model.lanPortOn?.(snapshot, network));
  return cutOffAt(snapshot, destination) ?? lanPort?.side ?? grantedAt(snapshot, network, destination) ?? exit;
}

/** Routes the packet on one host, and runs the filter stages. */
function forward(snapshot: Snapshot, walk: Walk, translated: Translated): readonly DecisionOutcome[] {
  const { host, packet } = translated;
  const exit = exitOf(snapshot, translated);
  if (isStop(exit)) return end(walk, exit, translated);
  // A program's source is chosen before NAT, and for one of the host's own addresses it is that address.
  const isRedirected = translated.translatedBy === "publish" || translated.translatedBy === "runtime_port";
  const source =
    packet.source ||
    (isRedirected ? translated.original.destination : hostSource(snapshot, host, exit, packet.destination));
  if (isStop(source)) return end(walk, source, translated);
  const hop = { ...translated, exit, packet: { ...packet, source }, original: { ...translated.original, source } };

  let checked: Walk = { ...walk, packet: hop.packet, hops: [...walk.hops, hop] };
  const { seenAt } = hop.connection;
  const hasPassed = seenAt !== undefined && !checked.hops.some((earlier) => earlier.host.key === seenAt);
  for (const model of snapshot.get(models))
    for (const found of [model.check?.(snapshot, hop) ?? []].flat()) {
      if (hasPassed && !(found.verdict === "finding" && found.policy.allowed)) continue;
      const result = found.verdict === "denied" ? ifEnforced(snapshot, found) : found;
      if (result.verdict === "denied") return end(checked, result);
      if (result.verdict === "finding") checked = { ...checked, policies: [...checked.policies, result.policy] };
      else if (result.verdict === "note") checked = { ...checked, notes: [...checked.notes, result] };
      else checked = { ...checked, unknown: moreTelling(checked.unknown, result) };
    }
  return exit.kind === "host" ? deliver(snapshot, checked, hop) : leave(snapshot, checked, hop);
}

function deliver(snapshot: Snapshot, walk: Walk, hop: Hop): readonly DecisionOutcome[] {
  const relayed = firstAnswer(snapshot, (model) => model.relay?.(snapshot, hop));
  if (relayed === undefined) return endAtServer(snapshot, walk);
  if (isStop(relayed)) return end(walk, relayed);
  const next = { ...walk, packet: relayed.packet, translatedBy: [...walk.translatedBy, relayed.by] };
  return forward(snapshot, next, {
    ...hop,
    entry: { kind: "host" },
    packet: relayed.packet,
    original: relayed.packet,
    translatedBy: undefined,
    earlier: walk.hops,
  });
}

function isSameInterface(a: Side, b: Side): boolean {
  return a.kind === "outside" && b.kind === "outside" && a.interface !== undefined && a.interface === b.interface;
}

/** Runs source NAT, and hands the packet to the next host, if there is one. */
function leave(snapshot: Snapshot, walk: Walk, hop: Hop): readonly DecisionOutcome[] {
  const { connection, host, entry, exit, packet } = hop;
  // The runtime masquerades whatever leaves its bridges for the outside.
  const isMasqueraded = exit.kind === "outside" && isFromRuntimeBridge(hop) && !isSameInterface(entry, exit);
  const source =
    firstAnswer(snapshot, (model) => model.masquerade?.(snapshot, hop)) ??
    (isMasqueraded ? hostSource(snapshot, host, exit, packet.destination) : packet.source);
  if (isStop(source)) return end(walk, source);
  const sent = { ...walk, packet: { ...packet, source } };
  if (exit.kind === "mesh") {
    const isSwitched = holderOf(snapshot.get(meshState), packet.destination)?.host === exit.host.key;
    return arrive(snapshot, sent, { connection, host: exit.host, entry: { ...exit, host }, isSwitched });
  }
  const isToUnderlay = exit.kind === "outside" && exit.lanNetwork === undefined;
  return isToUnderlay ? crossUnderlay(snapshot, sent, connection) : endAtServer(snapshot, sent);
}

/** Follows a packet that has left a host for the outside, where its destination may be another member. */
function crossUnderlay(snapshot: Snapshot, walk: Walk, connection: DialledConnection): readonly DecisionOutcome[] {
  const { source, destination } = walk.packet;
  const member = memberAt(snapshot, destination);
  const host =
    member ?? [...snapshot.get(meshState).hosts.values()].find((other) => claimsAddress(snapshot, other, destination));
  if (host === undefined) return endAtServer(snapshot, walk);
  const entry = { kind: "outside", interface: interfaceTowards(snapshot, host.key, source) } as const;
  const outcomes = arrive(snapshot, walk, { connection, host, entry, isSwitched: false });
  const stopped = outcomes.find((outcome) => outcome.verdict !== "allowed");
  if (member !== undefined || stopped === undefined) return outcomes;
  // If a confined host's claim is false, the packet reaches the address's real holder. So it must not yield a denial.
  const sentence = `confined host ${host.name} claims the address ${destination}. If that claim is true, ${stopped.sentence}`;
  const note: Note = { verdict: "note", reason: "confined", host, sentence, remedy: stopped.remedy };
  return [...outcomes, ...endAtServer(snapshot, { ...walk, notes: [...walk.notes, note] })];
}
