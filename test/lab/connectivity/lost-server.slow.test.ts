/**
 * The README's commands with Docker, on a server and two homes behind NATs that forget after 30 s. The server loses its power for good.
 * The homes go on, also through power cuts of their own, until a new server takes its place as in docs/guides/first-day.md.
 */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { hostNamed, readLab } from "../../../weave-cli/lab/state.ts";
import { powerOff, powerOn } from "../../../weave-cli/lab/virtual-host.ts";
import { counting, meshLab, until } from "../support/mesh-lab.ts";
import { endContainers, startDocker } from "../support/runtimes/docker-host.ts";
import { makeBusyboxImage, webImage } from "../support/runtimes/podman-host.ts";

const [server, home, office, newServer] = ["h1", "h2", "h3", "h4"] as const;
const homes = [home, office];
const lab = meshLab({
  hosts: 4,
  bare: { nats: { [home]: "port-restricted", [office]: "port-restricted" }, natTimeoutSeconds: 30 },
});
/** The promise of docs/reference/network.md: hosts probe each other at least every 25 s. */
const foundWithinMs = 30_000;
let directory: string;

const sh = (host: string, script: string) => lab.ok(host, "sh", "-ec", script);
const dockerDirectory = (host: string) => `${directory}-${host}`;
const start = (host: string, name: string) =>
  sh(host, `docker run -d --restart unless-stopped --network weave --name ${name} --label app=${name} ${webImage}`);
/** From the container `web-HOST`. */
const fetches = async (host: string, name: string) =>
  (await lab.exec(host, "docker", "exec", `web-${host}`, "timeout", "2", "wget", "-qO-", name)).stdout === "hello\n";
const finds = (host: string, name: string, wanted = true) =>
  until(async () => (await fetches(host, name)) === wanted, {
    what: `${host} to fetch from ${name}: ${wanted}`,
    timeoutMs: foundWithinMs,
    everyMs: 300,
  });
const talk = () => Promise.all([finds(home, `web-${office}`), finds(office, `web-${home}`)]);
const tokenIn = (printed: string) => /weave join (\S+)/.exec(printed)?.[1] ?? expect.fail(printed);

async function cutPower(host: string): Promise<void> {
  const state = await readLab(lab.name);
  await powerOff(state, hostNamed(state, host));
  await endContainers(dockerDirectory(host));
  await rm(join(dockerDirectory(host), host, "run"), { recursive: true, force: true });
}

/** The home routers lose their power too. Then the programs start in the order of their units, and Docker starts the containers. */
async function reboot(...hosts: string[]): Promise<void> {
  const state = await readLab(lab.name);
  await Promise.all(hosts.map(cutPower));
  await Promise.all(
    hosts.map(async (host) => {
      await powerOn(state, hostNamed(state, host));
      await sh(host, "weave launch");
      await startDocker(lab, host, dockerDirectory(host));
    }),
  );
}

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "weave-server-off-"));
  await Promise.all([
    makeBusyboxImage(directory),
    sh(server, "weave launch"),
    ...homes.map((host) => startDocker(lab, host, dockerDirectory(host))),
  ]);
  await Promise.all(
    homes.map(async (host) => {
      await sh(host, `weave join ${tokenIn(await sh(server, "weave invite"))}`);
      await sh(host, `docker load --quiet --input ${directory}/busybox.tar`);
    }),
  );
  const phrase = (await sh(server, "cat /var/lib/weave/recovery-phrase")).trim();
  await sh(home, `echo ${phrase} | weave admin rm ${server}`);
});

afterAll(async () => {
  for (const host of homes) await cutPower(host);
  for (const path of [directory, ...homes.map(dockerDirectory)]) await rm(path, { recursive: true, force: true });
});

test("idle homes find a container that starts after the server's end", async () => {
  for (const host of homes) {
    const isDirect = async () => (await sh(host, "weave status")).match(/^h\d .* direct /gm)?.length === 2;
    await until(isDirect, { what: `the direct paths of ${host}`, everyMs: 500 });
  }
  await cutPower(server);
  // The mesh's first containers: no home has needed an address from the server.
  await Promise.all(homes.map((host) => start(host, `web-${host}`)));
  await start(office, "db");
  await finds(home, "db");
  await talk();
});

test.for([home, office, homes.join(" and ")])("they talk again after a reboot of %s", async (names) => {
  const hosts = names.split(" and ");
  await reboot(...hosts);
  await talk();
  // Stored names would be enough for the old containers.
  const name = `after-${hosts.join("-")}`;
  await start(office, name);
  await finds(home, name);
  await sh(office, `docker rm -f ${name}`);
});

test("three commands on two hosts replace the server, without a warning", async () => {
  const type = async (host: string, line: string) => {
    const { status, stdout, stderr } = await lab.exec(host, ...line.split(" "));
    expect(status, stderr).toBe(0);
    expect(stdout + stderr).not.toMatch(/warning| ! (?!this router stalled)|does not reach|cannot reach/);
    return stdout;
  };
  await type(home, `weave host rm ${server}`);
  const token = tokenIn(await type(home, "weave invite --network weave --connect 10.99.0.4"));
  await type(newServer, `weave join ${token}`);
  const isDialled = async () => {
    const { connections } = await lab.client(office).call("GET /v1/status");
    return connections.some(({ remote, state }) => remote.startsWith("10.99.0.4") && state === "established");
  };
  await until(isDialled, { what: "the office to dial the new server", everyMs: 250 });

  // Only the new server leads to the office now, so the office must have stored its address. That write is delayed.
  await lab.settled(office);
  await lab.lab("cut", home, office);
  await reboot(office);
  const dialsToOld = await counting(lab, office, "old", "output priority 0", "ip daddr 10.99.0.1");
  await talk();
  for (const host of [...homes, newServer]) {
    const status = () => sh(host, "weave status");
    await expect.poll(status, { timeout: 60_000, interval: 1_000 }).not.toMatch(/ ! (?!this router stalled)/);
  }
  expect(await dialsToOld()).toBe(0);
});
