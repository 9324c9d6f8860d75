/** Commands that show the state of the host and the mesh, and change nothing. */

import { type Command, InvalidArgumentError, Option } from "commander";
import { logLevelNames } from "../../api/log-line.ts";
import { diagnoses } from "../doctor/diagnoses.ts";
import { command, lazily } from "./command.ts";
import { durationOption } from "./duration-option.ts";

export function addCommands(program: Command): void {
  program.commandsGroup("Monitoring and troubleshooting:");
  command(program, {
    usage: "status [view]",
    summary: "Show all hosts, the path to each, and any warnings",
    details:
      "VIEW is peers, connections, targets, multicast, ipam or datapath. These views show details about this host and are experimental.\n\nIn the table of hosts, ? means that a host has not responded yet. The ENCRYPTED column appears only if a path is unencrypted, and the VERSION column only if hosts are running different versions.",
    statuses: {
      0: "with --ready: the host is ready",
      1: "with --ready: the host is not ready",
      7: "the router is not running",
    },
    terms: {
      title: "Paths",
      entries: [
        ["direct", "packets go directly to the host, even through NAT"],
        ["relayed", "another host forwards the packets"],
        ["TCP fallback", "UDP is blocked, so packets use the TCP connection between the routers, which is slow"],
        ["idle", "a path will open when the first packet is sent; run weave trace HOST to test it"],
        ["unreachable", "the host's router is running, but packets are not getting through"],
        ["down", "the host is not responding"],
      ],
    },
    examples: [
      ["status", ""],
      ["status connections", "find out why a host is not connected"],
      ["status multicast", "list multicast groups with their listeners and rates"],
      ["status ipam --json", ""],
      ["status --ready --wait 30s", "wait up to 30 seconds for the host to be ready"],
    ],
  })
    .option("--ready", "only check whether the host is ready, meaning that traffic is flowing and DNS is working")
    .addOption(
      durationOption(
        "--wait",
        "wait up to this long for the host to be ready and for the router to apply all the changes it has received",
        { max: "1h" },
      ),
    )
    .action(lazily(async () => (await import("../status/status.ts")).status));

  command(program, {
    usage: "doctor",
    summary: "Check this host and the mesh for problems",
    details:
      "Each finding explains the problem and how to fix it. FAIL means that something is broken, WARN means that something is degraded or unreliable, and NOT CHECKED means that the check could not be run.",
    statuses: {
      0: "no problems were found",
      1: "at least one check reported FAIL or WARN",
      7: "no problems were found, but the router is not responding",
    },
    terms: { title: "Findings", entries: Object.entries(diagnoses) },
    examples: [
      ["doctor", ""],
      ["doctor --json", "each finding has the fields code, level, what, why and next"],
    ],
  })
    .option("-v, --verbose", "also list the checks that passed")
    .action(lazily(async () => (await import("../doctor/doctor.ts")).doctor));

  command(program, {
    usage: "trace <to...>",
    summary: "Test a connection and explain why it fails",
    details:
      "Sends a real packet from FROM to TO. FROM is a container on this host, and defaults to the host itself. If FROM is on another host, no packet is sent. TO is a name or an address. If you omit the port, the command sends a ping. If TO is a service, every ready replica is tested, and all of them must respond.\n\nIf the connection is denied, the command gives the same reason as weave policy explain. It also tells you if the actual result contradicts that verdict.",
    statuses: {
      0: "TO responded",
      1: "TO did not respond, or no packet was sent",
    },
    examples: [
      ["trace web db:5432", "test a port from container web"],
      ["trace web db", "ping, and list the ports that policies allow"],
      ["trace printer:631", "test a machine behind a route from this host"],
      ["trace office", "show the path to a host and why it was chosen"],
    ],
  })
    .usage("[options] [FROM] TO[:PORT]")
    .addOption(new Option("--protocol <PROTOCOL>", "protocol to test").choices(["tcp", "udp"]).default("tcp"))
    .action(lazily(async () => (await import("../trace/trace.ts")).trace));

  command(program, {
    usage: "ipam <address|host>",
    summary: "Show an address's owner and user, or a host's address ranges",
    details:
      "Shows how the owning host obtained the address, which container is using it, and any conflicts. For an overview, run weave status ipam.",
    statuses: {
      0: "no problems were found",
      1: "a problem needs your attention",
      4: "the host is unknown",
    },
    examples: [
      ["ipam 10.32.0.5", ""],
      ["ipam host3", ""],
    ],
  }).action(lazily(async () => (await import("../status/ipam.ts")).explain));

  command(program, {
    usage: "flows [filters...]",
    summary: "List containers' recent connections, allowed and denied",
    details:
      'Lists connections to and from this host\'s containers in the last hour, busiest first. Each row shows the names of both endpoints, the port, the bytes in each direction, and the verdict at the time the connection was opened. The verdict is "allowed", "denied" (with the reason) or "unknown". An "unknown" verdict means that there was no reply and that only another host can determine the cause. External addresses appear under the DNS name that the container resolved, and all external clients of a published port share one row. Restarting the router clears this list, but not the history on disk.\n\nFILTERS limit the output to matching connections. An address, or the name of a container, host or service, must match exactly. Any other text matches part of a name or address.\n\nWith --denied, each row is followed by the weave egress command that would allow the connection, or by a different suggested fix. Denied DNS queries are also listed, except those caused only by the search list in resolv.conf.\n\nWith --all-hosts, or with --since longer than 1h, the list comes from the history on disk. The history contains every distinct connection from the last week, most recent first, without traffic counts. Text output also uses the history if --since goes back to before the router started.\n\nThe --since flag selects connections by when they were last seen, and may include some that are up to a minute older. The flag does not affect traffic counts.',
    statuses: {
      6: "a host's history is missing",
    },
    examples: [
      ["flows", ""],
      ["flows job --denied", "see what was denied and how to allow it"],
      ["flows --denied --follow", "watch denials as they happen"],
      ["flows db --since 7d", ""],
      ["flows --all-hosts --since 10m", ""],
    ],
  })
    .option("--denied", "list only denied connections, most recent first, with a suggested fix for each")
    .option(
      "-f, --follow",
      "keep running and print a row for each new attempt or new traffic; with --json, print one object per line",
    )
    .addOption(
      durationOption("--since", "how far back to look, up to 7d (default: 1h)", {
        min: "1s",
        max: "7d",
      }),
    )
    .addOption(new Option("--all-hosts", "list connections on all hosts; requires an admin host").conflicts("follow"))
    .action(lazily(async () => (await import("../diagnosis/flows.ts")).flows));

  command(program, {
    usage: "map",
    summary: "Print a link to a map of the mesh",
    details:
      "Open the link in a browser on this host. The link works only once and expires after five minutes.\n\nTo use a browser on another machine, first run `ssh -N -L 6785:127.0.0.1:6785 HOST` on that machine.",
    examples: [["map", ""]],
  }).action(lazily(async () => (await import("../diagnosis/map.ts")).map));

  command(program, {
    usage: "events [keywords...]",
    summary: "Stream events from the router",
    details:
      "Prints changes to connections, paths, hosts, addresses and DNS names as they happen. If you specify KEYWORDS, only events whose name contains one of them are printed.",
    examples: [
      ["events", ""],
      ["events connection path", ""],
    ],
  }).action(lazily(async () => (await import("../diagnosis/events.ts")).events));

  command(program, {
    usage: "logs",
    summary: "Show the router's log",
    details: "By default, the router does not log debug messages. To turn them on, run weave set --log-level debug.",
    examples: [
      ["logs -n 50", ""],
      ["logs -f", ""],
      ["logs --level warn --since 1h", "show warnings and errors from the last hour"],
    ],
  })
    .option("-f, --follow", "keep printing new lines as they are logged")
    .option("-n, --tail <N>", 'show only the last N matching lines; N is a number or "all"', parseTail)
    .addOption(new Option("--level <LEVEL>", "show only lines at this level or above").choices(logLevelNames))
    .addOption(
      durationOption("--since", "how far back to look, such as 30m or 2d; rotated log files are included", {
        max: "366d",
      }),
    )
    .action(lazily(async () => (await import("../diagnosis/logs.ts")).logs));

  command(program, {
    usage: "capture <container...>",
    summary: "Capture a container's packets in decrypted form",
    details: "FILTER is a tcpdump filter expression. This command requires tcpdump.",
    examples: [
      ["capture web port 80", ""],
      ["capture web --write web.pcap", ""],
      ["capture web --write - | wireshark -k -i -", ""],
    ],
  })
    .usage("[options] CONTAINER [FILTER...]")
    .option("-w, --write <FILE>", "write a pcap file; use - for standard output")
    .option("--interface <NAME>", "interface to capture on, if the container has more than one")
    .action(lazily(async () => (await import("../containers/capture.ts")).capture));

  command(program, {
    usage: "report [file]",
    summary: "Create a support archive",
    details:
      "The archive contains the router's state, the findings of weave doctor, the logs, and the host's addresses, routes and firewall rules. It contains none of weave's secrets, but you should still review it before sharing it.\n\nWith --json, the command prints only the router's state and does not create an archive.",
    examples: [
      ["report", "create weave-HOST-TIME.tar.gz"],
      ["report --json | jq .status.peers", ""],
    ],
  }).action(lazily(async () => (await import("../diagnosis/report.ts")).report));
}

function parseTail(text: string): number {
  if (text === "all") return Number.POSITIVE_INFINITY;
  if (/^\d+$/.test(text)) return Number(text);
  throw new InvalidArgumentError("Use a number of lines, or all.");
}
