/** Tests the cost of one host's containers for another host, and the loss of that host's delayed writes. */
import { expect, test } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import { floatingOwner } from "../../ipam-crdt/ipam-types.ts";
import { alike, runningFor, worldOf } from "./by-hand.ts";
import type { Host } from "./host.ts";
import { inOwnTask } from "./promises.ts";
import { type DiscoveryHost, discoveryMesh } from "./runtimes/discovery-mesh.ts";
import type { World } from "./world.ts";

/** The runner is the admin, and runs `web`. The bystander has nothing left to write. */
function story(play: (world: World, runner: DiscoveryHost, bystander: DiscoveryHost) => void): () => Promise<void> {
  return () =>
    inOwnTask(() => {
      const { world, hosts } = discoveryMesh(2);
      const [runner, bystander] = hosts as [DiscoveryHost, DiscoveryHost];
      bystander.site.checksBarrier = false;
      runner.run("web");
      world.run(35_000);
      play(world, runner, bystander);
      expect(world.violations).toEqual([]);
    });
}

/** The router's next launch has no other host to learn from. Returns the names of the containers that it knows. */
function relaunchAlone(world: World, bystander: DiscoveryHost, end: (host: Host) => void): readonly string[] {
  world.host(0).powerCut(true);
  end(bystander.site.host);
  bystander.site.host.start();
  world.run(1_000);
  return bystander.router.features.directory
    .all()
    .flatMap(({ kind, name }) => (kind === "container" && name) || [])
    .sort();
}

const cutPower = (host: Host) => host.powerCut(true);

test(
  "ten jobs with --rm in a minute, beside 12 containers, cost another host few records, bytes and transactions",
  story((world, runner, bystander) => {
    for (let number = 2; number <= 12; number++) runner.run(`web${number}`);
    world.run(30_000);
    const { disk } = bystander.site.host;
    const commitsBefore = disk.commits;
    const records: Uint8Array[] = [];
    disk.keep = ({ value }) => value && records.push(value);
    const jobs = 10;
    for (let job = 0; job < jobs; job++) {
      const endsAt = world.time.now + 6_000;
      const container = `job${job}`;
      runner.run(container, undefined, { isThrowAway: true });
      for (const kind of ["stop", "remove"] as const) {
        world.run(1_000);
        runner.awaited(runner.docker.command({ kind, runtime: "docker", container }));
      }
      world.time.runUntil(endsAt);
    }
    world.run(30_000);
    // Each record is one signature to make and to check, and one broadcast. A job has two usage records and three
    // pages, and a fourth page if the router learns of its stop before Docker deletes its interface.
    expect(records.length / jobs).toBeGreaterThanOrEqual(5);
    expect(records.length / jobs).toBeLessThanOrEqual(6);
    // This depends on how many jobs happen to share a page with another container.
    expect(Buffer.concat(records).length / jobs).toBeLessThanOrEqual(2_600);
    expect(disk.commits - commitsBefore).toBeLessThanOrEqual(3);
  }),
);

test(
  "a power cut loses a new container of another host, but none that is 30 s old, even under steady changes",
  story((world, runner, bystander) => {
    const startedAt = world.time.now;
    for (let job = 0; job < 6; job++) {
      runner.run(`job${job}`);
      world.time.runUntil(startedAt + Math.min(30_000, 5_500 * (job + 1)));
    }
    const names = relaunchAlone(world, bystander, cutPower);
    expect(names).toEqual(expect.arrayContaining(["web", "job0"]));
    expect(names).not.toContain("job5");
  }),
);

test(
  "a crash of the router loses no record",
  story((world, runner, bystander) => {
    runner.run("job");
    world.run(1_000);
    const usage = () => bystander.site.host.router?.machines.ipam.records?.at(`usage/${runner.key}`)[0]?.id;
    const before = usage();
    expect(relaunchAlone(world, bystander, (host) => host.kill())).toEqual(["job", "web"]);
    expect(usage()).toBe(before);
  }),
);

test(
  "a power cut loses nothing that the barrier has covered",
  story((world, runner, bystander) => {
    runner.run("job");
    world.run(1_000);
    bystander.awaited(bystander.router.context.barrier.settled(10_000));
    expect(relaunchAlone(world, bystander, cutPower)).toEqual(["job", "web"]);
  }),
);

test("a power cut loses no floating address", () => {
  const world = runningFor(35_000, alike(2));
  const [owner, bystander] = world.hosts as readonly [Host, Host];
  owner.request({ kind: "allocate", owner: floatingOwner, subnet: undefined }, () => {});
  world.run(1_000);
  cutPower(bystander);
  bystander.start();
  const [usage] = bystander.router?.machines.ipam.records?.at(`usage/${owner.identity.key}`) ?? [];
  expect(usage?.value).toMatchObject({ floating: [expect.any(Number)] });
});

// Without features, because their own writes after a new policy would store it too.
test("a power cut loses no policy, and no container that came before it", () => {
  const world = runningFor(35_000, alike(2));
  const [admin, bystander] = world.hosts as readonly [Host, Host];
  const names = [`${admin.identity.key}/endpoints/0`, "policy/default/db"] as const;
  admin.request({ kind: "share", name: names[0], value: utf8Encode("[]") }, () => {});
  admin.request({ kind: "share", name: names[1], value: utf8Encode('{"podSelector":{}}') }, () => {});
  world.run(1_000);
  cutPower(bystander);
  bystander.start();
  expect(names.filter((name) => bystander.router?.values.get(name) === undefined)).toEqual([]);
});

test("a join with a first container costs a host that gives no addresses few transactions", () => {
  const world = worldOf(alike(4));
  const newcomer = world.host(3);
  const members = world.hosts.slice(0, -1);
  for (const host of members) world.launch(host);
  world.run(35_000);
  const commitsBefore = members.map(({ disk }) => disk.commits);
  world.launch(newcomer);
  world.run(2_000);
  newcomer.request({ kind: "allocate", owner: { container: "web", interface: "eth0" }, subnet: undefined }, () => {});
  world.run(35_000);
  const commits = members.map(({ disk }, at) => disk.commits - (commitsBefore[at] ?? 0));
  // The invitation, the member, its first usage record, its contact, and the delayed writes.
  expect(Math.min(...commits)).toBeLessThanOrEqual(5);
});
