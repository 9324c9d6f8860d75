/**
 * Refuses the mistakes in a manifest that Kubernetes would accept: a key without a value, and a part of a policy that
 * can have no effect. Each of these makes a policy allow more, or deny less, than its author believes. Objects that
 * come from a Kubernetes API server are not checked by this module.
 */
import type { LabelSelector, PolicySpec } from "../../../api/policy-types.ts";
import { type Prefix, rangeOf } from "../../../base/ip.ts";
import { IpSet } from "../../../base/ip-set.ts";
import { fieldError } from "../../../base/json/read.ts";
import { type Fields, isFields, shown } from "../../../base/json/values.ts";
import { isWeaveLabel } from "../../../host/runtimes/container-labels.ts";
import { clusterLabel, hostLabelKey, namesOnlyHosts } from "./owner-labels.ts";
import { blockPeerOf, deniedPeerOf, directions, type Policy, type PolicyPort, type PolicyRule } from "./policy.ts";
import { type PolicySelector, selectorOf } from "./selector.ts";

const everyAddress = (["0.0.0.0/0", "::/0"] as Prefix[]).map((prefix) => blockPeerOf(rangeOf(prefix)).text);

/** For each key, the advice on how to state explicitly what Kubernetes would assume if the key had no value. */
const remedies = new Map([
  ...["ingress", "egress"].map((key) => [key, "use [] for no rules"] as const),
  ...["from", "to"].map((key) => [key, "remove the key to match every address"] as const),
  ...["port", "ports", "protocols"].map((key) => [key, "remove the key to match every port"] as const),
  ...["podSelector", "namespaceSelector", "namespaces", "matchLabels"].map(
    (key) => [key, "use {} to select everything"] as const,
  ),
]);

/**
 * Yields all nested values with their paths, parents before children. The paths have the format that json-schema.ts
 * uses.
 */
function* valuesIn(
  value: unknown,
  path: string,
  key = path.split(".").at(-1) ?? "",
): Generator<{ path: string; key: string; value: unknown }> {
  yield { path, key, value };
  if (Array.isArray(value)) for (const [at, item] of value.entries()) yield* valuesIn(item, `${path}[${at}]`, "");
  // Do not descend into label maps. Their keys are free text, and the parser has already checked their values.
  else if (isFields(value) && key !== "matchLabels" && key !== "labels")
    for (const [name, field] of Object.entries(value)) yield* valuesIn(field, `${path}.${name}`, name);
}

/**
 * Refuses keys without a value. An unset template variable leaves `port:`, which YAML reads as null and Kubernetes as
 * "all ports". Call this function only after the parser has accepted the value, which bounds the depth of the
 * recursion.
 * @throws FIELD_INVALID
 */
export function refuseMissingValues(given: unknown, where: string): void {
  for (const { path, key, value } of valuesIn(given, where)) {
    if (value !== null) continue;
    throw fieldError(path, `has no value. Set a value, or ${remedies.get(key) ?? "remove the key"}`);
  }
}

/**
 * Refuses the parts of a policy that can have no effect.
 * @param policy the result of parsing `spec`
 * @throws FIELD_INVALID
 */
export function refuseIneffectiveParts(policy: Policy, spec: Fields): void {
  if (policy.tier === "NetworkPolicy") refuseIgnoredDirections(policy, spec as PolicySpec);
  else refuseUnreachableRules(policy);
  refuseEmptyBlocks(policy);
  for (const { path, key, value } of valuesIn(spec, "spec")) {
    if (!["podSelector", "namespaceSelector", "namespaces"].includes(key)) continue;
    const selector = selectorOf(value as LabelSelector);
    const reason =
      contradictionIn(selector) ??
      (key === "podSelector" ? mistakeAboutPods(selector, path) : mistakeAboutNamespaces(selector, path, spec));
    if (reason !== undefined) throw fieldError(path, reason);
  }
}

function refuseIgnoredDirections(policy: Policy, spec: PolicySpec): void {
  for (const direction of directions) {
    if (spec[direction] === undefined || policy[direction] !== undefined) continue;
    const type = direction === "ingress" ? "Ingress" : "Egress";
    const remedy = spec.policyTypes?.length
      ? `Add ${type} to policyTypes`
      : `Add policyTypes: [Egress], or [Ingress, Egress]`;
    throw fieldError(
      `spec.${direction}`,
      `has no effect unless policyTypes lists ${type}. ${remedy}, or remove ${direction}`,
    );
  }
}

/**
 * Refuses a ClusterNetworkPolicy that has no rules, or that has a rule which a single earlier rule covers completely.
 * That rule could never apply, because the first matching rule decides.
 */
function refuseUnreachableRules(policy: Policy): void {
  if (directions.every((direction) => policy[direction] === undefined))
    throw fieldError(
      "spec",
      "has no rules, and a ClusterNetworkPolicy without rules denies nothing. Add an ingress or egress rule",
    );
  for (const direction of directions) {
    const rules = policy[direction] ?? [];
    for (const [at, rule] of rules.entries()) {
      const earlier = rules.slice(0, at).findIndex((earlierRule) => covers(earlierRule, rule));
      if (earlier === -1) continue;
      const reason = `has no effect, because ${direction}[${earlier}] comes first and matches the same connections`;
      throw fieldError(
        `spec.${direction}[${at}]`,
        `${reason}. Put the more specific rule first, or remove one of them`,
      );
    }
  }
}

function covers(earlier: PolicyRule, later: PolicyRule): boolean {
  const texts = earlier.peers?.map(({ text }) => text) ?? [];
  const hasAllAddresses = everyAddress.every((text) => texts.includes(text));
  if (!hasAllAddresses && later.domainNames?.some((pattern) => !earlier.domainNames?.includes(pattern))) return false;
  const hasPeers = later.peers?.every((peer) =>
    earlier.peers?.some((earlierPeer) => {
      // With an owner label, a Deny rule is wider only by hidden values, which is no reason to write it after the other.
      if (peer.kind === "pods" && peer.otherDomains === "selected")
        return deniedPeerOf(earlierPeer).text === deniedPeerOf(peer).text;
      if (peer.kind !== "block" || earlierPeer.kind !== "block")
        return [peer.text, deniedPeerOf(peer).text].includes(earlierPeer.text);
      return IpSet.of([earlierPeer.block]).covers(peer.block);
    }),
  );
  const hasPort = ({ protocol, port }: PolicyPort) =>
    earlier.ports?.some(({ protocol: otherProtocol, port: otherPort }) => {
      if (otherProtocol !== protocol) return false;
      if (typeof port === "string" || typeof otherPort === "string") return port === otherPort;
      return otherPort.first <= port.first && port.last <= otherPort.last;
    });
  return hasPeers === true && (earlier.ports === undefined || later.ports?.every(hasPort) === true);
}

function refuseEmptyBlocks(policy: Policy): void {
  for (const direction of directions)
    for (const [at, { peers = [] }] of (policy[direction] ?? []).entries()) {
      const empty = peers.findIndex((peer) => peer.kind === "block" && IpSet.of(peer.except).covers(peer.block));
      if (empty === -1) continue;
      const path = `spec.${direction}[${at}].${direction === "ingress" ? "from" : "to"}[${empty}].ipBlock`;
      throw fieldError(
        path,
        'matches no addresses, because the "except" list covers the entire "cidr" range. Remove a block from "except"',
      );
    }
}

function contradictionIn({ requirements }: PolicySelector): string | undefined {
  for (const [key, all] of Map.groupBy(requirements, (requirement) => requirement.key)) {
    const having = (wanted: string) => all.filter(({ operator }) => operator === wanted);
    const [first] = having("In");
    const isPossible = (value: string) =>
      having("In").every(({ values }) => values.has(value)) && !having("NotIn").some(({ values }) => values.has(value));
    const isRequired = first !== undefined || having("Exists").length > 0;
    if ((isRequired && having("DoesNotExist").length > 0) || (first && ![...first.values].some(isPossible)))
      return `selects nothing, because all its conditions must match, but the conditions on ${shown(key)} are mutually exclusive. To match any of several values, list them in a single In expression`;
  }
  return undefined;
}

function mistakeAboutPods({ requirements }: PolicySelector, path: string): string | undefined {
  const isForPods = requirements.some(
    ({ key, operator }) => key === clusterLabel && ["In", "Exists"].includes(operator),
  );
  if (isForPods && /^spec\.(podSelector|subject)/.test(path))
    return `selects nothing, because only pods have the ${clusterLabel} label and mesh policies do not apply to pods. Apply the policy in that cluster with kubectl`;
  // Finds weave's own settings among the keys, but not in a selector for Kubernetes pods, whose labels weave does not own.
  const isSetting = (key: string) => isWeaveLabel(key) && !isOwnerLabel(key);
  const setting = isForPods ? undefined : requirements.find(({ key }) => isSetting(key))?.key;
  if (setting === undefined) return undefined;
  const remedy =
    setting === "weave.namespace"
      ? "Select namespaces by their kubernetes.io/metadata.name label"
      : "Select a different label";
  return `policies cannot select the ${setting} label, because it configures the container. ${remedy}`;
}

function mistakeAboutNamespaces(selector: PolicySelector, path: string, spec: Fields): string | undefined {
  const key = selector.requirements.find((requirement) => isOwnerLabel(requirement.key))?.key;
  if (key === undefined || deniesWholeHosts(selector, path, spec)) return undefined;
  return `namespaces do not have the ${key} label. Move it to a podSelector`;
}

/**
 * Whether the selector at `path` is part of a Deny rule's peer that selects by `weave.host` alone. That peer matches
 * the hosts' addresses, whether the label is in its namespace selector or its pod selector
 * (features/policy/README.md#denying-a-host).
 */
function deniesWholeHosts(namespaces: PolicySelector, path: string, spec: Fields): boolean {
  const at = (wanted: string | undefined) => [...valuesIn(spec, "spec")].find((found) => found.path === wanted)?.value;
  const rule = /^spec\.(in|e)gress\[\d+\]/.exec(path)?.[0];
  const pods = at(path.replace(/\w+$/, "podSelector")) ?? {};
  return at(`${rule}.action`) === "Deny" && namesOnlyHosts([namespaces, selectorOf(pods)]);
}

function isOwnerLabel(key: string): boolean {
  return key === hostLabelKey || key === clusterLabel;
}
