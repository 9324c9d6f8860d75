/** `weave lab ...`: the subcommands, which call the functions of lab/. */
import { type Command, Option } from "commander";
import type { Millis } from "../../base/time.ts";
import { type CommandText, command } from "../commands/command.ts";
import { durationOption } from "../commands/duration-option.ts";
import { buildMap, linkText } from "../diagnosis/map.ts";
import { labDown } from "../lab/down.ts";
import { labExec } from "../lab/exec.ts";
import { parseHostKinds } from "../lab/host-kinds.ts";
import { layouts } from "../lab/layout.ts";
import type { LineRule } from "../lab/line.ts";
import { type LinkChoice, labCut, labHeal, labSetLine } from "../lab/link.ts";
import { labList, labShow } from "../lab/list.ts";
import { labMapLink } from "../lab/map-proxy.ts";
import { natKinds } from "../lab/nat.ts";
import { pingMatrix } from "../lab/ping-matrix.ts";
import { labKill, labStart, type Victim } from "../lab/power.ts";
import { parseDurationUs, parseMtu, parsePercentPpm, parseRateBps } from "../lab/quantity.ts";
import { labRoam } from "../lab/roam.ts";
import {
  type Family,
  families,
  type LabTopology,
  labNameDefault,
  topologies,
  type Underlay,
  underlays,
  unknownLab,
} from "../lab/state.ts";
import { labUp } from "../lab/up.ts";
import { note, type OutputOptions, print } from "../output.ts";
import { interruptible } from "./interruption.ts";
import { demonstrate } from "./lab-demo.ts";
import { labsText, labText, matrixText } from "./lab-text.ts";

interface NamedOptions extends OutputOptions {
  readonly name: string;
}

interface UpOptions extends NamedOptions {
  readonly hosts: string;
  readonly containers: string;
  readonly topology: LabTopology;
  readonly underlay: Underlay;
  readonly nat?: string;
  readonly layout?: string;
  readonly natTimeout: Millis;
  readonly open?: boolean;
  readonly flag?: readonly string[];
}

interface DemoFlags extends NamedOptions {
  readonly keep?: boolean;
  readonly map?: boolean;
}

interface LinkOptions extends NamedOptions {
  readonly oneWay?: boolean;
}

const natHelp =
  "put hosts behind NAT. KIND is full-cone, restricted, port-restricted, symmetric (random ports), symmetric-sequential, double (two port-restricted NATs), no-firewall (the home router accepts unsolicited packets) or udp-blocked (TCP only)";

const layoutHelp =
  "simulate the network setup of a cloud instance or a laptop. KIND is cloud (a private address behind 1:1 NAT), two-cards (a public and a private interface), vagrant (NAT plus a host-only network) or two-uplinks (two default routes, each behind NAT). Hosts of the same kind share a private network";

/** Adds the command `lab` and its subcommands to the program, and returns it. */
export function addLab(program: Command): Command {
  const lab = command(program, {
    usage: "lab",
    summary: "Run a mesh of virtual hosts on this machine",
    details:
      "Without a subcommand, runs a demo. The demo starts an encrypted mesh with one server and two hosts behind NAT, and connects their containers by name. It then cuts a link and powers off the server.\n\nYou do not need root to run a lab if user namespaces are enabled. Each user sees only their own labs, so if you start a lab with sudo, use sudo for all other commands on that lab too.",
    examples: [
      ["lab", "run the demo"],
      ["lab --map", "run the demo, then view the mesh in a browser"],
      ["lab up --hosts 5 --topology ring", ""],
    ],
  }).enablePositionalOptions();
  lab
    .option("--keep", "keep the lab running after the demo")
    .option("--map", "keep the lab running and print a link to its map")
    .option("--name <NAME>", "name of the lab", labNameDefault)
    .action(({ name, keep = false, map = false, json = false }: DemoFlags) =>
      demonstrate({ name, keep: keep || map, map, json }),
    );
  addLife(lab);
  addRoam(lab);
  addLinks(lab);
  addExec(lab);
  return lab;
}

function addLife(lab: Command): void {
  labCommand(lab, {
    usage: "up",
    summary: "Create a lab",
    details:
      "The first host that is not behind NAT becomes the admin and invites the others. The command returns once all hosts are connected and every container has an address.",
    examples: [
      ["lab up", "three hosts with one container each"],
      ["lab up --hosts 3 --topology line", "h1 - h2 - h3: h2 relays traffic"],
      ["lab up --nat h1=port-restricted,h2=symmetric", "two home networks and a server"],
      ["lab up --layout h2=cloud,h3=cloud", "two hosts in one cloud network"],
      ["lab up --layout h2=two-uplinks", "h2 has a second uplink"],
    ],
  })
    .option("--hosts <COUNT>", "number of hosts, named h1, h2 and so on", "3")
    .option("--containers <COUNT>", "number of containers per host, named h1c1, h1c2 and so on", "1")
    .addOption(new Option("--topology <TOPOLOGY>", "how the hosts are linked").choices(topologies).default("full"))
    .addOption(
      new Option("--underlay <FAMILY>", "address families available between hosts").choices(underlays).default("both"),
    )
    .option("--nat <HOST=KIND,...>", natHelp)
    .option("--layout <HOST=KIND,...>", layoutHelp)
    .addOption(
      durationOption("--nat-timeout", "how long a NAT keeps an idle mapping", {
        min: "1s",
        max: "24h",
        default: "2m",
      }),
    )
    .option("--open", "launch the hosts with --open, which disables invitations and encryption")
    .option("--flag <FLAG...>", "flags to pass to weave launch, such as --flag=--mtu=1200")
    .action(async (options: UpOptions) => {
      const say = options.json ? () => {} : note;
      const request = {
        name: options.name,
        hosts: Number(options.hosts),
        containers: Number(options.containers),
        topology: options.topology,
        underlay: options.underlay,
        ...(options.nat === undefined ? {} : { nats: parseHostKinds(options.nat, natKinds, "NAT") }),
        ...(options.layout === undefined ? {} : { layouts: parseHostKinds(options.layout, layouts, "layout") }),
        natTimeoutSeconds: Math.round(options.natTimeout / 1_000),
        encrypt: options.open !== true,
        ...(options.flag === undefined ? {} : { launchFlags: options.flag }),
        onProgress: say,
      };
      const view = await interruptible(
        (signal) => labUp({ ...request, signal }),
        () => say("interrupted: removing the lab"),
      );
      if (view !== undefined) print(options, view, labText);
    });
  labCommand(lab, {
    usage: "down",
    summary: "Remove a lab",
    examples: [
      ["lab down", ""],
      ["lab down --name other", ""],
    ],
  }).action(async (options: NamedOptions) => {
    const { name } = options;
    if (!(await labDown(name))) throw unknownLab(name);
    print(options, { done: true }, () => "");
  });
  command(lab, {
    usage: "ls",
    summary: "List labs with their hosts and containers",
    examples: [["lab ls", ""]],
  }).action(async (options: { json?: boolean }) => print(options, await labList(), labsText));
  labCommand(lab, {
    usage: "ping",
    summary: "Ping between every pair of containers",
    examples: [["lab ping", ""]],
  })
    .option("--ipv6", "use IPv6; the lab must have been started with --flag=--ipv6")
    .action(async (options: NamedOptions & { ipv6?: boolean }) => {
      const results = await pingMatrix(await labShow(options.name), { ipv6: options.ipv6 ?? false });
      print(options, results, matrixText);
      if ((options.ipv6 && results.length === 0) || results.some(({ rttMs }) => rttMs === undefined))
        process.exitCode = 1;
    });
  labCommand(lab, {
    usage: "map [host]",
    summary: "Print a link to a map of the lab's mesh",
    examples: [
      ["lab map", "show the mesh as seen from h1"],
      ["lab map h2", ""],
    ],
  }).action(async (host: string | undefined, options: NamedOptions) => {
    await buildMap();
    print(options, await labMapLink(options.name, host ?? "h1"), linkText);
  });
  labCommand(lab, {
    usage: "kill <host>",
    summary: "Kill a router, its datapath process, or the whole host",
    examples: [
      ["lab kill h2", "kill the router"],
      ["lab kill h2 --datapath", ""],
      ["lab kill h2 --host", ""],
    ],
  })
    .option("--datapath", "kill the datapath process")
    .addOption(new Option("--host", "kill everything on the host").conflicts("datapath"))
    .action(async (host: string, options: NamedOptions & { datapath?: boolean; host?: boolean }) => {
      let victim: Victim = "router";
      if (options.host) victim = "host";
      else if (options.datapath) victim = "datapath";
      const killed = await labKill(options.name, host, victim);
      print(options, { host, victim, killed }, () => (killed === 0 ? `${host}: nothing to kill` : ""));
    });
  labCommand(lab, {
    usage: "start <host>",
    summary: "Restart a host after weave lab kill",
    examples: [["lab start h2", ""]],
  }).action(async (host: string, options: NamedOptions) => {
    await labStart(options.name, host);
    print(options, { host, started: true }, () => "");
  });
}

function addRoam(lab: Command): void {
  labCommand(lab, {
    usage: "roam <host>",
    summary: "Move a running host to a different underlay address",
    details:
      "All connections to the old address break, as they do when a laptop moves to a new network. If the host is behind NAT, the NAT device gets a new address and loses its mappings.",
    examples: [
      ["lab roam h1", "move from 10.99.0.1 to 10.99.1.1"],
      ["lab roam h1 --to ipv6", "move to an IPv6-only network"],
    ],
  })
    .addOption(
      new Option("--to <FAMILY>", "address families available on the new network; unchanged by default").choices(
        families,
      ),
    )
    .action(async (host: string, options: NamedOptions & { to?: Family }) => {
      const move = await labRoam(options.name, host, options.to);
      print(options, move, ({ from, to }) => `${host} moved from ${from} to ${to}`);
    });
}

function addLinks(lab: Command): void {
  const link = (text: CommandText, change: (choice: LinkChoice, value: string) => Promise<void>) =>
    labCommand(lab, text)
      .option("--one-way", "affect only packets sent from FROM to TO")
      .action(async function (this: Command) {
        const [from = "", to = "", value = ""] = this.args;
        const options = this.opts<LinkOptions>();
        await change({ lab: options.name, from, to, oneWay: options.oneWay ?? false }, value);
        print(options, { done: true }, () => "");
      });
  const cuts = [
    ["lab cut h1 h2", ""],
    ["lab cut h1 h2 --one-way", ""],
    ["lab cut h2 uplink1", "h2 loses internet access, but its link stays up"],
  ] as const;
  const details =
    "TO can also be one of the cables attached to FROM: uplink1, uplink2 or private. The cable then drops all packets, but its link stays up.";
  const heals = [
    ["lab heal h1 h2", ""],
    ["lab heal h2 uplink1", ""],
  ] as const;
  link({ usage: "cut <from> <to>", summary: "Drop all packets between two hosts", details, examples: cuts }, labCut);
  link({ usage: "heal <from> <to>", summary: "Restore a link after weave lab cut", examples: heals }, labHeal);
  const effects: readonly (readonly [string, string, string, string, (text: string) => Partial<LineRule>])[] = [
    [
      "loss",
      "percent",
      "Drop a percentage of packets between two hosts",
      "5%",
      (text) => ({ lossPpm: parsePercentPpm(text) }),
    ],
    [
      "delay",
      "duration",
      "Delay packets between two hosts in each direction",
      "20ms",
      (text) => ({ delayUs: parseDurationUs(text) }),
    ],
    [
      "reorder",
      "percent",
      "Reorder a percentage of packets between two hosts",
      "1%",
      (text) => ({ reorderPpm: parsePercentPpm(text) }),
    ],
    [
      "duplicate",
      "percent",
      "Duplicate a percentage of packets between two hosts",
      "1%",
      (text) => ({ duplicatePpm: parsePercentPpm(text) }),
    ],
    ["rate", "rate", "Limit the bandwidth between two hosts", "10mbit", (text) => ({ rateBps: parseRateBps(text) })],
    [
      "queue",
      "duration",
      "Set how long packets can queue on a rate-limited link",
      "3s",
      (text) => ({ queueUs: parseDurationUs(text) }),
    ],
    ["mtu", "bytes", "Drop packets above a given size between two hosts", "1400", (text) => ({ mtu: parseMtu(text) })],
  ];
  for (const [name, placeholder, summary, example, ruleOf] of effects) {
    const examples = [[`lab ${name} h1 h2 ${example}`, ""]] as const;
    const details = `To undo this, set ${placeholder.toUpperCase()} to 0.`;
    const text = { usage: `${name} <from> <to> <${placeholder}>`, summary, details, examples };
    link(text, (choice, value) => labSetLine(choice, ruleOf(value)));
  }
}

function addExec(lab: Command): void {
  labCommand(lab, {
    usage: "exec <host|container> <command...>",
    summary: "Run a command on a lab host or in a lab container",
    examples: [
      ["lab exec h1 -- weave status", ""],
      ["lab exec h1c1 -- ip address", "run in a container"],
    ],
  })
    .passThroughOptions()
    .action(async (member: string, words: string[], options: NamedOptions) => {
      const [program = "", ...args] = words[0] === "--" ? words.slice(1) : words;
      process.exitCode = await labExec({ lab: options.name, member, command: program, args });
    });
}

/** Adds a subcommand that acts on a single lab, and therefore has the flag `--name`. */
function labCommand(lab: Command, text: CommandText): Command {
  return command(lab, text).option("--name <NAME>", "name of the lab", labNameDefault);
}
