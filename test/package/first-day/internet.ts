/**
 * A small internet in network namespaces: a switch with a name server and a download server, three sites behind NATs, and a cloud.
 * The office has a printer. No packet leaves these namespaces.
 *
 *     203.0.113.1  servers        203.0.113.21  NAT of home   - 192.168.1.0/24
 *     203.0.113.10 vps            203.0.113.22  NAT of office - 192.168.5.0/24, printer at .50
 *                                 203.0.113.23  NAT of cafe   - 192.168.1.0/24
 *                                 203.0.113.60 and .61  1:1 NAT of cloud - 172.31.0.10 and .11
 */
import { type ChildProcess, spawn } from "node:child_process";
import { run } from "../../../host/run.ts";

/** The first three bytes of each site's addresses. Its router has the address 1. */
export const subnets = {
  internet: "203.0.113",
  home: "192.168.1",
  office: "192.168.5",
  cafe: "192.168.1",
  cloud: "172.31.0",
} as const;
export type Site = keyof typeof subnets;

export const nameServer = "203.0.113.1";
export const repository = "http://downloads.example.net";

/** A home router: it keeps ports where it can, and admits only answers. */
const natRules = `table ip nat {
  chain outbound { type nat hook postrouting priority 100; oifname eth0 masquerade; }
  chain own { type filter hook input priority 0; iifname eth0 drop; }
  chain passing { type filter hook forward priority 0; iifname eth0 ct state != { established, related } drop; }
}`;

/** A cloud's gateway: each server has a public address, which it does not see on its interface. */
const cloudRules = `table ip nat {
  chain inbound { type nat hook prerouting priority -100; dnat to ip daddr map { 203.0.113.60 : 172.31.0.10, 203.0.113.61 : 172.31.0.11 }; }
  chain outbound { type nat hook postrouting priority 100; ct original ip daddr != 172.31.0.0/24 snat to ip saddr map { 172.31.0.10 : 203.0.113.60, 172.31.0.11 : 203.0.113.61 }; }
}`;

export class Internet {
  readonly #prefix: string;
  readonly #namespaces: string[] = [];
  readonly #servers: ChildProcess[] = [];

  /** `prefix` begins the names of its namespaces. */
  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  /** Serves the folder `packages` at `repository`, and its subfolder `printer` on the printer. Call `end` also if this fails. */
  async build(packages: string): Promise<void> {
    await this.#addSwitch("internet");
    for (const [at, site] of (["home", "office", "cafe"] as const).entries()) {
      await this.#addSwitch(site);
      await this.#addUplink(site, "internet", 21 + at);
      await this.shell(site, `sysctl -qw net.ipv4.ip_forward=1; nft '${natRules}'`);
    }
    await this.#addSwitch("cloud");
    await this.#addUplink("cloud", "internet", 60);
    await this.shell("cloud", "ip address add 203.0.113.61/24 dev eth0");
    await this.shell("cloud", `sysctl -qw net.ipv4.ip_forward=1; nft '${cloudRules}'`);
    await this.#addNamespace("printer");
    await this.#addUplink("printer", "office", 50);
    const names = `--host-record=downloads.example.net,${nameServer} --host-record=www.example.com,vps.example.com,mesh.example.com,203.0.113.10 --local=/#/`;
    this.serve("internet", `dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts ${names}`);
    this.serve("internet", `busybox httpd -f -h ${packages}`);
    this.serve("printer", `busybox httpd -f -p 631 -h ${packages}/printer`);
  }

  /** Connects `device` of the namespace `netns` to a site's switch. The same `number` gets the same port and MAC. */
  async plugIn(netns: string, site: Site, number: number, device = "eth0"): Promise<void> {
    const far = `name ${device} address 02:00:00:00:00:${number} netns ${netns}`;
    await this.shell(site, `ip link add port${number} up master switch type veth peer ${far}`);
  }

  async unplug(site: Site, number: number): Promise<void> {
    await this.shell(site, `ip link delete port${number}`);
  }

  /** Runs a script on a site's router or on the printer, and returns its output. */
  async shell(place: Site | "printer", script: string): Promise<string> {
    return (await run("sh", ["-ec", script], { netns: `/run/netns/${this.netnsOf(place)}`, timeoutMs: 60_000 })).stdout;
  }

  netnsOf(place: Site | "printer"): string {
    return `${this.#prefix}-net-${place}`;
  }

  async end(): Promise<void> {
    for (const server of this.#servers.splice(0)) server.kill("SIGKILL");
    for (const name of this.#namespaces.splice(0)) await run("ip", ["netns", "delete", name]);
  }

  async #addNamespace(place: Site | "printer"): Promise<void> {
    await run("ip", ["netns", "add", this.netnsOf(place)]);
    this.#namespaces.push(this.netnsOf(place));
    await this.shell(place, "ip link set lo up");
  }

  async #addSwitch(site: Site): Promise<void> {
    await this.#addNamespace(site);
    await this.shell(site, "ip link add switch address 02:00:00:00:00:01 up type bridge");
    await this.shell(site, `ip address add ${subnets[site]}.1/24 dev switch`);
  }

  async #addUplink(place: Site | "printer", to: Site, number: number): Promise<void> {
    await this.plugIn(this.netnsOf(place), to, number);
    await this.shell(place, `ip address add ${subnets[to]}.${number}/24 dev eth0; ip link set eth0 up`);
    await this.shell(place, `ip route add default via ${subnets[to]}.1`);
  }

  /** Runs a program there until the end. */
  serve(place: Site | "printer", command: string): void {
    const words = [`--net=/run/netns/${this.netnsOf(place)}`, ...command.split(" ")];
    this.#servers.push(spawn("nsenter", words, { stdio: "ignore" }));
  }
}
