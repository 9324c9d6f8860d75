/** `weave cluster ...`. */

import { type Command, Option } from "commander";
import { command, lazily, noun } from "./command.ts";
import { withWaitOptions } from "./wait-options.ts";

export function addCommands(program: Command): void {
  const cluster = noun(program, {
    usage: "cluster",
    summary: "Make hosts of the mesh nodes of a Kubernetes cluster",
    details:
      "A host with the node role keeps its router, its containers and their names. An empty machine needs none of these commands: the cluster runs its router. weave host ls shows the nodes.",
    examples: [
      ["cluster k3s 203.0.113.1", "before you install the k3s server on this host"],
      ["cluster join k3s", "before you install a k3s agent on this host"],
    ],
  });

  withWaitOptions(
    command(cluster, {
      usage: "k3s [address]",
      summary: "Prepare this host to be the server of a k3s cluster",
      details:
        "Run it before k3s's installer. ADDRESS is the IPv4 address at which all nodes reach this host. The command writes k3s's configuration and manifests, asks for this host's node role, and prints the installer's commands for the server and for the agents. The cluster's admins become root on this host.\n\nRun it again without ADDRESS to print the commands again, or to give the cluster a new release of weave. It keeps the tokens.",
      examples: [
        ["cluster k3s 203.0.113.1", "on an admin"],
        ["cluster k3s --token TOKEN 203.0.113.1", "on another host, with a token from weave invite --cluster NAME"],
        ["cluster k3s --replace-token", "on the server, if it is an admin, after a theft"],
      ],
    }),
  )
    .addOption(new Option("--name <NAME>", "the cluster's name in the mesh (default: k3s)").conflicts("token"))
    .option("--token <TOKEN>", "the cluster's token, or a file that holds it")
    .addOption(new Option("--replace-token", "cancel the cluster's token, and give it a new one").conflicts("token"))
    .option("--image <IMAGE>", "weave's image for the nodes (default: that of this release)")
    .action(lazily(async () => (await import("../k3s/command.ts")).prepareK3s));

  command(cluster, {
    usage: "join <cluster>",
    summary: "Ask that this host becomes a node of a cluster",
    details:
      "An admin approves the request with weave cluster approve; on an admin this command does both. The mesh then reaches the host's kubelet and NodePorts, and no other port. The host's own pods and containers reach all ports that its firewall permits. Until the approval the host has no pods.\n\nA cluster's admins are root on each of its nodes, so they get all rights that this host has in the mesh.",
    examples: [["cluster join shop", ""]],
  }).action(lazily(async () => (await import("../membership/cluster.ts")).join));

  command(cluster, {
    usage: "approve <host> <cluster>",
    summary: "Let a host be a node of the cluster that it asked for",
    details:
      "Run it on an admin, after weave cluster join on that host. weave host ls shows the requests. The host can then speak for the cluster's pods, and the cluster's admins for the host's containers.",
    examples: [["cluster approve office shop", ""]],
  }).action(lazily(async () => (await import("../membership/cluster.ts")).approve));

  withWaitOptions(
    command(cluster, {
      usage: "revoke <host> [cluster]",
      summary: "Revoke a host's approval as a node of a cluster",
      details:
        "Run it on an admin. The host's pods lose their network, but the host stays in the mesh. If you name CLUSTER, the command fails when the host has joined a different cluster.",
      examples: [["cluster revoke office", ""]],
    }),
  ).action(lazily(async () => (await import("../membership/cluster.ts")).revoke));

  command(cluster, {
    usage: "leave",
    summary: "End this host's node role",
    details:
      "The host's pods lose their network. The host stays in the mesh, and its containers are not affected. kubectl delete node and helm uninstall do the same while the cluster's agent runs on this host.",
    examples: [["cluster leave", ""]],
  }).action(lazily(async () => (await import("../membership/cluster.ts")).leave));
}
