/**
 * An *allowlist* is the list of destinations to which a container may connect. The label `weave.egress` of a container or
 * a network gives its initial entries. This file has the syntax, and features/allowlists enforces the lists.
 */
import { type AllowlistOwner, allowlistName } from "../../api/allowlists.ts";
import { apiError } from "../../api/error.ts";
import type { Cidr } from "../../base/address.ts";
import { type DomainPattern, isWildcard, matchesDomain, parseDomainPattern } from "../../base/domain-pattern.ts";
import { familyOf, ipOf, type Prefix, parseIp, parseNetwork, prefixOf } from "../../base/ip.ts";
import { IpSet } from "../../base/ip-set.ts";
import { shown } from "../../base/json/values.ts";
import { defaultNetworkName } from "../networks/network.ts";

export const egressLabel = "weave.egress";

/**
 * The names that Docker and podman give the host in a container's /etc/hosts. They allow all addresses of the host,
 * because the runtime chooses the address, and the container can edit that file.
 */
export const hostNames: readonly string[] = ["host.docker.internal", "host.containers.internal"];

/** An empty allowlist forbids all outgoing connections. */
export type Allowlist = readonly AllowlistEntry[];

interface NameEntry {
  readonly name: DomainPattern;
  /** The entry begins with `privatePrefix`, so it also allows the name's private addresses, and those of the host. */
  readonly isPrivate?: boolean;
}

export type AllowlistEntry = (NameEntry | { readonly network: Prefix }) & {
  /** The TCP and UDP port. If absent, all protocols and ports are allowed. */
  readonly port?: number | undefined;
};

/** A list, and whose it is. */
export interface AppliedAllowlist extends AllowlistOwner {
  readonly entries: Allowlist;
}

/**
 * The length of an allowlist is limited because each network becomes a rule, and a new connection passes these rules in
 * sequence.
 */
export const entriesMax = 256;
const portMax = 65_535;
const privatePrefix = "private:";

/**
 * Parses the entries of the label `weave.egress`, such as `*.example.org:443` and `[2001:db8::/32]:22`.
 * @throws API_REQUEST_INVALID
 */
export function parseAllowlist(texts: readonly string[]): Allowlist {
  const invalid = (problem: string) =>
    apiError("API_REQUEST_INVALID", `the allowlist (${egressLabel}) ${problem}`, { field: egressLabel });
  if (texts.length > entriesMax)
    throw invalid(`has more than ${entriesMax} entries. Use wildcards such as *.example.org, or larger address ranges`);
  return texts.map((text) => {
    const entry = parseEntry(text);
    if (entry !== undefined) return entry;
    throw invalid(
      `has an invalid entry ${shown(text)}. Use a name or an address range without host bits, with an optional port. Examples: api.example.com, *.example.org:443, private:mirror.example.com, db:5432, 192.168.5.0/24, [2001:db8::1]:22`,
    );
  });
}

/** Parses the value of the label `weave.egress`. @throws API_REQUEST_INVALID */
export function allowlistInLabel(value: string): Allowlist {
  return parseAllowlist(value.split(/[\s,]+/).filter((text) => text !== ""));
}

/** Returns the canonical text of an entry, which `parseAllowlist` reads back. */
export function formatEntry(entry: AllowlistEntry): string {
  const port = entry.port === undefined ? "" : `:${entry.port}`;
  if ("name" in entry) return (entry.isPrivate ? privatePrefix : "") + entry.name + port;
  const address = ipOf(entry.network);
  const destination = prefixOf(address) === entry.network ? address : entry.network;
  return port !== "" && familyOf(address) === "IPv6" ? `[${destination}]${port}` : destination + port;
}

/** Whether `wider` allows everything that `entry` does, as far as their text shows. */
export function coversEntry(wider: AllowlistEntry, entry: AllowlistEntry): boolean {
  if (wider.port !== undefined && wider.port !== entry.port) return false;
  if ("network" in wider && "network" in entry) return IpSet.of([wider.network]).covers(entry.network);
  if (!("name" in wider && "name" in entry)) return false;
  if (entry.isPrivate && !wider.isPrivate) return false;
  if (wider.name === entry.name) return true;
  return isWildcard(wider.name) && matchesDomain(wider.name, entry.name) && !hostNames.includes(entry.name);
}

/**
 * Whether the list has what a denied flow lacked.
 * @param wanted the entry that would have allowed the flow
 * @param isQuery whether the flow is a DNS query, which an entry for the name allows whatever its port is
 */
export function hasEntryFor(list: Allowlist, wanted: AllowlistEntry, isQuery: boolean): boolean {
  return list.some((entry) => coversEntry(entry, isQuery ? { ...wanted, port: entry.port } : wanted));
}

/** Returns the shell command that adds an entry to a list. For a list of the mesh, it must run on an admin. */
export function allowCommand({ scope, name }: AllowlistOwner, entry: string): string {
  const list = { container: [name], host: ["--network", name], mesh: ["--network", name, "--mesh"] }[scope];
  const quoted = (word: string) => (/^[\w./:@=+-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);
  return ["weave", "egress", "add", ...list, entry].map(quoted).join(" ");
}

/** Says why a container is restricted, as in "job has the label weave.egress". */
export function restrictionText(container: string, list: AllowlistOwner): string {
  return list.scope === "container"
    ? `${container} has the ${egressLabel} label`
    : `${container} is subject to the allowlist of ${allowlistName(list)}`;
}

/** Returns undefined if the entry is invalid. */
export function parseEntry(text: string): AllowlistEntry | undefined {
  // A name without a dot is a container's, so `private:5432` is a port of the container `private`.
  if (!text.startsWith(privatePrefix) || !text.includes(".")) return parseDestination(text);
  const entry = parseDestination(text.slice(privatePrefix.length));
  // Test the parsed name too, because it has lost a trailing dot.
  return entry !== undefined && "name" in entry && entry.name.includes(".") ? { ...entry, isPrivate: true } : undefined;
}

function parseDestination(text: string): AllowlistEntry | undefined {
  // An IPv6 address with a port needs brackets, or the port would look like its last group (RFC 3986, 3.2.2).
  const [, bracketed, plain, digits] = /^(?:\[(.*:.*)\]|([^:]*))(?::(\d+))?$/.exec(text) ?? [];
  const destination = bracketed ?? plain ?? text;
  const port = digits === undefined ? undefined : Number(digits);
  if (port !== undefined && (port < 1 || port > portMax)) return undefined;
  const address = parseIp(destination);
  const network = address ? prefixOf(address) : parseNetwork(destination);
  const withPort = port === undefined ? {} : { port };
  if (network !== undefined) return { network, ...withPort };
  const name = parseDomainPattern(destination);
  return name === undefined ? undefined : { name, ...withPort };
}

/**
 * Refuses a restricted container that is also on networks of other drivers, where weave cannot enforce its lists.
 * @param others the names of these networks, as users know them
 * @throws NETWORK_REFUSED
 */
export function assertNoOtherNetworks(name: string, list: AllowlistOwner, others: readonly string[]): void {
  if (others.length === 0) return;
  const text = `${restrictionText(name, list)}, which weave cannot enforce on ${others.join(" and ")}. Use only networks that have the weave driver`;
  throw apiError("NETWORK_REFUSED", text, { container: name });
}

/**
 * Refuses a list that the container's other settings or the router's options would make ineffective.
 * @param allowed the container's additional source addresses
 * @param hasDns whether this host runs weave's DNS server
 * @throws NETWORK_REFUSED
 */
export function assertEnforceable(
  name: string,
  list: AppliedAllowlist,
  { allowed, hasDns }: { readonly allowed?: readonly string[] | undefined; readonly hasDns: boolean },
): void {
  const refusal = (text: string) =>
    apiError("NETWORK_REFUSED", `${restrictionText(name, list)}, ${text}`, { container: name });
  if (allowed?.length)
    throw refusal("so it cannot send from additional addresses. Remove weave.allow-address or --allow-address");
  if (!hasDns && list.entries.some((entry) => "name" in entry))
    throw refusal(
      "whose name entries require weave's DNS server. Launch the router without --no-dns, or list only addresses",
    );
}

/** Refuses an entry that names service addresses. @throws NETWORK_REFUSED */
export function assertOutsideServiceRange(list: AppliedAllowlist, serviceRange: Cidr): void {
  const serviceAddresses = IpSet.of([serviceRange]);
  for (const entry of list.entries)
    if ("network" in entry && serviceAddresses.covers(entry.network)) {
      const text = `entry ${entry.network} in the allowlist of ${allowlistName(list)} is in the service range. It would have no effect, because allowlists match the replica's own address. Use the service name instead`;
      throw apiError("NETWORK_REFUSED", text, { [list.scope === "container" ? "container" : "network"]: list.name });
    }
}

/**
 * Checks the label `weave.egress` of a network in Docker or podman.
 * @param network the name of the mesh's network
 * @throws API_REQUEST_INVALID
 */
export function assertNetworkLabelIsValid(network: string, label: string | undefined): void {
  if (label === undefined) return;
  allowlistInLabel(label);
  if (network !== defaultNetworkName) return;
  const text = `${egressLabel} has no effect on network ${network}, which is shared by all hosts. Set it on a separate network or on each container`;
  throw apiError("API_REQUEST_INVALID", text, { field: egressLabel });
}
