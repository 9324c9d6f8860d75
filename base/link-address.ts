/**
 * The address in a link of the topology whose author has not seen the peer there by TCP. `192.168.1.5 (tunnel)`: the connection passes
 * a proxy or a front. `203.0.113.7 (datagrams)`: it runs in the session of the two datapaths. `parseHostPort` refuses these texts, so
 * only code that accepts a guess gets the address.
 */
const tunnelSuffix = " (tunnel)";
const datagramSuffix = " (datagrams)";

export function tunnelLink(host: string): string {
  return host + tunnelSuffix;
}

export function isTunnelLink(remote: string): boolean {
  return remote.endsWith(tunnelSuffix);
}

export function datagramLink(host: string): string {
  return host + datagramSuffix;
}

export function isDatagramLink(remote: string): boolean {
  return remote.endsWith(datagramSuffix);
}

/** The address of any link, seen or guessed. */
export function linkAddress(remote: string): string {
  const suffix = [tunnelSuffix, datagramSuffix].find((one) => remote.endsWith(one));
  return suffix === undefined ? remote : remote.slice(0, -suffix.length);
}
