/**
 * The parts of Linux that weave uses and that a kernel may lack, and what is lost without each. `missing-options.ts`
 * asks the kernel for them. No version is ever compared, because distributions backport features.
 */

export interface KernelOption {
  /** The option's name in the kernel's configuration, or a description if the feature has no option of its own. */
  readonly name: string;
  readonly module?: string;
  /** The first Linux release that has the feature. */
  readonly since?: string;
  /** The router does not start without this option. */
  readonly isRequired?: true;
  /** What does not work without the option. The text completes the message "the kernel lacks X, so ...". */
  readonly loss: string;
}

const noFastPath = "the fast path is unavailable";
const unprotected = "weave cannot protect the host and its containers";
const noOffload = "containers send without offload, which is slower";

const table = {
  tun: { name: "CONFIG_TUN", module: "tun", isRequired: true, loss: "packets cannot reach other hosts" },
  veth: { name: "CONFIG_VETH", module: "veth", isRequired: true, loss: "containers cannot get an interface" },
  bridge: { name: "CONFIG_BRIDGE", module: "bridge", isRequired: true, loss: "containers cannot be connected" },
  seccomp: { name: "CONFIG_SECCOMP_FILTER", isRequired: true, loss: "the datapath process cannot be sandboxed" },
  routingRules: { name: "CONFIG_IP_MULTIPLE_TABLES", isRequired: true, loss: "weave cannot add its routes" },
  inetTables: { name: "CONFIG_NF_TABLES_INET", module: "nf_tables", isRequired: true, loss: unprotected },
  bridgeTables: { name: "CONFIG_NF_TABLES_BRIDGE", isRequired: true, loss: "containers could spoof addresses" },
  ranges: { name: "nftables sets with concatenated ranges", since: "5.6", isRequired: true, loss: unprotected },
  counter: { name: "CONFIG_NFT_COUNTER", module: "nft_counter", isRequired: true, loss: unprotected },
  objref: { name: "CONFIG_NFT_OBJREF", module: "nft_objref", isRequired: true, loss: unprotected },
  ct: { name: "CONFIG_NFT_CT", module: "nft_ct", isRequired: true, loss: unprotected },
  fib: { name: "CONFIG_NFT_FIB_INET", module: "nft_fib_inet", isRequired: true, loss: unprotected },
  reject: { name: "CONFIG_NFT_REJECT_INET", module: "nft_reject_inet", isRequired: true, loss: unprotected },
  limit: { name: "CONFIG_NFT_LIMIT", module: "nft_limit", isRequired: true, loss: "a container could flood the mesh" },
  nat: { name: "CONFIG_NFT_NAT", module: "nft_nat", isRequired: true, loss: "containers cannot reach the DNS server" },

  bridgeFilter: { name: "CONFIG_BRIDGE_NETFILTER", module: "br_netfilter", loss: "policies and Services do not work" },
  ctNetlink: {
    name: "CONFIG_NF_CT_NETLINK",
    module: "nf_conntrack_netlink",
    loss: "policies and allowlists cannot close established connections",
  },
  labels: { name: "CONFIG_NF_CONNTRACK_LABELS", loss: "allowlists and policies from weave apply do not work" },
  zones: {
    name: "CONFIG_NF_CONNTRACK_ZONES",
    loss: "a container that floods the DNS server can cause other containers' queries to be dropped",
  },
  masq: { name: "CONFIG_NFT_MASQ", module: "nft_masq", loss: "this host cannot offer routes or act as a gateway" },
  numgen: {
    name: "CONFIG_NFT_NUMGEN",
    module: "nft_numgen",
    loss: "service addresses cannot load-balance connections",
  },
  ownedTables: {
    name: "nftables tables with an owner",
    since: "5.12",
    loss: "Docker containers on separate networks need --dns 169.254.67.83",
  },
  socket: {
    name: "CONFIG_NFT_SOCKET with cgroup support",
    module: "nft_socket",
    since: "5.13",
    loss: "some Docker containers need --dns 169.254.67.83",
  },
  netdevTables: { name: "CONFIG_NF_TABLES_NETDEV", loss: `${noFastPath}, and LAN ports do not work` },
  egress: { name: "CONFIG_NETFILTER_EGRESS", since: "5.16", loss: `${noFastPath}, and LAN ports do not work` },
  reversePath: { name: "reverse path checks in the nftables input hook", since: "5.19", loss: noFastPath },
  fwd: { name: "CONFIG_NFT_FWD_NETDEV", module: "nft_fwd_netdev", loss: noFastPath },
  vxlan: { name: "CONFIG_VXLAN", module: "vxlan", loss: noFastPath },
  ipip: { name: "CONFIG_NET_IPIP", module: "ipip", loss: "a routed mesh cannot use IPIP between segments" },
  btf: { name: "CONFIG_DEBUG_INFO_BTF", loss: `the checksum guard cannot run, and ${noOffload}` },
  ingressPrograms: {
    name: "CONFIG_NET_CLS_BPF or CONFIG_NET_SCH_INGRESS",
    loss: `ports stay open if another program deletes the rules, weave doctor cannot check the firewall, and ${noOffload}`,
  },
} as const satisfies Record<string, KernelOption>;

/** Identifies a kernel option. If the option provides an nftables expression, the id is that expression's name. */
export type OptionId = keyof typeof table;
export const kernelOptions: Readonly<Record<OptionId, KernelOption>> = table;
export const allOptions = Object.keys(table) as readonly OptionId[];

/** @example "CONFIG_NFT_CT (module nft_ct)" */
export function optionText({ name, module, since }: KernelOption): string {
  const details = [module && `module ${module}`, since && `Linux ${since}`].filter(Boolean);
  return details.length === 0 ? name : `${name} (${details.join(", ")})`;
}

/** @example "the kernel lacks CONFIG_VXLAN (module vxlan), so there is no fast path" */
export function lackText(option: KernelOption): string {
  return `the kernel is missing ${optionText(option)}, so ${option.loss}`;
}

export const kernelRemedy =
  "install all modules for this kernel, reboot if the kernel was upgraded, or use a different kernel (docs/guides/install.md#kernels)";
