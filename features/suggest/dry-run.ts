/**
 * Checks recorded connections against policies that are not in force yet. Each end is judged with its recorded labels,
 * so a stopped container represents the container that will replace it. The verdicts come from `policy/verdict.ts`.
 * The module is pure.
 */
import type { RefusedConnectionView } from "../../api/policy-suggestion.ts";
import { type Ip, type IpFamily, ipFromValue, parseIp } from "../../base/ip.ts";
import { getOrCreate } from "../../base/maps.ts";
import { isPublicAddress } from "../../base/public-address.ts";
import type { Cluster, NamedAddress } from "../policy/objects/cluster.ts";
import { type NumberedIp, parseBlock, readIp } from "../policy/objects/ip.ts";
import { noNamespace, type Pod } from "../policy/objects/pod.ts";
import { namespaceOf } from "../policy/objects/read-objects.ts";
import { type Decision, decisionOn, type Ends, relationAcross } from "../policy/verdict.ts";
import { type Connection, type End, isIdentified, prefixesOf, serviceOf } from "./connections.ts";
import { clusterOf } from "./services.ts";
import { isInBlock, visitorsBlock } from "./visitors.ts";

/**
 * The mesh's policies and namespaces before and after a file is applied. The dry run ignores the field `pods` of both
 * states, and builds the pods from the recorded connections instead.
 */
export interface PolicyChange {
  readonly before: Cluster;
  readonly after: Cluster;
}

/** Returns the fully qualified names that a recorded server has in the mesh's DNS. */
type MeshNamesOf = (server: End) => readonly string[];

/**
 * Whether the mesh's policies could break the connection. An unanswered datagram counts, because syslog and StatsD
 * never reply. An attempt that the server or a policy has already refused does not count.
 */
export function isAtStake({ from, to, protocol, outcome }: Connection): boolean {
  const hasPassed = outcome === "answered" || (outcome === "unanswered" && protocol !== "tcp");
  return hasPassed && [from, to].some((end) => end.namespace !== undefined && clusterOf(end) === undefined);
}

/**
 * Returns a function that describes a connection if the changed policies refuse it, and otherwise returns undefined.
 */
export function dryRunOf(
  change: PolicyChange,
  meshNamesOf: MeshNamesOf = () => [],
): (connection: Connection) => RefusedConnectionView | undefined {
  const visitors = new Map<string, readonly NumberedIp[]>();
  return (connection) => {
    const { from, to, protocol, port, lastMs } = connection;
    const server = readIp(to.address ?? "");
    if (server === undefined) return undefined;
    const clients =
      from.address === null
        ? getOrCreate(visitors, `${server.family} ${to.isInRange}`, () => visitorsToTry(change, to, server.family))
        : [readIp(from.address) ?? []].flat();
    const names = [
      ...namesOf(connection, change.after.podRanges),
      ...meshNamesOf(to).map((name) => ({ name, address: server.text as Ip, isInMesh: true })),
    ];
    const judge = (objects: Cluster, client: NumberedIp) =>
      decide(objects, connection, { from: client, to: server }, names);
    const refused = clients
      .map((client) => ({ client, ...judge(change.after, client) }))
      .filter(({ verdict }) => verdict === "denied");
    if (refused.length === 0) return undefined;
    const already = refused.every(({ client }) => judge(change.before, client).verdict === "denied");
    const partly = refused.length < clients.length;
    const policies = [...new Set(refused.flatMap((decision) => decision.policies))];
    return { from: viewOf(from), to: viewOf(to), protocol, port, lastMs, policies, partly, already };
  };
}

function decide(objects: Cluster, connection: Connection, ends: Ends, names: readonly NamedAddress[]): Decision {
  const sides = [
    { end: connection.from, address: ends.from },
    { end: connection.to, address: ends.to },
  ];
  const pods = sides.flatMap(({ end, address }) => podOf(end, address) ?? []);
  // A namespace without a Namespace object is unknown once its containers have stopped, so give it the default labels.
  const namespaces = pods
    .filter(({ namespace }) => namespace !== noNamespace)
    .map(({ namespace }) => [namespace, objects.namespaces.get(namespace) ?? namespaceOf(namespace).labels] as const);
  const { judgesHost, podRanges, podGroups, policies } = objects;
  const cluster: Cluster = {
    judgesHost,
    podRanges,
    podGroups,
    policies,
    resolved: new Map([[ends.from.text, names]]),
    egressAddresses: [],
    here: new Set(pods),
    namespaces: new Map(namespaces),
    pods: new Map(pods.map((pod) => [pod.id, pod])),
  };
  // The mesh's policies do not protect pods, so mark an end that is a pod as belonging to its cluster's policy domain.
  const at = (text: string) =>
    sides.flatMap(({ end, address }) => (address.text === text ? (clusterOf(end) ?? []) : []))[0];
  const host = { addresses: [], domains: { at, serving: () => undefined } };
  return decisionOn(relationAcross(cluster, ends, host), serviceOf(connection));
}

/** The name under which the client knew a server outside the mesh, if a rule with `domainNames` can match it. */
function namesOf({ to: { type, name, address } }: Connection, meshRanges: readonly string[]): readonly NamedAddress[] {
  const ip = parseIp(address ?? "");
  const isNamed = type === "name" && name !== null && ip !== undefined;
  return isNamed && isPublicAddress(ip, prefixesOf(meshRanges)) ? [{ name, address: ip }] : [];
}

/**
 * Builds the `Pod` object by which the policy code represents a recorded end, as `mesh-objects.ts` and
 * `other-domains.ts` do for running containers. Returns undefined if policies know the end only by its address.
 */
function podOf(end: End, address: NumberedIp): Pod | undefined {
  const { namespace, labels = {}, ports = [], resolvers, cluster, namespaceLabels = {} } = end;
  const pod = { id: address.text, labels, ports, resolvers, addresses: [address], isHere: true };
  if (namespace === undefined)
    return end.type === "host" && end.isInRange
      ? { ...pod, namespace: noNamespace, peerAddresses: [address] }
      : undefined;
  const otherDomain = cluster === undefined ? undefined : { namespaceLabels };
  return { ...pod, namespace, peerAddresses: isIdentified(end) ? [address] : [], otherDomain };
}

/**
 * Returns sample addresses for the outside clients of a published port: one from each interval that the policies' IP
 * blocks distinguish.
 */
function visitorsToTry({ before, after }: PolicyChange, server: End, family: IpFamily): readonly NumberedIp[] {
  const block = visitorsBlock(server, family, after.podRanges);
  const ranges = [...before.policies.values(), ...after.policies.values()]
    .flatMap(({ ingress = [] }) => ingress)
    .flatMap(({ peers = [] }) => peers)
    .flatMap((peer) => (peer.kind === "block" ? [peer.block, ...peer.except] : []));
  const edges = [...ranges, ...[block.cidr, ...(block.except ?? [])].flatMap((text) => parseBlock(text) ?? [])]
    .filter((range) => range.family === family)
    .flatMap(({ first, last }) => [first, last + 1n]);
  const end = 1n << (family === "IPv4" ? 32n : 128n);
  return [...new Set(edges)]
    .filter((value) => value < end)
    .map((value) => ({ family, value, text: ipFromValue(family, value) }))
    .filter((address) => isInBlock(block, address));
}

function viewOf({ type, address, name, ended }: End): RefusedConnectionView["from"] {
  return { type, address, name, ...(ended && { ended }) };
}
