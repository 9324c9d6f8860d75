/** Real VPNs between the hosts of a bare lab. The public host h1 runs Tailscale's servers, or is WireGuard's hub. */
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { run } from "../../../../host/run.ts";
import { publicSubnets } from "../../../../weave-cli/lab/state.ts";
import type { ContainerLab } from "../container-lab.ts";
import { type LabProgram, until } from "../mesh-lab.ts";
import { giveOwnRun } from "../runtimes/docker-host.ts";
import { unpacked } from "../unpacked.ts";

/** The public address of h1, in a lab with layouts. */
const server = `${publicSubnets.first}.1`;

/** Lets tailscaled manage the lab host's resolv.conf, and keeps it from the machine's /etc and D-Bus. */
const confinement = `own=$1; shift
mkdir -p "$own/upper" "$own/work"; touch "$own/resolv.conf"
mount --bind /etc/resolv.conf "$own/resolv.conf"
mount -t tmpfs none /run
mount -t overlay overlay -o "lowerdir=/etc,upperdir=$own/upper,workdir=$own/work" /etc
rm -f /etc/resolv.conf; touch /etc/resolv.conf; mount --bind "$own/resolv.conf" /etc/resolv.conf
NO_PROXY='*' TS_LOGS_DIR=$own exec "$@" >>"$own/log" 2>&1`;

/** Starts Tailscale's test control server and a DERP relay on h1. The tailnet's MagicDNS domain is bench.ts.net. */
export async function startTailnet(lab: ContainerLab) {
  const builder = fileURLToPath(new URL("../../../bench/tailscale.sh", import.meta.url));
  const programs = (await run("sh", [builder])).stdout.trim();
  const daemons = new Map<string, LabProgram>();
  const directoryOf = (host: string) => join(lab.directory, `${host}-tailscale`);
  const socketOf = (host: string) => `--socket=${directoryOf(host)}.sock`;
  const tailscale = (host: string, words: string) => lab.sh(host, `${programs}/tailscale ${socketOf(host)} ${words}`);
  lab.start("h1", `${programs}/tailscale-control`, server);

  return {
    /** Runs the command `tailscale`. */
    tailscale,
    /** Starts tailscaled with its default firewall rules and DNS, and waits until it is logged in. */
    async start(host: string): Promise<void> {
      const own = directoryOf(host);
      const daemon = [`${programs}/tailscaled`, socketOf(host), `--statedir=${own}`, "--port=41641"];
      daemons.set(host, lab.start(host, "unshare", "--mount", "sh", "-ec", confinement, "sh", own, ...daemon));
      const answers = () => tailscale(host, "status --json").then(Boolean, () => false);
      await until(answers, { what: `tailscaled of ${host}`, everyMs: 250 });
      await tailscale(host, `up --login-server=http://${server}:9911 --timeout=90s`);
    },
    stop: async (host: string) => daemons.get(host)?.stop(),
  };
}

export interface WireGuardOptions {
  /** The VPN's network. Host number N gets the address that ends in N, such as 10.8.0.2 in `10.8.0.0/24`. */
  readonly network: string;
  readonly mtu: number;
}

/** Connects the hosts to the hub h1 with wg-quick. The hub forwards nothing but weave's port. */
export async function startWireGuard(lab: ContainerLab, hosts: readonly string[], { network, mtu }: WireGuardOptions) {
  const tools = `export PATH=${unpacked}/usr/bin:$PATH WG_QUICK_USERSPACE_IMPLEMENTATION=wireguard-go; cd ${lab.directory}`;
  const sh = (host: string, script: string) => lab.sh(host, `${tools}; ${script}`);
  const addressOf = (host: string) => network.replace(/0?\/\d+$/, host.slice(1));
  const peer = (host: string, ...lines: string[]) => ["[Peer]", `PublicKey = $(wg pubkey <${host}.key)`, ...lines];
  const wgQuick = (host: string, verb: "up" | "down") => sh(host, `wg-quick ${verb} ./${host}/wg0.conf`);

  const all = ["h1", ...hosts];
  await sh("h1", `umask 077; for host in ${all.join(" ")}; do wg genkey >$host.key; done`);
  for (const host of all) {
    const peers =
      host === "h1"
        ? hosts.flatMap((spoke) => peer(spoke, `AllowedIPs = ${addressOf(spoke)}`))
        : peer("h1", `AllowedIPs = ${network}`, `Endpoint = ${server}:51820`, "PersistentKeepalive = 25");
    const own = [`Address = ${addressOf(host)}/${network.split("/")[1]}`, `MTU = ${mtu}`, "ListenPort = 51820"];
    const lines = ["[Interface]", `PrivateKey = $(cat ${host}.key)`, ...own, ...peers];
    // wireguard-go has its control socket in /run.
    await giveOwnRun(lab, host, lab.directory);
    await sh(host, `umask 077; cat >${host}/wg0.conf <<END\n${lines.join("\n")}\nEND`);
    await wgQuick(host, "up");
  }
  await lab.sh(
    "h1",
    `sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
    nft 'table inet hub { chain forward { type filter hook forward priority 0
      iifname != wg0 accept; ct state established accept; meta l4proto { tcp, udp } th dport 6783 accept; drop; }; }'`,
  );
  return { addressOf, wgQuick };
}
