/** The kinds of NAT that a host of a lab can be behind. `nat-router.ts` builds them, and docs/guides/lab.md describes them. Pure. */
import { invalidArgument } from "./error.ts";

export const natKinds = [
  "none",
  "full-cone",
  "restricted",
  "port-restricted",
  "symmetric",
  "symmetric-sequential",
  "udp-blocked",
  "double",
  "no-firewall",
] as const;
export type NatKind = (typeof natKinds)[number];

/** Parses `h1=full-cone,h2=symmetric`. The caller checks that the hosts exist. @throws LAB_INVALID_ARGUMENT */
export function parseNats(text: string): Readonly<Record<string, NatKind>> {
  const nats: Record<string, NatKind> = {};
  for (const part of text.split(",")) {
    const [host = "", kind = "", ...rest] = part.split("=");
    if (host === "" || kind === "" || rest.length > 0) {
      throw invalidArgument(part, `${JSON.stringify(part)} is not HOST=KIND, such as h1=full-cone`);
    }
    if (host in nats) {
      throw invalidArgument(text, `${host} is named twice, and is behind one NAT (or a double one)`);
    }
    nats[host] = natKind(kind);
  }
  return nats;
}

function natKind(text: string): NatKind {
  const kind = natKinds.find((known) => known === text);
  if (kind !== undefined) return kind;
  throw invalidArgument(text, `${JSON.stringify(text)} is not a kind of NAT; the kinds are ${natKinds.join(", ")}`);
}
