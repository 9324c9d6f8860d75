/**
 * Weave, Tailscale and Nebula on the three hosts of a lab, for `--server-off` and `--paths`. The server runs Tailscale's
 * control server and relay, or Nebula's lighthouse, relay and DNS.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { run, runInBackground } from "../../host/run.ts";
import { entryInto, labRun } from "../../weave-cli/lab/exec.ts";
import { labStart } from "../../weave-cli/lab/power.ts";
import { hostNamed, hostsOf, type Lab, labDirectory } from "../../weave-cli/lab/state.ts";
import { attachContainers, awaitConnections, startHosts } from "../../weave-cli/lab/up.ts";
import { builtBy } from "./programs.ts";
import { confined } from "./tailscale.ts";

export const [server, home, office] = ["h1", "h2", "h3"] as const;

/** A network that runs on the three hosts of a lab. */
export interface Running {
  /** Starts the host's programs after a power cut. */
  boot(host: string): Promise<void>;
  /** The member of the lab that sends this host's traffic, and the address at which the network has the other home. */
  ends(from: string): Promise<{ readonly member: string; readonly address: string }>;
  /** Starts a container or a node with this name in the office. */
  add(name: string): Promise<void>;
  /** Whether the network's DNS answers at home. */
  resolves(name: string): Promise<boolean>;
}

export interface Network {
  readonly name: string;
  /** The `weave` that the lab's hosts run, when it is not this clone's. */
  readonly launcher?: string;
  start(lab: Lab): Promise<Running>;
}

const otherHome = (host: string) => (host === home ? office : home);

/** Runs programs in the members of a lab. */
export function inside(lab: Lab) {
  const request = (member: string, [command = "", ...args]: readonly string[]) => ({
    lab: lab.name,
    member,
    command,
    args,
  });
  const exec = (member: string, ...words: string[]) => labRun(request(member, words), { timeoutMs: 90_000 });
  return {
    exec,
    /** It ends with its host. */
    start: async (member: string, ...words: string[]) => {
      const { args, environment } = await entryInto(request(member, words));
      await runInBackground("nsenter", args, { environment, logFile: join(labDirectory(lab.name), `${member}.log`) });
    },
    pings: async (member: string, address: string) => (await exec(member, "ping", "-c1", "-W1", address)).status === 0,
    /** Empty without an answer. */
    lookUp: async (member: string, nameServer: string, name: string) =>
      /^[\d.]+$/m.exec(
        (await exec(member, "dig", "+short", "+time=1", "+tries=1", `@${nameServer}`, name)).stdout,
      )?.[0] ?? "",
  };
}

export const weave: Network = {
  name: "weave",
  async start(lab) {
    const { exec, lookUp } = inside(lab);
    // The routers of several labs start at once, perhaps on a busy machine.
    const deadline = performance.now() + 300_000;
    await startHosts(lab, hostsOf(lab), 300_000);
    await awaitConnections(lab, deadline);
    for (const host of hostsOf(lab)) await attachContainers(host);
    const addressOf = (host: string, name: string) => lookUp(`${host}c1`, linkLocalAddress, name);
    return {
      boot: (host) => labStart(lab.name, host),
      ends: async (from) => ({ member: `${from}c1`, address: await addressOf(from, `${otherHome(from)}c1`) }),
      add: async (name) => {
        const script = 'unshare --net sleep 3600 >/dev/null 2>&1 & sleep 0.2; weave attach --name "$0" /proc/$!/ns/net';
        await exec(office, "sh", "-c", script, name);
      },
      resolves: async (name) => (await addressOf(home, name)) !== "",
    };
  },
};

export const tailscale: Network = {
  name: "tailscale",
  async start(lab) {
    const programs = await builtBy("tailscale.sh");
    const { exec, start, lookUp } = inside(lab);
    const { address } = hostNamed(lab, server);
    // Each host of a lab has this folder for itself, and keeps it over a power cut.
    const disk = "/var/lib/weave";
    const own = (node: string) => join(disk, node);
    const command = (node: string) => [`${programs}/tailscale`, `--socket=${own(node)}.sock`];
    const daemon = async (host: string, node: string, ...flags: string[]) => {
      const files = [`--socket=${own(node)}.sock`, `--statedir=${own(node)}`, "--no-logs-no-support"];
      const environment = ["env", `TS_LOGS_DIR=${disk}`, "NO_PROXY=*"];
      await start(host, ...environment, "unshare", ...confined, `${programs}/tailscaled`, ...files, ...flags);
      const script = 'until "$@" version --daemon; do sleep 0.1; done';
      await exec(host, "sh", "-c", script, "sh", ...command(node));
    };
    const up = (node: string) => [
      ...command(node),
      "up",
      `--login-server=http://${address}:9911`,
      `--hostname=${node}`,
    ];
    const boot = (host: string) => daemon(host, host, "--port=41641");
    await start(server, `${programs}/tailscale-control`, address);
    const addresses = new Map<string, string>();
    for (const host of [home, office]) {
      await boot(host);
      await exec(host, ...up(host), "--accept-dns=false", "--netfilter-mode=off", "--timeout=60s");
      addresses.set(host, (await exec(host, ...command(host), "ip", "-4")).stdout.trim());
    }
    return {
      boot,
      ends: async (from) => ({ member: from, address: addresses.get(otherHome(from)) ?? "" }),
      // A sidecar, as Tailscale's guide for Docker has it.
      add: async (name) => {
        await daemon(office, name, "--tun=userspace-networking");
        await start(office, ...up(name), "--accept-dns=false");
      },
      resolves: async (name) => (await lookUp(home, "100.100.100.100", `${name}.bench.ts.net`)) !== "",
    };
  },
};

/** By default Nebula looks for a better path only after 1,000 packets, and asks its lighthouse again after 5,000. */
export const eagerNebula = {
  counters: { try_promote: 5, requery_every_packets: 10 },
  timers: { requery_wait_duration: "5s" },
} as const;

/** Nebula with a relay and hole punching. `settings` are further sections of each node's configuration. */
export const nebulaWith = (name: string, settings: object): Network => ({
  name,
  async start(lab) {
    const programs = await builtBy("nebula.sh");
    const { start, lookUp } = inside(lab);
    const directory = join(labDirectory(lab.name), "nebula");
    mkdirSync(directory);
    const certify = (node: string, ...words: string[]) =>
      run(`${programs}/nebula-cert`, [
        ...words,
        "-name",
        node,
        "-out-crt",
        `${directory}/${node}.crt`,
        "-out-key",
        `${directory}/${node}.key`,
      ]);
    const nodes: string[] = [];
    const addressOf = (node: string) => `10.203.0.${nodes.indexOf(node) + 1}`;
    const boot = (host: string, node = host) =>
      start(host, `${programs}/nebula`, "-config", `${directory}/${node}.json`);
    const add = async (host: string, node: string) => {
      nodes.push(node);
      const authority = ["-ca-crt", `${directory}/ca.crt`, "-ca-key", `${directory}/ca.key`];
      await certify(node, "sign", ...authority, "-networks", `${addressOf(node)}/24`);
      const lighthouse = addressOf(server);
      const role =
        node === server
          ? {
              lighthouse: { am_lighthouse: true, serve_dns: true, dns: { host: "0.0.0.0", port: 53 } },
              relay: { am_relay: true },
            }
          : {
              static_host_map: { [lighthouse]: [`${hostNamed(lab, server).address}:4242`] },
              lighthouse: { hosts: [lighthouse] },
              relay: { relays: [lighthouse] },
            };
      const anyHost = { port: "any", proto: "any", host: "any" };
      const configuration = {
        pki: { ca: `${directory}/ca.crt`, cert: `${directory}/${node}.crt`, key: `${directory}/${node}.key` },
        ...role,
        listen: { host: "0.0.0.0", port: node === host ? 4242 : 0 },
        punchy: { punch: true, respond: true },
        ...settings,
        tun: { disabled: node !== host },
        firewall: { outbound: [anyHost], inbound: [anyHost] },
      };
      writeFileSync(`${directory}/${node}.json`, JSON.stringify(configuration));
      await boot(host, node);
    };
    await certify("ca", "ca");
    for (const host of [server, home, office]) await add(host, host);
    return {
      boot,
      ends: async (from) => ({ member: from, address: addressOf(otherHome(from)) }),
      add: (name) => add(office, name),
      resolves: async (name) => (await lookUp(home, addressOf(server), name)) !== "",
    };
  },
});
