/**
 * docs/guides/application.md with its own files and commands, on a server and two hosts behind NAT. The application then
 * goes through changes, router restarts and power cuts, while visitors from the internet use it through nginx and Traefik.
 */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { beforeAll, describe, expect, test } from "vitest";
import { until } from "../support/mesh-lab.ts";
import { eventually } from "../support/steps.ts";
import { applicationLab, boot, cutPower, home, hosts, installDocker, internet, office, server } from "./hosts.ts";
import { archiveCommonImages, archiveServerImages } from "./services/images.ts";
import { blocksIn, Reader } from "./services/reader.ts";
import { type Load, siteAt, startLoad, startProbes } from "./services/visitors.ts";

/** The ports that the server publishes. */
const [traefik, nginx] = [80, 8080];
const long = { timeout: 900_000 };

const lab = applicationLab();
const guide = join(import.meta.dirname, "../../../docs/guides/application");
const hostOfPrompt: Readonly<Record<string, string>> = { vps: server, home, office, laptop: internet };
const reader = new Reader(lab, { guide, hostOfPrompt });
const compose = (host: string, words: string) => reader.type(host, `docker compose ${words}`);
const nameOf = (host: string) => Object.keys(hostOfPrompt).find((name) => hostOfPrompt[name] === host);
const get = (port: number, path = "/") => reader.type(internet, `curl -fsS -m 5 ${siteAt(port)}${path}`);

/** Returns the pages of the running replicas on these hosts. Each page names its container. */
async function pagesOfReplicas(replicaHosts: readonly string[], version: number): Promise<readonly string[]> {
  const ids = await Promise.all(replicaHosts.map((host) => compose(host, "ps -q web")));
  return ids.flatMap((lines) => lines.split("\n")).map((id) => `version ${version} on ${id.slice(0, 12)}`);
}

/** Waits until 30 requests in a row succeed through each proxy, and reach exactly the replicas on these hosts. */
async function expectServedBy(replicaHosts: readonly string[], version: number): Promise<void> {
  for (const port of [nginx, traefik]) {
    const script = `for _ in $(seq 30); do curl -fsS -m 5 ${siteAt(port)}; done`;
    const unexpected = async () => {
      const pages = new Set((await reader.type(internet, script)).split("\n"));
      return [...pages.symmetricDifference(new Set(await pagesOfReplicas(replicaHosts, version)))];
    };
    await eventually(unexpected, 120_000).toEqual([]);
  }
}

/** Ends a load, prints its figures, and asserts that every request has succeeded. */
async function expectNoFailure(what: string, load: Load, requestsMin = 0): Promise<void> {
  const { succeeded, failures, seconds, slowestSeconds } = await load.finish(requestsMin);
  console.log(`${what}: ${succeeded} requests succeeded in ${seconds} s, and the slowest took ${slowestSeconds} s`);
  expect.soft(failures, `the failed requests of ${what}`).toEqual([]);
  expect.soft(succeeded).toBeGreaterThan(requestsMin);
}

/** Runs `change` while visitors use both proxies, and asserts that none of their requests fails. */
async function underLoad(what: string, change: (load: Load) => Promise<void>, requestsMin = 0): Promise<void> {
  const loads = [await startLoad(lab, nginx, requestsMin > 0 ? 100 : 40), await startLoad(lab, traefik, 20)] as const;
  try {
    await change(loads[0]);
    await loads[0].continueFor(100);
    await expectNoFailure(`${what}, through Traefik`, loads[1]);
    await expectNoFailure(`${what}, through nginx`, loads[0], requestsMin);
  } finally {
    for (const load of loads) await load.stop();
  }
}

/** A restart of nginx would resolve the name again, and so hide a changed address. */
const startOfNginx = () => lab.sh(server, "docker inspect -f {{.State.StartedAt}} shop-nginx-1");

beforeAll(async () => {
  await installDocker(lab, await archiveCommonImages(lab.directory));
  for (const archive of await archiveServerImages(lab.directory)) await lab.sh(server, `docker load -qi ${archive}`);
  await reader.copyFiles();
  await lab.sh(server, "weave launch --name vps");
  for (const host of [home, office]) {
    const invitation = await lab.sh(server, "weave invite");
    const joining = /weave join \S+/.exec(invitation)?.[0] ?? expect.fail(invitation);
    await lab.sh(host, `${joining} --name ${nameOf(host)}`);
  }
}, 900_000);

describe("what the guide shows", () => {
  test.for(["1. Apply the mesh file", "2. Start the replicas and the database", "3. Start a proxy", "With nginx"])(
    "%s",
    (heading) => reader.follow(heading),
  );

  test("both proxies use the replicas of both sites", () => expectServedBy([home, office], 1));

  test("the replicas reach the database, and the server's containers do not", async () => {
    await reader.follow("4. Check that the database is protected");
    const ping = "timeout 3 redis-cli -h db ping 2>&1 || true";
    for (const host of [home, office]) expect(await compose(host, `exec web sh -c '${ping}'`)).toBe("PONG");
    expect(await compose(server, `exec nginx sh -c '${ping}'`)).not.toContain("PONG");
  });

  test("Prometheus finds both replicas", () => reader.follow("5. Monitor the replicas"));
});

describe("with replicas at both sites", () => {
  testRouterRestarts([server, home, office]);

  test(
    "after a power cut, new connections avoid the host within 15 s, and the alert that the guide shows fires",
    long,
    async () => {
      await using throughNginx = startProbes(lab, nginx);
      await using throughTraefik = startProbes(lab, traefik);
      const probes = { nginx: throughNginx, Traefik: throughTraefik };
      await until(async () => throughNginx.ended().length > 10, { what: "the first requests" });
      const cutMs = Date.now();
      await cutPower(lab, office);
      await sleep(30_000);
      for (const [proxy, { ended }] of Object.entries(probes)) {
        const failedAfterMs = ended().flatMap(({ beganMs, succeeded }) => (succeeded ? [] : beganMs - cutMs));
        const lastMs = failedAfterMs.reduce((a, b) => Math.max(a, b), 0);
        console.log(`${proxy}: the last of ${failedAfterMs.length} failed requests began ${lastMs} ms after the cut`);
        // Without a failed request, the power cut would have proved nothing.
        expect.soft(lastMs).toBeGreaterThan(0);
        expect.soft(lastMs).toBeLessThan(15_000);
        expect.soft(ended().filter(({ beganMs }) => beganMs > cutMs + 15_000).length).toBeGreaterThan(20);
      }
      await reader.follow("When a host fails");
    },
  );

  test("the replica returns with its host, and the alert that the guide shows ends", async () => {
    await boot(lab, office);
    await expectServedBy([home, office], 1);
    await eventually(() => lab.sh(server, "curl -fsS --noproxy '*' 127.0.0.1:9090/api/v1/alerts")).toContain(
      '"alerts":[]',
    );
  });

  test.for([
    ["the server first", [server, home, office]],
    ["the server last", [office, home, server]],
    ["the database last", [office, server, home]],
  ] as const)("the application recovers after all hosts reboot, %s", long, async ([order, sequence]) => {
    const visits = async (port: number) => Number((await get(port, "/visits")).replace("visit ", ""));
    const before = await visits(nginx);
    await Promise.all(hosts.map((host) => cutPower(lab, host)));
    for (const host of sequence) {
      await boot(lab, host);
      // Each host's containers start before the next host exists.
      await eventually(() => compose(host, "ps -q")).not.toBe("");
    }
    const bootedMs = performance.now();
    await expectServedBy([home, office], 1);
    console.log(`${order}: both proxies use both replicas ${Math.round(performance.now() - bootedMs)} ms after boot`);
    for (const port of [nginx, traefik]) await eventually(() => visits(port)).toBeGreaterThan(before);
    const query = "exec prometheus promtool query instant http://localhost:9090 'sum(up)'";
    await eventually(() => compose(server, query)).toContain("=> 2 @");
  });
});

test(
  "none of 10,000 requests fails while the service is scaled, updated and moved as the guide shows",
  long,
  async () => {
    const started = await startOfNginx();
    await underLoad(
      "scaling, updating and moving",
      async () => {
        await reader.follow("Scale");
        await expectServedBy([home, office], 1);
        await reader.follow("Update");
        await expectServedBy([home, office], 2);
        await reader.follow("Move");
        await expectServedBy([office], 2);
        // With a single replica, no other replica can hide a gap.
        await compose(office, "up -d --scale web=1 web");
        await compose(home, "up -d --wait web");
        await compose(office, "rm -sf web");
        await expectServedBy([home], 2);
        await compose(office, "up -d --wait web");
        await compose(home, "rm -sf web");
        await expectServedBy([office], 2);
      },
      10_000,
    );
    expect(await startOfNginx()).toBe(started);
  },
);

describe("with a single replica", () => {
  testRouterRestarts([server, office]);

  describe("nginx keeps its backend", () => {
    const override = (web: object) =>
      writeFile(join(reader.directoryOf(office), "compose.override.yaml"), JSON.stringify({ services: { web } }));
    const changes: Readonly<Record<string, () => Promise<unknown>>> = {
      "a restart": () => compose(office, "restart web"),
      "a changed variable": () => override({ environment: { TZ: "UTC" } }).then(() => compose(office, "up -d web")),
      "down and up": () => compose(office, "down").then(() => compose(office, "up -d web")),
      "a changed label": () => override({ labels: { tier: "b" } }).then(() => compose(office, "up -d web")),
      "a reboot": () => cutPower(lab, office).then(() => boot(lab, office)),
    };
    let started: string;
    beforeAll(async () => {
      started = await startOfNginx();
    });

    test.for(Object.entries(changes))("after %s", async ([, change]) => {
      await change();
      await expectServedBy([office], 2);
      expect(await startOfNginx()).toBe(started);
    });

    test("after a move, during which it fails at once", async () => {
      await compose(office, "down");
      await eventually(() => get(nginx).catch(String)).toContain("502");
      await compose(home, "up -d web");
      await expectServedBy([home], 2);
      expect(await startOfNginx()).toBe(started);
    });
  });
});

test("the guide's wrapper lets a server that exits at once stop without a failed request", long, async () => {
  const [wrapper = ""] = blocksIn(guide, "If your server exits immediately", "yaml");
  await writeFile(join(reader.directoryOf(home), "compose.override.yaml"), wrapper);
  await compose(home, "up -d --wait --scale static=4 static");
  const site = await lab.file("static.conf", "server { listen 80; location / { proxy_pass http://static; } }");
  await lab.settled(...hosts);
  await lab.sh(
    server,
    `docker run -d --network weave -p 8081:80 -v ${site}:/etc/nginx/conf.d/default.conf nginx:1.28-alpine`,
  );
  await eventually(() => get(8081)).toContain("Welcome");

  const load = await startLoad(lab, 8081, 200);
  for (const replicas of [3, 2, 1]) await compose(home, `up -d --scale static=${replicas} static`);
  await expectNoFailure("stopping wrapped replicas", load);
  // Docker would end a wrapper that hangs with SIGKILL, and the status would be 137.
  await compose(home, "stop static");
  expect(await compose(home, "ps -a --format {{.ExitCode}} static")).toBe("0");
});

/** Adds a test for each host, whose router is stopped as by systemd and then killed as by a crash. */
function testRouterRestarts(restarted: readonly string[]): void {
  test.for(restarted.map((host) => [nameOf(host), host] as const))(
    "no request fails while the router of %s restarts",
    long,
    ([name, host]) =>
      underLoad(`restarting the router of ${name}`, async (load) => {
        for (const signal of ["SIGTERM", "SIGKILL"] as const) {
          await lab.signal(host, signal);
          await until(async () => (await lab.pidsOf(host)).length === 0, { what: "the router to exit" });
          // Requests must flow while the router is down. It is not enough that they wait for its return.
          await load.continueFor(80);
          await lab.sh(host, "weave launch");
          await lab.settled(...hosts);
          await load.continueFor(80);
        }
      }),
  );
}
