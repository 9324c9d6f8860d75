/**
 * The kinds of NAT that a host of a lab can be behind, and how each behaves in the terms of RFC 4787: which external
 * port an internal one gets (mapping), and which senders can then reach it (filtering). Pure.
 */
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

/** The inputs of a decision besides the internal address and port: RFC 4787, sections 4.1 and 5. */
export type Dependence = "endpoint-independent" | "address-dependent" | "address-and-port-dependent";

export interface UdpBehaviour {
  readonly mapping: Dependence;
  readonly filtering: Dependence;
  /** How external ports follow from internal ones, or from each other. */
  readonly ports: "preserved" | "sequential" | "random";
  /** Whether packets come in for a port that the host never sent from. */
  readonly unsolicited: "pass" | "dropped";
  /** The number of routers between the host and the underlay. */
  readonly routers: number;
}

/** `blocked`: TCP connections go out, UDP does not. */
export type NatBehaviour = UdpBehaviour | "blocked";

const portRestricted: UdpBehaviour = {
  mapping: "endpoint-independent",
  filtering: "address-and-port-dependent",
  ports: "preserved",
  unsolicited: "dropped",
  routers: 1,
};
const symmetric: UdpBehaviour = { ...portRestricted, mapping: "address-and-port-dependent", ports: "random" };

/** The expected behaviour of each kind. `nat-probe.ts` verifies it. */
export const behaviourOf: Readonly<Record<NatKind, NatBehaviour>> = {
  none: { ...portRestricted, filtering: "endpoint-independent", unsolicited: "pass", routers: 0 },
  "full-cone": { ...portRestricted, filtering: "endpoint-independent" },
  restricted: { ...portRestricted, filtering: "address-dependent" },
  "port-restricted": portRestricted,
  symmetric,
  "symmetric-sequential": { ...symmetric, ports: "sequential" },
  "udp-blocked": "blocked",
  double: { ...portRestricted, routers: 2 },
  "no-firewall": portRestricted,
};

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
