/** Rows that show what each part of our kernel path costs, and the steering by eBPF (decision 0056). */

import { setTimeout as sleep } from "node:timers/promises";
import { listFastPathEntries } from "../../datapath/kernel/fast-path-entries.ts";
import { guardTable, hostPortsTable, steeringTable } from "../../datapath/kernel/fast-path-rules.ts";
import { defaultNetwork, tapOf, vxlanDevicesOf } from "../../host/network-devices.ts";
import type { Table } from "../../host/nftables/transaction.ts";
import { run } from "../../host/run.ts";
import { portTable, spoofTable } from "../../host/spoof-rules.ts";
import { kernelVxlan } from "./kernel.ts";
import { compiled, pathOf, reasonOf } from "./programs.ts";
import type { Row } from "./row.ts";
import { ours } from "./sleeve.ts";

/** `row`, with a change on each host after its start. */
function changed(row: Row, change: (host: string) => Promise<unknown>): Row {
  return {
    name: row.name,
    what: row.what,
    missing: () => row.missing(),
    async start(ground) {
      const way = await row.start(ground);
      for (const { host } of ground.places) await change(host);
      return way;
    },
  };
}

/** The router would restore deleted rules. A dormant table keeps its rules, but no packet passes them. */
async function suspend(host: string, ...tables: readonly Table[]): Promise<void> {
  for (const { family, name } of tables)
    await run("nft", [`add table ${family} ${name} { flags dormant; }`], { netns: host });
}

const steeringProgram = () =>
  compiled("steering.bpf.c", ["clang", "libbpf-dev"], "clang", ["-target", "bpf", "-g", "-c", ...multiarchHeaders]);
const steeringLoader = () => compiled("steering-loader.c", ["gcc", "libbpf-dev"], "gcc", ["-lbpf"]);
const multiarchHeaders = ["x86_64", "aarch64"].map((machine) => `-I/usr/include/${machine}-linux-gnu`);

async function steerByEbpf(host: string): Promise<void> {
  const [mac, peer] = await steeredMac(host);
  const devices = [tapOf(defaultNetwork), vxlanDevicesOf(defaultNetwork).ipv4];
  const words = [pathOf(await steeringProgram()), ...devices, mac, String(peer)];
  await run(pathOf(await steeringLoader()), words, { netns: host });
  await suspend(host, steeringTable);
}

/** The other host's container, and the mark of that host. */
async function steeredMac(host: string): Promise<readonly [string, number]> {
  for (const deadline = performance.now() + 30_000; performance.now() < deadline; await sleep(200)) {
    const [first] = (await listFastPathEntries(host)).steered;
    if (first !== undefined) return first;
  }
  throw new Error(`no MAC takes the fast path in ${host}`);
}

const withoutBridgeNetfilter = (host: string) =>
  run("sysctl", ["-e", "-q", "-w", "net.bridge.bridge-nf-call-iptables=0"], { netns: host });

const uncounted = (name: string, what: string, ...words: readonly string[]) =>
  ours({ name, what, path: "fast", words: ["--fast-path=auto", "--flows=off", ...words] });

export const kernelPathRows: readonly Row[] = [
  uncounted("no-flows", "fast-path without counting flows"),
  {
    ...changed(uncounted("ebpf", "no-flows, with the steering in tc eBPF"), steerByEbpf),
    missing: async () => reasonOf([await steeringProgram(), await steeringLoader()]),
  },
  uncounted("no-dns", "no-flows without the routing rule for DNS", "--no-dns"),
  changed(uncounted("no-spoof-rules", "no-dns without anti-spoofing", "--no-dns"), (host) =>
    suspend(host, spoofTable, portTable),
  ),
  changed(uncounted("steering-only", "no-spoof-rules without the guards of the hosts' ports", "--no-dns"), (host) =>
    suspend(host, spoofTable, portTable, guardTable, hostPortsTable),
  ),
  changed(uncounted("no-brnf", "no-flows without br_netfilter"), withoutBridgeNetfilter),
  changed({ ...kernelVxlan, name: "vxlan-no-brnf", what: "vxlan without br_netfilter" }, withoutBridgeNetfilter),
];
