/** Compose files with the network parts of well-known projects, on two hosts with Docker 28. Each image is a small web server. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { dockerClient, endContainers, startDocker } from "./docker-host.ts";
import { meshLab, until } from "./mesh-lab.ts";
import { makeBusyboxImage, webImage } from "./podman-host.ts";

const lab = meshLab({ hosts: 2, containers: 0 });
const hosts = ["h1", "h2"] as const;
let folder: string;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "weave-compose-files-"));
  await makeBusyboxImage(folder);
  await writeFile(join(folder, "resolv.conf"), "nameserver 10.99.0.1\n");
  await Promise.all(
    hosts.map(async (host) => {
      // Independent of the machine's own DNS servers.
      await lab.ok(host, "mount", "--bind", join(folder, "resolv.conf"), "/etc/resolv.conf");
      await startDocker(lab, host, folder, { release: 28 });
      await lab.ok(host, dockerClient, "load", "--quiet", "--input", join(folder, "busybox.tar"));
      await lab.ok(host, dockerClient, "tag", webImage, "nginx");
      const hasNetwork = async () => (await lab.exec(host, dockerClient, "network", "inspect", "weave")).status === 0;
      await until(hasNetwork, { what: `the network of ${host}`, everyMs: 300 });
    }),
  );
});

afterAll(async () => {
  await lab.lab("down");
  await endContainers(folder);
  await rm(folder, { recursive: true, force: true, maxRetries: 10, retryDelay: 300 });
});

/** The words that run Compose with one of the files. */
function compose(name: string, ...variables: string[]): string[] {
  const file = fileURLToPath(new URL(`compose-files/${name}.yaml`, import.meta.url));
  return ["env", ...variables, dockerClient, "compose", "--project-name", name, "--file", file];
}

/** Starts the services of each host, and removes them after the test. */
async function up(words: readonly string[], placed: Readonly<Record<(typeof hosts)[number], readonly string[]>>) {
  onTestFinished(async () => void (await Promise.all(hosts.map((host) => lab.ok(host, ...words, "down", "-t0")))));
  for (const host of hosts) await lab.ok(host, ...words, "up", "--detach", "--no-deps", ...placed[host]);
  const run = (service: string, script: string) =>
    lab.exec(placed.h1.includes(service) ? "h1" : "h2", ...words, "exec", "-T", service, "sh", "-c", script);
  const gets = async (service: string, name: string) =>
    (await run(service, `timeout 2 wget -qO- ${name}`)).stdout === "hello\n";
  return {
    run,
    gets,
    /** Waits, because a name needs a moment to reach the other host. */
    reaches: async (service: string, ...names: string[]) => {
      for (const name of names) await until(() => gets(service, name), { what: `${service} to reach ${name}` });
    },
  };
}

test("mailcow: its own subnet is refused with another one, in which fixed addresses, aliases and IPv6 work", async () => {
  const refused = await lab.exec("h1", ...compose("mailcow"), "up", "--detach");
  expect(refused.stderr).toContain("`subnet: 10.38.1.0/24`");
  const { reaches, run } = await up(compose("mailcow", "IPV4_NETWORK=10.38.1"), {
    h1: ["unbound-mailcow", "rspamd-mailcow"],
    h2: ["redis-mailcow", "postfix-mailcow"],
  });
  await reaches("rspamd-mailcow", "10.38.1.249", "redis", "postfix-mailcow");
  await reaches("postfix-mailcow", "10.38.1.254", "unbound", "rspamd");
  expect((await run("rspamd-mailcow", "ping -6 -c1 -w10 redis")).stdout).toContain("1 packets received");
});

test("pihole-cloudflared: port 53 is published, and the upstream server has its fixed address", async () => {
  const { reaches } = await up(compose("pihole-cloudflared"), { h1: ["cloudflared"], h2: ["pihole"] });
  await reaches("pihole", "10.36.0.2", "cloudflared");
  await reaches("cloudflared", "pihole");
  expect(await lab.ok("h1", "busybox", "wget", "-qO-", "10.99.0.2:53")).toBe("hello\n");
});

test("nginx-flask-mysql: each tier reaches the next, and the proxy does not reach the database", async () => {
  const { reaches, gets } = await up(compose("nginx-flask-mysql"), { h1: ["backend"], h2: ["db", "proxy"] });
  await reaches("proxy", "backend");
  await reaches("backend", "db");
  expect(await gets("proxy", "db")).toBe(false);
});

test("Jitsi: an alias with dots", async () => {
  const { reaches } = await up(compose("jitsi"), { h1: ["prosody", "web"], h2: ["jicofo", "jvb"] });
  for (const service of ["web", "jicofo", "jvb"]) await reaches(service, "xmpp.meet.jitsi");
});

test("Nextcloud: a service is on weave and on an internal network", async () => {
  const { reaches, gets, run } = await up(compose("nextcloud"), { h1: ["app"], h2: ["db", "redis", "proxy"] });
  await reaches("proxy", "nextcloud");
  await reaches("app", "db", "redis", "proxy");
  await reaches("db", "app");
  expect(await gets("proxy", "db")).toBe(false);
  expect((await run("db", "ip -o link")).stdout.match(/eth\w+(?=@)|mtu 1300/g)).toEqual(["eth0", "mtu 1300"]);
});
