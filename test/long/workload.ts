/**
 * The daily work in a long run: short-lived containers, and changes of the mesh file. Each container, policy and port
 * has a new name or number, so whatever weave keeps of an old one shows as growth.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { PlanView } from "../../api/plan.ts";
import { tombstonesKept } from "../../gossip/tombstones.ts";
import { type Host, serviceLabel } from "./host.ts";
import { adminPlace, steadyPlace } from "./plan.ts";
import { editedSite } from "./replicas.ts";
import { siteAddress, type Underlay } from "./underlay.ts";

const selecting = (service: string) => ({ podSelector: { matchLabels: { [serviceLabel]: service } } });
const networkPolicy = { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy" };

export class Workload {
  readonly #hosts: readonly Host[];
  readonly #admin: Host;
  readonly #steady: Host;
  readonly #underlay: Underlay;
  readonly #packages: string;
  #containers = 0;
  #revisions = 0;

  /** `hosts` is the mesh's own list, which changes with each replacement. The hosts see `packages` as `/packages`. */
  constructor(hosts: readonly Host[], underlay: Underlay, packages: string) {
    this.#hosts = hosts;
    this.#admin = hosts[adminPlace] as Host;
    this.#steady = hosts[steadyPlace] as Host;
    this.#underlay = underlay;
    this.#packages = packages;
  }

  /** Starts `web` on the steady host. It serves a page, and calls a site by name for the whole run. */
  async start(): Promise<void> {
    const script = `echo web >/index.html; httpd -h /
      while sleep 5; do timeout 30 wget -qO /dev/null api.example.org || date; done`;
    const flags = `-d --name web -l ${serviceLabel}=web -l weave.egress=api.example.org`;
    await dockerRun(this.#steady, flags, script);
    await this.#applyOldPolicies();
    await this.changeMeshFile();
  }

  /**
   * Applies policies that the first mesh file removes. The admin then has as many tombstones as after months of use,
   * and any further one is growth.
   */
  async #applyOldPolicies(): Promise<void> {
    const policies = Array.from({ length: tombstonesKept }, (_, at) => ({
      ...networkPolicy,
      metadata: { name: `old-${at}` },
      spec: selecting("old"),
    }));
    writeFileSync(join(this.#packages, "mesh.yaml"), JSON.stringify({ version: 1, policies }));
    await this.#admin.weave("apply", "-f", "/packages/mesh.yaml");
  }

  /** @throws if `web` has ever failed to reach its site */
  async checkWeb(): Promise<void> {
    const failures = await this.#steady.machine.ok("sh", "-c", "docker logs web 2>&1");
    if (failures !== "") throw new Error(`web could not reach its permitted site: ${failures}`);
  }

  /** Attaches a namespace that pings another host, and runs a Docker container that its label limits to two names. */
  async runContainers(host: Host): Promise<void> {
    const number = ++this.#containers;
    const target = host === this.#steady ? this.#admin : this.#steady;
    const job = `ip netns add $1; trap 'ip netns delete $1' EXIT
      weave attach --label ${serviceLabel}=job $1; ip netns exec $1 ping -c1 -w60 $2 >&2; weave detach $1`;
    await host.machine.ok("sh", "-ec", job, "sh", `job${number}`, target.address);
    const build = `if nc -w 1 ${siteAddress} 80 -e true; then echo "reached an unresolved address" >&2; exit 1; fi
      nslookup -type=a files.example.org
      if nslookup -type=a other.example.net; then echo "resolved a forbidden name" >&2; exit 1; fi
      timeout 30 wget -qO- files.example.org; timeout 30 wget -qO- web`;
    const flags = `--rm --name build${number} -l ${serviceLabel}=build -l weave.egress=*.example.org,web:80`;
    await dockerRun(host, flags, build);
  }

  /**
   * Replaces the policy of `web` and its published ports, visits the ports, and tries a suggestion in a dry run. The
   * file also approves all current hosts for the steady host's discovery socket.
   */
  async changeMeshFile(): Promise<void> {
    const revision = ++this.#revisions;
    const port = 10_000 + revision;
    const publishers = [this.#admin, this.#steady];
    const publish = [{ ports: `${port}:80`, container: "web", host: this.#steady.name }];
    const from = [selecting("build"), selecting(`client${revision}`), { ipBlock: { cidr: `${siteAddress}/32` } }];
    const policy = {
      ...networkPolicy,
      metadata: { name: `web-${revision}` },
      spec: { ...selecting("web"), ingress: [{ from, ports: [{ port: 80 }] }] },
    };
    const approve = this.#hosts.filter((host) => host !== this.#steady).map(({ name }) => name);
    const hosts = {
      ...Object.fromEntries(approve.map((name) => [name, {}])),
      [this.#admin.name]: { publish },
      [this.#steady.name]: { publish, discovery: { weave: { approve } } },
    };
    const trust = this.#hosts.filter((host) => host !== this.#admin).map(({ name }) => `--trust=${name}`);
    writeFileSync(join(this.#packages, "mesh.yaml"), JSON.stringify({ version: 1, hosts, policies: [policy] }));
    await this.#admin.weave("apply", "--prune", "-f", "/packages/mesh.yaml", ...trust);
    await this.#steady.weave("apply", "--prune", "-f", "/packages/mesh.yaml");
    for (const { underlayAddress } of publishers)
      await this.#underlay.shell(`curl -fsS --noproxy '*' -m 30 --interface ${siteAddress} ${underlayAddress}:${port}`);
    await this.#admin.machine.ok("sh", "-c", "weave policy suggest >/tmp/policies");
    // The dry run exits with 1, because no suggestion permits the pings of the jobs.
    const dryRun = await this.#admin.machine.exec("weave", "apply", "--dry-run", "--json", "-f", "/tmp/policies");
    const { denied, stillDenied } = (JSON.parse(dryRun.stdout) as { connections: PlanView }).connections;
    // The policy of `web` admits one visitor's address, so its port is rightly closed in part.
    const closed = stillDenied.filter(({ partly }) => !partly);
    // The replicas did reach the edited site, but their allowlists have denied it since.
    const unexplained = closed.filter(({ from, to }) => !(from.name === "replica" && to.name === editedSite));
    const broken = [...denied, ...unexplained].filter(({ protocol }) => protocol !== "icmp");
    if (broken.length > 0) throw new Error(`the suggested policies would refuse ${JSON.stringify(broken)}`);
  }
}

function dockerRun(host: Host, flags: string, script: string): Promise<string> {
  return host.machine.ok("docker", "run", "--network=weave", ...flags.split(" "), "busybox", "sh", "-ec", script);
}
