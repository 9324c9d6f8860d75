/**
 * Options of Docker that have no counterpart on its bridge (see reference/), in a mesh whose hosts run different releases of Docker. Each host has the
 * container `web-HOST` on `weave`, and tests use that of the next host. The tests of a host build on each other.
 */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { dockerClient, dockerRelease, endContainers, startDocker } from "./docker-host.ts";
import { type LabProgram, meshLab, until } from "./mesh-lab.ts";
import { busyboxImage, makeBusyboxImage, webImage } from "./podman-host.ts";

const releases = "WEAVE_TEST_DOCKER" in process.env ? [dockerRelease, dockerRelease] : ([20, 26, 28] as const);
const hosts = releases.map((release, at) => ({
  release,
  host: `h${at + 1}`,
  number: at + 1,
  next: ((at + 1) % releases.length) + 1,
}));
const lab = meshLab({ hosts: hosts.length, containers: 0 });
const underlay = (number: number) => `10.99.0.${number}`;
const web = (number: number) => `10.32.7.${number}`;
let folder: string;
let daemons: readonly LabProgram[];

/** Runs a line of the shell, in which `docker` is the host's client. */
const shell = async (host: string, line: string) =>
  (await lab.ok(host, "sh", "-ec", `docker() { ${dockerClient} "$@"; }; ${line}`)).trim();
/** Prints the page, or "failed". A test that expects that waits for the shorter time. */
const get = (address: string, seconds = 20) => `timeout ${seconds} wget -qO- ${address} || echo failed`;
const multicast = 'ip route get 239.1.1.1 | grep -o "eth[0-9]"';

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "weave-options-"));
  await makeBusyboxImage(folder);
  await writeFile(join(folder, "resolv.conf"), `nameserver ${underlay(1)}\n`);
  const words = ["--no-resolv", "--no-hosts", "--keep-in-foreground", "--bind-interfaces", "--pid-file"];
  lab.start("h1", "dnsmasq", ...words, `--listen-address=${underlay(1)}`, "--address=/example.org/192.0.2.80");
  daemons = await Promise.all(
    hosts.map(async ({ host, release, number }) => {
      await lab.ok(host, "mount", "--bind", join(folder, "resolv.conf"), "/etc/resolv.conf");
      const daemon = await startDocker(lab, host, folder, { release });
      await shell(host, `docker load --quiet --input ${folder}/busybox.tar`);
      await until(async () => (await lab.exec(host, dockerClient, "network", "inspect", "weave")).status === 0, {
        what: `the network of ${host}`,
        everyMs: 300,
      });
      await shell(host, `docker run -d --name web-${host} --network weave --ip ${web(number)} -p 8080:80 ${webImage}`);
      return daemon;
    }),
  );
});

afterAll(async () => {
  await lab.lab("down");
  await endContainers(folder);
  await rm(folder, { recursive: true, force: true, maxRetries: 10, retryDelay: 300 });
});

describe.concurrent.each(hosts)("Docker $release on $host", ({ host, number, next }) => {
  const type = async (...lines: string[]) => (await shell(host, lines.join("; "))).split("\n");
  const run = (flags: string, ...script: string[]) =>
    type(`docker run --rm ${flags} ${busyboxImage} sh -c '${script.join("; ")}'`);
  const inside = (name: string, ...script: string[]) => type(`docker exec ${name} sh -c '${script.join("; ")}'`);
  const [near, far] = [`${underlay(number)}:8080`, `${underlay(next)}:8080`];

  describe("options", { concurrent: false }, () => {
    test("--link-local-ip with its label", async () => {
      const linkLocal = `169.254.9.${number}`;
      await type(
        `docker run -d --network weave --link-local-ip ${linkLocal} --label weave.allow-address=${linkLocal} ${webImage}`,
      );
      const route = `ip route add ${linkLocal} dev eth0`;
      expect(await run("--network weave --cap-add NET_ADMIN", route, get(linkLocal))).toEqual(["hello"]);
    });

    test("network connect and disconnect leave the way out, the ports and multicast where they are", async () => {
      await type(`docker run -d --name guest --stop-timeout 0 -p 8081:80 ${webImage}`);
      for (const step of ["network connect weave", "restart -t 0"]) {
        await type(`docker ${step} guest`);
        expect(await inside("guest", get(web(next)), multicast, get(far))).toEqual(["hello", "eth0", "hello"]);
      }
      await type("docker network disconnect weave guest");
      expect(await inside("guest", "ls /sys/class/net")).toEqual(["eth0", "lo"]);
      expect(await type(get("127.0.0.1:8081"))).toEqual(["hello"]);
    });

    test("published ports work from other networks, and are the only way in", async () => {
      const [gateway] = await type(
        "weave expose",
        "docker network create -d weave --ipam-driver null apart",
        `docker run -d --name apart --network apart -p 8082:80 ${webImage}`,
        `docker run -d --name attached --network none ${busyboxImage}`,
        "weave attach attached",
      );
      const both = [get(near), get(`${underlay(number)}:8082`)];
      expect(await inside("attached", get(`${gateway}:8080`), get(`${gateway}:8082`))).toEqual(["hello", "hello"]);
      for (const name of [`web-${host}`, "apart", "guest"])
        expect(await inside(name, ...both), name).toEqual(["hello", "hello"]);
      // Only by the published port.
      const [wayOut = ""] = await inside("apart", 'ip -4 address show eth1 | grep -o "172[0-9.]*"');
      for (const name of [`web-${host}`, "attached"]) expect(await inside(name, get(wayOut, 1))).toEqual(["failed"]);
    });

    test("Docker's own networks and the mesh stay apart on a host that has an address on both", async () => {
      const option = "-o com.docker.network.bridge.name";
      const networks = ["", `${option}=named`, `--internal ${option}=inner`];
      for (const [at, flags] of networks.entries())
        await type(
          `docker network create --subnet 172.29.${at}.0/24 ${flags} own${at}`,
          `docker run -d --name own${at} --network own${at} ${webImage}`,
        );
      const script = networks.map((_, at) => get(`172.29.${at}.2`, 1));
      expect(await type(get("172.29.0.2"), get("172.29.1.2"))).toEqual(["hello", "hello"]);
      expect(await inside("attached", ...script)).toEqual(["failed", "failed", "failed"]);
      expect(await inside("own0", get(web(number), 1), get(far), multicast)).toEqual(["failed", "hello", "eth0"]);
    });

    test("--internal has no way out, also for a container that adds a route", async () => {
      await type(
        "docker network create -d weave --ipam-driver null --internal closed",
        `docker run -d --name closed --network closed --cap-add NET_ADMIN ${busyboxImage}`,
      );
      const script = [
        "ip route add default via 169.254.67.83",
        get(far, 1),
        get(near, 1),
        get("169.254.67.83:8080", 1),
      ];
      expect(await inside("closed", ...script)).toEqual(["failed", "failed", "failed"]);
    });

    test("nor by DNS, unless the container is on another network too", async () => {
      const lookUp = (name: string) => `nslookup -type=a ${name} 169.254.67.83 | grep -m1 -c ^Name: || true`;
      const script = [lookUp("closed.weave.internal"), lookUp("example.org")];
      expect(await inside("closed", ...script)).toEqual(["1", "0"]);
      expect(await run("--network closed", lookUp("example.org"))).toEqual(["0"]);
      await type("docker exec closed ip route del default || true", "docker network connect bridge closed");
      await until(async () => (await inside("closed", ...script)).join() === "1,1", { what: "a forwarded answer" });
    });
  });
});

test.runIf(process.env["WEAVE_TEST_FULL"] === "1")("multicast stays on its network when Docker restarts", async () => {
  const { host, release } = hosts.at(-1) ?? expect.fail();
  await shell(host, "docker network connect weave guest; docker update --restart always guest");
  await shell(host, "docker kill $(docker ps --format '{{.Names}}' | grep -v guest); kill $(cat /run/docker.pid)");
  await daemons.at(-1)?.ended;
  await startDocker(lab, host, folder, { release });
  const script = `docker exec guest sh -c '${get(web(1), 2)}; ${multicast}' || true`;
  await until(async () => (await shell(host, script)) === "hello\neth0", { what: "the container to be back" });
});
