/** The addresses at which a router is dialled, as users and tokens write them: `h1`, `10.0.0.1:6783`, `tls://mesh.example.com:443`. */
import { type Endpoint, formatEndpoint, parseHostPort } from "./address.ts";

/** `host` may be a name. */
export interface DialTarget extends Endpoint {
  /** The port is not the router's own: it is its `--tls-port`, or a front such as nginx passes TLS on by the name `host`. */
  readonly tls?: true;
  /** Dial it through this host's proxy, which resolves the name. Not part of the text. */
  readonly proxied?: true;
}

const tlsScheme = "tls://";
const tlsPort = 443;
const lengthMax = 255;

/** `defaultPort` applies only without TLS. */
export function parseTarget(text: string, defaultPort: number): DialTarget | undefined {
  if (text.length > lengthMax) return undefined;
  if (!text.startsWith(tlsScheme)) return parseHostPort(text, defaultPort);
  const front = parseHostPort(text.slice(tlsScheme.length), tlsPort);
  return front && { ...front, tls: true };
}

/** Always with the port. */
export function formatTarget(target: DialTarget): string {
  return `${target.tls ? tlsScheme : ""}${formatEndpoint(target)}`;
}

/** The socket leads to a proxy or a front, and not to the router. */
export function isTunnel({ tls, proxied }: DialTarget): boolean {
  return tls === true || proxied === true;
}
