/**
 * Programs in a Docker container see one address (features/docker/README.md#one-address). The reference scenarios compare the usual
 * cases with Docker's bridge. This lab has IPv6, the kernel's traps, a stopped router, and the containers that keep a second address.
 */
import { existsSync } from "node:fs";
import { beforeAll, describe, expect, test } from "vitest";
import type { ScratchNamespace } from "../../../host/testing/scratch-namespace.ts";
import type { Finding } from "../../../weave-cli/doctor/finding.ts";
import { labStart } from "../../../weave-cli/lab/power.ts";
import { containerLab, isFull, soon } from "../support/container-lab.ts";
import { dockerRelease, egressAddressOf } from "../support/runtimes/docker-host.ts";
import { machine, siteAddressOf, siteOf } from "../support/topologies/site.ts";

/**
 * `serve PORT ADDRESS...` answers TCP and UDP with the client's address, and pads the answer to the size of the request.
 * `ask tcp|udp ADDRESS PORT [BYTES]` prints the answer and its size, or the error.
 * `insist ADDRESS PORT` sends datagrams from one port until it gets an answer.
 */
const program = `
import socket, sys, threading
def padded(client, size): return client[0].removeprefix("::ffff:").encode().ljust(size)
def streams(server):
    server.listen()
    while True:
        connection, client = server.accept()
        with connection: connection.sendall(padded(client, len(connection.makefile("rb").read())))
def datagrams(server):
    while True:
        data, client = server.recvfrom(65535)
        server.sendto(padded(client, len(data)), client)
def opened(address, kind): return socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, kind)
if sys.argv[1] == "serve":
    for address in sys.argv[3:]:
        for kind, serve in [(socket.SOCK_STREAM, streams), (socket.SOCK_DGRAM, datagrams)]:
            server = opened(address, kind)
            server.bind((address, int(sys.argv[2])))
            threading.Thread(target=serve, args=[server]).start()
    print("listening", flush=True)
elif sys.argv[1] == "insist":
    client = opened(sys.argv[2], socket.SOCK_DGRAM)
    client.settimeout(0.2)
    while client.sendto(b"?", (sys.argv[2], int(sys.argv[3]))):
        try: print(client.recv(99).decode(), flush=True); break
        except TimeoutError: print("unanswered", flush=True)
else:
    kind, address, port, size = [*sys.argv[2:], 1][:4]
    client = opened(address, socket.SOCK_STREAM if kind == "tcp" else socket.SOCK_DGRAM)
    client.settimeout(3)
    try:
        client.connect((address, int(port)))
        client.sendall(bytes(int(size)))
        if kind == "tcp": client.shutdown(socket.SHUT_WR)
        answer = client.makefile("rb").read() if kind == "tcp" else client.recv(65535)
        print(answer.decode().strip(), *([len(answer)] if int(size) > 1 else []))
    except OSError as error: print(type(error).__name__)
`;

const [host, host6, machine6] = [siteAddressOf("h1"), "fd05::1", "fd05::10"];
/** These addresses of the site's machine are one router away, behind a link with a small MTU. */
const [distant, distant6] = ["203.0.113.9", "fd06::9"];

describe.each(isFull ? ([20, 26, 28, 29] as const) : [dockerRelease])("Docker %i", (release) => {
  const lab = containerLab({ hosts: 1, ipv6: true, containers: 0 });
  const site = siteOf(lab);
  const sh = (script: string) => lab.sh("h1", script);
  /** Older releases do not translate IPv6 by default. */
  const hasIpv6 = release >= 28;
  const deleteRules = `nft delete table ${hasIpv6 ? "inet" : "ip"} weave_egress_nat`;
  let python: string;
  let far: ScratchNamespace;

  const netnsOf = async (name: string) => `/proc/${await sh(`docker inspect -f {{.State.Pid}} ${name}`)}/ns/net`;
  const at = (netns: string, script: string) => lab.ok("h1", "nsenter", `--net=${netns}`, "sh", "-ec", script);
  const inside = async (name: string, script: string) => (await at(await netnsOf(name), script)).trim();
  const outside = async (script: string) => (await at(site.netns(), script)).trim();
  const ask = (address: string, port: number, size = 1) =>
    `for kind in tcp udp; do ${python} ask $kind ${address} ${port} ${size}; done | xargs`;
  const twice = (answer: string) => `${answer} ${answer}`;
  const serve = (netns: string, port: number, ...addresses: string[]) =>
    lab
      .start("h1", "nsenter", `--net=${netns}`, ...python.split(" "), "serve", String(port), ...addresses)
      .printed("listening");
  const addressOf = (name: string, network = "weave", field = "IPAddress") =>
    sh(`docker inspect -f '{{.NetworkSettings.Networks.${network}.${field}}}' ${name}`);
  /** Prints the source address of the default route, and the IPv4 addresses of its interface. */
  const shown = `set -- $(ip route get 192.0.2.1); echo $7 $(ip -4 -o address show $5 | grep -o 'inet [0-9.]*' | cut -c6-)`;
  /** Waits only where Docker does not. */
  async function expectShown(name: string, address: string): Promise<void> {
    if (release < 28) await soon(() => inside(name, shown)).toBe(twice(address));
    expect(await inside(name, shown)).toBe(twice(address));
  }
  const findings = async () => {
    const all: Finding[] = JSON.parse((await lab.attempt("h1", "weave doctor --json")).stdout).findings;
    return all.filter(({ code }) => code === "second-address");
  };
  const hints = async () => (await findings()).map(({ what }) => what);
  /** Returns the shell code at the end of doctor's remedy. */
  async function remedyFor(hint: RegExp): Promise<string> {
    await soon(hints).toContainEqual(expect.stringMatching(hint));
    return (await findings()).find(({ what }) => hint.test(what))?.next.split(": ")[1] ?? "";
  }
  /** Creates a container whose server binds the first address of its host name, as its first action. */
  const createServer = (name: string, flags: string) =>
    sh(`docker create --stop-signal KILL --tmpfs /www --name ${name} ${flags} busybox sh -c \
      'set -- $(grep "^[0-9.]*[[:space:]].*$(hostname)" /etc/hosts); echo $1 >/www/index.html; exec httpd -f -h /www -p $1:80'`);
  const boundAddressAt = (port: number) => outside(`busybox timeout 5 busybox wget -qO- http://${host}:${port}/`);

  beforeAll(async () => {
    python = `python3 ${await lab.file("program.py", program)}`;
    await site.connect("h1");
    far = await lab.newPod();
    await outside(`ip address add ${machine6}/64 dev switch nodad
      sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv6.conf.default.accept_dad=0
      ip link add far up mtu 1300 type veth peer eth0 netns ${far.name}
      ip address add 203.0.113.1/24 dev far; ip address add fd06::1/64 dev far nodad`);
    await lab.sh(
      far,
      `ip link set eth0 up; ip address add ${distant}/24 dev eth0; ip address add ${distant6}/64 dev eth0 nodad
      ip route add default via 203.0.113.1; ip route add default via fd06::1`,
    );
    await serve(far.path, 7, distant, distant6);
    // Containers inherit these settings for ARP, which some clouds' images have.
    await sh(`ip address add ${host6}/64 dev site nodad; ip route add default via ${machine}; ip route add default via ${machine6}
      sysctl -qw net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2 net.ipv4.conf.default.arp_announce=2`);
    const flags = ["--live-restore", `--add-runtime=sandboxed=${await sh("command -v runc")}`];
    await lab.startDocker("h1", { release, flags });
    if (hasIpv6)
      await sh("docker network create --ipv6 -o com.docker.network.bridge.name=docker_gwbridge docker_gwbridge");
    const ports = [81, 82, 83].map((port) => `-p 80${port}:${port} -p 80${port}:${port}/udp`).join(" ");
    await sh(`docker run -d --stop-signal KILL --network weave --name web ${ports} busybox`);
    const netns = await netnsOf("web");
    await serve(netns, 81, await addressOf("web"), await addressOf("web", "weave", "GlobalIPv6Address"));
    await serve(netns, 82, "::");
  });

  /** Port 81 has servers on the mesh addresses, and port 82 on all addresses. */
  async function expectPortsAndInternet(): Promise<void> {
    for (const port of [8081, 8082]) {
      expect(await outside(ask(host, port)), `port ${port}`).toBe(twice(machine));
      if (hasIpv6) expect(await outside(ask(host6, port)), `port ${port}`).toBe(twice(machine6));
    }
    expect(await inside("web", ask(distant, 7))).toBe(twice(host));
    if (hasIpv6) expect(await inside("web", ask(distant6, 7))).toBe(twice(host6));
  }

  test("the mesh address is that of the default route, and published ports reach it", async () => {
    await expectShown("web", await addressOf("web"));
    await expectPortsAndInternet();
    expect(await sh("docker ps --format {{.Ports}}")).toContain("->81");
    const gateway = twice(await inside("web", "ip route show default | cut -d' ' -f3"));
    expect(await sh(ask("127.0.0.1", 8081))).toBe(gateway);
    expect(await inside("web", `${python} ask tcp ${host} 8081`), "by hairpin").toBe(gateway.split(" ")[0]);
    if (!hasIpv6) return;
    const ipv6 = await addressOf("web", "weave", "GlobalIPv6Address");
    expect(await inside("web", `ip route get ${distant6}`)).toContain(`src ${ipv6} `);
    expect((await inside("web", "ip -o -6 address show eth1 scope global -deprecated")).match(/fd[\w:]+/g)).toEqual([
      ipv6,
    ]);
  });

  test("ICMP errors and path MTU discovery pass the NAT", async () => {
    const refused = twice("ConnectionRefusedError");
    for (const [own, other] of [[host, distant] as const, ...(hasIpv6 ? [[host6, distant6] as const] : [])]) {
      expect([await outside(ask(own, 8083)), await inside("web", ask(other, 9))]).toEqual([refused, refused]);
      expect(await inside("web", `${python} ask tcp ${other} 7 100000`)).toBe(`${own} 100000`);
      expect(await inside("web", `ip route get ${other}`)).toContain("mtu 1300");
    }
  });

  test("the container and its host keep finding each other's MACs, and the host sees no forged packet", async () => {
    // The host records only the first refused source of a port, and may have refused one during the start.
    await sh("for family in 4 6; do nft flush map bridge weave spoofing.refused$family; done");
    // The entry for the gateway now expires several times per second.
    const settings = ["ipv4", ...(hasIpv6 ? ["ipv6"] : [])].map(
      (family) =>
        `net.${family}.neigh.eth1.base_reachable_time_ms=200 net.${family}.neigh.eth1.delay_first_probe_time=0`,
    );
    await inside("web", `sysctl -qw ${settings.join(" ")}; ip neighbour flush dev eth1`);
    await sh("ip neighbour flush dev docker_gwbridge");
    await expectPortsAndInternet();
    // Unlike TCP and ping, plain datagrams do not confirm the entry.
    await inside("web", `for i in $(seq 20); do bash -c 'echo >/dev/udp/${distant}/7'; sleep 0.1; done`);
    // This segment belongs to no connection, so the NAT skips it.
    const lateFin = `s = socket.socket(2, 3, 6); s.sendto(bytes.fromhex("03e70009" + "00" * 8 + "5011" + "00" * 6), ("${distant}", 0))`;
    await inside("web", `python3 -c 'import socket; ${lateFin}' 2>/dev/null || true`);
    const refused = await sh("for family in 4 6; do nft list map bridge weave spoofing.refused$family; done");
    expect(refused).not.toContain(await addressOf("web"));
    expect(refused).not.toContain(await addressOf("web", "weave", "GlobalIPv6Address"));
    await expectPortsAndInternet();
  });

  test("a server that bound Docker's address before it was hidden keeps its port", async () => {
    await serve(await netnsOf("web"), 83, await sh(egressAddressOf("web")));
    expect(await outside(ask(host, 8083))).toBe(twice(machine));
  });

  test("Docker and weave publish can both publish one port of a container", async () => {
    await sh("weave publish add web 9081:81; weave publish add web 9082:81/udp");
    await soon(() => lab.sh(far, `${python} ask tcp ${host} 9081; ${python} ask udp ${host} 9082`)).toBe(
      `${distant}\n${distant}`,
    );
    expect(await lab.sh(far, ask(host, 8081))).toBe(twice(distant));
  });

  test("ports work without the router, and its next launch finishes an interrupted change", async () => {
    const flags = { half: "", missed: "-p 8090:90/udp" };
    for (const [name, flag] of Object.entries(flags)) {
      await sh(`docker run -d --stop-signal KILL --network weave --name ${name} ${flag} busybox`);
      await expectShown(name, await addressOf(name));
    }
    await lab.lab("kill", "h1");
    await expectPortsAndInternet();
    // `half` gets the state after the first step, which writes the rules. `missed` gets the state before it.
    for (const name of Object.keys(flags)) {
      const [own, mesh] = [await sh(egressAddressOf(name)), await addressOf(name)];
      await inside(name, `ip address add ${own}/16 dev eth1; ip address del ${mesh}/32 dev eth1`);
      expect(await inside(name, `${shown}; ${ask(distant, 7)}`)).toBe(`${twice(own)}\n${twice(host)}`);
    }
    await inside("missed", deleteRules);
    await serve(await netnsOf("missed"), 90, await addressOf("missed"));
    const client = lab.start("h1", "nsenter", `--net=${site.netns()}`, ...python.split(" "), "insist", host, "8090");
    await client.printed("unanswered");
    await labStart(lab.name, "h1");
    await client.printed(machine);
    await soon(() => inside("half", shown)).toBe(twice(await addressOf("half")));
    expect(await inside("half", ask(distant, 7))).toBe(twice(host));
    await expectPortsAndInternet();
    await sh("docker rm -f half missed");
  });

  test("a dockerd with live-restore finds the egress interface again", async () => {
    await lab.restartDocker("h1");
    await sh("docker network create -d weave --ipam-driver weave back; docker network connect back web");
    await soon(() => inside("web", shown)).toBe(twice(await addressOf("web")));
    await expectPortsAndInternet();
  });

  test("the address follows the container's networks", async () => {
    const first = await addressOf("web");
    await sh("docker network disconnect weave web");
    const second = await addressOf("web", "back");
    await expectShown("web", second);
    expect(await inside("web", "ip address")).not.toContain(` ${first}/`);
    expect(await inside("web", `ip route get 239.1.2.3 from ${second}`)).not.toContain("dev eth1");
    await sh("docker network connect bridge web");
    await soon(hints).toEqual([expect.stringMatching(/Docker bridge network.*: web$/)]);
    await soon(() => inside("web", "nft list tables")).not.toContain("weave_egress_nat");
    await sh("docker network disconnect bridge web");
    await expectShown("web", second);
    await soon(() => outside(ask(host, 8082))).toBe(twice(machine));
    await sh("docker restart web");
    await expectShown("web", await addressOf("web", "back"));
    await sh(`docker network connect ${release < 28 ? "" : "--gw-priority 1"} weave web`);
    await lab.settled();
    await expectShown("web", await addressOf("web", "back"));
    if (release < 28) return;
    await sh("docker restart web");
    await expectShown("web", await addressOf("web"));
  });

  test("on several networks, the host name, the default route and the ports agree at every start", async () => {
    await sh("docker network create -d weave --ipam-driver weave aside");
    const servers = [
      // Before release 26, Docker's random order decides.
      { name: "plain", port: 8015, networks: ["weave", "aside"], expected: release < 26 ? undefined : "aside" },
      ...(release < 28
        ? []
        : [{ name: "ranked", port: 8016, networks: ["aside", "--gw-priority 10 weave"], expected: "weave" }]),
    ];
    for (const { name, port, networks } of servers) {
      await createServer(name, `--restart always -p ${port}:80 --network ${networks[0]}`);
      await sh(`docker network connect ${networks[1]} ${name}`);
    }
    const names = servers.map(({ name }) => name).join(" ");
    async function expectAgreement(): Promise<void> {
      for (const { name, port, expected } of servers) {
        await soon(() => sh(`docker exec ${name} cat /www/index.html`)).not.toBe("");
        const bound = await sh(`docker exec ${name} cat /www/index.html`);
        if (expected !== undefined) expect(bound, name).toBe(await addressOf(name, expected));
        await expectShown(name, bound);
        await soon(() => boundAddressAt(port)).toBe(bound);
      }
    }
    for (let start = 0; start < 3; start++) {
      await sh(`docker restart ${names}`);
      await expectAgreement();
    }
    // This name sorts first.
    await sh("docker network create -d weave --ipam-driver weave added; docker network connect added plain");
    await lab.settled();
    await expectAgreement();
    // A starting dockerd does not report the priority.
    await sh(`docker network disconnect added plain; docker stop ${names}`);
    await lab.restartDocker("h1");
    await expectAgreement();
    await sh(`docker rm -f ${names}`);
  });

  test("doctor's remedy for a container on a bridge leaves it with a working port", async () => {
    await sh("docker network create front");
    await createServer("bridged", "-p 8017:80 --network front");
    await sh("docker network connect weave bridged; docker start bridged");
    await soon(() => sh("docker exec bridged cat /www/index.html")).not.toBe("");
    await sh(await remedyFor(/Docker bridge network.*: bridged$/));
    await soon(() => boundAddressAt(8017)).toBe(await addressOf("bridged"));
    await sh("docker rm -f bridged");
  });

  test("doctor names the containers that keep a second address, and its remedy works", async () => {
    const flags = { admin: "--cap-add NET_ADMIN", boxed: "--runtime sandboxed" };
    const volumes = ["/usr", "/lib", "/lib64"].flatMap((path) => (existsSync(path) ? `-v${path}:${path}:ro` : []));
    // The variable stands in for Debian's /etc/host.conf.
    const debian = `${volumes.join(" ")} -e RESOLV_MULTI=on`;
    for (const [name, flag] of Object.entries(flags)) {
      const options = `--stop-signal KILL --network weave --name ${name} ${flag} ${debian} -p 81`;
      await sh(`docker run -d ${options} busybox /bin/httpd -f -p 81`);
      await soon(() => inside(name, ask(distant, 7))).toBe(twice(host));
      expect(await inside(name, shown)).toBe(twice(await sh(egressAddressOf(name))));
      const announced = await addressOf(name);
      const remedy = await remedyFor(new RegExp(`second address.*: ${name}$`));
      // Debian's hostname prints an address of each family, and BusyBox's only the one for IPv4.
      expect((await sh(`docker exec ${name} /usr/bin/hostname -i`)).split(" ")).toHaveLength(2);
      for (const path of ["/usr/bin", "/bin"])
        expect(await sh(`docker exec -e PATH=${path} ${name} /bin/sh -c 'echo ${remedy}'`)).toBe(
          `--cluster.advertise-address=${announced}:9094`,
        );
      const published = await sh(`docker port ${name} 81 | head -n1 | cut -d: -f2`);
      await inside("web", `busybox nc ${announced} 81 </dev/null`);
      await outside(`busybox nc ${host} ${published} </dev/null`);
    }
    expect(await hints()).toEqual(
      expect.arrayContaining([
        expect.stringMatching(/NET_ADMIN.*published ports.*: admin$/),
        expect.stringMatching(/runtime.*: boxed$/),
      ]),
    );
    expect((await hints()).some((what) => /older than 28\.1.*: web$/.test(what))).toBe(release < 28);
    await inside("web", deleteRules);
    expect(await hints()).toContainEqual(expect.stringMatching(/deleted the \S+ table.*: web$/));
  });

  test("weave reset takes the mesh address and the NAT out of a running container", async () => {
    await sh("docker restart web; docker rm -f admin boxed; weave reset --force");
    expect(await inside("web", "ip -4 address; nft list tables")).not.toMatch(/inet 10\.|weave_egress_nat/);
  });
});
