/** A lab for one measurement, removed at the end of its scope. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { netnsOfName } from "../../../host/netns.ts";
import { run } from "../../../host/run.ts";
import { buildLab, type LabRequest } from "../../../weave-cli/lab/build.ts";
import { labDown } from "../../../weave-cli/lab/down.ts";
import { processesOf } from "../../../weave-cli/lab/host-process.ts";
import type { LineRule } from "../../../weave-cli/lab/line.ts";
import { type LinkChoice, labSetLine } from "../../../weave-cli/lab/link.ts";
import type { LabContainerView } from "../../../weave-cli/lab/list.ts";
import { hostNamed, hostsOf, type Lab, type LabHost, readLab, switchNetns } from "../../../weave-cli/lab/state.ts";
import { labUp } from "../../../weave-cli/lab/up.ts";
import { prioritize } from "../priority.ts";
import type { Ends } from "./traffic.ts";

let made = 0;
const twoHosts = (): LabRequest => ({
  name: `bench-${process.pid}-${++made}`,
  hosts: 2,
  containers: 1,
  topology: "full",
  encrypt: true,
});

export class BenchLab implements AsyncDisposable {
  readonly name: string;
  readonly hosts: readonly LabHost[];
  readonly #lab: Lab;
  readonly #containers: readonly LabContainerView[];

  private constructor(lab: Lab, containers: readonly LabContainerView[]) {
    this.name = lab.name;
    this.hosts = hostsOf(lab);
    this.#lab = lab;
    this.#containers = containers;
  }

  /** By default an encrypted mesh of two hosts with a container each. */
  static async up(signal: AbortSignal, request: Partial<LabRequest> = {}): Promise<BenchLab> {
    const { name, hosts } = await labUp({ ...twoHosts(), ...request, signal });
    const lab = await readLab(name);
    for (const host of hostsOf(lab)) for (const { pid } of await processesOf(host, "datapath")) prioritize(pid);
    return new BenchLab(
      lab,
      hosts.flatMap(({ containers }) => containers),
    );
  }

  static async withoutRouters(): Promise<BenchLab> {
    return new BenchLab(await buildLab(twoHosts()), []);
  }

  host(name: string): LabHost {
    return hostNamed(this.#lab, name);
  }

  link(from = "h1", to = "h2"): LinkChoice {
    return { lab: this.name, from, to, oneWay: false };
  }

  /** Impairs the link from h1 to h2. The line gets priority, because TCP takes its jitter for a full queue. */
  async setLine(rule: Partial<LineRule>): Promise<void> {
    await labSetLine(this.link(), rule);
    const { stdout } = await run("ip", ["netns", "pids", switchNetns(this)]);
    for (const pid of stdout.match(/\d+/g) ?? []) prioritize(Number(pid));
  }

  containers(from = "h1c1", to = "h2c1"): Ends {
    const [sender, receiver] = [from, to].map((name) => this.#containers.find((one) => one.name === name));
    if (sender === undefined || receiver?.addresses[0] === undefined)
      throw new Error(`${from} or ${to} is not attached`);
    return { from: netnsOfName(sender.netns), to: netnsOfName(receiver.netns), address: receiver.addresses[0] };
  }

  /** From h1 itself to an address of h2. */
  betweenHosts(address = this.host("h2").address): Ends {
    return { from: netnsOfName(this.host("h1").netns), to: netnsOfName(this.host("h2").netns), address };
  }

  /** How often a path died or moved to another address so far, by the logs of all hosts. */
  async pathChanges(): Promise<number> {
    const logs = await Promise.all(
      this.hosts.map(({ directory }) => readFile(join(directory, "log/router.log"), "utf8")),
    );
    return logs.join("").match(/"(direct-path-died|endpoint-changed)"/g)?.length ?? 0;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await labDown(this.name);
  }
}
