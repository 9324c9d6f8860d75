/** The targets of a host that dies and is ejected. */
import { expect, it } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import type { MeshMembers } from "../mesh-types.ts";
import { allMembers } from "../testing/all-members.ts";
import { ToyWorld } from "../testing/toy-world.ts";

/**
 * The server has two addresses, of which `home` reaches the first. It dies, `home` restarts, and the server is ejected.
 * If `home` knows only the second address, the server dials it.
 */
function afterEjection(targets = ["10.0.0.1", "10.0.9.1:6783"]) {
  const world = new ToyWorld(1);
  world.names.set("server", "10.0.0.1");
  world.names.set("pool", ["10.0.0.1", "10.0.0.3"]);
  const ejected = new Set<PeerKey>();
  const members: MeshMembers = {
    ...allMembers,
    mayConnect: (peer) => !ejected.has(peer),
    whyRefuse: (peer) => (ejected.has(peer) ? "removed" : undefined),
  };
  const dialled = new Set<string>();
  const durable = new Map<string, Uint8Array>();
  const launchHome = () =>
    world.launch({
      host: "10.0.0.2",
      targets,
      members,
      durable,
      onOutput: (output) => {
        if (output.kind === "dial") dialled.add(output.endpoint.host);
      },
    });
  const server = world.launch({ host: "10.0.0.1", targets: targets[0] === "10.0.9.1" ? ["10.0.0.2"] : [] });
  server.step({ kind: "own-addresses", addresses: ["10.0.0.1", "10.0.9.1"] });
  let home = launchHome();
  const restart = () => {
    world.kill(home);
    home = launchHome();
  };
  world.run(5_000);
  // As a join does, at times after the server has announced its addresses.
  home.step({ kind: "connect", targets, replace: true });
  world.powerOff(server);
  restart();
  world.run(5_000);
  ejected.add(server.key);
  home.step({ kind: "members-changed" });
  const dialledNow = () => {
    world.run(10_000);
    dialled.clear();
    world.run(120_000);
    return [...dialled].toSorted();
  };
  return { home: () => home, ejected, restart, dialledNow };
}

it("neither dials nor reports an ejected host's addresses, also after a restart", () => {
  const { home, restart, dialledNow } = afterEjection();
  expect(dialledNow()).toEqual([]);
  restart();
  expect(dialledNow()).toEqual([]);
  expect(home().mesh.status().connections).toEqual([]);
});

it("dials them again when the ejection is taken back", () => {
  const { home, ejected, dialledNow } = afterEjection();
  ejected.clear();
  home().step({ kind: "members-changed" });
  expect(dialledNow()).toEqual(["10.0.0.1", "10.0.9.1"]);
});

it("dials the one that the user gives again, also after a restart", () => {
  const { home, restart, dialledNow } = afterEjection();
  home().step({ kind: "connect", targets: ["10.0.0.1"], replace: false });
  expect(dialledNow()).toEqual(["10.0.0.1"]);
  restart();
  expect(dialledNow()).toEqual(["10.0.0.1"]);
});

it("still dials an address that the ejected host only claimed", () => {
  expect(afterEjection(["10.0.9.1"]).dialledNow()).toEqual(["10.0.9.1"]);
});

it("still dials a name of several hosts, but not the name of the ejected one", () => {
  expect(afterEjection(["pool"]).dialledNow()).toContain("10.0.0.3");
  expect(afterEjection(["server"]).dialledNow()).toEqual([]);
});
