/**
 * Reads the JSON that podman and netavark give a plugin. It refuses options that weave does not support, and names them
 * by podman's flags.
 */

import * as v from "valibot";
import { type Cidr, cidrContains, formatCidr, type Ipv4, parseCidr, parseIpv4, subnetOf } from "../../base/address.ts";
import { WeaveError } from "../../base/error.ts";
import { familyOf, type Ip, parseIp } from "../../base/ip.ts";
import { read, wrongValue } from "../../base/json/read.ts";
import { atLeastFieldsOf, fieldsOf, optionalListOf, optionalObject, optionalText } from "../../base/json/schema.ts";
import { type Fields, isFields, parseJson, shown } from "../../base/json/values.ts";
import { interfaceNamePattern } from "../../host/netlink/link.ts";
import { unicastMac } from "../../host/spoofing/allowed-address.ts";
import { assertNetworkLabelIsValid, egressLabel } from "../containers/allowlist.ts";
import type { RuntimeNetwork } from "../containers/host-allowlists.ts";
import type { AddressOwner } from "../containers/owners.ts";
import { assertLabelsTakeEffect } from "../containers/weave-labels.ts";
import { defaultNetworkName } from "../networks/network.ts";

export interface PodmanNetwork {
  /** The name of the mesh's network. Undefined until podman has stored the network. */
  readonly name: string | undefined;
  /** The value of `--subnet`. If undefined, the subnet of the mesh's network applies. */
  readonly subnet: Cidr | undefined;
  /**
   * The value of `--ip-range`: the part of the subnet for containers without `--ip`. If undefined, they use the whole
   * subnet.
   */
  readonly ipRange: Cidr | undefined;
  /** Containers get no default route from this network. */
  readonly isInternal: boolean;
  /** Containers use the mesh's DNS server and have names in it. */
  readonly hasDns: boolean;
  /** Whether the network was created with `--ipv6`. */
  readonly hasIpv6: boolean;
}

/** A container that joins a network. */
export interface Setup {
  readonly owner: AddressOwner;
  readonly network: PodmanNetwork;
  /** The container's name and its aliases, which need not be valid DNS names. */
  readonly names: readonly string[];
  readonly ipv4: readonly Ipv4[];
  /** The IPv6 addresses that the user requested, in canonical form and without prefix length. */
  readonly ipv6: readonly string[];
  readonly mac: string | undefined;
}

const Subnet = fieldsOf({
  subnet: optionalText,
  gateway: optionalText,
  lease_range: v.optional(fieldsOf({ start_ip: optionalText, end_ip: optionalText }), {}),
});

/** A network as podman passes it to a plugin, and as `podman network ls` prints it. */
export const NetworkJson = fieldsOf({
  id: optionalText,
  name: optionalText,
  driver: optionalText,
  options: v.optional(atLeastFieldsOf({ network: optionalText, subnet: optionalText, ip_range: optionalText }), {}),
  ipam_options: v.optional(fieldsOf({ driver: optionalText }), {}),
  labels: optionalObject,
  subnets: optionalListOf(Subnet),
  routes: optionalListOf(v.unknown()),
  network_dns_servers: optionalListOf(v.unknown()),
  internal: v.optional(v.boolean(), false),
  dns_enabled: v.optional(v.boolean(), true),
  ipv6_enabled: v.optional(v.boolean(), false),
});

/** The fields of `setup` and `teardown` that identify the interface. */
const OwnerJson = fieldsOf({
  container_id: optionalText,
  network_options: v.optional(fieldsOf({ interface_name: optionalText }), {}),
});

/** The other fields of `setup`. */
const SetupJson = fieldsOf({
  container_name: v.unknown(),
  network: optionalObject,
  port_mappings: optionalListOf(v.unknown()),
  network_options: v.optional(
    fieldsOf({
      static_mac: optionalText,
      static_ips: optionalListOf(v.unknown()),
      aliases: optionalListOf(v.unknown()),
    }),
    {},
  ),
});

const containerId = /^[0-9a-f]{64}$/;
const nameLengthMax = 253;

export function unsupportedInPodman(message: string): WeaveError {
  return new WeaveError("PODMAN_UNSUPPORTED", message);
}

/** @throws FIELD_INVALID */
export function inputOf(text: string): Fields {
  const input = parseJson(text);
  if (isFields(input)) return input;
  throw wrongValue("standard input", text, "a JSON object");
}

/**
 * Parses a podman network, either from `podman network create` or as podman has stored it.
 * @throws FIELD_INVALID, PODMAN_UNSUPPORTED, API_REQUEST_INVALID
 */
export function parsePodmanNetwork(given: Fields): PodmanNetwork {
  const network = read(NetworkJson, given);
  assertLabelsTakeEffect(network.labels, "network");
  const listed = runtimeNetworkOf(given);
  assertNetworkLabelIsValid(listed.network, listed.label);
  const { options } = network;
  const [first, ...more] = network.subnets;
  const ipamDriver = network.ipam_options.driver ?? "host-local";
  const otherOption = Object.keys(options).find((key) => !["network", "subnet", "ip_range"].includes(key));
  const refused = Object.entries({
    "more than one --subnet": more.length > 0,
    "--gateway": first?.gateway !== undefined,
    "--route": network.routes.length > 0,
    "--dns": network.network_dns_servers.length > 0,
    "--ipam-driver": ipamDriver !== "host-local",
    [`--opt ${shown(otherOption)}`]: otherOption !== undefined,
  }).find(([, isUsed]) => isUsed);
  if (refused !== undefined)
    throw unsupportedInPodman(`the weave driver does not support ${refused[0]}. Create the network without it`);

  const text = first?.subnet ?? options.subnet;
  const subnet = text === undefined ? undefined : parseCidr(text);
  if (text !== undefined && subnet === undefined)
    throw wrongValue("--subnet", text, "an IPv4 subnet such as 10.35.0.0/16");
  return {
    name: options.network,
    subnet,
    ipRange: ipRangeOf(first?.lease_range, options.ip_range, subnet),
    isInternal: network.internal,
    hasDns: network.dns_enabled,
    hasIpv6: network.ipv6_enabled,
  };
}

/** Reads what decides the allowlist of a network whose driver is weave. @throws FIELD_INVALID */
export function runtimeNetworkOf(given: Fields): RuntimeNetwork {
  const { id = "", name = defaultNetworkName, options, labels } = read(NetworkJson, given);
  const label = labels[egressLabel];
  if (label !== undefined && typeof label !== "string") throw wrongValue(egressLabel, label, "a string");
  return { id, network: options.network ?? name, label };
}

/**
 * Parses a network's `--ip-range`.
 * @param leaseRange the range as podman passes it when the network is created
 * @param stored the option that `storedNetwork` wrote, for an existing network
 * @throws FIELD_INVALID
 */
function ipRangeOf(
  leaseRange: v.InferOutput<typeof Subnet>["lease_range"] | undefined,
  stored: string | undefined,
  subnet: Cidr | undefined,
): Cidr | undefined {
  const { start_ip: first = "", end_ip: last = "" } = leaseRange ?? {};
  if (stored === undefined && first === "" && last === "") return undefined;
  const block = stored === undefined ? blockOf(parseIpv4(first), parseIpv4(last)) : parseCidr(stored);
  const isUsable = block !== undefined && block.prefixLength <= 30 && subnetOf(block).address === block.address;
  if (isUsable && subnet && block.prefixLength >= subnet.prefixLength && cidrContains(subnet, block.address))
    return block;
  throw wrongValue(
    "--ip-range",
    stored ?? `${first}-${last}`,
    "a CIDR block of at least 4 addresses within --subnet, such as 10.35.1.0/24",
  );
}

/**
 * Rebuilds a CIDR block from its second and its last address, which is how podman passes it. Returns undefined if they
 * describe no block.
 */
function blockOf(second: Ipv4 | undefined, last: Ipv4 | undefined): Cidr | undefined {
  if (second === undefined || last === undefined) return undefined;
  const address = second - 1;
  const size = last - address + 1;
  const prefixLength = 32 - Math.log2(size);
  return size > 1 && Number.isInteger(prefixLength) && address % size === 0 ? { address, prefixLength } : undefined;
}

/**
 * Returns the network in the form that podman should store. The subnet becomes an option, because podman assigns the
 * addresses of `subnets` itself, and would assign the same ones on each host.
 */
export function storedNetwork(input: Fields, { name, subnet, ipRange }: PodmanNetwork): Fields {
  const options = {
    network: name,
    ...(subnet && { subnet: formatCidr(subnet) }),
    ...(ipRange && { ip_range: formatCidr(ipRange) }),
  };
  return { ...input, subnets: [], ipam_options: {}, options };
}

/**
 * Reads the container's id and interface name. That is all that `teardown` needs, which must succeed even if `setup`
 * refused the container.
 * @throws FIELD_INVALID
 */
export function parsePodmanOwner(input: Fields): AddressOwner {
  const { container_id: container = "", network_options: options } = read(OwnerJson, input);
  if (!containerId.test(container)) throw wrongValue("container_id", container, "64 hexadecimal digits");
  const name = options.interface_name ?? "";
  if (!interfaceNamePattern.test(name)) throw wrongValue("interface_name", name, "an interface name");
  return { container, interface: name };
}

/** @throws FIELD_INVALID, PODMAN_UNSUPPORTED */
export function setupOf(input: Fields): Setup {
  const owner = parsePodmanOwner(input);
  const setup = read(SetupJson, input);
  const network = parsePodmanNetwork(setup.network);
  // netavark passes the published ports to each network of a container. An internal network ignores them, because
  // another network publishes them.
  if (!network.isInternal && setup.port_mappings.length > 0)
    throw unsupportedInPodman(
      "the weave driver cannot publish ports. Omit -p if this container only needs to be reachable from the mesh. Otherwise, run " +
        `\`podman network create -d weave --internal -o network=${network.name ?? defaultNetworkName} inner\` and use --network podman --network inner`,
    );

  const options = setup.network_options;
  const mac = options.static_mac?.toLowerCase();
  if (mac !== undefined && !unicastMac.test(mac))
    throw wrongValue("--mac-address", mac, "a unicast address such as 02:00:00:00:00:01");
  const addresses = textsOf("--ip", options.static_ips);
  const ipv4 = addresses.flatMap((text) => parseIpv4(text) ?? []);
  const ipv6 = addresses.filter((text) => parseIpv4(text) === undefined).map(normalIpv6);
  // podman adds the short id and the host name to the aliases.
  const names = textsOf("--network-alias", [setup.container_name, ...options.aliases]);
  return { owner, network, names, ipv4, ipv6, mac };
}

/**
 * Validates a flag's values and removes duplicates. Their number is limited later, by the schema of the host's record.
 */
function textsOf(flag: string, values: readonly unknown[]): readonly string[] {
  return [...new Set(values)].map((value) => {
    if (typeof value === "string" && value !== "" && value.length <= nameLengthMax) return value;
    throw wrongValue(flag, value, `a string of 1 to ${nameLengthMax} characters`);
  });
}

function normalIpv6(text: string): Ip {
  const ip = parseIp(text);
  if (ip === undefined || familyOf(ip) !== "IPv6") throw wrongValue("--ip", text, "an IP address");
  return ip;
}
