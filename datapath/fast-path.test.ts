/** Which peers get a fast path, why others do not, and the updates for kernel and process; in virtual time. */

import { describe, expect, it } from "vitest";
import type { HostId, PeerKey } from "../base/host-id.ts";
import type { Prefix } from "../base/ip.ts";
import type { OverlayPeer } from "./datapath-types.ts";
import { FastPath } from "./fast-path.ts";
import { FastPathMacs, fastMacsPerPeerMax } from "./fast-path-macs.ts";
import type {
  FastPathInput,
  FastPathKernel,
  FastPathOffer,
  FastPathOptions,
  FastPathOutput,
} from "./fast-path-types.ts";
import type { FastPathEntry, PeerCounters } from "./process-messages.ts";
import { inheritedTablesMs } from "./tables.ts";
import { type ToyHost, ToyMesh } from "./testing/toy-mesh.ts";

const options: FastPathOptions = { policy: { kind: "all" }, encrypted: false, port: 6784 };
const trusting: FastPathOptions = {
  ...options,
  encrypted: true,
  policy: {
    kind: "trusted",
    networks: ["10.0.0.0/24", "fd00:98::/31"] as Prefix[],
  },
};
const devices = { vxlan: 7, vxlan6: 8, tap: 6, mtu: 1376, mac: "02:00:00:00:00:01" };
const yes = { consents: true, port: 6784 };
const counters = (shortId: number, fast: PeerCounters["fast"]) => ({ peer: shortId, fast }) as unknown as PeerCounters;
const live = {
  state: "alive",
  live: true,
  remoteReady: true,
  rttMicros: 80,
  probes: 9,
  probesLost: 0,
  awaited: 0,
} as const;

const keyOf = (shortId: number) => `key${shortId}` as PeerKey;

function peerOf(shortId: number, change: Partial<OverlayPeer> = {}): OverlayPeer {
  const key = keyOf(shortId);
  const underlay = { host: `10.0.0.${shortId}`, port: 6783 };
  return {
    key,
    id: `02:00:00:00:01:0${shortId}` as HostId,
    shortId,
    underlay,
    hops: [key],
    linked: true,
    ...change,
  };
}

/** The machine and its outputs. */
class Testbed {
  readonly machine: FastPath;
  now = 1_000;
  readonly told = new Map<number, FastPathEntry>();
  kernel: FastPathKernel | undefined;
  readonly events: string[] = [];

  constructor(given: FastPathOptions | undefined = options) {
    this.machine = new FastPath(given);
  }

  step(input: FastPathInput): readonly FastPathOutput[] {
    const outputs = this.machine.step(this.now, input);
    for (const output of outputs) {
      if (output.kind === "fast-path") this.kernel = output.kernel;
      else if (output.kind === "event") this.events.push(output.name);
      else if (output.kind === "process") {
        for (const shortId of output.message.remove) this.told.delete(shortId);
        for (const entry of output.message.set) this.told.set(entry.peer, entry);
      }
    }
    return outputs;
  }

  /** Wakes it at each deadline until `forMs` have passed. */
  run(forMs: number): void {
    const until = this.now + forMs;
    for (let steps = 0; this.machine.wakeAt() <= until; steps++) {
      if (steps > 1_000) throw new Error("time does not move on");
      this.now = Math.max(this.now, this.machine.wakeAt());
      this.step({ kind: "wake" });
    }
    this.now = until;
  }

  /** With a kernel, and peers 2 and 3. */
  begin(...peers: readonly OverlayPeer[]): this {
    this.step({ kind: "fast-path-kernel", devices, unusable: undefined });
    this.step({ kind: "peers", peers: peers.length > 0 ? peers : [peerOf(2), peerOf(3)] });
    return this;
  }

  offered(shortId: number, offer: FastPathOffer | null = yes): void {
    this.step({ kind: "offered", peer: keyOf(shortId), offer: offer ?? undefined });
  }

  why(shortId: number): string {
    const { state, why } = this.machine.reasonOf(keyOf(shortId));
    return `${state}: ${why}`;
  }
}

describe("a fast path", () => {
  it.each(["10.0.0.2", "fd00:98::2"])("takes the same of two private networks when the sleeve goes to %s", (host) => {
    const bed = new Testbed(trusting).begin(peerOf(2, { underlay: { host: "198.51.100.2", port: 6783 } }));
    const paths = ["fd00:98::2", "10.0.0.2"].map((other) => ({
      kind: "private",
      endpoint: { host: other, port: 6783 },
    }));
    const moved = { ...counters(2, undefined), isPrivate: true, endpoint: { host, port: 6783 }, paths };
    bed.offered(2);
    bed.step({ kind: "counters", peers: [moved as unknown as PeerCounters] });
    bed.run(1_000);
    expect(bed.kernel?.peers[0]?.address).toBe("10.0.0.2");
  });

  it("takes the lower of two private networks, although the peer's address in the other sorts first as text", () => {
    const bed = new Testbed(trusting).begin(peerOf(2, { underlay: { host: "198.51.100.2", port: 6783 } }));
    const paths = ["10.0.0.20", "10.0.0.9"].map((host) => ({ kind: "private", endpoint: { host, port: 6783 } }));
    const moved = { ...counters(2, undefined), isPrivate: true, endpoint: paths[0]?.endpoint, paths };
    bed.offered(2);
    bed.step({ kind: "counters", peers: [moved as unknown as PeerCounters] });
    bed.run(1_000);
    expect(bed.kernel?.peers[0]?.address).toBe("10.0.0.9");
  });

  it.each([
    { known: "198.51.100.2", moved: "10.0.0.2", used: "10.0.0.2" },
    { known: "198.51.100.2", moved: "172.31.0.2", used: undefined },
    { known: "10.0.0.2", moved: "172.31.0.2", used: "10.0.0.2" },
    { known: "10.0.0.2", moved: "fd00:98::2", used: "10.0.0.2" },
  ])("to $known takes only a trusted address after the sleeve has moved to $moved", ({ known, moved, used }) => {
    const bed = new Testbed(trusting).begin(peerOf(2, { underlay: { host: known, port: 6783 } }));
    const addressAfter = (change: Partial<PeerCounters>) => {
      bed.step({ kind: "counters", peers: [{ ...counters(2, undefined), paths: [], ...change }] });
      bed.run(1_000);
      return bed.kernel?.peers[0]?.address;
    };
    bed.offered(2);
    const before = addressAfter({});
    const endpoint = { host: moved, port: 6783 };
    // The address is reached through a VPN.
    expect(addressAfter({ endpoint })).toBe(before);
    expect(addressAfter({ endpoint, isPrivate: true })).toBe(used);
    expect(addressAfter({})).toBe(before);
  });

  it.each([
    ["a peer without an offer", {}, null, /unavailable: the peer does not offer a fast path/],
    ["a peer that does not", {}, { consents: false, port: 6784 }, /the peer declined it/],
    ["another port", {}, { consents: true, port: 7000 }, /different VXLAN ports/],
    ["an address of one link", { underlay: { host: "fe80::2%eth0", port: 6783 } }, yes, /is link-local/],
    ["a peer whose underlay address is unknown", { hops: [keyOf(3)] }, yes, /underlay address is unknown/],
    ["an address that two have", { underlay: { host: "10.0.0.3", port: 6783 } }, yes, /another peer also has/],
  ])("is not agreed with %s", (_what, change, offer, why) => {
    const testbed = new Testbed().begin(peerOf(2, change), peerOf(3));
    testbed.offered(2, offer);
    testbed.run(200);
    expect(testbed.why(2)).toMatch(why);
    expect(testbed.told.size).toBe(0);
    expect(testbed.kernel?.peers ?? []).toEqual([]);
  });

  it("goes over IPv6 where the kernel has a device for that, by the address as the kernel spells it", () => {
    const peer = peerOf(2, { underlay: { host: "FD00:0::0:2", port: 6783 } });
    const testbed = new Testbed().begin(peer);
    testbed.offered(2);
    testbed.run(200);
    expect([...testbed.told.values()]).toMatchObject([{ peer: 2, ipv6: true }]);
    expect(testbed.kernel?.peers).toMatchObject([{ shortId: 2, address: "fd00::2" }]);
    testbed.step({ kind: "fast-path-kernel", devices: { ...devices, vxlan6: 0 }, unusable: undefined });
    testbed.step({ kind: "peers", peers: [peer] });
    expect(testbed.why(2)).toMatch(/unavailable: .* is IPv6/);
    expect(testbed.told.size).toBe(0);
  });

  it("is probed anew when the peer's address changes", () => {
    const testbed = new Testbed().begin();
    testbed.offered(2);
    testbed.run(200);
    testbed.step({ kind: "counters", peers: [counters(2, live)] });
    const moved = peerOf(2, { underlay: { host: "10.0.0.9", port: 6783 } });
    const outputs = testbed.step({ kind: "peers", peers: [moved, peerOf(3)] });
    const messages = outputs.flatMap((output) => (output.kind === "process" ? [output.message] : []));
    expect(messages.map(({ remove }) => remove)).toEqual([[2], []]);
    expect([...testbed.told.keys()]).toEqual([2]);
    expect(testbed.why(2)).toMatch(/down: /);
    testbed.run(200);
    expect(testbed.kernel?.peers).toMatchObject([{ address: "10.0.0.9" }]);
  });

  it.each([
    ["fd00:98::2", /enabled on both hosts/],
    ["fd00:99::2", /enabled on both hosts/],
    ["fd00:9a::2", /does not trust/],
  ])("trusts IPv6 networks, too: %s", (host, why) => {
    const testbed = new Testbed(trusting).begin(peerOf(2, { underlay: { host, port: 6783 } }));
    testbed.offered(2);
    expect(testbed.why(2)).toMatch(why);
  });

  it("in an encrypted mesh is for trusted underlays only, and said to be plaintext", () => {
    const testbed = new Testbed(trusting).begin(peerOf(2), peerOf(3, { underlay: { host: "10.0.1.3", port: 6783 } }));
    testbed.offered(2);
    testbed.offered(3);
    expect([...testbed.told.keys()]).toEqual([2]);
    expect(testbed.machine.offerTo(keyOf(3))?.consents).toBe(false);
    expect(testbed.why(3)).toMatch(/unavailable: this host does not trust the underlay of 10.0.1.3/);
    testbed.step({ kind: "counters", peers: [counters(2, live)] });
    expect(testbed.why(2)).toMatch(/unencrypted/);
  });

  it("is nowhere where it is switched off or the kernel cannot, and not spoken of by a router that has none", () => {
    const off = new Testbed({ ...options, policy: { kind: "never", why: "it is switched off" } }).begin();
    off.offered(2);
    expect(off.why(2)).toBe("unavailable: it is switched off");
    expect(off.machine.offerTo(keyOf(2))?.consents).toBe(false);
    expect(off.machine.wakeAt()).toBe(Number.POSITIVE_INFINITY);
    const poor = new Testbed().begin();
    poor.step({ kind: "fast-path-kernel", devices: { ...devices, vxlan: 0 }, unusable: "no VXLAN" });
    poor.offered(2);
    expect(poor.why(2)).toBe("unavailable: this host cannot use the fast path: no VXLAN");
    poor.run(inheritedTablesMs);
    expect(poor.told.size).toBe(0);
    expect(new FastPath(undefined).offerTo(keyOf(2))).toBeUndefined();
  });

  it("ends when the peer takes its word back, leaves, or gets another short id", () => {
    const testbed = new Testbed().begin();
    testbed.offered(2);
    testbed.offered(3);
    testbed.offered(3, null);
    expect([...testbed.told.keys()]).toEqual([2]);
    testbed.step({ kind: "peers", peers: [peerOf(2, { shortId: 9, key: keyOf(2) }), peerOf(3)] });
    expect([...testbed.told.keys()]).toEqual([9]);
    testbed.step({ kind: "peers", peers: [peerOf(3)] });
    testbed.run(200);
    expect(testbed.told.size).toBe(0);
    expect(testbed.kernel?.peers).toEqual([]);
  });
});

describe("a mesh that routes", () => {
  it("asks the same consent, and leaves the process out of it", () => {
    const testbed = new Testbed().begin();
    testbed.offered(2);
    expect(testbed.told.size).toBe(1);
    testbed.step({
      kind: "fast-path-kernel",
      devices: { ...devices, vxlan: 0, vxlan6: 0 },
      unusable: undefined,
      isRouted: true,
    });
    expect(testbed.told.size).toBe(0);
    testbed.offered(3);
    testbed.run(200);
    expect(testbed.told.size).toBe(0);
    expect(testbed.kernel?.peers.map(({ address }) => address)).toEqual(["10.0.0.2", "10.0.0.3"]);
    expect(testbed.why(2)).toMatch(/down: enabled on both hosts/);
    const routes = new Map([[peerOf(2).id, { state: "in-use", why: "by a plain route" } as const]]);
    testbed.step({ kind: "fast-path-routes", routes });
    expect(testbed.why(2)).toBe("in-use: by a plain route");
    testbed.offered(2, { consents: false, port: 6784 });
    expect(testbed.why(2)).toMatch(/unavailable: the peer declined it/);
    testbed.run(200);
    expect(testbed.kernel?.peers.map(({ address }) => address)).toEqual(["10.0.0.3"]);
  });
});

describe("remote containers' MACs", () => {
  it("are bounded a peer, and changed in the kernel once in a while", () => {
    const testbed = new Testbed().begin();
    testbed.offered(2);
    testbed.run(200);
    let changes = 0;
    for (let i = 0; i <= fastMacsPerPeerMax; i++) {
      changes += testbed.step({ kind: "macs", macs: [[`m${i}`, 2]] }).filter(({ kind }) => kind === "fast-path").length;
    }
    expect(changes).toBe(1);
    testbed.run(200);
    expect(testbed.kernel?.macs.size).toBe(fastMacsPerPeerMax);
    expect(testbed.kernel?.macs.has("m0")).toBe(false);
    expect(testbed.events.filter((name) => name === "fast-path-macs-full")).toHaveLength(1);
  });

  it("are bounded in all; a host with many MACs loses its own first", () => {
    const macs = new FastPathMacs(3);
    for (const [mac, shortId] of [
      ["a", 2],
      ["b", 2],
      ["c", 3],
    ] as const) {
      expect(macs.seen(mac, shortId)).toEqual({ before: undefined, metLimit: false });
    }
    expect(macs.seen("d", 2)?.metLimit).toBe(true);
    expect(macs.seen("e", 2)?.metLimit).toBe(false);
    expect([...macs.behind(2)]).toEqual(["d", "e"]);
    macs.seen("f", 4);
    expect(macs.behind(4).size).toBe(0);
    expect(macs.seen("c", 2)).toEqual({ before: 3, metLimit: false });
    macs.forget(2);
    expect(macs.owners().size).toBe(0);
  });
});

describe("what an earlier router left", () => {
  it("stays until the peer's new word or for two minutes", () => {
    const testbed = new Testbed().begin();
    testbed.step({ kind: "process-known" });
    testbed.step({ kind: "counters", peers: [counters(2, live), counters(3, live)] });
    expect(testbed.told.size).toBe(0);
    testbed.offered(2, null);
    testbed.run(200);
    expect(testbed.kernel?.inherited?.refused).toEqual(new Set(["10.0.0.2"]));
    testbed.step({
      kind: "macs",
      macs: [
        ["a", 3],
        ["b", 0],
      ],
    });
    testbed.run(200);
    expect(testbed.kernel?.inherited?.endpoints).toEqual(
      new Map([
        ["a", "10.0.0.3"],
        ["b", ""],
      ]),
    );
    testbed.run(inheritedTablesMs);
    expect(testbed.kernel?.inherited).toBeUndefined();
    const outputs = testbed.step({ kind: "counters", peers: [counters(3, live)] });
    expect(outputs).toMatchObject([{ message: { remove: [3] } }]);
  });

  it("is told to a process that is new", () => {
    const testbed = new Testbed().begin();
    testbed.offered(2);
    const [output] = testbed.step({ kind: "process-known" });
    expect(output).toMatchObject({ message: { devices, set: [{ peer: 2 }] } });
  });
});

it("a path without traffic is probed slowly, until there is some", () => {
  const testbed = new Testbed().begin();
  testbed.offered(2);
  expect(testbed.told.get(2)?.busy).toBe(true);
  testbed.run(61_000);
  expect(testbed.told.get(2)?.busy).toBe(false);
  testbed.step({ kind: "fast-path-used", peers: [2] });
  expect(testbed.told.get(2)?.busy).toBe(true);
});

describe("the words of both ends", () => {
  it.each(Array.from({ length: 30 }, (_, at) => at * 5))(
    "are known to both, though one's changed %i ms after the other's, while handshakes were under way",
    (afterMs) => {
      const mesh = new ToyMesh(2, afterMs, false);
      mesh.fastPath = options;
      const [a, b] = mesh.hosts as [ToyHost, ToyHost];
      const kernel = { kind: "fast-path-kernel", devices, unusable: undefined } as const;
      mesh.startAll();
      mesh.run(1_000);
      mesh.step(a, kernel);
      mesh.run(1_000 + afterMs);
      mesh.step(b, kernel);
      mesh.run(10_000);
      for (const host of [a, b]) {
        const why = host.router?.status().peers[0]?.candidates[0]?.why;
        expect(why).toMatch(/^enabled on both hosts/);
      }
    },
  );
});

it("the offer of an init counts only when its sender uses the session", () => {
  const mesh = new ToyMesh(2, 1, false);
  mesh.fastPath = options;
  const [sender, receiver] = mesh.hosts as [ToyHost, ToyHost];
  mesh.startAll();
  for (const host of mesh.hosts) mesh.step(host, { kind: "fast-path-kernel", devices, unusable: undefined });
  mesh.run(10_000);
  // A router without a fast path runs for a moment. The receiver gets its init only after it has ended.
  mesh.weather = { ...mesh.weather, loss: 1 };
  mesh.fastPath = undefined;
  mesh.killRouter(sender);
  mesh.startRouter(sender);
  mesh.showOverlay(sender);
  mesh.run(2_000);
  mesh.killRouter(sender);
  const { from, to, payload } = mesh.carried.findLast((one) => one.from === sender.identity.key)!;
  receiver.events.length = 0;
  mesh.deliver(from, to, payload);
  mesh.run(2_000);
  expect(receiver.events).toContain("session-established");
  expect(receiver.router?.status().peers[0]?.candidates[0]?.why).toMatch(/^enabled on both hosts/);
});
