/**
 * Builds the host's nftables rules for containers with an allowlist
 * (features/allowlists/README.md#addresses-from-dns-responses). The module is pure. These rules can only deny packets,
 * so network policies apply in addition.
 *
 * Each container has its own chain and sets, and a verdict map sends packets to that chain by their source address.
 * The rules match the address and the port that the container connected to, before destination NAT.
 */
import { familyOf, type IpFamily, ipFamilies, type Prefix } from "../../base/ip.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { anyBridge, egressBridge } from "../../host/devices/network-devices.ts";
import {
  type ChainSpec,
  type SetSpec,
  sectionOf,
  setOf,
  stageChains,
  type TableSpec,
} from "../../host/kernel/state.ts";
import {
  accept,
  drop,
  type Element,
  goto,
  hasLabel,
  lacksLabel,
  match,
  type Rule,
  set,
  verdictMap,
} from "../../host/nftables/rules.ts";
import { addressType } from "../../host/nftables/types.ts";
import { errorRules, reject, rejectionChains, rejectionSets, rejectRetransmission } from "./rejection.ts";

/** Where one container may connect to. Without a port, all protocols and ports are permitted. */
export interface Permissions {
  readonly networks: readonly { readonly network: Prefix; readonly port?: number | undefined }[];
  /**
   * Single permitted addresses. They apply only to forwarded packets, never to the host itself, because the host may
   * acquire an address after a DNS response has permitted it.
   */
  readonly addresses: readonly Permit[];
  /** The addresses in the container's DNS responses that the list does not allow. They only explain denials. */
  readonly withheld?: readonly { readonly name: string; readonly address: string }[] | undefined;
  /** The ranges in which a denied address may be that of a new container, which the list is about to allow. */
  readonly unsettled?: readonly Prefix[];
}

export interface Permit {
  readonly address: string;
  readonly port?: number | undefined;
}

/** The ports and source addresses of one container on this host's bridges. */
export interface AllowlistSender {
  /** Identifies the container on this host. The key is valid as part of an nftables chain name. */
  readonly key: string;
  readonly ports: readonly string[];
  /** The container's source addresses, except link-local ones, from which it may send only neighbour discovery. */
  readonly addresses: readonly string[];
}

/** The chains and the sets of one container. */
export interface OwnRules {
  readonly chains: readonly ChainSpec[];
  readonly sets: readonly SetSpec[];
}

/**
 * The bit number of the conntrack label that the router sets on established connections that a list denies. Each of
 * their packets passes the client's lists again, so a UDP flow recovers when its entry is added back.
 */
export const deniedLabel = 107;

const fields = {
  IPv4: { version: 4, source: "ip saddr", client: "ct original ip saddr", dialled: "ct original ip daddr" },
  IPv6: { version: 6, source: "ip6 saddr", client: "ct original ip6 saddr", dialled: "ct original ip6 daddr" },
} as const;
const dialledPort = "ct original proto-dst";
const hasPorts = match("meta l4proto", "==", ["tcp", "udp"]);
const isForwarded = match("meta oif", "!=", 0);
const refuse = drop("egress_label");
const sendersOf = (family: IpFamily) => `senders${fields[family].version}`;

/**
 * Rules that accept neighbour discovery, MLD and IGMP. Without these packets a container has no IPv6 and receives no
 * multicast. They cannot leave the link, because IP routers do not forward them.
 */
const linkMaintenance: readonly Rule[] = [
  // The hop limit shows that the packet has not been routed (RFC 4861, 7.1).
  [match("icmpv6 type", "==", ["nd-neighbor-solicit", "nd-neighbor-advert"]), match("ip6 hoplimit", "==", 255), accept],
  [
    match("icmpv6 type", "==", ["mld-listener-report", "mld-listener-done", "mld2-listener-report"]),
    match("ip6 daddr", "==", "ff00::/8"),
    accept,
  ],
  [match("meta l4proto", "==", "igmp"), match("ip daddr", "==", "224.0.0.0/4"), accept],
];

/** Caches the nftables set element of each permit, because the reconciler compares elements by identity first. */
const elements = new WeakMap<Permit, Element>();

function elementOf(permit: Permit): Element {
  const { address, port } = permit;
  return elements.getOrInsertComputed(permit, () => ({ key: port === undefined ? address : [address, port] }));
}

/**
 * Builds the chains and the sets of one container. Each list has a chain, which passes an allowed packet on to the next.
 * @param key identifies the container, and is the name of its first chain
 * @param lists the permissions of each list that applies
 */
export function ownRules(key: string, lists: readonly Permissions[]): OwnRules {
  const nameAt = (index: number) => (index === 0 ? key : `${key}_${index}`);
  const checks = lists.map((permissions, index) =>
    buildCheck(nameAt(index), permissions, index + 1 < lists.length ? goto(nameAt(index + 1)) : accept),
  );
  return { chains: checks.map(({ chain }) => chain), sets: checks.flatMap(({ sets }) => sets) };
}

/** Builds the chain and the sets of one list. `key` prefixes their names, and `pass` is the verdict on an allowed packet. */
function buildCheck(key: string, { networks, addresses, unsettled = [] }: Permissions, pass: Rule[number]) {
  const nameOf = (family: IpFamily, hasPort: boolean) =>
    `${key}_${hasPort ? "ports" : "addresses"}${fields[family].version}`;
  const byFamily = Object.groupBy(addresses, ({ address }) => familyOf(address));
  const sets = ipFamilies.flatMap((family) =>
    [false, true].map((hasPort): SetSpec => {
      const permits = byFamily[family]?.filter(({ port }) => (port !== undefined) === hasPort) ?? [];
      const type = hasPort ? ([addressType[family], "inet_service"] as const) : addressType[family];
      return { name: nameOf(family, hasPort), key: type, elements: permits.map(elementOf) };
    }),
  );
  const rules: readonly Rule[] = [
    ...ipFamilies.flatMap((family) => [
      [isForwarded, match(fields[family].dialled, "==", set(nameOf(family, false))), pass],
      [isForwarded, hasPorts, match([fields[family].dialled, dialledPort], "==", set(nameOf(family, true))), pass],
    ]),
    ...networks.map(({ network, port }) => [
      match(fields[familyOf(network)].dialled, "==", network),
      ...(port === undefined ? [] : [hasPorts, match(dialledPort, "==", port)]),
      pass,
    ]),
    ...unsettled.map((range) => [match(fields[familyOf(range)].dialled, "==", range), rejectRetransmission]),
    [reject],
  ];
  return { chain: { name: key, rules }, sets };
}

/**
 * Builds the rules for all containers with an allowlist. If there are no such containers, the result has no chains,
 * so that a host that does not use allowlists pays nothing per packet.
 */
export function allowlistTables(containers: readonly (AllowlistSender & OwnRules)[]): readonly TableSpec[] {
  const packets = sectionOf("inet", "allowlist");
  const frames = sectionOf("bridge", "allowlist");
  if (containers.length === 0) return [packets, frames].map((section) => ({ ...section, chains: [] }));
  const holders = Map.groupBy(
    containers.flatMap(({ key, addresses }) => [...new Set(addresses)].map((address) => ({ address, key }))),
    ({ address }) => address,
  );
  const addressesOf = (family: IpFamily) => [...holders.keys()].filter((address) => familyOf(address) === family);
  const senders = ipFamilies.map((family) =>
    setOf({ name: sendersOf(family), key: addressType[family] }, addressesOf(family)),
  );
  const chainMaps = ipFamilies.map(
    (family): SetSpec => ({
      name: `chains${fields[family].version}`,
      key: addressType[family],
      data: "verdict",
      // Docker reuses an address at once, so two containers may briefly have the same address. Such an address gets
      // no map element, so its new connections are dropped, and succeed with a retransmission.
      elements: addressesOf(family).flatMap((address) => {
        const [only, ...others] = holders.get(address) ?? [];
        return only === undefined || others.length > 0 ? [] : { key: address, data: goto(only.key) };
      }),
    }),
  );
  const ports = setOf(
    { name: "ports", key: "ifname" },
    containers.flatMap((container) => container.ports),
  );
  return [
    {
      ...packets,
      sets: [...senders, ...chainMaps, ...rejectionSets, ...containers.flatMap(({ sets }) => sets)],
      chains: [...packetChains, ...rejectionChains, ...containers.flatMap(({ chains }) => chains)],
    },
    { ...frames, sets: [ports, ...senders], chains: frameChains },
  ];
}

const fromSenders = (next: string): readonly Rule[] =>
  [anyBridge, egressBridge].flatMap((bridge) =>
    ipFamilies.map((family) => [
      match("iifname", "==", bridge),
      match(fields[family].source, "==", set(sendersOf(family))),
      goto(next),
    ]),
  );

const deniedReplies: readonly Rule[] = [anyBridge, egressBridge].map((bridge) => [
  match("oifname", "==", bridge),
  hasLabel(deniedLabel),
  match("ct direction", "==", "reply"),
  goto("denied_reply"),
]);

const packetChains: readonly ChainSpec[] = [
  ...stageChains({
    forward_access: [...deniedReplies, ...fromSenders("evaluate")],
    input_access: fromSenders("to_host"),
    output_access: errorRules((family) => set(sendersOf(family))),
  }),
  {
    name: "to_host",
    rules: [
      // Accept DNS queries only from weave's bridges, because the DNS server identifies a container by its mesh
      // addresses. The rules of spoof-rules.ts let nothing but queries reach this link-local address.
      [match("iifname", "==", anyBridge), match("ct original ip daddr", "==", linkLocalAddress), accept],
      // Deny the queries that NAT has redirected here from Docker's bridge (docker/docker-dns.ts). Their original
      // destination may be permitted, but the DNS server would not recognize the container, and answer for any name.
      [match("iifname", "==", egressBridge), match("ip daddr", "==", linkLocalAddress), reject],
      [goto("evaluate")],
    ],
  },
  {
    name: "denied_reply",
    rules: ipFamilies.map((family) => [verdictMap(fields[family].client, set(`chains${fields[family].version}`))]),
  },
  {
    name: "evaluate",
    rules: [
      [match("ct state", "==", ["established", "related"]), lacksLabel(deniedLabel), accept],
      ...linkMaintenance,
      ...ipFamilies.map((family) => [verdictMap(fields[family].source, set(`chains${fields[family].version}`))]),
      [refuse],
    ],
  },
];

/**
 * Drops a frame from a container with an allowlist unless its source is one of the container's addresses. The general
 * anti-spoofing rules are not enough: they also allow link-local and unspecified sources, and the IP rules above could
 * not tell which container such packets come from.
 */
const frameChains: readonly ChainSpec[] = [
  ...stageChains({ frame_access: [[match("iifname", "==", set("ports")), goto("sources")]] }),
  {
    name: "sources",
    rules: [
      ...ipFamilies.map((family) => [match(fields[family].source, "==", set(sendersOf(family))), accept]),
      [match("ether type", "==", "arp"), accept],
      ...linkMaintenance,
      [refuse],
    ],
  },
];
