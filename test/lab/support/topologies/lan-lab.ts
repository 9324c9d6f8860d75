/**
 * LANs for the hosts of a lab: a switch, devices, and cables to hosts. Each host's cable ends at a small switch of its own, so the LAN's
 * switch does not see the link fail when the host dies, and keeps sending there until it learns better.
 */
import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import { afterAll } from "vitest";
import type { LanPortView } from "../../../../api/lan.ts";
import { deleteLink } from "../../../../host/netlink/link.ts";
import { netnsOfName } from "../../../../host/netns.ts";
import { type ScratchNamespace, scratchNamespace } from "../../../../host/testing/scratch-namespace.ts";
import { processesOf } from "../../../../weave-cli/lab/host-process.ts";
import { ipBatch } from "../../../../weave-cli/lab/ip-batch.ts";
import { hostNamed, readLab } from "../../../../weave-cli/lab/state.ts";
import { clearNamespaces } from "../../../../weave-cli/lab/virtual-host.ts";
import { type LabProgram, type MeshLab, programOf, until } from "../mesh-lab.ts";

const framesProgram = fileURLToPath(new URL("lan-frames.py", import.meta.url));

export interface Device extends ScratchNamespace {
  readonly mac: string;
  readonly address: string;
  start(...command: string[]): LabProgram;
  /** Starts lan-frames.py with these words. */
  frames(...words: string[]): Promise<LabProgram>;
  /** Whether one ping is answered within a second. */
  pings(address: string, ...flags: string[]): Promise<boolean>;
}

/** To be called at the top of a test file, after `meshLab`. LANs have short names, such as `a`. */
export function lanLab(lab: MeshLab) {
  const namespaces: ScratchNamespace[] = [];
  const lans = new Set<string>();
  let switches: ScratchNamespace | undefined;
  let made = 0;
  afterAll(() =>
    clearNamespaces(
      namespaces.map(({ name }) => name),
      [],
    ),
  );

  const namespace = async (label: string) => {
    const one = await scratchNamespace(label);
    namespaces.push(one);
    return one;
  };
  const inSwitches = async (lines: readonly string[]) => {
    if (switches === undefined) {
      switches = await namespace("switches");
      await switches.run("sysctl", "-w", "net.ipv6.conf.default.disable_ipv6=1");
    }
    await ipBatch(lines, switches.path);
  };
  const newSwitch = (name: string) => [`link add name ${name} up type bridge mcast_snooping 0`];
  const switchOf = async (lan: string) => {
    if (!lans.has(lan)) await inSwitches(newSwitch(`lan-${lan}`));
    lans.add(lan);
    return `lan-${lan}`;
  };
  const cable = (name: string, from: string, to: string) => [
    `link add name ${name} up master ${from} type veth peer name ${name}x`,
    `link set dev ${name}x up master ${to}`,
  ];
  const ports = (host: string) => lab.client(host).call("GET /v1/lan-ports");

  return {
    /** Gives the host the interface `port`, which is down. The other end is `HOST-PORT`, in the namespace of the switches. */
    async plug(host: string, lan: string, port = "lan0") {
      const [core, edge] = [await switchOf(lan), `edge${++made}`];
      const { netns } = hostNamed(await readLab(lab.name), host);
      // The kernel removes the namespace of a dead host only after its last connection.
      await deleteLink(`${host}-${port}`, (switches as ScratchNamespace).path);
      await inSwitches([
        ...newSwitch(edge),
        ...cable(`${edge}u`, edge, core),
        `link add name ${host}-${port} up master ${edge} type veth peer name ${port} netns ${netnsOfName(netns)}`,
      ]);
    },
    /** Connects two LANs by the cable `join`. */
    join: async (first: string, second: string) =>
      inSwitches(cable("join", await switchOf(first), await switchOf(second))),
    inSwitches,
    /** It has no IPv6, so it sends nothing by itself. */
    async device(lan: string, address: string): Promise<Device> {
      const core = await switchOf(lan);
      const own = await namespace("device");
      const mac = `00:00:5e:00:53:${(++made).toString(16).padStart(2, "0")}`;
      await inSwitches([`link add name device${made} up master ${core} type veth peer name eth0 netns ${own.path}`]);
      await own.run("sysctl", "-w", "net.ipv6.conf.eth0.disable_ipv6=1");
      await ipBatch([`link set dev eth0 address ${mac} up`, `address add ${address}/24 dev eth0`], own.path);
      const start = (...command: string[]) =>
        programOf(spawn("nsenter", [`--net=${own.path}`, "--", ...command]), command.join(" "));
      return {
        ...own,
        mac,
        address,
        start,
        async frames(...words) {
          const program = start("python3", framesProgram, ...words);
          await program.printed("ready");
          return program;
        },
        pings: async (to, ...flags) => (await own.run("ping", "-c1", "-W1", ...flags, to)).status === 0,
      };
    },
    ports,
    /** Waits until the first port of the host has this state. */
    reaches: (host: string, state: LanPortView["state"]) =>
      until(async () => (await ports(host))[0]?.state === state, { what: `the port of ${host} to be ${state}` }),
    /** Waits until one port of these hosts forwards and the others stand by. Returns the hosts, the forwarder first. */
    settled: (...hosts: string[]) =>
      until(
        async () => {
          const states = await Promise.all(hosts.map(async (host) => (await ports(host))[0]?.state));
          const having = (state: string) => hosts.filter((_, at) => states[at] === state);
          const found = [...having("forwarding").slice(0, 1), ...having("standby")];
          return found.length === hosts.length && states.includes("forwarding") && (found as [string, string]);
        },
        { what: `one of ${hosts.join(", ")} to forward` },
      ),
    async signal(host: string, kind: "router" | "datapath", signal: NodeJS.Signals) {
      for (const { pid } of await processesOf(hostNamed(await readLab(lab.name), host), kind))
        process.kill(pid, signal);
    },
  };
}

/** The frames of a stream that `watch` has printed so far, after its first `skipped` characters. */
export function arrivals(watch: LabProgram, stream: string, skipped = 0): readonly { number: number; at: number }[] {
  const lines = watch
    .stdout()
    .slice(skipped)
    .matchAll(new RegExp(`^${stream} (\\d+) (\\d+)\\n`, "gm"));
  return Array.from(lines, ([, number, at]) => ({ number: Number(number), at: Number(at) }));
}

/** Waits until frames of the stream have arrived after now. */
export async function flows(watch: LabProgram, stream: string): Promise<void> {
  const [since, skipped] = [Date.now(), watch.stdout().length];
  await until(async () => arrivals(watch, stream, skipped).filter(({ at }) => at > since).length >= 10, {
    what: `the stream ${stream} to arrive`,
  });
}
