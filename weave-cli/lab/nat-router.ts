/**
 * The NAT routers between a host and the switch, each a namespace of its own: `eth0` towards the switch, `lan` towards
 * the host. All hosts behind NATs have the same private address, as homes do; a second router uses the address space of
 * a provider (RFC 6598).
 *
 *     switch === eth0 [router] lan === eth0 [host]          192.168.1.1 - 192.168.1.2
 *     switch === eth0 [outer] lan === eth0 [inner] lan === eth0 [host]
 *         100.64.0.1 - 100.64.0.2, 192.168.1.1 - 192.168.1.2
 *
 * Layouts change the addresses: a host of Vagrant is 10.0.2.15, and a second uplink is 192.168.8.2 on `eth1`. A cloud's
 * router also routes between the host and the private network on its `eth1`. As in real clouds, broadcasts and
 * multicasts do not pass.
 *
 * Linux's masquerading keeps ports and admits only endpoints that the host sent to: that is `port-restricted`. The more
 * open kinds record outgoing packets in a set, and forward matching inbound packets to the host. Other packets are
 * dropped silently, before they create a conntrack entry: an entry for a peer's early packet would take the port from
 * the host's own packet to that peer, and hole punching would fail. Only `no-firewall` accepts them, as some home
 * routers do.
 */
import { randomInt } from "node:crypto";
import { writeSysctls } from "../../host/devices/sysctl.ts";
import { netnsOfName } from "../../host/netns.ts";
import { commit } from "../../host/nftables/kernel.ts";
import {
  accept,
  assign,
  discard,
  masquerade,
  match,
  type Rule,
  type Statement,
  set,
  translateTo,
  update,
} from "../../host/nftables/rules.ts";
import { type Hook, Transaction } from "../../host/nftables/transaction.ts";
import { ipBatch } from "./ip-batch.ts";
import type { HostNat } from "./layout.ts";
import type { Lab, LabHost } from "./state.ts";
import { secondInterface, underlayInterface, underlayMtu } from "./underlay.ts";

/** How long a NAT keeps an unused UDP mapping by default. RFC 4787 requires at least two minutes. */
export const natTimeoutSecondsDefault = 120;

/** The network between a NAT router and the host or router behind it. */
interface Lan {
  /** The router's address. */
  readonly gateway: string;
  /** The address of the host, or of the inner router. */
  readonly address: string;
  readonly prefixLength: number;
  /** The name of the interface that has `address`. The default is eth0. */
  readonly link?: string;
  /** The metric of the default route; default: 0. */
  readonly metric?: number;
}

const homeLan: Lan = { gateway: "192.168.1.1", address: "192.168.1.2", prefixLength: 24 };
const providerLan: Lan = { gateway: "100.64.0.1", address: "100.64.0.2", prefixLength: 24 };
/**
 * The LAN of a second uplink. Its default route has the metric 700, and that of the first uplink 100. These are
 * NetworkManager's defaults for a modem and for Ethernet.
 */
const modemLan: Lan = {
  gateway: "192.168.8.1",
  address: "192.168.8.2",
  prefixLength: 24,
  link: secondInterface,
  metric: 700,
};

function lanOf(host: LabHost): Lan {
  switch (host.layout) {
    case "cloud":
      return { gateway: "172.31.0.254", address: host.privateAddress as string, prefixLength: 24 };
    case "vagrant":
      return { gateway: "10.0.2.2", address: "10.0.2.15", prefixLength: 24 };
    case "two-uplinks":
      return { ...homeLan, metric: 100 };
    case "two-cards":
    case undefined:
      return homeLan;
  }
}

/** Connects the routers to the host and starts translating. The namespaces must exist. */
export async function connectNat(lab: Lab, host: LabHost): Promise<void> {
  for (const [index, router] of host.routers.entries()) {
    const inner = host.routers[index + 1];
    await connectRouter(lab, router, inner ?? host.netns, inner === undefined ? lanOf(host) : providerLan);
  }
  await renewMappings(lab, host);
  if (host.layout === "cloud") await routePrivateNetwork(host);
  if (host.uplink2 !== undefined) {
    await connectRouter(lab, host.uplink2.router, host.netns, modemLan);
    await commit(rulesOf("port-restricted", modemLan, timeoutOf(lab), 1), netnsOfName(host.uplink2.router));
    // Use loose reverse-path filtering, as systemd does. A strict filter drops replies that arrive on the second
    // uplink.
    const filters = ["all", underlayInterface, secondInterface].map((link) => [`net/ipv4/conf/${link}/rp_filter`, "2"]);
    await writeSysctls(Object.fromEntries(filters), netnsOfName(host.netns));
  }
}

async function connectRouter(lab: Lab, router: string, inner: string, lan: Lan): Promise<void> {
  const { gateway, address, prefixLength, link = underlayInterface, metric = 0 } = lan;
  await ipBatch(
    [
      "link set dev lo up",
      `link add name lan mtu ${underlayMtu} type veth peer name ${link} mtu ${underlayMtu} netns ${netnsOfName(inner)}`,
      "link set dev lan addrgenmode none",
      `address add ${gateway}/${prefixLength} dev lan`,
      "link set dev lan up",
    ],
    netnsOfName(router),
  );
  await ipBatch(
    [
      "link set dev lo up",
      `address add ${address}/${prefixLength} dev ${link}`,
      `link set dev ${link} up`,
      `route add default via ${gateway} metric ${metric}`,
    ],
    netnsOfName(inner),
  );
  const timeout = String(timeoutOf(lab));
  await writeSysctls(
    {
      "net/ipv4/ip_forward": "1",
      "net/netfilter/nf_conntrack_udp_timeout": timeout,
      "net/netfilter/nf_conntrack_udp_timeout_stream": timeout,
    },
    netnsOfName(router),
  );
}

/** Proxy ARP on both sides of the router makes the other hosts of the cloud appear to be on the host's link. */
async function routePrivateNetwork(host: LabHost): Promise<void> {
  const netns = netnsOfName(host.edgeNetns);
  await ipBatch(["route flush dev lan", `route add ${host.privateAddress} dev lan`], netns);
  const settings = ["lan", secondInterface].flatMap((link) => [
    [`net/ipv4/conf/${link}/proxy_arp`, "1"],
    [`net/ipv4/neigh/${link}/proxy_delay`, "0"],
  ]);
  await writeSysctls(Object.fromEntries(settings), netns);
}

/** Makes the host's NAT routers forget all their mappings, as a real router does when it gets a new address. */
export async function renewMappings(lab: Lab, host: LabHost): Promise<void> {
  const kind = host.nat === "double" ? "port-restricted" : host.nat;
  for (const router of host.routers) {
    await commit(rulesOf(kind, lanOf(host), timeoutOf(lab), host.moves + 1), netnsOfName(router));
  }
}

function timeoutOf(lab: Lab): number {
  return lab.natTimeoutSeconds ?? natTimeoutSecondsDefault;
}

/**
 * Returns the nftables rules of a NAT router. Conntrack entries of another zone do not match, so rules with a new
 * `zone` discard all mappings in one transaction.
 */
function rulesOf(kind: HostNat, lan: Lan, timeoutSeconds: number, zone: number): Transaction {
  const { passing = [], inbound = [], source = [], own = [] } = natVariants(translateTo(lan.address))[kind] ?? {};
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
    [match("iifname", "!=", underlayInterface), accept],
  ]);
  chain("outbound", { type: "nat", hook: "postrouting", priority: 100 }, [
    ...source,
    [match("oifname", "==", underlayInterface), masquerade()],
  ]);
  return to;
}

/** The rules by which a kind of NAT differs from Linux's plain masquerading. */
interface NatVariant {
  /** Rules that see each forwarded packet, before the common rules do. */
  readonly passing?: readonly Rule[];
  /** DNAT rules, which see the first packet of each flow, from whichever side it comes. */
  readonly inbound?: readonly Rule[];
  /** SNAT rules that choose the external port of the host's flows. Without them, a flow keeps its source port. */
  readonly source?: readonly Rule[];
  /** Rules for packets from outside that are addressed to the NAT router itself. */
  readonly own?: readonly Rule[];
}

const isOutbound = [match("oifname", "==", underlayInterface), match("meta l4proto", "==", "udp")];
const isInbound = match("iifname", "==", underlayInterface);

/**
 * Returns a rule that gives each new UDP flow the next external port, and wraps around after 1024 flows. It looks the
 * port up in a map, because nftables would use the counter itself as a port in the wrong byte order. The first port is
 * random. Otherwise the NAT would repeat its ports after a power cut, and the ports that peers remember would often
 * work by accident.
 */
function nextPort(): Rule {
  const first = randomInt(20_000, 60_000);
  const map = Array.from({ length: 1024 }, (_, count) => ({ key: count, data: first + count }));
  return [...isOutbound, masquerade({ port: { select: { sequence: map.length }, map } })];
}

const natVariants = (toHost: Statement): Readonly<Partial<Record<HostNat, NatVariant>>> => ({
  "one-to-one": { inbound: [[isInbound, toHost]] },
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
});
