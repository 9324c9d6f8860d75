/**
 * A service with one replica on each host of a long run. On the steady host, a client keeps calling the service's
 * address, and the discovery socket lists the replicas. Each replica also has an allowlist, which is edited while it runs.
 */
import { createInterface } from "node:readline";
import { type Host, serviceLabel } from "./host.ts";
import { gateway, siteAddress } from "./underlay.ts";

/** Resolves the name only once, as nginx does. Prints one line for each request: the host that answered, or `failed`. */
const client = `until address=$(nslookup -type=a pool | grep -o '247\\.67\\.[0-9.]*'); do sleep 1; done
  while sleep 0.5; do timeout 30 wget -qO- $address || echo failed; done`;

const dockerRun = (service: string) => `docker run --network=weave --name ${service} -l ${serviceLabel}=${service}`;
/** The name that `editAllowlist` adds and removes. */
export const editedSite = "edited.example.org";

export class Replicas {
  readonly #steady: Host;
  /** The client's lines since the last call of `takeFailures`. */
  #answers: { readonly atMs: number; readonly from: string }[] = [];

  constructor(steady: Host) {
    this.#steady = steady;
  }

  /** Starts the host's replica, which answers with the host's name. Docker restarts it after a reboot. */
  async startReplica({ machine, name }: Host): Promise<void> {
    const labels = "-l weave.service=pool -l weave.share-labels=true -l weave.egress=";
    const script = `docker rm -f replica
      ${dockerRun("replica")} -d --restart always --stop-timeout 1 ${labels} busybox sh -ec "$1"
      weave egress add replica ${gateway}:80`;
    await machine.ok("sh", "-ec", script, "sh", `echo ${name} >/index.html; exec httpd -f -h /`);
  }

  /** The client runs until the end of the run. */
  startClient(): void {
    const program = this.#steady.machine.start(...dockerRun("client").split(" "), "busybox", "sh", "-c", client);
    program.stderr?.resume();
    if (program.stdout === null) return;
    createInterface(program.stdout).on("line", (from) => this.#answers.push({ atMs: performance.now(), from }));
  }

  /** Counts the client's failed requests since the previous call. */
  takeFailures(): number {
    return this.#answers.splice(0).filter(({ from }) => from === "failed").length;
  }

  /**
   * Undefined if the client's latest requests since `sinceMs` have all succeeded and have reached exactly the hosts
   * `serving`, and the discovery socket lists exactly the replicas of the hosts `listed`.
   */
  async problem(sinceMs: number, serving: readonly Host[], listed = serving): Promise<string | undefined> {
    const wanted = 2 * serving.length;
    const latest = this.#answers.filter(({ atMs }) => atMs >= sinceMs).slice(-wanted);
    const answered = sorted(latest.map(({ from }) => from));
    if (latest.length < wanted || answered !== sorted(serving.map(({ name }) => name)))
      return `the last ${latest.length} requests to the service had the answers [${answered}]`;
    const found = sorted(await this.#discover());
    const expected = sorted(listed.map((host) => (host === this.#steady ? "/replica" : `/replica@${host.name}`)));
    return found === expected ? undefined : `the discovery socket lists [${found}] instead of [${expected}]`;
  }

  async #discover(): Promise<readonly string[]> {
    const list = "curl -fsS -m 60 --unix-socket /run/weave/discovery/weave/docker.sock http://docker/containers/json";
    const containers = JSON.parse(await this.#steady.machine.ok(...list.split(" "))) as { Names: string[] }[];
    return containers.flatMap(({ Names }) => Names);
  }

  /**
   * Adds a site to the allowlist of the host's replica, and removes it again. The entry that `startReplica` added must
   * work throughout, which shows that edits persist, and that the site is not merely unreachable.
   */
  async editAllowlist(host: Host): Promise<void> {
    const inReplica = (script: string) => host.machine.ok("docker", "exec", "replica", "sh", "-ec", script);
    const expectDenied = `timeout 30 wget -qO- ${gateway}
      if nslookup -type=a ${editedSite}; then echo "resolved an unlisted name" >&2; exit 1; fi
      if nc -w 1 ${siteAddress} 80 -e true; then echo "reached an unlisted site" >&2; exit 1; fi`;
    await inReplica(expectDenied);
    await host.weave("egress", "add", "replica", `${editedSite}:80`);
    await inReplica(`timeout 30 wget -qO- ${editedSite}; nc -w 30 ${siteAddress} 80 -e true`);
    await host.weave("egress", "rm", "replica", `${editedSite}:80`);
    await inReplica(expectDenied);
  }
}

/** The distinct names, as text that is independent of their order. */
function sorted(names: readonly string[]): string {
  return [...new Set(names)].toSorted().join(" ");
}
