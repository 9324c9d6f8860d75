/**
 * Draws clusters with policies, and questions about them: small worlds in which most selectors, blocks and ranges of
 * ports separate some pods from others.
 *
 * By default pods have addresses outside the lab. A lab passes the addresses of its containers: pods are drawn onto
 * some of them, and the others are outside.
 */
import type { NamedPort, NamespaceObject, PodObject, PolicyObject, PolicyObjects } from "../../api/policy-types.ts";
import { type Random, shuffled } from "../../base/random.ts";
import { chance, pick } from "../simulation/draw.ts";
import { digitsOf } from "./digits.ts";
import { addressOf, endsOf } from "./draw-block.ts";
import { drawLabels } from "./draw-labels.ts";
import { drawPolicySpec, drawProtocol, portNames, ports } from "./draw-policy.ts";
import type { Probe } from "./judge.ts";

export interface ClusterSize {
  readonly namespaces: number;
  /** At most as many as places. */
  readonly pods: number;
  readonly policies: number;
}

/** Where a pod can be: an address of each family. */
export type Place = readonly [ipv4: string, ipv6: string];

/** Around the end of a /24, so that small blocks part neighbours. */
const somePlaces: readonly Place[] = Array.from({ length: 1_000 }, (_, at) => {
  const low = 250 + at;
  return [`10.32.${low >> 8}.${low & 255}`, `fd00::a20:${low.toString(16)}`];
});

/** As many are free as have a pod. */
export function placesFor(pods: number): readonly Place[] {
  return somePlaces.slice(0, 2 * pods + 1);
}

export function drawObjects(random: Random, size: ClusterSize, places = placesFor(size.pods)): PolicyObjects {
  const namespaces = Array.from({ length: size.namespaces }, (_, at) => drawNamespace(random, `n${at}`));
  const taken = shuffled(random, places).slice(0, size.pods);
  const pods = taken.map((place, at) => drawPod(random, `pod${at}`, namespaces, place));
  const policies = Array.from({ length: size.policies }, (_, at) =>
    drawPolicy(random, `policy${at}`, namespaces, places),
  );
  return { namespaces, pods, policies };
}

export function drawNamespace(random: Random, name: string): NamespaceObject {
  return { name, labels: { ...drawLabels(random), "kubernetes.io/metadata.name": name } };
}

export function drawPod(random: Random, name: string, namespaces: readonly NamespaceObject[], place: Place): PodObject {
  return {
    namespace: pick(random, namespaces).name,
    name,
    uid: random.uint32().toString(16),
    labels: drawLabels(random),
    addresses: chance(random, 0.05) ? [] : drawAddresses(random, place),
    ports: drawNamedPorts(random),
  };
}

/** Mostly of both families. */
export function drawAddresses(random: Random, [ipv4, ipv6]: Place): readonly string[] {
  const spelled = chance(random, 0.1) ? ipv6.toUpperCase().replace("::", ":0::") : ipv6;
  return pick(random, [[ipv4, spelled], [ipv4, spelled], [ipv4], [spelled]]);
}

/** Another pod has another port of the same name. */
function drawNamedPorts(random: Random): readonly NamedPort[] {
  return portNames
    .filter(() => chance(random, 0.7))
    .map((name) => ({ name, protocol: drawProtocol(random), port: pick(random, ports) }));
}

export function drawPolicy(
  random: Random,
  name: string,
  namespaces: readonly NamespaceObject[],
  places: readonly Place[],
): PolicyObject {
  return {
    metadata: { namespace: pick(random, namespaces).name, name },
    spec: drawPolicySpec(random, places.flat()),
  };
}

/**
 * From or to a pod. The other end is a pod too, or one of `others`; by default these are the addresses at the ends of
 * the policies' blocks, and those of nodes.
 */
export function drawProbe(random: Random, objects: PolicyObjects, others = atEndsOfBlocks(objects)): Probe {
  const ends = objects.pods.flatMap(({ addresses, ports }) =>
    addresses.map((address) => ({ address: addressOf(digitsOf(address)), ports })),
  );
  const outside = others.map((address) => ({ address, ports: [] }));
  const one = pick(random, ends.length > 0 ? ends : outside);
  const reachable = (chance(random, 0.7) ? ends : outside).filter(({ address }) => isSameFamily(address, one.address));
  const other = pick(random, reachable.length > 0 ? reachable : [one]);
  const [from, to] = chance(random, 0.5) ? [one, other] : [other, one];
  const { protocol, port } =
    to.ports.length > 0 && chance(random, 0.4)
      ? pick(random, to.ports)
      : { protocol: drawProtocol(random), port: pick(random, ports) };
  return { from: from.address, to: to.address, protocol, port };
}

function isSameFamily(one: string, other: string): boolean {
  return one.includes(":") === other.includes(":");
}

function atEndsOfBlocks({ policies, nodes = [] }: PolicyObjects): readonly string[] {
  const rules = policies.flatMap(({ spec }) => [
    ...(spec.ingress ?? []).map(({ from = [] }) => from),
    ...(spec.egress ?? []).map(({ to = [] }) => to),
  ]);
  const blocks = rules.flat().flatMap(({ ipBlock }) => (ipBlock ? [ipBlock.cidr, ...(ipBlock.except ?? [])] : []));
  return [
    "192.0.2.1",
    "2001:db8::1",
    // In the pods' ranges.
    "10.32.255.1",
    "fd00::a20:ff01",
    ...blocks.flatMap(endsOf),
    ...nodes.flatMap(({ addresses, meshAddresses }) => [...addresses, ...meshAddresses]),
  ];
}
