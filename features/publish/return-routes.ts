/** Keeps the return routes (return-route-rules.ts) in this host's containers. They follow from approvals, so a publishing host cannot add one. */
import { formatCidr, formatIpv4, parseIpv4 } from "../../base/address.ts";
import { interfacesIn, visitNamespaces } from "../../host/attached-interface.ts";
import { recordTag } from "../../host/attachment.ts";
import { Reconciler } from "../../host/kernel/reconciler.ts";
import { ownNetworks } from "../../host/route.ts";
import { nameFor } from "../containers/dns-name.ts";
import { addressesOn, type EndpointRow } from "../containers/endpoint-row.ts";
import { numberOf } from "../networks/network.ts";
import { type Approval, returnRouteId, type Service } from "./ports.ts";
import { hostEntryIn, notClients, ownAddresses, type PublishDeps } from "./publisher.ts";
import { type ReturnRoute, returnRoutesState } from "./return-route-rules.ts";

/** Whether the container has the service's name on the service's network. */
export function serves({ network, names }: EndpointRow, service: Service, domain: string): boolean {
  return numberOf(service.network) === network && names.some(({ name }) => name === nameFor(service.name, domain));
}

/** Returns a warning for each container that lacks its rules. */
export async function keepReturnRoutes(deps: PublishDeps, approvals: readonly Approval[]) {
  const { table, self, directory, domain } = deps;
  const approvalsOf = (row: EndpointRow) => approvals.filter((one) => serves(row, one, domain));
  const isPublished = table.all().some((row) => approvalsOf(row).length > 0);
  const foreign = isPublished ? notClients(deps) : [];
  const local = isPublished ? [...(await ownAddresses()), ...(await ownNetworks()).map(formatCidr)] : [];
  const routesOf = (row: EndpointRow): readonly ReturnRoute[] =>
    approvalsOf(row).flatMap(({ host, ports }) => {
      // The directory has no entry of a host that is confined to other networks.
      const entry = hostEntryIn(directory, host, row.network);
      const [gateway, address] = [parseIpv4(entry?.addresses[0] ?? ""), addressesOn(row)[0]];
      const excluded = host === self ? foreign : [...foreign, ...local];
      return entry && gateway && address ? { address, gateway, gatewayMac: entry.hostId, ports, excluded } : [];
    });
  const notesOf = (row: EndpointRow) => {
    const routes = routesOf(row);
    if (routes.length === 0) return { returnRoutes: undefined, returnRoutesTag: undefined };
    const returnRoutes = routes.map(({ gateway, ports }) => returnRouteId(formatIpv4(gateway), ports));
    return { returnRoutes, returnRoutesTag: recordTag(JSON.stringify(routes)) };
  };
  const isCurrent = (row: EndpointRow) => {
    const { returnRoutes, returnRoutesTag } = notesOf(row);
    return row.returnRoutesTag === returnRoutesTag && row.returnRoutes?.join() === returnRoutes?.join();
  };
  const outdated = () => table.all().filter((row) => !row.waits && !row.isNew && !isCurrent(row));
  const failures = new Map<string, string>();
  await visitNamespaces(outdated, async (netns) => {
    if (outdated().length === 0 || !(await interfacesIn(netns, outdated())).some(({ isUp }) => isUp)) return;
    // An interface that is down takes no route. Docker moves it into the container before it brings it up.
    const found = (await interfacesIn(netns, table.all())).filter(({ isUp }) => isUp);
    const routes = found.flatMap(({ attachment, ...link }) =>
      routesOf(attachment).map((route) => ({ ...route, ...link })),
    );
    try {
      await new Reconciler(netns).set("return routes", returnRoutesState(routes));
      for (const { attachment: row } of found) table.change(row.hostInterface, notesOf(row));
    } catch (error) {
      for (const { attachment: row } of found) failures.set(row.hostInterface, (error as Error).message);
    }
  });
  return outdated().map(({ name, hostInterface }) => {
    const reason = failures.get(hostInterface) ?? "its interface is down or missing. Restart the container";
    return `${name} cannot answer through the host that publishes its ports: ${reason}`;
  });
}
