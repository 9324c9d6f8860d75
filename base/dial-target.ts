/**
 * The addresses at which a router is dialled, as users and tokens write them: `h1`, `10.0.0.1:6783`,
 * `tls://mesh.example.com:443`.
 */
import { type Endpoint, formatEndpoint, parseHostPort } from "./address.ts";

/** An address to dial. Unlike in a plain `Endpoint`, `host` may be a DNS name. */
export interface DialTarget extends Endpoint {
  /**
   * Set if the port is not the router's main port, but its `--tls-port`, or the port of a reverse proxy such as nginx
   * that passes TLS through by the server name (SNI) `host`.
   */
  readonly tls?: true;
  /** Set if the target is dialled through this host's HTTP proxy, which resolves the name. The text form omits it. */
  readonly proxied?: true;
}

const tlsScheme = "tls://";
const tlsPort = 443;
const lengthMax = 255;

/** Parses a target, or returns undefined. Without a port, a `tls://` target gets 443 and any other `defaultPort`. */
export function parseTarget(text: string, defaultPort: number): DialTarget | undefined {
  if (text.length > lengthMax) return undefined;
  if (!text.startsWith(tlsScheme)) return parseHostPort(text, defaultPort);
  const front = parseHostPort(text.slice(tlsScheme.length), tlsPort);
  return front && { ...front, tls: true };
}

/** Formats a target as text. The text always includes the port. */
export function formatTarget(target: DialTarget): string {
  return `${target.tls ? tlsScheme : ""}${formatEndpoint(target)}`;
}

/** Whether the target is dialled by `tls://` or an HTTP proxy, so that the socket's other end may not be the router. */
export function isTunnel({ tls, proxied }: DialTarget): boolean {
  return tls === true || proxied === true;
}
