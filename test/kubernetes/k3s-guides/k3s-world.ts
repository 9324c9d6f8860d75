/** The machines of docs/guides/k3s.md with a download of k3s, and a reader who follows that guide. `build.sh` makes the program. */
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, vi } from "vitest";
import { run } from "../../../host/run.ts";
import { repository } from "../../package/first-day/internet.ts";
import { Reader, type Step, stepsOf } from "../../package/first-day/reader.ts";
import { World } from "../../package/first-day/world.ts";
import { longBuild } from "../real-cluster/images.ts";
import { k3sDirectory, k3sImages } from "./images.ts";

export const minute = 60_000;
export const serverAddress = "203.0.113.10";
export const k3sNodes = ["server", "home1", "home2"] as const;

const fillDownload = `to=$1 built=$2 ours=$3; shift 3
mkdir -p "$to/images"; cp -a "$built/bin" "$built/install.sh" "$ours/k3s" "$ours/get-k3s.sh" "$to"; mv "$@" "$to/images"`;

export class K3sWorld {
  readonly world = new World();
  readonly reader = new Reader(this.world);

  /** `moreImages` makes further docker archives in a folder whose `root` has busybox. Call `end` also if this fails. */
  async build(
    computers: readonly string[],
    moreImages?: (directory: string) => Promise<readonly string[]>,
  ): Promise<void> {
    await mkdir(this.world.packages, { recursive: true });
    const work = await mkdtemp(join(this.world.packages, "images-"));
    const images = [...(await k3sImages(work)), ...((await moreImages?.(work)) ?? [])];
    const directories = [join(this.world.packages, "k3s"), k3sDirectory, import.meta.dirname];
    await run("sh", ["-euc", fillDownload, "sh", ...directories, ...images], longBuild);
    await rm(work, { recursive: true });
    await this.world.build(computers);
  }

  /** The commands and files of a section of the guide, without its sample output. */
  steps(heading: string): readonly Step[] {
    return stepsOf("k3s", heading)
      .filter(({ host }) => host !== "")
      .map((step) => ({ ...step, command: this.withOwnDownload(step.command) }));
  }

  withOwnDownload(command: string): string {
    return command.replace("https://get.k3s.io", `${repository}/k3s/get-k3s.sh`);
  }

  /** A line with a promise only looks, and is repeated until the promise holds. */
  async follow(steps: readonly Step[]): Promise<void> {
    for (const step of steps) await (step.promise ? soon(() => this.reader.take(step)) : this.reader.take(step));
  }

  /** Runs a line as root, and returns its standard output. @throws unless it succeeds */
  readonly on = (host: string, line: string): Promise<string> => this.world.computer(host).ok(line);

  /** Waits until all nodes take pods, and the pods of weave and k3s are ready. A failure shows the cluster's state. */
  async awaitHealthy(names: readonly string[] = k3sNodes): Promise<void> {
    const states = "kubectl get pods --all-namespaces --no-headers --field-selector=status.phase!=Succeeded";
    await soon(async () => {
      const nodes = await this.on(
        "server",
        "kubectl get nodes -o 'jsonpath={range .items[*]}{.metadata.name}{.spec.taints} {end}'",
      );
      expect(nodes.trim().split(" ").toSorted()).toEqual(names.toSorted());
      const pods = (await this.on("server", states)).trim().split("\n");
      expect(pods.filter((line) => !/ (\d+)\/\1 +Running /.test(line))).toEqual([]);
      expect(pods.filter((line) => line.includes(" weave-coredns-"))).toHaveLength(names.length);
    }, 8 * minute);
  }

  /** Copies each machine's journal and the logs of its pods into a folder, and removes the machines. */
  async end(directory: string): Promise<void> {
    try {
      await this.#keepLogs(directory);
    } finally {
      await this.world.end();
    }
  }

  async #keepLogs(directory: string): Promise<void> {
    await mkdir(directory, { recursive: true });
    const pods = "tail -n 300 /var/log/weave/router.log /var/log/pods/{weave,kube-system}_*/*/*.log";
    for (const computer of this.world.computers) {
      const read = async () => (await computer.type(`journalctl --no-pager --lines=3000; ${pods}`)).stdout;
      // A test may have failed while the machine was off.
      await writeFile(join(directory, `${computer.name}.log`), await read().catch(String));
    }
  }
}

export function soon<Result>(check: () => Promise<Result>, timeout = 5 * minute): Promise<Result> {
  return vi.waitFor(check, { timeout, interval: 3_000 });
}
