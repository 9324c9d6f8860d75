/**
 * Announced routes in the kernel of a bridged mesh (decision 0046). The host gets one address on the bridge, and two routing
 * tables whose next hops are the addresses of gateways: 6790 for containers that were attached with `--route`, and 6791 for
 * the host itself and for its other containers. The main table keeps all its routes. route-guard.ts has the firewall.
 */
import { linkLocalAddress, overlayBridge } from "./bridge.ts";
import { allowEntering } from "./firewall.ts";
import { ipBatch } from "./link.ts";
import { bridgedRouteGuard, type RouteGuardSets, removeRouteGuard, setRouteGuard } from "./route-guard.ts";
import { run } from "./run.ts";
import { releaseSysctls, writeSysctls } from "./sysctl.ts";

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
  /** Networks that may connect to containers through this host. */
  readonly twoWayNetworks: readonly string[];
  readonly guard: RouteGuardSets;
}

/** Also the preferences of their rules: after those of dns-address.ts and route-table.ts, before the main table's. */
const tables = { containers: "6790", host: "6791" } as const;
/** Marks the address, and makes the route to the range lose against that of an exposed subnet. */
const label = `${overlayBridge}:routes`;
const rangeMetric = 6791;
const bridgeForwarding = `net/ipv4/conf/${overlayBridge}/forwarding`;
/** The same setting as `net.ipv4.ip_forward`, which gateway.ts keeps and releases under that name. */
const allForwarding = "net/ipv4/conf/all/forwarding";

/** Makes the kernel's state this. Packets keep flowing meanwhile. @throws HOST_COMMAND_FAILED, HOST_NFTABLES_REFUSED */
export async function setGatewayRoutes(wanted: GatewayRoutes): Promise<void> {
  const { address, range, guard } = wanted;
  await setRouteGuard(bridgedRouteGuard(address, range, guard));
  const present = await routeAddresses();
  await ipBatch([
    // The kernel reports even the replacement of an address by itself, and each report makes the router look again.
    ...(present.includes(address) ? [] : [`address replace ${address}/32 dev ${overlayBridge} label ${label}`]),
    `route replace ${range} dev ${overlayBridge} src ${address} metric ${rangeMetric}`,
    // The containers' next hop. dns-address.ts adds it only on a host with a DNS server.
    `route replace local ${linkLocalAddress} dev ${overlayBridge} table local`,
    ...(await routeChanges(tables.containers, wanted.containerRoutes, address)),
    ...(await routeChanges(tables.host, wanted.hostRoutes, address)),
    ...(await ruleChanges(rulesOf(wanted))),
    ...present.filter((one) => one !== address).map(addressRemoval),
  ]);
  // A gateway receives replies on its other interfaces.
  const isGateway = guard.forwarded.length > 0;
  if (!isGateway) releaseSysctls([allForwarding]);
  await writeSysctls({ ...(isGateway && { [allForwarding]: "1" }), [bridgeForwarding]: "1" });
  await allowEntering(overlayBridge, wanted.twoWayNetworks);
}

/** The guard goes last. Forwarding stays on, because other programs may depend on it by now. */
export async function removeGatewayRoutes(): Promise<void> {
  releaseSysctls([allForwarding, bridgeForwarding]);
  await ipBatch([
    ...(await ruleChanges([])),
    ...(await routeChanges(tables.containers, {}, "")),
    ...(await routeChanges(tables.host, {}, "")),
    ...(await routeAddresses()).map(addressRemoval),
  ]);
  await allowEntering(overlayBridge, []);
  await removeRouteGuard();
}

function rulesOf({ address, containers }: GatewayRoutes): readonly string[] {
  return [
    ...containers.map((from) => ruleText(tables.containers, from, overlayBridge)),
    ruleText(tables.host, "all", overlayBridge),
    // Sockets that have no address yet. Replies from the host's other addresses keep their way.
    ruleText(tables.host, "0.0.0.0", "lo"),
    ruleText(tables.host, address, "lo"),
  ];
}

function ruleText(table: string, from: string, device: string): string {
  return `pref ${table} from ${from === "all" ? from : `${from}/32`} iif ${device} lookup ${table}`;
}

async function ruleChanges(wanted: readonly string[]): Promise<readonly string[]> {
  const present = (await listed<{ priority: number; src: string; iif?: string; table?: string }>("rule", "show"))
    .filter(({ priority, table }) => table === String(priority) && Object.values<string>(tables).includes(table))
    .map(({ priority, src, iif = "lo" }) => ruleText(String(priority), src, iif));
  return [
    ...wanted.filter((rule) => !present.includes(rule)).map((rule) => `rule add ${rule}`),
    ...present.filter((rule) => !wanted.includes(rule)).map((rule) => `rule del ${rule}`),
  ];
}

async function routeChanges(
  table: string,
  wanted: Readonly<Record<string, NextHop>>,
  source: string,
): Promise<readonly string[]> {
  type Row = { dst: string; type?: string; gateway?: string; prefsrc?: string };
  const present = new Map(
    (await listed<Row>("route", "show", "table", table)).map(({ dst, type, gateway, prefsrc }) => {
      const network = dst === "default" ? "0.0.0.0/0" : dst.includes("/") ? dst : `${dst}/32`;
      return [network, routeText(network, gateway ?? type ?? "", prefsrc)];
    }),
  );
  return [
    ...Object.entries(wanted).flatMap(([network, nextHop]) => {
      const route = routeText(network, nextHop, source);
      return present.get(network) === route ? [] : `route replace ${route} table ${table}`;
    }),
    ...[...present.keys()].filter((network) => !(network in wanted)).map((one) => `route del ${one} table ${table}`),
  ];
}

function routeText(network: string, nextHop: NextHop, source: string | undefined): string {
  if (nextHop === "unreachable" || nextHop === "throw") return `${nextHop} ${network}`;
  return `${network} via ${nextHop} dev ${overlayBridge} onlink src ${source}`;
}

async function routeAddresses(): Promise<readonly string[]> {
  const links = await listed<{ addr_info?: { local: string; label?: string }[] }>("address", "show", overlayBridge);
  return links.flatMap(({ addr_info = [] }) => addr_info).flatMap((one) => (one.label === label ? one.local : []));
}

/** The route to the range goes with its source address. */
function addressRemoval(address: string): string {
  return `address del ${address}/32 dev ${overlayBridge}`;
}

/** Empty if the table or the interface does not exist. */
async function listed<Row>(...words: readonly string[]): Promise<readonly Row[]> {
  const { status, stdout } = await run("ip", ["-j", "-4", ...words], { acceptStatus: [0, 1, 2] });
  return status === 0 ? (JSON.parse(stdout.trim() || "[]") as Row[]) : [];
}
