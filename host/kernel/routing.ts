/**
 * Writes one owner's sysctls, addresses, routes and routing rules. It reads the kernel's state each time, and writes
 * the difference. Objects are added in dependency order (addresses, then routes, then rules), and removed in the
 * reverse order.
 */
import { familyOf, ipFamilies } from "../../base/ip.ts";
import { pushAll } from "../../base/lists.ts";
import { KeptSysctls, readSysctl } from "../devices/sysctl.ts";
import { addAddresses, type InterfaceAddress, listAddresses } from "../netlink/address.ts";
import { getLink, type LinkReader, linkReader } from "../netlink/link.ts";
import { type MacEntry, replaceMacEntries } from "../netlink/neighbour.ts";
import { listRoutes, mainTable, ownProtocol, type RouteSelection, replaceRoutes } from "../netlink/route.ts";
import { addRoutingRules, listRoutingRules } from "../netlink/routing-rule.ts";
import { deleteListed } from "../netlink/rtnetlink.ts";
import { addressChanges } from "./addresses.ts";
import { routeChanges } from "./routes.ts";
import { ruleChanges } from "./routing-rules.ts";
import { sharedRouteChanges } from "./shared-routes.ts";
import { type RoutingState, routingNumbers } from "./state.ts";
import type { KernelChanges } from "./watch.ts";

/**
 * The result of a write. After `removed-address`, the kernel may have removed other addresses and routes together with
 * the address, including those of other owners.
 */
export type RoutingOutcome = "unchanged" | "changed" | "removed-address";

export class Routing {
  readonly #netns: string | undefined;
  readonly #sysctls: KeptSysctls;
  #wanted: RoutingState = {};
  /** The wanted state as JSON. */
  #text = "{}";
  #isDue = false;
  /**
   * The numbers of the routing tables that the owner has ever claimed, that is, declared as managed by it alone. The
   * next two sets hold the same for routing rules and address labels.
   */
  readonly #numbers = new Set<number>();
  readonly #ruleTables = new Set<number>();
  readonly #labels = new Set<string>();
  /** The addresses that the owner has declared so far, and that may still be configured in the kernel. */
  #former: readonly InterfaceAddress[] = [];
  /** The MAC entries that were written to the kernel, as JSON. They are never read back. */
  #macEntries: ReadonlySet<string> = new Set();

  constructor(netns: string | undefined, sysctls: KeptSysctls) {
    this.#netns = netns;
    this.#sysctls = sysctls;
  }

  want({ claims, sysctls, addresses, macEntries, routes, routingRules, sharedRoutes }: RoutingState): void {
    const wanted = { claims, sysctls, addresses, macEntries, routes, routingRules, sharedRoutes };
    const text = JSON.stringify(wanted);
    if (text === this.#text) return;
    this.#sysctls.release(Object.keys(this.#wanted.sysctls ?? {}).filter((name) => sysctls?.[name] === undefined));
    for (const number of claims?.routingNumbers ?? []) this.#numbers.add(number);
    for (const table of claims?.ruleTables ?? claims?.routingNumbers ?? []) this.#ruleTables.add(table);
    for (const label of claims?.addressLabels ?? []) this.#labels.add(label);
    this.#wanted = wanted;
    this.#text = text;
    this.#isDue = true;
  }

  /**
   * Schedules a new comparison with the kernel after a change of devices or routes, and returns whether it did. A link
   * loses routes and neighbour entries without a notification when its MAC or state changes, or its last address goes.
   */
  invalidate({ devices, routes }: Pick<KernelChanges, "devices" | "routes">): boolean {
    if (this.#text === "{}" || !(devices || routes)) return false;
    this.#macEntries = new Set();
    this.#isDue = true;
    return true;
  }

  /** Brings the kernel in line with the declared state. Calls must not overlap. @throws HOST_NETLINK_REFUSED */
  async write(): Promise<RoutingOutcome> {
    if (!this.#isDue) return "unchanged";
    this.#isDue = false;
    try {
      return await this.#write(this.#wanted);
    } catch (error) {
      this.#isDue = true;
      throw error;
    }
  }

  async #write(wanted: RoutingState): Promise<RoutingOutcome> {
    const netns = this.#netns;
    const readLinks = linkReader(netns);
    const numbers = [...this.#numbers];
    await this.#writeSysctls(wanted.sysctls ?? {});
    const addresses = await this.#addressChanges(wanted, readLinks);
    const newAddresses = await this.#onUsableDevices(addresses.missing);
    await addAddresses(newAddresses, netns, readLinks);
    await this.#writeMacEntries(wanted.macEntries ?? []);
    const routes = routeChanges(await this.#presentRoutes(wanted, readLinks), wanted.routes ?? [], numbers);
    const shared = await this.#sharedRouteChanges(wanted, readLinks);
    const newRoutes = await this.#onUsableDevices([...routes.missing, ...shared.missing], { mustBeUp: true });
    // A route that the kernel refuses must not keep the rules or stale routes from changing.
    const refusal = await replaceRoutes(newRoutes, netns, readLinks).catch((error: Error) => error);
    const ruleTables = [...this.#ruleTables];
    const hasRules = ruleTables.length > 0 || wanted.routingRules !== undefined;
    const rules = ruleChanges(
      hasRules ? await listRoutingRules(netns) : [],
      wanted.routingRules ?? [],
      ruleTables,
      wanted.claims?.rules,
    );
    await addRoutingRules(rules.missing, netns);
    // Delete routing rules in reverse order, because an earlier rule may be the exception to a later rule.
    const stale = [...rules.stale.toReversed(), ...routes.stale, ...shared.stale, ...addresses.stale];
    await deleteListed(stale, netns);
    this.#former = wanted.addresses ?? [];
    if (refusal instanceof Error) throw refusal;
    if (addresses.stale.length > 0) return "removed-address";
    return [newAddresses, newRoutes, rules.missing, stale].some(({ length }) => length > 0) ? "changed" : "unchanged";
  }

  async #writeSysctls(sysctls: Readonly<Record<string, string>>): Promise<void> {
    for (const [name, value] of Object.entries(sysctls))
      if (this.#netns !== undefined || (await readSysctl(name)) !== undefined)
        await this.#sysctls.write({ [name]: value });
  }

  async #addressChanges({ addresses: wanted = [], claims }: RoutingState, readLinks: LinkReader) {
    const former = [...this.#former, ...(claims?.addresses ?? [])];
    this.#former = [...new Set([...former, ...wanted])];
    const present =
      this.#former.length + this.#labels.size === 0 ? [] : await listAddresses(undefined, this.#netns, readLinks);
    return addressChanges(present, wanted, { former, labels: [...this.#labels] });
  }

  async #writeMacEntries(wanted: readonly MacEntry[]): Promise<void> {
    const known = this.#macEntries;
    const entries = new Map(wanted.map((entry) => [JSON.stringify(entry), entry]));
    await replaceMacEntries(
      [...entries].flatMap(([text, entry]) => (known.has(text) ? [] : entry)),
      this.#netns,
    );
    // Remember the written entries, unless `invalidate` has reset the cache in the meantime.
    if (this.#macEntries === known) this.#macEntries = new Set(entries.keys());
  }

  /** Lists the routes in the owner's tables. In a table that it has not claimed, only weave's own routes are listed. */
  async #presentRoutes({ routes = [], claims }: RoutingState, readLinks: LinkReader) {
    const list = (selection: RouteSelection) => listRoutes(selection, this.#netns, readLinks);
    const tables = new Set([...this.#numbers, ...routes.map(({ table }) => table)]);
    const selections = [...tables].map((table) => ({
      table,
      ...(!this.#numbers.has(table) && { protocol: ownProtocol }),
    }));
    const lists = selections.map((selection) => list({ family: "IPv4", ...selection }));
    if (claims?.includesIpv6)
      pushAll(
        lists,
        selections.map((selection) => list({ family: "IPv6", ...selection })),
      );
    else if (routes.some(({ destination }) => familyOf(destination) === "IPv6"))
      lists.push(list({ family: "IPv6", protocol: ownProtocol }));
    return (await Promise.all(lists)).flat();
  }

  async #sharedRouteChanges({ sharedRoutes }: RoutingState, readLinks: LinkReader) {
    if (sharedRoutes === undefined) return { missing: [], stale: [] };
    const hasIpv6 = sharedRoutes.routes.some(({ destination }) => familyOf(destination) === "IPv6");
    const families = hasIpv6 ? ipFamilies : (["IPv4"] as const);
    const lists = await Promise.all(
      families.map((family) => listRoutes({ family, table: mainTable }, this.#netns, readLinks)),
    );
    return sharedRouteChanges(lists.flat(), sharedRoutes);
  }

  /**
   * Leaves out objects whose device is missing or down.
   * They are written when the kernel announces the device again.
   */
  async #onUsableDevices<T extends { readonly device?: string | undefined }>(
    objects: readonly T[],
    { mustBeUp = false } = {},
  ): Promise<readonly T[]> {
    const unusable = new Set<string | undefined>();
    for (const name of new Set(objects.flatMap(({ device }) => device ?? []))) {
      const link = await getLink(name, this.#netns);
      if (link === undefined || (mustBeUp && !link.isUp)) unusable.add(name);
    }
    return objects.filter(({ device }) => !unusable.has(device));
  }
}

/**
 * Removes weave's routing rules and routing tables, including those of an earlier router. Weave's other routes
 * disappear with its interfaces.
 */
export async function removeAllRouting(netns?: string): Promise<void> {
  const routing = new Routing(netns, new KeptSysctls(netns));
  routing.want({ claims: { routingNumbers, includesIpv6: true, ruleTables: [mainTable, ...routingNumbers] } });
  await routing.write();
}
