/**
 * `weave publish` as in its guide: h1 is `vps` with ufw, and becomes confined. h2 is `home` with Docker, and h3 is `office`; both are
 * behind NATs. Clients are in a namespace that only h1 reaches.
 */
import { spawn } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { netnsOfName } from "../../host/netns.ts";
import { anyStatus, run } from "../../host/run.ts";
import { hostNamed, readLab } from "../../weave-cli/lab/state.ts";
import { cniGround } from "./cni-ground.ts";
import { dockerClient, endContainers, startDocker } from "./docker-host.ts";
import { meshLab, programOf, until } from "./mesh-lab.ts";
import { busyboxImage, makeBusyboxImage, podman5Configure, podmanClear } from "./podman-host.ts";
import { addressServer, machine, siteOf } from "./site.ts";
import { placeUfw } from "./ufw-host.ts";

const lab = meshLab({ hosts: 3, containers: 0, words: ["--nat=h2=port-restricted,h3=symmetric"] });
const [vps, home, office] = ["h1", "h2", "h3"] as const;
const [client, stranger, server] = ["198.51.100.7", "198.51.100.8", "203.0.113.10"];
const internet = siteOf(lab, [client, stranger]);
const { newPod } = cniGround(lab);
let folder: string;

const sh = (host: string, script: string) => lab.ok(host, "sh", "-ec", script);
const outside = (script: string) => run("sh", ["-c", script], { netns: internet.netns(), acceptStatus: anyStatus });
const get = async (port: number, from = client, path = "") =>
  (await outside(`curl -s --noproxy '*' --interface ${from} --connect-timeout 1 -m 20 ${server}:${port}/${path}`))
    .stdout;
const becomes = (probe: () => Promise<string>, text: string | RegExp) =>
  expect.poll(probe, { timeout: 60_000, interval: 200 }).toMatch(text);
const listed = () => sh(vps, "weave publish ls");
const docker = (words: string) => sh(home, `${dockerClient} ${words}`);
/** A container that has the machine's programs. */
const start = (name: string, flags: string, command: string) =>
  docker(`run -d --init --name ${name} --network weave -v /:/host ${flags} ${busyboxImage} ${command}`);
const node = (file: string) => `chroot /host ${process.execPath} ${folder}/${file}`;

/** It leaves its address to the route, as most UDP servers do. It answers with its name, the client, and the datagram. */
const echoServer = `const socket = require("node:dgram").createSocket("udp4");
  socket.on("message", (data, { address, port }) => socket.send(process.argv[2] + " " + address + " " + data, port, address));
  socket.bind(7001);`;
/** One flow that never pauses. Prints the start and the length of each answer. */
const flow = (port: number, bytes: number) => {
  const script = `const socket = require("node:dgram").createSocket("udp4");
    socket.on("error", () => {}).on("message", (data) => console.log(String(data).split(" ", 2).join(" "), data.length));
    socket.bind(0, "${client}").connect(${port}, "${server}", () => setInterval(() => socket.send("x".repeat(${bytes})), 100));`;
  const program = programOf(spawn("nsenter", [`--net=${internet.netns()}`, process.execPath, "-e", script]), "a flow");
  onTestFinished(() => program.stop());
  return program;
};

/** A namespace without a default route, and with a strict reverse-path filter. */
async function attach(host: string, flags: string, ...command: string[]) {
  const pod = await newPod();
  await pod.run("sysctl", "-w", "net.ipv4.conf.all.rp_filter=1");
  lab.start(host, "nsenter", `--net=${pod.path}`, process.execPath, ...command);
  await sh(host, `weave attach ${flags} ${pod.path}`);
  return pod;
}

async function connectServer(): Promise<void> {
  await internet.connect(vps);
  await sh(vps, `ip address add ${server}/32 dev site; ip route add 198.51.100.0/24 via ${machine}`);
  await outside(`ip neighbour flush all; ip route replace ${server} via 192.168.5.1`);
}

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "weave-publish-"));
  await writeFile(join(folder, "echo.cjs"), echoServer);
  await Promise.all([makeBusyboxImage(folder), startDocker(lab, home, folder), connectServer(), placeUfw(lab, vps)]);
  await internet.addDockersFirewall(vps);
  await Promise.all([sh(vps, "ufw allow 6783; ufw --force enable"), docker(`load -qi ${folder}/busybox.tar`)]);
  await until(async () => (await docker("network ls")).includes("weave"), { what: "Docker's network", everyMs: 300 });
});

afterAll(async () => {
  await lab.lab("down");
  await endContainers(folder);
  await rm(folder, { recursive: true, force: true, maxRetries: 10, retryDelay: 300 });
});

test("a TCP and a UDP server behind a NAT log the client's address, also if the publishing host is exposed", async () => {
  const dnsmasq = "/usr/sbin/dnsmasq -d -q --no-resolv --no-hosts --address=/game.test/192.0.2.1";
  await start("web", "--label app=web -p 8000:80", "sh -c 'head -c 300000 /dev/zero >/www/big; httpd -f -vv -h /www'");
  await start("dns", "", `chroot /host ${dnsmasq}`);
  await sh(vps, "weave expose; weave publish add web 8080:80; weave publish add dns 53/udp");
  await becomes(() => get(8080), "hello");
  expect(await get(8080, client, "big")).toHaveLength(300_000);
  await becomes(
    async () => (await outside(`dig +short +time=1 -b ${client} @${server} game.test`)).stdout,
    "192.0.2.1",
  );
  expect(await docker("logs web 2>&1")).toContain(client);
  expect(await docker("logs dns 2>&1")).toContain(`query[A] game.test from ${client}`);
  expect(await listed()).toMatch(/^8080\/tcp +web:80\/tcp +h2 +active$/m);
  expect(await lab.json(vps, "publish", "add", "web", "8080:80")).toMatchObject({ changed: false });
});

test("a port that the host uses is refused", async () => {
  await lab.start(vps, process.execPath, "-e", addressServer, "2200").printed("listening");
  expect((await lab.exec(home, "weave", "publish", "add", "dns", "8000")).stderr).toContain("uses port 8000/tcp");
  const refusals = { "2190-2210": "uses port 2200/tcp", "6784/udp": "weave uses", "8080-8081": "publishes 8080/tcp" };
  for (const [ports, reason] of Object.entries(refusals))
    expect(await lab.exec(vps, "weave", "publish", "add", "web", ports)).toMatchObject({
      stderr: expect.stringContaining(reason),
    });
});

test("a confined host waits for an approval, and a running flow of large datagrams follows a move", async () => {
  const { fingerprint } = await lab.json<{ fingerprint: string }>(home, "recover", "--new");
  await Promise.all([vps, office].map((host) => sh(host, `weave recover --accept ${fingerprint}`)));
  await sh(home, `weave host confine ${vps} weave`);
  await start("game", "", `${node("echo.cjs")} home`);
  const running = flow(7001, 4_000);
  const approval = /weave publish approve .*/.exec(await sh(vps, "weave publish add game 7000-7002/udp"))?.[0];
  expect(await sh(vps, "weave status")).toContain(approval);
  expect(running.stdout()).toBe("");
  await sh(home, approval ?? "false");
  await running.printed(`home ${client} 4018`);
  await attach(office, "--name=game", join(folder, "echo.cjs"), "office");
  await docker("rm -f game");
  await running.printed(`office ${client} 4020`);
  expect(await get(8080)).toContain("hello");
});

describe.runIf(process.env["WEAVE_TEST_FULL"] === "1")("with the other features", () => {
  /** Changes the publishing host's rules as an intruder would. It then sends one datagram, and returns the answer. */
  const poseAs = (source: string, target: string, port: number) =>
    sh(
      vps,
      `ip address add ${source}/32 dev lo; nft 'table ip intruder { chain out { type nat hook postrouting priority 0; ip saddr ${source} snat to ${source}; }; chain in { type filter hook prerouting priority -400; ip daddr ${source} counter; }; }'
      dig +tries=1 +time=1 -b ${source} -p ${port} @${target} game.test >/dev/null || true
      nft list chain ip intruder in; nft delete table ip intruder; ip address del ${source}/32 dev lo`,
    );
  const addressOf = async (name: string) =>
    (await docker(`inspect -f {{.NetworkSettings.Networks.weave.IPAddress}} ${name}`)).trim();
  const publish = async (words: string) => {
    await sh(home, `weave publish approve ${vps} ${words}`);
    await sh(vps, `weave publish add ${words}`);
  };

  test("the publishing host gets answers only for public addresses, at approved ports, and none of the container's own packets", async () => {
    await sh(home, "ip address add 192.0.2.77/32 dev lo");
    await start("other", "", `${node("echo.cjs")} other`);
    await start("lobby", "", `${node("echo.cjs")} lobby`);
    await publish("lobby 7101:7001/udp");
    const [lobby, other] = [await addressOf("lobby"), await addressOf("other")];
    await becomes(() => poseAs("198.18.0.1", lobby, 7001), "packets 1 ");
    for (const source of ["192.168.1.50", "172.30.0.1", "192.0.2.77"])
      expect(await poseAs(source, lobby, 7001)).toContain("packets 0 ");
    expect(await poseAs("198.18.0.1", other, 7001)).toContain("packets 0 ");

    // A question from the published port reaches the outside by the container's own host, and gets its answer.
    await publish("other 7200/udp");
    const pid = (await docker("inspect -f {{.State.Pid}} other")).trim();
    await becomes(() => sh(home, `nsenter -n -t ${pid} ip rule`), "sport 7200");
    await sh(vps, "ip address add 198.18.0.2/32 dev lo; ufw allow 5300");
    await run("ip", ["route", "add", "198.18.0.2", "via", "10.99.0.1"], {
      netns: netnsOfName(hostNamed(await readLab(lab.name), home).edgeNetns),
    });
    const resolver = lab.start(
      vps,
      "sh",
      "-c",
      "exec dnsmasq -d -q -z -a 198.18.0.2 -p 5300 --no-resolv --address=/a.test/192.0.2.2 2>&1",
    );
    await resolver.printed("started");
    await sh(home, `nsenter -n -t ${pid} sysctl -w net.ipv4.conf.all.rp_filter=1`);
    expect(await sh(home, `nsenter -n -t ${pid} dig +short -b 0.0.0.0#7200 -p 5300 @198.18.0.2 a.test`)).toContain(
      "192.0.2.2",
    );
    await resolver.printed("from 10.99.0.2");

    await sh(home, `weave publish approve --undo ${vps} lobby 7001/udp`);
    await becomes(() => poseAs("198.18.0.3", lobby, 7001), "packets 0 ");
  });

  test("an approved range covers its parts, and no other port", async () => {
    await sh(vps, "weave publish add game 7099:7001/udp; weave publish add game 7098:7003/udp");
    expect(await listed()).toMatch(/^7098.*waits for an approval.*\n7099.*active$/m);
    await flow(7099, 10).printed(`office ${client}`);
    await sh(home, `weave publish approve ${vps} game 7001/udp`);
    expect(await sh(home, `weave publish approve --undo ${vps} game 7001/udp 2>&1 || true`)).toContain("7000-7002/udp");
    await sh(vps, "weave publish rm 7099/udp; weave publish rm 7098/udp");
  });

  test("weave publish add refuses an unknown name, and warns of a port that does not work yet", async () => {
    expect.soft(await lab.exec(vps, "weave", "publish", "add", "gmae", "87")).toMatchObject({ status: 4 });
    expect.soft(await listed()).not.toContain("gmae");
    const { stderr } = await lab.exec(vps, "weave", "publish", "add", "game", "88", "--json");
    expect(stderr).toMatch(/88\/tcp does not work yet.*weave publish approve/);
    await sh(vps, "weave publish rm 88");
  });

  test("a host needs no approval for its own container, but for a replica elsewhere", async () => {
    const pod = await attach(vps, "--name=own", "-e", addressServer, "80");
    expect(await sh(vps, "weave publish add own 85:80")).toContain("active");
    await becomes(() => get(85), client);
    await attach(office, "--name=own", "-e", addressServer, "80");
    await sh(vps, `weave detach ${pod.path}`);
    await becomes(listed, /^85.*waits for an approval/m);
    expect(await get(85)).toBe("");
  });

  test("a container gets no packet until it can answer through the publishing host", async () => {
    const pod = await attach(office, "--name=late.app.weave.internal", "-e", addressServer, "80");
    await pod.run("ip", "link", "set", "ethwe", "down");
    await publish("late.app 84:80");
    await becomes(listed, /84.*waits until late.app can answer through this host.*weave status on h3/);
    await becomes(() => sh(office, "weave status"), "cannot answer through the host that publishes its ports");
    expect(await sh(vps, "nft list table ip weave_publish")).not.toMatch(/dport 84 .*dnat/);
    await pod.run("ip", "link", "set", "ethwe", "up");
    await becomes(() => get(84), client);
  });

  test("a server that starts later at a published port is reported, also while the port has no container", async () => {
    await sh(vps, "weave publish add web 2300");
    await lab.start(vps, process.execPath, "-e", addressServer, "2300").printed("listening");
    expect(await sh(vps, "weave status")).toContain("weave publish rm 2300/tcp");
    await sh(vps, "weave publish rm 2300/tcp");
  });

  test("large answers pass a path with a smaller MTU", async () => {
    await sh(vps, `ip route add ${client} via ${machine} mtu lock 900`);
    expect(await get(8080, client, "big")).toHaveLength(300_000);
    await flow(7001, 1_200).printed(`office ${client} 1220`);
    await sh(vps, `ip route del ${client}`);
  });

  test("a policy sees the client's address, and only the flag masquerades", async () => {
    const ingress = [{ from: [{ ipBlock: { cidr: `${client}/32` } }] }];
    const spec = { podSelector: { matchLabels: { app: "web" } }, ingress };
    const policy = { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata: { name: "web" }, spec };
    expect(await get(8080, stranger)).toContain("hello");
    await writeFile(join(folder, "policy.json"), JSON.stringify(policy));
    await sh(home, `weave policy apply ${folder}/policy.json`);
    await becomes(() => get(8080, stranger), /^$/);
    expect(await get(8080)).toContain("hello");
    await attach(office, "--name=plain", "-e", addressServer, "80");
    await publish("plain 81:80");
    await becomes(() => get(81), client);
    expect(await get(81, machine)).toBe("");
    await sh(vps, "weave publish add plain 81:80 --masquerade");
    expect(await get(81, machine)).toBe(await lab.hostAddress(vps));
  });

  test("a flow leaves an unhealthy replica, does not return, and ends with weave publish rm", async () => {
    const health = "--health-cmd 'test ! -e /sick' --health-interval 300ms --health-retries 1 --network-alias match";
    await start("first", health, `${node("echo.cjs")} first`);
    await publish("match 7301:7001/udp");
    const running = flow(7301, 10);
    await running.printed("first");
    await start("second", health, `${node("echo.cjs")} second`);
    await docker("exec first touch /sick");
    await running.printed("second");
    await docker("exec first rm /sick");
    await becomes(() => docker("inspect -f {{.State.Health.Status}} first"), /^healthy/);
    await sh(vps, "weave publish rm 7301/udp");
    const printed = running.stdout();
    expect(printed).not.toMatch(/second.*first/s);
    await listed();
    expect(running.stdout().length - printed.length).toBeLessThan(60);
  });

  test("an approved name keeps a member's container of the same name from the port", async () => {
    await attach(office, "--name=web", "-e", addressServer, "80");
    await sh(home, `weave dns approve web ${home}`);
    await docker("stop -t 0 web");
    await becomes(listed, /8080.*waits for a container.*the name is taken/);
    expect(await get(8080)).toBe("");
    await docker("start web");
    await becomes(() => get(8080), "hello");
  });

  test("a podman container, and one on the publishing host", async () => {
    await podman5Configure(lab, home, folder);
    onTestFinished(() => podmanClear(lab, home));
    await sh(
      home,
      `podman load -qi ${folder}/busybox.tar; podman network create -d weave weave
      podman run -d --name pod --network weave -v /:/host ${busyboxImage} ${node("echo.cjs")} podman`,
    );
    await publish("pod 7401:7001/udp");
    await flow(7401, 3_000).printed(`podman ${client}`);
    await attach(vps, "--name=near", "-e", addressServer, "80");
    await publish("near 82:80");
    await becomes(() => get(82), client);
  });

  test("a separate network needs the confinement's grant and an address of the host", async () => {
    await sh(home, "weave network create back");
    await attach(office, "--name=db --network=back", "-e", addressServer, "80");
    const approve = `weave publish approve --network back ${vps} db 80`;
    expect.soft(await sh(home, `${approve} 2>&1 || echo $?`)).toMatch(/confined to other networks.*\n5/);
    expect((await lab.exec(vps, "weave", "publish", "add", "--network=back", "db", "83:80")).status).not.toBe(0);
    await sh(home, `weave host confine ${vps} weave back; ${approve}`);
    await becomes(() => sh(vps, "weave publish add --network back db 83:80 || true"), "weave expose --network back");
    await sh(vps, "weave expose --network back");
    await becomes(() => get(83), client);
  });

  test("beside another host's default route the ports work; with its own, connections leave by it", async () => {
    await sh(office, "weave route add default");
    await sh(home, `weave route approve default ${office}`);
    await becomes(() => sh(vps, "weave route ls"), /default.*closed/);
    await start("mail", "--label weave.route=default", "httpd -f -h /www");
    await publish("mail 25:80");
    await becomes(() => get(25), "hello");
    await sh(office, "weave route rm default");
    await sh(vps, "weave route add default; ip route del 198.51.100.0/24; ip route replace default via 192.168.5.10");
    await sh(home, `weave route approve default ${vps}`);
    await becomes(() => docker(`exec mail timeout 2 wget -qO- ${stranger} || true`), "192.168.5.1");
    expect(await get(25)).toContain("hello");
  });

  test("the ports return after a flush and after a reboot", async () => {
    const running = flow(7001, 10);
    await running.printed("office");
    await sh(vps, "ufw disable; nft flush ruleset");
    await becomes(() => get(8080), "hello");
    await lab.lab("kill", vps);
    await lab.lab("start", vps);
    if ((await lab.exec(vps, "ip", "link", "show", "site")).status !== 0) await connectServer();
    await becomes(() => get(8080), "hello");
    const before = running.stdout().length;
    await until(async () => running.stdout().length > before, { what: "the flow to continue" });
  });

  test("the host and its Docker containers connect from its public address, and other private clients are refused at once", async () => {
    await startDocker(lab, vps, folder);
    await sh(
      vps,
      `ufw --force enable; ${dockerClient} load -qi ${folder}/busybox.tar; ${dockerClient} network create app`,
    );
    await becomes(() => sh(vps, `${dockerClient} network ls`), "weave");
    const pod = await attach(vps, "--name=inner", "-e", addressServer, "80");
    await pod.run("ip", "route", "add", "default", "via", await lab.hostAddress(vps));
    await attach(office, "--name=seen", "-e", addressServer, "80");
    await publish("seen 86:80");
    await sh(vps, "weave publish add inner 89:80 || true");
    await becomes(() => get(86), client);
    const curl = (address: string, port = 86) => `curl -s --noproxy '*' -m 3 ${address}:${port} || echo $?`;
    const refused = "7\n";
    const inContainer = (flags: string, script: string) =>
      sh(
        vps,
        `${dockerClient} run --rm -v /:/host ${flags} ${busyboxImage} chroot /host sh -c "${script.replaceAll("$", "\\$")}"`,
      );
    const both = `${curl(server)}; ${curl(server, 89)}`;
    // The rules that separate networks admit translated connections only once the router has noticed Docker.
    await inContainer("--network weave", "true");
    await becomes(() => sh(vps, "nft list table inet weave_networks"), "ct status dnat accept");
    expect.soft(await sh(vps, both)).toBe(server + server);
    for (const network of ["weave", "bridge", "app"])
      expect.soft(await inContainer(`--network ${network}`, both), network).toBe(server + server);
    expect.soft(await sh(vps, `dig +short +time=1 @${server} game.test || true`)).toBe("192.0.2.1\n");

    // Each of these would need an address that the server may trust.
    expect.soft(await sh(vps, `${curl("127.0.0.1")}; ${curl("192.168.5.1")}`)).toBe(refused + refused);
    expect.soft((await pod.run("sh", "-c", curl(server))).stdout).toBe(refused);
    expect.soft((await outside(curl(`--interface ${machine} ${server}`))).stdout).toBe(refused);
    expect.soft((await outside(`dig +tries=1 +time=1 -b ${machine} @${server} game.test`)).stdout).toContain("refused");
    expect.soft(await sh(vps, "nft list counters")).toMatch(/dropped_private_client {\s+packets [1-9]/);

    const spec = { podSelector: { matchLabels: { app: "shut" } }, policyTypes: ["Egress"] };
    const policy = { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata: { name: "shut" }, spec };
    await writeFile(join(folder, "shut.json"), JSON.stringify(policy));
    await sh(home, `weave policy apply ${folder}/shut.json`);
    await becomes(() => sh(vps, "weave policy ls"), "shut");
    expect(await inContainer("--network weave --label app=shut", `curl -s --noproxy '*' -m 2 ${server}:86; true`)).toBe(
      "",
    );
    await sh(vps, "weave publish add seen 86:80 --masquerade");
    expect(await sh(vps, curl("192.168.5.1"))).toBe(await lab.hostAddress(vps));
  });

  test("an ejected host's approvals are not listed", async () => {
    expect(await sh(home, "weave publish ls")).toContain(`${vps} may publish`);
    expect(await sh(home, `weave host rm ${vps}; weave publish ls`)).not.toContain("may publish");
  });
});
