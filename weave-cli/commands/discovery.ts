/** `weave discovery ...`. */
import type { Command } from "commander";
import { command, lazily, noun } from "./command.ts";

export function addCommands(program: Command): void {
  const discovery = noun(program, {
    usage: "discovery",
    summary: "Let a proxy or monitor see containers on all hosts",
    details:
      "This host serves a read-only subset of Docker's API for a network. Mount it in place of Docker's socket, and Traefik, caddy-docker-proxy or Prometheus finds the network's containers on this host and on the hosts that you approve. A container is listed only if it has the label weave.share-labels=true.",
    examples: [
      ["discovery add shop", "on the proxy's host"],
      ["discovery approve home shop", "list the containers of the host home too"],
      ["discovery show shop", ""],
    ],
  });

  command(discovery, {
    usage: "add <network>",
    summary: "Serve a network's containers through Docker's API",
    details:
      "Run it on the proxy's host. It prints the lines for your Compose file. At first only this host's containers are listed. The network need not exist yet, and may be removed and created again. The setting persists across reboots.",
    examples: [["discovery add shop", ""]],
  }).action(lazily(async () => (await import("../networks/discovery.ts")).add));

  command(discovery, {
    usage: "ls",
    summary: "List the served networks and their approved hosts",
    examples: [["discovery ls", ""]],
    terms: {
      title: "States of approved hosts",
      entries: [
        ["unreachable", "this host has no connection to it"],
        ["confined", "it may not use the network, so its containers are not listed"],
        ["removed", "it has left the mesh"],
        ["replaced", "a host with another key has taken its name, and is not trusted until you approve it"],
      ],
    },
  }).action(lazily(async () => (await import("../networks/discovery.ts")).list));

  command(discovery, {
    usage: "show <network>",
    summary: "Show which containers are listed, and why others are not",
    details: "It does not print labels, because they may hold secrets.",
    examples: [["discovery show shop", ""]],
  }).action(lazily(async () => (await import("../networks/discovery.ts")).show));

  command(discovery, {
    usage: "rm <network...>",
    summary: "Stop serving networks",
    details: "It also deletes their approvals, and this host's copy of other hosts' labels.",
    examples: [["discovery rm shop", ""]],
  }).action(lazily(async () => (await import("../networks/discovery.ts")).remove));

  command(discovery, {
    usage: "approve <host> <network>",
    summary: "List another host's containers too",
    details:
      "Run it on the proxy's host. Approve only a host that you trust with all of the proxy's sites: its labels configure the proxy, so root on that host can take over any site, and make the proxy connect to anything that the proxy reaches. The approval is bound to the host's key. A new host with the same name needs a new approval.",
    examples: [["discovery approve home shop", ""]],
  }).action(lazily(async () => (await import("../networks/discovery.ts")).approve));

  command(discovery, {
    usage: "revoke <host> <network>",
    summary: "Stop listing a host's containers",
    details: "It also deletes this host's copy of their labels.",
    examples: [["discovery revoke home shop", ""]],
  }).action(lazily(async () => (await import("../networks/discovery.ts")).revoke));
}
