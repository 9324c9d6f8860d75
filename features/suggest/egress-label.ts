/**
 * Suggests the value of the label `weave.egress` for a service. The label refuses every destination that it does not
 * list, so the value must list every peer. The module is pure.
 */

import { isWildcard, parseDomainPattern } from "../../base/domain-pattern.ts";
import { familyOf } from "../../base/ip.ts";
import { composeService } from "../../host/runtimes/container-labels.ts";
import { entriesMax, parseEntry } from "../containers/allowlist.ts";
import type { RunningContainer } from "./connections.ts";
import type { Permission } from "./manifests.ts";
import type { DomainPeer } from "./peers.ts";
import { serviceLabelsOf, type Workload } from "./services.ts";

/** The names that a client has resolved, and the mesh's DNS domain. */
export interface Naming {
  readonly resolved: ReadonlySet<string>;
  readonly domain: string;
}

/**
 * Returns the label's value. Returns undefined if the label cannot list all peers, because it would then cut the
 * service off from the remaining ones.
 */
export function egressLabelOf(egress: readonly Permission[], naming: Naming): string | undefined {
  const perPeer = egress.map((permission) => allowlistEntriesFor(permission, naming));
  if (perPeer.some(({ length }) => length === 0)) return undefined;
  const connected = [...new Set(perPeer.flat())];
  const entries = [...connected, ...unlistedNames(connected, naming)];
  return entries.length > entriesMax ? undefined : entries.join(",");
}

/** Returns the entries that allow a peer, or none if no entry can name it. Without services, they allow every protocol. */
export function allowlistEntriesFor({ peer, services }: Permission, naming: Naming): readonly string[] {
  // A port in an entry covers only TCP and UDP, so a peer with SCTP traffic is listed without ports.
  const needsAll = services.length === 0 || services.some(({ protocol }) => protocol === "SCTP");
  const ports = services.map(({ port }) => port).toSorted((a, b) => a - b);
  return targetsOf(peer, naming).flatMap((target) => {
    const withPort = (port: number) => (familyOf(target) === "IPv6" ? `[${target}]:${port}` : `${target}:${port}`);
    return needsAll ? target : ports.map(withPort);
  });
}

/** Returns the resolved names whose queries these entries would deny. Each is a valid entry. */
export function unlistedNames(entries: readonly string[], { resolved }: Naming): readonly string[] {
  const listed = new Set(
    entries.flatMap((text) => parseEntry(text) ?? []).flatMap((entry) => ("name" in entry ? entry.name : [])),
  );
  return [...resolved].filter((name) => isEntry(name) && !listed.has(name)).toSorted();
}

/**
 * Returns the names and addresses under which the label lists a peer. All of a peer's mesh names are listed, because
 * the record does not say which name the client used for a connection.
 */
function targetsOf(
  { workload, domainName, address, meshNames = [] }: DomainPeer,
  { resolved, domain }: Naming,
): readonly string[] {
  // Append the mesh's domain to a name that contains a dot. Otherwise the label would read the name as a site on the
  // internet, and a peer could open any site for the client by naming itself after that site.
  const qualified = (names: readonly string[]) =>
    names.map((name) => (name.includes(".") ? `${name}.${domain}` : name)).filter(isEntry);
  if (workload !== undefined) return qualified(dnsNamesOf(workload, resolved));
  return [domainName ?? [], qualified(meshNames), address ?? []].flat();
}

/**
 * Returns a service's names in the mesh's DNS that stay valid when its containers are replaced, or that the client has
 * resolved. The list is empty if any of its containers has no such name, and always for pods.
 */
function dnsNamesOf({ cluster, members }: Workload, resolved: Naming["resolved"]): readonly string[] {
  if (cluster !== undefined) return [];
  const running = members.filter((member): member is RunningContainer => "dnsNames" in member);
  const service = serviceLabelsOf(members[0] ?? {})[composeService]?.toLowerCase();
  // If no container of the service is running, assume that the next one gets the previous one's names.
  const perContainer =
    running.length > 0
      ? running.map(({ dnsNames }) => dnsNames)
      : members.map(({ name, services = [] }) => [service ?? name?.toLowerCase() ?? "", ...services]);
  const lasting = perContainer.map((names) =>
    names.filter((name) => isEntry(name) && (resolved.has(name) || !isGenerated(name, service, names))),
  );
  return lasting.some((names) => names.length === 0) ? [] : [...new Set(lasting.flat())].toSorted();
}

/**
 * Whether a DNS name was generated for one container: it is the container's id, or Compose's name for one replica. A
 * replica's name counts only if the container's names (`all`) also include the name of its service.
 */
function isGenerated(name: string, service: string | undefined, all: readonly string[]): boolean {
  const stem = /^(.*)[-_](\d+|run[-_][0-9a-f]+)$/.exec(name)?.[1]?.replaceAll("_", "-");
  const isReplica =
    service !== undefined && all.includes(service) && stem?.endsWith(`-${service.replaceAll("_", "-")}`);
  return isReplica || /^[0-9a-f]{12}$/.test(name);
}

/** Whether a mesh name can be an entry of the label. A wildcard cannot, because it permits no address in the mesh. */
function isEntry(name: string): boolean {
  return parseDomainPattern(name) === name && !isWildcard(name);
}
