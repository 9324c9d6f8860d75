/**
 * Policies judge all traffic of Docker's containers, and `weave policy explain` and the dry run agree with real packets. h1 runs
 * docker-proxy, and h2 does not. Both are in one LAN, whose router stands for the internet too.
 */
import { readFile } from "node:fs/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { PlannedConnectionView } from "../../../api/plan.ts";
import { seededRandom } from "../../../base/random.ts";
import { blocksOf } from "../../markdown.ts";
import { applicable } from "../../policy/applicable.ts";
import { drawObjects, type Place } from "../../policy/draw.ts";
import { withTiers } from "../../policy/draw-tiers.ts";
import type { Probe } from "../../policy/judge.ts";
import { clusterPolicy, containerLab, isFull, networkPolicy, selecting, soon } from "../support/container-lab.ts";
import { netnsOf } from "../support/datapath/fast-path-lab.ts";
import { answersTo, type PolicyProber, startProber } from "../support/policy/policy-prober.ts";
import { outcomesOn } from "../support/policy/verdicts.ts";
import { dockerRelease, egressAddressOf } from "../support/runtimes/docker-host.ts";
import { machine, siteAddressOf, siteOf } from "../support/topologies/site.ts";
import { expectOnlyPorts, streamsProgram, streamsTo } from "../support/traffic/streams.ts";

const lab = containerLab({ hosts: 2, ipv6: true, containers: 0 });
const { sh, says } = lab;
const internet = "203.0.113.9";
const site = siteOf(lab, [internet]);
const hosts = ["h1", "h2"] as const;
const rounds = isFull ? 40 : 4;
const tcpAndUdp = (port: number) => [{ protocol: "TCP", port } as const, { protocol: "UDP", port: port + 1 } as const];
const [services, published] = [tcpAndUdp(81), tcpAndUdp(8_080)];
const publishing = "-p 8080:81 -p 8081:82/udp -p 127.0.0.1:65534:83 -p 9001-9002:91-92 -p 9001-9002:91-92/udp";

interface Box {
  readonly host: string;
  readonly name: string;
  readonly netns: string;
  readonly ipv4: string;
  readonly ipv6: string;
  readonly egressAddress: string;
  readonly floating: readonly string[];
}

/** `asked`: the host that gives the verdict, and the client's address as a user would give it there. */
interface Query extends Probe {
  readonly kind: string;
  readonly asked: readonly [host: string, from: string];
}

const boxes: Box[] = [];
let queries: readonly Query[];
let prober: PolicyProber;
let applied: readonly string[] = [];

const box = (name: string) => boxes.find((one) => one.name === name) as Box;
/** Runs a script of the machine's programs in the container's network. */
const inside = ({ host, netns }: Pick<Box, "host" | "netns">, script: string) =>
  lab.ok(host, "nsenter", `--net=${netns}`, "sh", "-ec", script);
const pings = (from: Box, words: string) => inside(from, `ping -c1 -W1 ${words}`).then(Boolean, () => false);
const status = (host: string) => says(host, "weave status");

async function startBox(host: string, name: string, flags: string, floating: readonly string[] = []): Promise<void> {
  const allowing = floating.map((one) => `-l weave.allow-address=${one}`).join(" ");
  await sh(host, `docker run -d --network weave --name ${name} ${flags} ${allowing} busybox`);
  const netns = `/proc/${await sh(host, `docker inspect -f {{.State.Pid}} ${name}`)}/ns/net`;
  const shown = await inside({ host, netns }, "ip -o address show scope global");
  const addressOf = (kind: string) => new RegExp(`${kind} ([^/]+)`).exec(shown)?.[1] ?? "";
  for (const address of floating) await inside({ host, netns }, `ip address add ${address}/32 dev eth0`);
  const [ipv4, ipv6] = [addressOf("eth0 +inet"), addressOf("eth0 +inet6")];
  const egressAddress = await sh(host, egressAddressOf(name));
  boxes.push({ host, name, netns, ipv4, ipv6, egressAddress, floating });
}

async function startHost(host: string, number: number): Promise<void> {
  await site.connect(host);
  await sh(host, `ip route add default via ${machine}`);
  const flags = [`--default-address-pool=base=172.2${number}.0.0/16,size=24`, `--userland-proxy=${host === "h1"}`];
  await lab.startDocker(host, { flags, nameServer: machine });
  await startBox(host, `web${number}`, `-l weave.namespace=n0 -l app=a -l tier=b ${publishing}`);
  await startBox(host, `job${number}`, `-l weave.namespace=n${number - 1} -l app=b --dns ${internet}`, [
    `10.32.9.${number}`,
  ]);
}

/** Every kind of connection that works without policies. */
function questionsOf(meshAddresses: Readonly<Record<string, string>>): readonly Query[] {
  const all: Query[] = [];
  type Some = readonly Pick<Probe, "protocol" | "port">[];
  const ask = (kind: string, from: string, to: string, asked: Query["asked"], some: Some = services) =>
    all.push(...some.map((service) => ({ kind, from, to, asked, ...service })));
  for (const { host, name, ipv4, ipv6, egressAddress, floating } of boxes) {
    const other = host === "h1" ? "h2" : "h1";
    const here = [host, ipv4] as const;
    for (const peer of boxes.filter((one) => one.name !== name)) {
      // Each host must give the whole answer by itself.
      for (const asked of hosts) ask("container", ipv4, peer.ipv4, [asked, ipv4]);
      ask("container by IPv6", ipv6, peer.ipv6, [other, ipv6]);
      for (const from of floating) ask("from a floating address", from, peer.ipv4, [other, from]);
      for (const to of peer.floating) ask("to a floating address", ipv4, to, here);
    }
    for (const from of hosts) ask("from a host", meshAddresses[from] ?? "", ipv4, [host, meshAddresses[from] ?? ""]);
    ask("its host", egressAddress, siteAddressOf(host), here);
    ask("the LAN", egressAddress, machine, here);
    ask("the internet", egressAddress, internet, [other, ipv4]);
    // docker-proxy answers a datagram from the address of Docker's bridge, whichever address it was for.
    ask("a port that its host publishes", egressAddress, siteAddressOf(host), here, published.slice(0, 1));
    ask("a port that its host publishes", egressAddress, egressAddress.replace(/\d+$/, "1"), here, published);
    ask("a port that another host publishes", egressAddress, siteAddressOf(other), here, published);
  }
  for (const [at, host] of hosts.entries()) {
    for (const from of [machine, internet, siteAddressOf(host)])
      ask("a published port", from, siteAddressOf(host), [host, from], published);
    const loopback = `127.0.0.${at + 1}`;
    ask("a port on loopback", loopback, "127.0.0.1", [host, loopback], [{ protocol: "TCP", port: 65_534 }]);
  }
  return all;
}

beforeAll(async () => {
  await Promise.all(hosts.map((host, at) => startHost(host, at + 1)));
  boxes.sort((a, b) => a.name.localeCompare(b.name));
  const meshAddresses = { h1: await lab.hostAddress("h1"), h2: await lab.hostAddress("h2") };
  queries = questionsOf(meshAddresses);
  const end = (netns: string, ...addresses: string[]) => ({ netns, addresses, ipv6: [] });
  const ends = [
    ...boxes.map((one) => end(one.netns, one.ipv4, one.ipv6, one.egressAddress, ...one.floating)),
    ...hosts.map((host, at) => end(netnsOf(lab, host), siteAddressOf(host), meshAddresses[host], `127.0.0.${at + 1}`)),
  ];
  prober = await startProber([...ends, end(site.netns(), machine, internet)], [81, 82, 83]);
});
afterAll(() => prober?.stop());

const jail = ["n0", "n1"].map((namespace) =>
  networkPolicy(`${namespace}/jail`, { policyTypes: ["Ingress", "Egress"] }),
);

/** The recorded connections that a plan reports as denied once these manifests are applied. */
async function deniedWith(manifests: readonly object[]): Promise<readonly PlannedConnectionView[]> {
  const operations = [{ route: "POST /v1/policy/objects", request: { manifests } }];
  const { denied, stillDenied, unknown } = await lab.client("h1").call("POST /v1/plan", { operations });
  expect(unknown).toEqual([]);
  return [...denied, ...stillDenied];
}

/**
 * Replaces all policies, which must have new names. They are in force on both hosts when it returns. Returns the connections that a
 * dry run of the second half refuses while the first half is in force.
 */
async function replacePolicies(manifests: readonly object[]): Promise<readonly PlannedConnectionView[]> {
  const admin = lab.client("h1");
  for (const [namespace = "", name = ""] of applied.map((id) => id.split("/")))
    await (namespace === ""
      ? admin.call("DELETE /v1/policy/cluster-policies/{name}", { name })
      : admin.call("DELETE /v1/policy/objects/{namespace}/{name}", { namespace, name }));
  const idsOf = (all: readonly { namespace: string; name: string }[]) =>
    all.map(({ namespace, name }) => `${namespace}/${name}`).toSorted();
  const half = Math.floor(manifests.length / 2);
  await admin.call("POST /v1/policy/objects", { manifests: manifests.slice(0, half) });
  const refused = await deniedWith(manifests.slice(half));
  applied = idsOf((await admin.call("POST /v1/policy/objects", { manifests: [...manifests] })).applied);
  await lab.settled();
  expect(idsOf((await lab.client("h2").call("GET /v1/policy")).policies)).toEqual(applied);
  return refused;
}

/** The connections that hosts record for a question: two where it passes docker-proxy, or leaves one host for another. Null: visitors. */
function recordedAs({
  kind,
  from,
  to,
  port,
}: Query): readonly (readonly [from: string | null, to: string, port: number])[] {
  if (!/publishe|loopback/.test(kind)) return [[from, to, port]];
  const client = boxes.find(({ egressAddress }) => egressAddress === from);
  const host = hosts.find((name, at) => to === siteAddressOf(name) || from === `127.0.0.${at + 1}`) ?? client?.host;
  const server = box(host === "h1" ? "web1" : "web2").egressAddress;
  const inner = port === 65_534 ? 83 : port - 7_999;
  const proxied = [server.replace(/\d+$/, "1"), server, inner] as const;
  if (kind === "a port on loopback") return [host === "h1" ? proxied : [null, server, inner]];
  if (client === undefined) return [[from === siteAddressOf(host ?? "") ? from : null, server, inner]];
  if (client.host !== host)
    return [
      [from, to, port],
      [null, server, inner],
    ];
  return host === "h1" ? [[from, to, port], proxied] : [[from, server, inner]];
}

/** Describes the questions on which the dry run and the packets disagree. */
function misjudged(refused: readonly PlannedConnectionView[], passed: readonly Query[]): readonly string[] {
  return queries.flatMap((query) => {
    const rows = recordedAs(query).flatMap(([from, to, port]) =>
      refused.filter(
        (row) =>
          row.from.address === from &&
          row.to.address === to &&
          row.port === port &&
          row.protocol === query.protocol.toLowerCase(),
      ),
    );
    const hasPassed = passed.includes(query);
    // The record does not have a visitor's address, so "some visitors" fits either outcome.
    if (rows.some(({ partly }) => partly) || hasPassed === (rows.length === 0)) return [];
    return `${query.kind}: ${query.from} to ${query.to}:${query.port}, passed: ${hasPassed}`;
  });
}

/** Returns the questions that packets passed. */
async function compare(what: string): Promise<readonly Query[]> {
  const allowed = new Set<Probe>();
  for (const [host, some] of Map.groupBy(queries, ({ asked }) => asked[0])) {
    const outcomes = await outcomesOn(
      lab,
      host,
      some.map((query) => ({ ...query, from: query.asked[1] })),
    );
    expect(
      outcomes.filter(({ verdict }) => verdict === "unknown"),
      what,
    ).toEqual([]);
    for (const [at, query] of some.entries()) if (outcomes[at]?.verdict === "allowed") allowed.add(query);
  }
  const answers = await answersTo(prober, queries, (probe) => allowed.has(probe));
  const wrong = queries.filter((one, at) => answers[at] !== allowed.has(one));
  expect(
    wrong.map((one) => `${one.kind}: ${one.from} to ${one.to}:${one.port}, allowed: ${allowed.has(one)}`),
    what,
  ).toEqual([]);
  return queries.filter((one) => allowed.has(one));
}

test("every kind of connection works without policies, and none where they allow nothing, also by link-local addresses", async () => {
  const gateway = `${/inet6 (fe80[^/]+)/.exec(await sh("h1", "ip address show docker_gwbridge"))?.[1]}%eth1`;
  await inside(box("web1"), "sysctl net.ipv6.conf.eth1.accept_dad=0 net.ipv6.conf.eth1.disable_ipv6=0");
  expect(await compare("no policies")).toHaveLength(queries.length);
  await soon(() => pings(box("web1"), gateway)).toBe(true);
  await soon(async () => misjudged(await deniedWith(jail), [])).toEqual([]);
  await replacePolicies(jail);
  expect([await compare("all denied"), await pings(box("web1"), gateway)]).toEqual([[], false]);
});

test("a container that may send nothing asks its resolver, and no other DNS server", async () => {
  const outside = { ...(await lab.newPod()), path: site.netns() };
  for (const address of [machine, internet]) await lab.startNameServer(outside, address, "192.0.2.99");
  const finds = (name: string, words: string) => inside(box(name), `dig +short +tries=1 +time=2 ${words} || true`);
  const cases = [
    ["web1", "127.0.0.11", true],
    ["job2", "127.0.0.11", true],
    ["web1", machine, dockerRelease < 28],
    ["web1", internet, false],
    ["job2", internet, true],
    ["job2", machine, false],
  ] as const;
  const found = await Promise.all(cases.map(([name, to]) => finds(name, `@${to} www.example.com`)));
  expect(found.map((text) => text.includes("192.0.2.99"))).toEqual(cases.map(([, , passes]) => passes));
  const first = `docker run --rm --network weave -l weave.namespace=n0 --dns ${internet} busybox nslookup -retry=1 -type=a a.example`;
  expect(await sh("h2", first), "the first DNS query").toContain("192.0.2.99");
  for (const to of ["127.0.0.11", "169.254.67.83"])
    expect(await finds("web1", `@${to} web2`)).toContain(box("web2").ipv4);
  for (const [from, to, passes] of [...cases.slice(2), ["web1", "169.254.67.83", true] as const]) {
    const [outcome] = await outcomesOn(lab, "h1", [{ from: box(from).ipv4, to, protocol: "UDP", port: 53 }]);
    expect(outcome?.verdict, `${from} to ${to}`).toBe(passes ? "allowed" : "denied");
  }
});

test("weave status prints a rule that opens a closed published port, and not to the mesh", async () => {
  const rules = await Promise.all(
    hosts.map(async (host) => /blocks published port .*n0\/jail: (.*)/.exec(await status(host))?.[1]),
  );
  const head = "apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: { name: jail, namespace: n0 }";
  const file = await lab.file(
    "open.yaml",
    `${head}\nspec: { policyTypes: [Ingress, Egress], ingress: [${rules.join(", ")}] }`,
  );
  await lab.ok("h1", "weave", "apply", "-f", file);
  await lab.settled();
  for (const host of hosts) await soon(() => status(host)).not.toContain("blocks published port");
  const isVisit = ({ kind, from }: Query) => kind === "a published port" || from === "127.0.0.1";
  expect((await compare("opened")).filter(({ from }) => from !== "127.0.0.2")).toEqual(queries.filter(isVisit));
});

test("weave policy explain and the dry run agree with real packets under random policies", {
  timeout: 200_000 + rounds * 20_000,
}, async () => {
  const outside = [machine, internet, "172.21.1.1", "172.22.1.2", ...hosts.map(siteAddressOf), "10.32.9.1"];
  const places = [...boxes.map(({ ipv4, ipv6 }): Place => [ipv4, ipv6]), ...outside.map((one): Place => [one, one])];
  const passed: Query[] = [];
  for (let round = 0; round < rounds; round++) {
    const random = seededRandom(round);
    const drawn = drawObjects(random, { namespaces: 2, pods: 0, policies: 4 }, places);
    // Containers' ports have no names.
    const numbered = JSON.stringify(round % 2 === 1 ? withTiers(random, drawn, places) : drawn)
      .replaceAll(/"port":"\w+"/g, '"port":9')
      .replaceAll(/"destinationNamedPort":"\w+"/g, '"tcp":{"destinationPort":{"number":9}}');
    const { namespaces, policies, clusterPolicies = [] } = JSON.parse(numbered) as typeof drawn;
    const manifests = [
      // Few drawn policies restrict egress.
      ...(round % 4 < 2 ? [] : [networkPolicy(`n0/egress-${round}`, { policyTypes: ["Egress"] })]),
      ...namespaces.map((metadata) => ({ apiVersion: "v1", kind: "Namespace", metadata })),
      ...policies.map(({ metadata, spec }) => networkPolicy(`${metadata.namespace}/${metadata.name}-${round}`, spec)),
      ...clusterPolicies
        .filter(({ spec }) => !spec.egress?.some(({ to }) => to.some(({ nodes }) => nodes)))
        .map(({ metadata, spec }) => clusterPolicy(`${metadata.name}-${round}`, spec)),
    ];
    const refused = await replacePolicies(applicable(manifests));
    const passedNow = await compare(`round ${round}`);
    // The first test has made each of these connections.
    expect(misjudged(refused, passedNow), `the dry run of round ${round}`).toEqual([]);
    passed.push(...passedNow);
  }
  for (const [kind, all] of Map.groupBy(queries, (one) => one.kind))
    expect([0, rounds * all.length], kind).not.toContain(passed.filter((one) => one.kind === kind).length);
});

test("the guide's policy for a proxy admits visitors, and lets it reach only its server and the internet", async () => {
  const guide = await readFile(new URL("../../../docs/guides/publish.md", import.meta.url), "utf8");
  const text = blocksOf(guide).find((block) => block.text.includes("NetworkPolicy"))?.text ?? "";
  const inLab = text
    .replace("name: proxy", "name: proxy, namespace: n0")
    .replace("app: proxy", "app: a, weave.host: h1");
  const file = await lab.file("proxy.yaml", inLab.replaceAll("home", "h2").replace(/port: (80|443)/g, "port: 81"));
  await replacePolicies([]);
  await lab.ok("h1", "weave", "apply", "-f", file);
  applied = ["n0/proxy"];
  const { ipv4, egressAddress } = box("web1");
  const cases = [
    [internet, siteAddressOf("h1"), 8_080, true],
    [ipv4, box("web2").ipv4, 81, true],
    [egressAddress, internet, 81, true],
    [box("web2").ipv4, ipv4, 81, false],
    [ipv4, box("job1").ipv4, 81, false],
    [egressAddress, machine, 81, false],
    [egressAddress, siteAddressOf("h1"), 81, false],
  ] as const;
  const probes = cases.map(([from, to, port]): Probe => ({ from, to, port, protocol: "TCP" }));
  expect(await answersTo(prober, probes, (probe) => probes.indexOf(probe) < 3)).toEqual(cases.map((one) => one[3]));
});

/** Runs `script` in `from`, and returns how many datagrams to port 5300 have arrived in `to` so far. */
async function arrivedAfter(from: Box, script: string, to: Box): Promise<number> {
  const counting = "table inet t { chain t { type filter hook prerouting priority 0; udp dport 5300 counter; }; }";
  await inside(to, `nft list table inet t || nft '${counting}'`);
  await inside(from, script);
  return Number(/packets (\d+)/.exec(await inside(to, "nft list table inet t"))?.[1]);
}

test("a policy ends the connections that it forbids also through a published port and through Docker's egress interface", async () => {
  await replacePolicies([networkPolicy("n0/open", { ingress: [{}] })]);
  const start = (netns: string, ...words: string[]) =>
    lab.start("h1", "nsenter", `--net=${netns}`, ...streamsProgram, ...words);
  const servers = [start(box("web1").netns, "serve", "91", "92"), start(site.netns(), "serve", "9001", "9002")];
  for (const server of servers) await server.printed("listening");
  const clients = [
    start(site.netns(), "receive", ...streamsTo([siteAddressOf("h1")], [9_001, 9_002])),
    start(box("job1").netns, "receive", ...streamsTo([machine], [9_001, 9_002])),
  ];
  await expectOnlyPorts(clients, [9_001, 9_002]);
  const only = (port: number) => [{ ports: [{ port }, { port, protocol: "UDP" }] }];
  await lab.apply(networkPolicy("n0/open", { ingress: only(91), egress: only(9_001) }));
  await expectOnlyPorts(clients, [9_001]);
  for (const program of [...clients, ...servers]) await program.stop();
});

test("a container gets no unicast for an address that it was not given", async () => {
  const [target, sender] = [box("web1"), box("job1")];
  const mac = /link\/ether (\S+)/.exec(await inside(target, "ip link show eth0"))?.[1];
  const send = (to: string) => `bash -c 'echo >/dev/udp/${to}/5300'`;
  await replacePolicies([]);
  for (const to of ["10.32.9.77", "fd77::1", target.egressAddress]) {
    const script = `ip route add ${to} dev eth0; ip neighbour add ${to} lladdr ${mac} dev eth0; ${send(to)}`;
    expect(await arrivedAfter(sender, script, target)).toBe(0);
  }
  await soon(() => arrivedAfter(sender, send(target.ipv4), target)).toBeGreaterThan(0);
});

test("a container cannot escape its egress rules by a shared address, or by a network of --allow-address", async () => {
  const [job, shared] = [box("job1"), "10.32.9.1"];
  const pingsFrom = (from: string) => pings(job, `-I ${from} ${box("web2").ipv4}`);
  const egress = (app: string, rule: object) =>
    networkPolicy(`n0/egress-${app}`, { ...selecting(app), policyTypes: ["Egress"], egress: [rule] });
  await replacePolicies([egress("a", { ports: [{ port: 81 }] }), egress("b", {})]);
  await soon(() => pingsFrom(shared)).toBe(true);
  await sh("h1", `weave attach --allow-address ${shared} --allow-address 192.168.77.0/24 web1`);
  expect([await pingsFrom(shared), await pingsFrom(job.ipv4)]).toEqual([false, true]);
  expect(await status("h1")).toMatch(/different policies share that address.*web1 cannot use an address range/s);

  const send = `import socket; s = socket.socket(type=socket.SOCK_DGRAM); s.bind(("192.168.77.1", 0)); s.sendto(b"", ("${job.ipv4}", 5300))`;
  const arrived = () =>
    arrivedAfter(box("web1"), `ip address replace 192.168.77.1/32 dev lo; python3 -c '${send}'`, job);
  expect(await arrived()).toBe(0);
  await replacePolicies([]);
  await soon(arrived).toBeGreaterThan(0);
});

test("policy ls, policy explain and trace say that a network of Docker's own stays outside", async () => {
  await replacePolicies(jail);
  await sh("h1", "docker network create own; docker run -d --network own --name both -l weave.namespace=n0 busybox");
  await sh("h1", "docker network connect weave both");
  const note = "n0/both is also on its runtime's own network own, which no policy covers";
  await soon(() => says("h2", `weave policy explain both ${internet}:81`)).toContain(note);
  for (const line of ["policy ls", `trace both ${internet}:81`])
    expect(await says("h1", `weave ${line}`)).toContain(note);
});

test("flows keep the names and verdicts of containers that ended at once, and whose addresses others got", async () => {
  const brief = (host: string, name: string, app: string, address: string, script: string) =>
    says(
      host,
      `docker run --rm --network weave --name ${name} -l weave.namespace=brief -l app=${app} --ip ${address} busybox sh -c '${script}'`,
    );
  await replacePolicies([networkPolicy("brief/workers", { ingress: [{ from: [selecting("worker")] }] })]);
  const [client, server] = ["10.32.8.1", "10.32.8.2"];
  for (const round of [1, 2]) {
    const serving = brief("h2", `once${round}`, "db", server, "echo PONG | nc -l -p 6379");
    await soon(() => lab.known("h1", `once${round}`)).toBe(server);
    // Docker gives a container its name before it starts its program.
    await soon(() => sh("h2", `docker exec once${round} netstat -ltn`)).toContain(":6379");
    if (round === 2)
      expect(await brief("h1", "intruder", "other", client, `nc -w2 ${server} 6379`)).toBe("nc: timed out\n");
    expect(await brief("h1", `worker${round}`, "worker", client, `nc ${server} 6379`)).toBe("PONG\n");
    await serving;
  }
  await replacePolicies([]);
  for (const host of hosts) {
    const ofClient = await lab.client(host).call("GET /v1/flows", { ends: [client] });
    const flows = ofClient.flows.filter(({ port }) => port === 6379);
    const rows = flows.map(({ from, to, verdict }) => `${from.name} ${to.name} ${verdict}`);
    // The server's host really drops a worker's first packet if that arrives before its labels.
    const evaluated = rows.filter((row) => host === "h1" || !/^worker.* denied/.test(row)).toSorted();
    expect(evaluated, `${host}: ${JSON.stringify(flows)}`).toEqual([
      "intruder once2 denied",
      "worker1 once1 allowed",
      "worker2 once2 allowed",
    ]);
  }
});

test("docker-proxy takes no visitor past a policy when Docker's rules are gone", async () => {
  // It admits the host, and so the proxy.
  const ingress = [{ from: [{ ipBlock: { cidr: "0.0.0.0/0" } }] }];
  await replacePolicies(["n0", "n1"].map((namespace) => networkPolicy(`${namespace}/open`, { ingress })));
  const visits = queries.filter(({ kind, from }) => kind === "a published port" && from === internet);
  expect(new Set(await answersTo(prober, visits, () => true))).toEqual(new Set([true]));
  for (const host of hosts) await lab.ok(host, "iptables", "--table=nat", "--flush", "PREROUTING");
  expect(new Set(await answersTo(prober, visits, () => false))).toEqual(new Set([false]));
  await soon(() => status("h1")).toContain("Restart Docker");
});
