/** The rows of `--host-cost`. Each is the same traffic without weave, or without one of its features, and with it. */
import type { Pair, Path } from "./exchange.ts";
import {
  type Containers,
  type DockerHost,
  type Endpoint,
  type Hosts,
  publishedPort,
  type ServiceSetting,
} from "./hosts.ts";

export interface CostRow {
  readonly name: string;
  readonly what: string;
  /** The packets are those of a container on weave, so the router counts their flows. */
  readonly isCounted?: true;
  /** Starts the hosts that the row needs. */
  paths(hosts: Hosts): Promise<Pair<Path>>;
}

const path = (client: Endpoint, server: Endpoint, port = 5_001): Path => ({
  client: client.netns,
  server: server.netns,
  address: server.address,
  port,
});

const between = ({ client, server }: Containers) => path(client, server);

const onDockerHosts =
  (release: 20 | 28, pathOf: (host: DockerHost, internet: Endpoint) => Path) =>
  async (hosts: Hosts): Promise<Pair<Path>> => {
    const { without, withWeave } = await hosts.docker(release);
    return { without: pathOf(without, hosts.internet), withWeave: pathOf(withWeave, hosts.internet) };
  };

/** Compares a connection on a network with a service with a direct connection on a network without any. */
const withService =
  (setting: ServiceSetting, dialled: "service" | "replica") =>
  async (hosts: Hosts): Promise<Pair<Path>> => {
    const { plain, served, serviceAddress } = await hosts.services(setting);
    const address = dialled === "service" ? serviceAddress : served.server.address;
    return { without: between(plain), withWeave: { ...between(served), address } };
  };

export const costRows: readonly CostRow[] = [
  {
    name: "loopback",
    what: "127.0.0.1",
    paths: onDockerHosts(20, (host) => path(host, { ...host, address: "127.0.0.1" })),
  },
  {
    name: "host-port",
    what: "from the internet to a port of the host",
    paths: onDockerHosts(20, (host, internet) => path(internet, host)),
  },
  {
    name: "bridge",
    what: "Docker's own bridge, with br_netfilter on both hosts",
    paths: onDockerHosts(20, (host) => between(host.onBridge)),
  },
  {
    name: "bridge-28",
    what: "Docker's own bridge with Docker 28, which leaves br_netfilter off",
    paths: onDockerHosts(28, (host) => between(host.onBridge)),
  },
  {
    name: "containers",
    isCounted: true,
    what: "two containers on weave on one host, to two on Docker's bridge",
    paths: onDockerHosts(20, (host) => between(host.onWeave)),
  },
  {
    name: "internet",
    isCounted: true,
    what: "from a container to the internet",
    async paths(hosts) {
      const { without, withWeave } = await hosts.docker(20);
      // Both servers are in one namespace, so they need different ports.
      return {
        without: path(without.onWeave.client, hosts.internet, 5_002),
        withWeave: path(withWeave.onWeave.client, hosts.internet, 5_003),
      };
    },
  },
  {
    name: "published",
    isCounted: true,
    what: "from the internet to a container's port that `docker run -p` publishes",
    paths: onDockerHosts(20, (host, internet) =>
      path(internet, { ...host.onWeave.server, address: host.address }, publishedPort),
    ),
  },
  {
    name: "fast-path",
    isCounted: true,
    what: "the fast path between two hosts, to plain VXLAN",
    paths: async (hosts) => ({
      without: between(await hosts.plainVxlan()),
      withWeave: between(await hosts.fastPath()),
    }),
  },
  {
    name: "service",
    isCounted: true,
    what: "a service address in Docker, to a direct connection on a weave network without services",
    paths: withService("docker", "service"),
  },
  {
    name: "beside-service",
    isCounted: true,
    what: "a direct connection in Docker on a network with a service, to the same",
    paths: withService("docker", "replica"),
  },
  {
    name: "service-bare",
    isCounted: true,
    what: "like service, in namespaces that have no other NAT rules",
    paths: withService("local", "service"),
  },
  {
    name: "beside-bare",
    isCounted: true,
    what: "like beside-service, in such namespaces",
    paths: withService("local", "replica"),
  },
  {
    name: "service-remote",
    isCounted: true,
    what: "like service-bare, with the replica on another host, over the fast path",
    paths: withService("remote", "service"),
  },
];
