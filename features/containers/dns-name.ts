/**
 * DNS names of containers. A *whole* name is fully qualified, in lower case and without a trailing dot:
 * `db.weave.internal`, `*.shop.weave.internal`, or a name from a runtime such as `xmpp.meet.jitsi`.
 */

import { apiError } from "../../api/error.ts";
import { hashOf } from "../../base/bytes.ts";
import { ipOf, parseIp } from "../../base/ip.ts";

const labelLengthMax = 63;
/**
 * The most labels in a name. It bounds the empty non-terminals: names that exist only because a name below them does.
 */
const labelsMax = 16;
const label = "[a-z0-9_](?:[a-z0-9_-]{0,61}[a-z0-9_])?";
const hostName = new RegExp(`^(?:\\*\\.)?${label}(?:\\.${label}){0,${labelsMax - 1}}$`);
const service = /^_[a-z0-9-]{1,62}\._(?:tcp|udp|sctp)$/;

/** The limit for a full name (RFC 1035). */
const nameLengthMax = 253;

/** Returns the text in lower case and without a trailing dot, or undefined if it is not a valid DNS name. */
export function normalizeDnsName(text: string): string | undefined {
  if (text.length > nameLengthMax + 1) return undefined;
  const name = text.toLowerCase().replace(/\.$/, "");
  return name.length <= nameLengthMax && hostName.test(name) ? name : undefined;
}

/**
 * Returns the fully qualified name of a container in a domain. If the container's name is not valid in DNS, the result
 * is its valid part plus a hash of the original name, so that `web-` and `web` remain two names.
 */
export function nameFor(container: string, domain: string): string {
  const isWhole = container.toLowerCase().endsWith(`.${domain}`);
  const name = normalizeDnsName(isWhole ? container : `${container}.${domain}`);
  if (name !== undefined) return name;
  const hash = hashOf(container).toString(16).padStart(8, "0");
  const kept = container
    .toLowerCase()
    .replace(/[^a-z0-9_]+/g, "-")
    .slice(0, labelLengthMax - hash.length - 1)
    .replace(/^-|-$/g, "");
  return `${kept === "" ? "" : `${kept}-`}${hash}.${domain}`;
}

/**
 * Returns the fully qualified name of a host. The domain is always appended, so two hosts never get the same DNS name.
 */
export function nameOfHost(host: string, domain: string): string {
  return nameFor(`${host}.${domain}`, domain);
}

/**
 * Returns the normalized name if it has a dot, lies outside the domain and is not a wildcard. Otherwise returns
 * undefined.
 */
export function outsideName(text: string, domain: string): string | undefined {
  const name = normalizeDnsName(text);
  return name?.includes(".") && !name.startsWith("*") && !`.${name}`.endsWith(`.${domain}`) ? name : undefined;
}

export function isService(text: string): boolean {
  return service.test(text);
}

/**
 * Validates a name that a user gave, and returns it fully qualified: `db` becomes `db.weave.internal`.
 * @throws NAME_INVALID
 */
export function checkedName(text: string, domain: string): string {
  const name = normalizeDnsName(text);
  if (text === "*" || name === `*.${domain}`)
    throw invalid(
      text,
      "it would match every name, including names outside the mesh. Use a wildcard under one of your own names, such as *.apps",
    );
  if (name === undefined)
    throw invalid(text, "a name can have up to 16 labels, each with up to 63 letters, digits and hyphens");
  if (name.endsWith(`.${domain}`)) return name;
  if (!name.replace(/^\*\./, "").includes(".")) return `${name}.${domain}`;
  throw invalid(text, `the mesh's domain is ${domain}. Use ${name}.${domain}`);
}

/** Validates the service (such as `_http._tcp`) and the port of an SRV record. @throws NAME_INVALID */
export function checkedService(name: string, port: number): readonly [string, number] {
  if (isService(name) && Number.isInteger(port) && port > 0 && port <= 65_535) return [name, port];
  throw invalid(name, "use a service such as _http._tcp, with a port");
}

/** Parses an IP address that a user gave for a DNS name. @throws NAME_INVALID */
export function checkedAddress(text: string): string {
  const address = parseIp(ipOf(text));
  if (address !== undefined) return address;
  throw apiError("NAME_INVALID", `${JSON.stringify(text)} is not a valid address`, { name: text });
}

export function invalid(name: string, reason: string): Error {
  return apiError("NAME_INVALID", name === "" ? reason : `${name} is not a valid name: ${reason}`, { name });
}
