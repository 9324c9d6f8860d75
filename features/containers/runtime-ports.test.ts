/** Decisions on the ports that Docker publishes, and on addresses that no record lists, from a snapshot built by hand. */
import { expect, test } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import type { IpFamily, Prefix } from "../../base/ip.ts";
import type { DialledConnection } from "../decision/connection.ts";
import { decide } from "../decision/decide.ts";
import { assumingEnforcement } from "../decision/enforcement.ts";
import { type ContainerInterface, interfaceFacts } from "../decision/interface-facts.ts";
import { type MeshModel, meshState } from "../decision/mesh.ts";
import { models } from "../decision/model.ts";
import { decidePorts } from "../decision/port-ranges.ts";
import { type HostFacts, Snapshot } from "../decision/snapshot.ts";
import { home, office } from "../testing/test-mesh.ts";
import { readRuntimePorts, runtimePortsContribution } from "./runtime-ports.ts";

const hostNamed = (key: PeerKey, name: string, networks?: readonly number[]) =>
  [key, { key, id: name, name, isReachable: true, networks, cluster: undefined }] as const;
const mesh: MeshModel = {
  self: home,
  isRouted: false,
  controlPort: 6783,
  ranges: ["10.32.0.0/12" as Prefix],
  hosts: new Map([hostNamed(home, "home"), hostNamed(office, "office", [0])]),
  networks: [],
  endpointAt: () => undefined,
  endpointsAt: () => [],
  interfacesOf: (endpoint) => [endpoint],
  hostAddressAt: () => undefined,
  addressesOf: () => [],
  isOwner: (host, address) => (host === office) === address.startsWith("10.40."),
};
const { model, readings = [] } = runtimePortsContribution(() => []);
const addresses = [
  { interface: "eth0", prefix: "2001:db8::1/64" as Prefix },
  { interface: "docker0", prefix: "fd00::1/64" as Prefix },
];
const base = assumingEnforcement(new Snapshot(() => undefined))
  .with(meshState, mesh)
  .with(models, model ? [model] : [])
  .withFacts(home, interfaceFacts, { addresses, containers: [] });
const visit = { from: { kind: "outside", host: home, address: "2001:db8::9" }, to: "2001:db8::1" } as const;

/** Returns a snapshot in which the host publishes these ports, all to port 80 of one container. */
function publishing(snapshot: Snapshot, host: PeerKey, ports: number[], natFamilies: IpFamily[] = ["IPv6"]) {
  const published = ports.map((hostPort) => ({ protocol: "TCP", hostAddress: "::", hostPort, port: 80 }) as const);
  const container = { id: "web", runtime: "docker", addresses: ["fd00::2"], published, natFamilies } as const;
  return snapshot.withFacts(host, readings[0]?.part as HostFacts<unknown>, readRuntimePorts([container], [], true));
}

test.each([
  ["the visitor with ip6tables", "IPv6", "2001:db8::9"],
  ["docker-proxy without ip6tables", "IPv4", "fd00::1"],
] as const)("the client that a container sees is %s", (_, family, source) => {
  const { packet } = decide(publishing(base, home, [8080], [family]), { ...visit, protocol: "tcp", port: 8080 });
  expect(packet).toMatchObject({ source, destination: "fd00::2", port: 80 });
});

test("only the ports of hosts on the path cost decisions, and too many ranges are refused", async () => {
  const many = Array.from({ length: 1_024 }, (_, at) => at + 1);
  let count = 0;
  const rangesIn = (snapshot: Snapshot) =>
    decidePorts(snapshot, visit, async (connection) => {
      count++;
      return decide(snapshot, connection);
    });
  const ranges = await rangesIn(publishing(publishing(base, home, [8080]), office, many));
  expect(ranges.flatMap(({ protocol, lastPort }) => (protocol === "tcp" ? lastPort : []))).toEqual([
    8079, 8080, 65_535,
  ]);
  expect(count).toBeLessThan(20);
  await expect(rangesIn(publishing(base, home, many))).rejects.toThrow("Specify a port");
});

test.each([
  ["cut off at an address of its own", "10.40.0.5", { isClosed: true }, "labels_unknown"],
  ["cut off at another host's address", "10.32.0.5", { isClosed: true }, "no_receiver"],
  ["allowed a whole network", "10.40.0.5", { addresses: [], allowed: ["10.40.0.0/24"] }, "host_facts"],
])("a confined host reports a container that is %s", (_, to, fields, reason) => {
  const container = { network: 0, addresses: [`${to}/12`], allowed: [], ...fields } as unknown as ContainerInterface;
  const snapshot = base.withFacts(office, interfaceFacts, { addresses: [], containers: [container] });
  const connection: DialledConnection = { from: { kind: "host", host: home }, to, protocol: "icmp", port: undefined };
  expect(decide(snapshot, connection)).toMatchObject({ reason });
});

test("without a host's facts, its IPv6 address on the mesh is not taken for granted", () => {
  const held = (host: PeerKey) => ({ host, network: 0, address: host === home ? "fd77::1" : "fd77::2" });
  const snapshot = base.with(meshState, {
    ...mesh,
    ranges: ["fd77::/48" as Prefix],
    hostAddressAt: (address) => [held(home), held(office)].find((own) => own.address === address),
    addressesOf: (host) => [held(host)],
  });
  const connection: DialledConnection = {
    from: { kind: "host", host: office },
    to: "fd77::1",
    protocol: "icmp",
    port: undefined,
  };
  expect(decide(snapshot, connection)).toMatchObject({
    verdict: "unknown",
    sentence: expect.stringMatching(/office .* its addresses/),
  });
});
