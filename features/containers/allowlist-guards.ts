/**
 * The rules inside a container with an allowlist, for the two paths that pass none of weave's ports (decision 0175). They belong to
 * no process, so they outlive the router, and a flush on the host does not reach them. Removing them needs CAP_NET_ADMIN.
 */
import { sandboxOf } from "../../host/attachment.ts";
import { linkLocalAddress } from "../../host/bridge.ts";
import { dnsPort, dockersResolver } from "../../host/dns-ports.ts";
import { chainsFrom, type KernelState, type TableSpec } from "../../host/kernel/state.ts";
import { accept, drop, masquerade, match, translateTo } from "../../host/nftables/rules.ts";
import { allowlistOf } from "./allowlist.ts";
import type { ContainerKernel } from "./container-kernel.ts";
import type { NamespaceOwner } from "./namespaces.ts";

const loopback = "127.0.0.0/8";
const isFromOutside = match("iifname", "!=", "lo");

/**
 * Docker's resolver forwards any name, and from the host's namespace. Its socket gets no packet at all, because a process with CAP_NET_RAW
 * could forge every mark and source that a rule might exempt. Queries for it go to the host's DNS server instead.
 */
export const resolverTable: TableSpec = {
  family: "ip",
  name: "weave_resolver",
  chains: chainsFrom(
    {
      shut: [[match("ip daddr", "==", dockersResolver), drop("egress_label")]],
      redirected: [
        [
          match("ip daddr", "==", dockersResolver),
          match("meta l4proto", "==", ["tcp", "udp"]),
          match("th dport", "==", dnsPort),
          translateTo(linkLocalAddress, dnsPort),
        ],
      ],
      masqueraded: [[match("ip daddr", "==", linkLocalAddress), match("ip saddr", "==", loopback), masquerade()]],
      // The redirection needs `route_localnet`, with which the kernel would accept these (CVE-2020-8558).
      martians: (["ip saddr", "ip daddr"] as const).map((field) => [
        isFromOutside,
        match(field, "==", loopback),
        drop("local_only"),
      ]),
    },
    {
      shut: { type: "filter", hook: "input", priority: 0 },
      // Before Docker's own NAT.
      redirected: { type: "nat", hook: "output", priority: -101 },
      masqueraded: { type: "nat", hook: "postrouting", priority: 99 },
      martians: { type: "filter", hook: "prerouting", priority: -300 },
    },
  ),
};

export const shutResolver: KernelState = {
  tables: [resolverTable],
  sysctls: { "net/ipv4/conf/all/route_localnet": "1" },
};

/** The loopback interface has this index in every namespace. */
const loopbackIndex = 1;

/** Lets packets leave only by the interfaces with these indexes. A runtime gives the name of a removed interface to the next one, but not its index. */
export function interfaceTable(indexes: readonly number[]): TableSpec {
  // Docker fails to connect a network if it cannot announce the new address. Only a raw socket can send such a message.
  const announcing = [match("icmpv6 type", "==", "nd-neighbor-advert"), accept];
  const rules = [announcing, [match("meta oif", "!=", [loopbackIndex, ...indexes]), drop("egress_label")]];
  const chains = chainsFrom({ leaving: rules }, { leaving: { type: "filter", hook: "postrouting", priority: 0 } });
  return { family: "inet", name: "weave_interfaces", chains };
}

interface Plan {
  readonly hasResolver: boolean;
  /** The host's ends of the interfaces that weave's rules guard. Undefined: Docker is still connecting the container for its start. */
  readonly ports: readonly string[] | undefined;
  /** The kernel may give an interface another index when it arrives. */
  readonly arrived: number;
}

/** Keeps the rules after the start. The plugins of Docker and podman write them before it, and fail the start if the kernel refuses. */
export function allowlistGuards(kernel: Pick<ContainerKernel, "peerIndexesOf">): NamespaceOwner<Plan> {
  return {
    name: "the rules of the label weave.egress",
    isRequiredBy: (row) => allowlistOf(row) !== undefined,
    plan(rows) {
      if (!rows.some(allowlistOf)) return undefined;
      const arrived = rows.filter(({ inside }) => inside).length;
      const ports = rows.flatMap(({ hostInterface, egressInterface }) => [
        hostInterface,
        ...(egressInterface ? [egressInterface.port] : []),
      ]);
      return { hasResolver: rows.some(sandboxOf), ports: arrived > 0 ? ports : undefined, arrived };
    },
    // A container's labels never change, so there is nothing to remove without a plan.
    async states(plan) {
      if (plan === undefined) return [];
      const { tables = [], ...settings } = plan.hasResolver ? shutResolver : {};
      const interfaces = plan.ports === undefined ? [] : [interfaceTable(await kernel.peerIndexesOf(plan.ports))];
      return [{ ...settings, tables: [...tables, ...interfaces] }];
    },
  };
}
