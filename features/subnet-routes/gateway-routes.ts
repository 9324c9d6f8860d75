/**
 * Announced routes in the kernel of a bridged mesh (decision 0046). The host gets one address on the bridge, and two routing
 * tables whose next hops are the addresses of gateways: 6790 for containers that were attached with `--route`, and 6791 for
 * the host itself and for its other containers. The main table keeps all its routes. route-guard.ts has the firewall.
 */
import { linkLocalAddress, overlayBridge } from "../../host/bridge.ts";
import { ipBatch, type LinkRecord } from "../../host/link.ts";
import { ruleProtocol } from "../../host/route-table.ts";
import { run } from "../../host/run.ts";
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
const tables = { containers: "6790", host: "6791" } as const;
/** Marks the address, and makes the route to the range lose against that of an exposed subnet. */
const label = `${overlayBridge}:routes`;
const rangeMetric = 6791;
const bridgeForwarding = `net/ipv4/conf/${overlayBridge}/forwarding`;

/** Makes the kernel's state this. Packets keep flowing meanwhile. @throws HOST_COMMAND_FAILED, HOST_NFTABLES_REFUSED */
export async function setGatewayRoutes(wanted: GatewayRoutes): Promise<void> {
  const { address, range, guard } = wanted;
  // All at once, because a failover waits for them.
  const [links, ...changes] = await Promise.all([
    addressedLinks(),
    routeChanges(tables.containers, wanted.containerRoutes, address),
    routeChanges(tables.host, wanted.hostRoutes, address),
    ruleChanges(rulesOf(wanted)),
  ]);
  const outside = links.filter(({ ifname }) => ifname !== "lo" && !ifname.startsWith(overlayBridge));
  const bridges = outside.flatMap(({ ifname, linkinfo }) => (linkinfo?.info_kind === "bridge" ? ifname : []));
  await forwardFrom(guard.forwarded.length > 0 ? outside.map(({ ifname }) => ifname) : [], (opened) =>
    setRouteGuard(bridgedRouteGuard(address, range, guard, { opened, bridges })),
  );
  const present = routeAddresses(links);
  await ipBatch([
    // The kernel reports even the replacement of an address by itself, and each report makes the router look again.
    ...(present.includes(address) ? [] : [`address replace ${address}/32 dev ${overlayBridge} label ${label}`]),
    `route replace ${range} dev ${overlayBridge} src ${address} metric ${rangeMetric}`,
    // The containers' next hop. dns-address.ts adds it only on a host with a DNS server.
    `route replace local ${linkLocalAddress} dev ${overlayBridge} table local`,
    ...changes.flat(),
    ...present.filter((one) => one !== address).map(addressRemoval),
  ]);
  await writeSysctls({ [bridgeForwarding]: "1" });
}

/** The guard goes last. */
export async function removeGatewayRoutes(): Promise<void> {
  releaseSysctls([bridgeForwarding]);
  await ipBatch([
    ...(await ruleChanges([])),
    ...(await routeChanges(tables.containers, {}, "")),
    ...(await routeChanges(tables.host, {}, "")),
    ...routeAddresses(await addressedLinks()).map(addressRemoval),
  ]);
  await forwardFrom([], removeRouteGuard);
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
    ...wanted.filter((rule) => !present.includes(rule)).map((rule) => `rule add ${rule} ${ruleProtocol}`),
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

interface AddressedLink extends LinkRecord {
  readonly addr_info?: readonly { readonly local: string; readonly label?: string }[];
}

/** The interfaces that have an IPv4 address. */
async function addressedLinks(): Promise<readonly AddressedLink[]> {
  return (await listed<AddressedLink>("-details", "address", "show")).filter(
    ({ addr_info = [] }) => addr_info.length > 0,
  );
}

function routeAddresses(links: readonly AddressedLink[]): readonly string[] {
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
