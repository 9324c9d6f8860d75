/**
 * The rules that kube-proxy writes for a service, in its iptables and its nftables mode, as far as a packet meets them:
 * cluster address, NodePort with both external traffic policies, marks for masquerade. For one endpoint a service, where
 * kube-proxy would choose among them at random.
 */
export interface Service {
  readonly name: string;
  readonly clusterAddress: string;
  readonly nodePort: number;
  /** The pod behind it. */
  readonly endpoint: string;
  /** `externalTrafficPolicy: Local`: a client of the NodePort keeps its address. */
  readonly isLocal: boolean;
}

const servicePort = 80;
export const podPort = 8080;
const podNetwork = "10.32.0.0/13";

/** For `iptables-restore --noflush`. */
export function iptablesRules(services: readonly Service[]): string {
  const chains = services.flatMap(({ name }) => [`KUBE-SVC-${name}`, `KUBE-EXT-${name}`, `KUBE-SEP-${name}`]);
  const common = ["KUBE-SERVICES", "KUBE-NODEPORTS", "KUBE-MARK-MASQ", "KUBE-POSTROUTING"];
  return [
    "*nat",
    ...[...common, ...chains].map((chain) => `:${chain} - [0:0]`),
    "-A PREROUTING -j KUBE-SERVICES",
    "-A OUTPUT -j KUBE-SERVICES",
    "-A POSTROUTING -j KUBE-POSTROUTING",
    "-A KUBE-MARK-MASQ -j MARK --or-mark 0x4000",
    "-A KUBE-POSTROUTING -m mark ! --mark 0x4000/0x4000 -j RETURN",
    "-A KUBE-POSTROUTING -j MARK --xor-mark 0x4000",
    "-A KUBE-POSTROUTING -j MASQUERADE --random-fully",
    ...services.flatMap(({ name, clusterAddress, nodePort, endpoint, isLocal }) => [
      `-A KUBE-SERVICES -d ${clusterAddress}/32 -p tcp --dport ${servicePort} -j KUBE-SVC-${name}`,
      `-A KUBE-NODEPORTS -p tcp --dport ${nodePort} -j KUBE-EXT-${name}`,
      ...(isLocal ? [] : [`-A KUBE-EXT-${name} -j KUBE-MARK-MASQ`]),
      `-A KUBE-EXT-${name} -j KUBE-SVC-${name}`,
      `-A KUBE-SVC-${name} ! -s ${podNetwork} -d ${clusterAddress}/32 -p tcp --dport ${servicePort} -j KUBE-MARK-MASQ`,
      `-A KUBE-SVC-${name} -j KUBE-SEP-${name}`,
      `-A KUBE-SEP-${name} -s ${endpoint}/32 -j KUBE-MARK-MASQ`,
      `-A KUBE-SEP-${name} -p tcp -j DNAT --to-destination ${endpoint}:${podPort}`,
    ]),
    "-A KUBE-SERVICES -m addrtype --dst-type LOCAL -j KUBE-NODEPORTS",
    "COMMIT",
    "",
  ].join("\n");
}

/** For `nft -f`. */
export function nftablesRules(services: readonly Service[]): string {
  const map = (entries: readonly string[]) => `elements = { ${entries.join(", ")} }`;
  return `table ip kube-proxy {
  map service-ips {
    type ipv4_addr . inet_proto . inet_service : verdict
    ${map(services.map(({ name, clusterAddress }) => `${clusterAddress} . tcp . ${servicePort} : goto service-${name}`))}
  }
  map service-nodeports {
    type inet_proto . inet_service : verdict
    ${map(services.map(({ name, nodePort }) => `tcp . ${nodePort} : goto external-${name}`))}
  }
  chain mark-for-masquerade {
    mark set mark or 0x4000
  }
${services
  .map(
    ({ name, clusterAddress, endpoint, isLocal }) => `  chain endpoint-${name} {
    ip saddr ${endpoint} jump mark-for-masquerade
    meta l4proto tcp dnat to ${endpoint}:${podPort}
  }
  chain service-${name} {
    ip daddr ${clusterAddress} tcp dport ${servicePort} ip saddr != ${podNetwork} jump mark-for-masquerade
    goto endpoint-${name}
  }
  chain external-${name} {
    ${isLocal ? "" : "jump mark-for-masquerade"}
    goto service-${name}
  }
`,
  )
  .join("")}  chain services {
    ip daddr . meta l4proto . th dport vmap @service-ips
    fib daddr type local meta l4proto . th dport vmap @service-nodeports
  }
  chain nat-prerouting {
    type nat hook prerouting priority dstnat; policy accept;
    jump services
  }
  chain nat-output {
    type nat hook output priority -100; policy accept;
    jump services
  }
  chain nat-postrouting {
    type nat hook postrouting priority srcnat; policy accept;
    mark and 0x4000 == 0 return
    mark set mark xor 0x4000
    masquerade fully-random
  }
}
`;
}
