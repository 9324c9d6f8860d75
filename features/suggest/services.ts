/**
 * Groups containers into services by the labels that stay the same when a container is replaced. Finds a selector for
 * each service that matches no other service. The module is pure.
 */
import type { FlowEndView } from "../../api/mesh-map.ts";
import type { LabelSelector, Labels } from "../../api/policy-types.ts";
import { hashOf } from "../../base/bytes.ts";
import { isLabelValue, isNamespace } from "../../base/labels.ts";
import { compare } from "../../base/lists.ts";
import { composeProject, composeService } from "../../host/runtimes/container-labels.ts";
import { hostLabelKey } from "../policy/objects/owner-labels.ts";

/** The containers of one policy domain and namespace that have the same identifying labels. */
export interface Workload {
  /**
   * The cluster of the service's pods, or "" if it has no name. Undefined for containers that follow the mesh's
   * policies.
   */
  readonly cluster: string | undefined;
  readonly namespace: string;
  /** The service's name, which is unique in its namespace and valid as part of a policy's name. */
  readonly name: string;
  readonly selector: LabelSelector;
  /** The service's running and stopped containers. A container may be listed several times. */
  readonly members: readonly FlowEndView[];
}

interface Group extends Pick<Workload, "cluster" | "namespace"> {
  /** The name of the containers' host, if that host is confined. */
  readonly confinedHost: string | undefined;
  readonly identity: Labels;
  readonly members: FlowEndView[];
}

/** The labels that conventionally name a service, the most specific first. */
const namingKeys = [
  composeService,
  "com.docker.swarm.service.name",
  "app.kubernetes.io/name",
  "app",
  "k8s-app",
  "name",
  "service",
];

/** The labels that conventionally tell the parts of one application apart, such as its server and its database. */
const partKeys = ["app.kubernetes.io/instance", "app.kubernetes.io/component", "component", "service", "role", "tier"];

/**
 * Returns the labels that identify a container's service: its naming label and those of `partKeys`, or for Compose its
 * service and project. No other label counts, because any of them may change with each run, like the number of a CI
 * job. A selector with such a label would leave the next run unrestricted.
 */
export function serviceLabelsOf({ labels = {} }: Pick<FlowEndView, "labels">): Labels {
  // Skip invalid values. They come from another host, and a single one would make the whole suggested file invalid.
  const isUsable = (key: string) => Object.hasOwn(labels, key) && isLabelValue(labels[key] as string);
  const keys = Object.hasOwn(labels, composeService)
    ? [composeService, composeProject]
    : [namingKeys.find(isUsable) ?? [], partKeys].flat();
  return Object.fromEntries(
    keys
      .filter(isUsable)
      .toSorted()
      .map((key) => [key, labels[key] as string]),
  );
}

/**
 * Returns the cluster of a recorded pod, "" if that cluster has no name, or undefined if the end is not a pod. A pod is
 * recognized by `namespaceLabels`, which only pods have.
 */
export function recordedCluster({ cluster, namespaceLabels }: FlowEndView): string | undefined {
  return cluster ?? (namespaceLabels === undefined ? undefined : "");
}

/** Returns each distinct set of labels that a service's containers have. */
export function distinctLabelsOf({ members }: Workload): readonly Labels[] {
  return distinctLabels.getOrInsertComputed(members, () => [
    ...new Map(members.map(({ labels = {} }) => [JSON.stringify(labels), labels])).values(),
  ]);
}

const distinctLabels = new WeakMap<Workload["members"], readonly Labels[]>();

/**
 * Maps each end to its service. An end is left out if it is not a container, or has no identifying label.
 * @param ends an unverified end is mapped only to a service that other ends have formed, and does not change it
 * @param confinedHosts the names of confined hosts, by id. Their containers form services of their own, because a
 *   confined host could otherwise copy the labels of a service in another network, and add to that service's rules
 */
export function workloadsOf(
  ends: ReadonlySet<FlowEndView & { readonly isUnverified?: boolean }>,
  confinedHosts: ReadonlyMap<string, string>,
): ReadonlyMap<FlowEndView, Workload> {
  const groups = new Map<string, Group>();
  const groupOf = new Map<FlowEndView, Group>();
  for (const end of ends) {
    const { namespace } = end;
    const confinedHost = confinedHosts.get(end.host ?? "");
    const cluster = recordedCluster(end);
    const identity = serviceLabelsOf(end);
    if (namespace === undefined || !isNamespace(namespace) || Object.keys(identity).length === 0) continue;
    if (cluster !== undefined && (confinedHost !== undefined || !isLabelValue(cluster))) continue;
    // No selector can name a host that has no name.
    if (confinedHost === "") continue;
    const key = JSON.stringify([cluster, confinedHost, namespace, identity]);
    const group = groups.getOrInsertComputed(key, () => ({ cluster, confinedHost, namespace, identity, members: [] }));
    if (!end.isUnverified) group.members.push(end);
    groupOf.set(end, group);
  }
  const verified = [...groups.values()].filter(({ members }) => members.length > 0);
  // The mesh's containers and the pods of an unnamed cluster share a scope, because the mesh's selectors match both.
  const scopes = Map.groupBy(verified, ({ cluster = "", namespace }) => `${cluster}/${namespace}`);
  const workloads = new Map([...scopes.values()].flatMap(workloadsIn));
  return new Map(
    [...groupOf].flatMap(([end, group]) => {
      const workload = workloads.get(group);
      return workload === undefined ? [] : [[end, workload]];
    }),
  );
}

/**
 * Gives each group a name and a selector. `groups` must be all groups that one selector could match: a whole namespace.
 */
function workloadsIn(groups: readonly Group[]): readonly (readonly [Group, Workload])[] {
  // The groups of confined hosts come last, so that they cannot take the name of another service's policy.
  const byHost = Map.groupBy(groups, ({ confinedHost = "" }) => confinedHost);
  const hosts = [...byHost].toSorted(([a], [b]) => compare(a, b));
  const confined = groups.filter(({ confinedHost }) => confinedHost !== undefined);
  const taken = new Set<string>();
  return hosts.flatMap(([host, own]) =>
    describe(own).map(([group, workload]) => {
      const wanted = host === "" ? workload.name : `${workload.name}-on-${nameOf({ host })}`;
      let name = wanted;
      for (let number = 2; taken.has(name); number++) name = `${wanted}-${number}`;
      taken.add(name);
      return [group, { ...workload, name, selector: withHosts(workload.selector, group, confined) }] as const;
    }),
  );
}

/**
 * Limits the selector of a confined host's group to that host. Any other selector excludes the confined hosts whose
 * containers it would match.
 */
function withHosts(selector: LabelSelector, group: Group, confined: readonly Group[]): LabelSelector {
  const { matchLabels = {}, matchExpressions = [] } = selector;
  if (group.confinedHost !== undefined)
    return { ...selector, matchLabels: { ...matchLabels, [hostLabelKey]: group.confinedHost } };
  const isMatched = ({ labels = {} }: FlowEndView) =>
    Object.entries(matchLabels).every(([key, value]) => labels[key] === value);
  const matched = confined.filter(({ members }) => members.some(isMatched));
  if (matched.length === 0) return selector;
  const values = [...new Set(matched.flatMap(({ confinedHost }) => confinedHost ?? []))].toSorted();
  return { ...selector, matchExpressions: [...matchExpressions, { key: hostLabelKey, operator: "NotIn", values }] };
}

/** Finds the names and selectors that tell these groups apart by their labels. */
function describe(groups: readonly Group[]): readonly (readonly [Group, Workload])[] {
  const byLabel = new Map<string, Set<Group>>();
  for (const group of groups)
    for (const { labels = {} } of group.members)
      for (const label of Object.entries(labels))
        byLabel.getOrInsertComputed(label.join("="), () => new Set()).add(group);
  const matchedBy = (labels: Labels): ReadonlySet<Group> =>
    Object.entries(labels)
      .map((label) => byLabel.get(label.join("=")) ?? new Set<Group>())
      .reduce((matched, next) => matched.intersection(next));
  const namesakes = Map.groupBy(groups, ({ identity }) => nameOf(identity));
  return groups.map((group) => {
    const { cluster, namespace, identity, members } = group;
    const name = nameOf(identity);
    const suffix = namesakes.get(name)?.length === 1 ? "" : `-${hashOf(JSON.stringify(identity)).toString(16)}`;
    return [group, { cluster, namespace, name: name + suffix, selector: selectorFor(group, matchedBy), members }];
  });
}

/**
 * Returns a selector that matches only this group. It prefers the naming label alone, such as `app`, because a selector
 * with fewer labels survives more changes of the service.
 */
function selectorFor(group: Group, matchedBy: (labels: Labels) => ReadonlySet<Group>): LabelSelector {
  const { identity, members } = group;
  const naming = namingLabelOf(identity);
  const short = naming && Object.fromEntries([naming]);
  if (short !== undefined && matchedBy(short).size === 1) return { matchLabels: short };
  // Any other service that has all these labels also has a label that this service lacks. Require that label to be
  // absent. The identity leaves out hidden values, so the containers themselves must lack the key.
  const isAbsent = (key: string) => members.every(({ labels = {} }) => !Object.hasOwn(labels, key));
  const absentKeys = [...matchedBy(identity)].flatMap((matched) => {
    const further = Object.keys(matched.identity).filter(isAbsent);
    return further.find((key) => key === composeService) ?? further[0] ?? [];
  });
  const matchExpressions = [...new Set(absentKeys)]
    .toSorted()
    .map((key) => ({ key, operator: "DoesNotExist" as const }));
  return { matchLabels: identity, ...(matchExpressions.length > 0 && { matchExpressions }) };
}

function namingLabelOf(identity: Labels): readonly [key: string, value: string] | undefined {
  const key = namingKeys.find((candidate) => Object.hasOwn(identity, candidate));
  return key === undefined ? undefined : [key, identity[key] as string];
}

function nameOf(identity: Labels): string {
  const [key = "", value = ""] = namingLabelOf(identity) ?? Object.entries(identity)[0] ?? [];
  // The result is a valid name without truncation or trimming: a label's value and the last part of its key have at
  // most 63 characters, and begin and end with a letter or digit.
  return (value || key.slice(key.indexOf("/") + 1)).toLowerCase().replaceAll(/[^a-z0-9]/g, "-");
}
