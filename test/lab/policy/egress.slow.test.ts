/** The label weave.egress with real runtimes, and attacked from inside. egress-clients.nightly.test.ts has the real clients. */
import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { type Box, clusterPolicy, isFull, networkPolicy, soon } from "../support/container-lab.ts";
import { container, decisionsOf } from "../support/decisions.ts";
import type { LabProgram } from "../support/mesh-lab.ts";
import { egressLab, forbidden, hostAddresses, nameServer, withPrograms } from "../support/policy/egress-lab.ts";
import { dockerClient, giveOwnRun } from "../support/runtimes/docker-host.ts";
import { busyboxImage, podman5Configure, podmanClear } from "../support/runtimes/podman-host.ts";

const label = "--label weave.egress=api.example.com:80,*.example.org,db:80,missing";

const egressOptions = "-o com.docker.network.bridge.name=docker_gwbridge -o com.docker.network.bridge.enable_icc=false";

/** Prints each packet with the word SECRET that reaches this namespace. */
const sniffer = `
import socket
capture = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(3))
print("listening", flush=True)
while True:
    packet = capture.recv(65536)
    if b"SECRET" in packet: print(packet[:80].hex(), flush=True)`;

const steadySender = `
import contextlib, os, socket, time
print("sending", flush=True)
while not os.path.exists("/tmp/enough"):
    with contextlib.suppress(OSError): socket.socket(type=socket.SOCK_DGRAM).sendto(b"SECRET", ("${forbidden.ipv4}", 9))
    time.sleep(0.005)`;

/** The steps that all runtimes share. The container `job` has `label`. */
function journeyOn(lab: ReturnType<typeof egressLab>, runtime: string) {
  const { sh, attempt } = lab;
  /** `db` is on h2. The other two are not in the label: one is on h1, and one on h2. */
  let db: Box;
  let others: readonly Box[];
  let sniffers: readonly LabProgram[] = [];

  const serve = async (box: Box) => {
    lab.start(box, "busybox", "httpd", "-f", "-h", `${lab.directory}/www`);
    return box;
  };
  async function attachOthers(suffix = ""): Promise<void> {
    others = await Promise.all([
      lab.attach("h1", `--name near${suffix}`).then(serve),
      lab.attach("h2", `--name far${suffix}`).then(serve),
    ]);
    sniffers = others.map((box) => lab.start(box, "python3", "-c", sniffer));
    for (const program of sniffers) await program.printed("listening");
  }
  beforeAll(async () => {
    db = await serve(await lab.attach("h2", "--name db"));
    await attachOthers();
    await lab.settled("h1", "h2");
    expect(await lab.known("h1", "db")).toBe(db.address);
  });

  const inside = (script: string, container = "job") => `${runtime} exec ${container} sh -c '${script}'`;
  /** Without retries, and without patience for one that must fail. */
  const gets = async (url: string, seconds = 20, container = "job") =>
    (await attempt("h1", inside(`/usr/bin/curl -sg --noproxy "*" -m ${seconds} ${url}`, container))).stdout ===
    "hello\n";

  /** Attacks from inside the container. Returns the leaks to the internet, the name server, and the mesh's other containers. */
  async function leaksOf(container: string): Promise<readonly string[]> {
    const targets = [...Object.values(forbidden), ...others.flatMap(({ address, ipv6 }) => [address, ipv6])];
    const before = sniffers.map((program) => program.stdout().length);
    const attempts = await sh("h1", inside(`/usr/bin/python3 /lab/egress-attack.py ${targets.join(" ")}`, container));
    expect(Number(attempts)).toBeGreaterThan(100);
    // A leak arrives before this command has ended, even the host's error about an incomplete datagram (egress-lab.ts).
    await sh("h1", `${runtime} exec ${container} sleep 1`);
    const inMesh = sniffers.flatMap((program, at) => program.stdout().slice(before[at]).split("\n").filter(Boolean));
    return [...(await lab.takeLeaks()), ...inMesh];
  }

  function reachesOnlyItsList(): void {
    test("it reaches its names and containers, and nothing else", async () => {
      for (const url of ["api.example.com", "a.b.example.org:81", "many.example.org", "db", db.address, `[${db.ipv6}]`])
        expect(await gets(url), url).toBe(true);
      lab.start("h1", "busybox", "httpd", "-f", "-p", "81", "-h", `${lab.directory}/www`);
      await soon(() => sh("h1", `curl -s --noproxy '*' ${hostAddresses[0]}:81`)).toBe("hello");
      const rebound = [forbidden.lan, others[0]?.address, `${hostAddresses[0]}`].map(
        (to = "") => `to-${to.replaceAll(".", "-")}.example.org`,
      );
      const refused = [
        "example.org",
        "www.example.com",
        "example.net",
        "near",
        forbidden.ipv4,
        "192.168.5.1:81",
        rebound[0],
        rebound[1],
        `${rebound[2]}:81`,
        others[0]?.address,
        others[1]?.address,
      ];
      const results = await Promise.all(refused.map(async (url) => ((await gets(`${url}`, 2)) ? url : [])));
      expect(results.flat()).toEqual([]);
      expect(await lab.takeLeaks()).toEqual([]);
      expect(await gets("missing", 2)).toBe(false);
      expect((await lab.queries()).filter((name) => !/^api\.example\.com$|\.example\.org$/.test(name))).toEqual([]);
      expect(await sh("h1", "weave trace job api.example.com:80 || true")).toContain("responded on TCP port 80");
      expect(await lab.says("h1", "weave trace job example.net:80")).toMatch(
        /\(egress_label\)\nthe allowlist of job does not allow/,
      );
      await soon(() => sh("h1", "weave flows job")).toMatch(/job +www\.example\.com .*denied by weave\.egress/);
    });

    test("an attack from inside gets nothing out, and the same attack without the label does", async () => {
      expect(await leaksOf("job")).toEqual([]);
      await sh("h1", `${runtime} run -d --name free --network weave ${withPrograms} ${busyboxImage}`);
      await soon(() => gets("api.example.com", 2, "free")).toBe(true);
      expect((await leaksOf("free")).length).toBeGreaterThan(10);
      await sh("h1", `${runtime} rm -f ${runtime === "podman" ? "-t0" : ""} free`);
      await lab.takeLeaks();
    });

    test("without the router nothing resolves and nothing leaks, also after a flush; cached addresses outlast both", async () => {
      const cached = await sh("h1", inside("/usr/bin/getent ahostsv4 api.example.com | head -1 | cut -d\\  -f1"));
      await labKill(lab.name, "h1", "router");
      expect(await leaksOf("job")).toEqual([]);
      await labKill(lab.name, "h1", "datapath");
      expect(await gets(cached)).toBe(true);
      expect(await gets("api.example.com", 2)).toBe(false);
      const rulesOfOthers = await lab.file("rules", await sh("h1", "iptables-save"));
      await sh("h1", "nft flush ruleset");
      expect(await leaksOf("job")).toEqual([]);
      await sh("h1", `(cat ${rulesOfOthers}; echo) | iptables-restore`);
      await labStart(lab.name, "h1");
      await soon(() => gets(cached, 2)).toBe(true);
      expect(await gets("api.example.com")).toBe(true);
      expect(await leaksOf("job")).toEqual([]);
    });
  }

  return { gets, inside, leaksOf, attachOthers, reachesOnlyItsList, db: () => db };
}

describe.each(isFull ? ([20, 26, 28, 29] as const) : ([20, 28] as const))("Docker %i", (release) => {
  const lab = egressLab();
  const { sh, says } = lab;
  const { gets, inside, leaksOf, attachOthers, reachesOnlyItsList } = journeyOn(lab, "docker");

  beforeAll(async () => {
    await lab.startDockerWithStub(release);
    // Older releases do not translate IPv6 by default.
    if (release >= 28) await sh("h1", `docker network create --ipv6 ${egressOptions} docker_gwbridge`);
    await sh(
      "h1",
      `docker run -d --name job --restart always --network weave '${label.replace(" ", "=")}' ${withPrograms} busybox`,
    );
  });

  test("the resolver is shut before the first instruction, and the first query and connection pass", async () => {
    expect(await lab.resolverAtStart("job")).toBe("shut");
    const first = "wget -qO- api.example.com; wget -qO- db";
    const labels = "-l weave.egress=api.example.com,db";
    expect(await sh("h1", `docker run --rm --network weave ${labels} busybox sh -c '${first}'`)).toBe("hello\nhello");
    if (release >= 28) await soon(() => gets("-6 api.example.com", 2)).toBe(true);
  });

  reachesOnlyItsList();

  test("a response opens its address for one container and one port, and a policy still applies", async () => {
    await sh(
      "h1",
      `docker run -d --name other --network weave -l weave.egress=api.example.com:80,${forbidden.lan}:81 -l weave.namespace=ci ${withPrograms} busybox`,
    );
    onTestFinished(async () => {
      await sh("h1", "docker rm -f other");
    });
    const lookUp = inside("/usr/bin/getent ahostsv4 api.example.com | head -1 | cut -d\\  -f1", "other");
    const own = await sh("h1", lookUp);
    const ofJob = await sh("h1", lookUp.replace("other", "job"));
    const results = await Promise.all([
      gets(own, 20, "other"),
      gets(`${forbidden.lan}:81`, 20, "other"),
      gets(`${own}:81`, 2, "other"),
      gets(forbidden.lan, 2, "other"),
      gets(ofJob, 2, "other"),
    ]);
    expect(results).toEqual([true, true, false, false, false]);
    const other = container(await lab.known("h1", "other"));
    const decided = (address: string, port: number) => decisionsOf(lab, "h1")(other, address, port);
    expect(await Promise.all([decided(own, 80), decided(forbidden.lan, 81), decided(own, 81)])).toEqual([
      expect.stringContaining(` > ${own}:80`),
      expect.stringContaining(` > ${forbidden.lan}:81`),
      expect.stringMatching(`^egress_label.*weave egress add other ${own}:81`),
    ]);
    await lab.apply(networkPolicy("ci/closed", { policyTypes: ["Egress"] }));
    expect(await gets(own, 2, "other")).toBe(false);
    await lab.takeLeaks();
  });

  test("a network of Docker's own fails the start, or is blocked and reported; so is a label without effect", async () => {
    const run = (flags: string) => says("h1", `docker run --rm ${flags} busybox true`);
    expect(await run("--network weave -l weave.egress=https://example.com")).toContain(
      'invalid entry "https://example.com"',
    );
    await sh(
      "h1",
      "docker create --name both --network weave -l weave.egress= busybox; docker network connect bridge both",
    );
    expect(await says("h1", "docker start both")).toContain("cannot enforce on network bridge");

    const sender = lab.start("h1", dockerClient, "exec", "job", "/usr/bin/python3", "-c", steadySender);
    await sender.printed("sending");
    await sh("h1", "docker run -d --name stray -l weave.egress= busybox; docker network connect bridge job");
    await soon(() => lab.warnings("h1")).toMatch(/job has the weave.egress label, but is also on network bridge.*/);
    expect(await says("h1", "weave attach stray")).toContain("must be enforced from the moment the container starts");
    await soon(() => lab.warnings("h1")).toContain("stray has the weave.egress label, which has no effect");
    await sh("h1", "docker exec job touch /tmp/enough");
    await sender.ended;
    expect(await lab.takeLeaks()).toEqual([]);
    await sh("h1", "docker network disconnect bridge job; docker rm -f stray both");
    await soon(() => lab.warnings("h1")).toMatch(/^container stray ran with the weave\.egress label.*$/m);
    await soon(() => lab.warnings("h1")).not.toContain("has the weave.egress label");
    await soon(() => gets("api.example.com", 2)).toBe(true);
    await lab.takeLeaks();
  });

  test("domainNames of a policy open the same addresses from the first query, filter no query, and end with their rule", async () => {
    const subject = { pods: { podSelector: { matchLabels: { app: "agent" } } } };
    const denyAll = { action: "Deny", to: [{ networks: ["0.0.0.0/0", "::/0"] }] };
    const allow = (...domainNames: string[]) =>
      lab.apply(clusterPolicy("sites", { subject, egress: [{ action: "Accept", to: [{ domainNames }] }, denyAll] }));
    await allow("api.example.com", "*.example.org");
    const flags = `--network weave -l app=agent ${withPrograms} busybox`;
    expect(await sh("h1", `docker run --rm ${flags} timeout 20 wget -qO- api.example.com`)).toBe("hello");

    await sh("h1", `docker run -d --name agent ${flags}`);
    onTestFinished(async () => {
      await sh("h1", "docker rm -f agent");
    });
    expect(await sh("h1", "docker exec agent nslookup -type=a example.net")).toContain(forbidden.ipv4);
    const urls = ["example.net", `to-${forbidden.lan.replaceAll(".", "-")}.example.org`];
    expect(await Promise.all(urls.map((url) => gets(url, 2, "agent")))).toEqual([false, false]);
    const talk = (name: string) =>
      lab.start("h1", dockerClient, "exec", "agent", "sh", "-c", `while sleep 0.1; do echo; done | nc ${name} 7`);
    const [kept, ended] = [talk("api.example.com"), talk("chat.example.org")];
    for (const program of [kept, ended]) await program.printed("\n");
    await allow("api.example.com");
    const lengths = () => [kept, ended].map((program) => program.stdout().length);
    await kept.printed("\n".repeat(kept.stdout().length + 5));
    const [keptBefore = 0, endedBefore] = lengths();
    await kept.printed("\n".repeat(keptBefore + 10));
    expect(lengths()[1]).toBe(endedBefore);
    expect(await lab.takeLeaks()).toEqual([]);
    await sh("h1", "weave policy rm sites");
  });

  test("a container whose router ends during its start does not run with an open resolver", async () => {
    await sh("h1", "docker create --name late --network weave -l weave.egress= busybox");
    await lab.file("hold", "");
    const starting = says("h1", "docker start late");
    await soon(() => existsSync(`${lab.directory}/held`)).toBe(true);
    await labKill(lab.name, "h1", "router");
    // The router may not have found the egress interface yet, so its hold must not expire.
    if (release < 28)
      expect(await sh("h1", "nft list set bridge weave held.held")).toMatch(/elements = { host, [a-z,\s]+}/);
    await rm(`${lab.directory}/hold`);
    // Docker repeats its calls to the plugin.
    await soon(() => says("h1", `cat ${lab.directory}/h1/log`)).toMatch(/Unable to connect to plugin/i);
    // Its last attempt is after 15 seconds, and a router on a busy machine can take longer to start.
    await sh("h1", "kill -STOP $(cat /run/docker.pid)");
    try {
      await labStart(lab.name, "h1");
    } finally {
      await sh("h1", "kill -CONT $(cat /run/docker.pid)");
    }
    const output = await starting;
    if (release < 28) expect(output).toContain("failed to get link by name");
    else expect([output, await lab.resolverAtStart("late").catch(String)]).toEqual(["late\n", "shut"]);
    await sh("h1", "docker rm -f late");
  });

  // Without deferred starts, which Docker 29 never needs, Docker starts the containers before it reports their labels.
  test.each(release < 29 ? (["off", "on"] as const) : (["on"] as const))(
    "after a reboot with deferred starts %s, the resolver is shut before the first instruction, and only in this container",
    async (value) => {
      await sh("h1", "docker rm -f plain both 2>/dev/null || true");
      await sh("h1", "docker run -d --name plain --restart always --network weave busybox");
      await sh("h1", "docker run -d --name both --restart always --network weave -l weave.egress= busybox");
      await sh("h1", "docker network connect bridge both");
      await lab.setDeferredStarts(value);
      await lab.reboot();
      await sh("h1", `rm ${lab.directory}/start-*`);
      await lab.startDockerWithStub(release);
      await sh("h1", "weave status --ready --wait 100s");
      await soon(() => Promise.all(["job", "plain"].map(lab.resolverAtStart))).toEqual(["shut", "open"]);
      await soon(() => gets("api.example.com", 2)).toBe(true);
      expect(await says("h1", "docker inspect -f {{.State.Running}} both")).toBe("false\n");
      await attachOthers(`-${value}`);
      expect(await leaksOf("job")).toEqual([]);
      expect(await sh("h1", "docker exec plain nslookup -type=a example.net")).toContain(forbidden.ipv4);
    },
  );
});

describe("podman", () => {
  const lab = egressLab();
  const { sh, says } = lab;
  const { gets, reachesOnlyItsList } = journeyOn(lab, "podman");

  beforeAll(async () => {
    // Otherwise a container gets no default route for IPv6.
    await sh("h1", "sysctl -qw net.ipv6.conf.all.forwarding=1");
    await giveOwnRun(lab, "h1", lab.directory);
    await Promise.all([podman5Configure(lab, "h1", lab.directory), lab.makeImage()]);
    await sh("h1", `podman load -qi ${lab.directory}/busybox.tar; podman network create -d weave --ipv6 weave`);
    const flags = `--cap-add NET_RAW '${label.replace(" ", "=")}' ${withPrograms}`;
    await sh("h1", `podman run -d --name job --network weave ${flags} ${busyboxImage}`);
  });
  afterAll(() => podmanClear(lab, "h1"));

  test("the first query and connection pass, also by IPv6", async () => {
    const first = `podman run --rm --network weave -l weave.egress=api.example.com ${withPrograms} ${busyboxImage}`;
    for (const family of ["-4", "-6"])
      expect(await sh("h1", `${first} /usr/bin/curl -sS --noproxy '*' ${family} api.example.com`)).toBe("hello");
    expect(await gets(`[${forbidden.ipv6}]`, 2)).toBe(false);
  });

  reachesOnlyItsList();

  test("a network of podman's own fails the start or carries nothing, and status reports a label without effect", async () => {
    const attack = `timeout 1 wget -qO- ${forbidden.ipv4}; nslookup -timeout=1 secret.example.net ${nameServer}`;
    for (let round = 0; round < 4; round++) {
      const flags = `--network podman --network weave -l weave.egress= ${busyboxImage}`;
      expect(await says("h1", `podman run --rm ${flags} sh -c '${attack}; echo ran'`)).toMatch(
        /cannot enforce on the podman network|ran/,
      );
    }
    expect(await lab.takeLeaks()).toEqual([]);
    await sh("h1", `podman run -d --name stray -l weave.egress= ${busyboxImage}`);
    const warning = "stray has the weave.egress label, which has no effect";
    await soon(() => lab.warnings("h1")).toContain(warning);
    expect((await says("h1", "weave status")).replace(/\s+/g, " ")).toContain(warning);
  });
});
