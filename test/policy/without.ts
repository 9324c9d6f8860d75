/**
 * Checks that a draw tests each feature of NetworkPolicy: for each feature it makes the objects that an implementation
 * without this feature would see. A draw covers a feature if the answer changes with it.
 */
import type {
  LabelExpression,
  LabelSelector,
  PeerObject,
  PodObject,
  PolicyObjects,
  PolicySpec,
  PortObject,
} from "../../api/policy-types.ts";
import type { Probe } from "./judge.ts";
import { withRules } from "./rule.ts";

type Without = (objects: PolicyObjects, probe: Probe) => PolicyObjects;

/** A peer and a port that match nothing. */
const noPeer: PeerObject = {};
const noPort: PortObject = { port: 0 };

export const without: Readonly<Record<string, Without>> = {
  "the pods that a policy selects": specs((spec) => ({ ...spec, podSelector: {} })),
  "policies of other namespaces": (objects) => ({
    ...objects,
    policies: objects.namespaces.flatMap(({ name }) =>
      objects.policies.map((policy) => ({ ...policy, metadata: { ...policy.metadata, namespace: name } })),
    ),
  }),
  "policies that add up": ({ policies, ...objects }) => ({
    ...objects,
    policies: policies.filter(
      ({ metadata }, at) => at === policies.findIndex((other) => other.metadata.namespace === metadata.namespace),
    ),
  }),
  "isolation by a policy without rules": specs((spec) =>
    (spec.ingress ?? []).length + (spec.egress ?? []).length === 0 ? undefined : spec,
  ),
  "the sender's consent": specs((spec) =>
    spec.policyTypes?.includes("Ingress") === false ? undefined : { ...spec, policyTypes: ["Ingress"] },
  ),
  "the receiver's consent": specs((spec) =>
    (spec.policyTypes?.includes("Egress") ?? (spec.egress ?? []).length > 0)
      ? { ...spec, policyTypes: ["Egress"] }
      : undefined,
  ),
  policyTypes: specs((spec) => ({ ...spec, policyTypes: [] })),
  "ingress by default": specs((spec) => {
    if (spec.policyTypes !== undefined) return spec;
    return (spec.egress ?? []).length > 0 ? { ...spec, policyTypes: ["Egress"] } : undefined;
  }),
  "egress by default": specs((spec) => ({ policyTypes: ["Ingress"], ...spec })),

  "pod selectors of peers": peers((peer) => (peer.podSelector ? { ...peer, podSelector: {} } : peer)),
  "namespace selectors": peers((peer) => (peer.namespaceSelector ? { ...peer, namespaceSelector: {} } : peer)),
  "the policy's namespace for pod selectors alone": peers((peer) =>
    peer.podSelector ? { namespaceSelector: {}, ...peer } : peer,
  ),
  "two selectors in one peer": rules((rule) => ({
    ...rule,
    peers: rule.peers?.flatMap(({ podSelector, ...peer }) =>
      podSelector && peer.namespaceSelector
        ? [{ podSelector }, peer]
        : [{ ...peer, ...(podSelector && { podSelector }) }],
    ),
  })),
  ipBlock: peers((peer) => (peer.ipBlock ? noPeer : peer)),
  except: peers((peer) => (peer.ipBlock ? { ipBlock: { cidr: peer.ipBlock.cidr } } : peer)),
  "blocks that have pods": (objects, probe) => {
    const isPod = (end: string) => objects.pods.some(({ addresses }) => addresses.includes(end));
    return peers((peer, end) => (peer.ipBlock && isPod(probe[end]) ? noPeer : peer))(objects, probe);
  },
  "absent peers": rules((rule) => ({ ...rule, peers: rule.peers ?? [noPeer] })),
  "an empty list of peers": rules((rule) => ({ ...rule, peers: rule.peers?.length === 0 ? [noPeer] : rule.peers })),

  matchLabels: selectors((selector) => ({ ...selector, matchLabels: {} })),
  In: expressions("In", () => []),
  NotIn: expressions("NotIn", () => []),
  "NotIn without the label": expressions("NotIn", (notIn) => [notIn, { key: notIn.key, operator: "Exists" }]),
  Exists: expressions("Exists", () => []),
  DoesNotExist: expressions("DoesNotExist", () => []),
  "empty values of labels": pods((pod) => ({
    ...pod,
    labels: Object.fromEntries(Object.entries(pod.labels).filter(([, value]) => value !== "")),
  })),

  "numbers of ports": ports(({ protocol }) => (protocol ? { protocol } : {})),
  "ports without number": ports((port) => (port.port === undefined ? noPort : port)),
  "ranges of ports": ports((port) => (typeof port.port === "number" ? { ...port, endPort: port.port } : port)),
  protocols: (objects, probe) => ports((port) => ({ ...port, protocol: probe.protocol }))(objects, probe),
  "TCP by default": ports((port) => ({ protocol: "UDP", ...port })),
  "absent ports": rules((rule) => ({ ...rule, ports: rule.ports ?? [noPort] })),
  "an empty list of ports": rules((rule) => ({ ...rule, ports: rule.ports?.length === 0 ? [noPort] : rule.ports })),
  "named ports": ports((port) => (typeof port.port === "string" ? noPort : port)),
  "the receiver for named ports": (objects) => ({
    ...objects,
    pods: objects.pods.map((pod) => ({ ...pod, ports: objects.pods.flatMap((other) => other.ports) })),
  }),
  "protocols of named ports": (objects, { protocol }) => ({
    ...objects,
    pods: objects.pods.map((pod) => ({ ...pod, ports: pod.ports.map((port) => ({ ...port, protocol })) })),
  }),

  "other spellings": (objects, { from, to }) =>
    pods((pod) => ({ ...pod, addresses: pod.addresses.filter((own) => own === from || own === to) }))(objects),
};

function pods(change: (pod: PodObject) => PodObject) {
  return (objects: PolicyObjects): PolicyObjects => ({ ...objects, pods: objects.pods.map(change) });
}

/** Without the policy when undefined. */
function specs(change: (spec: PolicySpec) => PolicySpec | undefined): Without {
  return (objects) => ({
    ...objects,
    policies: objects.policies.flatMap((policy) => {
      const spec = change(policy.spec);
      return spec ? [{ ...policy, spec }] : [];
    }),
  });
}

function rules(change: Parameters<typeof withRules>[1]): Without {
  return specs((spec) => withRules(spec, change));
}

function peers(change: (peer: PeerObject, end: "from" | "to") => PeerObject): Without {
  return rules((rule, end) => ({ ...rule, peers: rule.peers?.map((peer) => change(peer, end)) }));
}

function ports(change: (port: PortObject) => PortObject): Without {
  return rules((rule) => ({ ...rule, ports: rule.ports?.map(change) }));
}

/** All of policies and peers. */
function selectors(change: (selector: LabelSelector) => LabelSelector): Without {
  const ofPeers = peers(({ podSelector, namespaceSelector, ...peer }) => ({
    ...peer,
    ...(podSelector && { podSelector: change(podSelector) }),
    ...(namespaceSelector && { namespaceSelector: change(namespaceSelector) }),
  }));
  const ofPolicies = specs((spec) => ({ ...spec, podSelector: change(spec.podSelector ?? {}) }));
  return (objects, probe) => ofPolicies(ofPeers(objects, probe), probe);
}

function expressions(
  operator: LabelExpression["operator"],
  change: (expression: LabelExpression) => readonly LabelExpression[],
): Without {
  return selectors(({ matchExpressions = [], ...selector }) => ({
    ...selector,
    matchExpressions: matchExpressions.flatMap((one) => (one.operator === operator ? change(one) : [one])),
  }));
}
