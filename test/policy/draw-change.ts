/** Draws changes of a cluster, one at a time. Places and names of deleted pods are used again. */
import type { PodObject, PolicyObjects, PolicySpec } from "../../api/policy-types.ts";
import { type Random, randomBelow } from "../../base/random.ts";
import { pick } from "../simulation/draw.ts";
import { isSameAddress } from "./digits.ts";
import { drawAddresses, drawNamespace, drawPod, drawPolicy, type Place, placesFor } from "./draw.ts";
import { drawLabels } from "./draw-labels.ts";
import { drawPolicySpec } from "./draw-policy.ts";

/** Undefined when there is nothing that it could happen to. */
type Change = (random: Random, objects: PolicyObjects, places: readonly Place[]) => PolicyObjects | undefined;

/** `places` as for `drawObjects`. */
export function drawChange(
  random: Random,
  objects: PolicyObjects,
  places = placesFor(objects.pods.length),
): PolicyObjects {
  for (;;) {
    const changed = changes[pick(random, kinds)](random, objects, places);
    if (changed !== undefined) return changed;
  }
}

const changes = {
  podAdded(random, objects, places) {
    const place = pickFree(random, objects.pods, places);
    if (place === undefined) return undefined;
    const pod = drawPod(random, freeName("pod", objects.pods), objects.namespaces, place);
    return { ...objects, pods: [...objects.pods, pod] };
  },
  podReplicated(random, objects, places) {
    const place = pickFree(random, objects.pods, places);
    if (place === undefined || objects.pods.length === 0) return undefined;
    const { namespace, labels, ports } = pick(random, objects.pods);
    const pod = {
      ...drawPod(random, freeName("pod", objects.pods), objects.namespaces, place),
      namespace,
      labels,
      ports,
    };
    return { ...objects, pods: [...objects.pods, pod] };
  },
  podRemoved(random, objects) {
    if (objects.pods.length === 0) return undefined;
    return { ...objects, pods: objects.pods.toSpliced(randomBelow(random, objects.pods.length), 1) };
  },
  podRelabelled(random, objects) {
    const pods = withOneChanged(random, objects.pods, (pod) => ({ ...pod, labels: drawLabels(random) }));
    return pods && { ...objects, pods };
  },
  podGivenAddress(random, objects, places) {
    const waiting = objects.pods.find(({ addresses }) => addresses.length === 0);
    const place = pickFree(random, objects.pods, places);
    if (waiting === undefined || place === undefined) return undefined;
    const given = { ...waiting, addresses: drawAddresses(random, place) };
    return { ...objects, pods: objects.pods.map((pod) => (pod === waiting ? given : pod)) };
  },
  namespaceRelabelled(random, objects) {
    const namespaces = withOneChanged(random, objects.namespaces, ({ name }) => drawNamespace(random, name));
    return namespaces && { ...objects, namespaces };
  },
  policyAdded(random, objects, places) {
    const name = freeName(
      "policy",
      objects.policies.map(({ metadata }) => metadata),
    );
    return { ...objects, policies: [...objects.policies, drawPolicy(random, name, objects.namespaces, places)] };
  },
  policyRemoved(random, objects) {
    if (objects.policies.length === 0) return undefined;
    return { ...objects, policies: objects.policies.toSpliced(randomBelow(random, objects.policies.length), 1) };
  },
  policyEdited(random, objects, places) {
    const policies = withOneChanged(random, objects.policies, (policy) => ({
      ...policy,
      spec: withOneFieldOf(random, drawPolicySpec(random, places.flat()), policy.spec),
    }));
    return policies && { ...objects, policies };
  },
} as const satisfies Readonly<Record<string, Change>>;

const kinds = Object.keys(changes) as readonly (keyof typeof changes)[];

function withOneChanged<Item>(random: Random, items: readonly Item[], change: (item: Item) => Item) {
  if (items.length === 0) return undefined;
  const at = randomBelow(random, items.length);
  return items.with(at, change(items[at] as Item));
}

function withOneFieldOf(random: Random, other: PolicySpec, spec: PolicySpec): PolicySpec {
  const field = pick(random, ["podSelector", "policyTypes", "ingress", "egress"] as const);
  const { [field]: _, ...rest } = spec;
  return field in other ? { ...rest, [field]: other[field] } : rest;
}

function pickFree(random: Random, pods: readonly PodObject[], places: readonly Place[]): Place | undefined {
  const taken = pods.flatMap(({ addresses }) => addresses);
  const free = places.filter((place) => !place.some((own) => taken.some((other) => isSameAddress(own, other))));
  return free.length === 0 ? undefined : pick(random, free);
}

function freeName(word: string, taken: readonly { readonly name: string }[]): string {
  let at = 0;
  while (taken.some(({ name }) => name === `${word}${at}`)) at++;
  return `${word}${at}`;
}
