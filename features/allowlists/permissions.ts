/**
 * Computes the destinations that an allowlist currently permits, from the mesh's DNS names and the DNS responses that
 * the container has received. The module is pure.
 */
import { isWildcard, matchesDomain } from "../../base/domain-pattern.ts";
import { type Ip, prefixContains, prefixOf } from "../../base/ip.ts";
import { type Allowlist, type AllowlistEntry, type AppliedAllowlist, hostNames } from "../containers/allowlist.ts";
import type { RecordEntry } from "../containers/record-entry.ts";
import { withoutDomain } from "../dns/answer.ts";
import type { Resolution } from "../dns/resolutions.ts";
import type { ProtocolPort } from "../policy/verdict.ts";
import type { Permissions, Permit } from "./rules.ts";

/** One of a container's lists, and what it currently allows that container. */
export interface Check {
  readonly list: AppliedAllowlist;
  readonly permissions: Permissions;
}

/**
 * Returns the entries of the allowlist that match a queried name.
 * @param domain the mesh's DNS domain, which a resolver with a search list appends to a container's name
 */
export function entriesFor(allowlist: Allowlist, name: string, domain: string): Allowlist {
  const forms = [name, withoutDomain(name, { domain }), ...(name.includes(".") ? [] : [`${name}.${domain}`])];
  // A wildcard is matched only against the name as it was queried. If the mesh's domain were cut off first, as it is
  // for exact names, `*.example.org` would also match `x.example.org.DOMAIN`.
  const matches = (pattern: string) => (isWildcard(pattern) ? matchesDomain(pattern, name) : forms.includes(pattern));
  return allowlist.filter((entry) => "name" in entry && matches(entry.name));
}

/**
 * Returns the entry that allows a container with these DNS names. Only a name in the mesh's domain allows a container.
 * @param isService whether the entry should allow all replicas of the container's service
 */
export function entryForNames(names: RecordEntry["names"], isService: boolean, domain: string): string | undefined {
  const usable = names.filter(({ name }) => name.endsWith(`.${domain}`));
  const best = usable.find((name) => (isService ? name.isService : !name.isAlias)) ?? usable[0];
  const short = best && withoutDomain(best.name, { domain });
  return short?.includes(".") ? best?.name : short;
}

/** Whether the entry may allow addresses of the host, so that `PermissionSources.hostAddresses` matters. */
export function mayAllowHost(entry: AllowlistEntry): boolean {
  return "name" in entry && (entry.isPrivate === true || hostNames.includes(entry.name));
}

export interface PermissionSources {
  /** The addresses of all replicas that have this name in the mesh. */
  readonly inMesh: (name: string) => readonly string[];
  readonly resolutions: readonly Resolution[];
  /** For a network's list, the addresses of the containers that it binds. They may reach each other. */
  readonly neighbours?: readonly string[];
  readonly isPublic: (address: Ip) => boolean;
  /** Whether a name with the prefix `private:` may allow the address. */
  readonly isServer: (address: Ip) => boolean;
  /** The host's addresses, without loopback and link-local ones. */
  readonly hostAddresses: readonly Ip[];
  /** Whether the address is assigned to an interface of this host. */
  readonly isOwn: (address: string) => boolean;
}

/**
 * Returns a function that computes the allowlist's current permissions. The function matches each resolved address
 * against the allowlist only once, and returns the same `Permit` objects for it in later calls.
 */
export function permissionsOf(allowlist: Allowlist): (sources: PermissionSources) => Permissions {
  const networks = allowlist.filter((entry) => "network" in entry);
  const names = allowlist.filter((entry) => "name" in entry);
  const known = new WeakMap<Resolution, readonly Permit[]>();
  return ({ inMesh, resolutions, neighbours = [], isPublic, isServer, isOwn, hostAddresses }) => {
    const permitsOf = ({ name, address }: Resolution) =>
      names
        .filter((entry) => matchesDomain(entry.name, name) && (entry.isPrivate ? isServer : isPublic)(address))
        .map(({ port }) => ({ address, port }));
    // This is a plain loop because a DNS response waits for the result, and `flatMap` takes several times as long.
    const resolved: Permit[] = [];
    const withheld: Resolution[] = [];
    for (const resolution of resolutions) {
      if (!known.has(resolution)) known.set(resolution, permitsOf(resolution));
      const own = known.get(resolution) ?? [];
      if (own.length === 0) withheld.push(resolution);
      for (const permit of own) resolved.push(permit);
    }
    // Any member can register names that match a wildcard, so only an exact name permits addresses in the mesh.
    const containers = names
      .filter(({ name }) => !isWildcard(name))
      .flatMap(({ name, port }) => inMesh(name).map((address) => ({ address, port })));
    const { own = [], others = [] } = Object.groupBy(containers, ({ address }) => (isOwn(address) ? "own" : "others"));
    const ofHost = names.filter(mayAllowHost).flatMap(({ name: pattern, port }) => {
      const wasResolved = (own: Ip) =>
        isServer(own) && resolutions.some(({ name, address }) => address === own && matchesDomain(pattern, name));
      const allowed = hostNames.includes(pattern) ? hostAddresses : hostAddresses.filter(wasResolved);
      return allowed.map((address) => ({ address, port }));
    });
    const ownNetworks = [...own, ...ofHost].map(({ address, port }) => ({ network: prefixOf(address as Ip), port }));
    return {
      networks: [...networks, ...ownNetworks],
      addresses: [...resolved, ...others, ...neighbours.map((address) => ({ address }))],
      withheld,
    };
  };
}

/**
 * Whether the permissions allow a connection to the address `to`. The result is the same as that of the nftables
 * rules. `service` is undefined for a protocol without ports.
 */
export function permits({ networks, addresses }: Permissions, to: string, service: ProtocolPort | undefined): boolean {
  const hasPort = (port: number | undefined) =>
    port === undefined || (service?.protocol !== "SCTP" && port === service?.port);
  return (
    networks.some(({ network, port }) => prefixContains(network, to) && hasPort(port)) ||
    addresses.some(({ address, port }) => address === to && hasPort(port))
  );
}
