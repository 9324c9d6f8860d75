/** The ports that Docker publishes on this host, for the warnings about closed ports and the choice of a policy domain. */
import { isLoopback } from "../../base/ip.ts";
import type { PublishedPort } from "../../host/runtimes/runtime-container.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import { type NumberedIp, readIp } from "./objects/ip.ts";
import { egressAddressesOf } from "./pod-interface.ts";
import type { PolicyDomains } from "./verdict.ts";

/** The host's own network configuration. */
export interface HostNetwork {
  readonly addresses: readonly string[];
  /** The host's addresses on Docker's egress bridge, without link-local ones. */
  readonly egressGateways: readonly string[];
  /** Whether Docker runs `docker-proxy`. It is false with dockerd's `--userland-proxy=false`. */
  readonly hasProxy: boolean;
}

/** The facts about this host that verdicts depend on. */
export interface HostView extends Pick<HostNetwork, "addresses" | "hasProxy"> {
  /** The addresses of this host's containers on Docker's egress interface. */
  readonly egressAddresses: readonly string[];
  readonly publications: readonly Publication[];
  readonly domains?: PolicyDomains;
}

export interface Publication extends PublishedPort {
  /** The container's address on Docker's egress interface. `gateway` is the host's address on the same bridge. */
  readonly target: NumberedIp;
  readonly gateway: NumberedIp;
}

export const ipsOf = (texts: readonly string[]) => texts.flatMap((text) => readIp(text) ?? []);

/** Combines the host's network configuration with the ports that its containers publish. */
export function readHost(rows: readonly EndpointRow[], { addresses, egressGateways, hasProxy }: HostNetwork): HostView {
  const gateways = ipsOf(egressGateways);
  const publications = rows.flatMap(({ published = [], egressInterface }) =>
    published.flatMap((port) => {
      // Fall back to the container's IPv4 address, because docker-proxy relays IPv6 connections to an IPv4-only
      // container.
      const ways = [readIp(port.hostAddress)?.family, "IPv4"].flatMap((wanted) => {
        const isWanted = ({ family, text }: NumberedIp) => family === wanted && !text.startsWith("fe80:");
        const target = ipsOf(egressInterface?.addresses ?? []).find(isWanted);
        const gateway = gateways.find(isWanted);
        return target && gateway ? { ...port, target, gateway } : [];
      });
      return ways.slice(0, 1);
    }),
  );
  return {
    addresses,
    egressAddresses: egressAddressesOfAll(rows),
    // Remove duplicates, because each interface of a container lists all of the container's published ports.
    publications: [...new Map(publications.map((publication) => [textOf(publication), publication])).values()],
    hasProxy,
  };
}

export function egressAddressesOfAll(rows: readonly EndpointRow[]): readonly string[] {
  return [...new Set(rows.flatMap(egressAddressesOf))];
}

const textOf = ({ hostAddress, hostPort, protocol }: PublishedPort) => `${hostAddress} ${hostPort} ${protocol}`;

/** Returns the ports that this host publishes at the address `to`. */
export function publishedAt(to: NumberedIp, host: HostView): readonly Publication[] {
  if (!isLoopback(to.text) && !host.addresses.includes(to.text)) return [];
  const bound = [to.text, to.family === "IPv4" ? "0.0.0.0" : "::"];
  return host.publications.filter(({ hostAddress }) => bound.includes(hostAddress));
}
