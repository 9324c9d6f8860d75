/** The tests that weave must pass beside each program that also changes the host's network. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { Finding } from "../../../weave-cli/doctor/finding.ts";
import { bothHosts, type Host, TwoHosts } from "./two-hosts.ts";

/** The scripts run as root on each of `hosts`. */
export interface Neighbour {
  readonly name: string;
  readonly hosts: readonly Host[];
  /** Runs once before `start`, for example to start a server. */
  readonly prepare?: () => Promise<unknown>;
  /** Starts it, now and at each boot. */
  readonly start: string;
  /** Succeeds only if the neighbour does its own job. */
  readonly check: string;
  /** Each way to restart or reload it. */
  readonly restarts: readonly string[];
  /** Undoes `start`, for the file's next neighbour. */
  readonly stop: string;
}

/** One mesh for all tests of the file. */
export function twoHosts(): TwoHosts {
  const mesh = new TwoHosts();
  beforeAll(async () => {
    await mesh.build();
  }, 1_800_000);
  afterAll(() => mesh.world.end());
  return mesh;
}

/** `moreTests` defines tests that run last, while the neighbour still runs. */
export function describeNeighbour(mesh: TwoHosts, neighbour: Neighbour, moreTests?: () => void): void {
  const { name, hosts, prepare, start, check, restarts, stop } = neighbour;

  async function expectBothWorking(): Promise<void> {
    for (const host of hosts) await mesh.eventually(host, check).toBeDefined();
    await mesh.expectWorking();
  }

  async function problemsAt(host: Host): Promise<readonly Finding[]> {
    const { findings }: { findings: Finding[] } = JSON.parse(await mesh.on(host, "weave doctor --json || :"));
    return findings.filter(({ level }) => level === "fail" || level === "warn");
  }

  async function expectNoProblems(): Promise<void> {
    await expectBothWorking();
    for (const host of hosts) await expect.poll(() => problemsAt(host), { timeout: 90_000 }).toEqual([]);
  }

  describe(name, () => {
    beforeAll(async () => {
      await prepare?.();
      await mesh.onEach(hosts, start);
    });
    afterAll(() => mesh.onEach(hosts, stop));

    test("starts after weave", expectNoProblems);

    test.each(restarts)("%s", async (restart) => {
      await mesh.onEach(hosts, restart);
      await expectBothWorking();
    });

    test("starts with weave after a power cut", async () => {
      await mesh.world.powerCut(bothHosts.map((host) => mesh.world.computer(host)));
      await expectBothWorking();
    });

    test("runs before weave's first launch", async () => {
      await mesh.removeMesh();
      await mesh.createMesh();
      await expectNoProblems();
    });

    moreTests?.();
  });
}
