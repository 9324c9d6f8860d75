/**
 * Finds the errors of a mesh file that concern several fields, or the present mesh. Each check runs before the first
 * change. Pure.
 */
import { routeNamesMax } from "../../api/announced-routes.ts";
import { type Cidr, cidrContains, parseCidr, parseIpv4 } from "../../base/address.ts";
import { WeaveError } from "../../base/error.ts";
import { checkedName } from "../../features/containers/dns-name.ts";
import { servedNetworksMax } from "../../features/discovery/served-networks.ts";
import { defaultNetworkName, numberOf, prefixLengthMax } from "../../features/networks/network.ts";
import { portsOverlap, publishedPortsText } from "../../features/publish/ports.ts";
import { routesPerHostMax } from "../../features/subnet-routes/announcement.ts";
import { destinationsOverlap } from "../../features/subnet-routes/destinations.ts";
import { findMember, hostIn, isOnAdmin, type MeshState, overlapsRange, sameName, wholeName } from "./mesh.ts";
import type { Path, ReadFile } from "./read.ts";
import type { Host } from "./schema.ts";
import { unwantedNetworks } from "./shared-steps.ts";

const cidrOf = (text: string) => parseCidr(text) as Cidr;
const isPartOf = (whole: Cidr, part: Cidr) =>
  cidrContains(whole, part.address) && part.prefixLength > whole.prefixLength;

/**
 * Checks a mesh file against itself and against the present mesh.
 * @param prune whether the networks that the file lacks will be removed
 * @throws MESH_FILE_INVALID
 */
export function checkFile(file: ReadFile, mesh: MeshState, prune: boolean): void {
  checkNetworks(file, mesh, prune);
  const hosts = Object.entries(file.hosts);
  for (const [at, [name, host]] of hosts.entries()) {
    const twin = hosts.find(
      ([otherName, { key }]) => sameName(otherName, name) || (key !== undefined && key === host.key),
    );
    if (twin !== hosts[at]) throw file.errorAt(["hosts", name], `has the same name or key as ${twin?.[0]}`);
    checkHostNetworks(file, mesh, name, host);
    checkRoutes(file, mesh, name, host);
    checkNames(file, mesh, name, host);
    checkPorts(file, name, host);
    checkDiscovery(file, name, host);
  }
}

function checkNetworks(file: ReadFile, mesh: MeshState, prune: boolean): void {
  const removed = new Set(prune ? unwantedNetworks(file, mesh) : []);
  const staying = mesh.networks.filter((network) => network.name !== defaultNetworkName && !removed.has(network));
  // Compare with existing networks only on an admin. Other hosts create no networks, and may not know yet which
  // networks were removed.
  const known: { name: string; subnet: string | undefined }[] = isOnAdmin(mesh) ? [...staying] : [];
  for (const [name, { subnet }] of Object.entries(file.networks)) {
    const path = ["networks", name];
    if (name === defaultNetworkName)
      throw file.errorAt(path, "the default network always exists. Remove it from the file");
    const twin = known.find((network) => network.name !== name && numberOf(network.name) === numberOf(name));
    if (twin) throw file.errorAt(path, `would have the same number as ${twin.name}. Choose a different name`);
    const refuse = (reason: string) => file.errorAt([...path, "subnet"], reason);
    if (subnet !== undefined) {
      if (!isPartOf(cidrOf(mesh.range), cidrOf(subnet)) || cidrOf(subnet).prefixLength > prefixLengthMax)
        throw refuse(`must be within the mesh's range ${mesh.range}, and /${prefixLengthMax} or larger`);
      const present = known.find((network) => network.name === name);
      if (present !== undefined && present.subnet !== subnet)
        throw refuse(
          `the network already exists with subnet ${present.subnet}. Use that subnet, or run weave network rm ${name}`,
        );
      const rival = known.find(
        (network) =>
          network !== present && network.subnet && destinationsOverlap(cidrOf(network.subnet), cidrOf(subnet)),
      );
      if (rival) throw refuse(`overlaps subnet ${rival.subnet} of network ${rival.name}`);
    }
    known.push({ name, subnet });
  }
}

function checkHostNetworks(file: ReadFile, mesh: MeshState, name: string, host: Host): void {
  const { confinement } = host;
  const granted = Array.isArray(confinement) ? confinement : undefined;
  const uses: readonly (readonly [Path, string])[] = [
    ...(granted ?? []).map((network, at) => [["confinement", at], network] as const),
    ...Object.keys(host.expose).map((network) => [["expose", network], network] as const),
    ...host.publish.map(({ network }, at) => [["publish", at, "network"], network] as const),
    ...Object.keys(host.routes).map((network) => [["routes", network], defaultNetworkName] as const),
  ];
  for (const [path, network] of uses) {
    const refuse = (reason: string) => file.errorAt(["hosts", name, ...path], reason);
    const exists = Object.hasOwn(file.networks, network) || mesh.networks.some((known) => known.name === network);
    // Report a missing network only on an admin, because a confined host does not see all networks.
    if (!exists && isOnAdmin(mesh)) throw refuse(`network ${network} does not exist. Add it under "networks"`);
    if (granted?.includes(network) === false)
      throw refuse(`requires network ${network}, which is not in the host's confinement`);
  }
  if (granted !== undefined && isOnAdmin(mesh) && findMember(file, mesh, name).member?.state === "admin")
    throw file.errorAt(
      ["hosts", name, "confinement"],
      `cannot confine ${name}: it is an admin. Run weave admin rotate on another host first`,
    );
}

function checkRoutes(file: ReadFile, mesh: MeshState, name: string, { routes }: Host): void {
  if (Object.keys(routes).length > routesPerHostMax)
    throw file.errorAt(["hosts", name, "routes"], `a host can have at most ${routesPerHostMax} routes`);
  for (const [destination, { names }] of Object.entries(routes)) {
    const path = ["hosts", name, "routes", destination];
    if (overlapsRange(destination, mesh) && !isPartOf(cidrOf(mesh.range), cidrOf(destination)))
      throw file.errorAt(path, `contains the mesh's range ${mesh.range}. Use smaller networks`);
    if (Object.values(names).flat().length > routeNamesMax)
      throw file.errorAt([...path, "names"], `a route can have at most ${routeNamesMax} named addresses`);
    for (const [given, addresses] of Object.entries(names)) {
      const place = [...path, "names", given];
      if (destination === "default") throw file.errorAt(place, "only a route to a LAN can have names");
      assertName(file, place, () => checkedName(given, mesh.domain));
      const outside = addresses.find((address) => !hasAddress(destination, address));
      if (outside !== undefined) throw file.errorAt(place, `${outside} is not within ${destination}`);
    }
  }
}

function checkNames(file: ReadFile, mesh: MeshState, name: string, host: Host): void {
  const seen = new Set<string>();
  for (const [given, addresses] of Object.entries(host.names)) {
    const path = ["hosts", name, "names", given];
    const whole = assertName(file, path, () =>
      addresses.length > 0 ? checkedName(given, mesh.domain) : wholeName(given, mesh),
    );
    if (seen.has(whole)) throw file.errorAt(path, `${whole} is listed twice`);
    seen.add(whole);
    const inside = addresses.find((address) => hasAddress(mesh.range, address));
    if (inside !== undefined)
      throw file.errorAt(path, `${inside} is in the mesh's range. To name a container, use the weave.name label`);
  }
  for (const [network, { names }] of Object.entries(host.expose))
    for (const [at, given] of names.entries()) {
      const path = ["hosts", name, "expose", network, "names", at];
      const whole = assertName(file, path, () => checkedName(given, mesh.domain));
      if (whole.startsWith("*") && !seen.has(whole))
        throw file.errorAt(path, `a wildcard requires approval. Add "${given}": [] to the host's names`);
    }
}

function checkPorts(file: ReadFile, name: string, { publish }: Host): void {
  for (const [at, port] of publish.entries()) {
    const path = ["hosts", name, "publish", at];
    if (port.mayMove === (port.host !== undefined))
      throw file.errorAt(path, "requires either host, to pin the port to one host, or mayMove: true");
    if (port.host !== undefined && hostIn(file, port.host) === undefined)
      throw file.errorAt([...path, "host"], `the file has no host ${port.host}. Add "${port.host}: {}" to hosts`);
    const first = publish.find((candidate) => portsOverlap(candidate.ports.hostPorts, port.ports.hostPorts));
    if (first !== undefined && first !== port)
      throw file.errorAt(
        [...path, "ports"],
        `overlaps ${publishedPortsText(first.ports.hostPorts)} of ${first.container}`,
      );
  }
}

/** The networks need not exist, because Compose may create them later. */
function checkDiscovery(file: ReadFile, name: string, host: Host): void {
  if (Object.keys(host.discovery).length > servedNetworksMax)
    throw file.errorAt(["hosts", name, "discovery"], `a host can serve at most ${servedNetworksMax} networks`);
  for (const [network, { approve }] of Object.entries(host.discovery)) {
    const path = ["hosts", name, "discovery", network];
    const lacksNetwork = ({ confinement }: Host) => Array.isArray(confinement) && !confinement.includes(network);
    if (lacksNetwork(host))
      throw file.errorAt(path, `requires network ${network}, which is not in the host's confinement`);
    for (const [at, other] of approve.entries()) {
      const refuse = (reason: string) => file.errorAt([...path, "approve", at], reason);
      const entry = hostIn(file, other);
      if (entry === undefined) throw refuse(`the file has no host ${other}. Add "${other}: {}" to hosts`);
      if (lacksNetwork(entry[1])) throw refuse(`the confinement of ${other} does not include network ${network}`);
    }
  }
}

function hasAddress(network: string, text: string): boolean {
  const address = parseIpv4(text);
  return address !== undefined && cidrContains(cidrOf(network), address);
}

function assertName(file: ReadFile, path: Path, read: () => string): string {
  try {
    return read();
  } catch (error) {
    throw error instanceof WeaveError ? file.errorAt(path, error.message) : error;
  }
}
