/** Which addresses the mesh prefers in handshakes, and what it tells the shell about them. */
import { expect, test } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import type { MeshOutput } from "../mesh-types.ts";
import { allMembers } from "../testing/all-members.ts";
import { ToyWorld } from "../testing/toy-world.ts";
import { Fronts } from "./fronts.ts";
import { addressesPerHostMax, MemberAddresses } from "./member-addresses.ts";

const [first, second] = ["01".repeat(32), "02".repeat(32)] as [PeerKey, PeerKey];
const trustsIn = (outputs: readonly MeshOutput[]) =>
  outputs.flatMap((output) => (output.kind === "trust" ? [output.trust] : []));

/** A listener at 10.0.0.1, which a host at 10.0.0.2 has dialled. */
function pair(refusal?: "removed") {
  const world = new ToyWorld(1);
  const ejected = new Set<PeerKey>();
  const outputs: MeshOutput[] = [];
  const members = {
    ...allMembers,
    mayConnect: (peer: PeerKey) => !refusal && !ejected.has(peer),
    whyRefuse: () => refusal,
  };
  const listener = world.launch({ host: "10.0.0.1", members, onOutput: (output) => outputs.push(output) });
  const dialer = world.launch({ host: "10.0.0.2", targets: ["10.0.0.1"] });
  world.run(100);
  let connection = 1_000;
  const trustOf = (host: string, client?: string) => {
    connection += 2;
    const ends = { remote: { host, port: 40_000 }, local: { host: "10.0.0.1", port: 6783 } };
    const accepted = listener.mesh.step(world.now, { kind: "accepted", connection, ...ends });
    const forwarded = client ? listener.mesh.step(world.now, { kind: "forwarded", connection, client }) : [];
    return trustsIn([...accepted, ...forwarded]).at(-1);
  };
  return { trusts: trustsIn(outputs), trustOf, eject: () => ejected.add(dialer.key) };
}

test("the limits of a handshake end only for a member", () => {
  expect(pair().trusts).toEqual(["stranger", "authenticated"]);
  expect(new Set(pair("removed").trusts)).toEqual(new Set(["stranger"]));
});

test("a member's address is preferred until the member is ejected", () => {
  const { trustOf, eject } = pair();
  expect([trustOf("10.0.0.2"), trustOf("10.0.0.3")]).toEqual(["member-address", "stranger"]);
  eject();
  expect(trustOf("10.0.0.2")).toBe("stranger");
});

test("a stranger is not preferred because its front has a member's address", () => {
  expect(pair().trustOf("10.0.0.2", "203.0.113.9")).toBe("stranger");
});

test("an ejected host's front is no longer believed", () => {
  const fronts = new Fronts((peer) => peer === first);
  fronts.add(first, "203.0.113.1");
  fronts.add(second, "203.0.113.2");
  expect(["203.0.113.1", "203.0.113.2"].map((host) => fronts.has(host, undefined))).toEqual([true, false]);
});

test("an ejected host does not take the address that it shares with a member", () => {
  const addresses = new MemberAddresses((peer) => peer === second);
  for (const peer of [first, second, first]) addresses.add(peer, "203.0.113.1");
  expect(addresses.has("203.0.113.1")).toBe(true);
});

test("a host that connects again from one address keeps its other addresses", () => {
  const addresses = new MemberAddresses(() => true);
  addresses.add(first, "203.0.113.1");
  for (let count = 0; count < addressesPerHostMax; count++) addresses.add(first, "203.0.113.2");
  expect(addresses.has("203.0.113.1")).toBe(true);
});

test("a host with many addresses displaces only its own", () => {
  const addresses = new MemberAddresses(() => true);
  addresses.add(first, "203.0.113.1");
  const many = Array.from({ length: 5_000 }, (_, index) => `198.18.${index >> 8}.${index & 255}`);
  for (const address of many) addresses.add(second, address);
  expect(addresses.has("203.0.113.1")).toBe(true);
  expect(many.filter((address) => addresses.has(address))).toEqual(many.slice(-addressesPerHostMax));
});
