/** Docker's published ports as the map lists them. */
import { expect, test } from "vitest";
import type { EndpointRow } from "../../features/containers/endpoint-row.ts";
import { publishedPorts } from "./published-ports.ts";

test("a range is one entry, for both IP families and all interfaces of its container", () => {
  const portOf = (hostAddress: string, hostPort: number, port: number) => ({
    protocol: "UDP",
    hostAddress,
    hostPort,
    port,
  });
  const range = ["0.0.0.0", "::"].flatMap((address) => [0, 1, 2].map((at) => portOf(address, 9_000 + at, 70 + at)));
  const published = [...range, portOf("::", 9_004, 74), portOf("127.0.0.1", 9_003, 73)];
  const row = { containerId: "c", name: "game", addresses: [], ipv6: [], published } as unknown as EndpointRow;
  const listed = publishedPorts([row, row], [{ name: "web", hostPorts: "443/tcp", ports: "80/tcp" }]);
  expect(listed.map(({ address, hostPorts, name, ports }) => [address, hostPorts, name, ports])).toEqual([
    [null, "443/tcp", "web", "80/tcp"],
    [null, "9000-9002/udp", "game", "70-72/udp"],
    ["127.0.0.1", "9003/udp", "game", "73/udp"],
    [null, "9004/udp", "game", "74/udp"],
  ]);
});
