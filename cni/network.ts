/**
 * Reads the keys of a network's configuration (`docs/reference/cni.md`), and the keys that a runtime adds for one
 * container (`runtimeConfig`, `args`, CNI_ARGS). Options of other interface plugins that weave does not implement are
 * refused. All other keys are ignored. Each command reads only the keys that it needs, so that DEL succeeds with a
 * configuration that ADD refused.
 */
import * as v from "valibot";
import type { AddressRequest } from "../api/address-notation.ts";
import { type Cidr, parseAddressWithPrefix, parseCidr, parseIpv4 } from "../base/address.ts";
import { read } from "../base/json/read.ts";
import {
  anyObject,
  fieldsOf,
  oneOf,
  optionalListOf,
  parsed,
  textThat,
  unless,
  wholeNumber,
} from "../base/json/schema.ts";
import { isFields } from "../base/json/values.ts";
import type { AddressOwner } from "../features/containers/owners.ts";
import { assertLabelsTakeEffect } from "../features/containers/weave-labels.ts";
import { isNetworkName } from "../features/networks/network.ts";
import { overlayBridge } from "../host/devices/bridge.ts";
import { parseAllowedAddress, unicastMac } from "../host/spoofing/allowed-address.ts";
import { cniError } from "./error.ts";
import type { Invocation } from "./invocation.ts";
import { CniRoute, PluginResult } from "./result.ts";

const flag = (usual: boolean) => v.optional(v.boolean("true or false"), usual);
const text = v.string("a string");

/** Whether `type` can name an IPAM plugin. `weave-net` cannot, because it would run itself endlessly. */
const isIpamPlugin = (type: string) => type !== "weave-net" && /^[A-Za-z0-9][A-Za-z0-9_.-]*$/.test(type);
const IpamType = fieldsOf({ type: unless("", textThat(isIpamPlugin, "an IPAM plugin's name")) });
const MeshNetwork = unless("", textThat(isNetworkName, "a name made of letters, digits and _.-"));

/** Parses an IPv4 address with an optional prefix length. Without one, `requestsOf` uses the subnet's length. */
function parseWanted(given: string): { readonly address: number; readonly prefixLength?: number } | undefined {
  const address = parseIpv4(given);
  return address === undefined ? parseAddressWithPrefix(given) : { address };
}

const Ips = optionalListOf(
  parsed(parseWanted, "an IPv4 address; a container's IPv6 address is derived from its IPv4 address"),
);
const Mac = unless(
  "",
  textThat((mac) => unicastMac.test(mac), "a unicast address such as 02:00:00:00:00:01"),
);
const isAllowable = (given: string) => parseAllowedAddress(given) !== undefined;

const Ipam = fieldsOf({
  /** The subnet from which the router allocates. */
  subnet: unless("", parsed(parseCidr, "a network such as 10.32.1.0/24")),
  /** The address of a gateway that already exists, so that this host need not become the gateway. */
  gateway: unless(
    "",
    textThat((given) => parseIpv4(given) !== undefined, "an IPv4 address"),
  ),
  routes: optionalListOf(CniRoute),
});
/** The keys of `args.cni` that the CNI conventions define. */
const Conventional = fieldsOf({ ips: Ips, mac: Mac, labels: optionalListOf(fieldsOf({ key: text, value: text })) });
const Runtime = fieldsOf({ ips: Ips, mac: Mac, bandwidth: v.optional(anyObject, {}) });
const Network = fieldsOf({
  mtu: unless(0, wholeNumber(576, 9_000)),
  hairpinMode: flag(true),
  /** Whether the host gets an address in the container's subnet, so that it can be the container's gateway. */
  isGateway: flag(false),
  /** Whether the container's default route leads through the host. Implies `isGateway`. */
  isDefaultGateway: flag(false),
  ipMasq: flag(false),
  /** Restricts containers to this address family. If undefined, they get the families that the mesh network has. */
  ipFamily: unless("", oneOf("IPv4", "IPv6")),
  /** Additional source addresses for containers. Only the administrator can set them, never a pod's author. */
  allowAddresses: optionalListOf(textThat(isAllowable, "an address, a network without host bits, or a MAC address")),
  routes: optionalListOf(CniRoute),
  dns: v.optional(anyObject),
  ipam: v.optional(Ipam, {}),
  args: v.optional(fieldsOf({ cni: v.optional(Conventional, {}) }), {}),
  runtimeConfig: v.optional(Runtime, {}),
});

/** Returns the delegated IPAM plugin's name, or undefined if the router assigns the addresses. @throws FIELD_INVALID */
export function delegateOf({ config: { ipam } }: Invocation): string | undefined {
  const type = isFields(ipam) ? read(IpamType, ipam, "ipam").type : undefined;
  return type === "weave-ipam" ? undefined : type;
}

/**
 * Returns the name of the mesh network to attach to, or undefined for the default network. Only `weave-net` may call
 * this, because `weave-ipam` gets the configuration of another plugin.
 * @throws FIELD_INVALID
 */
export function meshNetworkOf({ config }: Invocation): string | undefined {
  return read(MeshNetwork, config["network"], "network");
}

export type CniNetwork = Readonly<ReturnType<typeof readCniNetwork>>;

/**
 * Reads the network's settings for this container. `runtimeConfig` takes precedence over `args`, and both take
 * precedence over CNI_ARGS, the oldest form.
 * @throws FIELD_INVALID, API_REQUEST_INVALID
 */
export function readCniNetwork({ config, arguments: given }: Invocation) {
  const { ipam, args, runtimeConfig: runtime, ...network } = read(Network, config);
  const ips = [runtime.ips, args.cni.ips].find((list) => list.length > 0);
  const labels = Object.fromEntries(args.cni.labels.map(({ key, value }) => [key, value]));
  assertLabelsTakeEffect(labels, "cni");
  return {
    ...network,
    ...ipam,
    isGateway: network.isGateway || network.isDefaultGateway,
    routes: [...network.routes, ...ipam.routes],
    addresses: ips ?? read(Ips, given.get("IP")?.match(/[^,]+/g) ?? [], "IP"),
    mac: (runtime.mac ?? args.cni.mac ?? read(Mac, given.get("MAC"), "MAC"))?.toLowerCase(),
    labels: args.cni.labels.length === 0 ? undefined : labels,
    /** The plugin `bandwidth` will limit the rate at which the container sends. */
    isShaped: Number(runtime.bandwidth["egressRate"]) > 0,
  };
}

/**
 * Refuses options that `weave-net` does not support. `weave-ipam` must not call this, because an IPAM plugin gets the
 * configuration of the plugin that runs it.
 * @throws CNI_FIELD_UNSUPPORTED
 */
export function refuseUnsupported(invocation: Invocation, { ipMasq, gateway }: CniNetwork): void {
  if (ipMasq && gateway !== undefined && delegateOf(invocation) === undefined)
    throw cniError(
      "CNI_FIELD_UNSUPPORTED",
      "ipMasq makes this host the gateway, but ipam.gateway specifies an existing gateway; remove one of them",
    );
  const { config } = invocation;
  const key = ["bridge", "vlan", "vlanTrunk", "promiscMode"].find(
    (option) => config[option] && config[option] !== overlayBridge,
  );
  if (key === undefined) return;
  const reason = `weave-net does not support ${key}, but the configuration sets ${key}: ${JSON.stringify(config[key])}`;
  throw cniError("CNI_FIELD_UNSUPPORTED", reason);
}

/** Returns the configuration's `prevResult`, or undefined if it has none. @throws FIELD_INVALID */
export function previousResultOf({ config }: Invocation): PluginResult | undefined {
  return read(fieldsOf({ prevResult: v.optional(PluginResult) }), config).prevResult;
}

/** The keys under which GC gets the valid attachments: the specification's, and an older one that libcni also sends. */
const validKeys = ["cni.dev/valid-attachments", "cni.dev/attachments"] as const;
const Attachments = optionalListOf(fieldsOf({ containerID: v.optional(text), ifname: v.optional(text) }));

/**
 * Returns the attachments that GC must keep. Undefined if the runtime gives no list: then nothing is known to be stale.
 * @throws FIELD_INVALID
 */
export function validAttachmentsOf({ config }: Invocation): { has(owner: AddressOwner): boolean } | undefined {
  const key = validKeys.find((candidate) => Object.hasOwn(config, candidate));
  if (key === undefined) return undefined;
  const names = new Set(
    read(Attachments, config[key] ?? [], key).map((attachment) => `${attachment.containerID}/${attachment.ifname}`),
  );
  return { has: (owner) => names.has(`${owner.container}/${owner.interface}`) };
}

/**
 * Returns a request for each address that the runtime names. If it names none, the only request is the argument `any`.
 * An address without a prefix length gets the prefix length of `subnet`.
 */
export function requestsOf({ addresses }: CniNetwork, subnet: Cidr, any: AddressRequest): readonly AddressRequest[] {
  if (addresses.length === 0) return [any];
  return addresses.map((wanted) => ({ kind: "exact", address: { prefixLength: subnet.prefixLength, ...wanted } }));
}
