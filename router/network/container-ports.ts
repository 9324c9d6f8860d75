/**
 * Keeps containers' ports on their bridges. Network managers remove unknown interfaces from bridges, which cuts a
 * container off from the mesh.
 */
import { abridged } from "../../base/lists.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import type { EndpointRow } from "../../features/containers/endpoint-row.ts";
import type { Rows } from "../../features/containers/endpoint-table.ts";
import type { Feature, FeatureContext } from "../../features/feature.ts";
import { rejoin } from "../../host/containers/attach.ts";
import { bridgeOf, defaultNetwork, tapOf } from "../../host/devices/network-devices.ts";
import { linkSummaries } from "../../host/kernel/watch.ts";
import { getLink } from "../../host/netlink/link.ts";

/** The minimum time between two checks. It limits the cost if another program keeps undoing the repair. */
const pauseMs: Millis = 1_000;
const problemsShownMax = 3;

/** In the other phases, the port is being created or removed. */
const isInUse = (row: EndpointRow | undefined) => row?.phase === "plugged" || row?.phase === "open";

export function containerPortsFeature(
  { controllers, kernel, event: report }: FeatureContext,
  endpoints: Rows,
): Feature {
  /**
   * Puts a port that has no bridge back on its own. A port that is down or on another bridge may have been put there on
   * purpose, so it is left alone, and the function returns the problem.
   */
  async function restore(port: string): Promise<string | undefined> {
    // Ask the kernel again: its notifications also show the port of an exiting container as down and without a bridge.
    const link = await getLink(port);
    const row = endpoints.get(port);
    if (link === undefined || row === undefined || !isInUse(row)) return undefined;
    const bridge = bridgeOf(row.network);
    const subject = `container ${row.name} is cut off from the mesh, because its port`;
    if (link.master === bridge) return link.isUp ? undefined : `${subject} is down. Run ip link set ${port} up`;
    if (link.master !== undefined) return `${subject} is attached to ${link.master}. Run ip link set ${port} nomaster`;
    try {
      await rejoin(row);
    } catch (error) {
      const hasExited = (await getLink(port)) === undefined;
      return hasExited ? undefined : `${subject} cannot be reattached to ${bridge}: ${(error as Error).message}`;
    }
    report(event("warn", "port-restored", { container: row.name, port, bridge }));
    return undefined;
  }

  const controller = controllers.add({
    name: "the containers' ports",
    warningKind: "containers",
    inputs: { links: kernel.changes(({ interfaces }) => interfaces) },
    pauseMs,
    async apply() {
      const links = new Map(Array.from((await linkSummaries()).values(), (link) => [link.name, link]));
      const problems: string[] = [];
      for (const { hostInterface, network } of endpoints.all().filter(isInUse)) {
        const [port, bridge] = [links.get(hostInterface), links.get(bridgeOf(network))];
        // A missing port or bridge is handled elsewhere.
        if (port === undefined || bridge === undefined || (port.isUp && port.masterIndex === bridge.index)) continue;
        // A separate network's bridge that is being created again has its filters only when its TAP device has joined.
        if (network !== defaultNetwork && links.get(tapOf(network))?.masterIndex !== bridge.index) continue;
        const problem = await restore(hostInterface);
        if (problem !== undefined) problems.push(problem);
      }
      if (problems.length > 0) throw new Error(abridged(problems, problemsShownMax, "; "));
    },
  });
  return { name: "containers' ports", begin: () => controller.start() };
}
