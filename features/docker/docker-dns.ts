/**
 * Redirects the DNS queries of Docker's containers to this host's DNS server, if they may be about the mesh: names
 * without a dot, and names of the mesh's domain. Other queries never depend on the router
 * (features/dns/README.md#how-queries-reach-the-server). The redirection serves containers that resolvers.ts cannot
 * serve from their first query: those of `weave attach`, and all containers before Docker 28.
 *
 * Docker's resolver answers its own names, and forwards the rest by UDP to the host's name servers. It does that from
 * the container's network namespace, through one of Docker's bridges; or from the host's, as the process dockerd.
 */

import { existsSync, readFileSync, statSync } from "node:fs";
import { formatIpv4, parseIpv4 } from "../../base/address.ts";
import type { Attachment } from "../../host/containers/attachment.ts";
import { linkLocalAddress, overlayBridge } from "../../host/devices/bridge.ts";
import { uncountedPort } from "../../host/filter/dns-ports.ts";
import { chainsFrom, type Kernel, sectionOf, stageChains, type TableSpec } from "../../host/kernel/state.ts";
import { linkSummaries } from "../../host/kernel/watch.ts";
import {
  assign,
  fromCgroup,
  goto,
  match,
  type Rule,
  type Statement,
  translateTo,
  transportHas,
} from "../../host/nftables/rules.ts";
import { resolvConf, serversIn } from "../../host/system/resolv-conf.ts";
import { resolvedConf } from "../../host/system/resolved.ts";

export interface DockerDns {
  readonly domain: string;
  readonly bridges: readonly string[];
  /** The host's IPv4 DNS servers, without loopback addresses. If there are none, Docker uses public servers. */
  readonly servers: readonly string[];
  /**
   * The IPv4 addresses of this host's containers that have routes via the host (`weave.route`). Their queries may
   * arrive by the mesh's bridge.
   */
  readonly routedClients: readonly string[];
  /** The id of dockerd's cgroup. Undefined if dockerd has no cgroup of its own. */
  readonly cgroup: number | undefined;
}

const table = sectionOf("inet", "docker_dns");
/**
 * The conntrack zone for redirected queries. NAT rules see only a connection's first packet, and a query may reuse the
 * source port of a recent query for another name. A separate zone keeps redirected queries from being tracked as part
 * of that earlier connection.
 */
const zone = 6783;
/** The offset of the name in a DNS query, in bytes: after the UDP header and the DNS header (RFC 1035, 4.1). */
const nameAt = 8 + 12;
const labelLengths = Array.from({ length: 63 }, (_, at) => at + 1);
/**
 * The cgroup levels at which the rules look for dockerd's cgroup id. In a cgroup namespace, kernels count levels from
 * different roots. An id is unique, so trying every level is safe.
 */
const cgroupLevels = [1, 2, 3, 4, 5, 6, 7, 8];

/**
 * Collects the inputs for the redirection rules, which takes reading a few small files. `pid` is dockerd's process id.
 */
export async function readDockerDns(
  domain: string,
  pid: number | undefined,
  rows: readonly Attachment[],
): Promise<DockerDns> {
  const names = Array.from((await linkSummaries()).values(), ({ name }) => name);
  const created = names.filter((name) => /^br-[0-9a-f]{12}$/.test(name)).toSorted();
  const servers = [resolvConf, resolvedConf]
    .flatMap(serversIn)
    .filter((server) => parseIpv4(server) !== undefined && !server.startsWith("127."));
  const bridges = ["docker0", "docker_gwbridge", ...created];
  const routedClients = rows
    .filter(({ routes }) => routes !== undefined)
    .flatMap(({ addresses }) => addresses.map(({ address }) => formatIpv4(address)));
  return {
    domain,
    bridges,
    servers: [...new Set(servers)],
    routedClients,
    cgroup: pid === undefined ? undefined : ownCgroupOf(pid),
  };
}

/**
 * Returns the id of the process's cgroup. Undefined if that cgroup also contains the router, because rules for it would
 * match the queries of the router and of other programs.
 */
function ownCgroupOf(pid: number): number | undefined {
  const pathOf = (process: number | "self") =>
    /^0::(.*?)\/?$/m.exec(readFileSync(`/proc/${process}/cgroup`, "utf8"))?.[1];
  const path = pathOf(pid);
  if (path === undefined || `${pathOf("self")}/`.startsWith(`${path}/`)) return undefined;
  const root = existsSync("/sys/fs/cgroup/cgroup.controllers") ? "/sys/fs/cgroup" : "/sys/fs/cgroup/unified";
  return statSync(root + path, { throwIfNoEntry: false })?.ino;
}

/**
 * Writes the redirection rules. Pass `hasZones` as false on a kernel without CONFIG_NF_CONNTRACK_ZONES.
 * @throws HOST_NFTABLES_REFUSED
 */
export function redirectDockerDns(kernel: Kernel, dns: DockerDns, hasZones = true): Promise<void> {
  return kernel.set("Docker's DNS", { tables: [dockerDnsRules(dns, hasZones)] });
}

export function dockerDnsRules(
  { domain, bridges, servers, routedClients, cgroup }: DockerDns,
  hasZones: boolean,
): TableSpec {
  const isDns = [match("th dport", "==", 53), match("meta l4proto", "==", "udp"), match("meta nfproto", "==", "ipv4")];
  // Redirect only queries to the host's DNS servers, so that a container with `--dns` keeps its own server.
  const toHostsServers = servers.length === 0 ? [] : [match("ip daddr", "==", servers)];
  const origins: Rule[] = [[match("iifname", "==", bridges)]];
  // On the mesh's bridge, match only the containers in `routedClients`. The bridge also carries queries between
  // containers and from other hosts, which must not reach the host's name servers.
  if (servers.length > 0 && routedClients.length > 0)
    origins.push([match("iifname", "==", overlayBridge), match("ip saddr", "==", routedClients)]);
  const ofContainers = (next: string) => origins.map((origin) => [...isDns, ...origin, ...toHostsServers, goto(next)]);
  const ofDockerd = (next: string) =>
    cgroup === undefined ? [] : cgroupLevels.map((level) => [...isDns, fromCgroup(cgroup, level), goto(next)]);
  const zoning = [
    ...chainsFrom({ zoned: nameRules(domain, assign("ct original zone", zone)) }),
    ...stageChains({ tracking_zone: ofContainers("zoned"), output_zone: ofDockerd("zoned") }),
  ];
  const chains = [
    ...(hasZones ? zoning : []),
    ...chainsFrom({ redirected: nameRules(domain, translateTo(linkLocalAddress, uncountedPort)) }),
    ...stageChains({ dnat_dns: ofContainers("redirected"), output_dnat_dns: ofDockerd("redirected") }),
  ];
  return { ...table, chains };
}

/**
 * Returns rules that apply `action` to queries for a single label, or for one label below the domain. nftables reads
 * bytes only at fixed offsets, so there are rules for each length of the first label.
 */
function nameRules(domain: string, action: Statement): readonly Rule[] {
  const suffix = [...domain.split(".").flatMap((label) => [label.length, ...Buffer.from(label)]), 0];
  return labelLengths.flatMap((length) => [
    [transportHas(nameAt, [length]), transportHas(nameAt + 1 + length, [0]), action],
    [transportHas(nameAt + 1 + length, suffix), action],
  ]);
}

export function removeDockerDns(kernel: Kernel): Promise<void> {
  return kernel.set("Docker's DNS", { tables: [{ ...table, chains: [] }] });
}
