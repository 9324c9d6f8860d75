/** Docker's containers come back with their addresses after power cuts (features/docker/README.md#deferred-starts). */
import { rm } from "node:fs/promises";
import { loadavg } from "node:os";
import { beforeAll, describe, expect, test } from "vitest";
import { ipOf } from "../../../base/ip.ts";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { type Box, type ContainerLab, containerLab, soon } from "../support/container-lab.ts";
import { commandMsMax, until } from "../support/mesh-lab.ts";
import {
  type DockerOptions,
  dockerRelease,
  endContainers,
  giveOwnRun,
  startDocker,
} from "../support/runtimes/docker-host.ts";

const timeout = 1_800_000;
const pollLong = <Answer>(probe: () => Answer) => expect.poll(probe, { timeout: 300_000, interval: 500 });
const server = (port = 80) => `busybox sh -c 'hostname >/index.html; exec httpd -f -p ${port} -h /'`;

function stepsOn(lab: ContainerLab) {
  // After a power cut the list also has the addresses of the dead containers, without names.
  const rows = async () => (await lab.client("h1").call("GET /v1/containers")).filter(({ name }) => name);
  return {
    rows,
    run: (name: string, words: string) => lab.sh("h1", `docker run -d --stop-signal KILL --name ${name} ${words}`),
    running: async () => (await lab.sh("h1", "docker ps --format {{.Names}}")).split("\n").toSorted(),
    /** `NAME NETWORK IPV4 IPV6` for each interface. */
    addresses: async () =>
      (await rows()).map((row) => [row.name, row.network ?? "weave", row.addresses, row.ipv6].join(" ")).toSorted(),
    isReady: async () => (await lab.client("h1").call("GET /v1/ready")).ready,
    boot: (options?: DockerOptions) => startDocker(lab, "h1", lab.directory, options),
    /** Cuts the power of h1, and starts its router again. */
    cutPower: async () => {
      await labKill(lab.name, "h1", "host");
      await endContainers(`${lab.directory}/h1`);
      await rm(`${lab.directory}/h1/run`, { recursive: true });
      await labStart(lab.name, "h1", { connected: true });
    },
  };
}

describe("30 containers", () => {
  const lab = containerLab({ hosts: 2, ipv6: true, containers: 0 });
  const { rows, run, running, addresses, isReady, boot, cutPower } = stepsOn(lab);
  const policies = ["always", "unless-stopped", "on-failure", "on-failure:1"];
  const servers = Array.from({ length: 25 }, (_, at) => ({
    name: `web${at}`,
    policy: policies[at % policies.length],
    network: at % 3 === 2 ? "back" : "weave",
  }));
  /** `host`: the container in whose network namespace it listens. Docker cannot start any of them alone. */
  const dependents = [
    { name: "side1", host: "web1", port: 81, words: "--restart always --network container:web1" },
    { name: "side2", host: "web1", port: 82, words: "--restart unless-stopped --network container:side1" },
    { name: "side3", host: "web2", port: 81, words: "--restart on-failure --network container:web2" },
    { name: "debug", host: "debug", port: 80, words: "--restart always --network weave --pid container:web3" },
    { name: "linked", host: undefined, port: 80, words: "--restart always --link web4 --volumes-from web4" },
  ];
  const all = [...servers, ...dependents].map(({ name }) => name).toSorted();
  const clients: Record<string, Box> = {};
  let before: readonly string[];

  /** Waits until the servers answer another host, by IPv4 and IPv6. */
  async function awaitAnswers(wanted: readonly { host: string | undefined; port: number }[]): Promise<void> {
    const hosts = new Set(wanted.flatMap(({ host }) => host ?? []));
    await pollLong(async () => hosts.difference(new Set((await rows()).map(({ name }) => name))).size).toBe(0);
    const byNetwork = Map.groupBy(await rows(), ({ network = "weave" }) => network);
    for (const [network, client] of Object.entries(clients)) {
      const urls = (byNetwork.get(network) ?? []).flatMap(({ name, addresses: [ipv4 = ""], ipv6: [ipv6 = ""] }) =>
        wanted.flatMap(({ host, port }) => (host === name ? [`${ipOf(ipv4)}:${port}`, `[${ipOf(ipv6)}]:${port}`] : [])),
      );
      expect(urls).not.toEqual([]);
      const script = `for url in ${urls.map((url) => `'${url}'`).join(" ")}; do busybox wget -Y off -qO- "http://$url/"; done`;
      await pollLong(() => lab.attempt(client, script)).toMatchObject({ status: 0 });
    }
  }
  const mainServers = servers.map(({ name }) => ({ host: name, port: 80 }));
  const report = (text: string, since: number) =>
    console.info(
      `Docker ${dockerRelease}, ${text}: ${((performance.now() - since) / 1_000).toFixed(1)} s, load ${loadavg()[0]}`,
    );

  beforeAll(async () => {
    await lab.startDocker("h1");
    await lab.sh("h1", "weave network add --ipv6 back");
    await lab.sh("h1", "docker network create -d weave --ipam-driver weave --ipv6 back");
    for (const { name, policy, network } of servers)
      await run(name, `--restart ${policy} --network ${network} -v /data ${server()}`);
    await lab.sh("h1", "docker network connect back web0; docker network connect bridge web4");
    for (const { name, port, words } of dependents) await run(name, `${words} ${server(port)}`);

    // None of these may run after a reboot.
    await run("once", `--network weave ${server()}`);
    await run("temporary", `--rm --network weave ${server()}`);
    await run("finished", "--restart on-failure --network weave busybox true");
    await run("stopped", `--restart unless-stopped --network weave ${server()}`);
    await run("stale", `--restart unless-stopped --network container:web5 ${server(81)}`);
    await lab.sh("h1", "docker stop stopped stale web5");
    expect(await lab.says("h1", "docker start stale")).toContain("non running container");
    await lab.sh("h1", "docker start web5");

    await lab.settled();
    clients["weave"] = await lab.attach("h2");
    clients["back"] = await lab.attach("h2", "--network back");
    before = (await addresses()).filter((line) => all.includes(line.split(" ")[0] ?? ""));
    expect(before).toHaveLength(27);
  }, timeout);

  test.each([1, 2, 3, 4])("all are back with their addresses after power cut %i", { timeout }, async (cut) => {
    await cutPower();
    if (cut === 2) {
      // A further power cut, while some containers run and others still wait. Docker 29 starts them all at once.
      const booting = Promise.allSettled([boot()]);
      await until(async () => (await rows()).length >= 5, { what: "five starts", timeoutMs: 300_000, everyMs: 100 });
      expect(await isReady()).toBe(false);
      if (dockerRelease === 29) await booting;
      await cutPower();
    }
    const since = performance.now();
    await boot();
    await pollLong(isReady).toBe(true);
    expect(await running()).toEqual(all);
    await awaitAnswers([...mainServers, ...dependents]);
    report("deferred starts on, until all 30 answer", since);
    expect(await addresses()).toEqual(before);
    expect(await lab.sh("h1", `docker inspect -f {{.RestartCount}} ${all.join(" ")} | sort -u`)).toBe("0");
    // With an older Docker, the containers on the separate network have a warning about their first DNS queries.
    expect(await lab.warnings("h1")).not.toMatch(/^(?!.*Docker is older than version 28).*container/m);
    expect(await lab.addressChanges("h1")).toBe("");
  });

  test("with deferred starts off, Docker starts the containers itself", { timeout }, async () => {
    await lab.setDeferredStarts("off");
    await cutPower();
    await rm(`${lab.directory}/h1/log`);
    const since = performance.now();
    await boot();
    // Before release 29, Docker fails a dependent container if it happens to start it first.
    const started = await running();
    await awaitAnswers([...mainServers, ...dependents.filter(({ name }) => started.includes(name))]);
    report(`deferred starts off, until the ${started.length} that Docker started answer`, since);
    expect(await lab.sh("h1", `cat ${lab.directory}/h1/log`)).not.toContain("weave is deferring");
  });
});

/** An authorization plugin that denies all starts while the file `deny` exists. */
const authorization = (directory: string) => `
import http.server, json, os, socketserver
class Plugin(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        sent = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
        denied = sent.get("RequestUri", "").endswith("/start") and os.path.exists("${directory}/deny")
        body = json.dumps({"Implements": ["authz"], "Allow": not denied, "Msg": "starts are denied"}).encode()
        self.send_response(200); self.send_header("Content-Length", len(body)); self.end_headers(); self.wfile.write(body)
    def log_message(self, *words): pass
os.makedirs("/run/docker/plugins", exist_ok=True)
server = socketserver.ThreadingUnixStreamServer("/run/docker/plugins/guard.sock", Plugin)
print("listening", flush=True)
server.serve_forever()`;

// Docker 29 names its containers, so the router would defer nothing.
describe("faults during the deferred starts", () => {
  const release = dockerRelease === 29 ? 28 : dockerRelease;
  const lab = containerLab({ hosts: 1, containers: 0 });
  const { rows, run, running, addresses, isReady, boot, cutPower } = stepsOn(lab);
  const names = ["app", "cache", "db", "proxy"];
  const all = [...names, "side"];
  const waitsForOthers = "test ! -e /lab/fail && exec sleep 10000";

  /** Waits until all containers run, and checks that each has its earlier address or one that no other had. */
  async function expectAllBack(before: readonly string[]): Promise<void> {
    await pollLong(isReady).toBe(true);
    expect(await running()).toEqual(all);
    const moved = (await addresses()).filter((line) => !before.includes(line));
    const addressIn = (line: string) => line.split(" ")[2];
    for (const line of moved) expect(before.map(addressIn)).not.toContain(addressIn(line));
  }

  beforeAll(async () => {
    await lab.startDocker("h1", { release });
    await lab.sh("h1", "docker network create -d weave --ipam-driver null other");
    // It starts first, and fails until the others run.
    await run(
      "app",
      `--restart unless-stopped --network weave -v ${lab.directory}:/lab busybox sh -c '${waitsForOthers}'`,
    );
    for (const [name, network] of Object.entries({ cache: "weave", db: "other", proxy: "weave" }))
      await run(name, `--restart unless-stopped --network ${network} ${server()}`);
    await run("side", `--restart unless-stopped --network container:proxy ${server(81)}`);
  }, timeout);

  test("a container that keeps failing during the deferred starts costs no address", { timeout }, async () => {
    const before = await addresses();
    await cutPower();
    const fail = await lab.file("fail", "");
    await boot({ release });
    await pollLong(isReady).toBe(true);
    await rm(fail);
    await pollLong(addresses).toEqual(before);
    await pollLong(() => lab.sh("h1", "docker exec app pidof sleep")).toBe("1");
    expect(await running()).toEqual(all);
  });

  test("a router that crashes halfway starts the other containers at its next launch", { timeout }, async () => {
    const before = await addresses();
    await cutPower();
    const booting = boot({ release });
    await until(async () => (await rows()).length > 0, { what: "the first start", timeoutMs: 300_000, everyMs: 20 });
    await labKill(lab.name, "h1", "router");
    await booting;
    expect(await running()).not.toContain("side");
    await labStart(lab.name, "h1");
    await expectAllBack(before);
  });

  test("a container that loses its restart policy while it waits is not started", { timeout }, async () => {
    await run("last", "--restart always --network weave busybox");
    await cutPower();
    const booting = boot({ release });
    await until(async () => (await rows()).length > 0, { what: "the first start", timeoutMs: 300_000, everyMs: 20 });
    await labKill(lab.name, "h1", "router");
    await booting;
    await lab.sh("h1", "docker update --restart no last");
    await labStart(lab.name, "h1");
    await pollLong(isReady).toBe(true);
    expect(await running()).toEqual(all);
    expect(await lab.sh("h1", "docker inspect -f {{.State.Error}} last")).toContain("otherwise, run docker start");
    await lab.sh("h1", "docker rm last");
  });

  test("a missing bind mount costs only its own container, and the next boot still defers", { timeout }, async () => {
    const before = await addresses();
    const source = await lab.file("unplugged", "");
    await run("mounting", `--restart always --network weave --mount type=bind,src=${source},dst=/data busybox`);
    await rm(source);
    for (const _boot of [1, 2]) {
      await cutPower();
      await boot({ release });
      await pollLong(() => lab.warnings("h1")).toMatch(
        /container mounting failed to start|rejected weave's request to start/,
      );
      expect(await lab.warnings("h1")).toMatch(/container mounting failed to start .*unplugged.*docker start mounting/);
      await expectAllBack(before);
      expect(await addresses()).toEqual(before);
    }
    await lab.file("unplugged", "");
    await lab.sh("h1", "docker start mounting");
    await pollLong(() => lab.warnings("h1")).not.toContain("failed to start");
    await lab.sh("h1", "docker rm -f mounting");
  });

  test("stopping Docker logs no warning, even during the deferred starts", { timeout }, async () => {
    const before = await addresses();
    const warnings = () => lab.sh("h1", "grep -h ' warn ' /var/log/weave/* || true");
    await cutPower();
    const daemon = await boot({ release });
    await pollLong(isReady).toBe(true);
    // This container ignores SIGTERM, so dockerd runs for some seconds after it has closed its socket.
    await lab.sh("h1", "docker run -d --name slow --stop-timeout 4 --network weave busybox");
    const earlier = await warnings();
    await daemon.stop("SIGTERM");
    await (await boot({ release })).stop("SIGTERM");
    expect(await warnings()).toBe(earlier);
    await boot({ release });
    await expectAllBack(before);
    await lab.sh("h1", "docker rm slow");
  });

  test("a boot script that starts the same containers succeeds", { timeout }, async () => {
    const before = await addresses();
    await cutPower();
    await boot({ release });
    await Promise.all(names.toReversed().map((name) => lab.sh("h1", `docker start ${name}`)));
    await expectAllBack(before);
  });

  test("a router that launches after Docker has given up on it starts the containers", { timeout }, async () => {
    const before = await addresses();
    await cutPower();
    await labKill(lab.name, "h1", "router");
    // Docker waits 15 s for each call of the absent plugin, and makes seven of them one after another.
    await boot({ release, timeoutMs: 7 * 15_000 + commandMsMax });
    expect(await running()).toEqual([""]);
    await labStart(lab.name, "h1");
    await expectAllBack(before);
    expect(await addresses()).toEqual(before);
  });

  test("if Docker denies the starts, the host is not ready, and the next boot defers nothing", {
    timeout,
  }, async () => {
    const before = await addresses();
    const reboot = async () => {
      await cutPower();
      await giveOwnRun(lab, "h1", lab.directory);
      await lab.start("h1", "python3", "-c", authorization(lab.directory)).printed("listening");
      await boot({ release, flags: ["--authorization-plugin=guard"] });
    };
    await lab.file("deny", "");
    await reboot();
    await pollLong(() => lab.warnings("h1")).toMatch(
      /Docker rejected weave's request to start \w+: .*starts are denied/,
    );
    expect(await isReady()).toBe(false);
    await reboot();
    await pollLong(isReady).toBe(true);
    expect(await running()).toEqual(expect.arrayContaining(names));
    // Docker started these containers before its API answered, so the router learns their names only now.
    await soon(addresses).toHaveLength(before.length);
  });
});
