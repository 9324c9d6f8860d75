/** The hosts that a routed mesh reaches through the kernel, in `weave status`. */
import type { DatapathView } from "../api/status.ts";

const hostsShown = 3;

export const carrierNames = { route: "route", ipip: "IPIP", vxlan: "VXLAN" } as const;

/**
 * Undefined: there is no other host.
 * @example "2 of 3 hosts directly, 1 by VXLAN; not h4: this host does not trust the underlay of 10.1.0.4"
 */
export function routesText({ peers }: DatapathView): string | undefined {
  const ways = peers.flatMap(({ name, nickname, candidates }) => {
    const way = candidates.find(({ path }) => path === "fast");
    // Without traffic nothing is agreed, and nothing is missing.
    return way === undefined || way.state === "idle" ? [] : [{ host: nickname || name, ...way }];
  });
  if (ways.length === 0) return undefined;
  const leftOut = ways.filter(({ state }) => state !== "in-use");
  const reasons = leftOut.slice(0, hostsShown).map(({ host, why }) => `not ${host}: ${why}`);
  const more = leftOut.length - hostsShown;
  if (more > 0) reasons.push(`nor ${more} more, see weave status datapath`);
  const tunnelled = (["ipip", "vxlan"] as const).flatMap((tunnel) => {
    const count = ways.filter(({ carrier }) => carrier === tunnel).length;
    return count === 0 ? [] : [`, ${count} by ${carrierNames[tunnel]}`];
  });
  return [`${ways.length - leftOut.length} of ${ways.length} hosts directly${tunnelled.join("")}`, ...reasons].join(
    "; ",
  );
}
