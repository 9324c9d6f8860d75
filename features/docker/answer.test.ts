/** Requests of Docker that are refused or may be repeated. Real Docker is in test/lab/docker.test.ts. */
import { expect, test } from "vitest";
import { type Cidr, parseCidr } from "../../base/address.ts";
import type { AddressOwner } from "../containers/owners.ts";
import { answerDocker } from "./answer.ts";
import type { DockerOverlay } from "./network-names.ts";

const range = parseCidr("10.32.0.0/12") as Cidr;
const signal = new AbortController().signal;

/** With the addresses that the test's Docker holds, and nothing else. */
function overlayWith(held: { owner: AddressOwner; addresses: readonly Cidr[] }[], isRouted = false): DockerOverlay {
  return {
    range: () => range,
    subnet: () => range,
    isRouted: () => isRouted,
    held: () => held,
    allocate: async (owner: AddressOwner) => {
      const ipv4 = { address: range.address + held.length + 1, prefixLength: 12 };
      held.push({ owner, addresses: [ipv4] });
      return { ipv4, ipv6: undefined };
    },
    release: async (owner: AddressOwner) =>
      void held.splice(
        held.findIndex((one) => one.owner === owner),
        1,
      ),
    attachments: async () => [],
  } as unknown as DockerOverlay;
}

const networkWith = (pool: string, multicast: string) => ({
  IPv4Data: [{ AddressSpace: "weave", Pool: pool }],
  Options: { "com.docker.network.generic": { "works.weave.multicast": multicast } },
});

test("multicast is an option where it is on anyway", async () => {
  const request = networkWith("10.32.0.0/12", "true");
  expect(await answerDocker("NetworkDriver.CreateNetwork", request, overlayWith([]), signal)).toEqual({});
});

test.each([
  ["IpamDriver.RequestPool", { V6: true }, /--ipv6/],
  ["IpamDriver.RequestPool", { Pool: "10.33.0.0/16", SubPool: "10.33.1.0/24" }, /--ip-range/],
  ["IpamDriver.RequestPool", { Pool: "10.0.0.0/8" }, /addresses of 10\.32\.0\.0\/12/],
  ["IpamDriver.RequestPool", { Pool: 7 }, /Pool must be a text, not 7/],
  ["IpamDriver.RequestAddress", { PoolID: "none" }, /PoolID/],
  ["NetworkDriver.CreateNetwork", { IPv4Data: [{ AddressSpace: "LocalDefault" }] }, /-d weave --ipam-driver null NAME/],
  ["IpamDriver.RequestPool", {}, /needs --subnet.*--ipam-driver null/],
  ["NetworkDriver.CreateNetwork", networkWith("10.32.0.0/12", "false"), /--opt/],
  ["NetworkDriver.CreateEndpoint", { Interface: { Address: "10.32.0.9/12" } }, /not asked for/],
  ["NetworkDriver.Join", { EndpointID: "gone" }, /endpoint gone/],
])("%s %j is refused", async (call, request, reason) => {
  const answer = await answerDocker(call, request, overlayWith([]), signal);
  expect(answer).toMatchObject({ Err: expect.stringMatching(reason), Error: expect.stringMatching(reason) });
});

test("a mesh that routes has no segment for Docker's network", async () => {
  const answer = await answerDocker("NetworkDriver.CreateNetwork", {}, overlayWith([], true), signal);
  expect(answer).toMatchObject({ Err: expect.stringContaining("weave attach") });
});

test("an address goes back once, and only one that Docker was given", async () => {
  const others = {
    owner: { container: "c", interface: "ethwe" },
    addresses: [{ address: range.address + 9, prefixLength: 12 }],
  };
  const held = [others];
  const overlay = overlayWith(held);
  const given = await answerDocker("IpamDriver.RequestAddress", { PoolID: "10.32.0.0/12" }, overlay, signal);
  expect(given).toMatchObject({ Address: "10.32.0.2/12" });
  for (const Address of ["10.32.0.2", "10.32.0.2", "10.32.0.9"])
    expect(await answerDocker("IpamDriver.ReleaseAddress", { Address }, overlay, signal)).toEqual({});
  expect(held).toEqual([others]);
});

test("requests that Docker's protocol does not have are refused", async () => {
  expect(await answerDocker("toString", {}, overlayWith([]), signal)).toBeUndefined();
});
