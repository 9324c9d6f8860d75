/** The mesh of a long run, and its events. Each event uses the commands that the documentation gives an operator. */
import { copyFileSync, renameSync } from "node:fs";
import { basename, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { MembersView } from "../../api/members.ts";
import type { StatusView } from "../../api/status.ts";
import { until } from "../lab/support/mesh-lab.ts";
import { buildNextPackage, releases } from "../next-release/package.ts";
import { releasedPackage } from "../package/built.ts";
import { othersRemembered } from "../package/remembered.ts";
import { defaultTimeoutMs, Host, type Site } from "./host.ts";
import { Pings } from "./pings.ts";
import { adminPlace, type EventKind, hostCount, steadyPlace } from "./plan.ts";
import { Replicas } from "./replicas.ts";
import { Underlay } from "./underlay.ts";
import { Workload } from "./workload.ts";

/** How long a disk stays full, or a path blocked. */
const faultMs = 30_000;
/** These events take a replica away without warning, so requests to the service may fail until the mesh has noticed. */
const interruptions: readonly EventKind[] = ["downgrade", "reboot", "replacement", "ejection"];

export class Mesh {
  /** By place. */
  readonly hosts: Host[];
  /** The ids of the hosts that were ejected. */
  readonly formerHosts = new Set<string>();
  readonly workload: Workload;
  readonly replicas: Replicas;
  readonly pings = new Pings();
  readonly #site: Site;
  readonly #underlay: Underlay;
  #hostsMade = 0;

  constructor(site: Site) {
    this.#site = site;
    this.#underlay = new Underlay(site.network);
    this.hosts = Array.from({ length: hostCount }, () => new Host(site, ++this.#hostsMade));
    this.workload = new Workload(this.hosts, this.#underlay, site.packages);
    this.replicas = new Replicas(this.at(steadyPlace));
  }

  at(place: number): Host {
    return this.hosts[place] as Host;
  }

  async up(packageFile: string, say: (text: string) => void): Promise<void> {
    say("building the next release's package");
    await this.#providePackages(packageFile);
    await this.#underlay.build(this.#site.directory);
    say(`installing ${hostCount} hosts`);
    const installed = await Promise.allSettled(this.hosts.map((host) => host.install()));
    for (const result of installed) if (result.status === "rejected") throw result.reason;
    for (const host of this.hosts) {
      say(`launching ${host.name}`);
      if (host === this.at(adminPlace)) await host.weave("launch", `--name=${host.name}`);
      else await this.#join(host);
      await host.attachContainer();
      await this.replicas.startReplica(host);
    }
    // The first pings wait for the paths, and belong to no event.
    for (const [from, to] of this.#pairs())
      await from.machine.ok("ip", "netns", "exec", "app", "ping", "-c1", "-w100", to.address);
    for (const [from, to] of this.#pairs()) this.pings.start(from, to);
    this.replicas.startClient();
    await this.workload.start();
    await this.recovered();
  }

  /** Resolves when the mesh has recovered from it. */
  async play(kind: EventKind, place: number): Promise<void> {
    const host = this.at(place);
    const events = {
      upgrade: () => this.#upgrade(host),
      downgrade: () => this.#downgrade(host),
      reboot: () => this.#reboot(host, () => host.shutDown()),
      replacement: () => this.#replace(place),
      ejection: () => this.#eject(host),
      "full disk": () => this.#fillDisk(host),
      "blocked path": () => this.#blockPath(host),
    };
    this.checkRequests("before the event");
    host.touchedBy = kind;
    await events[kind]();
    await this.recovered();
    if (interruptions.includes(kind)) this.replicas.takeFailures();
    else this.checkRequests("during the event");
    await this.replicas.editAllowlist(this.at(place));
    this.at(place).touchedBy = undefined;
  }

  /** @throws if a request to the service has failed since the previous check */
  checkRequests(when: string): void {
    const failures = this.replicas.takeFailures();
    if (failures > 0) throw new Error(`${failures} requests to the service failed ${when}`);
  }

  /** After a failed event. The admin has the only key that admits hosts, so it is restarted and not replaced. */
  async repair(place: number): Promise<void> {
    const host = this.at(place);
    try {
      if (place === adminPlace) await this.#reboot(host, () => host.cutPower());
      else await this.#replace(place);
      await this.recovered();
    } finally {
      this.replicas.takeFailures();
      this.at(place).touchedBy = undefined;
    }
  }

  /**
   * Waits until every host is ready, runs its installed release and is connected to all others, all pings are answered,
   * all containers have their names, and all replicas get requests and are listed.
   */
  recovered(): Promise<void> {
    return awaitNoProblem("the mesh did not recover", (sinceMs) => this.#problem(sinceMs));
  }

  async #problem(sinceMs: number): Promise<string | undefined> {
    const silent = this.pings.silentSince(sinceMs);
    if (silent.length > 0) return `no answer to pings from ${silent.join(", ")}`;
    const ofReplicas = await this.replicas.problem(sinceMs, this.hosts);
    if (ofReplicas !== undefined) return ofReplicas;
    const { members } = JSON.parse(await this.at(steadyPlace).weave("host", "ls", "--json")) as MembersView;
    for (const host of this.hosts) {
      const { connections, ipam, router } = await statusOf(host);
      const { version, featureLevel } = releases[host.release];
      if (router.version !== version) return `${host.name} runs ${router.version} instead of ${version}`;
      const level = members.find(({ id }) => id === router.id)?.featureLevel;
      if (level !== featureLevel) return `${host.name} announces feature level ${level} instead of ${featureLevel}`;
      const established = connections.filter(({ state }) => state === "established");
      if (established.length !== hostCount - 1) return `${host.name} has ${established.length} connections`;
      if (ipam.state !== "ready") return `${host.name}: ${ipam.detail}`;
      const found = await this.at(steadyPlace).weave("dns-lookup", `app-${host.name}`);
      const ipv4 = found.match(/^[\d.]+$/gm)?.join(" ");
      if (ipv4 !== host.address) return `app-${host.name} is ${host.address}, but resolves to ${ipv4}`;
    }
    return undefined;
  }

  /** A host that has the next release already installs it again. */
  async #upgrade(host: Host): Promise<void> {
    await othersRemembered(async () => [await statusOf(host)]);
    const before = await statusOf(host);
    await host.installPackage("next");
    await host.ready();
    if ((await statusOf(host)).router.pid === before.router.pid) throw new Error("the old router still runs");
  }

  /** A host that has the current release is upgraded first. */
  async #downgrade(host: Host): Promise<void> {
    if (host.release === "current") {
      await this.#upgrade(host);
      await this.recovered();
    }
    await host.weave("stop");
    await host.installPackage("current");
    await host.weave("launch");
    await host.ready();
  }

  async #reboot(host: Host, switchOff: () => Promise<void>): Promise<void> {
    this.pings.stop((from) => from === host);
    await switchOff();
    await this.#awaitFailover(host);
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
    await this.#awaitFailover(old);
    // Status 4: after a failed event the host may not be a member.
    const { status, stderr } = await this.at(adminPlace).machine.exec("weave", "host", "rm", "--now", old.name);
    if (status !== 0 && status !== 4) throw new Error(`weave host rm --now ${old.name}: ${stderr}`);
    const host = new Host(this.#site, ++this.#hostsMade);
    host.touchedBy = old.touchedBy;
    this.hosts[place] = host;
    await host.install();
    await this.#admit(host);
  }

  /** The host runs while it is ejected. Then it is reset, and joins as a new member. */
  async #eject(host: Host): Promise<void> {
    this.formerHosts.add(host.id);
    await this.at(adminPlace).weave("host", "rm", host.id);
    const isCutOff = async () => this.pings.silentSince(performance.now() - 5_000).length >= 2 * (hostCount - 1);
    await until(isCutOff, { what: `all hosts to refuse ${host.name}`, timeoutMs: defaultTimeoutMs, everyMs: 500 });
    await this.#awaitFailover(host);
    this.pings.stop((from) => from === host);
    await host.weave("reset", "--force");
    await this.#admit(host);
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

  /** Puts both releases where `Host.installPackage` finds them. */
  async #providePackages(packageFile: string): Promise<void> {
    const { packages } = this.#site;
    const current = join(packages, basename(releasedPackage));
    copyFileSync(packageFile, current);
    renameSync(await buildNextPackage(current), join(packages, "next.deb"));
    renameSync(current, join(packages, "current.deb"));
  }

  /** Adds a host to the running mesh. Its replica serves at once, but is listed only after the host has been approved. */
  async #admit(host: Host): Promise<void> {
    await this.#join(host);
    await host.attachContainer();
    this.#movePings(host);
    await this.replicas.startReplica(host);
    await awaitNoProblem(`the replica of ${host.name} was not in use and unlisted`, (sinceMs) =>
      this.replicas.problem(sinceMs, this.hosts, this.#without(host)),
    );
    await this.workload.changeMeshFile();
  }

  /** Waits until the service and the discovery socket have only the other hosts' replicas. */
  #awaitFailover(gone: Host): Promise<void> {
    return awaitNoProblem(`the service did not fail over from ${gone.name}`, (sinceMs) =>
      this.replicas.problem(sinceMs, this.#without(gone)),
    );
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

  #without(host: Host): readonly Host[] {
    return this.hosts.filter((other) => other !== host);
  }

  #pairs(): readonly (readonly [from: Host, to: Host])[] {
    return this.hosts.flatMap((from) => this.hosts.filter((to) => to !== from).map((to) => [from, to] as const));
  }
}

/** Polls `findProblem`, which gets the time of `performance.now()` at which the wait began. */
async function awaitNoProblem(
  failure: string,
  findProblem: (sinceMs: number) => Promise<string | undefined>,
): Promise<void> {
  const sinceMs = performance.now();
  let problem: string | undefined;
  const isWell = async () => {
    problem = await findProblem(sinceMs).catch(String);
    return problem === undefined;
  };
  await until(isWell, { what: failure, timeoutMs: defaultTimeoutMs, everyMs: 1_000 }).catch(() => {
    throw new Error(`${failure} in ${defaultTimeoutMs / 1_000} s: ${problem}`);
  });
}

async function statusOf(host: Host): Promise<StatusView> {
  return JSON.parse(await host.weave("status", "--json")) as StatusView;
}
