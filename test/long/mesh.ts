/** The mesh of a long run, and its events. Each event uses the commands that the documentation gives an operator. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { StatusView } from "../../api/status.ts";
import { run } from "../../host/run.ts";
import { until } from "../lab/support/mesh-lab.ts";
import { othersRemembered } from "../package/remembered.ts";
import { defaultTimeoutMs, Host, type Site } from "./host.ts";
import { Pings } from "./pings.ts";
import { adminPlace, type EventKind, hostCount, steadyPlace } from "./plan.ts";
import { Underlay } from "./underlay.ts";
import { Workload } from "./workload.ts";

/** How long a disk stays full, or a path blocked. */
const faultMs = 30_000;

export class Mesh {
  /** By place. */
  readonly hosts: Host[];
  /** The ids of the hosts that were ejected. */
  readonly formerHosts = new Set<string>();
  readonly workload: Workload;
  readonly pings = new Pings();
  readonly #site: Site;
  readonly #underlay: Underlay;
  #hostsMade = 0;
  #releases = 0;

  constructor(site: Site) {
    this.#site = site;
    this.#underlay = new Underlay(site.network);
    this.hosts = Array.from({ length: hostCount }, () => new Host(site, ++this.#hostsMade));
    this.workload = new Workload(this.at(adminPlace), this.at(steadyPlace), this.#underlay, site.packages);
  }

  at(place: number): Host {
    return this.hosts[place] as Host;
  }

  async up(packageFile: string, say: (text: string) => void): Promise<void> {
    const { directory } = this.#site;
    await run("dpkg-deb", ["--raw-extract", packageFile, join(directory, "release")], { timeoutMs: defaultTimeoutMs });
    await this.#release();
    await this.#underlay.build(directory);
    say(`installing ${hostCount} hosts`);
    const installed = await Promise.allSettled(this.hosts.map((host) => host.install()));
    for (const result of installed) if (result.status === "rejected") throw result.reason;
    for (const host of this.hosts) {
      say(`launching ${host.name}`);
      if (host === this.at(adminPlace)) await host.weave("launch", `--name=${host.name}`);
      else await this.#join(host);
      await host.attachContainer();
    }
    // The first pings wait for the paths, and belong to no event.
    for (const [from, to] of this.#pairs())
      await from.machine.ok("ip", "netns", "exec", "app", "ping", "-c1", "-w100", to.address);
    for (const [from, to] of this.#pairs()) this.pings.start(from, to);
    await this.recovered();
    await this.workload.start();
  }

  /** Resolves when the mesh has recovered from it. */
  async play(kind: EventKind, place: number): Promise<void> {
    const host = this.at(place);
    const events = {
      upgrade: () => this.#upgrade(host),
      reboot: () => this.#reboot(host, () => host.shutDown()),
      replacement: () => this.#replace(place),
      ejection: () => this.#eject(host),
      "full disk": () => this.#fillDisk(host),
      "blocked path": () => this.#blockPath(host),
    };
    host.touchedBy = kind;
    await events[kind]();
    await this.recovered();
    this.at(place).touchedBy = undefined;
  }

  /** After a failed event. The admin has the only key that admits hosts, so it is restarted and not replaced. */
  async repair(place: number): Promise<void> {
    const host = this.at(place);
    try {
      if (place === adminPlace) await this.#reboot(host, () => host.cutPower());
      else await this.#replace(place);
      await this.recovered();
    } finally {
      this.at(place).touchedBy = undefined;
    }
  }

  /** Waits until every host is ready and connected to all others, all pings are answered, and all containers have their names. */
  async recovered(): Promise<void> {
    const sinceMs = performance.now();
    let problem: string | undefined;
    const isWell = async () => {
      problem = await this.#problem(sinceMs).catch(String);
      return problem === undefined;
    };
    await until(isWell, { what: "recovery", timeoutMs: defaultTimeoutMs, everyMs: 1_000 }).catch(() => {
      throw new Error(`the mesh did not recover in ${defaultTimeoutMs / 1_000} s: ${problem}`);
    });
  }

  async #problem(sinceMs: number): Promise<string | undefined> {
    const silent = this.pings.silentSince(sinceMs);
    if (silent.length > 0) return `no answer to pings from ${silent.join(", ")}`;
    for (const host of this.hosts) {
      const { connections, ipam } = await statusOf(host);
      const established = connections.filter(({ state }) => state === "established");
      if (established.length !== hostCount - 1) return `${host.name} has ${established.length} connections`;
      if (ipam.state !== "ready") return `${host.name}: ${ipam.detail}`;
      const found = await this.at(steadyPlace).weave("dns-lookup", `app-${host.name}`);
      const ipv4 = found.match(/^[\d.]+$/gm)?.join(" ");
      if (ipv4 !== host.address) return `app-${host.name} is ${host.address}, but resolves to ${ipv4}`;
    }
    return undefined;
  }

  async #upgrade(host: Host): Promise<void> {
    await this.#release();
    await othersRemembered(async () => [await statusOf(host)]);
    const before = await statusOf(host);
    await host.machine.ok("dpkg", "--install", "/packages/weave.deb");
    await host.ready();
    if ((await statusOf(host)).router.pid === before.router.pid) throw new Error("the old router still runs");
  }

  async #reboot(host: Host, switchOff: () => Promise<void>): Promise<void> {
    this.pings.stop((from) => from === host);
    await switchOff();
    await host.boot();
    await host.attachContainer();
    this.#movePings(host);
  }

  /** The host loses power and disk for ever. */
  async #replace(place: number): Promise<void> {
    const old = this.at(place);
    this.pings.stop((from) => from === old);
    this.formerHosts.add(old.id);
    await old.destroy();
    // Status 4: after a failed event the host may not be a member.
    const { status, stderr } = await this.at(adminPlace).machine.exec("weave", "host", "rm", "--now", old.name);
    if (status !== 0 && status !== 4) throw new Error(`weave host rm --now ${old.name}: ${stderr}`);
    const host = new Host(this.#site, ++this.#hostsMade);
    host.touchedBy = old.touchedBy;
    this.hosts[place] = host;
    await host.install();
    await this.#join(host);
    await host.attachContainer();
    this.#movePings(host);
  }

  /** The host runs while it is ejected. Then it is reset, and joins as a new member. */
  async #eject(host: Host): Promise<void> {
    this.formerHosts.add(host.id);
    await this.at(adminPlace).weave("host", "rm", host.id);
    const isCutOff = async () => this.pings.silentSince(performance.now() - 5_000).length >= 2 * (hostCount - 1);
    await until(isCutOff, { what: `all hosts to refuse ${host.name}`, timeoutMs: defaultTimeoutMs, everyMs: 500 });
    this.pings.stop((from) => from === host);
    await host.weave("reset", "--force");
    await this.#join(host);
    await host.attachContainer();
    this.#movePings(host);
  }

  async #fillDisk(host: Host): Promise<void> {
    const free = await host.fillDisk();
    try {
      // Makes the router write. The command may fail; the router must recover by itself.
      await host.machine.exec("sh", "-c", "ip netns add late && weave attach late");
      await sleep(faultMs);
    } finally {
      free();
    }
    await host.ready();
    await host.machine.exec("sh", "-c", "weave detach late; ip netns delete late");
    await this.workload.runContainers(host);
  }

  /** The host's traffic with the steady host must move to a relay, and return to the direct path afterwards. */
  async #blockPath(host: Host): Promise<void> {
    const steady = this.at(steadyPlace);
    const awaitPath = (path: string) => {
      const isInUse = async () => new RegExp(`^${host.name} .* ${path} `, "m").test(await steady.weave("status"));
      return until(isInUse, { what: `a ${path} path to ${host.name}`, timeoutMs: defaultTimeoutMs, everyMs: 2_000 });
    };
    const unblock = await this.#underlay.blockUdp(host.name, steady.name);
    try {
      await awaitPath("relayed");
      await this.workload.runContainers(host);
      await sleep(faultMs);
    } finally {
      await unblock();
    }
    await awaitPath("direct");
  }

  /** The same files as a newer version, in `/packages/weave.deb`. */
  async #release(): Promise<void> {
    const tree = join(this.#site.directory, "release");
    const control = join(tree, "DEBIAN/control");
    const text = readFileSync(control, "utf8");
    writeFileSync(control, text.replace(/^(Version: [^+\n]*).*/m, `$1+${++this.#releases}`));
    const file = join(this.#site.packages, "weave.deb");
    await run("dpkg-deb", ["--root-owner-group", "-Znone", "--build", tree, file], { timeoutMs: defaultTimeoutMs });
  }

  async #join(host: Host): Promise<void> {
    const { token } = JSON.parse(await this.at(adminPlace).weave("invite", "--json")) as { token: string };
    await host.weave("join", `--name=${host.name}`, token);
    host.id = (await statusOf(host)).router.id;
  }

  /** To the new container of this host, from the one that it replaces. */
  #movePings(host: Host): void {
    this.pings.stop((_, to) => to === host || !this.hosts.includes(to));
    for (const [from, to] of this.#pairs()) if (from === host || to === host) this.pings.start(from, to);
  }

  #pairs(): readonly (readonly [from: Host, to: Host])[] {
    return this.hosts.flatMap((from) => this.hosts.filter((to) => to !== from).map((to) => [from, to] as const));
  }
}

async function statusOf(host: Host): Promise<StatusView> {
  return JSON.parse(await host.weave("status", "--json")) as StatusView;
}
