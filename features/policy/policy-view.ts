/** The views of NetworkPolicy for the API and the log. */

import { apiError } from "../../api/error.ts";
import type {
  PolicyAppliedView,
  PolicyEndView,
  PolicyOpeningsView,
  PolicyPassView,
  PolicyStateView,
  PolicyStatusView,
  PolicyVerdictView,
  PolicyView,
} from "../../api/policy.ts";
import { type PolicyName, policyIdOf, undecidedBy } from "../../api/policy-types.ts";
import { dropCounter } from "../../host/nftables/rules.ts";
import { counterOf } from "./compiler/classes.ts";
import { byPrecedence, policiesOn } from "./compiler/subjects.ts";
import type { Cluster } from "./objects/cluster.ts";
import { type NumberedIp, readIp } from "./objects/ip.ts";
import type { Pod } from "./objects/pod.ts";
import { type Direction, directions, type Policy, protocols, type Rule, selectsPod } from "./objects/policy.ts";
import { requiredLabels } from "./objects/selector.ts";
import { type HostView, type Leg, legsOf, type Publication, publishedAt } from "./published-ports.ts";
import {
  type DirectionRelation,
  type Ends,
  identifies,
  isOfClusterPolicy,
  openingsOf,
  type Passes,
  type Relation,
  relationAcross,
  type Service,
  type Verdict,
  verdictOn,
} from "./verdict.ts";

/**
 * Builds the API's status of one policy domain.
 * @param counts the new connections for each nftables counter, or undefined if the kernel's counters cannot be read
 */
export function policyStatusView(
  cluster: Cluster,
  state: PolicyStateView,
  counts: ReadonlyMap<string, number> | undefined,
): PolicyStatusView {
  const countOf = (name: string) => (counts === undefined ? null : (counts.get(name) ?? 0));
  const here = [...cluster.pods.values()].filter(({ isHere }) => isHere);
  const isSelected = (pod: Pod) => directions.some((direction) => policiesOn(direction, pod, cluster).length > 0);
  const uncovered = here
    .filter((pod) => pod.ownNetworks?.length && isSelected(pod))
    .map(({ id, ownNetworks = [] }) => ({ pod: id, ownNetworks: ownNetworks.map(({ name }) => name) }));
  return {
    ...state,
    ...(uncovered.length > 0 && { uncovered }),
    dropped: { egress: countOf(dropCounter("policy_egress")), ingress: countOf(dropCounter("policy_ingress")) },
    policies: [...cluster.policies.values()]
      // Where this host can read a record, it lists the record's own policy.
      .filter(({ closure }) => closure?.isClosedHere !== false)
      .sort(byPrecedence)
      .map((policy) => policyView(policy, selectedBy(policy, here, cluster), (rule) => countOf(counterOf(rule)))),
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

function policyView(policy: Policy, selected: readonly Pod[], countOf: (rule: Rule) => number | null): PolicyView {
  const { id, tier, priority } = policy;
  const rules = directions.flatMap((direction) => policy[direction] ?? []).filter((rule) => !rule.isForStrangers);
  return {
    namespace: id.includes("/") ? id.slice(0, id.indexOf("/")) : "",
    name: id.slice(id.indexOf("/") + 1),
    ...(tier !== "NetworkPolicy" && { tier, priority }),
    directions: directions.filter((direction) => policy[direction] !== undefined),
    pods: selected.map((pod) => pod.id).sort(),
    rules: rules.map((rule) => ({
      rule: rule.id.slice(id.length + 1),
      ...(rule.name && { name: rule.name }),
      ...(isOfClusterPolicy(rule) && { action: rule.action }),
      ...(rule.peers?.some((peer) => peer.kind === "pods" && peer.otherDomains === "all") && {
        deniesOtherDomains: true,
      }),
      connections: rule.action === "Pass" ? null : countOf(rule),
    })),
  };
}

type VerdictView = Omit<PolicyVerdictView, keyof PolicyStateView>;

export function policyVerdictView(cluster: Cluster, ends: EndsMeant, service: Service, host: HostView): VerdictView {
  const [publication] = publishedAt(ends.to, host, service);
  const view = publication
    ? publishedView(cluster, ends, publication, host)
    : legView(cluster, { ...ends, service }, host);
  return view.allowed && undecidedBy(view).length > 0 ? { ...view, allowed: null } : view;
}

function legView(cluster: Cluster, leg: Leg & EndsMeant, host: HostView): VerdictView {
  const relation = relationAcross(cluster, leg, host);
  const verdict = verdictOn(relation, leg.service);
  return {
    ...relationView(leg, relation, verdict.applied, host),
    ...leg.service,
    ...passView(verdict),
    allowed: verdict.isAllowed,
  };
}

function publishedView(cluster: Cluster, ends: EndsMeant, publication: Publication, host: HostView): VerdictView {
  const { first, last } = legsOf(cluster, ends, publication, host);
  const viewOf = (leg: Leg) => legView(cluster, { ...ends, ...leg }, host);
  const out = viewOf(first);
  const into = viewOf(last);
  const { protocol, hostPort, port } = publication;
  const proxy = first === last ? null : last.from.text;
  return {
    ...into,
    from: { ...out.from, address: ends.from.text, ...(out.exempt !== null && { isolatedBy: [] }) },
    to: { ...into.to, address: ends.to.text },
    port: hostPort,
    published: [{ protocol, hostPort, pod: into.to.pod ?? into.to.address, port, proxy }],
    egressRule: out.egressRule,
    allowed: out.allowed && into.allowed,
  };
}

export function policyOpeningsView(
  cluster: Cluster,
  ends: EndsMeant,
  host: HostView,
): Omit<PolicyOpeningsView, keyof PolicyStateView> {
  const relation = relationAcross(cluster, ends, host);
  const verdicts = publishedAt(ends.to, host)
    .toSorted((a, b) => a.hostPort - b.hostPort)
    .map((publication) => publishedView(cluster, ends, publication, host));
  const direct = openingsOf(relation).flatMap(({ protocol, first, last, ...passes }) => {
    const taken = verdicts.filter(
      (verdict) => verdict.protocol === protocol && first <= verdict.port && verdict.port <= last,
    );
    return [first - 1, ...taken.map(({ port }) => port)]
      .map((before, at) => ({
        protocol,
        firstPort: before + 1,
        lastPort: (taken[at]?.port ?? last + 1) - 1,
        ...passView(passes),
      }))
      .filter(({ firstPort, lastPort }) => firstPort <= lastPort);
  });
  const published = verdicts
    .filter(({ allowed }) => allowed)
    .map(({ protocol, port, egressRule, ingressRule }) => ({
      protocol,
      firstPort: port,
      lastPort: port,
      egressRule,
      ingressRule,
    }));
  return {
    ...relationView(ends, relation, { egress: relation.egress.rules, ingress: relation.ingress.rules }, host),
    ...(verdicts.length > 0 && { published: verdicts.flatMap((verdict) => verdict.published ?? []) }),
    openings: [...direct, ...published].sort(
      (a, b) => protocols.indexOf(a.protocol) - protocols.indexOf(b.protocol) || a.firstPort - b.firstPort,
    ),
  };
}

function relationView(ends: EndsMeant, relation: Relation, rules: Verdict["applied"], host: HostView) {
  const { exempt, from, to, egress, ingress } = relation;
  const isMesh = ends.source === "mesh";
  const end = (
    ip: NumberedIp,
    pod: Pod | undefined,
    { isolatedBy, otherDomain, hasOtherNames }: DirectionRelation,
    those: readonly Rule[],
  ): PolicyEndView => ({
    address: ip.text,
    pod: pod?.id ?? null,
    here: pod?.isHere ?? (isMesh && host.addresses.includes(ip.text)),
    isolatedBy,
    ...(otherDomain && { otherDomain }),
    ...(hasOtherNames && { hasOtherNames }),
    ...(exempt === undefined && clusterRulesView(those)),
    ...(pod?.ownNetworks?.length ? { ownNetworks: pod.ownNetworks.map(({ name }) => name) } : {}),
    ...(isMesh && pod && !identifies(ip, pod) && !host.egressAddresses.includes(ip.text) && { floating: true }),
  });
  return {
    source: ends.source,
    exempt: exempt ?? null,
    from: end(ends.from, from, egress, rules.egress),
    to: end(ends.to, to, ingress, rules.ingress),
  };
}

function clusterRulesView(rules: readonly Rule[]): Pick<PolicyEndView, "clusterRules"> {
  const clusterRules = rules.filter(isOfClusterPolicy).map(({ tier, id, name, action, isForStrangers }) => ({
    tier,
    rule: id,
    ...(name && { name }),
    action,
    ...(isForStrangers && { unknownPeer: true }),
  }));
  return clusterRules.length === 0 ? {} : { clusterRules };
}

function passView({ egress, ingress }: Passes): PolicyPassView {
  return { egressRule: egress?.id ?? null, ingressRule: ingress?.id ?? null };
}

type EndsMeant = Ends & Pick<PolicyVerdictView, "source">;

/**
 * Resolves the two ends of a connection that a user has named. Each is an address, `namespace/name`, or a name that
 * only one pod has. A name in another policy domain may be followed by `@OWNER`. The two resulting addresses have the
 * same family, which is IPv4 if there is a choice.
 * @throws POLICY_POD_NOT_FOUND, API_REQUEST_INVALID
 */
export function endsMeant(cluster: Cluster, from: string, to: string, source: keyof typeof nameless): EndsMeant {
  const sources = addressesMeant(cluster, from, source);
  const targets = addressesMeant(cluster, to, source);
  for (const start of sources) {
    const target = targets.find(({ family }) => family === start.family);
    if (target !== undefined) return { from: start, to: target, source };
  }
  throw apiError("API_REQUEST_INVALID", `${from} and ${to} have no addresses of the same family`, { field: "to" });
}

/** The explanation for an unknown name in error messages, for each policy domain. */
const nameless = {
  kubernetes: "no pod has this name. For a pod in its node's network use the node's address",
  mesh: "no container with labels has this name. Use its address, or label it with weave attach --label KEY=VALUE",
};

function addressesMeant({ pods }: Cluster, text: string, source: keyof typeof nameless): readonly NumberedIp[] {
  const address = readIp(text);
  if (address !== undefined) return [address];
  const called = (nameOf: (pod: Pod) => string) =>
    [...pods.values()].filter((pod) => nameOf(pod) === text || nameOf(pod).endsWith(`/${text}`));
  const exact = called(({ id }) => id);
  const named = exact.length > 0 ? exact : called(({ id }) => id.replace(/@[^@]*$/, ""));
  // Take the last match. If two Kubernetes pods have the same full name, the first is terminating.
  const pod = named.at(-1);
  const unknown = (reason: string) => apiError("POLICY_POD_NOT_FOUND", reason, { pod: text });
  if (pod === undefined) throw unknown(`${text} is not an address, and ${nameless[source]}`);
  if (named.some(({ id }) => id !== pod.id))
    throw unknown(`${text} is in several namespaces: write a whole name, such as ${pod.id}`);
  if ((source === "mesh" || pod.otherDomain) && named.length > 1)
    throw unknown(`several containers are called ${pod.id}: use an address from weave ps --all`);
  if (pod.addresses.length === 0) throw unknown(`${pod.id} has no address yet`);
  return pod.addresses;
}
