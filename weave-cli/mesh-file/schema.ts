/** The fields of a mesh file. The message of a schema completes the sentence "FIELD must be ...". Pure. */
import * as v from "valibot";
import { routeNamesMax } from "../../api/announced-routes.ts";
import { about } from "../../api/schema.ts";
import { parseCidr, parseIpv4 } from "../../base/address.ts";
import { parseIp } from "../../base/ip.ts";
import { listOf, textThat } from "../../base/json/schema.ts";
import { isFields } from "../../base/json/values.ts";
import { entriesMax, parseEntry } from "../../features/containers/allowlist.ts";
import { normalizeDnsName } from "../../features/containers/dns-name.ts";
import { approvalsMax } from "../../features/discovery/served-networks.ts";
import { isOrigin, originsMax } from "../../features/host-access/ingress-rules.ts";
import { defaultNetworkName, isNetworkName } from "../../features/networks/network.ts";
import { readPorts } from "../../features/publish/ports.ts";
import { whyNotRoutable } from "../../features/subnet-routes/destinations.ts";
import { isHostName } from "../../mesh/members/host-name.ts";

/**
 * The keys that Valibot silently drops. `mapping` rejects them, and also lists, which Valibot would accept as objects.
 */
const droppedKeys = ["__proto__", "prototype", "constructor"];

function mapping<const Schema extends v.GenericSchema>(schema: Schema) {
  return v.lazy((input) => {
    if (Array.isArray(input)) return v.never("a mapping");
    const dropped = isFields(input) && droppedKeys.find((key) => Object.hasOwn(input, key));
    return dropped ? v.never(`a mapping without the key ${dropped}`) : schema;
  });
}

const fields = <const Entries extends v.ObjectEntries>(entries: Entries) =>
  mapping(v.strictObject(entries, "a mapping, such as {}"));

const mapOf = <const Value extends v.GenericSchema>(key: v.GenericSchema<string>, value: Value, description: string) =>
  v.optional(about(mapping(v.record(key, value, "a mapping")), description), {});

const itemsMax = 1_000;
const list = <const Item extends v.GenericSchema>(item: Item, lengthMax = itemsMax) => listOf(item, lengthMax);

const flag = (description: string) => v.optional(about(v.boolean("true or false"), description), false);

function isRoutable(text: string): boolean {
  const network = parseCidr(text);
  return network !== undefined && network.prefixLength > 0 && whyNotRoutable(network) === undefined;
}

const hostName = textThat(isHostName, "a host name of 1 to 63 letters, digits, hyphens, underscores and dots");
const networkName = textThat(
  isNetworkName,
  "a network name of up to 128 letters, digits, hyphens, underscores and dots",
);
const dnsName = textThat((name) => normalizeDnsName(name) !== undefined, "a DNS name, such as printer or *.apps");
const routable = "a network without host bits, /8 or smaller and not reserved, such as 192.168.5.0/24";
const destination = textThat((given) => given === "default" || isRoutable(given), `default, or ${routable}`);

/** A schema that accepts a single address or a list of addresses, and always yields a list without duplicates. */
function addresses(isValid: (text: string) => boolean, wanted: string) {
  const address = textThat(isValid, wanted);
  return v.pipe(
    v.union([address, list(address, routeNamesMax)], `${wanted}, or a list of them`),
    v.transform((given) => [...new Set([given].flat().map((item) => parseIp(item) ?? item))]),
  );
}

const allowlistEntry = textThat(
  (text) => parseEntry(text) !== undefined,
  'a name or a network without host bits, with an optional port, such as api.example.com, "*.example.org:443" or 192.168.5.0/24',
);

const Network = fields({
  subnet: v.optional(
    about(
      textThat((given) => parseCidr(given) !== undefined, "a subnet without host bits, such as 10.36.1.0/24"),
      "The network's subnet, within the mesh's address range. If omitted, a free subnet is chosen.",
    ),
  ),
  ipv6: flag("Also assign IPv6 addresses to the network's containers. Once enabled, this cannot be turned off."),
  egress: v.optional(
    about(
      list(allowlistEntry, entriesMax),
      "The external destinations that the network's containers may reach, on all hosts. An empty list denies all destinations outside the network.",
    ),
  ),
});

const Exposure = fields({
  from: v.optional(
    about(
      list(textThat(isOrigin, "an interface outside the mesh such as wg0, or a network without host bits"), originsMax),
      "Interfaces and subnets from which machines may connect to containers through this host. Machines behind an interface can also use the host's routes.",
    ),
    [],
  ),
  names: v.optional(about(list(dnsName), "DNS names for the exposed address, in addition to the host's name."), []),
});

const Route = fields({
  twoWay: flag("Disable masquerading and let machines in the subnet connect to containers."),
  names: mapOf(
    dnsName,
    addresses((given) => parseIpv4(given) !== undefined, "an IPv4 address"),
    "DNS names for machines in the subnet, each mapped to its address.",
  ),
});

const portsWanted = "ports from 1 to 65534, such as 25, 8080:80, 53/udp or 27015-27020/udp";
export type Port = v.InferOutput<typeof Port>;
const Port = fields({
  ports: about(
    v.pipe(
      v.union([v.string(), v.number()], portsWanted),
      v.rawTransform(
        ({ dataset, addIssue, NEVER }) =>
          readPorts(String(dataset.value)) ?? addIssue({ message: portsWanted }) ?? NEVER,
      ),
    ),
    "The port or port range, such as 25, 8080:80 (host port first), 53/udp or 27015-27020/udp.",
  ),
  container: about(
    textThat((name) => /^\w[\w.-]*$/.test(name) && parseIpv4(name) === undefined, "the name of one container"),
    "The container's name.",
  ),
  host: v.optional(about(hostName, "The host that runs the container. The port forwards only to that host.")),
  mayMove: flag("Forward to a container with this name on any member. Use this instead of `host`."),
  network: v.optional(about(networkName, "The container's network."), defaultNetworkName),
  masquerade: flag("Replace client addresses with the address of the publishing host."),
});

const Discovery = fields({
  approve: v.optional(
    about(
      list(hostName, approvalsMax),
      "Other hosts whose containers are listed. Their labels configure the proxy that reads the socket.",
    ),
    [],
  ),
});

const keyWanted = "a key of 64 hexadecimal digits, as printed by weave diff";
export type Host = v.InferOutput<typeof Host>;
const Host = fields({
  key: v.optional(
    about(
      v.pipe(v.string(keyWanted), v.regex(/^[0-9a-f]{64}$/, keyWanted)),
      "The host's public key. If omitted, the host is not granted access until you run weave apply --trust HOST.",
    ),
  ),
  confinement: v.optional(
    about(
      v.union([v.literal("none"), list(networkName)], "a list of networks, or none"),
      "The networks that the host is confined to, or `none` to unconfine it. If omitted, the confinement is unchanged, even with --prune.",
    ),
  ),
  expose: mapOf(networkName, Exposure, "The networks from which the host accepts connections, such as weave."),
  routes: mapOf(
    destination,
    Route,
    "The subnets for which the host is a gateway. Use `default` for all public addresses.",
  ),
  usesRoutes: v.optional(about(list(destination), "The routed subnets that a confined host is allowed to reach."), []),
  acceptsRoutes: v.optional(
    about(
      list(textThat(isRoutable, routable)),
      "Subnets whose routes the host accepts for use by its own programs, including routes to public addresses.",
    ),
    [],
  ),
  names: mapOf(
    dnsName,
    addresses((given) => parseIp(given) !== undefined, "an IP address"),
    "DNS names that belong to the host, mapped to addresses outside the mesh. An empty list reserves the name for the host's containers.",
  ),
  publish: v.optional(about(list(Port), "The ports that the host forwards to containers."), []),
  discovery: mapOf(networkName, Discovery, "The networks whose containers the host exposes through the Docker API."),
});

/** The version of the format that this release reads and writes. */
export const meshFileVersion = 1;

export type MeshFile = v.InferOutput<typeof MeshFile>;
export const MeshFile = fields({
  version: about(v.literal(meshFileVersion, `the number ${meshFileVersion}`), "The version of the file format."),
  networks: mapOf(networkName, Network, "The separate networks. The default network, `weave`, always exists."),
  hosts: mapOf(hostName, Host, "The settings for each host, keyed by host name."),
  policies: v.optional(
    about(
      v.array(v.unknown(), "a list"),
      "NetworkPolicy, ClusterNetworkPolicy and Namespace objects, as in Kubernetes manifests.",
    ),
    [],
  ),
});
