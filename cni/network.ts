/**
 * A network's own keys (`docs/reference/cni.md`), and those that a runtime adds for one container (`runtimeConfig`, `args`,
 * CNI_ARGS). Options of other interface plugins that we do not implement are refused. All other keys are ignored.
 */

import type { AddressRequest } from "../api/address-notation.ts";
import type { Labels } from "../api/policy-types.ts";
import { type Cidr, parseAddressWithPrefix, parseCidr, parseIpv4 } from "../base/address.ts";
import { type Fields, fieldsAt, flagAt, isFields, listAt, numberAt, textAt, wrong } from "../base/fields.ts";
import { type IpFamily, isIp, parsePrefix } from "../base/ip.ts";
import type { AddressOwner } from "../features/containers/owners.ts";
import { isNetworkName } from "../features/networks/network.ts";
import { parseAllowedAddress, unicastMac } from "../host/allowed-address.ts";
import { overlayBridge } from "../host/bridge.ts";
import { cniError } from "./error.ts";
import type { Invocation } from "./invocation.ts";
import type { CniAddress, CniInterface, CniResult, CniRoute } from "./result.ts";

/** Plugins whose addresses are the router's own. */
const ownPlugin = "weave-ipam";
const interfacePlugin = "weave-net";

export interface CniNetwork {
  readonly mtu: number | undefined;
  readonly hairpinMode: boolean;
  /** The host has an address in the container's subnet. */
  readonly isGateway: boolean;
  /** The host is also the container's default gateway. */
  readonly isDefaultGateway: boolean;
  readonly ipMasq: boolean;
  /** Containers get addresses of the mesh in this family only; undefined: in those of the mesh's network. */
  readonly ipFamily: IpFamily | undefined;
  /** Additional source addresses for containers. Only the administrator can set them, never a pod's author. */
  readonly allowed: readonly string[];
  readonly routes: readonly CniRoute[];
  readonly dns: object | undefined;
  /** The subnet from which the router allocates. */
  readonly subnet: Cidr | undefined;
  /** An existing gateway. */
  readonly gateway: string | undefined;
  readonly wanted: Wanted;
}

export interface Wanted {
  /** `prefixLength` defaults to that of the subnet. */
  readonly addresses: readonly { readonly address: number; readonly prefixLength: number | undefined }[];
  readonly mac: string | undefined;
  /** From `args.cni.labels` of the CNI conventions: `[{ "key": "app", "value": "web" }]`. */
  readonly labels: Labels | undefined;
  /** The plugin `bandwidth` will limit the rate at which the container sends. */
  readonly isShaped: boolean;
}

/** The plugin that gives the addresses; undefined when the router does. @throws CNI_CONFIG_INVALID */
export function delegateOf({ config }: Invocation): string | undefined {
  const ipam = config["ipam"];
  const type = isFields(ipam) ? textAt(ipam, "type") : undefined;
  if (type === undefined || type === ownPlugin) return undefined;
  // The interface plugin would run itself without end.
  if (type !== interfacePlugin && /^[A-Za-z0-9][A-Za-z0-9_.-]*$/.test(type)) return type;
  throw wrong("ipam.type", type, "an IPAM plugin's name");
}

/** The name of the mesh's network; undefined: the default one. For interfaces only, as `refuseUnsupported`. @throws CNI_CONFIG_INVALID */
export function meshNetworkOf({ config }: Invocation): string | undefined {
  const name = textAt(config, "network");
  if (name === undefined || isNetworkName(name)) return name;
  throw wrong("network", name, "a name of letters, digits and _.-");
}

/** @throws CNI_CONFIG_INVALID, CNI_FIELD_UNSUPPORTED, CNI_ENVIRONMENT_INVALID */
export function networkOf(invocation: Invocation): CniNetwork {
  const { config } = invocation;
  const ipam = fieldsAt(config, "ipam");
  const gateway = textAt(ipam, "gateway");
  if (gateway !== undefined && parseIpv4(gateway) === undefined)
    throw wrong("ipam.gateway", gateway, "an IPv4 address");
  const isDefaultGateway = flagAt(config, "isDefaultGateway", false);
  return {
    mtu: numberAt(config, "mtu", 576, 9_000),
    hairpinMode: flagAt(config, "hairpinMode", true),
    isGateway: isDefaultGateway || flagAt(config, "isGateway", false),
    isDefaultGateway,
    ipMasq: flagAt(config, "ipMasq", false),
    ipFamily: ipFamilyOf(config),
    allowed: listAt(config, "allowAddresses").map(allowedAddress),
    routes: [...routesAt(config, "routes"), ...routesAt(ipam, "routes")],
    dns: config["dns"] === undefined ? undefined : fieldsAt(config, "dns"),
    subnet: subnetOf(ipam),
    gateway,
    wanted: wantedOf(invocation),
  };
}

function ipFamilyOf(config: Fields): IpFamily | undefined {
  const text = textAt(config, "ipFamily");
  if (text === undefined || text === "IPv4" || text === "IPv6") return text;
  throw wrong("ipFamily", text, "IPv4 or IPv6");
}

function allowedAddress(text: unknown): string {
  if (typeof text === "string" && parseAllowedAddress(text) !== undefined) return text;
  throw wrong("allowAddresses", text, "addresses, networks without host bits, or MACs");
}

/** For interfaces only: an IPAM plugin gets the configuration of the plugin that runs it. */
export function refuseUnsupported(invocation: Invocation): void {
  const { config } = invocation;
  const bridge = textAt(config, "bridge");
  const unsupported = [
    ...(bridge === undefined || bridge === overlayBridge ? [] : ["bridge"]),
    ...["vlan", "vlanTrunk", "promiscMode"].filter((key) => Boolean(config[key])),
  ];
  const isOwn = delegateOf(invocation) === undefined;
  if (isOwn && flagAt(config, "ipMasq", false) && textAt(fieldsAt(config, "ipam"), "gateway") !== undefined) {
    const text =
      "ipMasq makes this host the gateway, and ipam.gateway names one that is there already: leave one of them out";
    throw cniError("CNI_FIELD_UNSUPPORTED", text, { key: "ipMasq" });
  }
  const [key] = unsupported;
  if (key === undefined) return;
  const text = `weave-net has no ${key}, and the configuration says ${key}: ${JSON.stringify(config[key])}`;
  throw cniError("CNI_FIELD_UNSUPPORTED", text, { key });
}

/** Undefined when there is none. @throws CNI_CONFIG_INVALID */
export function previousResultOf({ config }: Invocation): CniResult | undefined {
  const previous = config["prevResult"];
  return previous === undefined || previous === null ? undefined : resultOf(fieldsAt(config, "prevResult"));
}

/** The specification's key, and the key of its first edition, which libcni also sends. */
const validKeys = ["cni.dev/valid-attachments", "cni.dev/attachments"] as const;

/** The attachments that GC must keep. Undefined if the runtime gives no list: then nothing is known to be stale. @throws CNI_CONFIG_INVALID */
export function validAttachmentsOf({ config }: Invocation): { has(owner: AddressOwner): boolean } | undefined {
  const key = validKeys.find((one) => Object.hasOwn(config, one));
  if (key === undefined) return undefined;
  const valid = listAt(config, key).filter(isFields);
  const names = new Set(valid.map((one) => `${textAt(one, "containerID") ?? ""}/${textAt(one, "ifname") ?? ""}`));
  return { has: (owner) => names.has(`${owner.container}/${owner.interface}`) };
}

/** A result that another plugin printed. */
export function resultOf(fields: Fields): CniResult {
  const objects = <T>(key: string) => listAt(fields, key).filter(isFields) as unknown as readonly T[];
  return {
    interfaces: objects<CniInterface>("interfaces"),
    ips: objects<CniAddress>("ips").filter(({ address }) => typeof address === "string"),
    routes: routesAt(fields, "routes"),
    dns: isFields(fields["dns"]) ? fields["dns"] : undefined,
  };
}

/** An address for each that the runtime names, or else `any`. `subnet`: of those without prefix length. */
export function requestsOf({ wanted }: CniNetwork, subnet: Cidr, any: AddressRequest): readonly AddressRequest[] {
  if (wanted.addresses.length === 0) return [any];
  return wanted.addresses.map(({ address, prefixLength = subnet.prefixLength }) => {
    return { kind: "exact", address: { address, prefixLength } };
  });
}

/** @throws CNI_CONFIG_INVALID */
function subnetOf(ipam: Fields): Cidr | undefined {
  const text = textAt(ipam, "subnet");
  if (text === undefined) return undefined;
  const subnet = parseCidr(text);
  if (subnet === undefined) throw wrong("ipam.subnet", text, "a network such as 10.32.1.0/24");
  return subnet;
}

/** @throws CNI_CONFIG_INVALID */
function routesAt(fields: Fields, key: string): readonly CniRoute[] {
  return listAt(fields, key).map((route) => {
    if (!isFields(route)) throw wrong(key, route, 'a list of { "dst", "gw" }');
    const dst = textAt(route, "dst") ?? "";
    const gw = textAt(route, "gw");
    if (parsePrefix(dst) === undefined) throw wrong(`${key}.dst`, dst, "a network such as 10.0.0.0/8");
    if (gw !== undefined && !isIp(gw)) throw wrong(`${key}.gw`, gw, "an address");
    const mtu = numberAt(route, "mtu", 68, 65_535);
    return { dst, ...(gw !== undefined && { gw }), ...(mtu !== undefined && { mtu }) };
  });
}

/** `runtimeConfig` takes precedence over `args`, and both over CNI_ARGS, the oldest form. */
function wantedOf({ config, arguments: given }: Invocation): Wanted {
  const runtime = fieldsAt(config, "runtimeConfig");
  const conventional = fieldsAt(fieldsAt(config, "args"), "cni");
  const ips = [runtime, conventional].map((fields) => listAt(fields, "ips")).find((list) => list.length > 0);
  const inArguments = (given.get("IP") ?? "").split(",").filter((text) => text !== "");
  const mac = textAt(runtime, "mac") ?? textAt(conventional, "mac") ?? given.get("MAC");
  if (mac !== undefined && !unicastMac.test(mac)) {
    throw wrong("mac", mac, "a unicast address such as 02:00:00:00:00:01");
  }
  const labels = listAt(conventional, "labels").map(wantedLabel);
  return {
    addresses: (ips ?? inArguments).map(wantedAddress),
    mac: mac?.toLowerCase(),
    labels: labels.length === 0 ? undefined : Object.fromEntries(labels),
    isShaped: Number(fieldsAt(runtime, "bandwidth")["egressRate"]) > 0,
  };
}

function wantedLabel(label: unknown): readonly [string, string] {
  const [key, value] = isFields(label) ? [label["key"], label["value"]] : [];
  if (typeof key === "string" && typeof value === "string") return [key, value];
  throw wrong("args.cni.labels", label, 'labels such as { "key": "app", "value": "web" }');
}

function wantedAddress(text: unknown): Wanted["addresses"][number] {
  const whole = typeof text === "string" ? parseAddressWithPrefix(text) : undefined;
  const address = whole?.address ?? (typeof text === "string" ? parseIpv4(text) : undefined);
  if (address !== undefined) return { address, prefixLength: whole?.prefixLength };
  throw wrong("ips", text, "IPv4 addresses; a container's IPv6 address follows from its IPv4 address");
}
