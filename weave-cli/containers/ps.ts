/** `weave ps [CONTAINER...]`: lists attached containers. */
import { allowlistName } from "../../api/allowlists.ts";
import { WeaveClient } from "../../api/client.ts";
import type { ContainerView } from "../../api/containers.ts";
import { apiError } from "../../api/error.ts";
import { hostLabels } from "../../api/host-label.ts";
import type { HostContainersView } from "../../api/hosts.ts";
import type { MapPortView } from "../../api/mesh-map.ts";
import { print, withProgress } from "../output.ts";
import { bytes, table } from "../render.ts";
import { downText } from "../status/hosts-text.ts";

/**
 * Returns the entries of the container that `text` names: by its id, its name, or at least six characters of the id.
 */
export function attachedAs<T extends Named>(text: string, containers: readonly T[]): readonly T[] {
  const exact = containers.filter(({ id, name }) => id === text || name === text);
  return exact.length > 0 || text.length < 6 ? exact : containers.filter(({ id }) => id.startsWith(text));
}

interface Named {
  readonly id: string;
  readonly name?: string | null | undefined;
}

export async function ps(
  wanted: readonly string[],
  { json = false, allHosts = false }: { readonly json?: boolean; readonly allHosts?: boolean },
): Promise<void> {
  const client = new WeaveClient();
  const isMeant = (container: Named) => wanted.length === 0 || wanted.some((text) => matches(text, container));
  if (!allHosts) {
    const containers = (await client.call("GET /v1/containers")).filter(isMeant);
    if (wanted.length === 0 || containers.length > 0) print({ json }, containers, containersText);
    return assertAllFound(wanted, containers, "on this host. Run weave ps --all-hosts to list containers on all hosts");
  }
  const all = await withProgress(
    "collecting traffic statistics from all hosts",
    client.call("GET /v1/hosts/containers"),
  );
  const hosts = all.map((host) => ({ ...host, containers: host.containers.filter(isMeant) }));
  const containers = hosts.flatMap((host): readonly Named[] => host.containers);
  if (wanted.length === 0 || containers.length > 0) print({ json }, hosts, meshText);
  assertAllFound(wanted, containers, "on any host. Run weave ps --all-hosts without a name to list all containers");
}

function matches(text: string, { id, name }: Named): boolean {
  return id.startsWith(text) || name === text;
}

/** @throws CONTAINER_UNKNOWN */
function assertAllFound(wanted: readonly string[], containers: readonly Named[], whereAndRemedy: string): void {
  const unknown = wanted.filter((text) => !containers.some((container) => matches(text, container))).join(", ");
  if (unknown !== "")
    throw apiError("CONTAINER_UNKNOWN", `no attached container matches ${unknown} ${whereAndRemedy}`, {
      container: unknown,
    });
}

function containersText(containers: readonly ContainerView[]): string {
  const hasLists = containers.some(({ allowlists }) => allowlists);
  const rows = containers.map((container) => [
    nameOf(container),
    container.network ?? "weave",
    container.mac === null ? "-" : container.interface,
    container.addresses.join(",") || "-",
    container.ipv6.join(",") || "-",
    ...(hasLists ? [egressText(container)] : []),
  ]);
  return table([["CONTAINER", "NETWORK", "INTERFACE", "ADDRESS", "IPV6", ...(hasLists ? ["EGRESS"] : [])], ...rows]);
}

function egressText({ allowlists, mac }: ContainerView): string {
  if (allowlists === undefined) return mac === null ? "-" : "no allowlist";
  return allowlists.map((list) => (list.scope === "container" ? "own allowlist" : allowlistName(list))).join(", ");
}

function meshText(hosts: readonly HostContainersView[]): string {
  const label = hostLabels(hosts);
  const ports = hosts.flatMap((host) => host.published.map((port) => ({ ...port, host: label(host) })));
  const portsByTarget = Map.groupBy(ports, ({ target }) => target);
  const portsOf = (addresses: readonly string[]) => addresses.flatMap((address) => portsByTarget.get(address) ?? []);
  const hasPorts = hosts.some(({ containers }) => containers.some(({ addresses }) => portsOf(addresses).length > 0));
  const rows = hosts.flatMap((host) =>
    host.containers.map((container) => [
      nameOf(container),
      host.downSince === null ? label(host) : `${label(host)} (${downText(host)})`,
      container.networks.join(","),
      container.health,
      ...[container.bytesIn, container.bytesOut].map((count) => (count === null ? "-" : bytes(count))),
      container.addresses.join(",") || "-",
      ...(hasPorts ? [portsOf(container.addresses).map(portText).join(", ") || "-"] : []),
    ]),
  );
  const headings = ["CONTAINER", "HOST", "NETWORK", "HEALTH", "RECEIVED", "SENT", "ADDRESS"];
  return table([[...headings, ...(hasPorts ? ["PUBLISHED"] : [])], ...rows]);
}

/** @example "vps:2222->22/tcp" */
function portText({ host, address, hostPorts, ports, dead }: MapPortView & { readonly host: string }): string {
  const place = address === null ? host : `${host}[${address}]`;
  return `${place}:${hostPorts.split("/")[0]}->${ports}${dead ? " (not working)" : ""}`;
}

function nameOf({ id, name }: Named): string {
  return name ?? (id.length === 64 ? id.slice(0, 12) : id);
}
