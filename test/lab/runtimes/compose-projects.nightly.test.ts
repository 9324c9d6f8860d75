/**
 * The network parts of well-known projects' Compose files (compose-files/), on two hosts. Each image is a small web server. These files
 * combine options that the guide's examples use only one at a time. They run on Docker 28, where a service on a separate network finds
 * names without the option `dns`.
 */
import { fileURLToPath } from "node:url";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { containerLab, soon } from "../support/container-lab.ts";

const hosts = ["h1", "h2"] as const;
const lab = containerLab({ hosts: hosts.length, containers: 0 });

beforeAll(async () => {
  await Promise.all(hosts.map((host) => lab.startDocker(host, { release: 28 })));
});

/** The shell's command that runs Compose with a project's file. */
function compose(project: string): string {
  return `docker compose -p ${project} -f ${fileURLToPath(new URL(`../support/compose-files/${project}.yaml`, import.meta.url))}`;
}

/** Starts the given services on each host, and removes them after the test. */
async function up(command: string, servicesOn: Readonly<Record<(typeof hosts)[number], readonly string[]>>) {
  onTestFinished(async () => {
    await Promise.all(hosts.map((host) => lab.sh(host, `${command} down -t0`)));
  });
  for (const host of hosts) await lab.sh(host, `${command} up --detach --no-deps ${servicesOn[host].join(" ")}`);

  const run = (service: string, script: string) =>
    lab.sh(servicesOn.h1.includes(service) ? "h1" : "h2", `${command} exec -T ${service} sh -c '${script}'`);
  /** Returns the target's web page, or `failed`. */
  const get = (service: string, target: string) => run(service, `timeout 2 wget -qO- ${target} || echo failed`);
  /** Waits, because a name needs a moment to reach the other host. */
  async function reaches(service: string, ...targets: readonly string[]): Promise<void> {
    for (const target of targets) await soon(() => get(service, target)).toBe("hello");
  }
  return { run, get, reaches };
}

test("mailcow: the error for its own subnet suggests another, in which fixed addresses, aliases and IPv6 work", async () => {
  expect(await lab.says("h1", `${compose("mailcow")} up --detach`)).toContain("`subnet: 10.38.1.0/24`");
  const { run, reaches } = await up(`export IPV4_NETWORK=10.38.1; ${compose("mailcow")}`, {
    h1: ["unbound-mailcow", "rspamd-mailcow"],
    h2: ["redis-mailcow", "postfix-mailcow"],
  });
  await reaches("rspamd-mailcow", "10.38.1.249", "redis", "postfix-mailcow");
  await reaches("postfix-mailcow", "10.38.1.254", "unbound", "rspamd");
  expect(await run("rspamd-mailcow", "ping -6 -c1 -w10 redis")).toContain("1 packets received");
});

test("Pi-hole: port 53 is published, and the upstream server has its fixed address", async () => {
  const { reaches } = await up(compose("pihole-cloudflared"), { h1: ["cloudflared"], h2: ["pihole"] });
  await reaches("pihole", "10.36.0.2", "cloudflared");
  await reaches("cloudflared", "pihole");
  expect(await lab.sh("h1", "busybox wget -qO- 10.99.0.2:53")).toBe("hello");
});

test("Nextcloud: the application is on weave and on an internal network, which the proxy cannot reach", async () => {
  const { run, get, reaches } = await up(compose("nextcloud"), { h1: ["app"], h2: ["db", "redis", "proxy"] });
  await reaches("proxy", "nextcloud");
  await reaches("app", "db", "redis", "proxy");
  await reaches("db", "app");

  const dbAddress = /inet ([\d.]+)/.exec(await run("db", "ip -4 address show eth0"))?.[1] ?? "";
  await reaches("app", dbAddress);
  expect([await get("proxy", "db"), await get("proxy", dbAddress)]).toEqual(["failed", "failed"]);
  // The database has one interface, with the network's MTU, and no egress interface.
  expect((await run("db", "ip -o link")).match(/eth\w+(?=@)|mtu 1300/g)).toEqual(["eth0", "mtu 1300"]);
});
