/**
 * Merges the flow records of all hosts into distinct connections, and describes each connection's two ends (client and
 * server) as policies see them. The module is pure.
 */
import type { FlowEndView, FlowRecordView, RecordedFlowView } from "../../api/mesh-map.ts";
import type { Protocol } from "../../api/policy-types.ts";
import { type Prefix, parsePrefix, prefixContains } from "../../base/ip.ts";
import type { ProtocolPort } from "../policy/verdict.ts";
import { serviceLabelsOf } from "./services.ts";

export interface ObservedEnd extends FlowEndView {
  /** Whether the address is in the mesh's range. Selectors can match a container only at an address in that range. */
  readonly isInRange: boolean;
  /**
   * Whether this is a floating address: an additional address that `weave.allow-address` lets the container use. The
   * container's own policies apply there, but other containers' rules cannot match that address with a selector.
   */
  readonly isFloating: boolean;
  /**
   * Whether a confined host has reported this end, which is not on that host. The end may then be the peer in a rule
   * for the confined host's containers, but gets no rule of its own.
   */
  readonly isUnverified: boolean;
}

export interface ObservedConnection extends Pick<RecordedFlowView, "protocol" | "port" | "lastMs"> {
  readonly from: ObservedEnd;
  readonly to: ObservedEnd;
  /** The outcome is `answered` if any host has recorded a reply. `unanswered` includes one-way flows of datagrams. */
  readonly outcome: "answered" | "unanswered" | "denied";
}

/** A name that a container has resolved. */
export interface Lookup {
  readonly from: ObservedEnd;
  readonly name: string;
}

/** A container or pod that runs now, on any host. */
export interface RunningContainer extends FlowEndView {
  readonly floating: readonly string[];
  /** The container's names in the mesh's DNS, without the domain. */
  readonly dnsNames: readonly string[];
}

export interface SuggestionFacts {
  /** The mesh's DNS domain. */
  readonly domain: string;
  /** The CIDRs from which containers get their addresses. */
  readonly ranges: readonly string[];
  readonly running: readonly RunningContainer[];
  /** The names of the hosts that an admin has confined to some networks, by id. */
  readonly confinedHosts: ReadonlyMap<string, string>;
  /** For each address, the DNS names that `weave dns add` or a route's approval has given it, without the domain. */
  readonly givenNames: ReadonlyMap<string, readonly string[]>;
}

const protocolsWithPorts: ReadonlyMap<string, Protocol> = new Map([
  ["tcp", "TCP"],
  ["udp", "UDP"],
  ["sctp", "SCTP"],
]);

/**
 * Merges the hosts' records into distinct connections, because the hosts of both ends record the same connection. DNS
 * queries are skipped. O(flows).
 * A confined host's record is not merged with others, because it counts only for that host's own containers.
 */
export function connectionsIn(
  records: readonly FlowRecordView[],
  mesh: Pick<SuggestionFacts, "ranges" | "running" | "confinedHosts">,
): readonly ObservedConnection[] {
  const byReporter = Map.groupBy(records, ({ id }) => (mesh.confinedHosts.has(id) ? id : undefined));
  return [...byReporter].flatMap(([confinedReporter, reported]) => merge(reported, endReader(mesh, confinedReporter)));
}

/** Returns the names that containers have resolved. Only a container's own host can know them. */
export function lookupsIn(
  records: readonly FlowRecordView[],
  mesh: Pick<SuggestionFacts, "ranges" | "running" | "confinedHosts">,
): readonly Lookup[] {
  const endOf = endReader(mesh, undefined);
  return records.flatMap(({ id, flows }) =>
    flows.flatMap(({ from, to: { name }, protocol, verdict }) =>
      protocol === "dns" && verdict === "allowed" && from.host === id && name !== null
        ? { from: endOf(from), name }
        : [],
    ),
  );
}

function merge(
  records: readonly FlowRecordView[],
  endOf: (end: FlowEndView) => ObservedEnd,
): readonly ObservedConnection[] {
  // Most flows share a few ends, so each end is converted once and given a number. Ends that differ only in the field
  // `ended` get the same number.
  const ends = new Map<string, readonly [ObservedEnd, number]>();
  const numbers = new Map<string, number>();
  const numbered = (view: FlowEndView) =>
    ends.getOrInsertComputed(JSON.stringify(view), () => {
      const end = endOf(view);
      return [end, numbers.getOrInsertComputed(keyOf(end), () => numbers.size)] as const;
    });
  const distinct = new Map<string, ObservedConnection>();
  for (const flow of records.flatMap(({ flows }) => flows)) {
    if (flow.to.address === null) continue;
    const { protocol, port, lastMs } = flow;
    const [from, fromNumber] = numbered(flow.from);
    const [to, toNumber] = numbered(flow.to);
    const outcomeIfAllowed = flow.answered ? "answered" : "unanswered";
    const outcome = flow.verdict === "denied" ? "denied" : outcomeIfAllowed;
    // Denied flows get their own key, or a denial could hide unanswered datagrams that were allowed at another time.
    const key = `${fromNumber} ${toNumber} ${protocol} ${port} ${outcome === "denied"}`;
    const before = distinct.get(key);
    const latest = before !== undefined && before.lastMs <= lastMs ? before : { from, to, protocol, port, lastMs };
    // Only the client's own host records its networks.
    const networks = latest.from.networks ?? from.networks ?? before?.from.networks;
    const client = networks === latest.from.networks ? latest.from : { ...latest.from, networks };
    distinct.set(key, { ...latest, from: client, outcome: before?.outcome === "answered" ? "answered" : outcome });
  }
  return [...distinct.values()];
}

/**
 * Returns a connection's protocol and port in the form that policies use, or undefined for a protocol without ports.
 */
export function policyPortOf({
  protocol,
  port,
}: Pick<ObservedConnection, "protocol" | "port">): ProtocolPort | undefined {
  const known = protocolsWithPorts.get(protocol);
  return known === undefined || port === null ? undefined : { protocol: known, port };
}

export function prefixesOf(ranges: readonly string[]): readonly Prefix[] {
  return ranges.flatMap((text) => parsePrefix(text) ?? []);
}

/** Whether a selector can match the end as the peer of a connection. */
export function isIdentified({ namespace, isInRange, isFloating }: ObservedEnd): boolean {
  return namespace !== undefined && isInRange && !isFloating;
}

/**
 * Returns a function that completes a recorded end with current facts. A container that was recorded without labels
 * gets the labels of the running container with the same name on the same host. Otherwise a user who adds the missing
 * label would have to wait a week for the old flows to expire.
 */
function endReader(
  { ranges, running, confinedHosts }: Pick<SuggestionFacts, "ranges" | "running" | "confinedHosts">,
  confinedReporter: string | undefined,
): (end: FlowEndView) => ObservedEnd {
  const prefixes = prefixesOf(ranges);
  const byName = new Map(running.map((container) => [`${container.host} ${container.name}`, container]));
  const claims = running.flatMap((container) => container.floating.map((address) => ({ address, container })));
  const claimsByAddress = Map.groupBy(claims, ({ address }) => address);
  // A confined host can claim any floating address, so its claim must not replace what another host knows of an end.
  const floatingHolderOf = (end: FlowEndView, isInRange: boolean) => {
    const claimants = (claimsByAddress.get(end.address ?? "") ?? []).map(({ container }) => container);
    const isUnknown = isInRange && end.host === null;
    return (
      claimants.findLast(({ host }) => !confinedHosts.has(host ?? "")) ??
      claimants.findLast(({ host }) => isUnknown || host === end.host)
    );
  };
  return (end) => {
    const { address } = end;
    const isInRange = address !== null && prefixes.some((prefix) => prefixContains(prefix, address));
    const floating = floatingHolderOf(end, isInRange);
    const isUnlabelled = end.namespace !== undefined && Object.keys(serviceLabelsOf(end)).length === 0;
    const namesake = isUnlabelled ? byName.get(`${end.host} ${end.name}`) : undefined;
    const current = end.namespace === undefined ? floating : namesake;
    const isUnverified = confinedReporter !== undefined && (current ?? end).host !== confinedReporter;
    return { ...end, ...current, address, isInRange, isFloating: floating !== undefined, isUnverified };
  };
}

function keyOf({ type, address, name, namespace, labels = {} }: ObservedEnd): string {
  return JSON.stringify([
    type,
    address,
    name,
    namespace,
    Object.entries(labels).toSorted(([a], [b]) => (a < b ? -1 : 1)),
  ]);
}
