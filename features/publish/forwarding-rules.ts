/** The rules of the publishing host. features/containers/ingress-rules.ts admits what they translate. Pure. */
import { linkLocalAddress } from "../../host/bridge.ts";
import { sectionOf, stageChains, type TableSpec } from "../../host/kernel/state.ts";
import { anyBridge } from "../../host/network-devices.ts";
import {
  drop,
  hairpin,
  keepSource,
  masquerade,
  match,
  type Rule,
  refusePort,
  translateTo,
} from "../../host/nftables/rules.ts";
import type { Ports, Publication } from "./ports.ts";

export const publishTable = sectionOf("inet", "publish");
/** The bridges of Docker and podman, with `docker_gwbridge`, by which the mesh's containers leave. */
const containerBridges = ["docker*", "br-*", "podman*"];

export function hasPorts(field: "th sport" | "th dport" | "ct original proto-dst", ports: Ports): Rule {
  return [match("meta l4proto", "==", ports.protocol), match(field, "==", { from: ports.first, to: ports.last })];
}

function rulesOf({ hostPorts, ports, target, ...one }: Publication, excluded: readonly string[]) {
  const isPublic = (field: "ip saddr" | "ip daddr" | "ct original ip daddr") =>
    excluded.map((network) => match(field, "!=", network));
  const toPorts = [
    ...hasPorts("th dport", hostPorts),
    match("ip daddr", "!=", linkLocalAddress),
    match("ip daddr", "!=", "127.0.0.0/8"),
    match("fib daddr type", "==", "local"),
  ];
  const ofClient = [...toPorts, ...(one.masquerade ? [] : isPublic("ip saddr"))];
  const fromOutside = [...ofClient, match("iifname", "!=", anyBridge)];
  // The kernel answers the host's own programs, and a server may listen at a loopback address.
  const isLeftOver = [...toPorts, match("ct state", "==", "new"), match("iifname", "!=", "lo")];
  const refused = [
    [...isLeftOver, match("ct status", "!=", "dnat"), refusePort(target ? "private_client" : "no_gateway")],
  ];
  // Without the drop the kernel would track a flow to the host itself, which a later container never gets.
  if (target === undefined) return { arriving: [[...fromOutside, drop("no_gateway")]], sent: [], leaving: [], refused };

  const translate = translateTo(target, ports.last > ports.first ? undefined : ports.first);
  // They get the public address that they called, as from a NAT. A bridge that has this address is the host's uplink.
  const ofContainers = containerBridges.map((bridge) => [
    ...toPorts,
    match("iifname", "==", bridge),
    match("fib daddr . iif type", "!=", "local"),
    ...isPublic("ip daddr"),
  ]);
  const isTranslated = [
    match("ip daddr", "==", target),
    match("ct status", "==", "dnat"),
    ...hasPorts("ct original proto-dst", hostPorts),
  ];
  const sources = one.masquerade
    ? [[masquerade()]]
    : [
        [...isPublic("ip saddr"), keepSource],
        [...isPublic("ct original ip daddr"), hairpin],
      ];
  return {
    arriving: [fromOutside, ...ofContainers].map((client) => [...client, translate]),
    sent: [[...ofClient, translate]],
    leaving: sources.map((source) => [...isTranslated, ...source]),
    refused,
  };
}

/** `excluded`: the networks that containers do not answer through this host. */
export function forwardingTable(all: readonly Publication[], excluded: readonly string[]): TableSpec {
  const parts = all.map((one) => rulesOf(one, excluded));
  const rulesFor = (part: keyof (typeof parts)[number]) =>
    parts.flatMap((one) => one[part].map((rule) => [match("meta nfproto", "==", "ipv4"), ...rule]));
  const chains = stageChains({
    dnat_ports: rulesFor("arriving"),
    output_dnat_ports: rulesFor("sent"),
    snat_ports: rulesFor("leaving"),
    input_reject: rulesFor("refused"),
  });
  return { ...publishTable, chains };
}
