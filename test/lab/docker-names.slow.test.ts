/** Names of Docker's containers as their neighbours find them, without `--dns`. h1 runs Docker 28, and h2 an older release. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { processesOf } from "../../weave-cli/lab/host-process.ts";
import { labStart } from "../../weave-cli/lab/power.ts";
import { hostNamed, readLab } from "../../weave-cli/lab/state.ts";
import { dockerClient, endContainers, startDocker } from "./docker-host.ts";
import { meshLab, until } from "./mesh-lab.ts";
import { busyboxImage, makeBusyboxImage } from "./podman-host.ts";

const lab = meshLab({ hosts: 2, containers: 0 });
const hosts = ["h1", "h2"] as const;
/** The answer of the hosts' name server for every name. */
const outside = "192.0.2.80";
const isFull = process.env["WEAVE_TEST_FULL"] === "1";
let folder: string;

const docker = async (host: string, words: string, ...more: string[]) =>
  (await lab.ok(host, dockerClient, ...words.split(" "), ...more)).trim();
/** Returns its address on the network. */
async function start(host: string, name: string, network: string, ...flags: string[]): Promise<string> {
  await docker(host, `run --detach --name ${name} --network ${network}`, ...flags, busyboxImage, "sleep", "1000");
  return docker(host, "inspect --format", `{{.NetworkSettings.Networks.${network}.IPAddress}}`, name);
}
const lookUps = (names: readonly string[]) =>
  names.map((name) => `echo $(nslookup -type=a ${name} | sed -n '3,$s/^Address: //p' | sort).`).join("; ");
const answersIn = (printed: string) => printed.split("\n").map((line) => line.slice(0, -1));
const finds = async (host: string, client: string, ...names: string[]) =>
  answersIn(await docker(host, `exec ${client} sh -c`, lookUps(names)));
/** In a new container, so that the first question counts. */
const findsAtOnce = async (flags: string, ...names: string[]) =>
  answersIn(await docker("h1", `run --rm ${flags} ${busyboxImage} sh -c`, lookUps(names)));
const isKnown = (host: string, name: string) =>
  until(
    async () =>
      (await lab.client(host).call("GET /v1/names")).names.some((one) => one.name === name && one.addresses.length > 0),
    {
      what: `${name} on ${host}`,
    },
  );
const warnings = async (host: string) => (await lab.client(host).call("GET /v1/status")).router.warnings.join("\n");

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "weave-docker-names-"));
  await makeBusyboxImage(folder);
  await writeFile(join(folder, "resolv.conf"), "nameserver 10.99.0.2\n");
  const dnsmasq = "dnsmasq --no-resolv --no-hosts --keep-in-foreground --bind-interfaces --pid-file --log-facility=-";
  const answering = `--listen-address=10.99.0.2 --address=/#/${outside}`;
  await lab.start("h2", "sh", "-c", `exec ${dnsmasq} ${answering} 2>&1`).printed("started");
  await Promise.all(
    hosts.map(async (host) => {
      await lab.ok(host, "mount", "--bind", join(folder, "resolv.conf"), "/etc/resolv.conf");
      await startDocker(lab, host, folder, host === "h1" ? { release: 28 } : {});
      await docker(host, "load --quiet --input", join(folder, "busybox.tar"));
      const hasNetwork = async () => (await lab.exec(host, dockerClient, "network", "inspect", "weave")).status === 0;
      await until(hasNetwork, { what: `the network of ${host}`, everyMs: 300 });
      await docker(host, "network create -d weave --ipam-driver weave back");
      await start(host, `client-${host}`, "weave");
    }),
  );
});

afterAll(async () => {
  await lab.lab("down");
  await endContainers(folder);
  await rm(folder, { recursive: true, force: true, maxRetries: 10, retryDelay: 300 });
});

test("every name that Docker gives a container is found from another host, and only on its network", async () => {
  const address = await start("h2", "chat", "back", "--network-alias=xmpp.meet.jitsi", "--hostname=rabbit1");
  const id = (await docker("h2", "inspect --format {{.Id}} chat")).slice(0, 12);
  await isKnown("h1", "rabbit1.weave.internal");
  const names = ["chat", "xmpp.meet.jitsi", "rabbit1", id, "chat.back"];
  expect(await findsAtOnce("--network back", ...names, "meet.jitsi", "client-h2")).toEqual([
    ...names.map(() => address),
    outside,
    outside,
  ]);
  expect(await finds("h1", "client-h1", ...names)).toEqual(names.map(() => outside));
  const reverse = await docker("h1", `run --rm --network back ${busyboxImage} nslookup ${address}`);
  expect(reverse.match(/(?<=name = ).*/g)).toEqual(["chat.weave.internal"]);
  expect(await warnings("h2")).toMatch(/the container chat .* older than release 28.*dns: 169\.254\.67\.83/);
  expect(await lab.ok("h1", "nft", "list", "tables")).not.toContain("weave_docker_dns");
});

test("the redirection takes a question from the source port of an earlier one for an outside name", async () => {
  const pid = await docker("h2", "inspect --format {{.State.Pid}} client-h2");
  const ask = async (name: string) =>
    (await lab.ok("h2", "nsenter", "-n", "-t", pid, "dig", "+short", "-b", "0.0.0.0#5300", "@10.99.0.2", name)).trim();
  await isKnown("h2", "client-h1.weave.internal");
  expect(await ask("example.org")).toBe(outside);
  expect(await ask("client-h1")).toMatch(/^10\./);
});

test("a container on several networks finds the names of all, and first those of Docker's own", async () => {
  await docker("h1", "network create private");
  const [local, far] = await Promise.all([
    start("h1", "local", "private", "--network-alias=db"),
    start("h2", "far", "weave", "--network-alias=db"),
  ]);
  await isKnown("h1", "db.weave.internal");
  const [chat] = await finds("h2", "chat", "chat");
  const flags = "--network weave --network back --network private";
  expect(await findsAtOnce(flags, "db", "local", "far", "chat")).toEqual([local, local, far, chat]);
  await docker("h1", "network connect private client-h1");
  await until(async () => (await finds("h1", "client-h1", "db"))[0] === local, { what: "the local db" });
  await docker("h1", "stop --time 0 local");
  expect(await findsAtOnce(flags, "db", "db.weave.internal", "db.weave")).toEqual(["", "", far]);
  expect(await finds("h1", "client-h1", "db")).toEqual([""]);
  await docker("h1", "rm --force local");
  await until(async () => (await finds("h1", "client-h1", "db"))[0] === far, { what: "the mesh's db" });
});

test("before Docker 28, a stopped container of Docker's own network keeps its name from the first question on", async () => {
  await isKnown("h2", "client-h1.weave.internal");
  await docker("h2", "network create private");
  await docker("h2", `create --name local --network private --network-alias client-h1 ${busyboxImage} true`);
  await docker(
    "h2",
    `create --name early --network weave --dns 169.254.67.83 ${busyboxImage} sh -c`,
    lookUps(["client-h1", "far"]),
  );
  await docker("h2", "network connect private early");
  expect(answersIn(await docker("h2", "start --attach early"))).toEqual(["", expect.stringMatching(/^10\./)]);
  await docker("h2", "rm local early");
});

test("names and multicast follow the networks' priority and name, and not the order of Docker's calls", async () => {
  await docker("h1", "network create -d weave --ipam-driver weave front");
  const [back, front] = await Promise.all(
    ["back", "front"].map((network) => start("h1", `db-${network}`, network, "--network-alias=db")),
  );
  const [far] = await finds("h2", "far", "far");
  const script = `${lookUps(["db"])}; ip route get 239.1.1.1 | grep -o 'src [0-9.]*'`;
  const expected = async (name: string, db: string | undefined, network: string) =>
    `${db}.\nsrc ${await docker("h1", "inspect --format", `{{.NetworkSettings.Networks.${network}.IPAddress}}`, name)}`;
  const flags = "--network weave --network name=front,gw-priority=1 --network back";
  await docker("h1", `run --detach --name ordered ${flags} ${busyboxImage} sh -c`, `${script}; exec sleep 1000`);
  await expect
    .poll(() => docker("h1", "logs ordered"), { timeout: 30_000 })
    .toBe(await expected("ordered", front, "front"));
  const from = (await expected("ordered", "", "weave")).split(" ")[1];
  const lookUp = (from?: string) =>
    lab.client("h2").call("POST /v1/names/lookup", { name: "db", from, networks: ["weave", "front", "back"] });
  await expect.poll(() => lookUp(from), { timeout: 30_000 }).toEqual({ addresses: [front] });
  expect(await lookUp()).toEqual({ addresses: [back] });
  for (const [step, db, network] of [
    ["disconnect front", back, "back"],
    ["disconnect back", far, "weave"],
    ["connect front", front, "front"],
    ["connect back", back, "back"],
  ] as const) {
    await docker("h1", `network ${step} ordered`);
    const wanted = await expected("ordered", db, network);
    await expect.poll(() => docker("h1", "exec ordered sh -c", script), { timeout: 30_000 }).toBe(wanted);
  }
  await docker("h1", "rm --force ordered db-back db-front");
});

test.each(hosts)(
  "a stopped container on %s keeps its names from the default network, while it has them",
  async (host) => {
    const [far] = await finds("h2", "far", "far");
    const leadsTo = (...wanted: (string | undefined)[]) =>
      expect.poll(() => finds("h1", `asker-${host}`, "db", "far"), { timeout: 45_000, interval: 300 }).toEqual(wanted);
    await start("h1", `asker-${host}`, "weave", "--network=back");
    await leadsTo(await start(host, "db", "back"), far);
    await docker(host, "kill db");
    await leadsTo("", far);
    expect(await lab.ok("h1", "weave", "dns", "ls")).toMatch(/^db +back +\(stopped\) +db /m);
    await docker(host, "rename db far2");
    await leadsTo(far, far);
    await docker(host, "rename far2 db");
    await leadsTo("", far);
    await docker(host, "network disconnect back db");
    await leadsTo(far, far);
    await docker(host, `create --name unstarted --network back --network-alias far ${busyboxImage}`);
    await leadsTo(far, "");
    await docker(host, "rm db unstarted");
    await leadsTo(far, far);
    await docker("h1", `rm --force asker-${host}`);
  },
);

test("other names go where Docker sends them: to the container's --dns, and nowhere from an internal network", async () => {
  await docker("h1", "network create -d weave --ipam-driver weave --internal inner");
  expect(await findsAtOnce("--network inner", "example.org")).toEqual([""]);
  // No server listens there.
  expect(await findsAtOnce("--network weave --dns 127.0.0.9", "example.org", "far")).toEqual([
    "",
    expect.stringMatching(/^10\./),
  ]);
});

test.each(hosts)("a container on %s gets the setting for neighbours behind slow links", async (host) => {
  const setting = () => docker(host, `exec client-${host} cat /proc/sys/net/ipv4/neigh/eth0/mcast_resolicit`);
  await expect.poll(setting, { timeout: 30_000 }).toBe("3");
});

test("answers have the replicas of all hosts, and lose an unhealthy one within 2 seconds of Docker's event", async () => {
  const check = ["--network-alias=web", "--health-cmd=test -e /well", "--health-interval=300ms", "--health-retries=1"];
  const [near = "", far = ""] = await Promise.all(hosts.map((host) => start(host, `web-${host}`, "weave", ...check)));
  const allFind = async (...addresses: string[]) => {
    const answers = await Promise.all(hosts.map((host) => finds(host, `client-${host}`, "web")));
    return answers.flat().every((answer) => answer === addresses.toSorted().join(" "));
  };
  await until(() => allFind(near, far), { what: "both, while neither is healthy" });
  await docker("h2", "exec web-h2 touch /well");
  await until(() => allFind(far), { what: "the one whose check has passed" });
  expect(await lab.ok("h2", "weave", "ps", "--all")).toMatch(
    /^web-h1 +h1 +weave +unhealthy +\d.*^web-h2 +h2 +weave +ok +\d/ms,
  );
  await docker("h1", "exec web-h1 touch /well");
  await until(() => allFind(near, far), { what: "both" });

  // Each line has the time in milliseconds before the question, and the answer.
  const asking = `while :; do echo $(date +%s%3N) $(dig +short @127.0.0.11 web); sleep 0.1; done`;
  const clients = await Promise.all(
    hosts.map(async (host) => {
      const pid = await docker(host, `inspect --format {{.State.Pid}} client-${host}`);
      const client = lab.start(host, "nsenter", "-n", "-t", pid, "sh", "-c", asking);
      onTestFinished(() => client.stop());
      await client.printed(` ${near}`);
      return client;
    }),
  );
  const since = (Date.now() / 1000).toFixed(3);
  const events = lab.start("h1", dockerClient, "events", "--since", since, "--format", "{{.TimeNano}} {{.Action}}");
  onTestFinished(() => events.stop());
  await docker("h1", "exec web-h1 rm /well");
  await events.printed("health_status: unhealthy");
  const eventMs = Number(/(\d+) health_status: unhealthy/.exec(events.stdout())?.[1]) / 1e6;
  // A client may keep an answer for its time to live, which is one second.
  for (const client of clients) {
    const late = () =>
      client
        .stdout()
        .split("\n")
        .slice(0, -1)
        .filter((line) => Number.parseInt(line, 10) > eventMs + 1_000);
    await until(async () => late().length >= 3, { what: "three more answers" });
    expect(new Set(late().map((line) => line.replace(/^\d+ /, "")))).toEqual(new Set([far]));
  }
});

test("a container publishes port 53, and the DNS server still answers", async () => {
  const address = await start("h1", "hole", "bridge", "-p", "53:53/udp", "-p", "53:53/tcp");
  expect(address).not.toBe("");
  const pid = await docker("h1", "inspect --format {{.State.Pid}} client-h1");
  expect(await lab.ok("h1", "nsenter", "-n", "-t", pid, "dig", "+short", "@169.254.67.83", "far")).toMatch(/^10\./);
});

test("without the router a container finds other names, and with it the mesh's again", async () => {
  const routers = async () => processesOf(hostNamed(await readLab(lab.name), "h1"), "router");
  for (const { pid } of await routers()) process.kill(pid, "SIGKILL");
  await until(async () => (await routers()).length === 0, { what: "the router's end" });
  await expect
    .poll(() => finds("h1", "client-h1", "example.org", "far"), { timeout: 30_000 })
    .toEqual([outside, outside]);
  await labStart(lab.name, "h1");
  await until(async () => (await finds("h1", "client-h1", "far"))[0]?.startsWith("10."), { what: "the mesh's name" });
});

test.runIf(isFull)("route approve --name warns if it takes the name of a running container", async () => {
  await start("h2", "game", "weave");
  await isKnown("h1", "game.weave.internal");
  const approve = ["route", "approve", "192.168.5.0/24", "h2", "--name", "game=192.168.5.50"];
  const warning = expect.stringContaining("no longer leads to the container game on h2");
  expect(await lab.exec("h1", "weave", ...approve)).toMatchObject({ status: 0, stderr: warning });
  expect(await lab.json("h1", ...approve)).toEqual({ changed: false, warnings: [warning] });
  await lab.ok("h1", "weave", "dns", "rm", "--name", "game");
  await lab.ok("h1", "weave", "route", "revoke", "192.168.5.0/24", "h2");
  await docker("h2", "rm --force game");
});

test.runIf(isFull)("before Docker 28, the warnings about --dns outlast a restart of the router", async () => {
  await start("h2", "mail", "weave", "--label=weave.route=default");
  await start("h2", "advised", "weave", "--label=weave.route=default", "--dns=169.254.67.83");
  await start("h2", "apart", "back");
  expect(await finds("h2", "advised", "example.org")).toEqual([outside]);
  const warned = async () =>
    Array.from((await warnings("h2")).matchAll(/container (\w+) .*--dns/g), ([, name]) => name);
  const areBothWarned = () =>
    expect.poll(warned, { timeout: 20_000 }).toEqual(expect.arrayContaining(["mail", "apart"]));
  await areBothWarned();
  await lab.ok("h2", "weave", "stop");
  await labStart(lab.name, "h2");
  await areBothWarned();
  expect(await warned()).not.toContain("advised");
  await docker("h2", "rm --force mail advised apart");
});

test("only the router's socket can answer from the server's port in a container", async () => {
  const pid = await docker("h1", "inspect --format {{.State.Pid}} client-h1");
  const inside = (...command: string[]) => lab.exec("h1", "nsenter", "-n", "-t", pid, ...command);
  const port = Number(/:(\d+) .*"(node|MainThread)"/.exec((await inside("ss", "-lunp")).stdout)?.[1]);
  // A raw socket stands for one that took the port.
  const answerFrom = (from: number) =>
    inside(
      "python3",
      "-c",
      `import socket, struct
sender = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_UDP)
sender.bind(("127.0.0.11", 0))
sender.sendto(struct.pack("!4H", ${from}, 9, 8, 0), ("127.0.0.1", 0))`,
    );
  expect((await answerFrom(7)).status).toBe(0);
  expect((await answerFrom(port)).stderr).toContain("Operation not permitted");
});

test("the router keeps no socket in a container that has ended", async () => {
  const pid = await docker("h1", "inspect --format {{.State.Pid}} client-h1");
  const holder = lab.start("h1", "nsenter", "-n", "-t", pid, "sh", "-c", "echo $$; exec sleep 1000");
  onTestFinished(() => holder.stop());
  await holder.printed("\n");
  const inside = () =>
    lab.ok("h1", "nsenter", "-n", "-t", holder.stdout().trim(), "sh", "-c", "ss -ltunp; nft list tables");
  expect(await inside()).toMatch(/"(node|MainThread|weave[^"]*)".*weave_dns/s);
  await docker("h1", "rm --force client-h1");
  await until(async () => !/"(node|MainThread|weave[^"]*)"|weave_dns/.test(await inside()), {
    what: "the sockets to close",
  });
});
