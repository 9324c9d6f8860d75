/** The drawn clusters exercise NetworkPolicy: no answer is rare, and every field of the API decides something. */
import { describe, expect, it } from "vitest";
import type { PolicyObjects } from "../../api/policy-types.ts";
import { seededRandom } from "../../base/random.ts";
import { digitsOf } from "./digits.ts";
import { drawObjects, drawProbe } from "./draw.ts";
import { drawChange } from "./draw-change.ts";
import { withTiers } from "./draw-tiers.ts";
import { isAllowed, type Probe } from "./judge.ts";
import { without } from "./without.ts";

const size = { namespaces: 3, pods: 10, policies: 8 };
const seeds = Array.from({ length: 300 }, (_, seed) => seed);

/** 20 questions about each of 300 clusters, some of which have changed since they were drawn. */
const drawn: readonly { readonly objects: PolicyObjects; readonly probes: readonly Probe[] }[] = seeds.map((seed) => {
  const random = seededRandom(seed);
  let objects = drawObjects(random, size);
  for (let changes = 0; changes < seed % 5; changes++) objects = drawChange(random, objects);
  return { objects, probes: Array.from({ length: 20 }, () => drawProbe(random, objects)) };
});

describe("what is drawn", () => {
  it("is the same again from the same seed", () => {
    expect(drawObjects(seededRandom(7), size)).toEqual(drawObjects(seededRandom(7), size));
  });

  it("is allowed and forbidden, each at least a quarter", () => {
    const answers = drawn.flatMap(({ objects, probes }) => probes.map((probe) => isAllowed(objects, probe)));
    const allowed = answers.filter(Boolean).length / answers.length;
    expect(allowed).toBeGreaterThan(0.25);
    expect(allowed).toBeLessThan(0.75);
  });

  it.each(Object.entries(without))("is sometimes decided by %s", (_, takenAway) => {
    const decided = drawn.some(({ objects, probes }) =>
      probes.some((probe) => isAllowed(objects, probe) !== isAllowed(takenAway(objects, probe), probe)),
    );
    expect(decided).toBe(true);
  });

  it("is sometimes decided by a pod's way to itself: a twin of it would be refused", () => {
    const decided = drawn.some(({ objects, probes }) =>
      probes.some((probe) => {
        const pod = objects.pods.find(({ addresses }) => addresses.includes(probe.from));
        if (pod === undefined || probe.from !== probe.to) return false;
        const twin = { ...pod, addresses: ["192.0.2.200"] };
        return !isAllowed({ ...objects, pods: [...objects.pods, twin] }, { ...probe, from: "192.0.2.200" });
      }),
    );
    expect(decided).toBe(true);
  });

  it("stays a cluster while it changes: no name and no address twice, no pod without namespace", () => {
    const random = seededRandom(1);
    let objects = drawObjects(random, size);
    for (let change = 0; change < 300; change++) {
      objects = drawChange(random, objects);
      const addresses = objects.pods.flatMap((pod) => pod.addresses.map(digitsOf));
      const pods = objects.pods.map(({ name }) => name);
      const policies = objects.policies.map(({ metadata }) => metadata.name);
      for (const all of [addresses, pods, policies]) expect(new Set(all).size).toBe(all.length);
      const namespaces = objects.namespaces.map(({ name }) => name);
      expect(objects.pods.filter(({ namespace }) => !namespaces.includes(namespace))).toEqual([]);
    }
  });
});

describe("what is drawn with ClusterNetworkPolicies", () => {
  const random = seededRandom(0);
  const tiered = drawn.map(({ objects, probes }) => ({ objects: withTiers(random, objects), probes }));

  it.each([
    ["the Admin tier", /"Admin"/g, '"Baseline"'],
    ["priorities", /"priority":\d+/g, '"priority":0'],
    ["Pass", /"Pass"/g, '"Accept"'],
    ["nodes", /"nodes":\{/g, '"none":{'],
    ["networks", /"networks"/g, '"none"'],
    ["the nodes' addresses on the mesh", /"meshAddresses":\[.*?\]/g, '"meshAddresses":[]'],
    ["named ports", /"destinationNamedPort"/g, '"none"'],
    ["ranges of ports", /"range"/g, '"none"'],
  ])("is sometimes decided by %s", (_, feature, instead) => {
    const decided = tiered.some(({ objects, probes }) => {
      const changed = JSON.parse(JSON.stringify(objects).replace(feature, instead)) as PolicyObjects;
      return probes.some((probe) => isAllowed(objects, probe) !== isAllowed(changed, probe));
    });
    expect(decided).toBe(true);
  });
});
