/** The peers and ports of policies in words, for `weave policy show`. Selectors have kubectl's notation. Pure. */
import { type IpRange, ipFromValue, prefixOf, rangeOf } from "../../base/ip.ts";
import { type Peer, type PolicyPort, portMax } from "./objects/policy.ts";
import type { PolicySelector } from "./objects/selector.ts";

/** @example "app=web in the namespace shop", "10.0.0.0/8 except 10.1.0.0/16" */
export function peerText(peer: Peer): string {
  if (peer.kind === "block")
    return rangeText(peer.block) + (peer.except.length > 0 ? ` except ${peer.except.map(rangeText).join(", ")}` : "");
  const others = peer.otherDomains === "all" ? ", and everything in other policy domains" : "";
  return `${selectorText(peer.pods) || "all containers"} in ${namespacesText(peer.namespaces)}${others}`;
}

/** @example "TCP 5432", "UDP 8000-8100", "TCP port named http", "all SCTP ports" */
export function portText({ protocol, port }: PolicyPort): string {
  if (typeof port === "string") return `${protocol} port named ${port}`;
  if (port.first === 0 && port.last === portMax) return `all ${protocol} ports`;
  return `${protocol} ${port.first}${port.first === port.last ? "" : `-${port.last}`}`;
}

function namespacesText(namespaces: string | PolicySelector): string {
  if (typeof namespaces === "string") return `namespace ${namespaces}`;
  return namespaces.requirements.length === 0 ? "all namespaces" : `namespaces with ${selectorText(namespaces)}`;
}

function selectorText({ requirements }: PolicySelector): string {
  return requirements.map(requirementText).join(",");
}

function requirementText({ key, operator, values }: PolicySelector["requirements"][number]): string {
  const list = [...values].join(",");
  switch (operator) {
    case "In":
      return values.size === 1 ? `${key}=${list}` : `${key} in (${list})`;
    case "NotIn":
      return values.size === 1 ? `${key}!=${list}` : `${key} notin (${list})`;
    case "Exists":
      return key;
    case "DoesNotExist":
      return `!${key}`;
  }
}

/** Returns a CIDR. The addresses of a denied host need not be one, and are then given as `FIRST-LAST`. */
function rangeText({ family, first, last }: IpRange): string {
  const hostBits = first === last ? 0 : (last - first).toString(2).length;
  const prefix = prefixOf(ipFromValue(family, first), (family === "IPv4" ? 32 : 128) - hostBits);
  const block = rangeOf(prefix);
  if (block.first === first && block.last === last) return prefix;
  return `${ipFromValue(family, first)}-${ipFromValue(family, last)}`;
}
