/** Reads a container's network configuration in its namespace, to check that it is as it was created. */
import { parseIpOrPrefix } from "../base/ip.ts";
import { globalAddresses, showLink } from "./link.ts";
import { run } from "./run.ts";

export interface InterfaceInside {
  readonly mac: string;
  readonly isUp: boolean;
  /** Global ones, with prefix length. */
  readonly addresses: readonly string[];
  /** Destinations of its routes, `0.0.0.0/0` and `::/0` among them. */
  readonly routes: readonly string[];
}

/** Undefined when there is no such interface. @throws HOST_COMMAND_FAILED when there is no such namespace */
export async function lookInside(netns: string, name: string): Promise<InterfaceInside | undefined> {
  const link = await showLink(name, netns);
  if (link === undefined) return undefined;
  const [addresses, ipv4, ipv6] = await Promise.all([
    globalAddresses(name, netns),
    destinations("-4", "0.0.0.0/0"),
    destinations("-6", "::/0"),
  ]);
  return { mac: link.address, isUp: link.flags.includes("UP"), addresses, routes: [...ipv4, ...ipv6] };

  async function destinations(family: string, everywhere: string): Promise<readonly string[]> {
    const { stdout } = await run("ip", ["-j", family, "route", "show", "dev", name], { netns });
    const routes = JSON.parse(stdout.trim() || "[]") as { dst?: string }[];
    return routes.map(({ dst = "default" }) => (dst === "default" ? everywhere : dst));
  }
}

/** Whether two texts mean the same address or network; a single address may go without its prefix length. */
export function sameAddress(a: string, b: string): boolean {
  return (parseIpOrPrefix(a) ?? a) === (parseIpOrPrefix(b) ?? b);
}
