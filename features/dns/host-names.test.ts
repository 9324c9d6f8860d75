/** The names that a host publishes when the mesh remembers more than its disk. */

import { expect, test } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import type { Attachment } from "../../host/attachment.ts";
import type { Container } from "../../host/container.ts";
import { HostNames, type NamesDeps } from "./host-names.ts";
import { namePages } from "./registration-pages.ts";

const self = "a".repeat(64) as PeerKey;

function namesOn(
  told: Map<string, Uint8Array | undefined>,
  addressOwners: () => ReturnType<NamesDeps["ipam"]>["addressOwners"] = () => undefined,
  isAdmin: NamesDeps["isAdmin"] = () => true,
): HostNames {
  const options = { domain: "weave.internal", ttl: 1, listenAt: [] };
  return new HostNames(options, {
    self,
    check: () => {},
    ipam: () => ({ range: undefined, ipv6Prefix: undefined, addressOwners: addressOwners() }),
    values: { get: (name) => told.get(name), all: () => told.entries() },
    share: async (name, value) => told.set(name, value),
    host: () => ({ id: "a", name: "a", isAway: false }),
    isAdmin,
    attached: async () => [],
    networks: { usedHere: () => [], find: () => undefined },
    event: ({ name }) => expect.fail(name),
  });
}

const attached = (containerId: string, last: number) =>
  ({
    containerId,
    interface: "ethwe",
    network: 0,
    addresses: [{ address: 0x0a200000 + last, prefix: 12 }],
    ipv6: [],
  }) as unknown as Attachment;
const named = (owner: string, name: string, last: number) => ({
  owner,
  name: `${name}.weave.internal`,
  network: 0,
  addresses: [`10.32.0.${last}`],
  services: {},
});

test("a container whose name DNS cannot have gets another one, and the user learns it", async () => {
  const names = namesOn(new Map());
  const greet = (name: string, wanted?: readonly string[]) =>
    names.afterAttach({ id: name, name, runtime: "docker" } as Container, attached(name, 1), wanted);
  expect([await greet("web"), await greet("Web.Weave.Internal"), await greet("db-", ["db"])]).toEqual([[], [], []]);
  const [warning, ...others] = await greet("web-");
  expect([warning, others]).toEqual([
    expect.stringMatching(/^web- is not .* web-[0-9a-f]{8}\.weave\.internal; --name NAME /),
    [],
  ]);
});

test("a host whose disk was put back names who is here, also as they were named since", async () => {
  const told = new Map<string, Uint8Array | undefined>();
  const first = namesOn(told);
  const here = [attached("stays", 1), attached("goes", 2)];
  await first.begin(here);
  await first.add(named("stays", "web", 1));
  await first.add(named("goes", "old", 2));
  const earlier = new Map(told);
  await first.remove(({ owner }) => owner === "goes");
  await first.add(named("stays", "shop", 1));
  await first.add(named("elsewhere", "new", 3));
  const later = new Map(told);

  for (const [page, value] of earlier) told.set(page, value);
  const restored = namesOn(told);
  await restored.begin(here);
  const names = () => {
    restored.update(told.keys());
    return restored.status().names.map(({ name }) => name.split(".")[0]);
  };
  expect(names()).toEqual(["old", "web"]);
  for (const [page, value] of later) told.set(page, value);
  restored.update(later.keys());
  await restored.recall();
  expect(names()).toEqual(["old", "shop", "web"]);
  // A withdrawn name does not return from an earlier publication.
  await restored.remove(({ name }) => name.startsWith("shop"));
  await restored.recall();
  expect(names()).toEqual(["old", "web"]);
});

test("a stored name does not return with its container's former address, unless a user gave the address", async () => {
  const told = new Map<string, Uint8Array | undefined>();
  const first = namesOn(told);
  await first.begin([attached("c", 1)]);
  await first.add(named("c", "web", 1));
  await first.add({ ...named("c", "guest", 9), manual: true });
  await namesOn(told).begin([attached("c", 2)]);
  expect([...told.values()].flatMap((page) => namePages.read(page) ?? [])).toMatchObject([named("c", "guest", 9)]);
});

test("a stored name returns with only those addresses that its container still has", async () => {
  const told = new Map<string, Uint8Array | undefined>();
  const first = namesOn(told);
  await first.begin([attached("c", 1), attached("c", 2)]);
  await first.add(named("c", "web", 1));
  await first.add(named("c", "web", 2));
  await namesOn(told).begin([attached("c", 2)]);
  expect([...told.values()].flatMap((page) => namePages.read(page) ?? [])).toMatchObject([named("c", "web", 2)]);
});

test("names return that a copy of this host withdraws while the router starts", async () => {
  const told = new Map<string, Uint8Array | undefined>();
  await namesOn(told).add(named("stays", "web", 1));
  const before = new Map(told);
  const original = namesOn(told);
  await namesOn(told).begin([]);
  expect(told).not.toEqual(before);
  await original.begin([attached("stays", 1)]);
  expect(told).toEqual(before);
});

test("a host names only its own addresses of the mesh, from the moment at which they are known to be its own", () => {
  const other = "b".repeat(64) as PeerKey;
  const told = new Map<string, Uint8Array | undefined>();
  const owners = new Map([["10.32.0.1", self]]);
  const ownersNow = () => ({
    isOwner: (host: PeerKey, address: string) => (address.startsWith("10.") ? owners.get(address) === host : undefined),
  });
  let addressOwners = ownersNow();
  const names = namesOn(told, () => addressOwners);
  const page = [
    { ...named("c", "db", 1), addresses: ["10.32.0.1", "10.32.0.2"] },
    named("c", "web", 1),
    { ...named("c", "printer", 1), addresses: ["192.0.2.1"] },
    { ...named("c", "*", 1), addresses: ["192.0.2.1"] },
    { ...named("c", "*.apps", 1), addresses: ["192.0.2.1"] },
    { ...named("c", "", 1), name: "www.example.com", addresses: ["192.0.2.1"] },
  ];
  told.set(`${other}/names/0`, Buffer.from(JSON.stringify(page)));
  names.update(told.keys());
  const shown = () =>
    names.status().names.map(({ name, addresses }) => [name.split(".weave")[0], ...addresses].join(" "));
  const outside = ["*.apps 192.0.2.1", "printer 192.0.2.1"];
  expect(shown().sort()).toEqual(outside);
  // The ring's record arrives after the name.
  owners.set("10.32.0.2", other);
  addressOwners = ownersNow();
  names.ownersChanged();
  expect(shown().sort()).toEqual([outside[0], "db 10.32.0.2", outside[1]]);
  owners.set("10.32.0.2", self).set("10.32.0.1", other);
  addressOwners = ownersNow();
  names.ownersChanged();
  expect(shown().sort()).toEqual([outside[0], "db 10.32.0.1", outside[1], "web 10.32.0.1"]);
  for (const name of ["*", "*.weave.internal"]) expect(() => names.whole(name)).toThrow(/below one of yours/);
});

test("a change that the mesh refused is an error, and is shared later", async () => {
  let isRefused = false;
  const told = new (class extends Map<string, Uint8Array | undefined> {
    override set(name: string, value: Uint8Array | undefined): this {
      if (isRefused) throw new Error("refused");
      return super.set(name, value);
    }
  })();
  const names = namesOn(told);
  await names.add(named("c", "web", 1));
  isRefused = true;
  await expect(names.remove(() => true)).rejects.toThrow("refused");
  isRefused = false;
  await names.recall();
  expect([...told.values()]).toEqual([undefined]);
});

test("a member's wildcards and outside addresses count only while it is an admin or has an approval", async () => {
  const [member, third] = ["b", "c"].map((digit) => digit.repeat(64) as PeerKey) as [PeerKey, PeerKey];
  const told = new Map<string, Uint8Array | undefined>();
  const owners = {
    isOwner: (host: PeerKey, address: string) => (address === "10.32.0.1" ? host === member : undefined),
  };
  const admins = new Set([self]);
  const names = namesOn(
    told,
    () => owners,
    (host) => admins.has(host),
  );
  // As a hostile router would publish them.
  const page = [named("c", "*.com", 1), { ...named("c", "api", 1), addresses: ["10.32.0.1", "169.254.169.254"] }];
  told.set(`${member}/names/0`, namePages.write(page));
  names.update(told.keys());
  const shown = () =>
    names.status().names.map(({ name, addresses }) => [name.split(".weave")[0], ...addresses].join(" "));
  const change = async (how: "approve" | "revoke", host: PeerKey, name: string) => {
    await names[how](host, names.whole(`${name}.weave.internal`));
    names.update([...told.keys()].filter((one) => one.startsWith("name/")));
    return shown();
  };
  const [plain, wildcard, outside] = ["api 10.32.0.1", "*.com 10.32.0.1", "api 10.32.0.1 169.254.169.254"];
  expect(shown()).toEqual([plain]);
  expect(await change("approve", third, "*.com")).toEqual([plain]);
  expect(await change("approve", member, "*.com")).toEqual([wildcard, plain]);
  expect(await change("approve", member, "api")).toEqual([wildcard, outside]);
  expect(await change("revoke", member, "*.com")).toEqual([outside]);
  admins.add(member);
  names.ownersChanged();
  expect(shown()).toEqual([wildcard, outside]);
  admins.delete(member);
  names.ownersChanged();
  expect(shown()).toEqual([outside]);
});

test("all names of a container have its health, also later ones, and after a restart of the router", async () => {
  const told = new Map<string, Uint8Array | undefined>();
  const web = attached("c", 1);
  const health = (names: HostNames) => {
    names.update(told.keys());
    return names.status().names.map(({ unhealthy }) => unhealthy === true);
  };
  await namesOn(told).publish(web, ["web"], undefined, false);
  const names = namesOn(told);
  await names.begin([web]);
  await names.add(named("c", "www", 1));
  expect(health(names)).toEqual([true, true]);
  await names.setHealth("c", true);
  expect(health(names)).toEqual([false, false]);
});

test("a name outside the domain counts on a separate network, and on the default one only with an approval", async () => {
  const told = new Map<string, Uint8Array | undefined>();
  const owners = { isOwner: () => true };
  const names = namesOn(
    told,
    () => owners,
    () => false,
  );
  await names.publish(attached("c", 1), ["shop", "www.example.com"]);
  await names.publish({ ...attached("d", 2), network: 7 }, ["chat", "xmpp.meet.jitsi", "*.com"]);
  const outside = () => {
    names.update(told.keys());
    return names.status().names.flatMap(({ name }) => (name.endsWith(".weave.internal") ? [] : name));
  };
  expect(outside()).toEqual(["xmpp.meet.jitsi"]);
  expect(names.warnings()).toEqual([expect.stringMatching(/weave dns approve www\.example\.com a$/)]);
  const admin = namesOn(told);
  await admin.approve(self, admin.approvable("www.example.com"));
  expect([outside(), names.warnings()]).toEqual([["www.example.com", "xmpp.meet.jitsi"], []]);
});
