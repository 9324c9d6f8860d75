/**
 * Scenarios in which real programs report on their network. In each place `client` runs on the first host. `server` runs there
 * too, or on the second host. `near` and `far` are replicas with the name `pool`, one beside each of them.
 */
import { fileURLToPath } from "node:url";
import { machine, siteAddressOf } from "../topologies/site.ts";
import { changes, changesThenReboot } from "./changes.ts";
import type { Engine, Place } from "./place.ts";
import { becomes, fromDocker28, glibc, isDocker, type Scenario } from "./scenario.ts";

const udpProgram = fileURLToPath(new URL("udp.py", import.meta.url));
/** It gives example.org the address 192.0.2.82, and the hosts' name server 192.0.2.80. */
export const otherNameServer = "203.0.113.53";
const withDocker = (result: string) => (place: Place) => (isDocker(place.ground) ? result : undefined);
const withPodman = (result: string) => (place: Place) => (isDocker(place.ground) ? undefined : result);
const onTwoHosts = (result: string) => (place: Place) => (place.isOnTwoHosts ? result : undefined);
const inClient = (line: string) => (place: Place) => place.in("client", line);
const published = (place: Place) => `${siteAddressOf(place.hostOf("server"))}:${place.port}`;

function serverFlags({ port, ground }: Place): string {
  const ports = isDocker(ground) ? `-p ${port}:80 -p ${port + 100}:${port}/udp` : "";
  return `--cap-add NET_ADMIN --network-alias @alias -e UDP_PORT=${port} ${ports}`;
}

/** The client's nginx ends if its first query for the server's name fails. */
export async function startContainers(place: Place): Promise<void> {
  if (place.network !== "weave") await place.createNetwork(place.network);
  await place.start("server", serverFlags(place));
  const extraHosts = "--add-host gateway:host-gateway --add-host fixed:192.0.2.9";
  await place.start("client", `--cap-add NET_RAW -e BACK_END=@server ${extraHosts}`);
  for (const role of ["near", "far"]) await place.start(role, "--network-alias @pool");
}

const musl = (name: string) => `/test/musl ${name}`;
/** Docker's client is a Go program, and nginx answers its question for the version. */
const go = (name: string) =>
  `GODEBUG=netdns=go DOCKER_API_VERSION=1.41 /usr/bin/docker -H tcp://${name}:80 version -f '{{.Server.Version}}'`;
const nginx = (name: string) => `get 127.0.0.1/by-name?to=${name}`;
const addressOn = (device: string) => `ip -4 -o address show ${device} | awk '{ sub("/.*", "", $4); print $4 }'`;
const egressInterface = "$(ip route get 192.0.2.1 | grep -o 'eth[0-9]*')";
/** Prints the source address of the default route, and the addresses of its interface. */
const defaultAddresses = `ip route get 192.0.2.1 | sed -n 's/.*src \\([0-9.]*\\).*/\\1/p'; ${addressOn(egressInterface)}`;
const mtuOf = (device: string) => `cat /sys/class/net/${device}/mtu`;

const identity: readonly Scenario[] = [
  { name: "the address of eth0", see: inClient(addressOn("eth0")), bridge: "<client>" },
  { name: "the address that a neighbour sees", see: inClient("get @server/client"), bridge: "<client>" },
  {
    name: "interfaces",
    see: inClient("ls /sys/class/net | grep eth; /usr/bin/hostname -I"),
    bridge: "eth0 <client>",
    differs: withDocker("eth0 eth1 <client> <client>"),
  },
  {
    name: "the address of the default route",
    see: inClient(defaultAddresses),
    bridge: "<client> <client>",
  },
  {
    name: "the address of the default route, for a program's first instruction",
    see: (place) => place.inNew(place.joining(), `{ ${defaultAddresses}; hostname -i; } | sort -u | wc -l`),
    bridge: "1",
    // With an older Docker the result depends on which is faster, the program or the router.
    needs: (engine) => !isDocker(engine) || fromDocker28(engine),
  },
  {
    name: "a container with NET_ADMIN",
    see: (place) => place.in("server", defaultAddresses),
    bridge: "<server> <server>",
    differs: withDocker("<other> <other>"),
  },
  {
    name: "the own host name, for hostname -i, glibc and musl",
    see: inClient(`hostname -i; /usr/bin/hostname -i; ${glibc("$(hostname)")}; ${musl("$(hostname)")}`),
    bridge: "<client> <client> <client> <client>",
  },
  {
    name: "no IPv6 address unless the network asks for it",
    see: inClient("ip -6 -o address show scope global | wc -l; addresses @server. aaaa | wc -l"),
    bridge: "0 0",
  },
  {
    name: "the MAC in docker inspect",
    async see(place) {
      const format = `{{(index .NetworkSettings.Networks "${place.network}").MacAddress}}`;
      const shown = await place.command("client", "container inspect @client --format", format);
      return shown === (await place.in("client", "cat /sys/class/net/eth0/address")) ? "that of eth0" : shown;
    },
    bridge: "that of eth0",
    differs: withDocker(""),
  },
  {
    name: "/etc/hosts",
    see: inClient("grep -v 'localhost\\|ip6-\\|internal' /etc/hosts | awk '{ print $1, $2 }'"),
    bridge: "<other> gateway 192.0.2.9 fixed <client> client-host",
    needs: isDocker,
  },
  {
    name: "/etc/resolv.conf",
    see: inClient("grep '^[a-z]' /etc/resolv.conf | grep -v ^options | sort"),
    bridge: "nameserver 127.0.0.11 search lan",
    needs: isDocker,
  },
];

const names: readonly Scenario[] = [
  { name: "BusyBox connects by name", see: inClient("get @server"), bridge: "server-host" },
  { name: "glibc resolves a name", see: inClient(glibc("@server")), bridge: "<server>" },
  { name: "musl resolves a name", see: inClient(musl("@server")), bridge: "<server>" },
  { name: "Go connects by name", see: inClient(go("@server")), bridge: "server-host" },
  {
    name: "nginx resolves a name at its start, and for a request",
    see: inClient(`get 127.0.0.1/back-end; ${nginx("@server")}`),
    bridge: "server-host server-host",
  },
  {
    name: "alias, host name, short id, capitals and a final dot",
    async see(place) {
      const id = (await place.command("server", "container inspect --format {{.Id}} @server")).slice(0, 12);
      return place.in("client", ["@alias", "@server-host", id, "@SERVER", "@server."].map(glibc).join("; "));
    },
    bridge: "<server> <server> <server> <server> <server>",
  },
  {
    name: "a name with its network",
    see: (place) => place.in("client", glibc(`@server.${place.network}`)),
    bridge: "<server>",
    needs: isDocker,
  },
  {
    name: "names outside, also by the search domain, and an unknown name",
    see: inClient(`${["example.org", "printer", "unknown"].flatMap((name) => [glibc(name), musl(name)]).join("; ")}`),
    // musl does not search with Docker's `ndots:0`.
    bridge: "192.0.2.80 192.0.2.80 192.0.2.81",
    needs: isDocker,
  },
  {
    name: "queries by TCP",
    see: inClient("/usr/bin/dig +short +tcp @server. example.org"),
    bridge: "<server> 192.0.2.80",
  },
  {
    name: "reverse DNS",
    see: async (place) =>
      (await place.in("client", `/usr/bin/getent hosts ${await place.addressOf("server")}`)).replace(
        /\.net$/,
        ".NETWORK",
      ),
    bridge: "<server> server.NETWORK",
    differs: () => "<server> server.weave.internal",
    needs: isDocker,
  },
  {
    name: "DNS TTL",
    see: inClient("/usr/bin/dig +noall +answer @server. | awk '{ print $2 }'"),
    bridge: "600",
    differs: () => "1",
    needs: isDocker,
  },
];

/** The set of results of 30 runs. One of two equal replicas is missing in one of 500 million such sets. */
const sharing = (line: string) => inClient(`for i in $(seq 30); do ${line} | head -n 1; done | sort -u`);
const sorted = (text: string) => text.split(" ").toSorted().join(" ");
const replicas: readonly Scenario[] = [
  {
    name: "an answer has all replicas",
    see: (place) => place.in("client", "addresses @pool.").then(sorted),
    bridge: "<far> <near>",
  },
  {
    name: "replicas share musl's clients",
    see: (place) => sharing(musl("@pool"))(place).then(sorted),
    bridge: "<far> <near>",
  },
  {
    name: "replicas share glibc's clients",
    see: (place) => sharing(glibc("@pool"))(place).then(sorted),
    bridge: "<far> <near>",
  },
  { name: "replicas share nginx's requests", see: sharing(nginx("@pool")), bridge: "far-host near-host" },
  { name: "replicas share Go's clients", see: sharing(go("@pool")), bridge: "far-host near-host", isRare: true },
];

const packets: readonly Scenario[] = [
  { name: "the MTU of eth0", see: inClient(mtuOf("eth0")), bridge: "1500", differs: () => "1376" },
  {
    name: "the MTU of the egress interface",
    // dockerd's --mtu changes only its default bridge.
    see: (place) =>
      place.kind === "bridge" && place.ground.flags.includes("--mtu")
        ? place.inNew("--network bridge", mtuOf("eth0"))
        : place.in("client", mtuOf(egressInterface)),
    bridge: "1500",
    needs: isDocker,
  },
  {
    name: "a datagram of 8,000 bytes",
    see: (place) => place.in("client", `udp ${place.port} @server 8000`),
    bridge: "server-host",
  },
  { name: "multicast", see: (place) => place.in("client", `udp ${place.port} 239.1.2.3`), bridge: "server-host" },
  {
    name: "multicast from a socket that is bound to the host name",
    see: (place) => place.in("client", `export UDP_ADDRESS=$(hostname); udp ${place.port} 239.1.2.3`),
    bridge: "server-host",
  },
  {
    name: "a broadcast to 255.255.255.255",
    see: (place) => place.in("client", `udp ${place.port} 255.255.255.255`),
    bridge: "server-host",
    needs: isDocker,
  },
  {
    name: "a broadcast to the subnet",
    see: (place) => place.in("client", `udp ${place.port} $(ip -4 address show eth0 | awk '/inet/ { print $4 }')`),
    bridge: "server-host",
  },
  { name: "the address that the internet sees", see: inClient(`get ${machine} 3`), bridge: "<host>" },
  {
    name: "the host, by the default route's gateway and by host-gateway",
    see: inClient(
      "for to in $(ip route | awk '/^default/ { print $3 }') gateway; do ping -c1 -W5 $to | grep -c ttl; done",
    ),
    bridge: "1 1",
  },
  {
    name: "connections from the host to a container's address",
    see: async (place) => place.on("h1", `get ${await place.addressOf("server")} 2`),
    bridge: "server-host",
    differs: ({ kind, ground }) => (kind === "separate" && isDocker(ground) ? "failed" : undefined),
  },
];

const ports: readonly Scenario[] = [
  {
    name: "a published port, from its host",
    see: (place) => place.on(place.hostOf("server"), `get 127.0.0.1:${place.port}; get ${published(place)}`),
    bridge: "server-host server-host",
  },
  {
    name: "a published port, from outside with the client's address",
    see: (place) => place.on("outside", `get ${published(place)}/client`),
    bridge: "<outside>",
  },
  {
    name: "a published port, from another host of the mesh",
    see: (place) => place.on(place.hostOf("server") === "h1" ? "h2" : "h1", `get ${published(place)}`),
    bridge: "server-host",
  },
  {
    name: "connections to a published port from a container on the same host",
    see: async (place) =>
      (await Promise.all(["far", "server"].map((role) => place.in(role, `get ${published(place)} 3`)))).join(" "),
    bridge: "server-host server-host",
    async differs(place) {
      const { flags } = place.ground;
      if (!flags.includes("nftables") || !flags.includes("--userland-proxy=false")) return undefined;
      // Docker itself isolates this bridge's containers only if br_netfilter was on when weave created the bridge.
      const option = '{{index .Options "com.docker.network.bridge.enable_icc"}}';
      const isIsolated =
        (await place.command("server", "network inspect docker_gwbridge --format", option)) === "false";
      return isIsolated ? "failed failed" : undefined;
    },
  },
  {
    name: "a published port, from the default bridge",
    see: (place) => place.inNew("--network bridge", `get ${published(place)} 3`, place.hostOf("server")),
    bridge: "server-host",
  },
  {
    name: "a published port of UDP",
    see: (place) =>
      place.on("outside", `python3 ${udpProgram} ask ${place.port + 100} ${siteAddressOf(place.hostOf("server"))}`),
    bridge: "server-host",
  },
  {
    name: "published ports of servers that are bound to the host name",
    async see(place) {
      const [port, host] = [place.port + 400, siteAddressOf(place.hostOf("bound"))];
      await place.start("bound", `-e BOUND_PORT=81 -p ${port}:81 -p ${port}:81/udp`);
      await becomes(place, "netstat -lnu | grep -c :81", "1", "bound");
      const seen = [
        await place.on("outside", `get ${host}:${port}/client; python3 ${udpProgram} ask ${port} ${host}`),
        await place.on(place.hostOf("bound"), `get 127.0.0.1:${port}`),
      ];
      await place.remove("bound");
      return seen.join(" ");
    },
    bridge: "<outside> bound-host bound-host",
  },
];

const life: readonly Scenario[] = [
  {
    name: "a stopped container's name has no address, and the other replica takes over",
    async see(place) {
      await place.command("far", "stop -t 0 @far");
      const seen = await becomes(place, `${glibc("@far")}; ${glibc("@pool")}`, "<near>");
      await place.command("far", "start @far");
      await place.started("far");
      return seen;
    },
    bridge: "<near>",
  },
  {
    name: "a restart keeps the address, so nginx finds its back end again",
    async see(place) {
      await place.command("server", "restart -t 0 @server");
      await place.started("server");
      return becomes(place, "get 127.0.0.1/back-end", "server-host");
    },
    bridge: "server-host",
    needs: isDocker,
  },
  {
    name: "a re-creation keeps the address",
    async see(place) {
      const before = await place.addressOf("server");
      await place.remove("server");
      await place.start("server", serverFlags(place));
      const page = await becomes(place, "get @server", "server-host");
      return `${page} ${before === (await place.addressOf("server")) ? "same" : "new"}`;
    },
    bridge: "server-host same",
    needs: isDocker,
  },
  {
    name: "containers keep their network while dockerd restarts",
    async see(place) {
      await place.ground.restartDocker(place.hostOf("server"));
      const pages = await becomes(place, "get @server", "server-host");
      return `${pages} ${await place.on("outside", `get ${published(place)}`)}`;
    },
    bridge: "server-host server-host",
    needs: ({ flags }) => flags.includes("--live-restore"),
  },
];

/** Each creates networks, after which new containers on `weave` have other routes. */
const networks: readonly Scenario[] = [
  {
    name: "a project's db comes before the db of a shared network",
    async see(place) {
      await place.createNetwork("@back");
      await place.start("db", "--network-alias @data", "@back");
      await place.start("stranger", "--network-alias @data");
      await place.create("near-app");
      await place.command("near-app", "network connect @back @near-app");
      await place.command("near-app", "start @near-app");
      await place.started("near-app");
      return place.in("near-app", "get @data; get @stranger");
    },
    bridge: "db-host stranger-host",
  },
  {
    name: "the name of a stopped container",
    async see(place) {
      await place.command("db", "stop -t 0 @db");
      const seen = await becomes(place, glibc("@data"), place.kind === "bridge" ? "<stranger>" : "", "near-app");
      await place.command("db", "start @db");
      await place.started("db", "@back");
      return seen;
    },
    bridge: "<stranger>",
    differs: () => "",
    needs: isDocker,
  },
  {
    name: "a container of another network has no name and does not answer",
    see: async (place) => place.in("client", `${glibc("@db")}; get ${await place.addressOf("db", "@back")} 1`),
    bridge: "failed",
    needs: (engine) => isDocker(engine) && !engine.flags.includes("--iptables=false"),
  },
  {
    name: "the subnet of eth0, on a host with a separate network",
    see: (place) => place.inNew(place.joining(), "ip -4 address show eth0 | grep -c /32"),
    bridge: "0",
    differs: (place) => (place.network === "weave" && isDocker(place.ground) ? "1" : undefined),
  },
  {
    name: "--internal: neighbours, but no egress and no names outside",
    async see(place) {
      await place.createNetwork("@inner", "--internal");
      await place.start("inmate", "", "@inner");
      return place.inNew(
        place.joining("@inner"),
        `ls /sys/class/net; get @inmate; get ${machine} 1; ${glibc("example.org")}`,
      );
    },
    bridge: "eth0 lo inmate-host failed",
    isProtection: true,
    needs: isDocker,
  },
  {
    name: "a network's MTU, on the egress interface",
    async see(place) {
      await place.createNetwork("@small", "-o com.docker.network.driver.mtu=1300");
      return place.inNew(place.joining("@small"), `${mtuOf("eth0")}; ${mtuOf(egressInterface)}`);
    },
    bridge: "1300 1300",
    differs: () => "1300 1500",
    needs: isDocker,
    isRare: true,
  },
  {
    name: "IPv6 egress",
    async see(place) {
      await place.createNetwork("@dual", "--ipv6");
      await place.start("six", "", "@dual");
      return place.inNew(place.joining("@dual"), "ping -6 -c1 -w10 @six | grep -c ttl; ip -6 route | grep -c ^default");
    },
    bridge: "1 1",
    differs: () => "1 0",
    needs: fromDocker28,
    isRare: true,
  },
];

const endpointOption = "driver-opt=com.docker.network.endpoint";
const options: readonly Scenario[] = [
  {
    name: "--mac-address",
    see: (place) =>
      place.inNew(
        `${place.joining()} --mac-address 02:00:00:00:08:0${place.port % 10}`,
        "cut -c-14 /sys/class/net/eth0/address; get @server",
      ),
    bridge: "02:00:00:00:08 server-host",
  },
  {
    name: "--network container:",
    see: (place) => place.inNew("--network container:@client", "get 127.0.0.1; get @server/client"),
    bridge: "client-host <client>",
  },
  {
    name: "--link",
    see: (place) => place.inNew(`${place.joining()} --link @near:one --link @server:two`, "get one; get two 2"),
    bridge: "near-host server-host",
    differs: onTwoHosts("near-host failed"),
    needs: isDocker,
  },
  {
    name: "an address that the container adds, or --link-local-ip",
    async see(place) {
      const address = `169.254.9.${place.port % 100}`;
      await place.in("server", `ip route add ${address} dev eth0`);
      const script = `ip address add ${address} dev eth0; ping -c1 -w3 -I ${address} @server | grep -c ttl`;
      return place.inNew(`${place.joining()} --cap-add NET_ADMIN --cap-add NET_RAW`, script);
    },
    bridge: "1",
    differs: () => "0",
  },
  {
    name: "sysctls of an interface",
    see: (place) =>
      place.inNew(
        `--network name=${place.network},${endpointOption}.sysctls=net.ipv4.conf.IFNAME.log_martians=1`,
        "cat /proc/sys/net/ipv4/conf/eth0/log_martians",
      ),
    bridge: "1",
    needs: fromDocker28,
  },
  {
    name: "interface_name",
    see: (place) => place.inNew(`--network name=${place.network},${endpointOption}.ifname=mesh`, "ls /sys/class/net"),
    bridge: "lo mesh",
    differs: () => "refused",
    needs: fromDocker28,
  },
  {
    name: "--gw-priority",
    async see(place) {
      await place.command("client", "network create @other");
      const flags = `--network name=${place.network},gw-priority=1 --network @other`;
      return place.inNew(
        flags,
        `[ ${egressInterface} = $(ip route get ${await place.addressOf("near")} | grep -o 'eth[0-9]*') ] && echo this || echo other`,
      );
    },
    bridge: "this",
    differs: () => "other",
    needs: fromDocker28,
  },
  {
    name: "--dns",
    see: (place) =>
      place.inNew(`--network ${place.network} --dns ${otherNameServer}`, `${glibc("example.org")}; get @near`),
    bridge: "192.0.2.82 near-host",
    differs: withPodman("192.0.2.80 near-host"),
  },
  {
    name: "--publish",
    see: (place) => place.inNew(`${place.joining()} -p ${place.port + 200}:80`, "echo runs"),
    bridge: "runs",
    differs: withPodman("refused"),
  },
  {
    name: "a replica whose health check fails",
    async see(place) {
      await place.start("sick", "--network-alias @pool --health-cmd false --health-interval 1s --health-retries 1");
      const seen = await becomes(place, "addresses @pool. | wc -l", place.kind === "bridge" ? "3" : "2");
      await place.remove("sick");
      return seen;
    },
    bridge: "3",
    differs: () => "2",
  },
  {
    name: "docker network inspect",
    async see(place) {
      const listed = await place.command(
        "client",
        `network inspect ${place.network} --format`,
        "{{range .Containers}}{{.Name}} {{end}}",
      );
      return ["@near", "@far"].filter((name) => listed.split(" ").includes(place.named(name))).join(" ");
    },
    bridge: "@near @far",
    differs: onTwoHosts("@near"),
    needs: isDocker,
  },
];

/** `near-new` replaces `near-old`, and `near-copy` is created while its original runs. Both have the MAC that `inspect` showed. */
const createdFromInspect: Scenario = {
  name: "create again from inspect, then reboot",
  async beforeReboot(place) {
    const start = async (role: string) => {
      await place.command(role, `start @${role}`);
      await place.started(role);
    };
    await place.start("near-old", "--restart unless-stopped");
    await place.createFromInspect("near-old", "near-new");
    await place.command("near-old", "stop -t 0 @near-old");
    await start("near-new");
    await place.remove("near-old");
    await place.createFromInspect("near-new", "near-copy");
    await start("near-copy");
  },
  async see(place) {
    // Docker starts them by their restart policy. With podman, systemd would.
    if (!isDocker(place.ground)) await place.command("near-new", "start @near-copy @near-new");
    await place.command("far", "start @far");
    await place.started("far");
    const seen: string[] = [];
    for (const role of ["near-new", "near-copy"]) {
      await place.started(role);
      seen.push(await becomes(place, "get @far/client", `<${role}>`, role));
    }
    return seen.join(" ");
  },
  bridge: "<near-new> <near-copy>",
  needs: ({ flags }) => flags.length === 0,
};

/** In the order in which they run. */
export const scenarios: readonly Scenario[] = [
  ...identity,
  ...names,
  // podman's resolver always answers in the same order, and no option of dockerd changes the order.
  ...replicas.map((scenario) => ({ ...scenario, needs: (one: Engine) => isDocker(one) && one.flags.length === 0 })),
  ...packets,
  ...ports.map((scenario) => ({ ...scenario, needs: isDocker })),
  ...life.map((scenario) => ({ ...scenario, isSerial: true })),
  ...options.map((scenario) => ({ ...scenario, isRare: true })),
  ...networks,
  ...changes,
  createdFromInspect,
  changesThenReboot,
];
