/** The rules of the publishing host. features/containers/entrance-rules.ts admits what they translate. Pure. */
import { linkLocalAddress } from "../../host/bridge.ts";
import { chainsFrom, type TableSpec } from "../../host/kernel/state.ts";
import { anyBridge } from "../../host/network-devices.ts";
import { drop, keepSource, masquerade, match, type Rule, translateTo } from "../../host/nftables/rules.ts";
import type { Ports, Publication } from "./ports.ts";

export const tableName = "weave_publish";
/** Before Docker's chains, and before `weave expose` masquerades what enters the mesh. */
const hooks = {
  arriving: { type: "nat", hook: "prerouting", priority: -102 },
  leaving: { type: "nat", hook: "postrouting", priority: 98 },
} as const;

export function hasPorts(field: "th sport" | "th dport" | "ct original proto-dst", ports: Ports): Rule {
  return [match("meta l4proto", "==", ports.protocol), match(field, "==", { from: ports.first, to: ports.last })];
}

/** `excluded`: the networks that containers do not answer through this host. */
export function forwardingTable(all: readonly Publication[], excluded: readonly string[]): TableSpec {
  const arriving = all.map(({ hostPorts, ports, target, ...one }) => [
    ...hasPorts("th dport", hostPorts),
    match("iifname", "!=", anyBridge),
    match("ip daddr", "!=", linkLocalAddress),
    match("fib daddr type", "==", "local"),
    ...(one.masquerade ? [] : excluded.map((network) => match("ip saddr", "!=", network))),
    // Otherwise the kernel would track a flow to the host itself, which a later container never gets.
    target === undefined ? drop("no_gateway") : translateTo(target, ports.last > ports.first ? undefined : ports.first),
  ]);
  const leaving = all.flatMap(({ hostPorts, target, ...one }) => {
    const isTranslated = [match("ct status", "==", "dnat"), ...hasPorts("ct original proto-dst", hostPorts)];
    return target
      ? [[match("ip daddr", "==", target), ...isTranslated, one.masquerade ? masquerade() : keepSource]]
      : [];
  });
  return { family: "ip", name: tableName, chains: all.length > 0 ? chainsFrom({ arriving, leaving }, hooks) : [] };
}
