/**
 * `weave publish` as in its guide: h1 is `vps` with ufw, and becomes confined. h2 is `home` with Docker, and h3 is `office`; both are
 * behind NATs. Clients are in a namespace that only h1 reaches. Each test builds on the ones before it.
 */
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { netnsOfName } from "../../../host/netns.ts";
import { anyStatus, run } from "../../../host/run.ts";
import { hostNamed, readLab } from "../../../weave-cli/lab/state.ts";
import { containerLab, networkPolicy, selecting, soon } from "../support/container-lab.ts";
import { decisionsOf, programOn, visitor } from "../support/decisions.ts";
import { placeUfw } from "../support/host/firewall-hosts.ts";
import { programOf } from "../support/mesh-lab.ts";
import { podman5Configure, podmanClear } from "../support/runtimes/podman-host.ts";
import { addressServer, machine, siteOf } from "../support/topologies/site.ts";

const lab = containerLab({ hosts: 3, containers: 0, words: ["--nat=h2=port-restricted,h3=symmetric"] });
const { sh, says, directory } = lab;
const [vps, home, office] = ["h1", "h2", "h3"] as const;
const [client, stranger, server] = ["198.51.100.7", "198.51.100.8", "203.0.113.10"];
const internet = siteOf(lab, [client, stranger]);

const decided = decisionsOf(lab, home);
const outside = async (script: string) =>
  (await run("sh", ["-c", script], { netns: internet.netns(), acceptStatus: anyStatus })).stdout;
const get = (port: number, from = client, path = "") =>
  outside(`curl -s --noproxy '*' --interface ${from} --connect-timeout 1 -m 20 ${server}:${port}/${path}`);
const listed = () => sh(vps, "weave publish ls");
/** Retries until the publishing host knows the name, which may depend on an event that Docker has yet to send. */
const add = (name: string, ports: string, options: { network?: string; mayMove?: boolean } = {}) =>
  soon(() => lab.client(vps).call("PUT /v1/published", { name, ports, ...options })).toBeDefined();
async function publish(name: string, ports: string): Promise<void> {
  await lab.client(home).call("PUT /v1/published/approvals", { host: vps, name, ports });
  await add(name, ports);
}
const apply = (manifest: object) => lab.client(home).call("POST /v1/policy/objects", { manifests: [manifest] });
/** A container that has the machine's programs. */
const start = (name: string, flags: string, command: string) =>
  sh(home, `docker run -d --init --name ${name} --network weave -v /:/host ${flags} busybox ${command}`);
const echo = (name: string) => `chroot /host ${process.execPath} ${directory}/echo.cjs ${name}`;

/** It leaves its address to the route, as most UDP servers do. It answers with its name, the client, and the datagram. */
const echoServer = `const socket = require("node:dgram").createSocket("udp4");
  socket.on("message", (data, { address, port }) => socket.send(process.argv[2] + " " + address + " " + data, port, address));
  socket.on("message", (data, { address }) => console.log(address, String(data).slice(0, 40)));
  socket.bind(7002, () => console.log("listening"));`;
/** The first port is closed, so that the container's kernel answers too. */
const sender = `const [source, target, word] = process.argv.slice(2), socket = require("node:dgram").createSocket("udp4");
  socket.bind(0, source, () => socket.send(word, 7003, target, () => socket.send(word, 7002, target, () => socket.close())));`;
/** One flow that never pauses. Prints the start and the length of each answer. */
const flow = (port: number, bytes: number) => {
  const script = `const socket = require("node:dgram").createSocket("udp4");
    socket.on("error", () => {}).on("message", (data) => console.log(String(data).split(" ", 2).join(" "), data.length));
    socket.bind(0, "${client}").connect(${port}, "${server}", () => setInterval(() => socket.send("x".repeat(${bytes})), 100));`;
  const program = programOf(spawn("nsenter", [`--net=${internet.netns()}`, process.execPath, "-e", script]), "a flow");
  onTestFinished(() => program.stop());
  return program;
};

/** A namespace without a default route, and with a strict reverse-path filter. By default it serves the client's address. */
async function attach(host: string, flags: string, command = ["-e", addressServer, "80"]) {
  const pod = await lab.newPod();
  await sh(pod, "sysctl -w net.ipv4.conf.all.rp_filter=1");
  lab.start({ ...pod, host }, process.execPath, ...command);
  return lab.attach(host, flags, pod);
}

beforeAll(async () => {
  await lab.file("echo.cjs", echoServer);
  await lab.file("send.cjs", sender);
  await Promise.all([lab.startDocker(home), internet.connect(vps), placeUfw(lab, vps)]);
  await outside(`ip route add ${server} via 192.168.5.1`);
  await internet.addDockersFirewall(vps);
  await sh(vps, `ip address add ${server}/32 dev site; ip route add 198.51.100.0/24 via ${machine}`);
  await sh(vps, "ufw allow 6783; ufw --force enable; weave expose");
});

test("a TCP and a UDP server behind a NAT log the client's address, also if the publishing host is exposed", async () => {
  await start("web", "--label app=web -p 8000:80", "sh -c 'head -c 300000 /dev/zero >/www/big; httpd -f -vv -h /www'");
  await start("dns", "", "chroot /host /usr/sbin/dnsmasq -d -q --no-resolv --no-hosts --address=/game.test/192.0.2.1");
  await add("web", "8080:80");
  await add("dns", "53/udp");
  await soon(() => get(8080)).toContain("hello");
  expect(await get(8080, client, "big")).toHaveLength(300_000);
  await soon(() => outside(`dig +short +time=1 -b ${client} @${server} game.test`)).toContain("192.0.2.1");
  expect(await says(home, "docker logs web")).toContain(client);
  expect(await says(home, "docker logs dns")).toContain(`query[A] game.test from ${client}`);
  await soon(listed).toMatch(/^8080\/tcp +web:80\/tcp +h2 +active, IPv4 only$/m);
});

test("a port that the host uses is refused, also at the end of a range", async () => {
  await lab.start(vps, process.execPath, "-e", addressServer, "2200").printed("listening");
  expect(await says(home, "weave publish add dns 8000")).toContain("port 8000/tcp is in use");
  const refusals = {
    "2190-2200": "port 2200/tcp is in use",
    "6784/udp": "weave is using",
    "8080-8081": "publishes 8080/tcp",
  };
  for (const [ports, reason] of Object.entries(refusals))
    expect(await says(vps, `weave publish add web ${ports}`)).toContain(reason);
});

test("a confined host waits for an admin's approval, and a running flow of large datagrams follows a move", async () => {
  const { fingerprint } = await lab.json<{ fingerprint: string }>(home, "admin", "rotate");
  await Promise.all([vps, office].map((host) => sh(host, `weave admin trust ${fingerprint}`)));
  await sh(home, `weave host confine ${vps} weave`);
  await start("game", "", echo("home"));
  await soon(() => lab.known(vps, "game")).not.toBe("");
  const running = flow(7002, 4_000);
  const approval =
    /weave publish approve .*/.exec(await sh(vps, "weave publish add game 7000-7002/udp --may-move"))?.[0] ?? "false";
  expect(await says(office, approval)).toContain("not an admin");
  expect(await sh(vps, "weave status")).toContain(approval);
  expect(running.stdout()).toBe("");
  await sh(home, approval);
  await running.printed(`home ${client} 4018`);
  await attach(office, "--name=game", [`${directory}/echo.cjs`, "office"]);
  await sh(home, "docker rm -f game");
  await running.printed(`office ${client} 4020`);
});

test("an approved range covers its parts, and no other port or protocol", async () => {
  await sh(
    vps,
    "for ports in 7096:7002 7097:6999/udp 7098:7003/udp 7099:7002/udp; do weave publish add game $ports --may-move; done",
  );
  await flow(7099, 10).printed(`office ${client}`);
  expect((await listed()).match(/^\d+(?=.*is waiting for approval)/gm)?.toSorted()).toEqual(["7096", "7097", "7098"]);
});

test("a host needs no approval for its own container, but for a replica elsewhere", async () => {
  const pod = await attach(vps, "--name=own");
  await add("own", "85:80", { mayMove: true });
  await soon(() => get(85)).toBe(client);
  await attach(office, "--name=own");
  await sh(vps, `weave detach ${pod.path}`);
  await lab.settled();
  expect(await listed()).toMatch(/^85.*is waiting for approval/m);
  expect(await get(85)).toBe("");
  expect(await decided(visitor(client, vps), server, 85)).toMatch(/^no_gateway.*weave publish approve h1 own 80/);
});

test("a container gets no packet until it can answer through the publishing host", async () => {
  const late = await attach(office, "--name=late.app.weave.internal");
  await sh(late, "ip link set ethwe down");
  await publish("late.app", "84:80");
  await lab.settled();
  expect(await listed()).toMatch(/84.*is waiting until late.app can reply through this host.*weave status on h3/);
  expect(await sh(vps, "nft list ruleset")).not.toMatch(/dport 84 .*dnat (ip )?to/);
  await sh(late, "ip link set ethwe up");
  await soon(() => get(84)).toBe(client);
});

test("a policy sees the client's address, and only the flag admits private clients, by masquerading", async () => {
  await soon(() => get(8080, stranger)).toContain("hello");
  await apply(
    networkPolicy("default/web", { ...selecting("web"), ingress: [{ from: [{ ipBlock: { cidr: `${client}/32` } }] }] }),
  );
  expect(await Promise.all([get(8080, stranger), get(84, machine)])).toEqual(["", ""]);
  await soon(() => get(8080)).toContain("hello");
  expect(await decided(visitor(client, vps), server, 8080)).toBe(`${client} > ${await lab.known(home, "web")}:80`);
  expect(await decided(visitor(stranger, vps), server, 8080)).toMatch(/^policy_ingress/);
  expect(await decided(visitor(machine, vps), server, 84)).toMatch(
    /^private_client.*add late.app 84:80.* --masquerade$/,
  );
  await sh(vps, "weave publish add late.app 84:80 --masquerade");
  await lab.settled();
  expect(await get(84, machine)).toBe(await lab.hostAddress(vps));
  expect(await decided(visitor(machine, vps), server, 84)).toContain(`${await lab.hostAddress(vps)} > `);
});

test("an approved name keeps a member's container of the same name from the port", async () => {
  await add("web", "8080:80", { mayMove: true });
  await attach(office, "--name=web");
  await sh(home, `weave dns approve ${home} web; docker stop -t 0 web`);
  await soon(listed).toMatch(/8080.*is waiting for a container.*the name is taken/);
  expect(await get(8080)).toBe("");
  await sh(home, "docker start web");
  await soon(() => get(8080)).toContain("hello");
});

/** Lets all sources reach the containers of `home`, whose own rules must hold too. forged-sources.slow.test.ts tests that check. */
async function withoutSourceCheck(): Promise<AsyncDisposable> {
  // A running router would fill the sets again.
  await lab.signal(home, "SIGSTOP");
  await sh(home, "for list in elsewhere4 own4 internet4; do nft flush set bridge weave spoofing.$list; done");
  return { [Symbol.asyncDispose]: () => lab.signal(home, "SIGCONT") };
}

/**
 * Sends a datagram from each source as an intruder on the publishing host would, and waits until the echo server `name` has them all.
 * Returns the sources for which any packet came back through the mesh.
 */
async function answeredSources(name: string, sources: readonly string[]): Promise<string[]> {
  await soon(() => lab.known(home, name)).not.toBe("");
  const [target, own, word] = [await lab.known(home, name), await lab.hostAddress(vps), randomUUID()];
  await using _ = await withoutSourceCheck();
  const capture = lab.start(vps, "sh", "-c", "exec tcpdump --immediate-mode -lnq -i weave -Q in ip 2>&1");
  await capture.printed("listening");
  const send = (source: string) => `${process.execPath} ${directory}/send.cjs ${source} ${target} ${word}`;
  for (const source of sources) {
    // Without this rule the exposed host would masquerade.
    const keeping = `chain out { type nat hook postrouting priority 0; ip saddr ${source} snat to ${source}; }`;
    await sh(
      vps,
      `ip address add ${source}/32 dev lo; nft 'table ip intruder { ${keeping}; }'; ${send(source)}
      nft delete table ip intruder; ip address del ${source}/32 dev lo`,
    );
    await soon(() => sh(home, `docker logs ${name}`)).toContain(`${source} ${word}`);
  }
  // The server answers in order, so this answer is the last.
  await sh(vps, send(own));
  await capture.printed(`${target}.7002 > ${own}.`);
  await capture.stop();
  return sources.filter((source) => new RegExp(`> ${source}[.:]`).test(capture.stdout()));
}

test("the publishing host gets answers only for public addresses, and only of approved containers", async () => {
  const ofHome = "192.0.2.77";
  await sh(home, `ip address add ${ofHome}/32 dev lo`);
  for (const name of ["lobby2", "lobby"]) await start(name, "", echo(name));
  for (const name of ["lobby2", "lobby"]) await soon(() => sh(home, `docker logs ${name}`)).toContain("listening");
  await sh(home, `weave publish approve ${vps} lobby 7002-7003/udp`);
  await add("lobby", "7101:7002/udp");
  await lab.settled();
  expect(await listed()).toMatch(/^7101.*active/m);
  expect(await answeredSources("lobby", ["192.168.1.50", "172.30.0.1", ofHome, "198.18.0.1"])).toEqual(["198.18.0.1"]);
  // A confined host's next packets would not even arrive, and the container's own rules must hold too.
  await sh(home, `weave host unconfine ${vps}`);
  expect(await answeredSources("lobby2", ["198.18.0.1"])).toEqual([]);
  await sh(home, `weave publish revoke ${vps} lobby 7002-7003/udp`);
  await lab.settled();
  expect(await answeredSources("lobby", ["198.18.0.3"])).toEqual([]);
  await sh(home, `weave host confine ${vps} weave`);
});

describe("with the other features", () => {
  test("a container's own question from a published port leaves by its own host", async () => {
    await start("other", "", echo("other"));
    await publish("other", "7200/udp");
    const inside = `nsenter -n -t ${await sh(home, "docker inspect -f {{.State.Pid}} other")}`;
    await soon(() => sh(home, `${inside} ip rule`)).toContain("sport 7200");
    await sh(vps, "ip address add 198.18.0.2/32 dev lo; ufw allow 5300");
    const netns = netnsOfName(hostNamed(await readLab(lab.name), home).edgeNetns);
    await run("ip", ["route", "add", "198.18.0.2", "via", "10.99.0.1"], { netns });
    const resolver = lab.start(
      vps,
      "sh",
      "-c",
      "exec dnsmasq -d -q -z -a 198.18.0.2 -p 5300 -R -A /a.test/192.0.2.2 2>&1",
    );
    await resolver.printed("started");
    await sh(home, `${inside} sysctl -w net.ipv4.conf.all.rp_filter=1`);
    expect(await sh(home, `${inside} dig +short -b 0.0.0.0#7200 -p 5300 @198.18.0.2 a.test`)).toBe("192.0.2.2");
    await resolver.printed("from 10.99.0.2");
  });

  test("a server that starts later at a published port is reported", async () => {
    await add("web", "2300");
    await lab.start(vps, process.execPath, "-e", addressServer, "2300").printed("listening");
    expect(await sh(vps, "weave status; weave publish rm 2300/tcp")).toContain("weave publish rm 2300/tcp");
  });

  test("large answers pass a path with a smaller MTU", async () => {
    await sh(vps, `ip route add ${client} via ${machine} mtu lock 900`);
    expect(await get(8080, client, "big")).toHaveLength(300_000);
    await flow(7002, 1_200).printed(`office ${client} 1220`);
    await sh(vps, `ip route del ${client}`);
  });

  test("a flow leaves an unhealthy replica, does not return, and ends with weave publish rm", async () => {
    const health = "--health-cmd 'test ! -e /sick' --health-interval 300ms --health-retries 1 --network-alias match";
    await start("first", health, echo("first"));
    await publish("match", "7301:7002/udp");
    const running = flow(7301, 10);
    await running.printed("first");
    await start("second", health, echo("second"));
    await sh(home, "docker exec first touch /sick");
    await running.printed("second");
    await sh(home, "docker exec first rm /sick");
    await soon(() => sh(home, "docker inspect -f {{.State.Health.Status}} first")).toBe("healthy");
    await sh(vps, "weave publish rm 7301/udp");
    const printed = running.stdout();
    expect(printed).not.toMatch(/second.*first/s);
    await listed();
    expect(running.stdout().length - printed.length).toBeLessThan(60);
  });

  test("a container of podman", async () => {
    await podman5Configure(lab, home, directory);
    onTestFinished(() => podmanClear(lab, home));
    await sh(home, `podman load -qi ${directory}/busybox.tar; podman network create -d weave weave`);
    await sh(home, `podman run -d --name pod --network weave -v /:/host registry.test/busybox:1 ${echo("podman")}`);
    await publish("pod", "7401:7002/udp");
    await flow(7401, 3_000).printed(`podman ${client}`);
  });

  test("a separate network needs the confinement's grant and an address of the host", async () => {
    await sh(home, "weave network add back");
    await lab.settled();
    await attach(office, "--name=db --network=back");
    const [approving, adding] = [
      `weave publish approve --network back ${vps} db 80`,
      "weave publish add --network back db 83:80",
    ];
    await expect(sh(home, approving)).rejects.toThrow("is confined and has no access to network");
    await expect(sh(vps, adding)).rejects.toThrow();
    await sh(home, `weave host confine ${vps} weave back; ${approving}`);
    await lab.settled();
    expect(await says(vps, adding)).toContain("weave expose --network back");
    await sh(vps, "weave expose --network back");
    await soon(() => get(83)).toBe(client);
  });

  test("beside another host's default route the ports work; with its own, connections leave by it", async () => {
    await sh(office, "weave route add default");
    await sh(home, `weave route approve ${office} default`);
    await lab.settled();
    expect(await sh(vps, "weave route ls")).toMatch(/default.*closed/);
    await start("mail", "--label weave.route=default", "httpd -f -h /www");
    await publish("mail", "25:80");
    await soon(() => get(25)).toMatch("hello");
    await sh(office, "weave route rm default");
    await sh(vps, "weave route add default; ip route del 198.51.100.0/24; ip route replace default via 192.168.5.10");
    await sh(home, `weave route approve ${vps} default`);
    await soon(() => sh(home, `docker exec mail timeout 2 wget -qO- ${stranger} || true`)).toMatch("192.168.5.1");
    expect(await get(25)).toContain("hello");
  });

  test("the ports return after a flush and after a restart", async () => {
    const running = flow(7002, 10);
    await running.printed("office");
    await sh(vps, "ufw disable; nft flush ruleset");
    await soon(() => get(8080)).toContain("hello");
    for (const command of ["kill", "start"]) await lab.lab(command, vps);
    await soon(() => get(8080)).toContain("hello");
    const before = running.stdout().length;
    await soon(() => running.stdout().length).toBeGreaterThan(before);
  });

  test("the host and its Docker containers connect from its public address, and other private clients are refused at once", async () => {
    await lab.startDocker(vps);
    await sh(vps, "ufw --force enable; docker network create app");
    const pod = await attach(vps, "--name=inner");
    await sh(pod, `ip route add default via ${await lab.hostAddress(vps)}`);
    await attach(office, "--name=seen");
    await publish("seen", "86:80");
    await add("inner", "89:80");
    await soon(() => get(86)).toBe(client);
    const curl = (address: string, port = 86) => `curl -s --noproxy "*" -m 3 ${address}:${port} || echo $?`;
    const inContainer = (flags: string, script: string) =>
      sh(vps, `docker run --rm -v /:/host ${flags} busybox chroot /host sh -c '${script}'`);
    const both = `${curl(server)}; ${curl(server, 89)}`;
    for (const network of ["weave", "bridge", "app"])
      await soon(() => inContainer(`--network ${network}`, both)).toBe(server + server);
    expect(await sh(vps, `${both}; dig +short +time=1 @${server} game.test`)).toBe(`${server}${server}192.0.2.1`);

    // Each of these would need an address that the server may trust. 7: refused.
    expect(await sh(vps, `${curl("127.0.0.1")}; ${curl("192.168.5.1")}`)).toBe("7\n7");
    expect(await outside(curl(`--interface ${machine} ${server}`))).toBe("7\n");
    // The host has the route `default`, so containers may leave through it.
    expect([await sh(pod, curl(server)), await sh(pod, curl("192.168.5.1"))]).toEqual([server, "7"]);
    expect(await decided(programOn(vps), server, 89)).toBe(`${server} > ${pod.address}:80`);
    expect(await outside(`dig +tries=1 +time=1 -b ${machine} @${server} game.test`)).toContain("refused");
    await apply(networkPolicy("default/shut", { ...selecting("shut"), policyTypes: ["Egress"] }));
    await lab.settled();
    expect(await sh(vps, "weave policy ls")).toContain("shut");
    expect(await inContainer("--network weave --label app=shut", curl(server))).toMatch(/^(7|28)$/);
  });
});

test("an ejected host's approvals are not listed", async () => {
  expect(await sh(home, "weave publish ls")).toContain(`${vps} may publish`);
  expect(await sh(home, `weave host rm ${vps}; weave publish ls`)).not.toContain("may publish");
});
