/** A mesh for the stories of discovery.test.ts. Each host has a model of Docker, and all features of the router. */
import { assert } from "../../../base/assert.ts";
import type { Millis } from "../../../base/time.ts";
import type { Crypto } from "../../../crypto/crypto.ts";
import type { ListedContainer } from "../../../features/discovery/listing.ts";
import { alike, worldOf } from "../by-hand.ts";
import { Lan } from "../features/lan.ts";
import type { FeatureRouter } from "../features/router.ts";
import { Site } from "../features/site.ts";
import { runPromises } from "../promises.ts";
import type { World } from "../world.ts";
import { DockerModel } from "./docker.ts";
import { PodmanModel } from "./podman.ts";
import type { Settings } from "./work.ts";

export const network = "weave";
const { signal } = new AbortController();

export class DiscoveryHost {
  readonly site: Site;
  readonly docker: DockerModel;

  constructor(site: Site) {
    const docker = new DockerModel(site, `docker of ${site.host.name}`);
    const podman = new PodmanModel(site, "podman");
    this.site = site;
    this.docker = docker;
    site.runtimes = {
      dockerFor: (router) => docker.apiFor(router),
      dockerFiles: undefined,
      podmanFor: (router) => podman.programFor(router),
      isBusy: () => docker.commands + docker.calls > 0,
      facts: () => [],
      changed() {},
    };
  }

  get router(): FeatureRouter {
    return this.site.router as FeatureRouter;
  }

  get key() {
    return this.site.host.identity.key;
  }

  /** Starts a container, in place of one with the same name. With `shared`, it opts in. */
  run(container: string, shared?: Settings["shared"], more: Partial<Settings> = {}): void {
    const settings = { app: "web", networks: [network], hasRoute: false, hasHealthCheck: false, shared, ...more };
    this.awaited(this.docker.command({ kind: "run", runtime: "docker", container, ...settings }));
  }

  /** Runs `weave discovery add`, and approves the hosts. */
  serve(...approved: readonly DiscoveryHost[]): void {
    this.awaited(this.router.api["PUT /v1/discovery/{network}"]({ network }, signal));
    for (const { key } of approved) this.approve(key);
  }

  approve(host: string) {
    return this.awaited(this.router.api["PUT /v1/discovery/{network}/hosts/{host}"]({ network, host }, signal));
  }

  revoke(host: string) {
    return this.awaited(this.router.api["DELETE /v1/discovery/{network}/hosts/{host}"]({ network, host }, signal));
  }

  stopServing() {
    return this.awaited(this.router.api["DELETE /v1/discovery/{network}"]({ network }, signal));
  }

  show() {
    return this.awaited(this.router.api["GET /v1/discovery/{network}"]({ network }, signal));
  }

  listed(): readonly ListedContainer[] {
    return this.router.features.discovery.listings.get().get(network)?.containers ?? [];
  }

  /** Returns `NAME@HOST` of each listed container, sorted. */
  names(): readonly string[] {
    return this.listed()
      .map(({ name, hostName }) => `${name}@${hostName}`)
      .sort();
  }

  /** Whether the text is anywhere in the host's store. */
  stores(text: string): boolean {
    const { disk } = this.site.host;
    return disk.keys("").some((key) => Buffer.from(disk.get(key) ?? []).includes(text));
  }

  /** Lets time pass until the promise has settled. */
  awaited<Value>(promise: Value | Promise<Value>): Value {
    let result: PromiseSettledResult<Value> | undefined;
    void Promise.allSettled([promise]).then(([settled]) => {
      result = settled;
    });
    runPromises();
    assert(
      this.site.world.runUntil(() => result !== undefined, 30_000),
      "the command ends",
    );
    if (result?.status !== "fulfilled") throw result?.reason;
    return result.value;
  }
}

export interface DiscoveryMesh {
  readonly world: World;
  /** h1 is the admin. */
  readonly hosts: readonly DiscoveryHost[];
  /** Lets time pass, and calls `check` after each event. */
  readonly runChecking: (forMs: Millis, check: () => void) => void;
}

/** Returns a mesh whose hosts have met. Call it inside `inOwnTask`. */
export function discoveryMesh(count: number, crypto?: Crypto): DiscoveryMesh {
  const world = worldOf(alike(count), 2, crypto);
  const lan = new Lan(world);
  const hosts = world.hosts.map((host) => new DiscoveryHost(new Site(world, lan, host)));
  world.time.afterEach = runPromises;
  for (const host of world.hosts) world.launch(host);
  world.run(4_000);
  const runChecking = (forMs: Millis, check: () => void) => {
    world.time.afterEach = () => {
      runPromises();
      check();
    };
    world.run(forMs);
    world.time.afterEach = runPromises;
  };
  return { world, hosts, runChecking };
}
