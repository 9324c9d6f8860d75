/** The value of the label `weave.egress` for a service. The label refuses all that it does not list, so it lists every peer. Pure. */

import { isWildcard, parseDomainPattern } from "../../base/domain-pattern.ts";
import { familyOf } from "../../base/ip.ts";
import { composeService } from "../../host/container-labels.ts";
import { entriesMax } from "../containers/allowlist.ts";
import type { RunningContainer } from "./connections.ts";
import type { Permission } from "./manifests.ts";
import type { NamedPeer } from "./peers.ts";
import { identityOf, type Workload } from "./services.ts";

/** Undefined: the label cannot list all peers, and would cut the service off from the others. `domain`: the mesh's. */
export function egressLabelOf(egress: readonly Permission[], domain: string): string | undefined {
  const entries = new Set<string>();
  for (const { peer, services } of egress) {
    const targets = targetsOf(peer, domain);
    if (targets.length === 0) return undefined;
    // An entry's port covers only TCP and UDP.
    const needsAll = services.some(({ protocol }) => protocol === "SCTP");
    const ports = services.map(({ port }) => port).toSorted((a, b) => a - b);
    for (const target of targets) {
      const withPort = (port: number) => (familyOf(target) === "IPv6" ? `[${target}]:${port}` : `${target}:${port}`);
      for (const entry of needsAll ? [target] : ports.map(withPort)) entries.add(entry);
    }
  }
  return entries.size > entriesMax ? undefined : [...entries].join(",");
}

/** The record does not say by which name a client found a peer in the mesh, and the label refuses queries for unlisted names. So all are listed. */
function targetsOf({ workload, domainName, address, meshNames = [] }: NamedPeer, domain: string): readonly string[] {
  // Without the domain, a name that has a dot would mean a site on the internet, which the peer could choose.
  const entriesOf = (names: readonly string[]) =>
    names.map((name) => (name.includes(".") ? `${name}.${domain}` : name)).filter(isEntry);
  if (workload !== undefined) return entriesOf(dnsNamesOf(workload));
  return [domainName ?? [], entriesOf(meshNames), address ?? []].flat();
}

/** Empty: a container of the service has no name in the mesh's DNS, like a pod. */
function dnsNamesOf({ cluster, members }: Workload): readonly string[] {
  if (cluster !== undefined) return [];
  const running = members.filter((member): member is RunningContainer => "dnsNames" in member);
  const service = identityOf(members[0] ?? {})[composeService]?.toLowerCase();
  // The next container of a service that has ended is expected to get the usual name.
  const each =
    running.length > 0
      ? running.map(({ dnsNames }) => dnsNames)
      : members.map(({ name }) => [service ?? name?.toLowerCase() ?? ""]);
  const lasting = each.map((names) => names.filter((name) => isEntry(name) && !isGenerated(name, service, names)));
  return lasting.some((names) => names.length === 0) ? [] : [...new Set(lasting.flat())].toSorted();
}

/** Whether the name is a container's id, or Compose's name for one replica of a service that has its own name too. */
function isGenerated(name: string, service: string | undefined, all: readonly string[]): boolean {
  const stem = /^(.*)[-_](\d+|run[-_][0-9a-f]+)$/.exec(name)?.[1]?.replaceAll("_", "-");
  const isReplica =
    service !== undefined && all.includes(service) && stem?.endsWith(`-${service.replaceAll("_", "-")}`);
  return isReplica || /^[0-9a-f]{12}$/.test(name);
}

/** A wildcard in the label opens no address of the mesh. */
function isEntry(name: string): boolean {
  return parseDomainPattern(name) === name && !isWildcard(name);
}
