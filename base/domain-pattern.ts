/**
 * Patterns of DNS names, as in the field `domainNames` of ClusterNetworkPolicy: `api.example.com` matches that name
 * alone. `*.example.org` matches all names below example.org at any depth, but not example.org itself.
 */

/** A DNS name, optionally starting with `*.`, in lower case and without a trailing dot. */
export type DomainPattern = string;

const label = "[a-z0-9_](?:[a-z0-9_-]{0,61}[a-z0-9_])?";
const syntax = new RegExp(`^(?:\\*\\.)?${label}(?:\\.${label})*$`);
/** The maximum length of a DNS name without its trailing dot (RFC 1035, 2.3.4). */
const lengthMax = 253;

/** Returns undefined for an invalid pattern. An all-numeric last label is invalid: the text is a mistyped address. */
export function parseDomainPattern(text: string): DomainPattern | undefined {
  const pattern = text.toLowerCase().replace(/\.$/, "");
  return pattern.length <= lengthMax && syntax.test(pattern) && !/(^|\.)\d+$/.test(pattern) ? pattern : undefined;
}

export function isWildcard(pattern: DomainPattern): boolean {
  return pattern.startsWith("*.");
}

/** Whether the pattern matches the DNS name, which must be in lower case and without a trailing dot. */
export function matchesDomain(pattern: DomainPattern, name: string): boolean {
  return isWildcard(pattern) ? name.endsWith(pattern.slice(1)) : name === pattern;
}
