/** Commands that connect containers, or the host itself, to the mesh. */
import type { Command } from "commander";
import { command, lazily, repeated } from "./command.ts";

const addressHelp =
  "An address can be a fixed address (10.2.1.3/24), any free address in a given subnet (net:10.2.1.0/24), or any free address in the network's own subnet (net:default). The default is net:default.";

export function addCommands(program: Command): void {
  program.commandsGroup("Containers:");
  command(program, {
    usage: "attach <container...>",
    summary: "Connect a container to the mesh",
    details: `CONTAINER is the name or ID of a Docker, podman or containerd container, a process ID, or the name or path of a network namespace. If the container is already on the network, the command updates its settings instead of adding another interface.\n\n${addressHelp}`,
    examples: [
      ["attach web", ""],
      ["attach 10.2.1.3/24 net:default web", "assign two addresses"],
      ["attach --network db postgres", "attach to a separate network"],
      ["attach /run/netns/blue", "attach a network namespace"],
      ["attach --route default web", "send internet traffic through an exit gateway"],
      ["attach --label app=web --namespace shop web", "set labels for network policies"],
    ],
  })
    .usage("[options] [ADDRESS...] CONTAINER")
    .option(
      "--network <NETWORK>",
      "network to attach to; run the command again for each additional network (default: weave, or the network of the attachment being updated)",
    )
    .option("--interface <NAME>", "name of the interface inside the container (default: ethwe, or ethweXXXX)")
    .option(
      "--allow-address <CIDR>",
      "additional source address, subnet or MAC address that the container may use; repeatable",
      repeated,
    )
    .option(
      "--route <CIDR>",
      "use the route to this subnet, or the route named default, as listed by weave route ls; repeatable",
      repeated,
    )
    .option(
      "--label <KEY=VALUE>",
      "label for network policies, in addition to the container's Docker or podman labels; repeatable",
      repeated,
    )
    .option(
      "--namespace <NAME>",
      'namespace for network policies (default: the Compose project if there is one, otherwise "default")',
    )
    .option("--name <NAME>", "DNS name, such as db or db.weave.internal (default: the container's name)")
    .option("--service <NAME>", "make the container a replica of this service; repeatable", repeated)
    .option("--no-dns", "do not add a DNS name")
    .action(lazily(async () => (await import("../containers/attach.ts")).attach));

  command(program, {
    usage: "detach <container>",
    summary: "Disconnect a container from the mesh",
    details: "The container's addresses are released, so other containers can use them.",
    examples: [
      ["detach web", ""],
      ["detach 3f2a9c", "use an ID prefix if the container no longer exists"],
    ],
  })
    .option("--interface <NAME>", "detach only this interface")
    .option("--network <NETWORK>", "detach only from this network")
    .action(lazily(async () => (await import("../containers/attach.ts")).detach));

  command(program, {
    usage: "ps [containers...]",
    summary: "List attached containers and their addresses",
    details:
      "With --all-hosts, the PUBLISHED column lists the container's published ports on all hosts. RECEIVED and SENT show the container's mesh traffic in bytes since it was attached. Ports and traffic are omitted if the host that reports them does not respond within 2 seconds, or if this host is confined.",
    terms: {
      title: "Health",
      entries: [
        ["ok", "the container is running, and no health check is failing"],
        ["unhealthy", "the container's health check is failing or has not passed yet"],
        ["cut-off", "the container's packets are being dropped by its host; run weave status on that host"],
        ["address-lost", "another host owns the container's address; recreate the container"],
        ["unknown", "the container's host is offline"],
      ],
    },
    examples: [
      ["ps", ""],
      ["ps web", "select by ID, ID prefix or Docker name"],
      ["ps --all-hosts", ""],
    ],
  })
    .option("--all-hosts", "list containers on all hosts, with their health and traffic")
    .action(lazily(async () => (await import("../containers/ps.ts")).ps));

  command(program, {
    usage: "expose [addresses...]",
    summary: "Let containers and other hosts connect to this host",
    details: `Opens this host's mesh address to incoming connections and publishes its DNS name, until you run weave hide. The host's firewall still applies.\n\nMachines outside the mesh can connect to containers through this host only if you allow them with --from. On the default network, those machines can then also use this host's mesh address as their DNS server. Each use of --from replaces the previous list, and --from "" clears it.\n\nIf you specify ADDRESSES, those addresses are exposed instead of the host's own. ${addressHelp}`,
    examples: [
      ["expose", "on host office: lets other hosts run ssh office"],
      ["expose net:10.2.1.0/24", "expose a free address in this subnet"],
      ["expose --from wg0", "let machines behind wg0 reach containers and this host's routes"],
      ["expose --name gateway", "use the DNS name gateway.weave.internal"],
    ],
  })
    .option("--name <NAME>", "DNS name on the mesh (default: the host's name)")
    .option("--network <NETWORK>", "network to expose this host on (default: weave)")
    .option(
      "--from <SOURCE>",
      "allow connections to containers from this interface or subnet; on the default network, machines behind an interface can also use this host's routes; repeatable",
      repeated,
    )
    .action(lazily(async () => (await import("../containers/expose.ts")).expose));

  command(program, {
    usage: "hide [addresses...]",
    summary: "Stop accepting connections from the mesh to this host",
    details:
      "Undoes weave expose for the specified addresses, or for all addresses if you specify none. The host can still connect to containers.",
    examples: [["hide", ""]],
  })
    .option("--network <NETWORK>", "hide this host only on this network")
    .action(lazily(async () => (await import("../containers/expose.ts")).hide));
}
