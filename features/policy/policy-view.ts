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
import { type PolicyName, policyIdOf } from "../../api/policy-types.ts";
import type { EventOutput } from "../../base/machine.ts";
import { counterOf } from "./compiler/classes.ts";
import { byPrecedence, namespaceOf, policiesOn } from "./compiler/subjects.ts";
import type { LoggedPacket } from "./logged-packet.ts";
import type { Cluster } from "./objects/cluster.ts";
import { type NumberedIp, readIp } from "./objects/ip.ts";
import type { Pod } from "./objects/pod.ts";
import { type Direction, directions, type Policy, type Rule, selectsPod } from "./objects/policy.ts";
import { requiredLabels } from "./objects/selector.ts";
import {
  type DirectionRelation,
  type Ends,
  isOfClusterPolicy,
  openingsOf,
  type Passes,
  podAt,
  type Relation,
  relationOf,
  type Service,
  type Verdict,
  verdictOn,
} from "./verdict.ts";

/** `counts`: by counter; undefined if the kernel's counters cannot be read. */
export function policyStatusView(
  cluster: Cluster,
  state: PolicyStateView,
  counts: ReadonlyMap<string, number> | undefined,
): PolicyStatusView {
  const countOf = (name: string) => (counts === undefined ? null : (counts.get(name) ?? 0));
  const here = [...cluster.pods.values()].filter(({ isHere }) => isHere);
  return {
    ...state,
    dropped: { egress: countOf("denied_egress"), ingress: countOf("denied_ingress") },
    policies: [...cluster.policies.values()]
      .sort(byPrecedence)
      .map((policy) => policyView(policy, selectedBy(policy, here, cluster), (rule) => countOf(counterOf(rule)))),
  };
}

/** `applied`: they are in the cluster. */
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
  return pods.filter((pod) => selectsPod(subjects, pod, namespaces));
}

function policyView(policy: Policy, selected: readonly Pod[], countOf: (rule: Rule) => number | null): PolicyView {
  const { id, tier, priority } = policy;
  const rules = directions.flatMap((direction) => policy[direction] ?? []).filter((rule) => !rule.isForStrangers);
  return {
    namespace: namespaceOf(policy) ?? "",
    name: id.slice(id.indexOf("/") + 1),
    ...(tier !== "NetworkPolicy" && { tier, priority }),
    sides: directions.filter((direction) => policy[direction] !== undefined),
    pods: selected.map((pod) => pod.id).sort(),
    rules: rules.map((rule) => ({
      rule: rule.id.slice(id.length + 1),
      ...(rule.name && { name: rule.name }),
      ...(isOfClusterPolicy(rule) && { action: rule.action }),
      connections: rule.action === "Pass" ? null : countOf(rule),
    })),
  };
}

/** `own`: this host's addresses. */
export function policyVerdictView(
  cluster: Cluster,
  ends: EndsMeant,
  service: Service,
  own: readonly string[],
): Omit<PolicyVerdictView, keyof PolicyStateView> {
  const relation = relationOf(cluster, ends, own);
  const verdict = verdictOn(relation, service);
  return {
    ...relationView(ends, relation, verdict.applied),
    ...service,
    ...passView(verdict),
    allowed: verdict.isAllowed,
  };
}

export function policyOpeningsView(
  cluster: Cluster,
  ends: EndsMeant,
  own: readonly string[],
): Omit<PolicyOpeningsView, keyof PolicyStateView> {
  const relation = relationOf(cluster, ends, own);
  const openings = openingsOf(relation).map(({ protocol, first, last, ...passes }) => ({
    protocol,
    firstPort: first,
    lastPort: last,
    ...passView(passes),
  }));
  return {
    ...relationView(ends, relation, { egress: relation.egress.rules, ingress: relation.ingress.rules }),
    openings,
  };
}

function relationView(ends: EndsMeant, { exempt, from, to, egress, ingress }: Relation, rules: Verdict["applied"]) {
  const end = (
    { text }: NumberedIp,
    pod: Pod | undefined,
    { isolatedBy }: DirectionRelation,
    those: readonly Rule[],
  ): PolicyEndView => ({
    address: text,
    pod: pod?.id ?? null,
    here: pod?.isHere ?? false,
    isolatedBy,
    ...(exempt === undefined && clusterRulesView(those)),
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

/** Facts about a dropped packet: sender, receiver, and the policies that apply to it. */
export function droppedFacts(cluster: Cluster, packet: LoggedPacket): EventOutput["facts"] {
  const direction: Direction = packet.prefix === "egress" ? "egress" : "ingress";
  const [from, to] = [podAt(cluster, packet.from), podAt(cluster, packet.to)];
  const subject = direction === "egress" ? from : to;
  const selecting = subject === undefined ? [] : policiesOn(direction, subject, cluster);
  return {
    from: from?.id ?? packet.from,
    to: to?.id ?? packet.to,
    protocol: packet.protocol,
    ...(packet.port !== undefined && { port: packet.port }),
    side: direction,
    policies: selecting.map(({ id }) => id).join(" "),
  };
}

type EndsMeant = Ends & Pick<PolicyVerdictView, "source">;

/**
 * The ends that a user means, addresses or pods: by `namespace/name`, or by a name that only one pod has.
 * Both have an address of one family, IPv4 when they can choose.
 * @throws POLICY_POD_NOT_FOUND, API_REQUEST_INVALID
 */
export function endsMeant(cluster: Cluster, from: string, to: string, source: keyof typeof nameless): EndsMeant {
  const [sources, targets] = [addressesMeant(cluster, from, source), addressesMeant(cluster, to, source)];
  for (const start of sources) {
    const target = targets.find(({ family }) => family === start.family);
    if (target !== undefined) return { from: start, to: target, source };
  }
  throw apiError("API_REQUEST_INVALID", `${from} and ${to} have no addresses of the same family`, { field: "to" });
}

/** Why a name may be unknown, by where labels come from. */
const nameless = {
  kubernetes: "no pod has this name. For a pod in its node's network use the node's address",
  mesh: "no container with labels has this name. Use its address, or label it with weave attach --label KEY=VALUE",
};

function addressesMeant({ pods }: Cluster, text: string, source: keyof typeof nameless): readonly NumberedIp[] {
  const address = readIp(text);
  if (address !== undefined) return [address];
  const named = [...pods.values()].filter(({ id }) => id === text || id.endsWith(`/${text}`));
  // If two pods of Kubernetes have the same full name, the first is terminating.
  const pod = named.at(-1);
  const unknown = (reason: string) => apiError("POLICY_POD_NOT_FOUND", reason, { pod: text });
  if (pod === undefined) throw unknown(`${text} is not an address, and ${nameless[source]}`);
  if (named.some(({ id }) => id !== pod.id)) throw unknown(`${text} is in several namespaces: write namespace/name`);
  if (source === "mesh" && named.length > 1)
    throw unknown(`several containers are called ${pod.id}: use an address from weave ps --all`);
  if (pod.addresses.length === 0) throw unknown(`${pod.id} has no address yet`);
  return pod.addresses;
}
