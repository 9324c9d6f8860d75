/**
 * The lab of `--host-cost`: pairs of hosts that differ only in weave. A host starts when the first row needs it.
 * Routers run as users launch them, so with every protection and with flow counting.
 *
 *     h1        founds the mesh, and is the peer of the other routers
 *     h2, h3    Docker 20.10 with br_netfilter, alone and with weave
 *     h4, h5    Docker 28 without br_netfilter, alone and with weave
 *     h6, h7    plain VXLAN
 *     h8, h9    weave's fast path
 *     h10, h11  services between bare namespaces, on one host and over the fast path
 *     h12       services in Docker 28
 *
 * The lab's switch also plays the internet.
 */
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { AttachedView } from "../../../api/containers.ts";
import { ipOf, isIp } from "../../../base/ip.ts";
import { linkLocalAddress } from "../../../host/devices/bridge.ts";
import { netnsOfName } from "../../../host/netns.ts";
import { run } from "../../../host/run.ts";
import { inviteHosts, tokenFile } from "../../../weave-cli/lab/host-process.ts";
import { ipBatch } from "../../../weave-cli/lab/ip-batch.ts";
import { hostNamed, hostsOf, type Lab, readLab, switchNetns } from "../../../weave-cli/lab/state.ts";
import { switchBridge, underlayInterface } from "../../../weave-cli/lab/underlay.ts";
import { makeContainer } from "../../../weave-cli/lab/virtual-host.ts";
import { type MeshLab, meshLab, until } from "../../lab/support/mesh-lab.ts";
import {
  type DockerRelease,
  dockerClient,
  endContainers,
  startDocker,
} from "../../lab/support/runtimes/docker-host.ts";
import { busyboxImage, makeBusyboxImage } from "../../lab/support/runtimes/podman-host.ts";
import { containerMtu } from "../ground.ts";
import { say } from "../progress.ts";
import type { Pair } from "./exchange.ts";

/** A host or a container. */
export interface Endpoint {
  /** The file of its network namespace. */
  readonly netns: string;
  readonly address: string;
}

export interface Containers {
  readonly client: Endpoint;
  readonly server: Endpoint;
}

export interface DockerHost extends Endpoint {
  readonly name: string;
  /** On a bridge network of Docker. The server publishes `publishedPort`, unless the host has weave. */
  readonly onBridge: Containers;
  /** On the network `weave`, and the server publishes `publishedPort`. On a host without weave these are the containers of `onBridge`. */
  readonly onWeave: Containers;
}

/**
 * Where a service's client and replica are: in Docker on one host, or in bare namespaces on one host or on two. Docker's
 * containers have NAT rules anyway. A bare namespace, like a container of podman, tracks connections only for services.
 */
export type ServiceSetting = "docker" | "local" | "remote";

/** A client and a server on a network without services, and on one where the server is the replica of a service. */
export interface ServiceNetworks {
  readonly plain: Containers;
  readonly served: Containers;
  readonly serviceAddress: string;
}

export const publishedPort = 6_001;
const publishing = ["tcp", "udp"].map((protocol) => `--publish=${publishedPort}:${publishedPort}/${protocol}`);
const internetAddress = "198.51.100.254";
const founder = "h1";

export class Hosts implements AsyncDisposable {
  readonly #steps: Record<"up" | "down", () => Promise<void>> = { up: async () => {}, down: async () => {} };
  readonly #lab: MeshLab = meshLab(
    { hosts: 12, bare: {} },
    {
      beforeAll: (step) => Object.assign(this.#steps, { up: step }),
      afterAll: (step) => Object.assign(this.#steps, { down: step }),
    },
  );
  readonly name = this.#lab.name;
  readonly #directory = join(tmpdir(), `weave-${this.name}`);
  #state: Promise<Lab> | undefined;
  #mesh: Promise<void> | undefined;
  #image: Promise<void> | undefined;
  #containerCount = 0;
  readonly #serviceHosts = new Map<string, Promise<unknown>>();
  readonly #serviceNetworks = new Map<ServiceSetting, Promise<ServiceNetworks>>();
  readonly #dockerPairs = new Map<DockerRelease, Promise<Pair<DockerHost>>>();

  readonly internet: Endpoint = { netns: netnsOfName(switchNetns(this)), address: internetAddress };

  /** Two hosts with that release of Docker and running containers. */
  docker(release: 20 | 28): Promise<Pair<DockerHost>> {
    const [without, withWeave] = release === 20 ? ["h2", "h3"] : ["h4", "h5"];
    const start = async () => ({
      without: await this.#startDockerHost(without, release, false),
      withWeave: await this.#startDockerHost(withWeave, release, true),
    });
    const pair = this.#dockerPairs.get(release) ?? start();
    this.#dockerPairs.set(release, pair);
    return pair;
  }

  /** Containers on two hosts that a VXLAN device without any rules connects. */
  async plainVxlan(): Promise<Containers> {
    const start = async (name: string, peer: string, address: string): Promise<Endpoint> => {
      const [host, remote, netns] = [await this.#host(name), await this.#host(peer), await this.#newContainer(name)];
      const mtu = `mtu ${containerMtu}`;
      const tunnel = `id 1 dstport 4789 local ${host.address} remote ${remote.address} dev ${underlayInterface}`;
      const devices = [
        `link add br0 up ${mtu} type bridge`,
        `link add port0 up master br0 ${mtu} type veth peer eth0 ${mtu} netns ${netns}`,
        `link add vxlan0 up master br0 ${mtu} type vxlan ${tunnel}`,
      ];
      await ipBatch(devices, host.netns);
      await ipBatch([`address add ${address}/24 dev eth0`, "link set eth0 up"], netns);
      return { netns, address };
    };
    return { client: await start("h6", "h7", "10.202.0.1"), server: await start("h7", "h6", "10.202.0.2") };
  }

  /** Containers on two hosts that weave's fast path connects. */
  async fastPath(): Promise<Containers> {
    // The prefix has the addresses of h8 and h9.
    for (const host of ["h8", "h9"]) await this.#join(host, "--fast-path=trusted=10.99.0.8/31");
    const containers = { client: await this.#attach("h8"), server: await this.#attach("h9") };
    await this.#awaitFastPath(["h8", "h9"], containers);
    return containers;
  }

  /** Two networks with the same containers, of which only one has a service. */
  services(setting: ServiceSetting): Promise<ServiceNetworks> {
    return this.#serviceNetworks.getOrInsertComputed(setting, async () => {
      const start = (network: string, isService: boolean) =>
        setting === "docker" ? this.#inDocker(network, isService) : this.#inNamespaces(network, isService, setting);
      const plain = await start(`${setting}plain`, false);
      const served = await start(`${setting}served`, true);
      await this.#lab.settled();
      const query = ["+short", `@${linkLocalAddress}`, "web"];
      const serviceAddress = (await run("dig", query, { netns: served.client.netns })).stdout.trim();
      if (!isIp(serviceAddress) || serviceAddress === served.server.address)
        throw new Error(`web resolves to "${serviceAddress}", which is not a service address`);
      return { plain, served, serviceAddress };
    });
  }

  async #inDocker(network: string, isService: boolean): Promise<Containers> {
    await this.#serviceHosts.getOrInsertComputed("h12", () => this.#startDockerHost("h12", 28, true));
    await this.#docker("h12", "network", "create", "--driver=weave", "--ipam-driver=weave", network);
    return this.#runContainers("h12", network, isService ? ["--label=weave.service=web"] : []);
  }

  async #inNamespaces(network: string, isService: boolean, setting: "local" | "remote"): Promise<Containers> {
    const hosts = setting === "local" ? ["h10"] : ["h10", "h11"];
    for (const host of hosts)
      await this.#serviceHosts.getOrInsertComputed(host, () => this.#join(host, "--fast-path=trusted=10.99.0.10/31"));
    await this.#lab.ok("h10", "weave", "network", "add", network);
    await this.#lab.settled(...hosts);
    const client = await this.#attach("h10", `--network=${network}`);
    const server = await this.#attach(
      hosts.at(-1) as string,
      `--network=${network}`,
      ...(isService ? ["--service=web"] : []),
    );
    if (setting === "remote") await this.#awaitFastPath(hosts, { client, server });
    return { client, server };
  }

  async #attach(host: string, ...flags: string[]): Promise<Endpoint> {
    const netns = await this.#newContainer(host);
    const { addresses } = await this.#lab.json<AttachedView>(host, "attach", ...flags, netns);
    return { netns, address: ipOf(addresses[0] ?? "") };
  }

  async #awaitFastPath(hosts: readonly string[], { client, server }: Containers): Promise<void> {
    const isFast = async (host: string) =>
      (await this.#lab.client(host).call("GET /v1/status")).datapath.peers.some(({ path }) => path === "fast");
    const bothAreFast = async () => {
      // Routers make a path when traffic needs it.
      const { status } = await run("ping", ["-c1", "-W1", server.address], {
        netns: client.netns,
        acceptStatus: [0, 1],
      });
      return status === 0 && (await Promise.all(hosts.map(isFast))).every(Boolean);
    };
    await until(bothAreFast, { what: `the fast path between ${hosts.join(" and ")}`, everyMs: 300 });
  }

  async #host(name: string): Promise<Endpoint> {
    const { netns, address } = hostNamed(await this.#built(), name);
    return { netns: netnsOfName(netns), address };
  }

  #built(): Promise<Lab> {
    this.#state ??= this.#build();
    return this.#state;
  }

  async #build(): Promise<Lab> {
    await this.#steps.up();
    const lab = await readLab(this.name);
    const { netns, address } = this.internet;
    // The switch's rules would add the same time to both sides of a ratio, and so bring it closer to 1.
    await run("nft", ["flush", "ruleset"], { netns });
    await ipBatch([`address add ${address} dev ${switchBridge}`, `route add default dev ${switchBridge}`], netns);
    for (const host of hostsOf(lab))
      await ipBatch([`route add default via ${address} dev ${underlayInterface} onlink`], netnsOfName(host.netns));
    return lab;
  }

  /** Returns the file of a new network namespace. Its name makes it part of the lab, which removes it. */
  async #newContainer(host: string): Promise<string> {
    const name = `${hostNamed(await this.#built(), host).netns}c${++this.#containerCount}`;
    await makeContainer(name);
    return netnsOfName(name);
  }

  async #found(): Promise<void> {
    const lab = await this.#built();
    await this.#lab.ok(founder, "weave", "launch");
    await inviteHosts(lab, hostNamed(lab, founder));
  }

  async #join(host: string, ...flags: string[]): Promise<void> {
    say(`launching weave on ${host}`);
    this.#mesh ??= this.#found();
    await this.#mesh;
    await this.#lab.ok(host, "sh", "-c", `weave join "$(cat ${tokenFile(this.name)})" ${flags.join(" ")}`);
    await this.#lab.ok(host, "weave", "status", "--ready", "--wait=60s");
  }

  async #startDockerHost(name: string, release: DockerRelease, hasWeave: boolean): Promise<DockerHost> {
    say(`starting Docker ${release} on ${name}`);
    const host = await this.#host(name);
    await startDocker(this.#lab, name, this.#directory, { release });
    this.#image ??= makeBusyboxImage(this.#directory);
    await this.#image;
    await this.#docker(name, "load", "--quiet", `--input=${this.#directory}/busybox.tar`);
    await this.#docker(name, "network", "create", "own");
    const onBridge = await this.#runContainers(name, "own", hasWeave ? [] : publishing);
    if (!hasWeave) return { ...host, name, onBridge, onWeave: onBridge };
    await this.#join(name);
    const hasNetwork = async () =>
      (await this.#lab.exec(name, dockerClient, "network", "inspect", "weave")).status === 0;
    await until(hasNetwork, { what: `Docker's network weave on ${name}`, everyMs: 300 });
    return { ...host, name, onBridge, onWeave: await this.#runContainers(name, "weave", publishing) };
  }

  async #runContainers(host: string, network: string, serverFlags: readonly string[]): Promise<Containers> {
    const start = async (role: string, flags: readonly string[]): Promise<Endpoint> => {
      const name = `${network}-${role}`;
      await this.#docker(host, "run", "--detach", `--name=${name}`, `--network=${network}`, ...flags, busyboxImage);
      const format = `{{.State.Pid}} {{.NetworkSettings.Networks.${network}.IPAddress}}`;
      const [pid, address = ""] = (await this.#docker(host, "inspect", `--format=${format}`, name)).split(" ");
      return { netns: `/proc/${pid}/ns/net`, address };
    };
    return { client: await start("client", []), server: await start("server", serverFlags) };
  }

  async #docker(host: string, ...words: string[]): Promise<string> {
    return (await this.#lab.ok(host, dockerClient, ...words)).trim();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#steps.down();
    await endContainers(this.#directory);
    await rm(this.#directory, { recursive: true, force: true, maxRetries: 10, retryDelay: 300 });
  }
}
