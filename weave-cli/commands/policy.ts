/** `weave policy ...`. */

import { type Command, Option } from "commander";
import { command, lazily, noun } from "./command.ts";
import { dryRunOption, fileOption } from "./plan-options.ts";
import { withWaitOptions } from "./wait-options.ts";

export function addCommands(program: Command): void {
  const policy = noun(program, {
    usage: "policy",
    summary: "List, show, suggest, explain and remove network policies",
    details:
      "Network policies control which containers may connect to each other. They are Kubernetes NetworkPolicy and ClusterNetworkPolicy objects, but you do not need Kubernetes to use them. To add or update policies, run weave apply -f PATH.",
    examples: [
      ["policy suggest shop >shop.yaml", "generate policies from recorded connections"],
      ["apply -f shop.yaml", "apply them"],
      ["policy ls", ""],
      ["policy explain shop/web shop/db:5432", "check a connection"],
    ],
  });

  command(policy, {
    usage: "suggest [namespace]",
    summary: "Generate policies that allow only recorded connections",
    details:
      "Run this command on an admin host. It reads the connections that all hosts recorded in the last week and prints one policy per service, selecting the service's containers by label. For services that used DNS names, it also prints a weave.egress label. Each Compose project is treated as a namespace.\n\nComments in the output list the flows that remain denied, such as ICMP and unanswered connection attempts. The suggested policies never allow anything that an existing policy denies. They are not applied, but a preview of their effect is printed to standard error.",
    statuses: {
      6: "a host's history is missing or incomplete, so the policies may deny connections that you need",
    },
    examples: [
      ["policy suggest shop >shop.yaml", "for one Compose project"],
      ["policy suggest", "for all namespaces"],
    ],
  }).action(lazily(async () => (await import("../policy/policy-suggest.ts")).suggest));

  withWaitOptions(
    command(policy, {
      usage: "rm [policy...]",
      summary: "Remove policies from the whole mesh",
      details:
        "A name without a namespace refers to a ClusterNetworkPolicy or to a policy in the default namespace. If any name is unknown, nothing is removed. With -f, the command removes the policies and Namespace labels defined in the manifests, and skips any that do not exist in the mesh.\n\nEstablished connections are closed if the remaining policies deny them. The command lists any connections and attempts from the last week that the removal allows or denies. With --dry-run, the exit statuses are the same as for weave apply.",
      examples: [
        ["policy rm shop/db shop/web", ""],
        ["policy rm -f shop.yaml", "remove all policies defined in a file"],
        ["policy rm --dry-run shop/db", "preview what the removal would allow"],
        ["policy rm guard", "remove a ClusterNetworkPolicy"],
      ],
    }),
  )
    .addOption(dryRunOption())
    .addOption(fileOption().conflicts("cluster"))
    .option("--cluster", "remove the ClusterNetworkPolicies with these names")
    .hook("preAction", (made) => {
      const hasFiles = made.getOptionValue("file") !== undefined;
      if (made.args.length > 0 && hasFiles) made.error("error: specify either policy names or -f, not both");
      if (made.args.length === 0 && !hasFiles)
        made.error("error: specify the policies to remove by name, or pass their manifests with -f", {
          code: "commander.missingArgument",
        });
    })
    .action(lazily(async () => (await import("../policy/policy-rm.ts")).withdraw));

  command(policy, {
    usage: "ls",
    summary: "List policies with their containers and connections",
    details:
      "Counts the matching containers on all hosts and flags selectors that match nothing. A confined host knows only about containers on its own networks. Connections are counted on this host only.",
    examples: [["policy ls", ""]],
  }).action(lazily(async () => (await import("../policy/policy.ts")).list));

  command(policy, {
    usage: "show <policy>",
    summary: "Show a policy's rules and the containers they match",
    details: "Lists the matching containers on all hosts. Connections are counted on this host only.",
    examples: [
      ["policy show shop/db", ""],
      ["policy show db", "omit the namespace if the name is unique"],
    ],
  }).action(lazily(async () => (await import("../policy/policy.ts")).show));

  command(policy, {
    usage: "explain <from> <to[:port]>",
    summary: "Explain whether a connection is allowed, and why",
    details:
      "Evaluates policies, allowlists, networks, exposure, confinement, routes, services and published ports without sending any packets.\n\nFROM and TO can each be an address, a host, or a container or pod on any host, written as name or namespace/name. TO can also be a weave service or the DNS name of a Kubernetes Service. For a service, the connection must be allowed to every replica. If you omit the port, the command lists the open ports.",
    statuses: {
      0: "the connection is allowed",
      1: "the connection is denied",
      10: "the verdict is unknown: a host has not reported the necessary information, a host may not be enforcing its rules, or another cluster makes the decision",
    },
    examples: [
      ["policy explain shop/web shop/db", "list all open ports"],
      ["policy explain shop/web shop/db:5432", ""],
      ["policy explain shop/web office:22", "check a connection to a host"],
      ["policy explain 192.0.2.7 198.51.100.1:443", "check an external client of a published port"],
      ["policy explain shop/web '[fd00::1]:53' --protocol udp", ""],
    ],
  })
    .addOption(
      new Option(
        "--protocol <PROTOCOL>",
        "protocol to check (default: tcp if you specify a port, otherwise all protocols)",
      ).choices(["tcp", "udp", "sctp", "icmp"]),
    )
    .action(lazily(async () => (await import("../policy/policy-explain.ts")).explain));
}
