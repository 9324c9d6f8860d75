/** The rules for service addresses. They read the nftables tables in the models of the containers' namespaces. */
import { servicesTable } from "../../../features/services/translation-rules.ts";
import { netnsOfName } from "../../../host/netns.ts";
import type { Element, VerdictStatement } from "../../../host/nftables/rules.ts";
import type { Machine } from "./machine.ts";
import { containersOf } from "./truth.ts";
import type { RunningView } from "./views.ts";

/** Returns the replicas to which a container's rules lead, by service address. Undefined if it has no such rules. */
export function translationsIn(machine: Machine, container: string): Record<string, readonly string[]> | undefined {
  const chains = machine.veths.namespaceAt(netnsOfName(container))?.tables.get(servicesTable.name)?.chains;
  if (chains === undefined) return undefined;
  const statementsOf = (chain: string | undefined) => chains.find(({ name }) => name === chain)?.rules.flat() ?? [];
  const jumps = statementsOf("balancing").flatMap((step) => ("decide" in step ? (step.map as readonly Element[]) : []));
  const replicasBehind = ({ chain }: VerdictStatement) =>
    statementsOf(chain).flatMap((step) => {
      if ("translateInTurn" in step) return step.translateInTurn;
      return "translateTo" in step ? step.translateTo : [];
    });
  return Object.fromEntries(jumps.map(({ key, data }) => [key, replicasBehind(data as VerdictStatement).toSorted()]));
}

/**
 * In each container, a service's address leads to exactly the containers of reachable hosts that have the name on that
 * network. A container on a network without services has no rules.
 */
export function* servicesLead(site: RunningView, all: readonly RunningView[]): Iterable<string> {
  const everywhere = containersOf(site, all);
  for (const [id, { attachment }] of site.machine.containers) {
    const neighbours = everywhere.filter((other) => other.attachment.network === attachment.network);
    const services = site.router.features.services.table.get().on(attachment.network);
    const translations = translationsIn(site.machine, id);
    const addressOf = (name: string) => services.find((service) => service.name.startsWith(`${name}.`))?.address ?? "";
    if (services.length === 0 && translations !== undefined) yield `${id} has the rules of services, but no service`;
    for (const { name, address, isUncertain } of neighbours) {
      const isService = neighbours.some((other) => other.name === name && other.isService && !other.isUncertain);
      if (isService && !isUncertain && !translations?.[addressOf(name)]?.includes(address))
        yield `in ${id} the service ${name} does not lead to ${address}`;
    }
    for (const [service, replicas] of Object.entries(translations ?? {}))
      for (const replica of replicas)
        if (!neighbours.some(({ name, address }) => address === replica && addressOf(name) === service))
          yield `in ${id} the service address ${service} leads to ${replica}, which is no replica`;
  }
}
