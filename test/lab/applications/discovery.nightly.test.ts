/**
 * Unmodified Traefik, caddy-docker-proxy, Prometheus and Docker's client on the discovery socket. h1 runs them and has
 * approved h2. h3 is a member that h1 does not trust. The tests build on each other.
 */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { beforeAll, expect, test } from "vitest";
import { run } from "../../../host/run.ts";
import { labStart } from "../../../weave-cli/lab/power.ts";
import { labDirectory } from "../../../weave-cli/lab/state.ts";
import { containerLab } from "../support/container-lab.ts";
import { chooseRelease, dockerClient } from "../support/runtimes/docker-host.ts";
import { archiveImages } from "../support/runtimes/image-archive.ts";
import { eventually } from "../support/steps.ts";

const lab = containerLab({ hosts: 3, containers: 0 });
const { sh } = lab;
const directory = "/run/weave/discovery/weave";
/** The published ports of Traefik and of the two Caddys. */
const proxyPorts = [8001, 8002, 8003];
const onAllProxies = (answer: string) => proxyPorts.map(() => answer);
const commands = { traefik: ["traefik"], caddy: ["caddy", "docker-proxy"], prometheus: ["prometheus"] };

const compose = (host: string, words: string) =>
  sh(host, `HOST=${host} /usr/bin/docker-compose -p shop -f ${import.meta.dirname}/discovery/compose.yaml ${words}`);
const replica = "$(docker ps -q -f label=com.docker.compose.service=web)";

/** Runs a script that prints a directory in build/. The first run downloads or compiles a program. */
async function provide(script: string, name: string): Promise<string> {
  return (await run("sh", [join(import.meta.dirname, script), name], { timeoutMs: 1_500_000 })).stdout.trim();
}

/** Returns, for each proxy, the hosts whose containers answer six requests for the site. */
function servers(site = "shop.test"): Promise<readonly string[]> {
  return Promise.all(
    proxyPorts.map(async (port) => {
      const pages = await lab.says("h1", `curl -sSf -m 2 -H 'Host: ${site}' 'http://127.0.0.1:${port}/?[1-6]'`);
      const names = pages.match(/^h\d$/gm) ?? [];
      return names.length === 0
        ? "none"
        : [...new Set(names), ...(names.length < 6 ? ["errors"] : [])].sort().join(" ");
    }),
  );
}

/** Returns Prometheus's `up` of each container, as `NETWORK HOST=VALUE`. */
async function targets(): Promise<readonly string[]> {
  const response = JSON.parse(await sh("h1", "curl -sSf http://127.0.0.1:9090/api/v1/query?query=up"));
  const series: { metric: { container: string; network: string }; value: [number, string] }[] = response.data.result;
  return series
    .map(({ metric, value }) => `${metric.network} ${metric.container.split("@")[1] ?? "h1"}=${value[1]}`)
    .sort();
}

/** Starts a container that shares these labels, and whose page names its host. */
function startSite(host: string, name: string, labels: readonly string[]): Promise<string> {
  const flags = ["weave.share-labels=true", "traefik.enable=true", ...labels].map((label) => `-l '${label}'`).join(" ");
  const command = `sh -c 'echo ${host} >/www/index.html; exec httpd -f -h /www'`;
  return sh(host, `docker run -d --name ${name} --network weave --expose 80 ${flags} busybox ${command}`);
}

const labelsOfSite = (router: string, site: string) => [
  `traefik.http.routers.${router}.rule=Host(\`${site}\`)`,
  `caddy=http://${site}:8000`,
  "caddy.reverse_proxy={{upstreams 80}}",
];

beforeAll(async () => {
  const release = chooseRelease(28);
  await Promise.all(["h1", "h2", "h3"].map((host) => lab.startDocker(host, { release })));
  for (const [name, command] of Object.entries(commands)) {
    const root = await provide("discovery-client.sh", name);
    const archive = await archiveImages(lab.directory, name, root, "/usr/bin:/bin", { [`${name}:latest`]: command });
    await sh("h1", `docker load -qi ${archive}; rm ${archive}`);
  }
  await sh("h1", "weave discovery add weave; weave discovery approve h2 weave");
  await Promise.all([compose("h1", "up -d"), compose("h2", "up -d web")]);
}, 1_800_000);

test("the proxies balance one site over the Compose replicas of two hosts, and Prometheus scrapes both", async () => {
  await eventually(() => servers()).toEqual(onAllProxies("h1 h2"));
  await eventually(targets).toEqual(["weave h1=1", "weave h2=1"]);
  expect(await compose("h1", "logs traefik")).not.toMatch(/ERR|Could not find network/);
});

test.each(["installed", "26", "28", "29"])(
  "Docker's client (%s) lists, inspects and follows, but cannot write",
  async (release) => {
    const client =
      release === "installed"
        ? dockerClient
        : `${await provide("../support/runtimes/docker-release.sh", release)}/docker`;
    const socket = `unix://${labDirectory(lab.name)}/h1/run/discovery/weave/docker.sock`;
    const docker = async (words: string) => (await run(client, ["-H", socket, ...words.split(" ")])).stdout.trim();
    const row = await docker("ps --filter name=@h2$");
    expect(row).toMatch(/\n[0-9a-f]{12} +busybox .* Up \d+ \w+ \(healthy\) +80\/tcp +shop.web.1@h2$/);
    const id = await docker("ps -q --filter name=@h2$");
    expect(await docker(`inspect -f {{.State.Health.Status}} ${id}`)).toBe("healthy");
    expect(await docker("network ls --format {{.Name}}")).toBe("weave");
    expect(await docker("network inspect weave")).toContain("10.32.0.0/13");
    expect(await docker("version")).toContain("weave discovery");
    expect(await docker("info")).toContain("Running: 3");
    expect(await docker(`events --since 1h --until 0s --filter container=${id}`)).toContain(" container start ");
    await expect(docker(`rm -f ${id}`)).rejects.toThrow("read-only");
    await expect(docker("images")).rejects.toThrow("does not serve /images/json");
    await expect(docker("ps --filter volume=data")).rejects.toThrow("invalid filter 'volume'");
  },
);

test("the host's unprivileged users cannot connect", async () => {
  const ping = `curl -sS --unix-socket ${directory}/docker.sock http://docker/_ping`;
  expect(await sh("h1", ping)).toBe("OK");
  expect(await lab.says("h1", `setpriv --reuid=65534 --regid=65534 --clear-groups ${ping}`)).toContain("curl: (7)");
});

test("an unhealthy replica leaves the rotation and returns, and Prometheus keeps it", async () => {
  await sh("h2", `docker exec ${replica} touch /tmp/sick`);
  await eventually(() => servers()).toEqual(onAllProxies("h1"));
  // Prometheus applies a new list of targets within 5 s after its refresh, and marks a series stale two scrapes later.
  await sleep(15_000);
  expect(await targets()).toEqual(["weave h1=1", "weave h2=1"]);
  await sh("h2", `docker exec ${replica} rm /tmp/sick`);
  await eventually(() => servers()).toEqual(onAllProxies("h1 h2"));
});

test("a replica leaves the rotation at its stop signal, and its successor enters", async () => {
  const stop = lab.start("h2", dockerClient, "stop", "-t", "600", await sh("h2", `echo ${replica}`));
  await eventually(() => servers()).toEqual(onAllProxies("h1"));
  await sh("h2", `docker rm -f ${replica}`);
  await stop.ended;
  await compose("h2", "up -d web");
  await eventually(() => servers()).toEqual(onAllProxies("h1 h2"));
});

test("a member that is not approved cannot add, take over or break a site", async () => {
  await startSite("h3", "add", labelsOfSite("add", "evil.test"));
  await startSite("h3", "take", [...labelsOfSite("take", "shop.test"), "traefik.http.routers.take.priority=9999"]);
  await startSite("h3", "break", [
    ...labelsOfSite("shop", "other.test"),
    "caddy_1=http://shop.test:8000",
    "caddy_1.abort=",
  ]);
  // The proxies have seen everything before this site once they serve it.
  await eventually(() => sh("h1", "weave discovery show weave")).toMatch(/^break /m);
  await startSite("h2", "later", labelsOfSite("later", "later.test"));
  await eventually(() => servers("later.test")).toEqual(onAllProxies("h2"));
  expect(await servers()).toEqual(onAllProxies("h1 h2"));
  expect(await servers("evil.test")).toEqual(onAllProxies("none"));

  // The same labels do their harm once the host is approved.
  await sh("h1", "weave discovery approve h3 weave");
  await eventually(() => servers("evil.test")).toEqual(onAllProxies("h3"));
  await eventually(() => servers()).toEqual(["h3", "none", "none"]);
  await sh("h1", "weave discovery revoke h3 weave");
  await eventually(() => servers()).toEqual(onAllProxies("h1 h2"));
  expect(await servers("evil.test")).toEqual(onAllProxies("none"));
});

test.each(["SIGTERM", "SIGKILL"] as const)(
  "no request fails while the router is down after %s, and the proxies learn what happened meanwhile",
  async (signal) => {
    // This site is only on the other host, which the new router cannot reach at first.
    const curl = ["curl", "-sN", "--rate", "10/s", "-H", "Host: later.test", "-w", "%{stderr}%{http_code}\\n"];
    const clients = proxyPorts.map((port) => lab.start("h1", ...curl, `http://127.0.0.1:${port}/?[1-100000]`));
    for (const client of clients) await client.printed("h2");
    await lab.signal("h1", signal);
    await eventually(() => lab.pidsOf("h1")).toEqual([]);
    const name = signal.toLowerCase();
    // The datapath process closes the DNS server's sockets after 10 s, but must keep this one.
    await Promise.all([startSite("h2", name, labelsOfSite(name, `${name}.test`)), sleep(13_000)]);
    await labStart(lab.name, "h1");
    await eventually(() => servers(`${name}.test`)).toEqual(onAllProxies("h2"));

    for (const client of clients) {
      await client.stop();
      const statuses = client.stderr().trim().split("\n");
      console.log(`${statuses.length} requests during a restart after ${signal}`);
      expect(new Set(statuses)).toEqual(new Set(["200"]));
      // Caddy answers with an empty page if it has lost a site.
      expect(client.stdout().match(/h2/g)?.length).toBeGreaterThanOrEqual(statuses.length);
    }
  },
  240_000,
);

test("the replica of an unreachable host leaves the rotation, and Prometheus reports it as down", async () => {
  await sh("h2", "nft 'table inet silence { chain out { type filter hook postrouting priority 0; oif eth0 drop; }; }'");
  await eventually(() => servers(), 120_000).toEqual(onAllProxies("h1"));
  await sleep(15_000);
  expect(await targets()).toEqual(["weave h1=1", "weave h2=0"]);
  await sh("h2", "nft delete table inet silence");
  await eventually(() => servers(), 120_000).toEqual(onAllProxies("h1 h2"));
}, 300_000);

test("risky mounts get warnings, and a socket that a container has replaced is restored", async () => {
  await sh("h1", `docker run -d --name file -v ${directory}/docker.sock:/var/run/docker.sock:ro busybox`);
  await sh("h1", `docker run -d --name writer -v ${directory}:/discovery busybox`);
  await sh("h1", "docker exec writer ln -sf /run/weave/weave.sock /discovery/docker.sock");
  await eventually(() => lab.warnings("h1")).toMatch(/container writer mounts \S+ read-write/);
  expect(await lab.warnings("h1")).toContain(`Mount the directory instead: ${directory}:/discovery:ro`);
  await eventually(() => sh("h1", `stat -c '%F %a' ${directory}/docker.sock`)).toBe("socket 666");
  expect(await sh("h1", "stat -c %a /run/weave/weave.sock")).toMatch(/^6[06]0$/);
  await sh("h1", "docker rm -f file writer");
});

test("the proxies find the new socket after weave stop and a launch", async () => {
  await sh("h1", "weave stop");
  await labStart(lab.name, "h1");
  await startSite("h2", "last", labelsOfSite("last", "last.test"));
  await eventually(() => servers("last.test"), 120_000).toEqual(onAllProxies("h2"));
}, 240_000);
