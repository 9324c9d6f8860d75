/** `weave discovery ...`: the networks whose containers this host serves through Docker's API. */
import { WeaveClient } from "../../api/client.ts";
import type { DiscoveredContainerView, DiscoveryView } from "../../api/discovery.ts";
import { note, type OutputOptions, print } from "../output.ts";
import { removeAndPrint } from "../remove-each.ts";
import { labelled, table } from "../render.ts";

/** The path at which the printed Compose lines mount the socket's directory. */
const mountPoint = "/discovery";

export async function add(network: string, options: OutputOptions): Promise<void> {
  const answer = await new WeaveClient().call("PUT /v1/discovery/{network}", { network });
  print(options, answer, setUpText);
  warn(options, answer.warnings);
}

export async function list(options: OutputOptions): Promise<void> {
  print(options, await new WeaveClient().call("GET /v1/discovery"), networksText);
}

export async function show(network: string, options: OutputOptions): Promise<void> {
  const answer = await new WeaveClient().call("GET /v1/discovery/{network}", { network });
  print(options, answer, networkText);
  warn(options, answer.warnings);
}

export async function remove(networks: readonly string[], options: OutputOptions): Promise<void> {
  const client = new WeaveClient();
  await removeAndPrint(
    networks,
    options,
    (network) => client.call("DELETE /v1/discovery/{network}", { network }),
    (network) => `stopped serving ${network}`,
    (network) => `this host does not serve ${network}; run weave discovery ls to list the networks that it serves`,
  );
}

export async function approve(host: string, network: string, options: OutputOptions): Promise<void> {
  const answer = await new WeaveClient().call("PUT /v1/discovery/{network}/hosts/{host}", { network, host });
  print(options, answer, ({ name, key }) => `this host now lists ${name}'s containers on ${network} (key ${key})`);
  warn(options, answer.warnings);
}

export async function revoke(host: string, network: string, options: OutputOptions): Promise<void> {
  const answer = await new WeaveClient().call("DELETE /v1/discovery/{network}/hosts/{host}", { network, host });
  print(options, answer, ({ changed }) =>
    changed
      ? `${host} is no longer approved for ${network}`
      : `nothing to revoke: ${host} is not approved for ${network}`,
  );
}

function warn({ json }: OutputOptions, warnings: readonly string[]): void {
  if (!json) for (const warning of warnings) note(`weave: warning: ${warning}`);
}

function setUpText({ network, directory }: DiscoveryView): string {
  return [
    `Serving the containers on ${network} at ${directory}/docker.sock`,
    "In the proxy's Compose file, replace the Docker socket mount with these lines:",
    "",
    "    volumes:",
    `      - ${directory}:${mountPoint}:ro`,
    "    environment:",
    `      DOCKER_HOST: unix://${mountPoint}/docker.sock`,
    "",
    `Traefik needs --providers.docker.endpoint=unix://${mountPoint}/docker.sock instead of the variable.`,
    "Add the weave.share-labels=true label to each container that the proxy should see.",
    `To list another host's containers too, run weave discovery approve HOST ${network}`,
  ].join("\n");
}

function approvedText({ approved }: DiscoveryView): string {
  return approved.map(({ name, state }) => (state === "reachable" ? name : `${name} (${state})`)).join(", ") || "none";
}

function networksText(views: readonly DiscoveryView[]): string {
  if (views.length === 0) return "this host does not serve any networks. Add one with weave discovery add NETWORK";
  const rows = views.map((view) => [
    view.network,
    view.exists ? String(view.listed) : "no such network",
    approvedText(view),
    view.directory,
  ]);
  return table([["NETWORK", "CONTAINERS", "APPROVED HOSTS", "DIRECTORY"], ...rows]);
}

function networkText(view: DiscoveryView & { readonly containers: readonly DiscoveredContainerView[] }): string {
  const { network, exists, directory, containers } = view;
  const heading = labelled(
    [
      ["Network", exists ? network : `${network} (no such network yet)`],
      ["Socket", `${directory}/docker.sock`],
      ["Approved hosts", approvedText(view)],
    ],
    "Approved hosts".length,
  );
  const listed = containers
    .filter(({ state }) => state === "listed")
    .map(({ name, host, addresses, reason }) => [name, host, addresses.join(" "), reason ?? ""]);
  const others = containers
    .filter(({ state }) => state !== "listed")
    .map(({ name, host, reason }) => [name, host, reason ?? ""]);
  return [
    heading,
    listed.length > 0 ? table([["LISTED", "HOST", "ADDRESSES", "NOTE"], ...listed]) : "No containers are listed.",
    ...(others.length > 0 ? [table([["NOT LISTED", "HOST", "REASON"], ...others])] : []),
  ].join("\n\n");
}
