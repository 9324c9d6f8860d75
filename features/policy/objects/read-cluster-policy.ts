/**
 * Reads a ClusterNetworkPolicy (policy.networking.k8s.io/v1alpha2), with the checks and limits of its CRD. Errors name the field.
 * Without `tolerate` any error refuses the whole policy. With it a rule that cannot be read fails closed, as the API requires: an
 * Accept rule matches nothing, and any other rule denies everything.
 */

import type { ClusterPolicyObject, NodeObject } from "../../../api/policy-types.ts";
import { isFields } from "../../../base/fields.ts";
import type { IpRange } from "../../../base/ip.ts";
import { printable } from "../../../base/printable.ts";
import { dnsSubdomainOf, FieldError, fieldsOf, listOf, oneOf, wrong } from "./fields.ts";
import { contains, linkLocalBlock, readIp } from "./ip.ts";
import {
  blockPeerOf,
  type Direction,
  deniedPeerOf,
  type Peer,
  type PodPeer,
  type Policy,
  type Port,
  podPeerOf,
  portMax,
  protocols,
  type Rule,
} from "./policy.ts";
import { cidrOf, forgiven, forgiving, isPort, isPortName, readSelector, type Tolerate } from "./read.ts";
import { selectorOf, selects } from "./selector.ts";

/** The limit for rules in a direction, and for a rule's peers, networks and protocols. */
const itemsMax = 25;
const priorityMax = 1_000;
const ruleNameLengthMax = 100;

const unreadable = Symbol("unreadable");

/** The network that the pods are in. */
interface PodNetwork {
  readonly nodes: readonly NodeObject[];
  /** Where pods get their addresses from. */
  readonly ranges: readonly IpRange[];
}

/**
 * Every pod and node also has a link-local address, which does not identify it. So a rule that denies pods or nodes denies all
 * such addresses; otherwise any pod could get around it.
 */
const linkLocal = blockPeerOf(linkLocalBlock);

/** Some peers become addresses of the network, so read the policy again when it changes. @throws FieldError */
export function readClusterPolicy(
  { metadata, spec }: ClusterPolicyObject,
  network: PodNetwork | undefined,
  tolerate?: Tolerate,
): Policy {
  const id = dnsSubdomainOf(metadata.name, "metadata.name");
  const forgive = forgiving(tolerate);
  let isUnderstood = true;
  const fields = fieldsOf(spec, "spec", ["tier", "priority", "subject", "ingress", "egress"], (error) => {
    forgive(error);
    isUnderstood = false;
  });
  const tier = oneOf(fields.tier, "spec.tier", ["Admin", "Baseline"]);
  const { priority } = fields;
  if (typeof priority !== "number" || !Number.isInteger(priority) || priority < 0 || priority > priorityMax)
    throw wrong("spec.priority", priority, `a number from 0 to ${priorityMax}`);
  const subjects = readPods(...onlyFieldOf(fields.subject, "spec.subject", ["namespaces", "pods"]));
  const rulesOf = (direction: Direction) => {
    // A list that cannot be read counts as one rule that denies everything.
    const given = forgiven(forgive, () => listOf(fields[direction], `spec.${direction}`, itemsMax), [unreadable]);
    const rules = given.flatMap((value, at): Rule | Rule[] => {
      const place = { id: `${id} ${direction} ${at + 1}`, tier };
      try {
        if (isUnderstood && value !== unreadable)
          return withStrangers(
            { ...place, ...readRule(value, `spec.${direction}[${at}]`, direction, network) },
            network,
          );
      } catch (error) {
        forgive(error);
      }
      return isFields(value) && value["action"] === "Accept"
        ? { ...place, action: "Accept", peers: [], ports: undefined }
        : { ...place, action: "Deny", peers: undefined, ports: undefined };
    });
    return rules.length === 0 ? undefined : rules;
  };
  return { id, tier, priority, subjects, ingress: rulesOf("ingress"), egress: rulesOf("egress") };
}

function readRule(
  value: unknown,
  where: string,
  direction: Direction,
  network: PodNetwork | undefined,
): Omit<Rule, "id" | "tier"> {
  const end = direction === "ingress" ? "from" : "to";
  const rule = fieldsOf(value, where, ["name", "action", end, "protocols"]);
  const { name = "" } = rule;
  if (typeof name !== "string" || Array.from(name).length > ruleNameLengthMax)
    throw wrong(`${where}.name`, name, `a string of up to ${ruleNameLengthMax} characters`);
  const action = oneOf(rule.action, `${where}.action`, ["Accept", "Deny", "Pass"]);
  const kinds = direction === "ingress" ? podKinds : peerKinds;
  const given = itemsOf(rule[end], `${where}.${end}`, (peer, place) => onlyFieldOf(peer, place, kinds));
  const ports =
    rule.protocols === undefined ? undefined : itemsOf(rule.protocols, `${where}.protocols`, readProtocol).flat();
  const hasAddresses = given.some(([kind]) => kind === "nodes" || kind === "networks");
  if (hasAddresses && ports?.some(({ port }) => typeof port === "string"))
    throw new FieldError(`${where}.protocols`, "nodes and networks have no named ports");
  const read = given.flatMap((peer) => readPeer(...peer, network?.nodes));
  const peers = action === "Deny" ? read.map(deniedPeerOf) : read;
  if (action === "Deny" && given.some(([kind]) => kind !== "networks")) peers.push(linkLocal);
  return { ...(name !== "" && { name: printable(name, 4 * ruleNameLengthMax) }), action, peers, ports };
}

/**
 * A pod can send and receive before this host hears of it: its host may be cut off, and in Kubernetes a `postStart` hook delays the report
 * without limit. So a rule that denies some pods also denies strangers: addresses of the range that are neither known pods nor nodes.
 */
function withStrangers(rule: Rule, network: PodNetwork | undefined): Rule[] {
  const deniesPods = rule.action === "Deny" && rule.peers?.some(({ kind }) => kind === "pods");
  if (!deniesPods || !network?.ranges.length) return [rule];
  const ofNodes = blocksAt(network.nodes.flatMap(({ meshAddresses }) => meshAddresses));
  const peers = network.ranges.map((range) => blockPeerOf(range, ofNodes));
  return [rule, { ...rule, peers, isForStrangers: true }];
}

const podKinds = ["namespaces", "pods"] as const;
const peerKinds = [...podKinds, "nodes", "networks", "domainNames"] as const;

function readPeer(
  kind: (typeof peerKinds)[number],
  value: unknown,
  where: string,
  nodes?: PodNetwork["nodes"],
): readonly Peer[] {
  switch (kind) {
    case "namespaces":
    case "pods":
      return [readPods(kind, value, where)];
    case "nodes": {
      if (nodes === undefined) throw new FieldError(where, "there are no nodes without Kubernetes. Use networks");
      const selector = readSelector(value, where);
      return nodes
        .filter(({ labels }) => selects(selector, labels))
        .flatMap(({ addresses, meshAddresses }) => peersAt([...addresses, ...meshAddresses]));
    }
    case "networks": {
      const blocks = itemsOf(value, where, cidrOf);
      const isInside = (text: string) => {
        const ip = readIp(text);
        return ip !== undefined && blocks.some((block) => contains(block, ip));
      };
      // As for an ipBlock: a node is the same peer at its address on the mesh.
      const onMesh = (nodes ?? []).flatMap((node) => (node.addresses.some(isInside) ? node.meshAddresses : []));
      return [...blocks.map((block) => blockPeerOf(block)), ...peersAt(onMesh.filter((text) => !isInside(text)))];
    }
    case "domainNames":
      throw new FieldError(where, "domain names are not supported. Use networks");
  }
}

function peersAt(addresses: readonly string[]): readonly Peer[] {
  return blocksAt(addresses).map((block) => blockPeerOf(block));
}

function blocksAt(addresses: readonly string[]): readonly IpRange[] {
  return addresses
    .flatMap((text) => readIp(text) ?? [])
    .map(({ family, value }) => ({ family, first: value, last: value }));
}

function readPods(kind: (typeof podKinds)[number], value: unknown, where: string): PodPeer {
  if (kind === "namespaces") return podPeerOf(readSelector(value, where), selectorOf({}));
  const { namespaceSelector = {}, podSelector } = fieldsOf(value, where, ["namespaceSelector", "podSelector"]);
  return podPeerOf(
    readSelector(namespaceSelector, `${where}.namespaceSelector`),
    readSelector(podSelector, `${where}.podSelector`),
  );
}

const protocolNames = { tcp: "TCP", udp: "UDP", sctp: "SCTP" } as const;

function readProtocol(value: unknown, place: string): readonly Port[] {
  const [kind, match, where] = onlyFieldOf(value, place, ["tcp", "udp", "sctp", "destinationNamedPort"]);
  if (kind !== "destinationNamedPort") {
    const [, port, of] = onlyFieldOf(match, where, ["destinationPort"]);
    return [{ protocol: protocolNames[kind], port: readNumbers(port, of) }];
  }
  if (typeof match !== "string" || !isPortName(match)) throw wrong(where, match, "a port's name");
  // The protocol is that of the pod's port.
  return protocols.map((protocol) => ({ protocol, port: match }));
}

function readNumbers(value: unknown, place: string): Port["port"] {
  const [kind, port, where] = onlyFieldOf(value, place, ["number", "range"]);
  if (kind === "number") return { first: portOf(port, where, 1), last: portOf(port, where, 1) };
  const { start, end } = fieldsOf(port, where, ["start", "end"]);
  const first = portOf(start, `${where}.start`, 1);
  return { first, last: portOf(end, `${where}.end`, first + 1) };
}

function portOf(value: unknown, where: string, least: number): number {
  if (isPort(value) && value >= least) return value;
  throw wrong(where, value, `a number from ${least} to ${portMax}`);
}

/** For an object that must have exactly one of these fields. */
function onlyFieldOf<const Name extends string>(
  value: unknown,
  where: string,
  names: readonly Name[],
): readonly [name: Name, value: unknown, where: string] {
  const fields = fieldsOf(value, where, names);
  const [name, ...others] = names.filter((one) => fields[one] !== undefined);
  if (name === undefined || others.length > 0)
    throw new FieldError(where, `must have exactly one of ${names.join(", ")}`);
  return [name, fields[name], `${where}.${name}`];
}

/** For a list that must not be empty. */
function itemsOf<T>(value: unknown, where: string, read: (item: unknown, where: string) => T): readonly T[] {
  const items = listOf(value, where, itemsMax);
  if (items.length === 0) throw new FieldError(where, "needs at least one item");
  return items.map((item, at) => read(item, `${where}[${at}]`));
}
