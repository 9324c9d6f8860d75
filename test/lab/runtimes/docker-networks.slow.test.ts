/**
 * Docker's networks and options, where reference/ has no counterpart on a bridge: with the usual release on h1, and with 28 on h2.
 * Each host has the container `web`. The tests of a host build on each other.
 */
import { beforeAll, describe, expect, test } from "vitest";
import { containerLab, soon } from "../support/container-lab.ts";
import { dockerRelease, egressAddressOf } from "../support/runtimes/docker-host.ts";

const lab = containerLab({ hosts: 2, ipv6: true, containers: 0 });
const hosts = [
  { host: "h1", release: dockerRelease, number: 1, next: 2 },
  { host: "h2", release: 28, number: 2, next: 1 },
] as const;
const web = (number: number) => `10.32.7.${number}`;
/** Prints the page, or "failed". A test that expects that waits for the shorter time. */
const get = (address: string, seconds = 20) => `timeout ${seconds} wget -qO- ${address} || echo failed`;
/** Runs the lines at the same time, so that their time-outs overlap. The order of their output is arbitrary. */
const atOnce = (lines: readonly string[]) => `${lines.map((line) => `(${line}) &`).join(" ")} wait`;
const multicast = 'ip route get 239.1.1.1 | grep -o "eth[0-9]"';
const create = "docker network create -d weave --ipam-driver";

beforeAll(async () => {
  await lab.startNameServer("h1", "10.99.0.1", "192.0.2.80");
  const started = hosts.map(async ({ host, release, number }) => {
    await lab.startDocker(host, { release, nameServer: "10.99.0.1" });
    await lab.sh(host, `docker run -d --name web --network weave --ip ${web(number)} -p 8080:80 nginx`);
  });
  await Promise.all(started);
});

test("one more container starts no program, and makes the router compare none of the host's routes", async () => {
  // The first container changed the host's own network: Docker's bridge came up, and got an IPv6 address a second or
  // two later. Some controllers react to that only after a pause, which the barrier skips.
  await soon(() => lab.sh("h1", "ip -6 address show dev docker_gwbridge -tentative")).toContain("fe80::");
  await lab.settled();
  const count = async () => {
    const trace = lab.start(
      "h1",
      "sh",
      "-c",
      "exec strace -f -yy -X raw -e trace=execve,sendto -p $(head -1 /run/weave/router.pid | cut -d' ' -f1) 2>&1",
    );
    await trace.printed("attached");
    await lab.sh("h1", "docker run -d --name counted --network weave -p 8099:80 busybox");
    await soon(() => lab.known("h2", "counted")).not.toBe("");
    await lab.sh("h1", "docker rm -f counted");
    await soon(() => lab.known("h2", "counted")).toBe("");
    await lab.settled("h1");
    await trace.stop("SIGINT");
    // RTM_GETLINK, RTM_GETADDR, RTM_GETROUTE and RTM_GETRULE, with NLM_F_DUMP.
    const dump = /nlmsg_type=0x(12|16|1a|22)\b[^{]*nlmsg_flags=0x(301|1\|0x300)/g;
    // strace names a socket's protocol only if the socket is in its own namespace, which is the host's.
    const ofHost = /NETLINK:\[ROUTE:.*nlmsg_type=0x(1a|22)\b[^{]*nlmsg_flags=0x(301|1\|0x300)/g;
    const matches = (pattern: RegExp) => trace.stdout().match(pattern)?.length ?? 0;
    return { programs: matches(/execve\(/g), dumps: matches(dump), dumpsOfHost: matches(ofHost) };
  };
  // The router compares everything every two minutes. That may fall into one of the two runs.
  const [first, second] = [await count(), await count()];
  expect(Math.min(first.programs, second.programs)).toBe(0);
  expect(Math.min(first.dumpsOfHost, second.dumpsOfHost)).toBe(0);
  // There are 27, all in the container's own namespace. A visit that races with Docker is repeated, and adds a few.
  expect(Math.min(first.dumps, second.dumps)).toSatisfy((dumps: number) => dumps > 0 && dumps <= 35);
});

test("a network's subnet, range, MTU and IPv6; Docker's next container creates it again in the mesh", async () => {
  const options =
    "--subnet 10.37.1.0/24 --gateway 10.37.1.1 --ip-range 10.37.1.64/26 --ipv6 -o com.docker.network.driver.mtu=1300";
  for (const { host } of hosts) await lab.sh(host, `${create} weave ${options} tuned`);
  await soon(() => lab.sh("h2", "weave network rm tuned")).toBeDefined();
  await lab.sh("h2", "docker run -d --name fixed --network tuned --ip 10.37.1.9 busybox");
  const ipv6 = await lab.sh("h2", "docker inspect -f {{.NetworkSettings.Networks.tuned.GlobalIPv6Address}} fixed");
  const script = `ping -c1 -w30 10.37.1.9 && ping -c1 -w30 ${ipv6} && ip address show eth0`;
  const printed = await lab.sh("h1", `docker run --rm --network tuned busybox sh -c '${script}'`);
  expect(printed).toMatch(/mtu 1300 .*inet 10\.37\.1\.(6[4-9]|[7-9]\d|1[0-2]\d)\/24/s);
});

describe.each(hosts)("Docker $release on $host", ({ host, number, next }) => {
  const type = async (...lines: string[]) => (await lab.sh(host, lines.join("; "))).split("\n");
  const inside = (name: string, ...script: string[]) => type(`docker exec ${name} sh -c '${script.join("; ")}'`);
  const [near, far] = [`10.99.0.${number}:8080`, `10.99.0.${next}:8080`];

  test("another container's address, a subnet outside the range and Docker's own addresses are refused", async () => {
    expect(await lab.says(host, `docker run --rm --network weave --ip ${web(next)} busybox true`)).toContain(web(next));
    expect(await lab.says(host, "docker network create -d weave other")).toContain(`${create} weave NAME`);
    expect(await lab.says(host, `${create} weave --subnet 10.48.0.0/24 other`)).toContain("10.32.0.0/13");
  });

  test("weave attach is for containers without a network or on Docker's bridge, and not on the host's", async () => {
    for (const network of ["none", "bridge", "host"])
      await type(`docker run -d --name on-${network} --network ${network} busybox`);
    await type("weave attach on-none; weave attach on-bridge");
    for (const name of ["on-none", "on-bridge"]) expect(await inside(name, get(web(next)))).toEqual(["hello"]);
    expect(await lab.says(host, "weave attach on-host")).toContain("uses host networking");
  });

  test("network connect and disconnect leave the egress interface, the ports and multicast where they are", async () => {
    await type("docker run -d --name foreign --stop-timeout 0 -p 8081:80 nginx");
    for (const step of ["network connect weave", "restart -t 0"]) {
      await type(`docker ${step} foreign`);
      // Docker joins the networks in random order, so only its address tells the bridge's interface.
      const [own] = await type("docker inspect -f {{.NetworkSettings.Networks.bridge.IPAddress}} foreign");
      const source = 'ip route get 239.1.1.1 | grep -o "src [0-9.]*"';
      expect(await inside("foreign", get(web(next)), source, get(far))).toEqual(["hello", `src ${own}`, "hello"]);
    }
    await type("docker network disconnect weave foreign");
    const left = await inside("foreign", "ls /sys/class/net | grep -c eth", "grep -c ^10.[34] /etc/hosts || true");
    expect(left).toEqual(["1", "0"]);
    expect(await type(get("127.0.0.1:8081"))).toEqual(["hello"]);
  });

  test("a container is on weave and on separate networks, in either order, and keeps its routes to the whole mesh", async () => {
    // Before release 28 Docker configures a container's interfaces in the order of their networks' names.
    const [early, late] = [`apart${number}`, `zlate${number}`];
    await type(`${create} weave ${early}; ${create} null ${late}`);
    await type(
      `docker run -d --name apart --network ${early} -p 8082:80 nginx; docker run -d --name zz --network ${late} nginx`,
    );
    const all = [
      web(next),
      ...(await type("docker inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' apart zz")),
    ];
    await type("docker create --name all --network weave busybox");
    for (const name of ["all", "web"])
      await type(`docker network connect ${early} ${name}; docker network connect ${late} ${name}`);
    await type(`docker start all; docker network connect weave zz; docker network connect ${early} zz`);
    for (const name of ["all", "web", "zz"])
      expect(await inside(name, ...all.map((one) => get(one)))).toEqual(Array(3).fill("hello"));
    await type(`docker network disconnect ${early} web; docker network disconnect ${late} web`);
    expect(await inside("web", get(web(next)))).toEqual(["hello"]);
    expect(await inside("apart", "ip address")).not.toContainEqual(expect.stringContaining("inet6 fd"));
  });

  test("published ports work from other networks, and are the only way in", async () => {
    const [gateway] = await type("weave expose");
    expect(await inside("on-none", get(`${gateway}:8080`), get(`${gateway}:8082`))).toEqual(["hello", "hello"]);
    for (const name of ["web", "apart", "foreign"])
      expect(await inside(name, get(near), get(`10.99.0.${number}:8082`)), name).toEqual(["hello", "hello"]);
    const [egressAddress = ""] = await type(egressAddressOf("apart"));
    const attempts = ["web", "on-none"].map((name) => inside(name, get(egressAddress, 1)));
    expect(await Promise.all(attempts)).toEqual([["failed"], ["failed"]]);
  });

  test("Docker's own networks and the mesh stay apart on a host that has an address on both", async () => {
    const option = "-o com.docker.network.bridge.name";
    const networks = ["", `${option}=named`, `--internal ${option}=inner`];
    for (const [at, flags] of networks.entries())
      await type(
        `docker network create --subnet 172.29.${at}.0/24 ${flags} own${at}`,
        `docker run -d --name own${at} --network own${at} nginx`,
      );
    const script = networks.map((_, at) => get(`172.29.${at}.2`, 1));
    expect(await type(get("172.29.0.2"), get("172.29.1.2"))).toEqual(["hello", "hello"]);
    expect(await inside("on-none", atOnce(script))).toEqual(["failed", "failed", "failed"]);
    expect(await inside("own0", get(web(number), 1), get(far), multicast)).toEqual(["failed", "hello", "eth0"]);
  });

  test("--internal has no egress, also for a container that adds a route, and by DNS only with a second network", async () => {
    await type(
      `${create} null --internal closed; docker run -d --name closed${number} --network closed --cap-add NET_ADMIN busybox`,
    );
    const ways = [far, near, "169.254.67.83:8080"].map((target) => get(target, 1));
    const script = ["ip route add default via 169.254.67.83", atOnce(ways), "ip route del default"];
    expect(await inside(`closed${number}`, ...script)).toEqual(["failed", "failed", "failed"]);
    const lookUp = (name: string) => `nslookup -type=a ${name} 169.254.67.83 | grep -m1 -c ^Name: || true`;
    const found = () => inside(`closed${number}`, lookUp(`closed${number}.weave.internal`), lookUp("example.org"));
    expect(await found()).toEqual(["1", "0"]);
    await type(`docker network connect bridge closed${number}`);
    await soon(found).toEqual(["1", "1"]);
  });
});
