/** A token with three addresses: the new host's own, a dead one, and the one that works. */
import { expect, it } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import type { MeshMembers } from "../mesh-types.ts";
import { allMembers } from "../testing/all-members.ts";
import { ToyWorld } from "../testing/toy-world.ts";

const [own, dead, working] = ["10.0.0.2", "10.0.9.1", "10.0.0.1"];

function joined(token = [own, dead, working], members = allMembers) {
  const world = new ToyWorld(1);
  const dials = new Set<string>();
  const durable = new Map<string, Uint8Array>();
  const launch = (targets: readonly string[]) =>
    world.launch({
      host: own,
      targets,
      tokenTargets: targets,
      durable,
      members,
      onOutput: (output) => {
        if (output.kind === "dial") dials.add(`${output.endpoint.host} ${output.isLearned ? "learned" : "named"}`);
      },
    });
  const server = world.launch({ host: working });
  let host = launch(token);
  host.step({ kind: "connect", targets: token, replace: true, isOfLaunch: true });
  const dialsWithin = (ms: number) => {
    dials.clear();
    world.run(ms);
    return [...dials].toSorted();
  };
  const restart = () => {
    world.kill(host);
    host = launch([]);
  };
  const rows = () => host.mesh.status().connections.map(({ address, state }) => `${address} ${state}`);
  return { world, server, host: () => host, dialsWithin, restart, rows };
}

it("the addresses that fail beside one that works are neither dialled nor reported, also after a restart", () => {
  const { world, dialsWithin, restart, rows } = joined();
  for (let launches = 0; launches < 2; launches++) {
    world.run(60_000);
    expect(dialsWithin(600_000)).toEqual([]);
    expect(rows()).toEqual([`${working}:6783 established`]);
    restart();
  }
});

it("all are dialled again when the host is lost, each as a learned address", () => {
  const { world, server, dialsWithin } = joined();
  world.run(60_000);
  world.kill(server);
  expect(dialsWithin(30_000)).toEqual([`${working} learned`, `${own} learned`, `${dead} learned`]);
});

it("they stay at rest when a new server has replaced the ejected one", () => {
  const ejected = new Set<PeerKey>();
  const members: MeshMembers = { ...allMembers, whyRefuse: (host) => (ejected.has(host) ? "removed" : undefined) };
  const { world, server, host, dialsWithin, restart, rows } = joined([dead, working], members);
  world.run(60_000);
  world.kill(server);
  ejected.add(server.key);
  restart();
  world.launch({ host: "10.0.0.3" });
  host().step({ kind: "connect", targets: ["10.0.0.3"], replace: false });
  world.run(60_000);
  expect(dialsWithin(600_000)).toEqual([]);
  expect(rows()).toEqual(["10.0.0.3:6783 established"]);
});

it("an address that the user names afterwards is dialled and reported, also after a restart", () => {
  const { world, host, dialsWithin, restart, rows } = joined();
  world.run(60_000);
  host().step({ kind: "connect", targets: [dead], replace: false });
  restart();
  world.run(60_000);
  expect(dialsWithin(60_000)).toEqual([`${dead} named`]);
  expect(rows()).toContain(`${dead} retrying`);
});

it("a token's only address counts as named, and those that its host announced as learned", () => {
  const { world, server, dialsWithin } = joined([working]);
  server.step({ kind: "own-addresses", addresses: [working, dead] });
  world.run(60_000);
  world.kill(server);
  expect(dialsWithin(30_000)).toEqual(expect.arrayContaining([`${working} named`, `${dead} learned`]));
});
