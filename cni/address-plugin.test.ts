/** `weave-ipam` frees only the addresses that a call names, also where one name is the beginning of another. */
import { isDeepStrictEqual } from "node:util";
import { expect, test } from "vitest";
import type { ContainerOverlay } from "../features/containers/overlay.ts";
import type { AddressOwner } from "../features/containers/owners.ts";
import { answerAddresses } from "./address-plugin.ts";
import type { Invocation } from "./invocation.ts";

const attachments = ["la", "lan", "lan2"].flatMap((network) =>
  ["c", "c1"].flatMap((id) => ["eth", "eth0"].map((device) => `${network} ${id} ${device}`)),
);

test.each([
  ["DEL", undefined, ["lan c eth"]],
  ["GC", undefined, []],
  ["GC", [], ["lan c eth", "lan c eth0", "lan c1 eth", "lan c1 eth0"]],
  ["GC", [{ containerID: "c", ifname: "eth" }], ["lan c eth0", "lan c1 eth", "lan c1 eth0"]],
  ["GC", [{ containerID: "c1", ifname: "eth0" }], ["lan c eth", "lan c eth0", "lan c1 eth"]],
])("%s with the valid attachments %j frees %j, and no gateway", async (command, valid, expected) => {
  const subnet = { address: 0x0a20_0000, prefixLength: 12 };
  const held: { owner: AddressOwner; by: string }[] = [
    { owner: { container: "lan/c", interface: "eth" }, by: "Docker" },
  ];
  const freed: string[] = [];
  const call = (verb: string, attachment: string, config: object) => {
    const [network, containerId, device] = attachment.split(" ");
    const overlay = {
      subnet: () => subnet,
      networks: { hasIpv6: () => false },
      held: () => held,
      allocate: async (owner: AddressOwner) => ({
        ipv4: { ...subnet, address: subnet.address + held.push({ owner, by: attachment }) },
      }),
      release: async (owner: AddressOwner) =>
        freed.push(...held.filter((one) => isDeepStrictEqual(one.owner, owner)).map(({ by }) => by)),
    };
    const invocation = {
      command: verb,
      version: "1.1.0",
      network,
      containerId,
      interface: device,
      arguments: new Map(),
      config,
    };
    return answerAddresses(
      invocation as unknown as Invocation,
      overlay as unknown as ContainerOverlay,
      new AbortController().signal,
    );
  };
  for (const attachment of attachments) await call("ADD", attachment, { isGateway: true });
  await call(command, "lan c eth", valid ? { "cni.dev/valid-attachments": valid } : {});
  expect(freed).toEqual(expected);
});
