/**
 * Models how a connection reaches a port that Docker publishes. The kernel translates most connections, and the policy
 * rules then see the real client. `docker-proxy` accepts the others and opens a second connection. The client's rules
 * then see the host as the server, and the container's rules see the host as the client.
 */
import { isLoopback } from "../../base/ip.ts";
import type { PublishedPort } from "../../host/runtimes/runtime-container.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { Cluster } from "./objects/cluster.ts";
import { type NumberedIp, readIp } from "./objects/ip.ts";
import { egressAddressesOf } from "./pod-interface.ts";
import { type Ends, isInRange, type PolicyDomains, podAt, type Service } from "./verdict.ts";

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

/** A connection as the nftables rules see it. A connection through `docker-proxy` consists of two legs. */
export interface Leg extends Ends {
  readonly service: Service;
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

/** Returns the ports that this host publishes at the address `to`. If `service` is given, returns only that port. */
export function publishedAt(to: NumberedIp, host: HostView, service?: Service): readonly Publication[] {
  if (!isLoopback(to.text) && !host.addresses.includes(to.text)) return [];
  const bound = [to.text, to.family === "IPv4" ? "0.0.0.0" : "::"];
  return host.publications.filter(
    ({ hostAddress, hostPort, protocol }) =>
      (service === undefined || (protocol === service.protocol && hostPort === service.port)) &&
      bound.includes(hostAddress),
  );
}

/**
 * Splits a connection to a published port into the legs that policies see. The client's rules apply to `first`, and the
 * server's to `last`. Both are the same leg unless the connection passes through `docker-proxy`.
 */
export function legsOf(
  cluster: Cluster,
  { from, to }: Ends,
  publication: Publication,
  host: HostView,
): { readonly first: Leg; readonly last: Leg } {
  const direct = { from, to, service: { protocol: publication.protocol, port: publication.hostPort } };
  const { target, gateway, protocol, port } = publication;
  const client = isInRange(cluster, to) ? undefined : podAt(cluster, from.text);
  const egressAddress = client?.addresses.find(
    ({ family, text }) => family === to.family && host.egressAddresses.includes(text),
  );
  const isNeighbour = egressAddress !== undefined || client?.ownNetworks?.some(({ hasEgress }) => hasEgress) === true;
  const last = { to: target, dialled: to, service: { protocol, port } };
  if (target.family !== to.family || (host.hasProxy && (isNeighbour || isLoopback(to.text))))
    return { first: direct, last: { ...last, from: gateway } };
  const translated = { ...last, from: egressAddress ?? from };
  return { first: translated, last: translated };
}
