/** Commands that connect a LAN to the mesh. */
import type { Command } from "commander";
import { checkingConfinement, command, lazily, noun } from "./command.ts";

export function addCommands(program: Command): void {
  const lan = noun(program, {
    usage: "lan",
    summary: "Bridge Ethernet LANs across sites",
    details: "Bridging a LAN requires a spare Ethernet port. To reach a LAN's addresses without one, use weave route.",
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
        ["forwarding", "the port is forwarding frames between the LAN and the network"],
        ["standby", "another port is forwarding for this LAN"],
        ["listening", "the port is checking for other ports on the same LAN, which takes about two seconds"],
        ["no-link", "the cable is unplugged"],
        ["unusable", "the interface is missing or in use by the host; the router keeps retrying"],
      ],
    },
  }).action(lazily(async () => (await import("../networks/lan.ts")).list));

  command(lan, {
    usage: "add <port>",
    summary: "Bridge the LAN on an Ethernet port to a network",
    details:
      "Devices on the LAN then share one Ethernet segment with the network's containers and any other LANs bridged to it. PORT must be an interface that the host is not using, with no addresses or routes.\n\nIf several hosts add the same LAN, one of them forwards traffic and the others stand by. The change persists across reboots.",
    examples: [
      ["lan add eth1", ""],
      ["lan add eth1 --network plant", "bridge to a separate network"],
      ["lan add eth1 --share-dhcp", "use one DHCP server for several LANs"],
    ],
  })
    .option("--network <NETWORK>", "network to bridge the LAN to (default: weave)")
    .option("--share-dhcp", "allow DHCP, DHCPv6 and router advertisements through this port")
    .action(checkingConfinement(lazily(async () => (await import("../networks/lan.ts")).add)));

  command(lan, {
    usage: "rm <port...>",
    summary: "Disconnect LANs and restore their ports",
    examples: [["lan rm eth1", ""]],
  }).action(lazily(async () => (await import("../networks/lan.ts")).remove));
}
