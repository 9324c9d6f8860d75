/**
 * Refuses the mistakes in a manifest that Kubernetes would accept: a key without a value, and a part of a policy that can have no
 * effect. Each makes a policy allow more, or deny less, than its author believes. Objects from an API server do not pass here.
 */
import type { LabelSelector, PolicySpec } from "../../../api/policy-types.ts";
import { type Fields, isFields, shown } from "../../../base/fields.ts";
import { type Prefix, rangeOf } from "../../../base/ip.ts";
import { differenceOf } from "../../../base/ip-ranges.ts";
import { fieldError } from "../../../base/json-schema.ts";
import { weavePrefix } from "../../../host/container-labels.ts";
import { clusterLabel, hostLabel, namesOnlyHosts } from "./owner-labels.ts";
import { blockPeerOf, deniedPeerOf, directions, type Policy, type Port, type Rule } from "./policy.ts";
import { type Selector, selectorOf } from "./selector.ts";

const everyAddress = (["0.0.0.0/0", "::/0"] as Prefix[]).map((prefix) => blockPeerOf(rangeOf(prefix)).text);

/** By key, how to write what Kubernetes reads into a missing value. */
const remedies = new Map([
  ...["ingress", "egress"].map((key) => [key, "write [] for no rules"] as const),
  ...["from", "to"].map((key) => [key, "remove the key to mean every address"] as const),
  ...["port", "ports", "protocols"].map((key) => [key, "remove the key to mean every port"] as const),
  ...["podSelector", "namespaceSelector", "namespaces", "matchLabels"].map(
    (key) => [key, "write {} to select all"] as const,
  ),
]);

/** Yields each value with its path, outer ones first. The paths are those of json-schema.ts. */
function* valuesIn(
  value: unknown,
  path: string,
  key = path.split(".").at(-1) ?? "",
): Generator<{ path: string; key: string; value: unknown }> {
  yield { path, key, value };
  if (Array.isArray(value)) for (const [at, item] of value.entries()) yield* valuesIn(item, `${path}[${at}]`, "");
  // The keys of labels are the author's, and the reader has checked their values.
  else if (isFields(value) && key !== "matchLabels" && key !== "labels")
    for (const [name, field] of Object.entries(value)) yield* valuesIn(field, `${path}.${name}`, name);
}

/**
 * YAML reads `port:` as null, which an unset variable of a template leaves, and Kubernetes reads null as "all".
 * Call it after the reader has accepted the value, which bounds its depth. @throws FIELD_INVALID
 */
export function refuseMissingValues(given: unknown, where: string): void {
  for (const { path, key, value } of valuesIn(given, where)) {
    if (value !== null) continue;
    throw fieldError(path, `has no value. Give it one, or ${remedies.get(key) ?? "remove the key"}`);
  }
}

/** `policy`: as the reader made it of `spec`. @throws FIELD_INVALID */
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

/** In a ClusterNetworkPolicy the first rule that matches decides. This finds a rule that repeats the peers of one earlier rule. */
function refuseUnreachableRules(policy: Policy): void {
  if (directions.every((direction) => policy[direction] === undefined))
    throw fieldError(
      "spec",
      "has no rules, and a ClusterNetworkPolicy without rules denies nothing. Add a rule to ingress or egress",
    );
  for (const direction of directions) {
    const rules = policy[direction] ?? [];
    for (const [at, rule] of rules.entries()) {
      const earlier = rules.slice(0, at).findIndex((other) => covers(other, rule));
      if (earlier === -1) continue;
      const reason = `has no effect, because ${direction}[${earlier}] comes first and matches the same connections`;
      throw fieldError(`spec.${direction}[${at}]`, `${reason}. Put the narrower rule first, or remove one`);
    }
  }
}

function covers(earlier: Rule, later: Rule): boolean {
  const texts = earlier.peers?.map(({ text }) => text) ?? [];
  const hasAllAddresses = everyAddress.every((text) => texts.includes(text));
  if (!hasAllAddresses && later.domainNames?.some((pattern) => !earlier.domainNames?.includes(pattern))) return false;
  const hasPeers = later.peers?.every((peer) =>
    earlier.peers?.some((other) => {
      if (peer.kind !== "block" || other.kind !== "block")
        return [peer.text, deniedPeerOf(peer).text].includes(other.text);
      return differenceOf([peer.block], [other.block]).length === 0;
    }),
  );
  const hasPort = ({ protocol, port }: Port) =>
    earlier.ports?.some(({ protocol: otherProtocol, port: other }) => {
      if (otherProtocol !== protocol) return false;
      if (typeof port === "string" || typeof other === "string") return port === other;
      return other.first <= port.first && port.last <= other.last;
    });
  return hasPeers === true && (earlier.ports === undefined || later.ports?.every(hasPort) === true);
}

function refuseEmptyBlocks(policy: Policy): void {
  for (const direction of directions)
    for (const [at, { peers = [] }] of (policy[direction] ?? []).entries()) {
      const empty = peers.findIndex(
        (peer) => peer.kind === "block" && differenceOf([peer.block], peer.except).length === 0,
      );
      if (empty === -1) continue;
      const path = `spec.${direction}[${at}].${direction === "ingress" ? "from" : "to"}[${empty}].ipBlock`;
      throw fieldError(path, "matches no address, because except covers all of cidr. Remove a block from except");
    }
}

function contradictionIn({ requirements }: Selector): string | undefined {
  for (const [key, all] of Map.groupBy(requirements, (requirement) => requirement.key)) {
    const having = (wanted: string) => all.filter(({ operator }) => operator === wanted);
    const [first] = having("In");
    const isPossible = (value: string) =>
      having("In").every(({ values }) => values.has(value)) && !having("NotIn").some(({ values }) => values.has(value));
    const isRequired = first !== undefined || having("Exists").length > 0;
    if ((isRequired && having("DoesNotExist").length > 0) || (first && ![...first.values].some(isPossible)))
      return `selects nothing, because all its conditions must hold, and those for ${shown(key)} exclude each other. For alternatives, list several values in one In`;
  }
  return undefined;
}

function mistakeAboutPods({ requirements }: Selector, path: string): string | undefined {
  const isForPods = requirements.some(
    ({ key, operator }) => key === clusterLabel && ["In", "Exists"].includes(operator),
  );
  if (isForPods && /^spec\.(podSelector|subject)/.test(path))
    return `selects nothing, because only pods have the label ${clusterLabel}, and these policies protect no pods. Apply the policy in that cluster with kubectl`;
  // A pod can have any label, and a key with a slash belongs to another project.
  const isSetting = (key: string) => key.startsWith(weavePrefix) && !key.includes("/") && !isOwnerLabel(key);
  const setting = isForPods ? undefined : requirements.find(({ key }) => isSetting(key))?.key;
  if (setting === undefined) return undefined;
  const remedy =
    setting === "weave.namespace"
      ? "Select namespaces by their label kubernetes.io/metadata.name"
      : "Select another label";
  return `policies do not see the label ${setting}, which is a setting of the container. ${remedy}`;
}

function mistakeAboutNamespaces(selector: Selector, path: string, spec: Fields): string | undefined {
  const key = selector.requirements.find((requirement) => isOwnerLabel(requirement.key))?.key;
  if (key === undefined || deniesWholeHosts(selector, path, spec)) return undefined;
  return `no namespace has the label ${key}. Move it into a podSelector`;
}

/** A Deny of nothing but `weave.host` matches the hosts' addresses, in whichever selector the label stands (decision 0161). */
function deniesWholeHosts(namespaces: Selector, path: string, spec: Fields): boolean {
  const at = (wanted: string | undefined) => [...valuesIn(spec, "spec")].find((found) => found.path === wanted)?.value;
  const rule = /^spec\.(in|e)gress\[\d+\]/.exec(path)?.[0];
  const pods = at(path.replace(/\w+$/, "podSelector")) ?? {};
  return at(`${rule}.action`) === "Deny" && namesOnlyHosts([namespaces, selectorOf(pods)]);
}

function isOwnerLabel(key: string): boolean {
  return key === hostLabel || key === clusterLabel;
}
