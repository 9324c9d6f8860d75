/**
 * Suggests for each service the policies that permit its answered connections and nothing else
 * (features/suggest/README.md#exact-suggestions). Pure.
 */

import { apiError } from "../../api/error.ts";
import type { FlowEndView } from "../../api/mesh-map.ts";
import type { OmittedConnectionView, PolicySuggestionView, SuggestedServiceView } from "../../api/policy-suggestion.ts";
import { policyIdOf } from "../../api/policy-types.ts";
import { compare, pushAll } from "../../base/lists.ts";
import { resolverPort } from "../policy/compiler/frame.ts";
import { type Direction, selectsPod } from "../policy/objects/policy.ts";
import { buildNamespaceObject } from "../policy/objects/read-objects.ts";
import type { ProtocolPort } from "../policy/verdict.ts";
import { type Lookup, type ObservedConnection, policyPortOf, type SuggestionFacts } from "./connections.ts";
import { egressLabelOf, type Naming } from "./egress-label.ts";
import { type FittedSubject, fitSubjects, type InForce } from "./existing-policies.ts";
import { buildNamePolicies, networkPolicyOf, type Permission, type SuggestedManifest } from "./manifests.ts";
import { type DomainPeer, peerOf, type UnnamedPeer } from "./peers.ts";
import { distinctLabelsOf, recordedCluster, type Workload, workloadsOf } from "./services.ts";

export interface SuggestionInput extends SuggestionFacts {
  readonly connections: readonly ObservedConnection[];
  readonly lookups: readonly Lookup[];
  /** The namespace for which to suggest policies. Undefined means all namespaces. */
  readonly namespace: string | undefined;
  /** The mesh's policies that are in force. */
  readonly inForce: InForce;
}

/** A connection as one of its ends sees it. */
interface Use {
  readonly direction: Direction;
  readonly connection: ObservedConnection;
  readonly peer: DomainPeer | UnnamedPeer;
}

/**
 * The limits on the peers and the bytes of a suggested policy, for each direction. They keep the policy within the
 * compiler's limit of 400 rules, and within the 128 KiB of a shared value.
 */
const peersMax = 400;
const bytesMax = 60_000;

/**
 * Suggests policies for all services in the input. It takes O(connections), unless many services share labels.
 * @throws HOSTS_OUTDATED
 */
export function suggestionOf(input: SuggestionInput): Omit<PolicySuggestionView, "hosts"> {
  const { connections, lookups, running, namespace, domain } = input;
  const workloads = workloadsOf(
    new Set([...running, ...connections.flatMap(({ from, to }) => [from, to]), ...lookups.map(({ from }) => from)]),
    input.confinedHosts,
  );
  const isAskedFor = (end: { readonly namespace?: string | undefined }) =>
    end.namespace !== undefined && (namespace === undefined || end.namespace === namespace);
  const candidates = [...new Set(workloads.values())].filter(isAskedFor);
  // A suggestion covers only one policy domain, because `weave apply` would apply a pod's policy to containers,
  // and kubectl would apply a container's policy to pods.
  const clusters = [...new Set(candidates.flatMap((workload) => workload.cluster ?? []))].toSorted();
  const cluster = candidates.some((workload) => workload.cluster === undefined) ? undefined : clusters[0];
  const subjects = candidates
    .filter((workload) => workload.cluster === cluster)
    .toSorted((a, b) => compare(a.namespace, b.namespace) || compare(a.name, b.name));
  if (cluster === undefined) refuseUnreadable(subjects, input.inForce);

  const uses = new Map(subjects.map((subject): [Workload, Use[]] => [subject, []]));
  for (const connection of connections) {
    const { from, to } = connection;
    for (const [direction, own, remote] of [["egress", from, to] as const, ["ingress", to, from] as const]) {
      const subject = own.isUnverified ? undefined : workloads.get(own);
      if (subject === undefined || (direction === "egress" && isResolverQuery(connection))) continue;
      const peer = peerOf({ subject, own, remote, workload: workloads.get(remote), mesh: input });
      uses.get(subject)?.push({ direction, connection, peer });
    }
  }
  // The mesh's policies do not apply to pods.
  const fitted = fitSubjects(subjects, { ...input.inForce, ...(cluster !== undefined && { policies: new Map() }) });
  const lookupsBy = Map.groupBy(lookups, ({ from }) => workloads.get(from));
  const services = Array.from(fitted, ([subject, fit]) => {
    const resolved = new Set(lookupsBy.get(subject)?.map(({ name }) => name));
    return serviceViewOf(subject, fit, uses.get(subject) ?? [], { resolved, domain });
  });
  const isUnlabelled = (end: FlowEndView) => isAskedFor(end) && recordedCluster(end) === cluster && !workloads.has(end);
  return {
    cluster: cluster ?? null,
    services,
    unlabelled: [...new Set(running.filter(isUnlabelled).flatMap(({ name }) => name ?? []))].toSorted(),
    otherClusters: clusters.filter((name) => name !== cluster),
    otherPolicies: cluster === undefined ? otherPoliciesOn(subjects, services, input.inForce) : [],
  };
}

/** A suggestion cannot be narrowed to a policy that this host cannot read, and would reopen it on the other hosts. */
function refuseUnreadable(subjects: readonly Workload[], { policies }: InForce): void {
  for (const { closure } of policies.values()) {
    if (!closure?.isClosedHere) continue;
    if (!subjects.some(({ namespace }) => (closure.namespace ?? namespace) === namespace)) continue;
    throw apiError(
      "HOSTS_OUTDATED",
      `this host cannot read ${closure.name}, so a suggestion might allow traffic that it denies. Upgrade weave on this host, or run this command on an upgraded admin host`,
    );
  }
}

/**
 * Whether a connection is a query of Docker's resolver, which is left out of suggestions. It needs no egress rule, and
 * listing its server in `weave.egress` would let the container send queries for any name.
 */
export function isResolverQuery({ from, to, protocol, port }: ObservedConnection): boolean {
  return port === resolverPort && protocol !== "sctp" && (from.resolvers ?? []).some((server) => server === to.address);
}

function serviceViewOf(
  subject: Workload,
  fit: FittedSubject,
  uses: readonly Use[],
  naming: Naming,
): SuggestedServiceView {
  const ingress = permissionsOf(subject, fit, uses, "ingress");
  const egress = permissionsOf(subject, fit, uses, "egress");
  const permitted = { ingress: ingress.permitted, egress: egress.permitted };
  const names = [...new Set(egress.permitted.flatMap(({ peer }) => peer.domainName ?? []))].toSorted();
  const blocks = [...ingress.permitted, ...egress.permitted].flatMap(({ peer: { object, text, address } }) =>
    object?.ipBlock === undefined || text === address ? [] : [[object.ipBlock.cidr, text] as const],
  );
  const textsByBlock = Map.groupBy(blocks, ([cidr]) => cidr);
  const joined = (same: typeof blocks) => [...new Set(same.map(([, text]) => text))].join("; ");
  return {
    namespace: subject.namespace,
    name: subject.name,
    hosts: [...new Set(subject.members.flatMap(({ host }) => host ?? []))].toSorted(),
    manifests: [networkPolicyOf(fit, permitted), ...buildNamePolicies(fit, egress.permitted)],
    blocks: Object.fromEntries(Array.from(textsByBlock, ([cidr, same]) => [cidr, joined(same)])),
    names,
    egressLabel:
      names.length > 0 && subject.cluster === undefined
        ? (egressLabelOf([...egress.permitted, ...egress.leftToOthers], naming) ?? null)
        : null,
    omitted: [...ingress.omitted, ...egress.omitted],
    limitedBy: [...ingress.limitedBy.union(egress.limitedBy)].toSorted(),
  };
}

function permissionsOf(subject: Workload, fit: FittedSubject, uses: readonly Use[], direction: Direction) {
  // Peers that are services come first, so that a flood of outside addresses cannot use up the policy's size limit.
  const serviceRank = ({ peer }: Use) => ("workload" in peer ? 0 : 1);
  const sorted = uses
    .filter((use) => use.direction === direction)
    .toSorted((a, b) => serviceRank(a) - serviceRank(b) || compareUses(a, b));
  const permitted = new Map<string, { readonly peer: DomainPeer; readonly services: ProtocolPort[] }>();
  const granted = new Set<string>();
  const omitted = new Map<string, OmittedConnectionView>();
  const limitedBy = new Set<string>();
  /** The connections that get no rule because of an existing policy, which may still allow them itself. */
  const leftToOthers: Permission[] = [];
  let bytes = 0;
  /** Adds the rule for a port, as far as the existing policies and the size limits let it. */
  const permit = (peer: DomainPeer, service: ProtocolPort): OmittedConnectionView["reason"] | undefined => {
    const limited = fit.limit(direction, peer, service);
    for (const id of limited.limitedBy) limitedBy.add(id);
    if (limited.peers.length === 0) {
      leftToOthers.push({ peer, services: [service] });
      return "existing-policy";
    }
    const added = limited.peers.map(keyOf).filter((key) => !permitted.has(key));
    const cost = JSON.stringify(service).length * limited.peers.length + added.join("").length + 20 * added.length;
    if (bytes + cost > bytesMax || permitted.size + added.length > peersMax) return "too-many";
    for (const part of limited.peers)
      pushAll(
        permitted.getOrInsertComputed(keyOf(part), () => ({ peer: part, services: [] })).services,
        withRetries(service, subject),
      );
    bytes += cost;
    return undefined;
  };
  for (const { connection, peer } of sorted) {
    const { protocol, port, outcome } = connection;
    const key = `${keyOf(peer)} ${protocol} ${port}`;
    const omit = (reason: OmittedConnectionView["reason"]) =>
      omitted.getOrInsertComputed(key, () => ({ direction, peer: peer.text, protocol, port, reason }));
    const service = policyPortOf(connection);
    if (granted.has(key)) continue;
    if (outcome !== "answered") omit(outcome);
    else if ("reason" in peer) omit(peer.reason);
    else if (service === undefined) omit("no-port");
    else {
      const obstacle = permit(peer, service);
      if (obstacle === undefined) granted.add(key);
      else omit(obstacle);
    }
  }
  return {
    permitted: [...permitted.values()] as readonly Permission[],
    omitted: [...omitted.values()],
    limitedBy,
    leftToOthers,
  };
}

function keyOf(peer: DomainPeer | UnnamedPeer): string {
  return JSON.stringify("reason" in peer ? peer.text : [peer.object, peer.domainName]);
}

/**
 * Adds TCP port 53 to a pod's permission for UDP port 53. A resolver retries over TCP when a response is too long (RFC
 * 7766), which may not have happened during the recording.
 */
function withRetries(service: ProtocolPort, { cluster }: Workload): readonly ProtocolPort[] {
  const isDns = cluster !== undefined && service.protocol === "UDP" && service.port === resolverPort;
  return isDns ? [service, { ...service, protocol: "TCP" }] : [service];
}

/**
 * Sorts answered connections first, so that a failed attempt is reported only if the same connection never succeeded.
 */
function compareUses(a: Use, b: Use): number {
  const outcomeRank = ({ connection }: Use) => (connection.outcome === "answered" ? 0 : 1);
  return (
    outcomeRank(a) - outcomeRank(b) ||
    compare(a.peer.text, b.peer.text) ||
    compare(a.connection.protocol, b.connection.protocol) ||
    (a.connection.port ?? 0) - (b.connection.port ?? 0)
  );
}

/**
 * Lists the existing policies that also select these services. NetworkPolicies are additive, so these policies may
 * permit more than the recorded connections.
 */
function otherPoliciesOn(
  subjects: readonly Workload[],
  services: readonly SuggestedServiceView[],
  { policies, namespaces }: SuggestionInput["inForce"],
): readonly string[] {
  const manifests = services.flatMap((service) => service.manifests as readonly SuggestedManifest[]);
  const replaced = new Set(manifests.map(({ metadata }) => policyIdOf(metadata)));
  const known = new Map([
    ...subjects.map(({ namespace }) => [namespace, buildNamespaceObject(namespace).labels] as const),
    ...namespaces,
  ]);
  const pods = subjects.flatMap((subject) =>
    distinctLabelsOf(subject).map((labels) => ({
      id: "",
      namespace: subject.namespace,
      labels,
      ports: [],
      addresses: [],
      peerAddresses: [],
      isHere: false,
    })),
  );
  return [...policies.values()]
    .filter((policy) => !replaced.has(policy.id) && pods.some((pod) => selectsPod(policy.subjects, pod, known)))
    .map(({ id }) => id)
    .toSorted();
}
