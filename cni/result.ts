/**
 * CNI results in the newest form; `renderResult` converts them for older versions. Before version 1.0.0 an address has
 * a field for its family; version 1.1.0 added the MTU of interfaces and routes.
 */
import { familyOf } from "../base/ip.ts";
import { type CniVersion, isAtLeast } from "./version.ts";

export interface CniInterface {
  readonly name: string;
  readonly mac?: string | undefined;
  readonly mtu?: number | undefined;
  /** The container's namespace, as the runtime named it; absent for the host's interfaces. */
  readonly sandbox?: string | undefined;
}

export interface CniAddress {
  /** With prefix length. */
  readonly address: string;
  readonly gateway?: string | undefined;
  /** An index into the list of interfaces. */
  readonly interface?: number | undefined;
}

export interface CniRoute {
  readonly dst: string;
  readonly gw?: string | undefined;
  readonly mtu?: number | undefined;
}

export interface CniResult {
  readonly interfaces: readonly CniInterface[];
  readonly ips: readonly CniAddress[];
  readonly routes: readonly CniRoute[];
  /** Handed through. */
  readonly dns: object | undefined;
}

/** Appends our result to that of the earlier plugins in the chain. */
export function addedTo(previous: CniResult | undefined, ours: CniResult): CniResult {
  if (previous === undefined) return ours;
  const shift = previous.interfaces.length;
  const moved = ours.ips.map((ip) => (ip.interface === undefined ? ip : { ...ip, interface: ip.interface + shift }));
  return {
    interfaces: [...previous.interfaces, ...ours.interfaces],
    ips: [...previous.ips, ...moved],
    routes: [...previous.routes, ...ours.routes],
    dns: ours.dns ?? previous.dns,
  };
}

/** JSON for the version; an IPAM plugin's has no interfaces. */
export function renderResult({ interfaces, ips, routes, dns }: CniResult, cniVersion: CniVersion): object {
  const hasMtu = isAtLeast(cniVersion, "1.1.0");
  const saysFamily = !isAtLeast(cniVersion, "1.0.0");
  return {
    cniVersion,
    ...(interfaces.length > 0 && { interfaces: hasMtu ? interfaces : interfaces.map(withoutMtu) }),
    ips: saysFamily ? ips.map((ip) => ({ version: familyOf(ip.address) === "IPv6" ? "6" : "4", ...ip })) : ips,
    ...(routes.length > 0 && { routes: hasMtu ? routes : routes.map(withoutMtu) }),
    dns: dns ?? {},
  };
}

function withoutMtu<T extends { readonly mtu?: number | undefined }>(one: T): T {
  return { ...one, mtu: undefined };
}
