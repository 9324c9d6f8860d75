/** Commands that show the state of the host and the mesh, and change nothing. */

import { type Command, InvalidArgumentError, Option } from "commander";
import { logLevelNames } from "../../api/log-line.ts";
import { diagnoses } from "../doctor/diagnoses.ts";
import { command, lazily } from "./command.ts";
import { durationOption } from "./duration-option.ts";

export function addCommands(program: Command): void {
  program.commandsGroup("Status and diagnosis:");
  command(program, {
    usage: "status [view]",
    summary: "Show the hosts, the path to each, and warnings",
    details:
      "VIEW is peers, connections, targets, multicast, ipam or datapath. These views are experimental, and show details of this host. In the table, ? means that the host has not answered yet. The column ENCRYPTED appears if a path is not encrypted, and VERSION if the hosts run different versions.",
    terms: {
      title: "Paths",
      entries: [
        ["direct", "packets go straight to the host, also through NATs"],
        ["relayed", "another host forwards the packets"],
        ["TCP fallback", "UDP is blocked, so packets take the routers' connection, which is slow"],
        ["idle", "the first packet opens a path; weave trace HOST tests it"],
        ["unreachable", "the host's router runs, but packets do not arrive"],
        ["down", "the host does not answer"],
      ],
    },
    examples: [
      ["status", ""],
      ["status connections", "why a host is not connected"],
      ["status multicast", "groups, their listeners and rates"],
      ["status ipam --json", ""],
      ["status --ready --wait 30s", "wait up to 30 s until packets pass, names work and changes are applied"],
    ],
  })
    .option("--ready", "only check whether packets pass and names work. Exit status 0: yes; 1: no; 7: no router runs")
    .addOption(
      durationOption(
        "--wait",
        "wait until the host is ready and the router has applied all changes that it has received",
        { max: "1h" },
      ),
    )
    .action(lazily(async () => (await import("../status/status.ts")).status));

  command(program, {
    usage: "doctor",
    summary: "Check this host and the mesh for problems",
    details:
      "Each finding has the reason and what to do. FAIL: something does not work. WARN: something works badly or not always. NOT CHECKED: doctor could not make this check. Exit status 1: at least one FAIL or WARN; otherwise 7 if no router answers, and else 0.",
    terms: { title: "Findings", entries: Object.entries(diagnoses) },
    examples: [
      ["doctor", ""],
      ["doctor --json", "with the fields code, level, what, why, next"],
    ],
  })
    .option("-v, --verbose", "also list the checks that passed")
    .action(lazily(async () => (await import("../doctor/doctor.ts")).doctor));

  command(program, {
    usage: "trace <to...>",
    summary: "Test a connection, and explain why it fails",
    details:
      "Sends a real packet from FROM, a container of this host; default: the host itself. TO is a name or an address. Without a port it sends a ping. For a service it tests each ready replica, and all must answer. A denial has the same reason as in weave policy explain, and the command says so if the packet contradicts it. If FROM is on another host, no packet is sent. Exit status 0: TO answered; 1: it did not, or no packet was sent.",
    examples: [
      ["trace web db:5432", "from a container to a port"],
      ["trace web db", "also lists the ports that policies allow"],
      ["trace printer:631", "from this host, by a route"],
      ["trace office", "the path to a host, and why it was chosen"],
    ],
  })
    .usage("[options] [FROM] TO[:PORT]")
    .addOption(new Option("--protocol <PROTOCOL>", "protocol of the connection").choices(["tcp", "udp"]).default("tcp"))
    .action(lazily(async () => (await import("../trace/trace.ts")).trace));

  command(program, {
    usage: "ipam <address|host>",
    summary: "Explain who owns and uses an address, or what a host owns",
    details:
      "Shows how the owner got the address, the container that has it, and conflicts. Exit status 0: no problem; 1: action needed; 4: unknown host. See also weave status ipam.",
    examples: [
      ["ipam 10.32.0.5", ""],
      ["ipam host3", ""],
    ],
  }).action(lazily(async () => (await import("../status/ipam.ts")).explain));

  command(program, {
    usage: "flows [filters...]",
    summary: "List the connections of containers",
    details:
      "Shows the last hour's connections of this host's containers, most traffic first: names, port, bytes in both directions, and the verdict when the connection began: allowed; denied, with the reason; or unknown, if there was no answer and only another host can tell. An outside address appears under the DNS name that the container resolved, and the visitors of a published port are one row. A restart of the router clears this list, but not the record on disk. If you give FILTERS, only matching connections are shown: an address, or the name of a container, host or service, matches only itself, and any other text matches as a part of a name or address. With --denied, each row is followed by the weave egress command that would allow it, or by another remedy. Denied DNS queries are listed too, except those caused only by the search list in resolv.conf.\n\nWith --all-hosts, or with a --since of more than 1h, the list comes from the record, which has each distinct connection of the last week, latest first, without traffic counts. The text output also uses the record if --since reaches back before the router's start. Exit status 6 means that the record of a host is missing. --since selects connections by when they were last seen, and may include some that are up to a minute older; it does not change their traffic counts.",
    examples: [
      ["flows", ""],
      ["flows job --denied", "see what is denied, and how to allow it"],
      ["flows --denied --follow", "watch denials as they happen"],
      ["flows db --since 7d", ""],
      ["flows --all-hosts --since 10m", ""],
    ],
  })
    .option("--denied", "list only denied connections, latest first, each with its remedy")
    .option(
      "-f, --follow",
      "keep running, and print a row for each new attempt or traffic; with --json, one object per line",
    )
    .addOption(
      durationOption("--since", "list the connections seen in this period, up to 7d (default: 1h)", {
        min: "1s",
        max: "7d",
      }),
    )
    .addOption(new Option("--all-hosts", "list the connections of all hosts; only for an admin").conflicts("follow"))
    .action(lazily(async () => (await import("../diagnosis/flows.ts")).flows));

  command(program, {
    usage: "map",
    summary: "Print a link to a map of the mesh",
    details:
      "The link is for a browser on this host. It works once, within five minutes. For a browser on another machine, first run `ssh -N -L 6785:127.0.0.1:6785 HOST` there.",
    examples: [["map", ""]],
  }).action(lazily(async () => (await import("../diagnosis/map.ts")).map));

  command(program, {
    usage: "events [keywords...]",
    summary: "Follow the router's events",
    details:
      "Events are changes of connections, paths, hosts, addresses and names. KEYWORDS: only events with one of these words.",
    examples: [
      ["events", ""],
      ["events connection path", ""],
    ],
  }).action(lazily(async () => (await import("../diagnosis/events.ts")).events));

  command(program, {
    usage: "logs",
    summary: "Print the router's log",
    details: "By default, the router does not log debug messages. To turn them on, run weave set --log-level debug.",
    examples: [
      ["logs -n 50", ""],
      ["logs -f", ""],
      ["logs --level warn --since 1h", "warnings and errors of the last hour"],
    ],
  })
    .option("-f, --follow", "wait for new lines")
    .option("-n, --tail <N>", "show only the last N lines that match, or all", parseTail)
    .addOption(new Option("--level <LEVEL>", "show only lines of this level and above").choices(logLevelNames))
    .addOption(
      durationOption(
        "--since",
        "show only lines newer than this, such as 30m or 2d, including those in rotated files",
        { max: "366d" },
      ),
    )
    .action(lazily(async () => (await import("../diagnosis/logs.ts")).logs));

  command(program, {
    usage: "capture <container...>",
    summary: "Capture a container's packets, decrypted",
    details: "FILTER is a filter of tcpdump, which must be installed.",
    examples: [
      ["capture web port 80", ""],
      ["capture web --write web.pcap", ""],
      ["capture web --write - | wireshark -k -i -", ""],
    ],
  })
    .usage("[options] CONTAINER [FILTER...]")
    .option("-w, --write <FILE>", "write a pcap file; use - for standard output")
    .option("--interface <NAME>", "the container's interface, if it has several")
    .action(lazily(async () => (await import("../containers/capture.ts")).capture));

  command(program, {
    usage: "report [file]",
    summary: "Create a support archive",
    details:
      "It contains the router's state, doctor's findings, logs, and the host's addresses, routes and firewall rules, but no secrets of weave. Read it before you publish it. With --json: prints only the router's state, and creates no archive.",
    examples: [
      ["report", "weave-HOST-TIME.tar.gz"],
      ["report --json | jq .status.peers", ""],
    ],
  }).action(lazily(async () => (await import("../diagnosis/report.ts")).report));
}

function parseTail(text: string): number {
  if (text === "all") return Number.POSITIVE_INFINITY;
  if (/^\d+$/.test(text)) return Number(text);
  throw new InvalidArgumentError("Use a number of lines, or all.");
}
