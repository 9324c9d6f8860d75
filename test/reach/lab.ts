/** The lab of README.md. It is built once, and then takes one configuration after another. */
import { afterAll, beforeAll } from "vitest";
import { ipFamilies, ipOf } from "../../base/ip.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { bridgeOf, tapOf } from "../../host/devices/network-devices.ts";
import { ipBatch } from "../../weave-cli/lab/ip-batch.ts";
import { hostNamed, readLab } from "../../weave-cli/lab/state.ts";
import { containerLab } from "../lab/support/container-lab.ts";
import { until } from "../lab/support/mesh-lab.ts";
import { dockerRelease } from "../lab/support/runtimes/docker-host.ts";
import {
  type Configuration,
  type Container,
  type Creation,
  confinable,
  type Host,
  hosts,
  isRestricted,
  lanGateway,
  lastingContainers,
  meshRange,
  outside,
  serverPorts,
  serviceName,
  siteName,
} from "./configuration.ts";
import { type Link, type ProbeRequest, Prober } from "./prober.ts";

/** The public addresses of a host (`end` 1), or those of its gateway in the internet (`end` 2). */
export function uplinkOf(host: Host, end = 1) {
  const number = hosts.indexOf(host) + 1;
  return { IPv4: `203.0.113.${4 * number + end}`, IPv6: `2001:db8:${number}::${end}` };
}

/** The host by which the internet sends packets for the mesh's addresses, as a hostile neighbour would. */
export const internetEntry = "h1";
const nameServer = "198.51.100.53";

/** The addresses that a configuration has in the lab. */
export interface Layout {
  /** The interfaces of each machine. */
  readonly links: Readonly<Record<string, readonly Link[]>>;
  /** The addresses of containers and hosts in the mesh, by `MACHINE NETWORK`. */
  readonly meshAddresses: ReadonlyMap<string, readonly string[]>;
  /** The addresses of the service, by `HOST NETWORK`. */
  readonly serviceAddresses: ReadonlyMap<string, string>;
  /** Returns the network to which a host's bridge or TAP device belongs. */
  readonly networkAt: (device: string) => string | undefined;
  /** Returns the host of a container. Any other machine is its own host. */
  readonly hostOf: (machine: string) => string;
}

/** Runs `work` for all items at once. After a failure it waits for the others, so that none disturbs the next seed. */
async function together<Item>(items: readonly Item[], work: (item: Item) => Promise<void>): Promise<void> {
  for (const result of await Promise.allSettled(items.map(work))) if (result.status === "rejected") throw result.reason;
}

type Undo = (() => Promise<unknown>)[];

export type ReachLab = ReturnType<typeof reachLab>;

/**
 * To be called at the top of a test file.
 * @param install returns the path of another `weave` for the hosts
 */
export function reachLab(install?: () => string) {
  const launchers = (path: string) => Object.fromEntries(hosts.map((host) => [host, path]));
  const lab = containerLab({
    hosts: hosts.length,
    bare: {},
    ...(install && { launchers: () => launchers(install()) }),
  });
  const admin = lab.client("h1");
  const paths: Record<string, string> = {};
  const fenceAddresses = new Map<Host, string>();
  const networkNumbers = new Map<string, number>();
  /** The steps that take back the current configuration. Those of one list run in reverse order, and the lists side by side. */
  let undoLists: Undo[] = [];
  let isConfined = false;
  let prober: Prober;

  async function connectOutside(): Promise<void> {
    const [internet, lan] = [await lab.newPod(), await lab.newPod()];
    Object.assign(paths, { internet: internet.path, lan: lan.path });
    const up = (device: string, ipv4: string, ipv6: string) => [
      `link set dev ${device} up`,
      `address add ${ipv4} dev ${device}`,
      `address add ${ipv6}/64 dev ${device} nodad`,
    ];
    // No rate limit may hide an ICMP error. As on Ubuntu, the reverse-path filter is loose.
    const settings = "net.ipv4.icmp_ratemask=0 net.ipv6.icmp.ratelimit=0 net.ipv4.conf.all.rp_filter=2";
    const sysctl = `sysctl -qw ${settings} net.ipv6.conf.default.accept_dad=0`;
    await lab.sh(internet, `${sysctl} net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1`);
    await lab.sh(lan, sysctl);
    for (const host of hosts) {
      const path = `/run/netns/${hostNamed(await readLab(lab.name), host).netns}`;
      paths[host] = path;
      const [own, gateway] = [uplinkOf(host), uplinkOf(host, 2)];
      await lab.sh(host, sysctl);
      await ipBatch(
        [
          `link add wan type veth peer name ${host} netns ${internet.name}`,
          ...up("wan", `${own.IPv4}/30`, own.IPv6),
          ...Object.values(gateway).map((address) => `route replace default via ${address}`),
        ],
        path,
      );
      await ipBatch(up(host, `${gateway.IPv4}/30`, gateway.IPv6), internet.path);
      await lab.useNameServer(host, nameServer);
    }
    const [site, entry] = [outside.internet, uplinkOf(internetEntry)];
    await ipBatch(
      [
        ...[nameServer, site.IPv4, `${site.IPv6} nodad`].map((address) => `address add ${address} dev lo`),
        `route add ${meshRange} via ${entry.IPv4} src ${site.IPv4} table 7`,
        `route add fc00::/7 via ${entry.IPv6} src ${site.IPv6} table 7`,
        // The site is the client of the hosts' public addresses too.
        ...hosts.flatMap((host) =>
          ipFamilies.map((family) => `route add ${uplinkOf(host)[family]} dev ${host} src ${site[family]}`),
        ),
      ],
      internet.path,
    );
    // Only the site's own packets take these routes.
    await lab.sh(internet, "for family in 4 6; do ip -$family rule add iif lo table 7; done");
    await ipBatch(
      [`link add lan type veth peer name eth0 netns ${lan.name}`, ...up("lan", "192.168.5.1/24", "fd05::1")],
      paths[lanGateway],
    );
    await ipBatch(
      [
        ...up("eth0", `${outside.lan.IPv4}/24`, outside.lan.IPv6),
        ...["192.168.5.1", "fd05::1"].map((address) => `route add default via ${address}`),
      ],
      lan.path,
    );
    await lab.startNameServer(internet, nameServer, site.IPv4);
  }

  async function startContainer({ name, host, networks, allowlist, dockerPort }: Creation): Promise<void> {
    const [first, ...others] = networks;
    const flags = [
      `--name ${name} --network ${first} --dns ${linkLocalAddress}`,
      ...(allowlist ? [`--label 'weave.egress=${allowlist.join()}'`] : []),
      ...(dockerPort ? [`-p ${dockerPort}:80/tcp -p ${dockerPort}:80/udp`] : []),
    ];
    const script = [
      `docker run -d ${flags.join(" ")} busybox >/dev/null`,
      ...others.map((network) => `docker network connect ${network} ${name}`),
      `docker inspect -f {{.State.Pid}} ${name}`,
    ];
    paths[name] = `/proc/${await lab.sh(host, script.join("\n"))}/ns/net`;
  }

  beforeAll(async () => {
    prober = new Prober();
    await connectOutside();
    await lab.sh("h1", "weave launch --ipv6");
    const { token } = await admin.call("POST /v1/members/invitations", { uses: 2, addresses: ["10.99.0.1"] });
    await Promise.all(hosts.slice(1).map((host) => lab.sh(host, `weave join --ipv6 ${token}`)));
    for (const name of ["back", "fence"]) await admin.call("POST /v1/networks", { name, ipv6: true });
    for (const { name, number } of await admin.call("GET /v1/networks")) networkNumbers.set(name, number);
    await lab.settled(...hosts);
    await Promise.all(
      hosts.map(async (host, at) => {
        await lab.startDocker(host, { nameServer });
        // As docs/guides/egress.md has it, this gives containers IPv6 outside the mesh.
        const options =
          "-o com.docker.network.bridge.name=docker_gwbridge -o com.docker.network.bridge.enable_icc=false";
        if (dockerRelease >= 28 && host !== "h3")
          await lab.sh(host, `docker network create --ipv6 ${options} docker_gwbridge`);
        await lab.sh(host, "docker network create --driver weave --ipam-driver weave --ipv6 back");
        for (const container of lastingContainers) if (container.host === host) await startContainer(container);
        const fence = await lab.attach(host, "--network fence");
        paths[`fence${at + 1}`] = fence.path;
        fenceAddresses.set(host, fence.address);
        paths[`box${at + 1}`] = (await lab.newPod()).path;
        await lab.hostAddress(host);
      }),
    );
  });
  afterAll(() => prober?.stop());

  /** Starts or attaches the container, and gives it its labels, service and routes. */
  async function place(container: Container, undo: Undo): Promise<void> {
    const { name, host, isDocker, networks, namespace, app, isReplica, routes } = container;
    const client = lab.client(host);
    const id = isDocker ? name : (paths[name] ?? "");
    if (isDocker && !lastingContainers.some((lasting) => lasting.name === name)) {
      undo.push(() => lab.attempt(host, `docker rm -f ${name}`));
      await startContainer(container);
    }
    for (const network of networks)
      await client.call("POST /v1/containers", {
        container: id,
        network,
        namespace,
        labels: { app },
        services: isReplica ? [serviceName] : [],
        ...(network === "weave" && { routes }),
        ...(!isDocker && { names: [name] }),
      });
    if (!isDocker) undo.push(() => client.call("DELETE /v1/containers/{container}", { container: id }));
  }

  /** Does what root does on one host. */
  async function applyOn(host: Host, configuration: Configuration, undo: Undo): Promise<void> {
    const { containers, exposures, routes, publications } = configuration;
    const client = lab.client(host);
    const isOwn = (item: { readonly host: Host }) => item.host === host;
    for (const { network, from } of exposures.filter(isOwn)) {
      await client.call("POST /v1/expose", { network, from });
      undo.push(() => client.call("POST /v1/hide", { network }));
    }
    for (const { network, twoWay } of routes.filter(isOwn)) {
      await client.call("PUT /v1/routes", { network, twoWay });
      undo.push(() => client.call("DELETE /v1/routes", { network }));
    }
    for (const { port, protocol, container: name, network, masquerade } of publications.filter(isOwn)) {
      const pinned = containers.find((container) => container.name === name)?.host;
      const request = { name, network, masquerade, host: pinned, mayBeAbsent: true };
      await client.call("PUT /v1/published", { ...request, ports: `${port}:80/${protocol}` });
      undo.push(() => client.call("DELETE /v1/published", { ports: `${port}/${protocol}` }));
    }
  }

  async function applyPolicies({ policies }: Configuration, undo: Undo): Promise<void> {
    if (policies.length === 0) return;
    const { applied } = await lab.apply(...policies.map(({ manifest }) => manifest));
    const remove = ({ namespace, name }: (typeof applied)[number]) =>
      namespace
        ? admin.call("DELETE /v1/policy/objects/{namespace}/{name}", { namespace, name })
        : admin.call("DELETE /v1/policy/cluster-policies/{name}", { name });
    undo.push(() => Promise.all(applied.map(remove)));
  }

  async function applyMeshList({ meshList }: Configuration, undo: Undo): Promise<void> {
    if (meshList === undefined) return;
    await admin.call("PUT /v1/allowlists/mesh/{network}", { network: "back", entries: meshList });
    undo.push(async () => {
      await admin.call("DELETE /v1/allowlists/mesh/{network}", { network: "back" });
      // A host refuses to attach a box to the network until it knows of the deletion.
      await lab.settled(...hosts);
    });
  }

  async function approve({ routes, publications }: Configuration, undo: Undo): Promise<void> {
    for (const { host, network, isApproved, isUseApproved } of routes) {
      const approvals = [
        ...(isApproved ? [{ host }] : []),
        ...(isUseApproved ? [{ host: confinable, use: true }] : []),
      ];
      for (const approval of approvals) {
        await admin.call("PUT /v1/routes/approvals", { network, ...approval });
        undo.push(() => admin.call("DELETE /v1/routes/approvals", { network, ...approval }));
      }
    }
    for (const { host, protocol, container: name, network } of publications.filter(({ isApproved }) => isApproved)) {
      const approval = { name, network, host, ports: `80/${protocol}` };
      const { changed } = await admin.call("PUT /v1/published/approvals", approval);
      if (changed) undo.push(() => admin.call("DELETE /v1/published/approvals", approval));
    }
  }

  async function confine(networks: readonly string[] | null): Promise<void> {
    await admin.call("POST /v1/members/confine", { peer: confinable, networks });
    isConfined = networks !== null;
    await lab.settled(...hosts);
  }

  /** Waits for the probes of gateways, which the barrier does not cover. */
  async function awaitGateways(): Promise<void> {
    for (const host of hosts) {
      const isUp = async () =>
        (await lab.client(host).call("GET /v1/routes")).routes.every(({ state }) => state !== "down");
      await until(isUp, { what: `${host} to reach its gateways` });
    }
  }

  async function readLayout({ containers }: Configuration): Promise<Layout> {
    const links = await prober.setMachines(paths);
    const globalAddresses = (link?: Link) =>
      link?.addr_info.flatMap(({ local, scope }) => (scope === "global" && local !== linkLocalAddress ? local : [])) ??
      [];
    const meshAddresses = new Map<string, readonly string[]>();
    const serviceAddresses = new Map<string, string>();
    for (const host of hosts) {
      for (const [network, number] of networkNumbers)
        meshAddresses.set(
          `${host} ${network}`,
          globalAddresses(links[host]?.find(({ ifname }) => ifname === bridgeOf(number))),
        );
      for (const view of await lab.client(host).call("GET /v1/containers")) {
        const port = links[host]?.find(({ ifname }) => ifname === view.hostInterface);
        const owns = (name: string) =>
          links[name]?.some((link) => link.link_index === port?.ifindex && link.address === view.mac);
        const container = containers.find(({ name }) => port !== undefined && owns(name));
        const addresses = [...view.addresses, ...view.ipv6].map((address) => ipOf(address));
        if (container) meshAddresses.set(`${container.name} ${view.network ?? "weave"}`, addresses);
      }
      for (const { network, address } of await lab.client(host).call("GET /v1/services"))
        if (address !== null) serviceAddresses.set(`${host} ${network}`, address);
    }
    const hostOf = (machine: string) => containers.find(({ name }) => name === machine)?.host ?? machine;
    const networkAt = (device: string) =>
      [...networkNumbers].find(([, number]) => [bridgeOf(number), tapOf(number)].includes(device))?.[0];
    return { links, meshAddresses, serviceAddresses, networkAt, hostOf };
  }

  return {
    client: (host: string) => lab.client(host),

    /** Takes back the previous configuration, applies this one, and waits until all hosts enforce it. */
    async configure(configuration: Configuration): Promise<Layout> {
      const { containers, confinement } = configuration;
      if (isConfined) await confine(null);
      await together(undoLists, async (undo) => {
        for (let step = undo.pop(); step !== undefined; step = undo.pop()) await step();
      });
      const changes: ((undo: Undo) => Promise<void>)[] = [
        ...containers.map((container) => (undo: Undo) => place(container, undo)),
        ...hosts.map((host) => (undo: Undo) => applyOn(host, configuration, undo)),
        (undo) => applyPolicies(configuration, undo),
        (undo) => applyMeshList(configuration, undo),
        (undo) => approve(configuration, undo),
      ];
      undoLists = [];
      await together(changes, (change) => {
        const undo: Undo = [];
        undoLists.push(undo);
        return change(undo);
      });
      // Last, so that the host loses networks that it already uses.
      if (confinement) await confine([...confinement, "fence"]);
      else await lab.settled(...hosts);
      await awaitGateways();
      const layout = await readLayout(configuration);
      // An allowlist permits a name's addresses once the container has looked it up.
      const clients = containers.filter(
        (container) => isRestricted(configuration, container) && !(confinement && container.host === confinable),
      );
      await prober.resolve(
        clients.map(({ name }) => name),
        linkLocalAddress,
        siteName,
      );
      return layout;
    },

    probe(request: Omit<ProbeRequest, "fences">) {
      const fences = hosts.flatMap((host, at) =>
        [...fenceAddresses].flatMap(([other, address]) =>
          other === host ? [] : [[`fence${at + 1}`, address, serverPorts[0]] as const],
        ),
      );
      return prober.probe({ ...request, fences });
    },
  };
}
