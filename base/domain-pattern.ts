/**
 * Patterns of DNS names, as in the field `domainNames` of ClusterNetworkPolicy: `api.example.com` matches that name alone.
 * `*.example.org` matches all names below example.org at any depth, but not example.org itself.
 */

/** In lower case, without a dot at the end. */
export type DomainPattern = string;

const label = "[a-z0-9_](?:[a-z0-9_-]{0,61}[a-z0-9_])?";
const syntax = new RegExp(`^(?:\\*\\.)?${label}(?:\\.${label})*$`);
/** RFC 1035, 2.3.4, without the dot at the end. */
const lengthMax = 253;

/** Undefined: the text is no pattern. A last label of digits alone is refused, because such a text is a mistyped address. */
export function parseDomainPattern(text: string): DomainPattern | undefined {
  const pattern = text.toLowerCase().replace(/\.$/, "");
  return pattern.length <= lengthMax && syntax.test(pattern) && !/(^|\.)\d+$/.test(pattern) ? pattern : undefined;
}

export function isWildcard(pattern: DomainPattern): boolean {
  return pattern.startsWith("*.");
}

/** `name`: in lower case, without a dot at the end. */
export function matchesDomain(pattern: DomainPattern, name: string): boolean {
  return isWildcard(pattern) ? name.endsWith(pattern.slice(1)) : name === pattern;
}
