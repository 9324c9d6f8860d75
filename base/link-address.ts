/**
 * Each host publishes its connections (links) in the mesh's topology, with the peer's address. A suffix marks an
 * address that is unverified, because the host has no direct TCP connection with the peer at that address:
 * - `192.168.1.5 (tunnel)`: the connection passes through an HTTP proxy or a reverse proxy.
 * - `203.0.113.7 (datagrams)`: the connection runs inside the UDP session of the two datapath processes.
 * `parseHostPort` refuses these texts, so code gets an unverified address only if it asks for one with `linkAddress`.
 */
const tunnelSuffix = " (tunnel)";
const datagramSuffix = " (datagrams)";

export function tunnelLink(host: string): string {
  return host + tunnelSuffix;
}

export function isTunnelLinkAddress(remote: string): boolean {
  return remote.endsWith(tunnelSuffix);
}

export function datagramLink(host: string): string {
  return host + datagramSuffix;
}

export function isDatagramLink(remote: string): boolean {
  return remote.endsWith(datagramSuffix);
}

/** Returns the address of a topology link without the suffix " (tunnel)" or " (datagrams)". It may be unverified. */
export function linkAddress(remote: string): string {
  const suffix = [tunnelSuffix, datagramSuffix].find((candidate) => remote.endsWith(candidate));
  return suffix === undefined ? remote : remote.slice(0, -suffix.length);
}
