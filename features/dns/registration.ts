/**
 * What a host reports about a name: which container has it, with which addresses. Pages of registrations are shared values of their
 * host, so all of this may be hostile: what is read becomes new objects with known fields and limits.
 */

import { hashOf } from "../../base/bytes.ts";
import { parseIp } from "../../base/ip.ts";

export interface Registration {
  /** A container's id; or `weave:extern` and `weave:expose`, for what is not a container. */
  readonly owner: string;
  /** Whole and in lower case, without a dot at the end: `db.weave.local`, `*.shop.weave.local`. */
  readonly name: string;
  /** Its number. Only containers on this network find the name. */
  readonly network: number;
  /** IPv4 and IPv6, as text; at most `addressesMax`. */
  readonly addresses: readonly string[];
  /** Ports by service, `_http._tcp`; at most `servicesMax`. */
  readonly services: Readonly<Record<string, number>>;
}

export const addressesMax = 256;
export const servicesMax = 64;
/** Of a page. A host puts about a quarter of that in one (`registration-pages.ts`). */
const registrationsMax = 256;

const labelLengthMax = 63;
/** Limits the names that exist because there is a name below them. */
const labelsMax = 16;
const label = "[a-z0-9_](?:[a-z0-9_-]{0,61}[a-z0-9_])?";
const hostName = new RegExp(`^(?:\\*\\.)?${label}(?:\\.${label}){0,${labelsMax - 1}}$`);
const service = /^_[a-z0-9-]{1,62}\._(?:tcp|udp|sctp)$/;
/** As `Attachment.containerId`. */
const ownerPattern = /^[A-Za-z0-9_.:@/+-]{1,128}$/;

/** Of a whole name, which leaves the first label of a service room. */
const nameLengthMax = 253;

/** As `Registration.name`; undefined: not a valid name. */
export function nameOf(text: string): string | undefined {
  if (text.length > nameLengthMax + 1) return undefined;
  const name = text.toLowerCase().replace(/\.$/, "");
  return name.length <= nameLengthMax && hostName.test(name) ? name : undefined;
}

/**
 * The name of a container in a domain, as `Registration.name`. If DNS cannot have what the container is called, it is what can be kept of
 * that, and a hash of the whole, so that `web-` and `web` remain two names.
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

export function isService(text: string): boolean {
  return service.test(text);
}

export function writePage(registrations: readonly Registration[]): Uint8Array {
  return Buffer.from(JSON.stringify(registrations));
}

/** What cannot be read is left out: it may be of a later version. */
export function readPage(value: Uint8Array | undefined): readonly Registration[] {
  if (value === undefined) return [];
  try {
    const listed: unknown = JSON.parse(Buffer.from(value).toString());
    return Array.isArray(listed) ? listed.slice(0, registrationsMax).flatMap((one) => readRegistration(one) ?? []) : [];
  } catch {
    return [];
  }
}

function readRegistration(value: unknown): Registration | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  const { owner, name, network, addresses, services } = value as Partial<Record<keyof Registration, unknown>>;
  if (typeof owner !== "string" || !ownerPattern.test(owner)) return undefined;
  if (typeof name !== "string" || nameOf(name) !== name) return undefined;
  if (typeof network !== "number" || !Number.isInteger(network) || network < 0 || network > 0xffff) return undefined;
  if (!Array.isArray(addresses) || addresses.length > addressesMax || !addresses.every(isNormalAddress))
    return undefined;
  if (typeof services !== "object" || services === null) return undefined;
  const ports = Object.entries(services);
  if (ports.length > servicesMax || !ports.every(isServiceWithPort)) return undefined;
  return { owner, name, network, addresses: [...addresses], services: Object.fromEntries(ports) };
}

function isNormalAddress(value: unknown): value is string {
  return typeof value === "string" && parseIp(value) === value;
}

function isServiceWithPort([name, port]: readonly [string, unknown]): boolean {
  return isService(name) && Number.isInteger(port) && (port as number) > 0 && (port as number) < 65_536;
}
