/** The rows of `--host-cost`. Each is the same traffic on a host without weave and on a host with it. */
import type { Pair, Path } from "./exchange.ts";
import { type Containers, type DockerHost, type Endpoint, type Hosts, publishedPort } from "./hosts.ts";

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
];
