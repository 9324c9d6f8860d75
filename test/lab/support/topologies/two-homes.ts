/** Two hosts behind home routers, and no public host. No router runs at first. The benchmark uses it too, so it has no vitest. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { run } from "../../../../host/run.ts";
import { buildLab } from "../../../../weave-cli/lab/build.ts";
import { labDown } from "../../../../weave-cli/lab/down.ts";
import { labRun, withMeshDns } from "../../../../weave-cli/lab/exec.ts";
import { hostNamed } from "../../../../weave-cli/lab/state.ts";
import { attachContainers } from "../../../../weave-cli/lab/up.ts";
import { unpacked } from "../unpacked.ts";

export type MappingProtocol = "PCP" | "NAT-PMP" | "UPnP";
export type TwoHomes = Awaited<ReturnType<typeof twoHomes>>;

/** miniupnpd has one switch for PCP and NAT-PMP, so a rule drops the other one by its version. */
export const miniupnpdRules = (protocol: MappingProtocol) => `table inet upnp; delete table inet upnp; table inet upnp {
  chain passing {}; chain inbound {}; chain outbound {}
  chain pre { type nat hook prerouting priority -110; jump inbound; }
  chain post { type nat hook postrouting priority 90; jump outbound; }
  chain own { type filter hook input priority -10; udp dport 5351 @th,64,8 ${protocol === "PCP" ? 0 : 2} drop; }
}`;

export const miniupnpdSettings = (protocol: MappingProtocol, inside = "lan") => `ext_ifname=eth0
listening_ip=${inside}
enable_natpmp=${protocol === "UPnP" ? "no" : "yes"}
enable_upnp=${protocol === "UPnP" ? "yes" : "no"}
secure_mode=yes
uuid=3d3cec3a-8cf0-11e0-98ee-001a6bd2d07b
upnp_table_name=upnp
upnp_nat_table_name=upnp
upnp_forward_chain=passing
upnp_nat_chain=inbound
upnp_nat_postrouting_chain=outbound`;

/** The homes are at 11.0.0.1 and 11.0.0.2 inside the lab, because miniupnpd refuses private addresses and those for documentation. */
export async function twoHomes(name: string) {
  const nats = { h1: "port-restricted", h2: "symmetric" } as const;
  // A lab needs a host without a NAT. This one, h3, runs nothing and cannot reach the homes.
  const lab = await buildLab({ name, hosts: 3, containers: 1, topology: "full", encrypt: true, nats });
  const daemons = new Map<string, ChildProcess>();
  const inGateway = (host: string) => ["netns", "exec", hostNamed(lab, host).edgeNetns];
  const onGateway = async (host: string, script: string) =>
    (await run("ip", [...inGateway(host), "sh", "-ec", script])).stdout;
  const move = (host: string, address: string) =>
    onGateway(host, `ip -4 address flush dev eth0; ip address add ${address}/24 dev eth0`);
  const stopGateway = async (host: string) => {
    const daemon = daemons.get(host);
    if (daemon?.kill("SIGKILL")) await once(daemon, "exit");
    daemons.delete(host);
  };
  await move("h1", "11.0.0.1");
  await move("h2", "11.0.0.2");
  return {
    onGateway,
    move,
    stopGateway,
    /** Starts miniupnpd, or starts it again without its mappings. `lines` are added to its configuration. */
    async startGateway(host: string, protocol: MappingProtocol, ...lines: string[]) {
      await stopGateway(host);
      await onGateway(host, `nft '${miniupnpdRules(protocol)}'`);
      const file = join(hostNamed(lab, host).directory, "miniupnpd.conf");
      writeFileSync(file, [miniupnpdSettings(protocol), ...lines, ""].join("\n"));
      const command = [join(unpacked, "usr/sbin/miniupnpd"), "-d", "-f", file, "-P", `${file}.pid`];
      const daemon = spawn("ip", [...inGateway(host), ...command], { stdio: "ignore" });
      daemons.set(host, daemon);
      while (!/:(5351|1900) /.test(await onGateway(host, "ss -uln"))) {
        if (daemon.exitCode !== null) throw new Error(`miniupnpd ended with status ${daemon.exitCode}`);
        await sleep(50);
      }
    },
    /** Runs a script in a host or container, and returns all its output. @throws if it fails */
    async sh(member: string, script: string) {
      const request = await withMeshDns({ lab: name, member, command: "sh", args: ["-ec", script] });
      const { status, stdout, stderr } = await labRun(request, { timeoutMs: 110_000 });
      if (status !== 0) throw new Error(`${member}: ${script}: ${stdout}${stderr}`);
      return stdout + stderr;
    },
    attach: (host: string) => attachContainers(hostNamed(lab, host)),
    async down() {
      for (const host of daemons.keys()) await stopGateway(host);
      await labDown(name);
    },
  };
}
