/** The settings of an HTTP proxy, in the notation of `HTTPS_PROXY` and `NO_PROXY`. */
import { type Endpoint, parseHostPort } from "./address.ts";
import type { DialTarget } from "./dial-target.ts";
import { isLoopback, parseIpOrPrefix, prefixContains } from "./ip.ts";

export interface HttpProxy {
  readonly server: DialTarget;
  /** The proxy's credentials as `user:password`, percent-encoded. Never log or display them. */
  readonly credentials: string | undefined;
  /** The hosts that are dialled without the proxy, as in `NO_PROXY`. */
  readonly bypass: string;
}

/** The error text for an invalid proxy URL. It does not repeat the URL, which may contain a password. */
export const invalidProxy =
  "not a valid proxy URL. Use http://HOST:PORT or https://HOST:PORT, with USER:PASSWORD@ if needed";

/** The environment variables that name the proxy. The lower-case name takes precedence, as in curl. */
export const proxyVariables: readonly string[] = ["https_proxy", "HTTPS_PROXY"];

export function proxyEnvironment(
  environment: Readonly<Record<string, string | undefined>>,
): Record<"url" | "bypass", string | undefined> {
  const first = (names: readonly string[]) => names.map((name) => environment[name]?.trim()).find(Boolean);
  return { url: first(proxyVariables), bypass: first(["no_proxy", "NO_PROXY"]) };
}

/** Parses a proxy URL, or returns undefined. Unlike `URL`, it accepts a missing scheme and any password character. */
export function parseProxy(url: string, bypass = ""): HttpProxy | undefined {
  const [, scheme = "http", credentials, place = ""] = /^(?:(\w+):\/\/)?(?:(.*)@)?([^@/]+)\/?$/.exec(url.trim()) ?? [];
  if (!/^https?$/i.test(scheme)) return undefined;
  const tls = scheme.toLowerCase() === "https";
  const server = parseHostPort(place, tls ? 443 : 80);
  return server && { server: { ...server, ...(tls && { tls }) }, credentials, bypass };
}

/**
 * Whether the target is dialled without the proxy. Each entry of `bypass` is `*`, an address, a network, or a domain
 * with its subdomains, with or without a port. Names are not resolved. Loopback always bypasses the proxy.
 */
export function bypasses({ bypass }: HttpProxy, target: Endpoint): boolean {
  const host = plainName(target.host);
  if (host === "localhost" || isLoopback(host)) return true;
  return bypass.split(/[\s,]+/).some((entry) => {
    if (entry === "*") return true;
    const network = parseIpOrPrefix(entry);
    if (network !== undefined) return prefixContains(network, host);
    const domain = parseHostPort(entry.replace(/^\*?\./, ""), target.port);
    return domain?.port === target.port && `.${host}`.endsWith(`.${plainName(domain.host)}`);
  });
}

function plainName(name: string): string {
  return name.toLowerCase().replace(/\.$/, "");
}
