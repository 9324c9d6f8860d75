/** How routers and processes learn which hosts relay, across a restart that changes it; in virtual time. */
import { expect, test } from "vitest";
import { inheritedTablesMs } from "./tables.ts";
import { pinging } from "./testing/expectations.ts";
import { type ToyHost, ToyMesh } from "./testing/toy-mesh.ts";

test("a host that begins to relay nothing tells its process and its peers, whose processes then leave it out", () => {
  const mesh = new ToyMesh(2, 31);
  const [a, b] = mesh.hosts as [ToyHost, ToyHost];
  mesh.startAll();
  mesh.run(5_000);
  expect(a.process!.log.filter(({ kind }) => kind === "configure").at(-1)).not.toHaveProperty("relayKbits");
  const relays = () => b.process!.sendingTo(mesh.now, a.shortId)?.relays;
  expect(relays()).toBe(true);

  const passesOn = () => a.process!.relayKbits;
  const restart = (relayKbits: number) => {
    mesh.killRouter(a);
    a.relayKbits = relayKbits;
    mesh.startRouter(a);
    mesh.showOverlay(a);
    const ping = pinging(mesh);
    mesh.run(5_000, ping.tick);
    expect(ping.lost).toEqual([]);
  };
  restart(0);
  expect(relays()).toBe(false);
  expect(a.router!.status().relayKbits).toBe(0);
  // Peers that do not know of the change yet are still served.
  expect(passesOn()).toBeUndefined();
  mesh.run(inheritedTablesMs);
  expect(passesOn()).toBe(0);
  restart(0);
  expect(passesOn()).toBe(0);
  restart(100_000);
  expect(relays()).toBe(true);
  expect(passesOn()).toBe(100_000);
});
