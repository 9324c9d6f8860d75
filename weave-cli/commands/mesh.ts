/** Commands that start and stop the router, and change which hosts belong to the mesh. */

import { type Command, Option } from "commander";
import { defaultInvitation, defaultRange, usesMax } from "../../api/defaults.ts";
import { allowOutdatedOption, checkingConfinement, command, lazily, repeated } from "./command.ts";
import { durationOption } from "./duration-option.ts";
import { addLaunchFlags, addStoredFlags } from "./launch-flags.ts";
import { withWaitOptions } from "./wait-options.ts";

/** The limits of `--expires` and `--ephemeral`. */
const tokenDurations = { min: "1m", max: "366d" };

export function addCommands(program: Command): void {
  program.commandsGroup("Mesh:");
  const launch = command(program, {
    usage: "launch [peers...]",
    summary: "Start this host's router and connect it to other hosts",
    details:
      "PEERS are names or addresses, with or without :PORT, or tls://NAME:443. The router finds all other hosts of the mesh through them. Where Docker runs, it creates the Docker network weave. Flags and peers are stored in /etc/weave/weave.conf for later launches. With systemd the router starts again at boot. If it runs with these options already, nothing changes.",
    examples: [
      ["launch", "the first host: starts an encrypted mesh, and shows its recovery phrase on a terminal"],
      ["launch --password-file /etc/weave/password host1", "join a mesh where a password admits hosts"],
      ["launch --open host1", "join a mesh without encryption, where every host can join"],
    ],
  });
  addLaunchFlags(launch, ["name", "ipalloc-range", "port", "password-file", "open", "foreground"]).action(
    checkingConfinement(lazily(async () => (await import("../launch/launch.ts")).launch)),
  );

  const join = command(program, {
    usage: "join <token> [peers...]",
    summary: "Join a mesh with a token from weave invite",
    details:
      "This starts the router as weave launch does, and waits until an admin has admitted this host. TOKEN may be the path of a file that holds the token, or of a file from weave prepare. PEERS are further addresses of members. HTTPS_PROXY and NO_PROXY are stored for the router. On a member of the token's mesh, nothing changes.",
    examples: [
      ["join TOKEN", ""],
      ["join --name office /etc/weave/token", "other users of this host cannot see the token"],
    ],
  });
  addLaunchFlags(join, ["name"]).action(
    checkingConfinement(async (token: string, peers: string[], options: Record<string, unknown>) =>
      (await import("../launch/launch.ts")).launch(peers, { ...options, join: token }),
    ),
  );

  const invite = withWaitOptions(
    command(program, {
      usage: "invite",
      summary: "Print a token with which a new host can join",
      details:
        "Run it on an admin host, normally the first host of the mesh. A token for one host works only while this admin runs. Any admin honours a token for several hosts; admins that cannot reach each other may together exceed its count.",
      examples: [
        ["invite", "for one host, within an hour"],
        ["invite --uses 20 --expires 30d", "for hosts that are started automatically"],
        ["invite --uses 20 --ephemeral --expires 90d", "for up to 20 short-lived hosts at a time"],
        ["invite --network robots", "for a host that may use only the network robots"],
        ["invite --cluster shop", "for all nodes of a Kubernetes cluster"],
        ["invite --cluster shop --replace", "after the cluster's token was stolen"],
        ["invite --connect 203.0.113.10", "for a public host, if all members are behind NATs"],
        ["invite ls", "list the open invitations"],
      ],
    }),
  )
    .option(
      "--uses <COUNT>",
      `number of hosts that the token admits (default: ${defaultInvitation.uses}; for a cluster ${usesMax})`,
    )
    .option(
      "--network <NETWORK>",
      "confine the hosts to this network; the default network is named weave; repeatable",
      repeated,
    )
    .addOption(
      durationOption(
        "--ephemeral",
        "let a host leave at power-off, and eject one that is gone for DURATION; the token then admits another one",
        { ...tokenDurations, preset: "1h" },
      ),
    )
    .option("--cluster <NAME>", "invite the nodes of a Kubernetes cluster, which gets this name in the mesh")
    .option(
      "--replace",
      "with --cluster: cancel the cluster's token, and make one on the same terms; its nodes stay members",
    )
    .addOption(
      durationOption(
        "--expires",
        `validity, such as 30m, 12h or 7d (default: ${defaultInvitation.hours}h; for a cluster no end)`,
        tokenDurations,
      ),
    )
    .option(
      "--address <HOST:PORT>",
      "address of any member that the new host can reach, or tls://NAME:443 (default: this host's addresses and, behind a NAT, those of public members); repeatable",
      repeated,
    )
    .option("--connect <ADDRESS>", "connect to the new host at this address, because it cannot reach a member")
    .addOption(allowOutdatedOption())
    .enablePositionalOptions()
    .action(checkingConfinement(lazily(async () => (await import("../membership/members.ts")).invite)));

  command(invite, {
    usage: "ls",
    summary: "List the open invitations",
    details: "HOSTS shows how many hosts an invitation has admitted, and its limit. Tokens cannot be shown again.",
    examples: [["invite ls", ""]],
  }).action(lazily(async () => (await import("../membership/members.ts")).listInvitations));

  withWaitOptions(
    command(invite, {
      usage: "rm <ids...>",
      summary: "Cancel invitations, so that their tokens stop working",
      details:
        "Run it on an admin. IDS come from weave invite ls. Hosts that have already joined remain members; to remove one, use weave host rm.",
      examples: [["invite rm 3f2a9c0b11de", ""]],
    }),
  ).action(lazily(async () => (await import("../membership/members.ts")).removeInvitations));

  command(program, {
    usage: "prepare <directory> <admins...>",
    summary: "Make the keys of a new mesh before its machines exist",
    details:
      "This needs no router and no root. It creates DIRECTORY with the recovery phrase, a file for each admin, and a token for workers. Each machine runs weave join with its file, in any order. ADMINS are the DNS names or reserved addresses at which the admins will be reachable, with or without :PORT; the names need not resolve yet. NAME=ADDRESS also chooses the host's name.",
    examples: [
      ["prepare mesh a.example.com b.example.com", "the admins a and b"],
      ["prepare mesh east=203.0.113.1 west=203.0.113.2", ""],
      ["prepare --uses 20 --ephemeral 30m mesh a.example.com", "for up to 20 short-lived workers at a time"],
      ["prepare --network jobs mesh a.example.com", "for workers that may use only the network jobs"],
    ],
  })
    .option("--uses <COUNT>", "number of workers that the token admits", "20")
    .addOption(
      durationOption("--expires", "validity of the token, such as 12h or 90d", { ...tokenDurations, default: "30d" }),
    )
    .addOption(
      durationOption(
        "--ephemeral",
        "let a worker leave at power-off, and eject one that is gone for DURATION; the token then admits another one",
        tokenDurations,
      ),
    )
    .option(
      "--network <NETWORK>",
      "create this network, and confine the workers to it; the default network is named weave; repeatable",
      repeated,
    )
    .option("--ipalloc-range <CIDR>", "range of the containers' addresses", defaultRange)
    .action(lazily(async () => (await import("../membership/prepare.ts")).prepare));

  const set = command(program, {
    usage: "set",
    summary: "List or change the router's options",
    details:
      "This takes the flags of weave launch; weave set --help-all lists all of them. Without flags, it lists the stored options. A change restarts the router, and is stored in /etc/weave/weave.conf if the router accepts it. Containers' traffic continues, unless you change the port, the fast path or the encryption. A new log level takes effect without a restart.",
    examples: [
      ["set", "list the options"],
      ["set --relay 100mbit --no-dns", ""],
      ["set --log-level debug", ""],
      ["set --dns", "turn the DNS server on again"],
    ],
  });
  // Arguments are accepted only so that the error can show the flags that they probably mean.
  addStoredFlags(set, ["relay", "mtu", "ipv6", "port-mapping", "metrics-address", "log-level"])
    .allowExcessArguments()
    .action(
      checkingConfinement(async (options: Record<string, unknown>) =>
        (await import("../launch/set.ts")).set(set.args, options),
      ),
    );

  command(program, {
    usage: "unset <options...>",
    summary: "Reset options of the router to their defaults",
    details:
      "This removes the options from /etc/weave/weave.conf, and applies the change as weave set does. After a downgrade, it also removes options that this release does not know.",
    examples: [
      ["unset relay", ""],
      ["unset mtu dns", "weave set lists the names"],
    ],
  }).action(checkingConfinement(lazily(async () => (await import("../launch/set.ts")).unset)));

  command(program, {
    usage: "restart",
    summary: "Restart the router without interrupting containers",
    details:
      "The router starts with the options in /etc/weave/weave.conf, and the command waits until the host is ready. Containers' traffic continues, because the datapath process keeps forwarding it. If that process must be restarted too, use weave stop and weave launch instead.",
    examples: [["restart", "for example, after editing weave.conf"]],
  })
    .addOption(durationOption("--timeout", "how long to wait until the host is ready", { max: "1h", default: "1m" }))
    .action(lazily(async () => (await import("../launch/restart.ts")).restart));

  command(program, {
    usage: "stop",
    summary: "Stop the router; containers keep their addresses",
    details:
      "The bridge and the containers' interfaces stay for the next launch, but containers cannot reach other hosts of the mesh. With systemd the router starts again at boot, unless you run: systemctl disable weave",
    examples: [["stop", ""]],
  })
    .addOption(
      new Option(
        "--uninstall",
        "for the scripts of packages: also remove Docker's networks, and stop forwarding",
      ).hideHelp(),
    )
    .action(lazily(async () => (await import("../launch/stop.ts")).stop));

  command(program, {
    usage: "connect <peers...>",
    summary: "Connect to more hosts",
    details:
      "Fails if a host refuses this one, for example because it is in another mesh. The router keeps trying, also after a restart, until you run weave forget. Run it on one member: when a host answers, all members that this one reaches learn the address and dial it.",
    examples: [
      ["connect host3", ""],
      ["connect tls://mesh.example.com:443", "from a network that permits only HTTPS"],
      ["connect --replace host1 host2", "only these"],
    ],
  })
    .option("--replace", "stop trying all hosts that are not listed")
    .action(lazily(async () => (await import("../membership/connect.ts")).connect));

  command(program, {
    usage: "forget <peers...>",
    summary: "Stop trying to connect to hosts",
    details:
      "PEERS are host names, or addresses that you gave to weave launch or weave connect. Established connections stay open, and the hosts remain members of the mesh. To remove a member, use weave host rm.",
    examples: [
      ["forget host3", ""],
      ["forget 203.0.113.10", "weave status targets lists the addresses"],
    ],
  }).action(lazily(async () => (await import("../membership/connect.ts")).forget));

  command(program, {
    usage: "bootstrap",
    summary: "Start a new mesh without waiting for missing hosts",
    details:
      "Hosts with --password-file or --open found their mesh when all hosts that they name have answered. To list the missing ones, run weave status. Run this command on one host only, and only if no missing host is in a mesh already. Otherwise you get two meshes, which cannot merge. The missing hosts join when they connect. In a mesh with invitations, run it on an admin if no host has an address range any more. On an admin from weave prepare, it ends the wait for the other hosts and their records.",
    examples: [["bootstrap", ""]],
  }).action(lazily(async () => (await import("../membership/connect.ts")).bootstrap));

  command(program, {
    usage: "reset",
    summary: "Leave the mesh and remove all of weave's state",
    details:
      "Another host takes over this host's addresses, and containers lose their interface. This removes the host's identity, its stored options and weave's Docker networks. The router no longer starts at boot.",
    examples: [
      ["reset", "if the host has containers or is an admin, list that and change nothing"],
      ["reset --force", ""],
    ],
  })
    .option("--force", "reset although the host has containers, is an admin, or cannot hand over its addresses")
    .action(lazily(async () => (await import("../launch/reset.ts")).reset));
}
