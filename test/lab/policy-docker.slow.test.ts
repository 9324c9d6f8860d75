/**
 * Policies judge all traffic of Docker's containers, and `weave policy explain` agrees with real packets. h1 runs docker-proxy, and h2
 * does not. Both are in one LAN, whose router stands for the internet too.
 */
import { spawn } from "node:child_process";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { seededRandom } from "../../base/random.ts";
import { run } from "../../host/run.ts";
import { blocksOf } from "../markdown.ts";
import { drawObjects, type Place } from "../policy/draw.ts";
import { withTiers } from "../policy/draw-tiers.ts";
import type { Probe } from "../policy/judge.ts";
import { dockerClient, dockerRelease, endContainers, startDocker } from "./docker-host.ts";
import { netnsOf } from "./fast-path-lab.ts";
import { meshLab, programOf, until } from "./mesh-lab.ts";
import { busyboxImage, makeBusyboxImage } from "./podman-host.ts";
import { answersTo, type PolicyProber, startProber } from "./policy-prober.ts";
import { machine, siteAddressOf, siteOf } from "./site.ts";

const lab = meshLab({ hosts: 2, ipv6: true, containers: 0 });
const internet = "203.0.113.9";
const site = siteOf(lab, [internet]);
const hosts = ["h1", "h2"] as const;
const rounds = process.env["WEAVE_TEST_FULL"] === "1" ? 40 : 4;
const services = [
  { protocol: "TCP", port: 81 },
  { protocol: "UDP", port: 82 },
] as const;
const published = [
  { protocol: "TCP", port: 8_080 },
  { protocol: "UDP", port: 8_081 },
] as const;
const publishing = "-p 8080:81 -p 8081:82/udp -p 127.0.0.1:65534:83";

interface Box {
  readonly host: string;
  readonly name: string;
  readonly netns: string;
  readonly ipv4: string;
  readonly ipv6: string;
  readonly wayOut: string;
  readonly floating: readonly string[];
}

/** `asked`: the hosts that must all allow it, each with the client's address as a user would give it there. */
interface Question extends Probe {
  readonly kind: string;
  readonly asked: readonly (readonly [host: string, from: string])[];
}

const boxes: Box[] = [];
let questions: readonly Question[];
let prober: PolicyProber;
let folder: string;
let applied: readonly string[] = [];

const docker = async (host: string, line: string) => (await lab.ok(host, dockerClient, ...line.split(" "))).trim();
const start = (host: string, name: string, flags: string) =>
  docker(host, `run -d --network weave --name ${name} ${flags} ${busyboxImage} sleep 1000`);
const box = (name: string) => boxes.find((one) => one.name === name) as Box;
const status = async (host: string) => (await lab.exec(host, "weave", "status")).stdout;

async function startBox(host: string, name: string, flags: string, floating: readonly string[] = []): Promise<void> {
  await start(host, name, [flags, ...floating.map((one) => `--label weave.allow-address=${one}`)].join(" "));
  const netns = `/proc/${await docker(host, `inspect -f {{.State.Pid}} ${name}`)}/ns/net`;
  const { stdout } = await run("ip", ["-o", "address", "show", "scope", "global"], { netns });
  const [ipv4 = "", ipv6 = "", wayOut = ""] = ["eth0 +inet", "eth0 +inet6", "eth1 +inet"].map(
    (kind) => new RegExp(`${kind} ([^/]+)`).exec(stdout)?.[1],
  );
  for (const address of floating) await run("ip", ["address", "add", `${address}/32`, "dev", "eth0"], { netns });
  boxes.push({ host, name, netns, ipv4, ipv6, wayOut, floating });
}

async function startHost(host: string, number: number): Promise<void> {
  await site.connect(host);
  await writeFile(join(folder, `${host}.conf`), `nameserver ${machine}\n`);
  await lab.ok(
    host,
    "sh",
    "-ec",
    `ip route add default via ${machine}; mount --bind ${folder}/${host}.conf /etc/resolv.conf`,
  );
  const flags = [`--default-address-pool=base=172.2${number}.0.0/16,size=24`, `--userland-proxy=${host === "h1"}`];
  await startDocker(lab, host, folder, { flags });
  await docker(host, `load --quiet --input ${folder}/busybox.tar`);
  await until(() => docker(host, "network ls -q -f name=weave"), { what: `the network of ${host}`, everyMs: 300 });
  await startBox(host, `web${number}`, `--label weave.namespace=n0 --label app=a --label tier=b ${publishing}`);
  const flagsOfJob = `--label weave.namespace=n${number - 1} --label app=b --dns ${internet}`;
  await startBox(host, `job${number}`, flagsOfJob, [`10.32.9.${number}`]);
}

/** Every kind of connection that works without policies. */
function questionsOf(meshAddresses: Readonly<Record<string, string>>): readonly Question[] {
  const all: Question[] = [];
  type Some = readonly Pick<Probe, "protocol" | "port">[];
  const ask = (kind: string, from: string, to: string, asked: Question["asked"], some: Some = services) =>
    all.push(...some.map((service) => ({ kind, from, to, asked, ...service })));
  for (const { host, name, ipv4, ipv6, wayOut, floating } of boxes) {
    const other = host === "h1" ? "h2" : "h1";
    const [here, onBoth] = [[[host, name]] as const, (from: string) => hosts.map((one) => [one, from] as const)];
    for (const peer of boxes.filter((one) => one.name !== name)) {
      // Each host must give the whole answer by itself.
      for (const asked of onBoth(ipv4)) ask("container", ipv4, peer.ipv4, [asked]);
      ask("container by IPv6", ipv6, peer.ipv6, [[other, ipv6]]);
      for (const from of floating) ask("from a floating address", from, peer.ipv4, [[other, from]]);
      for (const to of peer.floating) ask("to a floating address", ipv4, to, here);
    }
    for (const from of hosts) ask("from a host", meshAddresses[from] ?? "", ipv4, [[host, meshAddresses[from] ?? ""]]);
    ask("its host", wayOut, siteAddressOf(host), here);
    ask("the LAN", wayOut, machine, here);
    ask("the internet", wayOut, internet, [[other, name]]);
    // docker-proxy answers a datagram from the address of Docker's bridge, whichever address it was for.
    ask("a port that its host publishes", wayOut, siteAddressOf(host), here, published.slice(0, 1));
    ask("a port that its host publishes", wayOut, wayOut.replace(/\d+$/, "1"), here, published);
    const viaLan = [...here, [other, siteAddressOf(host)] as const];
    ask("a port that another host publishes", wayOut, siteAddressOf(other), viaLan, published);
  }
  for (const [at, host] of hosts.entries()) {
    for (const from of [machine, internet, siteAddressOf(host)])
      ask("a published port", from, siteAddressOf(host), [[host, from]], published);
    const loopback = `127.0.0.${at + 1}`;
    ask("a port on loopback", loopback, "127.0.0.1", [[host, loopback]], [{ protocol: "TCP", port: 65_534 }]);
  }
  return all;
}

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "weave-policy-docker-"));
  await makeBusyboxImage(folder);
  await Promise.all(hosts.map((host, at) => startHost(host, at + 1)));
  boxes.sort((a, b) => a.name.localeCompare(b.name));
  const meshAddresses = { h1: await lab.hostAddress("h1"), h2: await lab.hostAddress("h2") };
  questions = questionsOf(meshAddresses);
  const ends = [
    ...boxes.map((one) => ({ netns: one.netns, addresses: [one.ipv4, one.ipv6, one.wayOut, ...one.floating] })),
    ...hosts.map((host, at) => ({
      netns: netnsOf(lab, host),
      addresses: [siteAddressOf(host), meshAddresses[host], `127.0.0.${at + 1}`],
    })),
    { netns: site.netns(), addresses: [machine, internet] },
  ];
  prober = await startProber(
    ends.map((end) => ({ ...end, ipv6: [] })),
    [81, 82, 83],
  );
});

afterAll(async () => {
  await prober?.stop();
  await lab.lab("down");
  await endContainers(folder);
  await rm(folder, { recursive: true, force: true, maxRetries: 10, retryDelay: 300 });
});

const networkPolicy = (namespace: string, name: string, spec: object) => ({
  apiVersion: "networking.k8s.io/v1",
  kind: "NetworkPolicy",
  metadata: { namespace, name },
  spec,
});
const jail = ["n0", "n1"].map((namespace) => networkPolicy(namespace, "jail", { policyTypes: ["Ingress", "Egress"] }));

/** Replaces all policies, which must have new names. They are in force on both hosts when it returns. */
async function replacePolicies(manifests: readonly object[]): Promise<void> {
  const admin = lab.client("h1");
  for (const [namespace = "", name = ""] of applied.map((id) => id.split("/")))
    await (namespace === ""
      ? admin.call("DELETE /v1/policy/cluster-policies/{name}", { name })
      : admin.call("DELETE /v1/policy/objects/{namespace}/{name}", { namespace, name }));
  const idsOf = (all: readonly { namespace: string; name: string }[]) =>
    all.map(({ namespace, name }) => `${namespace}/${name}`).toSorted();
  applied = idsOf((await admin.call("POST /v1/policy/objects", { manifests: [...manifests] })).applied);
  await expect
    .poll(async () => idsOf((await lab.client("h2").call("GET /v1/policy")).policies), { timeout: 20_000 })
    .toEqual(applied);
}

async function isExplainedAsAllowed({ asked, to, protocol, port }: Question): Promise<boolean> {
  for (const [host, from] of asked) {
    const { allowed } = await lab.client(host).call("GET /v1/policy/verdict", { from, to, protocol, port });
    const { openings } = await lab.client(host).call("GET /v1/policy/openings", { from, to });
    expect(openings.some((one) => one.protocol === protocol && one.firstPort <= port && port <= one.lastPort)).toBe(
      allowed,
    );
    if (!allowed) return false;
  }
  return true;
}

/** Returns the questions that packets passed. */
async function compare(what: string): Promise<readonly Question[]> {
  const allowed = new Set<Probe>();
  for (const question of questions) if (await isExplainedAsAllowed(question)) allowed.add(question);
  const answers = await answersTo(prober, questions, (probe) => allowed.has(probe));
  const wrong = questions.filter((one, at) => answers[at] !== allowed.has(one));
  expect(
    wrong.map(
      (one) => `${one.kind}: ${one.from} to ${one.to}:${one.port} is ${allowed.has(one) ? "refused" : "allowed"}`,
    ),
    what,
  ).toEqual([]);
  return questions.filter((one) => allowed.has(one));
}

test("every kind of connection works without policies, and none where they allow nothing", async () => {
  expect(await compare("no policies")).toHaveLength(questions.length);
  await replacePolicies(jail);
  expect(await compare("all denied")).toEqual([]);
});

test("the link-local address of the way out leads around no policy", async () => {
  const { netns } = box("web1");
  const [, host] = /inet6 (fe80[^/]+)/.exec(await lab.ok("h1", "ip", "address", "show", "docker_gwbridge")) ?? [];
  const settings = ["accept_dad=0", "disable_ipv6=0"].map((one) => `net.ipv6.conf.eth1.${one}`);
  await run("sysctl", settings, { netns });
  const ping = async () =>
    (await run("ping", ["-c1", "-W1", `${host}%eth1`], { netns, acceptStatus: [0, 1, 2] })).status;
  await replacePolicies([]);
  await expect.poll(ping, { timeout: 10_000 }).toBe(0);
  await replacePolicies(jail);
  expect(await ping()).toBe(1);
});

test("a container that may send nothing asks its resolver, and no other DNS server", async () => {
  const script = `for (const address of process.argv.slice(1)) {
    const socket = require("node:dgram").createSocket("udp4");
    const record = Buffer.from("c00c000100010000003c0004c0000263", "hex");
    socket.on("message", (query, from) => {
      const answer = Buffer.concat([query, record]);
      answer.write("818000010001", 2, "hex");
      socket.send(answer, from.port, from.address);
    }).bind(53, address, () => console.log(address));
  }`;
  const server = programOf(
    spawn("nsenter", [`--net=${site.netns()}`, process.execPath, "-e", script, machine, internet]),
    "DNS",
  );
  onTestFinished(() => server.stop());
  await server.printed(internet);
  const finds = async (name: string, ...words: string[]) => {
    const dig = ["+short", "+noedns", "+tries=1", "+time=2", ...words];
    return (await run("dig", dig, { netns: box(name).netns, acceptStatus: [0, 9] })).stdout.match(/^[\d.]+$/m)?.[0];
  };
  const cases = [
    ["web1", "127.0.0.11", true],
    ["job2", "127.0.0.11", true],
    ["web1", machine, dockerRelease < 28],
    ["web1", internet, false],
    ["job2", internet, true],
    ["job2", machine, false],
  ] as const;
  const found = await Promise.all(cases.map(([name, to]) => finds(name, `@${to}`, "www.example.com")));
  expect(found).toEqual(cases.map(([, , passes]) => (passes ? "192.0.2.99" : undefined)));
  const first = `run --rm --network weave --label weave.namespace=n0 --dns ${internet} ${busyboxImage} nslookup -retry=1 -timeout=2 -type=a www.example.com`;
  expect(await docker("h2", first), "the first question").toContain("192.0.2.99");
  for (const to of ["127.0.0.11", "169.254.67.83"])
    expect(await finds("web1", `@${to}`, "web2")).toBe(box("web2").ipv4);
  for (const [from, to, passes] of [...cases.slice(2), ["web1", "169.254.67.83", true] as const]) {
    const verdict = await lab.client("h1").call("GET /v1/policy/verdict", { from, to, protocol: "UDP", port: 53 });
    expect(verdict.allowed, `${from} to ${to}`).toBe(passes);
  }
});

test("weave status prints a rule that opens a closed published port, and not to the mesh", async () => {
  const rules = await Promise.all(
    hosts.map(async (host) => /closes the published port .*n0\/jail: (.*)/.exec(await status(host))?.[1]),
  );
  const file = join(folder, "open.yaml");
  const head = "apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: { name: jail, namespace: n0 }";
  await writeFile(file, `${head}\nspec: { policyTypes: [Ingress, Egress], ingress: [${rules.join(", ")}] }`);
  await lab.ok("h1", "weave", "policy", "apply", file);
  for (const host of hosts)
    await expect.poll(() => status(host), { timeout: 20_000 }).not.toContain("closes the published port");
  const isVisit = ({ kind, from }: Question) => kind === "a published port" || from === "127.0.0.1";
  expect((await compare("opened")).filter(({ from }) => from !== "127.0.0.2")).toEqual(questions.filter(isVisit));
});

test(
  "weave policy explain agrees with real packets under random policies",
  async () => {
    const outside = [machine, internet, "172.21.1.1", "172.22.1.2", ...hosts.map(siteAddressOf), "10.32.9.1"];
    const places = [...boxes.map(({ ipv4, ipv6 }): Place => [ipv4, ipv6]), ...outside.map((one): Place => [one, one])];
    const counts = new Map<string, number>();
    for (let round = 0; round < rounds; round++) {
      const random = seededRandom(round);
      const drawn = drawObjects(random, { namespaces: 2, pods: 0, policies: 4 }, places);
      const { namespaces, policies, clusterPolicies = [] } = round % 2 === 1 ? withTiers(random, drawn, places) : drawn;
      await replacePolicies([
        // Few drawn policies restrict egress.
        ...(round % 4 < 2 ? [] : [networkPolicy("n0", `egress-${round}`, { policyTypes: ["Egress"] })]),
        ...namespaces.map((metadata) => ({ apiVersion: "v1", kind: "Namespace", metadata })),
        ...policies.map(({ metadata, spec }) => networkPolicy(metadata.namespace, `${metadata.name}-${round}`, spec)),
        ...clusterPolicies
          .filter(({ spec }) => !spec.egress?.some(({ to }) => to.some(({ nodes }) => nodes)))
          .map(({ metadata, spec }) => ({
            apiVersion: "policy.networking.k8s.io/v1alpha2",
            kind: "ClusterNetworkPolicy",
            metadata: { name: `${metadata.name}-${round}` },
            spec,
          })),
      ]);
      for (const { kind } of await compare(`round ${round}`)) counts.set(kind, (counts.get(kind) ?? 0) + 1);
    }
    for (const [kind, all] of Map.groupBy(questions, (one) => one.kind)) {
      expect(counts.get(kind), kind).toBeGreaterThan(0);
      expect(counts.get(kind), kind).toBeLessThan(rounds * all.length);
    }
  },
  60_000 + rounds * 20_000,
);

test("the guide's policy for a proxy admits visitors, and lets it reach only its server and the internet", async () => {
  const guide = await readFile(new URL("../../docs/guides/publish.md", import.meta.url), "utf8");
  const text = blocksOf(guide).find((block) => block.text.includes("NetworkPolicy"))?.text ?? "";
  const file = join(folder, "proxy.yaml");
  const inLab = text
    .replace("name: proxy", "name: proxy, namespace: n0")
    .replace("app: proxy", "app: a, weave.host: h1");
  await writeFile(file, inLab.replace("home", "h2").replace(/port: (80|443)/g, "port: 81"));
  await replacePolicies([]);
  await lab.ok("h1", "weave", "policy", "apply", file);
  applied = ["n0/proxy"];
  const { ipv4, wayOut } = box("web1");
  const cases = [
    [internet, siteAddressOf("h1"), 8_080, true],
    [ipv4, box("web2").ipv4, 81, true],
    [wayOut, internet, 81, true],
    [box("web2").ipv4, ipv4, 81, false],
    [ipv4, box("job1").ipv4, 81, false],
    [wayOut, machine, 81, false],
    [wayOut, siteAddressOf("h1"), 81, false],
  ] as const;
  const probes = cases.map(([from, to, port]): Probe => ({ from, to, port, protocol: "TCP" }));
  expect(await answersTo(prober, probes, (probe) => probes.indexOf(probe) < 3)).toEqual(cases.map((one) => one[3]));
});

test("a container gets no unicast for an address that it was not given", async () => {
  const [target, sender] = [box("web1"), box("job1")];
  const inside = async ({ netns }: Box, script: string) => (await run("sh", ["-ec", script], { netns })).stdout;
  const mac = /link\/ether (\S+)/.exec(await inside(target, "ip link show eth0"))?.[1];
  const addresses = ["10.32.9.77", "fd77::1", target.wayOut];
  const hook = "add table inet t; add chain inet t t { type filter hook prerouting priority 0; }";
  await inside(target, `nft '${hook}; add rule inet t t udp dport 5300 counter'`);
  for (const to of addresses)
    await inside(sender, `ip route add ${to} dev eth0; ip neighbour add ${to} lladdr ${mac} dev eth0`);
  const countAfterSending = async (those: readonly string[]) => {
    for (const to of those) await inside(sender, `bash -c 'echo >/dev/udp/${to}/5300'`);
    return Number(/packets (\d+)/.exec(await inside(target, "nft list table inet t"))?.[1]);
  };
  await replacePolicies([]);
  expect(await countAfterSending(addresses)).toBe(0);
  const own = /inet ([\d.]+)/.exec(await inside(target, "ip address show eth0"))?.[1] ?? "";
  await expect.poll(() => countAfterSending([own])).toBeGreaterThan(0);
});

test("a container cannot escape its egress rules by a shared address, or by a network of --allow-address", async () => {
  const { netns, floating, ipv4 } = box("job1");
  const pings = async (from: string) =>
    (await run("ping", ["-c1", "-W1", "-I", from, box("web2").ipv4], { netns, acceptStatus: [0, 1] })).status === 0;
  const egress = (app: string, rule: object) =>
    networkPolicy("n0", `egress-${app}`, {
      podSelector: { matchLabels: { app } },
      policyTypes: ["Egress"],
      egress: [rule],
    });
  await replacePolicies([egress("a", { ports: [{ port: 81 }] }), egress("b", {})]);
  expect(await pings(floating[0] ?? "")).toBe(true);
  await lab.ok(
    "h1",
    "weave",
    "attach",
    "--allow-address",
    floating[0] ?? "",
    "--allow-address",
    "192.168.77.0/24",
    "web1",
  );
  expect([await pings(floating[0] ?? ""), await pings(ipv4)]).toEqual([false, true]);
  expect((await lab.exec("h1", "weave", "policy", "explain", floating[0] ?? "", "web2:81")).status).toBe(1);
  expect(await status("h1")).toMatch(/different policies share it.*web1 cannot use a whole network/s);

  const count =
    "add table inet t; add chain inet t t { type filter hook prerouting priority 0; }; add rule inet t t udp dport 5300 counter";
  await run("nft", [count], { netns });
  const send = `import socket; s = socket.socket(type=socket.SOCK_DGRAM); s.bind(("192.168.77.1", 0)); s.sendto(b"", ("${ipv4}", 5300))`;
  const countAfterSending = async () => {
    await run("sh", ["-ec", `ip address replace 192.168.77.1/32 dev lo; python3 -c '${send}'`], {
      netns: box("web1").netns,
    });
    return Number(/packets (\d+)/.exec((await run("nft", ["list table inet t"], { netns })).stdout)?.[1]);
  };
  expect(await countAfterSending()).toBe(0);
  await replacePolicies([]);
  await expect.poll(countAfterSending, { timeout: 20_000 }).toBeGreaterThan(0);
});

test("policy ls, policy explain and trace say that a network of Docker's own stays outside", async () => {
  await replacePolicies(jail);
  await docker("h1", "network create own");
  await docker("h1", `run -d --network own --name both --label weave.namespace=n0 ${busyboxImage} sleep 1000`);
  await docker("h1", "network connect weave both");
  const note = "n0/both is also on its runtime's own network own, which stays outside all policies";
  const says = async (host: string, line: string) => (await lab.exec(host, "weave", ...line.split(" "))).stdout;
  await expect.poll(() => says("h2", `policy explain both ${internet}:81`), { timeout: 20_000 }).toContain(note);
  const verdict = await lab.client("h2").call("GET /v1/policy/verdict", { from: "both", to: internet, port: 81 });
  expect(verdict).toMatchObject({ allowed: true, exempt: "own-network", from: { ownNetworks: ["own"] } });
  const [list, explained, traced] = await Promise.all(
    ["policy ls", "policy explain both web2:81", `trace both ${internet}:81`].map((line) => says("h1", line)),
  );
  expect(explained).toContain("may not connect");
  expect(traced).toContain(": reachable");
  for (const text of [list, explained, traced]) expect(text).toContain(note);
});

test("flows keep the names and verdicts of containers that ended at once, and whose addresses others got", async () => {
  const brief = (host: string, name: string, app: string, flags: string, script: string) => {
    const words = `run --rm --network weave --name ${name} -l weave.namespace=brief -l app=${app} ${flags} ${busyboxImage}`;
    return lab.exec(host, dockerClient, ...words.split(" "), "sh", "-c", script);
  };
  const ingress = [{ from: [{ podSelector: { matchLabels: { app: "worker" } } }] }];
  await replacePolicies([networkPolicy("brief", "workers", { ingress })]);
  const [client, server] = ["10.32.8.1", "10.32.8.2"];
  for (const round of [1, 2]) {
    const serving = brief("h2", `once${round}`, "db", `--ip ${server}`, "echo PONG | nc -l -p 6379");
    await until(async () => (await lab.ok("h1", "weave", "dns", "ls")).includes(`once${round}`), {
      what: "the server",
    });
    // Docker gives a container its name before it starts its program.
    const sockets = async () => (await lab.exec("h2", dockerClient, "exec", `once${round}`, "netstat", "-ltn")).stdout;
    await expect.poll(sockets, { timeout: 30_000 }).toContain(":6379");
    if (round === 2)
      expect((await brief("h1", "intruder", "other", `--ip ${client}`, `nc -w2 ${server} 6379`)).stdout).toBe("");
    const asked = await brief("h1", `worker${round}`, "worker", `--ip ${client}`, `nc ${server} 6379`);
    expect(asked.stdout, `round ${round}: ${asked.stderr}`).toBe("PONG\n");
    await serving;
  }
  await replacePolicies([]);
  for (const host of hosts) {
    const { flows } = await lab.client(host).call("GET /v1/flows");
    const rows = flows
      .filter(({ port }) => port === 6379)
      .map(({ from, to, verdict, policies }) => `${from.name} ${to.name} ${verdict} ${policies.join()}`);
    // The server's host really drops a worker's first packet if that arrives before its labels.
    expect(rows.filter((row) => host === "h1" || !/^worker.* denied/.test(row)).toSorted(), host).toEqual([
      "intruder once2 denied brief/workers",
      "worker1 once1 allowed brief/workers",
      "worker2 once2 allowed brief/workers",
    ]);
  }
});

test("docker-proxy takes no visitor past a policy when Docker's rules are gone", async () => {
  // It admits the host, and so the proxy.
  const ingress = [{ from: [{ ipBlock: { cidr: "0.0.0.0/0" } }] }];
  await replacePolicies(["n0", "n1"].map((namespace) => networkPolicy(namespace, "open", { ingress })));
  const visits = questions.filter(({ kind, from }) => kind === "a published port" && from === internet);
  expect(new Set(await answersTo(prober, visits, () => true))).toEqual(new Set([true]));
  for (const host of hosts) await lab.ok(host, "iptables", "--table=nat", "--flush", "PREROUTING");
  expect(new Set(await answersTo(prober, visits, () => false))).toEqual(new Set([false]));
  await expect.poll(() => status("h1"), { timeout: 20_000 }).toContain("Restart Docker");
});
