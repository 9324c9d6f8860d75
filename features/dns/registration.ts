/** A name, the container that has it, and its addresses. */

import { hashOf } from "../../base/bytes.ts";

export interface Registration {
  /** A container's id; or `weave:extern` or `weave:expose` for other owners. */
  readonly owner: string;
  /** Whole and in lower case, without a dot at the end: `db.weave.internal`, `*.shop.weave.internal`, or a runtime's `xmpp.meet.jitsi`. */
  readonly name: string;
  /** The network's number. Only containers on this network find the name. */
  readonly network: number;
  /** IPv4 and IPv6, as text; at most `addressesMax`. */
  readonly addresses: readonly string[];
  /** Ports by service, `_http._tcp`; at most `servicesMax`. */
  readonly services: Readonly<Record<string, number>>;
  /** Not the container's own name. Reverse look-ups leave it out. */
  readonly alias?: true;
  /** A user gave the addresses, so they need not be the owner's. */
  readonly manual?: true;
  /** The container's health check fails, or has not passed yet. It is in an answer only if no healthy one has the name. */
  readonly unhealthy?: true | undefined;
}

export const addressesMax = 256;
export const servicesMax = 64;

const labelLengthMax = 63;
/** Limits the names that exist because there is a name below them. */
const labelsMax = 16;
const label = "[a-z0-9_](?:[a-z0-9_-]{0,61}[a-z0-9_])?";
const hostName = new RegExp(`^(?:\\*\\.)?${label}(?:\\.${label}){0,${labelsMax - 1}}$`);
const service = /^_[a-z0-9-]{1,62}\._(?:tcp|udp|sctp)$/;
/** As `Attachment.containerId`. */
export const ownerPattern = /^[A-Za-z0-9_.:@/+-]{1,128}$/;

/** The limit for a full name (RFC 1035). */
const nameLengthMax = 253;

/** As `Registration.name`; undefined: not a valid name. */
export function nameOf(text: string): string | undefined {
  if (text.length > nameLengthMax + 1) return undefined;
  const name = text.toLowerCase().replace(/\.$/, "");
  return name.length <= nameLengthMax && hostName.test(name) ? name : undefined;
}

/**
 * A container's name in a domain, as `Registration.name`. If it is not a valid DNS name, the result is its valid part
 * plus a hash of the whole, so that `web-` and `web` remain two names.
 */
export function nameFor(container: string, domain: string): string {
  const isWhole = container.toLowerCase().endsWith(`.${domain}`);
  const name = nameOf(isWhole ? container : `${container}.${domain}`);
  if (name !== undefined) return name;
  const hash = hashOf(container).toString(16).padStart(8, "0");
  const kept = container
    .toLowerCase()
    .replace(/[^a-z0-9_]+/g, "-")
    .slice(0, labelLengthMax - hash.length - 1)
    .replace(/^-|-$/g, "");
  return `${kept === "" ? "" : `${kept}-`}${hash}.${domain}`;
}

/** The name as `Registration.name`, if it has a dot and is outside the domain. Never a wildcard. */
export function outsideName(text: string, domain: string): string | undefined {
  const name = nameOf(text);
  return name?.includes(".") && !name.startsWith("*") && !`.${name}`.endsWith(`.${domain}`) ? name : undefined;
}

export function isService(text: string): boolean {
  return service.test(text);
}
