/**
 * Trials for the rules that tell strangers from peers (flood-filter-rules.ts). A single packet does not reach a budget, so here the chains
 * with the budgets drop all that they get. flood-filter.test.ts has real floods.
 */
import { discard } from "../../../host/nftables/rules.ts";
import {
  type Layout,
  type Packet,
  type SetUp,
  setUpOf,
  trials,
  withElements,
} from "../../../host/testing/packet-bench.ts";
import { floodRules } from "../flood-filter-rules.ts";

const ports = { control: 6783, vxlan: 6784 };
const families = [
  { host: "192.168.5.1", second: "192.168.5.2", peer: "192.168.5.7", stranger: "192.168.5.9" },
  { host: "fd05::1", second: "fd05::2", peer: "fd05::7", stranger: "fd05::9" },
] as const;
/** The bench's TCP header has the same bytes where a datagram has its session's index. */
const session = 0x500203e7;
const layout: Layout = {
  links: { eth0: { machines: families.flatMap(({ peer, stranger }) => [peer, stranger]) } },
  addresses: { eth0: families.flatMap(({ host, second }) => [`${host}/24`, `${second}/24`]) },
  script: "",
};

/** `budget`: the chain that gets the packets of strangers. */
function setUpFor(budget: "detect" | "budget"): SetUp {
  const known = { sessions: new Set([session]), peers: new Set(families.map(({ peer }) => peer)) };
  const flooded = { flooded: [families[0].host], flooded6: [families[1].host] };
  const table = withElements(floodRules(ports, known, budget === "budget"), flooded);
  const standIns: Record<string, readonly (typeof discard)[][]> = { detect: [], budget: [], [budget]: [[discard]] };
  const chains = table.chains.map((chain) => ({ ...chain, rules: standIns[chain.name] ?? chain.rules }));
  const all = families.flatMap(({ host, second, peer, stranger }) => {
    const packet: Packet = { from: "eth0", source: stranger, target: host, port: ports.control };
    const common = [
      [{ port: 9 }, "host"],
      [{ protocol: "udplite" }, "host"],
      [{ target: second }, budget === "budget" ? "host" : "dropped"],
    ] as const;
    const payload = `01010000${session.toString(16)}`;
    return [
      ...trials(
        "a stranger's datagram",
        packet,
        "dropped",
        ...common,
        [{ payload }, "host"],
        [{ source: peer }, "dropped"],
      ),
      ...trials(
        "a stranger's connection",
        { ...packet, protocol: "tcp" },
        "dropped",
        ...common,
        [{ source: peer }, "host"],
        [{ from: "host" }, "host"],
        [{ port: ports.vxlan }, "host"],
      ),
      ...trials(
        "a stranger's VXLAN",
        { ...packet, port: ports.vxlan },
        "dropped",
        ...common,
        [{ source: peer }, "host"],
        [{ payload }, "dropped"],
      ),
    ];
  });
  return setUpOf(`strangers reach the chain ${budget}`, layout, [{ ...table, chains }], all);
}

export const strangerSetUps: readonly SetUp[] = [setUpFor("detect"), setUpFor("budget")];
