/** Commands that connect weave to the host's container runtimes and shell. */

import { type Command, Option } from "commander";
import { defaultCniDirectories } from "../../api/defaults.ts";
import { printLines } from "../output.ts";
import { command, lazily, noun } from "./command.ts";
import { durationOption } from "./duration-option.ts";

export function addCommands(program: Command): void {
  program.commandsGroup("Installation:");
  const cni = noun(program, {
    usage: "cni",
    summary: "Install and uninstall the CNI plugins",
    examples: [
      ["cni install", ""],
      ["cni uninstall", ""],
    ],
  });

  withCniDirectories(
    command(cni, {
      usage: "install",
      summary: "Install the CNI plugins for containerd, CRI-O and podman 4",
      details:
        "Once the router is ready, the command also writes the CNI configuration for a network named weave, unless that configuration already exists.",
      examples: [
        ["cni install", ""],
        ["cni install --bin-dir /usr/lib/cni", "for podman 4 on Debian 12"],
      ],
    }),
  )
    .addOption(durationOption("--timeout", "how long to wait for the router", { max: "1h", default: "1m" }))
    .action(lazily(async () => (await import("../installation/cni.ts")).installCni));

  withCniDirectories(
    command(cni, {
      usage: "uninstall",
      summary: "Remove the CNI plugins and the network configuration",
      details: "Remove all containers on the network first, because the runtime needs the plugins to disconnect them.",
      examples: [["cni uninstall", ""]],
    }),
  ).action(lazily(async () => (await import("../installation/cni.ts")).uninstallCni));

  const controller = command(program, {
    usage: "kube-controller",
    summary: "Keep a Kubernetes cluster's nodes in sync with the mesh",
    details:
      "The controller admits each Node's router to the mesh and removes the routers of deleted Nodes. It makes these changes through the router on the node where it runs. The manifests in deploy/kubernetes run one controller per cluster.",
    examples: [["kube-controller --reclaim-after 1m", ""]],
  })
    .enablePositionalOptions()
    .addOption(serverOption())
    .option(
      "--secret-file <FILE>",
      "file that contains either a token from weave invite --cluster NAME or, to bootstrap a new mesh, at least 32 random characters",
      "/etc/weave-admin/secret",
    )
    .addOption(
      durationOption("--reclaim-after", "how long to wait after a Node object is deleted before removing its router", {
        max: "366d",
        default: "5m",
      }),
    )
    .option(
      "--routers <SELECTOR>",
      "label selector for the router pods; new pods are kept off a node while its router pod is not ready",
    )
    .option(
      "--sites <NODE=ADDRESS,...>",
      "assign these public addresses to the named Nodes, and assign every Node its mesh address",
    )
    .option("--k3s", "configure the k3s CoreDNS and metrics-server for a cluster that spans several sites")
    .action(lazily(async () => (await import("../../kube/controller/command.ts")).kubeController));

  command(controller, {
    usage: "uninstall",
    summary: "Mark the network as unavailable on all Nodes",
    details:
      "Run this command before you remove weave from a cluster, so that new pods are not scheduled on nodes that have no network. It runs automatically during helm uninstall.",
    examples: [["kube-controller uninstall", ""]],
  })
    .addOption(serverOption())
    .action(lazily(async () => (await import("../../kube/controller/command.ts")).uninstallFromCluster));

  command(program, {
    usage: "completion <shell>",
    summary: "Print the completion script for bash, zsh or fish",
    examples: [
      ["completion bash > /etc/bash_completion.d/weave", ""],
      ["completion fish > ~/.config/fish/completions/weave.fish", ""],
    ],
  }).action(lazily(async () => (await import("../installation/completion.ts")).completion));

  command(program, {
    usage: "man [directory]",
    summary: "Write the manual pages to a directory",
    examples: [["man /usr/local/share/man/man1", "then run man weave-attach"]],
  }).action(async (directory = ".") => (await import("../installation/man.ts")).writeManual(program, directory));

  command(program, {
    usage: "version",
    summary: "Show the CLI and router versions",
    examples: [["version", ""]],
  }).action(lazily(async () => (await import("../installation/version.ts")).version));

  // Called by the completion scripts.
  program.command("complete-words [words...]", { hidden: true }).action(async (words: string[]) => {
    const { candidatesFor } = await import("../installation/completion.ts");
    printLines((await candidatesFor(program, words)).join("\n"));
  });
}

function withCniDirectories(made: Command): Command {
  return made
    .option("--bin-dir <DIRECTORY>", "directory for CNI plugins", defaultCniDirectories.binDir)
    .option("--conf-dir <DIRECTORY>", "directory for CNI network configurations", defaultCniDirectories.confDir);
}

function serverOption(): Option {
  return new Option("--server <URL>", "URL of the Kubernetes API server (default: the in-cluster address)");
}
