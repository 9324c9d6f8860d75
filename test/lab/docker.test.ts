/**
 * Real Docker on two hosts, with weave as its plugin for networks and addresses: containers reach each other, survive a dead
 * daemon and a dead router, and leave nothing.
 */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import type { ContainerView } from "../../api/containers.ts";
import { processesOf } from "../../weave-cli/lab/host-process.ts";
import { labStart } from "../../weave-cli/lab/power.ts";
import { hostNamed, readLab } from "../../weave-cli/lab/state.ts";
import { dockerClient, dockerRelease, endContainers, startDocker } from "./docker-host.ts";
import { type LabProgram, meshLab, until } from "./mesh-lab.ts";
import { busyboxImage, makeBusyboxImage } from "./podman-host.ts";

const lab = meshLab({ hosts: 2, ipv6: true, containers: 0 });
const hosts = ["h1", "h2"] as const;
let folder: string;
let daemons: readonly LabProgram[];

const docker = async (host: string, ...words: string[]) => (await lab.ok(host, dockerClient, ...words)).trim();
const runDetached = (host: string, name: string, ...words: string[]) =>
  docker(host, "run", "--detach", "--name", name, "--network", "weave", ...words, busyboxImage, "sleep", "1000");
const addressOf = (host: string, container: string, key: "IPAddress" | "GlobalIPv6Address") =>
  docker(host, "inspect", "--format", `{{.NetworkSettings.Networks.weave.${key}}}`, container);
const attached = () => lab.json<ContainerView[]>("h1", "ps");
const hasNetwork = async (host: string) =>
  (await lab.exec(host, dockerClient, "network", "inspect", "weave")).status === 0;
/** The IPv4 addresses of a name, as a host knows them. */
const known = async (host: string, name: string) =>
  (await lab.client(host).call("GET /v1/names")).names
    .filter((one) => one.name === `${name}.weave.internal`)
    .flatMap(({ addresses }) => addresses[0] ?? [])
    .join();
/** Docker asks the first from the container's namespace (before release 28), and the second from the host's. */
const nameServers = { h1: "10.99.0.2", h2: "127.0.0.53" };

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "weave-docker-"));
  await makeBusyboxImage(folder);
  for (const host of hosts) {
    await writeFile(join(folder, `${host}.conf`), `nameserver ${nameServers[host]}\n`);
    await lab.ok(host, "mount", "--bind", join(folder, `${host}.conf`), "/etc/resolv.conf");
  }
  daemons = await Promise.all(hosts.map((host) => startDocker(lab, host, folder)));
  for (const host of hosts) {
    await docker(host, "load", "--quiet", "--input", join(folder, "busybox.tar"));
    await until(() => hasNetwork(host), { what: `the network of ${host}`, everyMs: 300 });
  }
});

afterAll(async () => {
  await lab.lab("down");
  await endContainers(folder);
  await rm(folder, { recursive: true, force: true, maxRetries: 10, retryDelay: 300 });
});

test("containers on two hosts reach each other by IPv4 and IPv6, and weave ps has Docker's ids and names", async () => {
  const [one] = await Promise.all([runDetached("h1", "one"), runDetached("h2", "two")]);
  for (const key of ["IPAddress", "GlobalIPv6Address"] as const) {
    const address = await addressOf("h2", "two", key);
    expect(await docker("h1", "exec", "one", "ping", "-c2", "-W5", address)).toContain("2 packets received");
  }
  expect(await docker("h1", "exec", "one", "ip", "route")).toMatch(/default via .* eth1.*224\.0\.0\.0\/4 dev eth0/s);
  expect(await attached()).toEqual([expect.objectContaining({ id: one, name: "one", interface: "eth0" })]);
  expect(await lab.ok("h1", "weave", "ps", "one")).toMatch(/^one +weave +eth0 /m);
  expect((await lab.exec("h1", "weave", "detach", one)).stderr).toContain("docker network disconnect");
});

test.each([
  ["h1", "h2", "two"],
  ["h2", "h1", "one"],
])(
  "a container on %s finds one on %s by name with its first question, and other names as before",
  async (host, far, name) => {
    const address = await addressOf(far, name, "IPAddress");
    await until(async () => (await known(host, name)) === address, { what: name });
    const words = [
      "--no-resolv",
      "--no-hosts",
      "--keep-in-foreground",
      "--bind-interfaces",
      "--pid-file",
      "--log-facility=-",
    ];
    const at = `--listen-address=${nameServers[host as "h1" | "h2"]}`;
    const server = lab.start("h2", "sh", "-c", 'exec dnsmasq "$@" 2>&1', "sh", ...words, at, "--address=/#/192.0.2.80");
    onTestFinished(() => server.stop());
    await server.printed("started");
    const script = `for name in ${name} ${name}.weave.internal example.org printer; do nslookup -type=a $name; done`;
    const printed = await docker(host, "run", "--rm", "--network", "weave", busyboxImage, "sh", "-c", script);
    expect(printed.match(/(?<=^Address: )[\d.]+$/gm)).toEqual([address, address, "192.0.2.80", "192.0.2.80"]);
    // Other programs of the host are not redirected.
    expect(await lab.ok(host, "dig", "+short", name)).toBe("192.0.2.80\n");
  },
);

test("aliases and added names are known on other hosts, a new name replaces the old one, and all go with the container", async () => {
  await runDetached("h1", "old", "--network-alias", "db");
  const address = await addressOf("h1", "old", "IPAddress");
  await lab.ok("h1", "weave", "dns-add", "old", "--name", "www");
  await docker("h1", "rename", "old", "new");
  const become = (...wanted: string[]) =>
    until(
      async () =>
        (await Promise.all(["old", "new", "db", "www"].map((name) => known("h2", name)))).join() === wanted.join(),
      { what: `the addresses ${wanted.join()}` },
    );
  await become("", address, address, address);
  await docker("h1", "rm", "--force", "new");
  await become("", "", "", "");
});

test("an address and a MAC that a user chose; refuses those of other containers and those that do not exist here", async () => {
  await runDetached("h1", "three", "--ip", "10.32.7.7", "--mac-address", "02:00:00:00:07:07");
  expect(await docker("h1", "exec", "three", "ip", "addr", "show", "eth0")).toMatch(
    /02:00:00:00:07:07.*10\.32\.7\.7\/12/s,
  );
  const refused = async (...words: string[]) => (await lab.exec("h1", dockerClient, ...words)).stderr;
  const taken = ["run", "--rm", "--network", "weave", "--ip", "10.32.7.7", busyboxImage, "true"];
  expect(await refused(...taken)).toMatch(/10\.32\.7\.7/);
  const create = (...words: string[]) => refused("network", "create", "--driver", "weave", ...words, "other");
  expect(await create()).toContain("docker network create -d weave --ipam-driver weave NAME");
  expect(await create("--ipam-driver", "weave", "--subnet", "192.168.0.0/24")).toContain("10.32.0.0/12");
  await docker("h1", "rm", "--force", "three");
});

test("weave attach is for Docker's containers without network or on its bridge, and for those who share theirs", async () => {
  const run = (name: string, network: string) =>
    docker("h1", "run", "--detach", "--name", name, "--network", network, busyboxImage, "sleep", "1000");
  await Promise.all([run("none", "none"), run("bridged", "bridge"), run("host", "host")]);
  await Promise.all([run("sharer", "container:none"), run("guest", "container:host")]);
  expect((await attached()).map(({ name }) => name)).toEqual(["one"]);
  for (const [name, user] of [
    ["none", "sharer"],
    ["bridged", "bridged"],
  ] as const) {
    const address = (await lab.ok("h1", "weave", "attach", name)).trim();
    expect(await docker("h1", "exec", user, "ip", "address", "show", "ethwe")).toContain(`inet ${address}/`);
    expect(await docker("h1", "exec", "one", "ping", "-c1", "-W5", address)).toContain("1 packets received");
  }
  expect(await docker("h1", "exec", "bridged", "nslookup", "-type=a", "two")).toContain(
    await addressOf("h2", "two", "IPAddress"),
  );
  for (const name of ["host", "guest"])
    expect((await lab.exec("h1", "weave", "attach", name)).stderr).toContain("uses the host's own network");
  for (const name of ["none", "bridged"]) await lab.ok("h1", "weave", "detach", name);
  await docker("h1", "rm", "--force", "sharer", "guest", "none", "bridged", "host");
});

test("a separate network with a subnet, and addresses that a user wants", async () => {
  const [near, far] = ["10.35.0.9", "10.35.200.9"];
  const create = ["network", "create", "--driver", "weave", "--ipam-driver", "weave", "--subnet", "10.35.0.0/16"];
  await Promise.all(hosts.map((host) => docker(host, ...create, "backend")));
  // Docker still has it, so its next container creates it again.
  await until(async () => (await lab.exec("h2", "weave", "network", "rm", "backend")).status === 0, {
    what: "the removal",
  });
  const on = (address: string) => ["run", "--network", "backend", "--ip", address];
  await docker("h2", ...on(far), "--detach", "--name", "asked", busyboxImage, "sleep", "1000");
  expect(await docker("h1", ...on(near), "--rm", busyboxImage, "ping", "-c1", "-w30", far)).toContain(
    "1 packets received",
  );
  // Its subnet contains the address, so it asks on its own link.
  expect((await lab.exec("h1", dockerClient, "exec", "one", "ping", "-c1", "-W1", far)).status).toBe(1);
  await docker("h2", "rm", "--force", "asked");
  await Promise.all(hosts.map((host) => docker(host, "network", "rm", "backend")));
});

test("a container is on weave and on separate networks, in either order, and keeps its routes to the whole mesh", async () => {
  const on = (line: string) => docker("h1", ...line.split(" "));
  const create = (name: string, driver: string) => on(`network create -d weave --ipam-driver ${driver} ${name}`);
  const routes = async (name: string) =>
    (await on(`exec ${name} ip route`)).match(/^10\.[\d./]+/gm)?.filter((route) => !subnets.includes(route));
  const far = await Promise.all([addressOf("h2", "two", "IPAddress"), addressOf("h2", "two", "GlobalIPv6Address")]);
  const reach = far.map((address) => `ping -c1 -W5 ${address}`).join(" && ");
  // Before release 28 Docker configures a container's interfaces in the order of their networks' names.
  await Promise.all([create("early", "weave --ipv6"), create("zlate", "null")]);
  await on(`run -d --name aa --network early ${busyboxImage}`);
  await on(`run -d --name zz --network zlate ${busyboxImage}`);
  const networks = await lab.client("h1").call("GET /v1/networks");
  const subnets: readonly string[] = networks.slice(1).map(({ subnet }) => subnet);
  const near = await Promise.all([
    on("inspect -f {{.NetworkSettings.Networks.early.IPAddress}} aa"),
    on("inspect -f {{.NetworkSettings.Networks.zlate.IPAddress}} zz"),
  ]);
  const reachAll = [reach, ...near.map((address) => `ping -c1 -W5 ${address}`)].join(" && ");

  await docker(
    "h1",
    ..."create --name all --network weave --ip 10.32.7.8".split(" "),
    busyboxImage,
    "sh",
    "-c",
    reachAll,
  );
  for (const network of ["early", "zlate"]) await on(`network connect ${network} all`);
  await on("start --attach all");

  // `one` is older than these networks.
  for (const step of ["early one", "zlate one", "weave aa", "zlate aa"]) await on(`network connect ${step}`);
  for (const name of ["one", "aa"]) await docker("h1", "exec", name, "sh", "-c", reachAll);
  for (const network of ["early", "zlate"]) await on(`network disconnect ${network} one`);
  await on(`run -d --name only --network weave ${busyboxImage}`);
  for (const name of ["one", "only"])
    await until(async () => (await routes(name))?.join() === "10.32.0.0/12", { what: `the route of ${name}` });
  await on("rm --force aa zz all only");
  await on("network rm early zlate");
});

test("a network's MTU, IPv6, gateway and range of addresses", async () => {
  const options = `--subnet 10.37.1.0/24 --gateway 10.37.1.1 --ip-range 10.37.1.64/26 --ipv6 --attachable --label a=b
    --opt com.docker.network.driver.mtu=1300 --opt com.docker.network.bridge.name=br-own`;
  const create = `network create -d weave --ipam-driver weave ${options} tuned`.split(/\s+/);
  await Promise.all(hosts.map((host) => docker(host, ...create)));
  await docker("h2", ..."run -d --name fixed --network tuned --ip 10.37.1.9".split(" "), busyboxImage);
  const ipv6 = await docker("h2", "inspect", "-f", "{{.NetworkSettings.Networks.tuned.GlobalIPv6Address}}", "fixed");
  const script = `ping -c1 -w30 10.37.1.9 && ping -c1 -w30 ${ipv6} && ip address show eth0`;
  expect(await docker("h1", "run", "--rm", "--network", "tuned", busyboxImage, "sh", "-c", script)).toMatch(
    /mtu 1300 .*inet 10\.37\.1\.(6[4-9]|[7-9]\d|1[0-2]\d)\/24/s,
  );
  await docker("h2", "rm", "--force", "fixed");
  await Promise.all(hosts.map((host) => docker(host, "network", "rm", "tuned")));
});

test("a separate network has IPv6 only if Docker's network or the mesh's asks for it", async () => {
  const on = (host: string, line: string) => docker(host, ...line.split(" "));
  const server = `--network plain ${busyboxImage} httpd -f -p 0.0.0.0:80 -h /bin`;
  const hasIpv6 = async (name: string) => (await on("h2", `exec ${name} ip address`)).includes("inet6 fd");
  await Promise.all(hosts.map((host) => on(host, "network create -d weave --ipam-driver null plain")));
  await on("h2", `run -d --name four ${server}`);
  await until(() => known("h1", "four"), { what: "the name" });
  const client = `run --rm --network plain --dns 169.254.67.83 ${busyboxImage}`;
  await on("h1", `${client} wget -qO /dev/null four/busybox`);
  expect(await hasIpv6("four")).toBe(false);

  await lab.ok("h1", "weave", "network", "create", "plain", "--ipv6");
  await until(async () => /^plain +\S+ +yes /m.test(await lab.ok("h2", "weave", "network", "ls")), { what: "IPv6" });
  expect(await hasIpv6("four")).toBe(false);
  await on("h2", "restart -t0 four");
  expect(await hasIpv6("four")).toBe(true);
  await on("h2", "rm --force four");
  await Promise.all(hosts.map((host) => on(host, "network rm plain")));

  // Docker 20.10 refuses --ipv6 with the driver null.
  if ((await on("h1", "version -f {{.Server.Version}}")).startsWith("20.")) return;
  await on("h1", "network create -d weave --ipam-driver null --ipv6 both");
  expect(await on("h1", `run --rm --network both ${busyboxImage} ip address`)).toContain("inet6 fd");
  await on("h1", "network rm both");
});

test("/etc/hosts has a container's plain IPv4 address from its start, and loses it with the network", async () => {
  const on = (line: string) => docker("h1", ...line.split(" "));
  const script = "cp /etc/hosts /first; exec sleep 1000";
  await docker("h1", "run", "-d", "--name", "own", "--network", "weave", busyboxImage, "sh", "-c", script);
  const address = await addressOf("h1", "own", "IPAddress");
  expect((await on("exec own cat /first")).split(/\s+/)).toContain(address);
  await on("network disconnect weave own");
  expect(await on("exec own cat /etc/hosts")).not.toContain(address);
  await on("rm --force own");
});

test("a container gets its last address again, and a container with other labels or another name does not", async () => {
  const on = (line: string) => docker("h1", ...line.split(" "));
  const address = (name: string) => on(`inspect -f {{range.NetworkSettings.Networks}}{{.IPAddress}}{{end}} ${name}`);
  const run = async (name: string, flags: string) =>
    address(await on(`run -d --name ${name} ${flags} ${busyboxImage}`));
  await on("network create -d weave --ipam-driver null plain");
  const [kept, plain] = [await run("kept", "--network weave -l app=a"), await run("plain", "--network plain")];
  await on("kill kept plain");
  expect(await run("other", "--network weave -l app=a")).not.toBe(kept);
  await on("kill other");
  for (const name of ["kept", "plain"]) await on(`start ${name}`);
  expect([await address("kept"), await address("plain")]).toEqual([kept, plain]);
  await on("rm -f kept plain");
  expect(await run("kept", "--network weave -l app=b")).not.toBe(kept);
  await on("rm -f kept");
  expect(await run("kept", "--network weave -l app=a")).toBe(kept);

  // A copy holds the lock of the stopped container, so it seems to be the one that connects.
  await Promise.all([on("kill kept"), run("late", "--network bridge")]);
  const slowly = `head -c1 >/dev/null; echo locked; timeout 60 cat ${folder}/gate`;
  const copy = lab.start("h1", "sh", "-c", `mkfifo ${folder}/gate; ${dockerClient} cp kept:/bin - | (${slowly})`);
  await copy.printed("locked");
  const { status, stderr } = await lab.exec("h1", dockerClient, "network", "connect", "weave", "late");
  expect(stderr).toMatch(dockerRelease < 29 ? /cannot connect late: its address/ : /^$/);
  if (status !== 0) await on("network connect weave late");
  expect(await addressOf("h1", "late", "IPAddress")).not.toBe(kept);
  await writeFile(join(folder, "gate"), "");
  await copy.ended;
  await on("rm -f kept other late");
  await on("network rm plain");
});

test("one more container starts no program, and makes the router compare none of the host's routes", async () => {
  const pid = (await lab.ok("h1", "cat", "/run/weave/router.pid")).trim().split(/\s/)[0] as string;
  const count = async () => {
    const trace = lab.start("h1", "strace", "-f", "-X", "raw", "-e", "trace=execve,sendto", "-p", pid);
    await until(async () => /attached/.test(trace.stderr()), { what: "strace to attach" });
    await runDetached("h1", "counted", "--publish", "8099:80");
    await until(async () => (await known("h2", "counted")) !== "", { what: "the name" });
    await docker("h1", "rm", "--force", "counted");
    await until(async () => (await known("h2", "counted")) === "", { what: "the name to go" });
    await trace.stop("SIGINT");
    const matches = (pattern: RegExp) => trace.stderr().match(pattern)?.length ?? 0;
    // RTM_GETLINK, RTM_GETADDR, RTM_GETROUTE and RTM_GETRULE, with NLM_F_DUMP.
    const dumps = matches(/nlmsg_type=0x(12|16|1a|22)\b[^{]*nlmsg_flags=0x(301|1\|0x300)/g);
    return { programs: matches(/execve\(/g), dumps };
  };
  // The router compares everything every two minutes. That may fall into one of the two runs.
  const [first, second] = [await count(), await count()];
  expect(Math.min(first.programs, second.programs)).toBe(0);
  // There are 16: those of the container's own namespace, and the addresses of the bridges.
  expect(Math.min(first.dumps, second.dumps)).toBeGreaterThan(0);
  expect(Math.min(first.dumps, second.dumps)).toBeLessThanOrEqual(20);
});

test("the network is back after docker system prune removed it", async () => {
  await docker("h2", "rm", "--force", "two");
  expect(await docker("h2", "system", "prune", "--force")).toMatch(/Deleted Networks:\n(.*\n)*weave$/m);
  await until(() => hasNetwork("h2"), { what: "the network", everyMs: 300 });
  await runDetached("h2", "two");
  expect(await docker("h2", "exec", "two", "ping", "-c1", "-W5", await addressOf("h1", "one", "IPAddress"))).toContain(
    "1 packets received",
  );
});

test.each(["SIGTERM", "SIGKILL"])(
  "a router ended by %s and started again leaves running containers as they are",
  async (signal) => {
    const before = await attached();
    const address = await addressOf("h2", "two", "IPAddress");
    const pings = docker("h1", "exec", "one", "ping", "-c50", "-i0.1", address);
    const host = hostNamed(await readLab(lab.name), "h1");
    for (const { pid } of await processesOf(host, "router")) process.kill(pid, signal);
    await until(async () => (await processesOf(host, "router")).length === 0, { what: "the router's end" });
    await labStart(lab.name, "h1");
    expect(await pings).toContain(" 50 packets received");
    expect(await attached()).toEqual(before);
    const ping = ["ping", "-c1", "-W5", address];
    expect(await docker("h1", "run", "--rm", "--network", "weave", busyboxImage, ...ping)).toContain(
      "1 packets received",
    );
  },
);

test("a container is back on the mesh after its Docker was killed, and nothing is left when all are gone", async () => {
  await runDetached("h1", "four", "--restart", "always");
  // Docker starts it before its API can report the network's name.
  await docker("h1", "network", "create", "--driver", "weave", "--ipam-driver", "weave", "apart");
  await docker("h1", "run", "--detach", "--name", "five", "--network", "apart", "--restart", "always", busyboxImage);
  const before = await addressOf("h1", "four", "IPAddress");
  await lab.ok("h1", "sh", "-c", "kill -KILL $(cat /run/docker.pid)");
  await daemons[0]?.ended;
  daemons = [await startDocker(lab, "h1", folder), ...daemons.slice(1)];
  const address = await addressOf("h2", "two", "IPAddress");
  const reaches = async () =>
    (await lab.exec("h1", dockerClient, "exec", "four", "ping", "-c1", "-W1", address)).status === 0;
  await until(reaches, { what: "the container to be back" });
  const four = await addressOf("h1", "four", "IPAddress");
  expect((await docker("h1", "exec", "four", "cat", "/etc/hosts")).split(/\s+/)).toContain(four);
  if (dockerRelease >= 29) expect(four).toBe(before);
  await until(async () => (await known("h2", "four")) === four, { what: "its name" });
  const isBack = async () => (await attached()).some(({ name, network }) => name === "five" && network === "apart");
  await until(isBack, { what: "the container of the separate network" });
  await docker("h1", "rm", "--force", "one", "four", "five");
  expect(await attached()).toEqual([]);
  expect(await lab.ok("h1", "ip", "-o", "link", "show", "type", "veth")).not.toMatch(/vethwepl|we[0-9a-f]{12}/);
});
