/** Hosts behind NATs whose datapaths answer each other, with and without the server that joins them. */
import { describe, expect, it } from "vitest";
import type { MeshOutput } from "../mesh-types.ts";
import { type HostOptions, type ToyHost, ToyWorld } from "../testing/toy-world.ts";
import { isPresent } from "../topology-view.ts";
import { encodeSegment, resetOf } from "./segment.ts";

const serverAddress = "10.0.0.1";

function answer(a: ToyHost, b: ToyHost, alive = true): void {
  a.step({ kind: "datapath", peer: b.key, alive, endpoint: { host: b.host, port: 6783 } });
  b.step({ kind: "datapath", peer: a.key, alive, endpoint: { host: a.host, port: 6783 } });
}

/** The first home has a direct path to each of the others. */
function homesOfServer(count = 2, options: Partial<HostOptions> = {}) {
  const world = new ToyWorld();
  const server = world.launch({ host: serverAddress });
  const outputs: MeshOutput[] = [];
  const launch = (host: string, more: Partial<HostOptions> = {}) => {
    const onOutput = (output: MeshOutput) => void outputs.push(output);
    const home = world.launch({ host, targets: [serverAddress], onOutput, ...options, ...more });
    home.isBehindNat = true;
    return home;
  };
  const homes = Array.from({ length: count }, (_, at) => launch(`10.0.1.${at + 1}`));
  const [a, b] = homes as [ToyHost, ToyHost];
  world.run(10_000);
  for (const home of homes.slice(1)) answer(a, home);
  return { world, server, homes, a, b, outputs, launch };
}

const byDatagrams = ({ mesh }: ToyHost) =>
  mesh.status().connections.filter((one) => one.byDatagrams && one.state === "established").length;
const ups = ({ events }: ToyHost) => events.filter(({ name }) => name === "connection-up").length;

describe("while a server joins them", () => {
  it("homes send each other nothing", () => {
    const { world, outputs } = homesOfServer();
    world.run(130_000);
    expect(outputs.filter(({ kind }) => kind === "segment")).toEqual([]);
  });
});

describe("without the server", () => {
  it.each(["kill", "powerOff"] as const)("homes connect, and stay present throughout: %s", (how) => {
    const { world, server, a, b, outputs } = homesOfServer();
    outputs.length = 0;
    world[how](server);
    world.run(4_500);
    expect([byDatagrams(a), byDatagrams(b)]).toEqual([1, 1]);
    const before = ups(a);
    world.run(130_000);
    expect([byDatagrams(a), ups(a)]).toEqual([1, before]);
    const views = outputs.flatMap((output) => (output.kind === "topology-changed" ? [output.view] : []));
    expect(views.every(({ peers }) => isPresent(peers.get(a.key)) && isPresent(peers.get(b.key)))).toBe(true);
  });

  it("homes connect that had a TCP connection long ago", () => {
    const { world, server, a, b } = homesOfServer();
    b.isBehindNat = false;
    world.run(10_000);
    expect(a.connected.has(b.key)).toBe(true);
    b.isBehindNat = true;
    world.cut(a, b);
    world.run(200_000);
    world.heal(a, b);
    world.kill(server);
    world.run(2_000);
    expect([byDatagrams(a), byDatagrams(b)]).toEqual([1, 1]);
  });

  it("a home relays between two others, and a chain of datagrams does not keep those apart", () => {
    const { world, server, homes } = homesOfServer(3);
    const [a, b, c] = homes as [ToyHost, ToyHost, ToyHost];
    world.kill(server);
    world.run(60_000);
    expect(b.mesh.view.routes.nextHops(c.key)).toEqual([a.key]);
    answer(b, c);
    world.run(60_000);
    expect(homes.map(byDatagrams)).toEqual([2, 2, 2]);
  });

  it("a home whose router stays away is present for one restart window", () => {
    const { world, server, a, b } = homesOfServer();
    world.kill(b);
    world.kill(server);
    world.run(110_000);
    expect(a.mesh.view.peers.get(b.key)).toMatchObject({ reachable: false, stale: true });
    world.run(20_000);
    expect(isPresent(a.mesh.view.peers.get(b.key))).toBe(false);
  });

  it("the connection takes no packets of the datapath", () => {
    const { world, server, a, b, outputs } = homesOfServer();
    world.kill(server);
    world.run(5_000);
    a.step({ kind: "tcp-fallback", to: b.key, datagrams: new Uint8Array(100) });
    world.run(1_000);
    expect(outputs.filter(({ kind }) => kind === "tcp-fallback")).toEqual([]);
    expect([byDatagrams(a), a.mesh.status().counters["datagrams-dropped"]]).toEqual([1, 1]);
  });

  it("a member that opens streams without end holds two connections", () => {
    const { world, a, b } = homesOfServer();
    world.cut(a, b);
    for (let stream = 0; stream < 500; stream++) {
      const bytes = encodeSegment({ ...resetOf(stream, true), isReset: false, data: Uint8Array.of(0) });
      a.step({ kind: "segment", peer: b.key, endpoint: undefined, bytes });
      world.run(10);
    }
    expect(a.mesh.status().connections.filter((one) => one.byDatagrams)).toHaveLength(2);
  });
});

describe("when TCP joins them again", () => {
  it("the connection ends once, also if the server comes and goes at first", () => {
    const { world, server, a, b } = homesOfServer();
    world.kill(server);
    for (let round = 0; round < 5; round++) {
      world.run(10_000);
      const back = world.launch({ host: serverAddress, durable: server.durable });
      world.run(10_000);
      if (round < 4) world.kill(back);
    }
    world.run(90_000);
    expect([byDatagrams(a), byDatagrams(b)]).toEqual([0, 0]);
    const ends = a.events.filter(({ name, facts }) => name === "connection-down" && facts["peer"] === b.key);
    expect(ends.map(({ facts }) => facts["code"])).toEqual(["not-needed"]);
  });

  it("their own TCP connection replaces it", () => {
    const { world, server, a, b } = homesOfServer();
    world.kill(server);
    world.run(30_000);
    b.isBehindNat = false;
    world.run(15_000);
    expect([byDatagrams(a), byDatagrams(b), a.connected.has(b.key)]).toEqual([0, 0, true]);
  });
});
