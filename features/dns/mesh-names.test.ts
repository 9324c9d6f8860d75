/** Which names of the directory count, and whose a name is. */

import { expect, test } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import { withNames } from "../containers/endpoint-row.ts";
import { exposedOwner, externOwner } from "../containers/owners.ts";
import { a, b, domain, inSandbox, MemoryMesh, rowOf } from "../containers/testing/memory-mesh.ts";
import { routeApprovals } from "../subnet-routes/approval.ts";
import { MeshNames } from "./mesh-names.ts";
import { NameIndex } from "./name-index.ts";
import { MemoryDnsPlatform, noHooks, noPaths } from "./testing/memory-platform.ts";

const withoutSockets = { queryHooks: noHooks, paths: noPaths, platform: new MemoryDnsPlatform() };

function twoHosts() {
  const mesh = new MemoryMesh();
  const launch = (key: PeerKey, stored?: Map<string, Uint8Array>) => {
    const host = mesh.launch(key, undefined, stored);
    const networks = { usedHere: () => [], find: () => undefined, watch() {} };
    const dns = new MeshNames(
      { domain, ttl: 1, listenAt: [] },
      { ...host.context, ...withoutSockets, networks, directory: host.directory },
    );
    const add = (name: string, address: string) =>
      host.names.add(externOwner, { name, source: "user", given: { network: 0, addresses: [address] } });
    return { ...host, dns, add, find: (name: string) => dns.lookUp(name, ["weave"]) };
  };
  const setAdmin = (key: PeerKey, is: boolean) => {
    mesh.admins[is ? "add" : "delete"](key);
    mesh.membersChanged();
  };
  return { mesh, launch, setAdmin, home: launch(a), office: launch(b) };
}

test("a name belongs to an approval, then to an exposed host, then to containers, then to other addresses", async () => {
  const { home, office, setAdmin } = twoHosts();
  await office.add(`office.${domain}`, "10.40.0.9");
  expect(home.find("office")).toEqual(["10.40.0.9"]);
  // The containers of an admin are replicas like any others.
  setAdmin(a, true);
  await home.put(rowOf("office", "10.32.0.1"));
  await office.put(rowOf("office", "10.40.0.1"));
  expect(home.find("office")).toEqual(["10.32.0.1", "10.40.0.1"]);
  const owner = { container: exposedOwner, interface: "weave" };
  office.allocations.push({ owner, addresses: rowOf("", "10.40.0.2").addresses });
  await office.record.publish(exposedOwner);
  expect(home.find("office")).toEqual(["10.40.0.2"]);
  await home.add(`office.${domain}`, "192.0.2.1");
  expect(office.find("office")).toEqual(["192.0.2.1"]);
});

test("a name that is both an alias and a service is published once, as a service, and an approval overrides it", async () => {
  const { home, office, setAdmin } = twoHosts();
  const web = `web.${domain}`;
  const settings = { names: ["web", "www"], services: ["WEB"] };
  const names = [...home.names.ofRuntime(["web-1", "web"]), ...home.names.ofSettings(settings)];
  const published = [
    { name: `web-1.${domain}` },
    { name: web, isAlias: true, isService: true },
    { name: `www.${domain}`, isAlias: true },
  ];
  await home.put({ ...rowOf("web-1", "10.32.0.1"), names });
  expect(office.directory.at("10.32.0.1")?.names).toEqual(published);
  expect(home.names.ofStopped(["web-1", "web"], settings)).toEqual(published);
  const records = () => office.dns.server.index.seenFrom([0]).named(web);
  expect(records()).toMatchObject([{ host: a, isService: true }]);
  setAdmin(b, true);
  await office.dns.approve(b, web);
  expect(records()).toMatchObject([{ host: b, addresses: [] }]);
  expect(() => home.names.ofSettings({ services: ["*.web"] })).toThrow("a service name cannot be a wildcard");
});

test("a service cannot be called tasks.NAME", () => {
  const { names } = twoHosts().home;
  for (const name of ["tasks.web", `Tasks.web.${domain}`])
    expect(() => names.ofSettings({ services: [name] })).toThrow(
      "tasks.NAME is reserved for listing the replicas of NAME",
    );
  expect(names.ofSettings({ services: ["tasks", `tasks.${domain}`] })).toHaveLength(2);
});

test("an allowlist's entry tasks.NAME permits all replicas, unless NAME has a dot", async () => {
  const { home, office } = twoHosts();
  await home.put(rowOf("db", "10.32.0.1"));
  await office.put(rowOf("db", "10.40.0.1", { isUnhealthy: true }));
  await office.put(rowOf("example.com", "10.40.0.2"));
  await office.put(rowOf("tasks.db", "10.40.0.3"));
  const permitted = (name: string) => home.dns.replicasOf(name, [rowOf("client", "10.32.0.9")]);
  expect([permitted("tasks.db"), permitted("tasks.example.com")]).toEqual([["10.32.0.1", "10.40.0.1"], []]);
});

test("a name that loses gives a warning on its host, is marked in the list, and is not in reverse look-ups", async () => {
  const { home, office } = twoHosts();
  const reverse = (address: string, ...networks: number[]) => home.dns.server.index.seenFrom(networks).at(address);
  const overridden = () => home.dns.status().names.flatMap((one) => (one.overridden ? one.addresses : []));
  await office.add(`db.${domain}`, "10.40.0.9");
  expect([office.dns.warnings(), overridden(), reverse("10.40.0.9", 0)]).toEqual([[], [], [`db.${domain}`]]);
  await home.put(rowOf("db", "10.32.0.1"));
  await office.put(rowOf("db", "10.40.0.1", { isUnhealthy: true }));
  const warning = expect.stringMatching(
    /db.weave.internal does not resolve to 10.40.0.9, because it belongs to a container/,
  );
  expect([office.dns.warnings(), office.dns.warningsOf(externOwner)]).toEqual([[warning], [warning]]);
  expect([home.dns.warnings(), office.dns.warningsOf("db"), overridden()]).toEqual([[], [], ["10.40.0.9"]]);
  expect([reverse("10.40.0.9", 0), reverse("10.40.0.1", 0)]).toEqual([[], [`db.${domain}`]]);
  // For a client on both networks the name leads to the separate one.
  await office.put(rowOf("other", "10.40.7.1", { name: "db", network: 7 }));
  expect([reverse("10.32.0.1", 7, 0), reverse("10.40.7.1", 7, 0)]).toEqual([[], [`db.${domain}`]]);
});

test("an admin's name that hides a running container is reported as a takeover", async () => {
  const { home, office, setAdmin } = twoHosts();
  const takeovers = (name: string) => home.dns.takeoversOf(externOwner, `${name}.${domain}`);
  await office.put(rowOf("game", "10.40.0.1"));
  await home.add(`game.${domain}`, "10.32.0.9");
  expect([office.find("game"), takeovers("game")]).toEqual([["10.40.0.1"], []]);
  setAdmin(a, true);
  await home.add(`printer.${domain}`, "192.168.5.50");
  expect([office.find("game"), takeovers("printer")]).toEqual([["10.32.0.9"], []]);
  expect(takeovers("game")).toEqual([expect.stringContaining("no longer resolves to container game on office")]);
});

test("a name in a route's approval needs no admin's host, is given once by two gateways, and ends with the approvals", () => {
  const { mesh, home, launch } = twoHosts();
  const approve = (host: PeerKey, names?: { name: string; address: string }[]) =>
    mesh.set(routeApprovals.nameOf({ host, id: "192.168.5.0/24" }), routeApprovals.write(names && { names }));
  const printer = { name: "printer", address: "192.168.5.50" };
  const invalid = [
    { name: "*", address: "192.168.5.1" },
    { name: "scanner", address: "nonsense" },
  ];
  approve(a, [printer]);
  approve(b, [...invalid, printer]);
  expect([home.find("printer"), home.find("scanner")]).toEqual([[printer.address], []]);
  expect(home.dns.status().names).toMatchObject([{ name: `printer.${domain}`, owner: "weave:route" }]);
  approve(a);
  expect(launch(a).find("printer")).toEqual([printer.address]);
  approve(b);
  expect(launch(a).find("printer")).toEqual([]);
});

test("a route's name follows approvals that are repeated, changed, revoked and given again, without a restart", () => {
  const { mesh, home } = twoHosts();
  for (const address of ["192.168.5.50", "192.168.5.50", "192.168.5.51", undefined, "192.168.5.50", undefined]) {
    const approval = address === undefined ? undefined : { names: [{ name: "printer", address }] };
    mesh.set(routeApprovals.nameOf({ host: b, id: "192.168.5.0/24" }), routeApprovals.write(approval));
    expect(home.find("printer")).toEqual(address === undefined ? [] : [address]);
  }
});

test("a former admin keeps the names that it approved for itself, and warns about the others", async () => {
  const { home, office, setAdmin } = twoHosts();
  setAdmin(a, true);
  await home.add(`nas.${domain}`, "192.0.2.1");
  await home.dns.approveOwn(`nas.${domain}`, ["192.0.2.1"]);
  await home.add(`*.apps.${domain}`, "10.32.0.9");
  expect(home.dns.warnings()).toEqual([]);
  setAdmin(a, false);
  expect([office.find("nas"), office.find(`x.apps.${domain}`)]).toEqual([["192.0.2.1"], []]);
  expect(home.dns.warnings()).toEqual([expect.stringMatching(`weave dns approve \\S* '\\*\\.apps\\.${domain}'`)]);
});

test("a stopped container keeps its name from later networks and levels, also over a reboot, until it is removed", async () => {
  const { home, office, launch } = twoHosts();
  const id = "d".repeat(64);
  const named = (...networks: number[]) =>
    home.dns.server.index
      .seenFrom(networks)
      .named(`db.${domain}`)
      ?.flatMap(({ addresses }) => addresses);
  const keep = (...networks: number[]) =>
    office.containers.keepNames({
      id,
      runtime: "docker",
      networks: networks.map((network) => ({ network, names: [{ name: `db.${domain}` }] })),
    });
  await home.add(`db.${domain}`, "10.32.0.9");
  const description = { id, name: "db", runtime: "docker", fromLabels: {}, fromAttach: {} } as const;
  const row = rowOf(id, "10.40.7.1", { name: "db", network: 7, description, ...inSandbox("db") });
  keep(7);
  await office.put(row);
  expect([named(7, 0), home.directory.of(b).length]).toEqual([["10.40.7.1"], 1]);
  office.table.remove([row.hostInterface]);
  await office.record.publish(id);
  expect([named(7, 0), named(0)]).toEqual([[], ["10.32.0.9"]]);
  keep(0, 7);
  await home.put(rowOf("replica", "10.32.7.1", { name: "db", network: 7, isUnhealthy: true }));
  const rebooted = launch(b, office.stored);
  await rebooted.record.begin();
  expect([named(7, 0), named(0)]).toEqual([["10.32.7.1"], []]);
  expect(home.dns.warnings()).toEqual([expect.stringContaining("a stopped container on office")]);
  rebooted.containers.removed(id);
  await rebooted.record.publish(id);
  expect(named(0)).toEqual(["10.32.0.9"]);
});

test("an exposed host has the name that an admin signed last", async () => {
  const { mesh, home, office } = twoHosts();
  const owner = { container: exposedOwner, interface: "weave" };
  office.allocations.push({ owner, addresses: rowOf("", "10.40.0.2").addresses });
  await office.record.publish(exposedOwner);
  mesh.members.set(b, "db.two");
  mesh.membersChanged();
  expect(["office", "db", `db.two.${domain}`].map(home.find)).toEqual([[], [], ["10.40.0.2"]]);
  mesh.members.set(b, `home.${domain}`);
  mesh.membersChanged();
  expect(home.find("home")).toEqual([]);
});

test("a member's wildcards and outside addresses count only while it is an admin or has an approval", async () => {
  const { home, office, setAdmin } = twoHosts();
  await office.add(`*.apps.${domain}`, "10.40.0.1");
  await office.add(`printer.${domain}`, "192.0.2.1");
  await office.add(`stolen.${domain}`, "10.32.0.1");
  await office.add(`*.${domain}`, "10.40.0.1");
  const found = () => [`x.apps.${domain}`, "printer", "stolen"].flatMap(home.find);
  expect(found()).toEqual([]);
  setAdmin(b, true);
  expect(found()).toEqual(["10.40.0.1", "192.0.2.1"]);
  setAdmin(b, false);
  await home.dns.approve(b, `printer.${domain}`);
  expect(found()).toEqual(["192.0.2.1"]);
  await home.dns.revoke(b, `printer.${domain}`);
  expect(found()).toEqual([]);
});

test("a name outside the domain counts on a separate network, and on the default one only with an approval", async () => {
  const { home, office } = twoHosts();
  const names = office.names.ofRuntime(["chat", "xmpp.meet.jitsi", "*.com"]);
  await office.put(rowOf("c", "10.40.0.1", { names }));
  await office.put(rowOf("d", "10.40.0.2", { names, network: 7 }));
  const found = (network: number) =>
    home.dns.server.index.seenFrom([network]).outside("xmpp.meet.jitsi", domain).length;
  expect([found(0), found(7)]).toEqual([0, 1]);
  const wildcard = expect.stringContaining("it is a wildcard");
  expect(office.dns.warnings()).toEqual([expect.stringMatching(/weave dns approve \S* xmpp\.meet\.jitsi$/), wildcard]);
  await home.dns.approve(b, "xmpp.meet.jitsi");
  expect([found(0), office.dns.warnings()]).toEqual([1, [wildcard]]);
});

test("a user's names end with their container, and others outlast the router", async () => {
  const { home, office, launch } = twoHosts();
  const row = rowOf("c", "10.40.0.1");
  await office.put(row);
  await office.names.add("c", { name: `www.${domain}`, source: "user" });
  await office.add(`vip.${domain}`, "10.40.0.9");
  const present = office.table.get(row.hostInterface) ?? row;
  await office.put({ ...present, names: withNames(present, "runtime", office.names.ofRuntime(["renamed"])) });
  expect(["c", "renamed", "www"].map(home.find)).toEqual([[], ["10.40.0.1"], ["10.40.0.1"]]);
  const rebooted = launch(b, office.stored);
  await rebooted.record.begin();
  expect(["renamed", "www", "vip"].map(home.find)).toEqual([[], [], ["10.40.0.9"]]);
  expect(await rebooted.names.remove(externOwner, undefined, ["10.40.0.9"])).toBe(1);
  expect(home.find("vip")).toEqual([]);
});

test("a name that the mesh refuses is not kept", async () => {
  const { mesh, office } = twoHosts();
  mesh.refusal = new Error("no room");
  await expect(office.add(`vip.${domain}`, "10.40.0.9")).rejects.toThrow("no room");
  expect([office.find("vip"), office.stored.size]).toEqual([[], 0]);
});

test("a confined host's name counts only if the client's other networks do not have it", () => {
  const index = new NameIndex({ isOwn: () => true, networkName: () => undefined });
  const db = { name: `db.${domain}`, owner: "db", level: "container", isAway: false } as const;
  const found = () =>
    index
      .seenFrom([7, 0])
      .named(db.name)
      ?.flatMap(({ addresses }) => addresses);
  index.add({ ...db, host: b, network: 7, addresses: ["10.40.0.1"], isConfined: true });
  expect(found()).toEqual(["10.40.0.1"]);
  index.add({ ...db, host: a, network: 0, addresses: ["10.32.0.1"] });
  expect(found()).toEqual(["10.32.0.1"]);
});

test("after each change of a host's role or reachability its names count as they do after a restart", async () => {
  const { mesh, home, office } = twoHosts();
  await office.add(`*.apps.${domain}`, "10.40.0.1");
  await office.put(rowOf("web", "10.40.0.3"));
  await office.put(rowOf("db", "10.40.0.2", { network: 7, names: [{ name: "db.example.com", source: "user" }] }));
  const states = ["", "admin", "confined", "away", "admin away", "confined away"];
  let state = "";
  const deps = {
    ...home.context,
    ...withoutSockets,
    directory: home.directory,
    networks: { usedHere: () => [], find: () => undefined, watch() {} },
    isAdmin: () => state.includes("admin"),
    mayUseNetwork: () => !state.includes("confined"),
    host: (key: PeerKey) => ({ ...home.context.host(key)!, isAway: state.includes("away") }),
  };
  const open = () => new MeshNames({ domain, ttl: 1, listenAt: [] }, deps);
  const [running, seen] = [open(), new Set<string>()];
  for (state of states.flatMap((from) => states.flatMap((to) => [from, to]))) {
    mesh.revisions[state.includes("away") ? "present" : "members"].advance();
    expect(running.status().names, state).toEqual(open().status().names);
    seen.add(JSON.stringify(running.status().names));
  }
  expect(seen.size).toBe(states.length);
});
