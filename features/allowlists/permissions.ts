/** The destinations that an allowlist permits now, given the mesh's names and the responses that its container has got. Pure. */
import { isWildcard, matchesDomain } from "../../base/domain-pattern.ts";
import { type Ip, prefixContains, prefixOf } from "../../base/ip.ts";
import type { Allowlist } from "../containers/allowlist.ts";
import { withoutDomain } from "../dns/answer.ts";
import type { Resolution } from "../dns/resolutions.ts";
import type { Service } from "../policy/verdict.ts";
import type { Permissions, Permit } from "./rules.ts";

/** The entries that match a name. `domain`: the mesh's, which a resolver with a search list appends to a container's name. */
export function entriesFor(allowlist: Allowlist, name: string, domain: string): Allowlist {
  const forms = [name, withoutDomain(name, { domain }), ...(name.includes(".") ? [] : [`${name}.${domain}`])];
  // A wildcard matches only the name as it was queried. Else `*.example.org` would match `x.example.org.DOMAIN` too.
  const matches = (pattern: string) => (isWildcard(pattern) ? matchesDomain(pattern, name) : forms.includes(pattern));
  return allowlist.filter((entry) => "name" in entry && matches(entry.name));
}

export interface Sources {
  /** The addresses of all replicas that have this name in the mesh. */
  readonly inMesh: (name: string) => readonly string[];
  readonly resolutions: readonly Resolution[];
  readonly isPublic: (address: Ip) => boolean;
  /** Whether this host has the address. */
  readonly isOwn: (address: string) => boolean;
}

/** Returns a function that gives the permissions. It judges each resolution once, and returns the same permits for it again. */
export function permissionsOf(allowlist: Allowlist): (sources: Sources) => Permissions {
  const networks = allowlist.filter((entry) => "network" in entry);
  const names = allowlist.filter((entry) => "name" in entry);
  const known = new WeakMap<Resolution, readonly Permit[]>();
  return ({ inMesh, resolutions, isPublic, isOwn }) => {
    const permitsOf = ({ name, address }: Resolution) =>
      (isPublic(address) ? names.filter((entry) => matchesDomain(entry.name, name)) : []).map(({ port }) => ({
        address,
        port,
      }));
    // A response waits for this, and `flatMap` takes several times as long.
    const resolved: Permit[] = [];
    for (const resolution of resolutions) {
      if (!known.has(resolution)) known.set(resolution, permitsOf(resolution));
      for (const permit of known.get(resolution) ?? []) resolved.push(permit);
    }
    // Any member can add names below a wildcard, so only a whole name opens addresses of the mesh.
    const containers = names
      .filter(({ name }) => !isWildcard(name))
      .flatMap(({ name, port }) => inMesh(name).map((address) => ({ address, port })));
    const { own = [], others = [] } = Object.groupBy(containers, ({ address }) => (isOwn(address) ? "own" : "others"));
    const ownNetworks = own.map(({ address, port }) => ({ network: prefixOf(address as Ip), port }));
    return { networks: [...networks, ...ownNetworks], addresses: [...resolved, ...others] };
  };
}

/** Decides as the rules do. `service` undefined: a protocol without ports. */
export function permits({ networks, addresses }: Permissions, to: string, service: Service | undefined): boolean {
  const hasPort = (port: number | undefined) =>
    port === undefined || (service?.protocol !== "SCTP" && port === service?.port);
  return (
    networks.some(({ network, port }) => prefixContains(network, to) && hasPort(port)) ||
    addresses.some(({ address, port }) => address === to && hasPort(port))
  );
}
