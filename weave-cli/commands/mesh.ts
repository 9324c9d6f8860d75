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
  program.commandsGroup("Mesh and hosts:");
  const launch = command(program, {
    usage: "launch [peers...]",
    summary: "Start this host's router and connect it to other hosts",
    details:
      "Each peer is a hostname or address with an optional :PORT, or tls://NAME:443. The router discovers the rest of the mesh through these peers. If Docker is running, the router also creates a Docker network named weave.\n\nFlags and peers are stored in /etc/weave/weave.conf for future launches. On hosts with systemd, the router starts automatically at boot. If the router is already running with the same options, the command does nothing.",
    examples: [
      ["launch", "start a new encrypted mesh; on a terminal, show its recovery phrase"],
      ["launch --password-file /etc/weave/password host1", "join a password-protected mesh"],
      ["launch --open host1", "join an unencrypted mesh that is open to any host"],
    ],
  });
  addLaunchFlags(launch, ["name", "ipalloc-range", "port", "password-file", "open", "foreground"]).action(
    checkingConfinement(lazily(async () => (await import("../launch/launch.ts")).launch)),
  );

  const join = command(program, {
    usage: "join <token> [peers...]",
    summary: "Join a mesh using a token from weave invite",
    details:
      "Starts the router just as weave launch does, then waits for an admin to admit this host. If this host is already a member of the token's mesh, the command does nothing.\n\nTOKEN is the token itself, the path to a file that contains it, or the path to a file created by weave prepare. PEERS are additional addresses of existing members. The HTTPS_PROXY and NO_PROXY environment variables are stored for the router to use.",
    examples: [
      ["join TOKEN", ""],
      ["join --name office /etc/weave/token", "keep the token hidden from other users on this host"],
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
      summary: "Create, list and remove invitations for new hosts",
      details:
        "Without a subcommand, creates an invitation and prints its token. Run this command on an admin host, which is usually the first host in the mesh.\n\nA single-use token works only while this admin is online. A multi-use token is accepted by any admin, so admins that cannot reach each other may admit more hosts in total than --uses allows.",
      examples: [
        ["invite", "invite one host; the token expires in an hour"],
        ["invite --uses 20 --expires 30d", "invite hosts that are provisioned automatically"],
        ["invite --uses 20 --ephemeral --expires 90d", "allow up to 20 short-lived hosts at a time"],
        ["invite --network robots", "invite a host that may use only the robots network"],
        ["invite --cluster shop", "invite all nodes of a Kubernetes cluster"],
        ["invite --cluster shop --replace", "replace a cluster's stolen token"],
        ["invite --connect 203.0.113.10", "invite a public host when all members are behind NAT"],
        ["invite ls", "list open invitations"],
      ],
    }),
  )
    .option(
      "--uses <COUNT>",
      `number of hosts that can join with the token (default: ${defaultInvitation.uses}, or ${usesMax} for a cluster)`,
    )
    .option(
      "--network <NETWORK>",
      "confine the invited hosts to this network (the default network is named weave); repeatable",
      repeated,
    )
    .addOption(
      durationOption(
        "--ephemeral",
        "remove each host when it shuts down or has been offline for DURATION, so that another host can join in its place",
        { ...tokenDurations, preset: "1h" },
      ),
    )
    .option("--cluster <NAME>", "invite the nodes of a Kubernetes cluster, and give the cluster this name in the mesh")
    .option(
      "--replace",
      "with --cluster, invalidate the cluster's token and create a new one with the same settings; existing nodes remain members",
    )
    .addOption(
      durationOption(
        "--expires",
        `how long the token is valid, such as 30m, 12h or 7d (default: ${defaultInvitation.hours}h; a cluster's token never expires)`,
        tokenDurations,
      ),
    )
    .option(
      "--address <HOST:PORT>",
      "address at which the new host can reach any member, or tls://NAME:443; repeatable (default: this host's addresses, plus those of public members if this host is behind NAT)",
      repeated,
    )
    .option(
      "--connect <ADDRESS>",
      "connect to the new host at this address; use this if the new host cannot reach any member",
    )
    .addOption(allowOutdatedOption())
    .enablePositionalOptions()
    .hook("preSubcommand", (made, subcommand) => {
      // Commander gives such a flag to `weave invite`, so the subcommand would silently run without it.
      const flag = made.options.find((option) => made.getOptionValueSource(option.attributeName()) === "cli");
      if (flag !== undefined) made.error(`error: ${flag.long} cannot come before "${subcommand.name()}"`);
    })
    .action(checkingConfinement(lazily(async () => (await import("../membership/members.ts")).invite)));

  command(invite, {
    usage: "ls",
    summary: "List open invitations",
    details:
      "The HOSTS column shows how many hosts have joined with each invitation, and how many are allowed. Tokens cannot be displayed again.",
    examples: [["invite ls", ""]],
  }).action(lazily(async () => (await import("../membership/members.ts")).listInvitations));

  withWaitOptions(
    command(invite, {
      usage: "rm <ids...>",
      summary: "Remove invitations so that their tokens stop working",
      details:
        "Run this command on an admin host. To find the IDs, run weave invite ls. Hosts that have already joined remain members. To remove a host, use weave host rm.",
      examples: [["invite rm 3f2a9c0b11de", ""]],
    }),
  ).action(lazily(async () => (await import("../membership/members.ts")).removeInvitations));

  command(program, {
    usage: "prepare <directory> <admins...>",
    summary: "Generate keys for a new mesh before its machines exist",
    details:
      "Creates DIRECTORY and populates it with the recovery phrase, one file per admin, and a token for workers. Then run weave join on each machine with that machine's file, in any order. This command does not require a running router or root privileges.\n\nADMINS are the DNS names or reserved addresses at which the admins will be reachable, each with an optional :PORT. The names do not have to resolve yet. To choose an admin's host name as well, use NAME=ADDRESS.",
    examples: [
      ["prepare mesh a.example.com b.example.com", "prepare two admins, named a and b"],
      ["prepare mesh east=203.0.113.1 west=203.0.113.2", ""],
      ["prepare --uses 20 --ephemeral 30m mesh a.example.com", "allow up to 20 short-lived workers at a time"],
      ["prepare --network jobs mesh a.example.com", "confine workers to the jobs network"],
    ],
  })
    .option("--uses <COUNT>", "number of workers that can join with the token", "20")
    .addOption(
      durationOption("--expires", "how long the token is valid, such as 12h or 90d", {
        ...tokenDurations,
        default: "30d",
      }),
    )
    .addOption(
      durationOption(
        "--ephemeral",
        "remove each worker when it shuts down or has been offline for DURATION, so that another worker can join in its place",
        tokenDurations,
      ),
    )
    .option(
      "--network <NETWORK>",
      "create this network and confine the workers to it (the default network is named weave); repeatable",
      repeated,
    )
    .option("--ipalloc-range <CIDR>", "address range for containers", defaultRange)
    .action(lazily(async () => (await import("../membership/prepare.ts")).prepare));

  const set = command(program, {
    usage: "set",
    summary: "List or change the router's options",
    details:
      "Accepts the same flags as weave launch. To see them all, run weave set --help-all. Without flags, the command lists the stored options.\n\nChanging an option restarts the router. If the router accepts the change, it is stored in /etc/weave/weave.conf. Container traffic is not interrupted unless you change the port, the fast path or the encryption. A new log level takes effect without a restart.",
    examples: [
      ["set", "list the options"],
      ["set --relay 100mbit --no-dns", ""],
      ["set --log-level debug", ""],
      ["set --dns", "turn the DNS server back on"],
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
    summary: "Reset router options to their defaults",
    details:
      "Removes the options from /etc/weave/weave.conf and applies the change just as weave set does. After a downgrade, you can also use this command to remove options that the older version does not recognize.",
    examples: [
      ["unset relay", ""],
      ["unset mtu dns", "run weave set to list the option names"],
    ],
  }).action(checkingConfinement(lazily(async () => (await import("../launch/set.ts")).unset)));

  command(program, {
    usage: "restart",
    summary: "Restart the router without interrupting container traffic",
    details:
      "Restarts the router with the options in /etc/weave/weave.conf and waits until the host is ready. Container traffic is not interrupted, because the datapath process keeps forwarding it. To restart that process as well, use weave stop and weave launch instead.",
    examples: [["restart", "for example, after editing weave.conf"]],
  })
    .addOption(durationOption("--timeout", "how long to wait for the host to be ready", { max: "1h", default: "1m" }))
    .action(lazily(async () => (await import("../launch/restart.ts")).restart));

  command(program, {
    usage: "stop",
    summary: "Stop the router; containers keep their addresses",
    details:
      "The bridge and the container interfaces are left in place for the next launch, but containers cannot reach other hosts until then.\n\nOn hosts with systemd, the router starts again at boot. To prevent that, run systemctl disable weave.",
    examples: [["stop", ""]],
  })
    .addOption(
      new Option("--uninstall", "for package scripts: also remove the Docker networks and stop forwarding").hideHelp(),
    )
    .action(lazily(async () => (await import("../launch/stop.ts")).stop));

  command(program, {
    usage: "connect <peers...>",
    summary: "Connect to additional hosts",
    details:
      "The router keeps trying to connect, even after a restart, until you run weave forget. The command fails if a peer rejects the connection, for example because the peer belongs to a different mesh.\n\nYou only need to run this command on one member. Once the new peer responds, every member that this host can reach learns the peer's address and also connects to it.",
    examples: [
      ["connect host3", ""],
      ["connect tls://mesh.example.com:443", "connect from a network that allows only HTTPS"],
      ["connect --replace host1 host2", "replace the list of peers"],
    ],
  })
    .option("--replace", "stop trying to connect to any host that is not listed")
    .action(lazily(async () => (await import("../membership/connect.ts")).connect));

  command(program, {
    usage: "forget <peers...>",
    summary: "Stop trying to connect to hosts",
    details:
      "PEERS are host names, or addresses that you passed to weave launch or weave connect. Established connections stay open, and the hosts remain members of the mesh. To remove a member, use weave host rm.",
    examples: [
      ["forget host3", ""],
      ["forget 203.0.113.10", "run weave status targets to list the addresses"],
    ],
  }).action(lazily(async () => (await import("../membership/connect.ts")).forget));

  command(program, {
    usage: "bootstrap",
    summary: "Start a new mesh without waiting for missing hosts",
    details:
      "Hosts launched with --password-file or --open bootstrap a mesh automatically once all of their configured peers have responded. To see which hosts are missing, run weave status. This command skips the wait, and the missing hosts join when they connect.\n\nRun this command on only one host, and only if none of the missing hosts is already in a mesh. Otherwise you end up with two meshes that cannot be merged.\n\nIn a mesh that uses invitations, run this command on an admin host if no host owns an address range any more. On an admin created by weave prepare, the command makes the admin stop waiting to receive records from the other hosts.",
    examples: [["bootstrap", ""]],
  }).action(lazily(async () => (await import("../membership/connect.ts")).bootstrap));

  command(program, {
    usage: "reset",
    summary: "Leave the mesh and delete all weave state on this host",
    details:
      "Deletes this host's identity, its stored options and the Docker networks that use weave. Containers on this host lose their mesh interfaces, and another host takes over this host's address ranges. The router no longer starts at boot.",
    examples: [
      ["reset", "fails with an explanation if the host has containers or is an admin"],
      ["reset --force", ""],
    ],
  })
    .option("--force", "reset even if the host has containers, is an admin, or cannot hand over its addresses")
    .action(lazily(async () => (await import("../launch/reset.ts")).reset));
}
