/** Properties of the hosts' signed names and networks. */
import fc from "fast-check";
import { expect, test } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import { seededRandom } from "../../base/random.ts";
import { identityOf } from "../../crypto/identity.ts";
import { standInCrypto as crypto } from "../../crypto/testing/stand-in.ts";
import { freeName, isHostName } from "../../mesh/members/host-name.ts";
import type { MembersRequest } from "../../mesh/members/members-types.ts";
import type { SimHost } from "./sim-host.ts";
import { SimWorld } from "./sim-world.ts";

const recoveryKey = identityOf(crypto, new Uint8Array(32).fill(99));

class Mesh {
  readonly world = new SimWorld(seededRandom(1));
  readonly founder = this.world.launch({ found: recoveryKey, name: "ubuntu" });

  ask(host: SimHost, request: MembersRequest): string | undefined {
    return host.request(this.world.nowMs, request);
  }

  join(admin: SimHost, name: string): SimHost {
    const secret = this.world.random.bytes(16);
    this.ask(admin, { kind: "invite", secret, uses: 1, seconds: 86_400 });
    const host = this.world.launch({ name, join: { recoveryKey: recoveryKey.key, secret, addresses: [] } });
    for (let i = 0; i < 2; i++) this.world.meet(host, admin);
    return host;
  }

  /** Dismissals enter after a pause. */
  settle(): void {
    const { world } = this;
    for (let round = 0; round < 3; round++) {
      for (const host of world.hosts) for (const other of world.hosts) world.meet(host, other);
      world.pass(5_000);
    }
  }
}

const granted = (number: number) => ({
  name: `n${number}`,
  number,
  subnet: { address: 256 * number, prefixLength: 24 },
});
const networksOf = (host: PeerKey, { members }: SimHost) =>
  [0, 7, 8].filter((number) => members.mayUseNetwork(host, number));

test("a free name is valid, is not taken, and is the wanted one if that is possible", () => {
  const wish = fc.oneof(fc.string(), fc.constantFrom("höst", "a", "A", "a-2", "x".repeat(63)));
  fc.assert(
    fc.property(fc.array(wish, { size: "medium" }), (wishes) => {
      const taken = new Set<string>();
      for (const wanted of wishes) {
        const name = freeName(wanted, (one) => taken.has(one));
        expect([isHostName(name), taken.has(name.toLowerCase())]).toEqual([true, false]);
        if (isHostName(wanted) && !taken.has(wanted.toLowerCase())) expect(name).toBe(wanted);
        taken.add(name.toLowerCase());
      }
    }),
  );
});

test("in a connected mesh names are unique, and only the user changes them, whatever the admins' clocks show", () => {
  const step = fc.record({
    kind: fc.constantFrom("join", "rename", "rename", "eject", "admit", "appoint", "dismiss"),
    by: fc.nat(),
    whom: fc.nat(),
    name: fc.constantFrom("ubuntu", "Ubuntu", "ubuntu-2", "office", "db"),
    clockOffMs: fc.constantFrom(0, -3_600_000, 3_600_000),
  });
  const property = fc.property(fc.array(step, { minLength: 8, maxLength: 16 }), (steps) => {
    const mesh = new Mesh();
    const { hosts } = mesh.world;
    const names = new Map([[mesh.founder, "ubuntu"]]);
    let admins = [mesh.founder];
    for (const { kind, by, whom, name, clockOffMs } of steps) {
      const [admin, host] = [admins[by % admins.length] as SimHost, hosts[whom % hosts.length] as SimHost];
      const [peer, wasMember] = [host.key, admin.members.isMember(host.key)];
      const others = hosts.filter((one) => (one !== host || kind === "join") && admin.members.isMember(one.key));
      const isTaken = (text: string) => others.some((one) => names.get(one)?.toLowerCase() === text.toLowerCase());
      admin.clockOffMs = clockOffMs;
      admin.setTime(mesh.world.nowMs);
      if (kind === "join") names.set(mesh.join(admin, name), freeName(name, isTaken));
      else if (kind === "rename") {
        const expected = wasMember ? (isTaken(name) ? "HOST_NAME_TAKEN" : "done") : "PEER_UNKNOWN";
        expect(mesh.ask(admin, { kind, peer, name })).toBe(expected);
        if (expected === "done") names.set(host, name);
      } else if (kind === "eject") mesh.ask(admin, { kind, peer, name, releaseSeconds: 60 });
      else if (kind === "admit") {
        mesh.ask(admin, { kind, peer, name });
        if (!wasMember) names.set(host, freeName(names.get(host) ?? "", isTaken));
      } else if (kind === "dismiss") mesh.ask(admin, { kind: "recover", recoveryKey, dismiss: [peer] });
      else if (wasMember) mesh.ask(host, { kind: "recover", recoveryKey, dismiss: [] });
      mesh.settle();
      admins = hosts.filter(({ key }) => admin.members.isAdmin(key));
      const members = hosts.filter(({ key }) => admin.members.isMember(key));
      const expected = members.map((one) => names.get(one));
      for (const viewer of members) expect(members.map(({ key }) => viewer.members.nameOf(key))).toEqual(expected);
      expect(new Set(expected.map((one) => one?.toLowerCase())).size).toBe(members.length);
    }
  });
  fc.assert(property, { numRuns: 60 });
});

test("the last change of a host's networks holds on all hosts, whichever admin made it and whatever its clock shows", () => {
  const step = fc.record({
    kind: fc.constantFrom("confine", "confine", "confine", "rename", "eject", "appoint", "dismiss"),
    by: fc.nat(),
    other: fc.nat(2),
    numbers: fc.option(fc.subarray([0, 7, 8]), { nil: undefined }),
    clockOffMs: fc.constantFrom(0, -3_600_000, 3_600_000),
  });
  const property = fc.property(fc.array(step, { minLength: 6, maxLength: 14 }), (steps) => {
    const mesh = new Mesh();
    const others = [mesh.founder, mesh.join(mesh.founder, "home"), mesh.join(mesh.founder, "office")];
    const host = { peer: mesh.join(mesh.founder, "vps").key, name: "vps" };
    let [admins, expected] = [[mesh.founder], [0, 7, 8]];
    mesh.settle();
    for (const { kind, by, other, numbers, clockOffMs } of steps) {
      const [admin, another] = [admins[by % admins.length] as SimHost, others[other] as SimHost];
      admin.clockOffMs = clockOffMs;
      admin.setTime(mesh.world.nowMs);
      if (kind === "confine") {
        expect(mesh.ask(admin, { kind, ...host, networks: numbers?.map(granted) })).toBe("done");
        expected = numbers ?? [0, 7, 8];
      } else if (kind === "rename") mesh.ask(admin, { kind, ...host });
      else if (kind === "eject") {
        mesh.ask(admin, { kind, ...host, releaseSeconds: 60 });
        mesh.ask(admin, { kind: "admit", ...host });
      } else if (kind === "dismiss") mesh.ask(admin, { kind: "recover", recoveryKey, dismiss: [another.key] });
      else mesh.ask(another, { kind: "recover", recoveryKey, dismiss: [] });
      mesh.settle();
      admins = others.filter(({ key }) => admin.members.isAdmin(key));
      for (const viewer of mesh.world.hosts) expect(networksOf(host.peer, viewer)).toEqual(expected);
    }
  });
  fc.assert(property, { numRuns: 60 });
});

test("of two changes in a partition the host keeps only common networks, and a dismissed admin changes none", () => {
  const mesh = new Mesh();
  const [first, second] = [mesh.founder, mesh.join(mesh.founder, "home")];
  const host = { kind: "confine", peer: mesh.join(first, "vps").key, name: "vps" } as const;
  mesh.ask(second, { kind: "recover", recoveryKey, dismiss: [] });
  mesh.settle();
  expect(mesh.ask(second, { ...host, peer: first.key, networks: [] })).toBe("HOST_IS_ADMIN");
  mesh.ask(first, { ...host, networks: [0, 7].map(granted) });
  mesh.ask(second, { ...host, networks: [0, 8].map(granted) });
  mesh.settle();
  expect(networksOf(host.peer, second)).toEqual([0]);
  mesh.ask(second, { kind: "recover", recoveryKey, dismiss: [first.key] });
  for (let i = 0; i < 3; i++) expect(mesh.ask(first, { ...host, networks: undefined })).toBe("done");
  mesh.settle();
  for (const viewer of mesh.world.hosts) expect(networksOf(host.peer, viewer)).toEqual([0]);
});

test("an admin that missed a new name does not bring back the old one", () => {
  const mesh = new Mesh();
  const [second, host] = [mesh.join(mesh.founder, "b"), mesh.join(mesh.founder, "ubuntu")];
  mesh.ask(second, { kind: "recover", recoveryKey, dismiss: [] });
  mesh.settle();
  expect(host.members.nameOf(host.key)).toBe("ubuntu-2");
  mesh.ask(second, { kind: "rename", peer: host.key, name: "office" });
  mesh.world.pass(60_000);
  mesh.ask(host, { kind: "recover", recoveryKey, dismiss: [mesh.founder.key] });
  mesh.settle();
  expect(mesh.world.hosts.map(({ members }) => members.nameOf(host.key))).toEqual(["office", "office", "office"]);
});

test("names survive a new recovery key", () => {
  const mesh = new Mesh();
  const { founder } = mesh;
  const host = mesh.join(founder, "b");
  mesh.ask(founder, { kind: "rename", peer: founder.key, name: "vps" });
  mesh.ask(founder, { kind: "rename", peer: host.key, name: "office" });
  mesh.settle();
  mesh.ask(host, { kind: "replace-key", recoveryKey: identityOf(crypto, new Uint8Array(32).fill(98)) });
  expect([founder, host].map(({ key }) => host.members.nameOf(key))).toEqual(["vps", "office"]);
});
