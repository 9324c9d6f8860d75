/**
 * Real applications with their usual configuration, on a server and two hosts behind NAT. Their clients keep running while
 * the containers are re-created, one host loses power, and then all hosts do. Each application must recover without help.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { beforeAll, describe, expect, test, vi } from "vitest";
import { eventually } from "../support/steps.ts";
import { Alertmanager } from "./alertmanager/cluster.ts";
import { type Application, currentRound } from "./application.ts";
import { Etcd } from "./etcd/cluster.ts";
import {
  applicationLab,
  archiveApplications,
  boot,
  cutPower,
  home,
  hosts,
  installDocker,
  office,
  server,
} from "./hosts.ts";
import { Nginx } from "./nginx/reverse-proxy.ts";
import { Postgresql } from "./postgresql/replication.ts";

/** Twice the time for which a PostgreSQL standby waits for a silent primary. */
const recoveryMsMax = 120_000;
/** Long enough for the routers and the clusters to declare a host dead. */
const outageMs = 30_000;

const lab = applicationLab();
const alertmanager = new Alertmanager(lab);
const etcd = new Etcd(lab);
const applications = [new Nginx(lab), alertmanager, etcd, new Postgresql(lab)];
const cases = applications.map((application) => [application.name, application] as const);

/** Waits until the application works for a new round of its client, and prints the time since `event`, which began at `beganMs`. */
async function expectRecovery(application: Application, event: string, beganMs: number): Promise<void> {
  const since = currentRound();
  try {
    await vi.waitFor(() => application.expectWorking(since), { timeout: recoveryMsMax, interval: 1_000 });
  } catch (error) {
    console.log(`${application.name} does not work after ${event}\n${await application.diagnose()}`);
    throw error;
  }
  console.log(`${application.name}: works ${Math.round((performance.now() - beganMs) / 1_000)} s after ${event}`);
}

/** Adds a test for each application, which runs after `cause`. */
function testRecoveryAfter(event: string, cause: () => Promise<unknown>): void {
  describe(`after ${event}`, () => {
    let beganMs: number;
    beforeAll(async () => {
      beganMs = performance.now();
      await cause();
    });
    test.concurrent.for(cases)("%s works", async ([, application]) => {
      await expectRecovery(application, event, beganMs);
      await application.expectGuarantees();
    });
  });
}

async function cutAllPower(): Promise<void> {
  await Promise.all(hosts.map((host) => cutPower(lab, host)));
}

beforeAll(async () => {
  await installDocker(lab, await archiveApplications(lab));
  await lab.sh(server, "weave launch");
  for (const host of [home, office]) {
    const invitation = await lab.sh(server, "weave invite");
    await lab.sh(host, /weave join \S+/.exec(invitation)?.[0] ?? expect.fail(invitation));
  }
}, 600_000);

testRecoveryAfter("the first deployment", async () => {
  for (const application of applications) {
    for (const [service, host] of Object.entries(application.services)) await application.up(service, host);
    await application.startClient();
  }
});

describe.for([
  ["an environment variable", { TZ: "Europe/Paris" }],
  ["the version label", { TZ: "Europe/Paris", VERSION: "1.1" }],
] as const)("a rolling update that changes %s", ([change, settings]) => {
  test.for(cases)("%s recovers after each container", { timeout: 600_000 }, async ([, application]) => {
    for (const [service, host] of Object.entries(application.services)) {
      const old = await application.containerOf(service, host);
      const beganMs = performance.now();
      expect(await application.up(service, host, settings)).not.toBe(old);
      await expectRecovery(application, `a change of ${change} of ${service}`, beganMs);
    }
    await application.expectGuarantees();
  });
});

test("while the home has no power, etcd accepts writes and alerts reach the pager", async () => {
  await cutPower(lab, home);
  const since = currentRound();
  await sleep(outageMs);
  await eventually(() => etcd.lastRound("written")).toBeGreaterThan(since);
  await eventually(() => alertmanager.lastNotifiedRound()).toBeGreaterThan(since);
  // Every client's round involves the home, so a success would mean that the rounds prove nothing.
  expect(applications.filter((app) => app.lastRound("succeeded") > since).map(({ name }) => name)).toEqual([]);
});

testRecoveryAfter("the home is powered on", () => boot(lab, home));

describe("all hosts lose power", () => {
  beforeAll(cutAllPower);
  testRecoveryAfter("all hosts are powered on", () => Promise.all(hosts.map((host) => boot(lab, host))));
});

// The proxy then starts with the address that its backend had before the power cut.
describe("all hosts lose power again, and the server boots first", () => {
  beforeAll(async () => {
    await cutAllPower();
    await boot(lab, server);
    await sleep(outageMs);
  });
  testRecoveryAfter("the other hosts are powered on", () => Promise.all([boot(lab, home), boot(lab, office)]));
});
