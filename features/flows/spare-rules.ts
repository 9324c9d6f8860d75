/**
 * The rules of the spare sets. These overflow sets record a connection when a port scan or many clients from the
 * internet have filled the main sets (features/flows/README.md#the-weeks-record). Each client may add elements only at
 * a limited rate, and elements expire even if more packets follow, so one client gets less than a quarter of a set.
 * Clients with public addresses are called visitors, and share one rate limit for each server port.
 *
 * The main sets have no such limits, because a second look-up would slow every packet down.
 */
import { familyOf, privatePrefixes } from "../../base/ip.ts";
import type { ChainSpec } from "../../host/kernel/state.ts";
import {
  accept,
  addKey,
  counter,
  counterNamed,
  goto,
  limitPerSecond,
  match,
  type NamedSet,
  type Rule,
  set,
  update,
} from "../../host/nftables/rules.ts";
import { type FlowIpVersion, flowSetsFilledByPackets, keysOf, spareKinds, versions } from "./flow-sets.ts";

/** The rate at which one client may add elements. An answered connection takes two elements, one in each spare set. */
const clientRate = limitPerSecond({ packets: 4, burst: 256 });
/**
 * The rate limit that all clients with public addresses share for one server port. It is low, because recording one of
 * these clients suffices to show that the port is used.
 */
const isOverVisitorRate = limitPerSecond({ packets: 1, burst: 4, isOver: true });

/** The sets, one for each IP version, of the clients that have exceeded their rate limit. */
export const excessSets = versions.map((version) => flowSetsFilledByPackets(`excess${version}`, `ipv${version}_addr`));

export const quotaSets: readonly NamedSet[] = [
  ...excessSets,
  ...versions.flatMap((version) => [
    flowSetsFilledByPackets(`clients${version}`, `ipv${version}_addr`),
    ...spareKinds.map((kind) =>
      flowSetsFilledByPackets(`visitors_${kind}${version}`, [`ipv${version}_addr`, "inet_proto", "inet_service"]),
    ),
  ]),
];

/**
 * Builds the chains that count packets in the spare (overflow) sets.
 * @param range the mesh's IPv4 range, which may consist of public addresses
 * @param isAll whether all packets are being counted, and not only samples
 */
export function spareChains(version: FlowIpVersion, range: string, isAll: boolean): readonly ChainSpec[] {
  const name = (what: string) => `${what}${version}`;
  const inside = privatePrefixes.filter((prefix) => familyOf(prefix) === `IPv${version}`);
  // While only samples are counted, a packet that is left out is not reported as missed. The sampled counts are scaled
  // up, and so account for it.
  const missed = isAll ? [counterNamed("missed")] : [];
  const lost = counterNamed("lost");
  return spareKinds.flatMap((kind) => {
    const key = keysOf(version)[kind];
    const [client, ...service] = key;
    const visitors = name(`visitors_${kind}`);
    const isVisitor = [...inside, version === 4 ? range : "fe80::/10"].map((prefix) => match(client, "!=", prefix));
    const adding = goto(name(`add_${kind}`));
    const resets: readonly Rule[] = kind === "replied" ? [[match("tcp flags", "==", "rst"), accept]] : [];
    const rules: readonly Rule[] = [
      ...resets,
      [counterNamed("spared")],
      // If the flow has an element already, this look-up also increments the element's counter.
      [match(key, "==", set(name(kind))), accept],
      [...isVisitor, update(visitors, service, isOverVisitorRate), ...missed, accept],
      [...isVisitor, adding],
      [update(name("clients"), client, clientRate), adding],
      [...missed, update(name("excess"), client), accept],
      [lost],
    ];
    return [
      { name: name(kind), rules },
      {
        name: name(`add_${kind}`),
        rules: [
          [addKey(name(kind), key, counter), accept],
          [...missed, lost],
        ],
      },
    ];
  });
}
