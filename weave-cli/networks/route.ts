/** `weave route ...`. */

import type { RoutesView } from "../../api/announced-routes.ts";
import { WeaveClient } from "../../api/client.ts";
import { invalidField } from "../../api/error.ts";
import { hostArgument } from "../../api/host-label.ts";
import { findHost } from "../../api/host-lookup.ts";
import { cidrContains, parseCidr } from "../../base/address.ts";
import { isIp, parsePrefix, prefixContains } from "../../base/ip.ts";
import { isPrivateNetwork } from "../../base/public-address.ts";
import { overlayBridge } from "../../host/devices/bridge.ts";
import { explainingWait } from "../containers/address-wait.ts";
import { printEnforced, type WaitOptions } from "../enforcement.ts";
import { note, type OutputOptions, print } from "../output.ts";
import { removeAndPrint } from "../remove-each.ts";
import { routesText } from "./routes-text.ts";

export async function add(network: string, { json = false, twoWay = false }: OutputOptions & { twoWay?: boolean }) {
  const route = await explainingWait(new WeaveClient().call("PUT /v1/routes", { network, twoWay }), json);
  print({ json }, route, () => `${route.network}: ${route.state}`);
  if (!json) noteIfPublic(route.network);
  if (route.state !== "unapproved" || json) return;
  note("weave: other hosts will use the route once an admin approves it. Run this on an admin host:");
  const { members } = await new WeaveClient().call("GET /v1/members");
  note(`  weave route approve ${hostArgument(route.host, members)} ${route.network}`);
  if (route.network !== "default") note("To also name a machine in that subnet, add --name NAME=ADDRESS");
}

export async function remove(networks: readonly string[], options: OutputOptions): Promise<void> {
  const client = new WeaveClient();
  await removeAndPrint(
    networks,
    options,
    (network) => client.call("DELETE /v1/routes", { network }),
    (network) => `removed route ${network}`,
    (network) => `this host does not announce ${network}; run weave route ls to list routes`,
  );
}

type ApprovalOptions = OutputOptions & { readonly use?: boolean };

export async function approve(
  host: string,
  network: string,
  { json = false, use = false, name: texts = [] }: ApprovalOptions & { readonly name?: readonly string[] },
): Promise<void> {
  assertHostFirst("approve", host, network, use);
  const client = new WeaveClient();
  const names = texts.filter((text) => text !== "none").map((text) => machineIn(network, text));
  const answer = await client.call("PUT /v1/routes/approvals", {
    network,
    host,
    use,
    ...(texts.length > 0 && { names }),
  });
  print({ json }, answer, () =>
    [
      `${host} may ${use ? "use the route" : "be the gateway"} to ${network}`,
      ...answer.names.map(({ name, address }) => `${name} is ${address}`),
      ...answer.removedNames.map((name) => `removed the name ${name}`),
    ].join("\n"),
  );
  if (json) return;
  for (const warning of answer.warnings) note(`weave: warning: ${warning}`);
  await noteAcceptance(client, network, use ? host : undefined);
}

/** Catches swapped arguments. @throws API_REQUEST_INVALID */
function assertHostFirst(verb: "approve" | "revoke", host: string, network: string, use: boolean): void {
  const isDestination = (word: string) => word === "default" || word.includes("/") || isIp(word);
  if (!isDestination(host) || isDestination(network)) return;
  throw invalidField("host", `the host comes first. Run: weave route ${verb} ${use ? "--use " : ""}${network} ${host}`);
}

/**
 * Tells the user on which hosts root must still run `weave route accept`.
 * @param user with `--use`, the confined host that may now use the route
 */
async function noteAcceptance(client: WeaveClient, network: string, user: string | undefined): Promise<void> {
  if (network === "default") return;
  const members = user === undefined ? [] : (await client.call("GET /v1/members")).members;
  const member = findHost(user ?? "", members, ({ state }) => state !== "removed");
  if (!member?.limit) return noteIfPublic(network);
  const cidr = parseCidr(network);
  const { routes } = await client.call("GET /v1/routes");
  // Find the enclosing route, because an approval may name a part of a route, but a host accepts only whole routes.
  const whole = routes.find((route) => {
    const outer = parseCidr(route.network);
    return outer && cidr && outer.prefixLength <= cidr.prefixLength && cidrContains(outer, cidr.address);
  });
  note(
    `weave: ${user} is limited to certain networks. To let its own programs use the route, run this as root on that host: weave route accept ${whole?.network ?? network}`,
  );
}

function noteIfPublic(network: string): void {
  const cidr = parseCidr(network);
  if (cidr === undefined || cidr.prefixLength === 0 || isPrivateNetwork(cidr)) return;
  note(
    `weave: ${network} has public addresses. To let another host's own programs use the route, run this as root on that host: weave route accept ${network}`,
  );
}

export async function accept(network: string, options: OutputOptions): Promise<void> {
  const answer = await new WeaveClient().call("PUT /v1/routes/accepted", { network });
  print(options, answer, () => `this host accepts routes within ${network}`);
}

export async function decline(network: string, options: OutputOptions): Promise<void> {
  const answer = await new WeaveClient().call("DELETE /v1/routes/accepted", { network });
  const text = `this host no longer accepts routes within ${network}. Routes that do not need to be accepted stay in use; run weave route ls to list them`;
  print(options, answer, ({ changed }) =>
    changed ? text : `nothing to decline: this host has not accepted ${network}`,
  );
}

/**
 * Parses a value of `--name`, such as `printer=192.168.5.50`, whose address must be in `network`.
 * @throws API_REQUEST_INVALID
 */
function machineIn(network: string, text: string): { readonly name: string; readonly address: string } {
  const [name = "", address = ""] = text.split("=");
  const prefix = parsePrefix(network);
  if (prefix === undefined)
    throw invalidField("name", `--name requires a subnet such as 192.168.5.0/24, not ${network}`);
  if (name !== "" && isIp(address) && prefixContains(prefix, address)) return { name, address };
  throw invalidField("name", `--name ${text} is not valid. Use NAME=ADDRESS, with an address in ${network}`);
}

export async function revoke(
  host: string,
  network: string,
  { use = false, ...options }: ApprovalOptions & WaitOptions,
): Promise<void> {
  assertHostFirst("revoke", host, network, use);
  const client = new WeaveClient();
  const answer = await client.call("DELETE /v1/routes/approvals", { network, host, use });
  const permission = `${use ? "use the route" : "be the gateway"} to ${network}`;
  await printEnforced(client, options, { kinds: ["routes"] }, answer, ({ changed }) =>
    changed
      ? `${host} is no longer approved to ${permission}`
      : `nothing to revoke: ${host} is not approved to ${permission}`,
  );
}

export async function list({ json = false, bird = false }: OutputOptions & { bird?: boolean }): Promise<void> {
  const client = new WeaveClient();
  const view = await client.call("GET /v1/routes");
  if (bird) return print({ json }, view, birdText);
  const datapath = view.mode === "routed" ? (await client.call("GET /v1/status")).datapath : undefined;
  print({ json }, view, () => routesText(view, datapath));
}

/**
 * Formats this host's routes as a static protocol for the BGP daemon BIRD 2. The routes lead to weave's bridge, so BIRD
 * withdraws them when the bridge is gone.
 */
function birdText({ exported }: RoutesView): string {
  const routes = exported.map((block) => `  route ${block} via "${overlayBridge}";`);
  const hint = "  # No routes: this host owns no addresses, or has no route added with weave route add --two-way.";
  return ["protocol static weave {", "  ipv4;", ...(routes.length > 0 ? routes : [hint]), "}"].join("\n");
}
