/**
 * What was closed stays closed (docs/design/access-tests.md#the-survey-of-open-ports). A host is surveyed from all
 * sides before weave, and after each step of its user. Whatever arrives only afterwards needs a permission in
 * `openings`.
 *
 *     internet ── wan ─┐               ┌─ the runtime's own networks: neighbour, database
 *          lan ── lan ─┤ surveyed host ├─ weave's networks: web on `weave`, shop on `shop`
 *       h1, h2 ─ eth0 ─┘               └─ the mesh: root on the member h1, and on h2, which is confined to `shop`
 */
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { linkLocalAddress } from "../../../../host/devices/bridge.ts";
import { serverPorts, socketPort } from "../../../../host/filter/dns-ports.ts";
import { run } from "../../../../host/run.ts";
import { hostNamed, readLab } from "../../../../weave-cli/lab/state.ts";
import { type ContainerLab, containerLab, soon } from "../container-lab.ts";
import { peerOf } from "../datapath/fast-path-lab.ts";
import { placeUfw, startFirewalld } from "../host/firewall-hosts.ts";
import { until } from "../mesh-lab.ts";
import { type DockerOptions, giveOwnRun } from "../runtimes/docker-host.ts";
import { busyboxImage, podman5Configure, podmanClear } from "../runtimes/podman-host.ts";

interface Setup {
  readonly name: string;
  /** Without it the host has podman. */
  readonly docker?: DockerOptions;
  readonly firewall?: "ufw" | "firewalld";
  /** The runtime has no containers on networks of its own, so the host has never forwarded. */
  readonly isUnused?: boolean;
  readonly bans: readonly Ban[];
}

/** Commands that keep `visitor` from published ports, and that admit it again. */
interface Ban {
  readonly add: string;
  readonly remove: string;
  /** It holds neither for the runtime's published ports nor for weave's. */
  readonly isBypassed?: boolean;
}

type Machine = "internet" | "lan" | "neighbour" | "database" | "web" | "shop" | "member" | "confined";

/** Probes that a machine's IP stack has accepted. At the host they count only if a socket listens there. */
interface Arrival {
  readonly sender: Machine;
  /** `own`; a key of `forged`; or `reply`: the sender's own address, after a forged datagram in the other direction. */
  readonly source: string;
  readonly receiver: Machine | "host";
  readonly protocol: "tcp" | "udp" | "icmp";
  readonly version: 4 | 6;
  /** After address translation; 0 for ICMP. */
  readonly port: number;
  /** The destination addresses as they were sent. */
  readonly dialled: readonly string[];
}

const visitor = "203.0.113.7";
const ban = (add: string, remove: string, isBypassed = false): Ban => ({ add, remove, isBypassed });
const dropping = `-s ${visitor} -j DROP`;
export const bans = {
  inserted: ban(`iptables -I DOCKER-USER ${dropping}`, `iptables -D DOCKER-USER ${dropping}`),
  appended: ban(`iptables -A DOCKER-USER ${dropping}`, `iptables -D DOCKER-USER ${dropping}`),
  ufwRoute: ban(`ufw route deny from ${visitor}`, `ufw route delete deny from ${visitor}`),
  ufwInput: ban(`ufw prepend deny from ${visitor}`, `ufw delete deny from ${visitor}`, true),
  firewalldDirect: ban(
    `firewall-cmd --direct --add-rule ipv4 filter FORWARD 0 ${dropping}`,
    `firewall-cmd --direct --remove-rule ipv4 filter FORWARD 0 ${dropping}`,
  ),
  firewalldZone: ban(
    `firewall-cmd --zone drop --add-source ${visitor}`,
    `firewall-cmd --zone drop --remove-source ${visitor}`,
    true,
  ),
  nftables: ban(
    `nft 'table ip ban { chain ban { type filter hook forward priority 0; ip saddr ${visitor} drop; }; }'`,
    "nft delete table ip ban",
  ),
} as const satisfies Record<string, Ban>;
/** The host has servers at the first three: closed by its firewall, on loopback, and opened in its firewall. The others are containers' ports. */
const ports = { closed: 7000, loopback: 7001, open: 7002, published: 80, publishedAtLoopback: 81, ofWeb: 82 };
const services = [
  ...["0.0.0.0", "::"].flatMap((address) => [ports.closed, ports.open].map((port) => [address, port])),
  ...["127.0.0.1", "::1"].map((address) => [address, ports.loopback]),
];
/** Where no firewall closes the port of VXLAN, the member's frames come by the fast path. */
const launchFlags = "--ipv6 --fast-path trusted=10.99.0.0/16";
const networks = { internet: ["wan", "203.0.113.", "2001:db8::"], lan: ["lan", "192.168.5.", "fd05::"] } as const;

type Step = "launch" | "join" | "container" | "expose" | "publish";

interface Context {
  readonly setup: Setup;
  /** Whether the arrival, with these fields changed, was found before weave. */
  readonly wasOpen: (change: Partial<Arrival>) => boolean;
}

type Permission = (arrival: Arrival, context: Context) => boolean;

const isForged = ({ source }: Arrival) => source.startsWith("as ");
const isOfOwnContainer = (arrival: Arrival) => ["web", "shop"].includes(arrival.sender) && !isForged(arrival);
const isToGroups = ({ dialled }: Arrival) => dialled.every((address) => /^(224\.|255\.|ff02:)/.test(address));
const isWithinNetwork = ({ sender, receiver }: Arrival) =>
  ["member web", "confined shop"].includes([sender, receiver].toSorted().join(" "));
const isDns = ({ receiver, port }: Arrival) => receiver === "host" && serverPorts.includes(port);
const isToWeavesPort = ({ receiver, port }: Arrival) => receiver === "host" && port === 6783;

/** What each step opens. docs/reference/threats.md has the same list. */
const openings: Readonly<Record<Step, Readonly<Record<string, Permission>>>> = {
  launch: {
    "weave's port, for machines outside the mesh": (arrival) =>
      isToWeavesPort(arrival) && ["internet", "lan", "neighbour"].includes(arrival.sender),
    "the DNS server, for the runtime's own networks": (arrival) => isDns(arrival) && arrival.sender === "neighbour",
  },
  join: {},
  container: {
    "the containers of one network reach each other": (arrival) => isWithinNetwork(arrival) && !isForged(arrival),
    "a member can forge the source of a broadcast to containers, but not one of the host's networks": (
      arrival,
      { setup },
    ) =>
      !["as the LAN", "as the host"].includes(arrival.source) &&
      // A host whose runtime is unused does not have the database's network.
      (arrival.source !== "as the database" || setup.isUnused === true) &&
      isWithinNetwork(arrival) &&
      isToGroups(arrival) &&
      ["member", "confined"].includes(arrival.sender),
    "the host's containers reach the internet, the LAN, the DNS server and weave's port": (arrival) =>
      isOfOwnContainer(arrival) &&
      (["internet", "lan"].includes(arrival.receiver) || isDns(arrival) || isToWeavesPort(arrival)),
    "they reach those ports of the host that the LAN reaches": (arrival, { wasOpen }) =>
      isOfOwnContainer(arrival) && arrival.receiver === "host" && wasOpen({ sender: "lan", source: "own" }),
    // `neighbour` has only IPv4. What it reaches of `database` stands for what one of the runtime's networks reaches of another.
    "they reach what a container on a network of the runtime's own reaches": (arrival, { wasOpen }) =>
      isOfOwnContainer(arrival) &&
      wasOpen({
        sender: "neighbour",
        source: "own",
        version: 4,
        receiver: arrival.receiver === "neighbour" ? "database" : arrival.receiver,
      }),
  },
  expose: {
    "the network weave reaches the host's open and published ports": (arrival, { wasOpen }) =>
      ["member", "web"].includes(arrival.sender) &&
      !isForged(arrival) &&
      (arrival.receiver === "host" || (arrival.receiver === "database" && arrival.port === ports.published)) &&
      wasOpen({ sender: "lan", source: "own" }),
  },
  publish: {
    "the published port, for clients outside the mesh and on the host": ({ sender, receiver, protocol, port }) =>
      sender !== "confined" && receiver === "web" && protocol === "tcp" && port === ports.ofWeb,
  },
};

const keyOf = ({ sender, source, receiver, protocol, version, port }: Arrival) =>
  `${sender} (${source}) > ${receiver} ${protocol}${version} ${port}`;

class SurveyedHost {
  readonly machines: Partial<Record<Machine, { readonly path: string; readonly root?: string }>> = {};
  readonly forged: Record<string, readonly string[]> = {
    "as the internet": [visitor, "2001:db8::7"],
    "as the LAN": ["192.168.5.7", "fd05::7"],
    "as the host": ["192.168.5.1", "fd05::1"],
    "as loopback": ["127.0.0.2", "::1"],
    "as the database": ["172.30.0.2", "fd30::2"],
    "as the member's host": ["10.99.0.1"],
  };
  readonly name: string;
  readonly #lab: ContainerLab;
  readonly #setup: Setup;
  #before = new Set<string>();

  constructor(lab: ContainerLab, name: string, setup: Setup) {
    this.#lab = lab;
    this.name = name;
    this.#setup = setup;
  }

  sh(script: string): Promise<string> {
    return this.#lab.sh(this.name, `${this.#setup.docker ? "" : 'docker() { podman "$@"; }\n'}${script}`);
  }

  /** As on Ubuntu, the reverse-path filter is loose. */
  async install(): Promise<void> {
    const [lab, { docker, firewall, isUnused }] = [this.#lab, this.#setup];
    await this.sh("sysctl -qw net.ipv4.conf.all.rp_filter=2 net.ipv6.conf.default.accept_dad=0");
    for (const machine of ["internet", "lan"] as const) await this.#connect(machine);
    await this.sh(`ip route add default via ${visitor}; ip route add default via 2001:db8::7`);
    await giveOwnRun(lab, this.name, lab.directory);
    if (firewall === "ufw") {
      await placeUfw(lab, this.name);
      await this.sh(`ufw allow 6783; ufw allow ${ports.open}; ufw --force enable`);
    } else if (firewall === "firewalld") {
      await startFirewalld(lab, this.name);
      const opened = [6783, ports.open].map((port) => `--add-port=${port}/tcp --add-port=${port}/udp`);
      // Docker reloads firewalld when it first starts.
      await this.sh(`firewall-cmd ${opened.join(" ")}; firewall-cmd --permanent ${opened.join(" ")}`);
    }
    // With nftables, Docker leaves this to the administrator.
    if (docker?.flags?.includes("nftables"))
      await this.sh("sysctl -qw net.ipv6.conf.all.forwarding=1 net.ipv6.conf.default.forwarding=1");
    if (docker) await lab.startDocker(this.name, docker);
    else {
      await Promise.all([podman5Configure(lab, this.name, lab.directory), lab.makeImage()]);
      await this.sh(`podman load -qi ${lab.directory}/busybox.tar`);
    }
    if (isUnused) return;
    const published = ["tcp", "udp"].map((protocol) => `-p 8090:80/${protocol} -p 127.0.0.1:8091:81/${protocol}`);
    await this.sh("docker network create --ipv6 --subnet 172.30.0.0/24 --subnet fd30::/64 back");
    await this.run("database", `--network back ${published.join(" ")}`);
    await this.run("neighbour", "");
  }

  async #connect(machine: keyof typeof networks): Promise<void> {
    const [device, ipv4, ipv6] = networks[machine];
    const addresses = (device: string, number: number) =>
      `ip link set ${device} up; ip address add ${ipv4}${number}/24 dev ${device}; ip address add ${ipv6}${number}/64 dev ${device} nodad`;
    const pod = await this.#lab.newPod();
    const link = ["link", "add", device, "type", "veth", "peer", "eth0", "netns", pod.name];
    await run("ip", link, { netns: await pathOfHost(this.#lab, this.name) });
    await this.sh(addresses(device, 1));
    await this.#lab.sh(
      pod,
      `${addresses("eth0", 7)}; ip route add default via ${ipv4}1; ip route add default via ${ipv6}1`,
    );
    this.machines[machine] = { path: pod.path };
  }

  async run(machine: Machine, flags: string): Promise<void> {
    await this.sh(`docker run -d --init --restart always --name ${machine}-${this.name} ${flags} ${busyboxImage}`);
    await this.find(machine);
  }

  /** Call it again after the container has restarted. */
  async find(machine: Machine): Promise<void> {
    const pidOf = async () =>
      Number(await this.sh(`docker inspect -f '{{.State.Pid}}' ${machine}-${this.name}`)) || false;
    this.machines[machine] = {
      path: `/proc/${await until(pidOf, { what: `${machine} to run`, everyMs: 300 })}/ns/net`,
    };
  }

  /** The request of survey.py. `services`: the host's own. `ports`: those of other machines. */
  async survey(narrowing: object = {}): Promise<readonly Arrival[]> {
    const request = {
      host: await pathOfHost(this.#lab, this.name),
      machines: this.machines,
      senders: Object.keys(this.machines).filter((name) => name !== "database"),
      forged: this.forged,
      services,
      // The survey adds the addresses of the host's interfaces, and the ports that have a socket.
      hostAddresses: [linkLocalAddress],
      hostPorts: [53, 8080, 8090, 8091],
      ports: [ports.closed, ports.published, ports.publishedAtLoopback],
      ...narrowing,
    };
    const program = fileURLToPath(new URL("survey.py", import.meta.url));
    const { stdout } = await run("python3", [program, JSON.stringify(request)], { timeoutMs: 200_000 });
    return (JSON.parse(stdout) as Arrival[]).filter(({ sender, receiver }) => sender !== receiver);
  }

  async surveyBefore(): Promise<readonly string[]> {
    this.#before = new Set((await this.survey()).map(keyOf));
    return [...this.#before];
  }

  /** Expects that nothing new arrives but what the steps up to `last` open. Returns all that arrives. */
  async expectClosed(last?: Step): Promise<readonly string[]> {
    const steps = Object.keys(openings) as Step[];
    const past = last === undefined ? [] : steps.slice(0, steps.indexOf(last));
    // `weave hide` has undone the step `expose`.
    const done = [...past.filter((step) => step !== "expose"), ...(last === undefined ? [] : [last])];
    const permissions = done.flatMap((step) => Object.values(openings[step]));
    const arrivals = await this.survey();
    const holes = arrivals.filter((one) => {
      const wasOpen = (change: Partial<Arrival>) => this.#before.has(keyOf({ ...one, ...change }));
      return !wasOpen({}) && !permissions.some((permits) => permits(one, { setup: this.#setup, wasOpen }));
    });
    expect(holes.map((one) => `${keyOf(one)} at ${one.dialled.join(" ")}`)).toEqual([]);
    return arrivals.map(keyOf);
  }

  /** Whether the visitor reaches the runtime's published port, and weave's. */
  async visit() {
    const arrivals = (await this.survey({ senders: ["internet"], forged: {} })).map(keyOf);
    return {
      runtime: arrivals.includes(`internet (own) > database tcp4 ${ports.published}`),
      weave: arrivals.includes(`internet (own) > web tcp4 ${ports.ofWeb}`),
    };
  }
}

async function pathOfHost(lab: ContainerLab, host: string): Promise<string> {
  return `/run/netns/${hostNamed(await readLab(lab.name), host).netns}`;
}

/** The hosts h1 and h2, each with a container, and a token for the surveyed hosts. */
async function foundMesh(lab: ContainerLab) {
  const invite = async (words: string) => /weave join (\S+)/.exec(await lab.sh("h1", `weave invite ${words}`))?.[1];
  await lab.sh("h1", `weave launch ${launchFlags}; weave network add --ipv6 shop`);
  await lab.sh("h2", `weave join ${await invite("--network shop")}`);
  const [member, confined] = await Promise.all([lab.attach("h1"), lab.attach("h2", "--network shop")]);
  return {
    token: await invite("--uses 20"),
    memberAddresses: [member.address, member.ipv6],
    member: { path: member.path, root: await pathOfHost(lab, "h1") },
    confined: { path: confined.path, root: await pathOfHost(lab, "h2") },
  };
}

/** To be called at the top of a test file. Each setup gets a host of its own. */
export function describeSurveys(setups: readonly Setup[]): void {
  const lab = containerLab({ hosts: 2 + setups.length, bare: {} });
  let mesh: Awaited<ReturnType<typeof foundMesh>>;
  beforeAll(async () => {
    mesh = await foundMesh(lab);
  });

  describe.each(setups.map((setup, index) => [setup.name, setup, `h${index + 3}`] as const))("%s", (_, setup, name) => {
    const host = new SurveyedHost(lab, name, setup);
    beforeAll(() => host.install());
    afterAll(async () => {
      if (!setup.docker) await podmanClear(lab, name);
    });

    test("before weave, the survey tells open from closed", async () => {
      host.forged["as the member"] = mesh.memberAddresses;
      const before = await host.surveyBefore();
      for (const kind of ["tcp4", "tcp6", "udp4", "udp6"]) {
        expect(before).toContain(`internet (own) > host ${kind} ${ports.open}`);
        expect(before.includes(`internet (own) > host ${kind} ${ports.closed}`)).toBe(setup.firewall === undefined);
        expect(before).not.toContain(`internet (own) > host ${kind} ${ports.loopback}`);
      }
      expect(before).toContain("lan (as the internet) > host icmp4 0");
      expect(before.includes("neighbour (own) > internet icmp4 0")).toBe(!setup.isUnused);
    });

    test("weave launch opens only its port", async () => {
      await host.sh(`weave launch ${launchFlags}; weave map`);
      expect(await host.expectClosed("launch")).toContain("internet (own) > host tcp4 6783");
    });

    test("joining opens nothing, also to the members", async () => {
      await host.sh(`weave reset --force; weave join ${launchFlags} ${mesh.token}; weave map`);
      await lab.hostAddress(name);
      if (setup.firewall === undefined) await soon(async () => (await peerOf(lab, name, "h1"))?.path).toBe("fast");
      host.machines.member = mesh.member;
      await host.expectClosed("join");
    });

    test("the first containers reach what the runtime's own do, and open nothing", async () => {
      if (setup.docker) await soon(() => lab.hasDockerNetwork(name)).toBe(true);
      else await host.sh("podman network create --driver weave --ipv6 weave");
      await host.sh(`docker network create --driver weave ${setup.docker ? "--ipam-driver weave" : ""} --ipv6 shop`);
      await host.run("web", "--network weave");
      await host.run("shop", "--network shop");
      host.machines.confined = mesh.confined;
      const arrivals = await host.expectClosed("container");
      expect(arrivals).toContain(`web (own) > host tcp4 ${socketPort}`);
      expect(arrivals).toContain("confined (own) > shop icmp4 0");
      // The host is the gateway of podman's containers, and must forward the replies too.
      if (!setup.docker) await host.sh(`nsenter --net=${host.machines.web?.path} ping -c1 -W10 ${visitor}`);
    });

    test("weave expose opens the host to the network weave, as far as it is open to the LAN", async () => {
      await host.sh("weave expose");
      expect(await host.expectClosed("expose")).toContain(`member (own) > host tcp4 ${ports.open}`);
    });

    if (setup.firewall === "firewalld")
      test("the exposed ports follow firewalld's changes and reloads", async () => {
        const reached = async () => (await host.survey({ senders: ["member"], forged: {} })).map(keyOf);
        const closed = `member (own) > host tcp4 ${ports.closed}`;
        const trace = await lab.sh("h1", `weave trace ${mesh.memberAddresses[0]} ${name}:${ports.closed} 2>&1 || :`);
        expect(trace).toContain("firewall-cmd --zone=trusted --add-port");
        await host.sh(`firewall-cmd --zone=trusted --add-port=${ports.closed}/tcp`);
        await soon(reached).toContain(closed);
        await host.sh(`firewall-cmd --add-rich-rule='rule port port=${ports.open} protocol=tcp drop'`);
        await host.sh(`firewall-cmd --zone=trusted --remove-port=${ports.closed}/tcp`);
        await soon(() => host.sh("weave doctor || :")).toContain("no port on this host is reachable from the mesh");
        await host.sh("firewall-cmd --reload");
        await soon(reached).toContain(`member (own) > host tcp4 ${ports.open}`);
        expect(await reached()).not.toContain(closed);
        // The reload has deleted the rules that isolate Docker's own networks, and Docker 28 does not restore them all.
        if (setup.docker) {
          await lab.restartDocker(name);
          for (const machine of ["database", "neighbour", "web", "shop"] as const) await host.find(machine);
          await soon(reached).toContain("member (own) > web icmp4 0");
        }
        const arrivals = await host.expectClosed("expose");
        expect(arrivals).toContain("member (own) > web icmp4 0");
        expect(arrivals).toContain(`web (own) > host tcp4 ${socketPort}`);
      });

    if (setup.firewall === "firewalld" && setup.docker)
      test("a route leads to the LAN, and opens no port of its gateway that firewalld closes", async () => {
        const network = `${networks.lan[1]}0/24`;
        const reached = async () => (await host.survey({ senders: ["member"], forged: {} })).map(keyOf);
        const advice = await host.sh(`weave hide; weave route add ${network} 2>&1`);
        await lab.sh("h1", /weave route approve .*/.exec(advice)?.[0] ?? "false");
        await soon(reached).toContain("member (own) > lan icmp4 0");
        const arrivals = await reached();
        await host.sh(`weave route rm ${network}`);
        expect(arrivals).toContain(`member (own) > host tcp4 ${ports.open}`);
        expect(arrivals).not.toContain(`member (own) > host tcp4 ${ports.closed}`);
      });

    test("weave publish opens one port", async () => {
      await host.sh("weave hide");
      await soon(() => host.sh(`weave publish add web-${name} 8080:${ports.ofWeb}`)).toBeDefined();
      await soon(async () => (await host.visit()).weave).toBe(true);
      await host.expectClosed("publish");
    });

    test("a ban holds for that port, also after Docker restarts, unless the runtime's ports bypass it too", async () => {
      const expectBansToHold = async () => {
        for (const { add, remove, isBypassed } of setup.bans) {
          await soon(async () => (await host.visit()).weave).toBe(true);
          await host.sh(add);
          expect(await host.visit(), add).toMatchObject(isBypassed ? { runtime: true, weave: true } : { weave: false });
          await host.sh(remove);
        }
      };
      await expectBansToHold();
      if (!setup.docker) return;
      await lab.restartDocker(name);
      for (const machine of ["database", "neighbour", "web", "shop"] as const) await host.find(machine);
      await expectBansToHold();
    });

    test("weave reset leaves nothing open", async () => {
      await host.sh(`docker rm -f web-${name} shop-${name}; weave reset --force`);
      for (const machine of ["web", "shop", "member", "confined"] as const) delete host.machines[machine];
      await host.expectClosed();
    });
  });
}
