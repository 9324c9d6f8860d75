/** Handshakes that complete and still leave two hosts with different sessions. The test delivers each message by hand. */
import { expect, it } from "vitest";
import { expectAgreement } from "./testing/expectations.ts";
import { calm, type ToyHost, ToyMesh } from "./testing/toy-mesh.ts";

/** Two hosts with a session, between which gossip carries no handshakes. `a` has the lower key. */
function pair() {
  const mesh = new ToyMesh(2, 1);
  const [a, b] = mesh.hosts.toSorted((x, y) => (x.identity.key < y.identity.key ? -1 : 1)) as [ToyHost, ToyHost];
  mesh.startAll();
  mesh.run(30_000);
  mesh.weather = { ...calm, loss: 1 };
  const lastOf = ({ identity }: ToyHost) => mesh.carried.findLast(({ from }) => from === identity.key)!.payload;
  const other = (host: ToyHost) => (host === a ? b : a);
  /** Returns the host's init. */
  const begin = (host: ToyHost) => {
    mesh.step(host, { kind: "process", message: { kind: "session-wanted", peer: other(host).shortId } });
    return lastOf(host);
  };
  /** Returns the host's answer, if it has one. */
  const deliver = (to: ToyHost, payload: Uint8Array) => {
    mesh.deliver(other(to).identity.key, to.identity.key, payload);
    return lastOf(to);
  };
  return { mesh, a, b, begin, deliver };
}

it("hosts agree on one session after two handshakes crossed and both completed", () => {
  const { mesh, a, b, begin, deliver } = pair();
  const replyOfB = deliver(b, begin(a));
  // After a few attempts the lower key no longer goes first.
  mesh.run(8_000);
  const replyOfA = deliver(a, begin(b));
  deliver(a, replyOfB);
  deliver(b, replyOfA);
  expect(() => expectAgreement(mesh, 4)).toThrow();
  mesh.weather = calm;
  mesh.run(8_000);
  expectAgreement(mesh, 4);
});

it("a host that still hears its peer tries another session after the peer's clone answered", () => {
  const { mesh, a, b, begin, deliver } = pair();
  // A dead path makes one handshake, which the clone answers.
  a.process!.path = "dead";
  mesh.run(15_000);
  const clone = { ...b };
  // Otherwise the clone would begin a handshake of its own.
  mesh.isNeighbour = (from) => from >= 0;
  mesh.startProcess(clone);
  mesh.startRouter(clone);
  mesh.showOverlay(clone, [a]);
  mesh.run(100);
  mesh.step(clone, { kind: "unicast", source: a.identity.key, payload: begin(a) });
  deliver(a, mesh.carried.at(-1)!.payload);
  expect(() => expectAgreement(mesh, 4)).toThrow();
  mesh.carried.length = 0;
  mesh.run(30_000);
  expect(mesh.carried.map(({ from }) => from)).toContain(a.identity.key);
});
