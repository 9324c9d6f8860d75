/** `weave policy ...`. */

import { type Command, Option } from "commander";
import { command, lazily, noun } from "./command.ts";
import { dryRunOption, fileOption } from "./plan-options.ts";
import { withWaitOptions } from "./wait-options.ts";

export function addCommands(program: Command): void {
  const policy = noun(program, {
    usage: "policy",
    summary: "Restrict which containers may connect",
    details:
      "Policies are NetworkPolicy and ClusterNetworkPolicy objects of Kubernetes. They work without Kubernetes as well. Apply them with weave apply -f PATH.",
    examples: [
      ["policy suggest shop >shop.yaml", "write policies from the recorded connections"],
      ["apply -f shop.yaml", "apply them"],
      ["policy ls", ""],
      ["policy explain shop/web shop/db:5432", "check a connection"],
    ],
  });

  command(policy, {
    usage: "suggest [namespace]",
    summary: "Print policies that allow only the recorded connections",
    details:
      "Reads the connections that all hosts have recorded in the last week, so run it on an admin host. Prints a policy for each service, which selects its containers by their labels, and the label weave.egress for services that used DNS names. Comments list the flows that stay denied, such as ICMP and unanswered attempts. A Compose project is a namespace. The policies allow nothing that an existing policy denies. Nothing is applied, and standard error shows what applying them would change. Exit status 6: the record of a host is missing or incomplete, so the policies may deny connections that you need.",
    examples: [
      ["policy suggest shop >shop.yaml", "one Compose project"],
      ["policy suggest", "all namespaces"],
    ],
  }).action(lazily(async () => (await import("../policy/policy-suggest.ts")).suggest));

  withWaitOptions(
    command(policy, {
      usage: "rm [policy...]",
      summary: "Remove policies from the whole mesh",
      details:
        "A name without a namespace means a ClusterNetworkPolicy, or a policy in the namespace default. If any name is unknown, nothing is removed. With -f, the command removes the policies of those manifests and the labels of their Namespaces, and skips any that the mesh does not have. Established connections end if the remaining policies forbid them. The command lists the connections and attempts of the last week that the removal allows or denies. --dry-run has the same exit statuses as for weave apply.",
      examples: [
        ["policy rm shop/db shop/web", ""],
        ["policy rm -f shop.yaml", "all policies in a file"],
        ["policy rm --dry-run shop/db", "see what it would open"],
        ["policy rm guard", "a ClusterNetworkPolicy"],
      ],
    }),
  )
    .addOption(dryRunOption())
    .addOption(fileOption().conflicts("cluster"))
    .option("--cluster", "remove the ClusterNetworkPolicies with these names")
    .hook("preAction", (made) => {
      const hasFiles = made.getOptionValue("file") !== undefined;
      if (made.args.length > 0 && hasFiles) made.error("error: give either the names of policies or -f, not both");
      if (made.args.length === 0 && !hasFiles)
        made.error("error: give the names of policies, or their manifests with -f", {
          code: "commander.missingArgument",
        });
    })
    .action(lazily(async () => (await import("../policy/policy-rm.ts")).withdraw));

  command(policy, {
    usage: "ls",
    summary: "List policies with their containers and connections",
    details:
      "Counts the matching containers of all hosts, and points out selectors that match none. A confined host knows only the containers of its networks. Connections are those of this host.",
    examples: [["policy ls", ""]],
  }).action(lazily(async () => (await import("../policy/policy.ts")).list));

  command(policy, {
    usage: "show <policy>",
    summary: "Show a policy's rules and the containers that they match",
    details: "Lists the matching containers of all hosts. Connections are those of this host.",
    examples: [
      ["policy show shop/db", ""],
      ["policy show db", "if only one namespace has it"],
    ],
  }).action(lazily(async () => (await import("../policy/policy.ts")).show));

  command(policy, {
    usage: "explain <from> <to[:port]>",
    summary: "Check whether a connection may pass, and why",
    details:
      "Considers policies, weave.egress, networks, exposure, confinement, routes, services and published ports, and sends no packet. FROM and TO are addresses, hosts, or containers and pods on any host as name or namespace/name. TO may be a service, whose replicas must all be allowed, or the DNS name of a Kubernetes Service. Without a port: lists the open ports. Exit status 0: allowed; 1: denied; 10: unknown, because a host has not reported a fact or is not known to enforce its rules, or because another cluster decides.",
    examples: [
      ["policy explain shop/web shop/db", "all open ports"],
      ["policy explain shop/web shop/db:5432", ""],
      ["policy explain shop/web office:22", "to a host"],
      ["policy explain 192.0.2.7 198.51.100.1:443", "a visitor of a published port"],
      ["policy explain shop/web '[fd00::1]:53' --protocol udp", ""],
    ],
  })
    .addOption(
      new Option("--protocol <PROTOCOL>", "default: tcp if you give a port, otherwise all protocols").choices([
        "tcp",
        "udp",
        "sctp",
        "icmp",
      ]),
    )
    .action(lazily(async () => (await import("../policy/policy-explain.ts")).explain));
}
