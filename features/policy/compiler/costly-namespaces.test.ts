/** One namespace's policies cannot keep the compiler from enforcing those of others. */
import { expect, test } from "vitest";
import type { IngressRule, PolicyObject } from "../../../api/policy-types.ts";
import { recordTag } from "../../../host/containers/attachment.ts";
import { Objects } from "../objects/objects.ts";
import { readObjects } from "../objects/read-objects.ts";
import { counterOf } from "./classes.ts";
import { Compiler } from "./compile.ts";
import { wholeOf } from "./rule-set.ts";
import { byDefault } from "./tiers.ts";

const times = <Item>(length: number, make: (at: number) => Item) => Array.from({ length }, (_, at) => make(at));
const block = (at: number) => ({ ipBlock: { cidr: `11.0.${at >> 8}.${at & 255}/32` } });
const policy = (namespace: string, ingress: readonly IngressRule[]): PolicyObject => ({
  metadata: { namespace, name: "in" },
  spec: { podSelector: {}, ingress },
});
const none = { namespaces: [], pods: [], policies: [] };

function host() {
  const pods = ["bank", "evil"].map((namespace, at) => {
    return { namespace, name: "p", uid: namespace, labels: {}, addresses: [`10.32.0.${at + 1}`], ports: [] };
  });
  const [objects, compiler] = [new Objects("kubernetes", () => []), new Compiler()];
  // This block contains all of the other namespace's blocks, so their classes concern this namespace too.
  objects.replace({ ...none, pods, policies: [policy("bank", [{ from: [{ ipBlock: { cidr: "11.0.0.0/8" } }] }])] });
  objects.place(new Map(pods.map(({ uid, addresses }) => [recordTag(uid), addresses])));
  return (ingress: readonly IngressRule[]) => {
    objects.change({ set: { ...none, policies: [policy("evil", ingress)] }, removed: none });
    const { cut, closed, rules } = compiler.compile(objects);
    const { chains } = wholeOf(rules.values());
    const allowing = ["bank", "evil"].filter((name) =>
      chains.has(counterOf({ ...byDefault, id: `${name}/in ingress 1` })),
    );
    return { cut, closed: [...closed], allowing };
  };
}

const closed = ["10.32.0.1", "10.32.0.2"];

test.each<[string, () => readonly IngressRule[]]>([
  [
    "many ports for each class of peers",
    () => [
      { ports: times(3_000, (at) => ({ port: 1 + 2 * at })) },
      ...times(100, (at) => ({ from: [block(at)], ports: [{ port: 2 + 2 * at }] })),
    ],
  ],
  [
    "a class for each address",
    () => times(11, (bit) => ({ from: times(2_048, (at) => ((at >> bit) & 1 ? [block(at)] : [])).flat() })),
  ],
  [
    "many rules for each interval",
    () => [
      ...times(390, () => ({ from: [{ ipBlock: { cidr: "11.0.0.0/8" } }] })),
      { from: times(3_000, (at) => block(2 * at)) },
    ],
  ],
])("a namespace with %s loses its own rules, until it has fewer", { timeout: 120_000 }, (_, hostile) => {
  const compileWith = host();
  expect(compileWith(hostile())).toEqual({ cut: ["evil/p"], closed, allowing: ["bank"] });
  expect(compileWith([{ from: [block(1)] }])).toEqual({ cut: [], closed, allowing: ["bank", "evil"] });
});

test("a long list of blocks beside hundreds of rules is within the limit", { timeout: 120_000 }, () => {
  const rules = times(390, (at) => ({ from: [block(50_000 + at)], ports: [{ port: 1 + at }] }));
  const list = { from: times(20_000, (at) => block(2 * at)), ports: [{ port: 443 }] };
  expect(host()([list, ...rules]).cut).toEqual([]);
});

test("a pod cannot multiply the ports of other namespaces' rules by repeating a port's name", () => {
  const refusedWith = (count: number) => {
    const ports = times(count, (at) => ({ name: "http", protocol: "TCP", port: 1 + at }));
    return readObjects({ pods: [{ namespace: "evil", name: "p", uid: "p", labels: {}, ports }] }).refused;
  };
  expect(refusedWith(16)).toEqual([]);
  expect(refusedWith(17)).toMatchObject([{ reason: expect.stringContaining("16 ports with the same name") }]);
});
