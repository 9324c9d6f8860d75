/** The surroundings of the guides: the internet, a release to download, and computers that can be added, replaced and cut off. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { run } from "../../../host/run.ts";
import { publishRelease } from "../built.ts";
import { dockerHostFiles } from "../machine.ts";
import { Computer, type Ground, type Place } from "./computer.ts";
import { Internet, repository } from "./internet.ts";

const places: Readonly<Record<string, Place>> = {
  vps: { site: "internet", number: 10 },
  provider: { site: "internet", number: 30 },
  home: { site: "home", number: 10 },
  office: { site: "office", number: 10 },
  proxy: { site: "office", number: 11 },
  laptop: { site: "cafe", number: 10 },
  // Those of docs/guides/k3s.md. Both homes have the same address.
  server: { site: "internet", number: 10 },
  home1: { site: "home", number: 10 },
  home2: { site: "cafe", number: 10 },
  copy: { site: "cafe", number: 11 },
  // Those of test/kubernetes/k3s-guides/journey.test.ts, beside `server`.
  house: { site: "home", number: 12, backup: "office" },
  cloud1: { site: "cloud", number: 10 },
  cloud2: { site: "cloud", number: 11 },
};

const programs = [
  "ufw",
  "systemd-resolved",
  "docker-compose",
  "openssh-server",
  "wireguard-tools",
  "wireguard-go",
  "qrencode",
  "libnginx-mod-stream",
  "squid",
  "firewalld",
  "network-manager",
  "openvpn",
];
const forImages = ["busybox-static", "nginx-light", "redis-server", "caddy"];

const writeFiles = `cd "$1"; mkdir -m 700 printer ssh; echo "Printer ready" >printer/index.html
cp "$2/etc/ssh/ssh_host_ed25519_key" ssh/id_ed25519; cp "$2/etc/ssh/ssh_host_ed25519_key.pub" ssh/authorized_keys
echo "* $(cat ssh/authorized_keys)" >ssh/known_hosts`;

export class World {
  readonly #directory = mkdtempSync(join(tmpdir(), "day"));
  readonly #prefix = basename(this.#directory);
  /** The folder that the download server serves, and that computers see as `/packages`. */
  readonly packages = join(this.#directory, "packages");
  readonly internet = new Internet(this.#prefix);
  readonly #computers = new Map<string, Computer>();
  #ground: Ground | undefined;

  /** Boots the computers. Takes minutes the first time. Call `end` also if this fails. */
  async build(names: readonly string[] = ["vps", "home", "office"]): Promise<void> {
    const tree = await dockerHostFiles(13, [...programs, ...forImages]);
    const { packages } = this;
    await publishRelease(packages, repository);
    await run("sh", [join(import.meta.dirname, "images.sh"), tree, packages], { timeoutMs: 120_000 });
    await run("sh", ["-euc", writeFiles, "sh", packages, tree]);
    await this.internet.build(packages);
    this.#ground = { prefix: this.#prefix, directory: this.#directory, tree, packages, internet: this.internet };
    await all(names.map((name) => this.add(name)));
  }

  get computers(): readonly Computer[] {
    return [...this.#computers.values()];
  }

  computer(name: string): Computer {
    const computer = this.#computers.get(name);
    if (computer === undefined) throw new Error(`there is no computer ${name}`);
    return computer;
  }

  /** Boots a new computer, which replaces one of that name. With `original`, cuts that one's power and copies its disk. */
  async add(name: string, original?: Computer): Promise<Computer> {
    const place = places[name];
    if (place === undefined || this.#ground === undefined) throw new Error(`there is no place for ${name}`);
    await this.remove(name);
    const computer = new Computer(this.#ground, name, place);
    this.#computers.set(name, computer);
    await original?.cutPower();
    await computer.install(original);
    await original?.boot();
    return computer;
  }

  async remove(name: string): Promise<void> {
    const computer = this.#computers.get(name);
    this.#computers.delete(name);
    await computer?.destroy();
  }

  /** Cuts the power of the computers, and boots them again. */
  async powerCut(computers = this.computers): Promise<void> {
    await all(computers.map((computer) => computer.cutPower()));
    await all(computers.map((computer) => computer.boot()));
  }

  async end(): Promise<void> {
    try {
      await all(this.computers.map(({ name }) => this.remove(name)));
    } finally {
      await this.internet.end();
    }
    rmSync(this.#directory, { recursive: true, force: true });
  }
}

/** Waits for all, also after a failure, so that no machine boots during the clean-up. */
async function all(jobs: readonly Promise<unknown>[]): Promise<void> {
  await Promise.allSettled(jobs);
  await Promise.all(jobs);
}
