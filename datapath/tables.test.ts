/** The tables: derived from an overlay, and compared with the present ones. */
import { describe, expect, it } from "vitest";
import type { HostId, PeerKey } from "../base/host-id.ts";
import type { Overlay, OverlayPeer } from "./datapath-types.ts";
import type { PeerEntry } from "./process-messages.ts";
import { differences, emptyTables, entriesPerMessageMax, peerHopsMax, tablesOf } from "./tables.ts";

const key = (n: number) => n.toString(16).padStart(64, "0") as PeerKey;

function peer(n: number, hops: readonly number[] = [n]): OverlayPeer {
  const id = `02:00:00:00:00:0${n % 10}` as HostId;
  return {
    key: key(n),
    id,
    shortId: n,
    underlay: { host: "10.0.0.1", port: 6783 },
    hops: hops.map(key),
    linked: true,
  };
}

function overlay(peers: readonly OverlayPeer[], floods: readonly [number, readonly number[]][] = []): Overlay {
  return { self: peer(1), peers, floods: new Map(floods.map(([source, hops]) => [key(source), hops.map(key)])) };
}

describe("tables of an overlay", () => {
  it("name peers by short ids, with few hops, and flood for ourselves under our own id", () => {
    const many = Array.from({ length: 30 }, (_, i) => i + 2);
    const tables = tablesOf(
      overlay(
        [peer(2, many), ...many.slice(1).map((n) => peer(n))],
        [
          [1, [2, 3]],
          [2, []],
        ],
      ),
      true,
    );
    expect(tables.shortId).toBe(1);
    expect(tables.peers.get(2)!.hops).toEqual(many.slice(0, peerHopsMax));
    expect([...tables.floods.values()]).toEqual([
      { source: 1, hops: [2, 3] },
      { source: 2, hops: [] },
    ]);
  });

  it("leave out peers without a short id, or with one that is ours or an earlier peer's", () => {
    const taken = { ...peer(9), shortId: 2 };
    const tables = tablesOf(overlay([taken, peer(2), { ...peer(3), shortId: 0 }, { ...peer(4), shortId: 1 }]), true);
    expect([...tables.peers.values()].map(({ shortId, hops }) => [shortId, hops])).toEqual([[2, [2]]]);
    expect(tables.peers.get(2)!.name).toBe(peer(2).id);
  });
});

describe("differences", () => {
  it("do not see a change in the order of fields or an absent endpoint", () => {
    const entry: PeerEntry = { shortId: 2, key: "k", name: "n", endpoint: undefined, hops: [2] };
    const asJson = { hops: [2], name: "n", key: "k", shortId: 2 } as unknown as PeerEntry;
    const one = { ...emptyTables, peers: new Map([[2, entry]]) };
    expect(differences({ ...emptyTables, peers: new Map([[2, asJson]]) }, one)).toEqual([]);
  });

  it("come in messages of bounded size", () => {
    const peers = Array.from({ length: 600 }, (_, i) => peer(i + 2));
    const messages = differences(emptyTables, tablesOf(overlay(peers), true));
    const sizes = messages.flatMap((message) => (message.kind === "peers" ? [message.set.length] : []));
    expect(sizes).toEqual([entriesPerMessageMax, entriesPerMessageMax, 600 - 2 * entriesPerMessageMax]);
  });
});
