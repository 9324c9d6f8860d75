/**
 * Two hosts and a container on each, in network namespaces of their own, the same for every row: an underlay veth of MTU
 * 1,500 between the hosts (10.201.0.1 and .2), containers with MTU 1,376 whatever the row's own overhead is, so that rows
 * differ by their datapath and not by the size of their packets. A third host (.3) has a link to each, and can relay.
 * Everything goes when the ground is disposed of: processes by their ids, then namespaces, and with them every interface.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { netnsOfName } from "../../host/netns.ts";
import { run, runInBackground, signalProcess } from "../../host/run.ts";
import { ipBatch } from "../../weave-cli/lab/ip-batch.ts";
import { prioritize } from "./priority.ts";

export const containerMtu = 1_376;
export const underlayMtu = 1_500;
/** The interface of the underlay in each host. */
export const underlayLink = "under0";
/** The interface that leads to the third host. */
export const thirdLink = "under1";
export const bridge = "bench0";

export interface Host {
  readonly host: string;
  /** The underlay address. */
  readonly address: string;
}

export interface Place extends Host {
  readonly container: string;
}

const endMsMax = 5_000;
let made = 0;

export class Ground implements AsyncDisposable {
  /** Index 0 sends in every figure. */
  readonly places: readonly [Place, Place];
  readonly third: Host;
  /** All three. */
  readonly hosts: readonly Host[];
  /** For keys and configuration. */
  readonly directory: string;
  readonly #namespaces: readonly string[];
  readonly #processes: number[] = [];

  private constructor(label: string) {
    const name = (of: string) => `wb-${process.pid}-${label}-${of}`;
    const place = (number: number): Place => ({
      host: netnsOfName(name(`h${number}`)),
      container: netnsOfName(name(`c${number}`)),
      address: `10.201.0.${number}`,
    });
    this.places = [place(1), place(2)];
    this.third = place(3);
    this.hosts = [...this.places, this.third];
    this.#namespaces = ["h1", "h2", "h3", "c1", "c2"].map(name);
    this.directory = mkdtempSync(`${tmpdir()}/weave-bench-`);
  }

  static async make(): Promise<Ground> {
    const ground = new Ground(String(++made));
    try {
      await ground.#bringUp();
      await ground.#linkThird();
      return ground;
    } catch (error) {
      await ground[Symbol.asyncDispose]();
      throw error;
    }
  }

  async #bringUp(): Promise<void> {
    for (const name of this.#namespaces) {
      await run("ip", ["netns", "add", name]);
      await ipBatch(["link set lo up"], netnsOfName(name));
    }
    const [first, second] = this.places;
    const link = `${underlayLink} mtu ${underlayMtu}`;
    await ipBatch([`link add ${link} type veth peer ${link} netns ${second.host}`], first.host);
    for (const { host, address } of this.places)
      await ipBatch([`address add ${address}/24 dev ${underlayLink}`, `link set ${underlayLink} up`], host);
  }

  /** Without a switch, which would cost each packet between the first two hosts. */
  async #linkThird(): Promise<void> {
    const end = (link: string, from: Host, to: Host) =>
      ipBatch(
        [`address add ${from.address}/32 dev ${link}`, `link set ${link} up`, `route add ${to.address} dev ${link}`],
        from.host,
      );
    for (const [index, place] of this.places.entries()) {
      await ipBatch([`link add ${thirdLink} type veth peer under${index} netns ${this.#namespaces[2]}`], place.host);
      await end(thirdLink, place, this.third);
      await end(`under${index}`, this.third, place);
    }
  }

  /** A bridge on each host with its container behind it; the container's address is `addresses[i]`, with prefix. */
  async bridgeContainers(addresses: readonly [string, string]): Promise<void> {
    const mtu = `mtu ${containerMtu}`;
    for (const [index, { host, container }] of this.places.entries()) {
      const cable = `link add port0 ${mtu} type veth peer eth0 ${mtu} netns ${container}`;
      await ipBatch([`link add ${bridge} up ${mtu} type bridge`, cable, `link set port0 master ${bridge} up`], host);
      await ipBatch([`address add ${addresses[index]} dev eth0`, "link set eth0 up"], container);
    }
  }

  /** Bridges with a gateway, a network of 256 addresses a host (its first three bytes). Returns the containers' addresses. */
  async routeContainers(networks: readonly [string, string]): Promise<readonly [string, string]> {
    const [first, second] = networks.map((network) => `${network}.2`) as [string, string];
    await this.bridgeContainers([`${first}/24`, `${second}/24`]);
    for (const [index, { host, container }] of this.places.entries()) {
      const gateway = `${networks[index]}.1`;
      await run("sysctl", ["-qw", "net.ipv4.ip_forward=1"], { netns: host });
      await run("ip", ["address", "add", `${gateway}/24`, "dev", bridge], { netns: host });
      await run("ip", ["route", "add", "default", "via", gateway], { netns: container });
    }
    return [first, second];
  }

  /** Starts a program that ends with the ground. Returns its process id. */
  async start(
    netns: string,
    program: string,
    words: readonly string[],
    environment: Readonly<Record<string, string>> = {},
  ): Promise<number> {
    const logFile = `${this.directory}/programs.log`;
    const pid = await runInBackground(program, words, { netns, logFile, environment });
    this.adopt(pid);
    return pid;
  }

  /** Gives priority to a process, and ends it with the ground. */
  adopt(pid: number): void {
    this.#processes.push(prioritize(pid));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const alive = this.#processes.filter((pid) => signalProcess(pid, "SIGTERM"));
    for (const deadline = performance.now() + endMsMax; performance.now() < deadline; await sleep(50)) {
      if (!alive.some((pid) => signalProcess(pid, 0))) break;
    }
    for (const pid of alive) signalProcess(pid, "SIGKILL");
    for (const name of this.#namespaces) {
      // A router that never became ready may have started a datapath process.
      const { stdout } = await run("ip", ["netns", "pids", name], { acceptStatus: [0, 1, 255] });
      for (const pid of stdout.match(/\d+/g) ?? []) signalProcess(Number(pid), "SIGKILL");
      await run("ip", ["netns", "del", name], { acceptStatus: [0, 1] });
    }
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/** Waits until a program that was just started has made its interface. */
export async function awaitLink(netns: string, name: string): Promise<void> {
  for (const deadline = performance.now() + 10_000; ; await sleep(50)) {
    const { status } = await run("ip", ["link", "show", name], { netns, acceptStatus: [0, 1] });
    if (status === 0) return;
    if (performance.now() > deadline) throw new Error(`the interface ${name} did not appear in ${netns}`);
  }
}
