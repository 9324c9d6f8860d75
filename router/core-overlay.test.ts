/** The datapath's view of a neighbour whose connection is gone or not yet back. */
import { expect, test } from "vitest";
import type { HostId, PeerKey } from "../base/host-id.ts";
import type { PeerView, TopologyView } from "../mesh/mesh-types.ts";
import { overlayOf } from "./core-overlay.ts";

const [self, neighbour] = ["aa", "bb"].map((byte) => byte.repeat(32)) as [PeerKey, PeerKey];

function viewWith(stale: boolean): TopologyView {
  const peer = (key: PeerKey): PeerView => ({
    key,
    id: key.slice(0, 12) as HostId,
    name: "",
    shortId: 1,
    underlay: undefined,
    reachable: true,
    stale: stale && key === neighbour,
    connections: [],
  });
  return {
    self,
    peers: new Map([self, neighbour].map((key) => [key, peer(key)])),
    routes: { peers: 1, nextHop: (to) => to, nextHops: (to) => [to], broadcastHops: () => [] },
  };
}

const unconfined = () => undefined;

test("a stale neighbour keeps its way, and is not linked: a session with it waits for the connection or for frames", () => {
  expect(overlayOf(viewWith(false), unconfined)?.peers).toMatchObject([{ hops: [neighbour], linked: true }]);
  expect(overlayOf(viewWith(true), unconfined)?.peers).toMatchObject([{ hops: [neighbour], linked: false }]);
});

test.each([true, false])("a neighbour's entry says whether we dialled it: %s", (outbound) => {
  const view = viewWith(false);
  const own = { ...view.peers.get(self)!, connections: [{ peer: neighbour, outbound, remote: "192.0.2.1" }] };
  const linked = { ...view, peers: new Map([...view.peers, [self, own]]) };
  expect(overlayOf(linked, unconfined)?.peers).toMatchObject([{ outbound }]);
});
