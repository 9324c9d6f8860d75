/**
 * Reads the options and files of a running dockerd that its API does not report. Their layout is private, so each use
 * has a fallback.
 */

import * as v from "valibot";
import { read } from "../../base/json/read.ts";
import { fieldsOf, optionalListOf, optionalObject } from "../../base/json/schema.ts";
import { type Fields, fieldsIn } from "../../base/json/values.ts";
import type { DockerDaemon } from "../../host/runtimes/docker-daemon.ts";
import { type NetworkStack, networkStackOf } from "../../host/runtimes/runtime-container.ts";

/**
 * Docker 28 and later keeps this file in its data folder open, which shows where that folder is. The API names the
 * folder too, but does not answer while Docker starts.
 */
const networksFile = "/network/files/local-kv.db";

const HostConfig = fieldsOf({
  Dns: optionalListOf(v.unknown()),
  Privileged: v.optional(v.unknown()),
  CapAdd: optionalListOf(v.unknown()),
  Runtime: v.optional(v.unknown()),
});
const ContainerConfig = fieldsOf({
  NetworkSettings: v.optional(fieldsOf({ Networks: optionalObject }), {}),
  HasBeenManuallyStopped: v.optional(v.unknown()),
});

export interface FileReader {
  /** Undefined if the file cannot be read. */
  readText(path: string): string | undefined;
  exists(path: string): boolean;
  /** Returns the paths of the files that a process has open. */
  openFilesOf(pid: number): readonly string[];
}

export class DaemonFiles {
  readonly #find: () => DockerDaemon | undefined;
  readonly #reader: FileReader;
  #directory: { readonly pid: number; readonly path: string; readonly isRecent: boolean } | undefined;

  constructor(find: () => DockerDaemon | undefined, reader: FileReader) {
    this.#reader = reader;
    this.#find = find;
  }

  /** Returns the values of a dockerd option, from its command line and its configuration file. */
  option(name: string): readonly unknown[] {
    return [this.#flag(name), this.#jsonAt(this.#configFile())[name] ?? []].flat();
  }

  /** Whether dockerd writes firewall rules. False if its option `iptables` is switched off. */
  writesRules(): boolean {
    return this.#isOn("iptables") ?? true;
  }

  /**
   * The same for IPv6 and the option `ip6tables`, which is on by default since Docker 27.
   * @param major Docker's major version, or 0 if that is unknown
   */
  writesIpv6Rules(major: number): boolean {
    return this.#isOn("ip6tables") ?? (major === 0 || major >= 27);
  }

  /** Returns the value of a boolean option, or undefined if it is not set. */
  #isOn(name: string): boolean | undefined {
    const values = this.option(name);
    return values.length === 0 ? undefined : !values.some((value) => /^(false|0)$/i.test(String(value)));
  }

  /**
   * The `--dns` of a container that is starting. Docker's API reports it only after the start, too late for the first
   * query.
   */
  dnsServersOf(id: string): readonly unknown[] {
    return this.#hostConfigOf(id).Dns;
  }

  /** The path of a container's resolv.conf. Docker's API reports it too late for the container's first query. */
  resolvConfOf(id: string): string | undefined {
    const directory = this.containersDirectory();
    return directory && `${directory}/${id}/resolv.conf`;
  }

  /** The `NetworkStack` of a container that is starting. Undefined if its file cannot be read. */
  networkStackOf(id: string): NetworkStack | undefined {
    const config = this.#hostConfigOf(id);
    return config.Runtime === undefined ? undefined : networkStackOf(config);
  }

  /**
   * Returns the id of a process's container, from the name of its cgroup.
   * @param netns the path of the process's network namespace in /proc
   */
  containerOf(netns: string): string | undefined {
    return this.#reader
      .readText(netns.replace(/ns\/net$/, "cgroup"))
      ?.match(/[0-9a-f]{64}/g)
      ?.at(-1);
  }

  /** The names of a container's networks, for the time in which Docker starts and its API does not answer. */
  networksOf(id: string): readonly string[] {
    return Object.keys(this.#configOf(id).NetworkSettings.Networks);
  }

  /** A container's `--gw-priority` on a network, for the same time. */
  priorityOf(id: string, network: string): number | undefined {
    const settings = this.#configOf(id).NetworkSettings.Networks[network];
    return v.is(v.object({ GwPriority: v.number() }), settings) ? settings.GwPriority : undefined;
  }

  /** Whether a user stopped the container, which matters to the policy `unless-stopped`. False if that is unknown. */
  wasStoppedByUser(id: string): boolean {
    return this.#configOf(id).HasBeenManuallyStopped === true;
  }

  #configOf(id: string) {
    const directory = this.containersDirectory();
    return read(ContainerConfig, this.#jsonAt(directory && `${directory}/${id}/config.v2.json`));
  }

  /**
   * Returns a text that differs for each run of dockerd: the kernel's boot id, and the process's id and start time
   * (field 22 in proc_pid_stat(5)). Undefined if the router sees no dockerd.
   */
  instance(): string | undefined {
    const pid = this.#find()?.pid;
    const stat = pid === undefined ? undefined : this.#reader.readText(`/proc/${pid}/stat`);
    if (stat === undefined) return undefined;
    const startTime = stat.slice(stat.lastIndexOf(")") + 2).split(" ")[19];
    return [this.#reader.readText("/proc/sys/kernel/random/boot_id")?.trim(), pid, startTime].join(" ");
  }

  /**
   * Returns the folder with the containers' /etc/hosts files. Undefined before Docker 28, where these files need no
   * correction.
   */
  hostsDirectory(): string | undefined {
    return this.containersDirectory() && this.#directory?.isRecent ? this.#directory.path : undefined;
  }

  /**
   * Returns the folder in which Docker keeps the files of each container, or undefined if the router cannot find it.
   */
  containersDirectory(): string | undefined {
    const pid = this.#find()?.pid;
    if (pid === undefined) return undefined;
    if (this.#directory?.pid === pid) return this.#directory.path;
    // Prefer the path of the file that dockerd has open, because it has no symbolic links. The router would resolve a
    // link in its own file system, not in the daemon's.
    const open = this.#reader.openFilesOf(pid).find((file) => file.endsWith(networksFile));
    const configured = () => this.option("data-root").find((value) => typeof value === "string");
    const root = open?.replace(networksFile, "") ?? configured() ?? "/var/lib/docker";
    const path = `${this.#inDaemon(root)}/containers`;
    this.#directory = this.#reader.exists(path) ? { pid, path, isRecent: open !== undefined } : undefined;
    return this.#directory?.path;
  }

  /** For `weave status`: which files of a running Docker cannot be read, and what is lost without them. */
  warnings(): readonly string[] {
    const withoutOptions = "policies may drop queries to the DNS servers set in Docker's dns option";
    const withoutDirectory =
      "policies may drop a container's first queries to its --dns servers. With Docker 28, a container's /etc/hosts also shows its address as ::ffff:ADDRESS and may list multiple addresses in the wrong order";
    const config = this.#configFile();
    if (config === undefined)
      return [
        `the router cannot see the dockerd process. As a result, ${withoutDirectory}. Because the router cannot read Docker's options, ${withoutOptions}. Run the router as root in the host's PID namespace`,
      ];
    const isExpected = this.#flag("config-file").length > 0 || this.#reader.exists(config);
    return [
      ...(isExpected && this.#reader.readText(config) === undefined
        ? [
            `cannot read Docker's configuration file ${config}. As a result, ${withoutOptions}. Make the file readable by root`,
          ]
        : []),
      ...(this.containersDirectory() === undefined
        ? [
            `cannot find the containers directory in Docker's data-root. As a result, ${withoutDirectory}. Start dockerd with an absolute path for --data-root`,
          ]
        : []),
    ];
  }

  #hostConfigOf(id: string) {
    const directory = this.containersDirectory();
    return read(HostConfig, this.#jsonAt(directory && `${directory}/${id}/hostconfig.json`));
  }

  #flag(name: string): readonly string[] {
    const pid = this.#find()?.pid;
    const words = pid === undefined ? [] : (this.#reader.readText(`/proc/${pid}/cmdline`) ?? "").split(/[\0=]/);
    return words.filter((_, at) => words[at - 1] === `--${name}`).flatMap((list) => list.split(","));
  }

  #configFile(): string | undefined {
    return this.#inDaemon(this.#flag("config-file")[0] ?? "/etc/docker/daemon.json");
  }

  /** The path by which the router reaches a file of the daemon, which may have a mount namespace of its own. */
  #inDaemon(path: string): string | undefined {
    const pid = this.#find()?.pid;
    if (pid === undefined) return undefined;
    return path.startsWith("/") ? `/proc/${pid}/root${path}` : `/proc/${pid}/cwd/${path}`;
  }

  /** Reads a JSON object from a file. Returns an empty object if the file cannot be read. */
  #jsonAt(path: string | undefined): Fields {
    return fieldsIn((path && this.#reader.readText(path)) ?? "");
  }
}
