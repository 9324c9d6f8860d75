/** Reads the objects that the Kubernetes agent sends. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { PolicyObjectsRequest } from "../../../api/policy.ts";
import { readRequest } from "../../../api/server/request.ts";
import { Objects } from "./objects.ts";
import { readObjects } from "./read-objects.ts";
import { nearSaid, nearSpec } from "./testing/near-policy.ts";

const pod = { namespace: "shop", name: "db-0", uid: "1", labels: {}, addresses: ["10.32.0.1"], ports: [] };
const port = { name: "http", protocol: "TCP", port: 80 };

test("an object that cannot be read costs itself alone, and is named with the reason", () => {
  const pods = [
    { ...pod, ports: [port] },
    { ...pod, name: "db-1", ports: [{ ...port, more: 1 }] },
    { ...pod, name: "db-2", addresses: Array(101).fill("10.32.0.1") },
    { ...pod, name: "db-3", labels: { app: "x y" } },
    7,
  ];
  const { objects, refused } = readObjects({ namespaces: [{ name: "shop", labels: {} }], pods, policies: [] });
  expect(objects.pods).toEqual([pods[0]]);
  expect(refused.map(({ name, reason }) => `${name}: ${reason}`)).toEqual([
    'shop/db-1: ports[0]: unknown field "more"',
    "shop/db-2: addresses: has 101 items, but the maximum is 100",
    expect.stringMatching(/^shop\/db-3: labels\["app"\]: must be a label value.*, not "x y"$/),
    ": the object: must be an object, not 7",
  ]);
});

test("a request without a list is refused as a whole: it would take all objects away", () => {
  expect(() => readRequest(PolicyObjectsRequest, { namespaces: [], pods: [] })).toThrow("policies is missing");
});

test("whatever is handed in, it is read", async () => {
  const metadata = fc.record({ namespace: fc.constantFrom("shop", "a b"), name: fc.constantFrom("p", "") });
  const policies = fc.array(fc.oneof(fc.record({ metadata, spec: nearSpec }), fc.jsonValue()));
  await fc.assert(
    fc.property(fc.record({ namespaces: fc.array(nearSaid), pods: fc.array(nearSaid), policies }), (value) => {
      new Objects("kubernetes", () => []).replace(readObjects(value).objects);
    }),
  );
});

test("no number of labels hides a pod, a namespace or a node from Deny rules", () => {
  const labels = Object.fromEntries(Array.from({ length: 5_000 }, (_, at) => [`l${at}`, ""]));
  const { refused } = readObjects({
    namespaces: [{ name: "shop", labels }],
    pods: [{ namespace: "shop", name: "web", uid: "u", labels, addresses: [], ports: [] }],
    policies: [],
    nodes: [{ name: "n", labels, addresses: [], meshAddresses: [] }],
  });
  expect(refused).toEqual([]);
});
