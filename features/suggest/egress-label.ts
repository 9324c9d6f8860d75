/** The value of the label `weave.egress` for a service. The label refuses all that it does not list, so it lists every peer. Pure. */
import { familyOf } from "../../base/ip.ts";
import { isSubdomain } from "../../base/labels.ts";
import { composeService } from "../../host/container-labels.ts";
import type { RunningContainer } from "./connections.ts";
import type { Permission } from "./manifests.ts";
import type { NamedPeer } from "./peers.ts";
import { identityOf, type Workload } from "./services.ts";

/** Undefined: the label cannot name one of the peers, and would cut the service off from it. */
export function egressLabelOf(egress: readonly Permission[]): string | undefined {
  const entries = new Set<string>();
  for (const { peer, services } of egress) {
    const targets = targetsOf(peer);
    if (targets.length === 0) return undefined;
    // An entry's port covers only TCP and UDP.
    const needsAll = services.some(({ protocol }) => protocol === "SCTP");
    const ports = services.map(({ port }) => port).toSorted((a, b) => a - b);
    for (const target of targets) {
      const withPort = (port: number) => (familyOf(target) === "IPv6" ? `[${target}]:${port}` : `${target}:${port}`);
      for (const entry of needsAll ? [target] : ports.map(withPort)) entries.add(entry);
    }
  }
  return [...entries].join(",");
}

function targetsOf({ workload, domainName, address }: NamedPeer): readonly string[] {
  return workload === undefined ? [domainName ?? [], address ?? []].flat() : dnsNamesOf(workload);
}

/** Names in the mesh's DNS that together cover the service. Empty: there are none, as for pods. */
function dnsNamesOf({ cluster, members }: Workload): readonly string[] {
  if (cluster !== undefined) return [];
  const running = members.filter((member): member is RunningContainer => "dnsNames" in member);
  const service = identityOf(members[0] ?? {})[composeService]?.toLowerCase();
  const shared = running[0]?.dnsNames.filter((name) => running.every(({ dnsNames }) => dnsNames.includes(name)));
  // Compose gives each container the name of its service, also a later replica.
  if (service !== undefined && isEntry(service) && (shared?.includes(service) ?? true)) return [service];
  const names = (running.length > 0 ? running : members).map(({ name }) => name?.toLowerCase() ?? "");
  const isServed = running.every(({ dnsNames }, at) => dnsNames.includes(names[at] as string));
  if (isServed && names.every(isEntry)) return [...new Set(names)].toSorted();
  return shared?.filter(isEntry).slice(0, 1) ?? [];
}

/** A name with a dot would be taken for an outside name. Docker's names may have underscores. */
function isEntry(name: string): boolean {
  return !name.includes(".") && isSubdomain(name.replaceAll("_", "-"));
}
