/** Commands that connect a LAN to the mesh. */
import type { Command } from "commander";
import type { BridgeOptions } from "../bridge.ts";
import { command } from "./command.ts";

export function addLanCommands(program: Command): void {
  program.commandsGroup("LANs:");
  command(program, {
    usage: "bridge [port]",
    summary: "Connect the LAN at an Ethernet port to a network",
    details:
      "The LAN's devices then share one Ethernet with the network's containers and with its other LANs. The host must not use PORT itself: it has no address and no route. If several hosts bridge the same LAN, one forwards and the others stand by. The setting survives a reboot. Without PORT, lists this host's LAN ports.",
    examples: [
      ["bridge eth1", ""],
      ["bridge eth1 --network plant", "to a separate network"],
      ["bridge eth1 --share-dhcp", "use one DHCP server for several LANs"],
      ["bridge", "list the ports"],
    ],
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
  })
    .option("--network <NAME>", "the network (default: weave)")
    .option("--share-dhcp", "let DHCP, DHCPv6 and router advertisements pass this port")
    .action(async (port: string | undefined, options: BridgeOptions) =>
      (await import("../bridge.ts")).bridge(port, options),
    );

  command(program, {
    usage: "unbridge <port>",
    summary: "Disconnect a LAN and restore its port",
    examples: [["unbridge eth1", ""]],
  }).action(async (port: string, options: { json?: boolean }) =>
    (await import("../bridge.ts")).unbridge(port, options),
  );
}
