/** `weave host ...`, and `weave network accept`, which is this host's side of `weave host confine`. */

import type { RouteView } from "../../api/announced-routes.ts";
import { WeaveClient } from "../../api/client.ts";
import { apiError, invalidField } from "../../api/error.ts";
import { hostLabel } from "../../api/host-label.ts";
import { findHost } from "../../api/host-lookup.ts";
import type { MembersView } from "../../api/members.ts";
import { ownNetworksText, unacceptedGrant, usableNetworks } from "../../api/network-limit.ts";
import { escapeControls } from "../../base/printable.ts";
import { printEnforced, type WaitOptions } from "../enforcement.ts";
import { note, type OutputOptions, print } from "../output.ts";
import { removeEach } from "../remove-each.ts";
import { type EjectOptions, eject, membersText, waitingText } from "./members.ts";

export async function list({ json = false }: { readonly json?: boolean }): Promise<void> {
  const { invitations: _, ...hosts } = await new WeaveClient().call("GET /v1/members");
  print({ json }, hosts, membersText);
}

export async function rename(host: string, name: string, { json = false }: { readonly json?: boolean }): Promise<void> {
  const client = new WeaveClient();
  const warningsNow = async () => new Set((await client.call("GET /v1/status")).router.warnings);
  const before = await warningsNow();
  const { changed } = await client.call("POST /v1/members/rename", { peer: host, name });
  // Print the warnings that the new name has caused: a policy may still deny the host by its former name.
  for (const warning of (await warningsNow()).difference(before)) note(escapeControls(`weave: warning: ${warning}`));
  print({ json }, { changed, host, name }, () =>
    changed ? `${host} is now named ${name}` : `nothing to rename: the host is already named ${name}`,
  );
}

export async function trust(host: string, options: WaitOptions): Promise<void> {
  const client = new WeaveClient();
  const { members } = await client.call("GET /v1/members");
  const member = findHost(
    host,
    members.filter(({ state }) => state !== "removed"),
  );
  if (member === undefined)
    throw apiError("PEER_UNKNOWN", `unknown host ${host}; run weave host ls to list the members`, { peer: host });
  const { key, name, id } = member;
  const { changed } = await client.call("PUT /v1/settings/trusted", { key, name });
  const render = () => `host ${id} is trusted as ${name}`;
  await printEnforced(client, options, { kinds: ["policies"] }, { changed, host: name, key }, render);
}

export async function confine(
  host: string,
  networks: readonly string[],
  { allowOutdated = false, ...options }: WaitOptions & { readonly allowOutdated?: boolean },
): Promise<void> {
  const client = new WeaveClient();
  const { key, result, render } = await grantNetworks(client, host, [...new Set(networks)], allowOutdated);
  await printEnforced(client, options, { kinds: ["members"], except: [key ?? host] }, result, render);
}

export async function unconfine(host: string, options: OutputOptions): Promise<void> {
  const { result, render } = await grantNetworks(new WeaveClient(), host, null, false);
  print(options, result, render);
}

/** Sets the networks that `host` may use, where null means all. Returns the host's key and the command's output. */
async function grantNetworks(
  client: WeaveClient,
  host: string,
  networks: readonly string[] | null,
  allowOutdated: boolean,
) {
  const { changed } = await client.call("POST /v1/members/confine", { peer: host, networks, allowOutdated });
  const { members } = await client.call("GET /v1/members");
  const member = findHost(host, members, ({ state }) => state !== "removed");
  const waiting = member && unacceptedGrant(member);
  const result = { changed, host, networks, awaitedCommand: waiting?.command ?? null };
  const render = () => {
    const granted =
      networks === null ? `${host} may use all networks` : `${host} is confined to ${networks.join(", ")}`;
    return member && waiting ? `${granted}\n${waitingText(member)}` : granted;
  };
  return { key: member?.key, result, render };
}

export async function accept(
  named: readonly string[],
  { json = false, all = false }: { readonly json?: boolean; readonly all?: boolean },
): Promise<void> {
  if (all === named.length > 0)
    throw invalidField("networks", "specify either the additional networks that this host may use, or --all");
  const client = new WeaveClient();
  await assertNoHostIsNamed(client, named);
  const { changed } = await client.call("POST /v1/members/accept", { networks: all ? null : named });
  const [{ router }, { members }] = await Promise.all([client.call("GET /v1/status"), client.call("GET /v1/members")]);
  const own = members.find(({ id }) => id === router.id);
  const usable = own && usableNetworks(own);
  print({ json }, { changed, networks: usable ?? null }, () => {
    const now = `this host may use ${(own && ownNetworksText(own)) ?? "all networks"}`;
    const missing = named.filter((name) => usable?.includes(name) === false);
    if (usable === undefined || (!all && missing.length === 0)) return now;
    const words = all ? `unconfine ${router.name}` : ["confine", router.name, ...usable, ...missing].join(" ");
    return `${now}\nFor ${all ? "all networks" : missing.join(", ")}, an admin must also run: weave host ${words}`;
  });
}

/**
 * Catches the mistake `weave network accept HOST`, with which an admin tries to accept networks for another host.
 * @throws API_REQUEST_INVALID
 */
async function assertNoHostIsNamed(client: WeaveClient, named: readonly string[]): Promise<void> {
  const [{ router }, { members }] = await Promise.all([client.call("GET /v1/status"), client.call("GET /v1/members")]);
  const host = members.find(({ name, limit }) => limit !== null && named.includes(name));
  // If this host's own root has limited its networks, `weave network accept` is meant to run here. The argument may then
  // be a network that has the same name as a host.
  if (host === undefined || members.some(({ id, limit }) => id === router.id && limit !== null)) return;
  const command = unacceptedGrant(host)?.command ?? "weave network accept NETWORK";
  throw invalidField(
    "networks",
    `${host.name} is a host, not a network, and only root on that host can accept networks for it. On that host, run: ${command}`,
  );
}

export async function remove(hosts: readonly string[], options: EjectOptions): Promise<void> {
  const client = new WeaveClient();
  const { routes } = await client.call("GET /v1/routes");
  await eject(hosts, options);
  noteLostRoutes(await client.call("GET /v1/members"), routes);
}

export async function readmit(hosts: readonly string[], options: OutputOptions): Promise<void> {
  const client = new WeaveClient();
  const admit = (peer: string) => client.call("POST /v1/members/admit", { peer });
  const { changed, removed: readmitted, absent: members } = await removeEach(hosts, options, admit);
  print(options, { changed, peers: [...readmitted, ...members] }, () =>
    [
      ...readmitted.map((host) => `${host} can connect again`),
      ...members.map((host) => `nothing to readmit: ${host} is already a member`),
    ].join("\n"),
  );
}

/** Tells the user which routes have lost their gateway. `routes` is the list from before the hosts were removed. */
function noteLostRoutes({ members }: MembersView, routes: readonly RouteView[]): void {
  const isRemoved = ({ host }: RouteView) => members.some(({ id, state }) => id === host.id && state === "removed");
  const approved = routes.filter(({ state }) => state !== "unapproved");
  for (const { network, host, twoWay } of approved.filter(isRemoved)) {
    const successor = approved.find(
      (route) => route.network === network && route.state !== "down" && !isRemoved(route),
    );
    const next = successor
      ? `The gateway is now ${hostLabel(successor.host)}`
      : `To keep the route, run this on another host in that network: weave route add ${network}${twoWay ? " --two-way" : ""}`;
    note(escapeControls(`weave: removing ${hostLabel(host)} also removes its route to ${network}. ${next}`));
  }
}
