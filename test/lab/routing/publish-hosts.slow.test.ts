/**
 * `weave publish` with IPv6, an exit gateway and two publishing hosts. h1 is `vps` with Docker and ufw, h2 is `home` with Docker behind
 * a NAT, and h3 is a second public host. Clients are in a namespace that only h1 and h3 reach. Each test builds on the ones before it.
 */
import { spawn } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { anyStatus, run } from "../../../host/run.ts";
import { containerLab, networkPolicy, selecting, soon } from "../support/container-lab.ts";
import { container, decisionsOf } from "../support/decisions.ts";
import { filterBridges } from "../support/host/bridged-filtering.ts";
import { placeUfw } from "../support/host/firewall-hosts.ts";
import { programOf } from "../support/mesh-lab.ts";
import { machine, siteAddressOf, siteOf } from "../support/topologies/site.ts";

const lab = containerLab({ hosts: 3, containers: 0, ipv6: true, words: ["--nat=h2=port-restricted"] });
const { sh, says, directory } = lab;
const [vps, home, second] = ["h1", "h2", "h3"] as const;
const [client, server, secondServer] = ["198.51.100.7", "203.0.113.10", "203.0.113.20"];
const [client6, stranger6, server6, router6] = ["2001:db8:7::7", "2001:db8:7::8", "2001:db8:5::1", "2001:db8:5::a"];
/** With this route the clients are in a network of the host, so its own containers do not answer them through another host. */
const routeToClients = `ip route add 198.51.100.0/24 via ${machine}`;
const internet = siteOf(lab, [client]);

const decided = decisionsOf(lab, vps);
const outside = async (script: string) =>
  (await run("sh", ["-c", script], { netns: internet.netns(), acceptStatus: anyStatus })).stdout.trim();
/** Prints the answer, or curl's exit status: 7 for a refusal, and 28 for a timeout. */
const curl = (target: string, flags = "") =>
  `curl -sg --noproxy "*" --connect-timeout 1 -m 20 ${flags} ${target} || echo $?`;
const get = (port: number) => outside(curl(`${server}:${port}`, `--interface ${client}`));
const get6 = (port: number | string, from = client6) => outside(curl(`[${server6}]:${port}`, `--interface ${from}`));
const listed = () => sh(vps, "weave publish ls");
/** Retries until the publishing host knows the name, which may depend on an event that Docker has yet to send. */
const add = (name: string, ports: string, options: { network?: string } = {}) =>
  soon(() => lab.client(vps).call("PUT /v1/published", { name, ports, ...options })).toBeDefined();

/** Answers HTTP at port 80 and UDP at port 7002, in both families, with its name and the client's address. UDP also returns the datagram. */
const serverScript = `const name = process.argv[2], text = (address) => name + " " + address.replace("::ffff:", "");
  const socket = require("node:dgram").createSocket("udp6");
  socket.on("message", (data, { address, port }) => socket.send(text(address) + " " + data, port, address)).bind(7002);
  require("node:http")
    .createServer(({ url, socket }, response) => response.end(url === "/big" ? "x".repeat(300000) : text(socket.remoteAddress)))
    .listen(80);`;
const serving = (name: string) => `${process.execPath} ${directory}/server.cjs ${name}`;
const start = (host: string, name: string, flags: string) =>
  sh(host, `docker run -d --init --name ${name} -v /:/host ${flags} busybox chroot /host ${serving(name)}`);
const inDocker = (host: string, name: string, script: string) =>
  sh(host, `docker exec ${name} chroot /host sh -c '${script}'`);

/** A namespace with a strict reverse-path filter, whose server calls itself `name`. */
async function attach(host: string, flags: string, name: string) {
  const pod = await lab.newPod();
  await sh(pod, "sysctl -w net.ipv4.conf.all.rp_filter=1");
  lab.start({ ...pod, host }, ...serving(name).split(" "));
  // A port that is published before its server listens is listed as waiting until the host checks it again.
  await soon(() => sh(pod, "ss -Hltn")).toContain(":80 ");
  return lab.attach(host, flags, pod);
}

/** Sends ten datagrams a second from `sourcePort`, and accepts answers only from `target`. Prints the start and the length of each. */
function flow(target: string, port: number, { bytes = 10, sourcePort = 0 } = {}) {
  const [type, source] = target.includes(":") ? ["udp6", client6] : ["udp4", client];
  const script = `const socket = require("node:dgram").createSocket({ type: "${type}", reuseAddr: true });
    socket.on("error", () => {}).on("message", (data) => console.log(String(data).split(" ", 2).join(" "), data.length));
    socket.bind(${sourcePort}, "${source}").connect(${port}, "${target}", () => {
      console.log("sending");
      setInterval(() => socket.send("x".repeat(${bytes})), 100);
    });`;
  const program = programOf(spawn("nsenter", [`--net=${internet.netns()}`, process.execPath, "-e", script]), "a flow");
  onTestFinished(() => program.stop());
  return program;
}

beforeAll(async () => {
  await lab.file("server.cjs", serverScript);
  await Promise.all([lab.startDocker(home), lab.startDocker(vps)]);
  await placeUfw(lab, vps);
  for (const [host, address] of [
    [vps, server],
    [second, secondServer],
  ] as const) {
    await internet.connect(host);
    await outside(`ip route add ${address} via ${siteAddressOf(host)}`);
    await sh(host, `ip address add ${address}/32 dev site`);
  }
  await sh(vps, routeToClients);
  await outside(`ip address add ${router6}/64 dev switch nodad
    for address in ${client6} ${stranger6} fd77::7; do ip address add $address/128 dev lo; done`);
  await sh(vps, `ip address add ${server6}/64 dev site nodad; ip route replace default via ${router6}`);
  await sh(vps, "sysctl -w net.ipv4.conf.all.rp_filter=2; ufw allow 6783; ufw --force enable");
});

describe("IPv6", () => {
  test("a TCP and a UDP server see the client's address, and the host's other settings stay", async () => {
    await start(home, "web", "--network weave --label app=web");
    for (const ports of ["8080:80", "7002/udp"]) await add("web", ports);
    const state = await says(vps, "sysctl net.ipv6.conf.all.force_forwarding");
    if (!state.includes("= 0")) {
      // Before Linux 6.17.
      await soon(listed).toMatch(/active, IPv4 only.*Set net.ipv6.conf.all.forwarding=1/s);
      await sh(vps, "sysctl -w net.ipv6.conf.all.forwarding=1");
    }
    await soon(() => get6(8080)).toBe(`web ${client6}`);
    await flow(server6, 7002).printed(`web ${client6}`);
    expect(await get(8080)).toBe(`web ${client}`);
    await soon(listed).toMatch(/^8080\/tcp +web:80\/tcp +h2 +active$/m);
    expect(await sh(vps, curl(`[${server6}]:8080`))).toBe(`web ${server6}`);
    expect(await sh(vps, "sysctl -n net.ipv6.conf.all.forwarding")).toBe(state.includes("= 0") ? "0" : "1");
  });

  test("large packets pass, also a path with the smallest MTU", async () => {
    await flow(server6, 7002, { bytes: 4_000 }).printed(`web ${client6} 4018`);
    await sh(vps, `ip route add ${client6} via ${router6} mtu lock 1280`);
    expect(await get6("8080/big")).toHaveLength(300_000);
    await flow(server6, 7002, { bytes: 3_000 }).printed(`web ${client6} 3018`);
  });

  test("the internet reaches nothing else of the container, and containers do not reach the host", async () => {
    const address = await sh(home, "docker exec web ip -6 -o address show scope global | grep -o 'fd[0-9a-f:]*'");
    await outside(`ip route add ${address} via ${server6}`);
    expect(await outside(curl(`[${address}]`, `--interface ${client6}`))).toBe("28");
    const own = await sh(vps, "ip -6 -o address show dev weave scope global | grep -o 'fd[0-9a-f:]*'");
    expect(await sh(vps, curl(`[${address}]`))).toBe(`web ${own}`);
    expect(await inDocker(home, "web", `ping -c1 -W1 ${own} >/dev/null || echo $?`)).toBe("1");
  });

  test("a policy sees the client's address, and only the flag admits private clients, by masquerading", async () => {
    expect([await get6(8080, stranger6), await get6(8080, "fd77::7")]).toEqual([`web ${stranger6}`, "7"]);
    await sh(vps, "weave publish add web 8081:80 --masquerade");
    await soon(() => get6(8081, "fd77::7")).toMatch(/^web fd(?!77::7)/);
    const ingress = [{ from: [{ ipBlock: { cidr: `${client6}/128` } }, { ipBlock: { cidr: "0.0.0.0/0" } }] }];
    await lab.apply(networkPolicy("default/web", { ...selecting("web"), ingress }));
    await lab.settled();
    expect(await get6(8080, stranger6)).toBe("28");
    expect(await get6(8080)).toBe(`web ${client6}`);
  });

  test("a container without IPv6 is listed as such, and its port refuses IPv6 clients at once", async () => {
    await sh(vps, "weave network add back; weave expose --network back");
    await lab.settled();
    await attach(second, "--name=old --network=back", "old");
    await add("old", "8082:80", { network: "back" });
    await soon(() => get(8082)).toBe(`old ${client}`);
    await lab.settled();
    expect(await listed()).toMatch(/^8082.*active, IPv4 only$.*8082\/tcp rejects IPv6 clients: old has no IPv6/ms);
    expect(await get6(8082)).toBe("7");
  });

  test("a container that switches IPv6 off keeps its IPv4 clients", async () => {
    const pod = await attach(home, "--name=off", "off");
    await sh(pod, "sysctl -w net.ipv6.conf.all.disable_ipv6=1");
    await add("off", "8083:80");
    await soon(() => get(8083)).toBe(`off ${client}`);
    expect(await listed()).toContain("off cannot reply to IPv6 clients through this host");
    await lab.settled();
    expect(await says(home, "weave status")).toMatch(/cannot reply to IPv6 clients .* has no IPv6 address/);
    await sh(vps, "weave publish rm 8083");
    await sh(home, `weave detach ${pod.path}`);
  });

  test("a router that starts after a flush guards the interfaces that the earlier one opened", async () => {
    const guarded = () => says(vps, "nft list set inet weave ingress.opened6");
    const wasOpened = (await guarded()).includes('"site"');
    await lab.lab("kill", vps);
    await sh(vps, "nft delete table inet weave");
    await lab.lab("start", vps);
    await soon(() => get6(8080)).toBe(`web ${client6}`);
    expect((await guarded()).includes('"site"')).toBe(wasOpened);
  });

  test("a flow ends with weave publish rm, and so does forwarding with the last port", async () => {
    const running = flow(server6, 7002);
    await running.printed("web");
    await sh(vps, "weave publish rm 7002/udp; weave publish ls");
    const printed = running.stdout();
    await sh(vps, "weave publish rm 8080; weave publish rm 8081");
    expect(running.stdout().length - printed.length).toBeLessThan(60);
    expect(await says(vps, "sysctl net.ipv6.conf.site.force_forwarding")).not.toContain("= 1");
    expect(await sh(vps, "ip -6 address show dev weave scope global")).toBe("");
  });
});

describe("a port and its container's host", () => {
  test("another host's container of that name gets no client, also after restarts", async () => {
    await add("web", "8080:80");
    await attach(second, "--name=web", "rival");
    const warning = `remains bound to ${home}, but the name web is claimed by ${second}`;
    await lab.settled();
    expect(await listed()).toContain(warning);
    await sh(home, "docker stop -t 0 web");
    for (const command of ["kill", "start"]) await lab.lab(command, vps);
    await soon(listed).toMatch(/^8080.*is waiting for a container named web on h2$/m);
    expect(await sh(vps, "weave status")).toContain(warning);
    expect(await get(8080)).toBe("28");
    await sh(home, "docker start web");
    await soon(() => get(8080)).toBe(`web ${client}`);
    await soon(() => get6(8080)).toBe(`web ${client6}`);
    await soon(async () => `${await get(8082)}\n${await listed()}`).toContain(`old ${client}`);
  });

  test("the user chooses among several hosts, and the warning's commands work", async () => {
    expect(await says(vps, "weave publish add web 8084:80")).toContain("h2, h3 each have a container named web");
    expect(await sh(vps, "weave publish add web 8080:80")).toMatch(/^8080\S+ +\S+ +h2 /m);
    const [, moving = "false", reserving = "false"] = /run (weave .*?)\. .*admin host: (.*)/.exec(await listed()) ?? [];
    await sh(vps, moving);
    await soon(() => get(8080)).toBe(`rival ${client}`);
    await sh(vps, `weave publish add web 8080:80 --host ${home}; ${reserving}`);
    await lab.settled();
    expect(await listed()).not.toContain("claimed");
    await soon(() => get(8080)).toBe(`web ${client}`);
  });
});

describe("a container that leaves through the publishing host", () => {
  const routed = "--network weave --label weave.route=default";
  /** Its own port, a separate network, the gateway's container, a third host's container, and two ports of Docker. */
  const expected = { 25: "mail", 8082: "old", 8085: "local", 8086: "db", 9001: "bridged", 9002: "local" };
  const seenBy = (host: string, name: string) =>
    inDocker(
      host,
      name,
      Object.keys(expected)
        .map((port) => `(${curl(`${server}:${port}`)}); echo`)
        .join("; "),
    );
  const asFromInternet = Object.values(expected)
    .map((name) => `${name} ${server}`)
    .join("\n");

  test("reaches the public ports from the public address", async () => {
    // br_netfilter keeps a translated packet in the bridge, which is the harder case.
    await filterBridges(lab, vps);
    await sh(vps, "weave route add default");
    await start(home, "mail", routed);
    await start(vps, "local", `--network weave -p ${server}:9002:80`);
    await start(vps, "bridged", `-p 9001:80 -p 127.0.0.1:9003:80 -p ${siteAddressOf(vps)}:9004:80`);
    await attach(second, "--name=db", "db");
    await add("mail", "25:80");
    await add("local", "8085:80");
    await add("db", "8086:80");
    await soon(() => seenBy(home, "mail")).toBe(asFromInternet);
    const mail = container(await lab.known(home, "mail"));
    for (const port of Object.keys(expected))
      expect(await decided(mail, server, Number(port))).toContain(`${server} > `);
  });

  test("so does a container of the gateway itself", async () => {
    await start(vps, "near", routed);
    await soon(() => seenBy(vps, "near")).toBe(asFromInternet);
    await add("near", "8087:80");
    await soon(() => inDocker(vps, "near", curl(`${server}:8087`))).toBe(`near ${server}`);
    expect(await inDocker(home, "mail", curl(`${server}:8087`))).toBe(`near ${server}`);
  });

  test("but no port that the internet does not reach", async () => {
    lab.start(vps, ...serving("host").split(" "));
    await soon(() => sh(vps, curl(server))).toBe(`host ${server}`);
    const bridged = await sh(vps, "docker inspect -f {{.NetworkSettings.IPAddress}} bridged");
    const closed = [server, `${server}:9003`, `${server}:9004`, `${siteAddressOf(vps)}:9004`, bridged];
    const probes = `${closed.map((target) => `(${curl(target)}) &`).join(" ")} wait`;
    for (const statuses of await Promise.all([inDocker(home, "mail", probes), inDocker(vps, "near", probes)]))
      expect(statuses).toMatch(/^(\d+\n?){5}$/);
    const mail = container(await lab.known(home, "mail"));
    for (const [address, port = 80] of closed.map((target) => target.split(":")))
      expect(await decided(mail, address as string, Number(port))).toMatch(/^(not_exposed|no_gateway)/);
    expect(await sh(vps, "weave status")).not.toMatch(/loop/);
  });

  test("without the route the ports are closed to it", async () => {
    const pod = await attach(second, "--name=direct", "direct");
    await sh(pod, `ip route add ${server} via ${await lab.hostAddress(vps)}`);
    const both = `(${curl(`${server}:25`)}); echo; ${curl(`${server}:9001`)}`;
    await soon(() => sh(pod, both)).toBe(`mail ${server}\nbridged ${server}`);
    await sh(vps, "weave route rm default");
    await lab.settled();
    expect(await sh(pod, both)).toMatch(/^\d+\s+\d+$/);
    expect(await sh(vps, "bridge -d link show dev weave-tap")).toMatch(/hairpin off.*isolated on/s);
  });

  test("a container whose gateway is its own host reaches that host's ports", async () => {
    const pod = await lab.addPod(vps, "pod", "1");
    await soon(() => sh(pod, `(${curl(`${server}:8082`)}); echo; ${curl(`${server}:8085`)}`)).toBe(
      `old ${server}\nlocal ${server}`,
    );
    // The host has a second address on the mesh now.
    expect(await get(8080)).toBe(`web ${client}`);
  });
});

test("a UDP client that keeps its port changes to the second host when the first has failed, and not before", async ({
  annotate,
}) => {
  await sh(second, routeToClients);
  await start(home, "game", "--network weave");
  await add("game", "7010:7002/udp");
  await sh(vps, `weave publish approve ${second} game 7002/udp`);
  await lab.settled();
  await soon(() => sh(second, "weave publish add game 7010:7002/udp")).toContain("active");
  const first = flow(secondServer, 7010, { sourcePort: 51_820 });
  await first.printed(`game ${client}`);
  await first.stop();

  // To the container this looks like a forgery by the other host. The first one forwards without its router.
  const moved = flow(server, 7010, { sourcePort: 51_820 });
  await flow(server, 7010).printed(`game ${client}`);
  await moved.printed("sending");
  await lab.signal(second, "SIGSTOP");
  await sleep(6_000);
  await lab.signal(second, "SIGCONT");
  expect(moved.stdout()).not.toContain("game");

  await sh(second, "ip link set eth0 down; ip link set site down");
  const failedAt = performance.now();
  await moved.printed(`game ${client}`);
  await annotate(`answered ${Math.round(performance.now() - failedAt)} ms after the failure`);
});
