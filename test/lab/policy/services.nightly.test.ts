/**
 * Policies, allowlists, approvals, routes and the diagnostic commands apply to the replica behind a service address.
 * h1 is the admin, and has the clients. The service `web` has replicas on h2 and h3. Each test builds on those before it.
 */
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { linkLocalAddress } from "../../../host/devices/bridge.ts";
import type { TraceResult } from "../../../weave-cli/trace/trace.ts";
import {
  type Box,
  clusterPolicy,
  containerLab,
  type Member,
  networkPolicy,
  selecting,
  soon,
} from "../support/container-lab.ts";
import { until } from "../support/mesh-lab.ts";
import { machine, siteAddressOf, siteOf } from "../support/topologies/site.ts";
import { expectOnlyPorts, streamsProgram, streamsTo } from "../support/traffic/streams.ts";

const lab = containerLab({ hosts: 3, containers: 0 });
const { sh, says, attempt } = lab;
const internet = "203.0.113.7";
const site = siteOf(lab, [internet]);
const serviceRange = "247.67.0.0/16";
const isServiceAddress = (address: string) => address.startsWith("247.67.");

let client: Box;
let web: string;
let blue: Box;
let green: Box;

/** The DNS name of each container, by the name of its namespace, which is what commands print. */
const dnsNames = new Map<string, string>();
const withDnsNames = (text: string) => text.replace(/wt-host-[\w-]+/g, (name) => dnsNames.get(name) ?? name);
/** Runs a `weave` command, and returns its status and both outputs. */
async function weave(host: string, words: string) {
  const { status, stdout, stderr } = await attempt(host, `weave ${words}`);
  return { status, output: withDnsNames(stdout + stderr) };
}
const outputOf = async (words: string, host = "h1") => (await weave(host, words)).output;

async function attach(host: string, name: string, flags: string): Promise<Box> {
  const box = await lab.attach(host, `--name ${name} ${flags}`);
  dnsNames.set(box.name, name);
  return box;
}

/** Starts a container whose page at port 80 is its name. */
async function serve(host: string, name: string, flags: string): Promise<Box> {
  const box = await attach(host, name, flags);
  await lab.file(`${name}/index.html`, name);
  lab.start(box, "busybox", "httpd", "-f", "-h", `${lab.directory}/${name}`);
  const isServing = async () => (await says(box, "ss -Htln")).includes(":80 ");
  await until(isServing, { what: `the server of ${name}` });
  return box;
}
const replica = (host: string, name: string) =>
  serve(host, name, `--service web --label app=web --label colour=${name}`);
const resolve = async (from: Member, name: string) =>
  (await sh(from, `dig +short @${linkLocalAddress} ${name}.weave.internal`)).split("\n").toSorted().join();

/** A script that makes six connections at once, which is at least two for each replica. A failure prints `-`. */
const requests = (address: string) =>
  `for i in 1 2 3 4 5 6; do echo $(curl -s --noproxy "*" --connect-timeout 2 ${address} || echo -) & done; wait`;
const distinct = (output: string) => [...new Set(output.split("\n"))].toSorted().join();
const answers = async (from: Member, address: string) => distinct(await sh(from, requests(address)));
/** The same from the Docker container `job`. */
const answersInJob = async (address: string) =>
  distinct(await sh("h1", `docker exec job chroot /host sh -c '${requests(address)}'`));

/** Applies policies for the rest of the test. */
async function applyForTest(
  ...manifests: { metadata: { name: string | undefined; namespace?: string | undefined } }[]
) {
  await lab.apply(...manifests);
  await lab.settled();
  onTestFinished(async () => {
    for (const { namespace, name } of manifests.map(({ metadata }) => metadata))
      await sh("h1", `weave policy rm ${namespace === undefined ? name : `${namespace}/${name}`}`);
    await lab.settled();
  });
}

/** Returns the exit status, and the target and cause of each result. */
async function traced(words: string) {
  const { status, output } = await weave("h1", `trace --json ${words}`);
  const results: TraceResult[] = JSON.parse(output);
  const [service, ...replicas] = results.map(({ to, verdict, reason }) => `${to} ${reason ?? verdict}`);
  return [status, service, ...replicas.toSorted()];
}

beforeAll(async () => {
  [client, blue, green] = await Promise.all([
    attach("h1", "client", "--label app=client"),
    replica("h2", "blue"),
    replica("h3", "green"),
    lab.startDocker("h1"),
  ]);
  await lab.settled();
  for (const { address } of [blue, green]) await lab.reaches(client, address);
  web = await resolve(client, "web");
  expect(isServiceAddress(web), web).toBe(true);
  expect(await answers(client, web)).toBe("blue,green");
});

// This is h1's first policy, so h1 has tracked none of the connections. No policy selects the server, whose host therefore resets nothing.
test("a client's first policy resets its forbidden connections to a service, and keeps the others", async () => {
  const feed = await lab.attach("h2", "--service feed --label app=feed");
  const server = lab.start(feed, ...streamsProgram, "serve", "81", "82");
  await server.printed("listening");
  await lab.settled();
  const receiver = lab.start(
    client,
    ...streamsProgram,
    "receive",
    ...streamsTo([await resolve(client, "feed")], [81, 82]),
  );
  await expectOnlyPorts([receiver], [81, 82]);
  const egress = [{ to: [selecting("feed")], ports: [{ port: 81 }, { port: 81, protocol: "UDP" }] }];
  await applyForTest(networkPolicy("default/client", { ...selecting("client"), policyTypes: ["Egress"], egress }));
  await expectOnlyPorts([receiver], [81]);
  await server.printed("reset 82");
  expect(await answers(client, web)).toBe("-");
  await Promise.all([receiver.stop(), server.stop()]);
});

test("a replica's refusal reaches the client's socket", async () => {
  const script = `
import socket
for kind in socket.SOCK_STREAM, socket.SOCK_DGRAM:
    client = socket.socket(type=kind)
    client.settimeout(5)
    try: client.connect(("${web}", 9)); client.send(b"."); client.recv(1)
    except OSError as error: print(type(error).__name__)`;
  expect(await sh(client, `python3 -c '${script}'`)).toBe("ConnectionRefusedError\nConnectionRefusedError");
});

test("flows name the service and its replicas, and the suggested policies keep the connections working", async () => {
  await soon(() => outputOf("flows web")).toMatch(/client +blue \(service web\) +tcp\/80/);
  expect(await outputOf("flows web")).not.toMatch(/247\.67|feed/);
  await soon(() => outputOf("flows --all-hosts web")).toMatch(/client \(h1\) +green \(h3, service web\) +tcp\/80 +yes/);
  const file = `${lab.directory}/suggested.yaml`;
  const suggested = await sh("h1", `weave policy suggest | tee ${file}`);
  expect(suggested).not.toContain("247.67");
  await sh("h1", `weave apply -f ${file}`);
  await lab.settled();
  expect([await answers(client, web), await answers(blue, green.address)]).toEqual(["blue,green", "-"]);
  const { policies } = await lab.client("h1").call("GET /v1/policy");
  for (const { namespace, name } of policies) await sh("h1", `weave policy rm ${namespace}/${name}`);
  await lab.settled();
});

test("trace and explain examine every replica, by the service's name or address", async () => {
  for (const target of ["web", web])
    expect(await traced(`client ${target}:80`)).toEqual([
      0,
      `${target} reachable`,
      "blue reachable",
      "green reachable",
    ]);
  expect(await traced("client web")).toEqual([0, "web reachable", "blue reachable", "green reachable"]);
  expect(await traced("client web:79")).toEqual([1, "web replica", "blue port_closed", "green port_closed"]);
  expect(await outputOf(`policy explain ${client.name} web:80`)).toContain("to all 2 replicas of service web");
  // The tests of trace are not flows, although the host sees a replica's address in place of the one that was dialled.
  const tracer = await attach("h1", "tracer", "--label app=tracer");
  await lab.settled();
  await sh("h1", "weave trace tracer web:80");
  expect(await outputOf(`flows ${tracer.name}`)).toContain("no connections");
});

test("a policy that denies one replica fails its share of the connections, and trace and explain say which", async () => {
  await applyForTest(networkPolicy("default/green", selecting("green", "colour")));
  expect(await answers(client, web)).toBe("-,blue");
  expect(await traced("client web:80")).toEqual([1, "web replica", "blue reachable", "green policy_ingress"]);
  expect(await outputOf("trace client web:80")).toContain("connections to 1 of 2 replicas failed: green");
  for (const target of ["web:80", `${web}:80`, "web"]) {
    const { status, output } = await weave("h1", `policy explain ${client.address} ${target}`);
    expect([status, output.split("\n")[0]]).toEqual([1, expect.stringMatching(/to 1 of 2 replicas .* denied: green$/)]);
    expect(output).toContain("isolated by default/green");
  }
});

test("a policy or an allowlist with addresses of the service range is refused", async () => {
  const toBlock = (ipBlock: object) =>
    networkPolicy("default/range", {
      ...selecting("client"),
      policyTypes: ["Egress"],
      egress: [{ to: [{ ipBlock }] }],
    });
  for (const manifest of [
    toBlock({ cidr: `${web}/32` }),
    toBlock({ cidr: "0.0.0.0/0", except: [serviceRange] }),
    clusterPolicy("range", { egress: [{ action: "Deny", to: [{ networks: [serviceRange] }] }] }),
  ])
    await expect(lab.apply(manifest)).rejects.toThrow("Select the replicas by their labels");
  const labelled = `docker run --rm --network weave --label weave.egress=${serviceRange} busybox true`;
  await expect(sh("h1", labelled)).rejects.toThrow("Use the service name");
  // A wider block is valid, and opens no service.
  await applyForTest(toBlock({ cidr: "240.0.0.0/4" }));
  expect(await answers(client, web)).toBe("-");
});

test("weave.egress and domainNames permit a service's replicas, also later ones without a query, and no other", async () => {
  const other = await serve("h2", "other", "--service others");
  const label = "--label weave.egress=web:80,240.0.0.0/4";
  await sh("h1", `docker run -d --name job --network weave -v /:/host ${label} busybox sleep 999`);
  const egress = [
    { action: "Accept", to: [{ domainNames: ["web.weave.internal", "*.weave.internal"] }] },
    { action: "Deny", to: [{ networks: ["0.0.0.0/0"] }] },
  ];
  const byName = clusterPolicy("names", { subject: { pods: selecting("client") }, egress });
  const operations = [{ route: "POST /v1/policy/objects", request: { manifests: [byName] } }];
  const { denied, stillDenied } = await lab.client("h1").call("POST /v1/plan", { operations });
  expect([...denied, ...stillDenied].map(({ to }) => to.name)).not.toContain(blue.name);
  await applyForTest(byName, networkPolicy("default/web", { ...selecting("web"), ingress: [{}] }));
  const others = await resolve(client, "others");
  expect(await sh("h1", "docker exec job nslookup -type=a web")).toContain(web);
  const fromBoth = (address: string) => Promise.all([answers(client, address), answersInJob(address)]);
  expect(await fromBoth(web)).toEqual(["blue,green", "blue,green"]);
  expect([await fromBoth(others), await fromBoth(other.address)].flat()).toEqual(["-", "-", "-", "-"]);
  expect(await answers(blue, await resolve(blue, "others"))).toBe("other");

  const red = await replica("h2", "red");
  await lab.settled();
  expect(await fromBoth(web)).toEqual(["blue,green,red", "blue,green,red"]);
  // The replica's host resets the connections that it finds forbidden, so its verdict must be the same.
  expect(await outputOf(`policy explain ${client.name} web:80`, "h2")).toContain("to all 3 replicas");

  await sh("h2", `weave detach ${red.path}`);
  const { address } = await lab.attach("h2", "--name red", red);
  await lab.settled();
  expect([await fromBoth(address), await fromBoth(web)].flat()).toEqual(["-", "-", "blue,green", "blue,green"]);
});

test("a host cannot add a replica to a name that is approved for another, nor make that name a service", async () => {
  const db = await serve("h2", "db", "");
  await sh("h1", "weave dns approve h2 db; weave dns approve h2 web");
  await serve("h3", "impostor", "--service db");
  await lab.settled();
  expect([await resolve(client, "db"), await resolve(client, "web")]).toEqual([db.address, web]);
  expect(await answers(client, web)).toBe("blue");
  expect(await traced("client web:80")).toEqual([0, "web reachable", "blue reachable"]);
  await sh("h1", "weave dns revoke h2 db; weave dns revoke h2 web");
  await lab.settled();
  expect(await answers(client, await resolve(client, "db"))).toBe("db,impostor");
});

test("an exposed host gets the replicas' own addresses", async () => {
  await sh("h1", "weave expose");
  expect(await resolve("h1", "web")).toBe([blue.address, green.address].toSorted().join());
  expect(await traced("web:80")).toEqual([0, "web reachable", "blue reachable", "green reachable"]);
  expect(await traced(`${web}:80`)).toEqual([1, `${web} service_address`, "blue reachable", "green reachable"]);
});

test("a client of an exit gateway uses services, and sends no service address there", async () => {
  await site.connect("h2");
  await sh("h2", `ip route replace default via ${machine}; weave route add default`);
  expect(await says("h2", `weave route add ${serviceRange}`)).toContain("reserved");
  await sh("h1", "weave route approve h2 default");
  const routed = await lab.attach("h1", "--route default");
  await lab.settled();
  await soon(() => sh(routed, `curl -s --noproxy '*' -m 2 ${internet}`)).toBe(siteAddressOf("h2"));
  expect(await answers(routed, await resolve(routed, "web"))).toBe("blue,green");
  expect(await says(routed, "curl -sv --noproxy '*' -m 5 247.67.255.255")).toContain("refused");
});

test("a published port leaves a replica at its stop signal", async () => {
  const slowToStop = (name: string) =>
    `docker run -d --name ${name} --network weave --label weave.service=shop busybox sh -c 'trap : TERM; mkdir /www; echo ${name} > /www/index.html; httpd -h /www; while :; do sleep 1; done'`;
  await sh("h1", slowToStop("old"));
  await lab.settled();
  await site.connect("h1");
  await sh("h1", "weave publish add shop 8080:80 --masquerade; weave publish add shop 8081:80 --masquerade --may-move");
  await sh("h1", slowToStop("new"));
  await lab.settled();
  const pages = () => Promise.all([8080, 8081].map((port) => site.seenAs("site", `${siteAddressOf("h1")}:${port}`)));
  await soon(pages).toEqual(["old\n", "old\n"]);
  await sh("h1", "docker kill --signal TERM old");
  await soon(pages).toEqual(["new\n", "new\n"]);
  expect(await sh("h1", "docker exec new wget -qO- old")).toBe("old");
  expect(await says("h1", "weave trace job shop:80")).toContain("old is stopping");
});

test("doctor and trace find a client whose rules were flushed", async () => {
  expect(await says("h1", "weave doctor --json")).toContain("service rules are installed in");
  await sh(
    "h1",
    "nsenter --net=$(docker inspect -f {{.NetworkSettings.SandboxKey}} job) nft flush table weave_services",
  );
  expect(await answersInJob(web)).toBe("-");
  const { status, stdout } = await attempt("h1", "weave doctor");
  expect([status, stdout]).toEqual([1, expect.stringMatching(/weave_services table inside these containers: job\b/)]);
  expect(await traced("job web:80")).toEqual([1, "web service_address", "blue reachable", "green reachable"]);
  await sh("h1", "docker restart -t0 job");
  await lab.settled();
  expect(await answersInJob(web)).toBe("blue,green");
});

test("a confined host's service on a shared network takes no name of the client's other networks", async () => {
  const own = await serve("h2", "wiki", "");
  await sh("h1", "weave network add friends; weave host confine h3 friends");
  await lab.settled();
  await lab.attach("h1", "--network friends", client);
  await serve("h3", "friend", "--network friends --service web --service wiki --service game");
  await lab.settled();
  await soon(async () => answers(client, await resolve(client, "game"))).toBe("friend");
  expect([await resolve(client, "wiki"), await resolve(client, "web")]).toEqual([own.address, web]);
  expect(await answers(client, web)).toBe("blue");
  expect(await traced("client web:80")).toEqual([0, "web reachable", "blue reachable"]);
});
