/** Selects and formats services for `weave service`. Pure. */
import { apiError, invalidField } from "../../api/error.ts";
import type { ServiceView } from "../../api/services.ts";
import { abridged } from "../../base/lists.ts";
import { table } from "../render.ts";
import { similarWord } from "../similar-word.ts";

const hostsShownMax = 6;
const howToCreate = `To create one, add the weave.service label to each replica:

  docker run -d --network weave --label weave.service=web IMAGE`;

/** Whether `weave service ls` lists the service. A removed service only keeps its address reserved. */
export function isListed({ retired, replicas }: ServiceView): boolean {
  return !retired || replicas.some(({ state }) => state !== "stopped");
}

/** Whether the text is the service's short or fully qualified name. */
export function hasName({ name, dnsName }: ServiceView, text: string): boolean {
  return [name, dnsName].includes(text.toLowerCase().replace(/\.$/, ""));
}

/** Finds a service by its name. @throws NAME_UNKNOWN, API_REQUEST_INVALID */
export function findService(services: readonly ServiceView[], text: string): ServiceView {
  const named = services.filter((service) => hasName(service, text));
  const [found, ...others] = named.some(isListed) ? named.filter(isListed) : named;
  if (found === undefined) {
    const names = services.filter(isListed).map(({ name }) => name);
    const similar = similarWord(text.toLowerCase(), names);
    const remedy =
      similar === undefined
        ? ". Run weave service ls to list services, which are defined by the weave.service label"
        : `; did you mean "${similar}"?`;
    throw apiError("NAME_UNKNOWN", `unknown service "${text}"${remedy}`, { name: text });
  }
  if (others.length === 0) return found;
  const networks = [found, ...others].map(({ network }) => network).join(", ");
  throw invalidField(
    "network",
    `several networks have a service named ${found.name}: ${networks}. Choose one with --network`,
  );
}

export function servicesText(services: readonly ServiceView[]): string {
  if (services.length === 0) return `There are no services. ${howToCreate}`;
  const rows = services.map((service) => {
    const running = service.replicas.filter(({ state }) => state !== "stopped");
    const ready = running.filter(({ state }) => state === "ready");
    const hosts = [...new Set(running.map(({ host }) => host.name))];
    return [
      service.name,
      service.network,
      service.address ?? "-",
      `${ready.length}/${running.length}`,
      abridged(hosts, hostsShownMax, " ") || "-",
      healthText(service),
    ];
  });
  return table([["NAME", "NETWORK", "ADDRESS", "READY", "HOSTS", "HEALTH"], ...rows]);
}

export function serviceText(service: ServiceView): string {
  const { dnsName, network, address, problem, retired, replicas } = service;
  const facts = table([
    ["Name:", dnsName],
    ["Network:", network],
    ["Address:", address ?? `none, because ${problem}`],
    ["Health:", healthText(service)],
    ["Monitor:", `tasks.${dnsName} resolves to all running replicas`],
  ]);
  const rows = replicas.map(({ container, host, addresses, state }) => [
    container,
    host.name,
    addresses.join(" ") || "-",
    state,
  ]);
  return [
    facts,
    ...(rows.length === 0 ? [] : [table([["REPLICA", "HOST", "ADDRESSES", "STATE"], ...rows])]),
    ...(retired
      ? ["No container has this name in its weave.service label. The address stays reserved for future replicas."]
      : []),
  ].join("\n\n");
}

/** @example "degraded (1 unhealthy, 2 unreachable)" */
function healthText({ health, replicas }: ServiceView): string {
  const others = Map.groupBy(
    replicas.filter(({ state }) => state !== "ready"),
    ({ state }) => state,
  );
  const counts = Array.from(others, ([state, { length }]) => `${length} ${state}`);
  return counts.length === 0 ? health : `${health} (${counts.join(", ")})`;
}
