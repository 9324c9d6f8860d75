/**
 * A container's *allowlist* is the list of destinations in its label `weave.egress`. The container may connect only to
 * these. This file parses the label, and features/allowlists enforces it.
 */
import { apiError } from "../../api/error.ts";
import { type DomainPattern, parseDomainPattern } from "../../base/domain-pattern.ts";
import { type Prefix, parseIp, parseNetwork, prefixOf } from "../../base/ip.ts";
import { shown } from "../../base/json/values.ts";

export const egressLabel = "weave.egress";

/** An empty allowlist forbids all outgoing connections. */
export type Allowlist = readonly AllowlistEntry[];

export type AllowlistEntry = ({ readonly name: DomainPattern } | { readonly network: Prefix }) & {
  /** The TCP and UDP port. If absent, all protocols and ports are allowed. */
  readonly port?: number;
};

/**
 * The length of an allowlist is limited because each network becomes a rule, and a new connection passes these rules in
 * sequence.
 */
export const entriesMax = 256;
const portMax = 65_535;

/**
 * Parses the entries of the label `weave.egress`, such as `*.example.org:443` and `[2001:db8::/32]:22`.
 * @throws API_REQUEST_INVALID
 */
export function parseAllowlist(texts: readonly string[]): Allowlist {
  const invalid = (problem: string) =>
    apiError("API_REQUEST_INVALID", `the label ${egressLabel} ${problem}`, { field: egressLabel });
  if (texts.length > entriesMax)
    throw invalid(`has more than ${entriesMax} entries. Use wildcards, such as *.example.org, or wider networks`);
  return texts.map((text) => {
    const entry = parseEntry(text);
    if (entry !== undefined) return entry;
    throw invalid(
      `has the invalid entry ${shown(text)}. Use a name or a network without host bits, with an optional port: api.example.com, *.example.org:443, db:5432, 192.168.5.0/24, [2001:db8::1]:22`,
    );
  });
}

function parseEntry(text: string): AllowlistEntry | undefined {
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

/** A row of the endpoint table, or a stored container. */
interface Described {
  readonly description?: { readonly fromLabels: { readonly allowlist?: Allowlist | undefined } } | undefined;
}

/**
 * Returns the container's allowlist. Returns undefined if the container has no label `weave.egress`, or if its labels
 * are not known yet.
 */
export function allowlistOf(container: Described | undefined): Allowlist | undefined {
  return container?.description?.fromLabels.allowlist;
}

/**
 * Refuses a container that has an allowlist and is also on networks of other drivers, where weave cannot enforce it.
 * @param others the names of these networks, as users know them
 * @throws NETWORK_REFUSED
 */
export function assertNoOtherNetworks(name: string, others: readonly string[]): void {
  if (others.length === 0) return;
  const text = `${name} has the label ${egressLabel}, which weave cannot enforce on ${others.join(" and ")}. Use only networks with the driver weave`;
  throw apiError("NETWORK_REFUSED", text, { container: name });
}

/**
 * Refuses an allowlist that the container's other settings or the router's options would make ineffective.
 * @param hasDns whether this host runs weave's DNS server
 * @throws NETWORK_REFUSED
 */
export function assertEnforceable(
  name: string,
  {
    allowlist,
    allowed,
  }: { readonly allowlist?: Allowlist | undefined; readonly allowed?: readonly string[] | undefined },
  hasDns: boolean,
): void {
  if (allowlist === undefined) return;
  const refusal = (text: string) =>
    apiError("NETWORK_REFUSED", `${name} has the label ${egressLabel}, ${text}`, { container: name });
  if (allowed?.length)
    throw refusal("so it cannot send from additional addresses. Remove weave.allow-address or --allow-address");
  if (!hasDns && allowlist.some((entry) => "name" in entry))
    throw refusal("whose names need weave's DNS server. Launch the router without --no-dns, or list only addresses");
}

/** Returns the warning of `weave status` about a running container whose label `weave.egress` has no effect. */
export function unenforcedWarning(name: string): string {
  return `the container ${name} has the label ${egressLabel}, which has no effect, because the container has no interface of its own on a network with the driver weave. Create it again with --network weave`;
}
