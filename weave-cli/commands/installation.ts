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
    summary: "Manage the CNI plugins for containerd, CRI-O and podman 4",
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
        "When the router is ready, this also writes the configuration of a network named weave, unless it exists.",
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
      summary: "Remove the CNI plugins and the network's configuration",
      details: "Remove all containers of the network first, because the runtime needs the plugins to disconnect them.",
      examples: [["cni uninstall", ""]],
    }),
  ).action(lazily(async () => (await import("../installation/cni.ts")).uninstallCni));

  const controller = command(program, {
    usage: "kube-controller",
    summary: "Keep a Kubernetes cluster's nodes in the mesh",
    details:
      "The controller has the router of each Node admitted, and those of deleted Nodes ejected. It acts through the router of its own node. The manifests in deploy/kubernetes run one for the cluster.",
    examples: [["kube-controller --reclaim-after 1m", ""]],
  })
    .enablePositionalOptions()
    .addOption(serverOption())
    .option(
      "--secret-file <FILE>",
      "a token from weave invite --cluster NAME, or at least 32 random characters to found a mesh",
      "/etc/weave-admin/secret",
    )
    .addOption(
      durationOption("--reclaim-after", "eject a router DURATION after its Node object was deleted", {
        max: "366d",
        default: "5m",
      }),
    )
    .option("--routers <SELECTOR>", "keep new pods away from nodes whose pod with these labels is not ready")
    .option(
      "--sites <NODE=ADDRESS,...>",
      "give these Nodes public addresses, and all Nodes their addresses on the mesh",
    )
    .option("--k3s", "adapt k3s's CoreDNS and metrics-server to a cluster in several sites")
    .action(lazily(async () => (await import("../../kube/controller/command.ts")).kubeController));

  command(controller, {
    usage: "uninstall",
    summary: "Mark the network of all Nodes as unavailable",
    details:
      "Run this before you remove weave from a cluster, so that no new pods are scheduled on nodes without a network. helm uninstall runs it automatically.",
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
    examples: [["man /usr/local/share/man/man1", "then: man weave-attach"]],
  }).action(async (directory = ".") => (await import("../installation/man.ts")).writeManual(program, directory));

  command(program, {
    usage: "version",
    summary: "Print the versions of the command and the router",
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
    .option("--bin-dir <DIRECTORY>", "the runtime's folder for plugins", defaultCniDirectories.binDir)
    .option("--conf-dir <DIRECTORY>", "the runtime's folder for networks", defaultCniDirectories.confDir);
}

function serverOption(): Option {
  return new Option("--server <URL>", "the API server (default: the pod's)");
}
