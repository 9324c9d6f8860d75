/** `weave dns ...`. */

import { Resolver } from "node:dns/promises";
import { WeaveClient } from "../../api/client.ts";
import { apiError, invalidField } from "../../api/error.ts";
import { findHost } from "../../api/host-lookup.ts";
import type { NameRequest, NamesView } from "../../api/names.ts";
import { WeaveError } from "../../base/error.ts";
import { ipOf, isIp } from "../../base/ip.ts";
import { isRuntimeId } from "../../host/containers/attachment.ts";
import { printEnforced, type WaitOptions } from "../enforcement.ts";
import { cliError } from "../error.ts";
import { note, print } from "../output.ts";
import { removeAndPrint } from "../remove-each.ts";
import { table } from "../render.ts";
import { remainingOwnersText } from "./remaining-name.ts";
import { hasName } from "./services-text.ts";

export interface NameOptions {
  readonly json?: boolean;
  /** Services for SRV records, each in the form `http=8080` or `dns/udp=53`. */
  readonly service?: readonly string[];
}

interface RemoveOptions {
  readonly json?: boolean;
  readonly container?: string;
  readonly address?: readonly string[];
}

export interface LookupOptions {
  readonly json?: boolean;
  readonly network?: string;
}

export async function add(
  name: string,
  targets: readonly string[],
  { json = false, service }: NameOptions,
): Promise<void> {
  const services = service && Object.fromEntries(service.map(splitService));
  const registered = await new WeaveClient()
    .call("POST /v1/names", { ...requestOf(name, targets), services })
    .catch(explainTarget);
  print({ json }, registered, (view) => `${view.name} ${view.addresses.join(" ")}`);
  if (!json) for (const warning of registered.warnings) note(`weave: warning: ${warning}`);
}

/** Rethrows `error`. If the container is unknown, adds what a target can be. */
function explainTarget(error: WeaveError): never {
  if (error.code !== "HOST_CONTAINER_UNKNOWN") throw error;
  const remedy =
    "TARGET must be an IP address or a container on this host, as weave ps lists it. It cannot be another DNS name";
  throw new WeaveError(error.code, `${error.message}. ${remedy}`, error.facts);
}

export async function remove(
  names: readonly string[],
  { container, address, ...options }: RemoveOptions,
): Promise<void> {
  const misplaced = names.find(isAddress);
  if (misplaced !== undefined)
    throw invalidField("name", `${misplaced} is an address, not a name. Run: weave dns rm NAME --address ${misplaced}`);
  const client = new WeaveClient();
  const removeName = async (name: string) => {
    const { changed } = await client.call("DELETE /v1/names", { name, container, addresses: address });
    // With --container, other owners are meant to keep the name.
    if (container !== undefined) return { changed };
    const owners = remainingOwnersText(name, await client.call("GET /v1/names"), address);
    if (owners === undefined) return { changed };
    const outcome = changed
      ? `removed the record that was added on this host, but ${name} still resolves`
      : `cannot remove ${name}`;
    throw cliError("NAME_STILL_EXISTS", `${outcome}: ${owners}`, { name });
  };
  await removeAndPrint(
    names,
    options,
    removeName,
    (name) =>
      `removed ${address ? `${address.join(", ")} from ` : ""}DNS name ${name}${container ? ` for container ${container}` : ""}`,
    (name) =>
      `no matching record for ${name} was added on this host; run weave dns ls to see which host added each name`,
  );
}

export async function approve(host: string, name: string, options: NameOptions): Promise<void> {
  const answer = await new WeaveClient()
    .call("PUT /v1/names/approvals", { name, host })
    .catch((error: WeaveError) => explainOrder(error, "approve", host, name));
  print(options, answer, () => `${host} may add the name ${name}`);
}

export async function revoke(host: string, name: string, options: WaitOptions): Promise<void> {
  const client = new WeaveClient();
  const answer = await client
    .call("DELETE /v1/names/approvals", { name, host })
    .catch((error: WeaveError) => explainOrder(error, "revoke", host, name));
  await printEnforced(client, options, { kinds: ["names"] }, answer, ({ changed }) =>
    changed
      ? `${host} is no longer approved to add the name ${name}`
      : `nothing to revoke: ${host} is not approved to add the name ${name}`,
  );
}

/** Rethrows `error`, or shows the right order if `host` is unknown and `name` is a host. */
async function explainOrder(error: WeaveError, verb: "approve" | "revoke", host: string, name: string): Promise<never> {
  if (error.code !== "PEER_UNKNOWN") throw error;
  const { members } = await new WeaveClient().call("GET /v1/members");
  if (!members.some((member) => findHost(name, [member]))) throw error;
  throw invalidField("host", `the host comes first. Run: weave dns ${verb} ${name} '${host}'`);
}

/**
 * Queries this host's DNS server, and prints one address per line. Tries the name in the mesh's domain first.
 * @throws NAME_UNKNOWN, NAMES_NOT_SERVED
 */
export async function lookup(name: string, { json = false, network }: LookupOptions): Promise<void> {
  const view = await new WeaveClient().call("GET /v1/names");
  const answer = network === undefined ? await resolved(name, view) : await onNetwork(name, network, view);
  if (!json) await noteServiceAddress(name, network);
  if (answer.addresses.length === 0)
    throw apiError("NAME_UNKNOWN", `${name} has no address. Run weave dns ls to list mesh DNS names`, { name });
  print({ json }, answer, ({ addresses }) => addresses.join("\n"));
}

/** Points out that containers get another answer for a service than this host's own programs do. */
async function noteServiceAddress(text: string, onNetwork = "weave"): Promise<void> {
  const { name, address } =
    (await new WeaveClient().call("GET /v1/services")).find(
      (service) => service.network === onNetwork && !service.retired && hasName(service, text),
    ) ?? {};
  if (address)
    note(`${name} is a service: containers resolve it to ${address}, while hosts resolve it to its replicas`);
}

/**
 * Looks up a name of the given network through the router's API. The DNS server cannot be used, because it answers the
 * host's own queries only with names of the default network.
 */
async function onNetwork(text: string, network: string, { domain }: NamesView) {
  const short = text.toLowerCase().replace(/\.$/, "");
  const name = short.endsWith(`.${domain}`) ? short : `${short}.${domain}`;
  return { name, ...(await new WeaveClient().call("POST /v1/names/lookup", { name, networks: [network] })) };
}

async function resolved(name: string, { listening, domain }: NamesView) {
  const resolver = new Resolver({ timeout: 3_000, tries: 2 });
  resolver.setServers(serversFrom(listening));
  const isWhole = name.endsWith(".") || name.toLowerCase().endsWith(`.${domain}`);
  let answer = { name, addresses: [] as readonly string[] };
  for (const asked of isWhole ? [name] : [`${name}.${domain}`, name]) {
    if (answer.addresses.length === 0) answer = { name: asked, addresses: await addressesOf(asked, resolver) };
  }
  return answer;
}

async function addressesOf(name: string, resolver: Resolver): Promise<readonly string[]> {
  const asked = [resolver.resolve4(name), resolver.resolve6(name)];
  return (await Promise.all(asked.map((found) => found.catch(noneOrFailure)))).flat();
}

/**
 * @example
 * names of weave.internal are served at 169.254.67.83; other names are forwarded to 192.0.2.1
 *
 * NAME  ADDRESSES  CONTAINER     HOST
 * db    10.32.0.2  db            h1
 */
function namesText({ domain, listening, failures, upstream, names, approvals }: NamesView): string {
  const where = listening.length === 0 ? "not served on this host" : `served at ${listening.join(", ")}`;
  const others =
    upstream.length === 0
      ? "there is no DNS server for other names"
      : `other names are forwarded to ${upstream.join(", ")}`;
  const hasSeparate = names.some(({ network }) => network !== undefined);
  const headings = ["NAME", ...(hasSeparate ? ["NETWORK"] : []), "ADDRESSES", "CONTAINER", "HOST"];
  const short = (name: string) => (name.endsWith(`.${domain}`) ? name.slice(0, -domain.length - 1) : name);
  const approved = approvals.map(({ name, host }) => [short(name), host.name || "(removed)"]);
  // Maps host and container id to the container's name. A stopped container is known only by its DNS names,
  // so the DNS name that is not an alias stands in for its name.
  const own = new Map([
    ...names.flatMap((entry) => (entry.alias ? [] : [[`${entry.host.id} ${entry.owner}`, short(entry.name)] as const])),
    ...names.flatMap((entry) =>
      entry.container ? [[`${entry.host.id} ${entry.owner}`, entry.container] as const] : [],
    ),
  ]);
  const containerOf = (owner: string, host: string) => (isRuntimeId(owner) && own.get(`${host} ${owner}`)) || owner;
  const rows = names.map(
    ({ name, network, addresses, owner, host, offline, unhealthy, stopping, service, overridden }) => [
      `${short(name)}${service ? " (service)" : ""}`,
      ...(hasSeparate ? [network ?? "weave"] : []),
      `${addresses.join(" ") || "(stopped)"}${overridden ? " (overridden)" : ""}`,
      containerOf(owner, host.id),
      `${host.name}${offline ? " (offline)" : ""}${unhealthy ? " (unhealthy)" : ""}${stopping ? " (stopping)" : ""}`,
    ],
  );
  return [
    `names in ${domain} are ${where}; ${others}`,
    ...Object.entries(failures).map(([address, reason]) => `  ! not served at ${address}: ${reason}`),
    ...(rows.length === 0 ? [] : ["", table([headings, ...rows])]),
    ...(names.some(({ service }) => service)
      ? [
          "",
          "In containers, a service's name resolves to its service address. Run weave service ls to see these addresses.",
        ]
      : []),
    ...(approved.length === 0 ? [] : ["", table([["APPROVED NAME", "HOST"], ...approved])]),
  ].join("\n");
}

function isAddress(word: string): boolean {
  return isIp(ipOf(word));
}

/** Builds the request from the arguments of `weave dns add`. @throws API_REQUEST_INVALID */
function requestOf(name: string, targets: readonly string[]): NameRequest {
  const addresses = targets.filter(isAddress);
  const others = targets.filter((word) => !isAddress(word));
  if (isAddress(name))
    throw invalidField("name", `the name comes first. Run: weave dns add NAME ${[name, ...addresses].join(" ")}`);
  if (others.length > 1)
    throw invalidField(
      "container",
      `${others.join(" and ")} are not addresses, and only one target can be a container`,
    );
  return { container: others[0], name, ...(addresses.length > 0 && { addresses }) };
}

function splitService(text: string): readonly [string, number] {
  const [, service = "", protocol = "tcp", port] = /^([a-z0-9-]+)(?:\/(tcp|udp|sctp))?=(\d+)$/.exec(text) ?? [];
  if (port !== undefined) return [`_${service}._${protocol}`, Number(port)];
  throw invalidField("service", `${text} is not a valid service. Use a form such as http=8080 or dns/udp=53`);
}

/** @throws NAMES_NOT_SERVED */
function serversFrom(listening: readonly string[]): readonly string[] {
  if (listening.length > 0) return listening;
  throw cliError(
    "NAMES_NOT_SERVED",
    "this host's DNS server is not running. Unless the router was launched with --no-dns, run weave dns ls to see why",
  );
}

/** Returns no addresses if the name or its record does not exist. @throws NAMES_NOT_SERVED for other DNS errors */
function noneOrFailure(error: NodeJS.ErrnoException & { readonly hostname?: string }): readonly string[] {
  if (error.code === "ENOTFOUND" || error.code === "ENODATA") return [];
  const reason =
    error.code === "ESERVFAIL" || error.code === "EREFUSED"
      ? `${error.hostname} is not a mesh name, and none of the DNS servers in this host's /etc/resolv.conf can resolve it`
      : `this host's DNS server is not responding: ${error.message}`;
  throw cliError("NAMES_NOT_SERVED", reason, {}, error);
}

export async function list({ json = false }: NameOptions): Promise<void> {
  print({ json }, await new WeaveClient().call("GET /v1/names"), namesText);
}
