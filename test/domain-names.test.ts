/** A rule with domainNames means the same as one with the addresses that its subject has got, for verdicts and in the kernel. Needs root. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { ClusterPolicyObject } from "../api/policy-types.ts";
import { matchesDomain } from "../base/domain-pattern.ts";
import type { Ip } from "../base/ip.ts";
import { Compiler } from "../features/policy/compiler/compile.ts";
import { PolicyEnforcement } from "../features/policy/enforcement.ts";
import { policyTables } from "../features/policy/listing.ts";
import type { NamedAddress } from "../features/policy/objects/cluster.ts";
import { type NumberedIp, readIp } from "../features/policy/objects/ip.ts";
import { readManifest } from "../features/policy/objects/manifest.ts";
import { Objects } from "../features/policy/objects/objects.ts";
import { decisionOn, relationOf } from "../features/policy/verdict.ts";
import { type Packet, packetBench } from "../host/testing/packet-bench.ts";
import { clusterPolicy } from "./lab/support/container-lab.ts";

const clients = { a: ["10.32.0.2", "fd00::2"], b: ["10.32.0.3", "fd00::3"] };
const servers = ["203.0.113.7", "203.0.113.8", "2001:db8::7"];
const services = [
  ["udp", 80],
  ["udp", 81],
  ["tcp", 80],
  ["icmp", 0],
] as const;
const asNetwork = (address: string) => `${address}/${address.includes(":") ? 128 : 32}`;
const none = { namespaces: [], pods: [], policies: [] };

const byName = fc.record({ domainNames: fc.subarray(["api.example.com", "*.example.org"], { minLength: 1 }) });
const byAddress = fc.record({
  networks: fc.subarray([...servers.map(asNetwork), "0.0.0.0/0", "::/0"], { minLength: 1 }),
});
const ports = [
  { udp: { destinationPort: { number: 80 } } },
  { udp: { destinationPort: { range: { start: 81, end: 90 } } } },
  { tcp: { destinationPort: { number: 80 } } },
];
const protocols = fc.option(fc.subarray(ports, { minLength: 1 }), { nil: undefined });
const anyRule = fc.oneof(
  fc.record({ action: fc.constant("Accept"), to: fc.oneof(fc.tuple(byName), fc.tuple(byName, byAddress)), protocols }),
  fc.record({ action: fc.constantFrom("Accept", "Deny", "Pass"), to: fc.tuple(byAddress), protocols }),
);
const someRules = fc.array(anyRule, { maxLength: 4 });
const got = fc.array(
  fc.record({
    name: fc.constantFrom("api.example.com", "www.example.org", "example.org"),
    address: fc.constantFrom(...(servers as Ip[])),
  }),
  { maxLength: 4 },
);
const denyAll = { action: "Deny", to: [{ networks: ["0.0.0.0/0", "::/0"] }] };

function objectsOf(source: "mesh" | "kubernetes" = "mesh"): Objects {
  const objects = new Objects(source, () => []);
  const pods = Object.entries(clients).map(([name, addresses]) => ({
    uid: name,
    name,
    namespace: "ci",
    labels: {},
    addresses,
    ports: [],
  }));
  objects.replace({ ...none, namespaces: [{ name: "ci", labels: {} }], pods });
  objects.place(new Map(Object.entries(clients)));
  return objects;
}

function setRules(objects: Objects, admin: readonly object[], baseline: readonly object[]) {
  const manifests = [
    clusterPolicy("first", { egress: admin }),
    clusterPolicy("last", { tier: "Baseline", egress: [...baseline, denyAll] }),
  ];
  const clusterPolicies = JSON.parse(JSON.stringify(manifests)) as ClusterPolicyObject[];
  return objects.change({ set: { ...none, clusterPolicies }, removed: none });
}

/** The rule for one client, without names. */
function withAddresses(rule: { readonly to: readonly object[] }, resolved: readonly NamedAddress[]) {
  const to = rule.to.map((peer) => {
    if (!("domainNames" in peer)) return peer;
    const named = resolved.filter(({ name }) =>
      (peer.domainNames as string[]).some((pattern) => matchesDomain(pattern, name)),
    );
    return { networks: ["192.0.2.0/32", ...named.map(({ address }) => asNetwork(address))] };
  });
  return { ...rule, to };
}

function passes(objects: Objects, { source, target, protocol, port = 0 }: Packet): boolean {
  const ends = { from: readIp(source) as NumberedIp, to: readIp(target) as NumberedIp };
  const service = protocol === "icmp" ? undefined : ({ protocol: protocol === "tcp" ? "TCP" : "UDP", port } as const);
  return decisionOn(relationOf(objects, ends, []), service).verdict !== "denied";
}

test("for random rules and responses", async () => {
  await using bench = await packetBench({
    links: { pods: { bridge: "weave", machines: Object.values(clients).flat() }, eth0: { machines: servers } },
    addresses: { weave: ["10.32.0.1/24", "fd00::1/64"], eth0: ["203.0.113.1/24", "2001:db8::1/64"] },
    script: "",
  });
  // The same compiler and table for all cases, as in a router.
  const [objects, compiler, enforcement] = [
    objectsOf(),
    new Compiler(),
    new PolicyEnforcement(policyTables.mesh, bench.host.path),
  ];
  const responses = fc.array(fc.record({ a: got, b: got }), { minLength: 2, maxLength: 2 });
  const property = fc.property(someRules, someRules, responses, async (admin, baseline, steps) => {
    expect(setRules(objects, admin, baseline)).toEqual([]);
    for (const step of steps) {
      const names = ["a", "b"] as const;
      objects.resolved = new Map(
        names.flatMap((name) => clients[name].map((address) => [address, step[name]] as const)),
      );
      await enforcement.enforce(compiler.compile(objects).rules);
      const trials = names.flatMap((name) => {
        const reference = objectsOf();
        setRules(
          reference,
          admin.map((rule) => withAddresses(rule, step[name])),
          baseline.map((rule) => withAddresses(rule, step[name])),
        );
        return servers.flatMap((target) =>
          services.map(([protocol, port]) => {
            const packet = {
              from: "pods",
              source: clients[name][Number(target.includes(":"))] ?? "",
              target,
              protocol,
              port,
              type: target.includes(":") ? 128 : 8,
            };
            expect(passes(objects, packet)).toBe(passes(reference, packet));
            return {
              name: JSON.stringify(packet),
              packets: [packet],
              fate: passes(reference, packet) ? "eth0" : "dropped",
            };
          }),
        );
      });
      expect(await bench.failures(trials)).toEqual([]);
    }
  });
  await fc.assert(property, { numRuns: 40 });
});

test("only its exact name permits a container of the mesh, even if another rule lists that name", () => {
  const replica = { name: "db.mesh.example.org", address: "10.32.0.9" as Ip, isInMesh: true };
  const [client = ""] = clients.a;
  const outcomes = [replica.name, "*.example.org"].map((pattern) => {
    const objects = objectsOf();
    setRules(objects, [{ action: "Accept", to: [{ domainNames: [pattern] }] }], []);
    objects.resolved = new Map([[client, [replica]]]);
    return passes(objects, { from: "pods", source: client, target: replica.address, protocol: "tcp", port: 80 });
  });
  expect(outcomes).toEqual([true, false]);
});

test("a cluster refuses domainNames, and so does any other action than Accept", () => {
  const rule = { action: "Accept", to: [{ domainNames: ["example.com"] }] };
  expect(setRules(objectsOf("kubernetes"), [rule], [])).toMatchObject([
    { reason: expect.stringContaining("not supported in a cluster") },
  ]);
  const read = (...egress: object[]) => readManifest(clusterPolicy("p", { egress }));
  expect(() => read(rule, { ...rule, to: [{ domainNames: ["example.org"] }] }, denyAll)).not.toThrow();
  expect(() => read(denyAll, rule)).toThrow("has no effect");
  expect(() => read({ ...rule, action: "Deny" })).toThrow("only an Accept rule");
  for (const name of ["db", "*.com", "https://example.com"])
    expect(() => read({ ...rule, to: [{ domainNames: [name] }] })).toThrow("such as api.example.com");
});
