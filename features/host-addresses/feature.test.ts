/** Shared addresses through histories in which addresses are reused and commands are repeated. */
import { expect, test } from "vitest";
import type { Endpoint } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { Variable } from "../../base/input.ts";
import type { SpareAddress } from "../../mesh/mesh-types.ts";
import type { FeatureContext } from "../feature.ts";
import { home, laptop, office, TestMesh } from "../testing/test-mesh.ts";
import { HostAddresses } from "./feature.ts";

const target = "example.org:6783";

function threeHosts() {
  const mesh = new TestMesh();
  const peers = new Map([home, office, laptop].map((key) => [key, {}]));
  const launch = async (self: PeerKey, stored = new Map<string, Uint8Array>()) => {
    const context = {
      ...mesh.launch(self, stored),
      ipam: () => ({ owners: [] }),
      peers: () => peers,
      isAdmin: () => false,
      confinement: () => undefined,
    };
    const host = {
      stored,
      targets: new Map<string, PeerKey | undefined>(),
      ownAddresses: new Variable<readonly string[]>([]),
      mapped: new Variable<Endpoint | undefined>(undefined),
      heard: new Variable<readonly SpareAddress[]>([]),
      /** What the feature last gave to the mesh. */
      spares: [] as readonly SpareAddress[],
      mappings: [] as readonly unknown[],
    };
    const feature = new HostAddresses(context as unknown as FeatureContext, {
      ...host,
      targets: () => host.targets,
      isMember: () => true,
      feed({ addresses, mapped }) {
        host.spares = addresses.map(({ target, peer }) => ({ target, peer }));
        host.mappings = [...(mapped ?? [])];
      },
    });
    await feature.begin();
    return Object.assign(host, { feature });
  };
  /** Lets the pauses pass. It does not use the barrier, so a change without a notice has no effect. */
  const wait = () => mesh.pass(12_000);
  return { mesh, peers, launch, wait };
}

test("a name at which another member answers later leads only to that member", async () => {
  const { mesh, launch, wait } = threeHosts();
  const [dialling, other] = [await launch(home), await launch(laptop)];
  for (const peer of [office, laptop, office]) {
    dialling.targets.set(target, peer);
    mesh.revisions.contacts.advance();
    await wait();
    expect(other.spares).toEqual(peer === laptop ? [] : [{ target, peer }]);
  }
});

test("an address is shared once for repeated invitations and a restart, and again after it was forgotten", async () => {
  const { mesh, launch, wait } = threeHosts();
  const other = await launch(office);
  let admin = await launch(home);
  for (const writes of [1, 3]) {
    for (const text of ["example.org", target]) {
      admin.feature.invited([text]);
      await wait();
    }
    admin = await launch(home, admin.stored);
    await wait();
    expect([other.spares, mesh.shared.length]).toEqual([[{ target, peer: home }], writes]);
    expect([admin.feature.forget([target]), admin.feature.forget([target])]).toEqual([true, false]);
    await wait();
    expect(other.spares).toEqual([]);
  }
});

test("a host that was reset is not dialled, each time that it leaves the topology", async () => {
  const { mesh, peers, launch, wait } = threeHosts();
  const other = await launch(office);
  (await launch(home)).feature.invited([target]);
  for (const isKnown of [true, false, true, false]) {
    if (isKnown) peers.set(home, {});
    else peers.delete(home);
    mesh.revisions.contacts.advance();
    await wait();
    expect(other.spares).toHaveLength(isKnown ? 1 : 0);
  }
});

test("a host that gets a former address back dials only the other one", async () => {
  const { launch, wait } = threeHosts();
  const host = await launch(home);
  for (const address of ["192.168.1.2", "192.168.1.3", "192.168.1.2"]) {
    host.ownAddresses.set([address]);
    await wait();
  }
  expect(host.spares).toEqual([{ target: "192.168.1.3:6783", peer: undefined }]);
});

test("other hosts follow a port mapping that changes, ends and returns", async () => {
  const { launch, wait } = threeHosts();
  const [host, other] = [await launch(home), await launch(office)];
  for (const port of [6783, 20_001, undefined, 6783]) {
    const mapped = port === undefined ? undefined : { host: "203.0.113.9", port };
    host.mapped.set(mapped);
    await wait();
    expect(other.mappings).toEqual(mapped ? [[home, mapped]] : []);
  }
});

test("a LAN address from which another member's beacons come later leads to that member", async () => {
  const { launch, wait } = threeHosts();
  const host = await launch(home);
  for (const heard of [[office], [], [office], [laptop]].map((all) =>
    all.map((peer) => ({ target: "192.168.1.9:6783", peer })),
  )) {
    host.heard.set(heard);
    await wait();
    expect(host.spares).toEqual(heard);
  }
});
