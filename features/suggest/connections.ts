/** The distinct connections in the records of all hosts, with their ends as policies see them. Pure. */
import type { FlowEndView, FlowRecordView, RecordedFlowView } from "../../api/mesh-map.ts";
import type { Protocol } from "../../api/policy-types.ts";
import { type Prefix, parsePrefix, prefixContains } from "../../base/ip.ts";
import { getOrCreate } from "../../base/maps.ts";
import type { Service } from "../policy/verdict.ts";
import { identityOf } from "./services.ts";

export interface End extends FlowEndView {
  /** The address is in the mesh's range. Only such an address identifies a container to a selector. */
  readonly isInRange: boolean;
  /** The container has the address by `weave.allow-address`. Its policies apply there, but no selector matches it. */
  readonly isFloating: boolean;
}

export interface Connection extends Pick<RecordedFlowView, "protocol" | "port" | "lastMs"> {
  readonly from: End;
  readonly to: End;
  /** `answered` if any record says so. `unanswered` includes datagrams that flow in one direction. */
  readonly outcome: "answered" | "unanswered" | "denied";
}

/** A container or pod that runs now, on any host. */
export interface RunningContainer extends FlowEndView {
  readonly floating: readonly string[];
  /** Its names in the mesh's DNS, without the domain. */
  readonly dnsNames: readonly string[];
}

export interface Mesh {
  /** The domain of its DNS. */
  readonly domain: string;
  /** The CIDRs from which containers get their addresses. */
  readonly ranges: readonly string[];
  readonly running: readonly RunningContainer[];
  /** By address, the names that `weave dns add` gave it, without the domain. */
  readonly givenNames: ReadonlyMap<string, readonly string[]>;
}

const protocolsWithPorts: ReadonlyMap<string, Protocol> = new Map([
  ["tcp", "TCP"],
  ["udp", "UDP"],
  ["sctp", "SCTP"],
]);

/** Both hosts of a connection record it. A query that `weave.egress` refused is no connection. O(flows). */
export function connectionsIn(
  records: readonly FlowRecordView[],
  mesh: Pick<Mesh, "ranges" | "running">,
): readonly Connection[] {
  const endOf = endReader(mesh);
  // Most flows repeat a few ends, so each is read once. Ends that differ only in `ended` have the same number.
  const [ends, numbers] = [new Map<string, readonly [End, number]>(), new Map<string, number>()];
  const numbered = (view: FlowEndView) =>
    getOrCreate(ends, JSON.stringify(view), () => {
      const end = endOf(view);
      return [end, getOrCreate(numbers, keyOf(end), () => numbers.size)] as const;
    });
  const distinct = new Map<string, Connection>();
  for (const flow of records.flatMap(({ flows }) => flows)) {
    if (flow.to.address === null) continue;
    const { protocol, port, lastMs } = flow;
    const [[from, fromNumber], [to, toNumber]] = [numbered(flow.from), numbered(flow.to)];
    const outcome = flow.verdict === "denied" ? "denied" : flow.answered ? "answered" : "unanswered";
    // A denied flow stays apart, so that it cannot hide datagrams that passed at another time.
    const key = `${fromNumber} ${toNumber} ${protocol} ${port} ${outcome === "denied"}`;
    const before = distinct.get(key);
    const latest = before !== undefined && before.lastMs <= lastMs ? before : { from, to, protocol, port, lastMs };
    distinct.set(key, { ...latest, outcome: before?.outcome === "answered" ? "answered" : outcome });
  }
  return [...distinct.values()];
}

/** Undefined for a protocol without ports. */
export function serviceOf({ protocol, port }: Pick<Connection, "protocol" | "port">): Service | undefined {
  const known = protocolsWithPorts.get(protocol);
  return known === undefined || port === null ? undefined : { protocol: known, port };
}

export function prefixesOf(ranges: readonly string[]): readonly Prefix[] {
  return ranges.flatMap((text) => parsePrefix(text) ?? []);
}

/** Whether a selector can match the end as the peer of a connection. */
export function isIdentified({ namespace, isInRange, isFloating }: End): boolean {
  return namespace !== undefined && isInRange && !isFloating;
}

/**
 * A container that was recorded without labels gets those that its name has on its host now. Otherwise a user who adds the missing
 * label would have to wait a week for the old flows to expire.
 */
function endReader({ ranges, running }: Pick<Mesh, "ranges" | "running">): (end: FlowEndView) => End {
  const prefixes = prefixesOf(ranges);
  const byName = new Map(running.map((container) => [`${container.host} ${container.name}`, container]));
  const byFloating = new Map(running.flatMap((container) => container.floating.map((text) => [text, container])));
  return (end) => {
    const { address } = end;
    const isInRange = address !== null && prefixes.some((prefix) => prefixContains(prefix, address));
    const floating = address === null ? undefined : byFloating.get(address);
    const isUnlabelled = end.namespace !== undefined && Object.keys(identityOf(end)).length === 0;
    const namesake = isUnlabelled ? byName.get(`${end.host} ${end.name}`) : undefined;
    const current = end.namespace === undefined ? floating : namesake;
    return { ...end, ...current, address, isInRange, isFloating: floating !== undefined };
  };
}

function keyOf({ type, address, name, namespace, labels = {} }: End): string {
  return JSON.stringify([
    type,
    address,
    name,
    namespace,
    Object.entries(labels).toSorted(([a], [b]) => (a < b ? -1 : 1)),
  ]);
}
