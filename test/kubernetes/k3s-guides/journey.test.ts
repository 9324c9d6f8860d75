/**
 * The main features together, on the Debian package with systemd, Docker and ufw. `server` is rented and runs k3s.
 * `cloud1` and `cloud2` share the private network of a second cloud, behind its 1:1 NAT. `house` is the admin, behind
 * two home routers. Each test builds on the ones before it, and after each disruption all earlier checks must hold
 * again without a command. The machines' logs stay in build/journey-logs.
 */
import { basename, join } from "node:path";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import type { MembersView } from "../../../api/members.ts";
import type { ServiceView } from "../../../api/services.ts";
import type { StatusView } from "../../../api/status.ts";
import { type Finding, isProblemFinding } from "../../../weave-cli/doctor/finding.ts";
import { buildNextPackage, type Release, releases } from "../../next-release/package.ts";
import { releasedPackage } from "../../package/built.ts";
import { nameServer, repository } from "../../package/first-day/internet.ts";
import { longBuild, root } from "../real-cluster/images.ts";
import { K3sWorld, minute, serverAddress, soon } from "./k3s-world.ts";

const k3s = new K3sWorld();
const { on, world } = k3s;
const hosts = ["server", "house", "cloud1", "cloud2"];
/** These hosts run the replicas of the service `pool`. Its client is on `cloud2`, which has not approved `cloud1`. */
const replicaHosts = ["cloud1", "house", "server"];
const long = { timeout: 20 * minute };

const meshFile = `version: 1
networks:
  back: {}
hosts:
  house: {}
  cloud1: {}
  cloud2: {}
  server:
    publish:
      - { ports: "8080:80", container: shop-site-1, host: house }`;

const composeFile = `name: shop
x-service: &service { restart: unless-stopped, dns: 169.254.67.83, stop_grace_period: 1s }
services:
  site: { <<: *service, image: nginx, networks: [weave, back] }
  worker: { <<: *service, image: redis, command: sleep inf, networks: [back] }
  db: { <<: *service, image: redis, networks: [back] }
networks:
  weave: { external: true }
  back: { name: back, driver: weave, ipam: { driver: weave } }`;

beforeAll(() => k3s.build(hosts), longBuild.timeoutMs);
afterAll(() => k3s.end(join(root, "build/journey-logs")), 10 * minute);

/** The address of `pool` when it was created. The client must be able to use it for the whole journey. */
let poolAddress = "";

let hasFailed = false;
beforeEach(({ skip, onTestFailed }) => {
  skip(hasFailed);
  onTestFailed(() => {
    hasFailed = true;
  });
});

/** Types lines of the form `host# command`, with the placeholders of the guides. */
function type(...lines: readonly string[]): Promise<void> {
  const steps = lines.map((line) => line.split("# ")).map(([host = "", command = ""]) => ({ host, command }));
  return k3s.reader.follow(steps);
}

const write = (host: string, file: string, text: string) => on(host, `cat >${file} <<'END'\n${text}\nEND`);
const install = (host: string) => on(host, `curl -fsSL ${repository}/releases/latest/download/install.sh | sh`);
const statusOf = async (host: string) => JSON.parse(await on(host, "weave status --json")) as StatusView;
const distinctLines = (text: string) => [...new Set(text.match(/.+/g))].toSorted();
const download = `wget -T 5 -qO- ${repository}/printer/`;
const callSite = "sh -c '(echo GET /; sleep 1) | nc -w 3 site.weave.internal 80'";

function expectOutput(host: string, line: string, text: string | RegExp): Promise<void> {
  return soon(async () => expect(await on(host, line), `${host}# ${line}`).toMatch(text), 3 * minute);
}

/** Tries only once, because a forbidden connection must never succeed. `reason` excludes other causes of a failure. */
async function expectRefusal(host: string, line: string, reason: string): Promise<void> {
  await expect(on(host, line)).rejects.toThrow(reason);
}

async function expectShopWorks(): Promise<void> {
  await expectOutput("cloud2", "docker exec shop-worker-1 timeout 5 redis-cli -h db ping", "PONG");
  await expectOutput("house", "docker exec shop-site-1 sh -c '(echo PING; sleep 1) | nc -w 3 db 6379'", "PONG");
}

async function expectPolicyHolds(): Promise<void> {
  await expectRefusal("cloud2", "docker exec shop-worker-1 wget -T 2 -qO- site", "timed out");
  await expectRefusal("cloud2", "docker run --rm --network back busybox wget -T 2 -qO- db:6379", "timed out");
}

async function expectJobIsLimited(host: string): Promise<void> {
  await expectOutput(host, `docker exec job ${download}`, "Printer ready");
  await expectRefusal(host, "docker exec job nslookup www.example.com", "NXDOMAIN");
  await expectRefusal(host, "docker exec job wget -T 2 -qO- 203.0.113.60:6783", "Connection refused");
  const newJob = "docker run --rm --network weave -l app=job -l weave.egress=downloads.example.net busybox";
  expect(await on(host, `${newJob} ${download}`)).toContain("Printer ready");
  await expectRefusal(host, `${newJob} wget -T 2 -qO- ${nameServer}`, "Connection refused");
}

/** Tries once by name and once by address. The exit status is 0 only if `wget` has run and failed both times. */
async function expectAgentCannotDownload(): Promise<void> {
  await on("cloud2", `docker exec agent sh -c '! ${download} && ! wget -T 2 -qO- ${nameServer}/printer/'`);
}

/** The label of `agent` says the opposite, so this holds only while the edits do. */
async function expectEditsHold(): Promise<void> {
  await expectOutput("cloud2", `docker exec agent ${download}`, "Printer ready");
  await expectRefusal("cloud2", "docker exec agent nslookup www.example.com", "NXDOMAIN");
}

/** Six requests in a row succeed, and reach the replicas on exactly these hosts. */
function expectPoolAnswers(from: readonly string[]): Promise<void> {
  const requests = `for i in 1 2 3 4 5 6; do wget -T 5 -qO- ${poolAddress}; done`;
  return soon(async () => {
    expect((await on("cloud2", "docker exec client nslookup -type=a pool")).split(/\s+/)).toContain(poolAddress);
    expect(distinctLines(await on("cloud2", `docker exec client sh -ec '${requests}'`))).toEqual(from);
  }, 3 * minute);
}

/** Docker's own client lists the replicas of exactly these hosts through the discovery socket. */
function expectDiscovered(from: readonly string[]): Promise<void> {
  const list = "docker -H unix:///run/weave/discovery/weave/docker.sock ps --format '{{.Names}}'";
  const names = from.map((host) => `replica@${host}`);
  return soon(async () => expect(distinctLines(await on("cloud2", list))).toEqual(names), 3 * minute);
}

async function expectPortIsPublished(): Promise<void> {
  const visit = () => world.internet.shell("internet", `curl -sS --noproxy '*' -m 3 ${serverAddress}:8080`);
  await soon(async () => expect(await visit()).toContain("nginx"), 3 * minute);
}

async function expectClusterWorks(): Promise<void> {
  await k3s.awaitHealthy(["server"]);
  await expectOutput("server", `kubectl exec api -- ${callSite}`, "nginx");
  const callService = "docker run --rm --network weave busybox wget -T 3 -qO- api.default.svc.cluster.local";
  await expectOutput("cloud1", callService, "hello from api");
}

async function expectEverything(): Promise<void> {
  await expectShopWorks();
  await expectPolicyHolds();
  await expectPortIsPublished();
  await expectClusterWorks();
  await expectRefusal("server", `kubectl exec other -- ${callSite}`, "timed out");
  for (const host of ["server", "cloud2"]) await expectJobIsLimited(host);
  await expectEditsHold();
  await expectPoolAnswers(replicaHosts);
  await expectDiscovered(["house", "server"]);
  for (const host of hosts) {
    await soon(async () => {
      const difference = JSON.parse(await on(host, "weave diff -f mesh.yaml --json"));
      expect(difference, host).toMatchObject({ changes: [], waiting: [] });
      const { stdout } = await world.computer(host).type("weave doctor --json");
      const problems = (JSON.parse(stdout).findings as Finding[]).filter(isProblemFinding);
      // A busy machine holds the router up, and it rightly warns of that.
      expect(
        problems.filter(({ what }) => !what.includes("router stalled")),
        host,
      ).toEqual([]);
    }, 3 * minute);
  }
}

async function addServer(): Promise<void> {
  await install("server");
  await on("server", "ufw allow 6783 && ufw allow in on weave to any port 10250 proto tcp && ufw allow 6443/tcp");
  await type(`house# weave invite --connect ${serverAddress}`, "server# weave join TOKEN");
}

/** Installs k3s on the server with a token of the admin, and starts two pods and a Service. */
async function addCluster(inviteFlags = ""): Promise<void> {
  const { token } = JSON.parse(await on("house", `weave invite --cluster k3s ${inviteFlags} --json`));
  await type(
    `server# weave cluster k3s --token ${token} ${serverAddress}`,
    "house# weave cluster approve server k3s",
    k3s.withOwnDownload("server# curl -sfL https://get.k3s.io | sh -"),
  );
  await k3s.awaitHealthy(["server"]);
  const serve = "sh -c 'echo hello from api >/tmp/index.html; exec httpd -f -h /tmp'";
  for (const name of ["api", "other"])
    await on("server", `kubectl run ${name} --image=busybox:1.37 -l app=${name} -- ${serve}`);
  await on("server", "kubectl expose pod api --port=80");
}

/** Starts a container that Docker restarts after a reboot. */
function start(host: string, name: string, flags: string, command = "sleep inf"): Promise<string> {
  const common = `--name ${name} -l app=${name} --network weave --restart unless-stopped --stop-timeout 1`;
  return on(host, `docker run -d ${common} ${flags} busybox ${command}`);
}

function startJob(host: string): Promise<string> {
  return start(host, "job", "-l weave.egress=downloads.example.net");
}

/** A replica answers with its host's name. */
function startReplica(host: string): Promise<string> {
  const serve = `sh -c 'echo ${host} >/tmp/index.html; exec httpd -f -h /tmp'`;
  return start(host, "replica", "-l weave.service=pool -l weave.share-labels=true", serve);
}

/** The host's router runs this release, and the admin knows its feature level. */
async function expectRelease(host: string, release: Release): Promise<void> {
  const { router } = await statusOf(host);
  await soon(async () => {
    const { members } = JSON.parse(await on("house", "weave host ls --json")) as MembersView;
    const featureLevel = members.find(({ id }) => id === router.id)?.featureLevel;
    expect({ version: router.version, featureLevel }, host).toEqual(releases[release]);
  }, minute);
}

test("a home and two clouds form a mesh, and apply one file", long, async () => {
  await Promise.all(["house", "cloud1", "cloud2"].map(install));
  await type("house# weave launch", "house# rm /var/lib/weave/recovery-phrase");
  await addServer();
  for (const host of ["cloud1", "cloud2"])
    await type("house# weave invite", `${host}# ufw allow 6783`, `${host}# weave join TOKEN`);
  for (const host of hosts) await write(host, "mesh.yaml", meshFile);
  await type(
    "house# weave apply -f mesh.yaml --trust server --trust cloud1 --trust cloud2",
    ...["server", "cloud1", "cloud2"].map((host) => `${host}# weave apply -f mesh.yaml`),
  );
});

test("Compose spans the sites, uses the cloud's private network, and has a published port", long, async () => {
  for (const [host, service] of Object.entries({ cloud1: "db", cloud2: "worker", house: "site" })) {
    await write(host, "compose.yaml", composeFile);
    await on(host, `docker compose up -d ${service}`);
  }
  await expectShopWorks();
  await expectPortIsPublished();
  const withTraffic = "docker exec shop-worker-1 redis-cli -h db -r 5 -i 0.2 ping && weave status";
  await expectOutput("cloud2", withTraffic, /^cloud1 .* direct .* 172\.31\.0\.10:6783/m);
});

test("k3s runs on the server, and pods and containers call each other", long, async () => {
  await addCluster();
  await expectClusterWorks();
});

test("a build job reaches only its site, also beside k3s", long, async () => {
  for (const host of ["server", "cloud2"]) {
    await startJob(host);
    await expectJobIsLimited(host);
  }
});

test("an allowlist is edited while its container runs", long, async () => {
  await start("cloud2", "agent", "-l weave.egress=www.example.com");
  await expectOutput("cloud2", "docker exec agent nslookup -type=a www.example.com", serverAddress);
  await expectAgentCannotDownload();
  await on("cloud2", "weave egress add agent downloads.example.net:80");
  expect(await on("cloud2", `docker exec agent ${download}`)).toContain("Printer ready");
  await on("cloud2", "weave egress rm agent downloads.example.net:80");
  await expectAgentCannotDownload();
  await on("cloud2", "weave egress add agent downloads.example.net:80 && weave egress rm agent www.example.com");
  await expectEditsHold();
});

test(
  "one service address leads to replicas at all sites, and discovery lists those of approved hosts",
  long,
  async () => {
    for (const host of replicaHosts) await startReplica(host);
    await start("cloud2", "client", "--dns 169.254.67.83");
    poolAddress = await soon(async () => {
      const { address } = JSON.parse(await on("cloud2", "weave service show pool --json")) as ServiceView;
      expect(address).toMatch(/^247\.67\./);
      return String(address);
    });
    await expectPoolAnswers(replicaHosts);
    await on("cloud2", "weave discovery add weave");
    await expectDiscovered([]);
    await on("cloud2", "weave discovery approve house weave && weave discovery approve server weave");
    await expectDiscovered(["house", "server"]);
  },
);

test("the suggested policies permit what was seen and refuse the rest, and go into the file", long, async () => {
  await type(
    "house# weave policy suggest shop >shop.yaml",
    "house# weave apply --dry-run -f shop.yaml",
    "house# weave apply -f shop.yaml",
  );
  const exported = await on("house", "weave export");
  expect(exported).toContain("suggested-db");
  for (const host of hosts) await write(host, "mesh.yaml", exported);
  await expectEverything();
});

test("the shop and its port move to the home's second uplink, and back", long, async () => {
  await world.internet.shell("home", "sysctl -qw net.ipv4.ip_forward=0");
  await expectShopWorks();
  await expectPortIsPublished();
  await expectClusterWorks();
  await expectPoolAnswers(replicaHosts);
  await expectOutput("house", "weave status", "eth0 dead, eth1 in use");
  await world.internet.shell("home", "sysctl -qw net.ipv4.ip_forward=1");
  await expectOutput("house", "weave status", "eth0 in use");
  await expectEverything();
});

test("all of it returns after a power cut of all machines", long, async () => {
  await world.powerCut();
  await expectEverything();
});

test("without the server the other hosts go on, also after a reboot", long, async () => {
  await world.remove("server");
  await expectShopWorks();
  await world.powerCut([world.computer("house")]);
  await expectShopWorks();
  await expectPolicyHolds();
  await expectJobIsLimited("cloud2");
  await expectPoolAnswers(["cloud1", "house"]);
  await expectDiscovered(["house"]);
});

test("a new server gets the port from the file, and a new cluster the old one's permissions", long, async () => {
  await world.add("server");
  await type("house# weave host rm server");
  await addServer();
  await write("server", "mesh.yaml", await on("house", "cat mesh.yaml"));
  await type("house# weave apply -f mesh.yaml --trust server", "server# weave apply -f mesh.yaml");
  await addCluster("--replace");
  await startJob("server");
  await startReplica("server");
  // The approval was for the old server's key.
  await expectPoolAnswers(replicaHosts);
  await expectDiscovered(["house"]);
  await on("cloud2", "weave discovery approve server weave");
  await expectEverything();
});

test("an upgrade to the next release keeps connections, the service and the record of flows", long, async () => {
  const next = basename(await buildNextPackage(join(world.packages, basename(releasedPackage))));
  // Only the stored record can name this container afterwards: the kernel's counters have just its address.
  await on("cloud1", `docker run --rm --name once --network weave busybox ${download}`);
  const queries = "while [ ! -e /tmp/stop ]; do echo PING; sleep 0.2; done; echo ECHO survived; sleep 3";
  await on("house", `docker exec -d shop-site-1 sh -c '(${queries}) | nc db 6379 >/tmp/replies'`);
  const requests = `until [ -e /tmp/stop ]; do wget -T 30 -qO- ${poolAddress} || echo failed; sleep 0.2; done`;
  await on("cloud2", `docker exec -d client sh -c '(${requests}; echo done) >/tmp/answers'`);
  for (const host of hosts) {
    await on(host, `apt-get install -y /packages/${next} && weave status --wait 60s`);
    await expectRelease(host, "next");
    await expectDiscovered(["house", "server"]);
  }
  await on("server", "weave cluster k3s");
  await expectOutput("house", "docker exec shop-site-1 sh -c ': >/tmp/stop; busybox cat /tmp/replies'", "survived");
  const stopRequests = "docker exec client sh -c ': >/tmp/stop; busybox cat /tmp/answers'";
  await expectOutput("cloud2", stopRequests, "done");
  expect(distinctLines(await on("cloud2", stopRequests))).toEqual([...replicaHosts, "done"].toSorted());
  expect(await on("cloud1", "weave flows --since 7d")).toMatch(/^once .*downloads.example.net/m);
  await expectEverything();
});

test("a downgrade of all hosts keeps the state that the next release has written", long, async () => {
  const downgrade = `apt-get install -y --allow-downgrades /packages/${releasedPackage}`;
  for (const host of hosts) {
    await on(host, `weave stop && ${downgrade} && weave launch && weave status --wait 60s`);
    await expectRelease(host, "current");
    await expectPoolAnswers(replicaHosts);
  }
  await on("server", "weave cluster k3s");
  expect(await on("cloud1", "weave flows --since 7d")).toMatch(/^once .*downloads.example.net/m);
  await expectEverything();
});
