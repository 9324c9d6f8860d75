/** Reads the proxies in a container's environment. Their URLs may hold passwords, so only hosts and ports are kept. */
import { parseDomainPattern } from "../../base/domain-pattern.ts";
import { parseIp } from "../../base/ip.ts";

export interface ProxySetting {
  /** The environment variable, such as `https_proxy`. */
  readonly variable: string;
  /** A DNS name in lower case, or an IP address. */
  readonly host: string;
  /** Undefined if the URL has no port. The default then depends on the client. */
  readonly port: number | undefined;
}

/** Returns the proxies among entries of the form `NAME=VALUE`. Values that name no host are left out. */
export function proxiesIn(environment: readonly string[]): readonly ProxySetting[] {
  return environment.flatMap((entry) => {
    const [, variable, url = ""] = /^((?:https?|all)_proxy)=(.*)$/is.exec(entry) ?? [];
    if (variable === undefined) return [];
    // Cut at the last `@`. A URL parser would take a part of a password with an unescaped slash for the host.
    const address = url.slice(url.lastIndexOf("@") + 1).replace(/^\w+:\/\//, "");
    const [, bracketed, plain, digits] = /^(?:\[(.*)\]|([^:/]*))(?::(\d+))?(?:\/|$)/.exec(address) ?? [];
    const text = bracketed ?? plain ?? "";
    const host = parseIp(text) ?? parseDomainPattern(text);
    return host === undefined ? [] : { variable, host, port: digits === undefined ? undefined : Number(digits) };
  });
}
