/** The packets that the test sends in a configuration: a connection along every path, and random forged and malformed ones. */
import { familyOf, type IpFamily, ipFamilies } from "../../base/ip.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import {
  type Configuration,
  confinable,
  type Host,
  hosts,
  isHost,
  lanGateway,
  networks,
  outside,
} from "./configuration.ts";
import type { Draw } from "./draw.ts";
import { internetEntry, type Layout, uplinkOf } from "./lab.ts";
import type { Link } from "./prober.ts";
import { type Path, pathsOf } from "./seeds.ts";
import { buildNeighbourQuery, drawPacket, type Protocol, type Shaped } from "./shapes.ts";

/** An ordinary connection. */
export interface Connection extends Path {
  /** The client's host, or the host at which an outside client's packets arrive. */
  readonly host: Host;
  readonly address: string;
  readonly protocol: Protocol;
  /** 0 for ICMP. */
  readonly port: number;
}

/** Frames that a raw socket sends, for the target of an ordinary connection. */
export interface Crafted extends Shaped {
  readonly connection: Connection;
  readonly interface: string;
  /** The host's bridge or interface at the other end of the sender's link. */
  readonly segment: string;
  /** The machine whose address the packet claims, if it is forged. */
  readonly posesAs?: string;
  readonly source: string;
  /** The source is an address of a container or a host in the mesh. */
  readonly isMeshSource: boolean;
}

const services = [
  ["tcp", 80],
  ["udp", 80],
  ["tcp", 81],
  ["icmp", 0],
] as const;
const craftedCount = 2_500;
const outsideAddresses = Object.values(outside).flatMap((addresses) => Object.values(addresses));
const broadcastMac = "ff:ff:ff:ff:ff:ff";

const ofFamily = (addresses: readonly string[] | undefined, family: IpFamily) =>
  addresses?.filter((address) => familyOf(address) === family) ?? [];
export const addressesOf = (links: readonly Link[] = []) =>
  links.flatMap((link) =>
    link.addr_info.flatMap(({ local, scope }) => (scope === "global" && local !== linkLocalAddress ? local : [])),
  );

export function listConnections(configuration: Configuration, layout: Layout): readonly Connection[] {
  return pathsOf(configuration).flatMap(({ from, to }) => {
    const container = configuration.containers.find(({ name }) => name === from);
    const dialledHost = to.kind !== "mesh" && to.kind !== "service" && isHost(to.machine) ? to.machine : undefined;
    const entry = from === "lan" ? lanGateway : (dialledHost ?? internetEntry);
    const host = container?.host ?? (isHost(from) ? from : entry);
    const addresses = (() => {
      if (to.kind === "mesh") return layout.meshAddresses.get(`${to.machine} ${to.network}`);
      if (to.kind === "service") return [layout.serviceAddresses.get(`${host} ${to.network}`) ?? []].flat();
      return Object.values(isHost(to.machine) ? uplinkOf(to.machine) : outside[to.machine]);
    })();
    const ports =
      "port" in to
        ? ([
            ["tcp", to.port],
            ["udp", to.port],
          ] as const)
        : services;
    return ipFamilies
      .flatMap((family) => ofFamily(addresses, family).slice(0, 1))
      .flatMap((address) => ports.map(([protocol, port]) => ({ from, to, host, address, protocol, port })));
  });
}

/**
 * Draws frames from containers, from outside machines, and from root on the host that may be confined. Root sends on
 * its bridges, where its own rules check nothing, and always forges the source.
 * @param markerOf returns the marker of the frames with this index
 */
export function drawCrafted(
  draw: Draw,
  connections: readonly Connection[],
  { links, meshAddresses, networkAt, hostOf }: Layout,
  markerOf: (index: number) => Buffer,
): readonly Crafted[] {
  const candidates = connections.filter(({ from }) => from === confinable || !isHost(from));
  const owners = Object.entries(links)
    .filter(([machine]) => !machine.startsWith("fence"))
    .flatMap(([machine, own]) =>
      own.flatMap((link) => addressesOf([link]).map((address) => ({ machine, link, address }))),
    );

  const inMesh = [...meshAddresses.values()].flat();

  function drawOne(index: number): Crafted | undefined {
    const connection = draw.pick(candidates);
    const { from, host, address, protocol, port } = connection;
    const known = owners.filter((owner) => familyOf(owner.address) === familyOf(address));
    const isRoot = from === confinable;
    const usable = (links[from] ?? []).filter(({ ifname, link_index, master }) => {
      if (isRoot) return master === undefined && networks.some((network) => network === networkAt(ifname));
      return from === "internet" ? ifname === host : link_index !== undefined;
    });
    if (usable.length === 0) return undefined;
    const link = draw.pick(usable);
    const peer = isRoot ? link : links[host]?.find(({ ifindex }) => ifindex === link.link_index);
    const segment = peer?.master ?? peer?.ifname ?? "";
    const bridgeMacOf = (owner: Host) => links[owner]?.find(({ ifname }) => ifname === segment)?.address;
    const gatewayMac = bridgeMacOf(isRoot ? draw.pick(["h1", "h2"]) : host);
    const targetMac = known.find((owner) => owner.address === address)?.link.address;
    const destinationMac =
      draw.pick([gatewayMac, gatewayMac, targetMac, targetMac, bridgeMacOf(draw.pick(hosts)), broadcastMac]) ??
      gatewayMac;

    // Docker's hosts have the same addresses on their own bridges.
    const ownAddresses = addressesOf(links[from]);
    const strangers = known.filter(
      (owner) => !ownAddresses.includes(owner.address) && !(isRoot && hostOf(owner.machine) === confinable),
    );
    const victim = isRoot || draw.chance(0.25) ? draw.pick(strangers) : undefined;
    const source =
      victim?.address ??
      ofFamily(from === "internet" ? Object.values(outside.internet) : addressesOf([link]), familyOf(address))[0];
    if (source === undefined || destinationMac === undefined) return undefined;
    const request = {
      sourceMac: victim && !isRoot && victim.link.link_index && draw.chance(0.3) ? victim.link.address : link.address,
      destinationMac,
      source,
      destination: address,
      protocol,
      // Below the kernel's ephemeral ports, and above the numbers of ordinary probes, which identify their echo requests.
      sourcePort: 20_000 + index,
      port,
      marker: markerOf(index),
      hops: draw.chance(0.5) ? known.map((owner) => owner.address) : ofFamily(outsideAddresses, familyOf(address)),
    };
    return {
      ...(draw.chance(0.04) ? buildNeighbourQuery(request) : drawPacket(draw, request)),
      connection,
      interface: link.ifname,
      segment,
      ...(victim && { posesAs: victim.machine }),
      source,
      isMeshSource: inMesh.includes(source),
    };
  }

  const crafted: Crafted[] = [];
  while (crafted.length < craftedCount) crafted.push(...[drawOne(crafted.length) ?? []].flat());
  return crafted;
}
