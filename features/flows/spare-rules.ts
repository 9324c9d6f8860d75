/**
 * The rules of the spare sets, which keep a connection from being lost when a port scan or a crowd of visitors has filled the main
 * sets (decision 0177). Each client may add elements only at a limited rate, and they expire whether packets follow or not, so
 * one client gets less than a quarter of a set. Clients with public addresses are visitors, who share a rate for each port.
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
import { filledByPackets, keysOf, spareKinds, type Version, versions } from "./flow-sets.ts";

/** An answered connection takes two elements, one in each set. */
const clientRate = limitPerSecond({ packets: 4, burst: 256 });
/** One visitor is enough to record that a port has visitors. */
const isOverVisitorRate = limitPerSecond({ packets: 1, burst: 4, isOver: true });

/** The clients that exceeded their rate. */
export const excessSets = versions.map((version) => filledByPackets(`excess${version}`, `ipv${version}_addr`));

export const quotaSets: readonly NamedSet[] = [
  ...excessSets,
  ...versions.flatMap((version) => [
    filledByPackets(`clients${version}`, `ipv${version}_addr`),
    ...spareKinds.map((kind) =>
      filledByPackets(`visitors_${kind}${version}`, [`ipv${version}_addr`, "inet_proto", "inet_service"]),
    ),
  ]),
];

/** `range`: the mesh's IPv4 range, which may be a public one. `isAll`: all packets are counted now. */
export function spareChains(version: Version, range: string, isAll: boolean): readonly ChainSpec[] {
  const name = (what: string) => `${what}${version}`;
  const inside = privatePrefixes.filter((prefix) => familyOf(prefix) === `IPv${version}`);
  // Between the samples no packet is missed, because the samples stand for it.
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
      // The look-up counts the packet in its element.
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
