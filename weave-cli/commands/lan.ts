/** Commands that connect a LAN to the mesh. */
import type { Command } from "commander";
import { checkingConfinement, command, lazily, noun } from "./command.ts";

export function addCommands(program: Command): void {
  const lan = noun(program, {
    usage: "lan",
    summary: "Join the Ethernets of several sites",
    details: "This needs a spare Ethernet port. To reach the addresses of a LAN without one, use weave route.",
    examples: [
      ["lan add eth1", ""],
      ["lan ls", ""],
    ],
  });

  command(lan, {
    usage: "ls",
    summary: "List this host's LAN ports",
    examples: [["lan ls", ""]],
    terms: {
      title: "States",
      entries: [
        ["forwarding", "frames pass between the LAN and the network"],
        ["standby", "another port forwards for this LAN"],
        ["listening", "the port looks for other ports on its LAN, for about two seconds"],
        ["no-link", "the cable is unplugged"],
        ["unusable", "the interface is missing, or the host uses it; the router tries again"],
      ],
    },
  }).action(lazily(async () => (await import("../networks/lan.ts")).list));

  command(lan, {
    usage: "add <port>",
    summary: "Connect the LAN at an Ethernet port to a network",
    details:
      "The LAN's devices then share one Ethernet with the network's containers and with its other LANs. The host must not use PORT itself: it has no address and no route. If several hosts add the same LAN, one forwards and the others stand by. The setting survives a reboot.",
    examples: [
      ["lan add eth1", ""],
      ["lan add eth1 --network plant", "to a separate network"],
      ["lan add eth1 --share-dhcp", "use one DHCP server for several LANs"],
    ],
  })
    .option("--network <NETWORK>", "the network (default: weave)")
    .option("--share-dhcp", "let DHCP, DHCPv6 and router advertisements pass this port")
    .action(checkingConfinement(lazily(async () => (await import("../networks/lan.ts")).add)));

  command(lan, {
    usage: "rm <port...>",
    summary: "Disconnect LANs and restore their ports",
    examples: [["lan rm eth1", ""]],
  }).action(lazily(async () => (await import("../networks/lan.ts")).remove));
}
