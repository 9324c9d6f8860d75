/** When a service's replica gets new connections: during its start and stop, router restarts and power cuts. */
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { maxOf } from "../../../base/lists.ts";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { type Box, type ContainerLab, containerLab, soon } from "../support/container-lab.ts";
import { until } from "../support/mesh-lab.ts";
import { busyboxImage, podman5Configure, podmanClear } from "../support/runtimes/podman-host.ts";

/**
 * `serve NAME` greets each connection with its name. `probe ADDRESS` opens 25 connections a second, and prints when each
 * began and who answered. `hold ADDRESS NAME` connects to that replica, and then prints the time of each echo.
 */
const program = `
import socket, sys, threading, time
mode, *words = sys.argv[1:]
def report(began, text): sys.stdout.write(f"{began * 1000:.0f} {text}\\n"); sys.stdout.flush()
def greeted():
    client = socket.create_connection((words[0], 80), 3)
    return client, client.recv(99).decode().strip() or "closed"
def probe(began):
    try: report(began, greeted()[1])
    except OSError as error: report(began, type(error).__name__)
if mode == "serve":
    server = socket.create_server(("", 80))
    print("listening", flush=True)
    while True:
        with server.accept()[0] as connection: connection.send(words[0].encode())
while mode == "probe":
    threading.Thread(target=probe, args=[time.time()]).start()
    time.sleep(0.04)
client, name = greeted()
while name != words[1]: client, name = greeted()
while client.send(b"?") and client.recv(1):
    report(time.time(), "echo")
    time.sleep(0.1)
`;

function toolsOf(lab: ContainerLab) {
  const python = async (box: Box, ...words: string[]) => lab.start(box, "python3", "-c", program, ...words);
  const addressOf = (client: Box, name: string) =>
    until(async () => /^247\.[\d.]+$/.exec(await lab.sh(client, `dig +short @169.254.67.83 ${name}`))?.[0], {
      what: `the address of the service ${name}`,
    });
  return {
    /** Starts a replica in a namespace. It answers with `name`. */
    serve: async (host: string, service: string, name: string): Promise<Box> => {
      const box = await lab.attach(host, `--service ${service}`);
      await (await python(box, "serve", name)).printed("listening");
      return box;
    },
    /** Starts `probe` or `hold` in the client. */
    start: async (client: Box, mode: "probe" | "hold", service: string, ...words: string[]) => {
      const started = await python(client, mode, await addressOf(client, service), ...words);
      const results = () =>
        Array.from(started.stdout().matchAll(/^(\d+) (\S+)\n/gm), ([, at, text = ""]) => ({ atMs: Number(at), text }));
      const since = (fromMs: number) => results().filter(({ atMs }) => atMs >= fromMs);
      return {
        since,
        /** The time of the last result that `isMeant` selects, or 0. */
        lastMs: (isMeant: (text: string) => boolean) =>
          maxOf(
            results().flatMap(({ atMs, text }) => (isMeant(text) ? atMs : [])),
            0,
          ),
        /** Waits for a new result with this text. */
        gets(wanted: string, timeoutMs = 60_000) {
          const now = Date.now();
          return until(async () => since(now).some(({ text }) => text === wanted), { what: wanted, timeoutMs });
        },
        [Symbol.asyncDispose]: async () => {
          await Promise.race([started.stop(), started.ended]);
        },
      };
    },
    states: async (host: string, service: string) =>
      (await lab.client(host).call("GET /v1/services"))
        .flatMap(({ name, replicas }) => (name === service ? replicas : []))
        .map(({ container, host: on, state }) => `${on.name === "h1" ? on.name : container} ${state}`)
        .join(", "),
  };
}

describe("a replica in a container", () => {
  const lab = containerLab({ hosts: 2, containers: 0 });
  const { serve, start, states } = toolsOf(lab);
  const sh = (script: string) => lab.sh("h2", script);
  let client: Box;
  const drainSeconds = 4;

  /** Runs a replica that echoes. On `signal` it touches a file, and goes on serving for `drainSeconds`. */
  async function run(
    runtime: string,
    name: string,
    flags = "",
    signal = "TERM",
    onSignal = `sleep ${drainSeconds}; exit`,
  ) {
    const script = await lab.file(
      `${name}/run.sh`,
      `trap 'touch /mnt/signalled; ${onSignal}' ${signal}
      trap : HUP
      nc -ll -p 80 -e sh -c 'echo ${name}; exec cat' &
      while :; do sleep 600 & wait $!; done`,
    );
    const joining = /--pod|--network/.test(flags) ? "" : "--network weave -l weave.service=web";
    const options = `--name ${name} ${joining} -v ${join(script, "..")}:/mnt ${flags}`;
    await sh(`${runtime} run -d ${options} ${busyboxImage} sh /mnt/run.sh`);
    return {
      [Symbol.asyncDispose]: async () => {
        await lab.attempt("h2", `${runtime} kill ${name} || :; ${runtime} rm -f ${name}`);
      },
    };
  }

  /** Asserts that `stop` ends the replica's new connections within a second, without a failure, and not its open one. */
  async function expectDrained(name: string, stop: () => Promise<unknown>): Promise<void> {
    await using probes = await start(client, "probe", "web");
    await probes.gets(name);
    await using held = await start(client, "hold", "web", name);
    await held.gets("echo");
    await stop();
    await probes.gets("steady");
    const signalledMs = (await stat(join(lab.directory, name, "signalled"))).mtimeMs;
    const draining = probes.since(signalledMs - 2_000).filter(({ atMs }) => atMs < signalledMs + drainSeconds * 1_000);
    const lastMs =
      maxOf(
        draining.flatMap(({ atMs, text }) => (text === name ? atMs : [])),
        0,
      ) - signalledMs;
    console.log(`${name}: the last new connection began ${Math.round(lastMs)} ms after the signal`);
    expect(lastMs).toBeLessThan(1_000);
    expect(new Set(draining.map(({ text }) => text))).toEqual(new Set([name, "steady"]));
    expect(held.lastMs(() => true) - signalledMs).toBeGreaterThan(drainSeconds * 1_000 - 500);
  }

  beforeAll(async () => {
    await lab.startDocker("h2");
    await podman5Configure(lab, "h2", lab.directory);
    await sh(`podman load -qi ${lab.directory}/busybox.tar; podman network create -d weave weave`);
    await serve("h1", "web", "steady");
    client = await lab.attach("h1");
  }, 600_000);
  afterAll(() => podmanClear(lab, "h2"));

  describe.for(["docker", "podman"])("of %s", (runtime) => {
    test("is drained by stop", async () => {
      await using _replica = await run(runtime, `${runtime}-stop`);
      await expectDrained(`${runtime}-stop`, () => sh(`${runtime} stop ${runtime}-stop`));
      await soon(() => states("h1", "web")).toBe(`h1 ready, ${runtime}-stop stopped`);
    });

    test("ignores a reload, is drained by its own stop signal, and returns after a restart", async () => {
      const name = `${runtime}-quit`;
      await using _replica = await run(runtime, name, "--stop-signal SIGQUIT", "QUIT");
      await soon(() => states("h1", "web")).toBe(`h1 ready, ${name} ready`);
      await sh(`${runtime} kill -s HUP ${name}`);
      await sleep(1_500);
      expect(await states("h1", "web")).toBe(`h1 ready, ${name} ready`);
      await expectDrained(name, () => sh(`${runtime} restart ${name}`));
      await using probes = await start(client, "probe", "web");
      await probes.gets(name, 15_000);
    });

    test("gets no connections while it is paused", async () => {
      const name = `${runtime}-pause`;
      await using _replica = await run(runtime, name);
      await soon(() => states("h1", "web")).toBe(`h1 ready, ${name} ready`);
      await sh(`${runtime} pause ${name}`);
      await expect.poll(() => states("h1", "web"), { timeout: 5_000 }).toBe(`h1 ready, ${name} unhealthy`);
      await sh(`${runtime} unpause ${name}`);
      await expect.poll(() => states("h1", "web"), { timeout: 5_000 }).toBe(`h1 ready, ${name} ready`);
    });

    test("gets no connections until its health check has passed", async () => {
      const name = `${runtime}-health`;
      await using probes = await start(client, "probe", "web");
      const check = "--health-cmd 'test -e /healthy' --health-interval 1s --health-start-period 5m";
      await using _replica = await run(runtime, name, check);
      await soon(() => states("h1", "web")).toBe(`h1 ready, ${name} unhealthy`);
      await sleep(2_000);
      expect(new Set(probes.since(0).map(({ text }) => text))).toEqual(new Set(["steady"]));
      // Without systemd, podman runs no health check by itself.
      await sh(`${runtime} exec ${name} touch /healthy; [ ${runtime} = docker ] || podman healthcheck run ${name}`);
      await probes.gets(name);
    });
  });

  test("of weave attach --service is drained", async () => {
    await using _replica = await run("docker", "attached", "--network none");
    await sh("weave attach --service web attached");
    await expectDrained("attached", () => sh("docker stop attached"));
  });

  test("of a podman pod is drained, and the router's own queries do not count as changes", async () => {
    const infra = `--infra-image ${busyboxImage} --infra-command 'sleep 600'`;
    await sh(`podman pod create --name shop --network weave -l weave.service=web ${infra}`);
    try {
      await run("podman", "member", "--pod shop");
      await soon(() => states("h1", "web")).toBe("h1 ready, shop ready");
      const modified = () => sh(`stat -c %y ${lab.directory}/h2/podman-5/images/libpod/db.sql`);
      const before = await modified();
      await sh("podman ps --all");
      expect(await modified()).toBe(before);
      await expectDrained("member", () => sh(`podman pod stop -t ${drainSeconds + 2} shop`));
    } finally {
      await sh("podman pod rm -f -t 0 shop");
    }
  });

  test("that crashes is avoided within two seconds", async () => {
    await using _replica = await run("docker", "crash");
    await using probes = await start(client, "probe", "web");
    await probes.gets("crash");
    const pid = Number(await sh("docker inspect -f {{.State.Pid}} crash"));
    const crashedMs = Date.now();
    process.kill(pid, "SIGKILL");
    await sleep(6_000);
    const lastMs = probes.lastMs((text) => text !== "steady") - crashedMs;
    console.log(`crash: the last connection that missed the other replica began ${lastMs} ms after the crash`);
    expect(lastMs).toBeLessThan(2_000);
  });

  test("whose signal came while no router ran is stopping, until it has clearly survived", {
    timeout: 240_000,
  }, async () => {
    await using _replica = await run("docker", "survivor", "", "TERM", ":");
    await soon(() => states("h1", "web")).toBe("h1 ready, survivor ready");
    await labKill(lab.name, "h2", "router");
    await sh("docker kill -s TERM survivor");
    await labStart(lab.name, "h2");
    await soon(() => states("h1", "web")).toBe("h1 ready, survivor stopping");
    await using probes = await start(client, "probe", "web");
    const stoppingMs = Date.now();
    await labKill(lab.name, "h2", "router");
    await labStart(lab.name, "h2");
    await probes.gets("survivor", 100_000);
    expect(probes.since(0).find(({ text }) => text !== "steady")?.atMs).toBeGreaterThan(stoppingMs + 30_000);
  });

  test("is drained when dockerd shuts down", async () => {
    await using _replica = await run("docker", "shutdown");
    await expectDrained("shutdown", () => lab.restartDocker("h2"));
  });
});

describe.for([
  ["on a direct path", []],
  ["behind NAT", ["--nat=h2=port-restricted,h3=port-restricted"]],
  ["behind a relay", ["--nat=h2=symmetric,h3=symmetric"]],
] as const)("a replica's host %s", ([path, words]) => {
  const lab = containerLab({ hosts: 3, containers: 0, words });
  const { serve, start, states } = toolsOf(lab);
  let client: Box;

  beforeAll(async () => {
    await serve("h3", "only", "remote");
    await serve("h3", "web", "remote");
    await serve("h1", "web", "steady");
    client = await lab.attach("h2");
    await lab.settled("h1", "h2", "h3");
  }, 180_000);

  test("keeps getting connections while any router restarts", { timeout: 240_000 }, async () => {
    await using probes = await start(client, "probe", "only");
    await probes.gets("remote");
    // A link survives a restart only if its datapath has been heard, which takes some seconds after it has come up.
    await sleep(6_000);
    const beganMs = Date.now();
    for (const host of ["h3", "h2", "h1"]) {
      await labKill(lab.name, host, "router");
      // Stay away for longer than it takes to declare a host dead.
      await sleep(16_000);
      await labStart(lab.name, host, { connected: true });
      await lab.settled("h1", "h2", "h3");
    }
    await sleep(4_000);
    expect(probes.since(beganMs).filter(({ text }) => text !== "remote")).toEqual([]);
  });

  test.for(["with", "without"])(
    "is avoided within 15 s of a power cut, %s traffic",
    { timeout: 180_000 },
    async (traffic) => {
      await soon(() => states("h2", "web")).not.toContain("unreachable");
      await using probes = traffic === "with" ? await start(client, "probe", "web") : undefined;
      await probes?.gets("remote");
      await sleep(10_000);
      // The peers of a host without power hear nothing, not even the end of its connections.
      await lab.sh(
        "h3",
        "nft 'table netdev silence { chain in { type filter hook ingress device eth0 priority -500; policy drop; }; }; table inet silence { chain out { type filter hook postrouting priority 0; oif eth0 drop; }; }'",
      );
      const cutMs = Date.now();
      try {
        await until(async () => (await states("h2", "web")).includes("unreachable"), {
          what: "h3's loss",
          everyMs: 200,
        });
        const noticedMs = Date.now() - cutMs;
        console.log(`${path}, ${traffic} traffic: unreachable after ${noticedMs} ms`);
        expect(noticedMs).toBeLessThan(15_000);
        await using later = await start(client, "probe", "web");
        // On a busy machine, Python may take seconds to start. A connection that fails has a result too.
        await until(async () => later.since(0).length > 0, {
          what: "the first result of the new client",
          timeoutMs: 15_000,
        });
        await sleep(4_000);
        // With traffic, the client that ran through the power cut shows any outage while the new one was starting.
        const results = [...later.since(0), ...(probes?.since(cutMs + noticedMs + 1_000) ?? [])];
        expect(new Set(results.map(({ text }) => text))).toEqual(new Set(["steady"]));
        expect((await lab.sh(client, "dig +short @169.254.67.83 tasks.web")).split("\n")).toHaveLength(2);
        expect(await lab.sh("h2", "weave service ls")).toMatch(/^only .* 0\/1 +h3 +down \(1 unreachable\)$/m);
      } finally {
        await lab.sh("h3", "nft 'delete table netdev silence; delete table inet silence'");
      }
    },
  );
});
