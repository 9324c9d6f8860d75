/** A node is one and the same for policies, by whichever of its addresses a block names it. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { PeerObject, PolicyObject } from "../api/policy-types.ts";
import { ClusterState } from "./cluster-state.ts";
import { NodeBlocks } from "./node-blocks.ts";
import { meshAddresses, type NodeAddresses, Nodes } from "./nodes.ts";
import { keepPolicy } from "./policy-objects.ts";

const metadata = { namespace: "shop", name: "db" };
const letting = (from: readonly PeerObject[]): PolicyObject => ({ metadata, spec: { ingress: [{ from }] } });
const withNodes = (policy: PolicyObject, nodes: readonly NodeAddresses[]) => new NodeBlocks(nodes).extend(policy);
const peersOf = ({ spec }: PolicyObject) => spec.ingress?.[0]?.from ?? [];
const block = (cidr: string, ...except: string[]): PeerObject => ({
  ipBlock: { cidr, ...(except.length > 0 && { except }) },
});

/** A part of 10.0.0.0/28: its first address, and its number of host bits. */
type Part = readonly [first: number, bits: number];
const somePart = fc
  .tuple(fc.integer({ min: 0, max: 15 }), fc.integer({ min: 0, max: 4 }))
  .map(([at, bits]): Part => [(at >> bits) << bits, bits]);
const holds = ([first, bits]: Part, at: number) => at >> bits === first >> bits;
const textOf = ([first, bits]: Part) => `10.0.0.${first}/${32 - bits}`;
const partOf = (text: string): Part => {
  const [address = "", length = ""] = text.split("/");
  return [Number(address.split(".")[3]), 32 - Number(length)];
};

describe("a block", () => {
  it("matches a node's address on the mesh exactly when it matches the node, and all else as before", async () => {
    const someNodes = fc.uniqueArray(fc.integer({ min: 0, max: 15 }), { minLength: 4, maxLength: 4 });
    await fc.assert(
      fc.property(somePart, fc.array(somePart, { maxLength: 2 }), someNodes, (cidr, except, [a, b, c, d]) => {
        const nodes = [
          [a, b],
          [c, d],
        ] as [number, number][];
        const given = letting([block(textOf(cidr), ...except.map(textOf))]);
        const known = nodes.map((pair) => {
          const [underlay, mesh] = pair.map((at) => `10.0.0.${at}`);
          return { underlay: [underlay as string], mesh: [mesh as string] };
        });
        const peers = peersOf(withNodes(given, known));
        for (let at = 0; at < 16; at++) {
          const found = peers.some(
            ({ ipBlock }) =>
              holds(partOf(ipBlock?.cidr ?? ""), at) && !ipBlock?.except?.some((one) => holds(partOf(one), at)),
          );
          // The policy matches a node by its address outside the mesh.
          const same = nodes.find(([, mesh]) => mesh === at) ?? [at];
          const expected =
            same.some((one) => holds(cidr, one)) && !same.some((one) => except.some((x) => holds(x, one)));
          expect(found).toBe(expected);
        }
      }),
    );
  });

  it("of one family names the node in both", () => {
    const nodes = [{ underlay: ["192.0.2.1", "2001:db8::1"], mesh: ["10.44.0.0", "fd00::a2c:0"] }];
    const both = [block("10.44.0.0/32"), block("fd00::a2c:0/128")];
    expect(peersOf(withNodes(letting([block("192.0.2.0/24")]), nodes)).slice(1)).toEqual(both);
    expect(peersOf(withNodes(letting([block("2001:db8::/32")]), nodes)).slice(1)).toEqual(both);
  });

  it("that is not valid stays as it is, for the router to refuse", () => {
    const nodes = [{ underlay: ["192.0.2.1"], mesh: ["10.44.0.0"] }];
    for (const cidr of ["", "192.0.2.1", "192.0.2.0/33", "here/8"])
      expect(peersOf(withNodes(letting([block(cidr)]), nodes))).toEqual([block(cidr)]);
  });
});

it("a policy is news when a node that it names gets an address, and only then", () => {
  const nodes = new Nodes();
  const cluster = new ClusterState(nodes, () => {});
  const node = (name: string, underlay: string, mesh?: string) => ({
    metadata: { name, ...(mesh !== undefined && { annotations: { [meshAddresses]: mesh } }) },
    status: { addresses: [{ type: "InternalIP", address: underlay }] },
  });
  nodes.replace([node("a", "192.0.2.1")]);
  for (const kind of [cluster.namespaces, cluster.pods]) kind.replace([]);
  cluster.policies.replace([keepPolicy({ metadata, spec: letting([block("192.0.2.1/32")]).spec })]);
  const told = () => cluster.takeChanges().set.policies.map(peersOf);
  expect(told()).toEqual([[block("192.0.2.1/32")]]);
  nodes.set(node("a", "192.0.2.1", "10.44.0.0,no address"));
  expect(told()).toEqual([[block("192.0.2.1/32"), block("10.44.0.0/32")]]);
  nodes.set(node("b", "192.0.2.2", "10.40.0.0"));
  expect(told()).toEqual([]);
  nodes.remove(node("a", "192.0.2.1"));
  expect(told()).toEqual([[block("192.0.2.1/32")]]);
});
