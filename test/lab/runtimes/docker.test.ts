/**
 * Docker on two hosts: containers find each other by name, and their labels choose policies and routes from the first packet on.
 * They survive a dead router and a dead daemon, and leave nothing. Each test builds on the ones before it.
 */
import { beforeAll, expect, test } from "vitest";
import type { ContainerView } from "../../../api/containers.ts";
import { ipOf } from "../../../base/ip.ts";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { containerLab, isFull, networkPolicy, selecting, soon } from "../support/container-lab.ts";
import { dockerRelease } from "../support/runtimes/docker-host.ts";

const lab = containerLab({ hosts: 2, ipv6: true, containers: 0 });
const { sh, says, known } = lab;
const hosts = ["h1", "h2"] as const;
/** Docker asks the first from the container's namespace (before release 28), and the second from the host's. */
const nameServers = { h1: "10.99.0.2", h2: "127.0.0.53" };
const outside = "192.0.2.80";
/** Fixed, so that a stranger can try it at the moment at which `db` starts. */
const db = "10.32.7.7";

const run = (host: string, name: string, words: string) =>
  sh(host, `docker run -d --stop-signal KILL --network weave --name ${name} ${words}`);
const addressOf = (host: string, name: string, key = "IPAddress") =>
  sh(host, `docker inspect -f '{{range .NetworkSettings.Networks}}{{.${key}}}{{end}}' ${name}`);
const attached = () => lab.client("h1").call("GET /v1/containers");
/** From a container of h2. */
const gets = async (client: string, server: string) =>
  (await says("h2", `docker exec ${client} timeout 2 wget -qO- http://${server}`)) === "hello\n";

beforeAll(async () => {
  for (const host of hosts) await lab.startNameServer("h2", nameServers[host], outside);
  await Promise.all(hosts.map((host) => lab.startDocker(host, { nameServer: nameServers[host] })));
});

test("containers on two hosts reach each other by IPv4 and IPv6, and weave ps has Docker's ids and names", async () => {
  const [id] = await Promise.all([
    run("h1", "pg", "nginx"),
    run("h2", "other", "busybox"),
    run("h2", "front", "-l app=web busybox"),
  ]);
  for (const key of ["IPAddress", "GlobalIPv6Address"])
    await sh("h1", `docker exec pg ping -c1 -w30 ${await addressOf("h2", "other", key)}`);
  expect(await sh("h1", "docker exec pg ip route")).toMatch(/default via .* eth1.*224\.0\.0\.0\/4 dev eth0/s);
  expect(await lab.json("h1", "ps")).toMatchObject([{ id, name: "pg", interface: "eth0" }]);
  expect(await says("h1", "weave detach pg")).toContain("docker network disconnect");
});

test.each([
  ["h1", "h2", "other"],
  ["h2", "h1", "pg"],
])("a container on %s finds one on %s with its first query, and other names as before", async (host, far, name) => {
  const address = await addressOf(far, name);
  await soon(() => known(host, name)).toBe(address);
  const script = `for name in ${name} ${name}.weave.internal example.org ${name}x; do nslookup -type=a $name; done`;
  const printed = await sh(host, `docker run --rm --network weave busybox sh -c '${script}'`);
  expect(printed.match(/(?<=^Address: )[\d.]+$/gm)).toEqual([address, address, outside, outside]);
  // Other programs of the host are not redirected.
  expect(await sh(host, `dig +short ${name}`)).toBe(outside);
});

test("aliases and added names are known on other hosts, a new name replaces the old one, and all go with the container", async () => {
  await run("h1", "old", "--network-alias cache busybox");
  const address = await addressOf("h1", "old");
  await sh("h1", "weave dns add www old; docker rename old new");
  const addresses = () => Promise.all(["old", "new", "cache", "www"].map((name) => known("h2", name)));
  await soon(addresses).toEqual(["", address, address, address]);
  // Without --container, only names that a user has added are removed.
  await sh("h1", "weave dns add new new --service http=80");
  expect(await lab.attempt("h1", "weave dns rm www new")).toMatchObject({
    status: 5,
    stdout: "removed DNS name www\n",
    stderr: expect.stringContaining("weave dns rm new --container new"),
  });
  await soon(addresses).toEqual(["", address, address, ""]);
  await sh("h1", "weave dns add www new");
  await soon(addresses).toEqual(["", address, address, address]);
  await sh("h1", "docker rm -f new");
  await soon(addresses).toEqual(["", "", "", ""]);
});

test("a policy selects containers by their labels, and Compose's services by project and name", async () => {
  const admitsWeb = (key: string) => ({ ...selecting("db", key), ingress: [{ from: [selecting("web", key)] }] });
  await lab.apply(
    networkPolicy("my-shop/db", admitsWeb("com.docker.compose.service")),
    networkPolicy("default/db", admitsWeb("app")),
  );
  const labels = { "traefik.http.routers.db.rule": "Host(`db.example`)" };
  const server = { container_name: "db", restart: "always", stop_signal: "SIGKILL", labels };
  const services = {
    db: { image: "nginx", ...server, networks: { default: { ipv4_address: db } } },
    web: { image: "busybox", container_name: "web" },
  };
  const file = await lab.file(
    "compose.yaml",
    JSON.stringify({ services, networks: { default: { name: "weave", external: true } } }),
  );
  const up = (host: string, service: string) => sh(host, `docker-compose -p my_shop -f ${file} up -d ${service}`);
  await Promise.all([up("h1", "db"), up("h2", "web")]);
  await soon(() => gets("web", "db")).toBe(true);
  expect(await Promise.all([gets("front", db), gets("other", db)])).toEqual([false, false]);
});

test("weave attach changes a container that is on the network, also for after its restart", async () => {
  await soon(() => gets("other", "pg")).toBe(true);
  const before = await attached();
  await sh("h1", "weave attach --label app=db --name postgres --route 192.168.5.0/24 pg");
  expect(await attached()).toEqual(before);
  expect(await says("h1", "weave attach net:default pg")).toContain("docker run --ip");
  for (const step of ["true", "docker restart pg"]) {
    await sh("h1", step);
    await soon(() => gets("front", "postgres")).toBe(true);
    expect(await gets("other", "pg")).toBe(false);
    expect(await sh("h1", "docker exec pg ip route")).toMatch(/^192\.168\.5\.0\/24 via \S+ dev eth0/m);
  }
  expect(await sh("h1", "weave attach --route '' --name store pg; docker exec pg ip route")).not.toContain(
    "192.168.5.0",
  );
  expect([await known("h1", "postgres"), await known("h1", "store")]).toEqual(["", await addressOf("h1", "pg")]);
});

test("the labels of an image choose no policy, and a container with a wrong label does not start", async () => {
  const commit = (image: string, labels: string) => sh("h2", `docker commit --change 'LABEL ${labels}' other ${image}`);
  await commit("impostor", "app=web com.docker.compose.project=my_shop com.docker.compose.service=web");
  await run("h2", "impostor", "impostor");
  await sh("h2", `docker exec impostor ping -c1 -w30 ${await addressOf("h2", "other")}`);
  const pgAddress = await addressOf("h1", "pg");
  expect(await Promise.all([gets("impostor", pgAddress), gets("impostor", db)])).toEqual([false, false]);
  await commit("labelled", "app=db");
  await run("h2", "repeated", "-l app=db labelled");
  expect(await says("h2", "weave status")).toContain("policy default/db does not select repeated");

  const once = (words: string) => says("h2", `docker run --rm --network weave ${words} true`);
  await commit("sly", "weave.namespace=jail");
  for (const flags of ["", "-l weave.namespace=jail"])
    expect(await once(`${flags} sly`)).toMatch(/image of .* sets the .*weave\.namespace\S* label/);
  // A value that differs from the image's can only be the user's.
  await sh("h2", "docker run --rm --network weave -l weave.namespace=other sly true");
  expect(await once("-l weave.routes=default busybox")).toContain("unknown label weave.routes");
});

test("a label that would restrict nothing is rejected: in weave attach, and on a network", async () => {
  const label = "--label weave.egress=example.org";
  expect(await says("h2", `weave attach ${label} other`)).toContain(
    "weave.egress has no effect as a weave attach label",
  );
  await sh("h2", "docker network create -d weave --ipam-driver weave --label weave.namespace=jail jobs");
  expect(await says("h2", "docker run --rm --network jobs busybox true")).toContain(
    "weave.namespace has no effect as a network label",
  );
  await sh("h2", "docker run -d --name unrouted -l weave.route=default busybox");
  expect(await says("h2", "weave attach --network jobs unrouted")).toContain("only network weave supports routes");
  await sh("h2", "docker rm -f unrouted; docker network rm jobs");
});

test("a policy covers a container's addresses on all networks", async () => {
  await Promise.all(
    hosts.map((host) =>
      sh(host, "for n in a b; do docker network create -d weave --ipam-driver weave --ipv6 $n; done"),
    ),
  );
  const onBoth = (host: string, name: string, words: string) =>
    sh(host, `docker run -d --stop-signal KILL --name ${name} --network a ${words}; docker network connect b ${name}`);
  await onBoth("h1", "both", "-l app=db --restart always nginx");
  await Promise.all([onBoth("h2", "friend", "-l app=web busybox"), onBoth("h2", "foe", "busybox")]);
  const interfaces = (await attached()).filter(({ name }) => name === "both");
  expect(interfaces.map((one) => one.interface).toSorted()).toEqual(["eth0", "eth2"]);
  const addresses = interfaces.flatMap((one) => [ipOf(one.addresses[0] ?? ""), `[${ipOf(one.ipv6[0] ?? "")}]`]);
  for (const address of addresses) await soon(() => gets("friend", address)).toBe(true);
  expect(await Promise.all(addresses.map((address) => gets("foe", address)))).not.toContain(true);
  expect(await says("h1", "docker run --rm --network a -l weave.route=default busybox true")).toContain(
    "only network weave supports routes",
  );
});

test("a container with the route default leaves by no network of Docker, whenever it joins one", async () => {
  const routed = "--network weave -l weave.route=default busybox";
  const leaky = `docker create --name leaky ${routed}; docker network connect bridge leaky; docker start leaky`;
  expect(await says("h2", leaky)).toContain("could leave through Docker network");
  // As its first instruction, so nothing has left by Docker's own bridge.
  expect(await sh("h2", `docker run --rm ${routed} ip route get 192.0.2.1`)).toContain("dev eth0");

  await sh("h2", `docker run -d --name late ${routed}`);
  const leaves = async (flags = "") =>
    (await lab.attempt("h2", `docker exec late ping -c1 -W1 ${flags} 10.99.0.1`)).status === 0;
  await soon(() => sh("h2", "docker exec late ip rule")).toContain("32701");
  await sh("h2", "docker network connect bridge late");
  expect(await Promise.all([leaves(), leaves("-I eth1")])).toEqual([false, false]);
  await sh("h2", "docker network disconnect weave late");
  expect(await leaves()).toBe(false);
  await sh("h2", "docker network disconnect bridge late; docker network connect weave late");
  await sh("h2", "weave attach --route '' late; docker network connect bridge late");
  await soon(() => leaves()).toBe(true);
});

test("a running container gets its address again when it is reconnected", async () => {
  await run("h1", "replugged", "busybox");
  const address = await addressOf("h1", "replugged");
  await sh("h1", "docker network disconnect weave replugged; docker network connect weave replugged");
  expect(await addressOf("h1", "replugged")).toBe(address);
  await sh("h1", "docker rm -f replugged");
});

test("a container gets its last address again, and one with another selected label or another name does not", async () => {
  const started = (name: string, app: string, version = 1) =>
    run("h1", name, `-l app=${app} -l version=${version} busybox`).then(() => addressOf("h1", name));
  const kept = await started("kept", "a");
  await sh("h1", "docker kill kept");
  expect(await started("kept2", "a")).not.toBe(kept);
  await sh("h1", "docker rm -f kept kept2");
  expect(await started("kept", "b")).not.toBe(kept);
  await sh("h1", "docker rm -f kept");
  expect(await started("kept", "a")).toBe(kept);
  await sh("h1", "docker rm -f kept");
  expect(await started("kept", "a", 2)).toBe(kept);

  // A copy holds the lock of the stopped container, so it seems to be the one that connects.
  await sh("h1", `docker kill kept; docker run -d --name foreign busybox; mkfifo ${lab.directory}/gate`);
  const copy = lab.attempt(
    "h1",
    `docker cp kept:/bin - | (head -c1 >${lab.directory}/locked; timeout 100 cat ${lab.directory}/gate)`,
  );
  await soon(() => sh("h1", `test -s ${lab.directory}/locked`)).toBe("");
  const { status, stderr } = await lab.attempt("h1", "docker network connect weave foreign");
  expect(stderr).toMatch(dockerRelease < 29 ? /cannot connect foreign: its address/ : /^$/);
  if (status !== 0) await sh("h1", "docker network connect weave foreign");
  expect(await addressOf("h1", "foreign")).not.toMatch(new RegExp(`${kept}$`));
  await lab.file("gate", "");
  await copy;
  await sh("h1", "docker rm -f kept foreign");
});

test("a router that is killed and started again leaves running containers as they are", async () => {
  const before = await attached();
  const pings = sh("h1", `docker exec pg ping -c30 -i0.1 ${await addressOf("h2", "other")}`);
  await lab.signal("h1", "SIGKILL");
  await soon(() => lab.pidsOf("h1")).toEqual([]);
  // The next test needs Docker to start the containers itself.
  await lab.setDeferredStarts("off");
  await labStart(lab.name, "h1");
  expect(await pings).toContain(" 30 packets received");
  expect(await attached()).toEqual(before);
});

test("no connection of a stranger passes while a container and its Docker restart, and no packet leaves unrouted", async () => {
  const attempt = `(echo tried; nc -w1 ${db} 80 </dev/null 2>/dev/null && echo passed) >>/tmp/log &`;
  await sh("h2", `docker exec -d other sh -c 'while [ ! -e /tmp/stop ]; do ${attempt} usleep 15000; done'`);
  for (let left = isFull ? 20 : 2; left > 0; left--) await sh("h1", "docker restart db");
  const leak = "rm -f /tried; ping -c1 -W1 10.99.0.2 && touch /leaked; touch /tried; sleep 1000";
  await run("h1", "crawler", `-l weave.route=default --restart always busybox sh -c '${leak}'`);
  await run("h1", "early", "--restart always busybox sh -c 'ip route get 192.0.2.1 >/route; sleep 1000'");
  await sh("h1", "docker exec early sh -c 'until rm /route; do sleep 0.1; done'");
  // Docker now starts containers before its API answers, so their labels and networks are unknown at first.
  await lab.restartDocker("h1", "SIGKILL");
  await soon(() => gets("web", "db")).toBe(true);
  await soon(() => sh("h1", "docker exec crawler ls /")).toContain("tried");
  expect(await sh("h1", "docker exec crawler ls /")).not.toContain("leaked");
  expect(await sh("h2", "docker exec other sh -c 'touch /tmp/stop; sort -u /tmp/log'")).toBe("tried");
});

test("by default, containers and a sidecar are back with their addresses when Docker has restarted", async () => {
  await lab.setDeferredStarts("on");
  await labKill(lab.name, "h1", "router");
  await labStart(lab.name, "h1");
  await sh("h1", "docker run -d --stop-signal KILL --name side --restart always --network container:both busybox");
  await lab.settled("h1", "h2");
  const addresses = async () =>
    (await attached()).map(({ name, addresses, ipv6 }) => [name, addresses, ipv6].join()).toSorted();
  const before = await addresses();
  await sh("h1", "docker exec crawler rm /tried");
  await lab.restartDocker("h1", "SIGKILL");
  await sh("h1", "weave status --ready --wait 100s");
  expect(await addresses()).toEqual(before);
  // Docker 29 needs no deferred starts.
  expect((await sh("h1", `cat ${lab.directory}/h1/log`)).includes("weave is deferring")).toBe(dockerRelease < 29);
  await sh("h1", "docker exec side true");
  await soon(() => gets("web", "db")).toBe(true);
  expect(await gets("other", "db")).toBe(false);
  await soon(() => sh("h1", "docker exec crawler ls /")).toContain("tried");
  expect(await sh("h1", "docker exec crawler ls /")).not.toContain("leaked");
});

test("containers are back with their names and networks, and nothing is left when all are gone", async () => {
  const address = await addressOf("h1", "crawler");
  expect((await sh("h1", "docker exec crawler cat /etc/hosts")).split(/\s+/)).toContain(address);
  await soon(() => known("h2", "crawler")).toBe(address);
  // The route that its first instruction saw when Docker started. With an older Docker, that may come too early.
  if (dockerRelease >= 28)
    await soon(() => sh("h1", "docker exec early cat /route")).toContain(`src ${await addressOf("h1", "early")}`);
  const networks = async () => (await attached()).flatMap(({ name, network }) => (name === "both" ? network : []));
  await soon(networks).toEqual(expect.arrayContaining(["a", "b"]));
  await sh("h1", "docker rm -f $(docker ps -aq)");
  expect(await lab.json<ContainerView[]>("h1", "ps")).toEqual([]);
  expect(await sh("h1", "ip -o link show type veth")).not.toMatch(/vethwepl|we[0-9a-f]{12}/);
});

test("the network is back after docker system prune removed it", async () => {
  expect(await sh("h1", "docker system prune --force")).toMatch(/Deleted Networks:\n(.*\n)*weave$/m);
  await soon(() => lab.hasDockerNetwork("h1")).toBe(true);
  await sh("h1", `docker run --rm --network weave busybox ping -c1 -w30 ${await addressOf("h2", "other")}`);
});
