/** Asks the kernel how it routes the mesh's packets, and names another program's routing rule that diverts them. */
import { type Cidr, formatCidr, formatIpv4, parseCidr } from "../../base/address.ts";
import { ipOf, type Prefix, prefixContains } from "../../base/ip.ts";
import { linkLocalAddress, overlayBridge } from "../../host/devices/bridge.ts";
import { isOwnRule, mainPriority } from "../../host/kernel/routing-rules.ts";
import { routingNumbers } from "../../host/kernel/state.ts";
import { listRoutes, localTable, lookUpRoute, mainTable, type Route } from "../../host/netlink/route.ts";
import { listRoutingRules, type RoutingRule } from "../../host/netlink/routing-rule.ts";
import { secondaryUplinkTables } from "../../host/underlay/secondary-uplinks.ts";
import { attachedHere } from "./attached.ts";
import { type Finding, fail, okFinding, unchecked } from "./finding.ts";
import { outsideAddress } from "./host-probes.ts";

/** A sample packet that must take one of weave's own routes. Doctor asks the kernel which route it would take. */
interface Sample {
  readonly to: string;
  /** The destination network, of which `to` is a sample address. */
  readonly network: string;
  readonly from?: string | undefined;
  readonly inputDevice?: string | undefined;
  /** The interface of weave's own route. */
  readonly device?: string | undefined;
}

const samplesMax = 512;

const isForeign = ({ table }: { readonly table: number }) =>
  ![mainTable, localTable, ...routingNumbers].includes(table);
const covers = (network: string | undefined, address = "0.0.0.0") =>
  network === undefined || prefixContains(network as Prefix, address);

/**
 * Finds another program's routing rule that diverts the mesh's packets. A conflicting route in the main table is not
 * reported here, but by the finding with the code `range`.
 * @throws HOST_NETLINK_REFUSED
 */
export async function routingFindings(range: Cidr): Promise<readonly Finding[]> {
  const rules = (await listRoutingRules()).filter(({ family }) => family === "IPv4");
  const own = rules.filter(isOwnRule);
  const foreign = rules.filter(
    (rule) => !own.includes(rule) && rule.table !== localTable && rule.priority < mainPriority,
  );
  const samples = foreign.length === 0 ? [] : [...(await rangeSamples(range, foreign)), ...(await ownSamples(own))];
  for (const sample of samples.slice(0, samplesMax)) {
    const route = await lookUpRoute(sample);
    const rule = await culprit(sample, route, foreign);
    if (rule !== undefined) return [taken(sample, route, rule, own)];
  }
  if (samples.length <= samplesMax) return [okFinding("routing", "no third-party routing rule diverts mesh traffic")];
  const what = `the routes to ${samples.length - samplesMax} of ${samples.length} destinations were not checked, because there are too many`;
  return [unchecked("routing", what, "run ip route get ADDRESS to check the route to a specific address")];
}

/**
 * Returns sample packets from this host: one to each of its containers, and one to each part of the mesh's range that
 * another program's rule or route names.
 */
async function rangeSamples(range: Cidr, foreign: readonly RoutingRule[]): Promise<readonly Sample[]> {
  const network = formatCidr(range);
  const routes = await Promise.all([...new Set(foreign.filter(isForeign).map(({ table }) => table))].map(routesIn));
  const named = [network, ...foreign.flatMap(({ to }) => to ?? []), ...routes.flat().map((route) => route.destination)];
  const containers = attachedHere().flatMap(({ addresses }) => addresses.map((cidr) => formatIpv4(cidr.address)));
  return [...named.map(addressIn), ...containers].filter((to) => covers(network, to)).map((to) => ({ to, network }));
}

/**
 * Returns a sample for each route in the tables that weave's rules select. These routes carry the DNS server's
 * responses, the packets of a routed mesh, and those to networks behind other hosts.
 */
async function ownSamples(own: readonly RoutingRule[]): Promise<readonly Sample[]> {
  const samples: Sample[] = [];
  // The administrator's rule for a second uplink may precede weave's rules for that uplink, and takes no packet of the mesh.
  const skipped: readonly number[] = [mainTable, ...secondaryUplinkTables];
  for (const rule of own.filter(({ table }) => !skipped.includes(table))) {
    const from = rule.from && ipOf(rule.from);
    const inputDevice = rule.inputDevice === overlayBridge ? overlayBridge : undefined;
    // Skip a rule for forwarded packets that names no source address. Its sample would have no source either, and the
    // kernel refuses to look up the route of a forwarded packet without one.
    if (inputDevice !== undefined && from === undefined) continue;
    for (const { destination, type, device } of await routesIn(rule.table))
      if (type === "unicast")
        samples.push({ to: addressIn(destination), network: destination, from, inputDevice, device });
  }
  return samples;
}

/** Lists the IPv4 routes of a table. Table 0 has none: it is the table of a rule that discards packets. */
async function routesIn(table: number): Promise<readonly Route[]> {
  return table === 0 ? [] : listRoutes({ family: "IPv4", table });
}

function addressIn(network: string): string {
  const { address = 0, prefixLength = 0 } = parseCidr(network) ?? {};
  if (address === 0) return outsideAddress;
  return formatIpv4(prefixLength < 32 ? address + 1 : address);
}

/**
 * Finds the foreign rule that diverts a sample. If the kernel found a route, the route's table identifies the rule.
 * If it found none, the cause may be a rule or a route that discards packets.
 */
async function culprit(
  { to, from, device }: Sample,
  route: Route | undefined,
  foreign: readonly RoutingRule[],
): Promise<RoutingRule | undefined> {
  const matching = foreign.filter((rule) => covers(rule.to, to) && covers(rule.from, from));
  // wg-quick adds a rule that consults the main table first. A route from the main table is harmless, except for the
  // packets of a separate network: it sends them to the bridge of the default network instead of their own.
  const isWrongBridge = device !== undefined && device !== overlayBridge && route?.device === overlayBridge;
  if (route?.table === mainTable && !(isWrongBridge && from !== undefined)) return undefined;
  if (route !== undefined) return [...matching, ...foreign].find(({ table }) => table === route.table);
  const discards = ({ type, destination }: Route) => type !== "unicast" && type !== "throw" && covers(destination, to);
  for (const rule of matching)
    if (rule.table === 0 ? rule.discards && rule.to !== undefined : (await routesIn(rule.table)).some(discards))
      return rule;
  return undefined;
}

function taken(sample: Sample, route: Route | undefined, rule: RoutingRule, own: readonly RoutingRule[]): Finding {
  const { to, from, network, inputDevice } = sample;
  const fate = route === undefined ? "discards them" : `sends them to ${route.device} (table ${route.table})`;
  const ofHost = from === linkLocalAddress ? `from ${from}` : `to ${network}`;
  const selector = inputDevice === undefined ? ofHost : `from ${from} iif ${inputDevice}`;
  const target = own.find(({ priority }) => priority > rule.priority)?.priority ?? mainPriority;
  return fail(
    "routing",
    `packets for ${to} belong to the mesh, but routing rule ${rule.priority}, added by another program, ${fate}`,
    "this host and its DNS server cannot reach containers, or mesh routes do not work",
    `ip rule add priority ${rule.priority - 1} ${selector} goto ${target} (run this again whenever that program starts)`,
  );
}
