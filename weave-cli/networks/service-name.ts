/** The names of Kubernetes' Services, which the router's DNS server forwards to their cluster. */
import { Resolver } from "node:dns/promises";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";

export const isServiceName = (text: string) => /\.svc\.[^.]+\.local\.?$/i.test(text);

/**
 * Resolves a Service, or another name outside the mesh, to IPv4 addresses. Empty if it has none or no server answers.
 */
export function resolveOutside(name: string): Promise<readonly string[]> {
  const resolver = new Resolver({ timeout: 1_000, tries: 1 });
  if (isServiceName(name)) resolver.setServers([linkLocalAddress]);
  return resolver.resolve4(name).catch(fallBackTo([], "service-name-is-unknown"));
}

export function unknownServiceText(name: string): string {
  return `cannot resolve ${name}. Check the name, and run weave route ls to see whether the cluster offers its Services. On a node, use the Service's address`;
}
