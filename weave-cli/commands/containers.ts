/** Commands that connect containers, or the host itself, to the mesh. */
import type { Command } from "commander";
import { command, lazily, repeated } from "./command.ts";

const addressHelp =
  "ADDRESS is 10.2.1.3/24 (exactly this address), net:10.2.1.0/24 (a free address in this subnet) or net:default (a free address in the network's subnet). Without ADDRESS it is net:default.";

export function addCommands(program: Command): void {
  program.commandsGroup("Containers:");
  command(program, {
    usage: "attach <container...>",
    summary: "Connect a container to the mesh",
    details: `CONTAINER is an id or name in podman, Docker or containerd, a process id, or the path or name of a network namespace. If it is on the network already, the command changes its settings and adds no interface. ${addressHelp}`,
    examples: [
      ["attach web", ""],
      ["attach 10.2.1.3/24 net:default web", "two addresses"],
      ["attach --network db postgres", "see weave network"],
      ["attach /run/netns/blue", "a network namespace"],
      ["attach --route default web", "leave through the gateway of weave route"],
      ["attach --label app=web --namespace shop web", "for weave policy"],
    ],
  })
    .usage("[options] [ADDRESS...] CONTAINER")
    .option("--network <NETWORK>", "the network; attach again for a further one (default: weave, or the one to change)")
    .option("--interface <NAME>", "name of the interface inside the container (default: ethwe, or ethweXXXX)")
    .option(
      "--allow-address <CIDR>",
      "further source address, network or MAC that the container may use; repeatable",
      repeated,
    )
    .option("--route <CIDR>", "reach this network, or default, as weave route ls shows; repeatable", repeated)
    .option("--label <KEY=VALUE>", "label for network policies, beside those in Docker or podman; repeatable", repeated)
    .option("--namespace <NAME>", "namespace for network policies (default: the Compose project, or default)")
    .option("--name <NAME>", "DNS name, such as db or db.weave.internal (default: the container's name)")
    .option("--service <NAME>", "make the container a replica of this service; repeatable", repeated)
    .option("--no-dns", "do not add a DNS name")
    .action(lazily(async () => (await import("../containers/attach.ts")).attach));

  command(program, {
    usage: "detach <container>",
    summary: "Disconnect a container from the mesh",
    details: "Its addresses are free for other containers afterwards.",
    examples: [
      ["detach web", ""],
      ["detach 3f2a9c", "the beginning of an id, for a container that is gone"],
    ],
  })
    .option("--interface <NAME>", "only this interface")
    .option("--network <NETWORK>", "only from this network")
    .action(lazily(async () => (await import("../containers/attach.ts")).detach));

  command(program, {
    usage: "ps [containers...]",
    summary: "List attached containers and their addresses",
    details:
      "With --all-hosts, PUBLISHED has the ports of any host that lead to the container. RECEIVED and SENT are the bytes on the mesh since the container was attached. Ports and bytes are missing if their host does not answer within 2 seconds, or if this host is confined.",
    terms: {
      title: "Health",
      entries: [
        ["ok", "it runs, and no health check fails"],
        ["unhealthy", "its health check fails, or has not passed yet"],
        ["cut-off", "its host drops its packets; run weave status there"],
        ["address-lost", "another host owns its address; create it again"],
        ["unknown", "its host is down"],
      ],
    },
    examples: [
      ["ps", ""],
      ["ps web", "by id, the beginning of the id, or the name in Docker"],
      ["ps --all-hosts", ""],
    ],
  })
    .option("--all-hosts", "list the containers of all hosts, with health and traffic")
    .action(lazily(async () => (await import("../containers/ps.ts")).ps));

  command(program, {
    usage: "expose [addresses...]",
    summary: "Let containers and other hosts connect to this host",
    details: `Opens this host's address on the mesh and publishes its name, until weave hide. Ports that the host's firewall closes stay closed. Machines outside the mesh can connect to containers through this host only with --from. On the network weave, they can then use that address as their DNS server. --from replaces the earlier list; --from "" empties it. ADDRESSES are opened in place of the host's own. ${addressHelp}`,
    examples: [
      ["expose", "on the host office: other hosts can then run ssh office"],
      ["expose net:10.2.1.0/24", "one address of this subnet"],
      ["expose --from wg0", "machines behind the interface wg0 reach containers and this host's routes"],
      ["expose --name gateway", "with the DNS name gateway.weave.internal"],
    ],
  })
    .option("--name <NAME>", "DNS name on the mesh (default: the host's name)")
    .option("--network <NETWORK>", "the network (default: weave)")
    .option(
      "--from <SOURCE>",
      "let an interface or a network connect to containers; on the network weave, an interface also uses this host's routes; may be repeated",
      repeated,
    )
    .action(lazily(async () => (await import("../containers/expose.ts")).expose));

  command(program, {
    usage: "hide [addresses...]",
    summary: "Refuse connections from the mesh to this host",
    details: "Undoes weave expose, for all addresses unless you name some. The host still reaches containers.",
    examples: [["hide", ""]],
  })
    .option("--network <NETWORK>", "only from this network")
    .action(lazily(async () => (await import("../containers/expose.ts")).hide));
}
