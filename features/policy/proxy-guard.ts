/**
 * Keeps outside clients from reaching docker-proxy, for containers that refuse some peers. Normally Docker's NAT rules
 * translate a client's IPv4 packets before they reach the proxy. If another program has deleted those rules, the proxy
 * receives the packets and opens its own connection, so policies would see the host as the client.
 */
import { familyOf } from "../../base/ip.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { egressBridge } from "../../host/devices/network-devices.ts";
import { sectionOf, setOf, stageChains, type TableSpec } from "../../host/kernel/state.ts";
import { accept, drop, goto, match, type NamedSet, type Rule, set } from "../../host/nftables/rules.ts";
import type { PublishedPort } from "../../host/runtimes/runtime-container.ts";

const everywhere: NamedSet = { name: "everywhere", key: ["inet_proto", "inet_service"] };
const bound: NamedSet = { name: "bound", key: ["ipv4_addr", "inet_proto", "inet_service"] };
/** The interfaces whose connections Docker sends through its proxy on purpose. The guard accepts these. */
const proxied = ["lo", egressBridge, "docker0", "br-*"];

const isIpv4 = match("meta nfproto", "==", "ipv4");
const rules: readonly Rule[] = [
  [match(["meta l4proto", "th dport"], "==", set(everywhere.name)), isIpv4, goto("published")],
  [match(["ip daddr", "meta l4proto", "th dport"], "==", set(bound.name)), goto("published")],
];

const published: readonly Rule[] = [
  ...proxied.map((name) => [match("iifname", "==", name), accept]),
  // Accept queries to weave's DNS server, even if a container publishes the same port number as the server's socket.
  [match("ip daddr", "==", linkLocalAddress), accept],
  [drop("policy_ingress")],
];

export function proxyGuard(ports: readonly PublishedPort[]): TableSpec {
  const ipv4 = ports.filter(({ hostAddress }) => familyOf(hostAddress) === "IPv4");
  const onAllAddresses = ipv4.filter(({ hostAddress }) => hostAddress === "0.0.0.0");
  const onSingleAddress = ipv4.filter(({ hostAddress }) => hostAddress !== "0.0.0.0");
  const serviceOf = ({ protocol, hostPort }: PublishedPort) => [protocol.toLowerCase(), hostPort];
  const chains = [{ name: "published", rules: published }, ...stageChains({ input_access: rules })];
  return {
    ...sectionOf("inet", "proxy"),
    sets: [
      setOf(everywhere, onAllAddresses.map(serviceOf)),
      setOf(
        bound,
        onSingleAddress.map((port) => [port.hostAddress, ...serviceOf(port)]),
      ),
    ],
    chains: ipv4.length === 0 ? [] : chains,
  };
}
