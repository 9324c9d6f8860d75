/** For `weave status`: the published ports that policies close to all clients outside the mesh, with rules that open them. */
import { familyOf, ipFromValue, isLoopback } from "../../base/ip.ts";
import { intervalsOf } from "./compiler/blocks.ts";
import { policiesOn } from "./compiler/subjects.ts";
import type { Cluster } from "./objects/cluster.ts";
import type { NumberedIp } from "./objects/ip.ts";
import type { Policy } from "./objects/policy.ts";
import { portRangesOf } from "./port-ranges.ts";
import { type HostView, ipsOf, type Publication } from "./published-ports.ts";
import { isInRange, openingsOf, podAt, relationOf } from "./verdict.ts";

export function closedPortWarnings(cluster: Cluster, host: HostView): readonly string[] {
  return [...Map.groupBy(host.publications, ({ target }) => target.text)].flatMap(([address, all]) => {
    const pod = podAt(cluster, address);
    const policies = pod === undefined ? [] : policiesOn("ingress", pod, cluster);
    if (policies.length === 0) return [];
    const open = [...Map.groupBy(all, ({ hostAddress }) => hostAddress).values()].flatMap((same) =>
      openAmong(cluster, same, policies, host),
    );
    // Docker lists a port once for each family.
    const keyOf = ({ protocol, hostPort }: Publication) => `${protocol} ${hostPort}`;
    const opened = new Set(open.map(keyOf));
    const closed = all.filter((one) => !opened.has(keyOf(one)));
    if (closed.length === 0) return [];
    const rules = Array.from(
      Map.groupBy(closed, (one) => blockFor(cluster, one, host)),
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
    return `a policy closes the published port ${names.join(", ")} of ${pod?.id}. To open it, add to the ingress of ${ids}: ${rules.join(", ")}`;
  });
}

/** `same`: at one address of the host. A port that admits one network is open on purpose, so this tries each block in the rules. */
function openAmong(cluster: Cluster, same: readonly Publication[], policies: readonly Policy[], host: HostView) {
  const first = same[0] as Publication;
  const { target, gateway } = first;
  const blocks = policies
    .flatMap(({ ingress = [] }) => ingress)
    .flatMap((rule) => (rule.peers ?? []).flatMap((peer) => (peer.kind === "block" ? [[peer, [rule]] as const] : [])));
  const inBlocks = intervalsOf(new Map(blocks), target.family).flatMap(({ family, first, last }) =>
    ipsOf([first, last].map((value) => ipFromValue(family, value))),
  );
  const only = onlyClientOf(first, host);
  const clients = only ? [only] : [gateway, ...inBlocks.filter((ip) => !isInRange(cluster, ip))];
  const openings = clients.flatMap((from) => openingsOf(relationOf(cluster, { from, to: target }, [])));
  return same.filter(({ protocol, port }) =>
    openings.some((one) => one.protocol === protocol && one.first <= port && port <= one.last),
  );
}

/** The only client that the container of a port on loopback sees. */
function onlyClientOf({ hostAddress, target, gateway }: Publication, { hasProxy }: HostView): NumberedIp | undefined {
  const bound = ipsOf([hostAddress]).find(({ text }) => isLoopback(text));
  return bound && (hasProxy || bound.family !== target.family ? gateway : bound);
}

/** As YAML. Other ports need no block for the proxy, because its address is outside the mesh's range too. */
function blockFor(cluster: Cluster, publication: Publication, host: HostView): string {
  const [only, { family }] = [onlyClientOf(publication, host), publication.target];
  if (only !== undefined) return `{ cidr: "${only.text}/${family === "IPv4" ? 32 : 128}" }`;
  const [all, ...local] = family === "IPv4" ? ["0.0.0.0/0"] : ["::/0", "fe80::/10"];
  const except = [...cluster.podRanges.filter((range) => familyOf(range) === family), ...local];
  return `{ cidr: "${all}", except: [${except.map((range) => `"${range}"`).join(", ")}] }`;
}
