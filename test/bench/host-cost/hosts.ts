/**
 * The lab of `--host-cost`: pairs of hosts that differ only in weave. A host starts when the first row needs it.
 * Routers run as users launch them, so with every protection and with flow counting.
 *
 *     h1      founds the mesh, and is the peer of the other routers
 *     h2, h3  Docker 20.10 with br_netfilter, alone and with weave
 *     h4, h5  Docker 28 without br_netfilter, alone and with weave
 *     h6, h7  plain VXLAN
 *     h8, h9  weave's fast path
 *
 * The lab's switch also plays the internet.
 */
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { AttachedView } from "../../../api/containers.ts";
import { ipOf } from "../../../base/ip.ts";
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

export const publishedPort = 6_001;
const internetAddress = "198.51.100.254";
const founder = "h1";

export class Hosts implements AsyncDisposable {
  readonly #steps: Record<"up" | "down", () => Promise<void>> = { up: async () => {}, down: async () => {} };
  readonly #lab: MeshLab = meshLab(
    { hosts: 9, bare: {} },
    {
      beforeAll: (step) => Object.assign(this.#steps, { up: step }),
      afterAll: (step) => Object.assign(this.#steps, { down: step }),
    },
  );
  readonly name = this.#lab.name;
  readonly #folder = join(tmpdir(), `weave-${this.name}`);
  #state: Promise<Lab> | undefined;
  #mesh: Promise<void> | undefined;
  #image: Promise<void> | undefined;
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
    const start = async (name: string): Promise<Endpoint> => {
      // The prefix has the addresses of h8 and h9.
      await this.#join(name, "--fast-path=trusted=10.99.0.8/31");
      const netns = await this.#newContainer(name);
      const { addresses } = await this.#lab.json<AttachedView>(name, "attach", netns);
      return { netns, address: ipOf(addresses[0] ?? "") };
    };
    const [client, server] = [await start("h8"), await start("h9")];
    const isFast = async (host: string) =>
      (await this.#lab.client(host).call("GET /v1/status")).datapath.peers.some(({ path }) => path === "fast");
    const bothAreFast = async () => {
      // Routers make a path when traffic needs it.
      await run("ping", ["-c1", "-W1", server.address], { netns: client.netns, acceptStatus: [0, 1] });
      return (await isFast("h8")) && (await isFast("h9"));
    };
    await until(bothAreFast, { what: "the fast path between h8 and h9", everyMs: 300 });
    return { client, server };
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
    const name = `${hostNamed(await this.#built(), host).netns}c1`;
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
    await this.#lab.ok(host, "weave", "status", "--ready", "--wait=60");
  }

  async #startDockerHost(name: string, release: DockerRelease, hasWeave: boolean): Promise<DockerHost> {
    say(`starting Docker ${release} on ${name}`);
    const host = await this.#host(name);
    await startDocker(this.#lab, name, this.#folder, { release });
    this.#image ??= makeBusyboxImage(this.#folder);
    await this.#image;
    await this.#docker(name, "load", "--quiet", `--input=${this.#folder}/busybox.tar`);
    await this.#docker(name, "network", "create", "own");
    const onBridge = await this.#runContainers(name, "own", !hasWeave);
    if (!hasWeave) return { ...host, name, onBridge, onWeave: onBridge };
    await this.#join(name);
    const hasNetwork = async () =>
      (await this.#lab.exec(name, dockerClient, "network", "inspect", "weave")).status === 0;
    await until(hasNetwork, { what: `Docker's network weave on ${name}`, everyMs: 300 });
    return { ...host, name, onBridge, onWeave: await this.#runContainers(name, "weave", true) };
  }

  async #runContainers(host: string, network: string, publishes: boolean): Promise<Containers> {
    const start = async (role: string, flags: readonly string[]): Promise<Endpoint> => {
      const name = `${network}-${role}`;
      await this.#docker(host, "run", "--detach", `--name=${name}`, `--network=${network}`, ...flags, busyboxImage);
      const format = `{{.State.Pid}} {{.NetworkSettings.Networks.${network}.IPAddress}}`;
      const [pid, address = ""] = (await this.#docker(host, "inspect", `--format=${format}`, name)).split(" ");
      return { netns: `/proc/${pid}/ns/net`, address };
    };
    const ports = ["tcp", "udp"].map((protocol) => `--publish=${publishedPort}:${publishedPort}/${protocol}`);
    return { client: await start("client", []), server: await start("server", publishes ? ports : []) };
  }

  async #docker(host: string, ...words: string[]): Promise<string> {
    return (await this.#lab.ok(host, dockerClient, ...words)).trim();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#steps.down();
    await endContainers(this.#folder);
    await rm(this.#folder, { recursive: true, force: true, maxRetries: 10, retryDelay: 300 });
  }
}
