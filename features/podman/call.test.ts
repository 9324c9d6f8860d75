/** The reader of podman's calls, with calls as podman 5 writes them and with any value in any field. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { formatCidr, formatIpv4, subnetOf } from "../../base/address.ts";
import { WeaveError } from "../../base/error.ts";
import { inputOf, parsePodmanNetwork, setupOf, storedNetwork } from "./call.ts";

const id = "ab".repeat(32);
const network = {
  name: "mesh",
  driver: "weave",
  internal: false,
  dns_enabled: true,
  options: null,
  ipam_options: null,
  subnets: null,
  routes: null,
  network_dns_servers: null,
};
const options = { aliases: ["www", id.slice(0, 12)], interface_name: "eth0", static_ips: null, static_mac: null };
const call = { container_id: id, container_name: "web", port_mappings: null, network, network_options: options };

test("a stored network means what the user asked for, and podman assigns none of its addresses", async () => {
  const subnets = fc.record({ address: fc.nat(2 ** 32 - 1), prefixLength: fc.integer({ min: 1, max: 30 }) });
  await fc.assert(
    fc.property(fc.option(subnets.map(subnetOf)), fc.boolean(), fc.boolean(), (subnet, isInternal, hasDns) => {
      const given = subnet && [{ subnet: formatCidr(subnet) }];
      const asked = { ...network, internal: isInternal, dns_enabled: hasDns, subnets: given };
      const stored = storedNetwork(asked, { ...parsePodmanNetwork(asked), name: "db" });
      expect(stored).toMatchObject({ name: "mesh", driver: "weave", subnets: [] });
      expect(parsePodmanNetwork(stored)).toEqual({
        name: "db",
        subnet: subnet ?? undefined,
        isInternal,
        hasIpv6: false,
        hasDns,
      });
    }),
  );
});

test("--ip-range is stored if it is a CIDR block within the subnet", () => {
  const withRange = (first: string, last: string) =>
    parsePodmanNetwork({
      ...network,
      subnets: [{ subnet: "10.35.0.0/16", lease_range: { start_ip: first, end_ip: last } }],
    });
  const { ipRange } = parsePodmanNetwork(storedNetwork(network, withRange("10.35.1.1", "10.35.1.127")));
  expect(ipRange && formatCidr(ipRange)).toBe("10.35.1.0/25");
  expect(() => withRange("10.35.1.1", "10.35.1.100")).toThrow("--ip-range");
  expect(() => withRange("10.35.1.1", "10.35.1.1")).toThrow("--ip-range");
  expect(() => withRange("10.36.1.1", "10.36.1.127")).toThrow("--ip-range");
});

test("any value in any field is read into known fields, or refused in a few words", async () => {
  const value = fc.oneof(fc.jsonValue(), fc.string({ minLength: 300, maxLength: 400 }), fc.array(fc.ipV4()));
  const changed = (fields: object) =>
    fc.dictionary(fc.constantFrom(...Object.keys(fields)), value, { maxKeys: 1 }).map((one) => ({ ...fields, ...one }));
  const calls = fc.oneof(
    changed(call),
    changed(network).map((one) => ({ ...call, network: one })),
    changed(options).map((one) => ({ ...call, network_options: one })),
  );
  const outcomeOf = (text: string) => {
    try {
      return setupOf(inputOf(text));
    } catch (error) {
      if (error instanceof WeaveError) return error;
      throw error;
    }
  };
  const texts = fc.oneof({ arbitrary: calls.map((one) => JSON.stringify(one)), weight: 9 }, fc.json(), fc.string());
  await fc.assert(
    fc.property(texts, (text) => {
      const outcome = outcomeOf(text);
      if (outcome instanceof WeaveError) return outcome.message.length < 600;
      const { owner, names, ipv4, mac } = outcome;
      expect(owner).toEqual({ container: id, interface: expect.stringMatching(/^[^\s/]{1,15}$/) });
      expect(mac).toBeUndefined();
      return names.every((name) => /^.{1,253}$/s.test(name)) && ipv4.every((one) => text.includes(formatIpv4(one)));
    }),
    { numRuns: 500 },
  );
});

test.for([
  ["--gateway", { subnets: [{ subnet: "10.35.0.0/16", gateway: "10.35.0.1" }] }],
  ["--ip-range", { subnets: [{ subnet: "10.35.0.0/16", lease_range: { start_ip: "10.35.0.9" } }] }],
  ["more than one --subnet", { subnets: [{ subnet: "10.35.0.0/16" }, { subnet: "10.36.0.0/16" }] }],
  ["IPv4 subnet", { subnets: [{ subnet: "fd00::/64" }] }],
  ["--route", { routes: [{ destination: "192.0.2.0/24", gateway: "10.32.0.1" }] }],
  ["--dns", { network_dns_servers: ["192.0.2.53"] }],
  ["--ipam-driver", { ipam_options: { driver: "dhcp" } }],
  ['--opt "vlan"', { options: { vlan: "7" } }],
] as const)("a network is refused: %s", ([said, fields]) => {
  expect(() => parsePodmanNetwork({ ...network, ...fields })).toThrow(said);
});
