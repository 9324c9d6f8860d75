/**
 * Keeps local users from answering at the router's ports (docs/design/kernel.md#guarding-the-routers-ports). Any user
 * can bind a free port above 1023, so firewall rules drop the replies of sockets that root does not own. The rules stay
 * in place while no router runs.
 */
import { defaultMetricsPort } from "../../api/defaults.ts";
import { type Endpoint, formatEndpoint } from "../../base/address.ts";
import { utf8Encode } from "../../base/bytes.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { familyOf, isLoopback } from "../../base/ip.ts";
import { jsonIn } from "../../base/json/values.ts";
import { areSameItems } from "../../base/lists.ts";
import type { FeatureContext } from "../../features/feature.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { vxlanPortOf } from "../../host/devices/network-devices.ts";
import { dnsPort, serverPorts } from "../../host/filter/dns-ports.ts";
import { sectionOf, stageChains, type TableSpec } from "../../host/kernel/state.ts";
import { accept, drop, match, type Rule } from "../../host/nftables/rules.ts";
import type { RouterConfig } from "../config/config.ts";

type Config = Pick<RouterConfig, "port" | "tlsPort" | "metricsAt">;

const name = "port guard";
const keys = { metrics: "listened/metrics", map: "listened/map" };

export class PortGuard {
  readonly #deps: Pick<FeatureContext, "kernel" | "store">;
  readonly #config: Config;
  /** The address at which the router last served metrics, as read from the store. */
  #metrics: unknown;
  #mapPorts: readonly number[];

  constructor(deps: Pick<FeatureContext, "kernel" | "store">, config: Config) {
    this.#deps = deps;
    this.#config = config;
    this.#metrics = jsonIn(deps.store.get(keys.metrics));
    const stored = jsonIn(deps.store.get(keys.map));
    this.#mapPorts = Array.isArray(stored) ? stored.filter(Number.isInteger) : [];
  }

  /** Returns the ports of 127.0.0.1 that open pages of the map may still poll, oldest first. */
  mapPorts(): readonly number[] {
    return this.#mapPorts;
  }

  /** Stores the map's ports, and guards them from now on. @throws HOST_NFTABLES_REFUSED */
  setMapPorts(ports: readonly number[]): Promise<void> {
    if (!areSameItems(ports, this.#mapPorts)) this.#store(keys.map, ports);
    this.#mapPorts = ports;
    return this.apply();
  }

  /**
   * Installs the rules. Call it after the router has bound its control ports. A custom metrics port is guarded only
   * once the router has served there: it may belong to another service, which a mistake in `--metrics-address` must not
   * cut off.
   * @throws HOST_NFTABLES_REFUSED
   */
  apply(servesMetrics = false): Promise<void> {
    const { metricsAt } = this.#config;
    const address = metricsAt && formatEndpoint(metricsAt);
    if (servesMetrics && address !== this.#metrics) this.#store(keys.metrics, address);
    if (servesMetrics) this.#metrics = address;
    const isOurs = metricsAt !== undefined && (metricsAt.port === defaultMetricsPort || address === this.#metrics);
    const servers = [...(isOurs ? [metricsAt] : []), ...this.#mapPorts.map((port) => ({ host: "127.0.0.1", port }))];
    return this.#deps.kernel.set(name, { tables: [portGuardRules(this.#config, servers)] });
  }

  #store(key: string, value: unknown): void {
    try {
      this.#deps.store.write([{ key, value: utf8Encode(JSON.stringify(value)) }]);
    } catch {
      ignoreError("port-is-guarded-until-next-launch");
    }
  }
}

/**
 * Returns the source address matches for a server at `host`. A loopback server is guarded in both IP families, because
 * clients that connect to `localhost` try ::1 first.
 */
function sourcesOf(host: string): readonly Rule[] {
  const isFrom = (address: string) => [match(familyOf(address) === "IPv4" ? "ip saddr" : "ip6 saddr", "==", address)];
  if (isLoopback(host)) return [...new Set([host, "127.0.0.1", "::1"])].map(isFrom);
  return host === "0.0.0.0" || host === "::" ? [[]] : [isFrom(host)];
}

/** Drops DNS responses of local users, for hosts on which `ip_unprivileged_port_start` lets them bind the DNS ports. */
const dnsResponseOfUser: Rule = [
  match("ip saddr", "==", linkLocalAddress),
  match("meta l4proto", "==", ["tcp", "udp"]),
  match("th sport", "==", [dnsPort, ...serverPorts]),
  match("meta skuid", "!=", 0),
  drop("forged_source"),
];

export function portGuardRules({ port, tlsPort }: Config, servers: readonly Endpoint[]): TableSpec {
  // Match only SYN-ACK. A user's outgoing connection may get any free port as its source, and must not be dropped.
  const accepts = (at: number) => [
    match("th sport", "==", at),
    match("tcp flags", "==", "syn"),
    match("tcp flags", "==", "ack"),
  ];
  const answers: readonly Rule[] = [
    ...[port, ...(tlsPort === undefined ? [] : [tlsPort])].map(accepts),
    ...servers.flatMap(({ host, port: at }) => sourcesOf(host).map((isFrom) => [...accepts(at), ...isFrom])),
    [match("th sport", "==", port), match("meta l4proto", "==", "udp")],
  ];
  const rules = [
    dnsResponseOfUser,
    // Exempt VXLAN. Its outer packet may happen to have a guarded source port, and the kernel still attributes it to
    // the socket that sent the inner packet, which any user may own.
    [match("udp dport", "==", vxlanPortOf(port)), accept],
    ...answers.map((isAnswer) => [...isAnswer, match("meta skuid", "!=", 0), drop("forged_source")]),
  ];
  return { ...sectionOf("inet", "listeners"), chains: stageChains({ output_access: rules }) };
}
