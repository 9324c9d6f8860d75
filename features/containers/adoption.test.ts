/** Addresses found on containers are claimed until they are granted, and conflicts are reported. */
import { expect, test } from "vitest";
import { type Cidr, formatIpv4, parseAddressWithPrefix } from "../../base/address.ts";
import type { EventOutput } from "../../base/machine.ts";
import type { Attachment } from "../../host/containers/attachment.ts";
import type { IpamStatus } from "../../ipam-crdt/ipam-types.ts";
import { home, TestMesh } from "../testing/test-mesh.ts";
import { Adoption, type AdoptionDeps, claimInUse, claimWaitMs } from "./adoption.ts";

const settled = () => new Promise<void>((resolve) => void setImmediate(resolve));

function bears(containerId: string, ...addresses: string[]): Attachment {
  const parsed = addresses.map((text) => parseAddressWithPrefix(text) as Cidr);
  return { containerId, interface: "ethwe", hostInterface: "v", network: 0, mac: "m", addresses: parsed, ipv6: [] };
}

/** Address management that refuses the entries of `refuse`. */
function world() {
  const refuse = new Map<string, string>();
  const allocations: IpamStatus["allocations"][number][] = [];
  const claims: string[] = [];
  const events: EventOutput[] = [];
  const deps = {
    ...new TestMesh().launch(home),
    request: async ({ owner, address }: { owner: IpamStatus["allocations"][number]["owner"]; address: Cidr }) => {
      claims.push(owner.container);
      const reason = refuse.get(owner.container);
      if (reason !== undefined) throw new Error(reason);
      allocations.push({ owner, addresses: [address] });
    },
    ipam: () => ({ allocations }),
    event: (event: EventOutput) => events.push(event),
  } as unknown as AdoptionDeps;
  return { refuse, allocations, claims, events, adoption: new Adoption(deps) };
}

test("what is refused is said once, and claimed again until it is the container's", async () => {
  const { refuse, allocations, claims, events, adoption } = world();
  refuse.set("a", "it belongs to h9, which is not reachable");
  const attached = [bears("a", "10.32.0.5/12"), bears("b", "10.32.0.6/12", "192.168.1.1/24")];
  adoption.reconcile(attached);
  await settled();
  expect(adoption.warnings()).toEqual([
    "container a is using 10.32.0.5, which this host has not assigned to it: it belongs to h9, which is not reachable",
  ]);
  expect(allocations.length).toBe(2);
  adoption.reconcile(attached);
  await settled();
  expect(claims.toSorted()).toEqual(["a", "a", "b", "b"]);
  expect(events.length).toBe(1);
  refuse.clear();
  adoption.reconcile(attached);
  await settled();
  expect(adoption.warnings()).toEqual([]);
  expect(allocations.length).toBe(3);
  adoption.reconcile(attached);
  await settled();
  expect(claims.length).toBe(5);
});

test("what is detached while its claim waits is not claimed afterwards", async () => {
  const signals: (AbortSignal | undefined)[] = [];
  const adoption = new Adoption({
    ...new TestMesh().launch(home),
    request: (_body: unknown, _timeoutMs: number, signal?: AbortSignal) => {
      signals.push(signal);
      return new Promise((_, reject) => signal?.addEventListener("abort", () => reject(new Error("withdrawn"))));
    },
    ipam: () => ({ allocations: [] }),
    event: () => expect.unreachable(),
  } as unknown as AdoptionDeps);
  adoption.reconcile([bears("a", "10.32.0.5/12"), bears("b", "10.32.0.6/12")]);
  expect(signals.length, "one does not wait for the other").toBe(2);
  adoption.forget({ container: "a", interface: "ethwe" });
  await settled();
  expect(signals.map((signal) => signal?.aborted)).toEqual([true, false]);
  expect(adoption.warnings()).toEqual([]);
});

test("the barrier waits for a claim, but not for long if its host does not answer", async () => {
  const mesh = new TestMesh();
  const context = mesh.launch(home);
  const answer = Promise.withResolvers<void>();
  const adoption = new Adoption({
    ...context,
    request: ({ owner }: { owner: { container: string } }) =>
      owner.container === "a" ? answer.promise : new Promise(() => {}),
    ipam: () => ({ allocations: [] }),
  } as unknown as AdoptionDeps);
  const isIdleAfter = (ms: number) => mesh.pass(ms).then(() => context.barrier.isIdle());
  adoption.reconcile([bears("a", "10.32.0.5/12")]);
  expect(await isIdleAfter(100)).toBe(false);
  answer.resolve();
  expect(await isIdleAfter(100)).toBe(true);
  adoption.reconcile([bears("silent", "10.32.0.6/12")]);
  expect([await isIdleAfter(claimWaitMs - 100), await isIdleAfter(200)]).toEqual([false, true]);
});

test("before a container is attached again, what it bears and does not hold is claimed, and a refusal is no hindrance", async () => {
  const asked: string[] = [];
  const [held, lost, foreign] = bears("a", "10.32.0.5/12", "10.32.0.6/12", "10.32.0.7/12").addresses as [
    Cidr,
    Cidr,
    Cidr,
  ];
  const request = async ({ kind, address }: { kind: string; address?: Cidr }) => {
    asked.push(address ? `${kind} ${formatIpv4(address.address)}` : kind);
    if (address === foreign) throw new Error("it is another's");
    return { ok: true, addresses: [held] };
  };
  const deps = { request } as unknown as AdoptionDeps;
  await claimInUse(deps, { container: "a", interface: "ethwe" }, [held, lost, foreign]);
  expect(asked).toEqual(["lookup", "claim 10.32.0.6", "claim 10.32.0.7"]);
  await claimInUse(deps, { container: "new", interface: "ethwe" }, []);
  expect(asked.length).toBe(3);
});
