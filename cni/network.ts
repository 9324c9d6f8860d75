/**
 * A network's own keys (`docs/reference/cni.md`), and those that a runtime adds for one container (`runtimeConfig`, `args`,
 * CNI_ARGS). Options of other interface plugins that we do not implement are refused. All other keys are ignored. Each command reads
 * only the keys that it needs, so that DEL succeeds with a configuration that ADD refused.
 */
import * as v from "valibot";
import type { AddressRequest } from "../api/address-notation.ts";
import { type Cidr, parseAddressWithPrefix, parseCidr, parseIpv4 } from "../base/address.ts";
import { isFields } from "../base/fields.ts";
import { anyObject, fieldsOf, listOf, numberFrom, oneOf, parsed, read, textThat, unless } from "../base/json-schema.ts";
import type { AddressOwner } from "../features/containers/owners.ts";
import { isNetworkName } from "../features/networks/network.ts";
import { parseAllowedAddress, unicastMac } from "../host/allowed-address.ts";
import { overlayBridge } from "../host/bridge.ts";
import { cniError } from "./error.ts";
import type { Invocation } from "./invocation.ts";
import { CniResult, CniRoute } from "./result.ts";

const flag = (usual: boolean) => v.optional(v.boolean("true or false"), usual);
const text = v.string("a text");

/** The interface plugin would run itself without end. */
const isIpamPlugin = (type: string) => type !== "weave-net" && /^[A-Za-z0-9][A-Za-z0-9_.-]*$/.test(type);
const IpamType = fieldsOf({ type: unless("", textThat(isIpamPlugin, "an IPAM plugin's name")) });
const MeshNetwork = unless("", textThat(isNetworkName, "a name of letters, digits and _.-"));

/** The prefix length defaults to that of the subnet. */
function parseWanted(given: string): { readonly address: number; readonly prefixLength?: number } | undefined {
  const address = parseIpv4(given);
  return address === undefined ? parseAddressWithPrefix(given) : { address };
}

const Ips = listOf(parsed(parseWanted, "an IPv4 address; a container's IPv6 address follows from its IPv4 address"));
const Mac = unless(
  "",
  textThat((mac) => unicastMac.test(mac), "a unicast address such as 02:00:00:00:00:01"),
);
const isAllowable = (given: string) => parseAllowedAddress(given) !== undefined;

const Ipam = fieldsOf({
  /** The subnet from which the router allocates. */
  subnet: unless("", parsed(parseCidr, "a network such as 10.32.1.0/24")),
  /** An existing gateway. */
  gateway: unless(
    "",
    textThat((given) => parseIpv4(given) !== undefined, "an IPv4 address"),
  ),
  routes: listOf(CniRoute),
});
/** The arguments that the CNI conventions define. */
const Conventional = fieldsOf({ ips: Ips, mac: Mac, labels: listOf(fieldsOf({ key: text, value: text })) });
const Runtime = fieldsOf({ ips: Ips, mac: Mac, bandwidth: v.optional(anyObject, {}) });
const Network = fieldsOf({
  mtu: unless(0, numberFrom(576, 9_000)),
  hairpinMode: flag(true),
  /** The host has an address in the container's subnet. */
  isGateway: flag(false),
  /** The host is also the container's default gateway. */
  isDefaultGateway: flag(false),
  ipMasq: flag(false),
  /** Containers get addresses of the mesh in this family only; undefined: in those of the mesh's network. */
  ipFamily: unless("", oneOf("IPv4", "IPv6")),
  /** Additional source addresses for containers. Only the administrator can set them, never a pod's author. */
  allowAddresses: listOf(textThat(isAllowable, "an address, a network without host bits, or a MAC")),
  routes: listOf(CniRoute),
  dns: v.optional(anyObject),
  ipam: v.optional(Ipam, {}),
  args: v.optional(fieldsOf({ cni: v.optional(Conventional, {}) }), {}),
  runtimeConfig: v.optional(Runtime, {}),
});

/** The plugin that gives the addresses; undefined when the router does. @throws FIELD_INVALID */
export function delegateOf({ config: { ipam } }: Invocation): string | undefined {
  const type = isFields(ipam) ? read(IpamType, ipam, "ipam").type : undefined;
  return type === "weave-ipam" ? undefined : type;
}

/** The name of the mesh's network; undefined: the default one. For interfaces only, as `refuseUnsupported`. @throws FIELD_INVALID */
export function meshNetworkOf({ config }: Invocation): string | undefined {
  return read(MeshNetwork, config["network"], "network");
}

export type CniNetwork = Readonly<ReturnType<typeof networkOf>>;

/** `runtimeConfig` takes precedence over `args`, and both over CNI_ARGS, the oldest form. @throws FIELD_INVALID */
export function networkOf({ config, arguments: given }: Invocation) {
  const { ipam, args, runtimeConfig: runtime, ...network } = read(Network, config);
  const ips = [runtime.ips, args.cni.ips].find((list) => list.length > 0);
  const labels = args.cni.labels.map(({ key, value }) => [key, value] as const);
  return {
    ...network,
    ...ipam,
    isGateway: network.isGateway || network.isDefaultGateway,
    routes: [...network.routes, ...ipam.routes],
    addresses: ips ?? read(Ips, given.get("IP")?.match(/[^,]+/g) ?? [], "IP"),
    mac: (runtime.mac ?? args.cni.mac ?? read(Mac, given.get("MAC"), "MAC"))?.toLowerCase(),
    labels: labels.length === 0 ? undefined : Object.fromEntries(labels),
    /** The plugin `bandwidth` will limit the rate at which the container sends. */
    isShaped: Number(runtime.bandwidth["egressRate"]) > 0,
  };
}

/** For interfaces only: an IPAM plugin gets the configuration of the plugin that runs it. */
export function refuseUnsupported(invocation: Invocation, { ipMasq, gateway }: CniNetwork): void {
  if (ipMasq && gateway !== undefined && delegateOf(invocation) === undefined)
    throw cniError(
      "CNI_FIELD_UNSUPPORTED",
      "ipMasq makes this host the gateway, and ipam.gateway names one that is there already: leave one of them out",
    );
  const { config } = invocation;
  const key = ["bridge", "vlan", "vlanTrunk", "promiscMode"].find(
    (one) => config[one] && config[one] !== overlayBridge,
  );
  if (key === undefined) return;
  const reason = `weave-net has no ${key}, and the configuration says ${key}: ${JSON.stringify(config[key])}`;
  throw cniError("CNI_FIELD_UNSUPPORTED", reason);
}

/** Undefined when there is none. @throws FIELD_INVALID */
export function previousResultOf({ config }: Invocation): CniResult | undefined {
  return read(fieldsOf({ prevResult: v.optional(CniResult) }), config).prevResult;
}

/** The specification's key, and the key of its first edition, which libcni also sends. */
const validKeys = ["cni.dev/valid-attachments", "cni.dev/attachments"] as const;
const Attachments = listOf(fieldsOf({ containerID: v.optional(text), ifname: v.optional(text) }));

/** The attachments that GC must keep. Undefined if the runtime gives no list: then nothing is known to be stale. @throws FIELD_INVALID */
export function validAttachmentsOf({ config }: Invocation): { has(owner: AddressOwner): boolean } | undefined {
  const key = validKeys.find((one) => Object.hasOwn(config, one));
  if (key === undefined) return undefined;
  const names = new Set(read(Attachments, config[key] ?? [], key).map((one) => `${one.containerID}/${one.ifname}`));
  return { has: (owner) => names.has(`${owner.container}/${owner.interface}`) };
}

/** An address for each that the runtime names, or else `any`. `subnet`: of those without prefix length. */
export function requestsOf({ addresses }: CniNetwork, subnet: Cidr, any: AddressRequest): readonly AddressRequest[] {
  if (addresses.length === 0) return [any];
  return addresses.map((wanted) => ({ kind: "exact", address: { prefixLength: subnet.prefixLength, ...wanted } }));
}
