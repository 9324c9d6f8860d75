/** Docker's containers get their last address again, on which programs such as Redis Cluster rely. reference/ has the case of nginx. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { meshLab, until } from "../support/mesh-lab.ts";
import { dockerClient, endContainers, startDocker } from "../support/runtimes/docker-host.ts";
import { busyboxImage, makeBusyboxImage } from "../support/runtimes/podman-host.ts";
import { unpacked } from "../support/unpacked.ts";

const releases = { h1: 29, h2: 29, h3: 29 } as const;
type Host = keyof typeof releases;
const hosts = Object.keys(releases) as Host[];
const lab = meshLab({ hosts: hosts.length, containers: 0 });
/** Gives a container the machine's programs. */
const programs = `-v /usr:/usr:ro -v /usr/lib:/lib:ro -v /usr/lib64:/lib64:ro -v ${unpacked}/usr/bin:/opt:ro`;
let directory: string;

const docker = async (host: Host, line: string) => (await lab.ok(host, dockerClient, ...line.split(" "))).trim();
const prints = (host: Host, line: string, wanted: string) =>
  until(async () => (await lab.exec(host, dockerClient, ...line.split(" "))).stdout.includes(wanted), {
    what: `${host}# docker ${line} to print ${wanted}`,
    everyMs: 300,
  });
const addressOf = (host: Host, name: string) =>
  lab.ok(host, dockerClient, "inspect", "-f", "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}", name);

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "weave-last-"));
  await makeBusyboxImage(directory);
  const prepare = async (host: Host) => {
    await startDocker(lab, host, directory, { release: releases[host] });
    await docker(host, `load --quiet --input ${directory}/busybox.tar`);
    await prints(host, "network ls", "weave");
    await docker(host, "network create -d weave --ipam-driver weave back");
  };
  for (const host of hosts) await prepare(host);
});

afterAll(async () => {
  await lab.lab("down");
  await endContainers(directory);
  await rm(directory, { recursive: true, force: true, maxRetries: 10, retryDelay: 300 });
});

test("a container that is removed while no router runs leaves at the next launch, and its successor gets its address", async () => {
  const run = `run -d --network weave --name ghost ${busyboxImage}`;
  await docker("h2", run);
  const address = await addressOf("h2", "ghost");
  await lab.ok("h2", "weave", "stop");
  await docker("h2", "rm -f ghost");
  await labStart(lab.name, "h2");
  const isGone = async () => !(await lab.ok("h2", "weave", "ps")).includes(address.trim());
  // The sweep would need a minute.
  await until(isGone, { what: "the row to go", timeoutMs: 40_000 });
  await docker("h2", run);
  expect(await addressOf("h2", "ghost")).toBe(address);
  await docker("h2", "rm -f ghost");
});

test("a Redis Cluster forms again after its three hosts lost power", { timeout: 300_000 }, async () => {
  const members = ["h1", "h2", "h3"] as const;
  const server = "/opt/redis-server --cluster-enabled yes --protected-mode no --appendonly yes --appendfsync always";
  // Docker starts a host's containers together, so the order of their requests does not tell them apart.
  for (const host of members)
    for (const [name, command] of Object.entries({ before: "sleep infinity", redis: server, after: "sleep infinity" }))
      await docker(
        host,
        `run -d --restart always --network back --name ${name} ${programs} ${busyboxImage} ${command}`,
      );
  const cli = "exec redis /opt/redis-cli";
  for (const host of members) await prints(host, `${cli} ping`, "PONG");
  const addresses = await Promise.all(members.map(async (host) => `${(await addressOf(host, "redis")).trim()}:6379`));
  await docker("h1", `${cli} --cluster create ${addresses.join(" ")} --cluster-yes`);
  for (const host of members) await prints(host, `${cli} cluster info`, "cluster_state:ok");
  // One for each member.
  const keys = ["a", "b", "c"];
  for (const key of keys) expect(await docker("h1", `${cli} -c set ${key} value-${key}`)).toBe("OK");

  for (const host of members) {
    await labKill(lab.name, host, "host");
    await endContainers(join(directory, host));
    await rm(join(directory, host, "run"), { recursive: true });
  }
  for (const host of members) await labStart(lab.name, host);
  await Promise.all(members.map((host) => startDocker(lab, host, directory, { release: releases[host] })));
  for (const host of members) for (const key of keys) await prints(host, `${cli} -c get ${key}`, `value-${key}`);
});
