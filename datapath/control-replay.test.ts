/** A member that once relayed an init sends it again; in virtual time. */
import { expect, test } from "vitest";
import { type ToyHost, ToyMesh } from "./testing/toy-mesh.ts";
import { decode } from "./wire.ts";

function restart(mesh: ToyMesh, host: ToyHost, unixMs = mesh.now): void {
  mesh.killRouter(host);
  mesh.startRouter(host);
  mesh.step(host, { kind: "unix-time", unixMs });
  mesh.showOverlay(host);
}

/** The sender has switched relaying off since its first init. */
function meshWithOldInit() {
  const mesh = new ToyMesh(2, 1);
  mesh.startAll();
  mesh.run(5_000);
  const old = mesh.carried.find(({ payload }) => {
    const message = decode(payload);
    return message.ok && message.value.kind === "init";
  })!;
  const [sender, receiver] = [old.from, old.to].map((key) => mesh.hosts.find(({ identity }) => identity.key === key));
  sender!.relayKbits = 0;
  restart(mesh, sender!);
  mesh.run(60_000);
  const relays = () => receiver!.process!.sendingTo(mesh.now, sender!.shortId)?.relays;
  return {
    mesh,
    sender: sender!,
    receiver: receiver!,
    relays,
    replay: () => mesh.deliver(old.from, old.to, old.payload),
  };
}

const established = ({ events }: ToyHost) => events.filter((name) => name === "session-established").length;

test("an old init makes no session, also after its receiver restarted", () => {
  const { mesh, receiver, relays, replay } = meshWithOldInit();
  restart(mesh, receiver);
  mesh.run(60_000);
  const before = established(receiver);
  replay();
  mesh.run(5_000);
  expect([established(receiver), relays()]).toEqual([before, false]);
});

test("a host whose clock was put back gets a session within a second", () => {
  const { mesh, sender, relays } = meshWithOldInit();
  restart(mesh, sender, 2_000_000_000_000);
  mesh.run(60_000);
  sender.relayKbits = 100_000;
  restart(mesh, sender, 0);
  mesh.run(1_000);
  expect(relays()).toBe(true);
});
