/**
 * The NAT routers between a host and the switch, each a namespace of its own: `eth0` towards the switch, `lan` towards
 * the host. All hosts behind NATs have the same private address, as homes do; a second router uses the address space of
 * a provider (RFC 6598).
 *
 *     switch === eth0 [router] lan === eth0 [host]          192.168.1.1 - 192.168.1.2
 *     switch === eth0 [outer] lan === eth0 [inner] lan === eth0 [host]    100.64.0.1 - 100.64.0.2, 192.168.1.1 - 192.168.1.2
 *
 * Linux's masquerading keeps ports and admits only endpoints that the host sent to: that is `port-restricted`. The more
 * open kinds record outgoing packets in a set, and forward matching inbound packets to the host. Other packets are
 * dropped silently, before they create a conntrack entry: an entry for a peer's early packet would take the port from
 * the host's own packet to that peer, and hole punching would fail. Only `no-firewall` accepts them, as some home routers do.
 */
import { randomInt } from "node:crypto";
import { netnsOfName } from "../../host/netns.ts";
import { commit } from "../../host/nftables/kernel.ts";
import {
  accept,
  assign,
  discard,
  masquerade,
  match,
  type Rule,
  set,
  translateTo,
  update,
} from "../../host/nftables/rules.ts";
import { type Hook, Transaction } from "../../host/nftables/transaction.ts";
import { writeSysctls } from "../../host/sysctl.ts";
import { ipBatch } from "./ip-batch.ts";
import type { NatKind } from "./nat.ts";
import type { Lab, LabHost } from "./state.ts";
import { underlayInterface, underlayMtu } from "./underlay.ts";

/** RFC 4787 asks for two minutes at least. */
export const natTimeoutSecondsDefault = 120;

/** Connects the routers to the host and starts translating. The namespaces must exist. */
export async function connectNat(lab: Lab, host: LabHost): Promise<void> {
  const chain = [...host.routers, host.netns].map(netnsOfName);
  for (const [index, outer] of chain.slice(0, -1).entries()) {
    const inner = chain[index + 1] as string;
    const subnet = index === host.routers.length - 1 ? "192.168.1" : "100.64.0";
    await ipBatch(
      [
        "link set dev lo up",
        `link add name lan mtu ${underlayMtu} type veth peer name ${underlayInterface} mtu ${underlayMtu} netns ${inner}`,
        "link set dev lan addrgenmode none",
        `address add ${subnet}.1/24 dev lan`,
        "link set dev lan up",
      ],
      outer,
    );
    await ipBatch(
      [
        "link set dev lo up",
        `address add ${subnet}.2/24 dev ${underlayInterface}`,
        `link set dev ${underlayInterface} up`,
        `route add default via ${subnet}.1`,
      ],
      inner,
    );
  }
  await renewMappings(lab, host);
  const timeout = String(timeoutOf(lab));
  for (const router of host.routers) {
    await writeSysctls(
      {
        "net/ipv4/ip_forward": "1",
        "net/netfilter/nf_conntrack_udp_timeout": timeout,
        "net/netfilter/nf_conntrack_udp_timeout_stream": timeout,
      },
      netnsOfName(router),
    );
  }
}

/** Forgets every mapping at once, as a router does that gets another address. */
export async function renewMappings(lab: Lab, host: LabHost): Promise<void> {
  const kind = host.nat === "double" ? "port-restricted" : host.nat;
  for (const router of host.routers) {
    await commit(rulesOf(kind, timeoutOf(lab), host.moves + 1), netnsOfName(router));
  }
}

function timeoutOf(lab: Lab): number {
  return lab.natTimeoutSeconds ?? natTimeoutSecondsDefault;
}

/** Conntrack entries of another zone do not match, so a new zone forgets all mappings in one transaction. */
function rulesOf(kind: NatKind, timeoutSeconds: number, zone: number): Transaction {
  const { passing = [], inbound = [], source = [], own = [] } = peculiarities[kind] ?? {};
  const to = new Transaction({ family: "ip", name: "nat" });
  to.replaceTable();
  const remembers = { flags: ["dynamic", "timeout"], timeoutMs: 1_000 * timeoutSeconds, size: 65_536 } as const;
  to.addSet({ name: "mapped", key: "inet_service", ...remembers });
  to.addSet({ name: "contacted", key: ["inet_service", "ipv4_addr"], ...remembers });
  const chain = (name: string, hook: Hook, rules: readonly Rule[]) => {
    to.addChain(name, hook);
    to.replaceRules(name, rules);
  };
  chain("tracking", { type: "filter", hook: "prerouting", priority: -300 }, [[assign("ct zone", zone)]]);
  chain("inbound", { type: "nat", hook: "prerouting", priority: -100 }, inbound);
  chain("own", { type: "filter", hook: "input", priority: 0, policy: "drop" }, [
    [match("iifname", "!=", underlayInterface), accept],
    ...own,
  ]);
  chain("passing", { type: "filter", hook: "forward", priority: 0, policy: "drop" }, [
    ...passing,
    [match("ct state", "==", ["established", "related"]), accept],
    [match("ct status", "==", "dnat"), accept],
    [match("iifname", "==", "lan"), accept],
  ]);
  chain("outbound", { type: "nat", hook: "postrouting", priority: 100 }, [
    ...source,
    [match("oifname", "==", underlayInterface), masquerade()],
  ]);
  return to;
}

interface Peculiarity {
  /** On each packet that is forwarded, before anything else. */
  readonly passing?: readonly Rule[];
  /** On the first packet of a flow from either side. */
  readonly inbound?: readonly Rule[];
  /** How the host's flows get their external port, when they do not keep their own. */
  readonly source?: readonly Rule[];
  /** On packets from outside that are for the router itself. */
  readonly own?: readonly Rule[];
}

const isOutbound = [match("oifname", "==", underlayInterface), match("meta l4proto", "==", "udp")];
const isInbound = match("iifname", "==", underlayInterface);
const toHost = translateTo("192.168.1.2");

/**
 * Uses a map, because the counter itself would be taken as a port with swapped bytes. The sequence wraps around. It begins at a random
 * port, or else the ports that peers remember would often be right again after a power cut.
 */
function nextPort(): Rule {
  const first = randomInt(20_000, 60_000);
  const map = Array.from({ length: 1024 }, (_, count) => ({ key: count, data: first + count }));
  return [...isOutbound, masquerade({ port: { select: { sequence: map.length }, map } })];
}

const peculiarities: Readonly<Partial<Record<NatKind, Peculiarity>>> = {
  "full-cone": {
    passing: [[...isOutbound, update("mapped", "udp sport")]],
    inbound: [[isInbound, match("udp dport", "==", set("mapped")), toHost]],
  },
  restricted: {
    passing: [[...isOutbound, update("contacted", ["udp sport", "ip daddr"])]],
    inbound: [[isInbound, match(["udp dport", "ip saddr"], "==", set("contacted")), toHost]],
  },
  symmetric: { source: [[...isOutbound, masquerade({ isRandom: true })]] },
  "symmetric-sequential": {
    get source() {
      return [nextPort()];
    },
  },
  "udp-blocked": { passing: [[...isOutbound, discard]] },
  "no-firewall": { own: [[accept]] },
};
