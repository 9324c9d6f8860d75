/**
 * The optional parts of the kernel that nftables objects need. The kernel reports a missing part only as ENOENT or EOPNOTSUPP,
 * which does not help a user.
 */
import type { Family } from "./compile.ts";
import type { Expression } from "./expressions.ts";

/** Options of the kernel's configuration, with their modules. */
const byFamily: Readonly<Partial<Record<Family, string>>> = {
  bridge: "CONFIG_NF_TABLES_BRIDGE",
  inet: "CONFIG_NF_TABLES_INET",
  netdev: "CONFIG_NF_TABLES_NETDEV",
};

const byExpression: Readonly<Partial<Record<Expression["name"], string>>> = {
  ct: "CONFIG_NFT_CT (module nft_ct)",
  fib: "CONFIG_NFT_FIB_INET (module nft_fib_inet)",
  fwd: "CONFIG_NFT_FWD_NETDEV (module nft_fwd_netdev)",
  limit: "CONFIG_NFT_LIMIT (module nft_limit)",
  log: "CONFIG_NFT_LOG (module nft_log)",
  masq: "CONFIG_NFT_MASQ (module nft_masq)",
  nat: "CONFIG_NFT_NAT (module nft_nat)",
  numgen: "CONFIG_NFT_NUMGEN (module nft_numgen)",
  reject: "CONFIG_NFT_REJECT_INET (module nft_reject_inet)",
  socket: "CONFIG_NFT_SOCKET (module nft_socket)",
};

/** For a table of this family. */
export function optionsOfTable(family: Family): readonly string[] {
  return [byFamily[family] ?? []].flat();
}

/** For a base chain. */
export function optionsOfHook({ type, hook }: { readonly type: string; readonly hook: string }): readonly string[] {
  if (type === "nat") return ["CONFIG_NFT_NAT (module nft_chain_nat)"];
  return hook === "egress" ? ["CONFIG_NETFILTER_EGRESS (Linux 5.16)"] : [];
}

/** For a rule. */
export function optionsOfRule(expressions: readonly Expression[]): readonly string[] {
  return [...new Set(expressions.flatMap(({ name }) => byExpression[name] ?? []))];
}
