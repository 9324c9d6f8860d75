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
  "put hosts behind a NAT. KIND is full-cone, restricted, port-restricted, symmetric (random ports), symmetric-sequential, double (two port-restricted NATs), no-firewall (its router accepts unsolicited packets) or udp-blocked (TCP only)";

const layoutHelp =
  "connect hosts as in a cloud or on a laptop. KIND is cloud (a private address behind a 1:1 NAT), two-cards (a public and a private card), vagrant (a NAT and a host-only network) or two-uplinks (two default routes, each behind a NAT). Hosts of one kind share its private network";

/** Adds the command `lab` and its subcommands to the program, and returns it. */
export function addLab(program: Command): Command {
  const lab = command(program, {
    usage: "lab",
    summary: "Run a mesh of virtual hosts on this machine",
    details:
      "Without a subcommand: starts an encrypted mesh of a server and two hosts behind NATs, connects their containers by name, cuts a link, and switches the server off.\n\nA lab needs no root where user namespaces are allowed. Each user sees only their own labs, so if you start one with sudo, use sudo for its other commands too.",
    examples: [
      ["lab", "a demonstration"],
      ["lab --map", "with a map in the browser"],
      ["lab up --hosts 5 --topology ring", ""],
    ],
  }).enablePositionalOptions();
  lab
    .option("--keep", "do not remove the lab afterwards")
    .option("--map", "like --keep, and print a link to the map")
    .option("--name <NAME>", "the lab's name", labNameDefault)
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
      "The first host without a NAT is the admin, and invites the others. Returns when all hosts are connected and all containers have an address.",
    examples: [
      ["lab up", "three hosts with a container each"],
      ["lab up --hosts 3 --topology line", "h1 - h2 - h3: h2 relays traffic"],
      ["lab up --nat h1=port-restricted,h2=symmetric", "two home networks and a server"],
      ["lab up --layout h2=cloud,h3=cloud", "two hosts in one cloud network"],
      ["lab up --layout h2=two-uplinks", "h2 has a second uplink"],
    ],
  })
    .option("--hosts <COUNT>", "number of hosts: h1, h2, ...", "3")
    .option("--containers <COUNT>", "containers per host: h1c1, h1c2, ...", "1")
    .addOption(new Option("--topology <TOPOLOGY>", "which hosts have links").choices(topologies).default("full"))
    .addOption(
      new Option("--underlay <FAMILY>", "address families between the hosts").choices(underlays).default("both"),
    )
    .option("--nat <HOST=KIND,...>", natHelp)
    .option("--layout <HOST=KIND,...>", layoutHelp)
    .addOption(
      durationOption("--nat-timeout", "how long a NAT keeps an unused mapping", {
        min: "1s",
        max: "24h",
        default: "2m",
      }),
    )
    .option("--open", "launch the hosts with --open: no invitations, no encryption")
    .option("--flag <FLAG...>", "flags for weave launch, such as --flag=--mtu=1200")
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
    summary: "Ping from every container to every other",
    examples: [["lab ping", ""]],
  })
    .option("--ipv6", "over IPv6, in a lab that was started with --flag=--ipv6")
    .action(async (options: NamedOptions & { ipv6?: boolean }) => {
      const results = await pingMatrix(await labShow(options.name), { ipv6: options.ipv6 ?? false });
      print(options, results, matrixText);
      if ((options.ipv6 && results.length === 0) || results.some(({ rttMs }) => rttMs === undefined))
        process.exitCode = 1;
    });
  labCommand(lab, {
    usage: "map [host]",
    summary: "Print a link to the map of the mesh",
    examples: [
      ["lab map", "as h1 sees the mesh"],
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
      ["lab kill h2", "the router"],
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
    summary: "Start a host again after lab kill",
    examples: [["lab start h2", ""]],
  }).action(async (host: string, options: NamedOptions) => {
    await labStart(options.name, host);
    print(options, { host, started: true }, () => "");
  });
}

function addRoam(lab: Command): void {
  labCommand(lab, {
    usage: "roam <host>",
    summary: "Move a running host to another underlay address",
    details:
      "All connections to the old address break, as for a laptop in a new network. If the host is behind a NAT, the NAT gets a new address and loses its mappings.",
    examples: [
      ["lab roam h1", "from 10.99.0.1 to 10.99.1.1"],
      ["lab roam h1 --to ipv6", "to a network without IPv4"],
    ],
  })
    .addOption(
      new Option("--to <FAMILY>", "address families in the new network (default: as before)").choices(families),
    )
    .action(async (host: string, options: NamedOptions & { to?: Family }) => {
      const move = await labRoam(options.name, host, options.to);
      print(options, move, ({ from, to }) => `${host} moved from ${from} to ${to}`);
    });
}

function addLinks(lab: Command): void {
  const link = (text: CommandText, change: (choice: LinkChoice, value: string) => Promise<void>) =>
    labCommand(lab, text)
      .option("--one-way", "only packets from the first host to the second")
      .action(async function (this: Command) {
        const [from = "", to = "", value = ""] = this.args;
        const options = this.opts<LinkOptions>();
        await change({ lab: options.name, from, to, oneWay: options.oneWay ?? false }, value);
        print(options, { done: true }, () => "");
      });
  const cuts = [
    ["lab cut h1 h2", ""],
    ["lab cut h1 h2 --one-way", ""],
    ["lab cut h2 uplink1", "h2 keeps its link and loses the internet"],
  ] as const;
  const details =
    "TO can also be a cable of FROM: uplink1, uplink2 or private. The cable then carries no packets, but its link stays up.";
  const heals = [
    ["lab heal h1 h2", ""],
    ["lab heal h2 uplink1", ""],
  ] as const;
  link({ usage: "cut <from> <to>", summary: "Drop all packets between two hosts", details, examples: cuts }, labCut);
  link({ usage: "heal <from> <to>", summary: "Undo lab cut", examples: heals }, labHeal);
  const effects: readonly (readonly [string, string, string, string, (text: string) => Partial<LineRule>])[] = [
    [
      "loss",
      "percent",
      "Drop some of the packets between two hosts",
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
      "Reorder some of the packets between two hosts",
      "1%",
      (text) => ({ reorderPpm: parsePercentPpm(text) }),
    ],
    [
      "duplicate",
      "percent",
      "Duplicate some of the packets between two hosts",
      "1%",
      (text) => ({ duplicatePpm: parsePercentPpm(text) }),
    ],
    ["rate", "rate", "Limit the rate between two hosts", "10mbit", (text) => ({ rateBps: parseRateBps(text) })],
    [
      "queue",
      "duration",
      "Let packets wait this long for a limited rate",
      "3s",
      (text) => ({ queueUs: parseDurationUs(text) }),
    ],
    ["mtu", "bytes", "Drop packets above a size between two hosts", "1400", (text) => ({ mtu: parseMtu(text) })],
  ];
  for (const [name, placeholder, summary, example, ruleOf] of effects) {
    const examples = [[`lab ${name} h1 h2 ${example}`, ""]] as const;
    const details = `${placeholder.toUpperCase()} 0 undoes it.`;
    const text = { usage: `${name} <from> <to> <${placeholder}>`, summary, details, examples };
    link(text, (choice, value) => labSetLine(choice, ruleOf(value)));
  }
}

function addExec(lab: Command): void {
  labCommand(lab, {
    usage: "exec <host|container> <command...>",
    summary: "Run a program in a host or a container of the lab",
    examples: [
      ["lab exec h1 -- weave status", ""],
      ["lab exec h1c1 -- ip address", "in a container"],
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
  return command(lab, text).option("--name <NAME>", "the lab's name", labNameDefault);
}
