/**
 * Announced routes in the kernel of a bridged mesh (decision 0046). The host gets one address on the bridge, and two routing
 * tables whose next hops are the addresses of gateways: 6790 for containers that were attached with `--route`, and 6791 for
 * the host itself and for its other containers. The main table keeps all its routes. route-guard.ts has the firewall.
 */
import { linkLocalAddress, overlayBridge } from "../../host/bridge.ts";
import { addAddresses, listAddresses } from "../../host/netlink/address.ts";
import { listLinks } from "../../host/netlink/link.ts";
import { listRoutes, localTable, mainTable, type Route, replaceRoutes } from "../../host/netlink/route.ts";
import { addRoutingRules, listRoutingRules, type RoutingRule } from "../../host/netlink/routing-rule.ts";
import { deleteListed } from "../../host/netlink/rtnetlink.ts";
import { releaseSysctls, writeSysctls } from "../../host/sysctl.ts";
import { forwardFrom } from "./forwarding-interfaces.ts";
import { bridgedRouteGuard, type RouteGuardSets, removeRouteGuard, setRouteGuard } from "./route-guard.ts";

/** A gateway's address; or `unreachable`; or `throw`, which continues with the host's own routes. */
export type NextHop = string;

export interface GatewayRoutes {
  /** This host's address for routes. */
  readonly address: string;
  /** The mesh's. */
  readonly range: string;
  /** By network. */
  readonly hostRoutes: Readonly<Record<string, NextHop>>;
  /** The addresses that use `containerRoutes`. */
  readonly containers: readonly string[];
  readonly containerRoutes: Readonly<Record<string, NextHop>>;
  readonly guard: RouteGuardSets;
}

/** Also the preferences of their rules: after those of dns-address.ts and route-table.ts, before the main table's. */
const tables = { containers: 6790, host: 6791 } as const;
/** Marks the address, and makes the route to the range lose against that of an exposed subnet. */
const label = `${overlayBridge}:routes`;
const rangeMetric = 6791;
const bridgeForwarding = `net/ipv4/conf/${overlayBridge}/forwarding`;

/** Makes the kernel's state this. Packets keep flowing meanwhile. @throws HOST_COMMAND_FAILED, HOST_NFTABLES_REFUSED */
export async function setGatewayRoutes(wanted: GatewayRoutes): Promise<void> {
  const { address, range, guard } = wanted;
  const addresses = (await listAddresses()).filter((one) => !one.address.includes(":"));
  const outside = [...new Set(addresses.map(({ device }) => device))].filter(
    (name) => name !== "lo" && !name.startsWith(overlayBridge),
  );
  const bridges = (await listLinks("bridge")).map(({ name }) => name).filter((name) => outside.includes(name));
  await forwardFrom(guard.forwarded.length > 0 ? outside : [], (opened) =>
    setRouteGuard(bridgedRouteGuard(address, range, guard, { opened, bridges })),
  );
  const own = { device: overlayBridge, address: `${address}/32`, label };
  const present = addresses.filter((one) => one.label === label);
  // The kernel reports even the replacement of an address by itself, and each report makes the router look again.
  if (!present.some((one) => one.address === own.address)) await addAddresses([own]);
  await replaceRoutes([
    { table: mainTable, destination: range, device: overlayBridge, source: address, metric: rangeMetric },
    // The containers' next hop. dns-address.ts adds it only on a host with a DNS server.
    { table: localTable, type: "local", destination: `${linkLocalAddress}/32`, device: overlayBridge },
  ]);
  await setRoutes(tables.containers, wanted.containerRoutes, address);
  await setRoutes(tables.host, wanted.hostRoutes, address);
  await setRules(rulesOf(wanted));
  await deleteListed(present.filter((one) => one.address !== own.address));
  await writeSysctls({ [bridgeForwarding]: "1" });
}

/** The guard goes last. */
export async function removeGatewayRoutes(): Promise<void> {
  releaseSysctls([bridgeForwarding]);
  await setRules([]);
  for (const table of Object.values(tables)) await setRoutes(table, {}, "");
  // The route to the range goes with its source address.
  await deleteListed((await listAddresses(overlayBridge)).filter((one) => one.label === label));
  await forwardFrom([], removeRouteGuard);
}

function rulesOf({ address, containers }: GatewayRoutes): readonly RoutingRule[] {
  const rule = (table: number, from: string | undefined, inputDevice: string) => ({
    priority: table,
    table,
    from: from && `${from}/32`,
    inputDevice,
  });
  return [
    ...containers.map((from) => rule(tables.containers, from, overlayBridge)),
    rule(tables.host, undefined, overlayBridge),
    // Sockets that have no address yet. Replies from the host's other addresses keep their way.
    rule(tables.host, "0.0.0.0", "lo"),
    rule(tables.host, address, "lo"),
  ];
}

async function setRules(wanted: readonly RoutingRule[]): Promise<void> {
  const present = (await listRoutingRules()).filter(
    ({ priority, table }) => table === priority && Object.values<number>(tables).includes(table),
  );
  const isAmong = (rules: readonly RoutingRule[], { table, from, inputDevice }: RoutingRule) =>
    rules.some((one) => one.table === table && one.from === from && one.inputDevice === inputDevice);
  await addRoutingRules(wanted.filter((rule) => !isAmong(present, rule)));
  await deleteListed(present.filter((rule) => !isAmong(wanted, rule)));
}

async function setRoutes(table: number, nextHops: Readonly<Record<string, NextHop>>, source: string): Promise<void> {
  const present = await listRoutes({ family: 4, table });
  const wanted = Object.entries(nextHops).map(
    ([destination, hop]): Route =>
      hop === "unreachable" || hop === "throw"
        ? { table, destination, type: hop }
        : { table, destination, type: "unicast", gateway: hop, device: overlayBridge, isOnLink: true, source },
  );
  const textOf = (route: Route) => [route.destination, route.type, route.gateway, route.source].join();
  const texts = new Set(present.map(textOf));
  await replaceRoutes(wanted.filter((route) => !texts.has(textOf(route))));
  await deleteListed(present.filter(({ destination }) => !(destination in nextHops)));
}
