/**
 * CNI results in the newest form; `renderResult` converts them for older versions. Before version 1.0.0 an address has
 * a field for its family; version 1.1.0 added the MTU of interfaces and routes.
 */
import * as v from "valibot";
import { printed } from "../api/plugin-reply.ts";
import type { HttpReply } from "../api/routes.ts";
import { familyOf, isIp, parsePrefix } from "../base/ip.ts";
import {
  anyObject,
  atLeastFieldsOf,
  fieldsOf,
  optionalListOf,
  textThat,
  unless,
  wholeNumber,
} from "../base/json/schema.ts";
import { type CniVersion, isAtLeast } from "./version.ts";

const text = v.string("a text");
const number = v.number("a number");

export type CniRoute = v.InferOutput<typeof CniRoute>;
export const CniRoute = fieldsOf({
  dst: textThat((given) => parsePrefix(given) !== undefined, "a network such as 10.0.0.0/8"),
  gw: unless("", textThat(isIp, "an address")),
  mtu: unless(0, wholeNumber(68, 65_535)),
});

/** An interface in a CNI result. Unknown fields, which other plugins may set, are kept here and in `Address`. */
const Interface = atLeastFieldsOf({
  name: v.optional(text),
  mac: v.optional(text),
  mtu: v.optional(number),
  /** The container's namespace, as the runtime named it; absent for the host's interfaces. */
  sandbox: v.optional(text),
});
/** `address` has a prefix length, and `interface` is an index into the list of interfaces. */
const Address = atLeastFieldsOf({ address: text, gateway: v.optional(text), interface: v.optional(number) });

export type PluginResult = v.InferOutput<typeof PluginResult>;
export const PluginResult = fieldsOf({
  interfaces: optionalListOf(Interface),
  ips: optionalListOf(Address),
  routes: optionalListOf(CniRoute),
  /** DNS settings, which weave passes through unchanged. */
  dns: v.optional(anyObject),
});

/** Appends our result to that of the earlier plugins in the chain. */
export function addedTo(previous: PluginResult | undefined, ours: PluginResult): PluginResult {
  if (previous === undefined) return ours;
  const shift = previous.interfaces.length;
  const moved = ours.ips.map((ip) => (ip.interface === undefined ? ip : { ...ip, interface: ip.interface + shift }));
  return {
    interfaces: [...previous.interfaces, ...ours.interfaces],
    ips: [...previous.ips, ...moved],
    routes: [...previous.routes, ...ours.routes],
    dns: ours.dns ?? previous.dns,
  };
}

/** Renders a result as JSON in the format of `cniVersion`. The result of an IPAM plugin has no `interfaces`. */
export function renderResult({ interfaces, ips, routes, dns }: PluginResult, cniVersion: CniVersion): HttpReply {
  const hasMtu = isAtLeast(cniVersion, "1.1.0");
  const saysFamily = !isAtLeast(cniVersion, "1.0.0");
  return printed({
    cniVersion,
    ...(interfaces.length > 0 && { interfaces: hasMtu ? interfaces : interfaces.map(withoutMtu) }),
    ips: saysFamily ? ips.map((ip) => ({ version: familyOf(ip.address) === "IPv6" ? "6" : "4", ...ip })) : ips,
    ...(routes.length > 0 && { routes: hasMtu ? routes : routes.map(withoutMtu) }),
    dns: dns ?? {},
  });
}

function withoutMtu<T extends { readonly mtu?: number | undefined }>(entry: T): T {
  return { ...entry, mtu: undefined };
}
