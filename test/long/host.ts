/**
 * One host of a long run: a machine whose files survive a reboot, with a container named `app`. Weave's state and logs share a
 * small disk in memory, which an event can fill.
 */
import { cpSync, mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { run } from "../../host/run.ts";
import { until } from "../lab/support/mesh-lab.ts";
import type { Release } from "../next-release/package.ts";
import { Machine } from "../package/machine.ts";
import type { EventKind } from "./plan.ts";
import type { Usage } from "./records.ts";
import { gateway } from "./underlay.ts";
import { usageOf } from "./usage.ts";

export interface Site {
  /** In memory. */
  readonly directory: string;
  /** The root file system of a new machine. */
  readonly files: string;
  readonly packages: string;
  /** The network namespace with the bridge that connects the hosts. */
  readonly network: string;
}

/** Generous, because other programs may use the same processors. */
export const defaultTimeoutMs = 300_000;
/** Containers of one Compose service share their rows in the record of flows, so that record must stop growing. */
export const serviceLabel = "com.docker.compose.service";
/** Has room for the six files of the router's log. */
const diskSize = "80m";

const importImage = `mkdir -p /tmp/image/bin; cd /tmp/image; cp /bin/busybox bin; chroot . /bin/busybox --install -s /bin
tar -c . | docker import - busybox`;

export class Host {
  readonly name: string;
  readonly underlayAddress: string;
  /** Its id in the mesh, which changes when it joins again. */
  id = "";
  /** Its container's address. */
  address = "";
  /** The package that it has installed. */
  release: Release = "current";
  /** From the start of an event until the mesh has recovered. */
  touchedBy: EventKind | undefined;
  readonly #number: number;
  readonly #site: Site;
  readonly #directory: string;
  #machine: Machine | undefined;

  /** `number` is from 1, and is never used again. */
  constructor(site: Site, number: number) {
    this.name = `h${number}`;
    this.underlayAddress = `198.18.${number >> 8}.${number & 255}`;
    this.#number = number;
    this.#site = site;
    this.#directory = join(site.directory, this.name);
  }

  get machine(): Machine {
    if (this.#machine === undefined) throw new Error(`${this.name} is off`);
    return this.#machine;
  }

  /** Creates the disks, boots, and installs the package and an image. */
  async install(): Promise<void> {
    await this.#createDisks();
    await this.boot();
    await this.installPackage("current");
    await this.machine.ok("sh", "-ec", importImage);
  }

  async installPackage(release: Release): Promise<void> {
    await this.machine.ok("dpkg", "--install", `/packages/${release}.deb`);
    this.release = release;
  }

  /** Docker gets a plain file system, because its overlays cannot lie on an overlay. */
  async #createDisks(): Promise<void> {
    const script = `mkdir -p "$1" && mount -t tmpfs tmpfs "$1" && cd "$1" && mkdir upper work root disk docker
      mount -t overlay -o "lowerdir=$2,upperdir=$1/upper,workdir=$1/work" overlay root
      mkdir -p root/var/lib/docker; mount --bind docker root/var/lib/docker
      rm -f root/etc/resolv.conf; echo nameserver ${gateway} >root/etc/resolv.conf
      mount -t tmpfs -o size=${diskSize} tmpfs disk
      for part in lib log; do mkdir disk/$part root/var/$part/weave && mount --bind disk/$part root/var/$part/weave; done`;
    await run("sh", ["-euc", script, "sh", this.#directory, this.#site.files], { timeoutMs: defaultTimeoutMs });
  }

  async boot(): Promise<void> {
    const { network, packages } = this.#site;
    const name = `${network}-${this.name}`;
    this.#machine = await Machine.boot(name, join(this.#directory, "root"), packages, { persistent: true });
    const [high, low] = [this.#number >> 8, this.#number & 255];
    const mac = `02:00:00:00:${high.toString(16)}:${low.toString(16)}`;
    const input = `link add ${this.name} up master switch type veth peer name eth0 address ${mac} netns ${name}`;
    await run("ip", ["-n", network, "-batch", "-"], { input, timeoutMs: defaultTimeoutMs });
    const configure = `ip address add ${this.underlayAddress}/16 dev eth0; ip link set eth0 up
      ip route add default via ${gateway}`;
    await this.machine.ok("sh", "-ec", configure);
  }

  async shutDown(): Promise<void> {
    await this.machine.exec("systemctl", "poweroff");
    await until(async () => this.machine.isOff, { what: `${this.name} to shut down`, timeoutMs: defaultTimeoutMs });
    await this.cutPower();
  }

  async cutPower(): Promise<void> {
    const machine = this.#machine;
    if (machine === undefined) return;
    this.#machine = undefined;
    // The kernel would remove the cable only some time after the machine.
    const unplug = ["-n", this.#site.network, "link", "delete", this.name];
    await run("ip", unplug, { acceptStatus: [0, 1], timeoutMs: defaultTimeoutMs });
    await machine.end();
  }

  async destroy(): Promise<void> {
    await this.cutPower();
    await run("umount", ["--lazy", this.#directory], { acceptStatus: [0, 1, 32], timeoutMs: defaultTimeoutMs });
  }

  weave(...words: string[]): Promise<string> {
    return this.machine.ok("weave", ...words);
  }

  async ready(): Promise<void> {
    const isReady = async () => (await this.machine.exec("weave", "status", "--ready", "--wait", "30s")).status === 0;
    await until(isReady, { what: `${this.name} to be ready`, timeoutMs: defaultTimeoutMs, everyMs: 1_000 });
  }

  async attachContainer(): Promise<void> {
    await this.ready();
    await this.machine.ok("sh", "-c", "[ -e /run/netns/app ] || ip netns add app");
    await this.weave("attach", "--name", `app-${this.name}`, "app");
    const listed = await this.machine.ok("ip", "-n", "app", "-4", "-o", "address", "show", "ethwe");
    this.address = /inet ([\d.]+)/.exec(listed)?.[1] ?? "";
  }

  /** Returns the function that frees the space again. */
  async fillDisk(): Promise<() => void> {
    const filler = join(this.#directory, "disk/filler");
    await run("dd", ["if=/dev/zero", `of=${filler}`, "bs=64k"], { acceptStatus: [1], timeoutMs: defaultTimeoutMs });
    return () => rmSync(filler);
  }

  saveLogs(directory: string): void {
    mkdirSync(directory, { recursive: true });
    cpSync(join(this.#directory, "disk/log"), join(directory, this.name), { recursive: true });
  }

  /** Null if the host or one of weave's processes is down. */
  async usage(formerHosts: ReadonlySet<string>): Promise<Usage | null> {
    return this.#machine === undefined ? null : usageOf(this.#machine, formerHosts).catch(() => null);
  }
}
