/**
 * Warnings for `weave status` about published ports that policies close to all clients outside the mesh. Each warning
 * includes the policy rules that would open the ports.
 */
import { familyOf, ipFromValue, isLoopback } from "../../base/ip.ts";
import { type EndpointRow, visibleContainerId } from "../containers/endpoint-row.ts";
import { type RuntimePort, runtimePortsOf } from "../containers/runtime-ports.ts";
import { splitIntoIntervals } from "./compiler/blocks.ts";
import { policiesOn } from "./compiler/subjects.ts";
import type { Cluster } from "./objects/cluster.ts";
import { type NumberedIp, readIp } from "./objects/ip.ts";
import type { Policy } from "./objects/policy.ts";
import { portRangesOf } from "./port-ranges.ts";
import { isInPolicyRange, openingsOf, podAt, relationOf } from "./verdict.ts";
import type { HostNetworkConfig } from "./viewpoint.ts";

interface Publication extends Omit<RuntimePort, "target" | "hasNat"> {
  /** The container's address on Docker's egress interface. `gateway` is the host's address on the same bridge. */
  readonly target: NumberedIp;
  readonly gateway: NumberedIp;
}

const ipsOf = (texts: readonly string[]) => texts.flatMap((text) => readIp(text) ?? []);

function publicationsOf(
  rows: readonly EndpointRow[],
  { egressGateways, hasProxy }: HostNetworkConfig,
): readonly Publication[] {
  // Each interface of a container lists all of the container's published ports.
  const containers = new Map(rows.map((row) => [visibleContainerId(row), row]));
  return [...containers.values()]
    .flatMap(({ published = [], egressInterface }) =>
      runtimePortsOf(published, egressInterface?.addresses ?? [], hasProxy),
    )
    .flatMap((port) => {
      const target = readIp(port.target);
      const gateway = ipsOf(egressGateways).find(({ family }) => family === target?.family);
      return target && gateway ? { ...port, target, gateway } : [];
    });
}

export function closedPortWarnings(
  cluster: Cluster,
  rows: readonly EndpointRow[],
  network: HostNetworkConfig,
): readonly string[] {
  return [...Map.groupBy(publicationsOf(rows, network), ({ target }) => target.text)].flatMap(([address, all]) => {
    const pod = podAt(cluster, address);
    const policies = pod === undefined ? [] : policiesOn("ingress", pod, cluster);
    if (policies.length === 0) return [];
    const open = [...Map.groupBy(all, ({ hostAddress }) => hostAddress).values()].flatMap((same) =>
      openAmong(cluster, same, policies),
    );
    // Docker lists a published port once for each IP family. The port counts as open if it is open in either family.
    const keyOf = ({ protocol, hostPort }: Publication) => `${protocol} ${hostPort}`;
    const opened = new Set(open.map(keyOf));
    const closed = all.filter((publication) => !opened.has(keyOf(publication)));
    if (closed.length === 0) return [];
    const rules = Array.from(
      Map.groupBy(closed, (publication) => blockFor(cluster, publication)),
      ([block, those]) => {
        const ports = portRangesOf(those).map(
          ({ protocol, port, last }) =>
            `{ protocol: ${protocol}, port: ${port}${last > port ? `, endPort: ${last}` : ""} }`,
        );
        return `{ from: [{ ipBlock: ${block} }], ports: [${ports.join(", ")}] }`;
      },
    );
    const names = portRangesOf(closed.map(({ protocol, hostPort }) => ({ protocol, port: hostPort }))).map(
      ({ protocol, port, last }) => `${port}${last > port ? `-${last}` : ""}/${protocol.toLowerCase()}`,
    );
    const ids = policies.map(({ id }) => id).join(" or ");
    return `a policy blocks published port ${names.join(", ")} of ${pod?.id}. To open it, add this to the ingress rules of ${ids}: ${rules.join(", ")}`;
  });
}

/**
 * Returns the publications in `same` that some client outside the mesh can reach. All of `same` are bound to one
 * address of the host. A client address from each `ipBlock` is tried, because a port that policies open to only one
 * network is restricted on purpose, and needs no warning.
 */
function openAmong(cluster: Cluster, same: readonly Publication[], policies: readonly Policy[]) {
  const first = same[0] as Publication;
  const { target, gateway } = first;
  const blocks = policies
    .flatMap(({ ingress = [] }) => ingress)
    .flatMap((rule) => (rule.peers ?? []).flatMap((peer) => (peer.kind === "block" ? [[peer, [rule]] as const] : [])));
  const inBlocks = splitIntoIntervals(new Map(blocks), target.family).flatMap(({ family, first, last }) =>
    ipsOf([first, last].map((value) => ipFromValue(family, value))),
  );
  const only = onlyClientOf(first);
  const clients = only ? [only] : [gateway, ...inBlocks.filter((ip) => !isInPolicyRange(cluster, ip))];
  const openings = clients.flatMap((from) => openingsOf(relationOf(cluster, { from, to: target }, [])));
  return same.filter(({ protocol, port }) =>
    openings.some((opening) => opening.protocol === protocol && opening.first <= port && port <= opening.last),
  );
}

/**
 * For a port that is published on a loopback address, returns the only source address that the container sees. Returns
 * undefined for other ports.
 */
function onlyClientOf({ hostAddress, target, gateway, hasProxy }: Publication): NumberedIp | undefined {
  const bound = ipsOf([hostAddress]).find(({ text }) => isLoopback(text));
  return bound && (hasProxy || bound.family !== target.family ? gateway : bound);
}

/**
 * Returns the `ipBlock`, as YAML, that admits the clients of a published port. Ports that are not on loopback need no
 * extra block for docker-proxy, because its source address is outside the mesh's range too.
 */
function blockFor(cluster: Cluster, publication: Publication): string {
  const only = onlyClientOf(publication);
  const { family } = publication.target;
  if (only !== undefined) return `{ cidr: "${only.text}/${family === "IPv4" ? 32 : 128}" }`;
  const [all, ...local] = family === "IPv4" ? ["0.0.0.0/0"] : ["::/0", "fe80::/10"];
  const except = [...cluster.podRanges.filter((range) => familyOf(range) === family), ...local];
  return `{ cidr: "${all}", except: [${except.map((range) => `"${range}"`).join(", ")}] }`;
}
