/**
 * Describes the policies' rules (`compiler/frame.ts`) to `decide`. Each host applies the egress rules of its own senders
 * and the ingress rules of its own receivers, to the addresses that it sees between destination NAT and source NAT.
 */
import * as v from "valibot";
import type { Protocol } from "../../api/policy-types.ts";
import { isWildcard } from "../../base/domain-pattern.ts";
import type { Ip } from "../../base/ip.ts";
import { isPublicAddress } from "../../base/public-address.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import type { DirectoryEntry } from "../containers/directory.ts";
import type { FirstPacket, Hop } from "../decision/connection.ts";
import { assumingEnforcement, whileFailing } from "../decision/enforcement.ts";
import { factFields } from "../decision/interface-facts.ts";
import { hostOf, isInMeshRange, type MeshInterface, type MeshModel, meshState } from "../decision/mesh.ts";
import {
  type Contribution,
  denied,
  type Model,
  missingFacts,
  type PolicyFinding,
  type Stop,
} from "../decision/model.ts";
import { HostFacts, SharedState, type Snapshot } from "../decision/snapshot.ts";
import { resolverPort } from "./compiler/frame.ts";
import { policiesOn } from "./compiler/subjects.ts";
import { byDefault } from "./compiler/tiers.ts";
import { snapshotOf } from "./evaluator.ts";
import { findingText, selectorHint } from "./finding-text.ts";
import { buildPodObject, isContainer } from "./mesh-objects.ts";
import type { Cluster, NamedAddress } from "./objects/cluster.ts";
import { type NumberedIp, readIp } from "./objects/ip.ts";
import type { Objects } from "./objects/objects.ts";
import { noNamespace, type Pod } from "./objects/pod.ts";
import { PodGroups } from "./objects/pod-groups.ts";
import { type Direction, directions, type Policy } from "./objects/policy.ts";
import { buildNamespaceObject } from "./objects/read-objects.ts";
import type { Responses } from "./resolved-addresses.ts";
import { type PolicyEnds, type ProtocolPort, type Relation, relationOf, verdictAt } from "./verdict.ts";

/** The policies and namespaces of the mesh's policy domain. The pods come from the snapshot's endpoints. */
export type MeshPolicies = Pick<Cluster, "policies" | "namespaces">;

/** The Kubernetes cluster of which this host is a node. */
interface OwnCluster extends Pick<Cluster, "policies" | "pods"> {
  /** Undefined in a mesh with a password. */
  readonly name: string | undefined;
  /** Returns the cluster's objects with only the pods at these ends. */
  readonly between: (ends: PolicyEnds) => Cluster;
}

export const meshPolicies = new SharedState<MeshPolicies>("mesh policies");
const ownCluster = new SharedState<OwnCluster | undefined>("cluster policies");
const meshNames = new SharedState<Pick<Responses, "domain" | "replicasOf">>("mesh names");

const { address, name, list } = factFields;
/** The public addresses that containers have resolved for the names in rules. They show whom a container calls. */
const resolvedFacts = new HostFacts(
  "resolved-names",
  list(v.object({ client: address, names: list(v.object({ name, address })) })),
  "admins",
);

/** Returns a snapshot in which other policies are in force, such as the `objects` of `HostPolicy.preview`. */
export function withPolicies(snapshot: Snapshot, policies: MeshPolicies): Snapshot {
  return assumingEnforcement(snapshot).with(meshPolicies, policies);
}

const model: Model = {
  check(snapshot, hop) {
    const { entry, exit, packet } = hop;
    if (packet.destination === linkLocalAddress) return undefined;
    return [
      ...("endpoint" in entry ? checkEnd(snapshot, hop, "egress", entry.endpoint) : []),
      ...("endpoint" in exit ? checkEnd(snapshot, hop, "ingress", exit.endpoint) : []),
    ];
  },

  *portBoundaries(snapshot) {
    const cluster = snapshot.get(ownCluster);
    const policies = [...snapshot.get(meshPolicies).policies.values(), ...(cluster?.policies.values() ?? [])];
    yield* [resolverPort, resolverPort + 1];
    for (const { port } of rulesIn(policies).flatMap(({ ports = [] }) => ports))
      if (typeof port !== "string") yield* [port.first, port.last + 1];
    for (const { ports } of cluster?.pods.values() ?? []) for (const { port } of ports) yield* [port, port + 1];
  },
};

function rulesIn(policies: readonly Policy[]) {
  return policies.flatMap((policy) => directions.flatMap((direction) => policy[direction] ?? []));
}

/** Applies the rules of one direction to the container `subject`, which is on the hop's host. */
function checkEnd(
  snapshot: Snapshot,
  hop: Hop,
  direction: Direction,
  subject: MeshInterface,
): readonly (Stop | PolicyFinding)[] {
  const { host, packet, original } = hop;
  const ip = (text: string) => readIp(text) as NumberedIp;
  const dialled = original.destination === packet.destination ? {} : { dialled: ip(original.destination) };
  const ends = { from: ip(packet.source), to: ip(packet.destination), ...dialled };
  const cluster = snapshot.get(ownCluster);
  if (subject.isPod && cluster !== undefined && subject.cluster === cluster.name) {
    // NetworkPolicy does not separate a pod from its own node.
    const own = [hop.entry.kind === "host" && packet.source, hop.exit.kind === "host" && packet.destination];
    const objects = asSeenBy(cluster.between(ends), direction === "egress" ? ends.from : ends.to);
    return verdictsOn(
      hop,
      direction,
      relationOf(
        objects,
        ends,
        own.filter((text) => text !== false),
      ),
      subject,
    );
  }
  const { policies } = snapshot.get(meshPolicies);
  if (subject.cluster !== undefined && (subject.isPod || policies.size > 0)) {
    const sentence = subject.isPod
      ? `${subject.name} is subject to the policies of cluster ${subject.cluster}, which are unknown to this host`
      : `only ${host.name} knows the labels of ${subject.name}, because it is a node of cluster ${subject.cluster}`;
    return [
      { verdict: "unknown", reason: "cluster_policies", host, sentence, remedy: `Run this command on ${host.name}` },
    ];
  }
  const failing = whileFailing(snapshot, host, "policies");
  const verdicts = policies.size === 0 ? [] : checkInMesh(snapshot, hop, direction, subject, ends);
  return failing === undefined ? verdicts : [...verdicts, failing];
}

/** Returns the cluster as the node of the pod with this address has it. */
function asSeenBy(cluster: Cluster, { text }: NumberedIp): Cluster {
  const placed = (pod: Pod) => ({ ...pod, isHere: pod.addresses.some((own) => own.text === text) });
  return { ...cluster, pods: new Map(Array.from(cluster.pods, ([uid, pod]) => [uid, placed(pod)])) };
}

function checkInMesh(snapshot: Snapshot, hop: Hop, direction: Direction, subject: MeshInterface, ends: PolicyEnds) {
  const { host, entry } = hop;
  const isEgress = direction === "egress";
  const objects = domainBetween(snapshot, ends, direction, subject);
  const resolved = isEgress ? new Map([[ends.from.text, namesOf(snapshot, hop, subject)]]) : undefined;
  const relation = relationOf({ ...objects, resolved }, ends, []);
  const isOwnSource = [...subject.addresses, ...(subject.floating ?? [])].includes(ends.from.text);
  if (isEgress && entry.kind === "container" && !isOwnSource) {
    // Rules know a container only by single addresses, so group-guard.ts keeps a restricted one from using others.
    const selecting = relation.from ? policiesOn(direction, relation.from, objects) : [];
    const refuses = ({ tier, egress = [] }: Policy) =>
      tier === "NetworkPolicy" || egress.some(({ action }) => action === "Deny");
    const sentence = `${subject.name} cannot use an address range in --allow-address, because a policy restricts that container`;
    return selecting.some(refuses)
      ? [denied("policy_egress", host, sentence, "Allow individual addresses instead")]
      : [];
  }
  const verdicts = verdictsOn(hop, direction, relation, subject);
  const mayBeNamed =
    isEgress &&
    relation.egress.hasOtherNames &&
    hop.connection.names === undefined &&
    isPublicAddress(ends.to.text as Ip, snapshot.get(meshState).ranges);
  if (!mayBeNamed || snapshot.facts(host.key, resolvedFacts) !== undefined) return verdicts;
  const isDenied = verdicts.some(({ verdict }) => verdict === "denied");
  return isDenied ? [missingFacts(host, `the names that ${subject.name} has resolved`)] : verdicts;
}

/** Builds the mesh's policy domain as the subject's host has it, with only the pods at the two ends. */
function domainBetween(snapshot: Snapshot, ends: PolicyEnds, direction: Direction, subject: MeshInterface): Cluster {
  const mesh = snapshot.get(meshState);
  const { policies, namespaces } = snapshot.get(meshPolicies);
  const [own, other] = direction === "egress" ? [ends.from, ends.to] : [ends.to, ends.from];
  // Containers of one host that share a floating address are subjects at that address together.
  const sharing = mesh.endpointsAt(own.text).filter(({ host, id }) => host === subject.host && id !== subject.id);
  const subjects = [subject, ...sharing].flatMap((endpoint) => podAt(mesh, endpoint, own, true) ?? []);
  const pods = [...subjects, ...(own.text === other.text ? [] : peersAt(mesh, other, namespaces))];
  // A namespace without a Namespace object exists only while it has a running container.
  const labelled = pods.flatMap(({ namespace, otherDomain }) =>
    namespace === noNamespace || otherDomain
      ? []
      : [[namespace, namespaces.get(namespace) ?? buildNamespaceObject(namespace).labels] as const],
  );
  return {
    appliesToHost: true,
    podRanges: mesh.ranges,
    egressAddresses: [],
    policies,
    namespaces: new Map(labelled),
    pods: new Map(pods.map((pod, at) => [String(at), pod])),
    podGroups: new PodGroups(),
    here: new Set(subjects),
  };
}

/** Only an address of the range that is the container's own identifies it as a peer. */
function podAt(mesh: MeshModel, endpoint: MeshInterface, ip: NumberedIp, isHere: boolean): Pod | undefined {
  const { identity, addresses, resolvers } = endpoint;
  const peerAddresses = addresses.includes(ip.text) && isInMeshRange(mesh, ip.text) ? [ip] : [];
  const { namespace = noNamespace, labels = {}, ports = [] } = identity ?? {};
  if (identity === undefined && endpoint.cluster !== undefined) return undefined;
  const id = endpoint.name.startsWith(`${namespace}/`) ? endpoint.name : `${namespace}/${endpoint.name}`;
  return { id, namespace, labels, ports, addresses: [ip], peerAddresses, isHere, resolvers };
}

/** Returns the pod that stands for the other end, as mesh-objects.ts and other-domains.ts build it. */
function peersAt(mesh: MeshModel, ip: NumberedIp, namespaces: Cluster["namespaces"]): readonly Pod[] {
  const endpoint = mesh.endpointAt(ip.text);
  // No host's record lists this address, so it is a stranger.
  if (endpoint?.isRecorded && endpoint.identity === undefined) return [];
  const pod = endpoint && podAt(mesh, endpoint, ip, false);
  if (pod !== undefined && endpoint?.cluster !== undefined) {
    const given = endpoint.identity?.namespaceLabels ?? namespaces.get(pod.namespace);
    return [{ ...pod, otherDomain: { namespaceLabels: buildNamespaceObject(pod.namespace, given).labels } }];
  }
  if (pod !== undefined) return [pod];
  const held = isInMeshRange(mesh, ip.text) ? mesh.hostAddressAt(ip.text) : undefined;
  const host = held && hostOf(mesh, held.host);
  if (host === undefined || host.isDedicatedNode) return [];
  return [
    { id: "", namespace: noNamespace, labels: {}, ports: [], addresses: [ip], peerAddresses: [ip], isHere: false },
  ];
}

/** Returns the names under which rules with `domainNames` can match the destination for this client. */
function namesOf(
  snapshot: Snapshot,
  { host, packet, connection }: Hop,
  client: MeshInterface,
): readonly NamedAddress[] {
  const mesh = snapshot.get(meshState);
  const address = packet.destination as Ip;
  const patterns = new Set(
    rulesIn([...snapshot.get(meshPolicies).policies.values()]).flatMap((rule) => rule.domainNames ?? []),
  );
  if (patterns.size === 0) return [];
  const { domain, replicasOf } = snapshot.get(meshNames);
  const isRecorded = mesh.endpointAt(address)?.isRecorded;
  const inMesh = [...patterns]
    .filter((name) => !isWildcard(name) && name.endsWith(`.${domain}`))
    .filter(
      (name) =>
        connection.names?.includes(name) ||
        (!isRecorded && replicasOf(name, mesh.interfacesOf(client)).includes(address)),
    );
  const reported = snapshot.facts(host.key, resolvedFacts)?.find((own) => client.addresses.includes(own.client));
  const resolved = reported?.names.flatMap((named) => (named.address === address ? named.name : [])) ?? [];
  const outside = isPublicAddress(address, mesh.ranges) ? [...resolved, ...(connection.names ?? [])] : [];
  return [...inMesh.map((name) => ({ name, address, isInMesh: true })), ...outside.map((name) => ({ name, address }))];
}

function serviceOf({ protocol, port }: FirstPacket): ProtocolPort | undefined {
  return port === undefined ? undefined : { protocol: protocol.toUpperCase() as Protocol, port };
}

function verdictsOn(
  hop: Hop,
  direction: Direction,
  relation: Relation,
  subject: MeshInterface,
): readonly (Stop | PolicyFinding)[] {
  if (relation.exempt !== undefined) return [];
  const { host, packet } = hop;
  const { isAllowed, rule, policies } = verdictAt(relation, direction, serviceOf(packet));
  if (rule === byDefault) return [];
  const isEgress = direction === "egress";
  const pod = (isEgress ? relation.from : relation.to)?.id ?? subject.name;
  const finding: PolicyFinding = {
    verdict: "finding",
    policy: {
      direction,
      pod,
      allowed: isAllowed,
      policies,
      rule: rule?.id ?? null,
      sentence: findingText(relation, direction, serviceOf(packet)),
    },
  };
  if (isAllowed) return [finding];
  if (rule?.unreadable !== undefined) {
    const sentence = `${host.name} cannot read ${rule.unreadable}, so it denies all traffic to and from ${pod}`;
    return [finding, denied(`policy_${direction}`, host, sentence, `Upgrade weave on ${host.name}`)];
  }
  const peer = (isEgress ? relation.to : relation.from)?.id || (isEgress ? packet.destination : packet.source);
  const traffic = packet.port === undefined ? "traffic without ports" : `port ${packet.port}/${packet.protocol}`;
  const what = `${traffic} ${isEgress ? "to" : "from"} ${peer}`;
  const address = isEgress ? packet.destination : packet.source;
  const because = rule?.isForStrangers ? `, because ${address} does not belong to any known container or host` : "";
  const [sentence, remedy] = rule
    ? [`rule ${rule.id} denies ${what} for ${pod}${because}`, "Change that rule, or add one that takes precedence"]
    : [
        `no ${direction} rule for ${pod} allows ${what}`,
        `Add a rule to ${policies.length === 1 ? `policy ${policies[0]}` : "one of its policies"}${selectorHint(relation, direction, address)}`,
      ];
  return [finding, denied(`policy_${direction}`, host, sentence, remedy)];
}

/** The parts of `HostPolicy` that decisions read. */
export interface DecisionPolicySource {
  readonly mesh: Pick<Cluster, "policies" | "namespaces" | "resolved">;
  /** Undefined unless this host knows the objects of a cluster. */
  readonly cluster: Objects | undefined;
}

export function policyContribution(
  read: () => DecisionPolicySource,
  names: Pick<Responses, "domain" | "replicasOf">,
): Contribution {
  const readMesh = () => {
    const { policies, namespaces } = read().mesh;
    return { policies, namespaces };
  };
  const readCluster = () => {
    const { cluster } = read();
    if (cluster === undefined) return undefined;
    return { name: cluster.cluster, policies: cluster.policies, pods: cluster.pods, between: snapshotOf(cluster) };
  };
  const readResolved = () =>
    Array.from(read().mesh.resolved ?? [], ([client, all]) => ({
      client,
      names: all.flatMap(({ name, address, isInMesh }) => (isInMesh ? [] : { name, address: address as string })),
    })).filter(({ names }) => names.length > 0);
  return {
    model,
    readings: [
      meshPolicies.from(readMesh),
      ownCluster.from(readCluster),
      meshNames.from(() => names),
      resolvedFacts.from(readResolved),
    ],
  };
}

/** Returns how policies see the container of a directory entry. */
export function policyIdentityOf(entry: DirectoryEntry): MeshInterface["identity"] {
  const pod = isContainer(entry) || entry.asPod !== undefined ? buildPodObject([entry]) : undefined;
  if (pod === undefined) return undefined;
  const { namespace, labels, ports } = pod;
  return { namespace, labels, ports, namespaceLabels: entry.asPod?.namespaceLabels };
}
