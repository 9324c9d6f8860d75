/**
 * Reads a ClusterNetworkPolicy (policy.networking.k8s.io/v1alpha2), with the checks and limits of its CRD. By default
 * any error refuses the whole policy. If the caller passes `tolerate`, a rule that cannot be read fails closed, as the
 * API requires: an Accept rule matches nothing, and any other rule denies everything.
 */
import * as v from "valibot";
import type { ClusterPolicyObject, NodeObject, Protocol } from "../../../api/policy-types.ts";
import { parseDomainPattern } from "../../../base/domain-pattern.ts";
import type { IpRange } from "../../../base/ip.ts";
import { IpSet } from "../../../base/ip-set.ts";
import { fieldError, type ReportInvalid, raise, read, readOr } from "../../../base/json/read.ts";
import { fieldsOf, oneOf, onlyFieldsOf, optionalListOf, textThat, wholeNumber } from "../../../base/json/schema.ts";
import { isFields } from "../../../base/json/values.ts";
import { printable } from "../../../base/printable.ts";
import { IpBlockSchema, LabelSelectorSchema, ObjectName, PortName, PortNumber } from "./fields.ts";
import { blockContains, linkLocalBlock, readIp } from "./ip.ts";
import { namesOnlyHosts, type SignedHost, selectsHost } from "./owner-labels.ts";
import { blockPeerOf, deniedPeerOf, type Peer, type Policy, type PolicyRule, podPeerOf, protocols } from "./policy.ts";
import { type PolicySelector, selectorOf, selects } from "./selector.ts";
import { type ApprovedNames, restrictPeer } from "./trusted-names.ts";

/** The limit for rules in a direction, and for a rule's peers, networks and protocols. */
const itemsMax = 25;
const ruleNameLengthMax = 100;

type Schema<Output> = v.GenericSchema<unknown, Output>;

/** A schema for an object that has exactly one of these fields. The schema's output is the value of that field. */
function oneFieldOf<Entries extends v.ObjectEntries>(entries: Entries) {
  const optional = Object.entries(entries).map(([name, schema]) => [name, v.optional(schema)] as const);
  return v.pipe(
    onlyFieldsOf(Object.fromEntries(optional)),
    v.transform((fields) => Object.values(fields).filter((value) => value !== undefined)),
    v.check((values) => values.length === 1, `must have exactly one of ${Object.keys(entries).join(", ")}`),
    v.transform(([only]) => only),
  ) as Schema<v.InferOutput<Entries[keyof Entries]>>;
}

const someOf = <Item>(item: Schema<Item>) =>
  v.pipe(
    optionalListOf(item, itemsMax),
    v.check((items) => items.length > 0, "must have at least one item"),
  );
const mapped = <From, To>(schema: Schema<From>, map: (value: From) => To): Schema<To> =>
  v.pipe(schema, v.transform(map));

const pods = {
  namespaces: mapped(LabelSelectorSchema, (selector) => podPeerOf(selector, selectorOf({}))),
  pods: mapped(
    onlyFieldsOf({ namespaceSelector: v.optional(LabelSelectorSchema, {}), podSelector: LabelSelectorSchema }),
    ({ namespaceSelector, podSelector }) => podPeerOf(namespaceSelector, podSelector),
  ),
};
const isDomainName = (text: string) => parseDomainPattern(text)?.replace("*.", "").includes(".") === true;
const DomainName = mapped(
  textThat(isDomainName, "a name such as api.example.com or *.example.org"),
  (text) => parseDomainPattern(text) as string,
);
const Destination = oneFieldOf({
  ...pods,
  nodes: mapped(LabelSelectorSchema, (selector) => ({ kind: "nodes" as const, selector })),
  networks: mapped(someOf(IpBlockSchema), (blocks) => ({ kind: "networks" as const, blocks })),
  domainNames: mapped(someOf(DomainName), (patterns) => ({ kind: "names" as const, patterns })),
});

const Numbers = oneFieldOf({
  number: mapped(PortNumber, (port) => ({ first: port, last: port })),
  range: v.pipe(
    onlyFieldsOf({ start: PortNumber, end: PortNumber }),
    v.check(({ start, end }) => start < end, '"end" must be greater than "start"'),
    v.transform(({ start, end }) => ({ first: start, last: end })),
  ),
});
const portsOf = (protocol: Protocol) =>
  mapped(oneFieldOf({ destinationPort: Numbers }), (port) => [{ protocol, port }]);
const Ports: Schema<NonNullable<PolicyRule["ports"]>> = oneFieldOf({
  tcp: portsOf("TCP"),
  udp: portsOf("UDP"),
  sctp: portsOf("SCTP"),
  // A named port can have any protocol: the pod's own port definition decides.
  destinationNamedPort: mapped(PortName, (port) => protocols.map((protocol) => ({ protocol, port }))),
});

const isRuleName = (name: string) => Array.from(name).length <= ruleNameLengthMax;
const ruleFields = {
  name: v.optional(textThat(isRuleName, `a string of up to ${ruleNameLengthMax} characters`)),
  action: oneOf("Accept", "Deny", "Pass"),
  protocols: v.optional(mapped(someOf(Ports), (ports) => ports.flat())),
};
const Rules = {
  ingress: onlyFieldsOf({ ...ruleFields, from: someOf(oneFieldOf(pods)) }),
  egress: v.pipe(
    onlyFieldsOf({ ...ruleFields, to: someOf(Destination) }),
    v.check(
      (rule) =>
        rule.to.every(({ kind }) => kind === "pods") || !rule.protocols?.some(({ port }) => typeof port === "string"),
      "named ports cannot be used with nodes, networks or domain names",
    ),
    v.check(
      (rule) => rule.action === "Accept" || rule.to.every(({ kind }) => kind !== "names"),
      "only an Accept rule can have domainNames. Accept the names that you want to allow, and deny the networks 0.0.0.0/0 and ::/0 in a later rule",
    ),
  ),
};
const specFields = {
  tier: oneOf("Admin", "Baseline"),
  priority: wholeNumber(0, 1_000),
  subject: oneFieldOf(pods),
  ingress: v.unknown(),
  egress: v.unknown(),
};

/** All schemas of a ClusterNetworkPolicy, which test/compatibility.test.ts compares with those of the previous release. */
export const clusterPolicySchemas = {
  clusterSpec: fieldsOf(specFields),
  clusterIngress: Rules.ingress,
  clusterEgress: Rules.egress,
};

/** A member with all addresses that the ring lets it use, in both families. */
export interface MemberWithAddresses extends SignedHost {
  readonly ranges: readonly IpRange[];
}

/** The network that the pods are in. */
interface PodNetwork {
  readonly nodes: readonly NodeObject[];
  /** The address ranges from which pods get their addresses. */
  readonly ranges: readonly IpRange[];
  /**
   * Whether weave's DNS server sees the clients' queries. That is so for containers, but pods query their cluster's
   * server.
   */
  readonly seesDns?: boolean;
  /** Returns the mesh's members with their addresses. It is called only for a rule that denies whole hosts. */
  readonly hosts?: () => readonly MemberWithAddresses[];
  readonly approved?: ApprovedNames;
}

/**
 * The peer for all link-local addresses. Every pod and node also has a link-local address, which does not identify it.
 * So a rule that denies pods or nodes denies all link-local addresses too. Otherwise any pod could bypass the rule.
 */
const linkLocal = blockPeerOf(linkLocalBlock);

/**
 * Parses a ClusterNetworkPolicy. Peers such as nodes and hosts are resolved to their addresses in `network`, so the
 * policy must be parsed again whenever the network changes.
 * @throws FIELD_INVALID
 */
export function readClusterPolicy(
  { metadata, spec: given }: ClusterPolicyObject,
  network: PodNetwork | undefined,
  tolerate: ReportInvalid = raise,
): Policy {
  const id = read(ObjectName, metadata.name, "metadata.name");
  const { tier, priority, subject, ...spec } = read(fieldsOf(specFields), given, "spec");
  const isUnderstood = readOr(tolerate, onlyFieldsOf(specFields), given, "spec") !== undefined;
  let deniesHosts = false;
  const hosts = () => {
    deniesHosts = true;
    return network?.hosts?.() ?? [];
  };
  const rulesOf = (direction: keyof typeof Rules) => {
    const values = readOr(tolerate, optionalListOf(v.unknown(), itemsMax), spec[direction], `spec.${direction}`);
    // A list that cannot be read counts as one rule that denies everything.
    const rules = (values ?? [undefined]).flatMap((value, at): PolicyRule | PolicyRule[] => {
      const place = { id: `${id} ${direction} ${at + 1}`, tier };
      const rule = isUnderstood && values && readOr(tolerate, Rules[direction], value, `spec.${direction}[${at}]`);
      if (rule && network === undefined && "to" in rule && rule.to.some(({ kind }) => kind === "nodes"))
        tolerate(
          fieldError("spec.egress", 'nodes can be selected only in Kubernetes. Use the "networks" field instead'),
        );
      else if (
        rule &&
        network !== undefined &&
        !network.seesDns &&
        "to" in rule &&
        rule.to.some(({ kind }) => kind === "names")
      )
        tolerate(
          fieldError(
            "spec.egress",
            'domain names are not supported in a cluster, because pods do not use weave\'s DNS server. Use the "networks" field instead',
          ),
        );
      else if (rule)
        return withStrangers({ ...place, ...ruleOf(rule, network?.nodes ?? [], hosts, network?.approved) }, network);
      return isFields(value) && value["action"] === "Accept"
        ? { ...place, action: "Accept", peers: [], ports: undefined }
        : { ...place, action: "Deny", peers: undefined, ports: undefined };
    });
    return rules.length === 0 ? undefined : rules;
  };
  const ingress = rulesOf("ingress");
  const egress = rulesOf("egress");
  return { id, tier, priority, subjects: subject, ingress, egress, deniesHosts };
}

function ruleOf(
  rule: v.InferOutput<(typeof Rules)[keyof typeof Rules]>,
  nodes: PodNetwork["nodes"],
  hosts: () => readonly MemberWithAddresses[],
  approved: ApprovedNames,
) {
  const { name, action, protocols: ports } = rule;
  const given = "from" in rule ? rule.from : rule.to;
  const read = given.flatMap((peer) => peersOf(peer, nodes)).map((peer) => restrictPeer(action, peer, approved));
  const peers =
    action === "Deny" ? [...read.map(deniedPeerOf), ...read.flatMap((peer) => wholeHostsOf(peer, hosts))] : read;
  if (action === "Deny" && given.some(({ kind }) => kind !== "networks")) peers.push(linkLocal);
  const domainNames = given.flatMap((peer) => (peer.kind === "names" ? peer.patterns : []));
  return {
    ...(name && { name: printable(name, 4 * ruleNameLengthMax) }),
    action,
    peers,
    ports,
    ...(domainNames.length > 0 && { domainNames }),
  };
}

/**
 * Returns the IP blocks of the hosts that a Deny rule's peer names by `weave.host`. The blocks come from the address
 * ring, and not from the host's own list of containers. A host writes that list itself, and could escape the rule by
 * listing an address as something other than a container.
 */
function wholeHostsOf(peer: Peer, hosts: () => readonly MemberWithAddresses[]): readonly Peer[] {
  if (peer.kind !== "pods") return [];
  // The cast is safe, because only the peers of a NetworkPolicy, which has no Deny rules, refer to a namespace by name.
  const selectors = [peer.namespaces as PolicySelector, peer.pods];
  if (!namesOnlyHosts(selectors)) return [];
  const named = hosts().filter((host) => selectsHost(selectors, host));
  return IpSet.of(named.flatMap(({ ranges }) => ranges)).ranges.map((range) => blockPeerOf(range));
}

/**
 * Extends a rule that denies some pods so that it also denies strangers: addresses in the pod range that belong to no
 * known pod or node. A pod can send and receive before this host learns of it. The pod's host may be cut off, and in
 * Kubernetes a `postStart` hook can delay the report of the pod's address without limit.
 */
function withStrangers(rule: PolicyRule, network: PodNetwork | undefined): PolicyRule[] {
  const deniesPods = rule.action === "Deny" && rule.peers?.some(({ kind }) => kind === "pods");
  if (!deniesPods || !network?.ranges.length) return [rule];
  const ofNodes = blocksAt(network.nodes.flatMap(({ meshAddresses }) => meshAddresses));
  const peers = network.ranges.map((range) => blockPeerOf(range, ofNodes));
  return [rule, { ...rule, peers, isForStrangers: true }];
}

function peersOf(peer: v.InferOutput<typeof Destination>, nodes: PodNetwork["nodes"]): readonly Peer[] {
  if (peer.kind === "pods") return [peer];
  if (peer.kind === "names") return [];
  if (peer.kind === "nodes") {
    return nodes
      .filter(({ labels }) => selects(peer.selector, labels))
      .flatMap(({ addresses, meshAddresses }) => peersAt([...addresses, ...meshAddresses]));
  }
  const isInside = (text: string) => {
    const ip = readIp(text);
    return ip !== undefined && peer.blocks.some((block) => blockContains(block, ip));
  };
  // If a network contains a node's address, it also matches that node's addresses in the mesh, as an `ipBlock` does.
  const onMesh = nodes.flatMap((node) => (node.addresses.some(isInside) ? node.meshAddresses : []));
  return [...peer.blocks.map((block) => blockPeerOf(block)), ...peersAt(onMesh.filter((text) => !isInside(text)))];
}

function peersAt(addresses: readonly string[]): readonly Peer[] {
  return blocksAt(addresses).map((block) => blockPeerOf(block));
}

function blocksAt(addresses: readonly string[]): readonly IpRange[] {
  return addresses
    .flatMap((text) => readIp(text) ?? [])
    .map(({ family, value }) => ({ family, first: value, last: value }));
}
