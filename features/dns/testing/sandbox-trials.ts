/** Trials for the rules that divert a container's queries to the DNS server in its namespace (sandbox.ts). The bench's host is the container. */

import { dockersResolver } from "../../../host/filter/dns-ports.ts";
import { discard, match, remove } from "../../../host/nftables/rules.ts";
import {
  droppedWith,
  type Layout,
  type Packet,
  type SetUp,
  setUpOf,
  trials,
} from "../../../host/testing/packet-bench.ts";
import { diversionRules } from "../sandbox.ts";

const ports = { udp: 5300, tcp: 5301 };
const [ownMark, forwarder] = [0x6783, "127.0.67.83"];
/** Packets to this port arrive only from port 53. */
const client = 4000;
const layout: Layout = {
  links: {},
  addresses: {},
  script: `nft 'table ip others { chain arriving { type filter hook input priority 0; th dport ${client} th sport != 53 drop; }; }'`,
};

/** It stands for seconds without a heartbeat. */
const silence: Packet = { from: "host", source: "127.0.0.1", target: dockersResolver, port: 1 };
const silencing = [match("th dport", "==", 1), remove("alive", "ip daddr"), discard];
const rules = diversionRules(ports);
const hook = { type: "filter", hook: "output", priority: -400 } as const;
const table = { ...rules, chains: [...rules.chains, { name: "silence", hook, rules: [silencing] }] };

const heartbeat: Packet = { ...silence, source: dockersResolver, sourcePort: ports.udp, port: 53, mark: ownMark };
const passesWith = (...changes: readonly Partial<Packet>[]) => changes.map((change) => [change, "host"] as const);

const all = (["udp", "tcp"] as const).flatMap((protocol) => {
  const query: Packet = { ...silence, protocol, port: 53 };
  const response: Packet = { ...heartbeat, protocol, target: "127.0.0.1", sourcePort: ports[protocol], port: client };
  const unlike = [{ protocol: "udplite" }, { source: "127.0.0.12" }, { sourcePort: 999 }] as const;
  return [
    ...trials(
      `a query by ${protocol}`,
      { ...query, after: [heartbeat] },
      `host port ${ports[protocol]}`,
      ...passesWith({ source: forwarder }, { target: "127.0.0.12" }, { port: 54 }, { protocol: "udplite" }),
      ...[...unlike, { mark: 0 }, { port: 54 }].map(
        (change) => [{ after: [silence, { ...heartbeat, ...change }] }, "host"] as const,
      ),
    ),
    ...trials(`a response by ${protocol}`, response, "host", ...droppedWith({ mark: 0 }, ...unlike)),
    ...trials(
      `a forged response by ${protocol}`,
      { ...response, port: 9, mark: 0 },
      "dropped",
      ...passesWith(...unlike),
    ),
  ];
});

const heartbeats = trials("a heartbeat", { ...heartbeat, after: [{ ...silence, target: "127.0.0.1" }] }, "dropped", [
  { target: "127.0.0.1" },
  "host",
]);

export const sandboxSetUps: readonly SetUp[] = [
  {
    ...setUpOf("a container's queries", layout, [table], [...all, ...heartbeats]),
    isFiltered: (rule) => rule !== silencing,
  },
];
