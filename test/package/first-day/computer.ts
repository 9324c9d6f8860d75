/**
 * A user's computer before weave: Debian 13 with systemd-networkd, systemd-resolved, Docker, sshd, and a ufw that admits only ssh.
 * Its disk is in memory and survives a power cut.
 */
import { type RunResult, run } from "../../../host/run.ts";
import { releasedPackage } from "../built.ts";
import { Machine } from "../machine.ts";
import { type Internet, nameServer, type Site, subnets } from "./internet.ts";

export interface Ground {
  /** Begins the names of namespaces. */
  readonly prefix: string;
  /** Holds the disks. */
  readonly directory: string;
  /** The files of a fresh Debian. */
  readonly tree: string;
  /** The release, images and ssh keys. */
  readonly packages: string;
  readonly internet: Internet;
}

export interface Place {
  readonly site: Site;
  /** The last byte of the address; 10 to 99. */
  readonly number: number;
  /** The site of a second uplink, `eth1`, whose default route has a higher metric. */
  readonly backup?: Site;
}

/** Arguments: the disk's folder, the tree, and optionally a disk to copy. Docker's overlays cannot lie on an overlay. */
const createDisk = `mkdir "$1"; mount -t tmpfs tmpfs "$1"; cd "$1"; mkdir upper work root docker
[ -z "$3" ] || cp -a "$3/upper" "$3/docker" .
mount -t overlay -o "lowerdir=$2,upperdir=$1/upper,workdir=$1/work,index=off" overlay root
mkdir -p root/var/lib/docker; mount --bind docker root/var/lib/docker`;

/** Runs in the root folder. A test that needs one of the servers enables it. */
const installSystem = `systemd-id128 new >etc/machine-id
systemctl --root=. disable nginx caddy redis-server squid firewalld NetworkManager openvpn
systemctl --root=. enable systemd-networkd systemd-resolved
ln -sf /run/systemd/resolve/stub-resolv.conf etc/resolv.conf
cp -a "$1/ssh/." root/.ssh`;

const firstBoot = "ufw allow ssh && ufw --force enable && sh /packages/import-images.sh";

export class Computer {
  readonly name: string;
  readonly #place: Place;
  /** The sites of `eth0` and, if it exists, `eth1`. */
  readonly #sites: readonly Site[];
  readonly #ground: Ground;
  readonly #disk: string;
  #machine: Machine | undefined;

  constructor(ground: Ground, name: string, place: Place) {
    this.name = name;
    this.#place = place;
    this.#sites = place.backup === undefined ? [place.site] : [place.site, place.backup];
    this.#ground = ground;
    this.#disk = `${ground.directory}/${name}`;
  }

  get machine(): Machine {
    if (this.#machine === undefined) throw new Error(`${this.name} is off`);
    return this.#machine;
  }

  /** Creates the disk, as a new system or as a copy of a computer that is off, and boots. */
  async install(original?: Computer): Promise<void> {
    await this.installWith(original === undefined ? installSystem : "", original);
    if (original === undefined) await this.ok(firstBoot);
  }

  /** The same for another system: the script `setUp` runs in the disk's root folder before the boot. */
  async installWith(setUp: string, original?: Computer): Promise<void> {
    const { tree, packages } = this.#ground;
    await script(createDisk, this.#disk, tree, original === undefined ? "" : original.#disk);
    const inRoot = `cd "${this.#disk}/root"`;
    for (const [at, site] of this.#sites.entries()) {
      const network = `[Match]\nName=eth${at}\n[Network]\nAddress=${subnets[site]}.${this.#place.number}/24\nDNS=${nameServer}`;
      const route = `[Route]\nGateway=${subnets[site]}.1\nMetric=${700 * at}`;
      await script(`${inRoot}; echo "$1" >etc/systemd/network/eth${at}.network`, `${network}\n${route}`);
    }
    await script(`${inRoot}; echo $1 >etc/hostname`, this.name);
    // The guides begin after the user has copied the package to root's home directory.
    await script(`${inRoot}; ln -sf "$1" root/`, `/packages/${releasedPackage}`);
    await script(`${inRoot}; ${setUp}`, packages);
    await this.boot();
  }

  async boot(): Promise<void> {
    const { prefix, packages, internet } = this.#ground;
    const netns = `${prefix}-${this.name}`;
    this.#machine ??= await Machine.boot(netns, `${this.#disk}/root`, packages, {
      persistent: true,
      hostname: this.name,
      plugIn: async () => {
        for (const [at, site] of this.#sites.entries())
          await internet.plugIn(netns, site, this.#place.number, `eth${at}`);
      },
    });
  }

  /** The cable goes first, so that no connection is closed in order. */
  async cutPower(): Promise<void> {
    const machine = this.#machine;
    if (machine === undefined) return;
    this.#machine = undefined;
    try {
      for (const site of this.#sites) await this.#ground.internet.unplug(site, this.#place.number);
    } finally {
      await machine.end();
    }
  }

  /** Shrinks the disk to what it holds, and takes the last blocks. */
  async fillDisk(): Promise<void> {
    const shrink = 'mount -o remount,size=$(($(df --output=used -k "$1" | tail -1) + 4096))k "$1"';
    await script(`${shrink}; ! cat /dev/zero >"$1/root/filler"`, this.#disk);
  }

  async freeDisk(): Promise<void> {
    await script('rm "$1/root/filler"; mount -o remount,size=50% "$1"', this.#disk);
  }

  async destroy(): Promise<void> {
    try {
      await this.cutPower();
    } finally {
      await script('umount --lazy "$1"; rmdir "$1"', this.#disk);
    }
  }

  /** Runs a line as root's shell does, whatever its exit status. */
  type(line: string): Promise<RunResult> {
    return this.machine.exec("env", "--chdir=/root", "HOME=/root", "bash", "-o", "pipefail", "-c", line);
  }

  /** The same, and its standard output. @throws with all output, unless the exit status is 0 */
  async ok(line: string): Promise<string> {
    const { status, stdout, stderr } = await this.type(line);
    if (status !== 0) throw new Error(`${this.name}# ${line}\n${stdout}${stderr}exit status ${status}`);
    return stdout;
  }
}

function script(text: string, ...words: readonly string[]): Promise<RunResult> {
  return run("sh", ["-euc", text, "sh", ...words], { timeoutMs: 120_000 });
}
