/** `weave cluster ...`. */

import { type Command, Option } from "commander";
import { command, lazily, noun } from "./command.ts";
import { withWaitOptions } from "./wait-options.ts";

export function addCommands(program: Command): void {
  const cluster = noun(program, {
    usage: "cluster",
    summary: "Use mesh hosts as Kubernetes nodes",
    details:
      "A host that takes on the node role keeps its router, its containers and their DNS names. These commands are only for machines that already run weave. On any other node, the cluster starts the router itself. To see which hosts are nodes, run weave host ls.",
    examples: [
      ["cluster k3s 203.0.113.1", "before installing the k3s server on this host"],
      ["cluster join k3s", "before installing a k3s agent on this host"],
    ],
  });

  withWaitOptions(
    command(cluster, {
      usage: "k3s [address]",
      summary: "Prepare this host to run a k3s server",
      details:
        "Run this command before the k3s installer. ADDRESS is the IPv4 address at which all nodes can reach this host. The command writes the k3s configuration and manifests, requests the node role for this host, and prints the install commands for the server and the agents. The cluster's administrators gain root access to this host.\n\nTo print the install commands again, or to upgrade the cluster to a new version of weave, rerun the command without ADDRESS. The existing tokens are preserved.",
      examples: [
        ["cluster k3s 203.0.113.1", "on an admin host"],
        ["cluster k3s --token TOKEN 203.0.113.1", "on any other host; get TOKEN from weave invite --cluster NAME"],
        ["cluster k3s --replace-token", "replace a stolen token; the server must be an admin"],
      ],
    }),
  )
    .addOption(new Option("--name <NAME>", "name of the cluster in the mesh (default: k3s)").conflicts("token"))
    .option("--token <TOKEN>", "the cluster's token, or a file that contains it")
    .addOption(new Option("--replace-token", "invalidate the cluster's token and create a new one").conflicts("token"))
    .option("--image <IMAGE>", "weave image to run on the nodes (default: the image for this version)")
    .action(lazily(async () => (await import("../k3s/command.ts")).prepareK3s));

  command(cluster, {
    usage: "join <cluster>",
    summary: "Request that this host join a cluster as a node",
    details:
      "An admin must approve the request with weave cluster approve, and the host cannot run pods until then. On an admin host, the request is approved automatically.\n\nOnce the request is approved, the host's kubelet and NodePorts are reachable from the mesh, but its other ports are not. Pods and containers on the host itself can reach any port that its firewall allows.\n\nA cluster's administrators have root access to every node, so they gain all of this host's privileges in the mesh.",
    examples: [["cluster join shop", ""]],
  }).action(lazily(async () => (await import("../membership/cluster.ts")).join));

  command(cluster, {
    usage: "approve <host> <cluster>",
    summary: "Approve a host's request to join a cluster",
    details:
      "Run this command on an admin host after running weave cluster join on HOST. To see pending requests, run weave host ls.\n\nAn approved host can act on behalf of the cluster's pods, and the cluster's administrators can act on behalf of the host's containers.",
    examples: [["cluster approve office shop", ""]],
  }).action(lazily(async () => (await import("../membership/cluster.ts")).approve));

  withWaitOptions(
    command(cluster, {
      usage: "revoke <host> [cluster]",
      summary: "Revoke a host's approval to be a cluster node",
      details:
        "Run this command on an admin host. The host's pods lose network access, but the host stays in the mesh. If you specify CLUSTER, the command fails if the host has joined a different cluster.",
      examples: [["cluster revoke office", ""]],
    }),
  ).action(lazily(async () => (await import("../membership/cluster.ts")).revoke));

  command(cluster, {
    usage: "leave",
    summary: "Give up this host's role as a cluster node",
    details:
      "The host's pods lose network access. The host stays in the mesh, and its containers are not affected. Running kubectl delete node or helm uninstall has the same effect, provided that the cluster's agent is running on this host.",
    examples: [["cluster leave", ""]],
  }).action(lazily(async () => (await import("../membership/cluster.ts")).leave));
}
