/** Keeps the return routes (return-route-rules.ts) in this host's containers. They follow from approvals, so a publishing host cannot add one. */
import { isDeepStrictEqual } from "node:util";
import { formatCidr, formatIpv4, parseIpv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { familyOf } from "../../base/ip.ts";
import { interfacesIn, visitNamespaces } from "../../host/attached-interface.ts";
import { recordTag } from "../../host/attachment.ts";
import { Reconciler } from "../../host/kernel/reconciler.ts";
import { listAddresses } from "../../host/netlink/address.ts";
import { outsideAddresses, ownNetworks } from "../../host/route.ts";
import { nameFor } from "../containers/dns-name.ts";
import { addressesOn, type EndpointRow } from "../containers/endpoint-row.ts";
import { numberOf } from "../networks/network.ts";
import type { GatewayHealth } from "./gateway-health.ts";
import { ipv6Beside } from "./ipv6.ts";
import { type Approval, returnRouteId, type Service } from "./ports.ts";
import { hostEntryIn, notClients, ownAddresses, type PublishDeps } from "./publisher.ts";
import { type ReturnRoute, returnRoutesState } from "./return-route-rules.ts";

/** Whether the container has the service's name on the service's network. */
export function serves({ network, names }: EndpointRow, service: Service, domain: string): boolean {
  return numberOf(service.network) === network && names.some(({ name }) => name === nameFor(service.name, domain));
}

/** The hosts that may publish UDP ports of one container, if there are several. Only their flows can move. */
function alternativesAmong(approvals: readonly Approval[]): readonly PeerKey[] {
  const hosts = new Set(approvals.flatMap(({ host, ports }) => (ports.protocol === "udp" ? host : [])));
  return hosts.size > 1 ? [...hosts] : [];
}

/** The networks that return routes leave out. `foreign`: for all publishing hosts. `local`: this host's own, for the other hosts. */
async function exclusionsOf(deps: PublishDeps): Promise<Record<"foreign" | "local", readonly string[]>> {
  const ipv4 = [...(await ownAddresses("IPv4")).map((ip) => `${ip}/32`), ...(await ownNetworks()).map(formatCidr)];
  const { addresses, networks } = await outsideAddresses();
  const ipv6 = [...addresses, ...networks].filter((network) => familyOf(network) === "IPv6");
  return { foreign: notClients(deps), local: [...ipv4, ...ipv6] };
}

function notesOf(routes: readonly ReturnRoute[]): Pick<EndpointRow, "returnRoutes" | "returnRoutesTag"> {
  if (routes.length === 0) return { returnRoutes: undefined, returnRoutesTag: undefined };
  const returnRoutes = routes.map(({ nextHop, ports }) => returnRouteId(nextHop, ports));
  return { returnRoutes, returnRoutesTag: recordTag(JSON.stringify(routes)) };
}

function hasRoutes(row: EndpointRow, routes: readonly ReturnRoute[]): boolean {
  const { returnRoutes, returnRoutesTag } = notesOf(routes);
  return row.returnRoutesTag === returnRoutesTag && isDeepStrictEqual(row.returnRoutes, returnRoutes);
}

function withoutIpv6(routes: readonly ReturnRoute[]): readonly ReturnRoute[] {
  return routes.filter(({ address }) => familyOf(address) === "IPv4");
}

/** Returns a warning for each container that lacks its rules. */
export async function keepReturnRoutes(deps: PublishDeps, approvals: readonly Approval[], health: GatewayHealth) {
  const { table, self, directory, domain } = deps;
  const { ipv6Prefix } = deps.ipam();
  const approvalsOf = (row: EndpointRow) => approvals.filter((one) => serves(row, one, domain));
  health.watch(table.all().flatMap((row) => alternativesAmong(approvalsOf(row))));
  const isPublished = table.all().some((row) => approvalsOf(row).length > 0);
  const { foreign, local } = isPublished ? await exclusionsOf(deps) : { foreign: [], local: [] };
  const routesOf = (row: EndpointRow): readonly ReturnRoute[] =>
    approvalsOf(row).flatMap(({ host, ports }) => {
      // The directory has no entry of a host that is confined to other networks.
      const entry = hostEntryIn(directory, host, row.network);
      const [gateway, address] = [parseIpv4(entry?.addresses[0] ?? ""), addressesOn(row)[0]];
      if (!entry || !gateway || !address) return [];
      const excluded = host === self ? foreign : [...foreign, ...local];
      const common = { gateway, gatewayMac: entry.hostId, hasFailed: health.hasFailed(host), ports };
      const routeOf = (own: string, nextHop: string) => ({
        ...common,
        address: own,
        nextHop,
        excluded: excluded.filter((network) => familyOf(network) === familyOf(own)),
      });
      const ipv4 = routeOf(address, formatIpv4(gateway));
      const [own, nextHop] = [ipv4.address, ipv4.nextHop].map((one) => ipv6Beside(ipv6Prefix, one));
      return own && nextHop && addressesOn(row).includes(own) ? [ipv4, routeOf(own, nextHop)] : [ipv4];
    });
  const outdated = () => table.all().filter((row) => !row.waits && !row.isNew && !hasRoutes(row, routesOf(row)));
  const failures = new Map<string, string>();
  await visitNamespaces(outdated, async (netns) => {
    if (outdated().length === 0 || !(await interfacesIn(netns, outdated())).some(({ isUp }) => isUp)) return;
    // An interface that is down takes no route. Docker moves it into the container before it brings it up.
    const found = (await interfacesIn(netns, table.all())).filter(({ isUp }) => isUp);
    const lackingIpv6 = new Set<string>();
    for (const { attachment, name } of found) {
      if ((await listAddresses(name, netns)).some(({ address }) => familyOf(address) === "IPv6")) continue;
      lackingIpv6.add(name);
      failures.set(attachment.hostInterface, `${name} has no IPv6 address. Switch IPv6 on, and restart the container`);
    }
    const partsFor = (isIpv4Only: boolean) =>
      found.map(({ attachment: row, ...link }) => {
        const routes = isIpv4Only || lackingIpv6.has(link.name) ? withoutIpv6(routesOf(row)) : routesOf(row);
        return { row, link, routes };
      });
    const write = async (parts: ReturnType<typeof partsFor>) => {
      const inside = parts.flatMap(({ link, routes }) => routes.map((route) => ({ ...route, ...link })));
      await new Reconciler(netns).set("return routes", returnRoutesState(inside));
      for (const { row, routes } of parts) table.change(row.hostInterface, notesOf(routes));
    };
    const report = ({ message }: Error) => {
      for (const { attachment: row } of found) failures.set(row.hostInterface, message);
    };
    const wanted = partsFor(false);
    if (wanted.every(({ row, routes }) => hasRoutes(row, routes))) return;
    await write(wanted).catch(async (error: Error) => {
      report(error);
      // A failure in IPv6 must not cost the container its IPv4 clients.
      await write(partsFor(true)).catch(report);
    });
  });
  return outdated().map((row) => {
    const clients = hasRoutes(row, withoutIpv6(routesOf(row))) ? " IPv6 clients" : "";
    const reason = failures.get(row.hostInterface) ?? "its interface is down or missing. Restart the container";
    return `${row.name} cannot answer${clients} through the host that publishes its ports: ${reason}`;
  });
}
