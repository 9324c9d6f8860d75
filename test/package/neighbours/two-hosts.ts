/**
 * A mesh of two computers with the package and Docker: the public `vps`, and `home` behind a NAT. ufw is off. Each runs the
 * containers `web-HOST`, `friend` and `stranger`, and a policy admits only friends to the web servers. `crawler` on `home` reaches the
 * internet through `vps`. The strangers and the crawler send all the time, so a short gap in a protection leaves a trace.
 */
import { expect, vi } from "vitest";
import type { DoctorView } from "../../../weave-cli/doctor/doctor.ts";
import { repository } from "../first-day/internet.ts";
import { World } from "../first-day/world.ts";

export const bothHosts = ["vps", "home"] as const;
export type Host = (typeof bothHosts)[number];

const otherThan = (host: Host): Host => (host === "vps" ? "home" : "vps");

/** A web server on the internet. It counts and drops the packets that do not come from the interface of `vps`. */
export const witness = "198.51.100.80";
const witnessRules = `table ip witness {
  counter leaked {}
  chain input {
    type filter hook input priority 0
    ip daddr ${witness} ether saddr 02:00:00:00:00:10 accept
    ip daddr ${witness} counter name leaked drop
  }
}`;

const policy = JSON.stringify({
  apiVersion: "networking.k8s.io/v1",
  kind: "NetworkPolicy",
  metadata: { name: "web", namespace: "shop" },
  spec: {
    podSelector: { matchLabels: { app: "web" } },
    ingress: [{ from: [{ podSelector: { matchLabels: { app: "friend" } } }] }],
  },
});

const container = (app: string, name = app) =>
  `docker run -d --restart always --stop-timeout 0 --network weave --name ${name} -l weave.namespace=shop -l app=${app}`;
const pinging = (target: string) => `busybox sh -c 'while :; do ping -4 -i 0.05 -w 5 ${target}; sleep 0.1; done'`;

export class TwoHosts {
  readonly world = new World();

  /** Call `world.end` also if this fails. */
  async build(): Promise<void> {
    await this.world.build(bothHosts);
    await this.world.internet.shell("internet", `ip address add ${witness} dev lo; nft '${witnessRules}'`);
    await this.onEach(bothHosts, `ufw disable; curl -fsSL ${repository}/releases/latest/download/install.sh | sh`);
    await this.createMesh();
  }

  /** Runs a script as root, and returns its output. @throws if one of its commands fails */
  on(host: Host, script: string): Promise<string> {
    return this.world.computer(host).ok(`set -e; ${script}`);
  }

  async onEach(hosts: readonly Host[], script: string): Promise<void> {
    await Promise.all(hosts.map((host) => this.on(host, script)));
  }

  /** Repeats the script until it succeeds and its output matches. */
  eventually(host: Host, script: string) {
    return expect.poll(() => this.on(host, script), { timeout: 90_000, interval: 1_000 });
  }

  /** Waits until doctor reports this problem, and runs its remedy without the remark in brackets. */
  async cure(host: Host, problem: RegExp): Promise<void> {
    const remedy = await vi.waitFor(
      async () => {
        const { findings } = JSON.parse(await this.on(host, "weave doctor --json || :")) as DoctorView;
        return findings.find(({ what }) => problem.test(what))?.next ?? expect.fail(JSON.stringify(findings));
      },
      { timeout: 90_000 },
    );
    await this.on(host, remedy.replace(/ \(.*/, ""));
    await this.eventually(host, "weave doctor").toContain("no problems found");
  }

  async createMesh(): Promise<void> {
    await this.on("vps", "weave launch --ipv6; rm /var/lib/weave/recovery-phrase; weave route add default");
    await this.on("vps", `echo '${policy}' >web.json; weave apply -f web.json`);
    await this.on("home", `${/weave join \S+/.exec(await this.on("vps", "weave invite"))?.[0]} --ipv6`);
    await Promise.all(bothHosts.map((host) => this.#startContainers(host)));
    await this.on("home", `${container("crawler")} -l weave.route=default --dns 169.254.67.83 ${pinging(witness)}`);
  }

  async #startContainers(host: Host): Promise<void> {
    await this.on(host, `${container("web", `web-${host}`)} nginx; ${container("friend")} busybox sleep 1d`);
    await this.on(host, `${container("stranger")} ${pinging(`web-${otherThan(host)}`)}`);
  }

  async removeMesh(): Promise<void> {
    for (const host of bothHosts.toReversed())
      await this.on(host, "docker ps -aq | xargs -r docker rm -f; weave reset --force");
  }

  /** Waits until all allowed traffic passes. Fails if forbidden traffic has passed at any time. */
  async expectWorking(): Promise<void> {
    await Promise.all(bothHosts.map((host) => this.#expectPolicy(host)));
    await this.eventually("home", `docker exec crawler timeout 3 wget -qO- ${witness}/printer/`).toContain("ready");
    await this.expectNoLeak();
  }

  async expectNoLeak(): Promise<void> {
    const leaked = await this.world.internet.shell("internet", "nft reset counter ip witness leaked");
    expect(leaked, "packets that left beside the route").toContain("packets 0 ");
  }

  async #expectPolicy(host: Host): Promise<void> {
    const web = `web-${otherThan(host)}`;
    const visit = `ping -4 -c1 -W2 ${web} && ping -6 -c1 -W2 ${web} && wget -qO- ${web}`;
    await this.eventually(host, `docker exec friend timeout 8 sh -c '${visit}'`).toContain("nginx");
    await this.eventually(host, `docker exec stranger ping -6 -c1 -W1 ${web} || :`).toContain("100% packet loss");
    await this.eventually(host, "docker logs stranger").toContain(`PING ${web}`);
    const answers = await this.on(host, "docker logs stranger | grep -c 'bytes from' || :");
    expect(Number(answers), `answers to the stranger on ${host}`).toBe(0);
  }
}
