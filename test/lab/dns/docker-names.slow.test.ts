/** Names of Docker's containers as their neighbours find them, without `--dns`. h1 runs Docker 28, and h2 an older release. */
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { containerLab, soon } from "../support/container-lab.ts";
import { dockerClient } from "../support/runtimes/docker-host.ts";
import { slownessNow } from "../support/slowness.ts";

const lab = containerLab({ hosts: 2, containers: 0 });
const { sh, warnings } = lab;
const hosts = ["h1", "h2"] as const;
/** The response of the hosts' name server for every name. */
const outside = "192.0.2.80";
/** A container of h2 on `weave`. */
let far: string;

const addressOf = (host: string, name: string, network: string) =>
  sh(host, `docker inspect -f {{.NetworkSettings.Networks.${network}.IPAddress}} ${name}`);
const start = (host: string, name: string, network: string, flags = "") =>
  sh(host, `docker run -d --name ${name} --network ${network} ${flags} busybox`).then(() =>
    addressOf(host, name, network),
  );
const lookUps = (names: readonly string[]) =>
  names.map((name) => `echo $(nslookup -type=a ${name} | sed -n "3,\\$s/^Address: //p" | sort).`).join("; ");
const answersIn = (printed: string) => printed.split("\n").map((line) => line.slice(0, -1));
const finds = (host: string, client: string, ...names: string[]) =>
  sh(host, `docker exec ${client} sh -c '${lookUps(names)}'`).then(answersIn);
/** In a new container, so that the first query counts. */
const findsAtOnce = (flags: string, ...names: string[]) =>
  sh("h1", `docker run --rm ${flags} busybox sh -c '${lookUps(names)}'`).then(answersIn);
/** The words that run a program of the host in a container's network. */
const entering = (name: string) => `nsenter -n -t $(docker inspect -f {{.State.Pid}} ${name})`;

beforeAll(async () => {
  await lab.startNameServer("h2", "10.99.0.2", outside);
  const started = hosts.map(async (host) => {
    await lab.startDocker(host, { nameServer: "10.99.0.2", ...(host === "h1" && { release: 28 }) });
    await sh(host, "docker network create -d weave --ipam-driver weave back; docker network create private");
    await start(host, `client-${host}`, "weave");
  });
  await Promise.all(started);
  far = await start("h2", "far", "weave", "--network-alias=db");
});

test("every name that Docker gives a container is found from another host, and only on its network", async () => {
  const address = await start("h2", "chat", "back", "--network-alias=xmpp.meet.jitsi --hostname=rabbit1");
  await soon(() => lab.known("h1", "rabbit1")).toBe(address);
  const names = ["chat", "xmpp.meet.jitsi", "rabbit1", "chat.back"];
  expect(await findsAtOnce("--network back", ...names, "meet.jitsi", "far")).toEqual([
    ...names.map(() => address),
    outside,
    outside,
  ]);
  expect(await finds("h1", "client-h1", ...names)).toEqual(names.map(() => outside));
  expect(await sh("h1", "nft list chains")).not.toContain("docker_dns.");
});

test("the redirection takes a query from the source port of an earlier one for an outside name", async () => {
  const ask = (name: string) => sh("h2", `${entering("client-h2")} dig +short -b 0.0.0.0#5300 @10.99.0.2 ${name}`);
  expect([await ask("example.org"), await ask("far")]).toEqual([outside, far]);
});

test("a container on several networks finds the names of all, and first those of Docker's own", async () => {
  const local = await start("h1", "local", "private", "--network-alias=db");
  const flags = "--network weave --network back --network private";
  expect(await findsAtOnce(flags, "db", "local", "far", "chat")).toEqual([
    local,
    local,
    far,
    await addressOf("h2", "chat", "back"),
  ]);
  await sh("h1", "docker network connect private client-h1");
  await soon(() => finds("h1", "client-h1", "db")).toEqual([local]);
  await sh("h1", "docker stop -t 0 local");
  expect(await findsAtOnce(flags, "db", "db.weave.internal", "db.weave")).toEqual(["", "", far]);
  expect(await finds("h1", "client-h1", "db")).toEqual([""]);
  await sh("h1", "docker rm local");
  await soon(() => finds("h1", "client-h1", "db")).toEqual([far]);
});

test("before Docker 28, a stopped container of Docker's own network keeps its name from the first query on", async () => {
  await sh("h2", "docker create --name local --network private --network-alias client-h1 busybox");
  await sh(
    "h2",
    `docker create --name early --network weave --dns 169.254.67.83 busybox sh -c '${lookUps(["client-h1", "far"])}'`,
  );
  expect(answersIn(await sh("h2", "docker network connect private early; docker start --attach early"))).toEqual([
    "",
    far,
  ]);
  await sh("h2", "docker rm local early");
});

test("names and multicast follow the networks' priority and name, and not the order of Docker's calls", async () => {
  await sh("h1", "docker network create -d weave --ipam-driver weave front");
  const [back, front] = await Promise.all(
    ["back", "front"].map((one) => start("h1", `db-${one}`, one, "--network-alias=db")),
  );
  const dbs = { weave: far, back, front };
  const script = `${lookUps(["db"])}; ip route get 239.1.1.1 | grep -o "src [0-9.]*"`;
  const expected = async (network: keyof typeof dbs) =>
    `${dbs[network]}.\nsrc ${await addressOf("h1", "ordered", network)}`;
  const flags = "--network weave --network name=front,gw-priority=1 --network back";
  await sh("h1", `docker run -d --name ordered ${flags} busybox sh -c '${script}; exec sleep 1000'`);
  await soon(() => sh("h1", "docker logs ordered")).toBe(await expected("front"));
  const steps = {
    "disconnect front": "back",
    "disconnect back": "weave",
    "connect front": "front",
    "connect back": "back",
  } as const;
  for (const [step, network] of Object.entries(steps)) {
    await sh("h1", `docker network ${step} ordered`);
    await soon(() => sh("h1", `docker exec ordered sh -c '${script}'`)).toBe(await expected(network));
  }
  await sh("h1", "docker rm -f ordered db-back db-front");
});

test.each(hosts)(
  "a stopped container on %s keeps its names from the default network, while it has them",
  async (host) => {
    await start("h1", `front-${host}`, "weave", "--network=back");
    for (const [step, ...wanted] of [
      ["start db", await start(host, "db", "back"), far],
      ["kill db", "", far],
      ["rename db far2", far, far],
      ["rename far2 db", "", far],
      ["network disconnect back db", far, far],
      ["create --name unstarted --network back --network-alias far busybox", far, ""],
      ["rm db unstarted", far, far],
    ]) {
      await sh(host, `docker ${step}`);
      await soon(() => finds("h1", `front-${host}`, "db", "far")).toEqual(wanted);
    }
  },
);

test("other names go where Docker sends them, and a container that publishes port 53 takes no query", async () => {
  await start("h1", "hole", "bridge", "-p 53:53/udp -p 53:53/tcp");
  expect(await sh("h1", `${entering("client-h1")} dig +short @169.254.67.83 far`)).toBe(far);
  // No server listens there.
  expect(await findsAtOnce("--network weave --dns 127.0.0.9", "example.org", "far")).toEqual(["", far]);
});

test("each query that the router passes to Docker's resolver leaves from a new port", async () => {
  const table = `table ip ports {
    set seen { type inet_service; flags dynamic; }
    chain out { type filter hook output priority -400; ip saddr 127.0.67.83 add @seen { udp sport }; }
  }`;
  const script = `nft "${table}"; dig +short @127.0.0.11 ${"example.org ".repeat(20)} | uniq; nft list table ip ports; nft delete table ip ports`;
  const printed = await sh("h1", `${entering("client-h1")} sh -c '${script}'`);
  expect(printed.split("\n")[0]).toBe(outside);
  expect(/elements = {([^}]*)}/.exec(printed)?.[1]?.split(",").length).toBeGreaterThan(15);
});

test.each(hosts)("a container on %s gets the setting for neighbours behind slow links", (host) =>
  soon(() => sh(host, `docker exec client-${host} cat /proc/sys/net/ipv4/neigh/eth0/mcast_resolicit`)).toBe("3"),
);

test("responses have the replicas of all hosts, and lose an unhealthy one within 2 seconds of Docker's event", async () => {
  const check = "--network-alias=web --health-cmd='test -e /well' --health-interval=300ms --health-retries=1";
  const both = await Promise.all(hosts.map((host) => start(host, `web-${host}`, "weave", check)));
  const answers = async () =>
    new Set([...(await finds("h1", "client-h1", "web")), ...(await finds("h2", "client-h2", "web"))]);
  // While neither is healthy, the response has both.
  for (const [host, ...wanted] of [
    ["", ...both],
    ["h2", both[1]],
    ["h1", ...both],
  ]) {
    if (host) await sh(host, `docker exec web-${host} touch /well`);
    await soon(answers).toEqual(new Set([wanted.map(String).toSorted().join(" ")]));
  }
  // Each line has the time in milliseconds before the query, and the response.
  const asking = "while :; do echo $(date +%s%3N) $(dig +short @127.0.0.11 web); sleep 0.1; done";
  const client = lab.start(
    "h2",
    "nsenter",
    "-n",
    "-t",
    await sh("h2", "docker inspect -f {{.State.Pid}} client-h2"),
    "sh",
    "-c",
    asking,
  );
  const events = lab.start(
    "h1",
    dockerClient,
    "events",
    `--since=${Date.now() / 1000}`,
    "--format={{.TimeNano}} {{.Action}}",
  );
  onTestFinished(() => client.stop().then(() => events.stop()));
  await client.printed("\n");
  await sh("h1", "docker exec web-h1 rm /well");
  await events.printed("health_status: unhealthy");
  const eventMs = Number(/(\d+) health_status: unhealthy/.exec(events.stdout())?.[1]) / 1e6;
  // A client may cache a response for its time to live, which is the other second.
  const limitMs = eventMs + 1_000 * (await slownessNow());
  const late = () =>
    [...client.stdout().matchAll(/^(\d+) (.*)\n/gm)].flatMap(([, at, answer]) => (Number(at) > limitMs ? answer : []));
  await soon(() => late().length).toBeGreaterThan(2);
  expect(new Set(late())).toEqual(new Set([both[1]]));
  for (const host of hosts) await sh(host, `docker rm -f web-${host}`);
});

test("without the router a container finds other names, and with it the mesh's again, and the warnings about --dns", async () => {
  await start("h2", "mail", "weave", "--label=weave.route=default");
  await start("h2", "advised", "weave", "--label=weave.route=default --dns=169.254.67.83");
  // As in docs/guides/share.md: a network that is connected after the start needs no --dns.
  await start("h2", "advised-later", "weave");
  await sh("h2", "docker network connect back advised-later");
  for (const host of hosts) await labKill(lab.name, host, "router");
  await soon(() => finds("h1", "client-h1", "example.org", "far")).toEqual([outside, outside]);
  await Promise.all(hosts.map((host) => labStart(lab.name, host)));
  await soon(() => finds("h1", "client-h1", "far")).toEqual([far]);
  for (const name of ["mail", "chat"])
    await soon(() => warnings("h2")).toMatch(new RegExp(`container ${name} .*--dns`));
  expect(await warnings("h2")).not.toContain("advised");
});

test("Docker's client finds another host's container through the discovery socket, even while the router restarts", async () => {
  const socket = "/run/weave/discovery/back/docker.sock";
  const discovered = (words: string) => sh("h1", `docker -H unix://${socket} ${words}`);
  await sh("h1", "weave discovery add back; weave discovery approve h2 back");
  const events = lab.start("h1", dockerClient, "-H", `unix://${socket}`, "events", "--since=1", "--filter=event=start");
  const address = await start(
    "h2",
    "site",
    "back",
    "--label=weave.share-labels=true --label=rule=a/b --env=KEY=secret",
  );
  await events.printed("name=site@h2");
  const inspection = await discovered("inspect site@h2");
  expect(JSON.parse(inspection)[0].NetworkSettings.Networks.back.IPAddress).toBe(address);
  expect(inspection).not.toContain("secret");
  await expect(discovered("stop site@h2")).rejects.toThrow("read-only");

  await labKill(lab.name, "h1", "router");
  const curl = lab.start("h1", "sh", "-c", `exec curl -sv --unix-socket ${socket} http://docker/containers/json 2>&1`);
  await curl.printed("GET /containers/json");
  await labStart(lab.name, "h1");
  await curl.printed('"/site@h2"');
  expect(await discovered(`ps --format '{{.Names}} {{.Label "rule"}}'`)).toBe("site@h2 a/b");
  await sh("h1", "weave discovery rm back");
});

test("only the router's socket can answer from the server's port in a container, and it closes with the container", async () => {
  const pid = await sh("h1", "docker inspect -f {{.State.Pid}} client-h1");
  const holder = lab.start("h1", "nsenter", "-n", "-t", pid, "sh", "-c", "echo $$; exec sleep 1000");
  await holder.printed("\n");
  const inside = (script: string) => lab.says("h1", `nsenter -n -t ${holder.stdout().trim()} ${script}`);
  const port = /:(\d+) .*"node-MainThread"/.exec(await inside("ss -lunp"))?.[1];
  // A raw socket stands for one that took the port.
  const answer = `import socket as s, struct, sys; raw = s.socket(s.AF_INET, s.SOCK_RAW, s.IPPROTO_UDP); raw.bind(("127.0.0.11", 0))
raw.sendto(struct.pack("!4H", int(sys.argv[1]), 9, 8, 0), ("127.0.0.1", 0))`;
  expect(await inside(`python3 -c '${answer}' 7`)).toBe("");
  expect(await inside(`python3 -c '${answer}' ${port}`)).toContain("Operation not permitted");
  await sh("h1", "docker rm -f client-h1");
  await soon(() => inside("sh -c 'ss -ltunp; nft list tables'")).not.toMatch(
    /"(node-MainThread|weave[^"]*)"|weave_dns/,
  );
});
