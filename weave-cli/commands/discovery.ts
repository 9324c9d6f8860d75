/** `weave discovery ...`. */
import type { Command } from "commander";
import { command, lazily, noun } from "./command.ts";

export function addCommands(program: Command): void {
  const discovery = noun(program, {
    usage: "discovery",
    summary: "Let a proxy or monitor discover containers on all hosts",
    details:
      "This host provides a socket that serves a read-only subset of the Docker API for a network. Mount it in place of the Docker socket to let Traefik, caddy-docker-proxy or Prometheus discover the network's containers on this host and on any hosts that you approve. Only containers with the weave.share-labels=true label are listed.",
    examples: [
      ["discovery add shop", "run on the proxy's host"],
      ["discovery approve home shop", "also list the containers on host home"],
      ["discovery show shop", ""],
    ],
  });

  command(discovery, {
    usage: "add <network>",
    summary: "List a network's containers on a read-only Docker API socket",
    details:
      "Run this command on the proxy's host. It prints the lines to add to your Compose file. Initially, only containers on this host are listed.\n\nThe network does not have to exist yet, and you can remove and recreate it later. The change persists across reboots.",
    examples: [["discovery add shop", ""]],
  }).action(lazily(async () => (await import("../networks/discovery.ts")).add));

  command(discovery, {
    usage: "ls",
    summary: "List the served networks and their approved hosts",
    examples: [["discovery ls", ""]],
    terms: {
      title: "States of approved hosts",
      entries: [
        ["unreachable", "the approved host is not connected to this one"],
        ["confined", "the host is not allowed to use the network, so its containers are not listed"],
        ["removed", "the host has left the mesh"],
        ["replaced", "a host with a different key has taken the name, and is not trusted until you approve it"],
      ],
    },
  }).action(lazily(async () => (await import("../networks/discovery.ts")).list));

  command(discovery, {
    usage: "show <network>",
    summary: "Show which containers are listed and why others are not",
    details: "Labels are not shown, because they may contain secrets.",
    examples: [["discovery show shop", ""]],
  }).action(lazily(async () => (await import("../networks/discovery.ts")).show));

  command(discovery, {
    usage: "rm <network...>",
    summary: "Stop serving networks through the Docker API",
    details: "This also deletes the networks' approvals and this host's copy of the labels from other hosts.",
    examples: [["discovery rm shop", ""]],
  }).action(lazily(async () => (await import("../networks/discovery.ts")).remove));

  command(discovery, {
    usage: "approve <host> <network>",
    summary: "Include another host's containers in the listing",
    details:
      "Run this command on the proxy's host. Approve a host only if you trust it with every site that the proxy serves. Its labels configure the proxy, so root on that host can take over any site and make the proxy connect to anything that the proxy can reach.\n\nThe approval is tied to the host's key, so a new host with the same name must be approved again.",
    examples: [["discovery approve home shop", ""]],
  }).action(lazily(async () => (await import("../networks/discovery.ts")).approve));

  command(discovery, {
    usage: "revoke <host> <network>",
    summary: "Stop listing a host's containers",
    details: "This also deletes this host's copy of those containers' labels.",
    examples: [["discovery revoke home shop", ""]],
  }).action(lazily(async () => (await import("../networks/discovery.ts")).revoke));
}
