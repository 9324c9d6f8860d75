/** A replayed init with other suites, under virtual time. */
import { describe, expect, it } from "vitest";
import { suitesBetween } from "./testing/expectations.ts";
import { type ToyHost, ToyMesh } from "./testing/toy-mesh.ts";

describe("sessions, across restarts with other suites,", () => {
  it("are not ended by a refused init that an attacker replays", () => {
    const mesh = new ToyMesh(2, 23);
    const [a, b] = mesh.hosts as [ToyHost, ToyHost];
    b.suites = ["nacl"];
    a.suites = ["aes-256-gcm"];
    mesh.startAll();
    mesh.run(5_000);
    const refused = mesh.carried.filter(({ from }) => from === a.identity.key);
    mesh.killRouter(a);
    a.suites = ["nacl"];
    mesh.startRouter(a);
    mesh.showOverlay(a);
    mesh.run(30_000);
    expect(suitesBetween(a, b)).toEqual(["nacl"]);
    const standing = [...b.process!.sessions.keys()];
    for (const { from, to, payload } of refused) {
      mesh.deliver(from, to, payload);
      mesh.run(500);
    }
    expect([...b.process!.sessions.keys()]).toEqual(standing);
    expect(suitesBetween(a, b)).toEqual(["nacl"]);
    expect(b.router!.status().peers[0]!.refusal).toBeUndefined();
  });
});
