/** The network between the hosts of a long run: a switch in a namespace, which also has a DNS server and a web site. */
import { spawn } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "../../host/run.ts";

/** The hosts' default gateway and DNS server. */
export const gateway = "198.18.255.254";
/** The address of all names below example.org and example.net. Visitors of published ports come from it too. */
export const siteAddress = "203.0.113.80";

export class Underlay {
  readonly #name: string;

  /** `name` is the name of the network namespace. */
  constructor(name: string) {
    this.#name = name;
  }

  /** The servers need no clean-up, because they end with the PID namespace of `./test/long-run`. */
  async build(directory: string): Promise<void> {
    await run("ip", ["netns", "add", this.#name]);
    await this.shell(`ip link set lo up; ip link add switch address 02:00:00:01:00:00 up type bridge
      ip address add ${gateway}/16 dev switch; ip address add ${siteAddress}/32 dev switch`);
    const pages = join(directory, "site");
    mkdirSync(pages);
    writeFileSync(join(pages, "index.html"), "site\n");
    const names = `--address=/example.org/example.net/${siteAddress} --local=/#/`;
    for (const server of [
      `dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts ${names}`,
      `busybox httpd -f -h ${pages}`,
    ])
      spawn("nsenter", [`--net=/run/netns/${this.#name}`, ...server.split(" ")], { stdio: "ignore" });
  }

  /** Drops all UDP between the switch ports of two hosts. Returns the function that lets it pass again. */
  async blockUdp(first: string, second: string): Promise<() => Promise<unknown>> {
    const ports = `{ ${first}, ${second} }`;
    const rule = `iifname ${ports} oifname ${ports} meta l4proto udp drop`;
    await this.shell(`nft 'table bridge fault { chain block { type filter hook forward priority 0; ${rule}; }; }'`);
    return () => this.shell("nft delete table bridge fault");
  }

  /** Runs a script in the switch's namespace, and returns its output. */
  async shell(script: string): Promise<string> {
    return (await run("sh", ["-ec", script], { netns: `/run/netns/${this.#name}`, timeoutMs: 120_000 })).stdout;
  }
}
