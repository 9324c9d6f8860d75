/**
 * The nftables rules inside a container that has an allowlist. They block the two paths that bypass the rules on the
 * host: Docker's embedded DNS resolver, and interfaces of other networks
 * (features/allowlists/README.md#blocking-dockers-resolver). The rules belong to no process, so they outlive the
 * router, and a flush of the host's ruleset does not affect them. Removing them needs CAP_NET_ADMIN.
 */
import { sandboxOf } from "../../host/containers/attachment.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { dnsPort, dockersResolver } from "../../host/filter/dns-ports.ts";
import { chainsFrom, type KernelState, type TableSpec } from "../../host/kernel/state.ts";
import { accept, drop, masquerade, match, translateTo } from "../../host/nftables/rules.ts";
import type { ContainerKernel } from "./container-kernel.ts";
import type { HostAllowlists } from "./host-allowlists.ts";
import type { NamespaceOwner } from "./namespaces.ts";

const loopback = "127.0.0.0/8";
const isFromOutside = match("iifname", "!=", "lo");
/**
 * The DNS servers that a Docker daemon gives the containers on its default bridge if its own resolv.conf has only
 * loopback addresses, as it does inside a Docker container.
 */
const dockersFallbackServers = ["8.8.8.8", "8.8.4.4"];
const redirectQuery = [
  match("meta l4proto", "==", ["tcp", "udp"]),
  match("th dport", "==", dnsPort),
  translateTo(linkLocalAddress, dnsPort),
];

/**
 * Blocks Docker's embedded DNS resolver, which would forward a query for any name from the host's namespace. The
 * resolver's socket gets no packet at all, because a process with CAP_NET_RAW could forge every mark and source that a
 * rule might exempt. Queries to the resolver are redirected to the host's DNS server, and so are those of
 * nested containers (features/allowlists/README.md#nested-containers).
 */
export const resolverTable: TableSpec = {
  family: "ip",
  name: "weave_resolver",
  chains: chainsFrom(
    {
      blocked: [[match("ip daddr", "==", dockersResolver), drop("egress_label")]],
      redirected: [[match("ip daddr", "==", dockersResolver), ...redirectQuery]],
      nested: [
        [match("meta iifkind", "==", "bridge"), match("ip daddr", "==", dockersFallbackServers), ...redirectQuery],
      ],
      masqueraded: [[match("ip daddr", "==", linkLocalAddress), match("ip saddr", "==", loopback), masquerade()]],
    },
    {
      blocked: { type: "filter", hook: "input", priority: 0 },
      // This priority runs before Docker's own NAT rules.
      redirected: { type: "nat", hook: "output", priority: -101 },
      nested: { type: "nat", hook: "prerouting", priority: -101 },
      masqueraded: { type: "nat", hook: "postrouting", priority: 99 },
    },
  ),
};

/**
 * The redirection needs `route_localnet`. With that setting the kernel would accept packets with loopback addresses from
 * other interfaces (CVE-2020-8558), so this table drops them. Both stay when a container ceases to be restricted.
 */
export const martiansTable: TableSpec = {
  family: "ip",
  name: "weave_martians",
  chains: chainsFrom(
    {
      martians: (["ip saddr", "ip daddr"] as const).map((field) => [
        isFromOutside,
        match(field, "==", loopback),
        drop("local_only"),
      ]),
    },
    { martians: { type: "filter", hook: "prerouting", priority: -300 } },
  ),
};

/** The rules and the sysctl that block Docker's embedded DNS resolver inside a container. */
export const resolverBlock: KernelState = {
  tables: [resolverTable, martiansTable],
  sysctls: { "net/ipv4/conf/all/route_localnet": "1" },
};

/** The loopback interface has this index in every namespace. */
const loopbackIndex = 1;

/**
 * Lets packets leave only by the interfaces with these indexes, and by the container's own bridges. The rules match
 * indexes because a runtime reuses the name of a removed interface, but not its index.
 */
export function interfaceTable(indexes: readonly number[]): TableSpec {
  // Neighbour advertisements may leave by any interface, because Docker fails to connect a network if it cannot
  // announce the new address. A program needs a raw socket to send them.
  const announcing = [match("icmpv6 type", "==", "nd-neighbor-advert"), accept];
  // A bridge leads to nested containers. No runtime connects a network by one, because a bridge cannot move between
  // namespaces.
  const nested = [match("meta oifkind", "==", "bridge"), accept];
  const rules = [announcing, nested, [match("meta oif", "!=", [loopbackIndex, ...indexes]), drop("egress_label")]];
  const chains = chainsFrom({ leaving: rules }, { leaving: { type: "filter", hook: "postrouting", priority: 0 } });
  return { family: "inet", name: "weave_interfaces", chains };
}

interface Plan {
  readonly hasResolver: boolean;
  /**
   * The host's ends of the veth pairs that weave's rules guard. Undefined while Docker is still connecting the networks
   * of a starting container.
   */
  readonly ports: readonly string[] | undefined;
  /**
   * The number of interfaces that have moved into the container. The rules are rewritten when it changes, because the
   * kernel may give an interface a new index in the move.
   */
  readonly arrived: number;
}

/**
 * Maintains the allowlist's rules inside running containers. The plugins of Docker and podman first write them before
 * the container starts, and fail the start if the kernel refuses them.
 */
export function allowlistGuards(
  kernel: Pick<ContainerKernel, "peerIndexesOf">,
  lists: Pick<HostAllowlists, "restricts" | "isRestricted">,
): NamespaceOwner<Plan> {
  return {
    name: "the egress allowlist rules",
    isRequiredBy: (row) => lists.isRestricted(row),
    plan(rows) {
      if (!lists.restricts(rows)) return undefined;
      const arrived = rows.filter(({ inside }) => inside).length;
      const ports = rows.flatMap(({ hostInterface, egressInterface }) => [
        hostInterface,
        ...(egressInterface ? [egressInterface.port] : []),
      ]);
      return { hasResolver: rows.some(sandboxOf), ports: arrived > 0 ? ports : undefined, arrived };
    },
    async states(plan) {
      // The container may have been restricted until now, by the list of a network.
      if (plan === undefined)
        return [{ tables: [resolverTable, interfaceTable([])].map((table) => ({ ...table, chains: [] })) }];
      const { tables = [], ...settings } = plan.hasResolver ? resolverBlock : {};
      const interfaces = plan.ports === undefined ? [] : [interfaceTable(await kernel.peerIndexesOf(plan.ports))];
      return [{ ...settings, tables: [...tables, ...interfaces] }];
    },
  };
}
