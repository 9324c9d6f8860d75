/** The views of NetworkPolicy for the API and the log. */

import { apiError } from "../../api/error.ts";
import type {
  NamedEndsView,
  PolicyAppliedView,
  PolicyStateView,
  PolicyStatusView,
  PolicyView,
  SelectionView,
} from "../../api/policy.ts";
import { type PolicyName, policyIdOf } from "../../api/policy-types.ts";
import { dropCounter } from "../../host/nftables/rules.ts";
import { counterOf } from "./compiler/classes.ts";
import { byPrecedence, policiesOn } from "./compiler/subjects.ts";
import type { Cluster } from "./objects/cluster.ts";
import { type NumberedIp, readIp } from "./objects/ip.ts";
import { noNamespace, type Pod } from "./objects/pod.ts";
import {
  type Direction,
  directions,
  type PodPeer,
  type Policy,
  type PolicyRule,
  selectsPod,
} from "./objects/policy.ts";
import { requiredLabels } from "./objects/selector.ts";
import { peerText, portText } from "./rule-text.ts";
import { type HostOf, selectionFinder } from "./selections.ts";
import { identifies, isOfClusterPolicy, type PolicyEnds, podAt } from "./verdict.ts";

/**
 * Builds the API's status of one policy domain.
 * @param counts the new connections for each nftables counter, or undefined if the kernel's counters cannot be read
 * @param named the id or name of the policy whose matching containers are listed
 */
export function policyStatusView(
  cluster: Cluster,
  state: PolicyStateView,
  counts: ReadonlyMap<string, number> | undefined,
  hostOf: HostOf,
  named?: string,
): PolicyStatusView {
  const countOf = (name: string) => (counts === undefined ? null : (counts.get(name) ?? 0));
  const here = [...cluster.pods.values()].filter(({ isHere }) => isHere);
  const isSelected = (pod: Pod) => directions.some((direction) => policiesOn(direction, pod, cluster).length > 0);
  const uncovered = here
    .filter((pod) => pod.ownNetworks?.length && isSelected(pod))
    .map(({ id, ownNetworks = [] }) => ({ pod: id, ownNetworks: ownNetworks.map(({ name }) => name) }));
  const groups = cluster.podGroups.all.map(({ pods }) => pods).filter(([pod]) => pod?.namespace !== noNamespace);
  const ownGroups = groups.filter(([pod]) => pod?.otherDomain === undefined);
  const [findPeers, findSubjects] = [
    selectionFinder(cluster, groups, hostOf),
    selectionFinder(cluster, ownGroups, hostOf),
  ];
  const viewOf = (policy: Policy): PolicyView => {
    const { id, tier, priority, subjects } = policy;
    const name = id.slice(id.indexOf("/") + 1);
    const hasNames = named === id || named === name;
    return {
      namespace: id.includes("/") ? id.slice(0, id.indexOf("/")) : "",
      name,
      ...(tier !== "NetworkPolicy" && { tier, priority }),
      directions: directions.filter((direction) => policy[direction] !== undefined),
      pods: selectedBy(policy, here, cluster)
        .map((pod) => pod.id)
        .sort(),
      subjects: findSubjects(subjects, hasNames),
      rules: ruleViews(
        policy,
        (peer) => findPeers(peer, hasNames),
        (rule) => countOf(counterOf(rule)),
      ),
    };
  };
  return {
    ...state,
    ...(uncovered.length > 0 && { uncovered }),
    dropped: { egress: countOf(dropCounter("policy_egress")), ingress: countOf(dropCounter("policy_ingress")) },
    policies: [...cluster.policies.values()]
      // Where this host can read a record, it lists the record's own policy.
      .filter(({ closure }) => closure?.isClosedHere !== false)
      .sort(byPrecedence)
      .map(viewOf),
  };
}

/**
 * Merges the status of the cluster's and the mesh's policy domain, for a host that has both. The field `uncovered`
 * comes from the mesh's status, because only containers can be on networks that policies do not cover.
 */
export function nodeStatusView(ofCluster: PolicyStatusView, ofMesh: PolicyStatusView): PolicyStatusView {
  const dropped = (direction: Direction) => {
    const ofPods = ofCluster.dropped[direction];
    const ofContainers = ofMesh.dropped[direction];
    return ofPods === null || ofContainers === null ? null : ofPods + ofContainers;
  };
  return {
    ...ofMesh,
    dropped: { egress: dropped("egress"), ingress: dropped("ingress") },
    policies: ofCluster.policies,
    meshPolicies: ofMesh.policies,
  };
}

/**
 * Reports how many pods each newly applied policy selects. `cluster` must already contain the policies in `applied`.
 */
export function policyAppliedView(cluster: Cluster, applied: readonly PolicyName[]): PolicyAppliedView {
  const pods = [...cluster.pods.values()];
  return {
    applied: applied.map(({ namespace = "", name }) => {
      const policy = cluster.policies.get(policyIdOf({ namespace, name }));
      if (policy === undefined) return { namespace, name, selected: 0, labels: [] };
      return {
        namespace,
        name,
        selected: selectedBy(policy, pods, cluster).length,
        labels: requiredLabels(policy.subjects.pods),
      };
    }),
  };
}

function selectedBy({ subjects }: Policy, pods: readonly Pod[], { namespaces }: Cluster): readonly Pod[] {
  return pods.filter((pod) => pod.otherDomain === undefined && selectsPod(subjects, pod, namespaces));
}

function ruleViews(
  policy: Policy,
  find: (peer: PodPeer) => SelectionView,
  countOf: (rule: PolicyRule) => number | null,
): PolicyView["rules"] {
  const rules = directions.flatMap((direction) => policy[direction] ?? []);
  const deniesStrangers = new Set(rules.filter((rule) => rule.isForStrangers).map(({ id }) => id));
  return rules
    .filter((rule) => !rule.isForStrangers)
    .map((rule) => ({
      rule: rule.id.slice(policy.id.length + 1),
      selections: (rule.peers ?? []).filter((peer) => peer.kind === "pods").map(find),
      otherPeers: [
        ...(rule.peers?.filter((peer) => peer.kind === "block").map(peerText) ?? ["any address"]),
        ...(rule.domainNames ?? []),
        ...(deniesStrangers.has(rule.id) ? ["mesh addresses that do not belong to any known container or host"] : []),
      ],
      ports: rule.ports?.map(portText) ?? null,
      ...(rule.name && { name: rule.name }),
      ...(isOfClusterPolicy(rule) && { action: rule.action }),
      ...(rule.peers?.some((peer) => peer.kind === "pods" && peer.otherDomains === "all") && {
        deniesOtherDomains: true,
      }),
      connections: rule.action === "Pass" ? null : countOf(rule),
    }));
}

/** Names one end of a connection. `own` lists the addresses that this host's containers have outside the mesh. */
export function namedEndView(cluster: Cluster, ip: NumberedIp, own: readonly string[]): NamedEndsView["to"] {
  const pod = podAt(cluster, ip.text);
  if (pod === undefined) return { address: ip.text, name: null };
  const isSelected = directions.some((direction) => policiesOn(direction, pod, cluster).length > 0);
  return {
    address: ip.text,
    name: pod.id,
    ...(isSelected && pod.ownNetworks?.length ? { ownNetworks: pod.ownNetworks.map(({ name }) => name) } : {}),
    ...(cluster.appliesToHost && !identifies(ip, pod) && !own.includes(ip.text) && { floating: true }),
  };
}

/**
 * Resolves the two ends of a connection that a user has named. Each is an address, `namespace/name`, or a name that
 * only one pod has. A name in another policy domain may be followed by `@OWNER`. The two resulting addresses have the
 * same family, which is IPv4 if there is a choice.
 * @throws POLICY_POD_NOT_FOUND, API_REQUEST_INVALID
 */
export function endsMeant(cluster: Cluster, from: string, to: string, source: keyof typeof nameless): PolicyEnds {
  const sources = addressesMeant(cluster, from, source);
  const targets = addressesMeant(cluster, to, source);
  for (const start of sources) {
    const target = targets.find(({ family }) => family === start.family);
    if (target !== undefined) return { from: start, to: target };
  }
  throw apiError("API_REQUEST_INVALID", `${from} and ${to} have no addresses of the same family`, { field: "to" });
}

/** The explanation for an unknown name in error messages, for each policy domain. */
const nameless = {
  kubernetes: "no pod has this name. For a pod that uses the host network, use the node's address",
  mesh: "no container or host in the mesh has this name. See weave ps --all-hosts",
};

/** Returns the pods that have this name, with or without its namespace and its owner. */
export function podsCalled({ pods }: Cluster, text: string): readonly Pod[] {
  const called = (nameOf: (pod: Pod) => string) =>
    [...pods.values()].filter((pod) => nameOf(pod) === text || nameOf(pod).endsWith(`/${text}`));
  const exact = called(({ id }) => id);
  return exact.length > 0 ? exact : called(({ id }) => id.replace(/@[^@]*$/, ""));
}

function addressesMeant(cluster: Cluster, text: string, source: keyof typeof nameless): readonly NumberedIp[] {
  const address = readIp(text);
  if (address !== undefined) return [address];
  const named = podsCalled(cluster, text);
  // Take the last match. If two Kubernetes pods have the same full name, the first is terminating.
  const pod = named.at(-1);
  const unknown = (reason: string) => apiError("POLICY_POD_NOT_FOUND", reason, { pod: text });
  if (pod === undefined) throw unknown(`${text} is not an address, and ${nameless[source]}`);
  if (named.some(({ id }) => id !== pod.id))
    throw unknown(`${text} exists in several namespaces; use a qualified name such as ${pod.id}`);
  if ((source === "mesh" || pod.otherDomain) && named.length > 1)
    throw unknown(`several containers are named ${pod.id}; use an address from weave ps --all-hosts`);
  if (pod.addresses.length === 0) throw unknown(`${pod.id} has no address yet`);
  return pod.addresses;
}
