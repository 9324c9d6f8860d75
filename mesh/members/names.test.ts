/** Properties of the hosts' signed names and networks. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import { deriveIdentity } from "../../crypto/identity.ts";
import { standInCrypto as crypto } from "../../crypto/testing/stand-in.ts";
import { freeName, isHostName } from "./host-name.ts";
import { Host, inviteOn, recoveryKey, settle, unixMs } from "./testing/host.ts";

class Mesh {
  readonly founder = new Host(1, { found: recoveryKey, name: "ubuntu" });
  readonly hosts = [this.founder];

  join(admin: Host, name: string): Host {
    const number = this.hosts.length + 1;
    const host = new Host(number, { name, join: inviteOn(admin, 1, {}, number) });
    this.hosts.push(host);
    host.meet(admin);
    return host;
  }
}

const granted = (number: number) => ({
  name: `n${number}`,
  number,
  subnet: { address: 256 * number, prefixLength: 24 },
});
const networksOf = (host: PeerKey, { members }: Host) =>
  [0, 7, 8].filter((number) => members.mayUseNetwork(host, number));

test("a free name is valid, is not taken, and is the wanted one if that is possible", async () => {
  const wish = fc.oneof(fc.string(), fc.constantFrom("höst", "a", "A", "a-2", "x".repeat(63)));
  await fc.assert(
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

test("in a connected mesh names are unique, and only the user changes them, whatever the admins' clocks show", async () => {
  const step = fc.record({
    kind: fc.constantFrom("join", "rename", "rename", "eject", "admit", "appoint", "dismiss"),
    by: fc.nat(),
    whom: fc.nat(),
    name: fc.constantFrom("ubuntu", "Ubuntu", "ubuntu-2", "office", "db"),
    clockOffMs: fc.constantFrom(0, -3_600_000, 3_600_000),
  });
  const property = fc.property(fc.array(step, { minLength: 8, maxLength: 16 }), (steps) => {
    const mesh = new Mesh();
    const { hosts } = mesh;
    const names = new Map([[mesh.founder, "ubuntu"]]);
    let admins = [mesh.founder];
    for (const { kind, by, whom, name, clockOffMs } of steps) {
      const [admin, host] = [admins[by % admins.length] as Host, hosts[whom % hosts.length] as Host];
      const [peer, wasMember] = [host.key, admin.members.isMember(host.key)];
      const others = hosts.filter((one) => (one !== host || kind === "join") && admin.members.isMember(one.key));
      const isTaken = (text: string) => others.some((one) => names.get(one)?.toLowerCase() === text.toLowerCase());
      admin.launch({}, unixMs + clockOffMs);
      if (kind === "join") names.set(mesh.join(admin, name), freeName(name, isTaken));
      else if (kind === "rename") {
        const expected = wasMember ? (isTaken(name) ? "HOST_NAME_TAKEN" : "done") : "PEER_UNKNOWN";
        expect(admin.request({ kind, peer, name })).toBe(expected);
        if (expected === "done") names.set(host, name);
      } else if (kind === "eject") admin.request({ kind, peer, name, releaseSeconds: 60 });
      else if (kind === "admit") {
        admin.request({ kind, peer, name });
        if (!wasMember) names.set(host, freeName(names.get(host) ?? "", isTaken));
      } else if (kind === "dismiss") admin.request({ kind: "recover", recoveryKey, dismiss: [peer] });
      else if (wasMember) host.request({ kind: "recover", recoveryKey, dismiss: [] });
      settle(mesh.hosts);
      admins = hosts.filter(({ key }) => admin.members.isAdmin(key));
      const members = hosts.filter(({ key }) => admin.members.isMember(key));
      const expected = members.map((one) => names.get(one));
      for (const viewer of members) expect(members.map(({ key }) => viewer.members.nameOf(key))).toEqual(expected);
      expect(new Set(expected.map((one) => one?.toLowerCase())).size).toBe(members.length);
    }
  });
  await fc.assert(property, { numRuns: 60 });
});

test("the last change of a host's networks holds on all hosts, whichever admin made it and whatever its clock shows", async () => {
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
    settle(mesh.hosts);
    for (const { kind, by, other, numbers, clockOffMs } of steps) {
      const [admin, another] = [admins[by % admins.length] as Host, others[other] as Host];
      admin.launch({}, unixMs + clockOffMs);
      if (kind === "confine") {
        expect(admin.request({ kind, ...host, networks: numbers?.map(granted) })).toBe("done");
        expected = numbers ?? [0, 7, 8];
      } else if (kind === "rename") admin.request({ kind, ...host });
      else if (kind === "eject") {
        admin.request({ kind, ...host, releaseSeconds: 60 });
        admin.request({ kind: "admit", ...host });
      } else if (kind === "dismiss") admin.request({ kind: "recover", recoveryKey, dismiss: [another.key] });
      else another.request({ kind: "recover", recoveryKey, dismiss: [] });
      settle(mesh.hosts);
      admins = others.filter(({ key }) => admin.members.isAdmin(key));
      for (const viewer of mesh.hosts) expect(networksOf(host.peer, viewer)).toEqual(expected);
    }
  });
  await fc.assert(property, { numRuns: 60 });
});

test("of two changes in a partition the host keeps only common networks, and a dismissed admin changes none", () => {
  const mesh = new Mesh();
  const [first, second] = [mesh.founder, mesh.join(mesh.founder, "home")];
  const host = { kind: "confine", peer: mesh.join(first, "vps").key, name: "vps" } as const;
  second.request({ kind: "recover", recoveryKey, dismiss: [] });
  settle(mesh.hosts);
  expect(second.request({ ...host, peer: first.key, networks: [] })).toBe("HOST_IS_ADMIN");
  first.request({ ...host, networks: [0, 7].map(granted) });
  second.request({ ...host, networks: [0, 8].map(granted) });
  settle(mesh.hosts);
  expect(networksOf(host.peer, second)).toEqual([0]);
  second.request({ kind: "recover", recoveryKey, dismiss: [first.key] });
  for (let i = 0; i < 3; i++) expect(first.request({ ...host, networks: undefined })).toBe("done");
  settle(mesh.hosts);
  for (const viewer of mesh.hosts) expect(networksOf(host.peer, viewer)).toEqual([0]);
});

test("an admin that missed a new name does not bring back the old one", () => {
  const mesh = new Mesh();
  const [second, host] = [mesh.join(mesh.founder, "b"), mesh.join(mesh.founder, "ubuntu")];
  second.request({ kind: "recover", recoveryKey, dismiss: [] });
  settle(mesh.hosts);
  expect(host.members.nameOf(host.key)).toBe("ubuntu-2");
  second.request({ kind: "rename", peer: host.key, name: "office" });
  host.launch({}, unixMs + 60_000);
  host.request({ kind: "recover", recoveryKey, dismiss: [mesh.founder.key] });
  settle(mesh.hosts);
  expect(mesh.hosts.map(({ members }) => members.nameOf(host.key))).toEqual(["office", "office", "office"]);
});

test("names survive a new recovery key", () => {
  const mesh = new Mesh();
  const { founder } = mesh;
  const host = mesh.join(founder, "b");
  founder.request({ kind: "rename", peer: founder.key, name: "vps" });
  founder.request({ kind: "rename", peer: host.key, name: "office" });
  settle(mesh.hosts);
  host.request({ kind: "replace-key", recoveryKey: deriveIdentity(crypto, new Uint8Array(32).fill(98)) });
  expect([founder, host].map(({ key }) => host.members.nameOf(key))).toEqual(["vps", "office"]);
});
