/** What anti-spoofing declares when a port's name or an address is used a second time. spoof.test.ts sends packets. */
import { expect, test } from "vitest";
import { type Cidr, parseAddressWithPrefix } from "../../base/address.ts";
import type { EgressInterface } from "../containers/attachment.ts";
import type { KernelState } from "../kernel/state.ts";
import { AntiSpoofing, type PortIdentity } from "./spoof.ts";

function declaring() {
  const kernel = { state: {} as KernelState, gatePorts: [] as readonly string[] };
  const spoofing = new AntiSpoofing({
    netns: undefined,
    set: async (_owner: string, state: KernelState) => void Object.assign(kernel, { state }),
    gate: { update: async (gatePorts: readonly string[]) => void Object.assign(kernel, { gatePorts }) },
  } as never);
  return { kernel, spoofing };
}

const identity = (number: number, allowed: readonly string[] = []): PortIdentity => ({
  mac: `02:00:00:00:00:0${number}`,
  addresses: [parseAddressWithPrefix(`10.32.0.${number}/12`) as Cidr],
  ipv6: [`fd00::${number}`],
  allowed,
});
const privileged = identity(1, ["192.168.5.0/24", "fd07::/64", "02:00:00:00:00:09"]);

/** Returns what a new router declares for these ports alone. */
async function freshState(ports: Record<string, PortIdentity>, egress: readonly EgressInterface[] = []) {
  const { kernel, spoofing } = declaring();
  await spoofing.restorePorts(new Map(Object.entries(ports)), egress);
  return kernel.state;
}

test("a port whose name is reused keeps none of its predecessor's addresses", async () => {
  const { kernel, spoofing } = declaring();
  for (const next of [privileged, identity(2), privileged, identity(1)]) {
    await spoofing.allowPort("vethwe1", next);
    expect(kernel.state).toEqual(await freshState({ vethwe1: next }));
  }
  expect(kernel.state).not.toEqual(await freshState({ vethwe1: privileged }));
});

test("an address that moves to another port stays there when the old port is forgotten, twice", async () => {
  const { kernel, spoofing } = declaring();
  await spoofing.allowPort("vethwe1", privileged);
  await spoofing.allowPort("vethwe2", identity(1));
  for (let time = 0; time < 2; time++) {
    await spoofing.forgetPorts(["vethwe1"]);
    expect(kernel.state).toEqual(await freshState({ vethwe2: identity(1) }));
  }
});

test("an egress port may send only from the address that it has now, and is blocked each time that it has none", async () => {
  const { kernel, spoofing } = declaring();
  for (const addresses of [["172.18.0.2"], [], ["172.18.0.3"], []]) {
    const port = { port: "veth1", mac: "02:00:00:00:00:01", addresses } as unknown as EgressInterface;
    await spoofing.guardEgressPorts({ ours: [port], foreign: [] });
    expect([...new Set(JSON.stringify(kernel.state).match(/172\.18\.0\.[23]/g))]).toEqual(addresses);
    expect(kernel.gatePorts).toEqual(addresses.length > 0 ? ["veth1"] : []);
  }
});
