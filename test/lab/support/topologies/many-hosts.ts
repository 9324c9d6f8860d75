/**
 * Many real routers on one switch, with a container each, and what they use of the machine. Hosts join as users' hosts
 * do: with `weave join` and a token, so they find each other by discovery. `weave lab up` would start all of them at
 * once, and give each one the addresses of all others.
 *
 * The benchmark runs older packages here too, so this file uses only long-standing commands and routes.
 */
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { cpus, setPriority } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { WeaveClient } from "../../../../api/client.ts";
import { netnsOfName } from "../../../../host/netns.ts";
import { atMost } from "../../../../host/serialize.ts";
import { atOnce } from "../../../../weave-cli/lab/at-once.ts";
import { buildLab } from "../../../../weave-cli/lab/build.ts";
import { labDown } from "../../../../weave-cli/lab/down.ts";
import { labRun } from "../../../../weave-cli/lab/exec.ts";
import { createLabClient, processesOf } from "../../../../weave-cli/lab/host-process.ts";
import { labKill } from "../../../../weave-cli/lab/power.ts";
import { isLabProcessAlive, killAndWait, type ProcessRecord, recordOf } from "../../../../weave-cli/lab/process.ts";
import { hostNamed, hostsOf, type Lab } from "../../../../weave-cli/lab/state.ts";
import { underlayInterface, unplug } from "../../../../weave-cli/lab/underlay.ts";
import { powerOn } from "../../../../weave-cli/lab/virtual-host.ts";
import { cpuNanosecondsOf, interfaceBytesOf, megabytesOf, writtenBytesOf } from "../../../bench/process-usage.ts";

export const founder = "h1";

/** The usage of a host's router and datapath process. The traffic is that of the host's interface, with all headers. */
export type Usage = Readonly<Record<"cpuMs" | "writtenBytes" | "receivedBytes" | "sentBytes", number>>;

/** More concurrent joins would only share the same cores. */
const joinsAtOnce = 3;
/** From this size on, the work of all hosts for several joins would hold up handshakes beyond their time limit. */
const singlyFrom = 20;
/** The weight of 28 ordinary processes. */
const favouredNiceness = -15;
const pingersAtOnce = 4;
const waitMsMax = 300_000;

export class ManyHosts implements AsyncDisposable {
  /** All hosts, including those that have not joined yet. The founder is the first. */
  readonly names: readonly string[];
  readonly #lab: Lab;
  readonly #signal: AbortSignal | undefined;
  /** The address of each host's container. */
  readonly #addresses = new Map<string, string>();
  /** Cached, because each search reads all of /proc. */
  readonly #datapaths = new Map<string, ProcessRecord>();
  #token = "";

  private constructor(lab: Lab, signal: AbortSignal | undefined) {
    this.#lab = lab;
    this.#signal = signal;
    this.names = hostsOf(lab).map(({ name }) => name);
  }

  /** Powers on `hosts` hosts that run the command `weave`, and launches only the founder. */
  static async found(name: string, hosts: number, weave: string, signal?: AbortSignal): Promise<ManyHosts> {
    const launchers = Object.fromEntries(Array.from({ length: hosts }, (_, at) => [`h${at + 1}`, weave]));
    const lab = await buildLab({ name, hosts, containers: 1, topology: "full", encrypt: true, launchers });
    const mesh = new ManyHosts(lab, signal);
    try {
      await atOnce(mesh.names, (host) => mesh.#keepValuesInMemory(host));
      await mesh.weave(founder, "launch");
      await mesh.#favourDatapath(founder);
      await mesh.#attach(founder);
      const invitation = await mesh.weave(founder, "invite", `--uses=${hosts}`, "--json");
      mesh.#token = (JSON.parse(invitation) as { token: string }).token;
      return mesh;
    } catch (error) {
      await labDown(name);
      throw error;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await labDown(this.#lab.name);
  }

  /** Runs a command on a host, and returns its output. @throws if it fails */
  async weave(host: string, ...args: string[]): Promise<string> {
    this.#signal?.throwIfAborted();
    const request = { lab: this.#lab.name, member: host, command: "weave", args };
    const { status, stdout, stderr } = await labRun(request, { timeoutMs: waitMsMax });
    if (status !== 0) throw new Error(`weave ${args[0]} failed on ${host}: ${stderr}`);
    return stdout;
  }

  client(host: string): WeaveClient {
    return createLabClient(hostNamed(this.#lab, host), waitMsMax);
  }

  /** Joins the hosts, a few at a time, and attaches their containers. */
  async join(hosts: readonly string[]): Promise<void> {
    const limited = atMost(joinsAtOnce);
    await atOnce(hosts, (host) =>
      limited(async () => {
        await this.weave(host, "join", this.#token);
        await this.#favourDatapath(host);
        await this.#attach(host);
      }),
    );
  }

  /**
   * Joins hosts to a full mesh of `members` in groups, and waits after each group until all links are published. The
   * other hosts' work would otherwise pile up on this machine's few cores.
   */
  async grow(members: readonly string[], hosts: readonly string[]): Promise<void> {
    for (let joined = 0; joined < hosts.length;) {
      // The favoured joiner learns the links first, so the others may still be verifying them.
      if (joined > 0) await this.#awaitSpareProcessorTime();
      const group = hosts.slice(joined, joined + (members.length + joined < singlyFrom ? joinsAtOnce : 1));
      joined += group.length;
      const all = [...members, ...hosts.slice(0, joined)];
      await this.favouring([founder, ...group], async () => {
        await this.join(group);
        await this.awaitFullMesh(group, all.length);
        await this.awaitLinks(group[0] as string, all.length);
      });
    }
  }

  /**
   * Gives the routers of `hosts` a larger share of the processors while `work` runs. A host that joins or restarts has
   * a handshake with every other host, and the founder relays for it meanwhile. On a machine of its own it would not have to share its processor with them.
   */
  async favouring<T>(hosts: readonly string[], work: () => Promise<T>): Promise<T> {
    const setAll = (niceness: number) => {
      for (const host of hosts) this.#setNiceness(host, niceness);
    };
    // The routers may not have started yet.
    const timer = setInterval(() => setAll(favouredNiceness), 200);
    try {
      return await work();
    } finally {
      clearInterval(timer);
      setAll(0);
    }
  }

  /** Kills the router. Its supervisor starts another one. */
  async crashRouter(host: string): Promise<void> {
    await killAndWait([(await recordOf(this.routerPid(host))) ?? []].flat());
  }

  /** Pulls the cable first, because a host without power does not close its connections. */
  async cutPower(host: string): Promise<void> {
    await unplug(this.#lab, hostNamed(this.#lab, host));
    await labKill(this.#lab.name, host, "host");
  }

  async boot(host: string): Promise<void> {
    await powerOn(this.#lab, hostNamed(this.#lab, host));
    await this.#keepValuesInMemory(host);
    await this.weave(host, "launch");
    await this.#favourDatapath(host);
    await this.#attach(host);
  }

  /** Waits until each of `hosts` reaches exactly `count` hosts, itself included, and has a connection to each. */
  async awaitFullMesh(hosts: readonly string[], count: number): Promise<void> {
    const deadline = performance.now() + waitMsMax;
    for (const host of hosts)
      for (;;) {
        const problem = await this.#whyNotConnected(host, count).catch((error: Error) => error.message);
        if (problem === undefined) break;
        if (performance.now() > deadline) throw new Error(`${host} is not in a full mesh of ${count}: ${problem}`);
        await sleep(500, undefined, { signal: this.#signal });
      }
  }

  /** Waits until `host` knows all links of a full mesh of `count` hosts. */
  async awaitLinks(host: string, count: number): Promise<void> {
    const deadline = performance.now() + waitMsMax;
    for (;;) {
      const { peers } = await this.client(host).call("GET /v1/status");
      const behind = peers.filter(({ connections }) => connections.length < count - 1).map(({ name }) => name);
      if (behind.length === 0) return;
      if (performance.now() > deadline) throw new Error(`${host} lacks links of ${behind.join(", ")}`);
      await sleep(1_000, undefined, { signal: this.#signal });
    }
  }

  /** Pings once from each container of `sources` to each of `targets`. Returns the pairs without an answer within 5 s. */
  async unansweredPings(sources: readonly string[], targets: readonly string[]): Promise<readonly string[]> {
    const script = 'while [ $# -gt 0 ]; do ping -n -c1 -W5 "$2" >/dev/null || echo "$1"; shift 2; done';
    const limited = atMost(pingersAtOnce);
    const pingFrom = async (source: string) => {
      const others = targets.flatMap((host) => (host === source ? [] : [host, this.#addresses.get(host) ?? ""]));
      const args = ["-c", script, "sh", ...others];
      const request = { lab: this.#lab.name, member: `${source}c1`, command: "sh", args };
      const { status, stdout, stderr } = await labRun(request, { timeoutMs: 6_000 * targets.length + waitMsMax });
      if (status !== 0) throw new Error(`cannot ping from ${source}: ${stderr}`);
      return (stdout.match(/\S+/g) ?? []).map((target) => `${source} to ${target}`);
    };
    return (await Promise.all(sources.map((source) => limited(() => pingFrom(source))))).flat();
  }

  /** Starts a measurement. The returned function gives each host's usage since now; their processes must still run. */
  async meter(hosts: readonly string[]): Promise<() => readonly Usage[]> {
    const processes: (readonly number[])[] = [];
    for (const host of hosts) processes.push(await this.#pidsOf(host));
    const start = processes.map(usageOf);
    return () => processes.map((pids, at) => growth(start[at] as Usage, usageOf(pids)));
  }

  /** The private memory of the host's router and datapath process. */
  async megabytes(host: string): Promise<number> {
    return megabytesOf(await this.#pidsOf(host), "Anonymous");
  }

  /** The names of the warnings and errors in the host's log, from all its launches, each with its code if it has one. */
  warnings(host: string): readonly string[] {
    const log = readFileSync(join(hostNamed(this.#lab, host).directory, "log/router.log"), "utf8");
    return Array.from(log.matchAll(/^\{"level":[456]0,.*\}$/gm), ([line]) => {
      const { msg, code } = JSON.parse(line) as { readonly msg: string; readonly code?: string };
      return code === undefined ? msg : `${msg} (${code})`;
    });
  }

  routerPid(host: string): number {
    return Number(readFileSync(join(hostNamed(this.#lab, host).directory, "run/router.pid"), "utf8"));
  }

  /** On a real host /run is in memory. In a lab it may be on the disk, where the router's writes there would count. */
  async #keepValuesInMemory(host: string): Promise<void> {
    const args = ["-c", "mkdir -p /run/weave/values && mount -t tmpfs tmpfs /run/weave/values"];
    const request = { lab: this.#lab.name, member: host, command: "sh", args };
    const { status, stderr } = await labRun(request, { timeoutMs: waitMsMax });
    if (status !== 0) throw new Error(`cannot mount a tmpfs on ${host}: ${stderr}`);
  }

  /** Waits until the processors have 200 ms to spare within one second, but no longer than half a minute. */
  async #awaitSpareProcessorTime(): Promise<void> {
    const idleMs = () => cpus().reduce((sum, { times }) => sum + times.idle, 0);
    for (let seconds = 0; seconds < 30; seconds++) {
      const before = idleMs();
      await sleep(1_000, undefined, { signal: this.#signal });
      if (idleMs() - before >= 200) return;
    }
  }

  #setNiceness(host: string, niceness: number): void {
    try {
      // A router writes its own process id only when it has started, so it is found through its supervisor.
      const pid = Number(readFileSync(join(hostNamed(this.#lab, host).directory, "run/supervisor.pid"), "utf8"));
      for (const child of readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").match(/\d+/g) ?? [])
        setPriority(Number(child), niceness);
      // With autogroups, the scheduler compares whole sessions first (sched(7)).
      writeFileSync(`/proc/${pid}/autogroup`, `${niceness}`);
    } catch {
      // The router is not running, or the kernel has no autogroups.
    }
  }

  /**
   * Lets the host's datapath process run before the routers. Behind 50 busy routers it would answer heartbeats too late,
   * so paths would seem dead, and the search for other paths would keep the machine overloaded.
   */
  async #favourDatapath(host: string): Promise<void> {
    const [, pid] = await this.#pidsOf(host);
    for (const thread of readdirSync(`/proc/${pid}/task`)) setPriority(Number(thread), favouredNiceness);
    if (existsSync(`/proc/${pid}/autogroup`)) writeFileSync(`/proc/${pid}/autogroup`, `${favouredNiceness}`);
  }

  async #pidsOf(host: string): Promise<readonly number[]> {
    let datapath = this.#datapaths.get(host);
    if (datapath === undefined || !(await isLabProcessAlive(datapath)))
      [datapath] = await processesOf(hostNamed(this.#lab, host), "datapath");
    if (datapath === undefined) throw new Error(`${host} has no datapath process`);
    this.#datapaths.set(host, datapath);
    return [this.routerPid(host), datapath.pid];
  }

  async #attach(host: string): Promise<void> {
    for (const { name, netns } of hostNamed(this.#lab, host).containers) {
      const request = { container: netnsOfName(netns), names: [name] };
      const { addresses } = await this.client(host).call("POST /v1/containers", request);
      this.#addresses.set(host, addresses[0]?.split("/")[0] ?? "");
    }
  }

  async #whyNotConnected(host: string, count: number): Promise<string | undefined> {
    const { peers, connections, datapath } = await this.client(host).call("GET /v1/status");
    const reached = peers.filter(({ reachable, stale }) => reachable && !stale).length;
    const established = connections.filter(({ state }) => state === "established").length;
    if (reached === count && established === count - 1 && datapath.peers.length >= count - 1) return undefined;
    return `it reaches ${reached} hosts, with ${established} connections and ${datapath.peers.length} datapath peers`;
  }
}

function usageOf(pids: readonly number[]): Usage {
  const { received, sent } = interfaceBytesOf(pids[0] as number, underlayInterface);
  const cpuMs = cpuNanosecondsOf(pids) / 1e6;
  return { cpuMs, writtenBytes: writtenBytesOf(pids), receivedBytes: received, sentBytes: sent };
}

function growth(before: Usage, after: Usage): Usage {
  return {
    cpuMs: after.cpuMs - before.cpuMs,
    writtenBytes: after.writtenBytes - before.writtenBytes,
    receivedBytes: after.receivedBytes - before.receivedBytes,
    sentBytes: after.sentBytes - before.sentBytes,
  };
}
