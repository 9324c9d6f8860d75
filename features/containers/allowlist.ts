/** A container's *allowlist*: the destinations in its label `weave.egress`, to which alone it may connect. features/allowlists enforces it. */
import { apiError } from "../../api/error.ts";
import { type DomainPattern, parseDomainPattern } from "../../base/domain-pattern.ts";
import { shown } from "../../base/fields.ts";
import { type Prefix, parseIp, parseNetwork, prefixOf } from "../../base/ip.ts";

export const egressLabel = "weave.egress";

/** Empty: the container may connect to nothing. */
export type Allowlist = readonly AllowlistEntry[];

export type AllowlistEntry = ({ readonly name: DomainPattern } | { readonly network: Prefix }) & {
  /** For TCP and UDP. Absent: all protocols and ports. */
  readonly port?: number;
};

/** Each network is a rule that new connections pass one after the other. */
export const entriesMax = 256;
const portMax = 65_535;

/** `texts`: the label's entries, such as `*.example.org:443` and `[2001:db8::/32]:22`. @throws API_REQUEST_INVALID */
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
  // The last group of an IPv6 address is no port, so the address needs brackets then (RFC 3986, 3.2.2).
  const [, bracketed, plain, digits] = /^(?:\[(.*:.*)\]|([^:]*))(?::(\d+))?$/.exec(text) ?? [];
  const destination = bracketed ?? plain ?? text;
  const port = digits === undefined ? undefined : Number(digits);
  if (port !== undefined && (port < 1 || port > portMax)) return undefined;
  const address = parseIp(destination);
  const [network, name] = [address ? prefixOf(address) : parseNetwork(destination), parseDomainPattern(destination)];
  const entry = network === undefined ? (name === undefined ? undefined : { name }) : { network };
  return entry && { ...entry, ...(port !== undefined && { port }) };
}

/** A row, or a stored container. */
interface Described {
  readonly description?: { readonly fromLabels: { readonly allowlist?: Allowlist | undefined } } | undefined;
}

/** Undefined: the container has no such label, or its labels are not known yet. */
export function allowlistOf(container: Described | undefined): Allowlist | undefined {
  return container?.description?.fromLabels.allowlist;
}

/** For a container with the label. `others`: its networks of other drivers, as users know them. @throws NETWORK_REFUSED */
export function assertNoOtherNetworks(name: string, others: readonly string[]): void {
  if (others.length === 0) return;
  const text = `${name} has the label ${egressLabel}, which weave cannot enforce on ${others.join(" and ")}. Use only networks with the driver weave`;
  throw apiError("NETWORK_REFUSED", text, { container: name });
}

/** For `weave status`, about a running container whose label has no effect. */
export function unenforcedWarning(name: string): string {
  return `the container ${name} has the label ${egressLabel}, which has no effect, because the container has no interface of its own on a network with the driver weave. Create it again with --network weave`;
}
